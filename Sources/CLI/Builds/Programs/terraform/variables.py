"""Finds the values of the root module's variables, and makes up those that have none."""
import hashlib
import json
import os
import re
from dataclasses import replace
from pathlib import Path

from hcl import Block, Expression, Parser, ProjectError, quote
from project import Project, shown
from properties import Resource
from sources import handlers

SECRET: re.Pattern[str] = re.compile(r"secret|passw|token|(?<!route_)key$")
DEVELOPMENT_FILES: tuple[str, ...] = (
    "local.tfvars", "dev*.tfvars", "*/dev*.tfvars", "dev/*.tfvars", "*/dev/*.tfvars", "*.tfvars.example", "*.tfvars.sample",
    "*example.tfvars", "*sample.tfvars", "var*.tfvars", "*.tfvars.template", "*.tfvars.dist")
# Placeholders for the arguments that accept only certain values. Those that decide who may call a route are never guessed.
ARGUMENT_VALUES: dict[str, str] = {
    "memory_size": "128", "timeout": "30", "timeout_milliseconds": "29000", "protocol_type": "HTTP", "integration_type": "AWS_PROXY",
    "integration_http_method": "POST", "integration_method": "POST", "http_method": "ANY", "route_key": "$default",
    "payload_format_version": "2.0"}
RUNTIMES: dict[str, str] = {"python": "python3.12", "nodejs": "nodejs22.x"}


def assignments(project: Project, file: Path) -> dict[str, Expression]:
    return Parser(project.read(file), shown(file)).parse().attributes


def uses(project: Project, module: Block, folder: Path, name: str, depth: int = 2) -> list[tuple[Block, str]]:
    """The resources and arguments that get the variable unchanged, also through local modules."""
    found = []
    for block in module.children("resource", "module"):
        for argument in (key for key, value in block.attributes.items() if value.text in (f"var.{name}", f'"${{var.{name}}}"')):
            if depth and block.kind == "module" and (block.required("source").literal or "").startswith("."):
                called = project.module_folder(block, folder, "")
                # Reading a module takes a guest's references, which the copy still needs.
                found += uses(project, replace(project, references=set()).module(called), called, argument, depth - 1)
            else:
                found.append((block, argument))
    return found


def names_resource(project: Project, root: Block, name: str) -> bool:
    """Whether the variable is the name of a resource that no condition can leave out."""
    return any(argument in ("name", "bucket", "function_name") and block.kind == "resource"
               and not {"count", "for_each"} & block.attributes.keys() for block, argument in uses(project, root, project.folder, name, 0))


def suitable(project: Project, argument: str) -> str | None:
    if argument in ("runtime", "handler") and len(found := handlers(project)) == 1:
        language, names = found.popitem()
        return RUNTIMES[language] if argument == "runtime" else names.pop() if len(names) == 1 else None
    return ARGUMENT_VALUES.get(argument)


def is_fifo(block: Block) -> bool:
    return any(value.text.strip('"') == "true" for name, value in block.attributes.items() if name in ("fifo_queue", "fifo_topic"))


