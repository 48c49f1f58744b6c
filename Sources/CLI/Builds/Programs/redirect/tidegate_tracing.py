"""Follows a value or a condition in the project's code back to the input that it comes from."""
import ast
import functools
import linecache
import re
import traceback
from typing import Any

import tidegate_inputs as inputs
import tidegate_own_code as own_code
import tidegate_project as project

# How many assignments a value is followed through, and how many statements are examined for each.
TRACE_DEPTH: int = 7
TRACE_WIDTH: int = 20
BLANK: str = r"""None|False|\[\]|{}|""|''"""
SAMPLE_CREDENTIAL: str = r"""(?i)[\w.]*(key|token|secret|password) ?= ?["'](["']$|<|your|xxx)"""


@functools.lru_cache(50)
def statements(file: str) -> "list[ast.stmt]":
    try:
        nodes = ast.walk(ast.parse("".join(linecache.getlines(file))))
    except SyntaxError:
        return []  # It is Python 2.
    return sorted((node for node in nodes if isinstance(node, ast.stmt)), key=lambda node: node.lineno)


def statement(file: str, number: int) -> "Any":
    return next((node for node in reversed(statements(file)) if node.lineno <= number), ast.Pass(lineno=number))


def source(file: str, node: "Any") -> str:
    head = ast.walk(getattr(node, "test", ast.Pass(lineno=node.lineno)) if hasattr(node, "body") else getattr(node, "subject", node))
    last = max(getattr(each, "end_lineno", 0) or getattr(each, "lineno", 0) for each in head)
    text = "".join(linecache.getlines(file)[node.lineno - 1:last])
    has_long_string = re.search(r'''["']{3}''', text)
    return " ".join((text if has_long_string else re.sub(r"""(?m)(^|\s)#[^"'\n]*$""", " ", text)).split())


def quoted(file: str, node: "Any") -> str:
    return f"`{inputs.masked(source(file, node))[:120]}` ({own_code.shown(file)}:{node.lineno})"


@functools.lru_cache(50)
def bindings(file: str) -> "list[tuple[str, Any, Any]]":
    """Each name with a statement that gives it a value, and with the function to which it is local. A function has what it returns."""
    functions = [each for each in statements(file) if isinstance(each, (ast.FunctionDef, ast.AsyncFunctionDef))]
    owners = {node: function for function in functions for node in ast.walk(function)}
    shared = [name for each in statements(file) if isinstance(each, ast.Global) for name in each.names]
    found: list[tuple[str, Any, Any]] = []
    for node in statements(file):
        target = re.match(r"([\w.]+)(?:(?:: [^=]+|\[[^=]+\])? ?=[^=]|\.read\()|with .* as (\w+):", source(file, node))
        local = re.match(r"for ([\w, ]+?) in |(\w+(?:, ?\w+)+) = |(\w+)\.(?:append|extend)\(", source(file, node))
        if isinstance(node, ast.Return) and node in owners:
            found.append((owners[node].name, node, None))
        elif local:
            found += [(name, node, owners.get(node)) for name in re.findall(r"\w+", local[1] or local[2] or local[3])]
        elif target:
            name = target[1] or target[2]
            found.append((name.split(".")[-1], node, None if "." in name or name in shared else owners.get(node)))
    return found


def suppliers(file: str, node: "Any", code: str) -> "list[tuple[str, Any]]":
    """The statements that give a value to the names in this part of a statement. Names are compared by their spelling."""
    if re.fullmatch(r"return( None| False| \[\]| {})?", code):
        return [(file, each) for each in statements(file) if isinstance(each, ast.If) and node in each.body + each.orelse
                or isinstance(each, ast.For) and statement(file, node.lineno - 1) in ast.walk(each)]
    exits = own_code.exits.copy()
    names = set(re.findall(r"""(?<!["'])\b\w+\b(?!["']|=[^=])""", re.sub(r"\.(get|items|keys|values)\(", "(", code)))
    found = []
    for name, each, function in reversed(bindings(file)):
        if name in names and function and each.lineno < node.lineno and node in ast.walk(function):
            found.append((file, each))
            names.remove(name)
    for other in dict.fromkeys([file, *(str(each[0]) for each in [*inputs.reads, *inputs.responses, *inputs.caught, *exits])]):
        visible = [(name, each) for name, each, function in bindings(other) if name in names and not function and each is not node]
        classes = [each for each in statements(other) if "self." in code and isinstance(each, ast.ClassDef) and node in ast.walk(each)]
        members = [(name, each) for name, each in visible if classes and "self." + name in code and each in ast.walk(classes[-1])]
        visible = members + [(name, each) for name, each in visible if name not in dict(members)]
        returned = {name for name, each in visible if (other, each.lineno) in exits}
        found += [(other, each) for name, each in visible if name not in returned or (other, each.lineno) in exits]
        names -= {name for name, _ in visible}
    return found


