#!/usr/bin/python3 -B
"""Runs a Python program that imports the tests' support package. This is the only place that sets the tests' import path.

  python_program.py FILE [ARGUMENT...]

PYTHONPATH is not used, because the gateway under test and its functions would inherit it."""
import runpy
import sys
from pathlib import Path

ROOT: Path = Path(__file__).resolve().parents[2]
# AWS's clients, which ops/setup installs. They come before the system's packages, some of which are too old for them.
INSTALLED: list[Path] = sorted(ROOT.glob("var/test/venv/lib/python3*/site-packages"))
# The standard library and the system's packages. The first entry is the runners' folder.
STANDARD: list[str] = sys.path[1:]
# The package `support`, and the programs whose parts the tests import. These come last, so that they hide no installed package.
OURS: list[Path] = [ROOT / folder for folder in ("Tests/Integration", "Tests/Corpus", "ops", "packaging/scripts")]


def set_import_path(folder: Path) -> None:
    """Replaces the runners' folder with `folder`, whose modules are then imported by their bare names."""
    sys.path[:] = [str(path) for path in (folder, *INSTALLED, *STANDARD, *OURS)]


if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[1] in ("-h", "--help"):
        sys.exit(__doc__)
    del sys.argv[0]
    program = Path(sys.argv[0]).resolve()
    # A program inside a package imports its neighbours through the package.
    is_in_package = program.with_name("__init__.py").exists()
    set_import_path(program.parents[1] if is_in_package else program.parent)
    runpy.run_path(str(program), run_name="__main__")