def placeholder(project: Project, root: Block, variable: Block) -> tuple[str, str]:
    """An expression, and what to call it in the warning."""
    name = variable.labels[0].lower()
    kind = variable.attributes["type"].text.split("(")[0].strip('" ') if "type" in variable.attributes else "string"
    if kind in ("object", "tuple"):
        raise ProjectError(f"{variable.place}: the variable {variable.labels[0]} has no value; set it in terraform.tfvars")
    arguments = uses(project, root, project.folder, variable.labels[0])
    project.made_up |= {(block.place, argument): variable.labels[0] for block, argument in arguments}
    fitting = next(filter(None, (suitable(project, argument) for argument in sorted({each for _, each in arguments}))), None)
    if fitting == "$default" and fitting in project.placeholders.values():
        # An API has only one default route.
        fitting = f"ANY /{name}"
    if any(argument == "name" and is_fifo(block) for block, argument in arguments):
        fitting = name.replace("_", "-") + ".fifo"
    number = fitting or ("128" if "memory" in name else "30")
    if plain := {"number": number, "bool": "false", "list": "[]", "set": "[]", "map": "{}"}.get(kind):
        return plain, plain
    if not fitting and (SECRET.search(name) or "sensitive" in variable.attributes):
        return quote(hashlib.sha256((project.seed + name).encode()).hexdigest()[:32]), "random"
    for rule in variable.children("validation"):
        if allowed := re.match(r'contains\(\s*\[\s*("[\w.-]*")', rule.required("condition").text):
            return allowed[1], allowed[1]
    usual = {"region": project.setting("region") or "us-east-1", "account": project.account, "url|origin": "http://localhost",
             "email": "dev@example.com", "domain": "example.com", "stage|env": "dev", "(^|http_|route_)method$": "ANY"}
    text = quote(fitting or next((value for sign, value in usual.items() if re.search(sign, name)), name.replace("_", "-")))
    project.placeholders[variable.labels[0]] = text[1:-1]
    return text, text


def origin(project: Project, resource: Resource, argument: str) -> str:
    """A remark for errors about the argument. Empty unless it has a variable's placeholder."""
    if variable := project.made_up.get((resource.place, argument)):
        return f" (a placeholder; pass --parameter {variable}=VALUE)"
    value = resource.arguments.get(argument)
    options = [f"--parameter {name}=VALUE" for name, text in project.placeholders.items() if isinstance(value, str) and text in value]
    return f" (perhaps from a placeholder; pass {' '.join(options)})" if options else ""


def supply(project: Project, root: Block) -> list[str]:
    """Gives a default to each variable without a value. Returns Terraform's options for the others, in its order of precedence."""
    patterns = (["terraform.tfvars"], ["terraform.tfvars.json"], ["*.auto.tfvars", "*.auto.tfvars.json"])
    files = [file for group in patterns for file in sorted(file for pattern in group for file in project.folder.glob(pattern))]
    files += [Path(name).absolute() for name in (project.setting("var-file") or "").split(",") if name]
    options = [f"-var-file={file}" for file in files]
    given: set[str] = set()
    for file in files:
        try:
            given.update(json.loads(project.read(file)) if file.suffix == ".json" else assignments(project, file))
        except (ValueError, TypeError, RecursionError) as error:
            raise ProjectError(f"{shown(file)} is not a JSON object: {error}; correct its syntax") from None
    spare_file = next((file for pattern in DEVELOPMENT_FILES for file in sorted(project.folder.glob(pattern))), None)
    try:
        spare = assignments(project, spare_file) if spare_file else {}
    except ProjectError:
        # A sample is often incomplete on purpose.
        spare = {}
    for variable in root.children("variable"):
        name = variable.labels[0]
        project.inputs.add(f"env:TF_VAR_{name}")
        if (value := project.setting(f"var.{name}")) is not None:
            options.append(f"-var={name}={value}")
        elif name not in given and f"TF_VAR_{name}" not in os.environ and "default" not in variable.attributes:
            # In a sample, an empty string turns something off, or is a blank to fill in.
            if name in spare and spare[name].literal == "" and names_resource(project, root, name):
                del spare[name]
            text, source = (spare[name].text, f"taken from {spare[name].place}") if name in spare else placeholder(project, root, variable)
            if not spare_file:
                project.inputs.update(str(folder / "*") for folder in [project.folder, *project.folder.glob("[!.]*/")] if folder.is_dir())
            variable.attributes["default"] = Expression(text, "", variable.place)
            variable.blocks = []
            project.notices.append(f"warning: the variable {name} has no value, so it is {source}; set it with --parameter {name}=VALUE")
    others = [file for file in project.files if file.suffix == ".tfvars" and file not in (*files, spare_file)] if project.made_up else []
    if others and not project.setting("var-file"):
        project.notices.append(f"warning: {shown(others[0])} is not read; to use it, pass --value terraform:var-file={shown(others[0])}")
    return options
