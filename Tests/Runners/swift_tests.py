#!/usr/bin/python3 -B
"""Runs the Swift tests of a finished build, and records each test's outcome, duration and reason for skipping.

Exit codes: 0 passed, 1 failed, 2 wrong usage, 3 no test matched."""
import argparse
import concurrent.futures
import json
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import results
from results import ROOT, Result

SECONDS_MAX: int = 3600
# EX_UNAVAILABLE, with which Swift Testing reports that it found no test.
NO_TESTS: int = 69
# These targets take about half of the time, so a run of all tests gives them a process of their own.
HEAVIEST: str = r"^(Gossip|Proxy|Events|Cache|Tidy)Tests\."


def read_events(lines: list[str]) -> list[Result]:
    """Reads Swift Testing's event stream (version 0). A test that started and did not end has failed."""
    functions: set[str] = set()
    began: dict[str, float] = {}
    found: dict[str, Result] = {}
    for line in lines:
        record: dict[str, Any] = json.loads(line)
        payload = record["payload"]
        if record["kind"] == "test":
            if payload["kind"] == "function":
                functions.add(payload["id"])
            continue
        test, kind = payload.get("testID", ""), payload["kind"]
        # An identifier ends with the test's place in its file.
        name = test.rpartition("/")[0] if test in functions else test
        messages = [message["text"] for message in payload.get("messages", [])]
        if kind == "issueRecorded" and not payload["issue"].get("isKnown"):
            place = payload["issue"].get("sourceLocation", {})
            result = found.setdefault(test, Result(name or "outside a test", "failed"))
            result.detail += f"{place.get('fileID', '')}:{place.get('line', '')}: " + "\n".join(messages) + "\n"
        elif test not in functions:
            continue
        elif kind == "testSkipped":
            found[test] = Result(name, "skipped", detail=" ".join(messages).partition(" skipped")[2].strip(' :."'))
        elif kind == "testStarted":
            began[test], found[test] = payload["instant"]["absolute"], Result(name, "failed")
        elif kind == "testEnded":
            found[test].seconds = round(payload["instant"]["absolute"] - began[test], 3)
            found[test].outcome = "failed" if found[test].detail else "passed"
    return list(found.values())


def run(bundle: Path, selection: list[str]) -> list[Result]:
    """Runs the selected tests in one process and prints their failures."""
    with tempfile.TemporaryDirectory(prefix="tests-") as folder:
        events, log = Path(folder, "events"), Path(folder, "output")
        events.touch()
        # One at a time: a test that waits for its own threads holds one of the pool's threads, and there is only one per core.
        command = [str(bundle), "--testing-library", "swift-testing", "--no-parallel", *selection]
        command += ["--event-stream-version", "0", "--event-stream-output-path", str(events)]
        with log.open("wb") as out:
            code = subprocess.run(["timeout", "--foreground", str(SECONDS_MAX), *command], cwd=ROOT, stdout=out, stderr=out).returncode
        # A process that crashed may have written half a line.
        found, output = read_events(events.read_text(errors="replace").split("\n")[:-1]), log.read_text(errors="replace")
    if not found and code in (0, NO_TESTS):
        return []
    failures = results.having("failed", found)
    for failure in failures:
        print(f"==== FAILED {failure.name}\n{failure.detail or 'the test did not finish'}")
    if code != 0 and not (failures and all(failure.detail for failure in failures)):
        print(f"==== the test process exited with code {code}; its last output:", *output.splitlines()[-150:], sep="\n")
        found += [] if failures else [Result("the test process", "failed", detail=f"exit code {code}")]
    return found


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pattern", nargs="?", default="", help="regular expression to find in Target.Suite/test")
    parser.add_argument("--build", type=Path, default=ROOT / ".build/release", help="the folder that holds the test bundle")
    parser.add_argument("--slowest", type=int, default=0, metavar="N", help="list the N slowest tests")
    options = parser.parse_args()
    bundle = options.build.resolve() / "tidegatePackageTests.xctest"
    if not bundle.is_file():
        parser.error(f"{bundle} does not exist; run `make build-tests` first")
    selections = [["--filter", options.pattern]] if options.pattern else [["--filter", HEAVIEST], ["--skip", HEAVIEST]]
    with concurrent.futures.ThreadPoolExecutor(len(selections)) as pool:
        found = [result for part in pool.map(lambda selection: run(bundle, selection), selections) for result in part]
    if not found:
        print(f"no Swift test matches {options.pattern!r}")
        return 3
    for result in sorted(found, key=lambda each: -each.seconds)[:options.slowest]:
        print(f"slow   {result.seconds:6.1f} s  {result.name}")
    return results.finish({"unit": found})


if __name__ == "__main__":
    sys.exit(main())
