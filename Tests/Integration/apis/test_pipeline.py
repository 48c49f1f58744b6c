"""The request pipeline as stages use it: proxies that stream, misses that wait for one another, and the plan that `explain` prints."""
import json
import random
import re
import threading
import unittest

from support import http2
from support.cache_cluster import all_of
from support.harness import wait_until
from support.serverless import command
from support.stages import ANY, REST, document, serve, to
from support.upstream import Upstream
from support.wire import chunk, head
from test_stages import StageTestCase

HTTP = {"protocol": "http", "stages": {"dev": {}}}
CORS = {"allowOrigins": ["https://shop.test"], "allowCredentials": True, "exposeHeaders": ["X-A"]}


def rest(port, mappings=None, timeout=29000, **extensions):
    fixed = {"integration.request.header.X-Fixed": "'yes'", **(mappings or {})}
    return document({"/{proxy+}": {ANY: to(port, "/base/{proxy}", requestParameters=fixed, timeoutInMillis=timeout)}}, **extensions)


def http(port, mappings=None, responses=None):
    fixed = {"overwrite:header.X-Fixed": "yes", "remove:header.X-Secret": "''", **(mappings or {})}
    changes = {"404": {"append:header.X-Was": "404", "remove:header.Server": "''"}, **(responses or {})}
    integration = to(port, "/base/{proxy}?k=v", payloadFormatVersion="1.0", requestParameters=fixed, responseParameters=changes)
    return document({"/{proxy+}": {ANY: integration}}, cors=CORS)


