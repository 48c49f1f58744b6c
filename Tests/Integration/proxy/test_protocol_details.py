"""What ordinary clients and servers send: long and raw targets, empty bodies, bare line feeds, half-closes and PROXY ports."""
import contextlib
import json
import os
import pathlib
import signal
import socket
import subprocess
import threading
import unittest

from support import http2
from support.harness import Gateway, GatewayTestCase, configuration, suspend, wait_until
from support.stages import REST, document, to
from support.upstream import Upstream
from support.wire import Truncated, chunk, head
from test_http2_rules import request
from test_proxy_protocol import version2

PATHS = ("/plain", "/cached", "/dev/stage")


class DetailsTestCase(GatewayTestCase):
    """One upstream behind a plain route, a cached route and a stage; `PATHS` leads to each."""

    @classmethod
    def setUpClass(cls):
        cls.upstream = cls.enterClassContext(Upstream())
        routes = {"$default": {"upstream": "main"}, "ANY /cached": {"upstream": "main", "cache": {}}}
        config = configuration(cls.upstream.port, routes=routes, node={"workers": 1})
        config["apis"].append({"name": "pets", "openapi": "pets.json", "hosts": ["stage.test"], **REST})
        stage = document({"/stage": {"x-amazon-apigateway-any-method": to(cls.upstream.port, "/stage")}})
        cls.gateway = cls.enterClassContext(Gateway(config, files={"pets.json": json.dumps(stage).encode()}))

    @staticmethod
    def host(path):
        return "stage.test" if path.startswith("/dev") else "a.test"

    def client(self):
        return self.enterContext(http2.Client(self.gateway.port()))


class Targets(DetailsTestCase):
    def test_a_target_may_have_10240_bytes(self):
        for path in PATHS:
            with self.subTest(path):
                target = f"{path}?q=".ljust(10_240, "a")
                self.assertEqual(self.wire().request("GET", target, host=self.host(path)).status, 200)
                self.assertEqual(self.client().request("GET", target, authority=self.host(path)).status, 200)
                self.assertEqual(self.wire().request("GET", target + "a", host=self.host(path)).status, 414)

    def test_raw_utf8_in_a_query_from_curl_is_encoded(self):
        for path in PATHS:
            for version in ("--http1.1", "--http2-prior-knowledge"):
                with self.subTest(path, version=version):
                    url = f"http://127.0.0.1:{self.gateway.port()}{path}?q=Zürich€😀"
                    done = subprocess.run(
                        ["curl", "-s", "--noproxy", "*", version, "-H", f"Host: {self.host(path)}", url], capture_output=True)
                    self.assertEqual(done.stdout, b"ok")
                    self.assertEqual(self.upstream.last().target.split("?")[1], "q=Z%C3%BCrich%E2%82%AC%F0%9F%98%80")

    def test_bodies_and_further_requests_follow_an_encoded_query_however_they_are_split(self):
        two = "POST /?€ HTTP/1.1\r\nHost: a.test\r\nContent-Length: 3\r\n\r\n€".encode() * 2
        for send in ("send", "send_slowly"):
            with self.subTest(send):
                self.upstream.clear()
                wire = self.wire()
                getattr(wire, send)(two)
                self.assertEqual([wire.read().status for _ in range(2)], [200, 200])
                self.assertEqual([(r.target, r.body) for r in self.upstream.seen], [("/?%E2%82%AC", "€".encode())] * 2)


class Framing(DetailsTestCase):
    def test_an_empty_http2_post_gets_a_length(self):
        for path in PATHS:
            with self.subTest(path):
                self.assertEqual(self.client().request("POST", path, authority=self.host(path)).status, 200)
                self.assertEqual(self.upstream.last().all("content-length"), ["0"])
        self.client().request("GET", "/")
        self.assertEqual(self.upstream.last().framing, "none")

    def test_so_does_one_that_ends_with_an_empty_data_frame(self):
        with http2.Raw(self.gateway.port()) as raw:
            for stream in (1, 3):
                raw.send(request(stream, method="POST", end=False) + http2.frame(http2.DATA, http2.END_STREAM, stream))
                self.assertEqual(raw.outcome(stream), 200)
                self.assertEqual(self.upstream.last().all("content-length"), ["0"])

    def test_a_204_loses_its_length(self):
        self.upstream.on(None, lambda x: x.respond(204, [("Content-Length", 5)]))
        for path in PATHS:
            with self.subTest(path):
                response = self.wire().request("GET", path, host=self.host(path))
                self.assertEqual((response.status, response.all("content-length")), (204, []))
                stream = self.client().request("GET", path, authority=self.host(path))
                self.assertEqual((stream.status, dict(stream.fields).get("content-length")), (204, None))


