"""APIs out of OpenAPI documents over real sockets: what travels between client, gateway and backend. The rules of mappings and templates
have tables of their own (Tests/Unit/GatewayTests/Stage)."""
import json
import math
import ssl
import threading
import unittest

from support import http2
from support.certificates import Authority
from support.harness import Gateway, configuration, free_port, loopback, wait_until
from support.stages import ANY, REST, document, serve, to
from support.tls_listeners import secure, trust
from support.upstream import Upstream
from support.wire import chunk, head

MEGABYTE = bytes(range(256)) * 4096


class StageTestCase(unittest.TestCase):
    """One upstream behind the APIs that `apis(port)` gives."""

    @classmethod
    def setUpClass(cls):
        cls.upstream = cls.enterClassContext(Upstream())
        cls.gateway = cls.enterClassContext(serve(cls.apis(cls.upstream.port), **cls.sections()))

    @classmethod
    def sections(cls):
        return {}

    def setUp(self):
        self.upstream.clear()

    def ask(self, method, target, fields=(), body=None, host="a.test"):
        with self.gateway.wire() as wire:
            return wire.request(method, target, fields, body, host=host)


class HTTPAPIs(StageTestCase):
    @classmethod
    def apis(cls, port):
        mapped = to(
            port, "/pets/{id}", payloadFormatVersion="1.0",
            requestParameters={
                "append:header.X-Kind": "$request.querystring.kind", "overwrite:querystring.kind": "any", "remove:header.X-Secret": "''",
                "overwrite:path": "/mapped/$request.path.id"},
            responseParameters={"404": {"overwrite:statuscode": "200", "append:header.X-Was": "404", "remove:header.Server": "''"}})
        cors = {"allowOrigins": ["https://shop.test"], "allowMethods": ["GET"], "allowHeaders": ["X-A"], "maxAge": 600}
        pets = document(
            {"/pets/{id}": {"get": mapped}, "/$default": {ANY: to(port, "/rest", payloadFormatVersion="1.0")}}, cors=cors)
        plain = document({"/pets": {"get": to(port, "/plain", payloadFormatVersion="1.0")}})
        whole = document({"/$default": {ANY: to(port, "", payloadFormatVersion="1.0")}})
        asked = document({"/pets": {"options": to(port, "/asked")}}, cors=cors)
        return {
            "pets": (pets, {"protocol": "http", "stages": {"$default": {}, "v2": {}}}),
            "whole": (whole, {"protocol": "http", "hosts": ["whole.test"]}), "asked": (asked, {**REST, "hosts": ["asked.test"]}),
            "plain": (plain, {"protocol": "http"}), "old": (document({"/pets": {"get": to(port, "/old")}}), REST)}

    @classmethod
    def sections(cls):
        mappings = {"": "pets/$default", "v1": "old/dev", "v1/new": "plain/$default", "all": "old"}
        return {"domains": [{"name": "shop.test", "mappings": mappings}],
                "listeners": [{"address": loopback(free_port())}, {"address": loopback(free_port()), "api": "old"}]}

    def test_a_listener_that_is_bound_to_an_api_serves_it_whatever_the_host(self):
        with self.gateway.wire(1) as wire:
            for host in ("a.test", "shop.test", "plain.execute-api.localhost"):
                self.assertEqual(wire.request("GET", "/dev/pets", host=host).status, 200)
                self.assertEqual(self.upstream.last().target, "/old")
                self.assertEqual(wire.request("GET", "/pets", host=host).status, 403)

    def test_the_default_route_hands_its_path_to_a_backend_that_has_none(self):
        self.ask("GET", "/store/checkout?id=4", host="whole.test")
        self.assertEqual(self.upstream.last().target, "/store/checkout?id=4")

    def test_x_forwarded_fields_become_forwarded(self):
        self.ask("GET", "/", [("X-Forwarded-For", '192.0.2.1, 2001:db8::1, x";proto=ftp'), ("X-Forwarded-Proto", "https")])
        sent = self.upstream.last()
        self.assertEqual(sent.all("forwarded"), ['for=192.0.2.1, for="[2001:db8::1]", for=unknown, for=127.0.0.1;host="a.test";proto=http'])
        self.assertEqual([sent.get("x-forwarded-for"), sent.get("x-forwarded-proto")], [None, None])

    def test_a_rest_api_answers_preflights_as_it_defines(self):
        self.ask("OPTIONS", "/dev/pets", [("Origin", "https://shop.test"), ("Access-Control-Request-Method", "GET")], host="asked.test")
        self.assertEqual([request.target for request in self.upstream.seen], ["/asked"])

    def test_mappings_change_request_and_response(self):
        self.upstream.on("/mapped/7", lambda x: x.respond(404, [("Server", "s"), ("X-Own", "1")], b"no such pet"))
        response = self.ask("GET", "/pets/7?kind=dog&page=2", [("X-Secret", "s"), ("X-A", "1")])
        self.assertEqual((response.status, response.body), (200, b"no such pet"))
        self.assertEqual([response.get(n) for n in ("x-was", "x-own", "server")], ["404", "1", None])
        self.assertRegex(response.get("apigw-requestid"), r"^[\w+/]{15}=$")
        sent = self.upstream.last()
        self.assertEqual(sent.target.split("?")[0], "/mapped/7")
        self.assertEqual(set(sent.target.split("?")[1].split("&")), {"kind=any", "page=2"})
        self.assertEqual([sent.get(n) for n in ("x-kind", "x-secret", "x-a")], ["dog", None, "1"])
        self.assertIn('host="a.test";proto=http', sent.get("forwarded"))

    def test_stages_and_the_default_route(self):
        for target, stage_path in {"/nowhere/at/all": "/rest", "/v2/pets/7": "/mapped/7", "/v2": "/rest", "/": "/rest"}.items():
            with self.subTest(target):
                self.assertEqual(self.ask("GET", target).status, 200)
                self.assertEqual(self.upstream.last().target.split("?")[0], stage_path)

    def test_preflights_are_answered_here(self):
        ask = [("Origin", "https://shop.test"), ("Access-Control-Request-Method", "GET")]
        response = self.ask("OPTIONS", "/pets/7", ask)
        self.assertEqual((response.status, response.body), (204, b""))
        allowed = {n: response.get(f"access-control-{n}") for n in ("allow-origin", "allow-methods", "allow-headers", "max-age")}
        self.assertEqual(
            allowed, {"allow-origin": "https://shop.test", "allow-methods": "GET", "allow-headers": "X-A", "max-age": "600"})
        self.assertEqual(self.upstream.seen, [])
        self.assertIsNone(self.ask("OPTIONS", "/pets/7", [("Origin", "https://evil.test"), ask[1]]).get("access-control-allow-origin"))

    def test_a_backends_cors_gives_way(self):
        self.upstream.on("/rest", lambda x: x.respond(200, [("Access-Control-Allow-Origin", "*")]))
        self.assertEqual(self.ask("GET", "/x", [("Origin", "https://shop.test")]).all("access-control-allow-origin"), ["https://shop.test"])
        self.assertEqual(self.ask("GET", "/x", [("Origin", "https://evil.test")]).all("access-control-allow-origin"), [])

    def test_a_domain_leads_by_its_longest_base_path(self):
        for target, seen in {"/pets/7": "/mapped/7", "/v1/pets": "/old", "/v1/new/pets": "/plain", "/all/dev/pets": "/old"}.items():
            with self.subTest(target):
                self.assertEqual(self.ask("GET", target, host="shop.test").status, 200)
                self.assertEqual(self.upstream.last().target.split("?")[0], seen)
        self.assertEqual(self.ask("GET", "/v1/none", host="shop.test").body, b'{"message":"Missing Authentication Token"}')

    def test_every_api_has_a_host_of_its_own(self):
        self.assertEqual(self.ask("GET", "/pets", host="plain.execute-api.localhost").status, 200)
        self.assertEqual(self.upstream.last().target, "/plain")
        missing = self.ask("GET", "/cats", host="plain.execute-api.localhost")
        self.assertEqual((missing.status, missing.body), (404, b'{"message":"Not Found"}'))


