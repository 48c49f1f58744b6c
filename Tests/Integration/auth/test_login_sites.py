"""Login in Chromium over HTTPS across hosts and sites, and in a cluster with a paused node."""
import json

from support.browser import Browser
from support.busy_turns import one_turn
from support.cache_cluster import KEY
from support.captures import post
from support.certificates import Authority
from support.harness import Gateway, alone, free_port, loopback, wait_until
from support.wire import head
from test_login import LoginTestCase


class Sites(LoginTestCase):
    def test_chromium_over_https(self):
        port = free_port()
        wiki, blog, app, stranger = (f"https://{name}.localhost:{port}" for name in ("wiki.corp", "blog.corp", "app", "stranger"))
        config = self.settings({"shared": {"session": {"domain": "corp.localhost"}},
                                "embedded": {"session": {"same_site": "none"}, "trusted_origins": [app]}})
        certificate, key = self.enterContext(Authority()).issue("a", "DNS:*.corp.localhost")
        tls = {"certificates": [{"certificate": str(certificate), "key": str(key)}]}
        config["listeners"].append({"address": loopback(port), "tls": tls})
        config["apis"][0]["cors"] = {"allow_origins": [app, stranger, blog], "allow_methods": ["GET", "PUT"], "allow_credentials": True}
        self.upstream.on(None, lambda x: x.respond(200, [("Content-Type", "text/html")], b"Welcome"))
        self.provider.document["end_session_endpoint"], self.provider.changes["filler"] = None, "x" * 9000
        self.enterContext(Gateway(config, self.clock.environment))
        # This profile allows third-party cookies.
        browser = self.enterContext(Browser(preferences={"profile": {"cookie_controls_mode": 0, "block_third_party_cookies": False}}))
        browser.call("Security.setIgnoreCertificateErrors", ignore=True)

        def fetch(page, url, method="GET"):
            browser.open(f"{page}/open")
            script = f"fetch({json.dumps(url)}, {{method: '{method}', credentials: 'include'}}).then(r => r.status, String)"
            return browser.call("Runtime.evaluate", expression=script, awaitPromise=True)["result"]["value"]

        for path in ("/page?a=1#part", "/shared", "/embedded"):
            browser.open(wiki + path)
            browser.sees("Welcome")
            self.assertEqual(browser.value("[location.href, document.cookie]"), [wiki + path, ""])
        self.clock.advance(600)
        cases = {(wiki, wiki, "PUT"): 200, (blog, blog): 401, (blog, f"{blog}/shared"): 200, (blog, f"{wiki}/shared", "PUT"): 403,
                 (app, wiki): 401, (app, f"{wiki}/embedded", "PUT"): 200, (stranger, f"{wiki}/embedded", "PUT"): 403}
        self.assertEqual({case: fetch(*case) for case in cases}, cases)
        browser.value(f"location = '{wiki}/oauth2/logout'")
        browser.sees("Do you want to log out?")
        browser.value("document.querySelector('button').click()")
        browser.sees("Logged out")
        self.assertEqual(browser.call("Storage.getCookies")["cookies"], [])
        browser.open(f"{app}/shared")
        browser.sees("not set up")


class PausedNode(LoginTestCase):
    @alone
    def test_a_node_that_resumes_does_not_reuse_refresh_tokens(self):
        addresses = [loopback(free_port()) for _ in "abc"]
        self.gateway, _, paused = nodes = [
            self.enterContext(Gateway(self.settings(node={"name": name}, cluster={"listen": own, "seeds": addresses[:1], "keys": [KEY]}),
                                      self.clock.environment)) for name, own in zip("abc", addresses)]

        def connected():
            return all(post(node, "/authorizers/flush")[1]["applied"] == list("abc") for node in nodes)
        wait_until(connected, "the nodes reach each other", 60)
        users, pid = [self.user() for _ in range(16)], paused.serving_pid
        self.clock.advance(600)
        self.assertEqual({user.get("/").status for user in users}, {200})
        # SIGSTOP takes a moment to reach every thread. This waits for it, so that the node stops before the refreshes and not during one.
        with one_turn(pid):
            self.clock.advance(600)
            wires = [(user, self.enterContext(node.wire(timeout=60))) for user in users for node in nodes[:2]]
            for user, wire in wires:
                wire.send(head("GET", "/", user.header))
            for user, wire in wires:
                response = wire.read()
                self.assertEqual(response.status, 200)
                user.cookies.update([response.get("set-cookie").split(";")[0].split("=")])
        wait_until(connected, "the node is back", 60)
        self.clock.advance(600)
        self.assertEqual({user.copy(paused).get("/").status for user in users}, {200})
        self.assertEqual((len(self.provider.refreshes), len(set(self.provider.refreshes))), (48, 48))
