#!/usr/bin/python3 -B
"""Runs the Python tests under Tests/ in several processes, one module per process, each with its own range of ports.

Tests marked `@alone` run afterwards, one module at a time. No test is retried.
Exit codes: 0 passed, 1 failed, 2 wrong usage, 3 no test matched."""
import argparse
import concurrent.futures
import contextlib
import dataclasses
import itertools
import json
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import results
from results import ROOT, Result

WORKER: list[str] = [sys.executable, "-B", str(Path(__file__).with_name("python_worker.py"))]
MODULES: tuple[str, ...] = ("Tests/*/test_*.py", "Tests/Integration/*/test_*.py")
# Orders the modules when no earlier run has measured them.
SLOWEST: Path = ROOT / "Tests/Integration/slowest.txt"
USUAL_TEST_SECONDS: float = 1
# Above the ports of the examples and below the kernel's range for outgoing connections.
PORTS: range = range(20000, 32000)
PORTS_PER_PROCESS: int = 1000
# Most tests spend more time waiting for timers than computing.
PROCESSES_PER_CORE: int = 4
PROCESSES_MAX: int = len(PORTS) // PORTS_PER_PROCESS
MODULE_SECONDS_MAX: int = 3600 if os.environ.get("TIDEGATE_FULL") == "1" else 1500


@dataclasses.dataclass
class Job:
    """The tests of one module that run in one process."""
    path: Path
    alone: bool
    tests: list[str]

    @property
    def module(self) -> str:
        return self.path.stem

    @property
    def suite(self) -> str:
        return suite_name(self.path)


def suite_name(module: Path) -> str:
    return module.relative_to(ROOT / "Tests").parts[0].lower()


def find_jobs(modules: list[Path], pattern: re.Pattern[str]) -> list[Job]:
    with tempfile.NamedTemporaryFile() as file:
        subprocess.run([*WORKER, "list", file.name, *modules], check=True)
        entries = json.loads(Path(file.name).read_text())
    jobs: dict[tuple[str, bool], Job] = {}
    for path, name, alone in entries:
        # A module that cannot be imported may contain matching tests, so it always runs, and fails.
        if pattern.search(name) or name.startswith("unittest.loader._FailedTest"):
            jobs.setdefault((path, alone), Job(Path(path), alone, [])).tests.append(name)
    return list(jobs.values())


def batches(jobs: list[Job]) -> list[list[Job]]:
    """Lists of jobs that run one after the other, the longest list first.

    Each Kubernetes module needs an API server to itself, and one takes long to start. In one list, they all use the same."""
    measured = {result.name: result.seconds for path in results.FOLDER.glob("*.json") for result in results.read(path)}
    lines = [line.split() for line in SLOWEST.read_text().splitlines() if line and not line.startswith("#")]
    listed = {module: float(seconds) for seconds, module in lines}

    def seconds(job: Job) -> float:
        if all(name in measured for name in job.tests):
            return sum(measured[name] for name in job.tests)
        return listed.get(job.module, len(job.tests) * USUAL_TEST_SECONDS)
    kubernetes = [job for job in jobs if job.path.parent.name == "kubernetes"]
    found = [kubernetes, *([job] for job in jobs if job not in kubernetes)]
    return sorted(found, key=lambda batch: sum(map(seconds, batch)), reverse=True)


def wait_for(process: subprocess.Popen[bytes], seconds: int) -> str:
    """Returns what went wrong with the process itself, if anything."""
    try:
        return f"the test process exited with code {process.returncode}" if process.wait(seconds) != 0 else ""
    except subprocess.TimeoutExpired:
        # An interrupt shows where the test hangs and lets it stop the processes that it started.
        process.send_signal(signal.SIGINT)
        try:
            process.wait(30)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
        return f"the module did not finish within {seconds} s"


@contextlib.contextmanager
def port_range() -> Iterator[str]:
    """Reserves a range of ports that no other test process uses, also none of another run. Waits if all are reserved."""
    while True:
        for first in PORTS[::PORTS_PER_PROCESS]:
            # The kernel releases the name of an abstract socket when its process ends.
            with socket.socket(socket.AF_UNIX) as lock:
                try:
                    lock.bind(f"\0tidegate-test-ports-{first}")
                except OSError:
                    continue
                yield f"{first}-{first + PORTS_PER_PROCESS - 1}"
                return
        time.sleep(0.5)


