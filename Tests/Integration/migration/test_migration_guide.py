"""Follows docs/guides/migrate-from-aws.md from `init --cluster` to a completed switch.

A node stands in for AWS. All nodes share a network with only loopback, whose own /etc/hosts has the guide's names."""
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import yaml

from support import deployers, manual
from support.certificates import Authority
from support.deployer_case import Key, mock
from support.harness import Process, binary, full_only, wait_until
from support.machines import Machine, Node
from support.serverless import write

AWS = "10.0.0.2"
NODES = ["10.0.0.11", "10.0.0.12", "10.0.0.13"]
SUFFIX = "execute-api.us-east-1.amazonaws.com"


class MigrationGuide(unittest.TestCase):
    def setUp(self) -> None:
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="migration-")))
        self.machine = Machine(self)
        self.machine.run("; ".join(f"ip address add {address}/32 dev lo" for address in (AWS, *NODES)))
        self.enterContext(self.machine.network())
        authority = self.enterContext(Authority())
        certificate, key = authority.issue("api", "DNS:api.example.com", f"DNS:*.{SUFFIX}")
        self.tls = {"certificates": [{"certificate": str(certificate), "key": str(key)}]}
        config = deployers.settings(listeners=[{"address": f"{AWS}:443", "tls": self.tls}],
                                    execute_api={"suffix": SUFFIX, "account": "111122223333"})
        self.aws = Node(self, config, self.machine).start()
        self.environment = deployers.tool_environment(self.aws) | {
            "SSL_CERT_FILE": str(authority.certificate), "CURL_CA_BUNDLE": str(authority.certificate), "API_KEY": self.deploy_at_aws()}
        self.environment["PATH"] = f"{pathlib.Path(binary()).parent}:{self.environment['PATH']}"
        self.point_domain_at(AWS)
        write(self.home, {"resolv.conf": "nameserver 127.0.0.1\n"})
        self.machine.run("; ".join(f"mount --bind {self.home}/{name} /etc/{name}" for name in ("hosts", "resolv.conf")))
        self.remaining = [command for block in manual.blocks("guides/migrate-from-aws") for command, _ in block.commands()]

    def deploy_at_aws(self) -> str:
        """Returns the API key."""
        account = Key(self.aws)
        self.api = account.deploy("shop", {"/pets/{id}": mock('{"pet": "$input.params(\'id\')", "request": "$context.requestId"}', "key")})
        account.rest.create_domain_name(domainName="api.example.com", endpointConfiguration={"types": ["REGIONAL"]})
        account.map("api.example.com", self.api)
        plan = account.rest.create_usage_plan(name="gold", apiStages=[{"apiId": self.api, "stage": "prod"}])
        key = account.rest.create_api_key(name="customer", enabled=True)
        account.rest.create_usage_plan_key(usagePlanId=plan["id"], keyId=key["id"], keyType="API_KEY")
        return key["value"]

    def point_domain_at(self, address: str) -> None:
        write(self.home, {"hosts": f"{address} api.example.com\n{AWS} {self.api}.{SUFFIX}\n"})

    def folder(self, node: str | None) -> pathlib.Path:
        return self.home / "cluster/nodes" / node if node else self.home

    def shell(self, command: str, node: str | None = None) -> str:
        done = subprocess.run([*self.machine.prefix, "env", "-C", self.folder(node), "sh", "-ec", command], env=self.environment,
                              capture_output=True, text=True, timeout=180, check=False)
        self.assertEqual(done.returncode, 0, f"{command}\n{done.stdout}{done.stderr}")
        return done.stdout

    def step(self, *nodes: str) -> str:
        command = self.remaining.pop(0)
        return "".join(self.shell(command, node) for node in nodes or [None])

    def start(self, node: str) -> None:
        """test_cluster_setup.py covers the installation and the automatic certificates."""
        path = self.folder(node) / "tidegate.yaml"
        config = yaml.safe_load(path.read_text())
        config["node"] |= {"data": "var", "workers": 1}
        config["listeners"][0]["tls"] = self.tls
        path.write_text(yaml.safe_dump(config))
        process = Process([*self.machine.prefix, binary(), "run", "-c", path], self.home, self.environment)
        self.addCleanup(process.kill)

    def expect_sides(self, *sides: str) -> None:
        def observed() -> set:
            output = self.shell("""curl -sS --noproxy '*' -H "x-api-key: $API_KEY" -o /dev/null 'https://api.example.com/pets/[1-60]' """
                                "-w '%{http_code} %header{tidegate-fallback}\\n'")
            self.assertEqual({line[:3] for line in output.splitlines()}, {"200"})
            return {"AWS" if line.endswith("true") else "cluster" for line in output.splitlines()}
        wait_until(lambda: observed() == set(sides), f"the responses come from {sides}", 60)

    @full_only
    def test_from_an_account_to_a_completed_switch(self) -> None:
        self.step()
        for node in NODES:
            self.start(node)
        for node in NODES:
            wait_until(lambda node=node: self.shell("tidegate healthcheck && tidegate members || true", node).count("alive") >= 3,
                       "the nodes see each other", 120)
        self.assertIn("Pulled 1 of 1", self.step(*NODES))
        self.step(*NODES)
        self.assertRegex(self.step(NODES[0]), r"GET /pets/\{id\} +1 +0 +200")
        self.assertIn("0 of 1 requests differ", (self.folder(NODES[0]) / "report.html").read_text())
        self.step(*NODES)
        self.step(*NODES)
        self.point_domain_at(NODES[2])
        self.expect_sides("AWS")
        rollback = self.remaining[0].replace("90", "100")
        self.step(NODES[0])
        self.expect_sides("AWS", "cluster")
        self.shell(rollback, NODES[1])
        self.expect_sides("AWS")
        self.step(*NODES)
        self.aws.stop()
        self.expect_sides("cluster")
        shutil.copy(self.folder(NODES[0]) / "apis/shop/prod.json", self.home / "api.json")
        self.assertIn("1 API, 1 route", self.step())
        self.assertIn("good", self.shell("tidegate validate"))
        self.assertEqual(self.remaining, [])
