"""Container images made from this machine's programs. The benchmarks use them too."""
import functools
import gzip
import hashlib
import io
import json
import platform
import re
import subprocess
import tarfile
from pathlib import Path
from typing import Any

ARCHITECTURE: str = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
MEDIA: str = "application/vnd.oci.image."
FRAMEWORKS: Path = Path(__file__).resolve().parents[3] / "var/frameworks/venv"
# Like the entry point of AWS's base images, it takes the handler as its argument.
PYTHON_SETTINGS: dict[str, Any] = {"Entrypoint": ["/entry.sh"], "WorkingDir": "/var/task", "Env": ["LAMBDA_TASK_ROOT=/var/task"]}
# A runtime that responds with the output of its first argument, a shell command.
SHELL_RUNTIME: str = """#!/bin/sh
api=http://$AWS_LAMBDA_RUNTIME_API/2018-06-01/runtime/invocation
while id=$(wget -S -O /tmp/event $api/next 2>&1 | sed -n 's/.*Request-Id: //p'); [ -n "$id" ]; do
  wget -q -O /dev/null --post-data "\\"$(echo $(eval "$1"))\\"" $api/$id/response
done
"""


def link(target: str, kind: bytes = tarfile.SYMTYPE) -> tarfile.TarInfo:
    entry: tarfile.TarInfo = tarfile.TarInfo()
    entry.type = kind
    entry.linkname = target
    return entry


def layer(entries: dict[str, str | bytes | Path | tarfile.TarInfo]) -> bytes:
    """A path is copied from this machine. Text that starts with `#!` is executable."""
    buffer: io.BytesIO = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w", dereference=True) as archive:
        for name, content in entries.items():
            if isinstance(content, Path):
                archive.add(content, name)
            elif isinstance(content, tarfile.TarInfo):
                content.name = name
                archive.addfile(content)
            else:
                data: bytes = content.encode() if isinstance(content, str) else content
                entry: tarfile.TarInfo = tarfile.TarInfo(name)
                entry.size = len(data)
                entry.mode = 0o755 if data.startswith(b"#!") else 0o644
                archive.addfile(entry, io.BytesIO(data))
    return buffer.getvalue()


def with_libraries(*programs: Path) -> dict[str, Path]:
    listing: str = subprocess.run(["/usr/bin/ldd", *programs], capture_output=True, text=True, check=False).stdout
    return {path[1:]: Path(path) for path in [*map(str, programs), *re.findall(r"(/\S+) \(0x", listing)]}


@functools.cache
def shell_layer() -> bytes:
    names: list[str] = ["sh", "wget", "sed", "cat", "id", "ls", "sleep", "touch", "stat", "grep", "tail"]
    return layer({**with_libraries(Path("/bin/busybox")), **{f"bin/{name}": link("/bin/busybox") for name in names}, "rt": SHELL_RUNTIME})


@functools.cache
def python_layer() -> bytes:
    """Debian's Python with AWS's runtime client. It needs the shell's layer."""
    python: Path = Path("/usr/bin/python3").resolve()
    library: Path = Path("/usr/lib", python.name)
    packages: Path = FRAMEWORKS / "lib" / python.name / "site-packages"
    unused: str = "config-|test|lib2to3|distutils|pydoc_data|unittest|ensurepip|tkinter|idlelib"
    client: list[Path] = [path for path in packages.iterdir() if re.match("awslambdaric|runtime_client|simplejson|snapshot_re", path.name)]
    libraries: dict[str, Path] = with_libraries(python, *packages.glob("runtime_client*.so"), *library.glob("lib-dynload/_[chs]*.so"))
    return layer({
        **{name: path for name, path in libraries.items() if path.parent not in (packages, library / "lib-dynload")},
        **{str(path)[1:]: path for path in library.iterdir() if not re.match(unused, path.name)},
        **{f"usr/lib/python3/dist-packages/{path.name}": path for path in client},
        "usr/bin/python3": link(python.name), "var/task/.keep": "", "entry.sh": '#!/bin/sh\nexec python3 -m awslambdaric "$1"\n'})


def write_layout(folder: Path, layers: list[bytes], architecture: str = ARCHITECTURE, gzip_level: int = 0, **settings: Any) -> Path:
    """Writes an image in the OCI layout. `settings` are members of its configuration, such as `Cmd`."""
    (folder / "blobs/sha256").mkdir(parents=True, exist_ok=True)

    def blob(kind: str, content: bytes) -> dict[str, Any]:
        digest: str = hashlib.sha256(content).hexdigest()
        (folder / "blobs/sha256" / digest).write_bytes(content)
        return {"mediaType": MEDIA + kind, "digest": f"sha256:{digest}", "size": len(content)}

    root: dict[str, Any] = {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(each).hexdigest()}" for each in layers]}
    history: list[dict[str, str]] = [{"created": "2020-01-01T00:00:00Z"} for _ in layers]
    configuration: dict[str, Any] = {"os": "linux", "architecture": architecture, "config": settings, "rootfs": root, "history": history}
    manifest: dict[str, Any] = {
        "schemaVersion": 2, "mediaType": MEDIA + "manifest.v1+json", "config": blob("config.v1+json", json.dumps(configuration).encode()),
        "layers": [blob("layer.v1.tar+gzip", gzip.compress(each, gzip_level, mtime=0)) for each in layers]}
    index: dict[str, Any] = {"schemaVersion": 2, "manifests": [blob("manifest.v1+json", json.dumps(manifest).encode())]}
    (folder / "index.json").write_text(json.dumps(index))
    (folder / "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}')
    return folder


def shell_image(folder: Path, command: str, *layers: bytes, **settings: Any) -> Path:
    return write_layout(folder, [shell_layer(), *layers], **{"Entrypoint": ["/rt"], "Cmd": [command], **settings})
