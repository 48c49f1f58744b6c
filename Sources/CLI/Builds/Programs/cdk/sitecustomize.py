"""Loaded into a CDK application in Python: records the files that it reads, and keeps the code of Chalice unpackaged."""
import atexit
import contextlib
import functools
import importlib.machinery
import importlib.util
import os
import pathlib
import re
import subprocess
import sys
import warnings

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

SETTINGS_SUFFIXES: "tuple[str, ...]" = (".json", ".yaml", ".yml", ".toml", ".ini", ".env")
opened: "set[str]" = set()
# As inputs, these would cause one synthesis after another.
written: "set[str]" = set()
# The folders that it has listed, or in which it has looked for a name.
searched: "set[str]" = set()


def notice(event: str, arguments: "tuple[Any, ...]") -> None:
    if event == "open" and isinstance(arguments[0], (str, os.PathLike)):
        (written if arguments[2] & os.O_ACCMODE else opened).add(os.path.abspath(arguments[0]))
    elif event in ("os.listdir", "os.scandir") and isinstance(arguments[0] or ".", (str, os.PathLike)):
        search(os.path.abspath(arguments[0] or "."))


def search(folder: str, project: str = os.environ["TIDEGATE_PROJECT"] + "/") -> None:
    """Records a folder if the caller is the project's code. Packages and imports search the application's folder too."""
    frame: "Any" = sys._getframe()
    while frame and frame.f_code.co_filename.startswith((__file__, os.path.dirname(os.__file__), "<frozen")):
        if "importlib" in frame.f_code.co_filename or "/site-packages/" in frame.f_code.co_filename:
            return
        frame = frame.f_back
    caller = os.path.abspath(frame.f_code.co_filename) if frame else ""
    if caller.startswith(project) and "/site-packages/" not in caller:
        searched.add(folder)


def noticing(check: "Any") -> "Any":
    """Python has no audit event for a check such as `os.path.exists`."""
    @functools.wraps(check)
    def checked(*arguments: "Any", **options: object) -> "Any":
        with contextlib.suppress(Exception):
            search(os.path.dirname(os.path.abspath(os.fsdecode(arguments[0]))))
        return check(*arguments, **options)
    return checked


@atexit.register
def report(project: str = os.environ["TIDEGATE_PROJECT"] + "/", output: str = os.environ["CDK_OUTDIR"]) -> None:
    # The source of a module is not opened if its bytecode is current.
    modules = [vars(each) for each in list(sys.modules.values()) if type(each) is type(sys)]
    files = [file for file in [*opened, *(str(each.get("__file__")) for each in modules)] if file.startswith(project)]
    files += [file for file in opened if file.endswith(SETTINGS_SUFFIXES)]
    folders = [folder + "/*" for folder in searched if (folder + "/").startswith(project)]
    with open(output + "/files-read", "a") as stream:
        for file in [*folders, *filter(os.path.isfile, [*files, os.path.abspath(sys.argv[0])])]:
            if "/site-packages/" not in file and "/.git/" not in file and file not in written:
                print(file, file=stream)


def package_chalice(package: "Any", project_dir: str, output_dir: str, **options: object) -> None:
    """As in ChaliceGenerator.swift, a copy without dependencies is packaged, and the functions run from the source."""
    import json
    import shutil
    import tempfile
    scratch = tempfile.mkdtemp(dir=os.environ["CDK_OUTDIR"])
    skipped = shutil.ignore_patterns("requirements.txt", "vendor", "deployments", "*venv", "node_modules", "*.out", ".git", "__pycache__")
    shutil.copytree(project_dir, scratch + "/source", ignore=skipped)
    sys.path.append(project_dir + "/vendor")
    package(scratch + "/source", output_dir, **options)
    shutil.unpack_archive(output_dir + "/deployment.zip", scratch + "/unpacked")
    os.renames(scratch + "/unpacked/chalice", scratch + "/runtime/chalice")
    file = pathlib.Path(output_dir, "sam.json")
    template = json.loads(file.read_text())
    for resource in template["Resources"].values():
        if resource["Type"] == "AWS::Serverless::Function":
            resource["Metadata"] = {"aws:asset:path": project_dir, "BuildProperties": {"PackageFolders": [scratch + "/runtime", "vendor"]}}
    file.write_text(json.dumps(template))


def run_command(run: "Any", args: "Any", *rest: object, **options: "Any") -> "Any":
    """A construct may run `chalice package` as a command, and without the variables that lead to the local AWS server."""
    words = [os.path.basename(str(word)) for word in args[:2]] if isinstance(args, list) else []
    if words != ["chalice", "package"] or not options.get("cwd") or not os.path.isabs(args[-1]):
        return run(args, *rest, **options)
    folder = os.path.abspath(options["cwd"])
    variables = {**(options.get("env") or {}), **os.environ, "PYTHONPATH": f"{os.environ['PYTHONPATH']}:{folder}/vendor"}

    def package(source: str, _: str) -> None:
        if run(args, cwd=source, env=variables).returncode:
            sys.exit(1)  # A second exception would hide the one that the command has printed.

    package_chalice(package, folder, str(args[-1]))
    return subprocess.CompletedProcess(args, 0)


def add_own_package() -> None:
    """uv, Poetry and `pip install -e .` add a project's source folder to the import path. It comes last, so that it hides nothing."""
    with contextlib.suppress(OSError), open("pyproject.toml", "rb") as manifest:
        if b"[build-system]" in manifest.read():
            sys.path += [os.path.abspath(folder) for folder in ("src", ".")]
    with contextlib.suppress(OSError), open("setup.py", errors="replace") as script:
        roots = re.findall(r"""(?m)^[^#\n]*package_dir\s*=\s*{(?:[^}#]{0,500},)?\s*(?:""|'')\s*:\s*["']([\w./-]+)["']""", script.read())
        sys.path += map(os.path.abspath, roots)


add_own_package()
# Some releases of the CDK cause dozens of these, and the user can do nothing about them.
warnings.filterwarnings("ignore", "Typeguard cannot check")
if hasattr(sys, "addaudithook"):  # Since Python 3.8.
    sys.addaudithook(notice)
for owner, names in ((os.path, ("exists", "lexists", "isfile", "isdir")), (pathlib.Path, ("exists", "is_file", "is_dir"))):
    for name in names:
        setattr(owner, name, noticing(getattr(owner, name)))
hidden = importlib.machinery.PathFinder.find_spec(__name__, [path for path in sys.path if path != os.path.dirname(__file__)])
sys.path.remove(os.path.dirname(__file__))
if hidden and hidden.loader:
    module = importlib.util.module_from_spec(hidden)
    hidden.loader.exec_module(module)
if os.environ.pop("TIDEGATE_WRAPS_CHALICE", ""):
    vars(subprocess)["run"] = functools.partial(run_command, subprocess.run)
    # The application's own import reports a failure.
    with contextlib.suppress(ImportError):
        api: "Any" = importlib.import_module("chalice.api")
        api.package_app = functools.partial(package_chalice, api.package_app)