class ClosedHosts(unittest.TestCase):
    def test_an_api_may_close_the_host_that_is_its_own(self):
        upstream = self.enterContext(Upstream())

        def text(**more):
            return document({"/pets": {"get": to(upstream.port, "/")}}, **more)
        closed = text(endpoint_configuration={"disableExecuteApiEndpoint": True})

        def statuses(apis, *hosts, **sections):
            found = []
            with serve(apis, **sections) as gateway:
                for host in hosts:
                    with gateway.wire() as wire:
                        found.append(wire.request("GET", "/pets", host=host).status)
            return found
        own, domain = "closed.execute-api.localhost", {"domains": [{"name": "shop.test", "mappings": {"": "closed"}}]}
        alone = {"closed": (closed, {"protocol": "http"})}
        self.assertEqual(statuses(alone, "any.test", own, "shop.test", **domain), [200, 404, 200], "also where it has every other host")
        # Without a host of its own it is reached by its domain.
        beside = {"open": (text(), {"protocol": "http", "hosts": ["open.test"]}), "closed": (closed, {"protocol": "http"})}
        self.assertEqual(statuses(beside, "open.execute-api.localhost", own, "shop.test", **domain), [200, 404, 200])


class RESTAPIs(StageTestCase):
    @classmethod
    def apis(cls, port):
        mapped = to(port, "/mapped", "http", responses={"default": {"statusCode": "200"}})
        return {"pets": (document(
            {"/proxy/{proxy+}": {ANY: to(port)}, "/mapped": {ANY: mapped}}, binary_media_types=["application/octet-stream"]), REST)}

    @classmethod
    def sections(cls):
        return {"execute_api": {"payload": "2MiB"}}

    def echo(self, path):
        self.upstream.on(path, lambda x: x.respond(200, [("Content-Type", "application/octet-stream")], x.read()))

    def test_a_megabyte_each_way(self):
        fields = [("Content-Type", "application/octet-stream"), ("Accept", "application/octet-stream")]
        for target, path in {"/dev/proxy/echo": "/echo", "/dev/mapped": "/mapped"}.items():
            with self.subTest(target):
                self.echo(path)
                response = self.ask("POST", target, fields, MEGABYTE)
                self.assertEqual((response.status, len(response.body)), (200, len(MEGABYTE)))
                self.assertEqual(response.body, MEGABYTE)

    def test_a_megabyte_each_way_over_http2(self):
        self.echo("/echo")
        with http2.Client(self.gateway.port()) as client:
            for _ in range(3):
                stream = client.request("POST", "/dev/proxy/echo", [("content-type", "application/octet-stream")], MEGABYTE)
                self.assertEqual((stream.status, stream.body == MEGABYTE), (200, True))

    def test_chunks_become_a_length(self):
        self.echo("/echo")
        with self.gateway.wire() as wire:
            wire.send(head("POST", "/dev/proxy/echo", [("Transfer-Encoding", "chunked")]) + chunk(b"one") + chunk(b"two"))
            wire.send(b"0\r\nX-Trailer: 1\r\n\r\n")
            self.assertEqual(wire.read().body, b"onetwo")
        self.assertEqual((self.upstream.last().framing, self.upstream.last().get("content-length")), ("length", "6"))

    def test_a_client_that_waits_for_continue_gets_it(self):
        self.echo("/echo")
        with self.gateway.wire() as wire:
            wire.send(head("POST", "/dev/proxy/echo", [("Expect", "100-continue"), ("Content-Length", 3)]))
            self.assertEqual(wire.read_head().status, 100)
            wire.send(b"one")
            self.assertEqual(wire.read().body, b"one")

    def test_what_is_too_large_is_413(self):
        big = 3 << 20
        with self.gateway.wire() as wire:
            wire.send(head("POST", "/dev/proxy/echo", [("Content-Length", big)]))
            self.assertEqual(wire.read().status, 413)
        with self.gateway.wire() as wire:
            wire.send(head("POST", "/dev/proxy/echo", [("Transfer-Encoding", "chunked")]))
            try:
                for _ in range(3):
                    wire.send(chunk(MEGABYTE))
            except ConnectionError:
                pass
            response = wire.read()
            self.assertEqual((response.status, response.body), (413, b'{"message":"Request Too Large"}'))
            self.assertEqual(response.get("x-amzn-errortype"), "RequestTooLargeException")
        self.assertEqual(self.upstream.seen, [])

    def test_head_has_a_head_alone(self):
        for target, path in {"/dev/proxy/page": "/page", "/dev/mapped": "/mapped"}.items():
            with self.subTest(target):
                self.upstream.on(path, lambda x: x.respond(200, [("Content-Length", 5), ("Content-Type", "text/plain")], b"12345"))
                with self.gateway.wire() as wire:
                    response = wire.request("HEAD", target)
                    self.assertEqual((response.status, response.body), (200, b""))
                    # Nothing is left on the connection: the next response is read from its first byte.
                    self.assertEqual(wire.request("GET", target).body, b"12345")
                self.assertEqual([request.method for request in self.upstream.seen[-2:]], ["HEAD", "GET"])

    def test_responses_without_a_body(self):
        for status in (204, 304):
            with self.subTest(status):
                self.upstream.on("/none", lambda x: x.respond(status, [("X-A", "1")]))
                with self.gateway.wire() as wire:
                    response = wire.request("GET", "/dev/proxy/none")
                    self.assertEqual((response.status, response.get("x-a")), (status, "1"))
                    self.assertEqual(wire.request("GET", "/dev/proxy/other").body, b"ok")

    def test_a_client_that_leaves_ends_the_request_to_the_backend(self):
        left = threading.Event()

        def wait(x):
            try:
                if not x.take():
                    left.set()
            except ConnectionError:
                left.set()
            x.close()
        self.upstream.on("/slow", wait)
        with self.gateway.wire() as wire:
            wire.send(head("GET", "/dev/proxy/slow"))
            self.upstream.wait_for(lambda u: u.seen, "the request is there")
            wire.reset()
        self.assertTrue(left.wait(10), "the backend's connection stays open")
        self.assertEqual(self.ask("GET", "/dev/proxy/after").status, 200)


