"""examples/portal, started as docs/guides/portal.md says, in Chromium. PORTAL_SCREENSHOTS names a folder for pictures of its pages."""
import contextlib
import json
import os
import pathlib
import re
import shutil
import socket
import unittest

from support.browser import Browser
from support.guides import commands
from support.harness import ROOT, Process, binary, free_port, full_only, wait_until
from support.mcp_client import sdk
from support.serverless import Project, get

DEADLINE = 90
# Clicks "Execute" at the moment it appears.
EXECUTE_AT_ONCE = """new MutationObserver((_, observer) => {
  const button = document.querySelector('button.execute');
  if (button) observer.disconnect();
  button?.click();
}).observe(document, {childList: true, subtree: true})"""


def free_stem() -> str:
    """The first digits of three free ports that end in 1, 2 and 3."""
    return str((free_port(adjacent=13) + 9) // 10)


class Example(unittest.TestCase):
    def setUp(self):
        self.ports = {"9400": str(free_port()), **{stem: free_stem() for stem in ("808", "990", "790")}}
        folder = pathlib.Path(self.enterContext(Project({})))
        shutil.copytree(ROOT / "examples/portal", folder, dirs_exist_ok=True, ignore=shutil.ignore_patterns("var"))
        configuration, document = folder / "tidegate.yaml", folder / "openapi.yaml"
        configuration.write_text(self.local(configuration.read_text()).replace("type: oidc", "type: oidc, timeout: 1m"))
        document.write_text(document.read_text().replace("All stations.", r"All \`<b>stations</b>`."))
        environment = {"PATH": f"{pathlib.Path(binary()).parent}:{ROOT}/var/test/venv/bin:{os.environ['PATH']}", "no_proxy": "*"}
        self.processes = []
        for line in commands("portal")["Try it"]:
            self.processes.append(Process(["bash", "-c", self.local(line)], folder, environment))
            self.addCleanup(self.processes[-1].kill)
        self.browser = self.enterContext(Browser(1200, 1000))
        # The provider's pages link to a style sheet on the internet.
        self.browser.call("Network.enable")
        self.browser.call("Network.setBlockedURLs", urls=["https://*"])
        wait_until(self.is_running, "the provider and the cluster run", DEADLINE)

    def local(self, text: str) -> str:
        return re.sub("|".join(self.ports), lambda match: self.ports[match[0]], text)

    def get(self, port: str, target: str, fields=(), host: str = "localhost"):
        port = self.local(port)
        return get(int(port), target, fields, host=f"{host}:{port}")

    def is_running(self) -> bool:
        for process in self.processes:
            process.require_alive()
        with contextlib.suppress(OSError):
            self.get("9400", "/")
            return all(self.get(f"990{n}", "/readyz").status == 200 and [member["state"] for member in json.loads(
                self.get(f"990{n}", "/members").body)["members"]] == ["alive"] * 3 for n in "123")
        return False

    def is_down(self, port: str) -> bool:
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", int(self.local(port))), DEADLINE):
            return False
        return True

    def expect(self, key: str, status: int, nodes: str) -> None:
        for n in nodes:
            wait_until(lambda n=n: self.get(f"808{n}", "/v1/stations", [("x-api-key", key)], "api.localhost").status == status,
                       f"node {n} responds with {status}", DEADLINE)

    def click(self, label: str) -> None:
        self.browser.sees(label)
        self.browser.value(f"[...document.querySelectorAll('button, a')].find(each => each.innerText == {json.dumps(label)}).click()")

    def press(self, key: str, code: int, text: str = "") -> None:
        for kind in ("keyDown", "keyUp"):
            self.browser.call("Input.dispatchKeyEvent", type=kind, key=key, windowsVirtualKeyCode=code, text=text * (kind == "keyDown"))

    def enter(self, label: str, then: str) -> None:
        """Tabs to a control, presses Enter and waits for some words."""
        for _ in range(80):
            self.press("Tab", 9)
            if self.browser.value("document.activeElement.innerText").startswith(label):
                break
        else:
            self.fail(f"Tab does not reach {label}")
        self.assertEqual(self.browser.value("getComputedStyle(document.activeElement).outlineStyle"), "solid")
        self.press("Enter", 13, "\r")
        self.browser.sees(then)

    def inspect(self, name: str) -> None:
        """The page fits both widths and has loaded nothing from another site."""
        for width in (375, 1200):
            self.browser.call("Emulation.setDeviceMetricsOverride", width=width, height=1500, deviceScaleFactor=1, mobile=False)
            wait_until(lambda width=width: self.browser.value("document.documentElement.scrollWidth") == width, f"{name} fits", DEADLINE)
            if folder := os.environ.get("PORTAL_SCREENSHOTS"):
                self.browser.screenshot(pathlib.Path(folder, f"{name}-{width}.png"))
        self.assertTrue(self.browser.value("performance.getEntriesByType('resource').every(each => each.name.startsWith(origin))"))

    def new_key(self) -> str:
        self.browser.sees("Your new key")
        return self.browser.value("document.getElementById('new-key').textContent")

    @full_only
    def test_a_key_from_the_browser_calls_a_tool_after_its_node_is_killed(self):
        browser = self.browser
        browser.open(self.local("http://api.localhost:8081/portal"))
        browser.sees("Build with the tides")
        self.inspect("catalogue")
        script = browser.call("Page.addScriptToEvaluateOnNewDocument", source=EXECUTE_AT_ONCE)
        for label in ("Sign in", "ada", "Create key"):
            self.click(label)
        key = self.new_key()
        browser.sees('"Dover"')
        browser.call("Page.removeScriptToEvaluateOnNewDocument", **script)
        self.expect(key, 200, "123")
        browser.sees("All `<b>stations</b>`.")
        self.inspect("reference")
        self.assertEqual(browser.value("[localStorage.length, sessionStorage.length, document.getElementById('mcp').textContent]"),
                         [0, 0, self.local("http://api.localhost:8081/v1/mcp")])

        self.processes[1].kill()
        wait_until(lambda: self.is_down("8081"), "the first node is gone", DEADLINE)
        # Only browsers resolve every name below localhost.
        headers = {"x-api-key": key, "Host": self.local("api.localhost:8082")}
        result = sdk(self.local("http://127.0.0.1:8082/v1/mcp"), [("getTide", {"id": "dover"})], headers=headers)["results"][0]
        self.assertEqual((result["isError"], json.loads(result["content"][0]["text"])), (False, {"time": "14:05", "metres": 6.4}))

        browser.open(self.local("http://api.localhost:8083/portal/keys"))
        browser.sees("of 100 requests used")
        self.use_the_keyboard(key)
        self.assertNotRegex(str(browser.said), "exceptionDetails|Content Security Policy")

    def use_the_keyboard(self, old_key: str) -> None:
        self.enter("Request key", then="Waiting for approval")
        key = self.new_key()
        self.inspect("keys")
        self.enter("Approvals", then="1 key is waiting")
        self.inspect("approvals")
        self.enter("Approve", then="0 keys are waiting")
        self.expect(key, 200, "23")
        self.enter("Keys", then="Your keys")
        self.browser.value("window.confirm = () => true")
        self.enter("Rotate", then="Your new key")
        self.expect(old_key, 403, "23")
        self.enter("Get started", then="Errors")
        self.inspect("page")
        self.enter("APIs", then="Build with the tides")
        self.enter("Tides", then="List the stations")
        self.enter("GET", then="Execute")
        self.enter("Execute", then="Forbidden")
        self.browser.value("viewer.dataset.greedy = JSON.stringify(['/{a}/{b+}'])")
        self.assertEqual(self.browser.value("restoreSlashes({url: 'http://a.test/v1/a%2Fb/c%2Fd?e=%2F'}, 'http://a.test/v1').url"),
                         "http://a.test/v1/a%2Fb/c/d?e=%2F")
        self.enter("Sign out", then="End session")
