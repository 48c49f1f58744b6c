"""What a stage does with messages at the edges of what HTTP allows: without a body, coded, slow, asked for by another method."""
import gzip
import json
import threading
import unittest

from support.stages import ANY, REST, document, serve, to
from support.upstream import Upstream
from support.wire import head
from test_stages import StageTestCase

CHUNKED = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n"


class Messages(StageTestCase):
    @classmethod
    def apis(cls, port):
        respond = {"default": {"statusCode": "200", "responseTemplates": {"application/json": "{\"was\":$input.json('$.n')}"}}}
        mapped = to(port, "/mapped", "http", requestTemplates={"application/json": "{\"n\":$input.json('$.n')}"}, responses=respond)
        paths = {
            "/any/{proxy+}": {ANY: to(port, "/{proxy}")},
            "/posted": {ANY: {**to(port, "/posted"), "httpMethod": "POST"}},
            "/mapped": {"post": mapped},
            "/stream": {"get": to(port, "/events", responseTransferMode="STREAM")},
            "/short": {"get": to(port, "/long", timeoutInMillis=300)},
            "/override": {"post": to(port, "/post"), "put": to(port, "/put")},
        }
        status = to(port, "/status", payloadFormatVersion="1.0", responseParameters={"204": {"overwrite:statuscode": "200"}})
        plain = to(port, "/plain", payloadFormatVersion="1.0")
        item = to(port, "/items/{id}", "http", responses={"default": {"statusCode": "200"}})
        routes = {"/status": {"get": status}, "/mapped": {"post": mapped}, "/plain": {"get": plain}, "/items/{id}": {"get": item}}
        answers = {"DEFAULT_4XX": {"statusCode": 499, "responseTemplates": {"application/json": "{\"own\":$context.error.messageString}"}}}
        return {
            "rest": (document(paths, minimum_compression_size=10), REST), "plain": (document(paths), REST),
            "http": (document(routes, gateway_responses=answers), {"protocol": "http"})}

    def to(self, api, method, target, *fields, body=None):
        return self.ask(method, target, fields, body, host=f"{api}.execute-api.localhost")

    def test_a_response_without_a_body_ends(self):
        for status in (200, 201, 302, 404):
            with self.subTest(status):
                self.upstream.on("/empty", lambda x, status=status: x.respond(status, [], b""))
                answer = self.to("rest", "GET", "/dev/any/empty")
                self.assertEqual((answer.status, answer.get("content-length")), (status, "0"))
        self.upstream.on("/status", lambda x: x.respond(204))
        self.assertEqual(self.to("http", "GET", "/status").get("content-length"), "0")

    def test_a_head_is_told_what_a_get_would_be(self):
        self.upstream.on("/posted", lambda x: x.respond(404, [("X-Own", "1"), ("Content-Type", "text/plain")], b"a long text, not found"))
        for api in ("rest", "plain"):
            answer = self.to(api, "HEAD", "/dev/posted", ("Accept-Encoding", "gzip"))
            self.assertEqual((answer.status, answer.get("x-own"), answer.get("content-type")), (404, "1", "text/plain"))
        self.upstream.on("/long", lambda x: x.respond(200, [], b"" if x.request.method == "HEAD" else b"x" * 100))
        self.assertEqual(self.to("rest", "HEAD", "/dev/any/long", ("Accept-Encoding", "gzip")).status, 200)

    def test_a_body_of_unknown_length_is_compressed_from_the_minimum_size_on(self):
        for size in (0, 9, 10, 5000):
            with self.subTest(size):
                chunks = b"1\r\nx\r\n" * size + b"0\r\n\r\n"
                self.upstream.on("/chunks", lambda x, chunks=chunks: x.send(CHUNKED + b"\r\n" + chunks))
                answer = self.to("rest", "GET", "/dev/any/chunks", ("Accept-Encoding", "gzip"))
                self.assertEqual(answer.get("content-encoding"), "gzip" if size >= 10 else None)
                self.assertEqual(gzip.decompress(answer.body) if size >= 10 else answer.body, b"x" * size)

    def test_a_stream_does_not_wait_for_the_minimum_size(self):
        for target, kind in (("/dev/stream", b"text/plain"), ("/dev/any/events", b"text/event-stream")):
            with self.subTest(target), self.gateway.wire() as wire:
                self.upstream.on("/events", lambda x, kind=kind: x.send(CHUNKED + b"Content-Type: %s\r\n\r\n1\r\nx\r\n" % kind))
                wire.send(head("GET", target, [("Accept-Encoding", "gzip")], host="rest.execute-api.localhost"))
                self.assertEqual(wire.read_head().status, 200)

    def test_a_gzip_body_may_have_several_members(self):
        self.upstream.on("/mapped", lambda x: x.respond(200, [], x.read()))
        answer = self.to("plain", "POST", "/dev/mapped", ("Content-Encoding", "gzip"), body=gzip.compress(b'{"n"') + gzip.compress(b":7}"))
        self.assertEqual(answer.body, b'{"was":7}')

    def test_a_body_that_is_mapped_is_read_in_its_coding(self):
        self.upstream.on("/mapped", lambda x: x.respond(200, [], x.read()))
        coded = gzip.compress(b'{"n":7}')
        for api, target in (("rest", "/dev/mapped"), ("plain", "/dev/mapped")):
            answer = self.to(api, "POST", target, ("Content-Encoding", "gzip"), ("Content-Type", "application/json"), body=coded)
            self.assertEqual(json.loads(answer.body), {"was": 7})
        self.assertEqual(self.to("plain", "POST", "/dev/mapped", ("Content-Encoding", "gzip"), body=b"none").status, 415)

    def test_an_http_api_maps_bodies_and_errors_where_it_says_so(self):
        self.upstream.on("/mapped", lambda x: x.respond(200, [], x.read()))
        answer = self.to("http", "POST", "/mapped", ("Content-Type", "application/json"), body=b'{"n":7,"m":8}')
        self.assertEqual((answer.status, json.loads(answer.body)), (200, {"was": 7}))
        self.assertEqual(self.to("http", "GET", "/items/7%2Fadmin").status, 200)
        self.assertEqual(self.upstream.last().target, "/items/7%2Fadmin")
        lost = self.to("http", "GET", "/nowhere")
        self.assertEqual((lost.status, lost.body), (499, b'{"own":"Not Found"}'))

    def test_a_slow_client_has_all_the_time_it_takes(self):
        body, blocked = memoryview(bytes(16 << 20)), threading.Event()

        def pour(x):
            x.send(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % len(body))
            # Longer than the backend may take for its answer.
            x.socket.settimeout(0.5)
            sent = 0
            while sent < len(body):
                try:
                    sent += x.socket.send(body[sent:])
                except TimeoutError:
                    blocked.set()
        self.upstream.on("/long", pour)
        with self.gateway.wire(timeout=30, receive_buffer=4096) as wire:
            wire.send(head("GET", "/dev/short", host="rest.execute-api.localhost"))
            answer = wire.read_head()
            self.assertTrue(blocked.wait(30), "the backend was never held back")
            wire.read_body(answer)
            self.assertEqual(len(answer.body), len(body))

    def test_a_header_chooses_the_method_of_a_rest_api(self):
        self.assertEqual(self.to("rest", "POST", "/dev/override", ("X-HTTP-Method-Override", "PUT")).status, 200)
        seen = self.upstream.last()
        self.assertEqual((seen.target, seen.get("x-http-method-override")), ("/put", None))

    def test_backends_of_both_kinds_hear_of_the_trace(self):
        for api, target in (("rest", "/dev/any/a"), ("http", "/plain")):
            self.to(api, "GET", target)
            self.assertRegex(self.upstream.last().get("x-amzn-trace-id"), "^Root=1-")


