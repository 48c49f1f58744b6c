"""Stand-ins for machines: private mount, network and host name namespaces in which gateways run. Needs root, `unshare`, `nsenter` and `ip`;
tests that use one are skipped without."""
import contextlib
import ctypes
import json
import os
import pathlib
import subprocess
import unittest

from support.harness import Gateway, Process, binary, wait_until

LIBC = ctypes.CDLL(None, use_errno=True)


class Machine:
    def __init__(self, test):
        command = ["unshare", "--mount", "--net", "--uts", "sh", "-c", "ip link set lo up && echo up && exec cat"]
        try:
            self.holder = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        except FileNotFoundError:
            raise unittest.SkipTest("unshare is not installed") from None
        test.addCleanup(self.holder.communicate)
        if self.holder.stdout.readline() != b"up\n":
            raise unittest.SkipTest("namespaces cannot be made here")
        self.prefix = ["nsenter", f"--target={self.holder.pid}", "--mount", "--net", "--uts"]

    def run(self, script):
        subprocess.run([*self.prefix, "sh", "-ec", script], check=True)

    def path(self, path):
        """`path` as this machine sees it."""
        return pathlib.Path(f"/proc/{self.holder.pid}/root{path}")

    def connect(self, other, link, address, other_address):
        self.run(f"ip link add {link} type veth peer name {link} netns {other.holder.pid}")
        for machine, own in ((self, address), (other, other_address)):
            machine.run(f"ip address add {own}/24 dev {link}; ip link set {link} up")

    @contextlib.contextmanager
    def network(self):
        """Sockets that are opened inside belong to this machine."""
        def enter(file):
            if LIBC.setns(file.fileno(), 0) != 0:
                raise RuntimeError(f"setns: {os.strerror(ctypes.get_errno())}")
        with open("/proc/thread-self/ns/net") as home, open(f"/proc/{self.holder.pid}/ns/net") as away:
            enter(away)
            try:
                yield
            finally:
                enter(home)


class Node(Gateway):
    """A gateway that runs on a machine or behind a command such as `prlimit`. It is not started before `start`."""

    def __init__(self, test, config, machine=None, prefix=(), files=None):
        super().__init__(config, files=files)
        self.machine, self.prefix = machine, list(prefix)
        self.data = self.folder / "var"
        self.write(config)
        test.addCleanup(self.__exit__, AssertionError, None, None)

    def command(self, verb):
        return [*(self.machine.prefix if self.machine else []), *self.prefix, binary(), verb, "--config", str(self.path)]

    def launch(self):
        self.process = Process(self.command("run"), self.folder, self.environment)
        return self.process

    def start(self):
        self.launch()
        wait_until(self.is_ready, "the gateway says that it is ready", 60)
        return self

    def network(self):
        return self.machine.network() if self.machine else contextlib.nullcontext()

    def admin(self, *arguments, **options):
        with self.network():
            return super().admin(*arguments, **options)

    def wire(self, *arguments, **options):
        with self.network():
            return super().wire(*arguments, **options)

    def json(self, path):
        return json.loads(self.admin(path).text)

    def post(self, path, **body):
        response = self.admin(path, "POST", {"Content-Type": "application/json"}, json.dumps(body))
        return response.status, json.loads(response.text)

    def create_key(self, name):
        status, made = self.post("/api-keys/create", name=name, plans=["gold"])
        assert status == 200, made
        return made["value"]

    def call(self, value):
        """The status of a request with an API key."""
        return self.get("/a", [("x-api-key", value)]).status

    def status(self):
        """The exit code and the output of `tidegate status`."""
        done = subprocess.run(self.command("status"), capture_output=True, text=True, timeout=60)
        return done.returncode, done.stdout + done.stderr
