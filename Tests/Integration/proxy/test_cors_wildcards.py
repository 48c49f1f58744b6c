"""Wildcards in CORS settings, on plain routes and in HTTP APIs (Fetch standard, "CORS protocol and credentials")."""
import itertools
import unittest

from support.harness import Gateway, configuration
from support.signing import document, proxied
from support.upstream import Upstream

ORIGINS = ["https://*.example.test", "http://localhost:*"]
APP = "https://app.example.test"
# An HTTP API writes the head of a streamed response in one place, and that of a cached response in another.
TARGETS = [("plain", "/items"), ("http", "/live/items"), ("http", "/cached/items")]


class Wildcards(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        upstream = cls.enterClassContext(Upstream())
        upstream.on(None, lambda x: x.respond(200, [("X-Total-Count", "7"), ("ETag", '"1"')]))
        operation = proxied(upstream.port)
        operation["x-amazon-apigateway-integration"]["payloadFormatVersion"] = "1.0"
        apis, files = [], {}
        for name, credentials in (("cookies", True), ("anonymous", False)):
            cors = {"allow_origins": ORIGINS, "allow_methods": ["*"], "allow_headers": ["*"], "expose_headers": ["*"],
                    "allow_credentials": credentials}
            files[f"{name}.json"] = document({"/items": {"get": operation}}, cors={
                "allowOrigins": ORIGINS, "allowMethods": ["*"], "allowHeaders": ["*"], "exposeHeaders": ["*"],
                "allowCredentials": credentials})
            apis += [{"name": f"plain-{name}", "hosts": [f"plain.{name}.test"], "cors": cors, "routes": {"$default": {"upstream": "main"}}},
                     {"name": f"http-{name}", "hosts": [f"http.{name}.test"], "openapi": f"{name}.json", "protocol": "http",
                      "stages": {"live": {}, "cached": {"cache": {}}}}]
        cls.gateway = cls.enterClassContext(Gateway(configuration(upstream.port, apis=apis), files=files))

    def cors(self, target, api, origin=APP, method=None, headers=None):
        """The CORS headers of a response, or with `method` of a preflight's."""
        fields = [("Origin", origin), ("Access-Control-Request-Method", method), ("Access-Control-Request-Headers", headers)]
        with self.gateway.wire() as wire:
            response = wire.request("OPTIONS" if method else "GET", target[1], [field for field in fields if field[1]],
                                    host=f"{target[0]}.{api}.test")
        self.assertEqual(response.status, 204 if method else 200)
        prefix = "access-control-"
        return {name.removeprefix(prefix): response.get(name) for name, _ in response.fields if name.startswith(prefix)}

    def test_subdomains_and_ports(self):
        allowed = [APP, "https://a.b.example.test", "http://localhost:5173", "http://localhost"]
        refused = ["https://example.test", "https://badexample.test", "http://app.example.test", APP + ":8443", APP + ".evil.test",
                   "https://evil.test/.example.test", "http://localhost.evil.test", "http://localhost:80.evil.test", "null"]
        for target, origin, method in itertools.product(TARGETS, allowed + refused, (None, "PUT")):
            with self.subTest(target=target, origin=origin, method=method):
                found = self.cors(target, "cookies", origin, method)
                self.assertEqual(found.get("allow-origin") if origin in allowed else found, origin if origin in allowed else {})

    def test_with_credentials_a_preflight_names_the_method_and_the_headers(self):
        for target in TARGETS:
            found = self.cors(target, "cookies", method="PUT", headers="authorization,x-a")
            self.assertEqual((found["allow-methods"], found["allow-headers"], found["allow-credentials"]),
                             ("PUT", "authorization,x-a", "true"))
            self.assertNotIn("*", self.cors(target, "cookies", method="PUT").values())

    def test_with_credentials_a_response_names_its_headers(self):
        for target in TARGETS * 2:
            exposed = set(self.cors(target, "cookies")["expose-headers"].split(","))
            self.assertEqual(exposed & {"x-total-count", "etag", "*"}, {"x-total-count", "etag"}, target)

    def test_without_credentials_the_wildcard_stays_but_authorization_is_named(self):
        for target in TARGETS:
            found = self.cors(target, "anonymous", method="PUT", headers="x-a")
            self.assertEqual((found["allow-methods"], found["allow-headers"], self.cors(target, "anonymous")["expose-headers"]), ("*",) * 3)
            found = self.cors(target, "anonymous", method="PUT", headers="authorization,x-a")
            self.assertEqual(found["allow-headers"], "authorization,x-a")


if __name__ == "__main__":
    unittest.main()
