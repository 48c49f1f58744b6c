"""TLS with the keys, names and authorities that other clients accept; the reasons for failed handshakes; renewed certificate files."""
import json
import pathlib
import shutil
import ssl
import tempfile
import unittest

from support.certificates import openssl
from support.harness import Gateway, configuration, free_port, wait_until
from support.stages import REST, document, serve, to
from support.tls_contexts import server_context
from support.upstream import Upstream


class TLSTestCase(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root, _ = self.make("root")

    def make(self, name, issuer=None, host=None, curve="P-256"):
        """(certificate, key): of an authority unless it has a host."""
        certificate, key = str(self.folder / f"{name}.pem"), str(self.folder / f"{name}.key")
        signer = ["-CA", self.folder / f"{issuer}.pem", "-CAkey", self.folder / f"{issuer}.key"] if issuer else []
        names = ["-addext", f"subjectAltName=DNS:{host}"] if host else []
        openssl(
            "req", "-x509", "-newkey", "ec", "-pkeyopt", f"ec_paramgen_curve:{curve}", "-nodes", "-subj", f"/CN={name}", "-keyout", key,
            "-out", certificate, "-addext", "basicConstraints=critical,CA:" + ("FALSE" if host else "TRUE"),
            *signer, *names)
        return certificate, key

    def before(self, context, tls=None, **sections):
        """A gateway in front of a TLS upstream."""
        port = self.enterContext(Upstream(tls=context)).port
        settings = {"tls": {"trust": self.root, "server_name": "a.test", **(tls or {})}}
        return self.enterContext(Gateway(configuration(port, upstream=settings, **sections)))

    def listening(self, certificate, key, **tls):
        listener = {"tls": {"certificates": [{"certificate": str(certificate), "key": str(key)}], **tls}}
        return self.enterContext(Gateway(configuration(self.enterContext(Upstream()).port, listener=listener)))

    def client_context(self):
        return ssl.create_default_context(cafile=self.root)


class Interoperability(TLSTestCase):
    def test_larger_curves_work_on_both_sides(self):
        for curve, name, version in (
                ("P-384", "secp384r1", "TLSv1_2"), ("P-384", "secp384r1", "TLSv1_3"), ("P-521", "secp521r1", "TLSv1_2")):
            with self.subTest(curve=curve, version=version):
                files = self.make("leaf", "root", "a.test", curve)
                server, client = server_context(*files), self.client_context()
                for context in (server, client):
                    context.maximum_version = ssl.TLSVersion[version]
                    context.set_ecdh_curve(name)
                self.assertEqual(self.before(server).get("/").status, 200)
                with self.listening(*files).wire(tls=client, server_name="a.test") as wire:
                    self.assertEqual(wire.request("GET", "/").status, 200)

    def test_the_access_log_and_the_metrics_name_the_group(self):
        certificate, key = self.make("leaf", "root", "a.test")
        server, client, log = server_context(certificate, key), self.client_context(), self.folder / "access.log"
        server.set_ecdh_curve("secp384r1")
        client.set_ecdh_curve("prime256v1")
        listener = {"tls": {"certificates": [{"certificate": certificate, "key": key}]}}
        gateway = self.before(server, listener=listener, log={"access": str(log)})
        with gateway.wire(tls=client, server_name="a.test") as wire:
            self.assertEqual(wire.request("GET", "/").status, 200)
        self.assertEqual(json.loads(wait_until(log.read_text, "the request is logged"))["tls_group"], "secp256r1")
        counted = [dict(labels) for (name, labels), n in gateway.metrics().items() if name == "tidegate_tls_key_exchanges_total" and n]
        self.assertCountEqual(counted, [{"with": "client", "group": "secp256r1"}, {"with": "upstream", "group": "secp384r1"}])

    def test_a_final_dot_is_left_out_of_sni_and_verification(self):
        context, names = server_context(*self.make("leaf", "root", "a.test")), []
        context.sni_callback = lambda _socket, name, _context: names.append(name)
        self.assertEqual(self.before(context, {"server_name": "a.test."}).get("/").status, 200)
        self.assertEqual(names, ["a.test"])

    def test_an_intermediate_authority_is_trusted_for_what_it_has_issued_only(self):
        issuing, _ = self.make("issuing", "root")
        self.make("sibling", "root")
        for issuer, status in (("issuing", 200), ("sibling", 502), ("root", 502)):
            with self.subTest(issuer):
                context = server_context(*self.make("leaf", issuer, "a.test"))
                self.assertEqual(self.before(context, {"trust": issuing}).get("/").status, status)

    def test_a_listener_trusts_an_intermediate_authority_for_clients(self):
        issuing, _ = self.make("issuing", "root")
        gateway = self.listening(*self.make("leaf", "root", "a.test"), client={"mode": "required", "trust": issuing})
        accepted, refused = self.client_context(), self.client_context()
        accepted.load_cert_chain(*self.make("one", "issuing", "one.test"))
        refused.load_cert_chain(*self.make("two", "root", "two.test"))
        with gateway.wire(tls=accepted, server_name="a.test") as wire:
            self.assertEqual(wire.request("GET", "/").status, 200)
        with self.assertRaises((OSError, ValueError)), gateway.wire(tls=refused, server_name="a.test") as wire:
            wire.request("GET", "/")


class Reasons(TLSTestCase):
    LOG = {"access": "access.log"}

    def logged(self, gateway):
        path = gateway.folder / "access.log"
        return json.loads(wait_until(lambda: path.exists() and path.read_text(), "the request is logged").splitlines()[0])

    def test_the_reason_is_in_the_access_log_the_admin_api_and_one_log_line(self):
        gateway = self.before(server_context(*self.make("leaf", "root", "other.test")), log=self.LOG)
        self.assertEqual({gateway.get("/").status for _ in range(5)}, {502})
        reason = "TLS handshake failed: certificate verification failed: hostname mismatch"
        line = self.logged(gateway)
        self.assertEqual((line["fault"], line.get("connect_error")), ("upstream_unreachable", reason))
        (endpoint,) = json.loads(gateway.admin("/upstreams").text)["upstreams"][0]["endpoints"]
        self.assertEqual(endpoint["last_connect_error"], reason)
        self.assertIn(gateway.process.output.count(reason), range(1, 5), "15 handshakes have failed")

    def test_a_refused_client_certificate_is_named(self):
        context = server_context(*self.make("leaf", "root", "a.test"))
        context.verify_mode = ssl.CERT_REQUIRED
        context.load_verify_locations(self.root)
        gateway = self.before(context, log=self.LOG)
        self.assertEqual(gateway.get("/").status, 502)
        self.assertIn("certificate required", self.logged(gateway).get("connect_error", ""))

    def test_a_closed_port_is_told_apart_also_behind_the_cache(self):
        config = configuration(free_port(), routes={"$default": {"upstream": "main", "cache": {}}}, log=self.LOG)
        gateway = self.enterContext(Gateway(config))
        self.assertEqual(gateway.get("/").status, 502)
        self.assertEqual(self.logged(gateway).get("connect_error"), "connect failed: Connection refused")

    def test_a_stage_logs_the_reason_too(self):
        port = self.enterContext(Upstream(tls=server_context(*self.make("leaf", "root", "a.test")))).port
        gateway = self.enterContext(serve({"pets": (document({"/": {"get": to(port, "/", scheme="https")}}), REST)}, log=self.LOG))
        self.assertGreaterEqual(gateway.get("/dev/").status, 500)
        self.assertIn("certificate verification failed", self.logged(gateway).get("connect_error", ""))


class Renewal(TLSTestCase):
    def subject(self, gateway):
        with gateway.wire(tls=self.client_context(), server_name="a.test") as wire:
            return wire.socket.getpeercert()["subject"][0][0][1]

    def publish(self, name):
        """Swaps the `..data` link to a folder with a new pair, as Kubernetes updates a secret."""
        (self.folder / name).mkdir()
        for source, target in zip(self.make(name, "root", "a.test"), ("tls.crt", "tls.key")):
            shutil.copy(source, self.folder / name / target)
        (self.folder / "..new").symlink_to(name)
        (self.folder / "..new").rename(self.folder / "..data")

    def test_a_swapped_symlink_is_noticed_and_the_configuration_is_not_read(self):
        self.publish("first")
        for name in ("tls.crt", "tls.key"):
            (self.folder / name).symlink_to(f"..data/{name}")
        gateway = self.listening(self.folder / "tls.crt", self.folder / "tls.key")
        wire = self.enterContext(gateway.wire(tls=self.client_context(), server_name="a.test"))
        gateway.write("half an edit: [")
        self.publish("second")
        wait_until(lambda: self.subject(gateway) == "second", "the new certificate is served")
        self.assertEqual(wire.request("GET", "/").status, 200)

    def test_a_certificate_without_its_key_is_not_used_until_the_key_follows(self):
        files, renewed = self.make("first", "root", "a.test"), self.make("second", "root", "a.test")
        gateway = self.listening(*files)
        shutil.copy(renewed[0], files[0])
        wait_until(lambda: "cannot load the changed TLS files" in gateway.process.output, "the mismatch is logged")
        self.assertEqual(self.subject(gateway), "first")
        shutil.copy(renewed[1], files[1])
        wait_until(lambda: self.subject(gateway) == "second", "the new certificate is served")

    def test_an_upstream_s_trust_file_is_renewed(self):
        other, _ = self.make("other")
        context = server_context(*self.make("leaf", "root", "a.test"))
        gateway = self.before(context, {"trust": other})
        self.assertEqual(gateway.get("/").status, 502)
        shutil.copy(self.root, other)
        wait_until(lambda: "loaded the changed TLS files" in gateway.process.output, "the file is loaded")
        self.assertEqual(gateway.get("/").status, 200)


if __name__ == "__main__":
    unittest.main()
