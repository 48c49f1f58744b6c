"""Fields of the Gateway API's experimental channel: session persistence and default Gateways."""
import json

from support.kube_api import condition
from support.kube_cluster import ClusterTestCase
from support.kube_control_plane import eventually
from support.machines import Machine
from support.wire import Wire

MANIFESTS = """
kind: GatewayClass
metadata: { name: tidegate }
spec: { controllerName: tidegate.dev/gateway-controller }
---
kind: Gateway
metadata: { name: public }
spec: { gatewayClassName: tidegate, defaultScope: All, listeners: [{ name: http, protocol: HTTP, port: 80 }] }
---
kind: HTTPRoute
metadata: { name: shop }
spec:
  useDefaultGateways: All
  rules:
    - backendRefs: [{ name: blue, port: 80 }, { name: green, port: 80 }]
      sessionPersistence: { type: Cookie, sessionName: cart, absoluteTimeout: 1h, cookieConfig: { lifetimeType: Permanent } }
"""


class Experimental(ClusterTestCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.pods = {pod.name: pod for name in ("blue", "green") for pod in cls.cluster.backend(name, replicas=2)}
        cls.cluster.apply(MANIFESTS)
        cls.cluster.node()

    def get(self, cookie=None, node="127.0.0.1"):
        """The pod that responds, and the new cookie."""
        with Wire(80, node, timeout=30) as wire:
            response = wire.request("GET", "/", [("Cookie", cookie.split(";")[0])] if cookie else [])
        self.assertEqual(response.status, 200)
        return json.loads(response.body)["pod"], response.get("set-cookie")

    def test_the_status_names_the_default_gateway(self):
        [parent] = eventually(lambda: self.cluster.get("HTTPRoute", "shop").get("status"), "the route has a status")["parents"]
        self.assertEqual((parent["parentRef"]["name"], condition(parent, "Accepted")), ("public", ("True", "Accepted")))

    def test_a_session_stays_on_its_pod_from_any_node_until_the_pod_is_gone(self):
        other = self.cluster.attach(Machine(self))
        self.cluster.node(self, machine=other)
        cookies = dict(self.get() for _ in range(80))
        self.assertEqual(set(cookies), set(self.pods))
        for name, cookie in cookies.items():
            self.assertRegex(cookie, r"^cart=.*; Max-Age=3600")
            self.assertEqual({self.get(cookie, node) for node in ("127.0.0.1", other.ip) * 5}, {(name, None)})
        self.pods[name].ready = False
        self.cluster.publish(self.pods[name].labels["app"])
        renewed = eventually(lambda: self.get(cookie)[1], "the session moves")
        [successor] = {self.get(renewed)[0] for _ in range(10)}
        self.assertNotEqual(successor, name)
