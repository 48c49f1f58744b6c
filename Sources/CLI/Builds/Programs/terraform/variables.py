"""Finds the values of the root module's variables, and makes up those that have none."""
import hashlib
import json
import os
import re
from dataclasses import replace
from pathlib import Path

from hcl import NAME, Block, Expression, Parser, ProjectError, expression_end, quote
from project import Project, shown
from sources import handlers

SECRET: re.Pattern[str] = re.compile(r"secret|passw|token|key$")
DEVELOPMENT_FILES: tuple[str, ...] = (
    "local.tfvars", "dev*.tfvars", "*/dev*.tfvars", "dev/*.tfvars", "*/dev/*.tfvars", "*.tfvars.example", "*.tfvars.sample",
    "*example.tfvars", "*sample.tfvars", "var*.tfvars", "*.tfvars.template", "*.tfvars.dist")
# Placeholders for the arguments that accept only certain values. Those that decide who may call a route are never guessed.
ARGUMENT_VALUES: dict[str, str] = {
    "memory_size": "128", "timeout": "30", "timeout_milliseconds": "29000", "protocol_type": "HTTP", "integration_type": "AWS_PROXY",
    "integration_http_method": "POST", "integration_method": "POST", "http_method": "ANY", "route_key": "$default",
    "payload_format_version": "2.0"}
RUNTIMES: dict[str, str] = {"python": "python3.12", "nodejs": "nodejs22.x"}
TFVARS: re.Pattern[str] = re.compile(r"(^terraform|\.auto)\.tfvars(\.json)?$")
PARENT_FILE: str = r'find_in_parent_folders\((?:"([^"]*)")?\)'
UNIT_REFERENCE: re.Pattern[str] = re.compile(
    rf'(?<![\w.-])(?:local\.(?P<local>{NAME})|(?:dependency|include)\.{NAME}|read_terragrunt_config\((?P<file>{PARENT_FILE}|"[^"]*")\))')


def assignments(project: Project, file: Path) -> dict[str, Expression]:
    return Parser(project.read(file), shown(file)).parse().attributes


