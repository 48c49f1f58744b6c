"""Web servers as functions: what they receive, what clients get, their ports and their failures."""
import concurrent.futures
import io
import json
import unittest
import zipfile
from typing import Any

from function_node import ISOLATIONS, NODE, PYTHON, FunctionNode, make_scripts_executable
from support.deployers import client, settings
from support.harness import free_port
from support.isolated_cluster import ROLE
from support.serverless import WITH_FRAMEWORKS, Dev, Project, command, function, get, node_settings, node_with, reload, template, write
from support.wire import Truncated, Wire, head

ADAPTER = "arn:aws:lambda:us-east-1:753240598075:layer:LambdaAdapterLayerX86:25"
SERVER = """
const fs = require('fs'), { setTimeout: pause } = require('timers/promises');
let checks = 0;
process.on('SIGTERM', () => { console.log('server got SIGTERM'); process.exit(); });
require('http').createServer(async (request, response) => {
  const { method, url, headers } = request, body = await require('stream/consumers').buffer(request);
  switch (url.split('/').pop()) {
    case 'ready': return response.writeHead(++checks < 3 ? 404 : 204).end();
    case 'mirror': return response.writeHead(201, { 'Set-Cookie': ['a=1', 'b=2'], 'Content-Type': 'image/png' }).end(body);
    case 'large': return response.end(Buffer.alloc(20e6, 'x'));
    case 'teapot': return response.writeHead(418).end();
    case 'exit': process.exit(3);
    case 'hang': return;
    case 'cut': return response.write('part', () => setTimeout(() => response.destroy(), 50));
    case 'gated':
      response.write('first');
      while (!fs.existsSync(headers.gate)) await pause(10);
      return response.end('second');
    case 'slow': await pause(200);
  }
  response.end(JSON.stringify({ method, url, headers, text: String(body), checks, pid: process.pid, version: 1 }));
}).listen(process.env.FIXED ?? process.env.PORT, 'localhost');
"""
FILES = {"src/server.js": SERVER, "src/run.sh": "#!/bin/sh\nexec node server.js"}


def web(**environment: str) -> dict[str, Any]:
    return {"web": True, "command": ["node", "server.js"], "code": "src", "timeout": "30s", "memory": "512MiB", "environment": environment}


