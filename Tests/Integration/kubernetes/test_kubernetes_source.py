"""Credentials, lists and watches, against a scripted API server."""
import base64
import json
import ssl
import subprocess
import unittest

from support.certificates import Authority
from support.harness import free_port, loopback
from support.kube_control_plane import eventually
from support.kube_scripted import ScriptedAPI
from support.machines import Node
from support.wire import Wire

CONTROLLER = "tidegate.dev/gateway-controller"


class SourceTests(unittest.TestCase):
    def setUp(self):
        self.api, self.port = ScriptedAPI(self), free_port()
        self.ingress("first")

    def prepare(self, user=None, cluster=None, files=None, **settings):
        kubeconfig = {
            "current-context": "c", "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
            "clusters": [{"name": "c", "cluster": {"server": f"http://{loopback(self.api.server_port)}", **(cluster or {})}}],
            "users": [{"name": "u", "user": user or {"token": "first"}}]}
        ingress = {"http_port": self.port, "https_port": free_port(), "without_class": True}
        self.node = Node(self, {
            "node": {"workers": 1, "data": "var"}, "admin": {"listen": loopback(free_port())},
            "kubernetes": {"kubeconfig": "kubeconfig", "bind": "127.0.0.1", "ingress": ingress, **settings}})
        for name, text in {"kubeconfig": json.dumps(kubeconfig), **(files or {})}.items():
            (self.node.folder / name).write_text(text)
        return self.node

    def ingress(self, name, announce=True, **spec):
        rule = {"host": name, "http": {"paths": [{"path": "/", "pathType": "Prefix"}]}}
        annotations = {"nginx.ingress.kubernetes.io/temporal-redirect": "/moved"}
        self.api.put("ingresses", name, announce, metadata={"annotations": annotations}, spec={"rules": [rule], **spec})

    def gateway(self):
        port = free_port()
        self.api.put("gatewayclasses", "own", spec={"controllerName": CONTROLLER})
        self.api.put("gateways", "edge", spec={"gatewayClassName": "own", "listeners": [{"name": "web", "protocol": "HTTP", "port": port}]})
        return port

    def route(self, name):
        rule = {"filters": [{"type": "RequestRedirect", "requestRedirect": {"hostname": "moved", "statusCode": 302}}]}
        self.api.put("httproutes", name, spec={"parentRefs": [{"name": "edge"}], "hostnames": [name], "rules": [rule]})

    def status(self, host, port=None):
        with Wire(port or self.port) as wire:
            return wire.request("GET", "/", host=host).status

    def expect(self, host, status=302, port=None):
        eventually(lambda: self.status(host, port) == status, f"{host} responds with {status}")

    def watching(self, resource):
        eventually(lambda: self.api.queries(resource, watch=True), f"{resource} are watched")

    def refuse(self, resource, kind, status=403):
        self.watching(resource)
        self.api.refusals[resource] = status
        self.api.send(resource, None)
        eventually(lambda: self.node.metrics()["tidegate_kubernetes_synced", (("kind", kind),)] == 0, f"{kind} is out of date")

    def test_all_pages_are_served_when_the_node_is_ready(self):
        for number in range(6):
            self.ingress(f"host{number}")
        self.prepare().start()
        self.assertEqual([self.status(f"host{number}") for number in range(7)], [302] * 6 + [404])

    def test_throttled_lists_watches_and_writes_wait_and_continue(self):
        for name in ("second", "third"):
            self.ingress(name)
        port, self.api.throttles = self.gateway(), lambda method, resource, query: resource in ("ingresses", "tidegatepolicies")
        self.prepare().launch()
        self.expect("third")
        self.ingress("late")
        self.route("held")
        self.expect("late")
        self.expect("held", 302, port)
        eventually(lambda: "status" in self.api.objects["ingresses", "first"], "the status is written")
        self.assertEqual(self.api.early, [])
        self.assertEqual([query.get("continue") for query in self.api.queries("ingresses", watch=False)], [None, None, "+=2", "+=2"])

    def test_a_watch_resumes_from_its_bookmark_without_a_list(self):
        self.prepare().start()
        self.watching("grpcroutes")
        self.api.send("grpcroutes", {"type": "BOOKMARK", "object": {"metadata": {"resourceVersion": "777"}}})
        self.api.send("grpcroutes", None)
        eventually(lambda: self.api.queries("grpcroutes", watch=True)[-1]["resourceVersion"] == "777", "the watch resumes")
        self.assertEqual(len(self.api.queries("grpcroutes", watch=False)), 1)

    def test_an_expired_or_garbled_watch_is_followed_by_a_list(self):
        self.prepare().start()
        for old, new, event in [("first", "second", {"type": "ERROR", "object": {"code": 410}}), ("second", "third", "no event")]:
            eventually(lambda old=old: "status" in self.api.objects["ingresses", old], "the status is written")
            self.watching("ingresses")
            with self.api.lock:
                self.api.requests.clear()
                del self.api.objects["ingresses", old]
                self.ingress(new, announce=False)
                self.api.send("ingresses", event)
            self.expect(new)
            self.expect(old, 404)

    def test_a_silent_connection_is_replaced(self):
        self.prepare(watch_timeout="2s").start()
        self.watching("ingresses")
        self.api.send("ingresses", "silence")
        self.ingress("second")
        self.expect("second")

    def test_errors_keep_the_last_state(self):
        self.prepare().start()
        for status in (403, 404, 500):
            self.refuse("ingresses", "Ingress", status)
            self.assertEqual((self.status("first"), self.node.admin("/readyz").status), (302, 200))
            self.api.requests.clear()
            self.api.refusals.clear()
            self.ingress(f"after{status}")
            self.expect(f"after{status}")

    def test_a_forbidden_kind_keeps_the_node_unready_unless_it_has_no_crd(self):
        self.api.refusals["tidegatepolicies"] = 403
        self.prepare().launch()
        eventually(lambda: len(self.api.queries("tidegatepolicies", watch=False)) > 3, "the list is retried")
        self.assertEqual(eventually(lambda: self.node.admin("/readyz"), "the admin listener responds").status, 503)
        self.assertRaises(ConnectionError, self.status, "first")
        self.api.versions["tidegatepolicies"] = None
        self.expect("first")

    def test_a_role_without_the_stream_routes_is_enough(self):
        self.api.refusals.update(tcproutes=403, tlsroutes=403)
        self.prepare().start()
        self.expect("first")

    def test_a_restart_during_an_outage_serves_the_saved_state(self):
        port = self.gateway()
        self.route("routed")
        self.prepare().start()
        eventually((self.node.data / "kubernetes").exists, "the state is saved")
        self.ingress("last")
        self.expect("last")
        self.node.stop()
        self.assertNotIn(b"routed", (self.node.data / "kubernetes").read_bytes())
        self.api.refusals["ingresses"] = 500
        del self.api.objects["ingresses", "first"]
        self.node.start()
        self.assertEqual([self.status("first"), self.status("last"), self.status("routed", port)], [302] * 3)
        self.assertFalse(self.node.json("/kubernetes")["synchronized"])
        self.api.refusals.clear()
        self.expect("first", 404)
        self.assertEqual([self.status("last"), self.status("routed", port)], [302] * 2)

    def test_a_stop_during_changes_saves_the_state(self):
        self.prepare()
        for _ in range(3):
            self.node.start()
            for number in range(100):
                self.ingress(f"host{number}")
            self.node.stop()
            self.assertTrue((self.node.data / "kubernetes").exists())
            (self.node.data / "kubernetes").unlink()
            self.api.objects.clear()

    def test_a_saved_state_that_is_cut_short_or_turned_off_is_not_served(self):
        self.prepare().start().stop()
        file = self.node.data / "kubernetes"
        file.write_bytes(file.read_bytes()[:-1])
        self.api.refusals["ingresses"] = 500
        self.api.requests.clear()
        self.node.launch()
        eventually(lambda: len(self.api.queries("ingresses", watch=False)) > 6, "the list is retried")
        self.assertEqual(eventually(lambda: self.node.admin("/readyz"), "the admin listener responds").status, 503)
        self.node.stop()
        self.api.refusals.clear()
        self.node.config["kubernetes"]["save_state"] = False
        self.node.write(self.node.config)
        self.node.start().stop()
        self.assertFalse(file.exists())

    def test_the_last_valid_certificate_survives_a_bad_secret_and_a_restart(self):
        authority = self.enterContext(Authority())
        old, new = (authority.issue(name, "DNS:secure") for name in ("old", "new"))

        def store(*files):
            certificate, key = (base64.b64encode(file.read_bytes()).decode() for file in files)
            self.api.put("secrets", "pair", data={"tls.crt": certificate, "tls.key": key})

        def serves(pair):
            address = "127.0.0.1", self.node.config["kubernetes"]["ingress"]["https_port"]
            return ssl.get_server_certificate(address, timeout=30) in pair[0].read_text()

        def warned():
            return {each["involvedObject"]["name"] for each in list(self.api.objects.values()) if "last valid" in each.get("message", "")}
        store(*old)
        self.ingress("secure", tls=[{"hosts": ["secure"], "secretName": "pair"}])
        self.prepare().start()
        store(new[0], old[1])
        eventually(lambda: warned() == {"pair", "secure"}, "the Secret and the Ingress have an event")
        self.assertTrue(serves(old))
        self.node.stop()
        self.node.start()
        self.assertTrue(serves(old))
        store(*new)
        eventually(lambda: serves(new), "the renewed certificate is served")
        self.api.send("secrets", {"type": "DELETED", "object": self.api.objects.pop(("secrets", "pair"))})
        eventually(lambda: [self.assertRaises(ssl.SSLError, serves, new)], "a deleted Secret is not served")

    def test_a_crd_is_installed_later_at_an_older_version(self):
        self.api.versions["httproutes"], port = None, self.gateway()
        self.prepare().start()
        self.route("late")
        self.expect("late", 404, port)
        self.api.versions["httproutes"] = "v1beta1"
        self.expect("late", 302, port)
        eventually(lambda: "status" in self.api.objects["httproutes", "late"], "the status is written at that version")

    def test_new_routes_wait_while_policies_cannot_be_read(self):
        port = self.gateway()
        self.prepare().start()
        self.refuse("tidegatepolicies", "TidegatePolicy")
        self.route("new")
        self.ingress("second")
        self.expect("second")
        self.assertEqual(self.status("new", port), 404)
        self.api.refusals.clear()
        self.expect("new", 302, port)

    def test_only_named_secrets_are_read(self):
        for name in ("named", "other"):
            self.api.put("secrets", name, data={})
        self.ingress("secure", tls=[{"hosts": ["secure"], "secretName": "named"}, {"hosts": ["odd"], "secretName": "../secrets/other"}])
        self.prepare().start()
        self.assertEqual({name for _, resource, name, _ in self.api.requests if resource == "secrets"}, {None, "named"})
        self.ingress("secure")
        eventually(lambda: self.node.metrics()["tidegate_kubernetes_objects", (("kind", "Secret"),)] == 0, "the Secret is dropped")

    def test_conflicts_are_retried(self):
        self.api.conflicts = 4
        self.prepare().start()
        status = eventually(lambda: self.api.objects["ingresses", "first"].get("status"), "the status is written")
        self.assertEqual(status["loadBalancer"]["ingress"][0]["ip"], "127.0.0.1")

    def rotate(self):
        (self.node.folder / "the token").write_text("second\n")
        self.api.authorization = "Bearer second"
        self.api.send(None, None)
        self.ingress("second")
        self.expect("second")

    def test_a_token_file_is_rotated(self):
        self.prepare({"tokenFile": "the token"}, files={"the token": "first\n"}).start()
        self.rotate()

    def test_an_exec_plugin_runs_again_when_its_token_is_refused(self):
        script = """#!/bin/sh\nprintf '{"status": {"%s": "%s"}}' "$FIELD" "$(cat "$(dirname "$0")/$1")"\n"""
        plugin = {
            "apiVersion": "client.authentication.k8s.io/v1", "command": "./plugin", "args": ["the token"],
            "env": [{"name": "FIELD", "value": "token"}]}
        (self.prepare({"exec": plugin}, files={"plugin": script, "the token": "first"}).folder / "plugin").chmod(0o700)
        self.node.start()
        self.rotate()

    def test_inline_certificates_and_the_server_name(self):
        authority, self.api.tls, self.api.authorization = self.enterContext(Authority()), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), None
        self.api.tls.load_cert_chain(*authority.issue("server", "DNS:api.test"))
        self.api.tls.load_verify_locations(authority.certificate)
        self.api.tls.verify_mode = ssl.CERT_REQUIRED
        files = [authority.certificate, *authority.issue("node", client=True)]
        trust, certificate, key = (base64.b64encode(file.read_bytes()).decode() for file in files)
        user = {"client-certificate-data": certificate, "client-key-data": key}
        cluster = {"server": f"https://{loopback(self.api.server_port)}/", "certificate-authority-data": trust}
        self.prepare(user, cluster).launch()
        eventually(lambda: self.node.metrics().get(("tidegate_kubernetes_requests_total", (("status", "none"),))), "the name is refused")
        self.assertEqual(self.api.requests, [])
        self.prepare(user, {**cluster, "tls-server-name": "api.test"}).start()
        self.expect("first")

    def test_a_kubeconfig_that_powershell_has_saved(self):
        node = self.prepare()
        (node.folder / "kubeconfig").write_text((node.folder / "kubeconfig").read_text(), "utf-16", newline="\r\n")
        self.assertTrue(node.start().is_ready())

    def test_an_unusable_kubeconfig_stops_the_start(self):
        for options, cause in [({"context": "missing"}, "no entry named `missing`"), ({"files": {"kubeconfig": "a: ["}}, "kubeconfig:2:1")]:
            node = self.prepare(**options)
            checked = subprocess.run(node.command("validate"), capture_output=True, text=True, timeout=60)
            self.assertEqual(checked.returncode, 1)
            self.assertIn(cause, checked.stderr)
            process = node.launch()
            self.assertNotEqual(process.wait(60), 0)
            self.assertIn(cause, process.output)