class AccessLogs(unittest.TestCase):
    def test_a_stage_has_lines_of_its_own_in_the_log_of_all(self):
        upstream = self.enterContext(Upstream())
        form = '{"id":"$context.requestId","path":"$context.resourcePath","status":$context.status,"bytes":$context.responseLength,' \
            '"backend":"$context.integrationStatus","error":"$context.error.responseType","agent":"$context.identity.userAgent"}'
        text = document({"/pets/{id}": {"get": to(upstream.port, "/pets/{id}")}})
        upstream.on("/pets/2", lambda x: x.respond(404, body=b"none"))
        stages = {"dev": {"access_log": form}, "test": {"access_log": "clf"}, "old": {}, "quiet": {"access_log": "off"}}
        with serve(
            {"pets": (text, {"protocol": "rest", "stages": stages})},
            log={"access": "access.log"}, node={"workers": 1},
        ) as gateway:
            for target in ("/quiet/pets/1", "/dev/pets/1", "/dev/pets/2", "/dev/nowhere", "/test/pets/1", "/old/pets/1"):
                gateway.get(target, [("User-Agent", 'a "b"')])
            log = gateway.folder / "access.log"
            lines = wait_until(lambda: len(log.read_text().splitlines()) == 5 and log.read_text().splitlines(), "five lines")
        first, second, third = map(json.loads, lines[:3]) if lines[0].startswith("{") else self.fail(lines)
        self.assertEqual((first["path"], first["status"], first["backend"], first["error"]), ("/pets/{id}", 200, "200", "-"))
        self.assertEqual((second["status"], second["bytes"], second["agent"]), (404, 4, 'a "b"'))
        self.assertEqual((third["path"], third["status"], third["error"]), ("-", 403, "MISSING_AUTHENTICATION_TOKEN"))
        self.assertRegex(lines[3], r'^127\.0\.0\.1 - - \[.*\] "GET /pets/\{id\} HTTP/1\.1" 200 \d+ [0-9a-f-]{36} \S+=$')
        self.assertEqual(json.loads(lines[4])["route"], "pets/old GET /pets/{id}")

    def test_an_api_of_routes_has_lines_of_its_own_too(self):
        upstream = self.enterContext(Upstream())
        form = "$context.apiId $context.stage $context.routeKey|$context.path|$context.status $context.integrationStatus " \
            "$context.error.message|$context.identity.userAgent"
        config = configuration(
            routes={"GET /pets/{id}": {"upstream": "main"}, "GET /down": {"upstream": "gone"}, "GET /mock": {"mock": 204}},
            upstreams={"main": {"endpoints": [loopback(upstream.port)]}, "gone": {"endpoints": [loopback(free_port())]}},
            log={"access": "access.log"}, node={"workers": 1})
        config["apis"][0]["access_log"] = form
        with Gateway(config) as gateway:
            for target in ("/pets/7?q=1", "/mock", "/nowhere", "/down"):
                gateway.get(target, [("User-Agent", "a b")])
            log = gateway.folder / "access.log"
            lines = wait_until(lambda: len(log.read_text().splitlines()) == 4 and log.read_text().splitlines(), "four lines")
        self.assertEqual(lines, [
            "test $default GET /pets/{id}|/pets/7|200 200 -|a b", "test $default GET /mock|/mock|204 - -|a b",
            "test $default -|/nowhere|404 - Not Found|a b", "test $default GET /down|/down|502 - Bad Gateway|a b"])

    def test_stages_say_what_they_are_and_which_requests_are_counted_by_themselves(self):
        upstream = self.enterContext(Upstream())
        text = document({"/pets/{id}": {"get": to(upstream.port, "/pets/{id}")}, "/food": {"get": to(upstream.port, "/food")}})
        stages = {
            "dev": {"methods": {"GET /food": {"detailed_metrics": True}}, "variables": {"a": "1", "dbPassword": "hunter2"},
                    "throttle": {"rate": 100}},
            "prod": {"detailed_metrics": True, "canary": {"percent": 10}, "access_log": "json", "execution_log": "error"}}
        domains = [{"name": "pets.test", "mappings": {"v1": "pets/prod", "any": "pets"}}]
        with serve({"pets": (text, {"protocol": "rest", "stages": stages})}, domains=domains, metrics={"by_route": False},
                   log={"execution": "execution.log", "access": "access.log"}) as gateway:
            for target in ("/dev/pets/1", "/dev/food", "/prod/pets/1"):
                gateway.get(target)
            self.assertNotIn("hunter2", gateway.admin("/config").text)
            dev, prod = json.loads(gateway.admin("/stages").text)["stages"]
            counted = {(dict(labels)["stage"], dict(labels)["route"]) for name, labels in gateway.metrics()
                       if name == "tidegate_api_requests_total"}
        self.assertEqual((dev["variables"], [limit["units"] for limit in dev["limits"]], dev["operations"]),
                         ({"a": "1", "dbPassword": "***"}, [100], 2))
        self.assertEqual((prod["canary"]["percent"], prod["access_log"], prod["execution_log"]), (10, "own format", "error"))
        self.assertEqual(prod["urls"][-2:], ["pets.test/v1", "pets.test/any/prod"])
        self.assertEqual(counted, {("dev", ""), ("dev", "GET /food"), ("prod", ""), ("prod", "GET /food"), ("prod", "GET /pets/{id}")})

    def test_routes_beyond_the_limit_of_metrics_are_counted_in_their_stage_with_a_warning(self):
        routes = {f"GET /r{number}": {"mock": 200} for number in range(1_100)}
        with Gateway(configuration(upstreams={}, routes=routes)) as gateway:
            with gateway.wire() as wire:
                for number in range(1_100):
                    wire.request("GET", f"/r{number}")

            def counts():
                return {dict(labels)["route"]: value for (name, labels), value in gateway.metrics().items()
                        if name == "tidegate_api_requests_total"}
            wait_until(lambda: sum(counts().values()) == 1_100, "all requests are counted")
            self.assertGreater(counts()[""], 0)
            self.assertEqual(gateway.process.output.count("too many routes for separate metrics"), 1)

    def test_a_stage_writes_down_how_it_carries_requests_out(self):
        upstream = self.enterContext(Upstream())
        upstream.on("/pets/2", lambda x: x.respond(404, body=b"none"))
        text = document({"/pets/{id}": {"get": to(upstream.port, "/pets/{id}")}, "/down": {"get": to(free_port(), "/")}})
        stages = {"dev": {"execution_log": "info", "data_trace": True}, "test": {"execution_log": "error"}, "old": {}}
        with serve({"pets": (text, {"protocol": "rest", "stages": stages})}, log={"execution": "execution.log"}) as gateway:
            answer = gateway.get("/dev/pets/1?q=1", [("Authorization", "Bearer a-secret")])
            for target in ("/test/pets/1", "/old/pets/1", "/test/down"):
                gateway.get(target, [("Authorization", "Bearer a-secret")])
            log = gateway.folder / "execution.log"
            wait_until(lambda: log.read_text().count("Method completed with status: ") == 2, "two requests are written down")
            lines = log.read_text().splitlines()
        info = [line.partition(") ")[2] for line in lines if "/dev (" in line]
        error = [line.partition(") ")[2] for line in lines if "/test (" in line]
        self.assertEqual(len(info) + len(error), len(lines))
        self.assertIn("HTTP Method: GET, Resource Path: /pets/1", info)
        self.assertIn("Method request query string: {q=1}", info)
        self.assertIn(f"Sending request to http://127.0.0.1:{upstream.port}/pets/1", info)
        self.assertTrue(any(line.startswith("Received response. Status: 200, Integration latency: ") for line in info), info)
        for shown in ("Endpoint response body before transformations: ", "Method response body after transformations: "):
            self.assertIn(shown + answer.body.decode(), info, "a body that passes is shown as well")
        self.assertEqual(info[-2:], ["Successfully completed execution", "Method completed with status: 200"])
        self.assertNotIn("a-secret", "\n".join(lines))
        self.assertEqual(error[1:], ["Execution failed due to a network error communicating with endpoint",
                                     "Gateway response type: INTEGRATION_FAILURE with status code: 504", "Method completed with status: 504"])

    def test_operators_learn_where_a_template_has_failed_and_how_late_a_backend_was(self):
        upstream, go = self.enterContext(Upstream()), threading.Event()
        self.addCleanup(go.set)
        upstream.on(None, lambda x: go.wait(30))
        broken = {"type": "mock", "requestTemplates": {"application/json": "#set($a = 'a')\n$a.substring(5)"}}
        text = document({"/broken": {"get": broken}, "/late": {"get": to(upstream.port, "/", timeoutInMillis=50)}})
        stages = {"dev": {"execution_log": "error"}}
        with serve({"pets": (text, {"protocol": "rest", "stages": stages})}, log={"execution": "execution.log"}) as gateway:
            self.assertEqual([gateway.get(path).status for path in ("/dev/broken", "/dev/late")], [500, 504])
            log = gateway.folder / "execution.log"
            wait_until(lambda: log.exists() and "Unable to transform request: line 2, column 3" in log.read_text(), "the place is written")
            name = "tidegate_api_integration_latency_seconds_count"
            wait_until(lambda: sum(n for key, n in gateway.metrics().items() if key[0] == name) == 1, "the wait is counted")

    def test_an_encoded_slash_is_none_to_the_backend_either(self):
        upstream = self.enterContext(Upstream())
        text = document({"/pets/{id}": {"get": to(upstream.port, "/pets/{id}", payloadFormatVersion="1.0")}})
        with serve({"pets": (text, {"protocol": "http"})}) as gateway:
            for path in ("/pets/7%2Fowner", "/pets/a%20b", "/pets/%252e%252e%252fx"):
                gateway.get(path)
                self.assertEqual(upstream.last().target, path)

    def test_a_body_that_ends_behind_its_answer_goes_nowhere(self):
        upstream = self.enterContext(Upstream())
        apis = {"pets": (document({"/pets": {"post": to(upstream.port, "/pets")}}), REST)}
        window = 4  # SETTINGS_INITIAL_WINDOW_SIZE, RFC 9113 section 6.5.2
        with serve(apis, limits={"body_timeout": "200ms"}) as gateway, http2.Client(gateway.port(), settings={window: 0}) as client:
            stream = client.start("POST", "/dev/pets", end=False)
            client.until(lambda: client.streams[stream].fields, "the answer's head comes, and there is no room for its body")
            client.send(stream, b"", end=True)
            self.assertEqual(gateway.get("/dev/none").status, 403)
            client.h2.update_settings({window: 65535})
            client.flush()
            self.assertEqual(client.finish(stream).status, 408)
        self.assertEqual(upstream.seen, [])

    def test_fields_keep_their_names_where_a_stage_says_so(self):
        upstream = self.enterContext(Upstream())
        upstream.on("/pets", lambda x: x.respond(200, [("Server", "pets"), ("Keep-Alive", "timeout=5")], b"cats"))
        text = document({"/pets": {"get": to(upstream.port, "/pets")}})
        stages = {"plain": {"remap_headers": False}, "usual": {},
                  "shown": {"remap_headers": False, "execution_log": "info", "data_trace": True}}
        with serve({"pets": (text, {"protocol": "rest", "stages": stages})}, log={"execution": "execution.log"}) as gateway:
            for stage in stages:
                answer = gateway.get(f"/{stage}/pets")
                named = answer.all("x-amzn-remapped-server" if stage == "usual" else "server")
                self.assertEqual((answer.status, answer.body, answer.all("content-length"), named), (200, b"cats", ["4"], ["pets"]), stage)

    def test_operations_are_written_down_as_they_say_themselves(self):
        upstream = self.enterContext(Upstream())
        text = document({f"/{name}": {"get": to(upstream.port, "/")} for name in ("quiet", "traced", "usual")})
        methods = {"GET /quiet": {"execution_log": "off"}, "GET /traced": {"data_trace": True}}
        settings = {"protocol": "rest", "stages": {"dev": {"execution_log": "info", "methods": methods}}}
        with serve({"pets": (text, settings)}, log={"execution": "execution.log"}, node={"workers": 1}) as gateway:
            for name in ("quiet", "traced", "usual"):
                gateway.get(f"/dev/{name}?q={name}")
            log = gateway.folder / "execution.log"
            wait_until(lambda: "Resource Path: /usual" in log.read_text(), "the last request is written down")
            self.assertEqual([words in log.read_text() for words in ("/quiet", "{q=traced}", "{q=usual}")], [False, True, False])

    def test_a_client_is_known_by_its_certificate(self):
        authority, upstream = self.enterContext(Authority()), self.enterContext(Upstream())
        server, client = authority.issue("a", "DNS:a.test"), authority.issue("ada", client=True)
        listener = secure([server], client={"mode": "optional", "trust": str(authority.certificate)})
        mapped = to(upstream.port, requestParameters={"integration.request.header.X-Who": "context.identity.clientCert.subjectDN"})
        log = "$context.identity.clientCert.subjectDN"
        apis = {"pets": (document({"/pets": {"get": mapped}}), {"protocol": "rest", "stages": {"dev": {"access_log": log}}})}
        with serve(apis, listener=listener, log={"access": "access.log"}, node={"workers": 1}) as gateway:
            for certificate in (client, None):
                with gateway.wire(tls=trust(authority, certificate), server_name="a.test") as wire:
                    self.assertEqual(wire.request("GET", "/dev/pets", host="a.test").status, 200)
            log = gateway.folder / "access.log"
            wait_until(lambda: log.read_text().splitlines() == ["CN=ada", "-"], "the log names the client")
        self.assertEqual([request.get("x-who") for request in upstream.seen], ["CN=ada", None])