class Requests(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        tuned = web(AWS_LWA_REMOVE_BASE_PATH="/tuned", AWS_LWA_AUTHORIZATION_SOURCE="X-Token", AWS_LWA_ERROR_STATUS_CODES="410-420, 500",
                    READINESS_CHECK_PATH="/ready", AWS_LWA_READINESS_CHECK_HEALTHY_STATUS="204", AWS_LWA_ENABLE_COMPRESSION="true")
        cls.node = cls.enterClassContext(FunctionNode({"f": web(), "tuned": tuned, "quick": {**web(), "timeout": "1s"}}, FILES))

    def test_the_server_gets_the_request_in_both_payload_formats(self) -> None:
        fields = [("Cookie", "a=1; b=2"), ("Content-Type", "text/plain"), ("X-Amzn-Request-Context", "{}"), ("x_amzn_lambda_context", "{}")]
        for prefix, stage in (("", "$default"), ("/s", "s")):
            target = "/f/a%20b%2541%C3%BC?q=1&q=%26"
            seen = self.node.result(prefix + target, fields, "PUT", "grüß".encode())
            headers = seen["headers"]
            self.assertEqual([seen["method"], seen["url"], seen["text"], headers["cookie"], headers["host"]],
                             ["PUT", target, "grüß", "a=1; b=2", "a.test"])
            self.assertEqual(json.loads(headers["x-amzn-request-context"])["stage"], stage)
            self.assertEqual(json.loads(headers["x-amzn-lambda-context"])["env_config"]["function_name"], "f")
            self.assertNotIn("x_amzn_lambda_context", headers)
            self.assertEqual(self.node.call(prefix + "/f/x", method="HEAD").status, 200)

    def test_the_client_gets_status_cookies_and_bytes(self) -> None:
        for target, body in (("/f/mirror", bytes(range(256)) * 999), ("/s/f/mirror", b"text")):
            response = self.node.call(target, [("Content-Type", "image/png")], "POST", body)
            self.assertEqual((response.status, response.all("set-cookie"), response.body), (201, ["a=1", "b=2"], body))

    def test_a_path_cannot_leave_its_route(self) -> None:
        self.assertEqual(self.node.call("/f/a%2F..%2F..%2Fprivate").status, 400)

    def test_a_stream_arrives_in_parts_while_another_process_serves(self) -> None:
        gate = self.node.folder / "gate"
        with Wire(self.node.rest_port, timeout=30) as wire:
            wire.send(head("GET", "/s/stream/gated", [("Gate", str(gate))]))
            wire.take_until(b"first", "the first part")
            self.assertEqual(len(self.node.call("/s/stream/large").body), 20_000_000)
            gate.touch()
            wire.take_until(b"second", "the second part")
        self.assertRaises((Truncated, ConnectionError), self.node.call, "/s/stream/cut")

    def test_failures_are_lambdas_and_the_next_call_works(self) -> None:
        for target, cause in (("/f/exit", "Error Type: Runtime."), ("/f/cut", "TruncatedResponse"), ("/f/large", "ResponseSizeTooLarge"),
                              ("/quick/hang", "Status: timeout")):
            self.assertEqual([self.node.call(target).status, self.node.call().status], [500, 200], target)
            self.node.wait_for(cause)

    def test_the_adapters_settings_apply(self) -> None:
        seen = self.node.result("/tuned/x", [("X-Token", "inner"), ("Authorization", "outer")])
        self.assertEqual([seen["url"], seen["headers"]["authorization"], seen["checks"]], ["/x", "inner", 3])
        self.assertEqual([self.node.call(f"/{name}/teapot").status for name in ("f", "tuned")], [418, 500])
        self.node.wait_for("AWS_LWA_ENABLE_COMPRESSION is not supported")


class Ports(unittest.TestCase):
    def test_a_server_with_a_fixed_port_has_one_process_and_can_be_replaced(self) -> None:
        port = str(free_port())
        fixed = web(FIXED=port, AWS_LWA_PORT=port)
        with FunctionNode({"f": fixed, "rival": fixed}, FILES) as node, concurrent.futures.ThreadPoolExecutor(4) as pool:
            self.assertEqual(len({seen["pid"] for seen in pool.map(node.result, ["/f/slow"] * 4)}), 1)
            write(node.folder, {"src/server.js": SERVER.replace("version: 1", "version: 2")})
            self.assertEqual(reload(node)[0], 200)
            self.assertEqual(node.result()["version"], 2)
            node.wait_for("server got SIGTERM")
            self.assertNotIn("EADDRINUSE", node.process.output)
            self.assertEqual(node.call("/rival/x").status, 500, "it must not be served by the other function's server")

    def test_a_server_on_an_undeclared_port_is_named_when_its_start_times_out(self) -> None:
        port = str(free_port())
        with FunctionNode({"f": {**web(FIXED=port), "timeout": "100ms"}}, FILES) as node:
            self.assertEqual(node.call().status, 500)
            node.wait_for(f"but on {port}; make it read PORT")

    def test_gunicorn_on_all_addresses_is_restricted_to_loopback(self) -> None:
        source = """import flask, shared, socket
app = flask.Flask("app")
app.get("/f/x")(lambda: [flask.request.environ["gunicorn.socket"].getsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, 16).decode()])"""
        files = {"src/app.py": source,
                 "src/run.sh": "#!/bin/sh\nHOME=${TMPDIR:-/tmp} PYTHONPATH=/nowhere exec python -m gunicorn -b :$PORT app:app",
                 "layer/python/shared.py": "", "layer/extensions/lambda-adapter": "#!/bin/sh\nexit 1"}
        adapted = {**PYTHON, "handler": "run.sh", "layers": ["layer"], "environment": {"AWS_LAMBDA_EXEC_WRAPPER": "/opt/bootstrap"}}
        for isolation in ISOLATIONS:
            with self.subTest(isolation), FunctionNode({"f": adapted}, files, isolation) as node:
                self.assertEqual(node.result(), ["lo\0"])


class Sources(unittest.TestCase):
    def test_a_template_with_the_adapters_layer_works_under_dev_and_invoke(self) -> None:
        variables = {"AWS_LAMBDA_EXEC_WRAPPER": "/opt/bootstrap", "PORT": free_port()}
        app = function(Handler="run.sh", Layers=[ADAPTER], Environment={"Variables": variables})
        with Project({**FILES, "template.json": template(App=app)}) as folder:
            make_scripts_executable(folder, FILES)
            with Dev(folder, environment=WITH_FRAMEWORKS) as dev:
                self.assertEqual(json.loads(dev.get("/hello").body)["url"], "/hello")
                dev.wait_for("in place of the Lambda Web Adapter")
            for event in ({"httpMethod": "GET", "headers": {"a": "b\r\nc: d"}}, {"httpMethod": "GET /"}):
                done = command("invoke", "App", "--payload", json.dumps(event), folder=folder)
                self.assertEqual(json.loads(done.stdout)["statusCode"], 400)

    def test_a_stacks_function_can_be_declared_a_web_server(self) -> None:
        stack = {"template": "template.json", "functions": {"App": {"web": True, "command": ["node", "server.js"]}}}
        with node_with(node_settings(stacks=[stack]), {**FILES, "template.json": template(App=function())}) as node:
            self.assertEqual(json.loads(get(node.port(), "/hello").body)["url"], "/hello")

    def test_an_uploaded_function_may_name_the_layer_and_gets_other_events_as_posts(self) -> None:
        code = io.BytesIO()
        with zipfile.ZipFile(code, "w") as archive:
            for name, text in FILES.items():
                entry = zipfile.ZipInfo(name.removeprefix("src/"))
                entry.external_attr = 0o100755 << 16
                archive.writestr(entry, text)
        with node_with(settings(), {}) as node:
            aws = client(node, "lambda")
            aws.create_function(FunctionName="f", Runtime="nodejs20.x", Handler="run.sh", Role=ROLE, Timeout=20, Layers=[ADAPTER],
                                Code={"ZipFile": code.getvalue()})
            seen = json.load(aws.invoke(FunctionName="f", Payload='{"Records": []}')["Payload"])
            self.assertEqual([seen["method"], seen["url"], seen["text"]], ["POST", "/events", '{"Records": []}'])

    def test_bad_settings_are_named(self) -> None:
        for broken, cause in ((web(AWS_LWA_ERROR_STATUS_CODES="599-500"), "599-500"), (web(PORT="http"), "not a port number"),
                              ({**NODE, "web": True}, "such as run.sh")):
            config = node_settings(functions={"f": broken}, apis=[{"name": "a", "routes": {"$default": {"function": "f"}}}])
            with Project({**FILES, "tidegate.yaml": config}) as folder:
                self.assertIn(cause, command("invoke", "f", folder=folder).stderr)
