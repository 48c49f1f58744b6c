"""`tidegate dev` and a node while the package index is down or stalled. The system's Python lacks awslambdaric and boto3."""
import os
import signal
import socket
import unittest

from support.harness import Process, binary, full_only, loopback, wait_until
from support.registries import PYTHON, runtime_client_wheel, wheel
from support.serverless import WITH_FRAMEWORKS, Dev, Project, command, function, node_settings, node_with, template

CODE = "import greeting\ndef handler(*_): return 'hi'"
JOB = {"runtime": PYTHON, "handler": "index.handler", "inline": CODE, "schedules": {"rare": {"expression": "cron(0 0 1 1 ? 2199)"}}}
APIS = [{"name": "site", "routes": {"GET /": {"function": "job"}}}]


class IndexOutage(unittest.TestCase):
    def setUp(self):
        self.wheels = self.enterContext(Project({}))
        self.environment = {"PATH": "/usr/bin", "PIP_CONFIG_FILE": os.devnull, "PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(self.wheels),
                            "XDG_CACHE_HOME": str(self.enterContext(Project({})))}

    @full_only
    def test_dev_recovers_without_an_edit_and_names_a_missing_boto3(self):
        def start(files):
            folder = self.enterContext(Project({"template.yaml": template(Hello=function(Runtime=PYTHON)), **files}))
            return Dev(folder, environment=self.environment)

        with start({"src/index.py": CODE, "src/requirements.txt": "greeting"}) as listed, start({"src/index.py": "import boto3"}) as dev:
            self.assertEqual([each.get("/hello").status for each in (listed, dev)], [501, 501])
            wheel(self.wheels, "greeting", "1.0")
            runtime_client_wheel(self.wheels)
            for each in (listed, dev):
                each.wait_for("aws_proxy Hello")
            wait_until(lambda: listed.get("/hello").status == 200, "the function has its requirements", 120)
            self.assertEqual(dev.get("/hello").status, 500)
            dev.wait_for("No module named 'boto3'; Lambda provides it, but pip could not install it")

    @full_only
    def test_dev_recovers_if_only_the_requirements_of_the_project_are_missing(self):
        files = {"template.yaml": template(Hello=function(Runtime=PYTHON)), "src/index.py": CODE, "src/requirements.txt": "greeting"}
        with Project(files) as folder, Dev(folder, environment=self.environment | WITH_FRAMEWORKS) as dev:
            self.assertEqual(dev.get("/hello").status, 500)
            wheel(self.wheels, "greeting", "1.0")
            wait_until(lambda: dev.get("/hello").status == 200, "the function has its requirements", 120)

    def test_status_warns_about_a_missing_boto3_and_exits_with_0(self):
        runtime_client_wheel(self.wheels)
        with node_with(node_settings(functions={"job": JOB}), {}, self.environment) as node:
            wait_until(lambda: "could not install boto3" in node.process.output, "the installation fails", 120)
            status = command("status", folder=node.folder)
            self.assertEqual(status.returncode, 0)
            self.assertIn("warning: functions lack boto3", status.stdout + status.stderr)

    def test_a_stop_kills_a_stalled_installer_and_deletes_its_files(self):
        # With a route, the start waits for pip. Without one, pip runs in the background.
        for apis in (APIS, []):
            with self.subTest(apis), socket.create_server(("127.0.0.1", 0)) as index:
                index.settimeout(120)
                folder = self.enterContext(Project({"tidegate.yaml": node_settings(functions={"job": JOB}, apis=apis)}))
                stalled = {"PIP_NO_INDEX": "0", "PIP_INDEX_URL": f"http://{loopback(index.getsockname()[1])}", "PIP_TIMEOUT": "600",
                           "PIP_EXTRA_INDEX_URL": "", "no_proxy": "*"}
                node = Process([binary(), "run"], folder, self.environment | stalled)
                self.addCleanup(node.kill)
                with index.accept()[0] as pip:
                    node.send(signal.SIGUSR1)
                    node.send(signal.SIGTERM)
                    self.assertEqual(node.wait(60), 0, node.output)
                    pip.settimeout(60)
                    while pip.recv(4096):
                        pass
                self.assertEqual([each.name for each in folder.glob("var/functions/host/*") if each.name.startswith(("inst", "aws"))], [])