class Failures(StageTestCase):
    @classmethod
    def apis(cls, port):
        paths = {"/slow": {"get": to(port, "/slow", timeoutInMillis=100)}, "/down": {"get": to(free_port(), "/")},
                 "/cut": {"get": to(port, "/cut")}, "/rubbish": {"get": to(port, "/rubbish")}}
        return {"rest": (document(paths), REST), "http": (document(paths), {"protocol": "http"})}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.release = threading.Event()
        cls.addClassCleanup(cls.release.set)

    def check(self, path, message):
        """A REST API says what has happened with 504; an HTTP API says 503 and nothing else."""
        response = self.ask("GET", f"/dev{path}")
        self.assertEqual((response.status, json.loads(response.body)), (504, {"message": message}))
        response = self.ask("GET", path, host="http.execute-api.localhost")
        self.assertEqual((response.status, response.body), (503, b'{"message":"Service Unavailable"}'))

    def test_a_backend_that_takes_too_long(self):
        self.upstream.on("/slow", lambda x: (self.release.wait(30), x.close()))
        self.check("/slow", "Endpoint request timed out")

    def test_a_backend_that_is_not_there(self):
        self.check("/down", "Network error communicating with endpoint")

    def test_a_backend_that_hangs_up(self):
        self.upstream.on("/cut", lambda x: x.close())
        self.check("/cut", "Network error communicating with endpoint")

    def test_a_backend_that_speaks_something_else(self):
        self.upstream.on("/rubbish", lambda x: (x.send(b"220 mail.test ESMTP\r\n\r\n"), x.close()))
        self.check("/rubbish", "Network error communicating with endpoint")


