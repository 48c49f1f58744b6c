"""Runs the tests of Tests/Vectors/gateway-api over the official manifests, against whichever controller the cluster has."""
import collections
import contextlib
import math
import socket
import uuid

import websocket

from conformance_certificates import Certificate
from conformance_requests import SERVER_CERTIFICATE, Call, Destination, Request, app_of
from conformance_status import INFRA, check_attached, check_parent, expect, reference
from support.harness import ROOT
from support.kube_api import documents
from support.kube_cluster import DATA
from support.kube_control_plane import eventually
from support.kube_echo import server_context

TESTS = {
    name: test for path in sorted(ROOT.glob("Tests/Vectors/gateway-api/*.yaml")) for name, test in documents(path.read_text())[0].items()}
CORE_FEATURES = {"Gateway", "ReferenceGrant", "HTTPRoute", "GRPCRoute"}
WEB, APP = "gateway-conformance-web-backend", "gateway-conformance-app-backend"
USABLE_ADDRESS, UNUSABLE_ADDRESS = "192.0.2.10", "192.0.2.99"
SAMPLES = 500


class Runner:
    """Each public method but `run` is the step of that name."""

    def __init__(self, cluster, controller, deadline=60):
        self.cluster, self.controller, self.deadline, self.certificates = cluster, controller, deadline, {}
        cluster.put({"kind": "GatewayClass", "metadata": {"name": "conformance"}, "spec": {"controllerName": controller}})
        base = self._read("base.yaml")
        cluster.apply(each for each in base if each["kind"] == "Namespace")
        self._make_certificates()
        self._apply(base)

    def run(self, name, steps=None):
        objects = [each for manifest in TESTS[name]["manifests"] for each in self._read(manifest)]
        self._catch_up()
        try:
            self._apply(objects)
            for step in steps or TESTS[name]["steps"]:
                (verb, subject), *options = step.items()
                self._step = step
                getattr(self, verb)(subject, **dict(options))
        finally:
            self.cluster.remove(objects)

    def _catch_up(self):
        """Waits until a new change is served, so that no request is answered by a route of the previous test."""
        host, self._step = f"{uuid.uuid4().hex}.test", "the controller catches up"
        # The route has no backend, because Traefik 3.7.1 mixes up the filters of rules that share a Service.
        rule = {"filters": [{"type": "RequestRedirect", "requestRedirect": {"hostname": host}}]}
        spec = {"parentRefs": [{"name": "all-namespaces"}], "hostnames": ["marker.test"], "rules": [rule]}
        self.cluster.put({"kind": "HTTPRoute", "metadata": {"name": "marker"}, "spec": spec}, INFRA)
        self.gateway("all-namespaces")
        self.send("GET /", host="marker.test", status=302, location={"host": host})

    def _read(self, manifest):
        text = (DATA / "gateway-api/conformance" / manifest).read_text()
        text = text.replace("{GATEWAY_CLASS_NAME}", "conformance").replace("{GATEWAY_CONTROLLER_NAME}", self.controller)
        return documents(text.replace("PLACEHOLDER_USABLE_ADDRS", USABLE_ADDRESS).replace("PLACEHOLDER_UNUSABLE_ADDRS", UNUSABLE_ADDRESS))

    def _make_certificates(self):
        def make(name, namespace=INFRA, **options):
            made = self.certificates[name] = Certificate(self.cluster.folder / name, **options)
            if options.get("authority"):
                self.authority(name, name, namespace)
            else:
                self.cluster.tls_secret(name, *made.files, namespace)
            return made
        make("certificate", WEB, names=["*"])
        make("web-backend-cm", WEB, authority=True)
        make("mismatch-ca-certificate", authority=True)
        make(SERVER_CERTIFICATE, names=["*", "*.org", "*.wildcard.org"])
        for prefix in ("tls-validity-checks", "tls-validity-checks-per-port", "tls-checks"):
            make(f"{prefix}-client-certificate", issuer=make(f"{prefix}-ca-certificate", authority=True))
        issuer = self.certificates["tls-checks-ca-certificate"]
        names = ["abc.example.com", "spiffe://abc.example.com/test-identity", "other.example.com"]
        make("tls-checks-certificate", issuer=issuer, names=names)
        make("tls-passthrough-checks-certificate", APP, issuer=issuer, names=["abc.example.com"])

    def _apply(self, objects):
        for deployment in (each for each in objects if each["kind"] == "Deployment"):
            metadata, template = deployment["metadata"], deployment["spec"]["template"]
            variables, tls = {each["name"] for each in template["spec"]["containers"][0].get("env", [])}, None
            if "TLS_SERVER_CERT" in variables:
                secret, *others = template["spec"]["volumes"]
                authorities = [self.certificates[each["configMap"]["name"]].files[0] for each in others]
                tls = server_context(*self.certificates[secret["secret"]["secretName"]].files, *authorities)
            for _ in range(deployment["spec"].get("replicas", 1)):
                self.cluster.pod(
                    metadata["name"], metadata["namespace"], template["metadata"]["labels"], tls=tls, grpc="GRPC_ECHO_SERVER" in variables)
        self.cluster.apply(each for each in objects if each["kind"] != "Deployment")

    def _until(self, check):
        return eventually(lambda: [check()], self._step, self.deadline)[0]

    # ---- status
    def ready(self, namespace):
        def check():
            for gateway in self.cluster.list("Gateway", namespace):
                if gateway["metadata"].get("annotations", {}).get("gateway-api/skip-this-for-readiness") != "true":
                    check_parent(gateway, ["Accepted True", "Programmed True"])
        self._until(check)

    def gateway(self, name):
        self.object(f"Gateway {name}")
        self._gateway, self._targets = name, {}
        self._address = self._until(lambda: self.cluster.gateway_address(name, INFRA))
        self._port = self.cluster.get("Gateway", name, INFRA)["spec"]["listeners"][0]["port"]

    def object(self, subject, **wanted):
        def check():
            item = self.cluster.get(*reference(subject))
            assert item, f"{subject} does not exist"
            return check_attached(item, self.controller, **wanted) if "parent" in wanted else check_parent(item, **wanted)
        self._until(check)

    def accepted(self, routes, kind="HTTPRoute", parent=None, resolved=False):
        parent = parent or f"Gateway {self._gateway}"
        conditions = ["Accepted True Accepted", *["ResolvedRefs True ResolvedRefs"] * resolved]
        for route in routes:
            self.object(f"{kind} {route}", parent=parent, conditions=conditions)
        self.object(parent, every_listener=["Accepted True", "ResolvedRefs True", "Programmed True"])

    def _service(self, gateway):
        services = self.cluster.list("Service", INFRA, f"gateway.networking.k8s.io/gateway-name={gateway}")
        assert services, "no Service has the Gateway's label"
        return services[0]

    def infrastructure(self, gateway):
        actual = self._until(lambda: self._service(gateway))["metadata"]
        wanted = self.cluster.get("Gateway", gateway, INFRA)["spec"]["infrastructure"]
        for part in ("labels", "annotations"):
            expect({key: actual.get(part, {}).get(key) for key in wanted[part]}, wanted[part], f"the Service's {part}")

    # ---- changes
    def patch(self, subject, change):
        kind, name, namespace = reference(subject)
        before = self.cluster.get(kind, name, namespace)["metadata"].get("generation")
        after = self.cluster.patch(kind, name, change, namespace)["metadata"].get("generation")
        assert before is None or after > before, "the patch changed nothing"

    def delete(self, subject):
        assert self.cluster.delete(*reference(subject)), f"{subject} does not exist"

    def authority(self, name, like, namespace=INFRA):
        self.cluster.put({"kind": "ConfigMap", "metadata": {"name": name}, "data": {"ca.crt": self.certificates[like].pem}}, namespace)

    def endpoints(self, name, app):
        self.patch(f"EndpointSlice {name}", {"endpoints": self.cluster.endpoints({"app": app}, INFRA)})

    def balancer(self, gateway):
        self._until(lambda: expect(self._service(gateway)["spec"].get("loadBalancerIP"), USABLE_ADDRESS, "loadBalancerIP"))
        granted = {"status": {"loadBalancer": {"ingress": [{"ip": USABLE_ADDRESS}]}}}
        self.cluster.patch("Service", self._service(gateway)["metadata"]["name"], granted, INFRA, status=True)

    # ---- traffic
    def _destination(self, port):
        """A Service's port without endpoints refuses connections, and so does its address here."""
        self._targets[port] = self._targets.get(port) or self.cluster.targets(self._address, port, INFRA)
        target = self._targets[port][0] if self._targets[port] else (self._address, port)
        return Destination(self._address + ("" if port in (80, 443) else f":{port}"), *target, self.certificates)

    def _consistently(self, exchange, port=None, times=3):
        """Returns a function that repeats the exchange."""
        def once():
            return exchange(self._destination(port or self._port))
        self._until(lambda: [once() for _ in range(times)])
        return once

    def send(self, line, port=None, weights=None, mirrors=None, backend_header=None, **options):
        request = Request(line, **options)
        again = self._consistently(request.run, port, 5 if request.fails else 3)
        if weights:
            self._check_weights(again, weights)
        if mirrors:
            self._check_mirrors(request, again, mirrors)
        for _ in range(100 if backend_header else 0):
            echo = again()
            expect(echo["headers"].get(backend_header), [app_of(echo)], "the header that names the backend")

    def call(self, method, weights=None, **options):
        again = self._consistently(Call(method, **options).run)
        if weights:
            self._check_weights(again, weights)

    def websocket(self, path):
        def exchange(to):
            with socket.create_connection((to.ip, to.port), 10) as connection:
                try:
                    peer = websocket.create_connection(f"ws://{to.authority}{path}", socket=connection, origin="ws://gateway/test")
                    for message, opcode in (("a text", 1), (bytes(range(1, 8)), 2)):
                        peer.send(message, opcode)
                        expect(peer.recv(), message, "the echo")
                except websocket.WebSocketException as error:
                    raise AssertionError(error) from None
        self._consistently(exchange)

    def _check_weights(self, again, weights):
        for _ in range(10):
            counts = collections.Counter(app_of(again()) for _ in range(SAMPLES))
            expect(set(counts), set(weights), "the set of backends")
            if all(abs(counts[app] / SAMPLES - share) <= 0.05 for app, share in weights.items()):
                return
        raise AssertionError(f"{counts} is not {weights}")

    def _check_mirrors(self, request, again, percentages):
        line, total = request.send, 1 if set(percentages.values()) == {100} else SAMPLES

        def count(app):
            path = request.send.split()[1]
            return sum(each["path"] == path for pod in self.cluster.pods if pod.labels["app"] == app for each in list(pod.requests))

        def within_three_deviations():
            shares = {app: percent / 100 for app, percent in percentages.items()}
            return all(abs(count(app) - total * share) <= 3 * math.sqrt(total * share * (1 - share)) for app, share in shares.items())
        for _ in range(1 if total == 1 else 5):
            request.send = f"{line}?id={uuid.uuid4()}"
            for _ in range(total):
                again()
            with contextlib.suppress(AssertionError):
                return eventually(within_three_deviations, "the mirrors have their shares", 10)
        raise AssertionError(f"{self._step}: of {total} requests, the mirrors got {[count(app) for app in percentages]}")
