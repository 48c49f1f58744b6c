"""Installs HAProxy from Debian 13 and nginx from conda-forge into var/bench/newer. `ops/setup bench` runs this."""
import os
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

ROOT: Path = Path(__file__).resolve().parents[1]
FOLDER: Path = ROOT / "var/bench/newer"


def install_haproxy() -> None:
    """The program runs through Debian 13's loader, with that release's libraries."""
    root = FOLDER / "debian-13"
    subprocess.run([sys.executable, "-B", ROOT / "packaging/scripts/debian_root.py", root, "13", "haproxy"], check=True)
    [loader] = root.glob("usr/lib/*-linux-gnu/ld-linux-*")
    command = shlex.join(map(str, [loader, "--library-path", loader.parent, root / "usr/sbin/haproxy"]))
    (FOLDER / "haproxy").write_text(f'#!/bin/sh\nexec {command} "$@"\n')
    (FOLDER / "haproxy").chmod(0o755)


def install_nginx() -> None:
    prefix = FOLDER / "conda"
    subprocess.run(["micromamba", "create", "--quiet", "--yes", "--prefix", prefix, "--channel", "conda-forge", "nginx=1.31.1"], check=True)
    # The package's bin/nginx is a script that adds options of its own.
    (FOLDER / "nginx").symlink_to(prefix / "sbin/nginx")


def main() -> None:
    if os.getuid() != 0 or not shutil.which("micromamba"):
        print("setup: the workload `newer` needs root and micromamba, so its gateways are not installed")
        return
    FOLDER.mkdir(parents=True, exist_ok=True)
    for name, install in (("haproxy", install_haproxy), ("nginx", install_nginx)):
        if not (FOLDER / name).exists():
            install()


if __name__ == "__main__":
    main()