def run_job(job: Job, timeout_seconds: int) -> list[Result]:
    with port_range() as ports:
        began = time.monotonic()
        with tempfile.TemporaryDirectory(prefix="tests-") as name:
            listing, log = Path(name, "tests"), Path(name, "output")
            listing.write_text(json.dumps(job.tests))
            with log.open("wb") as out:
                problem = wait_for(subprocess.Popen(
                    [*WORKER, "run", listing, job.path], cwd=ROOT, stdin=subprocess.DEVNULL, stdout=out, stderr=out,
                    env={**os.environ, "TIDEGATE_PORTS": ports}), timeout_seconds)
            found, output = results.read(listing.with_suffix(".results")), log.read_text(errors="replace")
    reported = {result.name for result in found}
    found += [Result(test, "failed", detail=problem or "the test did not run") for test in job.tests if test not in reported]
    if problem and not results.having("failed", found):
        found.append(Result(job.module, "failed", detail=problem))
    failures = results.having("failed", found)
    lines = [f"{'FAILED' if failures else 'ok':6} {time.monotonic() - began:6.1f} s  {job.module}{' (alone)' if job.alone else ''}"]
    lines += [f"==== FAILED {failure.name}\n{failure.detail}\n" for failure in failures]
    if failures and output:
        lines.append(f"==== output of {job.module}\n{output}")
    print("\n".join(lines) + "\n", end="", flush=True)
    return found


def run_jobs(jobs: list[Job], processes: int, timeout_seconds: int, suites: dict[str, list[Result]]) -> None:
    is_stopped = threading.Event()

    def run_batch(batch: list[Job]) -> list[tuple[Job, list[Result]]]:
        return [(job, run_job(job, timeout_seconds)) for job in batch if not is_stopped.is_set()]
    pool = concurrent.futures.ThreadPoolExecutor(processes)
    try:
        for job, found in itertools.chain.from_iterable(pool.map(run_batch, batches(jobs))):
            suites[job.suite] += found
    finally:
        is_stopped.set()
        pool.shutdown(cancel_futures=True)


def main() -> int:
    modules = sorted(path for pattern in MODULES for path in ROOT.glob(pattern))
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pattern", nargs="?", default="", type=re.compile, help="regular expression to find in module.Class.test_name")
    parser.add_argument("--binary", type=Path, help="the gateway to test (default: $TIDEGATE_BIN, else the release or the debug build)")
    parser.add_argument("--suite", choices=sorted(set(map(suite_name, modules))), action="append", help="default: all")
    parser.add_argument(
        "-j", "--processes", type=int, choices=range(1, PROCESSES_MAX + 1), metavar="N", help="default: four per core",
        default=min(PROCESSES_PER_CORE * len(os.sched_getaffinity(0)), PROCESSES_MAX))
    parser.add_argument("--phase", choices=("shared", "alone"), help="only the tests without, or only those with @alone (default: both)")
    parser.add_argument("--slowest", type=int, default=0, metavar="N", help="list the N slowest tests")
    parser.add_argument("--timeout", type=int, default=MODULE_SECONDS_MAX, metavar="SECONDS", help="the time that one module may take")
    parser.add_argument("--results", metavar="NAME", help="store the results as SUITE-NAME, so that they replace no others")
    options = parser.parse_args()
    if options.binary:
        if not options.binary.is_file():
            parser.error(f"{options.binary} does not exist; run `make build` first")
        os.environ["TIDEGATE_BIN"] = str(options.binary.resolve())
    jobs = find_jobs([path for path in modules if not options.suite or suite_name(path) in options.suite], options.pattern)
    jobs = [job for job in jobs if not options.phase or job.alone == (options.phase == "alone")]
    if not jobs:
        print(f"no Python test matches {options.pattern.pattern!r}")
        return 3
    suites: dict[str, list[Result]] = {suite: [] for suite in sorted({job.suite for job in jobs})}
    run_jobs([job for job in jobs if not job.alone], options.processes, options.timeout, suites)
    run_jobs([job for job in jobs if job.alone], 1, options.timeout, suites)
    for result in sorted((each for found in suites.values() for each in found), key=lambda each: -each.seconds)[:options.slowest]:
        print(f"slow   {result.seconds:6.1f} s  {result.name}")
    suffix = [word for word in (options.results, "alone" if options.phase == "alone" else None) if word]
    return results.finish({"-".join([suite, *suffix]): found for suite, found in suites.items()})


if __name__ == "__main__":
    sys.exit(main())
