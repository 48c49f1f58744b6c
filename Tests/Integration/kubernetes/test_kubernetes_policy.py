"""TidegatePolicy against a real API server: authorizers, API keys, limits, caching, and failing closed."""
import base64
import json
import re
import secrets
import ssl

from support.certificates import Authority
from support.harness import ROOT, free_port, loopback
from support.issuers import Issuer, Key, bearer
from support.kube_api import APIError, condition, documents
from support.kube_cluster import ClusterTestCase
from support.kube_control_plane import eventually
from support.machines import Machine
from support.upstream import Upstream
from support.wire import Wire

EXAMPLE, FILTER = re.findall(r"```yaml\n(.*?)```", (ROOT / "docs/reference/kubernetes.md").read_text(), re.S)[:2]


def key(letter):
    return [("x-api-key", letter * 20)]


class Policies(ClusterTestCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.issuer = cls.enterClassContext(Issuer(Key("one", "ES256")))
        cls.pod, = cls.cluster.backend("web")
        cls.cluster.apply("""
kind: GatewayClass
metadata: { name: tidegate }
spec: { controllerName: tidegate.dev/gateway-controller }
---
kind: Gateway
metadata: { name: public }
spec:
  gatewayClassName: tidegate
  listeners: [{ name: http, protocol: HTTP, port: 80 }, { name: private, protocol: HTTP, port: 81 }]
""")
        cls.gossip = {"listen": f"10.0.0.1:{free_port()}", "keys": [base64.b64encode(secrets.token_bytes(32)).decode()]}
        cls.node = cls.cluster.node(cluster=cls.gossip)

    def route(self, name, **rule):
        """Serves the host NAME.test, with a rule `health` for /health."""
        backend = {"backendRefs": [{"name": "web", "port": 80}]}
        self.cluster.put({"kind": "HTTPRoute", "metadata": {"name": name}, "spec": {
            "parentRefs": [{"name": "public"}], "hostnames": [f"{name}.test"],
            "rules": [{**backend, **rule}, {**backend, "name": "health", "matches": [{"path": {"value": "/health"}}]}]}})

    def policy(self, name, reason="Accepted", **spec):
        if "targetRefs" not in spec:
            self.route(name)
        spec = {"targetRefs": [{"kind": "HTTPRoute", "name": name}], **spec}
        self.cluster.put({"kind": "TidegatePolicy", "metadata": {"name": name}, "spec": spec})
        self.addCleanup(self.cluster.delete, "TidegatePolicy", name)
        return self.status(name, reason)

    def status(self, name, reason):
        def current():
            policy = self.cluster.get("TidegatePolicy", name)
            status = policy.get("status", {})
            assert condition(status, "Accepted") == (str(reason == "Accepted"), reason), status
            return status["conditions"][0]["observedGeneration"] == policy["metadata"]["generation"] and status
        return eventually(current, f"the policy is {reason}")

    def secret(self, name, **entries):
        data = {entry: base64.b64encode(value.encode()).decode() for entry, value in entries.items()}
        self.cluster.put({"kind": "Secret", "metadata": {"name": name}, "data": data})

    def get(self, name, fields=(), path="/", port=80, node="127.0.0.1"):
        with Wire(port, node, timeout=30) as wire:
            return wire.request("GET", path, fields, host=f"{name}.test")

    def until(self, status, *arguments, **options):
        def matching():
            response = self.get(*arguments, **options)
            assert response.status == status, response
            return response
        return eventually(matching, f"the response is {status}")

    def test_the_examples_of_the_reference_work(self):
        self.route("orders", filters=documents(FILTER)[0])
        self.until(500, "orders")
        self.secret("partners", ada="a" * 20)
        self.cluster.apply(EXAMPLE.replace("https://login.example.com", self.issuer.url))
        self.assertEqual(self.status("orders", "Accepted")["ancestors"][0]["ancestorRef"]["name"], "public")
        for user in ("ada", "bob"):
            token = bearer(self.issuer.token(scope="read", sub=user))
            response = self.until(200, "orders", [*token, *key("a"), ("X-User", "root")])
            self.assertEqual(json.loads(response.body)["headers"]["x-user"], [user])
        self.assertEqual(self.get("orders", key("a")).status, 401)
        self.assertEqual(self.get("orders", token).status, 403)
        self.assertEqual(self.get("orders", bearer(self.issuer.token(scope="other")) + key("a")).status, 403)

    def test_a_listener_is_protected_and_one_rule_is_exempt(self):
        self.route("both")
        listener = {"kind": "Gateway", "name": "public", "sectionName": "private"}
        self.policy("private", targetRefs=[listener], authorizer=self.issuer.authorizer())
        self.policy("health", targetRefs=[{"kind": "HTTPRoute", "name": "both", "sectionName": "health"}], authorizer={"type": "none"})
        self.until(200, "both", path="/health", port=81)
        self.assertEqual([self.get("both", port=port).status for port in (80, 81)], [200, 401])

    def test_the_signing_keys_of_one_policy_are_not_valid_for_another(self):
        own = Key("one", "ES256")
        self.policy("inline", authorizer=self.issuer.authorizer(jwks=json.dumps({"keys": [own.jwk]})))
        self.policy("fetched", authorizer=self.issuer.authorizer(jwksURI=f"{self.issuer.url}/keys"))
        tokens = bearer(own.sign(self.issuer.claims())), bearer(self.issuer.token())
        self.until(401, "fetched")
        self.assertEqual([self.get(name, token).status for name in ("inline", "fetched") for token in tokens], [200, 401, 401, 200])

    def test_cognito_takes_the_tokens_of_its_pool(self):
        pools = "https://cognito-idp.us-east-1.amazonaws.com/us-east-1_"
        self.policy("pool", authorizer={
            "type": "cognito", "userPools": ["us-east-1_Ours"], "audience": ["orders"], "jwksURI": f"{self.issuer.url}/keys"})
        self.until(401, "pool")
        for claims, status in [({}, 200), ({"iss": f"{pools}Other"}, 401), ({"aud": "other"}, 401), ({"token_use": "access"}, 401)]:
            token = self.issuer.token(**{"iss": f"{pools}Ours", "token_use": "id", **claims})
            self.assertEqual(self.get("pool", bearer(token)).status, status, claims)

    def test_the_status_shows_when_a_policy_protects_nothing(self):
        self.policy("moved", authorizer=self.issuer.authorizer())
        self.cluster.patch("HTTPRoute", "moved", {"spec": {"parentRefs": [{"name": "elsewhere"}]}})
        self.assertEqual(self.status("moved", "NotAttached")["ancestors"], [])
        self.route("moved")
        self.status("moved", "Accepted")
        self.until(401, "moved")

    def test_introspection_uses_a_secret_and_a_private_authority(self):
        authority, tls = self.enterContext(Authority()), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(*authority.issue("endpoint", "IP:127.0.0.1"))
        endpoint = self.enterContext(Upstream(tls=tls))
        endpoint.on(None, lambda exchange: exchange.respond(body=json.dumps({"active": b"token=good" in exchange.read()}).encode()))
        self.secret("client", password="sesame\n", **{"ca.crt": authority.certificate.read_text()})
        self.policy("opaque", authorizer={
            "type": "introspection", "url": f"https://{loopback(endpoint.port)}/", "clientID": "gateway",
            "clientSecretRef": {"name": "client", "key": "password"}, "caCertificateRefs": [{"kind": "Secret", "name": "client"}]})
        self.until(401, "opaque", bearer("bad"))
        self.assertEqual(self.get("opaque", bearer("good")).status, 200)
        self.assertEqual(endpoint.last().get("authorization"), "Basic " + base64.b64encode(b"gateway:sesame").decode())

    def test_an_http_authorizer_decides(self):
        endpoint = self.enterContext(Upstream())
        endpoint.on(None, lambda exchange: exchange.respond(200 if exchange.request.get("cookie") else 403, [("X-Name", "ada")]))
        self.policy("forward", authorizer={
            "type": "http", "url": f"http://{loopback(endpoint.port)}/", "contextHeaders": ["X-Name"],
            "backendHeaders": {"X-User": "$context.authorizer.x-name"}})
        self.until(403, "forward")
        self.assertEqual(json.loads(self.get("forward", [("Cookie", "a=b")]).body)["headers"]["x-user"], ["ada"])

    def test_keys_follow_their_secret_and_fail_closed_without_it(self):
        self.secret("others", cy="c" * 20)
        self.policy("others", apiKeys={"secretRefs": [{"name": "others"}]})
        status = self.policy("keys", "Invalid", apiKeys={"secretRefs": [{"name": "keys"}], "quota": {"limit": 2, "period": "month"}})
        self.assertIn("Secret default/keys does not exist", status["conditions"][0]["message"])
        self.until(500, "keys", key("a"))
        self.assertEqual(self.get("others", key("c")).status, 200)
        self.secret("keys", ada="a" * 20, bob="b" * 20)
        self.until(403, "keys")
        self.assertEqual([self.get("keys", key(letter)).status for letter in "aaabc"], [200, 200, 429, 200, 403])
        self.secret("keys", ada="d" * 20)
        self.until(403, "keys", key("a"))
        self.assertEqual([self.get("keys", key(letter)).status for letter in "bd"], [403, 429])
        self.cluster.delete("Secret", "keys")
        self.until(500, "keys", key("d"))

    def test_an_invalid_policy_closes_its_route_until_it_is_deleted(self):
        for field, spec in [
            ("throttle[0].burst", {"throttle": [{"concurrent": 1, "burst": 2}]}),
            ("authorizer.jwks", {"authorizer": self.issuer.authorizer(jwks="{}")}),
        ]:
            self.assertIn(field, self.policy("broken", "Invalid", **spec)["conditions"][0]["message"])
            self.until(500, "broken")
        self.cluster.delete("TidegatePolicy", "broken")
        self.until(200, "broken")

    def test_the_schema_refuses_incomplete_policies(self):
        for spec in [{}, {"authorizer": {"type": "jwt"}}, {"authorizer": {"type": "lambda"}}, {"throttle": [{}]},
                     {"throttle": [{"rate": "fast"}]}, {"apiKeys": {"secretRefs": []}}, {"cache": {"defaultTTL": "30"}}]:
            with self.subTest(spec), self.assertRaises(APIError) as raised:
                self.cluster.put({"kind": "TidegatePolicy", "metadata": {"name": "refused"}, "spec": spec})
            self.assertEqual(raised.exception.status, 422)

    def test_two_nodes_share_a_limit_and_the_cache(self):
        self.policy("limited", throttle=[{"rate": "1/h", "burst": 1000}])
        self.policy("cached", cache={"defaultTTL": "1h30m", "bodyMax": "1Mi"})
        machine = self.cluster.attach(Machine(self))
        gossip = {**self.gossip, "listen": f"{machine.ip}:7946", "seeds": [self.gossip["listen"]]}
        self.cluster.node(self, machine=machine, cluster=gossip)

        def remaining(node):
            return int(re.search(r"r=(\d+)", self.get("limited", node=node).get("ratelimit"))[1])
        for _ in range(200):
            remaining("127.0.0.1")
        # `eventually` makes fewer than 100 attempts, so the second node cannot get there by itself.
        eventually(lambda: remaining(machine.ip) < 850, "the second node counts the requests of the first")

        def fetched_once():
            paths = [f"/{secrets.token_hex(4)}" for _ in range(8)]
            statuses = {self.get("cached", path=path, node=node).status for path in paths for node in ("127.0.0.1", machine.ip)}
            return statuses == {200} and sum(request["path"] in paths for request in self.pod.requests) == len(paths)
        eventually(fetched_once, "each response is fetched once for both nodes")
