"""Writes a copy of a module that needs no provider: each resource becomes a local value with its arguments and computed attributes."""
import os
import re
from pathlib import Path

import standins
from hcl import NAME, Block, Expression, ProjectError, expression_end, quote
from project import Project
from properties import DATA_ARGUMENTS, MAPPINGS, is_needed

MODULES_MAX: int = 500
MODULE_DEPTH_MAX: int = 16
META_ARGUMENTS: set[str] = {"count", "for_each", "depends_on", "provider", "lifecycle", "provisioner", "connection"}
START: str = r"(?<![\w.])(?<!\w-)"
REFERENCE: re.Pattern[str] = re.compile(rf"{START}(?:data\.|ephemeral\.)?{NAME}\.{NAME}")
FILE_CALL: re.Pattern[str] = re.compile(rf"{START}(templatefile|abspath|file(?:exists|set|md5|(?:base64)?(?:sha\d+)?))\s*\(")
STEP: re.Pattern[str] = re.compile(rf'\.({NAME})|\["([\w-]+)"\]|\.[\d*]+|\[[^][]*\]')
# Nothing that these public modules create exists locally, so each is stood in for as a whole and is not downloaded.
CLOUD_MODULES: re.Pattern[str] = re.compile(
    r"terraform-aws-modules/((acm|alb|cloudfront|cloudwatch|ecr|rds|rds-aurora|route53|security-group|vpc)/|.*/docker-build)")
# The attributes that expressions read from a value. The key of a list's elements is empty.
Shape = dict[str, "Shape"]
# The key of what is read from a text after `jsondecode`.
DECODED: str = "()"
TRANSPARENT_CALL: re.Pattern[str] = re.compile(rf"{START}(jsondecode|nonsensitive|sensitive)\(\s*")
CALL_END: re.Pattern[str] = re.compile(r"\s*\)")
# These kinds can affect what is served even if nothing refers to them.
EFFECTIVE_KINDS: set[str] = {*MAPPINGS, *DATA_ARGUMENTS, "aws_dynamodb_table_item", "archive_file", "data.archive_file", "local_file"}


def address(block: Block) -> str:
    return ".".join(block.labels if block.kind == "resource" else [block.kind, *block.labels])


def local_name(resource: str) -> str:
    return resource.replace(".", "--")


def bind(name: str, value: str, body: str) -> str:
    """Terraform's only way to name a value inside an expression is a loop."""
    return f"[for {name} in [{value}] : {body}][0]"


def members(values: dict[str, str]) -> str:
    return "{\n" + "".join(f"{quote(name)} = {value}\n" for name, value in values.items()) + "}"


def instance_address(block: Block) -> str:
    key = "[${count.index}]" if "count" in block.attributes else "[${each.key}]" if "for_each" in block.attributes else ""
    return "${var.tidegate_module}" + address(block) + key


class Copy:
    """The private working folder."""

    def __init__(self, project: Project, separates_regions: bool = False) -> None:
        self.project = project
        self.separates_regions = separates_regions
        # Whether a module is called several times, and at least once with another provider's region.
        self.has_replicas = False
        self.folder = project.output / "work"
        self.modules: dict[Path, str] = {}
        # By the name of a module's copy: its `ModuleWriter.needed`.
        self.needed: dict[str, set[str]] = {}
        # A comment `/*@N*/` precedes each of these in the copy, so that errors can name the original.
        self.expressions: list[Expression] = []
        self.reads_unknown_files = False

    def add_module(self, call: Block, caller: Path, keys: list[str]) -> str:
        if len(keys) > MODULE_DEPTH_MAX or len(self.modules) >= MODULES_MAX:
            raise ProjectError(f"{call.place}: the limit is {MODULES_MAX} modules, nested {MODULE_DEPTH_MAX} deep; "
                               "check that no module calls itself, or name the folder of a smaller one")
        source = self.project.module_folder(call, caller, ".".join(keys))
        if source not in self.modules:
            writer = ModuleWriter(self, source, self.project.module(source), keys)
            self.modules[source] = f"module{len(self.modules)}"
            self.needed[self.modules[source]] = writer.needed
            self.write(self.modules[source], writer.text())
        return self.modules[source]

    def write(self, name: str, text: str) -> None:
        (self.folder / name).mkdir(parents=True)
        (self.folder / name / "main.tf").write_text(text, encoding="utf-8")


