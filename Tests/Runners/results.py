"""Test results: stored in var/test/results by the Swift and Python runners, and summarized at the end of a run."""
import collections
import dataclasses
import json
import os
import re
from pathlib import Path
from typing import Literal

ROOT: Path = Path(__file__).resolve().parents[2]
FOLDER: Path = ROOT / "var/test/results"
# A test that lacks its vectors says in its skip reason which variable to set.
MISSING_VECTORS: re.Pattern[str] = re.compile(r"TIDEGATE_(VECTORS|JSON_SCHEMA)")
NAMES_SHOWN_MAX: int = 3
CAUSE_LENGTH_MAX: int = 600

Outcome = Literal["passed", "failed", "skipped"]


@dataclasses.dataclass
class Result:
    name: str
    outcome: Outcome
    seconds: float = 0.0
    # The error output of a failure, or the reason for a skip.
    detail: str = ""


def write(path: Path, results: list[Result]) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    fresh = path.with_suffix(f".{os.getpid()}")
    fresh.write_text(json.dumps([dataclasses.asdict(result) for result in results], indent=1))
    fresh.replace(path)


def read(path: Path) -> list[Result]:
    return [Result(**entry) for entry in json.loads(path.read_text())] if path.exists() else []


def having(outcome: Outcome, results: list[Result]) -> list[Result]:
    return [result for result in results if result.outcome == outcome]


def cause(detail: str) -> str:
    """A failure in one line, for readers who see only the end of a log. A Python traceback is reduced to its places and its error."""
    frames = list(re.finditer(r'^  File ".*/(.+)", line (\d+).*\n(?:    .*\n)*', detail, re.MULTILINE))
    places = [f"{frame[1]}:{frame[2]}" for frame in frames if frame[1].startswith("test_")]
    error = detail[frames[-1].end():] if frames else detail
    return " ".join([*places[-2:], *error.split()])[:CAUSE_LENGTH_MAX]


def print_summary(suites: dict[str, list[Result]]) -> None:
    """What was skipped and why, what failed, and one line of counts for each suite."""
    for suite, results in suites.items():
        by_reason: dict[str, list[str]] = collections.defaultdict(list)
        for result in having("skipped", results):
            by_reason[result.detail or "no reason given"].append(result.name)
        for reason, names in by_reason.items():
            more = f" and {len(names) - NAMES_SHOWN_MAX} more" if len(names) > NAMES_SHOWN_MAX else ""
            print(f"{suite}: skipped {len(names)} ({reason}): {', '.join(names[:NAMES_SHOWN_MAX])}{more}")
    for suite, results in suites.items():
        for result in having("failed", results):
            print(f"{suite}: FAILED {result.name}: {cause(result.detail)}")
    for suite, results in suites.items():
        counts = collections.Counter(result.outcome for result in results)
        print(f"{suite}: {counts['passed']} passed, {counts['failed']} failed, {counts['skipped']} skipped", flush=True)


def finish(suites: dict[str, list[Result]]) -> int:
    """Stores and prints the results of a runner, and returns its exit code."""
    for suite, results in suites.items():
        for result in having("skipped", results):
            if os.environ.get("CI") == "true" and MISSING_VECTORS.search(result.detail):
                print(f"{result.name} may not be skipped with CI=true: {result.detail}")
                result.outcome = "failed"
        write(FOLDER / f"{suite}.json", results)
    print_summary(suites)
    return 1 if any(having("failed", results) for results in suites.values()) else 0