class Units:
    """Turns a Terragrunt unit and its dependencies into one root module. Their `locals` and `inputs` become its local values."""

    def __init__(self, project: Project) -> None:
        self.project = project
        self.root = Block("module", [], shown(project.folder))
        self.calls: dict[Path, str] = {}
        self.names: dict[tuple[Path, Path, str], str] = {}

    def parse(self, file: Path) -> Block:
        return Parser(self.project.read(file), shown(file)).parse()

    def path(self, text: str, unit: Path) -> Path:
        if search := re.fullmatch(PARENT_FILE, text):
            files = [folder / (search[1] or unit.name) for folder in unit.parents[1:]]
            return next(filter(Path.exists, files), unit.parent / text)
        text = text.strip('"').replace("${get_repo_root()}", str(self.project.repository)).replace("${get_terragrunt_dir()}", ".")
        return self.project.path(str(unit.parent / text))

    def source(self, unit: Path) -> Path:
        blocks = self.parse(unit).children("terraform")
        return self.path(next((each.attributes["source"].text for each in blocks if "source" in each.attributes), "."), unit)

    def chosen(self) -> Path | None:
        """The module's only unit, or its only unit for development."""
        units = [file for file in self.project.files if file.name == "terragrunt.hcl" and self.source(file) == self.project.folder]
        units = [file for file in units if len(units) == 1 or "dev" in file.relative_to(self.project.repository).parts]
        return units[0] if len(units) == 1 else None

    def joined(self) -> Block | None:
        """None unless the module depends on other units and has no function of its own."""
        unit = self.chosen()
        if not unit or not self.parse(unit).children("dependency") or self.has_function(self.project.folder):
            return None
        self.call(unit)
        # Every module needs the region, so it cannot come from inputs that need a module.
        inputs = f"merge({', '.join(self.inputs(each) for each in self.calls if not self.parse(each).children('dependency'))})"
        region = expression(f"try({inputs}.aws_region, {inputs}.region)", shown(unit))
        self.root.blocks.append(Block("provider", ["aws"], shown(unit), {"region": region}))
        return self.root if any(self.has_function(self.source(each)) for each in self.calls) else None

    def has_function(self, folder: Path, depth: int = 3) -> bool:
        module = self.project.module(folder)
        sources = [each.required("source").literal or "" for each in module.children("module")] if depth else []
        return any(each.labels[0] == "aws_lambda_function" for each in module.children("resource")) or any(
            self.has_function(folder / each, depth - 1) if each.startswith(".") else "lambda" in each for each in sources)

    def call(self, unit: Path) -> str:
        if unit not in self.calls:
            name = re.sub(r"\W|^(?=\d)", "_", unit.parent.name)
            self.calls[unit] = name + str(len(self.calls)) if name in self.calls.values() else name
            if not (source := self.source(unit)).is_dir():
                raise ProjectError(f"{shown(unit)}: `source` is not the plain path of a local folder")
            if any(TFVARS.search(file.name) for folder in (source, unit.parent) for file in folder.iterdir()):
                raise ProjectError(f"{shown(unit)}: the unit has variable files besides its inputs")
            inputs = self.inputs(unit)
            values = {"source": quote(str(source))}
            for variable in self.project.module(source).children("variable"):
                name, default = variable.labels[0], variable.attributes.get("default")
                values[name] = f"try({inputs}.{name}, {default.text}\n)" if default else f"{inputs}.{name}"
                self.project.inputs.add(f"env:TF_VAR_{name}")
                if f"var.{name}" in self.project.settings or f"TF_VAR_{name}" in os.environ:
                    values[name] = f"var.{name}"
                    if all(each.labels != [name] for each in self.root.children("variable")):
                        self.root.blocks.append(variable)
            arguments = {name: expression(text, shown(unit)) for name, text in values.items()}
            self.root.blocks.append(Block("module", [self.calls[unit]], shown(unit), arguments))
        return "module." + self.calls[unit]

    def inputs(self, unit: Path) -> str:
        includes = self.parse(unit).children("include")
        if any(each.attributes["merge_strategy"].literal != "shallow" for each in includes if "merge_strategy" in each.attributes):
            raise ProjectError(f"{shown(unit)}: `merge_strategy` is not supported")
        files = [self.path(each.required("path").text, unit) for each in includes] + [unit]
        return f"merge({', '.join(self.value(file, unit) for file in files)})"

    def locals(self, file: Path) -> dict[str, Expression]:
        return {name: value for block in self.parse(file).children("locals") for name, value in block.attributes.items()}

    def value(self, file: Path, unit: Path, local: str = "") -> str:
        """A reference to the file's inputs or to one of its locals, as the unit sees them."""
        content = self.parse(file)
        if not (given := self.locals(file).get(local) if local else content.attributes.get("inputs")):
            return f"local.{local}" if local else "{}"
        blocks = {".".join([each.kind, *each.labels]): each for each in content.blocks}

        def translated(match: re.Match[str]) -> str:
            block = blocks.get(match[0])
            if given.code[match.start()] != match[0][0] or not (block or match["local"] or match["file"]):
                return match[0]
            if match["local"]:
                return self.value(file, unit, match["local"])
            if block and block.kind == "dependency":
                return f"({{outputs = {self.call(self.path(block.required('config_path').text, unit) / unit.name)}}})"
            other = self.path(block.required("path").text if block else match["file"], unit)
            viewer = unit if block else other
            members = ", ".join(f"{name} = {self.value(other, viewer, name)}" for name in self.locals(other))
            return f"({{locals = {{{members}}}, inputs = {self.value(other, viewer)}}})"

        if (key := (file, unit, local)) not in self.names:
            self.names[key] = f"terragrunt{len(self.names)}"
            self.root.attributes[self.names[key]] = expression(UNIT_REFERENCE.sub(translated, given.text), given.place)
        return "local." + self.names[key]


def expression(text: str, place: str) -> Expression:
    return Expression(text, Parser(text, place).code[:-1], place)


def terragrunt_inputs(project: Project) -> dict[str, Expression]:
    """The constant inputs of the module's unit."""
    try:
        units = Units(project)
        if not (unit := units.chosen()) or not (inputs := units.parse(unit).required("inputs")).code.startswith("{"):
            return {}
        values = Parser(inputs.text[1:-1], "").parse().attributes
    except ProjectError:
        # Terragrunt allows more than this reads, and `evaluate_units` in main.py warns of that.
        return {}
    reference = re.compile(rf"(?<![\w-]){NAME}[.(\[]")
    return {name: Expression(each.text.rstrip(","), "", inputs.place) for name, each in values.items()
            if not reference.search(each.code) and expression_end(each.code, 0, ",") >= len(each.code) - 1}


