"""`make package`: builds Tidegate in a root of each Debian release, and collects the packages that are made there."""
import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import debian_root
from binary import ROOT, PackagingError, put, run, snapshot_of, source_version
from package import BUILDERS, publish

# The wheel comes from the older release, because it needs at least the glibc that built it.
KINDS: dict[int, list[str]] = {12: ["deb", "wheel"], 13: ["deb", "image", "functions-image"]}
# What the Swift toolchain needs. ops/setup installs the rest.
TOOLCHAIN_PACKAGES: list[str] = [
    "make", "git", "g++", "curl", "pkg-config", "libxml2", "libncurses6", "libsqlite3-0", "libedit2", "python3"]


def toolchain() -> Path:
    """The folder with the host toolchain's bin and lib. `swift` on PATH may only be a version manager's proxy."""
    return Path(json.loads(run("swiftc", "-print-target-info"))["paths"]["runtimeResourcePath"]).resolve().parents[1]


def copy_sources(target: Path) -> None:
    """Unchanged files keep their times in the copy, so a second build is incremental."""
    excluded = ["/.git", "/.build*", "var/", "/dist", "/Package.resolved"]
    run("rsync", "--recursive", "--links", "--perms", "--checksum", "--delete", *(f"--exclude={name}" for name in excluded),
        f"{ROOT}/", target)


def build_in_root(release: int, kinds: list[str]) -> Path:
    """Returns the folder with the packages."""
    print(f"package: building for Debian {release}", flush=True)
    folder = (ROOT / f"var/package/debian-{release}").resolve()
    root, source = debian_root.cached(folder / "root", release, TOOLCHAIN_PACKAGES), folder / "source"
    copy_sources(source)
    # On the host, whose Git settings may name mirrors or credentials.
    run("swift", "package", "--scratch-path", ".build-optimized", "resolve", cwd=source)
    # Mounted under a path of its own, because a toolchain may be installed in /usr.
    mounted = folder / "toolchain/usr"
    mounted.mkdir(parents=True, exist_ok=True)
    enter: list[str | Path] = ["unshare", "--mount", "sh", "-ec", 'mount --bind -o ro "$0" "$1"; shift; exec "$@"', toolchain(), mounted,
                               *debian_root.inside(root, source, mounted)]
    # The images copy their libraries from this root, so it must have the current security updates.
    run(*enter, "sh", "-ec", "apt-get update; DEBIAN_FRONTEND=noninteractive apt-get upgrade --yes")
    debian_root.copy_network_settings(root)
    settings = [f"PATH=/usr/sbin:/usr/bin:{mounted}/bin", f"TIDEGATE_SNAPSHOT={snapshot_of(source_version())}", "MAKEFLAGS="]
    make = ["make", "-C", str(source), "package-here", f"PACKAGES={' '.join(kinds)}"]
    if subprocess.run([*enter, "env", *settings, *make], check=False).returncode != 0:
        raise PackagingError(f"the build for Debian {release} failed; the cause is above")
    return source / "dist"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kinds", nargs="*", metavar="KIND", help=f"any of {', '.join(BUILDERS)}; by default all")
    parser.add_argument("--debian", nargs="+", type=int, choices=list(KINDS), default=list(KINDS), help="the releases; by default all")
    options = parser.parse_args()
    available = {kind for release in options.debian for kind in KINDS[release]}
    if unknown := set(options.kinds) - available:
        parser.error(f"cannot make {', '.join(sorted(unknown))}; the chosen Debian releases make {', '.join(sorted(available))}")
    os.umask(0o022)
    try:
        with tempfile.TemporaryDirectory() as finished:
            libraries: list[str] = []
            for release in options.debian:
                if kinds := [kind for kind in KINDS[release] if kind in (options.kinds or available)]:
                    made = build_in_root(release, kinds)
                    libraries.append(f"Debian {release} ({', '.join(kinds)})\n\n{(made / 'LIBRARIES.txt').read_text()}")
                    for path in made.glob("tidegate[-_]*"):
                        shutil.copy(path, finished)
            put(Path(finished, "LIBRARIES.txt"), "\n".join(libraries))
            publish(Path(finished), ROOT / "dist")
    except (PackagingError, OSError) as error:
        print(f"package: {error}", file=sys.stderr)
        return 1
    print(f"package: the packages are in {ROOT / 'dist'}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
