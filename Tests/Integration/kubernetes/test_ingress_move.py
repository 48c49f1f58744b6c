"""The guide's move from another controller, for which Traefik stands in, and the conversion of Ingresses to HTTPRoutes."""
import json
import pathlib
import re
import ssl

from kube_serving import echoed, item
from support.certificates import Authority
from support.harness import ROOT, binary, full_only
from support.kube_api import documents
from support.kube_cluster import ClusterTestCase
from support.kube_control_plane import HOST, eventually
from support.kube_echo import server_context
from support.wire import Wire

GUIDE = (ROOT / "docs/guides/ingress.md").read_text()
OLD, NEW = 8000, 10080


def ingress(name, path, kind="Prefix", service="shop", port=80, host="shop.example.com", spec=None, **annotations):
    entry = {"path": path, "pathType": kind, "backend": {"service": {"name": service, "port": {"number": port}}}}
    result = item("Ingress", name, ingressClassName="nginx", rules=[{"host": host, "http": {"paths": [entry]}}], **spec or {})
    result["metadata"]["annotations"] = {"nginx.ingress.kubernetes.io/" + key.replace("_", "-"): text for key, text in annotations.items()}
    return result


def get(port, path="/", host="shop.example.com", fields=(), tls=None):
    with Wire(port, HOST, tls, host, timeout=30) as wire:
        return wire.request("GET", path, fields, host=host)


class Move(ClusterTestCase):
    def shell(self, block):
        variables = f"PATH={pathlib.Path(binary()).parent}:$PATH IMAGE=tidegate TAG=1 NEW={HOST}:{NEW}"
        return self.cluster.tool("bash", "-eo", "pipefail", "-c", f"{variables}\n{block}", cwd=self.cluster.folder).stdout

    def await_statuses(self, old, new):
        eventually(lambda: [self.assertEqual([get(OLD).status, get(NEW).status], [old, new])], "both controllers follow", 120)

    @full_only
    def test_the_guide(self):
        cluster = self.cluster
        check, install, copy, compare, finish, back, convert = re.findall(r"```sh\n(.*?)```", GUIDE, re.S)
        (cluster.folder / "packaging").symlink_to(ROOT / "packaging")
        (cluster.folder / "values.yaml").write_text(re.search(r"```yaml\n(.*?)```", GUIDE, re.S)[1])
        cluster.backend("shop")
        cluster.apply([item("IngressClass", "nginx", controller="traefik.io/ingress-controller"), ingress("shop", "/")])
        traefik = cluster.traefik(f"--entrypoints.web.address={HOST}:{OLD}", "--providers.kubernetesingress")
        self.assertIn("default/shop (INGRESS, 1 route)", self.shell(check))

        policy = "CustomResourceDefinition", "tidegatepolicies.tidegate.dev"
        cluster.delete(*policy)
        eventually(lambda: not cluster.get(*policy), "the policy's CRD is left for Helm to install")
        self.shell(install)
        settings = documents(cluster.get("ConfigMap", "tidegate", "tidegate")["data"]["tidegate.yaml"])[0]["kubernetes"]
        cluster.node(self, settings | {"kubeconfig": str(cluster.write_kubeconfig(cluster.account_token("tidegate", "tidegate")))})
        self.shell(copy)
        self.await_statuses(200, 200)
        self.assertIn("HTTP/1.1 200", self.shell(compare))
        self.shell(finish)
        self.await_statuses(404, 200)
        self.shell(copy)
        self.shell(back)
        self.await_statuses(200, 200)

        traefik.kill()
        cluster.delete("Ingress", "shop-new")
        self.add_annotated_ingresses()
        self.shell(check)
        self.assertRegex(self.shell(convert), "default/office is converted to rules that respond with 500: .*allowlist-source-range")
        eventually(self.check_converted_routes, "the routes behave like the Ingresses")
        self.assertEqual(json.loads(self.shell("tidegate import --json routes.yaml"))["unsupported"], [])

    def add_annotated_ingresses(self):
        authority = self.enterContext(Authority())
        self.trust = ssl.create_default_context(cafile=authority.certificate)
        self.cluster.tls_secret("secure", *authority.issue("secure", "DNS:secure.test"))
        [other] = self.cluster.backend("other", tls=server_context(*authority.issue("other", "DNS:through.test")))
        self.cluster.apply([
            ingress("api", "/api(/|$)(.*)", "ImplementationSpecific", rewrite_target="/v1/$2", upstream_vhost="api.internal",
                    enable_cors="true", proxy_read_timeout="600"),
            ingress("office", "/office", allowlist_source_range="192.0.2.0/24"),
            ingress("private", "/private", "ImplementationSpecific", auth_url=f"http://{other.ip}:3000/status/401",
                    auth_response_headers="X-User"),
            ingress("limited", "/limited", limit_rpm="1", limit_burst_multiplier="1"),
            ingress("moved", "/moved", permanent_redirect="https://new.test$request_uri"),
            ingress("canary", "/", service="other", canary="true", canary_weight="100"),
            ingress("secure", "/", host="secure.test", spec={"tls": [{"hosts": ["secure.test"], "secretName": "secure"}]}, app_root="/app"),
            ingress("through", "/", host="through.test", service="other", port=443, ssl_passthrough="true")])

    def check_converted_routes(self):
        response = get(80, "/api/cart?a=1", fields=[("Origin", "https://a.test")])
        self.assertEqual((echoed(response)["path"], echoed(response)["host"]), ("/v1/cart?a=1", "api.internal"))
        self.assertTrue(response.get("access-control-allow-origin"))
        self.assertEqual([get(80, path).status for path in ("/office/a", "/privately", "/limited")], [500, 401, 429])
        self.assertEqual(get(80, "/moved/a").get("location"), "https://new.test/moved/a")
        self.assertEqual(get(80, "/a", "secure.test").get("location"), "https://secure.test/a")
        self.assertEqual(get(443, "/", "secure.test", tls=self.trust).get("location"), "https://secure.test/app")
        for response in (get(80), get(443, "/", "through.test", tls=self.trust)):
            self.assertIn("other", echoed(response)["pod"])
        return True
