"""Derives a next step from the state of the failed code. It runs none of that code, and shows types and keys, but no values."""
import ast
import inspect
import io
import linecache
import os
import re
import sys
import traceback
from typing import Any

import tidegate_inputs as inputs
import tidegate_own_code as own_code
import tidegate_project as project
import tidegate_tracing as tracing
from tidegate_exits import raise_step
from tidegate_mistakes import failed_statement, operands, refusal_step, similar, visible_cause
from tidegate_packages import content_step, innermost, load_step, mismatch_step
from tidegate_rules import rules
from tidegate_tracing import bindings, lookup_step, quoted, source, statement, suppliers, trace

RAISED_STEP: str = "the code raises this itself; meet the condition that it checks before that line"


def own_calls(error: BaseException) -> "list[tuple[str, Any]]":
    """The file and the statement of the project's three innermost frames, with the failed one last."""
    lines = [(frame.f_code.co_filename, number) for frame, number in traceback.walk_tb(error.__traceback__)]
    return [(path, statement(path, number)) for path, number in lines if own_code.contains(path)][-3:]


def access_step(error: BaseException, name: str, value: object, code: str) -> str:
    """For a value that the code reads as if it had another type."""
    kind = type(value).__name__
    absent = re.match(rf"'{kind}' object has no attribute '(\w+)'", str(error))
    attribute = absent[1] if absent and f"{name}.{absent[1]}" in code else ""
    is_indexed = name + "[" in code and re.match(rf"{kind}\w* indices must be int(?!.*(float|Decimal))", str(error))
    is_assigned = kind == "str" and code.startswith((name + '["', name + "['")) and "support item assignment" in str(error)
    if is_indexed or is_assigned or attribute in ("get", "items", "keys") and kind in ("str", "list"):
        if isinstance(value, str) and value.lstrip().startswith(("{", "[")):
            return inputs.tagged("complete", f"`{name}` is a str, but is read by key; parse it with json.loads({name})")
        step = "take one of its items" if kind == "list" else "use it as it is"
        return f"`{name}` is a {kind}, but is read by key; {step}, or supply a dict"
    if name + "(" in code and str(error) == f"'{kind}' object is not callable" and hasattr(type(value), "keys"):
        return f"`{name}` is a map; write {name}[...], or supply a function"
    if name + "[" in code and str(error) == f"'{kind}' object is not subscriptable" and hasattr(value, "__dict__"):
        return f"`{name}` is a {kind}; write {name}{'(...)' if callable(value) else '.NAME'}, or supply a dict"
    if not attribute:
        return ""
    if kind == "function":
        return f"`{name}` is a function; call it, as in {name}(...).{attribute}, or rename it if it hides another object"
    near = f'{name}["{attribute}"]' if type(value) is dict and attribute in value else similar(attribute, list(object.__dir__(value)))
    home = getattr(sys.modules.get(type(value).__module__), "__file__", None) or ""
    fields = [each for each in getattr(value, "__dict__", ()) if not each.startswith("_")][:12]
    if not near and own_code.contains(home):
        choice = f" with {', '.join(fields)}; use one of those, or" if fields else ";"
        return f"`{name}` is a {kind}{choice} set self.{attribute} in {own_code.shown(home)}"
    return f"`{name}` is a {kind}; " + (near and f"write {near}, or ") + f"supply an object that has {attribute}"


def value_step(error: BaseException, name: str, values: "dict[str, Any]", code: str) -> str:
    """Empty unless the statement fails on this operand."""
    value = values[name]
    indexes = re.findall(rf"(?<![\w.]){re.escape(name)}\[((?:[^\[\]]|\[[^\[\]]*\])+)\]", code)
    if type(error) is KeyError and type(value) is dict and error.args[0] not in value:
        keys = str([key for key in value if type(key) is str][:12])[1:-1][:200]
        step = f"`{name}` {'has only ' + keys if keys else 'has no such key'}; read another key, or supply {error}"
        return step if error.args[0] in [values.get(each, each.strip("\"'")) for each in indexes] else ""
    if type(error) is IndexError and type(value) in (list, tuple) and any(f"{name}[{each}]" not in values for each in indexes):
        return f"`{name}` has {len(value)} items; check its length, or supply more"
    if value is None:
        use = re.match(r"'NoneType' object (?:has no attribute '(\w+)|is not subscriptable)", str(error))
        is_direct = own_code.contains(innermost(error).f_code.co_filename)
        is_used = name + ("." + use[1] if use[1] else "[") in code if use and is_direct else "None" in str(error)
        return f"`{name}` is None; handle that case, or supply a value" if is_used else ""
    return access_step(error, name, value, code)


