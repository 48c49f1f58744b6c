"""Finds mistakes that the failed statement itself shows: an unknown name, or a call that does not fit its function or its package."""
import ast
import builtins
import difflib
import inspect
import linecache
import os
import re
import sys
import traceback
from importlib.machinery import PathFinder
from typing import Any

import tidegate_inputs as inputs
import tidegate_own_code as own_code
import tidegate_project as project
from tidegate_exits import guard, unbound_step
from tidegate_imports import package_step, skipped_import_step, submodule_step, unused_step
from tidegate_packages import extra_step, innermost, last_line, template_step
from tidegate_tracing import bindings, quoted, source, statement, statements, suppliers, trace

UNKNOWN: object = object()


def operands(code: str, scope: "dict[str, Any]") -> "dict[str, Any]":
    """The values of the statement's names, and of chains such as `self.row["id"]`."""
    found = {}
    link = r"""(?:\[|\.get\()["']([^"']+)["'][\])]|\.(\w+)|\[(\w+)\]"""
    for name, chain, *_ in re.findall(rf"""(?<![\w."'])(\w+)\b(?! ?=[^=])((?:{link})*)""", code):
        value = found[name] = scope.get(name, UNKNOWN)
        for part in re.finditer(link, chain):
            name += part[0]
            if part[2]:
                value = inspect.getattr_static(value, part[2], UNKNOWN)
            elif part[3]:
                key = int(part[3]) if part[3].isdigit() else scope.get(part[3])
                items = dict(enumerate(value)) if type(value) in (list, tuple) else value
                value = items.get(key, UNKNOWN) if type(items) is dict and type(key) in (str, int) else UNKNOWN
            else:
                value = dict.get(value, part[1], UNKNOWN if part[0][0] == "[" else None) if type(value) is dict else UNKNOWN
            found[name] = value
    # A property's value is not known without running it.
    return {name: value for name, value in found.items() if value is not UNKNOWN and not inspect.isdatadescriptor(value)}


def failed_statement(error: BaseException) -> "tuple[Any, str, Any]":
    """The innermost frame of the project's code, with its file and its statement."""
    frame, number = [each for each in traceback.walk_tb(error.__traceback__) if own_code.contains(each[0].f_code.co_filename)][-1]
    return frame, frame.f_code.co_filename, statement(frame.f_code.co_filename, number)


def similar(wanted: str, names: "list[str]") -> str:
    """The name that was misspelled, or else those that have it as a part."""
    public = [each for each in names if not each.startswith("_") and each != wanted]
    longer = [each for each in public if f"_{wanted}_".lower() in f"_{each}_".lower()]
    return " or ".join(difflib.get_close_matches(wanted, public, 1, 0.8) or longer[:3])


def import_step(name: str, file: str) -> str:
    """For a name that the project defines elsewhere, or that is in a module which this file imports from."""
    homes = [each["__name__"] for each in project.modules() if name in each and getattr(each[name], "__module__", "") == each["__name__"]]
    imported = [each.module or "" for each in statements(file) if isinstance(each, ast.ImportFrom) and not each.level]
    homes += [each for each in [*imported, name.lower()] if name in getattr(sys.modules.get(each), "__dict__", ())]
    return f"write `from {homes[0]} import {name}`" if homes else ""


