"""HTTP/2 limits that ordinary clients must not hit, and the frames that are connection errors."""
import unittest

import hpack

from support import http2
from support.harness import GatewayTestCase, configuration
from support.http2 import CONTINUATION, DATA, END_HEADERS, END_STREAM, HEADERS, PING, RST_STREAM, frame

PROTOCOL_ERROR, STREAM_CLOSED, CANCEL = 1, 5, (8).to_bytes(4, "big")


def block(path="/", method="GET", fields=()):
    """A header block that does not depend on earlier ones."""
    fields = [(":method", method), (":scheme", "http"), (":authority", "a.test"), (":path", path), *fields]
    return hpack.Encoder().encode([hpack.NeverIndexedHeaderTuple(*field) for field in fields], huffman=False)


def request(stream, path="/", method="GET", end=True):
    return frame(HEADERS, END_HEADERS | (END_STREAM if end else 0), stream, block(path, method))


class RulesTestCase(GatewayTestCase):
    LIMITS = {}

    @classmethod
    def configure(cls, port):
        routes = {"$default": {"upstream": "main"}, "ANY /mock": {"mock": {"body": "ok"}}}
        return configuration(port, routes=routes, node={"workers": 1}, limits=cls.LIMITS)

    def raw(self):
        return self.enterContext(http2.Raw(self.gateway.port()))


class RaisedLimits(RulesTestCase):
    LIMITS = {"header_bytes": "250KiB", "http2": {"control_frames": 100_000}}

    def test_cookies_count_as_one_field(self):
        cookies = [f"c{n}=1" for n in range(600)]
        with http2.Client(self.gateway.port()) as client:
            self.assertEqual(client.request(fields=[("cookie", cookie) for cookie in cookies]).status, 200)
            self.assertEqual(self.upstream.last().all("cookie"), ["; ".join(cookies)])
            self.assertEqual(client.request(fields=[(f"x-{n}", "1") for n in range(150)]).status, 431)

    def test_a_header_block_may_have_many_continuations(self):
        for size, step in ((200_000, 16_384), (3000, 50)):
            with self.subTest(size=size):
                whole, raw = block("/mock", fields=[(f"x-{n}", "v" * (size // 10)) for n in range(10)]), self.raw()
                first, *rest = (whole[at:at + step] for at in range(0, len(whole), step))
                raw.send(frame(HEADERS, END_STREAM, 1, first) + b"".join(frame(CONTINUATION, 0, 1, part) for part in rest))
                raw.send(frame(CONTINUATION, END_HEADERS, 1))
                self.assertEqual(raw.outcome(1), 200)

    def test_resets_and_pings_are_allowed_up_to_the_configured_limit(self):
        raw = self.raw()
        raw.send(b"".join(request(n, "/mock") + frame(RST_STREAM, 0, n, CANCEL) for n in range(1, 3000, 2)))
        raw.send(frame(PING, 0, 0, bytes(8)) * 1500 + request(3001, "/mock"))
        self.assertEqual((raw.outcome(3001), raw.goaway), (200, None))


class LowLimit(RulesTestCase):
    LIMITS = {"http2": {"control_frames": 10}}

    def test_a_ping_and_a_reset_after_each_response_are_no_flood(self):
        raw = self.raw()
        for stream in range(1, 400, 2):
            raw.send(request(stream, "/mock"))
            self.assertEqual(raw.outcome(stream), 200)
            raw.send(frame(PING, 0, 0, bytes(8)) + frame(RST_STREAM, 0, stream, CANCEL))
        raw.send(frame(PING, 0, 0, bytes(8)) * 100)
        self.assertIn(raw.outcome(0), ("goaway", "end"))


class StreamStates(RulesTestCase):
    def test_a_lower_stream_id_is_a_connection_error(self):
        for first in (5, 1001):
            with self.subTest(first=first):
                raw = self.raw()
                raw.send(request(first, "/mock"))
                self.assertEqual(raw.outcome(first), 200)
                raw.send(request(3))
                self.assertEqual((raw.outcome(3), raw.goaway, self.upstream.seen), ("goaway", PROTOCOL_ERROR, []))

    def test_frames_on_a_stream_that_the_client_has_closed_are_a_connection_error(self):
        closings = {"ended": request(1, "/mock"), "reset": request(1, method="POST", end=False) + frame(RST_STREAM, 0, 1, CANCEL)}
        for name, closing in closings.items():
            for late in (frame(DATA, 0, 1, b"x"), request(1)):
                with self.subTest(name, kind=late[3]):
                    raw = self.raw()
                    raw.send(closing + request(3, "/mock"))
                    self.assertEqual(raw.outcome(3), 200)
                    raw.send(late)
                    self.assertEqual((raw.outcome(0), raw.goaway), ("goaway", STREAM_CLOSED))

    def test_frames_on_a_stream_that_the_gateway_has_closed_are_ignored(self):
        raw = self.raw()
        raw.send(request(1, "/mock", "POST", end=False))
        self.assertEqual(raw.outcome(1), 200)
        raw.send(frame(DATA, 0, 1, b"in flight") + frame(HEADERS, END_HEADERS | END_STREAM, 1, b"\x00\x01a\x01b") + request(3, "/mock"))
        self.assertEqual((raw.outcome(3), raw.goaway), (200, None))


if __name__ == "__main__":
    unittest.main()
