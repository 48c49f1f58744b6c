"""What a node makes of the limits of its machine or container: processors, memory and file descriptors."""
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

from support.cluster_nodes import node, states
from support.harness import ROOT, configuration, wait_until
from support.machines import Machine, Node
from support.upstream import Upstream


def mocked(**sections):
    return configuration(upstreams={}, routes={"$default": {"mock": 200}}, node={"workers": 0}, **sections)


class Defaults(unittest.TestCase):
    def in_control_group(self, files, **sections):
        machine = Machine(self)
        machine.run("mount -t tmpfs none /sys/fs/cgroup")
        for name, text in files.items():
            path = machine.path(f"/sys/fs/cgroup/{name}")
            path.parent.mkdir(exist_ok=True)
            path.write_text(text + "\n")
        gateway = Node(self, mocked(**sections), machine).start()
        return gateway.json("/stats")["node"]["workers"], gateway.json("/cache")["ram"]["bytes_max"] >> 20

    def test_workers_follow_cpu_affinity(self):
        gateway = Node(self, mocked(), prefix=["taskset", "-c", str(min(os.sched_getaffinity(0)))]).start()
        self.assertEqual(gateway.json("/stats")["node"]["workers"], 1)

    def test_workers_and_cache_follow_the_control_group(self):
        self.assertEqual(self.in_control_group({"cpu.max": "50000 100000", "memory.max": str(256 << 20)}), (1, 64))
        self.assertEqual(self.in_control_group({"memory/memory.limit_in_bytes": str(128 << 20)})[1], 32)

    def test_no_limit_and_a_configured_size_change_nothing(self):
        self.assertEqual(self.in_control_group({"cpu.max": "max 100000", "memory.max": "max"}), (len(os.sched_getaffinity(0)), 256))
        self.assertEqual(self.in_control_group({"memory.max": str(256 << 20)}, cache={"ram": "200MiB"})[1], 200)


class Descriptors(unittest.TestCase):
    def test_the_soft_limit_is_raised(self):
        gateway = Node(self, mocked(), prefix=["prlimit", "--nofile=40:1000"]).start()
        limits = pathlib.Path(f"/proc/{gateway.serving_pid}/limits").read_text()
        self.assertEqual(re.search(r"Max open files +(\d+)", limits).group(1), "1000")

    def test_idle_clients_leave_descriptors_for_everything_else(self):
        upstream = self.enterContext(Upstream())
        upstream.on("/", lambda exchange: exchange.respond(body=b"hello"))
        config = configuration(upstream.port, cache={"disk": "32MiB"}, cluster=node("a", [])["cluster"], limits={"head_timeout": "5m"})
        gateway = Node(self, config, prefix=["prlimit", "--nofile=256"]).start()
        wires = [self.enterContext(gateway.wire()) for _ in range(300)]
        descriptors = pathlib.Path(f"/proc/{gateway.serving_pid}/fd")
        wait_until(lambda: len(os.listdir(descriptors)) >= 168, "the clients have taken their share")
        self.assertEqual(wires[0].request("GET", "/").body, b"hello")
        self.assertEqual(gateway.admin("/readyz").status, 200)
        status, made = gateway.post("/api-keys/create", name="new")
        self.assertEqual((status, made["durable"]), (200, True))
        peer = Node(self, node("b", [config["cluster"]["listen"]])).start()
        wait_until(lambda: states(peer).get("under-test") == "alive", "another node joins")
        self.assertTrue(gateway.json("/cache")["disk"]["on"])
        self.assertLess(len(os.listdir(descriptors)), 200)
        for wire in wires[:-1]:
            wire.close()
        self.assertEqual(wires[-1].request("GET", "/").body, b"hello", "a client that had to wait is served")


class Setup(unittest.TestCase):
    def test_an_old_rocksdb_is_refused_with_the_version_that_is_needed(self):
        with tempfile.TemporaryDirectory() as folder:
            pathlib.Path(folder, "rocksdb.pc").write_text("Name: rocksdb\nDescription: old\nVersion: 6.11.4\n")
            # The test must not install packages, whatever is missing.
            pathlib.Path(folder, "id").write_text("#!/bin/sh\necho 1000\n")
            pathlib.Path(folder, "id").chmod(0o755)
            environment = {**os.environ, "PKG_CONFIG_PATH": folder, "PATH": f"{folder}:{os.environ['PATH']}"}
            done = subprocess.run([ROOT / "ops/setup", "run"], env=environment, capture_output=True, text=True)
        self.assertEqual(done.returncode, 1)
        self.assertIn("RocksDB 6.11.4 is too old to build with; 6.29 or newer is needed", done.stderr)


if __name__ == "__main__":
    unittest.main()
