"""Derives a next step for an error that arose inside an installed package."""
import ast
import builtins
import contextlib
import linecache
import os
import re
import sys
import traceback
from types import FunctionType
from typing import Any

import tidegate_own_code as own_code
import tidegate_project as project
from tidegate_exits import exit_taken
from tidegate_tracing import statements


def innermost(error: BaseException) -> "Any":
    return [frame for frame, _ in traceback.walk_tb(error.__traceback__) if "<frozen importlib" not in frame.f_code.co_filename][-1]


def last_line(error: BaseException) -> "tuple[Any, str]":
    frame, number = list(traceback.walk_tb(error.__traceback__))[-1]
    return frame, linecache.getline(frame.f_code.co_filename, number).strip()


def mismatch_step(error: BaseException, values: "dict[str, Any]") -> str:
    """For a package that needs an attribute of another package's object, unless the project's code passed that object."""
    absent = re.match(r"'(\w+)' object has no attribute '(\w+)'", str(error))
    if not absent or hasattr(builtins, absent[1]) or absent[1] in [type(each).__name__ for each in values.values()]:
        return ""
    loaded = [vars(each) for each in list(sys.modules.values()) if type(each) is type(sys)]
    homes = [each for each in loaded if issubclass(type(each.get(absent[1])), type) and each[absent[1]].__module__ == each["__name__"]]
    owners = {project.release(each.get("__file__") or "") for each in homes}
    owner, installed = owners.pop() if len(owners) == 1 else ("", "")
    user, version = project.release(innermost(error).f_code.co_filename)
    if owner in ("", user):
        return ""
    return f"{user} {version} probably does not fit {owner} {installed}; require {user}>{version}, or pin the {owner} that it was made for"


def load_step(package: str, version: str) -> str:
    """For an import that fails inside a package. The project has passed it nothing, so the releases are the likely cause."""
    python = f"Python {sys.version_info[0]}.{sys.version_info[1]}"
    step = f"supply any setting that the error names; otherwise require {package}>{version}, or use the Python and packages of its time"
    return f"{package} {version} fails to load on {python}; {step}"


def content_step(error: BaseException, values: "dict[str, Any]") -> str:
    """The start of a step for a package that fails on a file which the function has written, such as an upload."""
    files = [name for name, value in values.items() if type(value) is str and value.startswith("/tmp/") and os.path.isfile(value)]
    is_written = files and not own_code.contains(values[files[0]]) and not getattr(error, "errno", None)
    return f"check that the file in `{files[0]}` has content that this call accepts, or " if is_written else ""


def template_step(error: BaseException) -> str:
    """For a template that Jinja has not found in the folder which the application gave it."""
    if type(error).__name__ != "TemplateNotFound":
        return ""
    held = [frame.f_locals.get(name) for frame, _ in traceback.walk_tb(error.__traceback__) for name in ("self", "loader")]
    folders = [folder for each in held for folder in getattr(each, "__dict__", {}).get("searchpath", ())]
    paths = [os.path.abspath(os.path.join(folder, str(getattr(error, "name", "")))) for folder in folders]
    path = next((each[len(own_code.ROOT):] for each in paths if each.startswith(own_code.ROOT)), "")
    output = re.match(r"(|.*/)(dist|build|out)/", path)
    if output and '"build"' in "".join(project.lines_of(f"{own_code.ROOT}{output[1]}package.json")):
        return f"because {path} is the output of a build, run `npm install && npm run build` in {output[1] or 'the folder of the code'}"
    return path and (project.absent_file(path) or f"because templates are looked up there, create {path} in the code's folder")


def extra_step(file: str, wanted: str) -> str:
    """For a name that a package's module imports only if it can. Extras that are named like the module are preferred."""
    name, version = project.release(file)
    metadata = "".join(line for folder in sys.path for line in project.lines_of(f"{folder}/{name}-{version}.dist-info/METADATA"))
    extras = list(dict.fromkeys(re.findall(r"(?m)^Provides-Extra: (\S+)", metadata)))
    blocks = [each for each in statements(file) if isinstance(each, ast.Try)] if extras and file.endswith(".py") else []
    imports = [each for block in blocks if not block.col_offset for each in block.body if isinstance(each, (ast.Import, ast.ImportFrom))]
    if wanted not in [alias.asname or alias.name for each in imports for alias in each.names]:
        return ""
    module = os.path.basename(file[:-3].replace("/__init__", ""))
    choices = " or ".join(f"{name}[{each}]" for each in [each for each in extras if each.startswith(module)] or extras[:8])
    return f"because an optional import of {wanted} failed in {name} {version}, require what that needs, probably {choices}"


def callback(error: BaseException) -> str:
    """The name and the place of the project's function, such as a view, that a package held when it failed."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__) if frame.f_code.co_name != "<module>"]
    for scope in [frame.f_locals for frame in reversed(frames)]:
        held = list(scope.values())
        # Flask has its view in no variable.
        with contextlib.suppress(Exception):
            held.append(scope["self"].view_functions[scope["ctx"].request.endpoint])
        functions = [getattr(each, "__wrapped__", each) for each in held if type(each) is FunctionType]
        codes = {each.__code__ for each in functions if type(each) is FunctionType and own_code.contains(each.__code__.co_filename)}
        if len(codes) == 1:
            code = codes.pop()
            return f"{code.co_name}() at {own_code.shown(code.co_filename)}:{code.co_firstlineno}"
    return ""


def outside_step(error: "BaseException | None", rule: str) -> str:
    """For an error that passed through no line of the project. `rule` is the step for its text, if there is one."""
    function = "" if error is None else callback(error)
    if rule:
        return rule + (function and f"; the call was for {function}")
    if function and re.search(r"missing \d+ required positional", str(error)):
        return f"remove that parameter from {function}, or add it to the route's path; read the request from the framework"
    where = exit_taken(["^return"])[0]
    suspect = f"what {function} takes and returns" if function else f"what {where} returns to it" if where else "its settings"
    return f"check {suspect}, or pin the version that the code was written for"
