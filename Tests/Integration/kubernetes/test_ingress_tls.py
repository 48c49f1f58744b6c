"""TLS of Ingresses: passthrough, the default certificate, and the handshake with backends."""
import contextlib
import json
import ssl
import time

from ingress_case import IngressCase
from support.certificates import openssl
from support.kube_control_plane import eventually
from support.kube_echo import server_context
from support.wire import Wire


class IngressTLSTests(IngressCase):
    settings = {"ingress": {"default_certificate": "default/fallback"}}

    def passthrough(self, **annotations):
        """Only the pod has the host's certificate."""
        service = self.host.split(".")[0]
        tls = server_context(*self.authority.issue("pod", f"DNS:{self.host}"), self.authority.certificate)
        self.pod, = self.backend(service, tls=tls)
        return self.ingress("a", service=service, port="https", ssl_passthrough="true", **annotations)

    def client(self):
        return ssl.create_default_context(cafile=self.authority.certificate)

    def hello(self):
        sent = ssl.MemoryBIO()
        with contextlib.suppress(ssl.SSLWantReadError):
            self.client().wrap_bio(ssl.MemoryBIO(), sent, server_hostname=self.host.upper()).do_handshake()
        return sent.read()

    def test_passthrough_keeps_the_clients_tls(self):
        name, client = self.passthrough(force_ssl_redirect="true"), self.client()
        certificate, key = self.authority.issue("client", client=True)
        client.load_cert_chain(certificate, key)
        with Wire(443, "10.0.0.1", client, self.host, timeout=30) as wire:
            seen = json.loads(wire.request("POST", "/a", [], b"x" * (4 << 20), host=self.host).body)
            self.assertEqual(seen["tls"], {"serverName": self.host, "peerCertificates": [certificate.read_text()]})
            self.assertEqual((len(seen["body"]), list(seen["headers"])), (4 << 20, ["content-length"]))
            self.assertEqual(self.get().status, 308)
            self.cluster.tls_secret("own", *self.authority.issue("own", f"DNS:{self.host}"))
            self.expect_event(self.ingress("b", "/b", spec={"tls": [{"secretName": "own"}]}), "HostPassedThrough")
            self.assertEqual(self.app("/b", secure=True), "passthrough")
            self.cluster.delete("Ingress", name)
            eventually(lambda: self.app("/b", secure=True) == "shop", "TLS is terminated")
            self.assertEqual(json.loads(wire.request("GET", "/b", host=self.host).body)["pod"], self.pod.name)

    def test_a_hello_in_pieces(self):
        self.passthrough()
        self.pod.servers[2].handle = lambda connection: connection.sendall(connection.makefile("rb").read())
        message = self.hello()[5:]
        records = b"".join(b"\x16\3\1" + len(part).to_bytes(2, "big") + part for part in (message[:2], message[2:90], message[90:]))
        for broken in (records[:50], b"GET / HTTP/1.1\r\n\r\n", b"\x16\3\1\0\4\1\0\0\0", b"\x16\3\1\0\0" * 5000):
            with Wire(443, "10.0.0.1", timeout=30, preface=broken) as wire, contextlib.suppress(ConnectionError):
                with contextlib.suppress(OSError):
                    wire.socket.shutdown(1)
                self.assertIn(wire.socket.recv(1), (b"", b"\x15"))
        with Wire(443, "10.0.0.1", timeout=30) as wire:
            for part in (records[:3], records[3:60], records[60:]):
                wire.send(part)
                time.sleep(0.1)
            wire.socket.shutdown(1)
            self.assertEqual(wire.take(len(records)), records)

    def test_passthrough_obeys_address_lists(self):
        self.passthrough(whitelist_source_range="192.0.2.0/24")
        with Wire(443, "10.0.0.1", timeout=30, preface=self.hello()) as wire:
            self.assertEqual(wire.read().status, 403)

    def test_passthrough_obeys_limits(self):
        self.passthrough(limit_connections=1, whitelist_source_range="10.0.0.1")
        with Wire(443, "10.0.0.1", self.client(), self.host, timeout=30):
            self.assertRaisesRegex(ssl.SSLError, "ACCESS_DENIED", self.get, secure=True)
        eventually(lambda: self.echo(secure=True), "the connection's slot is free")

    def test_passthrough_to_a_stopped_pod(self):
        self.passthrough()
        self.pod.stop()
        self.assertRaisesRegex(ssl.SSLError, "INTERNAL_ERROR", self.get, secure=True)

    def test_passthrough_cannot_have_auth_url(self):
        self.expect_event(self.passthrough(auth_url="http://10.244.0.1:3000/"), "Refused.*ssl-passthrough.*auth-url")
        self.assertRaises(ssl.SSLError, self.get, secure=True)

    def test_the_default_certificate(self):
        self.expect_event(self.ingress("a", spec={"tls": [{"hosts": [self.host]}]}), "default_certificate")
        self.cluster.tls_secret("fallback", *self.authority.issue("fallback", f"DNS:{self.host}", "DNS:unknown.test"))
        self.assertEqual(eventually(lambda: self.app(secure=True), "the certificate is used"), "shop")
        self.host = "unknown.test"
        self.assertEqual(self.get(secure=True).status, 404)

    def test_backend_ciphers_and_versions(self):
        old, new = (server_context(*self.authority.issue("pod")) for _ in range(2))
        old.maximum_version, new.minimum_version = ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3
        old.set_ciphers("ECDHE-ECDSA-AES128-SHA")
        self.backend("old", tls=old)
        self.backend("new", tls=new)
        for number, (service, ciphers, versions, status) in enumerate([
                ("old", "HIGH:!aNULL", "TLSv1.2", 200), ("old", "AESGCM", "TLSv1.2", 502), ("old", "HIGH", "TLSv1.3", 502),
                ("new", "HIGH", "TLSv1.3", 200), ("new", "HIGH", "TLSv1.2", 502), ("new", "NOTHING", "TLSv1.3", 503)]):
            self.ingress(
                number, f"/{number}", service=service, port="https", backend_protocol="HTTPS", proxy_ssl_ciphers=ciphers,
                proxy_ssl_protocols=versions)
            self.assertEqual(self.get(f"/{number}").status, status, number)

    def test_verify_depth(self):
        folder, names = self.authority.folder, ["ca", "first", "second", "leaf"]
        for issuer, name in zip(names, names[1:], strict=False):
            openssl(
                "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", f"/CN={name}", "-addext", f"subjectAltName=DNS:{name}",
                "-CA", folder / f"{issuer}.pem", "-CAkey", folder / f"{issuer}.key", "-keyout", folder / f"{name}.key",
                "-out", folder / f"{name}.pem")
        (folder / "chain.pem").write_text("".join((folder / f"{name}.pem").read_text() for name in names[:0:-1]))
        self.backend("deep", tls=server_context(folder / "chain.pem", folder / "leaf.key"))
        self.cluster.put({"kind": "Secret", "metadata": {"name": "root"}, "stringData": {"ca.crt": self.authority.certificate.read_text()}})
        for depth in (1, 2):
            self.ingress(
                depth, f"/{depth}", service="deep", port="https", backend_protocol="HTTPS", proxy_ssl_secret="root", proxy_ssl_verify="on",
                proxy_ssl_name="leaf", proxy_ssl_verify_depth=depth)
        self.assertEqual([self.get("/1").status, self.get("/2").status], [502, 200])
