"""Mutual TLS for single domains and APIs, with trust stores and revocation lists that are loaded again when they change."""
import contextlib
import json
import ssl
import unittest

from support.certificates import Authority, openssl
from support.harness import configuration, free_port, loopback, wait_until
from support.serverless import TOKEN, function, node_with, template
from support.signing import document, proxied
from support.upstream import Upstream
from support.wire import Truncated

STORE = "s3://trust/partners.pem"
SUBJECT = "exports.handler = async (event) => event.requestContext.authentication.clientCert.subjectDN;"


def write_revocation_list(authority, path, *certificates):
    settings = authority.folder / "crl.conf"
    (authority.folder / "revoked").write_text("")
    settings.write_text(f"[ca]\ndefault_ca=own\n[own]\ndatabase={authority.folder}/revoked\ndefault_md=sha256\ndefault_crl_days=2\n")
    common = ("ca", "-config", settings, "-cert", authority.certificate, "-keyfile", authority.folder / "ca.key")
    for certificate in certificates:
        openssl(*common, "-revoke", certificate)
    openssl(*common, "-gencrl", "-out", path)


class MutualTLS(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        port = stack.enter_context(Upstream()).port
        cls.partners, cls.staff = stack.enter_context(Authority("Partners")), stack.enter_context(Authority("Staff"))
        certificate, key = cls.staff.issue("server", *(f"DNS:{name}.example.test" for name in ("partners", "staff", "open", "stack")))
        cls.ann, cls.bob = cls.partners.issue("ann", client=True), cls.staff.issue("bob", client=True)
        cls.revoked, cls.staff_store = cls.partners.folder / "revoked.crl", cls.staff.folder / "store.pem"
        write_revocation_list(cls.partners, cls.revoked)
        cls.staff_store.write_bytes(cls.staff.certificate.read_bytes())
        partners = {"certificates": str(cls.partners.certificate), "revocation_lists": [str(cls.revoked)]}
        anything = {"$default": {"upstream": "main"}}
        cached = {"GET /me": {"upstream": "main", "cache": {"default_ttl": "60s"}}}
        config = configuration(
            port, trust_stores={STORE: partners, "staff": {"certificates": str(cls.staff_store)}},
            listeners=[{"address": loopback(free_port()), "tls": {"certificates": [{"certificate": str(certificate), "key": str(key)}]}},
                       {"address": loopback(free_port())}],
            apis=[{"name": "pets", "openapi": "api.json", "stages": {"prod": {"cache": {}}}},
                  {"name": "staff", "hosts": ["staff.example.test"], "mutual_tls": "staff", "routes": {**anything, **cached}},
                  {"name": "open", "hosts": ["open.example.test"], "routes": anything}],
            domains=[{"name": "partners.example.test", "mutual_tls": STORE, "mappings": {"": "pets/prod"}}],
            stacks=[{"template": "template.json"}], function_host={"isolation": "none"})
        config["admin"]["token"] = TOKEN
        domain = {"DomainName": "stack.example.test", "CertificateArn": "any", "MutualTlsAuthentication": {"TruststoreUri": STORE}}
        files = {"api.json": document({"/pets": {"get": proxied(port)}}),
                 "template.json": {"Globals": {"HttpApi": {"Domain": domain}}, **template(Who=function("/pets", InlineCode=SUBJECT))}}
        cls.gateway = stack.enter_context(node_with(config, files))

    def connect(self, name, client=None, version=ssl.TLSVersion.TLSv1_3):
        context = ssl.create_default_context(cafile=self.staff.certificate)
        context.maximum_version = version
        if client:
            context.load_cert_chain(*client)
        return self.gateway.wire(tls=context, server_name=f"{name}.example.test", timeout=30)

    def test_one_client_does_not_get_the_cached_response_of_another(self):
        for client in (self.bob, self.staff.issue("carol", client=True)):
            with self.connect("staff", client) as wire:
                response = wire.request("GET", "/me", host="staff.example.test")
            self.assertEqual(response.status, 200)
            self.assertNotIn("hit", response.get("cache-status"))

    def status(self, name, client=None, host=None, **options):
        """None if the handshake fails."""
        try:
            with self.connect(name, client, **options) as wire:
                return wire.request("GET", "/pets", host=f"{host or name}.example.test").status
        except (ssl.SSLError, ConnectionError, Truncated):
            return None

    def test_each_name_accepts_only_its_own_authority(self):
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            statuses = {name: [self.status(name, client, version=version) for client in (self.ann, self.bob, None)]
                        for name in ("partners", "staff", "open")}
            self.assertEqual(statuses, {"partners": [200, None, None], "staff": [None, 200, None], "open": [200, 200, 200]})

    def test_a_handshake_for_another_name_opens_nothing(self):
        self.assertEqual(self.status("partners", self.ann), 200)
        for host in ("partners", "PARTNERS", "stack"):
            self.assertEqual([self.status("open", host=host), self.status("staff", self.bob, host=host)], [403, 403])
        self.assertEqual(self.status("partners", self.ann, host="staff"), 403)
        with self.gateway.wire(1) as wire:
            self.assertEqual(wire.request("GET", "/pets", host="partners.example.test").status, 403)

    def test_a_template_names_its_trust_store_and_the_function_sees_the_certificate(self):
        with self.connect("stack", self.ann) as wire:
            self.assertIn(b"CN=ann", wire.request("GET", "/pets", host="stack.example.test").body)
        self.assertIsNone(self.status("stack", self.bob))

    def test_the_default_endpoint_is_reported_as_a_way_around(self):
        warnings = [json.dumps(json.loads(line)) for line in self.gateway.process.output.splitlines() if line.startswith("{")]
        self.assertTrue(any("pets also answers without one" in line for line in warnings), self.gateway.process.output)

    def test_a_revocation_reaches_an_open_connection(self):
        carl = self.partners.issue("carl", client=True)
        with self.connect("partners", carl) as wire:
            self.assertEqual(wire.request("GET", "/pets", host="partners.example.test").status, 200)
            write_revocation_list(self.partners, self.revoked, carl[0])
            wait_until(lambda: wire.request("GET", "/pets", host="partners.example.test").status == 403, "the certificate is revoked")
        self.assertEqual([self.status("partners", carl), self.status("partners", self.ann)], [None, 200])

    def test_a_changed_store_is_loaded_and_a_broken_one_is_not(self):
        with Authority("Successor") as successor:
            dora = successor.issue("dora", client=True)
            self.staff_store.write_text("broken")
            wait_until(lambda: "cannot load the changed TLS files" in self.gateway.process.output, "the broken file is reported")
            self.assertEqual([self.status("staff", self.bob), self.status("staff", dora)], [200, None])
            self.staff_store.write_bytes(self.staff.certificate.read_bytes() + successor.certificate.read_bytes())
            wait_until(lambda: self.status("staff", dora) == 200, "the new authority is trusted")
