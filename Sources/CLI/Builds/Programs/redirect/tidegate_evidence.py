"""Derives a next step from the state of the failed code. It runs none of that code, and shows types and keys, but no values."""
import ast
import difflib
import functools
import inspect
import linecache
import os
import re
import sys
import traceback
from typing import Any

import tidegate_inputs as inputs
import tidegate_own_code as own_code

UNKNOWN: object = object()
# How many assignments a value is followed through, and how many statements are examined for each.
TRACE_DEPTH: int = 7
TRACE_WIDTH: int = 20
PROJECT: str = os.environ.get("TIDEGATE_PROJECT", own_code.ROOT)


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
    head = ast.walk(getattr(node, "test", ast.Pass(lineno=node.lineno)) if hasattr(node, "body") else node)
    last = max(getattr(each, "end_lineno", 0) or getattr(each, "lineno", 0) for each in head)
    return " ".join("".join(linecache.getlines(file)[node.lineno - 1:last]).split())


def quoted(file: str, node: "Any") -> str:
    return f"`{source(file, node)[:120]}` ({own_code.shown(file)}:{node.lineno})"


@functools.lru_cache(50)
def bindings(file: str) -> "list[tuple[str, Any, Any]]":
    """Each name with a statement that gives it a value, and with the function to which it is local. A function has what it returns."""
    functions = [each for each in statements(file) if isinstance(each, (ast.FunctionDef, ast.AsyncFunctionDef))]
    owners = {node: function for function in functions for node in ast.walk(function)}
    shared = [name for each in statements(file) if isinstance(each, ast.Global) for name in each.names]
    found: list[tuple[str, Any, Any]] = []
    for node in statements(file):
        target = re.match(r"([\w.]+)(?:(?:: [^=]+|\[[^=]+\])? ?=[^=]|\.read\()|with .* as (\w+):", source(file, node))
        if isinstance(node, ast.Return) and node in owners:
            found.append((owners[node].name, node, None))
        elif target:
            name = target[1] or target[2]
            found.append((name.split(".")[-1], node, None if "." in name or name in shared else owners.get(node)))
    return found


def suppliers(file: str, node: "Any", code: str) -> "list[tuple[str, Any]]":
    """The statements that give a value to the names in this part of a statement. Names are compared by their spelling."""
    if re.fullmatch(r"return( None| False| \[\]| {})?", code):
        return [(file, each) for each in statements(file) if isinstance(each, ast.If) and node in each.body + each.orelse]
    exits = own_code.exits.copy()
    names = set(re.findall(r"""(?<!["'])\b\w+\b(?!["']|=[^=])""", re.sub(r"\.(get|items|keys|values)\(", "(", code)))
    found = []
    for name, each, function in reversed(bindings(file)):
        if name in names and function and each.lineno < node.lineno and node in ast.walk(function):
            found.append((file, each))
            names.remove(name)
    for other in dict.fromkeys([file, *(each[0] for each in inputs.reads.copy()), *(each[0] for each in inputs.responses.copy())]):
        visible = [(name, each) for name, each, function in bindings(other) if name in names and not function and each is not node]
        returned = {name for name, each in visible if (other, each.lineno) in exits}
        found += [(other, each) for name, each in visible if name not in returned or (other, each.lineno) in exits]
        names -= {name for name, _ in visible}
    return found


def trace(file: str, node: "Any", operand: str = "") -> str:
    """Follows the values of a statement, or of one operand, back to the nearest input that is at fault, and returns its step."""
    level = suppliers(file, node, operand) if operand else [(file, node)]
    for _ in range(TRACE_DEPTH):
        without_default = [each for each in level if not re.search(r"""\) or (["']\w|\d)""", source(*each))]
        read = [name for path, line, name in inputs.reads.copy() if (path, statement(path, line)) in without_default]
        received = {(path, statement(path, line)): step for (path, line), step in inputs.responses.copy().items()}
        literals = [text for each in level for text in re.findall(r"""["']([\w./-]*\.\w+)["']""", source(*each))]
        steps = [*(received.get(each, "") for each in level), inputs.variable_step(list(dict.fromkeys(read))), *map(unusable, literals)]
        if any(steps):
            return next(filter(None, steps))
        # What went into a successful call does not explain its result.
        level = [found for each in level if each not in received for found in suppliers(*each, source(*each))][:TRACE_WIDTH]
    return ""


