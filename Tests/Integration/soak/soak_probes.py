"""Measures running nodes from outside: through /proc, the preloaded allocation counter and their data folders."""
import collections
import contextlib
import ctypes
import ctypes.util
import functools
import json
import os
import pathlib
import re
import resource
import socket
import time
import traceback

from support.deployers import AUTHORIZED
from support.harness import wait_until

# The layout of the totals in support/allocations.c.
TOTALS_OFFSET, STRIPE_WORDS = 65536 * 8, 8
DATABASES = ("control-plane", "definitions", "events", "uploads", "usage")
REFERENCE_TEXT = json.dumps([{f"key{number}": [number, "value"]} for number in range(300)])


def cpu_seconds(pid):
    """Of all threads, including those that have ended, to the nanosecond. The clock's id is that of clock_getcpuclockid(3)."""
    return time.clock_gettime(~pid << 3 | 2)


def reference_seconds():
    """The CPU time of a fixed mix of allocations, system calls and sleeps. It changes only with the machine's speed."""
    first, second = socket.socketpair()
    with first, second:
        began = time.thread_time()
        for _ in range(10):
            time.sleep(0.0001)
            first.sendall(json.dumps(json.loads(REFERENCE_TEXT)).encode())
            second.recv(1 << 16)
        return time.thread_time() - began


def of_threads(pid, name):
    """The file of this name of each thread that still exists."""
    with contextlib.suppress(OSError):
        for thread in os.listdir(f"/proc/{pid}/task"):
            with contextlib.suppress(OSError), open(f"/proc/{pid}/task/{thread}/{name}", "rb", buffering=0) as file:
                yield file.read(4096)


def is_busy(thread_folder):
    with contextlib.suppress(OSError), open(f"{thread_folder}/stat", "rb", buffering=0) as file:
        return re.search(rb"\) [RD] ", file.read(4096)) is not None
    return False


def descendants(pid):
    children = [int(child) for listed in of_threads(pid, "children") for child in listed.split()]
    return children + [each for child in children for each in descendants(child)]


def file_sizes(folder):
    for parent, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                yield os.lstat(f"{parent}/{name}").st_size


@functools.cache
def rocksdb_library():
    return ctypes.CDLL(ctypes.util.find_library("rocksdb"))


def rocksdb(name, *arguments, result=ctypes.c_void_p):
    function = getattr(rocksdb_library(), f"rocksdb_{name}")
    function.restype = result
    return result(function(*arguments))


def stored_keys(folder):
    """The keys of a database that a node has open. Opening fails if the node deletes a file meanwhile."""
    options, reading, size = rocksdb("options_create"), rocksdb("readoptions_create"), ctypes.c_size_t()
    error = ctypes.c_char_p()
    database = wait_until(lambda: rocksdb("open_for_read_only", options, bytes(folder), 0, ctypes.byref(error)), f"{folder} opens")
    iterator, keys = rocksdb("create_iterator", database, reading), []
    rocksdb("iter_seek_to_first", iterator)
    while rocksdb("iter_valid", iterator, result=ctypes.c_ubyte):
        keys.append(ctypes.string_at(rocksdb("iter_key", iterator, ctypes.byref(size)), size.value))
        rocksdb("iter_next", iterator)
    for name, handle in (("iter_destroy", iterator), ("close", database), ("readoptions_destroy", reading), ("options_destroy", options)):
        rocksdb(name, handle)
    return keys


def category(database, key):
    """StorageLayout.swift has the keys of control-plane/."""
    if database == "control-plane" and key.startswith(b"l"):
        return "log entries"
    if key[3:].startswith(b"aws-session/"):
        return "sessions of roles"
    return "records in " + ("uploads" if key[3:].startswith(b"blob/") else database)


