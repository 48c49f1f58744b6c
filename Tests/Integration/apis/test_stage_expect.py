"""An HTTP/1.0 request may carry any `Expect` header (RFC 9110 §10.1.1), but the request that a stage makes of it may not."""
import unittest

from support import http2
from support.harness import loopback
from support.stages import document, serve, to


class Expect(unittest.TestCase):
    def test_an_unknown_expectation_does_not_reach_an_http2_backend(self):
        upstream = self.enterContext(http2.Upstream(answer=[(":status", "200")]))
        direct = to(upstream.port, "/", payloadFormatVersion="1.0", connectionType="VPC_LINK", connectionId="inner")
        mapped = {**direct, "requestParameters": {"append:header.x-id": "$context.requestId"}}
        apis = {"http": (document({"/direct": {"get": direct}, "/mapped": {"get": mapped}}), {"protocol": "http"})}
        gateway = self.enterContext(serve(apis, upstreams={"inner": {"endpoints": [loopback(upstream.port)], "protocol": "http2"}}))
        pid = gateway.serving_pid
        for path in ("/mapped", "/direct"):
            with self.subTest(path), gateway.wire() as wire:
                wire.send(f"GET {path} HTTP/1.0\r\nHost: a.test\r\nExpect: other\r\n\r\n".encode())
                self.assertEqual(wire.read().status, 200)
                self.assertNotIn("expect", dict(upstream.seen[-1]))
        self.assertEqual(gateway.serving_pid, pid)
