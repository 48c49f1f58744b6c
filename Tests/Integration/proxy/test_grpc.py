"""Real gRPC through the gateway: etcd and etcdctl (grpc-go), and grpcio. Their pings and quiet streams are not abuse."""
import contextlib
import pathlib
import socket
import subprocess
import tempfile
import unittest

from support import http2
from support.harness import ROOT, Gateway, Process, configuration, free_port, loopback, wait_until
from support.wire import Wire

# The lowest limit that can be configured, so that a few hundred calls exceed it on any machine.
LIMITS = {"body_timeout": "500ms", "http2": {"control_frames": 10}}
NUISANCES = ("tidegate_http2_nuisances_total", ())


class GRPC(unittest.TestCase):
    def before(self, port, **limits):
        config = configuration(port, upstream={"protocol": "http2"}, node={"workers": 1}, limits={**LIMITS, **limits})
        return self.enterContext(Gateway(config))

    def start(self, command, folder):
        process = Process(command, folder, {"ETCDCTL_API": "3", "ETCD_UNSUPPORTED_ARCH": "arm64"})
        self.addCleanup(process.kill)
        return process

    def test_an_etcd_watch_gets_every_event(self):
        folder, port = self.enterContext(tempfile.TemporaryDirectory()), free_port()
        clients, peers = f"http://{loopback(port)}", f"http://{loopback(free_port())}"
        etcd = self.start(
            ["etcd", "--listen-client-urls", clients, "--advertise-client-urls", clients, "--listen-peer-urls", peers,
             "--initial-advertise-peer-urls", peers, "--initial-cluster", f"default={peers}", "--election-timeout", "500"], folder)

        def put(value):
            etcd.require_alive()
            with contextlib.suppress(OSError), Wire(port, timeout=30) as wire:
                return wire.request("POST", "/v3/kv/put", body=b'{"key": "a2V5", "value": "%s"}' % value).status == 200
        wait_until(lambda: put(b"Zmlyc3Q="), "etcd takes writes", 60)
        gateway = self.before(port)
        watch = self.start(
            ["etcdctl", "--endpoints", loopback(gateway.port()), "--dial-timeout", "30s", "watch", "--rev", "1", "key"], folder)
        wait_until(lambda: "first" in watch.output, "the watch has begun", 60)
        for _ in range(150):
            self.assertTrue(put(b"bmV4dA=="))
        self.assertEqual(gateway.metrics()[NUISANCES], 0)
        wait_until(lambda: watch.output.count("next") == 150, "every event has arrived")
        watch.kill()

    def test_grpcio_calls_and_a_quiet_stream(self):
        port = free_port()
        gateway = self.before(port, http2={})
        script = pathlib.Path(__file__).with_name("grpc_echo.py")
        command = [ROOT / "var/test/venv/bin/python3", "-B", script, str(port), str(gateway.port())]
        done = subprocess.run(command, capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_other_quiet_bodies_still_time_out_and_grpc_has_a_limit_too(self):
        # The kernel accepts the connection, and nobody answers.
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        for limits, kind in (({}, "application/json"), ({}, "application/grpc-web"), ({"tunnel_timeout": "1s"}, "application/grpc")):
            with self.subTest(kind), http2.Client(self.before(silent, **limits).port()) as client:
                self.assertEqual(client.finish(client.start("POST", "/", [("content-type", kind)], end=False)).status, 408)


if __name__ == "__main__":
    unittest.main()
