"""The build backend (PEP 517) behind `pip install git+URL`. The wheel uses this machine's shared libraries."""
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from shutil import which

import python_wheel
from binary import ROOT, Binary, PackagingError

NEEDED: dict[str, str] = {"swift": "Swift 6.2 or newer (https://www.swift.org/install/linux/)", "make": "make"}


class UnsupportedOperation(Exception):
    """The name that PEP 517 prescribes."""


def get_requires_for_build_wheel(config_settings: object = None) -> list[str]:
    """pip calls this first, so a missing tool is reported before any work."""
    if sys.platform != "linux":
        sys.exit("Tidegate runs only on Linux. Use a Linux machine or a container.")
    if missing := [text for command, text in NEEDED.items() if not which(command)]:
        sys.exit(f"Building Tidegate from source needs {' and '.join(missing)} on PATH. A ready-made wheel or Debian package does not.")
    return []


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    get_requires_for_build_wheel()
    # pip's build isolation would also apply to the system's Python, which the package manager runs.
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    if subprocess.run(["make", "build-optimized"], cwd=ROOT, env=environment, check=False).returncode != 0:
        sys.exit("Tidegate could not be built. The cause is above.")
    try:
        with tempfile.TemporaryDirectory() as work:
            binary = Binary.link((ROOT / ".build-optimized/release").resolve(), Path(work, "tidegate"))
            return python_wheel.pack(binary, Path(work), Path(wheel_directory), Path(sys.executable)).name
    except PackagingError as error:
        sys.exit(str(error))


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    raise UnsupportedOperation("Tidegate has no source distribution for Python; install it from its Git repository")
