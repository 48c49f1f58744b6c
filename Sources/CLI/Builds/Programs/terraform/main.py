"""Has Terraform evaluate a project without its providers, and writes the result as a template. See decision 7 in docs/internals.

The argument is the output folder, which has request.json. The result is project.json, or else the file `failure`."""
import json
import re
import shutil
import sys
import time
import traceback
from pathlib import Path

import guest
import standins
import variables
from hcl import ProjectError
from project import Project, shown
from properties import MAPPINGS, Resource, ignored_arguments, is_set
from rewrite import Copy, ModuleWriter
from sources import Sources
from template import Template

# By kind: the argument that must be unique in a region.
UNIQUE_NAMES: dict[str, str] = {"aws_lambda_function": "function_name", "aws_s3_bucket": "bucket"} | dict.fromkeys((
    "aws_dynamodb_table", "aws_sqs_queue", "aws_sns_topic", "aws_kinesis_stream", "aws_ssm_parameter", "aws_secretsmanager_secret",
    "aws_sfn_state_machine", "aws_cloudwatch_event_bus", "aws_cloudwatch_event_rule"), "name")
ERRORS_MAX: int = 5
DATA_SUFFIXES: set[str] = {".json", ".yaml", ".yml", ".tpl", ".tftpl", ".tmpl", ".vtl"}
PHRASES: dict[str, str] = {
    "give a function an `Api` event in SAM, or an `httpApi` event in serverless.yml": "add an aws_lambda_function_url or an API",
    "a method or a function's HTTP event": "an aws_api_gateway_method or aws_apigatewayv2_route",
    "the operation has no x-amazon-apigateway-integration; without one an API cannot be deployed":
        "the route has no integration; add its `target` (HTTP API), aws_api_gateway_integration (REST API) or "
        "x-amazon-apigateway-integration (OpenAPI)",
    "the template has no ": "the project has no ", "the template gives ": "the project gives "}


def explain(copy: Copy, error: str) -> str:
    """One of Terraform's errors, with its place in the project instead of in the copy."""
    summary, *lines = error.split("\nWarning: ")[0].split("\n")
    # The quoted source is indented, or starts with its line number.
    text = " ".join([summary + ":", *(line for line in lines if line and not re.match(r" |\d+:", line))])
    text = re.sub(r"local\.([\w-]+--[\w-]+)", lambda match: match[1].replace("--", "."), text)
    text = re.sub(r" \(?at (\.\./module\d+/)?main\.tf:[\d,-]+\)?", "", text)
    text = re.sub(r"this function works only with files that are distributed.*", "add the file, or correct its path.", text)
    if summary == "Invalid reference":
        text += " Write a variable as var.NAME, a local value as local.NAME, and a string in quotes."
    if summary.startswith("Reference to undeclared"):
        samples = [file for ending in ("example", "sample", "template", "dist") for file in copy.project.folder.glob("*.tf." + ending)]
        for file in sorted(file for file in samples if not file.with_suffix("").exists()):
            text += f" If {shown(file)} declares it, copy that file to {shown(file.with_suffix(''))}."
    if summary == "Unsupported argument" and re.search(r"(?m)^  on .*, in module ", error):
        text += " Remove it from the module's call, or declare a variable of that name in the module."
    if "terraform_data" in text or '"templatestring"' in text:
        text += " This needs OpenTofu 1.7 or Terraform 1.9."
    if not (place := re.search(r"(?m)^  on (.+?) line (\d+)", error)):
        return text
    file = copy.folder / "root" / place[1]
    if file.name != "main.tf":
        return f"{place[1]}:{place[2]}: {text}"
    above = b"\n".join(file.read_bytes().split(b"\n")[:int(place[2])])
    markers = list(re.finditer(rb"/\*@(\d+)\*/", above))
    if not markers:
        return text
    expression = copy.expressions[int(markers[-1][1])]
    if lookup := re.search(r"\bdata\.(?!aws_(region|caller|partition|iam)|archive)[\w.-]+", expression.code):
        value = "JSON" if "jsondecode" in expression.code else "VALUE"
        text += f" To replace a look-up's placeholder, pass `--value terraform:{lookup[0]}={value}`."
    name, _, first_line = expression.place.rpartition(":")
    # In the copy, an expression starts on the line after its marker.
    offset = above.count(b"\n", markers[-1].end()) - 1
    if name.endswith((".tf", ".tofu")) and 0 < offset <= expression.code.count("\n"):
        return f"{name}:{int(first_line) + offset}: {text}"
    return f"{expression.place}: {text}"