def rejected_input(error: BaseException, values: "dict[str, Any]", file: str, node: "Any") -> str:
    """For a variable or a part of the request whose value the error quotes, or that a parser was reading."""
    code = source(file, node)
    words = [each for each in re.findall(r"""(?<!\w)['"]([^'"]+)['"]""", str(error)) if each not in code]
    words = [] if isinstance(error, (TypeError, AttributeError, NameError, ImportError)) else words
    texts = [value for value in values.values() if type(value) in (str, bytes)]
    is_parsing = isinstance(error, ValueError) or isinstance(error, IndexError) and ".split(" in code
    parsed = [error.doc] if hasattr(error, "doc") else texts if is_parsing and len(texts) == 1 else []
    sent = [value for _, _, value in inputs.request_parts()]
    names = [name for name, value in inputs.variables.copy().items() if len(value) > 2 and value in words + parsed and value not in sent]
    if names:
        action = "start that server, or correct" if re.search(rules()[0][0], str(error)[:400]) else "correct"
        return inputs.variable_step(names) or f"because that value is a variable's, {action} the one that it uses: {inputs.options(names)}"
    context = " ".join(source(*each) for call in own_calls(error) for each in [call, *suppliers(*call, source(*call))])
    parts = [inputs.request_part(each, context) for each in words + parsed if each in texts or isinstance(error, ValueError)]
    if re.search("(?i)pars|decod", innermost(error).f_code.co_filename) and not isinstance(error, (TypeError, AttributeError)):
        parts += [part for part in (inputs.request_part(each, context) for each in texts) if part.endswith(" body")]
    part = next(filter(None, parts), "")
    if hasattr(error, "doc") and inputs.event_fields.get("isBase64Encoded") and error.doc == inputs.event_fields.get("body"):
        other = "narrow the API's BinaryMediaTypes" if inputs.has_json_body() else "send a Content-Type for text, such as application/json"
        return f"because the body arrives in Base64, decode it, or {other}"
    return part and inputs.tagged("request", f"send one that {quoted(file, node)} accepts", f"the value is {part}")


def default_step(error: BaseException, values: "dict[str, Any]", file: str, node: "Any") -> str:
    """For a package that rejects the default of a variable. Another package may have read that, and such reads are not recorded."""
    code = " ".join(source(*each) for each in suppliers(file, node, source(file, node)))
    reads = re.findall(r"""\b(?:getenv|environ\.get|config|env|env\.str)\(["']([A-Z]\w*)["'], ?(?:default ?= ?)?["']([^"']+)["']""", code)
    texts = [each for each in values.values() if type(each) is str]
    unset = {name: default for name, default in reads if name not in os.environ and default in texts}
    # A default such as `user` can be a word of the message by chance, so only addresses count.
    words = [each.strip(".:") for each in re.split(r"""[\s'",()]""", str(error))]
    named = [name for name, default in unset.items() if default in words and re.search("HOST|UR[IL]|ENDPOINT|SERVER|ADDR", name)]
    step = f"give the code your server with {inputs.options(list(unset))}"
    return f"nothing sets {named[0]}, and the error names its default; {step}, or " if named else ""


def passed_from(error: BaseException, name: str) -> "tuple[Any, str, Any, str]":
    """The frame, the file, the statement and the code of an operand. A parameter is followed to the argument that it got."""
    frame, file, node = failed_statement(error)
    stack = list(traceback.walk_tb(error.__traceback__))
    for (caller, number), (called, _) in reversed(list(zip(stack, stack[1:]))):
        code = called.f_code
        path = caller.f_code.co_filename
        if called is not frame or not own_code.contains(path) or name not in code.co_varnames[:code.co_argcount]:
            continue
        is_assigned = any(bound == name and code.co_firstlineno < each.lineno < node.lineno for bound, each, _ in bindings(file))
        wanted = type(called.f_locals.get("self")).__name__ if code.co_name == "__init__" else code.co_name
        calls = [each for each in ast.walk(statement(path, number)) if isinstance(each, ast.Call)]
        calls = [each for each in calls if getattr(each.func, "id", getattr(each.func, "attr", "")) == wanted]
        if is_assigned or len(calls) != 1 or any(isinstance(each, ast.Starred) for each in calls[0].args):
            break
        given = dict(zip([each for each in code.co_varnames if each not in ("self", "cls")], calls[0].args))
        argument = next((each.value for each in calls[0].keywords if each.arg == name), given.get(name))
        # Python 3.7 does not know where an expression ends.
        text = argument and hasattr(argument, "end_lineno") and ast.get_source_segment("".join(linecache.getlines(path)), argument)
        if isinstance(text, str):
            frame = caller
            file = path
            node = statement(path, number)
            name = text
    return frame, file, node, name


