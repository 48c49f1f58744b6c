"""What happens to requests on Kubernetes routes, beyond what the conformance scenarios check."""
import json
import secrets
import subprocess
import threading
import time
import unittest

from support import http2
from support.harness import ROOT
from support.kube_cluster import ClusterTestCase
from support.kube_control_plane import eventually
from support.wire import Wire, chunk, head

CONTROLLER = "tidegate.dev/gateway-controller"
GATEWAY, INGRESS = 7080, 7081
GRPC_CLIENT = """import grpc, sys
channel = grpc.insecure_channel(sys.argv[1], [("grpc.enable_http_proxy", 0), ("grpc.default_authority", "grpc.test")])
for method in sys.argv[2:]:
    call = channel.stream_unary(method).future(iter([b"a", b"b"]), timeout=60)
    print(call.code().name, call.details() or "-")
"""


def rule(path, backend="shop", port=80, **more):
    return {"matches": [{"path": {"value": path}}], "backendRefs": [{"name": backend, "port": port}], **more}


def get(host, target="/", fields=(), method="GET", body=None, port=GATEWAY):
    with Wire(port, timeout=60) as wire:
        return wire.request(method, target, fields, body, host=f"{host}.test")


def echo(*arguments, **options):
    response = get(*arguments, **options)
    assert response.status == 200, response
    return json.loads(response.body)