def run(copy: Copy, arguments: list[str]) -> None:
    done = copy.project.run(arguments, copy.folder / "root")
    if done.returncode != 0:
        # Terraform's `get` has no JSON output.
        errors = list(dict.fromkeys(explain(copy, error) for error in re.split("(?m)^Error: ", done.stderr)[1:ERRORS_MAX + 1]))
        program = Path(copy.project.program).name
        if not errors:
            raise ProjectError(f"{copy.project.program} failed: {done.stderr.strip()}; check that `{program} version` works here")
        # Any error can come from the project, or from the values that stand in for its providers.
        step = (f"Correct the project and start again. If `{program} plan` accepts it as it is, "
                "replace any placeholders with --parameter or --value, or report a bug in Tidegate.")
        raise ProjectError("\n".join([*errors, step]))


def has_duplicate_names(resources: list[Resource]) -> bool:
    names = [(each.kind, str(name)) for each in resources if (name := each.arguments.get(UNIQUE_NAMES.get(each.kind, "")))]
    return len(set(names)) < len(names)


def evaluate(project: Project) -> tuple[list[Resource], str]:
    """The resources and the region."""
    root = project.module(project.folder)
    options = variables.supply(project, root)
    copy = Copy(project)
    copy.write("root", ModuleWriter(copy, project.folder, root, []).text())
    for name in sorted(each for each in project.settings.keys() - project.used_settings if not each.startswith("code.")):
        raise ProjectError(f"{shown(project.folder)} does not use {name}; check the names given with --parameter and --value")
    print("Applying a private copy without providers, provisioners or the backend; nothing outside is changed", flush=True)
    resources, region = apply(copy, options)
    # Other regions are a last resort, because an issuer or ARN that is built from one does not match the local resource.
    if copy.has_replicas and not project.guest and has_duplicate_names(resources):
        copy = Copy(project, separates_regions=True)
        copy.write("root", ModuleWriter(copy, project.folder, root, []).text())
        return apply(copy, options)
    return resources, region


def apply(copy: Copy, options: list[str]) -> tuple[list[Resource], str]:
    project = copy.project
    if copy.modules:
        run(copy, ["get"])
    run(copy, ["apply", "-auto-approve", *options])
    state = json.loads((copy.folder / "root/terraform.tfstate").read_bytes())
    records = [json.loads(each["attributes"]["input"]["value"]) for entry in state["resources"] for each in entry["instances"]]
    shutil.rmtree(copy.folder)
    project.inputs.update(str(project.path(file)) for record in records for file in record["files"] if file)
    if copy.reads_unknown_files:
        project.inputs.update(str(file) for file in project.files if file.suffix in DATA_SUFFIXES)
    resources = []
    for attributes in (each for record in records for each in record["resources"]):
        about = attributes.pop("tidegate")
        arguments = {name: attributes[name] for name in about.pop("arguments") if is_set(attributes[name])}
        resources.append(Resource(**about, arguments=arguments, attributes=attributes))
    return resources, records[0]["region"]


def omissions(resources: list[Resource], used: set[str], template: str) -> list[str]:
    """Notices about everything that differs from a deployment."""
    def is_replaced(resource: Resource) -> bool:
        """Whether its stand-in does all that it would do."""
        has_only_values = resource.kind.startswith("data.") or not resource.kind.startswith("aws_")
        return has_only_values and resource.kind in (*standins.COMPUTED, "data.archive_file", "data.local_file")

    lists = {
        "Not created or looked up locally": [
            re.sub(r"\[.*?]", "", each.address) for each in resources if each.address not in used and not is_replaced(each)],
        "warning: these provisioners are not run, so run them yourself if a function needs their output": [
            f"{each.address} ({each.place})" for each in resources if each.has_provisioner and not each.address.endswith(".archive[0]")],
        "warning: these arguments have no effect locally": [
            f"{each.kind}.{name}" for each in resources for name in ignored_arguments(each)],
        "warning: these values are placeholders (set one with --value terraform:NAME=VALUE)":
            re.findall(r"(?<![\w.])((?:data\.|module\.|[a-z]+_)[\w.-]{1,300})\.invalid\b", template)}
    return [f"{title}: {', '.join(sorted(set(names)))}" for title, names in lists.items() if names]


