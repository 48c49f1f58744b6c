"""Real nodes, each in a network namespace on one bridge, and the means to break their links and disks."""
import base64
import contextlib
import http.client
import json
import os
import secrets
import shutil
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import boto3
import botocore.config

CLIENT_ADDRESS = "10.88.0.1"
GOSSIP_PORT, TRAFFIC_PORT, ADMIN_PORT = 7946, 8080, 9901
TOKEN, SECRET, CLUSTER_KEY = secrets.token_hex(16), secrets.token_hex(16), base64.b64encode(os.urandom(32)).decode()
MEMORY_DISK_BYTES = 4 << 30
SESSION = boto3.Session("chaos", SECRET, region_name="us-east-1")


class Stuck(Exception):
    """The cluster did not reach a state that the scenario needs to go on."""


def run(*command: object) -> None:
    subprocess.run([str(word) for word in command], check=True)


def wait_until(condition: Callable[[], object], what: str, seconds: float, interval: float = 0.1) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise Stuck(f"waited {seconds:g} s until {what}")
        time.sleep(interval)


class Node:
    def __init__(self, number: int, bed: "Testbed") -> None:
        self.bed, self.name, self.address = bed, f"node-{number}", f"10.88.{1 + number // 250}.{1 + number % 250}"
        self.folder = bed.folder / self.name
        self.data, self.config, self.log = self.folder / "data", self.folder / "tidegate.json", self.folder / "log"
        self.process: subprocess.Popen[bytes] | None = None
        # Counts kills and pauses, which excuse the requests in flight.
        self.interruptions = 0
        self.data.mkdir(parents=True)
        if bed.has_memory_disks:
            run("mount", "-t", "tmpfs", "-o", f"size={MEMORY_DISK_BYTES}", "tmpfs", self.data)
        namespace = self.folder / "network"
        namespace.touch()
        run("unshare", f"--net={namespace}", "ip", "link", "set", "lo", "up")
        self.inside = ["nsenter", f"--net={namespace}"]
        run("ip", "link", "add", "name", self.name, "up", "master", "switch", "type", "veth", "peer", "name", "wire", "netns", namespace)
        run(*self.inside, "ip", "address", "add", f"{self.address}/16", "dev", "wire")
        run(*self.inside, "ip", "link", "set", "wire", "up")
        for prefix, device in (([], self.name), (self.inside, "wire")) if bed.link_rate else ():
            run(*prefix, "tc", "qdisc", "add", "dev", device, "root", "tbf", "rate", bed.link_rate, "burst", "256kb", "latency", "50ms")
        self.gateway, self.s3 = self.client("apigateway"), self.client("s3")

    def client(self, service: str, attempts: int = 1, timeout: float = 10) -> Any:
        config = botocore.config.Config(
            retries={"total_max_attempts": attempts}, connect_timeout=3, read_timeout=timeout, parameter_validation=False,
            max_pool_connections=64, s3={"addressing_style": "path"})
        return SESSION.client(service, endpoint_url=f"http://{self.address}:{ADMIN_PORT}", config=config)

    def start(self) -> None:
        seeds = [f"{node.address}:{GOSSIP_PORT}" for node in self.bed.nodes]
        self.config.write_text(json.dumps({
            "node": {"name": self.name, "workers": 1, "data": str(self.data), "drain_delay": "2s"},
            "cluster": {"listen": f"{self.address}:{GOSSIP_PORT}", "seeds": seeds, "keys": [CLUSTER_KEY]},
            "admin": {"listen": f"{self.address}:{ADMIN_PORT}", "token": TOKEN, "access_keys": {"chaos": SECRET}, "deployers": ["chaos"]},
            "listeners": [{"address": f"{self.address}:{TRAFFIC_PORT}"}]}))
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self.command("run"), stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def command(self, *words: str) -> list[str]:
        return [*self.inside, self.bed.binary, *words, "--config", str(self.config)]

    def send(self, number: int) -> None:
        assert self.process
        self.interruptions += 1
        os.killpg(self.process.pid, number)

    def kill(self) -> None:
        assert self.process
        self.send(signal.SIGKILL)
        self.process.wait()
        # This process inherits the serving process, which holds the locks of the data folder until it has ended.
        with contextlib.suppress(ChildProcessError):
            while True:
                os.waitpid(-self.process.pid, 0)

    def wait_until_dispensable(self) -> None:
        wait_until(lambda: subprocess.run(self.command("status", "--can-stop"), capture_output=True).returncode == 0,
                   f"{self.name} can be stopped", self.bed.timeout, 0.5)

    def stop(self) -> None:
        process = self.process
        assert process
        process.terminate()
        wait_until(lambda: process.poll() is not None, f"{self.name} has stopped", self.bed.timeout)
        if process.returncode != 0:
            raise Stuck(f"{self.name} stopped with exit code {process.returncode}")

    def wipe(self) -> None:
        self.bed.crashes.update(self.crash_reports())
        for path in self.data.iterdir():
            if path.is_dir():
                shutil.rmtree(path)
            else:
                path.unlink()

    def crash_reports(self) -> list[str]:
        return [f"{self.name} crashed: {path.read_text(errors='replace')[:3000]}" for path in self.data.glob("crash/*") if path.is_file()]

    @contextlib.contextmanager
    def full_disk(self) -> Iterator[None]:
        """Shrinks the disk, and takes whatever space is or becomes free."""
        def fill() -> None:
            with (self.data / "filler").open("wb", buffering=0) as filler:
                while not is_over.wait(0.05):
                    with contextlib.suppress(OSError):
                        while True:
                            filler.write(bytes(1 << 20))
        run("mount", "-o", f"remount,size={shutil.disk_usage(self.data).used + (128 << 20)}", self.data)
        is_over, thread = threading.Event(), threading.Thread(target=fill, daemon=True)
        thread.start()
        yield
        is_over.set()
        thread.join()
        (self.data / "filler").unlink()
        run("mount", "-o", f"remount,size={MEMORY_DISK_BYTES}", self.data)

    def drop(self, senders: list["Node"], share: float = 1) -> None:
        """Drops packets from other nodes. Clients still get through."""
        chance = ["-m", "statistic", "--mode", "random", "--probability", share] if share < 1 else []
        run(*self.inside, "iptables", "-w", "-A", "INPUT", "-s", ",".join(node.address for node in senders), *chance, "-j", "DROP")

    def heal(self) -> None:
        run(*self.inside, "iptables", "-w", "-F", "INPUT")

    def get(self, port: int, path: str, headers: dict[str, str], timeout: float) -> tuple[int, str]:
        """The status is 0 if there was no response."""
        try:
            with contextlib.closing(http.client.HTTPConnection(self.address, port, timeout=timeout)) as connection:
                connection.request("GET", path, headers=headers)
                response = connection.getresponse()
                return response.status, response.read().decode(errors="replace")
        except (OSError, http.client.HTTPException) as error:
            return 0, repr(error)

    def request(self, api: str, path: str) -> tuple[int, str]:
        return self.get(TRAFFIC_PORT, f"/live{path}", {"Host": f"{api}.execute-api.localhost"}, 35)

    def is_ready(self) -> bool:
        return self.get(ADMIN_PORT, "/readyz", {}, 1)[0] == 200

    def records(self) -> dict[str, Any]:
        status, body = self.get(ADMIN_PORT, "/records", {"Authorization": f"Bearer {TOKEN}"}, 3)
        return dict(json.loads(body)) if status == 200 else {}