def guard(file: str, node: "Any") -> str:
    """The step that avoids this statement, if it is directly under a condition."""
    for each in statements(file):
        if isinstance(each, ast.If) and node in each.body + each.orelse:
            cause = trace(file, each)
            if cause:
                has_alternative = isinstance(each.test, ast.BoolOp) and isinstance(each.test.op, ast.And)
                return f"{cause}; {'or else change what is checked' if has_alternative else 'the code checks that'} in {quoted(file, each)}"
            reads_variable = re.search(r"\b(os\.environ|getenv)\b", source(file, each))
            step = "pass --env NAME=..." if reads_variable else "change the request or the data"
            return f"{step} so that {quoted(file, each)} is {str(node in each.orelse).lower()}"
    # The statement may instead follow a condition under which the function returns.
    blocks = [getattr(each, "body", []) for each in statements(file) if node in getattr(each, "body", [])[1:]]
    before = blocks[0][blocks[0].index(node) - 1] if blocks else None
    return trace(file, before) if isinstance(before, ast.If) and isinstance(before.body[-1], ast.Return) else ""


def exit_taken(signs: "list[str]") -> "tuple[str, str]":
    """The place and the guard of this call's last `return` or `raise` that has one of these patterns. A helper stands for its caller."""
    taken = [(file, statement(file, number)) for file, number in reversed(own_code.exits.copy())]
    found = [index for sign in signs for index, each in enumerate(taken) if re.search(sign, source(*each))]
    if not found:
        return "", ""
    file, node = taken[found[0]]
    for caller in taken[found[0] + 1:]:
        names = [each.name for each in statements(file) if isinstance(each, ast.FunctionDef) and each.body[-1] is node]
        if not names or names[0] + "(" not in source(*caller) or (not guard(*caller) and re.search(signs[0], source(file, node))):
            break
        file, node = caller
    return f"{own_code.shown(file)}:{node.lineno}", guard(file, node)


def returned_from_except() -> bool:
    """Whether the call ended in an `except` block. A helper may have built the response."""
    for file, number in list(own_code.exits)[-2:]:
        if any(block.body[-1].lineno == number for each in statements(file) for block in getattr(each, "handlers", [])):
            return True
    return False


def operands(code: str, scope: "dict[str, Any]") -> "dict[str, Any]":
    """The values of the statement's names, and of chains such as `self.row["id"]`."""
    found = {}
    link = r"""(?:\[|\.get\()["']([^"']+)["'][\])]|\.(\w+)"""
    for name, chain, _, _ in re.findall(rf"""(?<![\w."'])(\w+)\b(?! ?=[^=])((?:{link})*)""", code):
        value = found[name] = scope.get(name, UNKNOWN)
        for part in re.finditer(link, chain):
            name += part[0]
            if part[2]:
                value = inspect.getattr_static(value, part[2], UNKNOWN)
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


def mistake(error: BaseException) -> str:
    """For an undefined name, and for a call that does not fit one of the project's functions."""
    frame, file, node = failed_statement(error)
    scope = {**frame.f_globals, **frame.f_locals}
    if type(error) is NameError:
        name = str(error).split("'")[1]
        assignments = [each for bound, each, _ in bindings(file) if bound == name and source(file, each).startswith(name)]
        if assignments:
            return f"{quoted(file, assignments[0])} has not run or is local to another function; set {name} before this line"
        if name in getattr(sys, "stdlib_module_names", ()) or name in sys.modules:
            return f"add `import {name}`, or define that name" if name + "." in source(file, node) and name != "datetime" else ""
        near = {"true": "True", "false": "False", "null": "None"}.get(name) or similar(name, list(scope))
        return near and f"write {near}, or define {name}"
    called = re.match(r"(?:\w+\.)*(\w+)\(\) (missing|takes|got) ", str(error))
    for value in operands(source(file, node), scope).values():
        code = value.__code__ if inspect.isfunction(value) else None
        if called and code and code.co_name == called[1] and own_code.contains(code.co_filename):
            return f"make the call's arguments agree with {quoted(code.co_filename, statement(code.co_filename, code.co_firstlineno))}"
    return ""