def is_harmless(error: "Any") -> bool:
    """Whether the code created its table or bucket again, or gave the failed assignment another value. Other errors of AWS matter."""
    if "when calling" in str(error) or not getattr(error, "__traceback__", None):
        return bool(re.search("BucketAlreadyOwned|Table already exists", str(error)))
    file = error.__traceback__.tb_frame.f_code.co_filename
    failed = statement(file, error.__traceback__.tb_lineno)
    substitute = re.escape(source(file, failed).partition(" = ")[0]) + rf" = (?!{BLANK})"
    handlers = [each for block in statements(file) if isinstance(block, ast.Try) and failed in block.body for each in block.handlers]
    return any(re.match(substitute, source(file, part)) for each in handlers if not each.name for part in each.body)


def is_expected(error: "Any") -> bool:
    """For an error of a successful call. Code that names a failed condition uses it, for example to write an item only once."""
    file = error.__traceback__.tb_frame.f_code.co_filename if getattr(error, "__traceback__", None) else ""
    return is_harmless(error) or all("ConditionalCheckFailed" in text for text in (str(error), "".join(project.lines_of(file))))


def may_explain(caught: str, code: str, last: str) -> bool:
    """No caught error explains a failed import, and an optional field of the request does not explain an absent table or bucket."""
    is_field = caught.startswith(("KeyError", "TypeError")) and bool(re.search(r"request\.|\bevent\[|body\[", code))
    lacks_resource = bool(re.search(r"\((ResourceNotFoundException|NoSuchBucket)\)", last))
    return not last.startswith(("ImportError", "ModuleNotFoundError")) and not (is_field and lacks_resource)


def database_step(text: str) -> str:
    """For Django's incomplete DATABASES. A package may have read its variables, and such reads are not recorded."""
    files = [each["__file__"] for each in project.modules() if "DATABASES" in each] if "settings.DATABASES" in text else []
    code = " ".join(source(file, node) for file in files for name, node, _ in bindings(file) if name == "DATABASES")
    names = [name for name in dict.fromkeys(re.findall(r"""\(["']([A-Z][A-Z0-9_]+)["']""", code)) if not inputs.settings().get(name)]
    return f"because DATABASES reads unset variables, start a database, and pass {inputs.options(names)}" if names else ""


def left_blank(file: str, line: int) -> "list[Any]":
    """The rest of the `try` statement that failed in this line, unless its handlers supply a real value instead."""
    failed = statement(file, line)
    blocks = [each for each in statements(file) if isinstance(each, ast.Try) and any(failed in ast.walk(part) for part in each.body)][-1:]
    handling = [source(file, each) for block in blocks for handler in block.handlers for each in handler.body]
    has_substitute = any(re.match(rf"(return|[\w.]+ =) (?!{BLANK})", each) for each in handling)
    return [] if has_substitute else [each for block in blocks for each in ast.walk(block) if getattr(each, "lineno", 0) >= failed.lineno]


def miscount_step(file: str, node: "Any", received: "dict[tuple[str, Any], str]") -> str:
    """For `len` of DynamoDB's whole response. That is never 0, so an item would change nothing."""
    for call in ast.walk(node.test if isinstance(node, ast.If) else ast.Pass() if hasattr(node, "body") else node):
        if not isinstance(call, ast.Call) or getattr(call.func, "id", "") != "len" or not call.args:
            continue
        made = suppliers(file, node, getattr(call.args[0], "id", ""))
        place, read = (made[0], getattr(made[0][1], "value", None)) if len(made) == 1 else ((file, node), call.args[0])
        # The wrappers of boto3 have arguments in lower case, and may return a list.
        is_raw = isinstance(read, ast.Call) and any(each.arg in ("KeyConditionExpression", "FilterExpression") for each in read.keywords)
        if is_raw and inputs.kind_of(received.get(place)) == "no item":
            return f'because len() at {own_code.shown(file)}:{call.lineno} counts the fields of the response, apply it to its ["Items"]'
    return ""


