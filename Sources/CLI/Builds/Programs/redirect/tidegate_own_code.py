"""Compiles a function's own files, but not its packages, so that they record errors and exits, and Python 2 runs on Python 3."""
import _thread
import builtins
import collections
import contextlib
import functools
import importlib.machinery
import importlib.util
import linecache
import os
import sys
import time

TYPE_CHECKING = False
if TYPE_CHECKING:
    from types import FrameType, TracebackType
    from typing import Any, Callable, Iterable

ROOT: str = os.environ.get("LAMBDA_TASK_ROOT", os.getcwd()).rstrip("/") + "/"
PROJECT: str = os.environ.get("TIDEGATE_PROJECT", ROOT)
IS_PYTHON_2: bool = os.environ.get("TIDEGATE_DECLARED_RUNTIME") == "python2.7"
CALLBACK: str = "__tidegate_caught__"
EXIT_CALLBACK: str = "__tidegate_exits__"
ESCAPE_CALLBACK: str = "__tidegate_escapes__"
TOOL_SECONDS: int = 45
# The folders of the function, of its layers and of the project's packages.
roots: "list[str]" = [ROOT]
# The file and line of the latest `return` and `raise` statements that the current call has reached.
exits: "collections.deque[tuple[str, int]]" = collections.deque(maxlen=30)
# The last exception that left a view in the current call. A web framework turns some into responses, and does not log them.
escaped: "collections.deque[BaseException | None]" = collections.deque(maxlen=1)
# The latest exceptions of the current call. Starlette removes the traceback of one that it has handled.
tracebacks: "collections.deque[tuple[BaseException, TracebackType]]" = collections.deque(maxlen=30)


def save_traceback(error: "BaseException | None") -> None:
    if error is not None and error.__traceback__:
        tracebacks.append((error, error.__traceback__))


def restore_tracebacks() -> None:
    for error, saved in reversed(tracebacks.copy()):
        if error.__traceback__ is None:
            error.with_traceback(saved)


def record_escape() -> None:
    escaped.append(sys.exc_info()[1])
    save_traceback(sys.exc_info()[1])


def forget_call() -> None:
    for records in (exits, escaped, tracebacks):
        records.clear()


@functools.lru_cache(1000)
def installed_names(folder: str) -> "set[str]":
    """The modules that pip has put into this folder, in lower case."""
    names = {"site-packages", ".cache"}
    with contextlib.suppress(OSError):
        for each in os.listdir(folder):
            if each.endswith("-info"):
                names.add(each.lower().split("-")[0])
                with contextlib.suppress(OSError, ValueError), open(f"{folder}/{each}/top_level.txt") as stream:
                    names.update(stream.read().lower().split())
    return names


@functools.lru_cache(1000)
def contains(file: str) -> bool:
    for root in roots:
        if file.startswith(root):
            parts = os.path.splitext(file[len(root):])[0].split("/")
            return not any(name.lower() in installed_names(root + "/".join(parts[:index])) for index, name in enumerate(parts))
    return False


def shown(file: str) -> str:
    root = next((each for each in roots if file.startswith(each)), ROOT)
    if root != ROOT and is_project_package(root):
        return os.path.relpath(file, PROJECT)
    return ("" if root == ROOT else "/opt/python/") + os.path.relpath(file, root)


def is_project_package(folder: str) -> bool:
    """Whether a folder of the module search path has the source of a sibling package, and not an environment or a cache."""
    inner = folder[len(PROJECT):]
    is_installed = folder.startswith((sys.prefix + "/", sys.base_prefix + "/")) or "/." in inner or "-packages" in inner
    return folder.startswith(PROJECT + "/") and not is_installed and "/tidegate" not in inner


def with_layer_sources(text: str) -> str:
    """Replaces each path in a layer with the project's own file, if exactly one has the same content."""
    import re
    project = importlib.import_module("tidegate_project")

    def source(match: "re.Match[str]") -> str:
        content = next(filter(None, (project.lines_of(root + match[1]) for root in roots[1:])), None)
        files = [os.path.join(folder, match[1]) for folder, names in project.walk(PROJECT) if match[1].split("/")[0] in names]
        equal = [file for file in files if project.lines_of(file) == content]
        return os.path.relpath(equal[0], PROJECT) if len(equal) == 1 else match[0]

    return re.sub(r"/opt/python/([\w/.-]+\.py)(?=:\d)", source, text)


def locate(frames: "Iterable[tuple[FrameType, int]]") -> "tuple[str, str]":
    """The place and the text of the first line of the project's code among these frames."""
    for frame, number in frames:
        file = frame.f_code.co_filename
        if contains(file):
            return f"{shown(file)}:{number}", linecache.getline(file, number or 0).strip()[:160]
    return "", ""


def locate_error(error: BaseException) -> "tuple[str, str]":
    """A line that does not compile has no frame."""
    if isinstance(error, SyntaxError) and contains(error.filename or ""):
        return f"{shown(error.filename or '')}:{error.lineno}", (error.text or "").strip()[:160]
    import traceback
    return locate(reversed(list(traceback.walk_tb(error.__traceback__))))


