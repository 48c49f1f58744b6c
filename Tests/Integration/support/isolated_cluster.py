"""A cluster for deployment tools. Nodes and tools run in a network namespace that has only loopback, so no tool can reach AWS."""
import io
import pathlib
import subprocess
import tempfile
import unittest
import zipfile

from support import deployers
from support.harness import wait_until
from support.machines import Machine, Node
from support.serverless import WITH_FRAMEWORKS, write

ROLE = "arn:aws:iam::000000000000:role/service"


def zipped(files):
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        for name, content in files.items():
            archive.writestr(zipfile.ZipInfo(name), content)
    return buffer.getvalue()


def handler(expression):
    """Node.js code whose response body is the value of an expression."""
    return f"exports.handler = async (event) => ({{statusCode: 200, body: String({expression})}});"


class DeployerTestCase(unittest.TestCase):
    def cluster(self, count, permissions=None):
        self.machine = Machine(self)
        self.nodes = []
        for name in "abc"[:count]:
            self.nodes.append(self.node(name, permissions).start())
        wait_until(lambda: all(len(deployers.alive(node)) == count for node in self.nodes), "the nodes have found each other", 60)
        self.enterContext(self.machine.network())

    def node(self, name, permissions=None):
        seeds = [first.config["cluster"]["listen"] for first in self.nodes[:1]]
        node = Node(self, deployers.settings(name, seeds, permissions), self.machine)
        node.environment = WITH_FRAMEWORKS
        return node

    def client(self, service, node=0):
        client = deployers.client(self.nodes[node], service)
        self.addCleanup(client.close)
        return client

    def project(self, files):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="project-")))
        write(self.folder, files)

    def tool(self, *command, **environment):
        """Runs a tool in the project's folder, and returns its output."""
        environment = {
            "AWS_ENDPOINT_URL": deployers.endpoint(self.nodes[0]), "AWS_ACCESS_KEY_ID": deployers.KEY,
            "AWS_SECRET_ACCESS_KEY": deployers.SECRET, "LANG": "C.UTF-8",
            "AWS_DEFAULT_REGION": "us-east-1", "AWS_EC2_METADATA_DISABLED": "true", "SAM_CLI_TELEMETRY": "0", "COLUMNS": "250",
            "HOME": self.enterContext(tempfile.TemporaryDirectory()), **WITH_FRAMEWORKS, **environment}
        result = subprocess.run(
            [*self.machine.prefix, f"--wd={self.folder}", *map(str, command)], env=environment, capture_output=True, text=True, timeout=500)
        output = result.stdout + result.stderr
        self.assertEqual(result.returncode, 0, output[-5000:] + self.nodes[0].process.output[-2000:])
        return output

    def responses(self, api, target, fields=()):
        """The distinct (status, body) pairs that the nodes respond with."""
        def call(node):
            with node.wire(timeout=60) as wire:
                response = wire.request("GET", target, list(fields), host=f"{api}.execute-api.us-east-1.amazonaws.com")
                return response.status, response.body.decode().strip()
        return {call(node) for node in self.nodes}