def release_step(error: BaseException) -> str:
    """For a module that lacks a name, and for a package that does not fit Python or another package."""
    _, file, node = failed_statement(error)
    user, version = project.release(innermost(error).f_code.co_filename)
    words = re.match(r"(?:cannot import name|module) '([\w.]+)' (?:from|has no attribute) '([\w.]+)'", str(error))
    if words:
        name, module = words.groups() if isinstance(error, ImportError) else words.groups()[::-1]
        members = getattr(sys.modules.get(module), "__dict__", {})
        path = members.get("__file__") or getattr(error, "path", "") or ""
        if isinstance(error, AttributeError) and PathFinder.find_spec(name, list(members.get("__path__", []))):
            return f"add `import {module}.{name}`"
        owner, installed = project.release(path)
        near = similar(name, list(members)) or project.respelled_module(name, path)
        edit = f"require {user}>{version}" if user else import_step(name, file) or near and "write " + near
        is_imported = isinstance(node, ast.ImportFrom) and any(each.name == name and not each.asname for each in node.names)
        if owner and not user and is_imported and not edit and len(project.definitions(rf"\b({name})\b")) == 1:
            edit = "remove it from the import if nothing uses it"
        if owner and owner != user and ".vendored" not in module:
            step = f"{owner} {installed} has no {name} there; {edit and edit + ', or '}{project.other_release(owner, installed)}"
            return extra_step(path, name) or step
        # Python 3.7 does not mention a circular import.
        loading = re.search(rf"(?m)^(def |class )?{name}\b", "".join(linecache.getlines(path))) and isinstance(error, ImportError)
        if own_code.contains(path) and loading and getattr(members.get("__spec__"), "_initializing", not members):
            return f"because {own_code.shown(path)} imports this file before it defines {name}, move this import into a function"
        if own_code.contains(path) and not re.search(rf"(?m)^[^#\n]*\b{name}\b", "".join(linecache.getlines(path))):
            homes = project.holders(name, own_code.PROJECT) if path.endswith("/__init__.py") and not edit else []
            edit = edit or "".join(f"move the module {name} from {os.path.relpath(each, own_code.PROJECT)}/ beside it"
                                   for each in homes[:1])
            step = f"rename that file, which hides a module from {user}" if user else f"{edit and edit + ', or '}define it there"
            return f"because {own_code.shown(path)} has no {name}, {step}"
    if user and re.search(r"\b(is|was|been) (removed|moved|renamed|deprecated)|no longer supported", str(error)):
        return f"{user} {version} has dropped that; change the code as the message says, or {project.other_release(user, version)}"
    fails_to_load = isinstance(node, (ast.Import, ast.ImportFrom)) and type(error) in (TypeError, AttributeError)
    if user and "None" not in str(error) and (words or fails_to_load or type(error) is NameError):
        return f"{user} {version} does not fit this Python or another package; require {user}>{version}, or an older one if none is newer"
    return ""


def bytes_step(error: BaseException, values: "dict[str, Any]") -> str:
    """For a library that calls decode() on a string. The project's code cannot remove that call."""
    frame, line = last_line(error)
    decoded = [id(value) for name, value in operands(line, frame.f_locals).items() if name + ".decode" in line]
    entries = {f"{name}[{key!r}]": each for name, value in values.items() if type(value) is dict for key, each in value.items()}
    given = [name for name, value in {**values, **entries}.items() if id(value) in decoded]
    fact = f"{frame.f_code.co_name}() of {frame.f_globals.get('__name__')} needs bytes"
    if given:
        return f"{fact}; first convert `{given[0]}` with .encode()"
    user, version = project.release(frame.f_code.co_filename)
    return f"{fact}; if this line passes the string, convert it with .encode()" + (user and f", or else require {user}>{version}")


def signature_step(function: "Any", error: BaseException) -> str:
    code = function.__code__
    if own_code.contains(code.co_filename):
        start = next(each for each in statements(code.co_filename) if each.lineno >= code.co_firstlineno)
        caller, line = last_line(error)
        # A metaclass, such as that of the CDK's constructs, only passes on the arguments.
        is_construction = (caller.f_code.co_name, code.co_name) == ("__call__", "__init__")
        if not own_code.contains(caller.f_code.co_filename) and not is_construction:
            return f"make {quoted(code.co_filename, start)} take the arguments that {caller.f_globals['__name__']} passes in `{line[:80]}`"
        return f"make the call's arguments agree with {quoted(code.co_filename, start)}"
    parameters = [each.replace(annotation=each.empty, default=each.empty if each.default is each.empty else ...)
                  for each in inspect.signature(function).parameters.values() if each.name not in ("self", "cls")]
    step = f"make the call's arguments agree with {function.__qualname__}{inspect.Signature(parameters)}".replace("Ellipsis", "...")
    if len(step) > 300:
        step = step[:300].rpartition(", ")[0] + ", ...)"
    owner, version = project.release(code.co_filename)
    if not owner:
        return step
    if "unexpected keyword" in str(error):
        return f"{step}, or {project.other_release(owner, version)}"
    return f"{step}; if the code was written for another release than {owner} {version}, require that one"


