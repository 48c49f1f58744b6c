"""A Kubernetes cluster without pods: a real API server, echo servers, and stand-ins for the EndpointSlice controller and kube-proxy.

Inside `with Cluster()`, the calling thread and all that it starts are in the API server's network, where every port is free and nothing
leads outside. That machine is 10.0.0.1. Pods (10.244.0.0/16) and Services (10.96.0.0/16) are on another, so their ports never collide
with a node's. Nothing collects garbage, assigns load balancers or finishes the deletion of a namespace."""
import base64
import contextlib
import itertools
import json
import os
import pathlib
import secrets
import select
import socket
import subprocess
import tempfile
import types
import unittest

from support.harness import ROOT, Process, free_port, loopback
from support.kube_api import API, documents
from support.kube_control_plane import HOST, PORT, PROGRAMS, ControlPlane, eventually
from support.kube_echo import H2C, HTTP, TLS, EchoPod, Server
from support.machines import Machine, Node
from support.wire import Wire

DATA = pathlib.Path(os.environ.get("TIDEGATE_KUBERNETES_DATA", ROOT.parent / "shared/data"))
CHART = ROOT / "packaging/helm/tidegate"
CRDS = ["gatewayclasses", "gateways", "listenersets", "httproutes", "grpcroutes", "referencegrants", "backendtlspolicies"]
# Only the experimental channel has these fields.
SESSION = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
RETRY = {"type": "object", "properties": {
    "attempts": {"type": "integer"}, "backoff": {"type": "string"}, "codes": {"type": "array", "items": {"type": "integer"}}}}


def without_descriptions(schema):
    """Descriptions are most of a CRD, and the API server is slow to process them."""
    if isinstance(schema, dict):
        return {key: without_descriptions(value) for key, value in schema.items() if key != "description" or not isinstance(value, str)}
    return [without_descriptions(each) for each in schema] if isinstance(schema, list) else schema


