"""Builders of Gateway API objects, and a test case that sends requests straight to the ports that a node opens."""
import itertools
import json

from support.kube_cluster import ClusterTestCase
from support.kube_control_plane import eventually
from support.wire import Wire

PORTS = itertools.count(7000)


def item(kind, name, **spec):
    return {"kind": kind, "metadata": {"name": name}, "spec": spec}


def route(name, service="shop", port=80, path="/", gateway="edge"):
    rule = {"matches": [{"path": {"value": path}}], "backendRefs": [{"name": service, "port": port}]}
    return item("HTTPRoute", name, parentRefs=[{"name": gateway}], rules=[rule])


def policy(name, **spec):
    """For the HTTPRoute of the same name."""
    return item("TidegatePolicy", name, targetRefs=[{"kind": "HTTPRoute", "name": name}], **spec)


def secret(name, **values):
    return {"kind": "Secret", "metadata": {"name": name}, "stringData": values}


def bundle(name, authority):
    return {"kind": "ConfigMap", "metadata": {"name": name}, "data": {"ca.crt": authority.certificate.read_text()}}


def bundle_refs(name):
    return [{"group": "", "kind": "ConfigMap", "name": name}]


def echoed(response):
    assert response.status == 200, response
    return json.loads(response.body)


class ServingTestCase(ClusterTestCase):
    """Each test has a namespace and a port of its own, and the Service `shop`."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.put(item("GatewayClass", "tidegate", controllerName="tidegate.dev/gateway-controller"))

    def setUp(self):
        self.port = next(PORTS)
        self.space = self.cluster.namespace(f"team{self.port}")
        self.pod, = self.cluster.backend("shop", self.space)

    def apply(self, *objects):
        self.cluster.apply(objects, self.space)

    def gateway(self, *listeners, **spec):
        listeners = [{"name": f"l{index}", "port": self.port, "protocol": "HTTP", **each} for index, each in enumerate(listeners or [{}])]
        return item("Gateway", "edge", gatewayClassName="tidegate", listeners=listeners, **spec)

    def get(self, path="/", fields=(), address="127.0.0.1", **options):
        with Wire(self.port, address, timeout=60, **options) as wire:
            return wire.request("GET", path, fields, host=options.get("server_name", "a.test"))

    def await_status(self, status, path="/", fields=(), **options):
        def matching():
            response = self.get(path, fields, **options)
            self.assertEqual(response.status, status)
            return response
        return eventually(matching, f"{path} responds with {status}")

    def is_refused(self, **options):
        try:
            self.get(**options)
        except (OSError, ValueError):
            return True
        return False