def refusal_step(error: BaseException, values: "dict[str, Any]", node: "Any") -> str:
    """For a package that refuses a call with keyword arguments, as the CDK does. Its message spells their names in its own way."""
    caller = failed_statement(error)[0]
    if hasattr(node, "body") or own_code.contains(innermost(error).f_code.co_filename):
        return ""
    calls = [each for each in ast.walk(node) if isinstance(each, ast.Call) and each.keywords]
    # In a statement of several lines, the frame is at the line of the call that failed.
    number = next(number for frame, number in traceback.walk_tb(error.__traceback__) if frame is caller)
    calls = [each for each in calls if each.lineno == number]
    message = "".join(re.findall("[a-z]+", str(error)[:400].lower()))
    words = set(re.findall("[a-z]+", str(error)[:400].lower()))

    def is_named(parameter: str) -> bool:
        return "_" in parameter and "".join(parameter.split("_")[:2]) in message

    for call in calls[:1]:
        name = dotted_name(call.func)
        given = [each.arg for each in call.keywords if each.arg]
        function = inspect.getattr_static(values[name], "__init__") if isinstance(values.get(name), type) else values.get(name)
        accepted = list(inspect.signature(function).parameters) if inspect.isfunction(function) else []
        wrong = [each for each in given if is_named(each) or words.issuperset(each.split("_"))][:3]
        # If `read_capacity` is refused, adding `write_capacity` would not help.
        endings = {each.split("_")[-1] for each in wrong}
        absent = [each for each in accepted if each not in given and is_named(each) and each.split("_")[-1] not in endings][:3]
        steps = [f"{verb} {' or '.join(names)}" for verb, names in (("change or remove", wrong), ("add", absent)) if names]
        if steps:
            return f"{name or 'the call'}(...) refuses its arguments; as the message says, " + ", or ".join(steps)
    return ""


def dotted_name(node: "Any") -> str:
    return f"{dotted_name(node.value)}.{node.attr}".lstrip(".") if isinstance(node, ast.Attribute) else getattr(node, "id", "")


def builtin_step(error: BaseException, file: str, node: "Any", scope: "dict[str, Any]") -> str:
    """A name such as `id` or `input` causes no NameError if its quotes or its assignment are missing, so a later line fails."""
    for path, line in [(file, node), *suppliers(file, node, source(file, node))]:
        maps = [each for each in ast.walk(line) if isinstance(each, ast.Dict) and not hasattr(line, "body")]
        for name, number in [(part.id, part.lineno) for each in maps for part in [*each.keys, *each.values] if isinstance(part, ast.Name)]:
            if name not in scope and f'value "<class {name!r}>' in str(error):
                return f"because {own_code.shown(path)}:{number} holds Python's type {name}, write a value in place of `{name}`"
            if name not in scope and inspect.isbuiltin(getattr(builtins, name, None)):
                return f'because {name} is a function of Python in {quoted(path, line)}, write "{name}" there, or assign {name} first'
    return ""


def early_call_step(error: BaseException) -> str:
    """For a call of the handler that its author has left at the top level of its module."""
    stack = list(traceback.walk_tb(error.__traceback__))
    handler = os.environ.get("_HANDLER", "").split(".")[-1]
    for (caller, number), (called, _) in zip(stack, stack[1:]):
        file = caller.f_code.co_filename
        if (caller.f_code.co_name, called.f_code.co_name) == ("<module>", handler) and called.f_code.co_filename == file:
            step = "remove that call, or move it under `if __name__ == '__main__':`"
            return f"because {own_code.shown(file)}:{number} calls the handler at import, {step}"
    return ""