class Refusals(unittest.TestCase):
    def test_what_the_gateway_refuses_counts_as_its_own(self):
        upstream = self.enterContext(Upstream())
        text = document({"/a": {"get": to(upstream.port, "/a")}})
        stage = {"throttle": {"rate": "1/h", "burst": 1}}
        with serve({"pets": (text, {"protocol": "rest", "stages": {"dev": stage}})}) as gateway:
            answers = [gateway.get("/dev/a") for _ in range(3)]
            self.assertEqual([a.status for a in answers], [200, 429, 429])
            self.assertEqual(json.loads(answers[2].body), {"message": "Too Many Requests"})
            self.assertEqual(gateway.metrics()[("tidegate_faults_total", (("reason", "throttled"),))], 2)


class PrivateBackends(unittest.TestCase):
    def test_an_upstream_that_speaks_http2(self):
        backend = self.enterContext(http2.Upstream())
        integration = to(80, "/pets/{id}", host="stock.internal", connectionType="VPC_LINK", connectionId="${stageVariables.link}")
        pets = document({"/pets/{id}": {"post": integration}})
        stages = {"stages": {"dev": {"variables": {"link": "stock"}}}}
        upstreams = {"stock": {"endpoints": [loopback(backend.port)], "protocol": "http2"}}
        gateway = self.enterContext(serve({"pets": (pets, {"protocol": "rest", **stages})}, upstreams=upstreams))
        with gateway.wire() as wire:
            for _ in range(2):
                response = wire.request("POST", "/dev/pets/7?a=b", [("Content-Type", "text/plain")], b"woof")
                self.assertEqual((response.status, response.body, response.get("x-path")), (200, b"woof", "/pets/7?a=b"))
        seen = dict(backend.seen[0])
        self.assertEqual((seen[":method"], seen[":authority"]), ("POST", "stock.internal:80"))
        self.assertEqual(backend.connections, 1)

    def test_a_link_takes_whichever_endpoint_is_there(self):
        first, second = self.enterContext(Upstream(name="first")), self.enterContext(Upstream(name="second"))
        integration = to(80, "/", host="stock.internal", connectionType="VPC_LINK", connectionId="stock")
        upstreams = {"stock": {"endpoints": [loopback(first.port), loopback(second.port)], "retries": {"on": ["connect_failure", "reset"]}}}
        gateway = self.enterContext(serve({"pets": (document({"/pets": {"get": integration}}), REST)}, upstreams=upstreams))
        self.assertEqual({gateway.get("/dev/pets").body for _ in range(20)}, {b"first", b"second"})
        first.stop()
        self.assertEqual({gateway.get("/dev/pets").body for _ in range(20)}, {b"second"})


