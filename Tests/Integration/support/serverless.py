"""What the tests of functions, stacks and `tidegate dev` share: projects on disk, nodes with an admin token, a development server."""
import json
import os
import pathlib
import signal
import subprocess
import tempfile

from support.harness import ROOT, Gateway, Process, binary, free_port, loopback, wait_until
from support.wire import Wire

TOKEN = "an-admin-token-for-tests"
AUTHORIZED = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"}
# Has awslambdaric, boto3 and the frameworks, so that no test installs anything.
FRAMEWORKS = ROOT / "var/frameworks/venv"
WITH_CHALICE = {"VIRTUAL_ENV": str(ROOT / "var/test/venv")}
WITH_FRAMEWORKS = {"PATH": f"{FRAMEWORKS}/bin:{os.environ['PATH']}"}


def write(folder, files):
    """Writes text, bytes, or anything else as JSON, and creates the folders on the way."""
    for name, content in files.items():
        path = pathlib.Path(folder, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content if isinstance(content, bytes) else (content if isinstance(content, str) else json.dumps(content)).encode())


def returning(text):
    """A Node.js module whose handler responds with this text."""
    return f"exports.handler = async () => ({{statusCode: 200, body: {json.dumps(text)}}});"


def function(path="/hello", kind="HttpApi", **properties):
    """A SAM function with its code in `src` and one route."""
    events = {"Get": {"Type": kind, "Properties": {"Path": path, "Method": "get", **properties.pop("event", {})}}}
    code = {} if "InlineCode" in properties else {"CodeUri": "src"}
    return {"Type": "AWS::Serverless::Function",
            "Properties": {"Runtime": "nodejs20.x", "Handler": "index.handler", "Timeout": 20, "Events": events, **code, **properties}}


def template(**resources):
    return {"Transform": "AWS::Serverless-2016-10-31", "Resources": resources}


def proxy_document(*names, title="functions"):
    """A REST API in which every path below /NAME goes to the function NAME."""
    def operation(name):
        uri = f"arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/{name}/invocations"
        return {"x-amazon-apigateway-any-method": {
            "x-amazon-apigateway-integration": {"type": "aws_proxy", "httpMethod": "POST", "uri": uri}}}
    paths = {path: operation(name) for name in names for path in (f"/{name}", f"/{name}/{{rest+}}")}
    return {"openapi": "3.0.1", "info": {"title": title, "version": "1"}, "paths": paths}


def node_settings(**sections):
    return {"node": {"name": "under-test", "workers": 1, "data": "var", "drain": "10s"}, "listeners": [{"address": loopback(free_port())}],
            "admin": {"listen": loopback(free_port()), "token": TOKEN}, **sections}


def node_with(config, files, environment=None):
    """A gateway that is not started yet, with files that may be in subfolders."""
    gateway = Gateway(config, environment)
    write(gateway.folder, files)
    return gateway


def reload(gateway):
    response = gateway.admin("/reload?wait=5s", "POST", AUTHORIZED, "{}")
    return response.status, response.text


def command(*arguments, folder, stdin=None, environment=None, seconds=300):
    return subprocess.run([binary(), *arguments], cwd=folder, capture_output=True, text=True, timeout=seconds, input=stdin, check=False,
                          env={**os.environ, **(environment or {})})


def get(port, target, fields=(), method="GET", body=None, **options):
    with Wire(port, timeout=120) as wire:
        return wire.request(method, target, [*fields, ("Connection", "close")], body, **options)


class Project:
    """A temporary folder with files."""

    def __init__(self, files):
        self._folder = tempfile.TemporaryDirectory(prefix="project-")
        self.folder = pathlib.Path(self._folder.name)
        write(self.folder, files)

    def __enter__(self):
        return self.folder

    def __exit__(self, *_):
        self._folder.cleanup()


class Dev:
    """`tidegate dev`, run in a project's folder. Its output goes to a file in that folder, as with `tidegate dev > file`."""

    def __init__(self, folder, *arguments, environment=None, port=None):
        self.port = port or free_port()
        self.process = Process([binary(), "dev", *arguments, "--listen", loopback(self.port)], folder, environment)

    def __enter__(self):
        try:
            self.wait_for("Ready.")
        except BaseException:
            self.process.kill()
            raise
        return self

    def __exit__(self, kind, *_):
        try:
            if kind is None:
                self.process.send(signal.SIGINT)
                if self.process.wait() != 0:
                    raise AssertionError(f"tidegate dev did not stop cleanly:\n{self.process.output}")
        finally:
            self.process.kill()

    def wait_for(self, text):
        wait_until(lambda: self.process.require_alive() or text in self.process.output, f"tidegate dev prints {text!r}", 400)

    def get(self, target, *arguments, **options):
        return get(self.port, target, *arguments, **{"host": loopback(self.port), **options})