class Probe:
    """All figures are sums over the master and serving processes of the nodes. After a restart, measuring raises OSError."""

    def __init__(self, nodes, counters):
        self.nodes, self.counters = nodes, counters
        self.serving = [node.serving_pid for node in nodes]
        self.pids = self.serving + [node.process.pid for node in nodes]

    def heap(self):
        """The allocations so far, and the blocks and bytes in use."""
        words = []
        for pid in self.pids:
            with open(f"{self.counters}/{pid}", "rb") as file:
                file.seek(TOTALS_OFFSET)
                words += memoryview(file.read()).cast("q")
        return [sum(words[index::STRIPE_WORDS]) for index in range(3)]

    def costs(self):
        """The CPU includes that of commands such as `tidegate backup`, but not that of functions."""
        commands = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        return {"cpu": sum(map(cpu_seconds, self.pids)) + commands, "allocations": self.heap()[0], "seconds": time.monotonic()}

    def levels(self):
        status = "".join(pathlib.Path(f"/proc/{pid}/status").read_text() for pid in self.pids)
        _, blocks, heap = self.heap()
        return {"memory": 1024 * sum(map(int, re.findall(r"(?:RssAnon|VmSwap):\s+(\d+)", status))),
                "heap": heap, "blocks": blocks, "threads": sum(map(int, re.findall(r"Threads:\s+(\d+)", status))),
                "descriptors": sum(len(os.listdir(f"/proc/{pid}/fd")) for pid in self.pids),
                "children": sum(len(descendants(pid)) for pid in self.serving),
                "disk": sum(sum(file_sizes(node.folder / "var")) for node in self.nodes)}

    def listeners(self):
        """The number of listening TCP sockets."""
        rows = map(str.split, pathlib.Path("/proc/net/tcp").read_text().splitlines())
        targets = set()
        for link in (link for pid in self.serving for link in pathlib.Path(f"/proc/{pid}/fd").iterdir()):
            with contextlib.suppress(FileNotFoundError):
                targets.add(os.readlink(link))
        return len(targets & {f"socket:[{row[9]}]" for row in rows if row[3] == "0A"})

    def series(self):
        lines = [line for node in self.nodes for line in node.admin("/metrics", fields=AUTHORIZED).text.splitlines()]
        return [line for line in lines if not line.startswith("#") and "_bucket{" not in line]

    def stored(self):
        counts = collections.Counter()
        for data in (node.folder / "var" for node in self.nodes):
            counts["files of functions"] += sum(1 + len(names) for _, _, names in os.walk(data / "functions"))
            for name in DATABASES:
                if (data / name / "CURRENT").exists():
                    counts.update(category(name, key) for key in stored_keys(data / name))
        return counts

    def wait_until_quiet(self):
        """Waits up to five seconds until no thread runs or waits for the disk, so that work after a response counts for its kind."""
        deadline, quiet, busy = time.monotonic() + 5, 0, None
        while quiet < 2 and time.monotonic() < deadline:
            time.sleep(0.02)
            # Reading all threads is expensive, so the one that was busy is read first.
            if not (busy and is_busy(busy)):
                threads = (f"/proc/{pid}/task/{thread}" for pid in self.serving for thread in os.listdir(f"/proc/{pid}/task"))
                busy = next(filter(is_busy, threads), None)
            quiet = 0 if busy else quiet + 1

    @contextlib.contextmanager
    def measuring(self, kind, operations):
        """Yields a sample, which is complete after the block. An exception becomes its `failure`."""
        sample = {"nodes": len(self.nodes), "kind": kind, "operations": operations, "reference": reference_seconds()}
        before = self.costs()
        try:
            yield sample
        except Exception as error:
            lines = [f"{each.name}:{each.lineno}" for each in traceback.extract_tb(error.__traceback__) if "soak_kinds" in each.filename]
            sample["failure"] = f"{error!r:.600} in {' '.join(lines[1:])}"
        sample |= {name: value - before[name] for name, value in self.costs().items()}
        sample["levels"] = self.levels()
