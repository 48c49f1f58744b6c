"""Busy turns, in which messages of many connections are read, worked on and sent together. The serving process is stopped while they
come, so that it finds them all in one turn."""
import socket
import threading
import unittest

from support.busy_turns import one_turn
from support.harness import Gateway, configuration, wait_until
from support.upstream import Upstream
from support.wire import head

# More than one cohort has.
CLIENTS = 40


class Cohorts(unittest.TestCase):
    def setUp(self):
        self.upstream = self.enterContext(Upstream())
        self.upstream.on(None, lambda x: x.respond(200, [], x.request.target.encode() + x.read()))
        routes = {"ANY /up/{proxy+}": {"upstream": "main"}, "GET /mock": {"mock": {"body": "mock"}}}
        self.gateway = self.enterContext(Gateway(configuration(self.upstream.port, routes=routes, node={"workers": 1})))
        self.wires = [self.enterContext(self.gateway.wire()) for _ in range(CLIENTS)]
        for wire in self.wires:
            wire.request("GET", "/mock")

    def test_each_gets_its_own_answers_in_their_order(self):
        # The second time the upstream's connections are there already.
        for _ in range(2):
            bodies = [b"%d " % i * (i * 50) for i in range(CLIENTS)]
            with one_turn(self.gateway.serving_pid):
                for wire, body in zip(self.wires, bodies):
                    wire.send(head("POST", "/up/a", [("Content-Length", len(body))]) + body + head("GET", "/mock") + b"GET /up/b HT")
            for wire, body in zip(self.wires, bodies):
                wire.send(b"TP/1.1\r\nHost: a.test\r\n\r\n")
                self.assertEqual([wire.read().body for _ in range(3)], [b"/up/a" + body, b"mock", b"/up/b"])

    def test_responses_find_their_clients_while_others_go(self):
        go, sent = threading.Event(), []
        self.addCleanup(go.set)
        self.upstream.on(None, lambda x: (go.wait(15), x.respond(200, [], x.request.target.encode()), sent.append(x)))
        for i, wire in enumerate(self.wires):
            wire.send(head("GET", f"/up/{i}", [("Connection", "close")] if i % 4 == 1 else []))
        wait_until(lambda: len(self.upstream.seen) == CLIENTS, "all are asked for")
        with one_turn(self.gateway.serving_pid):
            go.set()
            wait_until(lambda: len(sent) == CLIENTS, "all are answered")
            for wire in self.wires[::2]:
                wire.reset()
        self.assertEqual([wire.read().body for wire in self.wires[1::2]], [b"/up/%d" % i for i in range(1, CLIENTS, 2)])

    def test_who_has_ended_its_side_hears_why_it_is_refused(self):
        with one_turn(self.gateway.serving_pid):
            for wire in self.wires:
                wire.send(head("POST", "/nowhere", [("Content-Length", 4)]) + b"body")
                wire.socket.shutdown(socket.SHUT_WR)
        self.assertEqual([wire.read().status for wire in self.wires], [404] * CLIENTS)


if __name__ == "__main__":
    unittest.main()