def watch_tool() -> None:
    """A framework's tool imports the application, which may then wait forever."""
    def wait(thread: int) -> None:
        time.sleep(TOOL_SECONDS)
        import traceback
        frames = list(traceback.walk_stack(sys._current_frames().get(thread)))
        where, code = locate(frames)
        is_synthesizing = any("/jsii/" in frame.f_code.co_filename for frame, _ in frames)
        if where and not is_synthesizing and "import " not in code:
            step = "if it waits for a server, start that; if it serves or loops, move it under `if __name__ == '__main__':`"
            print(f"hint: {where} is still running after {TOOL_SECONDS} s; {step}", file=sys.stderr, flush=True)

    def report(*arguments: "Any") -> None:
        sys.__excepthook__(*arguments)
        with contextlib.suppress(Exception):
            print("next step:", importlib.import_module("tidegate_evidence").tool_step(arguments[1]), file=sys.stderr)

    inputs = importlib.import_module("tidegate_inputs")
    inputs.watch_variables()
    inputs.watch_connections()
    sys.excepthook = report
    _thread.start_new_thread(wait, (_thread.get_ident(),))


@functools.lru_cache(1)
def converter() -> "Any":
    refactor = importlib.import_module("lib2to3.refactor")
    # Zappa logs at the level DEBUG by default.
    importlib.import_module("logging").getLogger("RefactoringTool").setLevel("WARNING")
    return refactor.RefactoringTool(refactor.get_fixers_from_package("lib2to3.fixes"))


def compile_module(source: str, file: str) -> "Any":
    import ast
    if IS_PYTHON_2 and contains(file):
        # Python 3.13 has no converter. The compiler then reports what it cannot read.
        with contextlib.suppress(Exception):
            source = str(converter().refactor_string(source + "\n", file))
    tree = ast.parse(source, file)

    def insert(block: "list[ast.stmt]", index: int, name: str, *values: "Any") -> None:
        neighbor = block[min(index, len(block) - 1)]
        at = {each: getattr(neighbor, each) for each in neighbor._attributes}
        call = ast.Call(ast.Name(name, ast.Load(), **at), [ast.Constant(each, **at) for each in values], [], **at)
        block.insert(index, ast.Expr(call, **at))

    # The loop also visits what it appends. It leaves out expressions, which would slow a cold start.
    nodes: list[Any] = [tree]
    for node in nodes:
        nodes += [each for field in ("body", "orelse", "handlers", "finalbody", "cases") for each in getattr(node, field, ())]
        for block in (getattr(node, "body", None), getattr(node, "orelse", None)):
            if block and isinstance(block[-1], (ast.Return, ast.Raise)) and contains(file):
                insert(block, len(block) - 1, EXIT_CALLBACK, (file, block[-1].lineno))
        if isinstance(node, ast.ExceptHandler):
            insert(node.body, 0, CALLBACK, node.type is None or getattr(node.type, "id", "") == "Exception")
        elif isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)):
            # A web framework calls such a function from its own `except` block.
            names = node.name + "".join(str(getattr(getattr(each, "func", each), "attr", "")) for each in node.decorator_list)
            start = int(ast.get_docstring(node, False) is not None)
            if "error" in names or "exception" in names:
                insert(node.body, start, CALLBACK)
            parts = ast.walk(node) if ("request" in source or "abort" in source) and node.body[start:] else ()
            if any(getattr(each, "id", getattr(each, "arg", "")) in ("request", "abort") for each in parts):
                clause = ast.copy_location(ast.ExceptHandler(None, None, [ast.copy_location(ast.Raise(None, None), node)]), node)
                insert(clause.body, 0, ESCAPE_CALLBACK)
                node.body[start:] = [ast.copy_location(ast.Try(node.body[start:], [clause], [], []), node)]
    return compile(tree, file, "exec", dont_inherit=True)


def install(on_caught: "Callable[..., None]") -> None:
    """The changed code is never stored as bytecode."""
    setattr(builtins, CALLBACK, on_caught)
    setattr(builtins, EXIT_CALLBACK, functools.partial(exits.append))  # Packages hash builtins; Python 3.7 cannot hash this method.
    setattr(builtins, ESCAPE_CALLBACK, record_escape)
    roots.extend(folder + "/" for folder in sys.path if folder.endswith("/python") or is_project_package(folder))
    if IS_PYTHON_2 or os.environ.get("AWS_EXECUTION_ENV", "").endswith("python3.6"):
        # These run on a newer Python, whose own modules must not be hidden by backports such as `futures` and `dataclasses`.
        sys.path.sort(key=lambda folder: not (folder + "/").startswith(ROOT) and folder != os.path.dirname(os.__file__))
    # See `ForeignWheels`.
    sys.path.sort(key=lambda folder: not os.path.exists(folder + "/.precedes-code"))
    usual = importlib.machinery.SourceFileLoader.get_code

    def get_code(loader: importlib.machinery.SourceFileLoader, name: str) -> "Any":
        file = os.fspath(loader.path)
        # Zappa's handler catches the application's errors, and does not log them.
        source = loader.get_data(file) if contains(file) or file.endswith("/zappa/handler.py") else b""
        # Numba compiles functions again, and cannot call Python from them.
        if source and (IS_PYTHON_2 or b"except" in source or b"error" in source or b"return" in source) and b"numba" not in source:
            with contextlib.suppress(RecursionError, ValueError):
                return compile_module(importlib.util.decode_source(source), file)
        return usual(loader, name)

    importlib.machinery.SourceFileLoader.get_code = get_code  # type: ignore[method-assign, assignment]