def wording(template: Template, text: str) -> list[tuple[str, str, str]]:
    """Puts messages into Terraform's terms. Each rule has a text that the message must contain, a pattern and its replacement."""
    phrases = PHRASES | {f"AWS::{each.type}{end}": kind + end for kind, each in MAPPINGS.items() for end in " ,"}
    functions = ", ".join(f"`{name}`" for name, each in template.by_id.items() if each.kind == "aws_lambda_function")
    phrases |= {"terraform.template.json: ": "", "remove it from `functions`": f"--code and --command take {functions}"}
    rules = [(phrase, re.escape(phrase), own) for phrase, own in phrases.items()]
    starts = [(number, line.split('"')[1]) for number, line in enumerate(text.split("\n") + ['  "'], 1) if line.startswith('  "')]
    for (start, name), (end, _) in zip(starts, starts[1:]):
        if resource := template.by_id.get(name):
            position = rf"terraform\.template\.json:({'|'.join(map(str, range(start, end)))}):\d+:( /paths/\S*:)?"
            rules.append((".json:", position, f"{resource.place}: {name}:"))
            for own, old in MAPPINGS[resource.kind].names.items():
                origin = variables.origin(template.sources.project, resource, own)
                rules += [(f": {name}: ", rf"(?<= ){old}(?= )", f"`{own}`{origin}")] if old else []
                if origin and own == "route_key" and (key := str(resource.arguments.get(own, ""))):
                    # A conflict can be reported at the other route.
                    rules.append((key, rf"(?<=route ){re.escape(key)}(?= \w)", key + origin))
            rules.append((name, rf"the custom resource {name}Items\b", f"the loader of {resource.address}"))
            # Options take the logical id, which may also be a plain word such as `Lambda`.
            rules.append((name, rf"(?<=[:,] ){name}(?=[,;]|$| needs )|(?<= ){name}(?=: | is not created)", resource.address))
    return rules


def warn_of_empty_root(project: Project) -> None:
    for folder in (each for each in project.folder.parents if each.is_relative_to(project.repository)):
        files = sorted(file for file in folder.glob("*.tf") if file.is_file())
        if files and not any(file.stat().st_size for file in files):
            project.notices.append(f"warning: {shown(files[0])} is empty, so {shown(project.folder)} runs alone; "
                                   "if it needs other modules, call them all from that file")


def generate(project: Project) -> dict[str, object]:
    warn_of_empty_root(project)
    if any(file.name == "terragrunt.hcl" for file in project.files):
        print("warning: Terragrunt's files are not read; pass their inputs with --parameter, or call the modules from one root module")
    if project.guest:
        project.references.update(guest.REFERENCE.findall(Path(project.guest).read_text()))
    resources, region = evaluate(project)
    if project.guest:
        notices = project.notices + omissions([], set(), guest.join(Path(project.guest), project, resources))
        return {"templates": [], "notices": notices, "inputs": sorted(project.inputs)}
    if not any(each.kind in ("aws_lambda_function", "aws_api_gateway_rest_api", "aws_apigatewayv2_api") for each in resources):
        raise ProjectError(f"{shown(project.folder)} creates no function and no API with these variables; "
                           "set them with --parameter, or name the folder of another root module")
    sources = Sources(project, resources)
    template = Template(resources, sources)
    text = json.dumps(template.document(), indent=1, ensure_ascii=False)
    (project.output / "terraform.template.json").write_text(text, encoding="utf-8")
    notices = project.notices + omissions(resources, template.used | sources.used, " ".join([text, *template.placeholders]))
    return {"templates": ["terraform.template.json"], "region": region, "notices": notices, "inputs": sorted(project.inputs),
            "wording": wording(template, text), "appliedCode": [name for name in template.by_id if "code." + name in project.used_settings]}


def suspects(project: Project, error: str) -> set[str]:
    """The paths in which the user may correct an error. A failed apply does not report the files that it has read."""
    modules = [Path(file) for file in project.inputs if file.endswith((".tf", ".tofu", ".tf.json", ".tofu.json"))]
    words = {word for file in modules if file.is_file() for word in re.findall(r"[\w.-]+", file.read_text(errors="replace"))}
    named = {str(file) for file in project.files if file.suffix in DATA_SUFFIXES or file.name in words}
    return project.inputs | named | {str(project.path(path)) for path in re.findall(r'no file exists at "(.+?)"', error)}


def main(output: Path, attempts: int = 3) -> None:
    request = json.loads((output / "request.json").read_bytes())
    project = Project(**request | {name: Path(request[name]) for name in ("folder", "repository", "cache")}, output=output)
    project.cache.mkdir(mode=0o700, parents=True, exist_ok=True)
    try:
        started_ns = time.time_ns()
        result = generate(project)
        # Tidegate notices such a save only in a file that an earlier apply has read. A guest's template cannot be joined twice.
        if attempts > 1 and not project.guest and project.has_edits_since(started_ns):
            return main(output, attempts - 1)
        (output / "project.json").write_text(json.dumps(result))
    except Exception as error:
        message = str(error)
        if isinstance(error, OSError):
            message += "; check the path, its permissions and the free disk space"
        elif not isinstance(error, ProjectError):
            traceback.print_exc()
            message = (f"cannot read {shown(project.folder)}: {error!r}; check it with `{Path(project.program).name} validate`, "
                       "and report a bug in Tidegate if it is valid")
        if not project.guest:
            # A variable's placeholder may be the cause.
            sys.stdout.writelines(notice + "\n" for notice in project.notices)
            (output / "suspects").write_text("\n".join(suspects(project, message)), encoding="utf-8")
        (output / "failure").write_text(message, encoding="utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