def explain(error: BaseException, is_refusal: bool = False) -> "tuple[str, str, str]":
    """The step, the statement that assigned the value at fault, and the step for the input that it comes from.

    `is_refusal` says that the code expected this error and blamed the request."""
    frame, file, node = failed_statement(error)
    code = source(file, node)
    if isinstance(node, (ast.Raise, ast.Assert)) or re.match(r"(return )?(\w+\.)?abort\(", code):
        step = raise_step(own_calls(error))
        cause = step if step.startswith("because ") else ""
        return step or inputs.tagged("fallback", RAISED_STEP), "", cause
    values = operands(code, {**frame.f_globals, **frame.f_locals})
    empty = [name for name, value in inputs.variables.copy().items() if not value]
    for name, value in values.items():
        step = value_step(error, name, values, code)
        if not step:
            continue
        caller, path, call, argument = passed_from(error, name)
        made = suppliers(path, call, argument.split("[")[0].replace("self.", ""))
        assignment = source(*made[0]) if len(made) == 1 and not inspect.isfunction(value) else ""
        if type(value) is str and tracing.loop_step(error, name, code + " " + assignment):
            return tracing.loop_step(error, name, code + " " + assignment), "", ""
        lacks_column = isinstance(error, AttributeError) and hasattr(type(value), "__getattr__") and hasattr(type(value), "__len__")
        is_lacking = value is None or isinstance(error, LookupError) or lacks_column
        cause = trace(path, call, argument, [] if lacks_column or value else empty) if is_lacking else ""
        if value is None:
            lookup = assignment.partition("=")[2].strip() if argument.isidentifier() else argument
            cause = lookup_step(lookup, operands(lookup, caller.f_locals)) or cause
        part = inputs.request_part(value, assignment + " " + name.split("[")[-1])
        if part and isinstance(error, KeyError) and not cause:
            keys = dict.fromkeys(re.findall(rf"""\b{re.escape(name)}\[["']([\w-]+)["']\](?! ?=[^=])""", inspect.getsource(frame)))
            others = ", ".join([key for key in keys if key not in value and key != error.args[0]][:12])
            cause = f"because {part} has no {error}, send that field" + (others and "; the code also reads " + others)
        place = "" if inputs.kind_of(step) == "complete" else f" in {part}" if part else assignment and f" for {quoted(*made[0])}"
        rejected = rejected_input(error, values, file, node)
        if isinstance(error, KeyError) and isinstance(rejected, inputs.Step):
            choice = f", send a key that `{name}` has, or" if value else f" and `{name}` is empty in this process,"
            # The keys may be credentials, so their assignment is not quoted.
            home = assignment and f" ({own_code.shown(made[0][0])}:{made[0][1].lineno})"
            rejected = cause or f"because {rejected.fact}{choice} first add that entry to it{home}"
        return inputs.tagged("lookup" if isinstance(error, LookupError) else "", step + place), assignment, rejected or cause
    loaded = re.search(r"""\b\w*loads?\((\w+)\)\[["']([^"']+)["']\]""", code) if type(error) is KeyError else None
    stream = values.get(loaded[1]) if loaded and loaded[2] == error.args[0] else None
    if isinstance(stream, io.TextIOWrapper):
        return "", "", f"because {own_code.shown(os.path.abspath(str(stream.name)))} has no {error}, add that key to it"
    cause = rejected_input(error, values, file, node)
    is_about_absence = re.search(inputs.ABSENCE, str(error))
    if not cause and (is_about_absence or not isinstance(error, (TypeError, AttributeError, NameError))):
        held = [each for each in innermost(error).f_locals.values() if type(each) is str and innermost(error) is not frame]
        invented = [name for name in inputs.placeholders() if inputs.variables[name] in held + re.split(r"""[\s'"]""", str(error))]
        invented += [name for name in inputs.placeholders() if isinstance(error, ValueError) and re.search(rf"""["']{name}["']""", code)]
        cause = trace(file, node, "", invented + (empty if is_about_absence or "" in held and isinstance(error, ValueError) else []))
    # The placeholder for a URL begins with http, which SQLAlchemy rejects as the address of a database.
    is_engine_error = innermost(error) is not frame and re.search(r"\b(create_(async_)?engine|make_url)\(", code)
    if not cause and is_engine_error:
        addresses = [name for name in inputs.placeholders() if re.search(inputs.DATABASE_ADDRESS, name)]
        passed = " ".join(each for each in values.values() if type(each) is str)
        rejected_names = [name for name in addresses if inputs.variables[name] in passed or "sqlalchemy.dialects:http" in str(error)]
        cause = inputs.variable_step([name for name in rejected_names if inputs.variables[name].startswith("http://")])
    # A package may name the setting that it lacks.
    if not cause and innermost(error) is not frame and re.search("must|required|missing", str(error)):
        cause = trace(file, node, " ".join(word for word in re.findall(r"\w+", str(error)[:400]) if "_" in word) or "None", empty)
    # The text of a model often passes through too many helpers to be traced.
    if not cause and hasattr(error, "doc"):
        cause = next((each for each in inputs.responses.copy().values() if inputs.kind_of(each).startswith("bedrock")), "")
    used = [f"`{name}` ({type(value).__name__})" for name, value in values.items() if not callable(value) and type(value) is not type(os)]
    call = f"`{inputs.masked(code)[:160]}`" + (", which got " + ", ".join(used[-3:]) if used else "")
    # A library's message need not mention the None that it got.
    origins = [(name, trace(file, node, name, empty)) for name, value in values.items() if value is None and innermost(error) is not frame]
    # It may name its own parameter, as in "service_url is required" for the argument `url`.
    demanded = re.findall(r"([a-z]+)\W? (?:is required|is missing|must be)", str(error)[:400].lower())
    cause = cause or next((origin for name, origin in origins if name.lower().split("_")[-1] in demanded), "")
    call += next((f"; if `{name}` must not be None: {origin}" for name, origin in origins if origin), "")
    package, version = project.release(innermost(error).f_code.co_filename)
    is_import = isinstance(node, (ast.Import, ast.ImportFrom))
    if package and is_import and type(error) in (AssertionError, AttributeError, TypeError) and not mismatch_step(error, values):
        return load_step(package, version), "", cause
    if package and type(error) in (KeyError, IndexError, AttributeError, TypeError):
        inside = f"this arose in {innermost(error).f_code.co_name}() of {package} {version}"
        mismatch = mismatch_step(error, values)
        if mismatch:
            return f"unless your code supplied that object for {call}, {mismatch}", "", cause
        return f"{inside}; unless the code needs another release, correct what it passes in {call}", "", cause
    default = package and (default_step(error, values, file, node) or content_step(error, values))
    step = project.attribute_step(error) or refusal_step(error, values, node) or f"correct {call}"
    step = f"send a request that {quoted(file, node)} accepts" if is_refusal else step
    return project.member_step(error) or inputs.tagged("fallback", default + step), "", cause


