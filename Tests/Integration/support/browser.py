"""A real browser without a window, driven by the Chrome DevTools protocol."""
import base64
import json
import pathlib
import shutil
import tempfile
import urllib.request

import websocket

from support.harness import Process, free_port, wait_until

# Services and pages of Chromium's own. They take half of the CPU of a start, and some of them call its makers' servers.
WITHOUT_EXTRAS = [
    "--disable-background-networking", "--disable-component-update", "--disable-extensions", "--disable-sync", "--disable-default-apps",
    "--disable-component-extensions-with-background-pages", "--disable-software-rasterizer",
    "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,InitialWebUI,WebUIReloadButton,SpareRendererForSitePerProcess,"
    "PreloadTopChromeWebUI"]


class Browser:
    """Chromium with one page; ready inside a `with` block."""

    def __init__(self, width=1200, height=1500, preferences=None):
        self.preferences = preferences
        self.size = (width, height)
        self.number = 0
        self.said = []

    def __enter__(self):
        program = shutil.which("chromium")
        if not program:
            raise RuntimeError("chromium is not installed; run `make setup`")
        self.folder = tempfile.TemporaryDirectory(prefix="browser-", ignore_cleanup_errors=True)
        if self.preferences:
            profile = pathlib.Path(self.folder.name, "Default")
            profile.mkdir()
            (profile / "Preferences").write_text(json.dumps(self.preferences))
        port = free_port()
        self.process = Process(
            [program, "--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--hide-scrollbars", "--no-first-run",
             f"--window-size={self.size[0]},{self.size[1]}", f"--remote-debugging-port={port}", f"--user-data-dir={self.folder.name}",
             *WITHOUT_EXTRAS, "about:blank"], self.folder.name)

        def page():
            self.process.require_alive()
            try:
                with urllib.request.urlopen(f"http://127.0.0.1:{port}/json/list", timeout=5) as answer:
                    return next((target for target in json.load(answer) if target["type"] == "page"), None)
            except OSError:
                return None

        self.socket = websocket.create_connection(
            wait_until(page, "the browser has a page", 90)["webSocketDebuggerUrl"], timeout=60, suppress_origin=True)
        for domain in ("Page", "Runtime", "Log"):
            self.call(f"{domain}.enable")
        return self

    def __exit__(self, *_):
        self.socket.close()
        self.process.kill()
        self.folder.cleanup()

    def call(self, method, **parameters):
        self.number += 1
        self.socket.send(json.dumps({"id": self.number, "method": method, "params": parameters}))
        while True:
            message = json.loads(self.socket.recv())
            if message.get("id") == self.number:
                if "error" in message:
                    raise AssertionError(f"{method}: {message['error']}")
                return message["result"]
            if message.get("method") in ("Runtime.exceptionThrown", "Log.entryAdded"):
                self.said.append(message["params"])

    def open(self, url):
        self.call("Page.navigate", url=url)
        wait_until(lambda: self.value("document.readyState") == "complete", f"{url} is there")

    def sees(self, words):
        """Waits for a completely loaded page with these words."""
        text = "document.readyState == 'complete' && document.body?.innerText"
        wait_until(lambda: words in (self.value(text) or ""), f"the page says {words}", 60)

    def value(self, expression):
        """The value of a JavaScript expression, or None if a navigation interrupted it."""
        try:
            result = self.call("Runtime.evaluate", expression=expression, returnByValue=True)
        except AssertionError as error:
            if "target navigated" in str(error) or "context was destroyed" in str(error):
                return None
            raise
        if "exceptionDetails" in result:
            raise AssertionError(f"{expression}: {result['exceptionDetails']}")
        return result["result"].get("value")

    def screenshot(self, path):
        path.write_bytes(base64.b64decode(self.call("Page.captureScreenshot", format="png")["data"]))
