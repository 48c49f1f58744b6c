"""A short soak test that counts and does not time. Pools and timers make counts swing, so a count only has to return to its limit."""
import contextlib
import time
import unittest

from soak_kinds import KINDS, run_batch
from soak_services import DEADLINE
from soak_site import TEMPORARY, Site
from support import deployments
from support.clock import Clock
from support.deployers import admin
from support.harness import wait_until

# For each node. Pools of threads and connections grow when the machine is busy.
SPARE = {"threads": 12, "descriptors": 16}
# These have not reached their limits after a few rounds. `make soak` checks them.
STILL_FILLING = {"sessions of roles", "log entries", "records in uploads"}
# What timers and polling may allocate on each node in each second that a batch takes longer.
BACKGROUND_ALLOCATIONS = 50_000
# The kinds that leave nothing in memory.
STATELESS = ("plain", "websocket", "function_route", "synchronous", "asynchronous", "queue")
TRIES = 5


class Soak(unittest.TestCase):
    def test_nothing_grows_on_one_node(self):
        self.soak(nodes=1, warm_up=2, rounds=3, repeats_max=6)
        for name in STATELESS:
            with self.subTest(name):
                self.assert_in_some_try(lambda name=name: self.kept_blocks(name), 0.9, "blocks of memory are kept by each operation")
        self.assert_deleted_series_go()

    def test_nothing_grows_on_three_nodes(self):
        self.soak(nodes=3, warm_up=3, rounds=1, repeats_max=1)
        self.assert_deleted_series_go()

    def soak(self, nodes, warm_up, rounds, repeats_max):
        self.site = self.enterContext(Site(nodes, self.enterContext(Clock())))
        self.repeats_max = repeats_max
        # A node stores an API's last ten revisions.
        for _ in range(10 - warm_up):
            self.batch("reload")
        early = [{name: self.batch(name, turn) for name in KINDS} for turn in range(warm_up)]
        self.site.on_all_nodes(lambda node: "could not install awslambdaric" in str(admin(node, "/overview")), True)
        limits = {name: count + SPARE.get(name, 0) * nodes for name, count in self.counts().items()}
        for turn in range(rounds - 1):
            for name in KINDS:
                self.batch(name, turn)
        for name in KINDS:
            with self.subTest(name):
                before = max((each[name] for each in early), key=lambda sample: sample["allocations"])
                # The series of deleted routes stay for two minutes.
                limit = 3 if name == "scrape" else 1.5
                self.assert_in_some_try(lambda before=before: self.allocation_ratio(before), limit, "times the allocations at the start")
        self.assert_becomes_empty(lambda: [f"{name}: {count}, limit {limits.get(name, 0)}" for name, count in self.counts().items()
                                           if count > limits.get(name, 0)])

    def batch(self, name, turn=0):
        sample = run_batch(self.site, name, turn, self.repeats_max)
        self.assertIsNone(sample.get("failure"), name)
        return sample

    def counts(self):
        levels = self.site.probe.levels()
        return {**{name: levels[name] for name in ("threads", "descriptors", "children")}, "listeners": self.site.probe.listeners(),
                **{name: count for name, count in self.site.probe.stored().items() if name not in STILL_FILLING}}

    def allocation_ratio(self, before):
        after = self.batch(before["kind"])
        background = BACKGROUND_ALLOCATIONS * self.site.size * max(0, after["seconds"] - before["seconds"])
        return (after["allocations"] - background) / before["allocations"]

    def kept_blocks(self, name):
        before, operations = self.site.probe.levels()["blocks"], 0
        while operations < 240:
            sample = run_batch(self.site, name, 0)
            self.assertIsNone(sample.get("failure"))
            operations += sample["operations"]
        return (sample["levels"]["blocks"] - before) / operations

    def assert_in_some_try(self, measure, limit, unit):
        values = [measure()]
        while values[-1] > limit and len(values) < TRIES:
            values.append(measure())
        self.assertLessEqual(values[-1], limit, f"{values} {unit}")

    def assert_becomes_empty(self, find):
        def is_empty():
            time.sleep(0.5)
            return not find()
        with contextlib.suppress(AssertionError):
            return wait_until(is_empty, "", DEADLINE)
        self.assertEqual(find(), [])

    def assert_deleted_series_go(self):
        """It comes last, because clients with the real time cannot sign afterwards."""
        served = deployments.version(self.site.nodes[0])

        def deleted():
            self.site.clock.advance(60)
            return [line for line in self.site.probe.series() if TEMPORARY in line and served not in line][:5]
        self.assert_becomes_empty(deleted)
        for kept in (served, 'tidegate_function_invocations_total{function="worker"}'):
            self.assertIn(kept, "".join(self.site.probe.series()))
