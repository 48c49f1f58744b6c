"""Bodies whose ends are in doubt, heads that grow, clients that stand still: nothing is kept half, and nothing beyond bounds."""
import contextlib
import json
import os
import random
import signal
import ssl
import threading
import time
import unittest

import h2.settings

from cache_nodes import Nodes, get
from support import http2
from support.certificates import Authority
from support.cluster_nodes import HEDGING, LONG_TIMEOUTS
from support.harness import DEADLINE, Gateway, configuration, suspend, wait_until
from support.upstream import Upstream
from support.wire import Truncated, chunk, head

ROUTES = {"$default": {"upstream": "main", "cache": {}}}
KEPT = [("Cache-Control", "max-age=600")]
WINDOW = h2.settings.SettingCodes.INITIAL_WINDOW_SIZE


class UntilClose(unittest.TestCase):
    """Responses that say their length by the end of their connection alone (RFC 9112 §6.3, §9.8)."""

    def outcome(self, end, is_secure=False):
        """Whether the first client has a whole response, and whether the second has it from the cache."""
        context, upstream_settings = None, {}
        if is_secure:
            context, upstream_settings = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), {"tls": {"verify": False}}
            context.load_cert_chain(*self.enterContext(Authority()).issue("origin", "IP:127.0.0.1"))
        upstream = self.enterContext(Upstream(tls=context))
        gateway = self.enterContext(Gateway(configuration(upstream.port, routes=ROUTES, upstream=upstream_settings)))
        has_head = threading.Event()

        def respond(exchange):
            exchange.send(b"HTTP/1.1 200 OK\r\nCache-Control: max-age=600\r\n\r\nsome")
            has_head.wait(DEADLINE)
            exchange.close()
            end(exchange)
        upstream.on(None, respond)
        with gateway.wire() as wire:
            wire.send(head("GET", "/"))
            answer = wire.read_head()
            has_head.set()
            try:
                wire.read_body(answer)
                is_whole = True
            except (Truncated, ConnectionError):
                is_whole = False
        return is_whole, gateway.get("/", [("Cache-Control", "only-if-cached")]).status == 200

    def test_a_close_ends_it(self):
        self.assertEqual(self.outcome(lambda x: None), (True, True))

    def test_a_reset_breaks_it_off(self):
        for is_secure in (False, True):
            self.assertEqual(self.outcome(lambda x: x.reset(), is_secure), (False, False))

    def test_a_closure_alert_ends_it(self):
        self.assertEqual(self.outcome(lambda x: x.socket.unwrap(), is_secure=True), (True, True))

    def test_without_a_closure_alert_it_is_passed_on_and_not_stored(self):
        self.assertEqual(self.outcome(lambda x: None, is_secure=True), (True, False))


