"""The history checker of `ops/chaos records`, and a short run of that scenario."""
import itertools
import os
import random
import subprocess
import sys
import unittest

from record_chaos.record_history import Call, violation
from support.harness import ROOT, alone, binary, full_only

CREATION = Call("create", -2, -1, "done")


def call(kind: str, start: float, outcome: str = "done", seen: str = "", item: str = "", length: float = 0.5) -> Call:
    return Call(kind, start, start + length, outcome, tuple(seen), item)


def has_serial_order(calls: list[Call], state: tuple[str, ...] | None = ()) -> bool:
    """The definition of linearizability, by search. The state of a deleted object is None."""
    ends = [one.end for one in calls if one.outcome in ("done", "missing")]
    if not ends:
        return True
    for one in calls:
        if one.outcome == "refused" or one.start > min(ends) or (state is None) != (one.outcome == "missing"):
            continue
        after = None if state is None or one.kind == "delete" else state + tuple(one.item)
        fits = one.outcome != "done" or one.kind == "delete" or one.seen == after
        if fits and has_serial_order([other for other in calls if other is not one], after):
            return True
    return False


class Checker(unittest.TestCase):
    def test_bad_histories_are_rejected_with_their_cause(self) -> None:
        first = call("append", 1, seen="a", item="a")
        for cause, *calls in (
                ("stale or lost", first, call("read", 2)),
                ("lost or reordered", first, call("append", 2, seen="b", item="b")),
                ("not made", call("append", 1, item="a")),
                ("made twice", first, call("read", 2, seen="aa")),
                ("refused or never sent", call("append", 1, "refused", item="a"), call("read", 2, seen="a")),
                ("stale or lost", call("append", 1, "unknown", item="a"), call("read", 2, seen="a"), call("read", 3)),
                ("object was lost", call("delete", 1, "refused"), call("read", 2, "missing")),
                ("deleted object returned", call("delete", 1), call("read", 2)),
                ("deleted object returned", call("delete", 1, "unknown"), call("read", 2, "missing"), call("read", 3))):
            with self.subTest(calls=calls):
                self.assertIn(cause, violation([CREATION, *calls]) or "accepted")

    def test_an_upload_must_keep_its_content(self) -> None:
        self.assertIsNone(violation([call("create", 0, seen="a"), call("read", 1, seen="a")]))
        self.assertIsNotNone(violation([call("create", 0, seen="a"), call("read", 1, seen="b")]))

    def test_it_agrees_with_an_exhaustive_search(self) -> None:
        chance, accepted = random.Random(1), 0
        shapes = [("append", "a"), ("append", "b"), *itertools.product(["read", "read", "delete", "delete"], [""])]
        for _ in range(10_000):
            calls = [call(kind, chance.uniform(0, 4), chance.choice(["done", "done", "unknown", "unknown", "missing", "refused"]),
                          chance.choice(["", "", "a", "b", "ab"]) + item, item, chance.uniform(0, 3))
                     for kind, item in chance.sample(shapes, chance.randint(2, 6))]
            is_linearizable = has_serial_order(calls)
            self.assertEqual(violation([CREATION, *calls]) is None, is_linearizable, calls)
            accepted += is_linearizable
        self.assertTrue(1_000 < accepted < 9_000, accepted)


@alone
@full_only
@unittest.skipUnless(os.geteuid() == 0, "network namespaces need root")
class Scenario(unittest.TestCase):
    def test_nothing_is_lost_when_nodes_are_killed_paused_and_wiped(self) -> None:
        options = ["--binary", binary(), "--nodes", "3", "--clients", "4", "--changes", "500", "--faults", "kill-leader,pause,wipe"]
        done = subprocess.run([sys.executable, ROOT / "ops/chaos", "records", *options], capture_output=True, text=True, timeout=600)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_no_accepted_event_is_lost(self) -> None:
        options = ["--binary", binary(), "--nodes", "3", "--events", "2000", "--rounds", "5"]
        done = subprocess.run([sys.executable, ROOT / "ops/chaos", "events", *options], capture_output=True, text=True, timeout=900)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
