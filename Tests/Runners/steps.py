#!/usr/bin/python3 -B
"""Runs make targets as the steps of a test run, then prints the time of each step, the skipped tests and the test counts.

  steps.py TITLE STAGE...

Stages run one after the other. A stage is one argument: lanes that run side by side, separated by `|`, each a list of targets. A target
that ends in `!` is needed by what follows, so its failure ends the run. After any other failure the run goes on and fails at the end.
A compiler warning about the project's Swift code fails the run too."""
import concurrent.futures
import dataclasses
import os
import re
import subprocess
import sys
import time

import results

# Users build with compilers that we have not seen, and `make run` shares its build with the tests, so no flag may make warnings errors.
WARNING: re.Pattern[str] = re.compile(re.escape(str(results.ROOT)) + r"/(Sources|Tests)/\S+\.swift:\d+:\d+: \S*warning: ")


@dataclasses.dataclass
class Step:
    target: str
    is_needed: bool
    state: str = "not run"
    seconds: float = 0.0
    warnings: set[str] = dataclasses.field(default_factory=set)


class Run:
    def __init__(self, stages: list[str]) -> None:
        self.stages: list[list[list[Step]]] = [
            [[Step(word.rstrip("!"), word.endswith("!")) for word in lane.split()] for lane in stage.split("|")] for stage in stages]
        self.steps: list[Step] = [step for stage in self.stages for lane in stage for step in lane]
        self.is_stopped: bool = False

    def run(self) -> None:
        for stage in self.stages:
            with concurrent.futures.ThreadPoolExecutor(len(stage)) as pool:
                try:
                    list(pool.map(self.run_lane, stage))
                except KeyboardInterrupt:
                    self.is_stopped = True

    def run_lane(self, lane: list[Step]) -> None:
        for step in lane:
            if not self.is_stopped:
                self.run_step(step)

    def run_step(self, step: Step) -> None:
        began = time.monotonic()
        # Targets name their prerequisites so that they also work alone. Those that this run has made are not made again.
        made = [f"--assume-old={other.target}" for other in self.steps if other.state == "passed"]
        with subprocess.Popen(
            [os.environ.get("MAKE", "make"), "--no-print-directory", *made, step.target], cwd=results.ROOT, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace",
        ) as process:
            for line in process.stdout or []:
                print(f"[{step.target}] {line.rstrip()}\n", end="", flush=True)
                if WARNING.search(line):
                    step.warnings.add(line.strip())
        step.state, step.seconds = "passed" if process.returncode == 0 else "FAILED", time.monotonic() - began
        print(f"[{step.target}] {step.state} after {minutes(step.seconds)}\n", end="", flush=True)
        if step.is_needed and process.returncode != 0:
            self.is_stopped = True


def files_with_warnings() -> set[str]:
    """A build does not repeat the warnings of a module that is up to date. The compiler's file of diagnostics still names their files."""
    pattern = re.compile(re.escape(bytes(results.ROOT)) + rb"/(?:Sources|Tests)/[\w/+.-]+\.swift")
    records = results.ROOT.glob(".build/release/*.build/*.dia")
    return {name.decode() for record in records for name in pattern.findall(record.read_bytes()) if os.path.exists(name)}


def minutes(seconds: float) -> str:
    return f"{int(seconds) // 60}:{int(seconds) % 60:02}"


def main(title: str, stages: list[str]) -> int:
    began, since, run = time.monotonic(), time.time(), Run(stages)
    run.run()
    print("\nstep                min:s")
    for step in run.steps:
        print(f"{step.target:18} {minutes(step.seconds):>6}  {step.state}")
    print()
    # Older files stay because their durations order the next run.
    suites = {path.stem: results.read(path) for path in sorted(results.FOLDER.glob("*.json")) if path.stat().st_mtime >= since}
    results.print_summary(suites)
    skipped = sum(len(results.having("skipped", found)) for found in suites.values())
    unfinished = [f"{step.target} {step.state.lower()}" for step in run.steps if step.state != "passed"]
    for step in run.steps:
        if step.warnings:
            print(*sorted(step.warnings), sep="\n")
            unfinished.append(f"{step.target} had compiler warnings")
    if not any(step.warnings for step in run.steps) and (files := files_with_warnings()):
        print("To see the compiler warnings of an earlier build, touch these files and build again:", *sorted(files), sep="\n")
        unfinished.append("an earlier build had compiler warnings")
    verdict = f"FAILED ({', '.join(unfinished)})" if unfinished else "passed"
    skips = f"; {skipped} tests skipped, listed above" if skipped else ""
    print(f"{title}: {verdict} in {minutes(time.monotonic() - began)}{skips}")
    return 1 if unfinished else 0


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    sys.exit(main(sys.argv[1], sys.argv[2:]))
