"""Neither a spelling of a path nor HEAD leads from a protected route to an open one that would serve the same resource."""
import itertools
import subprocess
import unittest

from support.harness import DEADLINE, Gateway, binary, configuration
from support.signing import SIGNED, document, policy, proxied, statement
from support.upstream import Upstream

ANY = "x-amazon-apigateway-any-method"
KEY = "a-key-of-twenty-or-more-characters"
# A backend may read each of these as /NAME/users.
SPELLINGS = ["/{}%2Fusers", "/{}%2fusers", "/{}%5Cusers", "/{}\\users", "/{}%252Fusers", "/{}//users", "/%2F{}/users", "/{};v=1/users",
             "/{}/users;v=1", "/{}%3Bv/users", "/{}/users%2F", "/{}/users%3Fa", "/{}/%2575sers", "/x/%252e%252e/{}/users",
             "/;a/{}%2F%2Fusers/"]
# The first segment of a protected path, and the status that refuses a request without credentials.
GUARDS = {"signed": 403, "session": 401, "keyed": 403}
PLAIN, HTTP, REST = ("plain.test", ""), ("http.test", "/prod"), ("rest.test", "/prod")
DOMAIN = ("domain.test", "")


class RouteGuards(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.upstream = cls.enterClassContext(Upstream())
        port, main = cls.upstream.port, {"upstream": "main"}

        def paths(protocol):
            def to(target, name=None, **members):
                operation = proxied(port, target, **members)
                integration = operation["x-amazon-apigateway-integration"]
                if protocol == "http":
                    integration["payloadFormatVersion"] = "1.0"
                elif name:
                    operation["parameters"] = [{"name": name, "in": "path", "required": True}]
                    integration["requestParameters"] = {f"integration.request.path.{name}": f"method.request.path.{name}"}
                return operation
            return {"/{proxy+}": {ANY: to("/{proxy}", "proxy")}, "/signed/users": {"get": to("/signed/users", **SIGNED)},
                    "/session/users": {"get": to("/session/users")}, "/keyed/users": {"get": to("/keyed/users")},
                    "/orders/{id}": {"get": to("/orders/{id}", "id")}, "/files/{name}": {"get": to("/files/{name}", "name")}}
        methods = {"GET /session/users": {"authorizer": "session"}, "GET /keyed/users": {"api_key_required": True},
                   "GET /orders/{id}": {"api_key_required": True}}
        routes = {
            "$default": main, "GET /signed/users": {**main, "authorizer": "aws_iam"},
            "GET /keyed/users": {**main, "api_key_required": True},
            "GET /session/users": {**main, "authorizer": "session"}, "GET /listed/users": {**main, "ip": {"allow": ["192.0.2.0/24"]}},
            "GET /blocked/users": {"mock": 403}, "GET /orders/{id}": {**main, "api_key_required": True}, "GET /files/{name}": main,
            "GET /files/{name}/ACL": {**main, "api_key_required": True}, "GET /probe": {**main, "api_key_required": True},
            "HEAD /probe": main, "GET /orders/{id}/{rest+}": {**main, "api_key_required": True}}
        closed = {"$default": {**main, "api_key_required": True}, "GET /files/{name}": main, "GET /docs/{page+}": main}
        denial = policy(statement("Allow", Principal="*"), statement("Deny", "execute-api:/*/GET/denied/users", Principal="*"))
        apis = [{"name": "plain", "hosts": ["plain.test"], "routes": routes},
                {"name": "closed", "hosts": ["closed.test"], "routes": closed},
                {"name": "open", "hosts": ["open.test"], "routes": {"$default": main, "GET /signed/users": {"mock": 204}}},
                {"name": "policy", "hosts": ["policy.test"], "policy": denial, "routes": {"$default": main}},
                *({"name": protocol, "hosts": [f"{protocol}.test"], "openapi": f"{protocol}.json", "protocol": protocol,
                   "stages": {"prod": {"methods": methods}}} for protocol in ("http", "rest"))]
        apis += [{"name": name, "openapi": f"{name}.json", "stages": {"prod": {}}} for name in ("site", "staff")]
        files = {f"{name}.json": document(paths(name)) for name in ("http", "rest")}
        files["site.json"] = document({path: {ANY: proxied(port, "/")} for path in ("/{proxy+}", "/Admin/help")})
        files["staff.json"] = document({"/{proxy+}": {ANY: proxied(port, "/", **SIGNED)}})
        mappings = {"": "site/prod", "public": "site/prod", "admin": "staff/prod", "v1/Staff": "staff/prod"}
        config = configuration(
            port, apis=apis, api_keys={"ann": {"value": KEY, "plans": ["all"]}}, usage_plans={"all": {"apis": ["plain", "http", "rest"]}},
            domains=[{"name": "domain.test", "mappings": mappings}],
            authorizers={"session": {"type": "http", "url": f"http://127.0.0.1:{port}/check", "identity": ["header:X-Session"]}})
        cls.gateway = cls.enterClassContext(Gateway(config, files=files))

    def setUp(self):
        self.upstream.clear()

    def status(self, api, path, method="GET", fields=()):
        with self.gateway.wire() as wire:
            return wire.request(method, api[1] + path, fields, host=api[0]).status

    def guarded(self):
        return [*itertools.product((PLAIN, HTTP, REST), GUARDS.items()), (PLAIN, ("listed", 403)), (PLAIN, ("blocked", 403))]

    def test_no_spelling_of_a_protected_path_reaches_the_backend(self):
        for api, (name, refusal) in self.guarded():
            paths = [spelling.format(name) for spelling in SPELLINGS] + [f"/{name.upper()}/users"]
            with self.subTest(api=api[0], guard=name):
                self.assertEqual({path: self.status(api, path) for path in paths}, dict.fromkeys(paths, 400))
                self.assertEqual([self.status(api, f"/{name}/{rest}") for rest in ("users", "%75sers", "users/")],
                                 [refusal, refusal, refusal if api == REST else 400])
                self.assertEqual(self.status(api, f"/{name}/users", "get"), 400)
        self.assertEqual(self.upstream.seen, [])

    def test_head_has_the_protection_of_get(self):
        for api, (name, refusal) in self.guarded():
            with self.subTest(api=api[0], guard=name):
                self.assertEqual([self.status(api, f"/{name}{slash}users", "HEAD") for slash in ("/", "%2F")], [refusal, 400])
        self.assertEqual(self.upstream.seen, [])

    def test_head_with_credentials_reaches_the_backend_of_get(self):
        for api in (PLAIN, HTTP, REST):
            self.assertEqual(self.status(api, "/orders/7", "HEAD", [("x-api-key", KEY)]), 200)
            self.assertEqual((self.upstream.last().method, self.upstream.last().target), ("HEAD", "/orders/7"))

    def test_a_route_for_head_and_other_methods_stay_open(self):
        self.assertEqual([self.status(PLAIN, "/probe", method) for method in ("GET", "HEAD", "POST")], [403, 200, 200])

    def test_spellings_that_lead_to_no_protected_route_pass_unchanged(self):
        for api, path in itertools.product((PLAIN, HTTP, REST), ("/files/a%2Fb", "/files/signed%2Fusers", "/Other/a%2Fb;v=1")):
            with self.subTest(api=api[0], path=path):
                self.assertEqual((self.status(api, path), self.upstream.last().target), (200, path))
        self.assertEqual(self.status(PLAIN, "/orders/a%2Fb", fields=[("x-api-key", KEY)]), 200)

    def test_a_parameter_cannot_spell_a_protected_route_below_it(self):
        self.assertEqual([self.status(PLAIN, path) for path in ("/files/a%2FACL", "/files/a/acl", "/files/a%2Fb/ACL;x")], [400] * 3)

    def test_a_protected_greedy_route_serves_the_trailing_slash(self):
        self.assertEqual([self.status(PLAIN, "/orders/7/", fields=fields) for fields in ((), [("x-api-key", KEY)])], [403, 200])
        self.assertEqual(self.upstream.last().target, "/orders/7/")

    def test_an_open_exception_from_a_protected_default_covers_only_its_own_segments(self):
        paths = {"/files/a%2Fb": 400, "/files/a%252fb": 400, "/files/a%5Cb": 400, "/files/%2F": 400, "/files/;a": 400, "/files/a%2F": 400,
                 "/files/a%20b;c": 200, "/docs/a%2Fb": 200,
                 "/docs/": 200, "/docs/a//b;c": 200, "/docs/%252e%252e/secret": 400, "/secret": 403}
        self.assertEqual({path: self.status(("closed.test", ""), path) for path in paths}, paths)

    def test_no_spelling_avoids_a_protected_mapping_of_a_domain(self):
        paths = ["/admin%2Fusers", "/admin%252Fusers", "/admin%5Cusers", "/%2Fadmin/users", "/admin;v=1/users", "/ADMIN/users",
                 "/v1%2FStaff/users", "/v1/staff/users", "/v1//Staff/users", "/public/%252e%252e/admin/users"]
        self.assertEqual({path: self.status(DOMAIN, path) for path in paths}, dict.fromkeys(paths, 400))
        self.assertEqual([self.status(DOMAIN, path) for path in ("/admin/users", "/%61dmin/a%2Fb", "/v1/Staff/users")], [403] * 3)
        self.assertEqual(self.upstream.seen, [])
        paths = ["/public%2Fa", "/PUBLIC/a", "/public/admin%2Fusers", "/administrator%2Fa", "/Admin/help"]
        self.assertEqual({path: self.status(DOMAIN, path) for path in paths}, dict.fromkeys(paths, 200))
        command = [binary(), "explain", "GET", "http://domain.test/admin%2Fusers", "--config", self.gateway.path]
        self.assertIn("protected mapping", subprocess.run(command, capture_output=True, text=True, timeout=DEADLINE, check=False).stdout)

    def test_an_api_without_protected_routes_is_routed_as_at_aws(self):
        api = ("open.test", "")
        self.assertEqual({self.status(api, spelling.format("signed")) for spelling in SPELLINGS}, {200})
        self.assertEqual([self.status(api, "/signed/users", method) for method in ("GET", "HEAD")], [204, 200])

    def test_a_denial_of_a_policy_covers_every_spelling_and_head(self):
        api, paths = ("policy.test", ""), [spelling.format("denied") for spelling in SPELLINGS]
        self.assertEqual({path: self.status(api, path) for path in paths}, dict.fromkeys(paths, 403))
        self.assertEqual([self.status(api, "/denied/users", method) for method in ("HEAD", "get", "POST")], [403, 403, 200])
        self.assertEqual(self.status(api, "/files/a%2Fb;c"), 200)

    def test_explain_names_the_protected_route(self):
        for (host, stage), (method, path, expected) in itertools.product((PLAIN, REST), (
                ("HEAD", "/keyed/users", "GET /keyed/users"), ("GET", "/keyed%2Fusers", "better protected route GET /keyed/users"))):
            command = [binary(), "explain", method, f"http://{host}{stage}{path}", "--config", self.gateway.path]
            self.assertIn(expected, subprocess.run(command, capture_output=True, text=True, timeout=DEADLINE, check=False).stdout)

    def test_a_long_path_with_too_many_readings_is_refused(self):
        odd = "/a;b/%2541\\c//%3F/"
        self.assertEqual([self.status(PLAIN, "/" + "x" * size + odd) for size in (900, 7000)], [200, 400])
        self.assertEqual([self.status(("policy.test", ""), "/" + "x" * size + odd) for size in (900, 7000)], [200, 403])


if __name__ == "__main__":
    unittest.main()