class SecureBackends(unittest.TestCase):
    def test_a_certificate_is_judged_as_the_integration_says(self):
        authority, stranger = self.enterContext(Authority()), self.enterContext(Authority("Another"))
        ports = {}
        served = [("good", authority, "localhost"), ("named", authority, "stock.test"), ("strange", stranger, "localhost")]
        for name, issuer, subject in served:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*issuer.issue(subject, f"DNS:{subject}"))
            ports[name] = self.enterContext(Upstream(tls=context, name=name)).port

        def secure(name, **tls):
            return {"get": to(ports[name], "/", host="localhost", scheme="https", **({"tlsConfig": tls} if tls else {}))}
        paths = {
            "/good": secure("good"), "/strange": secure("strange"), "/anyone": secure("strange", insecureSkipVerification=True),
            "/other": secure("named"), "/named": secure("named", serverNameToVerify="stock.test")}
        # Only HTTP APIs say which name a certificate is to have.
        apis = {"pets": (document(paths), {"protocol": "http"})}
        gateway = self.enterContext(serve(apis, {"SSL_CERT_FILE": str(authority.certificate)}))
        answers = {path: gateway.get(path) for path in paths}
        statuses = {path: answer.status for path, answer in answers.items()}
        self.assertEqual(statuses, {"/good": 200, "/strange": 503, "/anyone": 200, "/other": 503, "/named": 200})
        self.assertEqual([answers[path].body for path in ("/good", "/anyone", "/named")], [b"good", b"strange", b"named"])