class OneNode(unittest.TestCase):
    def setUp(self):
        self.upstream = self.enterContext(Upstream())
        self.gateway = self.enterContext(Gateway(configuration(self.upstream.port, routes=ROUTES, node={"workers": 1})))

    def test_parts_do_not_make_a_head_that_only_grows(self):
        def respond(exchange):
            first, last = (int(n) for n in exchange.request.get("range")[6:].split("-"))
            own = [(f"X-{first}-{i}", "x") for i in range(90)]
            fields = [*KEPT, ("ETag", '"1"'), ("Content-Range", f"bytes {first}-{last}/1000"), *own]
            exchange.respond(206, fields, b"x" * (last + 1 - first))
        self.upstream.on(None, respond)
        for first in range(0, 40, 10):
            self.assertEqual(self.gateway.get("/", [("Range", f"bytes={first}-{first + 9}")]).status, 206)
        with http2.Client(self.gateway.port()) as client:
            answer = client.request("GET", "/", [("range", "bytes=5-34")])
        self.assertEqual((answer.status, answer.body, len(self.upstream.seen)), (206, b"x" * 30, 4))

    def test_a_client_of_http_1_0_sees_that_a_body_breaks_off(self):
        has_head = threading.Event()

        def respond(exchange):
            exchange.send(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + chunk(b"some"))
            has_head.wait(DEADLINE)
            exchange.close()
        self.upstream.on(None, respond)
        with self.gateway.wire() as wire:
            wire.send(head("GET", "/", version="HTTP/1.0"))
            wire.read_head()
            has_head.set()
            with self.assertRaises(ConnectionResetError):
                while wire.socket.recv(4096):
                    pass

    def test_only_a_few_interim_responses_are_passed_on(self):
        self.upstream.on(None, lambda x: (x.send(b"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n" * 300), x.respond(200, KEPT)))
        with http2.Client(self.gateway.port()) as client:
            answer = client.request("GET", "/")
        self.assertEqual((answer.status, len(answer.informational)), (200, 32))

    def test_a_304_shares_no_field_that_the_stored_response_keeps_private(self):
        def respond(exchange):
            fields = [("ETag", '"1"'), ("X-User", exchange.request.get("x-who"))]
            if exchange.request.get("if-none-match"):
                return exchange.respond(304, fields)
            exchange.respond(200, [("Cache-Control", 'max-age=600, private="X-User"'), *fields])
        self.upstream.on(None, respond)
        asked = [[("X-Who", "ann")], [("X-Who", "bob"), ("Cache-Control", "no-cache")], [("X-Who", "cy")]]
        self.assertEqual([self.gateway.get("/", fields).all("x-user") for fields in asked], [["ann"], ["bob"], []])

    def test_what_cannot_be_withheld_is_not_stored(self):
        cases = [
            [("CDN-Cache-Control", 'max-age=600, private="set-cookie";x'), ("Set-Cookie", "a=1")],
            [("Cache-Control", 'max-age=600, no-cache="Vary"'), ("Vary", "X-Who")]]
        self.upstream.on(None, lambda x: x.respond(200, cases[int(x.request.target[1:])]))
        for i in range(len(cases)):
            self.gateway.get(f"/{i}")
            self.assertNotIn("; hit", self.gateway.get(f"/{i}").get("cache-status"))

    def test_a_long_body_stays_whole_for_who_takes_it_while_it_is_replaced_and_purged(self):
        bodies = [random.Random(i).randbytes(900_000) for i in range(6)]
        with http2.Client(self.gateway.port(), settings={WINDOW: 0}) as client:
            streams = []
            for body in bodies:
                self.upstream.on(None, lambda x, body=body: x.respond(200, KEPT, body))
                self.assertTrue(self.gateway.get("/", [("Cache-Control", "no-cache")]).body == body)
                streams.append(client.start("GET", "/", [("range", "bytes=1-")]))
                with http2.Client(self.gateway.port(), settings={WINDOW: 0}) as leaving:
                    left = leaving.start("GET", "/")
                    leaving.until(lambda: leaving.streams[left].fields, "one that leaves has its head")
                client.until(lambda: client.streams[streams[-1]].fields, "it has its head")
            self.assertEqual(self.gateway.admin("/purge?wait=5s", "POST", {"Content-Type": "application/json"}, '{"all":true}').status, 200)
            for stream, body in zip(streams, bodies):
                client.h2.increment_flow_control_window(1 << 16, stream)
                client.flush()
                self.assertTrue(client.finish(stream).body == body[1:])
        self.assertEqual(len(self.upstream.seen), len(bodies))

    def test_a_validation_that_has_waited_for_its_turn_does_not_undo_a_purge(self):
        gateway = self.enterContext(Gateway(configuration(self.upstream.port, routes=ROUTES, cache={"fills": 1})))
        is_free, bodies = threading.Event(), [b"new", b"old"]

        def respond(exchange):
            fields = [*KEPT, ("ETag", 'W/"always"')]
            if exchange.request.get("if-none-match"):
                return exchange.respond(304, fields)
            exchange.respond(200, fields, bodies.pop())
        self.upstream.on("/k", respond)
        self.upstream.on("/slow", lambda x: (is_free.wait(DEADLINE), x.respond(200, KEPT)))
        gateway.get("/k")
        with gateway.wire() as slow, gateway.wire() as waiting:
            slow.send(head("GET", "/slow"))
            wait_until(lambda: len(self.upstream.seen) == 2, "the one place is taken")
            waiting.send(head("GET", "/k", [("Cache-Control", "no-cache")]))
            wait_until(lambda: json.loads(gateway.admin("/cache").text)["fills_under_way"] == 2, "the validation waits")
            purge = json.dumps({"url": "http://a.test/k"})
            self.assertEqual(gateway.admin("/purge?wait=5s", "POST", {"Content-Type": "application/json"}, purge).status, 200)
            is_free.set()
            self.assertEqual((slow.read().status, waiting.read().status), (200, 200))
        self.assertEqual(gateway.get("/k").body, b"new")