def visible_cause(error: BaseException) -> str:
    """The step for an error whose cause can be seen without following any value."""
    step = package_step(error) or template_step(error) or early_call_step(error)
    return step or inputs.absence(error) or mistake(error) or submodule_step(error)


def spelling_step(error: BaseException, values: "dict[str, Any]", code: str) -> str:
    """For a key that differs only in case, or is bytes in one place and text in the other. A request cannot always change that."""
    def plain(key: object) -> str:
        return key.decode(errors="replace") if type(key) is bytes else str(key)

    wanted = error.args[0] if type(error) is KeyError and error.args else ""
    reads = [f"[{prefix}{quote}{plain(wanted)}{quote}]" for quote in "'\"" for prefix in ("", "b")]
    maps = {name: each for name, each in values.items() if type(each) is dict and any(name + read in code for read in reads)}
    found = [(name, key) for name, each in maps.items() for key in each
             if wanted not in each and plain(key).lower() == plain(wanted).lower()]
    step = "use that spelling in the code, or correct it where the key comes from"
    return "".join(f"because `{name}` has that key as {key!r}, {step}" for name, key in found[:1])


def mistake(error: BaseException) -> str:
    """For an unset variable or name, for incomplete settings of a database, and for a call that does not fit its function."""
    frame, file, node = failed_statement(error)
    scope = {**frame.f_globals, **frame.f_locals}
    if isinstance(node, ast.ImportFrom) and node.level and "no known parent package" in str(error):
        absolute = f"from {node.module} import" if node.module else "import"
        return f"this file is in no package; write `{absolute}` for `from {'.' * node.level}{node.module or ''} import`"
    if isinstance(error, ModuleNotFoundError) and innermost(error) is frame and unused_step(file, node):
        return unused_step(file, node)
    if isinstance(error, SystemExit) and guard(file, node).startswith("because "):
        return guard(file, node)
    if isinstance(error, KeyError) and innermost(error).f_globals.get("__name__") == "os":
        # The other variables of this statement and of the file's top level would each fail at a further start.
        certain = [node, *(each for each in statements(file) if isinstance(each, (ast.Assign, ast.AnnAssign)) and not each.col_offset)]
        names = re.findall(r"""environ\[["'](\w+)["']\](?! ?=[^=]| if )""", " ".join(source(file, each) for each in certain))
        names = [name for name in dict.fromkeys([error.args[0], *names]) if name not in os.environ][:12]
        return f"because nothing sets {', '.join(names)}, pass {inputs.options(names)}{inputs.renaming(names)}"
    if type(error) is UnboundLocalError and innermost(error) is frame:
        return unbound_step(file, node, str(error).split("'")[1])
    if type(error) is NameError and innermost(error) is frame:
        name = str(error).split("'")[1]
        if skipped_import_step(file, name):
            return skipped_import_step(file, name)
        assignments = [each for bound, each, _ in bindings(file) if bound == name and re.match(name + "[^.]", source(file, each))]
        if assignments:
            return f"{quoted(file, assignments[0])} has not run or is local to another function; set {name} before this line"
        if import_step(name, file) and name not in sys.modules:
            return f"{import_step(name, file)}, or define {name}"
        if name in getattr(sys, "stdlib_module_names", ()) or name in sys.modules:
            return f"add `import {name}`, or define that name" if name + "." in source(file, node) and name != "datetime" else ""
        near = {"true": "True", "false": "False", "null": "None"}.get(name) or similar(name, list(scope))
        return near and f"write {near}, or define {name}"
    if "builtin_function_or_method" in str(error) or "<class 'type'>" in str(error):
        return builtin_step(error, file, node, scope)
    values = operands(source(file, node), scope)
    respelling = spelling_step(error, values, source(file, node))
    if respelling:
        return respelling
    headers = [name for name, each in values.items() if type(each) is str and each.startswith("Bearer ")]
    is_received = any(values[name] in str(inputs.event_fields) for name in headers)
    is_for_others = re.search(r"split|replace|strip|removeprefix|\[\d|Bearer|headers", source(file, node))
    if is_received and not is_for_others and innermost(error) is not frame and not isinstance(error, (OSError, TypeError)):
        return f"because `{headers[0]}` is the whole header, send the token without `Bearer `, or remove that prefix in the code"
    if str(error) == "'str' object has no attribute 'decode'" and innermost(error) is not frame:
        return bytes_step(error, values)
    parsed = [(file, node), *suppliers(file, node, source(file, node))] if isinstance(error, ValueError) else []
    if any("value_from_lookup(" in source(*each) for each in parsed):
        return "because a look-up that cdk.context.json lacks gives a dummy text, add its value there, or replace it in the code"
    body = re.search(r"""\bloads\(((\w+)(?:\[|\.get\()["']body["'][\])])\)""", source(file, node))
    if body and "not NoneType" in str(error) and values.get(body[1], "") is None and values[body[2]].get("httpMethod") == "GET":
        return f"because this GET request has no body, write `loads({body[1]} or '{{}}')`, or send a JSON body"
    is_in_backend = "NoneType" in str(error) and re.search(r"/db/backends/\w+/base.py", innermost(error).f_code.co_filename)
    if is_in_backend or re.search(r"settings\.DATABASES|available database backend|attribute 'drivername'", str(error)):
        return trace(file, node, "DATABASES, SQLALCHEMY_DATABASE_URI")
    called = re.match(r"(?:\w+\.)*(\w+)\(\) (missing|takes|got) ", str(error))
    caller, line = last_line(error)
    is_direct = caller is frame or caller.f_globals.get("__name__") == "jsii._runtime"  # jsii's metaclass creates the CDK's constructs.
    for value in (values if is_direct or not called else operands(line, caller.f_locals)).values():
        function = inspect.getattr_static(value, "__init__") if issubclass(type(value), type) else value
        function = function.__func__ if type(function) in (classmethod, staticmethod) else function
        is_called = called and type(function) is type(mistake) and function.__name__ == called[1] and "'fp'" not in str(error)
        home = getattr(sys.modules.get(value.__module__), "__file__", None) or "" if is_called and value is not function else ""
        if own_code.contains(home) and not is_direct and not own_code.contains(function.__code__.co_filename):
            user = str(caller.f_globals.get("__name__"))
            step = f"give it an __init__ that accepts those arguments, or derive it from the class of {user}"
            return f"{user} creates {value.__name__} ({own_code.shown(home)}), whose base class is from {function.__module__}; {step}"
        if is_called and (is_direct or own_code.contains(function.__code__.co_filename)):
            spread = [inputs.request_part(each, name) for name, each in values.items() if f"(**{name})" in source(file, node)]
            return signature_step(function, error) + "".join(f"; they are the fields of {part}" for part in spread if part)
    return member_near_miss(error, values) or release_step(error)


def member_near_miss(error: BaseException, values: "dict[str, Any]") -> str:
    """For a name that a package's class lacks, such as `Code.asset` after it became `Code.from_asset`."""
    absent = re.fullmatch(r"type object '(\w+)' has no attribute '(\w+)'", str(error))
    # A similar constant, such as PYTHON_3_8 for PYTHON_3_9, has another meaning.
    if not absent or absent[2].isupper():
        return ""
    for name, kind in [each for each in values.items() if issubclass(type(each[1]), type) and each[1].__name__ == absent[1]]:
        owner, version = project.release(getattr(sys.modules.get(kind.__module__), "__file__", None) or "")
        near = similar(absent[2], sorted(type.__dir__(kind), key=len))
        if owner and near:
            return f"{name} has no {absent[2]} in {owner} {version}; write {near}"
    return ""