class Canaries(unittest.TestCase):
    REQUESTS = 4000

    @classmethod
    def setUpClass(cls):
        template = {"application/json": "$stageVariables.release"}
        mock = {"type": "mock", "requestTemplates": {"application/json": '{"statusCode": 200}'},
                "responses": {"default": {"statusCode": "200", "responseTemplates": template}}}
        canary = {"percent": 20, "variables": {"release": "next"}}
        stages = {name: {"variables": {"release": "now"}, "canary": {**canary, **more}}
                  for name, more in {"dev": {}, "sticky": {"sticky": "X-Client"}}.items()}
        apis = {"pets": (document({"/pets": {"get": mock}}), {"protocol": "rest", "stages": stages})}
        cls.gateways = [cls.enterClassContext(serve(apis)) for _ in range(2)]

    def released(self, stage, clients, gateway=0):
        """{client: the release that answered}"""
        with self.gateways[gateway].wire() as wire:
            return {c: wire.request("GET", f"/{stage}/pets", [("X-Client", c)]).body.decode() for c in clients}

    def test_the_canary_gets_its_share(self):
        answers = list(self.released("dev", range(self.REQUESTS)).values())
        expected, deviation = self.REQUESTS * 0.2, math.sqrt(self.REQUESTS * 0.2 * 0.8)
        # Six standard deviations: by chance it lies outside of them twice in a thousand million runs.
        self.assertLess(abs(answers.count("next") - expected), 6 * deviation)
        self.assertEqual(set(answers), {"now", "next"})

    def test_a_client_stays_with_its_choice_on_every_node(self):
        first = self.released("sticky", range(500))
        self.assertEqual(set(first.values()), {"now", "next"})
        self.assertEqual(self.released("sticky", range(500)), first)
        self.assertEqual(self.released("sticky", range(500), gateway=1), first)