class ThreeNodes(unittest.TestCase):
    def start(self, environment: dict[str, str] = LONG_TIMEOUTS) -> None:
        self.nodes = Nodes(self.enterContext(contextlib.ExitStack()), 3, {"ram": "256MiB"}, environment=environment)

    def ranked(self, place=2):
        """A path for which node a has this place in rank, and its owner."""
        for path in (f"/k{i}" for i in range(64)):
            rank = json.loads(self.nodes["a"].admin("/cache?url=http://a.test" + path).text)["rank"]
            if rank[place] == "a":
                return path, rank[0]
        self.fail("no such path")

    def test_a_long_body_from_another_nodes_store_goes_on_when_that_dies(self):
        self.start()
        body = random.Random(1).randbytes(900_000)
        self.nodes.upstream.on(None, lambda x: x.respond(200, KEPT, body))
        path, owner = self.ranked()
        self.nodes["a"].get(path)
        with http2.Client(self.nodes["a"].port(), settings={WINDOW: 0}) as client:
            # Such a request asks for what is stored and for nothing else, as one does that passes an owner over.
            stream = client.start("GET", path, [("x-original-url", "/other")])
            client.until(lambda: client.streams[stream].fields, "the head has come")
            self.nodes.kill(owner)
            client.h2.increment_flow_control_window(1 << 16, stream)
            client.flush()
            self.assertTrue(client.finish(stream).body == body)

    def test_who_has_begun_to_take_a_copy_gets_nothing_of_an_owner_that_answers_late(self):
        self.start(HEDGING)
        body = random.Random(1).randbytes(900_000)
        self.nodes.upstream.on(None, lambda x: x.respond(200, KEPT, body))
        path, owner = self.ranked(1)
        self.nodes["a"].get(path)
        wait_until(lambda: self.nodes.copies(owner) >= 1, "this node has a copy")
        frozen = self.nodes[owner].serving_pid
        with http2.Client(self.nodes["a"].port(), settings={WINDOW: 0}) as client:
            suspend(frozen)
            try:
                streams = [client.start("GET", path) for _ in range(4)]
                client.until(lambda: all(client.streams[stream].fields for stream in streams), "all have their heads")
            finally:
                os.kill(frozen, signal.SIGCONT)
            # No copy answers this one, and the owner does behind the others.
            self.assertEqual(self.nodes["a"].get(path, [("Cache-Control", "no-cache")]).status, 200)
            for stream in streams:
                client.h2.increment_flow_control_window(1 << 16, stream)
                client.flush()
                self.assertTrue(client.finish(stream).body == body)

    def test_what_is_fetched_soon_after_a_change_gets_its_copy(self):
        self.start()
        path, owner = self.ranked()
        self.assertEqual(self.nodes["a"].get(path, method="POST", body=b"x").status, 200)
        changed = time.time()
        wait_until(lambda: time.time() > changed + 0.25, "clocks can tell the fetch from the change")
        get(self.nodes["a"], path)
        wait_until(lambda: self.nodes.copies(owner) >= 1, "a replica has a copy")

    def test_only_if_cached_does_not_reach_the_origin_where_those_who_keep_it_are_gone(self):
        self.start()
        path, _ = self.ranked()
        for label in ("b", "c"):
            self.nodes.kill(label)
        self.assertEqual(self.nodes["a"].get(path, [("Cache-Control", "only-if-cached")]).status, 504)
        self.assertEqual(self.nodes.origin.fetches(path), 0)


if __name__ == "__main__":
    unittest.main()
