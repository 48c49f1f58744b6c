"""A node that serves Ingresses, with a host for each test."""
import json
import re
import ssl

from support.certificates import Authority
from support.kube_api import documents
from support.kube_cluster import CHART, ClusterTestCase
from support.kube_control_plane import eventually
from support.kube_echo import server_context
from support.wire import Wire

PREFIX = "nginx.ingress.kubernetes.io/"


class IngressCase(ClusterTestCase):
    settings = None

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.authority = cls.enterClassContext(Authority())
        rendered = documents(cls.cluster.tool("helm", "template", CHART).stdout)
        cls.cluster.apply([each for each in rendered if each["kind"] == "IngressClass"])
        cls.cluster.backend("shop", replicas=3)
        cls.cluster.backend("other", tls=server_context(*cls.authority.issue("other", "DNS:other.test"), cls.authority.certificate))
        cls.node = cls.cluster.node(kubernetes=cls.settings)

    def setUp(self):
        self.host = self._testMethodName.replace("_", "-")[5:50].strip("-") + ".test"

    def backend(self, name, **options):
        pods = self.cluster.backend(name, **options)
        self.cluster.await_known(self.node, "Service", "EndpointSlice")
        return pods

    def ingress(self, name, path="/", kind="Prefix", service="shop", port="http", spec=None, **annotations):
        """Applies an Ingress, and waits for its status or an event, by which time a new one must be served."""
        name, backend = f"{name}.{self.host}", {"service": {"name": service, "port": {"name": port}}}
        rule = {"host": self.host, "http": {"paths": [{"path": path, "pathType": kind, "backend": backend}]}}
        annotations = {PREFIX + key.replace("_", "-"): str(value) for key, value in annotations.items()}
        self.cluster.put({
            "kind": "Ingress", "metadata": {"name": name, "annotations": annotations},
            "spec": {"ingressClassName": "tidegate", "rules": [rule], **(spec or {})}})
        eventually(lambda: self.addresses(name) or self.events(name), f"{name} is handled")
        return name

    def addresses(self, name):
        return self.cluster.get("Ingress", name)["status"]["loadBalancer"].get("ingress")

    def events(self, name):
        return [f"{each['reason']}: {each['message']}" for each in self.cluster.list("Event") if each["involvedObject"]["name"] == name]

    def expect_event(self, name, pattern):
        eventually(lambda: any(re.search(pattern, each) for each in self.events(name)), f"an event matches {pattern}")

    def get(self, target="/", method="GET", body=None, secure=False, **fields):
        tls = ssl.create_default_context(cafile=self.authority.certificate) if secure else None
        with Wire(443 if secure else 80, "10.0.0.1", tls, self.host, timeout=30) as wire:
            return wire.request(method, target, [(name.replace("_", "-"), value) for name, value in fields.items()], body, host=self.host)

    def echo(self, *arguments, **options):
        response = self.get(*arguments, **options)
        self.assertEqual(response.status, 200, response.body)
        return json.loads(response.body)

    def app(self, *arguments, **options):
        return self.echo(*arguments, **options)["pod"].split("-")[0]

    def redirect(self, *arguments, **options):
        response = self.get(*arguments, **options)
        return response.status, response.get("location")
