"""The cluster behind DNS: what the nodes answer, how members enter and leave the answer, and updates to another server."""
import json
import os
import signal
import socket
import struct
import subprocess
import threading
import unittest

from edge import AAAA, AXFR, NS, SOA, TXT, ZONE, Bind, Reply, Site, Unbound, ask, program, question, resolves
from support.harness import Gateway, binary, full_only, wait_until
from support.machines import Machine, Node


class OneNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = Site()
        cls.server = (Site.host(1), cls.site.dns)
        config = cls.site.node(1, seed=None, dns={"addresses": ["192.0.2.10", "2001:db8::10"], "ttl": "7s"})
        cls.gateway = cls.enterClassContext(Gateway(config))

    def test_the_name_and_all_below_it_resolve_over_udp_and_tcp(self):
        for tcp in (False, True):
            for name in (ZONE, "Deep.Below.API.example.TEST"):
                query = question(name)
                reply = ask(*self.server, query, tcp)
                self.assertEqual((reply.rcode, reply.authoritative, reply.addresses), (0, True, {"192.0.2.10"}))
                self.assertEqual(reply.records[0][2], 7)
                self.assertEqual(reply.data[12:len(query)], query[12:], "the question keeps its letter case")
                self.assertFalse(reply.flags & 0x80, "recursion is not available")
            self.assertEqual(ask(*self.server, question(ZONE, AAAA), tcp).addresses, {"2001:db8::10"})

    def test_dig_reads_the_zone_records(self):
        def dig(kind):
            command = [program("dig"), "-r", f"@{self.server[0]}", "-p", str(self.server[1]), "+short", ZONE, kind]
            return subprocess.run(command, capture_output=True, text=True, check=True).stdout.split()
        self.assertEqual(dig("NS"), [f"ns.{ZONE}."])
        self.assertEqual(dig("SOA")[::6], [f"ns.{ZONE}.", "7"])

    def test_a_missing_type_gets_the_soa_record(self):
        for name, kind in ((ZONE, TXT), (f"_acme-challenge.{ZONE}", TXT), (f"x.{ZONE}", NS), (ZONE, 257)):
            reply = ask(*self.server, question(name, kind))
            self.assertEqual((reply.rcode, [record[:2] for record in reply.records]), (0, [(1, SOA)]))

    def test_other_zones_and_transfers_are_refused(self):
        for name, kind in (("example.test", 1), (f"x{ZONE}", 1), (".", NS), (ZONE, AXFR)):
            reply = ask(*self.server, question(name, kind), tcp=True)
            self.assertEqual((reply.rcode, reply.records), (5, []), name)

    def test_bad_queries_get_errors_and_responses_get_nothing(self):
        self.assertEqual(ask(*self.server, question(ZONE)[:-7]).rcode, 1)
        self.assertEqual(ask(*self.server, question(ZONE)[:12] + b"\xc0\x0c\0\1\0\1").rcode, 1, "a name that points to itself")
        self.assertEqual(ask(*self.server, question(ZONE, flags=5 << 11)).rcode, 4)
        future = ask(*self.server, question(ZONE, extra=b"\0" + struct.pack(">HHIH", 41, 1232, 1 << 16, 0), additional=1))
        self.assertEqual([(kind, ttl >> 24) for _, kind, ttl, _ in future.records], [(41, 1)], "BADVERS")
        with socket.socket(type=socket.SOCK_DGRAM) as s:
            s.settimeout(10)
            last = question(ZONE)
            for message in (question(ZONE, flags=0x8000), b"short", last):
                s.sendto(message, self.server)
            self.assertEqual(s.recv(4096)[:2], last[:2])

    def test_queries_may_share_a_connection_and_arrive_in_pieces(self):
        queries = [question(ZONE) for _ in range(3)]
        with socket.create_connection(self.server, timeout=10) as s, s.makefile("rb") as stream:
            s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for byte in b"".join(struct.pack(">H", len(query)) + query for query in queries):
                s.send(bytes([byte]))
            for query in queries:
                self.assertEqual(stream.read(struct.unpack(">H", stream.read(2))[0])[:2], query[:2])


class Start(unittest.TestCase):
    def test_a_query_that_arrives_during_the_start_is_answered_from_the_address_that_was_asked(self):
        site = Site()
        config = site.node(1, seed=None, dns={"listen": [f"0.0.0.0:{site.dns}"], "addresses": ["192.0.2.10"]})
        server, started = (Site.host(1), site.dns), threading.Event()
        with socket.socket(type=socket.SOCK_DGRAM) as client:
            def query_until_started():
                while not started.wait(0.001):
                    client.sendto(question(ZONE), server)
            thread = threading.Thread(target=query_until_started)
            thread.start()
            self.addCleanup(thread.join)
            self.addCleanup(started.set)
            with Gateway(config):
                started.set()
                thread.join()
                client.sendto(question(ZONE), server)
                client.settimeout(10)
                self.assertEqual(client.recvfrom(4096)[1], server)