def trace(file: str, node: "Any", operand: str = "", suspects: "list[str] | None" = None) -> str:
    """The step for the nearest input at fault behind a statement or its operand. `suspects` limits the variables that it may blame."""
    level = suppliers(file, node, operand) if operand else [(file, node)]
    received = {(path, statement(path, line)): step for (path, line), step in inputs.responses.copy().items()}
    received.update({(path, each): step for (path, line), step in inputs.caught.copy().items() for each in left_blank(path, line)})
    needs_file = re.match(r"(if not|assert) [\w.]*\b(exists|is_?file)\(", source(file, node))
    # A service has refused a call, and the cause may be in what went into it.
    refusal = ""
    for _ in range(TRACE_DEPTH):
        for refused in [each for each in level if inputs.kind_of(received.get(each)) == "refusal"][:1]:
            level = [refused]
            refusal = received.pop(refused)
        without_default = [each for each in level if not re.search(r"""\) or (["']\w|\d)""", source(*each))]
        read = [name for path, line, name in inputs.reads.copy() if (path, statement(path, line)) in without_default]
        read = [name for name in read if (refusal or suspects is None or name in suspects) and not re.fullmatch(inputs.SWITCH, name)]
        literals = [text for each in level for text in re.findall(r"""["']([\w./-]*\.\w+)["']""", source(*each))]
        steps = [miscount_step(*each, received) for each in level]
        steps += [*(received.get(each, "") for each in level), inputs.variable_step(list(dict.fromkeys(read)))]
        steps += [project.unusable(each, bool(needs_file)) for each in literals]
        steps += [f"because {own_code.shown(path)}:{each.lineno} has only a placeholder, put the real value there"
                  for path, each in level if refusal and re.match(SAMPLE_CREDENTIAL, source(path, each))]
        for step in filter(None, steps):
            return step.replace("because", f"because {refusal.fact} and", 1) if isinstance(refusal, inputs.Step) else step
        # What went into a successful call does not explain its result.
        level = [found for each in level if each not in received for found in suppliers(*each, source(*each))][:TRACE_WIDTH]
    return refusal


def lookup_step(code: str, values: "dict[str, Any]") -> str:
    """For an expression that gave None. `values` has its operands."""
    if re.search(r"\.(fetchone|first|one_or_none|find_one|scalar_one_or_none|query\.get)\([^()]*\)$", code):
        return "because the database has no matching row, write one first, or load data with --setup"
    lookup = re.fullmatch(r"""(.+)\.get(?:env)?\(["']([\w-]+)["'](?:, None)?\)""", code)
    owner, key = lookup.groups() if lookup else ("", "")
    if owner in ("os", "os.environ", "environ"):
        return inputs.variable_step([key])
    if owner.endswith(("request.headers", "request.cookies", "request.form", "request.POST")):
        return f"because {owner} has no '{key}', send it with curl " + {"headers": "-H", "cookies": "-b"}.get(owner[-7:], "-d")
    holder = values.get(owner)
    is_query = holder is not None and holder is inputs.event_fields.get("queryStringParameters")
    part = "the request's query" if is_query or owner.endswith(("request.args", "request.GET")) else ""
    part = part or (inputs.request_part(holder, owner) if type(holder) is dict else "")
    return part and f"because {part} has no '{key}', send that field"


def loop_step(error: BaseException, item: str, code: str) -> str:
    """For a loop whose item is a string where the code expects an object."""
    name = next(iter(re.findall(rf"for {re.escape(item)} in (\w+)[]:)}}]", code)), "")
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)][-2:]
    kinds = [type(frame.f_locals.get(name, frame.f_globals.get(name))) for frame in frames]
    if dict in kinds:
        return f"`{name}` is a dict, so the loop gets its keys; loop over its values, or over the list in one of its fields"
    return f"`{name}` is a str, so the loop gets its characters; if it holds JSON, loop over json.loads({name})" if str in kinds else ""