class Testbed:
    def __init__(self, binary: str, folder: Path, has_memory_disks: bool = False, link_rate: str = "", timeout: float = 90) -> None:
        self.binary, self.folder, self.has_memory_disks, self.link_rate, self.timeout = binary, folder, has_memory_disks, link_rate, timeout
        # Replaced and never edited, because other threads read it.
        self.nodes: list[Node] = []
        self.created = 0
        self.crashes: set[str] = set()
        # A bridge without an address of its own changes it when a node joins.
        run("ip", "link", "add", "name", "switch", "address", "02:88:00:00:00:01", "up", "type", "bridge")
        run("ip", "address", "add", f"{CLIENT_ADDRESS}/16", "dev", "switch")

    def add(self, count: int = 1) -> None:
        added = [Node(self.created + number, self) for number in range(1, count + 1)]
        self.created += count
        self.nodes = self.nodes + added
        for node in added:
            node.start()
        for node in added:
            wait_until(node.is_ready, f"{node.name} is ready", self.timeout)

    def remove(self, node: Node) -> None:
        """As an operator would."""
        node.wait_until_dispensable()
        node.stop()
        self.nodes = [other for other in self.nodes if other is not node]
        node.wipe()

    def settle(self) -> Node:
        """Waits until all nodes are ready and follow one leader, and returns it."""
        leaders: list[Node] = []

        def is_settled() -> bool:
            names = {node.records().get("leader") if node.is_ready() else None for node in self.nodes}
            leaders[:] = [node for node in self.nodes if names == {node.name}]
            return bool(leaders) and len(set(leaders[0].records().get("voters", [])) & {node.name for node in self.nodes}) >= 3
        wait_until(is_settled, "all nodes are ready, with one leader and three live voters", self.timeout)
        return leaders[0]
