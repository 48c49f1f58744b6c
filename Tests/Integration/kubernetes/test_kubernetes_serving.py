"""How nodes serve what Kubernetes defines: ports, endpoints, TLS, policies across nodes, restarts and views."""
import base64
import concurrent.futures
import json
import os
import signal
import socket
import ssl
import subprocess
import threading

from kube_serving import ServingTestCase, bundle, bundle_refs, echoed, item, policy, route, secret
from support.certificates import Authority
from support.harness import free_port, loopback
from support.issuers import AUDIENCE, Issuer, Key, bearer
from support.kube_control_plane import eventually
from support.kube_echo import server_context
from support.machines import Machine, Node
from support.wire import Wire

OPERATOR_KEY, TENANT_KEY = "the-key-of-the-operator-0001", "the-key-of-a-tenant-00000001"


def https(*secrets, **listener):
    return {"protocol": "HTTPS", "tls": {"certificateRefs": [{"name": name} for name in secrets]}, **listener}


def trusting(authority, name, certificate=None):
    context = ssl.create_default_context(cafile=authority.certificate)
    if certificate:
        context.load_cert_chain(*certificate)
    return {"tls": context, "server_name": name}


class Serving(ServingTestCase):
    """One node, which also serves an API of its configuration file. Some tests add a second."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.gossip = {"listen": "10.0.0.1:7946", "seeds": ["10.0.0.1:7946"], "keys": [base64.b64encode(os.urandom(32)).decode()]}
        cls.file = {
            "listeners": [{"address": "0.0.0.0:6000"}],
            "apis": [{"name": "filed", "hosts": ["*"], "routes": {
                "GET /filed": {"mock": {"status": 200}}, "GET /keyed": {"mock": {"status": 200}, "api_key_required": True}}}],
            "usage_plans": {"gold": {"apis": ["filed"]}}, "api_keys": {"operator": {"value": OPERATOR_KEY, "plans": ["gold"]}}}
        cls.node = cls.cluster.node(node={"name": "first", "workers": 2, "data": "var"}, cluster=cls.gossip, **cls.file)
        cls.authority, cls.stranger = cls.enterClassContext(Authority()), cls.enterClassContext(Authority("Stranger"))

    def serve(self, *more):
        """The Gateway comes last, so that every worker has all routes and policies when its port opens."""
        self.apply(*more, route("shop", path="/shop"))
        self.cluster.await_known(self.node, "Service", "EndpointSlice", "HTTPRoute", "TidegatePolicy")
        self.apply(self.gateway())
        self.await_status(200, "/shop")

    def issue(self, name, *hosts, authority=None):
        self.cluster.tls_secret(name, *(authority or self.authority).issue(name, *(f"DNS:{host}" for host in hosts)), self.space)

    def tidegate(self, verb, *arguments):
        return subprocess.run([*self.node.command(verb), *arguments], capture_output=True, text=True, timeout=200)

    def test_a_gateway_and_the_file_do_not_share_routes_or_ports(self):
        self.serve()
        self.assertEqual([self.node.get("/filed").status, self.node.get("/shop").status, self.get("/filed").status], [200, 404, 404])
        self.addCleanup(self.node.write, self.node.config)
        self.node.write({**self.node.config, "listeners": [*self.file["listeners"], {"address": f"0.0.0.0:{self.port}"}]})
        self.assertIn("collides", str(self.node.post("/reload")))
        with Wire(self.port, timeout=30) as wire:
            wire.request("GET", "/shop")
            self.cluster.delete("Gateway", "edge", self.space)
            self.assertTrue(wire.ends())
        eventually(self.is_refused, "the port is closed")

    def test_connections_survive_changes_and_reloads(self):
        self.serve()
        with Wire(self.port, timeout=30) as wire:
            peer = echoed(wire.request("GET", "/shop"))["peer"]
            self.apply(route("other", path="/other"))
            self.await_status(200, "/other")
            for changes in ({"listeners": [{"address": "127.0.0.1:6001"}, *self.file["listeners"]], "throttle": {"rate": 9999}}, {}):
                self.node.write({**self.node.config, **changes})
                self.assertEqual(self.node.post("/reload")[0], 200)
                self.assertEqual(echoed(wire.request("GET", "/shop"))["peer"], peer)
            added = self.cluster.pod("shop", self.space)
            self.cluster.publish("shop", self.space)
            eventually(lambda: echoed(wire.request("GET", "/shop"))["pod"] == added.name, "the new pod gets requests")
            self.assertIn(peer, [echoed(wire.request("GET", "/shop"))["peer"] for _ in range(40)])

    def test_a_terminating_endpoint_finishes_its_requests_and_gets_no_more(self):
        self.serve()
        release, respond = threading.Event(), self.pod.respond
        self.pod.respond = lambda request: (request["path"] != "/shop/slow" or release.wait(90)) and respond(request)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            slow = pool.submit(self.get, "/shop/slow")
            eventually(lambda: self.pod.requests[-1]["path"] == "/shop/slow", "the request has arrived")
            successor, self.pod.terminating = self.cluster.pod("shop", self.space), True
            self.cluster.publish("shop", self.space)
            eventually(lambda: {echoed(self.get("/shop"))["pod"] for _ in range(20)} == {successor.name}, "only the new pod is used")
            release.set()
            self.assertEqual(echoed(slow.result())["pod"], self.pod.name)
        eventually(lambda: not self.pod.servers[0].connections, "its connections are closed", 30)
        self.cluster.delete("EndpointSlice", "shop-pods", self.space)
        self.await_status(503, "/shop")

    def test_a_removed_backend_loses_its_connections(self):
        self.serve()
        self.cluster.delete("HTTPRoute", "shop", self.space)
        eventually(lambda: not self.pod.servers[0].connections, "its connections are closed", 30)

    def test_an_authorizer_at_the_admin_listener_fails_closed(self):
        url = f"http://localhost:{self.node.admin_port}/healthz"
        self.serve(policy("a", authorizer={"type": "http", "url": url}), route("a", path="/a"))
        self.await_status(500, "/a")
        eventually(lambda: "admin or private listener" in self.node.admin("/kubernetes").text, "the error is listed")

    def test_an_external_name_is_resolved_but_does_not_lead_to_the_admin_listener(self):
        ports = {"healthz": self.node.admin_port, "filed": 6000}
        paths = [{"path": f"/{name}", "pathType": "Exact", "backend": {"service": {"name": "local", "port": {"number": port}}}}
                 for name, port in ports.items()]
        self.apply(
            item("Service", "local", type="ExternalName", externalName="localhost"),
            item("IngressClass", "tidegate", controller="tidegate.dev/gateway-controller"),
            item("Ingress", "local", ingressClassName="tidegate", rules=[{"http": {"paths": paths}}]))
        self.port = 80
        self.await_status(200, "/filed")
        self.assertEqual(eventually(lambda: {self.get("/healthz").status} - {404}, "the worker has the Ingress"), {503})

    def test_cached_responses_can_be_inspected_and_purged(self):
        self.serve(policy("a", cache={"defaultTTL": "1h"}), route("a", path="/a"))
        eventually(lambda: "hit" in self.get("/a").get("cache-status", ""), "the response is cached")
        eventually(lambda: self.node.json(f"/cache?url=http://a.test:{self.port}/a").get("entries"), "the entry is listed")
        self.assertEqual(self.node.post("/purge?wait=5s", url="http://a.test/a")[1]["applied"], ["first"])
        self.assertNotIn("hit", self.get("/a").get("cache-status"))

    def test_certificates_follow_the_server_name_and_their_secrets(self):
        for name, host in (("exact", "a.shop.test"), ("one", "b.shop.test"), ("two", "c.d.shop.test")):
            self.issue(name, host)
        self.apply(self.gateway(https("one", "two", hostname="*.shop.test"), https("exact", hostname="a.shop.test")), route("shop"))
        for host in ("a.shop.test", "b.shop.test", "c.d.shop.test"):
            self.await_status(200, **trusting(self.authority, host))
        self.assertIn("c.d.shop.test", self.node.admin("/certs").text)
        with Wire(self.port, **trusting(self.authority, "a.shop.test")) as wire:
            wire.request("GET", "/", host="a.shop.test")
            self.issue("exact", "a.shop.test", authority=self.stranger)
            self.await_status(200, **trusting(self.stranger, "a.shop.test"))
            self.assertEqual(wire.request("GET", "/", host="a.shop.test").status, 200)

    def test_client_certificates_and_their_insecure_fallback(self):
        def gateway(mode):
            validation = {"caCertificateRefs": bundle_refs("clients"), "mode": mode}
            return self.gateway(https("site"), tls={"frontend": {"default": {"validation": validation}}})
        self.issue("site", "a.test")
        valid, invalid = (trusting(self.authority, "a.test", ca.issue("client", client=True)) for ca in (self.authority, self.stranger))
        self.apply(bundle("clients", self.authority), gateway("AllowInsecureFallback"), route("shop"))
        for client in (valid, invalid, trusting(self.authority, "a.test")):
            self.await_status(200, **client)
        with Wire(self.port, timeout=30, **invalid) as wire:
            wire.request("GET", "/")
            session = wire.socket.session
            self.apply(gateway("AllowValidOnly"))
            self.assertTrue(wire.ends())
        eventually(lambda: self.is_refused(**invalid, session=session), "the session is not resumed")
        eventually(lambda: self.is_refused(**trusting(self.authority, "a.test")), "a client without a certificate is refused")
        self.await_status(200, **valid)

    def test_backends_are_verified_by_authority_host_and_uri(self):
        certificate = self.authority.issue("vault", "DNS:vault.test", "URI:spiffe://test/vault")
        self.cluster.backend("vault", self.space, tls=server_context(*certificate, self.authority.certificate))
        self.cluster.tls_secret("own", *self.authority.issue("own", client=True), self.space)
        self.apply(
            bundle("good", self.authority), bundle("bad", self.stranger), route("vault", "vault", 443),
            self.gateway(tls={"backend": {"clientCertificateRef": {"name": "own"}}}))
        uri, host = {"type": "URI", "uri": "spiffe://test/vault"}, {"type": "Hostname", "hostname": "vault.test"}
        for trust, name, names, status in [
                ("good", "vault.test", [], 200), ("good", "other.test", [], 502), ("good", "other.test", [uri], 200),
                ("bad", "vault.test", [uri], 502), ("good", "other.test", [host], 200),
                ("good", "vault.test", [{**uri, "uri": "spiffe://test/vaul"}], 502)]:
            validation = {"caCertificateRefs": bundle_refs(trust), "hostname": name, "subjectAltNames": names}
            target = {"group": "", "kind": "Service", "name": "vault"}
            self.apply(item("BackendTLSPolicy", "vault", targetRefs=[target], validation=validation))
            response = self.await_status(status)
            if status == 200:
                seen = echoed(response)["tls"]
                self.assertEqual((seen["serverName"], len(seen["peerCertificates"])), (name, 1))

    def test_an_api_key_is_valid_only_where_its_policy_applies(self):
        def statuses(value):
            fields = [("x-api-key", value)]
            return [self.get("/a", fields).status, self.get("/b", fields).status, self.node.get("/keyed", fields).status]
        self.serve(secret("a", ada=TENANT_KEY), secret("b", bob=OPERATOR_KEY), *(
            each for name in "ab" for each in (policy(name, apiKeys={"secretRefs": [{"name": name}]}), route(name, path=f"/{name}"))))
        eventually(lambda: (statuses(TENANT_KEY), statuses(OPERATOR_KEY)) == ([200, 403, 403], [403, 200, 200]), "each key has its routes")
        keys = {key["name"].split("/")[-1]: key for key in self.node.json("/api-keys")["keys"]}
        self.assertEqual((keys["ada"]["origin"], keys["operator"]["plans"]), ("kubernetes", ["gold"]))
        self.apply(secret("b", bob=TENANT_KEY))
        eventually(lambda: (statuses(TENANT_KEY), statuses(OPERATOR_KEY)) == ([200, 200, 403], [403, 403, 200]), "the key is rotated")

    def test_the_keys_that_one_policy_gives_an_issuer_do_not_reach_another(self):
        issuer, forged = self.enterContext(Issuer(Key("k", "ES256"))), Key("k", "ES256")
        jwt = {"type": "jwt", "issuer": issuer.url, "audience": [AUDIENCE]}
        self.serve(
            policy("a", authorizer={**jwt, "jwks": json.dumps({"keys": [forged.jwk]})}), route("a", path="/a"),
            policy("b", authorizer=jwt), route("b", path="/b"))
        for token, expected in ((forged.sign(issuer.claims()), [200, 401]), (issuer.token(), [401, 200])):
            self.assertEqual([self.get(path, bearer(token)).status for path in ("/a", "/b")], expected)

    def test_a_node_that_joins_later_shares_limits_and_the_cache(self):
        self.serve(
            policy("limited", throttle=[{"rate": "10/d"}]), route("limited", path="/limited"),
            policy("cached", cache={"defaultTTL": "1h"}), route("cached", path="/cached"))
        machine = self.cluster.attach(Machine(self))
        second = self.cluster.node(self, machine=machine, cluster={**self.gossip, "listen": f"{machine.ip}:7946"}, **self.file)
        self.addCleanup(second.stop)
        addresses, rounds = ["127.0.0.1", machine.ip], iter(range(1000))

        def fetches():
            before, number = len(self.pod.requests), next(rounds)
            for index in range(12):
                for address in addresses:
                    echoed(self.get(f"/cached/{number}/{index}", address=address))
            return len(self.pod.requests) - before
        eventually(lambda: fetches() == 12, "each URL is fetched once")
        statuses = []

        def is_limited(address):
            statuses.append(self.get("/limited", address=address).status)
            return statuses[-1] == 429
        for address in addresses:
            eventually(lambda address=address: is_limited(address), "the limit is reached")
        # Separate counts would admit 20. The exact number holds only while the deciding node responds within 12 ms.
        self.assertEqual(set(statuses), {200, 429})
        self.assertTrue(5 <= statuses.count(200) <= 15, statuses)

    def test_a_port_opens_when_it_becomes_free(self):
        self.serve()
        self.node.stop()
        with socket.create_server(("0.0.0.0", self.port)):
            self.node.start()
            self.assertIn(f"port {self.port}", [each["subject"] for each in self.node.json("/kubernetes")["errors"]])
        self.await_status(200, "/shop")
        eventually(lambda: f"port {self.port}" not in self.node.admin("/kubernetes").text, "the error is gone")

    def test_no_connection_is_refused_after_a_crash_or_during_an_upgrade(self):
        self.serve()
        crashed = self.node.serving_pid
        os.kill(crashed, signal.SIGKILL)
        eventually(lambda: crashed not in self.node.serving_pids, "the process has ended")
        self.assertEqual(self.get("/shop").status, 200)
        eventually(self.node.is_ready, "the node is ready")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            upgrade = pool.submit(self.tidegate, "upgrade")
            while concurrent.futures.wait([upgrade], 0.02).not_done:
                self.assertEqual(self.get("/shop").status, 200)
        self.assertIn("upgraded", upgrade.result().stdout, upgrade.result().stderr)

    def test_without_an_api_server_a_node_is_not_ready_and_is_not_upgraded(self):
        kubeconfig = self.cluster.write_kubeconfig("token", f"https://{loopback(free_port())}")
        node = Node(self, {
            **self.file, "listeners": [{"address": loopback(self.port)}], "node": {"workers": 1, "data": "var"},
            "admin": {"listen": loopback(free_port())}, "kubernetes": {"kubeconfig": str(kubeconfig)}})
        node.launch()
        self.await_status(200, "/filed")
        self.assertIn("kubernetes: the objects have not been listed yet", node.json("/readyz")["reasons"])
        self.assertIn("cannot reach the Kubernetes API", subprocess.run(node.command("upgrade"), capture_output=True, text=True).stderr)
        node.stop()

    def test_the_views_show_routes_and_backends(self):
        self.serve()
        name = f"httproute/{self.space}/shop"
        listing = json.loads(self.tidegate("kubernetes", "--json", "--search", self.space).stdout)
        self.assertEqual([(each["name"], each["origin"]) for each in listing["routes"]], [(name, "kubernetes")])
        self.assertEqual([each["endpoints"] for each in listing["backends"]], [[f"{self.pod.ip}:3000"]])
        self.assertIn(name, self.node.admin("/ui?view=kubernetes").text)
        self.assertIn(self.pod.ip, self.node.admin("/upstreams").text)
        self.assertIn(name, self.tidegate("explain", "GET", f"http://a.test:{self.port}/shop").stdout)
        self.assertEqual(self.node.post("/requests/send", url=f"http://a.test:{self.port}/shop")[1]["status"], 200)
        self.assertEqual(self.node.metrics()["tidegate_kubernetes_routes", ()], len(self.node.json("/kubernetes")["routes"]))