class BareLineFeeds(DetailsTestCase):
    def test_unambiguous_responses_are_passed_on_with_crlf(self):
        for raw in (
                b"HTTP/1.1 200 OK\nX-A: 1\nContent-Length: 4\n\na\n\nb", b"HTTP/1.1 200 OK\r\nX-A: 1\nContent-Length: 4\r\n\na\n\nb",
                b"HTTP/1.1 103 Early\n\nHTTP/1.0 200\nX-A: 1\n\na\n\nb",
                b"HTTP/1.1 200 OK\nX-A: 1\nTransfer-Encoding: chunked\n\n2\na\n\n2\r\n\nb\r\n0\nX-T: 1\n\n"):
            for path, step in [(path, len(raw)) for path in PATHS] + [("/plain", 1)]:
                with self.subTest(raw, path=path, step=step):
                    def answer(x, raw=raw, step=step):
                        for at in range(0, len(raw), step):
                            x.send(raw[at:at + step])
                        x.close()
                    self.upstream.on(None, answer)
                    response = self.wire().request("GET", path, host=self.host(path))
                    self.assertEqual((response.status, response.get("x-a"), response.body), (200, "1", b"a\n\nb"))

    def test_ambiguous_ones_are_refused(self):
        chunked = b"Transfer-Encoding: chunked\n\n"
        for rest in (
                b"Content-Length: 2\r\nX: a\nContent-Length: 1\r\n\r\nok", b"Content-Length: 2\n" + chunked + b"0\n\n", b"X: a\n b\n\n",
                b"X: a\r\r\nY: b\n\n", chunked + b"2;a\nok\r\n0\r\n\r\n", chunked + b"3\r\nok\r\n0\r\n\r\n"):
            with self.subTest(rest), contextlib.suppress(Truncated):
                self.upstream.on(None, lambda x, rest=rest: (x.send(b"HTTP/1.1 200 OK\r\n" + rest), x.close()))
                self.assertEqual(self.gateway.get("/").status, 502)

    def test_a_health_check_accepts_them(self):
        upstream = self.enterContext(Upstream())
        upstream.on(None, lambda x: (x.send(b"HTTP/1.1 200 OK\nContent-Length: 2\n\nok"), x.close()))
        health = {"interval": "100ms", "timeout": "100ms", "unhealthy": 1, "expect": {"body": "ok"}}
        gateway = self.enterContext(Gateway(configuration(upstream.port, upstream={"health": health})))
        upstream.wait_for(lambda u: len(u.seen) > 3, "several checks have run")
        wait_until(lambda: json.loads(gateway.admin("/upstreams").text)["upstreams"][0]["endpoints"][0]["healthy"], "it is healthy")


class LeavingClients(DetailsTestCase):
    EVENTS = b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n"

    def test_the_upstream_request_of_a_quiet_stream_or_long_poll_is_closed(self):
        closed = []

        def stay_quiet(x):
            if x.request.target.endswith("events"):
                x.send(self.EVENTS + chunk(b"data: 1\n\n"))
            with contextlib.suppress(OSError):
                x.take()
            closed.append(x.request.target)
            x.close()
        self.upstream.on(None, stay_quiet)
        targets = ["/plain?events", "/cached?events", "/plain?poll", "/dev/stage?poll"]
        for count, target in enumerate(targets, 1):
            with self.gateway.wire() as wire:
                wire.send(head("GET", target, host=self.host(target)))
                self.upstream.wait_for(lambda u, count=count: len(u.seen) == count, "the request has arrived")
                if target.endswith("events"):
                    wire.take_until(b"data: 1\n\n\r\n", f"the first event of {target}")
        wait_until(lambda: len(closed) == len(targets), "every upstream request is closed")

    def test_a_half_closed_client_is_answered_after_any_pause_if_the_timeout_is_off(self):
        config = configuration(self.upstream.port, limits={"half_close_timeout": "0"})
        self.upstream.on(None, lambda x: (threading.Event().wait(2.5), x.respond()))
        with Gateway(config) as gateway, gateway.wire() as wire:
            wire.send(head("GET", "/"))
            wire.socket.shutdown(socket.SHUT_WR)
            self.assertEqual(wire.read().body, b"ok")

    def test_a_half_closed_client_gets_the_slow_response_to_a_post(self):
        config = configuration(self.upstream.port, limits={"half_close_timeout": "100ms"})
        self.upstream.on(None, lambda x: (x.read(), threading.Event().wait(0.6), x.respond()))
        with Gateway(config) as gateway, gateway.wire() as wire:
            wire.send(head("POST", "/", [("Content-Length", "1")]) + b"a")
            wire.socket.shutdown(socket.SHUT_WR)
            self.assertEqual(wire.read().body, b"ok")


class ClosingUpstreams(DetailsTestCase):
    def test_a_post_that_was_not_sent_yet_moves_to_a_new_connection(self):
        sockets = []
        self.upstream.on(None, lambda x: (x.read(), sockets.append(x.socket), x.respond()))
        client = self.client()
        self.assertEqual(client.request("GET", "/plain").status, 200)
        # The gateway finds the request and the close of the idle connection in the same turn.
        pid = self.gateway.serving_pid
        client.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

        def all_threads_are(state):
            return all(f"({state})" in file.read_text() for file in pathlib.Path(f"/proc/{pid}/task").glob("*/status"))
        wait_until(lambda: all_threads_are("sleeping"), "the gateway is between two turns")
        suspend(pid)
        try:
            wait_until(lambda: all_threads_are("stopped"), "the gateway is paused")
            stream = client.start("POST", "/plain", end=False)
            client.send(stream, b"a", end=True)
            sockets[0].shutdown(socket.SHUT_RDWR)
        finally:
            os.kill(pid, signal.SIGCONT)
        self.assertEqual(client.finish(stream).status, 200)


class ProxyPorts(GatewayTestCase):
    @classmethod
    def configure(cls, port):
        return configuration(port, listener={"proxy_protocol": True})

    def test_the_destination_port_is_forwarded(self):
        for preface, port in (
                (b"PROXY TCP4 192.0.2.1 192.0.2.2 56324 8443\r\n", 8443), (version2("192.0.2.1", "192.0.2.2"), 443),
                (version2("2001:db8::1", "2001:db8::2"), 443), (b"PROXY UNKNOWN\r\n", self.gateway.port())):
            with self.subTest(preface):
                self.assertEqual(self.wire(preface=preface).request("GET", "/").status, 200)
                self.assertEqual(self.upstream.last().get("x-forwarded-port"), str(port))


if __name__ == "__main__":
    unittest.main()
