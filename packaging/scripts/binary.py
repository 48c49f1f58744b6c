"""Links the objects of a build into a binary that needs no Swift library, and lists the libraries that it does need."""
from __future__ import annotations  # pip may load this with Python 3.9.

import dataclasses
import os
import re
import subprocess
from pathlib import Path

ROOT: Path = Path(__file__).resolve().parents[2]
SUMMARY: str = "Self-hosted API gateway that is compatible with AWS API Gateway"
# Linked into the binary, with their licenses.
STATIC_LIBRARIES: dict[str, str] = {
    "Swift runtime, Foundation and libdispatch": "Apache-2.0 WITH Swift-exception", "ICU (in Foundation)": "Unicode-3.0",
    "swift-argument-parser": "Apache-2.0 WITH Swift-exception", "Yams with libyaml": "MIT", "libarchive": "BSD-2-Clause",
    "libraft 0.22.1": "LGPL-3.0-only WITH LGPL-3.0-linking-exception", "libinjection": "BSD-3-Clause", "toml++": "MIT",
    "cmark-gfm": "BSD-2-Clause AND MIT"}


class PackagingError(Exception):
    """What failed, as a whole message."""


def run(*command: str | Path, cwd: Path | None = None) -> str:
    """The command's standard output."""
    try:
        done = subprocess.run(command, cwd=cwd, capture_output=True, text=True, check=False)
    except FileNotFoundError:
        raise PackagingError(f"{command[0]} is not installed; run ops/setup package") from None
    if done.returncode != 0:
        raise PackagingError(f"{' '.join(map(str, command))} failed with code {done.returncode}:\n{(done.stdout + done.stderr)[-4000:]}")
    return done.stdout


def put(path: Path, content: str | bytes, mode: int = 0o644) -> None:
    """Replaces the file in one step, which also works while it is being executed."""
    path.parent.mkdir(parents=True, exist_ok=True)
    fresh = path.with_name(path.name + ".new")
    fresh.write_bytes(content.encode() if isinstance(content, str) else content)
    fresh.chmod(mode)
    fresh.replace(path)


def put_notices(folder: Path) -> None:
    """The license notices of the static libraries."""
    for notice in ROOT.glob("packaging/notices/*.txt"):
        put(folder / notice.name, notice.read_bytes())


def shared_libraries(program: Path) -> list[Path]:
    """Everything that the loader maps for a program, itself included."""
    return [Path(path) for path in re.findall(r"(/\S+) \(0x", run("ldd", program))]


def debian_package(library: Path) -> str | None:
    """The installed package that owns a library; None on other distributions."""
    try:
        return run("dpkg-query", "--search", f"*/{library.parent.name}/{library.name}").split(":")[0]
    except PackagingError:
        return None


@dataclasses.dataclass(frozen=True)
class Binary:
    path: Path
    version: str
    commit: str
    # Empty for a tagged release. Otherwise the commit's time, which orders the packages between two releases.
    snapshot: str

    @classmethod
    def link(cls, build: Path, path: Path) -> "Binary":
        """SwiftPM's --static-swift-stdlib would compile everything a second time, so this only repeats the link step."""
        objects = build / "tidegate.product/Objects.LinkFileList"
        if not objects.is_file():
            raise PackagingError(f"{objects} does not exist; run make build-optimized first")
        needed = re.findall(r"\(NEEDED\).*\[(.*)\]", run("readelf", "--dynamic", build / "tidegate"))
        system = [f":{name}" for name in needed if not re.match(r"lib(swift|_?Foundation|dispatch|BlocksRuntime|c\.)|ld-linux", name)]
        foundation = ["Foundation", "FoundationEssentials", "FoundationInternationalization", "CoreFoundation", "_FoundationICU",
                      "_FoundationCShims", "_FoundationCollections", "swiftSynchronization"]
        path.parent.mkdir(parents=True, exist_ok=True)
        run("swiftc", "-static-stdlib", "-use-ld=lld", "-emit-executable", "-module-name", "tidegate", "-o", path, f"@{objects}",
            *(word for flag in ("--defsym=main=tidegate_main", "--gc-sections", "--strip-debug", "-zrelro", "-znow")
              for word in ("-Xlinker", flag)),
            *(word for name in foundation + system for word in ("-Xlinker", f"-l{name}")))
        match = re.match(r"tidegate (\S+) \(commit (\w+)\)", run(path, "version"))
        if not match:
            raise PackagingError(f"{path} does not print its version")
        return cls(path, match[1], match[2], snapshot_of(match[1]))

    @property
    def label(self) -> str:
        """The version in file names and image tags."""
        return f"{self.version}-{self.commit}" if self.snapshot else self.version


def source_version() -> str:
    return str(re.findall(r'let number: String = "(.+)"', (ROOT / "Sources/Base/Runtime/Version.swift").read_text())[0])


def snapshot_of(version: str) -> str:
    # Set for the copy of the sources in a build root, which has no Git data.
    if "TIDEGATE_SNAPSHOT" in os.environ:
        return os.environ["TIDEGATE_SNAPSHOT"]
    try:
        if f"v{version}" in run("git", "tag", "--points-at", "HEAD", cwd=ROOT).split():
            return ""
        return run("git", "log", "-1", "--format=%ct", cwd=ROOT).strip()
    except PackagingError:  # A source archive without Git data is a release.
        return ""
