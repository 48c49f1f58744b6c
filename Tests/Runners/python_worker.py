"""One process of python_tests.py. It imports the tests of one folder, because folders have modules of the same name.

  python_worker.py list FOLDER FILE      writes [module, test, runs alone] for every test to FILE
  python_worker.py run FOLDER FILE       runs the tests that FILE lists in that form, and writes their results to FILE.results"""
import json
import re
import sys
import time
import unittest
from collections.abc import Iterator
from pathlib import Path

import results
from python_program import set_import_path
from results import Result


def flattened(suite: unittest.TestSuite) -> Iterator[unittest.TestCase]:
    for member in suite:
        if isinstance(member, unittest.TestSuite):
            yield from flattened(member)
        else:
            yield member


def tests_of(folder: Path, module: str) -> list[unittest.TestCase]:
    """A module that cannot be imported yields one test that fails with the import error."""
    return list(flattened(unittest.TestLoader().discover(str(folder), f"{module}.py")))


def runs_alone(test: unittest.TestCase) -> bool:
    """Whether the test or its class has harness.py's mark `@alone`."""
    method = getattr(test, test.id().rpartition(".")[2], None)
    return any(getattr(marked, "runs_alone", False) for marked in (test, method))


def list_tests(folder: Path) -> list[tuple[str, str, bool]]:
    found: dict[str, tuple[str, str, bool]] = {}
    for path in sorted(folder.glob("test_*.py")):
        for test in tests_of(folder, path.stem):
            # A test class that another module imports runs only once, with its own module.
            if test.id() not in found or type(test).__module__ == path.stem:
                found[test.id()] = (path.stem, test.id(), runs_alone(test))
    return list(found.values())


class Recorder(unittest.TestResult):
    """Writes all results after each test, so that a process that dies loses none."""

    def __init__(self, path: Path) -> None:
        super().__init__()
        self.path: Path = path
        self.recorded: dict[str, Result] = {}
        self.since: float = time.monotonic()

    def stopTest(self, test: unittest.TestCase) -> None:
        super().stopTest(test)
        if sys.exc_info()[0] is KeyboardInterrupt:
            return
        # A class's set-up counts towards its first test.
        now = time.monotonic()
        self.recorded[test.id()] = Result(test.id(), "passed", round(now - self.since, 3))
        self.since = now
        self.save([])

    def save(self, not_started: list[str]) -> None:
        """Assigns the skips and failures so far to their tests, and writes the file."""
        problems: list[tuple[results.Outcome, unittest.TestCase, str]] = [("skipped", test, text) for test, text in self.skipped]
        problems += [("failed", test, f"{test}\n{text}") for test, text in self.failures + self.errors]
        problems += [("failed", test, "the test was expected to fail, but passed") for test in self.unexpectedSuccesses]
        for outcome, test, text in problems:
            name = getattr(test, "test_case", test).id()
            # unittest reports a class's or module's set-up under a name of its own, and starts none of its tests.
            scope = re.fullmatch(r"setUp\w+ \((.*)\)", name)
            if scope and not not_started:
                continue
            for affected in [each for each in not_started if scope and each.startswith(scope[1] + ".")] or [name]:
                result = self.recorded.setdefault(affected, Result(affected, outcome))
                if text.strip() not in result.detail or not text:
                    result.outcome, result.detail = outcome, f"{result.detail}\n{text}".strip()
        results.write(self.path, list(self.recorded.values()))


def run_tests(folder: Path, listing: Path) -> None:
    entries = json.loads(listing.read_text())
    wanted = {name for _, name, _ in entries}
    tests = {test.id(): test for test in tests_of(folder, entries[0][0]) if test.id() in wanted}
    recorder = Recorder(listing.with_suffix(".results"))
    unittest.TestSuite(tests.values()).run(recorder)
    recorder.save([name for name in tests if name not in recorder.recorded])


if __name__ == "__main__":
    command, folder, file = sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3])
    # The tests must not find this folder's modules instead of their own.
    set_import_path(folder)
    del sys.modules["results"]
    if command == "list":
        file.write_text(json.dumps(list_tests(folder)))
    else:
        run_tests(folder, file)
