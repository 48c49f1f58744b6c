"""OpenTofu with the unmodified AWS provider, against three nodes in a network namespace. Tests/Vectors/opentofu has the resources."""
import json
import os
import shutil
import subprocess
import unittest
import zipfile

from support import deployers
from support.harness import ROOT, full_only
from support.issuers import AUDIENCE, Issuer, Key, bearer
from support.machines import Machine
from support.serverless import Project
from support.sockets import Socket
from support.upstream import Upstream

TOFU = ROOT / "var/tofu"
FUNCTION = "exports.handler = async () => ({statusCode: 200, body: process.env.GREETING});"


@full_only
@unittest.skipUnless((TOFU / "bin/tofu").exists(), "OpenTofu is not installed; `make test-full` installs it if micromamba is there")
class OpenTofu(unittest.TestCase):
    def setUp(self):
        # Sockets and processes of this thread now belong to a network that has only loopback.
        self.enterContext(Machine(self).network())
        self.backend = self.enterContext(Upstream())
        self.backend.on(None, lambda exchange: exchange.respond(body=exchange.request.get("x-greeting").encode()))
        self.issuer = self.enterContext(Issuer(Key("a", "ES256")))
        scope = {"prefixes": ["hello", "http", "shop", "chat", "client", "gold"], "hosts": ["*.test"]}
        self.nodes = deployers.cluster(self.enterContext, permissions=scope, function_host={"isolation": "none"})
        self.folder = self.enterContext(Project({}))
        shutil.copytree(ROOT / "Tests/Vectors/opentofu", self.folder, dirs_exist_ok=True)
        with zipfile.ZipFile(self.folder / "function.zip", "w") as archive:
            archive.writestr("index.js", FUNCTION)

    def tofu(self, *arguments, node=0, greeting="hello"):
        environment = {
            **deployers.tool_environment(self.nodes[node]), "CHECKPOINT_DISABLE": "1", "TF_CLI_CONFIG_FILE": os.devnull, "TF_INPUT": "0",
            "TF_VAR_greeting": greeting, "TF_VAR_backend_port": str(self.backend.port), "TF_VAR_issuer": self.issuer.url,
            "TF_VAR_audience": AUDIENCE}
        done = subprocess.run([TOFU / "bin/tofu", *arguments, "-no-color"], cwd=self.folder, env=environment, capture_output=True,
                              text=True, timeout=900, check=False)
        self.assertEqual(done.returncode, 0, f"tofu {arguments[0]}:\n{done.stdout[-6000:]}{done.stderr[-6000:]}")
        return done.stdout

    def chat(self, node, api):
        with Socket(node.port(), "/prod", host=f"{api}.execute-api.localhost") as connection:
            self.assertEqual(connection.response.status, 101, connection.response.body)
            connection.send("{}")
            return connection.read_frame()[1].decode()

    def assert_served(self, outputs, greeting):
        key = [("x-api-key", outputs["key"])]
        for node in self.nodes:
            responses = {
                "REST mock": deployers.text(node, outputs["rest"], "/prod/mock", fields=key),
                "REST function": deployers.text(node, outputs["rest"], "/prod/function"),
                "REST JWT": deployers.text(node, outputs["jwt"], fields=bearer(self.issuer.token(sub=greeting))),
                "REST domain": deployers.text(node, None, "/v1/mock", fields=key, host="shop.test"),
                "HTTP function": deployers.text(node, outputs["http"], "/function"),
                "HTTP proxy": deployers.text(node, outputs["http"], "/open"),
                "HTTP domain": deployers.text(node, None, "/open", host="http.test"),
                "WebSocket": self.chat(node, outputs["websocket"])}
            self.assertEqual(responses, dict.fromkeys(responses, greeting))
            self.assertEqual(deployers.text(node, outputs["rest"], "/prod/mock"), 401)
            self.assertEqual(deployers.text(node, outputs["http"], "/protected"), 401)
            self.assertEqual(deployers.text(node, outputs["jwt"], fields=bearer(self.issuer.token(aud="other"))), 401)

    def test_apply_plan_update_and_destroy_through_different_nodes(self):
        self.tofu("init", f"-plugin-dir={TOFU / 'plugins'}")
        self.tofu("apply", "-auto-approve")
        outputs = {name: output["value"] for name, output in json.loads(self.tofu("output", "-json")).items()}
        self.assert_served(outputs, "hello")
        self.assertIn("No changes.", self.tofu("plan", "-detailed-exitcode", node=1))
        self.tofu("apply", "-auto-approve", node=1, greeting="again")
        self.assert_served(outputs, "again")
        self.tofu("destroy", "-auto-approve", node=2, greeting="again")
        for node in self.nodes:
            left = [deployers.client(node).get_rest_apis()["items"], deployers.client(node, "apigatewayv2").get_apis()["Items"],
                    deployers.client(node, "lambda").list_functions()["Functions"]]
            self.assertEqual(left, [[], [], []])
            self.assertEqual(deployers.text(node, outputs["http"], "/open"), 404)
