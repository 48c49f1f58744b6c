"""Stand-ins for PyPI and the npm registry, and a test case whose builds can reach nothing else."""
import base64
import hashlib
import http.server
import io
import json
import pathlib
import tarfile
import tempfile
import threading
import unittest
import urllib.parse
import zipfile
from typing import Any

from support.harness import FULL, ROOT
from support.serverless import FRAMEWORKS, WITH_FRAMEWORKS, Dev, Project, write

PYTHON: str = next((FRAMEWORKS / "lib").iterdir()).name
UV: pathlib.Path = ROOT / "var/installers/venv/bin/uv"


def wheel(folder: pathlib.Path, name: str, version: str, requires: str = "", code: str = "") -> None:
    """A package whose module has its version in VERSION."""
    with zipfile.ZipFile(folder / f"{name}-{version}-py3-none-any.whl", "w") as archive:
        information = f"{name}-{version}.dist-info/"
        archive.writestr(f"{name}/__init__.py", f"VERSION = {version!r}\n{code}")
        needs = f"Requires-Dist: {requires}\n" if requires else ""
        archive.writestr(information + "METADATA", f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n{needs}")
        archive.writestr(information + "WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
        archive.writestr(information + "RECORD", "")


def runtime_client_wheel(folder: pathlib.Path) -> None:
    """It has the files of the real awslambdaric, and appears in one step."""
    installed = FRAMEWORKS / f"lib/{PYTHON}/site-packages"
    with tempfile.TemporaryDirectory(dir=folder) as work:
        wheel(pathlib.Path(work), "awslambdaric", "3.0", code="__version__ = VERSION")
        file = next(pathlib.Path(work).iterdir())
        with zipfile.ZipFile(file, "a") as archive:
            for pattern in ("awslambdaric/*.py", "simplejson/*.py", "runtime_client*.so", "snapshot_restore_py.py"):
                for path in set(installed.glob(pattern)) - {installed / "awslambdaric/__init__.py"}:
                    archive.write(path, path.relative_to(installed))
        file.rename(folder / file.name)


class NpmRegistry(http.server.ThreadingHTTPServer):
    """Each package exports its name and version as `id`."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), NpmHandler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.content_type = "application/json"
        self.documents: dict[str, bytes] = {}
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def publish(self, name: str, version: str) -> None:
        manifest, buffer = {"name": name, "version": version}, io.BytesIO()
        with tarfile.open(fileobj=buffer, mode="w:gz") as archive:
            for file, text in (("package.json", json.dumps(manifest)), ("index.js", f"exports.id = '{name}@{version}';")):
                entry = tarfile.TarInfo("package/" + file)
                entry.size = len(text)
                archive.addfile(entry, io.BytesIO(text.encode()))
        path = f"/{name}/-/{name.split('/')[-1]}-{version}.tgz"
        self.documents[path] = content = buffer.getvalue()
        place = {"tarball": self.url + path, "shasum": hashlib.sha1(content).hexdigest(),
                 "integrity": "sha512-" + base64.b64encode(hashlib.sha512(content).digest()).decode()}
        versions = {**json.loads(self.documents.get("/" + name, b"{}")).get("versions", {}), version: {**manifest, "dist": place}}
        self.documents["/" + name] = json.dumps({"name": name, "dist-tags": {"latest": version}, "versions": versions}).encode()


class NpmHandler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        body = self.server.documents.get(urllib.parse.unquote(self.path))
        self.send_response(200 if body else 404)
        self.send_header("Content-Type", self.server.content_type)
        self.send_header("Cache-Control", "no-store")
        self.send_header("Content-Length", str(len(body or b"{}")))
        self.end_headers()
        self.wfile.write(body or b"{}")

    def log_message(self, *_: Any) -> None:
        pass


class BuildCase(unittest.TestCase):
    """Has an empty cache, a folder of wheels and an npm registry."""

    def setUp(self) -> None:
        self.wheels = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="wheels-")))
        self.cache = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cache-")))
        self.npm = self.enterContext(NpmRegistry())
        self.addCleanup(self.npm.shutdown)
        self.environment = {
            **WITH_FRAMEWORKS, "XDG_CACHE_HOME": str(self.cache), "PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(self.wheels),
            "UV_OFFLINE": "1", "npm_config_registry": self.npm.url, "npm_config_cache": str(self.cache / "npm"),
            "npm_config_update_notifier": "false", "YARN_REGISTRY": self.npm.url, "YARN_DISABLE_SELF_UPDATE_CHECK": "true",
            "GOPROXY": "off", "CARGO_NET_OFFLINE": "true", "no_proxy": "*"}

    def add_program(self, name: str, script: str) -> None:
        """Puts a shell script first on PATH."""
        write(self.cache, {f"bin/{name}": f"#!/bin/sh\n{script}"})
        (self.cache / "bin" / name).chmod(0o755)
        self.environment["PATH"] = f"{self.cache}/bin:{self.environment['PATH']}"

    def use_offline_uv(self) -> None:
        self.add_program("uv", f'[ "$1" = pip ] && shift 2 && set -- pip install --no-index -f {self.wheels} "$@"\nexec {UV} "$@"')
        # Tidegate avoids uv if this variable is set. Only pip reads the other spelling, and so stays offline.
        self.environment["PIP_no_index"] = self.environment.pop("PIP_NO_INDEX")

    def use_any_installer(self) -> None:
        """For a test that does not depend on the installer. It gets pip in `make test-full`, and otherwise uv, which is much faster."""
        if UV.exists() and not FULL:
            self.use_offline_uv()

    def project(self, files: dict[str, Any]) -> pathlib.Path:
        self.folder = self.enterContext(Project(files))
        return self.folder

    def serve(self, files: dict[str, Any], *arguments: str) -> Dev:
        return self.enterContext(Dev(self.project(files), *arguments, environment=self.environment))

    def assert_body(self, dev: Dev, body: str, path: str = "/hello") -> None:
        self.assertEqual(dev.get(path).body.decode(), body, dev.process.output)

    def assert_only_files(self, files: dict[str, Any]) -> None:
        present = {str(path.relative_to(self.folder)) for path in self.folder.rglob("*") if path.is_file() and path.suffix != ".out"}
        self.assertEqual(present, set(files))
