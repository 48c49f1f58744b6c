"""Minimal Debian systems in folders, and commands inside them. All of this needs root."""
import re
import shutil
import sys
from pathlib import Path

from binary import put, run

CODENAMES: dict[int, str] = {12: "bookworm", 13: "trixie"}
PYTHON_VERSIONS: dict[int, str] = {12: "3.11", 13: "3.13"}
# With these, apt and pip reach their servers in the same way as on the host.
NETWORK_FILES: list[str] = ["etc/hosts", "etc/resolv.conf", "etc/pip.conf", "etc/ssl/certs/ca-certificates.crt"]


def own_release() -> int | None:
    """The Debian release that this program runs on; None on other systems."""
    text = Path("/etc/os-release").read_text()
    return next((number for number, name in CODENAMES.items() if f"VERSION_CODENAME={name}\n" in text), None)


def time_zone_packages() -> list[str]:
    """Debian 13 has names such as US/Eastern and Asia/Calcutta in a second package."""
    return ["tzdata", "tzdata-legacy"] if own_release() == 13 else ["tzdata"]


def bootstrap(root: Path, release: int, packages: list[str], variant: str = "essential") -> None:
    """On Debian, the host's mirrors are used. Elsewhere mmdebstrap chooses Debian's own."""
    root.parent.mkdir(parents=True, exist_ok=True)
    sources: list[Path] = []
    for path in (Path("/etc/apt/sources.list"), Path("/etc/apt/sources.list.d/debian.sources")):
        if own_release() and path.exists():
            sources.append(root.with_name(path.name))
            put(sources[-1], re.sub("|".join(CODENAMES.values()), CODENAMES[release], path.read_text()))
    run("unshare", "--mount", "mmdebstrap", "--mode=root", f"--variant={variant}", f"--include={','.join(packages)}",
        "--dpkgopt=force-unsafe-io", "--dpkgopt=path-exclude=/usr/share/man/*", "--dpkgopt=path-exclude=/usr/share/locale/*",
        CODENAMES[release], root, *sources)


def copy_network_settings(root: Path) -> None:
    for name in NETWORK_FILES:
        if Path("/", name).exists():
            put(root / name, Path("/", name).read_bytes())


def inside(root: Path, *shared: Path) -> list[str | Path]:
    """The start of a command that runs in `root`, where the `shared` folders have their own paths.

    This is no chroot, because the kernel refuses user namespaces in one."""
    script = ('mount --bind "$0" "$0"; cd "$0"; while [ "$1" != -- ]; do mkdir -p ".$1"; mount --rbind "$1" ".$1"; shift; done; shift; '
              'pivot_root . mnt; cd /; umount -l /mnt; exec "$@"')
    return ["unshare", "--mount", "env", "--unset=TMPDIR", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "sh", "-ec", script, root,
            "/proc", "/dev", "/sys", *shared, "--"]


def cached(root: Path, release: int, packages: list[str]) -> Path:
    """A system with apt and these packages. It is made again if the list has changed or the last attempt was interrupted."""
    stamp, wanted = root / "etc/tidegate-packages", " ".join(packages)
    if not stamp.exists() or stamp.read_text() != wanted:
        shutil.rmtree(root, ignore_errors=True)
        bootstrap(root, release, ["mount", "ca-certificates", *packages], "apt")
        put(stamp, wanted)
    copy_network_settings(root)
    return root


if __name__ == "__main__":
    # debian_root.py FOLDER RELEASE [PACKAGE...]
    cached(Path(sys.argv[1]), int(sys.argv[2]), sys.argv[3:])