class Members(unittest.TestCase):
    def setUp(self):
        self.site = Site()

    def start(self, number, **options):
        return self.enterContext(Gateway(self.site.node(number, **options)))

    def expect(self, server, *numbers):
        wanted = {Site.host(number) for number in numbers}
        wait_until(lambda: resolves(*server) == wanted, f"{server} answers {wanted}", 30)

    def at(self, number):
        return Site.host(number), self.site.dns

    def test_a_killed_node_leaves_the_answers_and_returns(self):
        nodes = [self.start(number) for number in (1, 2, 3)]
        unbound = self.enterContext(Unbound([self.at(1), self.at(2), self.at(3)]))
        for server in (self.at(1), self.at(2), self.at(3), ("127.0.0.1", unbound.port)):
            self.expect(server, 1, 2, 3)
        nodes[2].process.kill()
        for server in (self.at(1), self.at(2), ("127.0.0.1", unbound.port)):
            self.expect(server, 1, 2)
        nodes[2].start()
        self.expect(self.at(1), 1, 2, 3)

    def test_a_draining_node_leaves_dns_and_still_accepts_connections(self):
        _, second = self.start(1), self.start(2, dns={"ttl": "1h"})
        for number in (1, 2):
            self.expect(self.at(number), 1, 2)
        second.process.send(signal.SIGTERM)
        for number in (1, 2):
            self.expect(self.at(number), 1)
        with socket.create_connection((Site.host(2), self.site.http), timeout=10) as s:
            s.sendall(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n")
            self.assertIn(b" 200 ", s.recv(4096))
        second.process.kill()

    def test_the_last_node_answers_with_itself_while_it_drains(self):
        config = self.site.node(1)
        config["node"]["drain_delay"] = "1h"
        node = self.enterContext(Gateway(config))
        node.process.send(signal.SIGTERM)
        wait_until(lambda: node.admin("/readyz").status == 503, "the node drains")
        self.assertEqual(resolves(*self.at(1)), {Site.host(1)})
        node.process.kill()

    def test_the_dns_sockets_outlast_a_crash_and_an_upgrade(self):
        node = self.start(1, seed=None)
        for number in (signal.SIGKILL, signal.SIGUSR2):
            old = node.serving_pid
            os.kill(old if number == signal.SIGKILL else node.process.pid, number)
            wait_until(lambda old=old: node.serving_pid != old and node.is_ready(), "another process serves", 60)
            self.expect(self.at(1), 1)
            self.assertEqual(ask(*self.at(1), question(ZONE), tcp=True).addresses, {Site.host(1)})

    def test_a_socket_on_all_interfaces_responds_from_the_address_that_was_asked(self):
        machine = Machine(self)
        Node(self, self.site.node(1, seed=None, dns={"listen": ["0.0.0.0:53", "[::]:53"]}), machine).start()
        with machine.network():
            for host in ("127.0.0.77", "::1"):
                self.assertEqual(resolves(host, 53), {Site.host(1)})

    def test_a_flood_is_truncated_or_dropped_while_tcp_and_other_networks_are_served(self):
        node = self.start(1, seed=None, dns={"rate_limit": 1})

        def count(result):
            return node.metrics()[("tidegate_dns_queries_total", (("result", result),))]
        with socket.socket(type=socket.SOCK_DGRAM) as flood, socket.socket(type=socket.SOCK_DGRAM) as other:
            for _ in range(60):
                flood.sendto(question(ZONE), self.at(1))
            wait_until(lambda: count("answered") + count("truncated") + count("dropped") == 60, "all queries are counted")
            self.assertGreater(min(count("truncated"), count("dropped")), 15)
            replies = [Reply(flood.recv(4096)) for _ in range(int(count("answered") + count("truncated")))]
            self.assertEqual({(reply.truncated, len(reply.records)) for reply in replies}, {(False, 1), (True, 0)})
            other.bind(("127.0.9.1", 0))
            other.settimeout(10)
            other.sendto(question(ZONE), self.at(1))
            self.assertEqual(Reply(other.recv(4096)).addresses, {Site.host(1)})
        self.assertEqual(ask(*self.at(1), question(ZONE), tcp=True).addresses, {Site.host(1)})

    def test_updates_keep_another_server_current(self):
        bind = self.enterContext(Bind())
        nodes = [self.start(number, dns={"update": bind.update()}) for number in (1, 2, 3)]
        self.expect(("127.0.0.1", bind.port), 1, 2, 3)
        nodes[0].process.kill()
        self.expect(("127.0.0.1", bind.port), 2, 3)
        nodes[1].stop()
        self.assertEqual(resolves("127.0.0.1", bind.port), {Site.host(3)})
        nodes[2].stop()
        self.assertEqual(resolves("127.0.0.1", bind.port), {Site.host(3)}, "the last address stays")

    @full_only
    def test_a_wrong_update_key_is_reported(self):
        bind = self.enterContext(Bind())
        node = self.start(1, seed=None, dns={"update": bind.update(key="d3Jvbmc=")})
        wait_until(lambda: "NOTAUTH" in node.process.output, "the log names the cause")
        self.assertGreater(node.metrics()[("tidegate_dns_updates_total", (("result", "failed"),))], 0)

    def test_mistakes_in_the_configuration_are_named(self):
        config = self.site.node(1, names=["10.0.0.1"], dns={"addresses": ["a.test"], "ttl": "2h"}, acme={"directory": "http://ca.test/dir"})
        config["listeners"].append({"address": "127.0.0.1:0", "tls": {}})
        gateway = Gateway(config)
        self.addCleanup(gateway.__exit__, None, None, None)
        gateway.write(json.dumps(config, indent=1))
        result = subprocess.run([binary(), "validate", "--config", gateway.path], capture_output=True, text=True)
        self.assertNotEqual(result.returncode, 0)
        for key in ("listeners[1].tls.acme[0]", "listeners[2].tls.certificates", "dns.addresses[0]", "dns.ttl", "acme.directory"):
            self.assertIn(key, result.stdout + result.stderr)