def uses(project: Project, module: Block, folder: Path, name: str, depth: int = 2) -> list[tuple[str, str]]:
    """The resources' places and arguments that get the variable unchanged, also through local modules."""
    found = []
    for block in module.children("resource", "module"):
        for argument in (key for key, value in block.attributes.items() if value.text in (f"var.{name}", f'"${{var.{name}}}"')):
            if depth and block.kind == "module" and (block.required("source").literal or "").startswith("."):
                called = project.module_folder(block, folder, "")
                # Reading a module takes a guest's references, which the copy still needs.
                found += uses(project, replace(project, references=set()).module(called), called, argument, depth - 1)
            else:
                found.append((block.place, argument))
    return found


def suitable(project: Project, argument: str) -> str | None:
    if argument in ("runtime", "handler") and len(found := handlers(project)) == 1:
        language, names = found.popitem()
        return RUNTIMES[language] if argument == "runtime" else names.pop() if len(names) == 1 else None
    return ARGUMENT_VALUES.get(argument)


def placeholder(project: Project, root: Block, variable: Block) -> tuple[str, str]:
    """An expression, and what to call it in the warning."""
    name = variable.labels[0].lower()
    kind = variable.attributes["type"].text.split("(")[0].strip('" ') if "type" in variable.attributes else "string"
    if kind in ("object", "tuple"):
        raise ProjectError(f"{variable.place}: the variable {variable.labels[0]} has no value; set it in terraform.tfvars")
    arguments = uses(project, root, project.folder, variable.labels[0])
    project.made_up |= dict.fromkeys(arguments, variable.labels[0])
    fitting = next(filter(None, (suitable(project, argument) for argument in sorted({each for _, each in arguments}))), None)
    number = fitting or ("128" if "memory" in name else "30")
    if plain := {"number": number, "bool": "false", "list": "[]", "set": "[]", "map": "{}"}.get(kind):
        return plain, plain
    if not fitting and (SECRET.search(name) or "sensitive" in variable.attributes):
        return quote(hashlib.sha256((project.seed + name).encode()).hexdigest()[:32]), "random"
    for rule in variable.children("validation"):
        if allowed := re.match(r'contains\(\s*\[\s*("[\w.-]*")', rule.required("condition").text):
            return allowed[1], allowed[1]
    usual = {"region": project.setting("region") or "us-east-1", "account": project.account, "url|origin": "http://localhost",
             "email": "dev@example.com", "domain": "example.com", "stage|env": "dev"}
    text = quote(fitting or next((value for sign, value in usual.items() if re.search(sign, name)), name.replace("_", "-")))
    project.placeholders.add(text[1:-1])
    return text, text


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
            raise ProjectError(f"{shown(file)} is not a JSON object: {error}") from None
    spare_file = next((file for pattern in DEVELOPMENT_FILES for file in sorted(project.folder.glob(pattern))), None)
    try:
        spare = assignments(project, spare_file) if spare_file else {}
    except ProjectError:
        # A sample is often incomplete on purpose.
        spare = {}
    inputs = terragrunt_inputs(project)
    for variable in root.children("variable"):
        name = variable.labels[0]
        project.inputs.add(f"env:TF_VAR_{name}")
        if (value := project.setting(f"var.{name}")) is not None:
            options.append(f"-var={name}={value}")
        elif name in inputs:
            variable.attributes["default"] = inputs[name]
        elif name not in given and f"TF_VAR_{name}" not in os.environ and "default" not in variable.attributes:
            text, origin = (spare[name].text, f"taken from {spare[name].place}") if name in spare else placeholder(project, root, variable)
            variable.attributes["default"] = Expression(text, "", variable.place)
            variable.blocks = []
            project.notices.append(f"warning: the variable {name} has no value, so it is {origin}; set it with --parameter {name}=VALUE")
    others = [file for file in project.files if file.suffix == ".tfvars" and file not in (*files, spare_file)] if project.made_up else []
    if others and not project.setting("var-file"):
        project.notices.append(f"warning: {shown(others[0])} is not read; to use it, pass --value terraform:var-file={shown(others[0])}")
    return options