class Proxies(StageTestCase):
    """Each kind of API three times with the same behaviour: mapped directly, mapped through the request's context, and buffered."""

    @classmethod
    def apis(cls, port):
        validated = {"request_validators": {"all": {"validateRequestParameters": True}}, "request_validator": "all"}
        documents = {
            "restdirect": rest(port), "restbuffer": rest(port, **validated), "restshort": rest(port, timeout=2000),
            "restmapped": rest(port, {"integration.request.header.X-Other": "context.authorizer.nothing"}),
            "httpdirect": http(port), "httpbuffer": http(port, responses={"418": {"overwrite:statuscode": "200"}}),
            "httpmapped": http(port, {"append:header.X-Other": "$request.header.x-never-sent"})}
        return {name: (text, {**(REST if name.startswith("rest") else HTTP), "hosts": [f"{name}.test"]})
                for name, text in documents.items()}

    STREAMING = ("restdirect", "restmapped", "httpdirect", "httpmapped")

    def test_the_backend_gets_the_body_while_the_client_still_sends(self):
        for api in self.STREAMING:
            begun = threading.Event()

            def echo(exchange, begun=begun):
                for _ in exchange.body_parts():
                    begun.set()
                exchange.respond(body=exchange.request.body)
            self.upstream.on(None, echo)
            with self.subTest(api), self.gateway.wire() as wire:
                wire.send(head("POST", "/dev/up", [("Content-Length", "10"), ("Expect", "100-continue")], host=f"{api}.test"))
                self.assertEqual(wire.read_head().status, 100)
                wire.send(b"first")
                self.assertTrue(begun.wait(20), "the backend has the first half")
                wire.send(b"later")
                self.assertEqual(wire.read().body, b"firstlater")
                self.assertEqual(self.upstream.last().all("content-length"), ["10"])

    def test_an_http2_client_streams_too(self):
        begun = threading.Event()
        self.upstream.on(None, lambda x: ([begun.set() for _ in x.body_parts()], x.respond(body=x.request.body)))
        with http2.Client(self.gateway.port()) as client:
            stream = client.start("PUT", "/dev/up", [("content-length", "10")], end=False, authority="restdirect.test")
            client.send(stream, b"first")
            self.assertTrue(begun.wait(20), "the backend has the first half")
            client.send(stream, b"later", end=True)
            self.assertEqual(client.finish(stream).body, b"firstlater")
            self.assertEqual(client.request("POST", "/dev/empty", authority="restdirect.test").status, 200)
        self.assertEqual(self.upstream.last().all("content-length"), ["0"])

    def test_a_body_of_unknown_length_reaches_the_backend_with_one(self):
        with self.gateway.wire() as wire:
            wire.send(head("POST", "/dev/up", [("Transfer-Encoding", "chunked")], host="restdirect.test") + chunk(b"abc") + chunk(b""))
            self.assertEqual(wire.read().status, 200)
        self.assertEqual((self.upstream.last().framing, self.upstream.last().body), ("length", b"abc"))

    def test_a_body_over_the_limit_is_refused_before_the_backend_hears_of_it(self):
        for api in self.STREAMING:
            with self.subTest(api), self.gateway.wire() as wire:
                wire.send(head("POST", "/dev/up", [("Content-Length", str((10 << 20) + 1))], host=f"{api}.test"))
                self.assertEqual(wire.read().status, 413)
        self.assertEqual(self.upstream.seen, [])

    def test_the_timeout_covers_neither_a_slow_upload_nor_a_slow_download(self):
        released = threading.Event()
        half = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\na"
        self.upstream.on("/base/down", lambda x: (x.send(half), released.wait(30), x.send(b"b")))
        self.upstream.on("/base/silent", lambda x: released.wait(30))
        with self.gateway.wire() as up, self.gateway.wire() as down:
            up.send(head("POST", "/dev/up", [("Content-Length", "2")], host="restshort.test") + b"a")
            down.send(head("GET", "/dev/down", host="restshort.test"))
            begun = down.read_head()
            # A later request that has timed out shows that the timeout has passed for both.
            late = self.ask("GET", "/dev/silent", host="restshort.test")
            self.assertEqual((late.status, json.loads(late.body)), (504, {"message": "Endpoint request timed out"}))
            released.set()
            up.send(b"b")
            down.read_body(begun)
            self.assertEqual((up.read().status, begun.body), (200, b"ab"))

    def test_backend_and_client_cannot_tell_the_three_apart(self):
        chance = random.Random(38)
        for _ in range(120):
            request, response = random_request(chance), random_response(chance)
            self.upstream.on(None, lambda x, response=response: (x.read(), x.respond(*response)))
            for kind in ("rest", "http"):
                direct, mapped, buffered = (self.observe(f"{kind}{form}", *request) for form in ("direct", "mapped", "buffer"))
                self.assertEqual(direct, buffered, (kind, request, response))
                self.assertEqual(mapped, buffered, (kind, request, response))

    def observe(self, api, method, target, fields, body):
        """What the backend and the client get, without the values that differ between any two requests."""
        def comparable(message):
            lines = (f"{name}: {value}".replace(api, "API") for name, value in message.fields)
            return sorted(re.sub(r"^(date|x-amzn-requestid|x-amz-apigw-id|apigw-requestid): .+|Root=1-(?!0{8})[0-9a-f-]{33}", r"\1", line)
                          for line in lines)
        answer = self.ask(method, target, fields, body, host=f"{api}.test")
        sent = self.upstream.last()
        return sent.method, sent.target, comparable(sent), sent.body, answer.status, comparable(answer), answer.body


def random_request(chance):
    method = chance.choice(["GET", "GET", "HEAD", "POST", "PUT", "DELETE", "OPTIONS"])
    path = "/".join(chance.choices(["a", "b%2Fc", "%7e", "x+y", "%C3%A9", "a;b", "100%25", "a.b", "@:"], k=chance.randint(1, 3)))
    parameters = ["a=1", "a", "b=x+y", "c=%2f%41", "", "d=1;e=2", "f==", "g=%zz", "=h", "i=/?:"]
    query = "&".join(chance.choices(parameters, k=chance.randint(0, 4)))
    fields = chance.sample([
        ("Accept", "text/html"), ("User-Agent", "test"), ("X-Forwarded-For", "192.0.2.1, 2001:db8::1,,nobody"),
        ("X-Forwarded-For", "192.0.2.9"),
        ("X-Forwarded-Proto", "ftp"), ("X-Fixed", "no"), ("x-secret", "1"), ("Via", "1.1 a"), ("Content-MD5", "x"), ("TE", "trailers"),
        ("X-Amzn-Trace-Id", "Self=1;Root=1-00000000-000000000000000000000001"), ("X-Amzn-Trace-Id", "nothing"), ("Keep-Alive", "5"),
        ("X-Amzn-Apigateway-Api-Id", "forged"), ("Origin", "https://shop.test"), ("Origin", "https://other.test"), ("Cookie", "a=1"),
        ("Authorization", "Basic eA=="), ("Content-Type", "text/plain"), ("Connection", "X-Hop"), ("X-Hop", "1"), ("X-Empty", ""),
        ("X-Amzn-RequestId", "00000000-0000-4000-8000-000000000000"), ("Forwarded", "for=a")], chance.randint(0, 6))
    body = chance.choice([None, b"", b"body"]) if method in ("POST", "PUT", "DELETE") else None
    return method, f"/dev/{path}" + (f"?{query}" if query else ""), fields, body


