"""Runs the commands of the deployment guides as they are printed. The guides' ports are free, because the cluster has its own network."""
import contextlib
import functools
import itertools
import pathlib
import re
import select
import socket
import socketserver
import threading

from support import deployers
from support.harness import ROOT, binary
from support.isolated_cluster import DeployerTestCase
from support.serverless import WITH_FRAMEWORKS

ENDPOINT = "http://127.0.0.1:9901"
TOOL_FOLDERS = [ROOT / "var/test/deployers/venv/bin", ROOT / "var/test/venv/bin", ROOT / "var/tofu/bin"]
# The sections that some test runs. Every command gets the variables of the first one.
FOLLOWED = {("deployment-tools", "")}


def commands(page):
    """The commands in a guide's `sh` blocks, by heading. The heading of the introduction is empty."""
    found, heading, language = {}, "", None
    for line in (ROOT / f"docs/guides/{page}.md").read_text().replace("\\\n", "").splitlines():
        if line.startswith("```"):
            language = line[3:] if language is None else None
        elif language is None and line.startswith("## "):
            heading = line[3:]
        elif language == "sh":
            found.setdefault(heading, []).append(re.sub(r"\bci\b", deployers.KEY, line.partition("  # ")[0].strip()))
    return found


def follows(page, *headings):
    """The test must run each command of these sections with `step`. Lines that only set variables run before every command."""
    FOLLOWED.update((page, heading) for heading in headings)
    # Read on import, so that a renamed section also fails a run that skips the test.
    lines = [line for heading in headings for line in commands(page)[heading]]

    def decorate(test):
        @functools.wraps(test)
        def run(self):
            self.variables = [line for line in lines if re.match(r"export |\w+=\(", line)]
            self.steps = dict.fromkeys((line for line in lines if line not in self.variables), False)
            test(self)
            self.assertEqual([line for line, was_run in self.steps.items() if not was_run], [], "these commands were not run")
        return run
    return decorate


class Rotation(socketserver.BaseRequestHandler):
    """Passes each request of a connection to the next node. What a client sends after a final response is a new request."""

    def handle(self):
        node, is_answered = None, True
        with contextlib.suppress(ConnectionError), contextlib.ExitStack() as connections:
            while True:
                source = select.select([self.request, *([node] if node else [])], [], [])[0][0]
                data = source.recv(1 << 16)
                if not data:
                    return
                if source is node:
                    is_answered = is_answered or not re.fullmatch(rb"HTTP/1.1 100 .*\r\n\r\n", data)
                    self.request.sendall(data)
                    continue
                if is_answered:
                    connections.close()
                    node, is_answered = connections.enter_context(socket.create_connection(("127.0.0.1", next(self.server.ports)))), False
                node.sendall(data)


class GuideTestCase(DeployerTestCase):
    variables = ()

    def node(self, name, permissions=None):
        """Every node listens on port 8080 of its own address, so all print the same addresses."""
        node, host = super().node(name, permissions), f"127.0.0.{len(self.nodes) + 1}"
        node.config["listeners"] = [{"address": f"{host}:8080"}]
        node.write(node.config)
        node.wire = functools.partial(node.wire, host=host)
        return node

    def cluster(self, count, permissions=None):
        super().cluster(count, permissions)
        relay = self.enterContext(socketserver.ThreadingTCPServer(("127.0.0.1", 9901), Rotation))
        relay.daemon_threads, relay.ports = True, itertools.cycle([node.admin_port for node in self.nodes])
        threading.Thread(target=relay.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(relay.shutdown)

    def shell(self, command, **environment):
        script = "\n".join([*commands("deployment-tools")[""], *self.variables, command])
        path = ":".join(map(str, [pathlib.Path(binary()).parent, *TOOL_FOLDERS, WITH_FRAMEWORKS["PATH"]]))
        return self.tool(
            "bash", "-ec", script, PATH=path, DEPLOY_SECRET=deployers.SECRET, TIDEGATE_DEPLOY_SECRET=deployers.SECRET, **environment)

    def step(self, words, more="", fill=None, **environment):
        """Runs the guide's first command that has these words, followed by `more`. `fill` has values for its placeholders."""
        line = next(line for line in self.steps if words in line)
        self.steps[line] = True
        for placeholder, value in (fill or {}).items():
            line = re.sub(rf"\b{placeholder}\b", value, line)
        return self.shell(f"{line} {more}", **environment)
