"""The recordings of AWS's event sources. They are no part of this repository."""
import unittest

from cases import Later
from recordings import open_recordings, recordings, replayed
from support.harness import full_only


def is_delivery(case):
    return case.path.parent.name == "event_source_mapping" or "destinations" in case.path.name


class Recorded(unittest.TestCase):
    def hold(self, is_chosen):
        cases = list(filter(is_chosen, recordings(open_recordings())))
        if not cases:
            self.skipTest(f"the recordings are absent at {open_recordings()}; set TIDEGATE_RECORDINGS to their folder")
        results = zip(cases, replayed(cases), strict=True)
        self.assertEqual([(case.name, result) for case, result in results if result and not isinstance(result, Later)], [])

    def test_calls_and_patterns(self):
        self.hold(lambda case: not is_delivery(case))

    @full_only
    def test_deliveries(self):
        self.hold(is_delivery)
