"""Runs a page's commands as they are printed, in a network namespace that has only loopback. The page's ports are free there."""
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

import yaml

from support import deployers, manual
from support.harness import Process, binary, wait_until
from support.machines import Machine, Node
from support.serverless import WITH_FRAMEWORKS

DEADLINE = 180
ENDPOINT = "http://127.0.0.1:9901"
DEFAULTS = {"node": {"workers": 1, "data": "var"}, "listeners": [{"address": "127.0.0.1:8080"}], "admin": {"listen": "127.0.0.1:9901"}}
DEPLOYER = {"token": deployers.TOKEN, "access_keys": {deployers.KEY: deployers.SECRET}, "deployers": [deployers.KEY],
            "permissions": {deployers.KEY: {"functions": ["hello", "resize"]}}}


class Reader(unittest.TestCase):
    def open(self, page, commands):
        self.page = page
        self.remaining = commands
        self.machine = Machine(self)
        self.enterContext(self.machine.network())
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {
            **manual.secrets(manual.USER_PAGES[page].read_text()), "no_proxy": "*",
            "PATH": f"{pathlib.Path(binary()).parent}:{deployers.TOOLS}/bin:{os.environ['PATH']}",
            "AWS_ENDPOINT_URL": ENDPOINT, "AWS_DEFAULT_REGION": "us-east-1",
            "AWS_ACCESS_KEY_ID": deployers.KEY, "AWS_SECRET_ACCESS_KEY": deployers.SECRET}

    def example(self, heading, index=0):
        return [block.text for block in manual.blocks(self.page, "yaml") if block.heading == heading][index]

    def launch(self, example="{}", **sections):
        """Starts a node with the example and these additions, and enters its folder."""
        node = Node(self, manual.merged(manual.merged(DEFAULTS, yaml.safe_load(example)), sections))
        node.environment = self.environment | WITH_FRAMEWORKS
        self.folder = node.folder
        node.launch()
        return node

    def serve(self, example="{}", **sections):
        node = self.launch(example, **sections)
        wait_until(node.is_ready, "the node is ready", DEADLINE)
        return node

    def shell(self, script):
        done = subprocess.run(["bash", "-ec", script], cwd=self.folder, env={**os.environ, **self.environment}, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=DEADLINE)
        return done.returncode, done.stdout

    def step(self, expected="", retry=False, **placeholders):
        """Runs the next command. Its output must have the lines that the page shows, and match `expected`. With `retry`, waits for that."""
        command, shown = self.remaining.pop(0)
        for name, value in placeholders.items():
            command = re.sub(rf"\b{name}\b", value, command)
        # An error status fails the command, unless the page shows the response.
        script = f'curl() {{ command curl -sS {"" if shown else "--fail-with-body"} "$@"; }}\n{command}'
        results = []

        def succeeds():
            code, output = self.shell(script)
            results.append(f"$ {command}\n{output}\nexit code {code}; expected:\n{shown}{expected}")
            return code == 0 and has_lines(output, shown) and re.search(expected, output)
        try:
            wait_until(succeeds, command, DEADLINE if retry else 0)
        except AssertionError:
            raise AssertionError(results[-1]) from None
        if entered := re.search(r"\bcd (\S+)$", command):
            self.folder /= entered[1]

    def dev(self, command=None):
        """Starts `tidegate dev`, which by default is the next command, and leaves it running."""
        command, shown = (command, "") if command else self.remaining.pop(0)
        environment = {name: value for name, value in self.environment.items() if not name.startswith("AWS_")}
        logs = self.enterContext(tempfile.TemporaryDirectory())
        process = Process(["bash", "-c", f"cd {self.folder} && exec {command}"], logs, environment)
        self.addCleanup(process.kill)
        self.addCleanup(stop, process)
        wait_until(lambda: process.require_alive() or re.search(r"Ready\..*\n", process.output), f"`{command}` is ready", DEADLINE)
        self.assertTrue(has_lines(process.output, shown), process.output)
        return process


def stop(process):
    process.child.terminate()
    process.wait(DEADLINE)


def has_lines(output, shown):
    """Each shown line is a line of the output. An ellipsis stands for any text."""
    return all(re.search("(?m)^" + re.escape(line).replace("…", ".*") + "$", output) for line in shown.splitlines() if line)
