"""Requests with a body that are sent again: after an HTTP/2 upstream left them unprocessed, or a kept connection closed under them."""
import concurrent.futures
import contextlib
import itertools
import os
import threading
import unittest

from support import http2
from support.harness import Gateway, GatewayTestCase, Nginx, configuration, free_port
from support.upstream import Upstream
from support.wire import chunk, head
from test_http2_rules import request


class BehindNginx(unittest.TestCase):
    def serve(self, directives):
        """A gateway that reaches an echoing server through nginx over HTTP/2."""
        origin, port = self.enterContext(Upstream()), free_port()
        origin.on(None, lambda x: x.respond(body=x.read()))
        self.enterContext(Nginx(f"listen 127.0.0.1:{port} http2; {directives} location / {{ proxy_pass http://127.0.0.1:{origin.port}; }}"))
        return self.enterContext(Gateway(configuration(port, upstream={"protocol": "http2"}, node={"workers": 1})))

    def test_no_post_is_lost_when_connections_are_retired(self):
        gateway = self.serve("keepalive_requests 10;")

        def post(client):
            with gateway.wire(timeout=60) as wire:
                bodies = [b"order-%d-%d-" % (client, n) + b"x" * 500 for n in range(20)]
                return [(a.status, body == a.body) for body in bodies for a in [wire.request("POST", "/post", body=body)]]
        with concurrent.futures.ThreadPoolExecutor(24) as pool:
            self.assertEqual({result for results in pool.map(post, range(24)) for result in results}, {(200, True)})
        self.assertEqual([n for (name, _), n in gateway.metrics().items() if name == "tidegate_endpoint_failures_total"], [0])

    def test_no_post_of_a_burst_is_lost_to_a_low_limit_on_streams(self):
        streams = range(1, 60, 2)
        with http2.Raw(self.serve("http2_max_concurrent_streams 2;").port(), timeout=60) as raw:
            raw.send(b"".join(
                request(n, method="POST", end=False) + http2.frame(http2.DATA, http2.END_STREAM, n, b"%d" % n) for n in streams))
            bodies = ((stream, data) for kind, _, stream, data in raw.frames() if kind == http2.DATA and data)
            self.assertEqual(dict(itertools.islice(bodies, len(streams))), {n: b"%d" % n for n in streams})


class ClosingConnections(GatewayTestCase):
    @classmethod
    def configure(cls, port):
        return configuration(port, node={"workers": 1})

    def setUp(self):
        super().setUp()
        self.is_first = True
        self.upstream.on("/once", self.close_first)
        self.assertEqual(self.gateway.get("/").status, 200)

    def close_first(self, exchange):
        exchange.read()
        if self.is_first:
            self.is_first = False
            exchange.close()
        else:
            exchange.respond()

    def sent(self):
        return [(r.body, r.trailers) for r in self.upstream.seen if r.target == "/once"]

    def test_a_put_is_sent_again_whole(self):
        body = os.urandom(64 << 10)
        self.assertEqual(self.gateway.get("/once", method="PUT", body=body).status, 200)
        self.assertEqual(self.sent(), [(body, [])] * 2)

    def test_chunks_and_trailers_are_sent_again(self):
        for parts in ([b"one", b"two"], []):
            with self.subTest(parts=parts):
                self.setUp()
                wire = self.wire()
                wire.send(head("PUT", "/once", [("Transfer-Encoding", "chunked")]) + b"".join(map(chunk, parts)) + b"0\r\nX-Sum: 1\r\n\r\n")
                self.assertEqual(wire.read().status, 200)
                self.assertEqual(self.sent(), [(b"".join(parts), [("x-sum", "1")])] * 2)

    def test_the_body_of_an_http2_client_is_sent_again(self):
        with http2.Client(self.gateway.port()) as client:
            self.assertEqual(client.request("PUT", "/once", body=b"x" * 40_000).status, 200)
        self.assertEqual(self.sent(), [(b"x" * 40_000, [])] * 2)

    def test_a_body_that_is_still_arriving_continues_on_the_new_connection(self):
        def close_early(exchange):
            self.upstream.on("/once", lambda x: x.respond(body=x.read()))
            next(exchange.body_parts())
            exchange.close()
        self.upstream.on("/once", close_early)
        wire = self.wire()
        wire.send(head("PUT", "/once", [("Content-Length", 6)]) + b"one")
        self.upstream.wait_for(lambda _: len(self.sent()) == 2, "the request is sent again")
        wire.send(b"two")
        self.assertEqual(wire.read().body, b"onetwo")

    def test_a_post_is_not_sent_again(self):
        self.assertEqual(self.gateway.get("/once", method="POST", body=b"x").status, 502)
        self.assertEqual(len(self.sent()), 1)

    def test_a_body_beyond_the_limit_is_not_sent_again(self):
        self.assertEqual(self.gateway.get("/once", method="PUT", body=bytes((64 << 10) + 1)).status, 502)
        self.assertEqual(len(self.sent()), 1)

    def test_the_announced_idle_timeout_is_heeded(self):
        for value in ("timeout=1", "max=100, Timeout=0"):
            with self.subTest(value):
                closed = threading.Event()

                def announce(exchange, value=value, closed=closed):
                    exchange.respond(fields=[("Keep-Alive", value)])
                    with contextlib.suppress(OSError):
                        exchange.take()
                    closed.set()
                    exchange.close()
                self.upstream.on("/brief", announce)
                self.assertEqual(self.gateway.get("/brief").status, 200)
                self.assertTrue(closed.wait(15), "the gateway closes the connection long before its own 50 s")


if __name__ == "__main__":
    unittest.main()