class Streaming(StageTestCase):
    SIZE = 256 << 20

    @classmethod
    def apis(cls, port):
        return {"pets": (document({"/{proxy+}": {"get": to(port)}}), REST)}

    def setUp(self):
        super().setUp()
        self.sent = 0
        self.blocked = threading.Event()

    def pour(self, x):
        """Sends without end, and tells when nobody has taken anything for a while."""
        x.send(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % self.SIZE)
        x.socket.settimeout(0.5)
        view = memoryview(MEGABYTE)
        while self.sent < self.SIZE:
            try:
                self.sent += x.socket.send(view[self.sent % len(view):])
            except TimeoutError:
                self.blocked.set()

    def test_a_large_response_goes_no_faster_than_its_client(self):
        self.upstream.on("/big", self.pour)
        self.gateway.get("/dev/warm")
        before = self.gateway.memory("VmRSS")
        with self.gateway.wire(receive_buffer=1 << 16, timeout=60) as wire:
            wire.send(head("GET", "/dev/big"))
            self.assertEqual(wire.read_head().status, 200)
            self.assertTrue(self.blocked.wait(30), "the backend was never held back")
            self.assertLess(self.sent, self.SIZE // 4)
            for number in range(self.SIZE // len(MEGABYTE)):
                self.assertTrue(wire.take(len(MEGABYTE)) == MEGABYTE, f"megabyte {number} is another")
            self.assertEqual(wire.request("GET", "/dev/after").status, 200)
        self.assertLess(self.gateway.memory("VmHWM") - before, 32 << 20)


if __name__ == "__main__":
    unittest.main()
