"""A node with functions behind an HTTP API and a REST API, for the tests of runtimes, extensions and web servers."""
import json
import pathlib
from typing import Any

from support.harness import Gateway, free_port, loopback, wait_until
from support.serverless import WITH_FRAMEWORKS, get, node_settings, proxy_document, write
from support.wire import Response

ISOLATIONS = ("bubblewrap", "none")
NODE = {"runtime": "nodejs20.x", "handler": "index.handler", "code": "src", "timeout": "30s", "memory": "512MiB"}
PYTHON = {**NODE, "runtime": "python3.11"}


def make_scripts_executable(folder: pathlib.Path, files: dict[str, Any]) -> None:
    for name, content in files.items():
        if isinstance(content, str) and content.startswith("#!"):
            (folder / name).chmod(0o755)


class FunctionNode(Gateway):
    """The HTTP API sends /NAME/... to each function. So does the REST API on `rest_port`, below /s, where /stream/... streams from `f`."""

    def __init__(self, functions: dict[str, Any], files: dict[str, Any], isolation: str = "none") -> None:
        self.http_port, self.rest_port = free_port(), free_port()
        document = proxy_document(*functions)
        uri = "arn:aws:apigateway:us-east-1:lambda:path/2021-11-15/functions/f/response-streaming-invocations"
        integration = {"type": "aws_proxy", "httpMethod": "POST", "uri": uri, "responseTransferMode": "STREAM"}
        document["paths"]["/stream/{rest+}"] = {"get": {"x-amazon-apigateway-integration": integration}}
        apis = [{"name": "http", "routes": {f"ANY /{name}/{{rest+}}": {"function": name} for name in functions}},
                {"name": "rest", "openapi": "api.json", "stages": {"s": {}}}]
        listeners = [{"address": loopback(self.http_port)}, {"address": loopback(self.rest_port), "api": "rest"}]
        super().__init__(node_settings(functions=functions, apis=apis, listeners=listeners, function_host={"isolation": isolation}),
                         WITH_FRAMEWORKS)
        write(self.folder, {"api.json": document, **files})
        make_scripts_executable(self.folder, files)

    def call(self, target: str = "/f/x", *arguments: Any, **options: Any) -> Response:
        return get(self.rest_port if target.startswith("/s/") else self.http_port, target, *arguments, **options)

    def result(self, target: str = "/f/x", *arguments: Any, **options: Any) -> Any:
        response = self.call(target, *arguments, **options)
        assert response.status == 200, f"{response.status}\n{self.process.output[-3000:]}"
        return json.loads(response.body)

    def wait_for(self, text: str) -> None:
        try:
            wait_until(lambda: text in self.process.output, f"the log has {text!r}", 30)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.process.output[-3000:]}") from None
