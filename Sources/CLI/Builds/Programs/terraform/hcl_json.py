"""Reads Terraform's JSON syntax into the blocks of hcl.py. A place is the file and the path to a value."""
import json
import re
from collections.abc import Iterator

from hcl import NAME, Block, Expression, Parser, ProjectError

# Only a provider's schema tells a map from a nested block. These arguments of resources are maps.
MAPS: re.Pattern[str] = re.compile(
    r"for_each|tags(_all)?|(stage_)?variables|vars|(request|response)_(parameters|templates|models)|input(_paths)?|triggers\w*|keepers"
    r"|query|mappings|stage_variable_overrides|header_parameters|query_string_parameters")
# Their strings are expressions without `${}`.
BARE: set[tuple[str, str]] = {("variable", "type"), ("dynamic", "iterator")}


def members(value: object, place: str) -> Iterator[tuple[str, object]]:
    for each in value if isinstance(value, list) else [value]:
        if not isinstance(each, dict):
            raise ProjectError(f"{place}: expected an object; write it in braces")
        yield from ((name, member) for name, member in each.items() if name != "//")


def expression(text: str, place: str) -> Expression:
    return Expression(text, Parser(text, place).code[:len(text)], place)


def string(text: str, place: str, is_literal: bool) -> str:
    """Only the text outside interpolations is escaped."""
    if is_literal:
        text = text.replace("${", "$${").replace("%{", "%%{")
    opening = "<<TIDEGATE\n"
    code = expression(opening + text.replace("\r", " ") + "\nTIDEGATE", place).code[len(opening):]
    pieces = []
    depth = 0
    for letter, mask in zip(text, code, strict=False):
        depth += (mask == "{") - (mask == "}")
        pieces.append(f"\\u{ord(letter):04x}" if depth == 0 and (letter < " " or letter in '"\\') else letter)
    return '"' + "".join(pieces) + '"'


def native(value: object, place: str, is_literal: bool) -> str:
    if isinstance(value, list):
        return "[" + ", ".join(native(item, place, is_literal) for item in value) + "]"
    if isinstance(value, dict):
        return "{" + ", ".join(" = ".join(native(part, place, is_literal) for part in pair) for pair in value.items()) + "}"
    return string(value, place, is_literal) if isinstance(value, str) else json.dumps(value)


def is_block(parent: Block, name: str, value: object) -> bool:
    if parent.kind in ("locals", "module", "output", "variable", "terraform"):
        return (parent.kind, name) == ("variable", "validation")
    first = value[0] if isinstance(value, list) and value else value
    is_response_mapping = name == "response_parameters" and parent.labels[:1] == ["aws_apigatewayv2_integration"]
    return isinstance(first, dict) and (is_response_mapping or not MAPS.fullmatch(name))


def blocks(kind: str, labels: list[str], label_count: int, value: object, place: str) -> Iterator[Block]:
    if len(labels) < label_count:
        for label, inner in members(value, place):
            yield from blocks(kind, [*labels, label], label_count, inner, f"{place}.{label}")
        return
    for body in value if isinstance(value, list) else [value]:
        block = Block(kind, labels, place)
        for name, member in members(body, place):
            below = f"{place}.{name}"
            if not re.fullmatch(NAME, name):
                raise ProjectError(f"{below}: this is not the name of an argument; rename or remove it")
            if is_block(block, name, member):
                block.blocks += blocks(name, [], int(name in ("dynamic", "provisioner")), member, below)
            else:
                text = str(member) if (kind, name) in BARE else native(member, below, is_literal=kind == "variable")
                block.attributes[name] = expression(text, below)
        yield block


def unique(pairs: list[tuple[str, object]]) -> dict[str, object]:
    result: dict[str, object] = {}
    for name, value in pairs:
        if name in result and name != "//":
            raise ValueError(f"{name} is set twice in one object; write repeated blocks as an array")
        result[name] = value
    return result


def parse(text: str, file: str, label_counts: dict[str, int]) -> Block:
    root = Block("file", [], file)
    try:
        for kind, value in members(json.loads(text, object_pairs_hook=unique), file):
            root.blocks += blocks(kind, [], label_counts.get(kind, 0), value, f"{file}: {kind}")
    except ValueError as error:
        raise ProjectError(f"{file}: {error}; correct its syntax") from None
    except RecursionError:
        raise ProjectError(f"{file}: the values are nested too deeply; move inner ones into `locals`") from None
    return root