def access_step(error: BaseException, name: str, value: object, code: str) -> str:
    """For a value that the code reads as if it had another type."""
    kind = type(value).__name__
    absent = re.match(rf"'{kind}' object has no attribute '(\w+)'", str(error))
    attribute = absent[1] if absent and f"{name}.{absent[1]}" in code else ""
    is_indexed = name + "[" in code and re.match(rf"{kind}\w* indices must be int(?!.*(float|Decimal))", str(error))
    if is_indexed or attribute in ("get", "items", "keys") and kind in ("str", "list"):
        is_json = isinstance(value, str) and value.lstrip().startswith(("{", "["))
        step = f"parse it with json.loads({name})" if is_json else "index it with a number"
        return f"`{name}` is a {kind}, but is read by key; {step}, or supply a dict"
    if name + "(" in code and str(error) == f"'{kind}' object is not callable" and hasattr(type(value), "keys"):
        return f"`{name}` is a map; write {name}[...], or supply a function"
    if name + "[" in code and str(error) == f"'{kind}' object is not subscriptable" and hasattr(value, "__dict__"):
        return f"`{name}` is a {kind}; write {name}{'(...)' if callable(value) else '.NAME'}, or supply a dict"
    if not attribute:
        return ""
    near = f'{name}["{attribute}"]' if type(value) is dict and attribute in value else similar(attribute, list(object.__dir__(value)))
    return f"`{name}` is a {kind}; " + (near and f"write {near}, or ") + f"supply an object that has {attribute}"


def explain(error: BaseException) -> "tuple[str, str, str]":
    """The step, the statement that assigned the value at fault, and the step for the input that it comes from."""
    frame, file, node = failed_statement(error)
    if isinstance(node, (ast.Raise, ast.Assert)) or source(file, node).startswith("abort("):
        step = trace(file, node) if isinstance(node, ast.Assert) else guard(file, node)
        cause = step if step.startswith("because ") else ""
        return step or "the code raises this itself; meet the condition that it checks before that line", "", cause
    values = operands(source(file, node), {**frame.f_globals, **frame.f_locals})
    words = re.findall(r"""['"]([^'"]+)['"]""", str(error))
    for name, value in values.items():
        kind = type(value).__name__
        if isinstance(error, KeyError) and kind == "dict" and f"{name}[{error}]".replace('"', "'") in source(file, node).replace('"', "'"):
            keys = str([key for key in value if type(key) is str][:12])[1:-1][:200]
            step = f"`{name}` {'has only ' + keys if keys else 'has no such key'}; read another key, or supply {error}"
        elif isinstance(error, IndexError) and kind in ("list", "tuple"):
            step = f"`{name}` has {len(value)} items; check its length, or supply more"
        elif value is None and "None" in str(error):
            step = f"`{name}` is None; handle that case, or supply a value"
        elif access_step(error, name, value, source(file, node)):
            step = access_step(error, name, value, source(file, node))
        elif isinstance(error, (TypeError, ValueError)) and (kind in words or kind == "str" and value in words):
            step = f"`{name}` has that {'type' if kind in words else 'value'}; convert it, or supply another"
        else:
            continue
        cause = trace(file, node, name)
        first = frame.f_code.co_firstlineno if name.split("[")[0].split(".")[0] in frame.f_locals else 0
        pattern = re.split(r"\W", name)[0] + r"(: [^=]+)? ?=[^=]"
        for each in reversed(statements(file)):
            if first <= each.lineno < node.lineno and re.match(pattern, source(file, each)):
                return f"{step} for {quoted(file, each)}", source(file, each), cause
        members = [each for _, each, _ in bindings(file) if "." in name and source(file, each).startswith(name + " =")]
        return step + (f" for {quoted(file, members[0])}" if len(members) == 1 else ""), "", cause
    values.pop("os.environ", None)
    texts = words + [value for value in values.values() if type(value) is str and not isinstance(error, TypeError)]
    options = [f"--env {name}=..." for name, value in inputs.variables.copy().items() if len(value) > 2 and value in texts]
    used = [f"`{name}` ({type(value).__name__})" for name, value in values.items() if not callable(value) and type(value) is not type(os)]
    step = "correct the variable that it uses: " + " ".join(options) if options else f"correct `{source(file, node)[:160]}`"
    cause = trace(file, node)
    # The statement may use an optional variable, and fail for another reason.
    is_about_absence = re.search(r"""(?i)none|''|""|not set|empty|must be (?!one)|expected a|credential|token|api.key""", str(error))
    if cause.startswith("because nothing sets") and not is_about_absence:
        cause = ""
    # The text of a model often passes through too many helpers to be traced.
    if not cause and isinstance(error, ValueError) and inputs.MODEL_STEP in inputs.responses.copy().values():
        cause = inputs.MODEL_STEP
    return step + (f", or change its input {' or '.join(used[-3:])}" if used and not options else ""), "", cause