def server_origin(error: BaseException) -> str:
    """For a failed connection whose error names no server: the host of a variable's URL, if the failed client was working with it."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    called = frames[frames.index(failed_statement(error)[0]) + 1:]
    held = " ".join(each[:400] for frame in called for each in frame.f_locals.values() if type(each) is str)
    addresses = [re.sub("^[^/]*@", "", each.partition("://")[2]) for each in inputs.settings().values()]
    # The text before a further `@` could be a credential.
    hosts = {host for each in addresses if "@" not in each for host in re.findall(r"^[\w.-]+", each)}
    hosts &= set(re.findall(r"[\w.-]+", held))
    return "".join(f" ({host}){inputs.origin(host)}" for host in hosts) if len(hosts) == 1 else ""


def tool_step(error: BaseException) -> str:
    """For an error while a framework's tool loads the project."""
    seen = visible_cause(error)
    step, _, cause = ("", "", "") if seen else explain(error)
    module = (error.name or "") if isinstance(error, ModuleNotFoundError) else ""
    own = module and project.unprefixed_import(module, source(*failed_statement(error)[1:]))
    cause = f"because {module} is not on the module path, write `{own}` for the project's code, or else require it" if own else cause
    return seen or (module and project.uncommitted(module.replace(".", "/") + ".py")) or cause or step
