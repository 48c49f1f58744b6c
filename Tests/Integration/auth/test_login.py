"""OpenID Connect login against a scripted provider: the flow, what backends see, sessions, and two nodes."""
import json
import ssl
import unittest
import urllib.parse

from support import http2
from support.cache_cluster import KEY
from support.captures import post, recorded
from support.certificates import Authority
from support.clock import Clock
from support.deployers import AUTHORIZED, TOKEN
from support.harness import ROOT, Gateway, configuration, free_port, loopback, wait_until
from support.issuers import AUDIENCE, ECHO, Key, bearer, calling, guarded, served
from support.logins import PAGE, SECRET, Provider, User, query
from support.serverless import Project, command, node_with
from support.sockets import Socket
from support.upstream import Upstream
from support.wire import head

MAIN = {"upstream": "main"}
FORGED = [("X-Forwarded-User", "root"), ("X_Forwarded_Email", "root@a.test"), ("x.forwarded.groups", "root")]
OTHER_KEY = "c2Vzc2lvbi1rZXktb2YtdGhpcnR5LXR3by1ieXRlcyE="


class LoginTestCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.clock = cls.enterClassContext(Clock())
        cls.provider = cls.enterClassContext(Provider(cls.clock.now))
        cls.upstream = cls.enterClassContext(Upstream())

    def setUp(self):
        self.provider.changes, self.provider.refreshes, self.provider.userinfo = {}, [], {"sub": "ada", "team": "blue"}

    @classmethod
    def settings(cls, others=None, **sections):
        """The authorizer `staff` guards everything but /open, and each of the others guards /NAME."""
        others = {name: cls.provider.authorizer(**keys) for name, keys in (others or {}).items()}
        routes = {"$default": MAIN, "ANY /open": {**MAIN, "authorizer": "none"},
                  **{f"ANY /{name}": {**MAIN, "authorizer": name} for name in others}}
        config = configuration(cls.upstream.port, routes=routes, authorizers={"staff": cls.provider.authorizer(), **others}, **sections)
        config["apis"][0]["authorizer"], config["admin"]["token"] = "staff", TOKEN
        return config

    def visitor(self, **options):
        return User(self.provider, self.gateway, **options)

    def user(self, target="/", **claims):
        user = self.visitor()
        self.assertEqual(user.log_in(target, **claims).get("location"), target)
        return user

    def forwarded(self, user, *arguments):
        self.assertEqual(user.get(*arguments).status, 200)
        return self.upstream.last()