class Cluster(API):
    def __init__(self):
        self.pods, self._selecting, self._cleanups = [], {}, contextlib.ExitStack()
        self._pod_numbers, self._machine_numbers, self._turns = itertools.count(), itertools.count(2), itertools.count()
        self.addCleanup = self._cleanups.callback

    def __enter__(self):
        if not (PROGRAMS / "kube-apiserver").exists():
            raise unittest.SkipTest("kube-apiserver is not installed; ops/setup needs micromamba for it")
        if not (DATA / "gateway-api/crds").exists():
            raise unittest.SkipTest("the Gateway API's CRDs are absent; set TIDEGATE_KUBERNETES_DATA")
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            self.pod_machine = Machine(self)
            self.control_plane = self._cleanups.enter_context(contextlib.closing(ControlPlane()))
            self._cleanups.enter_context(Machine.network(types.SimpleNamespace(holder=self.control_plane)))
            super().__init__(PORT, self.control_plane.authority, self.control_plane.token)
            self.addCleanup(self.disconnect)
            self.folder = pathlib.Path(self._cleanups.enter_context(tempfile.TemporaryDirectory(prefix="cluster-")))
            self.kubeconfig = self.write_kubeconfig(self.token)
            self.attach(self.pod_machine)
            self.pod_machine.run("ip route add local 10.244.0.0/16 dev lo; ip route add local 10.96.0.0/16 dev lo")
            subprocess.run(["ip", "route", "replace", "default", "via", self.pod_machine.ip], check=True)
            self.install_crds()
            on_failure.pop_all()
        return self

    def __exit__(self, *_):
        self._cleanups.close()

    def attach(self, machine):
        """Connects a Machine to the cluster's network and sets its `ip`."""
        number = next(self._machine_numbers)
        machine.ip, link = f"10.0.0.{number}", f"veth{number}"
        subprocess.run(["sh", "-ec", f"""ip link delete {link} 2>/dev/null || true
            ip link add {link} type veth peer name eth0 netns {machine.holder.pid}
            ip link set {link} master eth0 up; ip neighbour flush dev eth0"""], check=True)
        machine.run(f"ip address add {machine.ip}/24 dev eth0; ip link set eth0 up")
        if machine is not self.pod_machine:
            machine.run(f"ip route add default via {self.pod_machine.ip}")
        return machine

    def install_crds(self, plurals=CRDS):
        """Installs the chart's CRDs, and those of the Gateway API that are missing."""
        form = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"
        present = {each["metadata"]["name"] for each in self.call("GET", self.path("CustomResourceDefinition"), accept=form)["items"] or []}
        missing = [name for name in plurals if f"{name}.gateway.networking.k8s.io" not in present]
        files = [*(DATA / f"gateway-api/crds/gateway.networking.k8s.io_{name}.yaml" for name in missing), *CHART.glob("crds/*.yaml")]
        definitions = [without_descriptions(each) for file in files for each in documents(file.read_text())]
        for definition in definitions:
            definition.pop("status", None)
            for version in definition["spec"]["versions"]:
                kind, spec = definition["spec"]["names"]["kind"], version["schema"]["openAPIV3Schema"]["properties"]["spec"]["properties"]
                if kind == "Gateway":
                    spec["defaultScope"] = {"type": "string"}
                if kind == "HTTPRoute":
                    spec["useDefaultGateways"] = {"type": "string"}
                    spec["rules"]["items"]["properties"].update(retry=RETRY, sessionPersistence=SESSION)
            self.put(definition)
        eventually(lambda: all(self.list(each["spec"]["names"]["kind"]) is not None for each in definitions), "the CRDs are served", 120)

    def reset(self):
        """Deletes all objects but CRDs, and ends the pods."""
        self.control_plane.command("reset")
        self._selecting.clear()
        while self.pods:
            self.pods.pop().stop()

    def write_kubeconfig(self, token=None, server=f"https://{HOST}:{PORT}", **user):
        path = self.folder / f"kubeconfig-{secrets.token_hex(4)}"
        path.touch(0o600)
        path.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": server, "certificate-authority": str(self.control_plane.authority)}}],
            "users": [{"name": "test", "user": user or {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))
        return path

    def tool(self, *command, check=True, **options):
        """Runs kubectl, helm or a shell that has them, as the administrator."""
        environment = {"KUBECONFIG": str(self.kubeconfig), "HOME": str(self.folder), "PATH": f"{PROGRAMS}:{os.environ['PATH']}"}
        result = subprocess.run(list(map(str, command)), env=environment, capture_output=True, text=True, timeout=300, **options)
        assert not check or result.returncode == 0, f"{command}:\n{result.stdout}{result.stderr}"
        return result

    # ---- controllers
    def node(self, test=None, kubernetes=None, machine=None, **sections):
        """A ready Tidegate node. It ends with `test`, or else with the cluster."""
        return Node(test or self, {
            "node": {"name": f"node-{secrets.token_hex(2)}", "workers": 1, "data": "var"}, "admin": {"listen": loopback(free_port())},
            "kubernetes": {"kubeconfig": str(self.kubeconfig), **(kubernetes or {})}, **sections}, machine).start()

    def await_known(self, node, *kinds):
        """Waits until a node has seen the new objects of these kinds. Each kind has its own watch, so kinds arrive in any order."""
        def knows_all():
            metrics = node.metrics()
            return all(metrics["tidegate_kubernetes_objects", (("kind", kind),)] == len(self.list(kind)) for kind in kinds)
        eventually(knows_all, f"the node knows all objects of {kinds}")

    def traefik(self, *options):
        self.install_crds(["tlsroutes"])
        process = Process(
            [PROGRAMS / "traefik", "--global.checknewversion=false", "--global.sendanonymoususage=false", *options], self.folder,
            {"KUBECONFIG": str(self.kubeconfig), "KUBE_FEATURE_WatchListClient": "false", "KUBERNETES_SERVICE_HOST": ""})
        self.addCleanup(process.kill)
        return process

    # ---- objects and pods
    def apply(self, manifests, namespace="default"):
        """Applies YAML text or objects, and returns them as stored. A Service with a selector gets an EndpointSlice."""
        stored = [self.put(each, namespace) for each in documents(manifests)]
        for service in stored:
            if service["kind"] == "Service" and service["spec"].get("selector"):
                self._selecting[service["metadata"]["namespace"], service["metadata"]["name"]] = service
                self._write_slice(service)
        return stored

    def remove(self, manifests, namespace="default"):
        for item in reversed(documents(manifests)):
            name, space = item["metadata"]["name"], item["metadata"].get("namespace", namespace)
            if item["kind"] != "Namespace":
                self.delete(item["kind"], name, space)
            if item["kind"] == "Service" and self._selecting.pop((space, name), None):
                self.delete("EndpointSlice", f"{name}-pods", space)

    def namespace(self, name, labels=None):
        self.put({"kind": "Namespace", "metadata": {"name": name, "labels": labels or {}}})
        return name

    def tls_secret(self, name, certificate, key, namespace="default"):
        data = {field: base64.b64encode(path.read_bytes()).decode() for field, path in (("tls.crt", certificate), ("tls.key", key))}
        return self.put({"kind": "Secret", "metadata": {"name": name}, "type": "kubernetes.io/tls", "data": data}, namespace)

    def pod(self, app, namespace="default", labels=None, **options):
        """Starts an EchoPod. Existing Services list it after `publish`."""
        number = next(self._pod_numbers)
        with self.pod_machine.network():
            pod = EchoPod(f"{app}-{number}", namespace, f"10.244.{number // 250}.{number % 250 + 1}", labels or {"app": app}, **options)
        self.addCleanup(pod.stop)
        self.pods.append(pod)
        return pod

    def backend(self, name, namespace="default", replicas=1, **options):
        """Returns the pods of a new Service with the ports 80 (`http`), 81 (`h2c`, also for gRPC) and 443 (`https`, with `tls=`)."""
        pods = [self.pod(name, namespace, **options) for _ in range(replicas)]
        self.apply({"kind": "Service", "metadata": {"name": name}, "spec": {"selector": {"app": name}, "ports": [
            {"name": "http", "port": 80, "targetPort": HTTP}, {"name": "https", "port": 443, "targetPort": TLS},
            {"name": "h2c", "port": 81, "targetPort": H2C, "appProtocol": "kubernetes.io/h2c"}]}}, namespace)
        return pods

    def publish(self, service, namespace="default"):
        """Writes a Service's EndpointSlice again, after a change to `pods` or to a pod's `ready` or `terminating`."""
        self._write_slice(self.get("Service", service, namespace))

    def endpoints(self, selector, namespace):
        return [
            {"addresses": [pod.ip], "targetRef": {"kind": "Pod", "name": pod.name, "namespace": namespace},
             "conditions": {"ready": pod.ready and not pod.terminating, "serving": pod.ready, "terminating": pod.terminating}}
            for pod in self.pods if pod.namespace == namespace and selector.items() <= pod.labels.items()]

    def _write_slice(self, service):
        name, namespace = service["metadata"]["name"], service["metadata"]["namespace"]
        ports = [
            {"port": port["targetPort"] if isinstance(port["targetPort"], int) else HTTP,
             **{key: port[key] for key in ("name", "protocol", "appProtocol") if key in port}} for port in service["spec"]["ports"]]
        self.put({
            "kind": "EndpointSlice", "metadata": {"name": f"{name}-pods", "labels": {"kubernetes.io/service-name": name}},
            "addressType": "IPv4", "ports": ports, "endpoints": self.endpoints(service["spec"]["selector"], namespace)}, namespace)

    # ---- in place of kube-proxy
    def targets(self, address, port, namespace=None):
        """The ready (ip, port) pairs behind a Service's address. An address that no Service has leads to itself."""
        for service in self.list("Service", namespace):
            spec, metadata, balancers = service["spec"], service["metadata"], service["status"]["loadBalancer"].get("ingress", [])
            if address in [spec.get("clusterIP"), *spec.get("externalIPs", []), *(each.get("ip") for each in balancers)]:
                names = [each.get("name", "") for each in spec["ports"] if each["port"] == port]
                return [
                    (endpoint["addresses"][0], target["port"])
                    for part in self.list("EndpointSlice", metadata["namespace"], f"kubernetes.io/service-name={metadata['name']}")
                    for target in part["ports"] or [] if target["name"] in names
                    for endpoint in part["endpoints"] or [] if endpoint.get("conditions", {}).get("ready", True)]
        return [(address, port)]

    def gateway_address(self, name, namespace="default"):
        addresses = self.get("Gateway", name, namespace)["status"].get("addresses")
        assert addresses, f"Gateway {name} has no address"
        return addresses[0]["value"]

    def gateway_targets(self, name, port=80, namespace="default"):
        """Waits until the Gateway's address leads to a node. Keep the result for many requests: a look-up takes three API calls."""
        return eventually(lambda: self.targets(self.gateway_address(name, namespace), port, namespace), f"{name}:{port} has endpoints")

    def wire(self, gateway, port=80, namespace="default", **options):
        """A connection to a Gateway's listener, by way of its status, Service and EndpointSlices."""
        targets = self.gateway_targets(gateway, port, namespace)
        host, target = targets[next(self._turns) % len(targets)]
        return Wire(target, host, **{"timeout": 30, **options})

    def forward(self, address, port):
        """Makes a port of a cluster IP work for other programs. Each connection goes to the next endpoint."""
        turns = itertools.count()

        def relay(client):
            with Machine.network(types.SimpleNamespace(holder=self.control_plane)):
                targets = self.targets(address, port)
            if not targets:
                return
            with socket.create_connection(targets[next(turns) % len(targets)]) as server:
                while data := (source := select.select([client, server], [], [])[0][0]).recv(1 << 16):
                    (server if source is client else client).sendall(data)
        with self.pod_machine.network():
            self.addCleanup(Server((address, port), relay).stop)


class ClusterTestCase(unittest.TestCase):
    """The tests of a class share `cluster`, which is empty at first."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster())
