"""IAM authorization: signatures made by botocore and curl, identity and resource policies, and authorized cache invalidation."""
import contextlib
import itertools
import json
import subprocess
import unittest

from support.harness import Gateway, configuration, wait_until
from support.serverless import Project, command
from support.signing import ACCOUNT, SIGNED, document, key_of, message, policy, proxied, send, sign, statement, user
from support.upstream import Upstream

REST, HTTP, SHARED = "rest.execute-api.localhost", "http.execute-api.localhost", "shared.execute-api.localhost"
PLAIN = "plain.test"
ANN, BOB, NOBODY, GUEST, STRANGER = map(key_of, ("ann", "bob", "nobody", "guest", "stranger"))
ARN = f"arn:aws:execute-api:us-east-1:{ACCOUNT}"
ANY = "x-amazon-apigateway-any-method"
IAM = {
    "policies": {
        "all": policy(statement("Allow", f"{ARN}:*"), statement("Deny", f"{ARN}:*/*/admin*", Sid="NoAdmin")),
        "own": policy(statement("Allow", f"{ARN}:rest/prod/GET/home/${{aws:username}}/*"), statement("Allow", f"{ARN}:rest/*/GET/cached")),
        "refresh": policy(statement("Allow", action="execute-api:InvalidateCache"))},
    "users": {
        "ann": user("ann", "all", "refresh"), "bob": user("bob", "own"), "nobody": user("nobody"),
        "guest": user("guest", "all", account="999999999999"), "stranger": user("stranger", "all", account="888888888888"),
        "former": {"access_keys": [{"id": "ASIAOLD", "secret": "s", "session_token": "t", "expires": "2020-01-01T00:00:00Z"},
                                   {"id": "ASIANEW", "secret": "s", "session_token": "t"}], "policies": ["all"]}}}


