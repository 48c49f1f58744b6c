"""JWT and Cognito authorizers: which tokens pass, what backends see of them, and how keys are fetched and kept."""
import hashlib
import hmac
import json
import subprocess
import threading
import time
import unittest
import urllib.parse

from support.cache_cluster import all_of
from support.harness import ROOT, Gateway, Process, configuration, free_port, full_only, wait_until
from support.issuers import AUDIENCE, ECHO, Issuer, Key, bearer, calling, encoded, guarded, served
from support.serverless import TOKEN, Dev, Project, command, get, node_with
from support.upstream import Upstream

KEY, OTHER = Key("first"), Key("second")
POOL = "us-east-1_Ab12Cd34E"
COGNITO = "https://cognito-idp.us-east-1.amazonaws.com"
TOOLS = ROOT / "var/test/venv/bin"


def plain(upstream, authorizer, routes=None, **sections):
    config = configuration(upstream.port, routes=routes, authorizers={"users": authorizer}, **sections)
    config["apis"][0]["authorizer"] = "users"
    return config


class Tokens(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.curves = [Key(name, name) for name in ("ES256", "ES384", "ES512", "EdDSA")]
        cls.weak = Key("weak", bits=1024)
        cls.issuer = issuer = cls.enterClassContext(Issuer(KEY, cls.weak, *cls.curves))
        cls.upstream = cls.enterClassContext(Upstream())
        main = {"upstream": "main"}
        config = plain(cls.upstream, issuer.authorizer(), {
            "$default": {**main, "request_headers": {"set": {"X-User": "$$context.authorizer.claims.sub",
                                                             "X-Groups": "$$context.authorizer.claims.groups"}}},
            "GET /open": {**main, "authorizer": "none"}, "GET /write": {**main, "scopes": ["write", "admin"]},
            "GET /strict": {**main, "authorizer": "strict"}, "GET /cookie": {**main, "authorizer": "cookie"},
            "GET /cached": {**main, "cache": {}}, "GET /limited": {**main, "throttle": {"rate": "2/h", "by": ["claim:sub"]}},
        }, issuers={COGNITO: {"address": issuer.url}}, functions={"echo": ECHO}, function_host={"isolation": "none"},
            log={"access": "access.log"})
        config["authorizers"]["strict"] = issuer.authorizer(
            algorithms=["PS256"], leeway="10m", claims={"realm.roles": ["admin"], "email": []})
        config["authorizers"]["cookie"] = issuer.authorizer(identity=["cookie:session"])
        config["admin"]["token"] = TOKEN
        http = guarded("http", {"users": {"type": "jwt", "identitySource": "$request.header.Authorization",
                                          "jwtConfiguration": {"issuer": issuer.url, "audience": [AUDIENCE]}}},
                       {"/any": {"users": []}, "/write": {"users": ["write"]}}, calling("echo", "2.0"))
        rule = {"claimName": "tenant", "format": "SINGLE_STRING", "required": True, "expectedValues": ["acme"]}
        rest = guarded("rest", {
            "pool": {"type": "cognito_user_pools", "providerARNs": [f"arn:aws:cognito-idp:us-east-1:123456789012:userpool/{POOL}"]},
            "users": {"type": "jwt", "jwtConfiguration": {
                "defaultAlgorithms": ["ES256"], "issuers": [{"issuer": issuer.url, "audiences": [AUDIENCE], "additionalClaims": [rule]}]}},
        }, {"/id": {"pool": []}, "/access": {"pool": ["orders/read"]}, "/jwt": {"users": []}}, calling("echo"))
        bare = guarded("bare", {}, {"/any": {}, "/open": {}}, calling("echo"))
        config["apis"] += [served("http", "http"), served("rest", "rest"),
                           served("bare", "rest", authorizer="users", stages={"prod": {"methods": {"GET /open": {"authorizer": "none"}}}})]
        cls.gateway = cls.enterClassContext(node_with(config, {"http.json": http, "rest.json": rest, "bare.json": bare}))

    def ask(self, target, token, host="a.test"):
        return get(self.gateway.port(), target, bearer(token) if token else [], host=host)

    def test_every_allowed_algorithm_is_verified(self):
        signers = [(KEY, f"{family}{bits}") for family in ("RS", "PS") for bits in (256, 384, 512)]
        for key, algorithm in signers + [(key, key.algorithm) for key in self.curves]:
            with self.subTest(algorithm):
                token = key.sign(self.issuer.claims(), alg=algorithm)
                head, _, signature = token.split(".")
                forged = f"{head}.{encoded(self.issuer.claims(sub='eve'))}.{signature}"
                self.assertEqual([self.ask("/", each).status for each in (token, forged, token)], [200, 401, 200])

    def refused_tokens(self):
        issuer, now = self.issuer, int(time.time())
        good, claims = issuer.token(), encoded(issuer.claims())
        symmetric = f"{encoded({'alg': 'HS256', 'kid': KEY.name})}.{claims}"
        digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
        return {
            "unsigned": (f"{encoded({'alg': 'none', 'kid': KEY.name})}.{claims}.", "algorithm"),
            "without signature": (good.rsplit(".", 1)[0] + ".", "signature"),
            "HMAC with the public key": (
                f"{symmetric}.{encoded(hmac.digest(KEY.jwk['n'].encode(), symmetric.encode(), hashlib.sha256))}", "algorithm"),
            "algorithm of another key": (self.curves[0].sign(issuer.claims(), kid=KEY.name), "signature"),
            "wrong key": (OTHER.sign(issuer.claims(), kid=KEY.name), "signature"),
            "embedded key": (OTHER.sign(issuer.claims(), jwk=OTHER.jwk), "no key"),
            "weak key": (self.weak.sign(issuer.claims()), "no key"),
            "expired": (issuer.token(exp=now - 1), "expired"), "no expiry": (issuer.token(exp=None), "expiration"),
            "expiry as text": (issuer.token(exp=str(now + 3600)), "malformed"),
            "not yet valid": (issuer.token(nbf=now + 900), "not valid yet"), "issued later": (issuer.token(iat=now + 900), "not valid yet"),
            "wrong audience": (issuer.token(aud="billing"), "audience"), "no audience": (issuer.token(aud=None), "audience"),
            "client id beside a wrong audience": (issuer.token(aud="billing", client_id=AUDIENCE), "audience"),
            "wrong issuer": (issuer.token(iss=issuer.url + "/"), "issuer"),
            "duplicate claim": (KEY.sign('{"sub":"root",' + json.dumps(issuer.claims())[1:]), "duplicate"),
            "critical header": (KEY.sign(issuer.claims(), crit=["exp"]), "critical"),
            "oversized": (issuer.token(padding="x" * 13000), "larger"),
            "changed byte": (good[:-20] + ("B" if good[-20] == "A" else "A") + good[-19:], "signature"),
            "changed unused bit": (good[:-1] + digits[digits.index(good[-1]) ^ 1], "malformed"),
            "not a token": ("hello", "segments"),
        }

    def test_each_refused_token_gets_the_error_of_aws_and_its_twin_passes(self):
        for host, path in (("a.test", "/"), ("http.test", "/any")):
            for name, (token, reason) in self.refused_tokens().items():
                with self.subTest(host=host, token=name):
                    self.assertEqual(self.ask(path, self.issuer.token(), host).status, 200)
                    response = self.ask(path, token, host)
                    self.assertEqual((response.status, response.body), (401, b'{"message":"Unauthorized"}'))
                    self.assertRegex(response.get("www-authenticate"),
                                     f'^Bearer scope="" error="invalid_token" error_description=".*{reason}')

    def test_the_forms_that_aws_accepts_pass(self):
        token = self.issuer.token()
        for value in (token, f"bearer {token}", f"Bearer {self.issuer.token(aud=['x', AUDIENCE])}",
                      f"Bearer {self.issuer.token(aud=None, client_id=AUDIENCE)}", f"Bearer {KEY.sign(self.issuer.claims(), kid=None)}"):
            self.assertEqual(self.gateway.get("/", [("Authorization", value)]).status, 200, value)

    def test_a_request_needs_exactly_one_token_unless_its_route_is_open(self):
        missing = self.ask("/", None)
        self.assertEqual((missing.status, missing.get("www-authenticate")), (401, "Bearer"))
        self.assertEqual(self.gateway.get("/", bearer(self.issuer.token()) + bearer("other")).status, 401)
        self.assertEqual(self.ask("/open", None).status, 200)
        self.assertEqual([self.gateway.get("/cookie", [("Cookie", f"a=b; session={value}")]).status
                          for value in (self.issuer.token(), "x")], [200, 401])

    def test_a_token_that_was_accepted_is_refused_once_it_expires(self):
        def accepted():
            token = self.issuer.token(exp=int(time.time()) + 2)
            return self.ask("/", token).status == 200 and token
        token = wait_until(accepted, "a short-lived token passes")
        wait_until(lambda: self.ask("/", token).status == 401, "the token expires")

    def test_a_route_needs_one_of_its_scopes(self):
        for claims, status in (({"scope": "read write"}, 200), ({"scp": ["admin"]}, 200), ({"scope": "writer"}, 403), ({}, 403)):
            self.assertEqual(self.ask("/write", self.issuer.token(**claims)).status, status, claims)
        response = self.ask("/write", self.issuer.token(scope="read"), "http.test")
        self.assertEqual((response.status, response.body), (403, b'{"message":"Forbidden"}'))
        self.assertIn('scope="write" error="insufficient_scope"', response.get("www-authenticate"))

    def test_algorithms_claim_rules_and_leeway_belong_to_one_authorizer(self):
        good = {"realm": {"roles": ["user", "admin"]}, "email": "ada@example.com", "exp": int(time.time()) - 60}
        for changes, algorithm, status in (({}, "PS256", 200), ({}, "RS256", 401), ({"email": None}, "PS256", 401),
                                           ({"realm": {"roles": ["user"]}}, "PS256", 401), ({"exp": 1000}, "PS256", 401)):
            self.assertEqual(self.ask("/strict", KEY.sign(self.issuer.claims(**good | changes), alg=algorithm)).status, status, changes)
        token = self.issuer.token()
        with self.gateway.wire() as wire:
            self.assertEqual([wire.request("GET", path, bearer(token)).status for path in ("/", "/strict")], [200, 401])

    def test_claims_reach_the_upstream_and_a_client_cannot_forge_them(self):
        self.gateway.get("/", [*bearer(self.issuer.token(groups=["a", "b"])), ("X-User", "root")])
        self.assertEqual((self.upstream.last().all("x-user"), self.upstream.last().get("x-groups")), (["ada"], "a,b"))
        self.gateway.get("/", [*bearer(self.issuer.token()), ("X-Groups", "admin")])
        self.assertFalse(self.upstream.last().get("x-groups"))
        self.gateway.get("/", bearer(self.issuer.token(sub="a\r\nX-Admin: 1")))
        self.assertIsNone(self.upstream.last().get("x-admin"))

    def test_a_function_gets_the_claims_as_texts(self):
        claims = self.issuer.claims(groups=["a", "b"], scope="read write", verified=True)
        context = json.loads(self.ask("/write", KEY.sign(claims), "http.test").body)["requestContext"]
        texts = {**claims, "groups": "[a b]", "verified": "true", "iat": str(claims["iat"]), "exp": str(claims["exp"])}
        self.assertEqual(context["authorizer"], {"jwt": {"claims": texts, "scopes": ["read", "write"]}})

    def test_a_cached_response_is_only_for_callers_with_a_token(self):
        self.upstream.on("/cached", lambda x: x.respond(200, [("Cache-Control", "public, max-age=600")], b"secret"))
        wait_until(lambda: self.ask("/cached", self.issuer.token()).get("age") is not None, "the response is cached")
        self.assertEqual([self.ask("/cached", token).status for token in (None, self.issuer.token(exp=1))], [401, 401])

    def test_limits_count_by_the_verified_claim(self):
        forged = OTHER.sign(self.issuer.claims(sub="bob"), kid=KEY.name)
        tokens = [forged] * 3 + [self.issuer.token(sub="bob", jti=str(i)) for i in range(3)] + [self.issuer.token(sub="eve")]
        self.assertEqual([self.ask("/limited", token).status for token in tokens], [401, 401, 401, 200, 200, 429, 200])

    def test_cognito_takes_id_tokens_without_scopes_and_access_tokens_with_them(self):
        pool = f"{COGNITO}/{POOL}"
        identity = self.issuer.token(iss=pool, token_use="id", exp=4102444800, **{"cognito:groups": ["a", "b"]})
        access = self.issuer.token(iss=pool, token_use="access", aud=None, client_id="app", scope="orders/read")
        for path, token, status in (("id", identity, 200), ("id", access, 401), ("access", access, 200), ("access", identity, 401),
                                    ("access", self.issuer.token(iss=pool, token_use="access", scope="other"), 401),
                                    ("id", self.issuer.token(iss=f"{COGNITO}/us-east-1_Other", token_use="id"), 401), ("id", None, 401)):
            response = self.ask(f"/prod/{path}", token, "rest.test")
            self.assertEqual(response.status, status, (path, token))
            if status == 401:
                self.assertEqual((response.body, response.get("x-amzn-errortype")),
                                 (b'{"message":"Unauthorized"}', "UnauthorizedException"))
        claims = json.loads(self.ask("/prod/id", identity, "rest.test").body)["requestContext"]["authorizer"]["claims"]
        self.assertEqual((claims["cognito:groups"], claims["exp"]), ("a,b", "Fri Jan 01 00:00:00 UTC 2100"))
        expired = self.ask("/prod/id", self.issuer.token(iss=pool, token_use="id", exp=1000), "rest.test")
        self.assertEqual((expired.status, expired.body), (401, b'{"message":"The incoming token has expired"}'))

    def test_the_jwt_authorizer_of_a_rest_api_has_algorithms_and_claim_rules(self):
        for key, tenant, status in ((self.curves[0], "acme", 200), (KEY, "acme", 401), (self.curves[0], "other", 401),
                                    (self.curves[0], ["acme"], 401), (self.curves[0], None, 401)):
            self.assertEqual(self.ask("/prod/jwt", key.sign(self.issuer.claims(tenant=tenant)), "rest.test").status, status, tenant)

    def test_the_configuration_can_protect_a_document(self):
        self.assertEqual([self.ask(path, token, "bare.test").status for path, token in
                          (("/prod/any", None), ("/prod/any", self.issuer.token()), ("/prod/open", None))], [401, 200, 200])

    def test_no_log_or_page_shows_a_token(self):
        token = self.issuer.token(jti="logged")
        self.ask("/logged", token + "x")
        self.ask("/logged/last", token)
        log = self.gateway.folder / "access.log"
        wait_until(lambda: "/logged/last" in log.read_text(), "the request is logged")
        pages = [self.gateway.admin(path, fields={"Authorization": f"Bearer {TOKEN}"}).text for path in ("/authorizers", "/ui", "/limits")]
        self.assertEqual({KEY.name, "ES256"} - {name for entry in json.loads(pages[0])["issuers"] for name in entry["keys"]}, set())
        for text in (log.read_text(), self.gateway.process.output, *pages):
            self.assertNotIn(token.split(".")[1][:40], text)


class Keys(unittest.TestCase):
    def serve(self, **issuer_settings):
        self.issuer = self.enterContext(Issuer(KEY))
        config = plain(self.enterContext(Upstream()), self.issuer.authorizer(), issuers={self.issuer.url: issuer_settings})
        self.gateway = self.enterContext(Gateway(config))

    def status(self, key=KEY, **header):
        return self.gateway.get("/", bearer(key.sign(self.issuer.claims(), **header))).status

    def test_concurrent_first_requests_share_one_fetch_and_unknown_keys_cause_few(self):
        self.serve()
        self.assertEqual(self.issuer.fetches, 0)
        self.assertEqual(all_of([self.status] * 16), [200] * 16)
        self.assertEqual(self.issuer.fetches, 1)
        started = time.monotonic()
        self.assertEqual({self.status(kid=f"unknown-{i}") for i in range(60)}, {401})
        self.assertLessEqual(self.issuer.fetches, 4 + (time.monotonic() - started) / 5)

    def test_a_new_key_works_at_once_and_a_withdrawn_key_stops_working(self):
        self.serve(refresh="1s")
        with self.gateway.wire() as wire:
            old = bearer(self.issuer.token())
            self.assertEqual(wire.request("GET", "/", old).status, 200)
            self.issuer.keys = [KEY, OTHER]
            wait_until(lambda: self.status(OTHER) == 200, "the new key is fetched")
            self.issuer.keys = [OTHER]
            wait_until(lambda: wire.request("GET", "/", old).status == 401, "the cached token of the withdrawn key is refused")

    def test_known_keys_outlast_an_outage_and_a_restart(self):
        self.serve(refresh="1s")
        self.assertEqual(self.status(), 200)
        wait_until((self.gateway.folder / "var/issuer-keys").exists, "the keys are stored")
        self.issuer.on("/keys", lambda x: x.respond(200, body=b"<html>maintenance</html>"))
        wait_until(lambda: "cannot fetch an issuer's keys" in self.gateway.process.output, "the failure is logged")
        self.assertEqual((self.status(), self.status(OTHER)), (200, 401))
        self.issuer.stop()
        self.gateway.stop()
        self.gateway.start()
        self.assertEqual((self.status(), self.status(OTHER), self.status(OTHER, kid=KEY.name)), (200, 401, 401))
        self.issuer.start()

    def test_a_slow_issuer_delays_only_tokens_with_unknown_keys(self):
        self.serve()
        self.assertEqual(self.status(), 200)
        asked, release = threading.Event(), threading.Event()
        self.issuer.on("/keys", lambda x: (asked.set(), release.wait(30), x.respond(503)))

        def known():
            asked.wait(30)
            statuses = {self.status() for _ in range(8)}
            release.set()
            return statuses
        self.assertEqual(all_of([lambda: self.status(OTHER), known]), [401, {200}])

    def test_a_discovery_document_of_another_issuer_or_with_plain_http_keys_is_not_trusted(self):
        self.serve()
        for document in ({"issuer": "https://other.test", "jwks_uri": f"{self.issuer.url}/keys"},
                         {"issuer": self.issuer.url, "jwks_uri": f"http://0.0.0.0:{self.issuer.port}/keys"}):
            self.issuer.on("/.well-known/openid-configuration", lambda x, sent=document: x.respond(body=json.dumps(sent).encode()))
            self.assertEqual((self.status(), self.issuer.fetches), (401, 0))


class Development(unittest.TestCase):
    def test_the_example_works_with_test_tokens(self):
        example = ROOT / "examples/authorization"
        folder = self.enterContext(Project({name: (example / name).read_text() for name in ("template.yaml", "src/index.mjs")}))
        issuer = self.enterContext(Issuer(KEY))
        dev = self.enterContext(Dev(folder, "--parameter", f"Issuer={issuer.url}"))
        self.assertIn("tidegate token", dev.process.output)

        def token(*options):
            made = command("token", "--address", str(dev.port), *options, folder=folder)
            self.assertEqual(made.returncode, 0, made.stderr)
            return bearer(made.stdout.strip())
        self.assertEqual(dev.get("/orders").status, 401)
        self.assertEqual(json.loads(dev.get("/orders", token("--claim", "sub=bob")).body), {"route": "GET /orders", "caller": "bob"})
        self.assertEqual([dev.get("/orders", fields, "POST").status for fields in (token(), token("--scope", "orders/write"))], [403, 200])
        self.assertEqual([dev.get("/orders", fields).status for fields in (token("--expires-in=-1"), bearer(issuer.token()))], [401, 200])
        self.assertEqual([dev.get("/feed", [("X-Partner-Key", key)]).status for key in ("demo-key", "other")], [200, 403])
        self.assertEqual(dev.get("/.tidegate/token", [("Origin", "http://page.test")], "POST", b"{}").status, 403)
        self.assertIn("Users", command("token", "--address", str(dev.port), "--authorizer", "Nobody", folder=folder).stderr)
        with Upstream() as upstream, Gateway(plain(upstream, issuer.authorizer())) as production:
            self.assertEqual(production.get("/", token()).status, 401)
            self.assertEqual(production.get("/.tidegate/token", (), "POST", b"{}").status, 401)


SIGN_IN = """
import boto3, json, sys
idp = boto3.client("cognito-idp", "us-east-1", endpoint_url=sys.argv[1], aws_access_key_id="test", aws_secret_access_key="test")
pool = idp.create_user_pool(PoolName="users")["UserPool"]["Id"]
client = idp.create_user_pool_client(UserPoolId=pool, ClientName="app")["UserPoolClient"]["ClientId"]
idp.admin_create_user(UserPoolId=pool, Username="ada")
idp.admin_set_user_password(UserPoolId=pool, Username="ada", Password="Pa55word!x", Permanent=True)
result = idp.initiate_auth(ClientId=client, AuthFlow="USER_PASSWORD_AUTH", AuthParameters={"USERNAME": "ada", "PASSWORD": "Pa55word!x"})
print(json.dumps({"pool": pool, "client": client, **result["AuthenticationResult"]}))
"""


class RealIssuers(unittest.TestCase):
    def start(self, *program):
        port = free_port()
        process = Process([*program, "--port", port], self.enterContext(Project({})), {"AWS_EC2_METADATA_DISABLED": "true"})
        self.addCleanup(process.kill)

        def listens():
            process.require_alive()
            try:
                return get(port, "/")
            except OSError:
                return False
        wait_until(listens, f"{program[0]} listens", 120)
        return port

    @full_only
    def test_tokens_of_motos_cognito(self):
        address = f"http://127.0.0.1:{self.start(TOOLS / 'moto_server')}"
        signed = subprocess.run([TOOLS / "python3", "-c", SIGN_IN, address], capture_output=True, text=True, timeout=120, check=True,
                                env={"AWS_EC2_METADATA_DISABLED": "true"})
        user = json.loads(signed.stdout)
        routes = {"GET /id": {"upstream": "main"}, "GET /access": {"upstream": "main", "scopes": ["aws.cognito.signin.user.admin"]}}
        authorizer = {"type": "cognito", "user_pools": [user["pool"]], "audience": [user["client"]]}
        with Upstream() as upstream, Gateway(plain(upstream, authorizer, routes, issuers={COGNITO: {"address": address}})) as gateway:
            statuses = [gateway.get(path, bearer(user[kind])).status for path in ("/id", "/access") for kind in ("IdToken", "AccessToken")]
        self.assertEqual(statuses, [200, 401, 401, 200])

    def test_tokens_of_oidc_provider_mock(self):
        port = self.start(TOOLS / "oidc-provider-mock")
        host, form = f"localhost:{port}", [("Content-Type", "application/x-www-form-urlencoded")]

        def sign_in(client):
            grant = {"client_id": client, "redirect_uri": "http://127.0.0.1/back"}
            query = urllib.parse.urlencode({**grant, "response_type": "code", "scope": "openid"})
            back = get(port, f"/oauth2/authorize?{query}", form, "POST", b"sub=ada", host=host)
            self.assertEqual(back.status, 302, back.body[:300])
            code = urllib.parse.parse_qs(urllib.parse.urlsplit(back.get("location")).query)["code"][0]
            body = urllib.parse.urlencode({**grant, "grant_type": "authorization_code", "code": code, "client_secret": "any"})
            return json.loads(get(port, "/oauth2/token", form, "POST", body.encode(), host=host).body)["id_token"]
        authorizer = {"type": "jwt", "issuer": f"http://{host}", "audience": [AUDIENCE]}
        with Upstream() as upstream, Gateway(plain(upstream, authorizer)) as gateway:
            self.assertEqual([gateway.get("/", bearer(sign_in(client))).status for client in (AUDIENCE, "billing")], [200, 401])
