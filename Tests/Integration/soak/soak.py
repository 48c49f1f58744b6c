"""Repeats every kind of operation on one node and on a cluster of three, and reports what grows. Exits with 1 if anything does."""
import argparse
import contextlib
import itertools
import json
import os
import pathlib
import shutil
import signal
import sys
import tempfile
import time

from soak_kinds import KINDS, run_batch
from soak_report import report
from soak_site import Site
from support.harness import ROOT, binary

# The record store keeps about so many entries of its log (ReplicationSettings.trailEntries).
LOG_ENTRIES = 4096
LOG_WRITERS = ("deploy_api", "deploy_stack", "reload", "aws_key", "stream")
# The nodes' databases are counted so often in a run.
COUNTS = 40
# All nodes record and exchange their recent traffic at multiples of this many seconds (TrafficRecorder.interval).
RECORDING_SECONDS = 2
SHORT_BATCH_SECONDS = 0.3


class Run:
    def __init__(self, sites, output, cores):
        self.sites, self.output, self.cores = sites, output, cores
        self.began = None

    def write(self, sample):
        """The samples of the warm-up have the time -1."""
        print(json.dumps({"time": time.monotonic() - self.began if self.began else -1, **sample}), file=self.output, flush=True)
        if "failure" in sample:
            print(f"soak: {sample['kind']} failed on {sample['nodes']} nodes: {sample['failure']}", flush=True)

    def warm_up(self, seconds_max):
        """Starts every service on every node, and fills the record store's log, whose size decides the cost of a backup."""
        for site in self.sites:
            for turn, name in itertools.product(range(site.size), KINDS):
                self.write(run_batch(site, name, turn, repeats_max=3))
        deadline = time.monotonic() + seconds_max
        for turn in itertools.count():
            filling = [site for site in self.sites if site.probe.stored()["log entries"] < LOG_ENTRIES * site.size]
            if not filling or time.monotonic() > deadline:
                return
            # Each record's checkpoint is an entry. The last of the kinds waits for them.
            for site in filling:
                site.backend.append([site.name() for _ in range(400)])
            for name, site in itertools.product(LOG_WRITERS, filling):
                self.write(run_batch(site, name, turn))

    def cpu(self):
        return time.process_time() + sum(site.probe.costs()["cpu"] for site in self.sites)

    def repeat(self, seconds):
        self.began = count_due = time.monotonic()
        for turn in itertools.count():
            began, cpu = time.monotonic(), self.cpu()
            for site, name in itertools.product(self.sites, KINDS):
                self.measure_imminent_recording(site)
                self.write(run_batch(site, name, turn))
            if time.monotonic() >= count_due:
                count_due += seconds / COUNTS
                self.count()
            self.rest(max(3, began + (self.cpu() - cpu) / self.cores - time.monotonic()))
            if time.monotonic() - self.began >= seconds:
                return self.write({"kind": "end"})

    def measure_imminent_recording(self, site):
        """A recording costs several times as much as a short batch that would overlap it, so it is a kind of its own."""
        remaining = -time.time() % RECORDING_SECONDS
        if remaining < SHORT_BATCH_SECONDS:
            with site.probe.measuring("traffic_history", 1) as sample:
                time.sleep(remaining)
                site.probe.wait_until_quiet()
            self.write(sample)

    def count(self):
        for site in self.sites:
            counts = {}
            with site.probe.measuring("count", 1) as sample:
                counts = {**site.probe.stored(), "metric series": len(site.probe.series())}
            self.write({**sample, "counts": counts})

    def rest(self, seconds):
        """The nodes' background work is a kind too. Its operation is one second."""
        with contextlib.ExitStack() as stack:
            samples = [stack.enter_context(site.probe.measuring("idle", seconds)) for site in self.sites]
            time.sleep(seconds)
        for sample in samples:
            self.write(sample)


def soak(options):
    options.samples.parent.mkdir(parents=True, exist_ok=True)
    with contextlib.ExitStack() as stack:
        # A build may replace the binary during the run.
        os.environ["TIDEGATE_BIN"] = shutil.copy(options.binary or binary(), stack.enter_context(tempfile.TemporaryDirectory()))
        sites = [stack.enter_context(Site(size)) for size in (1, 3)]
        for site in sites:
            for index, node in enumerate(site.nodes):
                stack.callback(shutil.copy, node.process.output_path, options.samples.with_suffix(f".{index + 1}-of-{site.size}.log"))
        run = Run(sites, stack.enter_context(options.samples.open("w")), options.cores)
        print(f"soak: warming up; the samples go to {options.samples}", flush=True)
        try:
            run.warm_up(60 * options.minutes / 10)
            print(f"soak: measuring for {options.minutes:g} minutes from {time.strftime('%T')}", flush=True)
            run.repeat(60 * options.minutes)
        except OSError as error:
            run.write({"kind": "measuring", "nodes": "all", "failure": f"a serving process has probably ended: {error!r}"})
        except KeyboardInterrupt:
            print("soak: interrupted")
        return report(options.samples)


def positive(text):
    if not 0 < float(text) < 1e6:
        raise ValueError(text)
    return float(text)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", help="by default $TIDEGATE_BIN or the quick build")
    parser.add_argument("--minutes", type=positive, default=60, help="the time after the warm-up (60)")
    parser.add_argument("--cores", type=positive, default=0.5, help="the CPU that the nodes and this program use on average (0.5)")
    parser.add_argument("--samples", type=pathlib.Path, default=ROOT / "var/soak/samples.jsonl", help="(var/soak/samples.jsonl)")
    parser.add_argument("--report", action="store_true", help="only print the report of the samples, also those of a running test")
    options = parser.parse_args()
    if options.report and not options.samples.is_file():
        parser.error(f"{options.samples} does not exist")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    return report(options.samples) if options.report else soak(options)


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
