"""Resource policies on routes without an authorizer, private APIs and listeners, and lists of client addresses."""
import contextlib
import json
import re
import unittest

from support.harness import Gateway, configuration, free_port, loopback
from support.serverless import Project, command, function, node_settings, template
from support.signing import document, message, policy, proxied, send, statement
from support.upstream import Upstream

PUBLIC, OFFICE, OTHER = range(3)
PRIVATE = {"types": ["PRIVATE"]}
OWN = "inner.execute-api.localhost"
EVERYBODY = statement("Allow", "execute-api:/*", Principal="*")
OFFICE_ONLY = policy(EVERYBODY, statement("Deny", Principal="*", Condition={"StringNotEquals": {"aws:SourceVpce": "vpce-1"}}))


class Restrictions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.upstream = stack.enter_context(Upstream())
        cls.upstream.on("/stored", lambda exchange: exchange.respond(fields=[("Cache-Control", "public, max-age=60")], body=b"stored"))
        paths = {"/pets": {"get": proxied(cls.upstream.port)}, "/admin": {"get": proxied(cls.upstream.port)}}
        by_address = policy(
            statement("Allow", "execute-api:/*", Principal="*",
                      Condition={"IpAddress": {"aws:SourceIp": ["192.0.2.0/24", "2001:db8::/32"]}}),
            statement("Deny", "execute-api:/prod/GET/admin", Principal="*"))
        all_but_admin = policy({"Effect": "Allow", "Principal": "*", "Action": "*", "NotResource": "execute-api:/prod/GET/admin"})
        files = {"inner.json": document(paths, policy=OFFICE_ONLY, endpoint_configuration=PRIVATE),
                 "outer.json": document(paths, policy=by_address),
                 "except.json": document({"/{page}": {"get": proxied(cls.upstream.port)}}, policy=all_but_admin),
                 "hidden.json": document(paths, policy=OFFICE_ONLY, endpoint_configuration={**PRIVATE, "disableExecuteApiEndpoint": True})}
        anything = {"$default": {"upstream": "main", "cache": {}}}
        apis = [
            {"name": "inner", "id": "inner", "openapi": "inner.json", "stages": {"prod": {"cache": {}}}},
            {"name": "outer", "id": "outer", "openapi": "outer.json", "stages": {"prod": {}}},
            {"name": "except", "id": "except", "openapi": "except.json", "stages": {"prod": {}}},
            {"name": "hidden", "id": "hidden", "openapi": "hidden.json", "stages": {"prod": {}}},
            {"name": "plain", "hosts": ["plain.test"], "private": True, "policy": OFFICE_ONLY, "routes": anything},
            {"name": "listed", "hosts": ["listed.test"], "ip": {"allow": ["192.0.2.0/24"], "deny": ["192.0.2.66"]},
             "routes": {**anything, "GET /narrow": {"upstream": "main", "ip": {"allow": ["192.0.2.0/28", "198.51.100.0/24"]}}}}]
        listeners = [{"address": loopback(free_port()), **more} for more in (
            {}, {"private": True, "vpc_endpoint": "vpce-1"}, {"private": True, "vpc_endpoint": "vpce-2"})]
        config = configuration(cls.upstream.port, apis=apis, listeners=listeners, forwarding={"trusted": ["127.0.0.1/32"]})
        cls.gateway = stack.enter_context(Gateway(config, files=files))

    def coming_from(self, client, host, target):
        return send(self.gateway, host, target, headers={"X-Forwarded-For": client})

    def test_a_private_api_answers_only_where_its_policy_says(self):
        for host, target, headers in (
                (OWN, "/prod/pets", {}), ("inner-vpce-1.execute-api.localhost", "/prod/pets", {}), ("plain.test", "/stored", {}),
                ("vpce-1.example.test", "/prod/pets", {"x-apigw-api-id": "inner"})):
            with self.subTest(host):
                office, again, other, public = (
                    send(self.gateway, host, target, headers=headers, listener=index) for index in (OFFICE, OFFICE, OTHER, PUBLIC))
                self.assertEqual([office.status, again.status, other.status, public.status], [200, 200, 403, 403])
                self.assertEqual(json.loads(public.body), {"message": "Forbidden"})
        denied = send(self.gateway, OWN, "/prod/pets", listener=OTHER)
        self.assertRegex(message(denied), "^User: anonymous is not .* with an explicit deny$")
        self.assertEqual(message(send(self.gateway, OWN, "/prod/nowhere")), "Forbidden")

    def test_the_header_selects_only_private_apis(self):
        headers = {"x-apigw-api-id": "outer", "X-Forwarded-For": "192.0.2.1"}
        self.assertEqual(send(self.gateway, "vpce-1.example.test", "/prod/pets", headers=headers, listener=OFFICE).status, 404)

    def test_the_header_does_not_reach_a_disabled_default_endpoint(self):
        response = send(self.gateway, "vpce-1.example.test", "/prod/pets", headers={"x-apigw-api-id": "hidden"}, listener=OFFICE)
        self.assertIn(response.status, (403, 404))

    def test_not_resource_excludes_every_spelling_of_a_path(self):
        statuses = [send(self.gateway, "except.execute-api.localhost", f"/prod/{page}").status for page in ("p%65ts", "admin", "%61dmin")]
        self.assertEqual(statuses, [200, 403, 403])

    def test_a_resource_policy_alone_needs_an_allow(self):
        host = "outer.execute-api.localhost"
        self.assertEqual([self.coming_from(client, host, "/prod/pets").status for client in ("192.0.2.7", "2001:db8::1")], [200, 200])
        refused = self.coming_from("198.51.100.7", host, "/prod/pets")
        self.assertEqual((refused.status, refused.get("x-amzn-errortype")), (403, "AccessDeniedException"))
        self.assertTrue(message(refused).endswith(":outer/prod/GET/pets"), refused)
        for target in ("/prod/admin", "/prod/admin/", "/prod//admin", "/prod/%61dmin"):
            self.assertEqual(self.coming_from("192.0.2.7", host, target).status, 403, target)

    def test_address_lists_of_the_api_and_the_route_both_apply(self):
        clients = ("192.0.2.1", "192.0.2.99", "192.0.2.66", "198.51.100.1", "::1")
        self.assertEqual([self.coming_from(client, "listed.test", "/stored").status for client in clients], [200, 200, 403, 403, 403])
        self.assertEqual([self.coming_from(client, "listed.test", "/narrow").status for client in clients], [200, 403, 403, 403, 403])

    def test_explain_knows_the_listener_and_the_client(self):
        def explained(listener, url, *more):
            host, _, path = url.partition("/")
            url = f"http://{host}:{self.gateway.port(listener)}/{path}"
            return command("explain", "GET", url, *more, folder=self.gateway.folder).stdout

        self.assertIn("the listener is not private", explained(PUBLIC, f"{OWN}/prod/pets"))
        self.assertIn("allowed by statement 1 of the resource policy", explained(OFFICE, f"{OWN}/prod/pets"))
        self.assertIn("denied by statement 2 of the resource policy", explained(OTHER, f"{OWN}/prod/pets"))
        self.assertIn("denied for 192.0.2.66", explained(PUBLIC, "listed.test/", "--client", "192.0.2.66"))


