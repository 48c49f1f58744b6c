"""The recorded cases of AWS API Gateway, a test for each case, named by its id. They are no part of this repository; where they
are absent this says so and skips."""
import functools
import unittest

from cases import open_vectors, vector_files
from run import line, tried

FILES = vector_files(open_vectors())
# The cases of a file share one gateway.
outcome_of = functools.cache(lambda number: tried(FILES[number]))


class Recorded(unittest.TestCase):
    def hold(self, number, name):
        outcome = outcome_of(number)
        self.assertIsNone(outcome.fault)
        self.assertEqual([line(reason) for case, reason in outcome.failed if case == name], [])
        if reason := dict(outcome.later).get(name):
            self.skipTest(reason)


def absent(test):
    absence = f"the recorded cases are absent at {open_vectors()}; set TIDEGATE_VECTORS to their folder"
    print(f"SKIPPED: {absence}", flush=True)
    test.skipTest(absence)


for place, each in enumerate(FILES):
    for one in each.cases:
        setattr(Recorded, f"test_{each.path.stem} {one['id']}", lambda self, number=place, name=one["id"]: self.hold(number, name))
if not FILES:
    Recorded.test_all = absent


if __name__ == "__main__":
    unittest.main()