class Routing(ClusterTestCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.backend("shop")
        cls.cluster.apply([
            {"kind": "GatewayClass", "metadata": {"name": "ours"}, "spec": {"controllerName": CONTROLLER}},
            {"kind": "IngressClass", "metadata": {"name": "ours"}, "spec": {"controller": CONTROLLER}},
            {"kind": "Gateway", "metadata": {"name": "public"}, "spec": {
                "gatewayClassName": "ours", "listeners": [{"name": "http", "port": GATEWAY, "protocol": "HTTP"}]}}])
        cls.node = cls.cluster.node(kubernetes={"ingress": {"http_port": INGRESS}}, log={"access": "stdout"})

    def route(self, name, *rules, kind="HTTPRoute", ready="shop"):
        probe = rule("/ready/now", ready) if kind == "HTTPRoute" else {
            "matches": [{"method": {"service": "ready"}}], "backendRefs": [{"name": ready, "port": 81}]}
        self.cluster.apply({"kind": kind, "metadata": {"name": name}, "spec": {
            "parentRefs": [{"name": "public"}], "hostnames": [f"{name}.test"], "rules": [*rules, probe]}})
        eventually(lambda: echo(name, "/ready/now"), "the route is served")

    def ingress(self, name, annotations, host=None, path="/", backend="shop"):
        paths = [{"path": path, "pathType": "ImplementationSpecific", "backend": {"service": {"name": backend, "port": {"number": 80}}}}]
        self.cluster.apply({
            "kind": "Ingress",
            "metadata": {"name": name, "annotations": {f"nginx.ingress.kubernetes.io/{key}": value for key, value in annotations.items()}},
            "spec": {"ingressClassName": "ours", "rules": [{"host": f"{host or name}.test", "http": {"paths": paths}}]}})

    def test_retries_wait_and_send_the_body_again(self):
        for port in (80, 81):
            name, retry = f"retry{port}", {"attempts": 2, "codes": [500], "backoff": "200ms"}
            self.route(name, rule("/retry", port=port, retry=retry),
                       rule("/retry/late", port=port, retry={**retry, "backoff": "1h"}, timeouts={"request": "300ms"}))

            def target(failures, path="/retry/", code="&responseCode=500"):
                return f"{path}?uuid={secrets.token_hex(4)}&succeedAfter={failures}{code}"
            start = time.monotonic()
            self.assertEqual(echo(name, target(2), method="PUT", body=b"again")["body"], "again")
            self.assertGreater(time.monotonic() - start, 0.39, "load can only make the backoff longer")
            hopeless = target(3), target(3, code=""), target(1, "/retry/late")
            self.assertEqual([get(name, each).status for each in hopeless], [500, 503, 504])

    def test_an_attempt_that_times_out_is_repeated(self):
        (pod,), released = self.cluster.backend("slow"), threading.Event()
        self.addCleanup(released.set)
        self.route("slow", rule("/", "slow", retry={"attempts": 1}, timeouts={"backendRequest": "1s"}), ready="slow")
        pod.respond = lambda _: released.wait(60) and None
        self.assertEqual(get("slow", "/stuck").status, 504)
        eventually(lambda: sum(each["path"] == "/stuck" for each in pod.requests) == 2, "the backend has got both attempts")

    def test_each_mirror_gets_the_changed_request_and_its_streamed_body(self):
        pods = [self.cluster.backend(name)[0] for name in ("copy1", "copy2")]
        mirrors = [{"type": "RequestMirror", "requestMirror": {"backendRef": {"name": name, "port": 80}}} for name in ("copy1", "copy2")]
        headers = [{"name": "X-Text", "value": "$context.requestId"}, {"name": "Host", "value": "inner.test"}]
        self.route("mirror", rule("/", filters=[*mirrors, {"type": "RequestHeaderModifier", "requestHeaderModifier": {"set": headers}}]),
                   ready="copy2")
        with Wire(GATEWAY, timeout=60) as wire:
            wire.send(head("POST", "/m", [("Transfer-Encoding", "chunked")], host="mirror.test") + chunk(b"a") + chunk(b"b") + b"0\r\n\r\n")
            own = json.loads(wire.read().body)
        copies = [eventually(lambda pod=pod: [each for each in pod.requests if each["path"] == "/m"], "it is copied")[0] for pod in pods]
        for request in [own, *copies]:
            self.assertEqual((request["body"], request["headers"]["x-text"], request["host"]), ("ab", ["$context.requestId"], "inner.test"))

    def test_grpc_clients_get_statuses(self):
        self.route("grpc", {"matches": [{"method": {"service": "bad"}}], "backendRefs": [{"name": "absent", "port": 81}]}, kind="GRPCRoute")
        command = [ROOT / "var/test/venv/bin/python3", "-c", GRPC_CLIENT, f"127.0.0.1:{GATEWAY}", "/ready/A", "/bad/A", "/none/A"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=120)
        self.assertEqual(done.stdout.splitlines(), ["OK -", "UNAVAILABLE Internal Server Error", "UNIMPLEMENTED Not Found"], done.stderr)
        with http2.Client(GATEWAY, timeout=60) as client:
            self.assertEqual(client.request(path="/bad/A", authority="grpc.test").status, 500)

    def test_rules_do_not_share_cached_responses_and_a_write_invalidates_them(self):
        self.cluster.backend("beta")
        self.route("cached", rule("/"), rule("/", "beta", matches=[{"headers": [{"name": "beta", "value": "1"}]}]), ready="beta")
        self.cluster.apply({"kind": "TidegatePolicy", "metadata": {"name": "cached"}, "spec": {
            "targetRefs": [{"kind": "HTTPRoute", "name": "cached"}], "cache": {"defaultTTL": "1h"}}})
        eventually(lambda: "hit" in get("cached").get("cache-status", ""), "the response is cached")
        self.assertRegex(echo("cached", "/", [("beta", "1")])["pod"], "^beta")
        self.assertRegex(echo("cached")["pod"], "^shop")
        echo("cached", method="POST", body=b"")
        self.assertNotIn("hit", get("cached").get("cache-status"))

    def test_explain_metrics_and_the_log_name_the_route(self):
        rewrite = {"type": "URLRewrite", "urlRewrite": {"path": {"type": "ReplacePrefixMatch", "replacePrefixMatch": "/new"}}}
        self.route("seen", rule("/old", name="moved", filters=[rewrite]))
        name = "httproute/default/seen moved"
        self.assertEqual(echo("seen", "/old/a?q")["path"], "/new/a?q")
        command = [*self.node.command("explain"), "GET", f"http://seen.test:{GATEWAY}/old/a?q"]
        output = eventually(lambda: subprocess.run(command, capture_output=True, text=True, timeout=60).stdout, "explain responds")
        self.assertRegex(output, rf"(?s){name}.*/new/a\?q.*upstream \S*shop")
        eventually(lambda: f'route="{name}"' in self.node.admin("/metrics").text, "the route has metrics")
        eventually(lambda: f'"{name}"' in self.node.process.output, "the access log names the route")

    def test_a_body_limit_counts_the_body_alone(self):
        self.ingress("small", {"proxy-body-size": "10"})
        eventually(lambda: echo("small", port=INGRESS), "the Ingress is served")
        for size, status in ((10, 200), (11, 413)):
            self.assertEqual(get("small", method="POST", body=b"x" * size, port=INGRESS).status, status)
            with Wire(INGRESS, timeout=60) as wire:
                wire.send(head("POST", "/", [("Transfer-Encoding", "chunked")], host="small.test") + chunk(b"x") * size + b"0\r\n\r\n")
                self.assertEqual(wire.read().status, status)
            with http2.Client(INGRESS, timeout=60) as client:
                stream = client.start("POST", authority="small.test", end=False)
                client.send(stream, b"x" * size, end=True)
                self.assertEqual(client.finish(stream).status, status)

    def test_a_redirect_fills_in_its_variables(self):
        self.ingress("moved", {"permanent-redirect": "https://www.$host$request_uri"})
        location = eventually(lambda: get("moved", "/a?q", port=INGRESS).get("location"), "the Ingress is served")
        self.assertEqual(location, "https://www.moved.test/a?q")

    def test_a_response_from_an_ingress_has_one_date(self):
        self.ingress("dated", {})
        eventually(lambda: echo("dated", port=INGRESS), "the Ingress is served")
        self.assertEqual(len(get("dated", port=INGRESS).all("date")), 1)
        (pod,) = self.cluster.backend("bare")

        def respond(connection):
            connection.recv(1 << 16)
            connection.sendall(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
        pod.servers[0].handle = respond
        self.ingress("dated", {}, backend="bare")
        eventually(lambda: get("dated", port=INGRESS).status == 204, "the backend without a date responds")
        self.assertRegex(get("dated", port=INGRESS).get("date"), r"^\w{3}, \d\d \w{3} \d{4} [\d:]{8} GMT$")

    def test_other_spellings_do_not_get_round_an_address_list(self):
        self.ingress("site", {})
        self.ingress("admin", {"whitelist-source-range": "192.0.2.0/24"}, host="site", path="/admin")
        eventually(lambda: get("site", "/admin", port=INGRESS).status == 403, "the list applies")
        for path in ("/%61dmin", "//admin", "/x/../admin", "/x/%2e%2e%2fadmin", "/%2fadmin", "/admin;x", "/Admin"):
            self.assertIn(get("site", path, port=INGRESS).status, (400, 403), path)
        self.assertEqual(echo("site", "/a%2Fb//c", port=INGRESS)["path"], "/a%2Fb//c")

    def test_a_cookie_keeps_a_client_on_its_pod_until_the_pod_goes(self):
        pods = self.cluster.backend("sticky", replicas=3)
        self.ingress("sticky", {"affinity": "cookie"}, backend="sticky")
        eventually(lambda: echo("sticky", port=INGRESS), "the Ingress is served")

        def visit(cookie):
            response = get("sticky", "/", [("Cookie", f"a=b; {cookie}")], port=INGRESS)
            return json.loads(response.body)["pod"], response.get("set-cookie", "").split(";")[0]
        first, cookie = visit("INGRESSCOOKIE=nonsense")
        self.assertEqual({visit(cookie) for _ in range(20)}, {(first, "")})
        next(pod for pod in pods if pod.name == first).ready = False
        self.cluster.publish("sticky")
        eventually(lambda: visit(cookie)[0] != first, "the client moves")
        second, cookie = visit(cookie)
        self.assertEqual({visit(cookie) for _ in range(20)}, {(second, "")})


if __name__ == "__main__":
    unittest.main()
