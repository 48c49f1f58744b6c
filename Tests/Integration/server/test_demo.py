"""`tidegate demo` runs a cluster from the binary alone, and leaves nothing behind."""
import contextlib
import json
import pathlib
import re
import signal
import socket
import tempfile
import unittest

from support.harness import Process, alone, binary, wait_until
from support.serverless import get


class Demo(unittest.TestCase):
    @alone
    def test_three_nodes_serve_although_a_port_is_taken(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        with contextlib.suppress(OSError):
            self.enterContext(socket.create_server(("127.0.0.1", 8081)))
        demo = Process([binary(), "demo"], folder, {"TMPDIR": folder})
        self.addCleanup(lambda: demo.child.poll() is None and (demo.send(signal.SIGTERM), demo.wait(30)))
        wait_until(lambda: demo.require_alive() or "Ctrl-C" in demo.output, "the demo has started", 60)
        nodes = [[int(number) for number in found] for found in re.findall(r":(\d+)  admin \S+:(\d+)  pid (\d+)", demo.output)]
        self.assertEqual(len(nodes), 3)
        self.assertNotEqual(nodes[1][0], 8081)
        for port, _, _ in nodes:
            self.assertEqual(get(port, "/hello").body, b"hello from the gateway\n")
            wait_until(lambda port=port: get(port, "/anything/42").status == 200, "a backend responds")
        wait_until(lambda: len(json.loads(get(nodes[0][1], "/members", host="127.0.0.1").body)["members"]) == 3, "they form a cluster")
        demo.send(signal.SIGINT)
        self.assertEqual(demo.wait(30), 0)
        self.assertEqual([pid for _, _, pid in nodes if pathlib.Path(f"/proc/{pid}").exists()], [])
        self.assertEqual(list(pathlib.Path(folder).glob("tidegate-demo-*")), [])
