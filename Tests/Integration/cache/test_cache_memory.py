"""How much memory the response cache takes to hand on what it cannot keep. Apart from test_cache.py, which runs under sanitizers as well:
there, memory stays resident long after it was freed."""
import contextlib
import random
import unittest

from support import http2
from support.cache_cluster import HUGE, settings, start_nodes, take_huge
from support.harness import Gateway, configuration
from support.upstream import Upstream
from support.wire import head
from test_cache_endings import KEPT, ROUTES, WINDOW

GROWTH_MAX = 32 << 20


class Memory(unittest.TestCase):
    def setUp(self):
        self.upstream = self.enterContext(Upstream())

    def check(self, nodes):
        before = [n.memory("VmRSS") for n in nodes]
        self.assertEqual(set(take_huge(self.upstream, nodes, "/huge")), {(200, HUGE)})
        growth = [n.memory("VmHWM") - b for n, b in zip(nodes, before)]
        self.assertLess(max(growth), GROWTH_MAX, f"resident memory grew by {[g >> 20 for g in growth]} MiB")

    def test_a_body_too_large_to_keep_passes_through_one_node_in_bounded_memory(self):
        self.check([self.enterContext(Gateway(settings(self.upstream.port)))])

    def test_a_body_too_large_to_keep_passes_through_three_nodes_in_bounded_memory(self):
        self.check(start_nodes(self.enterContext(contextlib.ExitStack()), self.upstream.port))


class OneNode(unittest.TestCase):
    def setUp(self):
        self.upstream = self.enterContext(Upstream())
        self.gateway = self.enterContext(Gateway(configuration(self.upstream.port, routes=ROUTES, node={"workers": 1})))

    def test_a_long_body_is_not_copied_for_streams_that_stand_still(self):
        body = random.Random(1).randbytes(900_000)
        self.upstream.on(None, lambda x: x.respond(200, KEPT, body))
        self.assertEqual(self.gateway.get("/").body, body)
        self.assertIn("detail=memory", self.gateway.get("/").get("cache-status"))
        before, ranges = self.gateway.memory("VmRSS"), ([], [("range", "bytes=1-")], [("range", "bytes=0-0,500-")])
        with http2.Client(self.gateway.port(), settings={WINDOW: 0}) as client:
            streams = [client.start("GET", "/", ranges[i % 3]) for i in range(100)]
            client.until(lambda: all(client.streams[stream].fields for stream in streams), "all have their heads")
            self.assertLess(self.gateway.memory("VmRSS") - before, len(streams) * len(body) / 3)
            for i, stream in enumerate(streams[:2]):
                client.h2.increment_flow_control_window(1 << 16, stream)
                client.flush()
                self.assertTrue(client.finish(stream).body == body[i:])
        self.assertEqual(len(self.upstream.seen), 1)

    def test_ranges_that_nobody_shares_are_not_remembered_whole(self):
        self.upstream.on(None, lambda x: x.respond(400, [], b""))
        before, count, padding = self.gateway.memory("VmRSS"), 3000, "1" * 15_000
        with self.gateway.wire() as wire:
            for i in range(count):
                wire.send(head("GET", "/", [("Range", f"bytes={i}-{padding}")]))
                self.assertEqual(wire.read().status, 400)
        self.upstream.clear()
        self.assertLess(self.gateway.memory("VmRSS") - before, count * len(padding) / 2)


if __name__ == "__main__":
    unittest.main()
