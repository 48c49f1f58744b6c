"""Makes the packages from a finished build, or installs it. `make package-here` and `make install` call this."""
import argparse
import hashlib
import os
import shutil
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

import deb
import image
import python_wheel
from binary import ROOT, STATIC_LIBRARIES, Binary, PackagingError, debian_package, put, run, shared_libraries
from install import install

BUILDERS: dict[str, Callable[[Binary, Path, Path], Path]] = {
    "deb": deb.build, "wheel": python_wheel.build, "image": image.build_gateway, "functions-image": image.build_functions}
WORK: Path = ROOT / ".build/package"


def library_list(binary: Binary) -> str:
    lines = ["Linked into the binary:", *(f"  {name}\t{license_name}" for name, license_name in STATIC_LIBRARIES.items()), "",
             "Shared libraries. The images hold all of them, and the .deb none. The wheel leaves out the C, C++ and zlib libraries,",
             "APR-util, and the libraries that only APR-util needs:"]
    for library in sorted(shared_libraries(binary.path), key=lambda path: path.name):
        package = debian_package(library)
        lines.append(f"  {library.name}\t" + (run("dpkg-query", "--show", package).strip() if package else "unknown package"))
    return "\n".join(lines) + "\n"


def make_packages(binary: Binary, kinds: list[str], dist: Path) -> None:
    if "functions-image" in kinds and os.getuid() != 0:
        raise PackagingError('the image for functions needs root; to leave it out, run: make package PACKAGES="deb wheel image"')
    with tempfile.TemporaryDirectory(dir=WORK) as folder:
        finished = Path(folder, "dist")
        put(finished / "LIBRARIES.txt", library_list(binary))
        for kind in kinds:
            package = BUILDERS[kind](binary, Path(folder, kind), finished)
            print(f"{dist / package.name}  {package.stat().st_size / 1e6:.0f} MB", flush=True)
        publish(finished, dist)


def publish(finished: Path, dist: Path) -> None:
    """Adds the checksums, and replaces the packages in `dist`."""
    sums = (f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n" for path in sorted(finished.iterdir()))
    put(finished / "SHA256SUMS", "".join(sums))
    for earlier in (path for pattern in ("deb", "whl", "oci.tar") for path in dist.glob(f"tidegate[-_]*.{pattern}")):
        earlier.unlink()
    # copytree would give `dist` the mode of the temporary folder, which only its owner can read.
    dist.mkdir(parents=True, exist_ok=True)
    for path in finished.iterdir():
        shutil.copy(path, dist)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kinds", nargs="*", metavar="KIND", help=f"any of {', '.join(BUILDERS)}; by default all")
    parser.add_argument("--build", type=Path, default=ROOT / ".build-optimized/release", help="the folder of the build")
    parser.add_argument("--dist", type=Path, default=ROOT / "dist", help="where the packages go")
    parser.add_argument("--install", type=Path, metavar="PREFIX", help="install here instead of making packages")
    options = parser.parse_args()
    if unknown := set(options.kinds) - set(BUILDERS):
        parser.error(f"unknown package kind {', '.join(sorted(unknown))}; use {', '.join(BUILDERS)}")
    os.umask(0o022)
    try:
        binary = Binary.link(options.build.resolve(), WORK / "tidegate")
        packages = {name for name in map(debian_package, shared_libraries(binary.path)) if name}
        # packaging/Containerfile installs these.
        put(WORK / "runtime-packages.txt", "".join(f"{name}\n" for name in sorted(packages)))
        if options.install:
            install(binary, options.install.expanduser())
            print(f"installed {options.install}/bin/tidegate")
        else:
            make_packages(binary, options.kinds or list(BUILDERS), options.dist)
    except (PackagingError, OSError) as error:
        print(f"package: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
