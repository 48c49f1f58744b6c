"""One process of python_tests.py.

  python_worker.py list FILE MODULE...   writes [module, test, runs alone] for every test in these files to FILE
  python_worker.py run FILE MODULE       runs the tests that FILE names, and writes their results to FILE.results"""
import gc
import itertools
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


def tests_of(module: Path) -> list[unittest.TestCase]:
    """A module that cannot be imported yields one test that fails with the import error."""
    return list(flattened(unittest.TestLoader().discover(str(module.parent), module.name)))


def runs_alone(test: unittest.TestCase) -> bool:
    """Whether the test or its class has harness.py's mark `@alone`."""
    method = getattr(test, test.id().rpartition(".")[2], None)
    return any(getattr(marked, "runs_alone", False) for marked in (test, method))


def forget_modules_of(folder: Path) -> None:
    """Another folder may have modules of the same names."""
    for path in folder.glob("*.py"):
        if getattr(sys.modules.get(path.stem), "__file__", None) == str(path):
            del sys.modules[path.stem]


def list_tests(modules: list[Path]) -> list[tuple[str, str, bool]]:
    found: dict[str, tuple[str, str, bool]] = {}
    for folder, paths in itertools.groupby(sorted(modules), key=lambda path: path.parent):
        set_import_path(folder)
        for path in paths:
            for test in tests_of(path):
                # A test class that another module imports runs only once, with its own module.
                if test.id() not in found or type(test).__module__ == path.stem:
                    found[test.id()] = (str(path), test.id(), runs_alone(test))
        forget_modules_of(folder)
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


def run_tests(module: Path, listing: Path) -> None:
    set_import_path(module.parent)
    wanted = set(json.loads(listing.read_text()))
    tests = {test.id(): test for test in tests_of(module) if test.id() in wanted}
    gc.freeze()
    gc.set_threshold(20_000)
    gc.enable()
    recorder = Recorder(listing.with_suffix(".results"))
    unittest.TestSuite(tests.values()).run(recorder)
    recorder.save([name for name in tests if name not in recorder.recorded])


if __name__ == "__main__":
    file = Path(sys.argv[2])
    files = [Path(name) for name in sys.argv[3:]]
    # The tests must not find this folder's modules instead of their own.
    del sys.modules["results"]
    # Some 200 processes import the same files. The listing compiles them once, and the others only load them.
    sys.dont_write_bytecode = False
    # Imports make many objects and no garbage.
    gc.disable()
    if sys.argv[1] == "list":
        file.write_text(json.dumps(list_tests(files)))
    else:
        run_tests(files[0], file)