def random_response(chance):
    fields = chance.sample([
        ("Content-Type", "text/plain"), ("Server", "backend"), ("Date", "Sun, 06 Nov 1994 08:49:37 GMT"), ("Connection", "keep-alive"),
        ("Keep-Alive", "timeout=5"), ("WWW-Authenticate", "Basic"), ("X-Amzn-RequestId", "theirs"), ("X-Request-Id", "theirs"),
        ("Access-Control-Allow-Origin", "*"), ("Vary", "Accept"), ("Set-Cookie", "a=1"), ("Set-Cookie", "b=2"), ("Trailer", "X-Sum")],
        chance.randint(0, 6))
    return chance.choice([200, 200, 204, 304, 404, 500]), fields, b"response"


class Misses(unittest.TestCase):
    CLIENTS = 8

    def setUp(self):
        self.upstream, self.released = self.enterContext(Upstream()), threading.Event()
        self.addCleanup(self.released.set)
        text = document({"/a": {"get": to(self.upstream.port, "/a")}})
        settings = {"protocol": "rest", "stages": {"dev": {"cache": {}}}}
        self.gateway = self.enterContext(serve({"pets": (text, settings)}, node={"workers": 2}))

    def crowd(self, status):
        """Clients that have all asked while the first one's request is still at the backend."""
        self.upstream.on(None, lambda x: (self.released.wait(30), x.respond(status, [], b"once")))
        wires = [self.enterContext(self.gateway.wire()) for _ in range(self.CLIENTS)]
        before = self.requests()
        for wire in wires:
            wire.send(head("GET", "/dev/a"))
            self.upstream.wait_for(lambda upstream: upstream.seen, "the first request is at the backend")
        wait_until(lambda: self.requests() - before >= self.CLIENTS, "the gateway has all requests")
        return wires

    def requests(self):
        return self.gateway.metrics()["tidegate_requests_total", ()]

    def test_concurrent_misses_make_one_call_and_each_gets_its_own_request_id(self):
        wires = self.crowd(200)
        self.released.set()
        answers = all_of([wire.read for wire in wires])
        self.assertEqual({answer.body for answer in answers}, {b"once"})
        self.assertEqual((len(self.upstream.seen), len({answer.get("x-amzn-requestid") for answer in answers})), (1, self.CLIENTS))

    def test_a_response_that_is_not_stored_is_not_shared(self):
        wires = self.crowd(404)
        self.released.set()
        self.assertEqual([wire.read().status for wire in wires], [404] * self.CLIENTS)
        self.assertEqual(len(self.upstream.seen), self.CLIENTS)

    def test_the_others_go_on_when_the_first_client_leaves(self):
        first, *others = self.crowd(200)
        first.reset()
        self.upstream.wait_for(lambda upstream: len(upstream.seen) == 2, "another request leads")
        self.released.set()
        self.assertEqual(({wire.read().body for wire in others}, len(self.upstream.seen)), ({b"once"}, 2))


class Explain(unittest.TestCase):
    def test_the_plan_lists_only_the_steps_of_the_route(self):
        text = document({"/proxy": {"get": to(1, "/a")}, "/mapped": {"get": to(1, "/a", type="http")}})
        stage = {"methods": {"GET /mapped": {"api_key_required": True, "cache": {}}}}
        with serve({"pets": (text, {"protocol": "rest", "stages": {"dev": stage}})}) as gateway:
            def plan(path):
                result = command("explain", "GET", path, "--json", "--config", str(gateway.path), folder=gateway.folder)
                return json.loads(result.stdout)["plan"]
            self.assertEqual(plan("/dev/proxy"), ["map request", "integrate", "map response", "account"])
            self.assertEqual(plan("/dev/mapped"),
                             ["api key", "throttle", "read body", "cache", "map request", "integrate", "map response", "account"])


if __name__ == "__main__":
    unittest.main()
