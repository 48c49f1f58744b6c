"""`--debug`: real debuggers stop a function at a breakpoint, and nothing times out."""
import concurrent.futures
import json
import os
import pathlib
import socket
import subprocess
import unittest
from typing import Any

from support.harness import Process, binary, free_port, loopback, wait_until
from support.serverless import WITH_FRAMEWORKS, Dev, Project, command, function, returning, template, write

STOPS = "exports.handler = async () => { let word = 'before'; debugger; return { statusCode: 200, body: word }; };"
SLOW = "exports.handler = () => require('timers/promises').setTimeout({}, {});"


def is_listening(port: int) -> bool:
    """Does not connect, because a debugger's port serves one client."""
    return f"0100007F:{port:04X} 00000000:0000 0A" in pathlib.Path("/proc/net/tcp").read_text()


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.port = free_port()
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(1))

    def project(self, files: dict[str, str], **properties: Any) -> pathlib.Path:
        return self.enterContext(Project({**files, "template.json": template(Orders=function(Timeout=1, **properties))}))

    def dev(self, folder: pathlib.Path, name: str = "Orders") -> Dev:
        environment = {**WITH_FRAMEWORKS, "XDG_CACHE_HOME": str(folder / "cache")}
        return self.enterContext(Dev(folder, "--debug", name, "--debug-port", str(self.port), environment=environment))

    def invoke(self, folder: pathlib.Path) -> Process:
        process = Process([binary(), "invoke", "Orders", "--debug", "--debug-port", self.port], folder,
                          {**WITH_FRAMEWORKS, "XDG_CACHE_HOME": str(folder / "cache")})
        self.addCleanup(process.kill)
        return process


class Node(Case):
    def attach(self, folder: pathlib.Path) -> None:
        wait_until(lambda: is_listening(self.port), "the inspector listens", 60)
        self.transcript = folder / "inspect.log"
        self.client = self.enterContext(subprocess.Popen(["node", "inspect", loopback(self.port)], stdin=subprocess.PIPE, bufsize=0,
                                                         stdout=self.enterContext(self.transcript.open("w")), stderr=subprocess.STDOUT))
        self.addCleanup(self.client.kill)
        self.expect("debug>")

    def expect(self, text: str) -> None:
        wait_until(lambda: text in self.transcript.read_text(), f"the debugger prints {text!r}", 60)

    def change_the_word(self) -> None:
        self.expect("break in")
        self.client.stdin.write(b"exec word = 'chan' + 'ged'\n")
        self.expect("changed")
        self.client.stdin.write(b"cont\n")

    def test_a_request_stops_at_a_breakpoint_and_the_port_survives_an_edit(self) -> None:
        folder = self.project({"src/index.js": STOPS}, FunctionName="another-name")
        dev = self.dev(folder)
        dev.wait_for(f"listens on {loopback(self.port)}")
        self.attach(folder)
        response = self.pool.submit(dev.get, "/hello")
        self.change_the_word()
        self.assertEqual(response.result().body, b"changed")
        write(folder, {"src/index.js": returning("edited")})
        self.assertEqual((dev.get("/hello").body, is_listening(self.port)), (b"edited", True))

    def test_invoke_waits_for_the_debugger(self) -> None:
        folder = self.project({"src/index.js": STOPS})
        process = self.invoke(folder)
        self.attach(folder)
        self.change_the_word()
        self.assertEqual(process.wait(), 0)
        self.assertIn('"body":"changed"', process.output)

    def test_only_the_debugged_function_and_its_route_lose_their_timeouts(self) -> None:
        quick = {"Timeout": 1, "InlineCode": SLOW.format(1500, 1), "event": {"TimeoutInMillis": 100}}
        folder = self.enterContext(Project({"template.json": template(Orders=function(**quick), Other=function("/other", **quick))}))
        dev = self.dev(folder)
        self.assertEqual([dev.get("/hello").status, dev.get("/other").status], [200, 503])

    @unittest.skipUnless(os.environ.get("TIDEGATE_FULL") == "1", "outlasts an authorizer's timeout; runs in make test-full")
    def test_an_authorizer_does_not_time_out(self) -> None:
        guard = {"FunctionArn": {"Fn::GetAtt": ["Guard", "Arn"]}, "AuthorizerPayloadFormatVersion": "2.0", "EnableSimpleResponses": True}
        app = template(Orders=function(InlineCode=returning("ok")),
                       Guard=function(InlineCode=SLOW.format(16000, "{ isAuthorized: true }"), Events={}, Timeout=1))
        app["Globals"] = {"HttpApi": {"Auth": {"DefaultAuthorizer": "Guard", "Authorizers": {"Guard": guard}}}}
        self.assertEqual(self.dev(self.enterContext(Project({"template.json": app})), "Guard").get("/hello").body, b"ok")

    def test_an_unknown_function_and_a_port_in_use_are_refused(self) -> None:
        folder = self.project({"src/index.js": STOPS})
        self.assertIn("choose one of Orders", command("dev", "--listen", "0", "--debug", "Order", folder=folder).stderr)
        self.assertIn("needs --debug", command("invoke", "Orders", "--debug-port", "1", folder=folder).stderr)
        with socket.create_server(("127.0.0.1", self.port)):
            process = self.invoke(folder)
            self.assertEqual(process.wait(), 1)
            self.assertIn("--debug-port", process.output)


@unittest.skipUnless(os.environ.get("TIDEGATE_FULL") == "1", "installs debugpy; runs in make test-full")
class Python(Case):
    def send(self, name: str, **arguments: Any) -> None:
        """A request of the Debug Adapter Protocol."""
        self.sequence += 1
        body = json.dumps({"seq": self.sequence, "type": "request", "command": name, "arguments": arguments}).encode()
        self.stream.write(b"Content-Length: %d\r\n\r\n%s" % (len(body), body))
        self.stream.flush()

    def receive(self, name: str) -> Any:
        while True:
            length = int(self.stream.readline().split(b":")[1])
            message = json.loads(self.stream.read(length + 2))
            if name in (message.get("event"), message.get("command")):
                return message.get("body")

    def attach(self, folder: pathlib.Path) -> None:
        wait_until(lambda: is_listening(self.port), "debugpy listens", 120)
        connection = self.enterContext(socket.create_connection(("127.0.0.1", self.port), timeout=60))
        self.stream, self.sequence = self.enterContext(connection.makefile("rwb")), 0
        self.send("initialize", adapterID="debugpy", pathFormat="path")
        self.send("attach", justMyCode=True)
        self.receive("initialized")
        self.send("setBreakpoints", source={"path": str(folder / "src/index.py")}, breakpoints=[{"line": 2}])
        self.send("configurationDone")
        self.receive("attach")

    def test_debugpy_stops_at_a_breakpoint_under_invoke_and_dev(self) -> None:
        folder = self.project({"src/index.py": "def handler(event, context):\n    return 'done'"}, Runtime="python3.11")
        process = self.invoke(folder)
        self.attach(folder)
        self.send("continue", threadId=self.receive("stopped")["threadId"])
        self.assertEqual(process.wait(), 0)
        dev = self.dev(folder)
        # The process then waits for its next event, as it does when a person attaches.
        self.assertEqual(dev.get("/hello").body, b"done")
        self.attach(folder)
        response = self.pool.submit(dev.get, "/hello")
        self.send("continue", threadId=self.receive("stopped")["threadId"])
        self.assertEqual(response.result().body, b"done")
