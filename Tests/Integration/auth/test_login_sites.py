"""Login in Chromium over HTTPS across hosts and sites, behind nginx, and in a cluster with a paused node."""
import json
import secrets
import types
import uuid

from support.browser import Browser
from support.busy_turns import one_turn
from support.cache_cluster import KEY
from support.captures import post
from support.certificates import Authority
from support.harness import Gateway, Nginx, alone, free_port, loopback, wait_until
from support.logins import PAGE, User, query
from support.stalls import during_pause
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


class BehindNginx(LoginTestCase):
    """nginx has its default of 4 KiB for a response's head, and the tokens are as large as those of Entra ID."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.provider.refresh_bytes, compact = 1100, {"session": {"compact": True}}
        config = cls.settings({"small": {**compact, "claims": {"groups": ["staff"]}}, "any": compact})
        config["authorizers"]["site"] = cls.provider.authorizer(public_url="http://site.test/Wiki/", after_logout="/bye")
        config["apis"].append({"name": "site", "hosts": ["site.test"], "authorizer": "site", "routes": {"$default": {"upstream": "main"}}})
        cls.gateway = cls.enterClassContext(Gateway(config, cls.clock.environment))
        url = f"http://{loopback(cls.gateway.port())}"
        cls.nginx = cls.enterClassContext(Nginx(
            "proxy_buffer_size 4k; proxy_http_version 1.1; proxy_set_header Host $http_host; proxy_set_header X-Forwarded-For $remote_addr;"
            f"proxy_redirect off; location / {{ proxy_pass {url}; }} location /Wiki/ {{ proxy_pass {url}/; }}"))

    def proxied(self, **options):
        return User(self.provider, types.SimpleNamespace(port=lambda: self.nginx.port), **options)

    @staticmethod
    def entra(groups):
        return {"groups": [*(str(uuid.uuid4()) for _ in range(groups)), "staff"], "name": "Ada", "aio": secrets.token_urlsafe(500)}

    def test_a_compact_session_gives_up_only_what_it_must(self):
        self.assertEqual(self.proxied().log_in(**self.entra(12)).status, 502)
        for claims, groups, name, hint in (({"groups": ["staff"]}, 1, None, True), (self.entra(12), 13, "Ada", False),
                                           ({**self.entra(12), "photo": secrets.token_hex(999)}, 13, None, False),
                                           (self.entra(199), 1, None, False)):
            user = self.proxied()
            self.assertEqual(user.log_in("/small", **claims).status, 302)
            # A refresh need not return an ID token.
            for tokens in ({"id_token": None}, {}):
                self.provider.tokens = tokens
                self.clock.advance(600)
                self.assertEqual(self.forwarded(user, "/small").get("x-forwarded-groups").split(","), claims["groups"][-groups:])
            self.assertEqual(json.loads(user.get("/oauth2/userinfo").body).get("name"), name)
            self.assertEqual("id_token_hint" in user.get("/oauth2/logout").get("location"), hint)
        self.assertEqual(self.proxied().log_in("/any", **self.entra(199)).status, 401)

    def test_long_start_addresses(self):
        for user, path, size, is_whole in ((self.visitor(), "/", 7000, True), (self.proxied(), "/", 1750, True),
                                           (self.proxied(), "/small", 1750, True), (self.proxied(), "/", 4000, False)):
            target = f"{path}?{secrets.token_urlsafe(size)}"
            location = user.log_in(target, groups=["staff"]).get("location")
            if location.startswith("/oauth2/"):
                location = user.get(location, PAGE).get("location")
            self.assertEqual((location, len(user.cookies)), (target if is_whole else path, 1))
        # Abandoned logins must stay within nginx's 8 KiB for `Cookie`.
        for _ in range(20):
            user.begin(f"/small?{secrets.token_urlsafe(900)}")

    def test_a_public_url_with_a_path_that_the_proxy_removes_or_leaves(self):
        for user in (self.proxied(host="site.test"), self.visitor(host="site.test")):
            self.assertEqual(query(user.begin("/Wiki/"))["redirect_uri"], "http://site.test/Wiki/oauth2/callback")
            for target in ("/Wiki/page?a=1", "/Wiki/Wiki/page"):
                self.assertEqual(user.copy().log_in(target).get("location"), target)
            for address, expected in (("/Wiki/x", "/Wiki/x"), ("//b.test", "/Wiki/")):
                self.assertEqual(user.log_in(f"/Wiki/oauth2/login?rd={address}").get("location"), expected)
            logout = query(user.get("/Wiki/oauth2/logout").get("location"))
            self.assertEqual(logout["post_logout_redirect_uri"], "http://site.test/Wiki/bye")

    def test_chromium_with_a_service_worker_and_a_long_address(self):
        worker = b"onfetch = event => event.respondWith(fetch(event.request, {signal: AbortSignal.timeout(60000)}))"
        self.upstream.on("/worker.js", lambda x: x.respond(200, [("Content-Type", "text/javascript")], worker))
        for path in ("/first", "/any"):
            self.upstream.on(path, lambda x, path=path: x.respond(200, [("Content-Type", "text/html")], f"Page {path}".encode()))
        site, browser = f"http://localhost:{self.nginx.port}", self.enterContext(Browser())
        browser.open(f"{site}/first")
        browser.sees("Page /first")
        browser.call("Runtime.evaluate", awaitPromise=True,
                     expression="navigator.serviceWorker.register('/worker.js').then(() => navigator.serviceWorker.ready)")
        address = f"{site}/any?" + "&".join(f"filter=host:{number}" for number in range(400))
        browser.open(address)
        browser.sees("Page /any")
        self.assertEqual(browser.value("location.href"), address)
        self.assertIn("same-origin", [seen.get("sec-fetch-mode") for seen in self.upstream.seen if seen.target.startswith("/any?")])


class PausedNode(LoginTestCase):
    def start_nodes(self, names):
        addresses = [loopback(free_port()) for _ in names]
        self.nodes = [
            self.enterContext(Gateway(self.settings(node={"name": name}, cluster={"listen": own, "seeds": addresses[:1], "keys": [KEY]}),
                                      self.clock.environment)) for name, own in zip(names, addresses)]
        self.gateway = self.nodes[0]
        wait_until(self.connected, "the nodes reach each other", 60)
        return self.nodes

    def connected(self):
        return all(len(post(node, "/authorizers/flush")[1]["applied"]) == len(self.nodes) for node in self.nodes)

    def refresh_during_a_pause(self):
        """The second node owns about half of the sessions. It stalls after it has sent their refresh tokens to the provider."""
        users = [self.user() for _ in range(12)]
        wires = [self.enterContext(self.gateway.wire(timeout=60)) for _ in users]
        self.provider.refreshes.clear()
        self.provider.responds.clear()
        self.clock.advance(600)
        for user, wire in zip(users, wires):
            wire.send(head("GET", "/", user.header))
        wait_until(lambda: len(self.provider.refreshes) >= len(users), "the provider has every refresh token")
        _, has_died = during_pause(*self.nodes, self.provider.responds.set)
        return {wire.read().status for wire in wires}, has_died

    @alone
    def test_a_refresh_waits_for_a_suspected_node(self):
        self.start_nodes("ab")
        # On a busy machine, the node can be declared dead before it resumes.
        for _ in range(10):
            statuses, has_died = self.refresh_during_a_pause()
            if not has_died:
                break
        self.assertEqual((statuses, len(self.provider.refreshes)), ({200}, 12))

    @alone
    def test_a_node_that_resumes_does_not_reuse_refresh_tokens(self):
        nodes = self.start_nodes("abc")
        paused = nodes[-1]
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
        wait_until(self.connected, "the node is back", 60)
        self.clock.advance(600)
        self.assertEqual({user.copy(paused).get("/").status for user in users}, {200})
        self.assertEqual((len(self.provider.refreshes), len(set(self.provider.refreshes))), (48, 48))
