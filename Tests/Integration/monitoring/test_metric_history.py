"""The metrics history stays complete when the nodes that counted it are replaced."""
import concurrent.futures
import contextlib
import json
import unittest

from support.clock import Clock
from support.cluster_nodes import gossip_address, node, states
from support.harness import Gateway, full_only, wait_until


def requests(gateway, scope=""):
    return json.loads(gateway.admin(f"/apis?minutes=180{scope}").text)["all"]["requests"]


def leave(gateway):
    return gateway.admin("/leave", "POST", {"Content-Type": "application/json"}, b"{}")


class Retirement(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(contextlib.ExitStack())
        self.clock = self.stack.enter_context(Clock())
        self.nodes = []

    def grow(self, names):
        for name in names:
            config = node(name, [gossip_address(other) for other in self.nodes[:1]])
            self.nodes.append(self.stack.enter_context(Gateway(config, self.clock.environment)))
        wait_until(lambda: all(list(states(n).values()) == ["alive"] * len(self.nodes) for n in self.nodes), "all nodes see each other", 60)
        return self.nodes[-len(names):]

    def old_and_new(self):
        """Three nodes with 60 requests that are only on their disks, and three nodes that have joined since."""
        old = self.grow("abc")
        for count, gateway in zip((10, 20, 30), old):
            for _ in range(count):
                gateway.get("/")
        wait_until(lambda: requests(old[0]) == 60, "the requests are counted")
        # Minutes that are still in memory would be copied to new nodes anyway. A restart leaves none there.
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(Gateway.stop, old))
        self.clock.advance(2 * 3600)
        for gateway in old:
            gateway.start()
        new = self.grow("def")
        self.assertEqual([requests(gateway, "&scope=node") for gateway in new], [0] * 3)
        return old, new

    def assert_complete(self, new):
        self.assertEqual([requests(gateway) for gateway in new], [60] * 3)
        new[0].process.kill()
        self.assertEqual(requests(new[1]), 60, "there are two copies")

    def test_nodes_that_stop_or_leave_together_hand_everything_over(self):
        old, new = self.old_and_new()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for retirement in [pool.submit(leave, old[0]), pool.submit(leave, old[1]), pool.submit(old[2].stop)]:
                retirement.result()
        for gateway in old:
            gateway.process.kill()
        self.assert_complete(new)

    @full_only
    def test_nodes_that_stop_one_by_one_hand_everything_over(self):
        old, new = self.old_and_new()
        for gateway in old:
            gateway.stop()
        self.assert_complete(new)

    @full_only
    def test_copies_that_were_lost_with_killed_nodes_are_replaced(self):
        old, new = self.old_and_new()
        survivor = max(old, key=lambda gateway: requests(gateway, "&scope=node"))
        held = requests(survivor, "&scope=node")
        for gateway in set(old) - {survivor}:
            gateway.process.kill()
        wait_until(lambda: "metrics history copied" in survivor.process.output, "the survivor copies its history", 120)
        survivor.process.kill()
        self.assertGreaterEqual(requests(new[0]), max(held, 30))


if __name__ == "__main__":
    unittest.main()
