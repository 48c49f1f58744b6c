"""The certificates, values of existing stacks, IAM names and trimmed Raft log of each release in Tests/Vectors/upgrade that has them."""
import datetime
import json
import re
import socket
import time
import unittest
from unittest import mock

import botocore.auth

import stores_fixture as stores
from edge import Site
from support import deployers, release_fixture, signing
from support.clock import Clock
from support.cluster_nodes import gossip_address
from support.harness import Gateway, free_port, loopback, parse_metrics, wait_until
from support.moto_server import KEYS
from support.serverless import node_with


def hold_authority_port():
    """Returns a socket that refuses connections, or None while another run of this module has the port."""
    held = socket.socket()
    try:
        held.bind(("127.0.0.1", stores.AUTHORITY_PORT))
    except OSError:
        held.close()
        return None
    return held


def order_attempts(gateway):
    samples = parse_metrics(gateway.admin("/metrics", fields=deployers.AUTHORIZED).text)
    return sum(count for (name, _), count in samples.items() if name == "tidegate_acme_orders_total")


class Stores:
    """Mixed into one test case per release. The nodes and the signatures have the time of five minutes after the recording."""
    fixture = None

    def setUp(self):
        self.contents = json.loads((self.fixture / "stores.json").read_text())
        self.clock = self.enterContext(Clock())
        self.clock.set(self.contents["time"] + 300)
        self.enterContext(mock.patch.object(
            botocore.auth, "get_current_datetime", lambda: datetime.datetime.fromtimestamp(self.clock.now(), datetime.UTC)))

    def start(self, **settings):
        gateway = node_with(stores.settings(**settings), stores.FILES, KEYS | self.clock.environment)
        release_fixture.restore(self.fixture, gateway, "stores.tar.gz")
        return self.enterContext(gateway)

    def assert_has_apis(self, gateway, apis):
        listed = deployers.client(gateway).get_rest_apis()["items"]
        self.assertEqual({api["name"]: api["id"] for api in listed}, apis)
        for name, api in apis.items():
            self.assertEqual(deployers.text(gateway, api), name)

    def test_the_certificate_is_served_without_an_order_until_its_renewal(self):
        self.enterContext(wait_until(hold_authority_port, f"port {stores.AUTHORITY_PORT} is free", 90))
        site = Site()
        gateway = self.start(**stores.certificate_sections(site))
        self.assertEqual(stores.presented_certificate(site), self.contents["certificate"])
        self.assertLessEqual(self.contents["certificate_state"].items(), stores.certificate_state(gateway).items())
        self.assertEqual(order_attempts(gateway), 0)
        self.clock.advance(stores.CERTIFICATE_LIFETIME_SECONDS - 86_400)
        wait_until(lambda: order_attempts(gateway), "the node tries to renew the certificate")

    def test_the_values_of_an_existing_stack_are_used_while_its_endpoint_is_down(self):
        gateway = self.start(**stores.stack_sections(f"http://{loopback(free_port())}"))
        self.assertEqual(deployers.text(gateway, None, "/prod/table", host=stores.STACK_HOST), self.contents["table"])

    def test_the_session_of_a_replaced_user_stays_invalid(self):
        gateway = self.start(**stores.iam_sections())
        age = time.time() - self.clock.now()
        statuses = {user: signing.send(gateway, stores.SIGNED_HOST, "/", session, age=age).status
                    for user, session in self.contents["sessions"].items()}
        self.assertEqual(statuses, {"kept": 200, "replaced": 403})

    def test_a_trimmed_log_is_read_and_continued(self):
        gateway = self.start()
        self.assert_has_apis(gateway, self.contents["apis"])
        added = stores.deploy(gateway, "added")
        gateway.stop()
        self.assertFalse(stores.has_log_entry(gateway.folder / "var", 1))
        gateway.start()
        self.assert_has_apis(gateway, self.contents["apis"] | {"added": added})

    def test_a_new_node_gets_the_records_that_the_log_no_longer_has(self):
        first = self.start(seeds=[])
        second = self.enterContext(Gateway(stores.settings(name="b", seeds=[gossip_address(first)]), self.clock.environment))
        self.assert_has_apis(second, self.contents["apis"])


for recorded in sorted(release_fixture.FIXTURES.glob("*/stores.json")):
    case = "From_" + re.sub(r"\W", "_", recorded.parent.name)
    globals()[case] = type(case, (Stores, unittest.TestCase), {"fixture": recorded.parent})
