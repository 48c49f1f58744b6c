"""docs/guides/login.md with oidc-provider-mock and Chromium, on one node as printed and on two."""
import contextlib
import json
import os
import pathlib
import re
import subprocess
import unittest

import yaml

from support.browser import Browser
from support.cache_cluster import KEY, agree
from support.guides import commands
from support.harness import ROOT, Gateway, Process, binary, free_port, loopback, wait_until
from support.serverless import Project, get


class LoginGuide(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.ports = {port: free_port() for port in ("8080", "9400", "9901")}

        def local(text):
            return re.sub("|".join(cls.ports), lambda match: str(cls.ports[match[0]]), text)
        cls.config = local(re.search(r"```yaml\n(.*?)```", (ROOT / "docs/guides/login.md").read_text(), re.S)[1])
        cls.folder = cls.enterClassContext(Project({"tidegate.yaml": cls.config}))
        cls.path = {"PATH": f"{pathlib.Path(binary()).parent}:{ROOT}/var/test/venv/bin:{os.environ['PATH']}", "no_proxy": "*"}
        provider, cls.serve, cls.curl, cls.explain = (local(line) for lines in commands("login").values() for line in lines)
        cls.start(provider, "9400")
        cls.browser = cls.enterClassContext(Browser())
        # The provider's pages link to a style sheet on the internet.
        cls.browser.call("Network.enable")
        cls.browser.call("Network.setBlockedURLs", urls=["https://*"])

    @classmethod
    def start(cls, line, port):
        process = Process(["bash", "-c", line], cls.folder, cls.path)
        cls.addClassCleanup(process.kill)

        def listens():
            process.require_alive()
            with contextlib.suppress(OSError):
                return get(cls.ports[port], "/")
        wait_until(listens, f"`{line}` listens", 60)

    def click(self, label):
        self.browser.sees(label)
        self.browser.value(f"[...document.querySelectorAll('button, a')].find(each => each.innerText == {json.dumps(label)}).click()")

    def test_the_example(self):
        self.start(self.serve, "8080")
        site = f"http://127.0.0.1:{self.ports['8080']}"
        for line, words in ((self.curl, "HTTP/1.1 401"), (self.explain, f"redirect URI {site}/oauth2/callback")):
            self.assertIn(words, subprocess.run(
                ["bash", "-c", line], cwd=self.folder, env={**os.environ, **self.path}, capture_output=True, text=True, check=True).stdout)
        self.browser.open(f"{site}/page?a=1")
        self.click("ada")
        self.browser.sees("Welcome")
        self.assertEqual(self.browser.value("[location.href, document.cookie]"), [f"{site}/page?a=1", ""])
        self.browser.open(f"{site}/oauth2/userinfo")
        self.browser.sees('"staff"')
        self.browser.open(f"{site}/oauth2/logout")
        self.click("End session")
        self.browser.sees("Goodbye")
        self.browser.open(site)
        self.browser.sees("Authorize")
        self.browser.value("document.querySelector('input[name=sub]').value = 'stranger'")
        self.click("Authorize")
        self.browser.sees("Access denied")
        self.click("Log out")
        self.browser.sees("End session")

    def test_two_nodes(self):
        nodes, addresses = [], [loopback(free_port()) for _ in "ab"]
        for name, address in zip("ab", addresses):
            config = {**yaml.safe_load(self.config), "node": {"name": name, "data": "var"}, "admin": {"listen": loopback(free_port())},
                      "listeners": [{"address": loopback(free_port())}],
                      "cluster": {"listen": address, "seeds": addresses[:1], "keys": [KEY]}}
            config["authorizers"]["staff"].update(session={"refresh": "2s"}, userinfo=True)
            nodes.append(self.enterContext(Gateway(config)))
        agree(nodes, "ab")
        # Cookies do not depend on the port, so the browser sends them to both nodes.
        first, second = (f"http://127.0.0.1:{node.port()}" for node in nodes)
        self.browser.open(first)
        self.click("ada")
        self.browser.sees("Welcome")

        def total(name):
            return sum(node.metrics()[f"tidegate_{name}_total", ()] for node in nodes)

        def browse():
            for site in (second, first):
                self.browser.open(site)
                self.browser.sees("Welcome")
            return total("session_refreshes") >= 2
        wait_until(browse, "the session was refreshed twice", 60)
        self.assertEqual((total("logins"), total("session_refresh_failures")), (1, 0))
        self.browser.open(f"{second}/oauth2/logout")
        self.click("End session")
        self.browser.sees("Goodbye")
        self.browser.open(first)
        self.browser.sees("Authorize")
