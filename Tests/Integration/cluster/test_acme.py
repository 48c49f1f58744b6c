"""Automatic certificates, ordered from pebble. Pebble resolves names through the nodes' own DNS unless a test says otherwise."""
import base64
import contextlib
import http.client
import json
import os
import shutil
import socket
import ssl
import threading
import time
import unittest

from edge import KEY, TXT, ZONE, Bind, Pebble, Site, ask, question, resolves
from support.certificates import Authority
from support.harness import ROOT, Gateway, full_only, loopback, wait_until

DEADLINE = 90


class Certificates(unittest.TestCase):
    def setUp(self):
        self.site = Site()

    def authority(self, resolver=None, **options):
        self.pebble = self.enterContext(Pebble(self.site, resolver or f"{Site.host(1)}:{self.site.dns}", **options))
        return self.pebble

    def config(self, number, names=(ZONE,), acme=None, **options):
        return self.site.node(number, names=names, acme=self.pebble.settings(**(acme or {})), **options)

    def start(self, number, **options):
        return self.enterContext(Gateway(self.config(number, **options)))

    def serial(self, number, name=ZONE):
        return self.pebble.serial(Site.host(number), self.site.https, name)

    def issued(self, *numbers, name=ZONE, other_than=None):
        """Waits until these nodes present one trusted certificate, and returns its serial number."""
        def common():
            serials = {self.serial(number, name) for number in numbers}
            return len(serials) == 1 and serials != {other_than} and serials.pop()
        return wait_until(common, f"nodes {numbers} present one certificate for {name}", DEADLINE)

    def hold(self, prefix):
        """Holds the next request to such a path. Returns the events `reached` and `release`; the request is then refused."""
        reached, release = threading.Event(), threading.Event()
        self.addCleanup(release.set)

        def intercept(path, _):
            if path.startswith(prefix) and not reached.is_set():
                reached.set()
                release.wait(DEADLINE)
                return 503, {}, {}
        self.pebble.intercept = intercept
        return reached, release

    @staticmethod
    def state(node):
        return next(entry["acme"] for entry in json.loads(node.admin("/certs").text) if "acme" in entry)

    def test_five_nodes_place_one_order_and_store_it_encrypted(self):
        self.authority()
        nodes = [self.start(number, names=()) for number in range(1, 6)]
        wait_until(lambda: len(resolves(Site.host(1), self.site.dns)) == 5, "all are in DNS", DEADLINE)
        for number, node in enumerate(nodes, 1):
            node.write({**self.config(number), "admin": node.config["admin"]})
        for node in nodes:
            node.reload()
        for node in nodes:
            wait_until(lambda n=node: '"reloaded"' in n.process.output, "the node has reloaded")
        self.issued(1, 2, 3, 4, 5)
        self.assertEqual(len(self.pebble.orders), 1)
        for node in nodes:
            self.assertTrue((node.folder / "var/certificates").exists())
            self.assertFalse([f for f in (node.folder / "var").rglob("*") if f.is_file() and b"PRIVATE KEY" in f.read_bytes()])
            self.assertNotIn("PRIVATE KEY", node.process.output)
        for node in nodes:
            node.process.kill()

    def test_a_node_that_does_not_order_responds_to_each_kind_of_challenge(self):
        self.authority()
        # Only node 1 is in DNS. It has no automatic certificate, redirects HTTP, and demands client certificates.
        first = self.config(1, names=())
        certificate, key = (authority := self.enterContext(Authority())).issue("other", "DNS:other.test")
        first["listeners"][0]["redirect_to_https"] = True
        first["listeners"].append({"address": f"{Site.host(1)}:{self.site.https}", "tls": {
            "certificates": [{"certificate": str(certificate), "key": str(key)}],
            "client": {"mode": "required", "trust": str(authority.certificate)}}})
        self.enterContext(Gateway(first))
        for number, kind in enumerate(("http-01", "tls-alpn-01", "dns-01"), 2):
            with self.subTest(kind):
                name = f"{kind}.{ZONE}"
                node = self.start(number, names=[name], acme={"challenges": [kind]}, dns={"name": "elsewhere.test"})
                self.issued(number, name=name)
                self.assertEqual(node.metrics()[("tidegate_acme_orders_total", (("result", "failed"),))], 0)

    def test_a_validation_handshake_carries_no_request(self):
        self.authority()
        reached, _ = self.hold("/chalZ/")
        self.start(1, seed=None, acme={"challenges": ["tls-alpn-01"]})
        self.assertTrue(reached.wait(DEADLINE))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.set_alpn_protocols(["acme-tls/1"])
        with socket.create_connection((Site.host(1), self.site.https), 10) as plain, context.wrap_socket(plain, server_hostname=ZONE) as s:
            self.assertEqual(s.selected_alpn_protocol(), "acme-tls/1")
            try:
                s.sendall(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n")
                response = s.recv(100)
            except (ConnectionError, ssl.SSLError):
                response = b""
            self.assertEqual(response, b"")

    def test_another_node_finishes_the_order_of_a_killed_node(self):
        self.authority()
        self.start(1, names=())
        reached, release = self.hold("/finalize-order/")
        ordering = self.start(2)
        self.assertTrue(reached.wait(DEADLINE))
        self.start(3)
        wait_until(lambda: (ordering.folder / "var/certificates").exists(), "the order is stored")
        ordering.process.kill()
        release.set()
        serial = self.issued(3)
        ordering.start()
        self.assertEqual(self.issued(2), serial)
        self.assertEqual(len(self.pebble.orders), 1)

    def test_a_wildcard_survives_restarts_joining_a_cluster_and_a_key_rotation(self):
        self.authority()
        names, name = [f"*.{ZONE}"], f"shop.{ZONE}"
        node = self.start(1, seed=None, names=names)
        serial = self.issued(1, name=name)
        node.stop()
        node.config = self.config(1, names=names)
        node.write(node.config)
        node.start()
        self.assertEqual(self.serial(1, name), serial, "it is served from the first connection on")
        (node.folder / "var/secret-key").unlink()
        new = base64.b64encode(os.urandom(32)).decode()
        node.config["cluster"]["keys"] = [new, KEY]
        node.write(node.config)
        self.assertEqual(node.admin("/reload", "POST", {"Content-Type": "application/json"}, "{}").status, 200)
        node.stop()
        node.config["cluster"]["keys"] = [new]
        node.write(node.config)
        node.start()
        second = self.config(2, names=names)
        second["cluster"]["keys"] = [new]
        self.enterContext(Gateway(second))
        self.assertEqual(self.issued(1, 2, name=name), serial)
        self.assertEqual(len(self.pebble.orders), 1)

    def test_failed_renewals_back_off_and_keep_the_old_certificate(self):
        pebble = self.authority()
        pebble.directory_extras = {"renewalInfo": f"{pebble.url}/renewal"}
        limited, asked = threading.Event(), []

        def intercept(path, payload):
            if path.startswith("/renewal/"):
                asked.append(path.rsplit("/", 1)[1])
                year = 2001 if limited.is_set() and asked[-1] == asked[0] else 2999
                window = {"start": f"{year}-01-01T00:00:00Z", "end": f"{year}-01-02T00:00:00.5Z"}
                return 200, {"Retry-After": "1"}, {"suggestedWindow": window}
            if path == "/order-plz" and limited.is_set() and self.failing:
                return 500, {}, {"type": "urn:ietf:params:acme:error:serverInternal", "detail": "the database is down"}
        pebble.intercept, self.failing = intercept, True
        node = self.start(1, seed=None)
        serial = self.issued(1)
        wait_until(lambda: asked, "renewal information is fetched", DEADLINE)
        self.assertEqual(int.from_bytes(base64.urlsafe_b64decode(asked[0].split(".")[1] + "==")), int(serial, 16))
        limited.set()
        wait_until(lambda: self.state(node)["failures"] >= 2, "two attempts have failed", DEADLINE)
        self.assertIn("the database is down", self.state(node)["error"])
        self.assertGreaterEqual(node.metrics()[("tidegate_acme_consecutive_failures", (("name", ZONE),))], 2)
        self.assertEqual(self.serial(1), serial)
        self.failing = False
        node.reload()
        self.issued(1, other_than=serial)
        self.assertEqual([order.get("replaces") for order in pebble.orders], [None, asked[0]])
        self.assertEqual(self.state(node)["failures"], 0)

    @full_only
    def test_a_rate_limit_outlasts_a_reload(self):
        self.authority().intercept = lambda path, _: path == "/order-plz" and (
            429, {"Retry-After": "7200"}, {"type": "urn:ietf:params:acme:error:rateLimited", "detail": "too many"})
        node = self.start(1, seed=None)
        wait_until(lambda: self.state(node)["failures"], "the attempt has failed", DEADLINE)
        self.assertGreater(self.state(node)["retry_at"], time.strftime("%Y-%m-%dT%H:%M", time.gmtime(time.time() + 3600)))
        self.assertIsNone(self.serial(1), "a temporary certificate is presented")
        # Names are taken in order, so the second one's failure shows that the first one has been passed over.
        node.config["listeners"][1]["tls"]["acme"].append(f"b.{ZONE}")
        node.write(node.config)
        node.reload()
        wait_until(lambda: node.metrics().get(("tidegate_acme_consecutive_failures", (("name", f"b.{ZONE}"),))), "it fails too", DEADLINE)
        self.assertEqual(self.state(node)["failures"], 1)

    @full_only
    def test_a_failed_challenge_is_explained_and_the_next_kind_is_tried(self):
        self.authority()
        config = self.config(1, seed=None)
        config["listeners"][0]["address"] = "127.0.0.1:0"
        node = self.enterContext(Gateway(config))
        self.issued(1)
        self.assertIn("the http-01 challenge failed: connection", node.process.output)

    @full_only
    def test_dns_01_through_updates_with_an_external_account(self):
        bind = self.enterContext(Bind())
        secret = base64.urlsafe_b64encode(os.urandom(32)).decode().rstrip("=")
        self.authority(loopback(bind.port), externalAccountBindingRequired=True, externalAccountMACKeys={"customer": secret})
        account = {"external_account": {"key_id": "customer", "key": secret}, "email": "ops@example.test"}
        self.start(1, seed=None, names=[f"*.{ZONE}"], acme=account, dns={"update": bind.update()})
        self.issued(1, name=f"x.{ZONE}")
        wait_until(
            lambda: all(r[1] != TXT for r in ask("127.0.0.1", bind.port, question(f"_acme-challenge.{ZONE}", TXT)).records),
            "the TXT record is removed")

    def test_dns_01_for_another_name_of_the_updated_zone(self):
        bind = self.enterContext(Bind(f"_acme-challenge.shop CNAME _acme-challenge.{ZONE}.\n"))
        self.authority(loopback(bind.port))
        self.start(1, seed=None, names=["*.shop.example.test", "*.no-cname.example.test"], dns={"update": bind.update()})
        self.issued(1, name="x.shop.example.test")
        self.issued(1, name="x.no-cname.example.test")

    def test_a_unicode_name_gets_a_certificate_and_is_routed(self):
        self.authority()
        config = self.config(1, seed=None, names=[f"Bücher.{ZONE}"])
        config["apis"][0]["hosts"] = [f"bücher.{ZONE}"]
        self.enterContext(Gateway(config))
        self.issued(1, name=f"xn--bcher-kva.{ZONE}")
        with contextlib.closing(http.client.HTTPConnection(Site.host(1), self.site.http, timeout=DEADLINE)) as connection:
            connection.request("GET", "/", headers={"Host": f"xn--bcher-kva.{ZONE}"})
            self.assertEqual(connection.getresponse().read(), b"n1")

    def test_the_first_stored_format_opens(self):
        self.authority().intercept = lambda *_: (503, {}, {})
        node = Gateway(self.config(1, seed=None))
        shutil.copytree(ROOT / "Tests/Vectors/formats/certificates-1", node.folder / "var")
        self.enterContext(node)
        self.assertIn("Pebble", json.loads(node.admin("/certs").text)[0]["issuer"])

    @full_only
    def test_a_short_lived_certificate_is_renewed_at_half_its_lifetime(self):
        self.authority(lifetime=40)
        self.start(1)
        self.start(2)
        self.issued(1, 2, other_than=self.issued(1, 2))
        self.assertEqual(len(self.pebble.orders), 2)
