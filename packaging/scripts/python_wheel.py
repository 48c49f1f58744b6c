"""Builds the wheel. auditwheel adds the shared libraries and chooses the manylinux tag."""
import dataclasses
import os
import platform
from pathlib import Path

from binary import ROOT, SUMMARY, Binary, put, put_notices, run
from install import install_examples

TOOLS: Path = ROOT / "var/package/venv/bin"


def build(binary: Binary, work: Path, dist: Path) -> Path:
    # APR-util needs libcrypt, which needs glibc 2.36, and the system's libexpat. Only the passwords of Ingresses use it.
    portable = dataclasses.replace(binary, path=work / "portable")
    put(portable.path, binary.path.read_bytes(), 0o755)
    run(TOOLS / "patchelf", "--remove-needed", "libaprutil-1.so.0", portable.path)
    plain = pack(portable, work, work, TOOLS / "python3")
    run("env", f"PATH={TOOLS}:{os.environ['PATH']}", "auditwheel", "repair", "--wheel-dir", work / "repaired", plain)
    [wheel] = (work / "repaired").glob("*.whl")
    put(dist / wheel.name, wheel.read_bytes())
    return dist / wheel.name


def pack(binary: Binary, work: Path, target: Path, python: Path) -> Path:
    """A wheel without shared libraries. `python` needs the package wheel."""
    version = f"{binary.version}.dev{binary.snapshot}" if binary.snapshot else binary.version
    name = f"tidegate-{version}"
    tree, information = work / name, work / name / f"{name}.dist-info"
    # auditwheel's own launcher for a binary in .data/scripts does not find it after `pip install --user`.
    put(tree / "tidegate/bin/tidegate", binary.path.read_bytes(), 0o755)
    install_examples(tree / "tidegate")
    put(tree / "tidegate/__init__.py", "")
    put(tree / "tidegate/__main__.py", (ROOT / "packaging/wheel_launcher.py").read_text())
    put(information / "entry_points.txt", "[console_scripts]\ntidegate = tidegate.__main__:main\n")
    put(information / "LICENSE", (ROOT / "LICENSE").read_text())
    put_notices(information)
    requirements = [line for line in (ROOT / "packaging/python-dev.txt").read_text().splitlines() if not line.startswith("#")]
    extra = "".join(f'Requires-Dist: {line}; extra == "dev"\n' for line in requirements)
    put(tree / "tidegate/dev.txt", "\n".join(requirements))
    put(information / "METADATA",
        f"Metadata-Version: 2.1\nName: tidegate\nVersion: {version}\nSummary: {SUMMARY}\nLicense: Apache-2.0\nProvides-Extra: dev\n{extra}"
        f"Description-Content-Type: text/markdown\n\n{(ROOT / 'README.md').read_text()}")
    put(information / "WHEEL",
        f"Wheel-Version: 1.0\nGenerator: tidegate\nRoot-Is-Purelib: false\nTag: py3-none-linux_{platform.machine()}\n")
    run(python, "-m", "wheel", "pack", "--dest-dir", target, tree)
    return target / f"{name}-py3-none-linux_{platform.machine()}.whl"