class CopiedPolicy(unittest.TestCase):
    def test_a_denial_for_the_api_at_aws_causes_a_warning_until_the_names_match(self):
        copied = policy(EVERYBODY, statement("Deny", "arn:aws:execute-api:eu-west-1:111122223333:abc/*/GET/admin", Principal="*"))
        own = {"openapi": "api.json", "stages": {"prod": {}, "test": {}}}
        plain = {"name": "plain", "hosts": ["plain.test"], "policy": copied, "routes": {"$default": {"upstream": "main"}}}
        matching = {"apis": [own | {"id": "abc"}], "execute_api": {"account": "111122223333", "region": "eu-west-1"}}
        configured = {"apis": [own | {"policy": copied}]}
        for settings, subjects in (({"apis": [own, plain]}, ["api.json", "plain"]), (configured, [".policy"]), (matching, [])):
            files = {"api.json": document({"/admin": {"get": proxied(1)}}, policy=copied), "tidegate.yaml": configuration(1, **settings)}
            with Project(files) as folder:
                done = command("validate", folder=folder)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(re.findall(r"([\w.]+): statement 2 of the resource policy names", done.stdout + done.stderr), subjects)


class WithoutPolicy(unittest.TestCase):
    def test_a_document_is_served_with_a_warning_until_a_listener_is_private(self):
        with Upstream() as upstream:
            files = {"api.json": document({"/pets": {"get": proxied(upstream.port)}}, endpoint_configuration=PRIVATE)}
            config = configuration(1, apis=[{"openapi": "api.json", "stages": {"prod": {}}}])
            with Gateway(config, files=files) as gateway:
                self.assertEqual(gateway.get("/prod/pets").status, 200)
                self.assertIn("add `x-amazon-apigateway-policy`", gateway.process.output)
                config["listeners"][0]["private"] = True
                gateway.write(config)
                done = command("validate", folder=gateway.folder)
                self.assertEqual(done.returncode, 1)
                self.assertIn("has no resource policy", done.stderr)

    def test_a_template_is_refused(self):
        private = {"Globals": {"Api": {"EndpointConfiguration": "PRIVATE"}}, **template(Hello=function(kind="Api", InlineCode="0"))}
        with Project({"template.json": private, "tidegate.yaml": node_settings(stacks=[{"template": "template.json"}])}) as folder:
            done = command("validate", folder=folder)
        self.assertEqual(done.returncode, 1)
        self.assertIn("has no resource policy", done.stderr)