class Settings(unittest.TestCase):
    def setUp(self):
        self.upstream = self.enterContext(Upstream())

    def test_a_stream_goes_past_the_stages_cache(self):
        paths = {"/events": {"get": to(self.upstream.port, "/", responseTransferMode="STREAM")}}
        with serve({"pets": (document(paths), {"stages": {"dev": {"cache": {}}}})}) as gateway:
            self.assertEqual([gateway.get("/dev/events").status for _ in range(2)], [200, 200])
        self.assertEqual(len(self.upstream.seen), 2)

    def test_a_long_timeout_outlasts_what_the_upstream_allows_for_a_first_byte(self):
        late = threading.Event()
        self.upstream.on("/", lambda x: (late.wait(30), x.respond()))
        private = to(self.upstream.port, "/", connectionType="VPC_LINK", connectionId="stock")
        paths = {"/long": {"get": {**private, "timeoutInMillis": 120000}}, "/usual": {"get": private}}
        stock = {"endpoints": [f"127.0.0.1:{self.upstream.port}"], "timeouts": {"first_byte": "100ms"}}
        with serve({"pets": (document(paths), REST)}, upstreams={"stock": stock}) as gateway, gateway.wire() as wire:
            wire.send(head("GET", "/dev/long"))
            self.assertEqual([gateway.get("/dev/usual").status for _ in range(2)], [504, 504])
            late.set()
            self.assertEqual(wire.read().status, 200)

    def test_a_name_is_not_verified_by_an_upstream_that_verifies_nothing(self):
        private = to(1, "/", connectionType="VPC_LINK", connectionId="stock", tlsConfig={"serverNameToVerify": "stock.test"})
        stock = {"endpoints": ["127.0.0.1:1"], "tls": {"server_name": "stock.test", "verify": False}}
        with self.assertRaisesRegex(Exception, "does not verify this name"):
            self.enterContext(serve({"pets": (document({"/a": {"get": private}}), REST)}, upstreams={"stock": stock}))

    def test_a_model_refers_to_a_part_of_another(self):
        text = document({"/a": {"post": to(self.upstream.port, "/")}}, request_validator="body",
                        request_validators={"body": {"validateRequestBody": True}})
        text["paths"]["/a"]["post"]["requestBody"] = {"content": {"application/json": {"schema": {"$ref": "#/components/schemas/A"}}}}
        text["components"] = {"schemas": {"A": {"items": {"$ref": "#/components/schemas/B/properties/n"}},
                                          "B": {"properties": {"n": {"type": "integer"}}}}}
        with serve({"pets": (text, REST)}) as gateway:
            answers = [gateway.get("/dev/a", [("Content-Type", "application/json")], "POST", body) for body in (b"[1]", b'["1"]')]
        self.assertEqual([answer.status for answer in answers], [200, 400])

    def test_a_path_without_a_mapping_is_forbidden_unless_there_is_one_for_all(self):
        domains = [{"name": "some.test", "mappings": {"v1": "pets/dev"}}, {"name": "all.test", "mappings": {"(none)": "pets/dev"}}]
        apis = {"pets": (document({"/a": {"get": to(self.upstream.port, "/")}}), REST)}
        with serve(apis, domains=domains) as gateway, gateway.wire() as wire:
            wire.send(head("GET", "/a", host="some.test") + head("GET", "/a", host="all.test"))
            self.assertEqual([wire.read().body for _ in range(2)], [b'{"message":"Forbidden"}', b"ok"])


if __name__ == "__main__":
    unittest.main()