def tool_step(error: BaseException) -> str:
    """For an error while a framework's tool loads the project."""
    step = absence(error) or mistake(error)
    if step:
        return step
    step, _, cause = explain(error)
    is_about_value = type(error) in (Exception, RuntimeError, AssertionError, KeyError, ValueError) or "None" in str(error)
    module = (error.name or "") if isinstance(error, ModuleNotFoundError) else ""
    return (module and uncommitted(module.replace(".", "/") + ".py")) or (is_about_value and cause) or step


def absence(error: BaseException) -> str:
    """For an error that shows which variable, program or file is absent."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    if isinstance(error, KeyError) and frames[-1].f_globals.get("__name__") == "os":
        # The file's other variables would each fail at a further start.
        files = [each.f_code.co_filename for each in frames if own_code.contains(each.f_code.co_filename)]
        names = re.findall(r"""(?m)^[\w:]+ ?=.*environ\[["'](\w+)""", "".join(linecache.getlines(files[-1])))
        names = [name for name in dict.fromkeys([error.args[0], *names]) if name not in os.environ][:12]
        return f"because nothing sets {', '.join(names)}, pass {inputs.options(names)}"
    for each in (error, error.__context__):
        file = (each.filename or "") if isinstance(each, SyntaxError) else ""
        roots = [folder + "/" for folder in sys.path if folder and file.startswith(folder + "/")]
        if roots and not own_code.contains(file):
            package = file[max(map(len, roots)):].split("/")[0]
            return f"because the package {package} was written for another Python, require a version of it that fits this runtime"
    fields = re.findall(r"(?mi)^(\w+)\n +field required", str(error))
    for model in [getattr(error, "model", None), *(type(value) for value in frames[-1].f_locals.values())] if fields else []:
        prefix = getattr(model, "model_config", {}).get("env_prefix", getattr(getattr(model, "__config__", None), "env_prefix", None))
        if prefix is not None:
            return "because these settings come from variables, pass " + inputs.options([(prefix + name).upper() for name in fields])
    name = re.match(r"(?:cannot import name '(\w+)' from|module) '([\w.]+)", str(error))
    if name:
        # Either the name is an absent file, or another module has taken the place of one.
        module = name[2].replace(".", "/")
        folders = [each for each in (own_code.ROOT + module, os.path.join(PROJECT, module)) if os.path.isdir(each)]
        paths = [own_code.shown(f"{each}/{name[1]}.py") for each in folders] + [module + ".py"]
        return next(filter(None, map(uncommitted, paths)), "")
    if isinstance(error, KeyError) and type(frames[-1].f_locals.get("event")) is dict and "wsgi.input" in frames[-1].f_locals["event"]:
        return "because a Lambda handler was called as a WSGI application, name the application itself in custom.wsgi.app or app_function"
    if not isinstance(error, FileNotFoundError) or not error.filename:
        return ""
    if frames[-1].f_code.co_name == "_execute_child" and "/" not in str(error.filename):
        return f"because the code runs the program {error.filename}, install that program in /usr/bin or /usr/local/bin"
    path = os.path.abspath(error.filename)
    return absent_file(own_code.shown(path)) if own_code.contains(path) else ""


def unusable(path: str) -> str:
    """For a file that the code names. Readers of settings ignore an absent one."""
    if not os.path.isfile(path):
        name = os.path.basename(path)
        is_absent = name.endswith((".env", ".ini", ".cfg", ".conf")) and not any(name in names for _, names in own_code.walk(own_code.ROOT))
        return absent_file(path) or f"because the code's folder has no {path}, create it with these settings" if is_absent else ""
    is_pointer = os.path.getsize(path) < 1024 and linecache.getline(path, 1).startswith("version https://git-lfs")
    return f"because {path} is only a pointer to Git LFS, run `git lfs pull`" if is_pointer else ""


def absent_file(path: str) -> str:
    name = os.path.basename(path)
    found = [os.path.relpath(os.path.join(folder, name), PROJECT) for folder, names in own_code.walk(PROJECT) if name in names]
    target = os.path.relpath(own_code.ROOT + path, PROJECT)
    if target.startswith("../"):
        target = f"{path} in the function's folder"
    return f"because the project has it elsewhere, copy {found[0]} to {target}" if found else uncommitted(path)


def uncommitted(path: str) -> str:
    """For a file that its author keeps out of the repository."""
    wanted = os.path.basename(path)
    step = ""
    for folder, names in [] if os.path.exists(own_code.ROOT + path) else own_code.walk(PROJECT):
        for name in set(names) - {wanted}:
            if re.sub(r"(?i)[._-](example|sample|template|dist|default)|^(example|sample|template)[._-]", "", name) == wanted:
                sample = os.path.relpath(os.path.join(folder, name), PROJECT)
                return f"because the project has only a sample, copy {sample} to {path} in the code's folder, and fill it in"
        if any(line.strip().split("/")[-1] == wanted for line in linecache.getlines(os.path.join(folder, ".gitignore"))):
            step = f"because .gitignore keeps {wanted} out of the repository, create {path} in the code's folder with your own values"
    return step


def module_advice(name: str) -> str:
    """For a module that the project has or lists, but that Python does not find."""
    step = uncommitted(name.replace(".", "/") + ".py")
    if step or "." in name:
        return step
    root = own_code.ROOT
    listed = re.findall(r"(?m)^(\w[\w-]*) *(?:[=<>~\[][^;\n]*)?$", "".join(linecache.getlines(root + "requirements.txt")).lower())
    if name.lower() in [each.replace("-", "_") for each in listed]:
        return "requirements.txt lists it, but it was not installed; resolve the warning about that file above"
    for folder, names in own_code.walk(root):
        if folder != root and {name, name + ".py"} & set(names):
            inner = own_code.shown(folder)
            return (f"{inner}/ has that name but is not searched; import {inner.replace('/', '.')}.{name}, "
                    f"pass --env PYTHONPATH={inner}, or add a package's requirement")
    if name == os.path.basename(root[:-1]):
        return f"{name} is the function's folder itself; import without that prefix"
    for folder, names in own_code.walk(PROJECT):
        if {name, name + ".py"} & set(names):
            return f"{os.path.relpath(folder, PROJECT)}/ has that name but is outside the function's code; copy it in, or list a package"
    installed = {each for folder in sys.path for each in own_code.installed_names(folder)}
    failed = ", ".join([each for each in listed if each.replace("-", "_") not in installed][:5])
    return failed and f"requirements.txt lists {failed}, which was not installed; resolve the warning above, or list the package of {name}"


def absent_route(route: str) -> str:
    """For a request that the gateway passed on through this route, and for which the web framework has no view."""
    objects = [value for each in own_code.modules() for value in each.values() if type(value).__name__ in ("Flask", "FastAPI")]
    rules = [rule for each in objects for rule in getattr(each, "routes", None) or each.url_map.iter_rules()]
    views = [rule for rule in rules if type(rule).__name__ != "Route" and getattr(rule, "endpoint", "") != "static"]
    found = [",".join(sorted(set(getattr(each, "methods", None) or ["ANY"]) - {"HEAD", "OPTIONS"})) + f" {getattr(each, 'path', each)}"
             for each in views]
    prefix = "/" if "$default" in route else route.split("{")[0]
    is_greedy = route == "/" or route.endswith(("+}", "$default"))
    reachable = [each for each in found if is_greedy and " " + prefix in each]
    can_call = reachable or is_greedy and not found
    step = "call one of its own" if can_call else f"add it there, or change the gateway's route {route} and the call to one of its own"
    paths = ", ".join(list(dict.fromkeys(reachable or found))[:12])
    return f"the application has no route for this method and path; {step}" + (paths and ": " + paths)


def absent_handler(wanted: str) -> str:
    """Offers the handlers that the function's folder has."""
    files = [os.path.join(folder, name) for folder, names in own_code.walk(own_code.ROOT) for name in names if name.endswith(".py")]
    pattern = r"(?m)^(?:def (?=\w*handler\(|\w+\(_?event\b)|(?=\w*handler *=))(\w+)"
    found = [own_code.shown(file)[:-3].replace("/", ".") + "." + name for file in files[:own_code.FOLDERS_MAX]
             for name in re.findall(pattern, "".join(linecache.getlines(file)))]
    near = " or ".join(difflib.get_close_matches(wanted, found, 3, 0))
    step = f"define it, or set the handler to {near}" if near else "add it, or name its folder with --code"
    return f"the function's code has no {wanted}; {step}"