class ModuleWriter:
    def __init__(self, copy: Copy, folder: Path, module: Block, keys: list[str]) -> None:
        """`keys` are the names of the module calls that lead here from the root."""
        self.copy = copy
        self.project = copy.project
        self.folder = folder
        self.module = module
        self.keys = keys
        self.resources = {address(block): block for block in module.children("resource", "data", "ephemeral")}
        self.resources |= {address(call): call for call in module.children("module") if CLOUD_MODULES.search(call.required("source").text)}
        self.replacements = {name: "local." + local_name(name) for name in self.resources} | {
            "path.module": quote(os.path.relpath(folder, self.project.folder)), "path.cwd": quote(str(self.project.folder)),
            **dict.fromkeys(("terraform.workspace", "tofu.workspace"), quote(self.project.setting("workspace") or "default"))}
        self.files_read: list[str] = []
        self.shapes: Shape = {name: {} for name in self.resources}
        for name, expression in module.attributes.items():
            self.note_shapes(expression, alias=f"local.{name}")
        for expression in module.expressions():
            self.note_shapes(expression)
        self.calls = [(call, copy.add_module(call, folder, keys + call.labels))
                      for call in module.children("module") if address(call) not in self.resources]
        self.needed = self.needed_names()

    def needed_names(self) -> set[str]:
        """The variables, local values and resources that may affect what is served. The others may fail to evaluate."""
        needed = {name for name in self.resources if name.rpartition(".")[0] in EFFECTIVE_KINDS}
        blocks = [self.resources[name] for name in needed] + self.module.children("variable", "output" if self.keys else "provider")
        pending = [expression for block in blocks for expression in block.expressions()]
        pending += [value for call, source in self.calls for name, value in call.attributes.items() if self.is_needed_input(source, name)]
        definitions = {f"local.{name}": [value] for name, value in self.module.attributes.items()}
        for name, block in self.resources.items():
            # Of a skipped resource of AWS, only the arguments that are read matter.
            read = [value for key, value in block.attributes.items() if key in ("count", "for_each", *self.shapes[name])]
            definitions[name] = read if name.startswith("aws_") else block.expressions()
        while pending:
            for name in REFERENCE.findall(pending.pop().code):
                needed.add(name)
                pending += definitions.pop(name, [])
        return needed

    def is_needed_input(self, source: str, name: str) -> bool:
        return name in ("count", "for_each") or f"var.{name}" in self.copy.needed[source]

    def text(self) -> str:
        parts = [f'variable "tidegate_{name}" {{ default = "" }}' for name in ("module", "region", "replica_region")]
        parts += [self.variable(block) for block in self.module.children("variable")]
        parts += [self.call(block, source) for block, source in self.calls]
        for block in self.module.children("output") if self.keys else []:
            parts.append(f'output "{block.labels[0]}" {{\nvalue = {self.value(block.required("value"), fallback="null")}\n}}')
        values = {name: self.value(expression, None if f"local.{name}" in self.needed else "null")
                  for name, expression in self.module.attributes.items()}
        for name, block in self.resources.items():
            # Such as a template or a policy document that only a skipped resource uses.
            may_fail = name not in self.needed and is_needed(name.rpartition(".")[0])
            empty = "{}" if "for_each" in block.attributes else "[]"
            values[local_name(name)] = f"try({self.resource(block)}, {empty})" if may_fail else self.resource(block)
        values["tidegate_region"] = "var.tidegate_region" if self.keys else self.region()
        parts += ["locals {", *(f"{name} = {value}" for name, value in values.items()), "}"]
        instances = [("values(local.{})" if "for_each" in block.attributes else "local.{}").format(local_name(name))
                     for name, block in self.resources.items()]
        record = {"resources": f"flatten([{', '.join(instances)}])", "files": f"[{', '.join(self.files_read)}]",
                  "region": "local.tidegate_region"}
        return "\n".join([*parts, f'resource "terraform_data" "record" {{\ninput = jsonencode({members(record)})\n}}\n'])

    def region(self) -> str:
        if given := self.project.setting("region"):
            return quote(given)
        providers = [block.attributes for block in self.module.children("provider") if block.labels == ["aws"]]
        regions = [self.value(each["region"]) for each in sorted(providers, key=lambda each: "alias" in each) if "region" in each]
        return f'try(regex("^[a-z-]+-[0-9]$", {regions[0]}), "us-east-1")' if regions else '"us-east-1"'

    def value(self, expression: Expression, fallback: str | None = None) -> str:
        """With a fallback, a failure to evaluate the expression is not an error."""
        self.copy.expressions.append(expression)
        text = f"/*@{len(self.copy.expressions) - 1}*/(\n{self.redirected(expression.text, expression.code)}\n)"
        return f"try({text}, {fallback})" if fallback else text

    def redirected(self, text: str, code: str) -> str:
        """The expression, with references that lead to the stand-ins and with paths that lead to the project."""
        edits = [(*match.span(), self.replacements[match[0]]) for match in REFERENCE.finditer(code) if match[0] in self.replacements]
        for call in FILE_CALL.finditer(code):
            if re.search("md5|sha", call[1]):
                # Such a hash only triggers uploads, and its file may not have been built. That of the file's name will do.
                edits.append((*call.span(1), call[1].removeprefix("file")))
                continue
            end = expression_end(code, call.end(), ",")
            absolute = f'contains(["/", "~"], substr(file, 0, 1)) ? file : join("/", [{quote(str(self.project.folder))}, file])'
            edits += [(call.end(), call.end(), "[for file in ["), (end, end, f"] : {absolute}][0]")]
            if call[1] != "abspath":
                self.note_file(text[call.end():end], code[call.end():end])
        pieces = []
        offset = 0
        for start, end, replacement in sorted(edits):
            pieces += [text[offset:start], replacement]
            offset = end
        return "".join(pieces) + text[offset:]

    def note_file(self, text: str, code: str) -> None:
        if set(re.findall(rf"{START}{NAME}", code)) <= {"path", "var", "local", "format", "join"}:
            self.files_read.append(f"try(tostring({self.redirected(text, code)}), null)")
        else:
            self.copy.reads_unknown_files = True

    def variable(self, block: Block) -> str:
        kept = ("default", "nullable", "sensitive")
        lines = [f"{name} = {self.value(value)}" for name, value in block.attributes.items() if name in kept]
        if kind := block.attributes.get("type"):
            self.copy.expressions.append(kind)
            lines.append(f"type = /*@{len(self.copy.expressions) - 1}*/{kind.literal or kind.text}")
        # A called module's rules would refuse the stand-ins for ids such as a VPC's.
        for rule in [] if self.keys else block.children("validation"):
            lines += ["validation {", *(f"{name} = {self.value(value)}" for name, value in rule.attributes.items()), "}"]
        return "\n".join([self.header(block), *lines, "}"])

    def header(self, block: Block) -> str:
        self.copy.expressions.append(Expression("", "", block.place))
        return f'/*@{len(self.copy.expressions) - 1}*/{block.kind} "{block.labels[0]}" {{'

    def call(self, block: Block, source: str) -> str:
        lines = [f"{name} = {self.value(value, None if self.is_needed_input(source, name) else 'null')}"
                 for name, value in block.attributes.items() if name not in ("source", "version", "providers", "depends_on")]
        return "\n".join([self.header(block), f'source = "../{source}"', f'tidegate_module = "{instance_address(block)}."',
                          "tidegate_region = local.tidegate_region", f"tidegate_replica_region = {self.replica_region(block, source)}",
                          *lines, "}"])

    def replica_region(self, call: Block, source: str) -> str:
        """Everything runs in one region. A module that is called for several may look up its provider's, so that its names differ."""
        passed = re.search(rf"\baws\s*=\s*aws\.({NAME})", call.attributes["providers"].code) if "providers" in call.attributes else None
        if passed and sum(other == source for _, other in self.calls) > 1:
            for given in (block.attributes for block in self.module.children("provider") if block.labels == ["aws"]):
                if given.keys() >= {"alias", "region"} and given["alias"].literal == passed[1]:
                    self.copy.has_replicas = True
                    return self.value(given["region"], fallback='""') if self.copy.separates_regions else '""'
        return "var.tidegate_replica_region"

    def resource(self, block: Block) -> str:
        name = address(block)
        kind = name.rpartition(".")[0]
        service = block.labels[0].removeprefix("aws_").split("_")[0]
        computed = {"id": "id", "name": "name", "arn": standins.arn(service, "${name}")} | standins.computed(name)
        if kind == "data.local_file":
            file = block.required("filename")
            computed["content"] = self.value(Expression(f"file({file.text})", f"file({file.code})", file.place), fallback='""')
        values = {key: f"try(coalesce(given.{key}), {value})" for key, value in computed.items()}
        values |= {key: quote(given) for key in computed if (given := self.project.setting(f"{name}.{key}")) is not None}
        if "body" in block.attributes and is_needed(kind, "body"):
            values["body"] = 'try(length(given.body), 0) == 0 ? null : jsonencode(try(jsondecode(given.body), yamldecode(given.body)))'
        values["tidegate"] = members({
            "kind": quote(kind), "address": "address", "place": quote(block.place), "arguments": "keys(given)",
            "has_provisioner": "true" if block.children("provisioner") else "false"})
        others = {key: self.placeholder(f"{name}.{key}", shape) for key, shape in self.shapes[name].items() if key not in computed}
        text = f"merge({members(others)}, given, {members(values)})"
        self.copy.expressions.append(Expression("", "", block.place))
        text = f"/*@{len(self.copy.expressions) - 1}*/{text}"
        arguments = "{}" if kind == "module" else self.arguments(block, kind)
        scope = {"given": arguments, "address": f'"{instance_address(block)}"', "id": '"tg${substr(md5(address), 0, 8)}"',
                 "random": f'sha256("{self.project.seed}${{address}}")', "region": "local.tidegate_region",
                 "account": quote(self.project.account), "name": standins.NAME}
        for variable, value in reversed(scope.items()):
            text = bind(variable, value, text)
        if count := block.attributes.get("count"):
            number = self.value(count, None if is_needed(kind) else "0")
            return f"[for count in [for index in range({number}) : {{index = index}}] : {text}]"
        if "for_each" in block.attributes:
            return f"{{for each in {self.entries(block, is_needed(kind))} : each.key => {text}}}"
        return text

    def entries(self, block: Block, is_strict: bool) -> str:
        return f'[for key, value in {self.value(block.required("for_each"), None if is_strict else "[]")} : {{key = key, value = value}}]'

    def arguments(self, block: Block, kind: str, outer: str = "") -> str:
        """An object in which nested blocks are lists. `outer` is the resource's argument that contains the block."""
        values = {name: self.value(value, None if is_needed(kind, outer or name) else "null")
                  for name, value in block.attributes.items() if outer or name not in META_ARGUMENTS}
        lists: dict[str, list[str]] = {}
        for child in block.blocks:
            if child.kind == "dynamic":
                if len(child.labels) != 1 or len(child.children("content")) != 1:
                    raise ProjectError(f"{child.place}: a dynamic block needs a name and one content block")
                name = child.labels[0]
                iterator = child.attributes["iterator"].text if "iterator" in child.attributes else name
                content = self.arguments(child.children("content")[0], kind, outer or name)
                lists.setdefault(name, []).append(f"[for {iterator} in {self.entries(child, is_needed(kind, outer or name))} : {content}]")
            elif outer or child.kind not in META_ARGUMENTS:
                lists.setdefault(child.kind, []).append(f"[{self.arguments(child, kind, outer or child.kind)}]")
        return members(values | {name: f"concat({', '.join(items)})" for name, items in lists.items()})

    def note_shapes(self, expression: Expression, alias: str = "") -> None:
        """If the expression is only a reference, what is read from its `alias` counts as read from that."""
        code = expression.code
        calls = {call.end(): call for call in TRANSPARENT_CALL.finditer(code)}
        for reference in REFERENCE.finditer(code):
            if reference[0] not in self.shapes:
                continue
            keys: list[str] = []
            start, end = reference.span()
            while len(keys) < 6:
                if step := STEP.match(expression.text, end):
                    keys.append(step[1] or step[2] or "")
                    end = step.end()
                elif (call := calls.get(start)) and (closing := CALL_END.match(code, end)):
                    keys += [DECODED] if call[1] == "jsondecode" else []
                    start, end = call.start(), closing.end()
                else:
                    break
            block = self.resources.get(reference[0])
            is_repeated = block and block.attributes.keys() & {"count", "for_each"}
            shape = self.shapes[reference[0]]
            for key in keys[1:] if is_repeated else keys:
                shape = shape.setdefault(key, {})
            if alias and block and (start, end) == (0, len(code)) and (keys or not is_repeated):
                self.shapes[alias] = shape

    def placeholder(self, name: str, shape: Shape) -> str:
        """For an attribute that only its provider knows. RFC 6761 §6.4: if it is used as a host name, it never resolves."""
        if DECODED in shape:
            # Without known members, the plain placeholder makes `jsondecode` fail, and that error names the look-up.
            is_made_up = shape[DECODED] and "" not in shape[DECODED] and self.project.setting(name) is None
            return f"jsonencode({self.placeholder(name, shape[DECODED])})" if is_made_up else self.placeholder(name, {})
        if "" in shape:
            return f"[for index in range(3) : {self.placeholder(name, shape[''])}]"
        if shape:
            return members({key: self.placeholder(f"{name}.{key}", inner) for key, inner in shape.items()})
        given = self.project.setting(name)
        text = quote(name + ".invalid" if given is None else given)
        return f'split(",", {text})' if re.search(r"[._](ids|arns|names|subnets|blocks|servers|azs)$", name) else text