class OneNode(LoginTestCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        config = cls.settings({
            "admins": {"claims": {"groups": ["admins"]}, "email_domains": ["a.test"], "audience": [AUDIENCE]},
            "public": {"client_id": "public", "client_secret": None, "public_url": "https://www.test", "callback_path": "/back"},
            "posted": {"client_authentication": "client_secret_post", "trusted_origins": ["https://app.test"], "provider_logout": False},
            "tokens": {"userinfo": True, "headers": {"X-Team": "team"}, "access_token_header": "Authorization",
                       "id_token_header": "X-Id-Token"},
            "brief": {"session": {"idle": "100s", "lifetime": "250s"}}, "wrong": {"client_secret": "another"},
        }, functions={"echo": ECHO}, function_host={"isolation": "none"}, log={"access": "access.log"},
            domains=[{"name": "domain.test", "mappings": {"v1/shop": "rest/prod"}}])
        cls.authority = cls.enterClassContext(Authority())
        certificate, key = cls.authority.issue("a", "DNS:a.test")
        tls = {"certificates": [{"certificate": str(certificate), "key": str(key)}]}
        config["listeners"].append({"address": loopback(free_port()), "tls": tls})
        config["apis"][0]["routes"].update({
            "GET /cached/{name}": {**MAIN, "cache": {}}, "GET /write": {**MAIN, "scopes": ["write"]}, "POST /event": {"function": "echo"},
            "GET /context": {**MAIN, "scopes": ["email"], "request_headers": {"set": {"X-Sub": "$$context.authorizer.claims.sub"}}}})
        proxy = {"type": "http_proxy", "httpMethod": "GET", "uri": f"http://{loopback(cls.upstream.port)}/", "payloadFormatVersion": "1.0"}
        message = {"mock": 200, "two_way": True, "response_template": "$$context.authorizer.claims.sub"}
        config["apis"] += [
            served("rest", "rest", authorizer="staff", stages={"prod": {"methods": {"GET /open": {"authorizer": "none"}}}}),
            served("http", "http", authorizer="staff"),
            {"name": "other", "protocol": "http", "hosts": ["other.test"], "routes": {"$default": MAIN}},
            {"name": "closed", "protocol": "http", "hosts": ["closed.test"], "authorizer": "staff", "ip": {"deny": ["127.0.0.0/8"]},
             "routes": {"$default": MAIN}},
            {"name": "chat", "protocol": "websocket", "hosts": ["chat.test"], "authorizer": "staff",
             "websocket": {"routes": {"$default": message}}}]
        files = {"rest.json": guarded("rest", {}, {"/any": {}, "/open": {}}, calling("echo")),
                 "http.json": guarded("http", {}, {"/any": {}}, proxy)}
        cls.gateway = cls.enterClassContext(node_with(config, files, cls.clock.environment))

    def test_only_pages_are_redirected(self):
        for fields, method, status in ((PAGE, "GET", 302), (PAGE, "HEAD", 302), ([], "GET", 401), (PAGE, "DELETE", 401),
                                       ([*PAGE, ("Sec-Fetch-Mode", "cors")], "GET", 401), ([*PAGE, *bearer("x")], "GET", 401)):
            response = self.visitor().get("/", fields, method)
            self.assertEqual((response.status, bool(response.get("set-cookie"))), (status, status == 302), (fields, method))

    def test_a_navigation_that_a_service_worker_relays_is_a_page(self):
        for accept, status in (("text/html,application/xhtml+xml,*/*;q=0.8", 302), ("text/html", 401), ("*/*", 401)):
            self.assertEqual(self.visitor().get("/", [("Accept", accept), ("Sec-Fetch-Mode", "same-origin")]).status, status, accept)

    def test_an_application_may_send_its_own_token_beside_a_session(self):
        claims = {"groups": ["admins"], "email": "ada@a.test", "exp": int(self.clock.now()) + 600}
        user = self.user("/admins", **claims)
        for token in ("opaque", self.provider.token(iss="https://app.test"), self.provider.token(aud="other", sub="bob")):
            seen = self.forwarded(user, "/admins", bearer(token))
            self.assertEqual((seen.get("x-forwarded-user"), seen.get("authorization")), ("ada", f"Bearer {token}"))
            self.assertEqual([self.visitor(cookies={"tidegate-session-admins": "1.x"}).get("/admins", bearer(token)).status,
                              user.get("/admins", [*bearer(token), ("Origin", "http://b.test")], "DELETE").status], [401, 403])
        self.assertEqual(self.forwarded(user, "/admins", bearer(self.provider.token(**claims, sub="bob"))).get("x-forwarded-user"), "bob")
        self.assertEqual(user.get("/admins", bearer(self.provider.token(exp=1))).status, 401)

    def test_backends_get_the_identity_and_no_login_cookie(self):
        user = self.user("/page?a=1&b=%2F", groups=["x,admins", "staff"], preferred_username="Ada\r\nX-Evil: 1")
        self.assertEqual(list(user.cookies), ["tidegate-session-staff"])
        user.cookies["theme"] = "dark"
        for body in (b"small", b"large" * 100_000):
            seen = self.forwarded(user, "/", [*FORGED, ("Connection", "X-Forwarded-User")], "POST", body)
            self.assertEqual([seen.get(name) for name in ("x-forwarded-user", "x-forwarded-groups", "cookie", "x-evil")],
                             ["ada", "x%2Cadmins,staff", "theme=dark", None])
            self.assertEqual((seen.body, "root" in str(seen.fields)), (body, False))
            event = json.loads(user.get("/event", [("Content-Type", "text/plain")], "POST", body).body)
            self.assertEqual((event["cookies"], event["headers"]["x-forwarded-user"], event["body"]),
                             (["theme=dark"], "ada", body.decode()))
        self.assertNotRegex(str(self.forwarded(user, "/open", FORGED).fields), "root|tidegate-session")
        self.assertEqual(self.forwarded(user.copy(host="other.test"), "/").get("cookie"), "theme=dark")
        self.assertEqual((self.forwarded(user, "/context").get("x-sub"), user.get("/write").status), ("ada", 403))
        self.assertEqual(json.loads(user.get("/oauth2/userinfo").body)["sub"], "ada")

    def test_pipelined_requests_keep_their_own_sessions(self):
        users = [self.user(sub="ada"), self.visitor(), self.user(sub="bob")]
        with self.gateway.wire() as wire:
            wire.send(b"".join(head("GET", "/", user.header) for user in users))
            self.assertEqual([wire.read().status for _ in users], [200, 401, 200])
        self.assertEqual([seen.get("x-forwarded-user") for seen in self.upstream.seen[-2:]], ["ada", "bob"])

    def test_stages_and_domains(self):
        for host, base in (("rest.test", "/prod"), ("domain.test", "/v1/shop")):
            user = self.visitor(host=host)
            self.assertEqual(query(user.begin(f"{base}/any"))["redirect_uri"], f"http://{host}{base}/oauth2/callback")
            self.assertEqual(user.log_in(f"{base}/any").get("location"), f"{base}/any")
            event = json.loads(user.get(f"{base}/any", FORGED).body)
            self.assertEqual((event["requestContext"]["authorizer"]["claims"]["sub"], event["headers"]["X-Forwarded-User"]), ("ada", "ada"))
            self.assertNotRegex(str(event), "root|tidegate-session|tidegate-login")
            hidden = self.visitor(host=host).get(f"{base}/open", [FORGED[0], ("Connection", "X-Forwarded-User")])
            self.assertEqual((hidden.status, b"root" in hidden.body), (200, False))
        seen = self.forwarded(user.copy(host="http.test"), "/any", FORGED)
        self.assertEqual((seen.get("x-forwarded-user"), seen.get("cookie")), ("ada", None))
        self.assertEqual(self.visitor(host="closed.test").get("/oauth2/login").status, 403)

    def test_https_and_proxies_in_front(self):
        self.assertEqual(query(self.visitor().begin("/public"))["redirect_uri"], "https://www.test/back")
        user = self.visitor(fields=[("X-Forwarded-Proto", "https")])
        self.assertEqual(query(user.begin())["redirect_uri"], "https://a.test/oauth2/callback")
        self.assertRegex(user.log_in(filler="x" * 5000).get("set-cookie"),
                         "__Host-tidegate-session-staff=[^,]*HttpOnly; SameSite=Lax; Secure")
        tls = ssl.create_default_context(cafile=self.authority.certificate)
        tls.set_alpn_protocols(["h2"])
        with http2.Client(self.gateway.port(1), tls) as client:
            crumbs = [("cookie", f"{name}={value}") for name, value in user.cookies.items()]
            self.assertEqual(client.request("POST", "/", crumbs, b"body", scheme="https").status, 200)
        self.assertEqual((self.upstream.last().get("cookie"), self.upstream.last().body), (None, b"body"))

    def test_kinds_of_clients(self):
        for path in ("/public", "/posted"):
            self.assertEqual(self.user(path).get(path).status, 200)
        self.assertEqual(self.visitor().log_in("/wrong").status, 503)

    def test_the_return_address_stays_on_the_site(self):
        for address, expected in (("//b.test", "/"), ("/\\b.test", "/"), ("https://b.test/", "/"), ("http://a.test/x", "/x")):
            self.assertEqual(self.visitor().log_in(f"/oauth2/login?rd={urllib.parse.quote(address)}").get("location"), expected)
        self.assertEqual(self.visitor().log_in("//b.test/").get("location"), "/")
        self.user("/?" + "q" * 2390)

    def test_bad_callbacks_and_tokens_give_no_session(self):
        user = self.visitor()
        for claims in ({"nonce": "x"}, {"nonce": None}, {"aud": "x"}, {"azp": "x"}, {"iss": "https://b.test"}, {"exp": 1}, {"sub": None},
                       {"key": Key("first", "ES256")}):
            self.assertEqual((user.log_in(**claims).status, user.cookies), (401, {}), claims)
        for more in ("&iss=x", "&error=%3Cscript%3E", "&code=second"):
            response = user.get(self.provider.approve(user.begin()) + more, PAGE)
            self.assertEqual((response.status, user.cookies, b"script" in response.body), (401, {}, False))
        callback, late = (self.provider.approve(user.begin()) for _ in range(2))
        self.assertEqual([each.get(callback).status for each in (self.visitor(), user.copy(), user, user)], [400, 302, 401, 400])
        self.clock.advance(901)
        self.assertEqual(user.get(late).status, 400)

    def test_tabs_log_in_at_once_and_abandoned_logins_do_not_pile_up(self):
        user = self.visitor()
        locations = [user.begin(f"/tab/{tab}") for tab in range(40)]
        self.assertLess(len(user.header[0][1]), 6500)
        for tab in (35, 39, 25):
            self.assertEqual(user.get(self.provider.approve(locations[tab])).get("location"), f"/tab/{tab}")

    def test_large_sessions(self):
        user = self.user(groups=[f"{number:036}" for number in range(250)])
        self.assertGreater(len(user.cookies), 3)
        self.assertEqual(self.forwarded(user, "/").get("x-forwarded-groups").count(","), 249)
        user.log_in("/oauth2/login")
        self.assertEqual(list(user.cookies), ["tidegate-session-staff"])
        self.provider.userinfo["photo"] = "x" * 40_000
        self.assertEqual(user.log_in("/tokens").status, 401)

    def test_a_cookie_is_bound_to_its_authorizer_and_cannot_be_changed(self):
        value = self.user().cookies["tidegate-session-staff"]
        self.assertEqual(self.visitor(cookies={"tidegate-session-posted": value}).get("/posted").status, 401)
        for bad in (value[:-1], value[:60] + value[60:].swapcase(), value + "=", "2" + value[1:], "", "0.", "1."):
            self.assertEqual(self.visitor(cookies={"tidegate-session-staff": bad}).get("/").status, 401)

    def test_rules_hold_for_sessions_and_bearer_tokens(self):
        for change in ({"groups": ["staff"]}, {"email": "ada@ba.test"}, {"email_verified": False}, {}):
            claims = {"groups": ["admins"], "email": "ada@A.test", "exp": int(self.clock.now()) + 600, **change}
            token = bearer(self.provider.token(**claims))
            self.assertEqual([self.visitor().log_in("/admins", **claims).status, self.visitor().get("/admins", token + FORGED).status],
                             [403, 403] if change else [302, 200])
        self.assertEqual((self.upstream.last().get("x-forwarded-user"), self.visitor().get("/", token).status), ("ada", 401))
        self.assertEqual(self.visitor().get("/admins", bearer(self.provider.token(**claims, aud="wiki"))).status, 401)
        user, self.provider.changes = self.user("/admins", **claims), {"groups": [], "exp": claims["exp"] + 600}
        self.clock.advance(600)
        self.assertEqual(user.get("/admins").status, 403)

    def test_userinfo_and_tokens(self):
        user = self.user("/tokens")
        first = self.forwarded(user, "/tokens", [("Authorization", "Basic eA==")])
        self.assertRegex(" ".join(map(first.get, ("x-team", "authorization", "x-id-token"))), r"^blue Bearer access-\w+ eyJ")
        # The refresh token has rotated by the time that the userinfo endpoint fails.
        for userinfo, seconds, team in (({}, 600, "blue"), ({"sub": "ada", "team": "red"}, 10, "red")):
            self.provider.userinfo = userinfo
            self.clock.advance(seconds)
            self.assertEqual(self.forwarded(user, "/tokens").get("x-team"), team)
        self.assertNotEqual(self.upstream.last().get("authorization"), first.get("authorization"))
        self.assertEqual(self.visitor().log_in("/tokens", sub="bob").status, 401)

    def test_idle_timeout_and_lifetime(self):
        for steps in ([(110, 401)], [(70, 200)] * 3 + [(70, 401)]):
            user = self.user("/brief")
            for seconds, status in steps:
                self.clock.advance(seconds)
                self.assertEqual(user.get("/brief").status, status)

    def test_a_provider_that_is_down_or_refuses(self):
        user = self.user()
        self.provider.stop()
        try:
            for status in (200, 503):
                self.clock.advance(600)
                self.assertEqual(user.get("/").status, status)
            self.assertEqual(self.visitor().log_in().status, 503)
        finally:
            self.provider.start()
        self.clock.advance(10)
        self.assertEqual(self.forwarded(user, "/", [], "POST", b"waited").body, b"waited")
        self.provider.grants.clear()
        self.clock.advance(600)
        self.assertEqual([user.get("/", PAGE).status, user.get("/").status], [302, 401])

    def test_other_origins_and_websockets(self):
        user = self.user("/posted")
        for origin, status in (("http://a.test", 200), ("https://app.test", 200), ("http://b.a.test", 403), ("null", 403)):
            self.assertEqual(user.get("/posted", [("Origin", origin)], "POST", b"").status, status)
        self.assertIn(b"<form", user.get("/oauth2/logout", [("Sec-Fetch-Site", "cross-site")]).body)
        self.assertEqual(user.get("/posted", [("Sec-Fetch-Site", "cross-site")]).status, 200)
        self.assertEqual((user.get("/oauth2/logout").status, user.cookies), (200, {}))
        self.upstream.on("/", lambda x: (x.send(b"HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n"), x.close()))
        self.addCleanup(self.upstream.clear)
        user = self.user()
        for host in ("a.test", "chat.test"):
            self.clock.advance(600)
            sockets = [self.enterContext(Socket(self.gateway.port(), "/", fields, host))
                       for fields in ([*user.header, ("Origin", f"http://{host}")], [*user.header, ("Origin", "http://b.test")], PAGE)]
            self.assertEqual([socket.response.status for socket in sockets], [101, 403, 401])
        self.assertEqual([sockets[0].ask("who"), *map(self.upstream.last().get, ("upgrade", "x-forwarded-user"))],
                         ["ada", "websocket", "ada"])

    def test_the_cache_stores_no_cookie_and_no_personal_page(self):
        for name, control in (("own", "max-age=60"), ("shared", "public, max-age=60")):
            self.upstream.on(f"/cached/{name}", lambda x, control=control: x.respond(
                200, [("Cache-Control", control)], x.request.get("x-forwarded-user").encode()))
        ada = self.user()
        self.clock.advance(600)
        bob = self.user(sub="bob")
        first, second = ada.get("/cached/shared"), bob.get("/cached/shared")
        self.assertEqual(("private" in first.get("cache-control"), len(first.all("set-cookie"))), (True, 1))
        self.assertEqual((second.body, second.get("set-cookie")), (b"ada", None))
        self.assertEqual([user.get("/cached/own").body for user in (ada, bob)], [b"ada", b"bob"])

    def test_operators_see_no_secrets(self):
        post(self.gateway, "/requests/capture", bodies=True)
        user = self.user("/tokens")
        token, cookie = self.forwarded(user, "/tokens").get("x-id-token"), user.cookies["tidegate-session-tokens"]
        user.get("/oauth2/logout")
        views = [self.gateway.admin(path, fields=AUTHORIZED).text for path in ("/config", "/authorizers", "/metrics")]
        shown = str([recorded(self.gateway, 4), views, self.gateway.process.output, (self.gateway.folder / "access.log").read_text()])
        post(self.gateway, "/requests/stop", clear=True)
        self.assertEqual([secret for secret in (SECRET, cookie[20:60], token[-40:]) if secret in shown], [])
        self.assertIn("oidc tokens", shown)
        self.assertRegex(views[2], r"(?s)tidegate_logins_total [1-9].*tidegate_logouts_total [1-9]")

    def test_explain(self):
        for path, words in (("any", "redirect URI http://domain.test/v1/shop/oauth2/callback"),
                            ("oauth2/logout", "logout path of oidc staff")):
            result = command("explain", "GET", f"http://domain.test/v1/shop/{path}",
                             "--config", "tidegate.yaml", folder=self.gateway.folder)
            self.assertIn(words, result.stdout, result.stderr)

    def test_validate_names_the_place(self):
        for keys, place in (({"client_id": None}, "client_id"), ({"issuer": "http://b.test"}, "issuer"), ({"ttl": "1s"}, "ttl"),
                            ({"headers": {"Host": "sub"}}, "headers.Host"), ({"logout_path": "/oauth2/login"}, "logout_path"),
                            ({"public_url": "https://a.test/x?y"}, "public_url"), ({"parameters": {"state": "x"}}, "parameters.state"),
                            ({"parameters": {"max_age": "5m"}}, "parameters.max_age"),
                            ({"issuer": "https://b.test/.well-known/openid-configuration"}, "issuer"),
                            ({"endpoints": {"userinfo": "https://b.test/me"}}, "endpoints.userinfo"),
                            ({"session": {"idle": "1ms"}}, "session.idle"), ({"id_token_header": "X-Jwt"}, "id_token_header")):
            with Project({"tidegate.yaml": json.dumps(self.settings({"bad": keys}))}) as folder:
                result = command("validate", "--config", "tidegate.yaml", folder=folder)
            self.assertTrue(result.returncode and f"authorizers.bad.{place}" in result.stdout + result.stderr, result)


class Nodes(LoginTestCase):
    def start(self, config):
        return self.enterContext(Gateway(config, self.clock.environment))

    def test_restarts_and_key_rotation(self):
        self.gateway = gateway = self.start(self.settings())
        user, gone = self.user(), self.user()
        gone.copy().get("/oauth2/logout")
        gateway.stop()
        self.provider.stop()
        try:
            gateway.start()
            self.assertEqual([user.get("/").status, gone.get("/").status, gone.get("/", PAGE).status], [200, 401, 503])
        finally:
            self.provider.start()
        wait_until(lambda: gone.get("/", PAGE).status == 302, "discovery is tried again")

        def use(*keys):
            gateway.config["authorizers"]["staff"]["session"] = {"keys": keys}
            gateway.write(gateway.config)
            self.assertEqual(post(gateway, "/reload")[0], 200)
        use(KEY)
        active, absent = self.user(), self.user()
        use(OTHER_KEY, KEY)
        self.assertEqual([user.get("/").status, active.get("/").status], [401, 200])
        use(OTHER_KEY)
        self.assertEqual([absent.get("/").status, active.get("/").status], [401, 200])

    def test_behind_a_firewall_that_reads_bodies(self):
        rules = [{"Name": name, "Priority": priority, "OverrideAction": {"None": {}},
                  "Statement": {"ManagedRuleGroupStatement": {"VendorName": "AWS", "Name": f"AWSManagedRules{name}RuleSet"}}}
                 for priority, name in enumerate(("SQLi", "KnownBadInputs"))]
        config = self.settings(waf={"web_acls": {"front": {"DefaultAction": {"Allow": {}}, "Rules": rules}}})
        config["apis"][0]["web_acl"] = "front"
        self.gateway = self.start(config)
        user = self.user()
        for seconds, body in ((0, b"small"), (0, b"large " * 50_000), (600, b"small"), (600, b"large " * 50_000)):
            self.clock.advance(seconds)
            seen = self.forwarded(user, "/", FORGED, "POST", body)
            self.assertEqual((seen.body == body, seen.get("x-forwarded-user"), seen.get("cookie")), (True, "ada", None))
        self.assertEqual(user.get("/oauth2/login?rd=" + urllib.parse.quote("1' or '1'='1")).status, 403)

    def test_a_session_cookie_of_format_1_stays_valid(self):
        fixture = json.loads((ROOT / "Tests/Vectors/formats/session-1.json").read_text())
        clock = self.enterContext(Clock())
        clock.advance(fixture["time"] - clock.now())
        for compact in (False, True):
            config = self.settings(issuers={"https://id.test": {"address": self.provider.url}})
            config["authorizers"]["staff"].update(issuer="https://id.test", session={"keys": [OTHER_KEY], "compact": compact})
            with Gateway(config, clock.environment) as self.gateway:
                self.assertEqual(self.forwarded(self.visitor(cookies=fixture["cookies"]), "/").get("x-forwarded-groups"), "staff")

    def test_stored_logouts_of_format_1_are_kept(self):
        fixture = (ROOT / "Tests/Vectors/formats/logouts-1").read_text()
        self.gateway = self.enterContext(node_with(self.settings(), {"var/logouts": fixture}, self.clock.environment))
        self.user().get("/oauth2/logout")
        path = self.gateway.folder / "var/logouts"
        self.assertLess(set(fixture.splitlines()), set(path.read_text().splitlines()))
        # A later logout only appends, and holds after a restart.
        inode, user = path.stat().st_ino, self.user()
        user.copy().get("/oauth2/logout")
        self.assertEqual(path.stat().st_ino, inode)
        self.gateway.stop()
        self.gateway.start()
        self.assertEqual(user.get("/").status, 401)

    def test_two_nodes_share_logins_refreshes_and_logouts(self):
        addresses = [loopback(free_port()) for _ in "ab"]
        self.gateway, other = nodes = [
            self.start(self.settings(node={"name": name}, cluster={"listen": address, "seeds": addresses[:1], "keys": [KEY]}))
            for name, address in zip("ab", addresses)]
        for node in nodes:
            wait_until(lambda node=node: post(node, "/authorizers/flush")[1]["applied"] == ["a", "b"], "the nodes reach each other")
        user = self.visitor()
        callback = self.provider.approve(user.begin())
        user = user.copy(other)
        self.assertEqual(user.get(callback).status, 302)
        # The second round still sends the first cookie, as a browser does that has missed the response.
        for count in (1, 2):
            self.clock.advance(600)
            self.provider.responds.clear()
            wires = [self.enterContext(node.wire(timeout=30)) for node in nodes * 8]
            for wire in wires:
                wire.send(head("GET", "/", user.header))
            self.provider.responds.set()
            self.assertEqual(({wire.read().status for wire in wires}, len(self.provider.refreshes)), ({200}, count))
        copy, _ = user.copy(self.gateway), user.get("/")
        location = user.get("/oauth2/logout").get("location")
        self.assertRegex(location, f"^{self.provider.url}/end_session.client_id=wiki&id_token_hint=eyJ")
        self.assertEqual((user.cookies, copy.copy(other).get("/").status), ({}, 401))
        wait_until(lambda: copy.get("/").status == 401, "the other node refuses a copy of the cookie")
        wait_until(lambda: self.provider.refresh_token in self.provider.revoked, "the refresh token is revoked")
        users = [self.user() for _ in range(8)]
        other.process.kill()
        self.clock.advance(1000)
        self.assertEqual({user.get("/").status for user in users}, {200})
        users[0].copy().get("/oauth2/logout")
        other.start()
        wait_until(lambda: users[0].copy(other).get("/").status == 401, "a node learns of a logout that it has missed")
        self.assertEqual(users[1].copy(other).get("/").status, 200)
