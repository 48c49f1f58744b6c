"""What real identity providers send: key sets of their own media type, refresh tokens, resource-bound tokens and refreshed cookies."""
import itertools
import json
import threading
import unittest
import urllib.parse

from support.harness import DEADLINE, Gateway, configuration
from support.issuers import Issuer, Key, bearer
from support.signing import document, proxied
from support.upstream import Upstream

COGNITO, POOL = "https://cognito-idp.us-east-1.amazonaws.com", "us-east-1_Ab12Cd34E"
REFRESH = [{"token_use": "refresh_token"}, {"token_type": "refresh_token"}, {"token_type": "Refresh"}, {"token_type": "refresh-token"},
           {"typ": "Refresh"}, {"typ": "Offline"}, {"token_usage": "refresh_token"}, {"tokenName": "refresh_token"},
           {"purpose": "refresh_token"}]
ACCESS = [{}, {"token_use": "access_token"}, {"token_type": "DPoP"}, {"typ": "Bearer"}, {"scope": "offline", "name": "refresh"}]
PLACES = [("plain.test", "/page"), ("rest.test", "/live/page"), ("rest.test", "/cached/page")]


class StrictIssuer(Issuer):
    def publish(self, exchange):
        if exchange.request.target.endswith("/keys") and "application/jwk-set+json" not in exchange.request.get("accept"):
            return exchange.respond(406)
        return super().publish(exchange)


class Providers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.issuer = cls.enterClassContext(StrictIssuer(Key("only", "ES256")))
        cls.pool = cls.enterClassContext(Issuer(Key("pool")))
        cls.upstream, cls.endpoint = cls.enterClassContext(Upstream()), cls.enterClassContext(Upstream())
        cls.upstream.on(None, lambda x: x.respond(200, [("Cache-Control", "public, max-age=600")]))
        cls.endpoint.on("/introspect", cls.introspect)
        url, main = f"http://127.0.0.1:{cls.endpoint.port}", {"upstream": "main"}
        forward = {"type": "http", "url": f"{url}/check"}
        authorizers = {
            "strict": cls.issuer.authorizer(), "opaque": {"type": "introspection", "url": f"{url}/introspect"},
            "pool": {"type": "cognito", "user_pools": [POOL], "audience": ["app"]}, "sso": forward,
            "silent": {**forward, "pass_cookies": False}, "remembered": {**forward, "identity": ["cookie:session"], "ttl": "10m"}}
        routes = {f"GET /{name}": {**main, "authorizer": name} for name in authorizers}
        routes["GET /pool"]["scopes"] = ["read"]
        routes["GET /page"] = {**main, "authorizer": "sso", "cache": {}}
        apis = [{"name": "plain", "hosts": ["*"], "routes": routes},
                {"name": "rest", "hosts": ["rest.test"], "openapi": "api.json", "protocol": "rest", "authorizer": "sso",
                 "stages": {"live": {}, "cached": {"cache": {}}}}]
        config = configuration(cls.upstream.port, apis=apis, authorizers=authorizers, issuers={COGNITO: {"address": cls.pool.url}})
        cls.gateway = cls.enterClassContext(Gateway(config, files={"api.json": document({"/page": {"get": proxied(cls.upstream.port)}})}))

    @staticmethod
    def introspect(exchange):
        """The token is the JSON of the members that describe it."""
        members = json.loads(urllib.parse.parse_qs(exchange.read().decode())["token"][0])
        exchange.respond(body=json.dumps({"active": True, "token_type": "Bearer", **members}).encode())

    def set_cookies(self, *cookies):
        self.endpoint.on("/check", lambda x: x.respond(200, [("Set-Cookie", cookie) for cookie in cookies]))

    def test_a_key_set_that_is_served_only_in_its_own_media_type(self):
        self.assertEqual(self.gateway.get("/strict", bearer(self.issuer.token())).status, 200)

    def test_introspection_refuses_refresh_tokens(self):
        for members in REFRESH + ACCESS:
            with self.subTest(members):
                self.assertEqual(self.gateway.get("/opaque", bearer(json.dumps(members))).status, 401 if members in REFRESH else 200)

    def test_a_cognito_access_token_for_a_resource_is_checked_by_its_client(self):
        for client, status in (("app", 200), ("other", 401)):
            token = self.pool.token(iss=f"{COGNITO}/{POOL}", token_use="access", scope="read", aud="https://api.test", client_id=client)
            self.assertEqual(self.gateway.get("/pool", bearer(token)).status, status, client)

    def test_a_user_pool_may_have_the_updated_issuer(self):
        for pool, status in ((POOL, 200), ("us-east-1_Other", 401)):
            token = self.pool.token(iss=f"{COGNITO.replace('//', '//issuer-')}/{pool}", token_use="access", scope="read", aud="app")
            self.assertEqual(self.gateway.get("/pool", bearer(token)).status, status, pool)

    def test_refreshed_cookies_reach_their_client_and_no_cache(self):
        rounds = [["a=1; Expires=Fri, 01 Jan 2100 00:00:00 GMT", "b=1"], [], ["a=2"]]
        for (host, target), cookies in itertools.product(PLACES, rounds):
            self.set_cookies(*cookies)
            with self.subTest(target=target, cookies=cookies), self.gateway.wire() as wire:
                response = wire.request("GET", target, host=host)
                self.assertEqual((response.status, response.all("set-cookie")), (200, cookies))
                self.assertEqual('private="Set-Cookie"' in response.get("cache-control"), bool(cookies))
                self.assertEqual("; hit" in response.get("cache-status", ""), host == "plain.test" and cookies != rounds[0])
        self.assertEqual(self.gateway.get("/silent").all("set-cookie"), [])

    def test_a_cached_or_shared_result_has_no_cookies(self):
        asked, joined = threading.Event(), threading.Event()
        self.endpoint.on("/check", lambda x: (asked.set(), joined.wait(DEADLINE), x.respond(200, [("Set-Cookie", "session=new")])))
        request = b"GET /remembered HTTP/1.1\r\nHost: a.test\r\nCookie: session=old\r\n\r\n"
        with self.gateway.wire() as first, self.gateway.wire() as second:
            first.send(request)
            self.assertTrue(asked.wait(DEADLINE))
            second.send(request)
            joined.set()
            responses = [first.read(), second.read(), self.gateway.get("/remembered", [("Cookie", "session=old")])]
        self.assertEqual([(each.status, each.all("set-cookie")) for each in responses], [(200, ["session=new"]), (200, []), (200, [])])

    def test_too_many_cookies_fail_the_request(self):
        for count, status in ((16, 200), (17, 500)):
            self.set_cookies(*(f"c{number}=" + "x" * 2000 for number in range(count)))
            response = self.gateway.get("/sso")
            self.assertEqual((response.status, len(response.all("set-cookie"))), (status, count if status == 200 else 0))


if __name__ == "__main__":
    unittest.main()
