"""Finds the tables that a project creates by hand: in commands of the AWS CLI, their JSON files, and calls of boto3. Nothing is run."""
import ast
import collections
import contextlib
import itertools
import json
import os
import pathlib
import re
import shlex
from collections.abc import Iterator
from typing import Any

FILES_MAX: int = 1000
FILE_BYTES_MAX: int = 1 << 20
COMMAND_BYTES_MAX: int = 16_000
SKIPPED_FOLDERS: set[str] = {"node_modules", "site-packages", "vendor", "boto3", "botocore", "test", "tests"}
SHAPE: tuple[str, ...] = ("KeySchema", "AttributeDefinitions", "GlobalSecondaryIndexes", "LocalSecondaryIndexes")
UNREADABLE: tuple[type[Exception], ...] = (OSError, SyntaxError, ValueError, TypeError, AttributeError, RecursionError, MemoryError)
Request = dict[str, Any]


def sources(project: str, *endings: str) -> Iterator[pathlib.Path]:
    for folder, folders, names in itertools.islice(os.walk(project), FILES_MAX):
        folders[:] = sorted(name for name in folders if "." not in name and name not in SKIPPED_FOLDERS)
        files = (pathlib.Path(folder, name) for name in sorted(names) if name.endswith(endings))
        yield from (file for file in files if os.path.isfile(file) and file.stat().st_size <= FILE_BYTES_MAX)


def list_items(word: str) -> Any:
    """An argument is a JSON list, or one item in the CLI's shorthand, such as `AttributeName=id,KeyType=HASH`."""
    if word.lstrip().startswith("["):
        return json.loads(word)
    return [json.loads("{" + re.sub(r"""["']?([\w.#-]+)["']?""", r'"\1"', word).replace("=", ":") + "}")]


def in_commands(text: str) -> Iterator[Request]:
    for rest in text.replace("\\\n", " ").split("create-table ")[1:]:
        command = re.findall(r"""^(?:'[^']*'|"(?:\\.|[^"\\])*"|[^\n'"`;&|>])*""", rest[:COMMAND_BYTES_MAX])[0]
        request: Request = {}
        try:
            option = ""
            for word in shlex.split(re.sub(r"(\s--[a-z-]+)=", r"\1 ", " " + command)):
                if word.startswith("--"):
                    option = word.title().replace("-", "")
                elif option == "TableName":
                    request[option] = word
                elif option in SHAPE:
                    request.setdefault(option, []).extend(list_items(word))
        except UNREADABLE:
            request["KeySchema"] = "unreadable"
        yield request


def constants(module: ast.Module) -> dict[str, ast.expr]:
    """The module's variables that get one literal value, and that no parameter hides."""
    bound = collections.Counter(node.id for node in ast.walk(module) if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store))
    bound.update(node.arg for node in ast.walk(module) if isinstance(node, ast.arg))
    values = {ast.unparse(node.targets[0]): node.value for node in module.body if isinstance(node, ast.Assign)}
    return {name: value for name, value in values.items() if bound[name] == 1 and isinstance(value, ast.Constant) and value.value}


def in_code(text: str) -> Iterator[Request]:
    module = ast.parse(text)
    values = constants(module)
    for node in ast.walk(module):
        if isinstance(node, ast.Call) and getattr(node.func, "attr", "") == "create_table":
            with contextlib.suppress(*UNREADABLE):
                given = {str(each.arg): values.get(getattr(each.value, "id", ""), each.value) for each in node.keywords}
                yield {name: ast.literal_eval(value) for name, value in given.items() if name in SHAPE or isinstance(value, ast.Constant)}


def in_json(text: str) -> Iterator[Request]:
    """A request of the CLI, or a template. A table without a name gets `*-ID-*`, the form of the name that CloudFormation generates."""
    document = json.loads(text)
    yield document
    for logical_id, resource in document.get("Resources", {}).items():
        if resource.get("Type") == "AWS::DynamoDB::Table" and "TableName" not in resource["Properties"]:
            yield {**resource["Properties"], "TableName": f"*-{logical_id}-*"}


def find(project: str) -> Iterator[tuple[str | None, Request, str]]:
    """Each table's name unless that is a variable, its keys and indexes, and the file."""
    for file in itertools.islice(sources(project, ".py", ".json", ".md", ".rst", ".sh", ".yml", ".yaml", "Makefile"), FILES_MAX):
        with contextlib.suppress(*UNREADABLE):
            text = file.read_text("utf-8-sig", "replace")
            if "KeySchema" not in text and "--key-schema" not in text:
                continue
            for request in in_json(text) if file.suffix == ".json" else in_code(text) if file.suffix == ".py" else in_commands(text):
                name = request.get("TableName", "")
                shape = {key: request[key] for key in SHAPE if request.get(key)}
                for index in shape.get("GlobalSecondaryIndexes", []):
                    index.pop("ProvisionedThroughput", None)
                if "KeySchema" in shape:
                    yield name if re.fullmatch(r"[\w.-]+|\*-\w+-\*", name) else None, shape, os.path.relpath(file, project)


def executed_code(text: str) -> str:
    """The statements of a Python script, and the functions and classes that these call."""
    body = ast.parse(text).body
    defined = {node.name: node for node in body if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef))}
    reached = [ast.unparse(node) for node in body if getattr(node, "name", "") not in defined]
    for code in reached:
        reached.extend(ast.unparse(defined.pop(name)) for name in re.findall(r"\b(\w+)\(", code) if name in defined)
    return "\n".join(reached)


def loading_step(project: str, file: str) -> str:
    """Only the definition is taken from a script, although the script may also write the table's first items."""
    path = pathlib.Path(project, file)
    interpreter = {".py": "python", ".sh": "bash"}.get(path.suffix)
    text = path.read_text("utf-8-sig", "replace") if interpreter and path.is_file() else ""
    if not re.search(r"put[_-]item|batch[_-]write", executed_code(text) if interpreter == "python" else text):
        return ""
    command = shlex.quote(f"{interpreter} {shlex.quote(file)}")
    return f"; it is empty, so if you need the items that this script writes, start with --reset --setup {command}"