class Signatures(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.upstream = stack.enter_context(Upstream())
        counter = itertools.count()
        cls.upstream.on("/cached", lambda exchange: exchange.respond(body=str(next(counter)).encode()))
        port = cls.upstream.port
        everything = {"/{rest+}": {ANY: proxied(port, **SIGNED)}}
        mapped = proxied(port, **SIGNED)
        mapped["x-amazon-apigateway-integration"]["requestParameters"] = {"integration.request.header.X-User": "context.identity.userArn"}
        shared = policy(
            statement("Allow", "execute-api:/*", Principal={"AWS": [f"arn:aws:iam::{ACCOUNT}:user/nobody", "999999999999"]}),
            statement("Deny", "execute-api:/*/DELETE/*", Principal="*", Sid="ReadOnly"))
        files = {
            "rest.json": document({**everything, "/who": {"get": mapped}, "/cached": {"get": proxied(port, "/cached", **SIGNED)}}),
            "http.json": document(everything), "shared.json": document(everything, policy=shared)}
        cached = {"methods": {"GET /cached": {"cache": {"invalidation": "fail"}}}}
        apis = [
            {"name": "rest", "id": "rest", "openapi": "rest.json", "stages": {"prod": cached}},
            {"name": "http", "id": "http", "openapi": "http.json", "protocol": "http"},
            {"name": "shared", "id": "shared", "openapi": "shared.json", "stages": {"prod": {}}},
            {"name": "plain", "hosts": [PLAIN], "authorizer": "aws_iam",
             "routes": {"$default": {"upstream": "main"}, "GET /open": {"upstream": "main", "authorizer": "none"}}}]
        config = configuration(port, apis=apis, iam=IAM, execute_api={"account": ACCOUNT}, log={"access": "access.log"})
        cls.gateway = stack.enter_context(Gateway(config, files=files))

    def send(self, *arguments, **options):
        return send(self.gateway, *arguments, **options)

    def raw(self, target, fields, method="GET", body=None):
        with self.gateway.wire() as wire:
            return wire.request(method, target, fields, body, host=REST)

    def assert_refused(self, response, kind, text):
        self.assertEqual((response.status, response.get("x-amzn-errortype")), (403, kind + "Exception"), response)
        self.assertIn(text, message(response))

    def test_botocore_signs_for_every_kind_of_api(self):
        body = bytes(range(256)) * 400
        for host, prefix in ((REST, "/prod"), (HTTP, ""), (PLAIN, "")):
            with self.subTest(host):
                self.assertEqual(self.send(host, prefix + "/a%20b/c:d?z=1&a=%2F&a=&e", ANN, headers={"X-Two": "a   b"}).status, 200)
                self.assertEqual(self.send(host, prefix + "/things", ANN, "POST", body).status, 200)
                self.assertEqual(self.upstream.last().body, body)
                self.assertEqual(self.send(host, prefix + "/things?q=1", ANN, expires=900, age=600).status, 200)
                self.assertEqual(self.send(host, prefix + "/things", ANN, headers={"Date": "any"}).status, 200)
                self.assertEqual(self.send(host, prefix + "/things").status, 403)
                self.assertEqual(self.send(host, prefix + "/things", NOBODY).status, 403)
        self.assertEqual(json.loads(self.send(HTTP, "/things").body), {"message": "Forbidden"})
        self.assertEqual(self.send(PLAIN, "/open").status, 200)

    def test_curl_signs_over_both_versions_of_http(self):
        port = self.gateway.port()
        for version, secret in itertools.product(("--http1.1", "--http2-prior-knowledge"), (ANN[1], "wrong")):
            done = subprocess.run(
                ["curl", "-s", "--noproxy", "*", version, "--aws-sigv4", "aws:amz:us-east-1:execute-api", "--user", f"{ANN[0]}:{secret}",
                 "--resolve", f"{REST}:{port}:127.0.0.1", "--json", '{"a":1}', f"http://{REST}:{port}/prod/things?a=1&b=2"],
                capture_output=True, text=True, timeout=30, check=True)
            self.assertIn("ok" if secret == ANN[1] else "does not match", done.stdout)

    def test_each_refusal_has_an_accepted_twin(self):
        temporary = ("ASIANEW", "s", "t")
        invalid = "The security token included in the request is invalid."
        for name, bad, good, kind, text in (
                ("unsigned", {}, {"key": ANN}, "MissingAuthenticationToken", "Missing Authentication Token"),
                ("bearer", {"headers": {"Authorization": "Bearer x"}}, {"key": ANN}, "IncompleteSignature", "requires 'Credential'"),
                ("unknown key", {"key": ("AKIANONE", "x")}, {"key": ANN}, "AccessDenied", invalid),
                ("wrong secret", {"key": (ANN[0], "x")}, {"key": ANN}, "InvalidSignature", "does not match"),
                ("old", {"key": ANN, "age": 400}, {"key": ANN, "age": 200}, "InvalidSignature", "Signature expired: "),
                ("early", {"key": ANN, "age": -400}, {"key": ANN, "age": -200}, "InvalidSignature", "Signature not yet current"),
                ("old URL", {"key": ANN, "age": 90, "expires": 60}, {"key": ANN, "expires": 60}, "InvalidSignature", "Signature expired"),
                ("long URL", {"key": ANN, "expires": 604801}, {"key": ANN, "expires": 604800}, "IncompleteSignature", "X-Amz-Expires"),
                ("service", {"key": ANN, "service": "s3"}, {"key": ANN}, "InvalidSignature", "correct service: 'execute-api'"),
                ("region", {"key": ANN, "region": "eu-west-1"}, {"key": ANN}, "InvalidSignature", "valid region"),
                ("no token", {"key": temporary[:2]}, {"key": temporary}, "AccessDenied", invalid),
                ("wrong token", {"key": (*temporary[:2], "u")}, {"key": temporary, "expires": 60}, "AccessDenied", invalid),
                ("expired token", {"key": ("ASIAOLD", "s", "t")}, {"key": temporary}, "ExpiredToken", "is expired"),
                ("unsigned body", {"key": ANN, "headers": {"X-Amz-Content-SHA256": "UNSIGNED-PAYLOAD"}}, {"key": ANN},
                 "InvalidSignature", "does not match")):
            with self.subTest(name):
                self.assertEqual(self.send(REST, "/prod/things", **good).status, 200)
                self.assert_refused(self.send(REST, "/prod/things", **bad), kind, text)

    def test_a_changed_byte_is_noticed(self):
        target, fields = sign(ANN, REST, "/prod/things?a=1", "POST", b"one", {"X-Note": "one"})
        self.assertEqual(self.raw(target, fields, "POST", b"one").status, 200)
        noted = [(name, "two" if name == "X-Note" else value) for name, value in fields]
        for request in ((target, fields, "POST", b"two"), (target, fields, "PUT", b"one"), (target + "1", fields, "POST", b"one"),
                        ("/prod/thing?a=1", fields, "POST", b"one"), (target, noted, "POST", b"one"),
                        (target, [*fields, ("X-Note", "two")], "POST", b"one")):
            self.assert_refused(self.raw(*request), "InvalidSignature", "does not match")

    def test_a_method_override_must_be_signed(self):
        override = ("X-HTTP-Method-Override", "DELETE")
        target, fields = sign(ANN, REST, "/prod/things", expires=60)
        self.assertEqual(self.raw(target, fields).status, 200)
        for added in ([override], [override, ("Connection", override[0])]):
            with self.subTest(added):
                self.assert_refused(self.raw(target, [*fields, *added]), "InvalidSignature", "must be a 'SignedHeader'")
        self.assertEqual(self.send(REST, "/prod/things", ANN, "POST", headers=dict([override])).status, 200)

    def test_an_unknown_key_is_refused_before_the_body_arrives(self):
        target, fields = sign(("AKIANONE", "x"), REST, "/prod/things", "POST")
        self.assertEqual(self.raw(target, [*fields, ("Content-Length", "1000000")], "POST").status, 403)

    def test_identity_policies_decide_by_method_and_path(self):
        self.assertEqual(self.send(REST, "/prod/home/bob/x", BOB).status, 200)
        denied = self.send(REST, "/prod/home/ann/x", BOB)
        self.assertEqual(json.loads(denied.body), {"Message": (
            f"User: arn:aws:iam::{ACCOUNT}:user/bob is not authorized to perform: execute-api:Invoke on resource: "
            "arn:aws:execute-api:us-east-1:********9012:rest/prod/GET/home/ann/x")})
        self.assertEqual(self.send(REST, "/prod/home/bob/x", BOB, "PUT").status, 403)
        self.assertEqual(self.send(REST, "/prod/home/bob/x", BOB, headers={"X-HTTP-Method-Override": "DELETE"}).status, 403)
        self.assertIn(self.send(REST, "/prod/home/bob/%2e%2e/ann/x", BOB).status, (400, 403))
        for path in ("/admin", "/%61dmin", "/admin/x"):
            self.assert_refused(self.send(REST, "/prod" + path, ANN), "AccessDenied", "with an explicit deny")

    def test_the_resource_policy_joins_identity_policies(self):
        statuses = {name: self.send(SHARED, "/prod/things", key_of(name)).status for name in ("ann", "nobody", "bob", "guest", "stranger")}
        self.assertEqual(statuses, {"ann": 200, "nobody": 200, "bob": 403, "guest": 200, "stranger": 403})
        self.assertEqual(self.send(REST, "/prod/things", GUEST).status, 403)
        self.assert_refused(self.send(SHARED, "/prod/things", ANN, "DELETE"), "AccessDenied", "with an explicit deny")

    def test_the_backend_gets_the_caller_and_not_the_signature(self):
        self.assertEqual(self.send(REST, "/prod/who", ANN).status, 200)
        self.assertEqual(self.upstream.last().get("x-user"), f"arn:aws:iam::{ACCOUNT}:user/ann")
        self.assertIsNone(self.upstream.last().get("authorization"))

    def test_only_a_permitted_caller_invalidates_the_cache(self):
        fresh = {"Cache-Control": "max-age=0"}
        first = self.send(REST, "/prod/cached", ANN).body
        self.assertEqual(self.send(REST, "/prod/cached", ANN, age=5).body, first)
        self.assertEqual([self.send(REST, "/prod/cached", key).status for key in (None, NOBODY, BOB)], [403, 403, 200])
        self.assertEqual(self.send(REST, "/prod/cached", BOB, headers=fresh).status, 403)
        second = self.send(REST, "/prod/cached", ANN, headers=fresh).body
        self.assertNotEqual(second, first)
        self.assertEqual(self.send(REST, "/prod/cached", ANN).body, second)

    def test_secrets_appear_in_no_log_or_page(self):
        for host, prefix in ((REST, "/prod"), (PLAIN, "")):
            target, _ = sign(ANN, host, prefix + "/logged", expires=60)
            self.assertEqual(self.send(host, target).status, 200)
            log = self.gateway.folder / "access.log"
            wait_until(lambda log=log, prefix=prefix: f'"{prefix}/logged' in log.read_text(), "the request is logged")
            self.assertNotIn(target.rpartition("=")[2], log.read_text())
        for path in ("/config", "/iam", "/ui"):
            self.assertNotIn(ANN[1], self.gateway.admin(path).text)
        self.assertIn(ANN[0], self.gateway.admin("/iam").text)

    def test_explain_names_the_statement(self):
        def explained(url, caller, method="GET"):
            return command("explain", method, f"http://{url}", "--caller", caller, folder=self.gateway.folder).stdout

        self.assertIn("denied by statement 2 (NoAdmin) of the policy all", explained(f"{REST}/prod/admin", "ann"))
        self.assertIn("allowed by statement 1 of the policy all", explained(f"{PLAIN}/things", "ann"))
        self.assertIn("denied by statement 2 (ReadOnly) of the resource policy", explained(f"{SHARED}/prod/x", "ann", "DELETE"))
        self.assertIn("no statement of the caller's policies allows", explained(f"{REST}/prod/things", "bob"))


class UnknownConditions(unittest.TestCase):
    def test_a_document_is_refused_with_the_line(self):
        for condition, word in (({"StringEquals": {"aws:Weather": "fine"}}, "aws:Weather"),
                                ({"Resembles": {"aws:Referer": "x"}}, "Resembles"),
                                ({"IpAddress": {"aws:SourceIp": "10.0.0.0/33"}}, "aws:SourceIp")):
            text = document({"/": {"get": proxied(1)}}, policy=policy(statement("Deny", Principal="*", Condition=condition)))
            line = next(number for number, line in enumerate(text.decode().splitlines(), 1) if word in line)
            config = configuration(1, apis=[{"openapi": "api.json", "stages": {"prod": {}}}])
            with self.subTest(word), Project({"api.json": text, "tidegate.yaml": config}) as folder:
                done = command("validate", folder=folder)
                self.assertEqual(done.returncode, 1)
                self.assertIn(f"api.json:{line}:", done.stderr)

    def test_the_configuration_is_refused_with_the_line(self):
        config = ("listeners: [{address: '127.0.0.1:1'}]\niam:\n  policies:\n    p:\n      Statement:\n        - Effect: Allow\n"
                  "          Action: '*'\n          Resource: '*'\n          Condition: {Bool: {aws:SecureTransprt: true}}\n")
        with Project({"tidegate.yaml": config}) as folder:
            done = command("validate", folder=folder)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, r"tidegate.yaml:9:.*did you mean aws:SecureTransport")
