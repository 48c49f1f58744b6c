"""Where plain routes send requests: conditions, splits, mirrors, redirects, functions, upstream addresses, and a domain's routing rules."""
import collections
import json
import pathlib
import ssl
import subprocess
import tempfile
import threading
import unittest

from support import http2
from support.certificates import Authority
from support.harness import Gateway, GatewayTestCase, Nginx, binary, configuration, free_port, loopback, wait_until
from support.serverless import node_settings, node_with
from support.upstream import Upstream
from support.wire import chunk, head


class Targets(GatewayTestCase):
    @classmethod
    def configure(cls, port):
        cls.next, cls.shadow = cls.enterClassContext(Upstream(name="next")), cls.enterClassContext(Upstream(name="shadow"))
        config = configuration(port, routes={
            "GET /search": [
                {"when": {"headers": {"X-Beta": "1", "X-Region": "eu-*"}}, "upstream": "next"},
                {"when": {"query": {"engine name": "n/2"}}, "upstream": "next"},
                {"upstream": "main"}],
            "GET /only": {"when": {"headers": {"X-Key": "*"}}, "mock": 200},
            "GET /split": {"split": {"main": 3, "shadow": 0, "next": 1}},
            "ANY /copied/{id}": {"upstream": "main", "rewrite": "/v2/{id}", "mirror": {"upstream": "shadow", "body_max": "100KiB"}},
            "GET /lost": {"upstream": "main", "mirror": loopback(free_port())},
            "ANY /old/{id}": {"redirect": {"to": "/new/{id}", "status": 308}},
            "GET /root/{rest+}": {"redirect": "/{rest}"},
            "GET /docs/{page}": {"redirect": "https://docs.test/v2/{page}?from=old#top"}})
        config["upstreams"].update(next=f"http://{loopback(cls.next.port)}", shadow={"endpoints": [loopback(cls.shadow.port)]})
        config["listeners"] += [{"address": loopback(free_port()), "redirect_to_https": {"port": port, "status": 301}}
                                for port in (443, 8443)]
        return config

    def setUp(self):
        super().setUp()
        self.shadow.clear()

    def test_the_first_matching_entry_is_used(self):
        for target, fields, expected in [
                ("/search", [], b"ok"), ("/search", [("x-beta", "1"), ("X-REGION", "eu-west")], b"next"),
                ("/search", [("X-Beta", "1")], b"ok"),
                ("/search", [("X-Beta", "11"), ("X-Region", "eu-west")], b"ok"), ("/search?a&engine+name=n%2F2", [], b"next"),
                ("/search?engine+name=n", [], b"ok")]:
            self.assertEqual(self.gateway.get(target, fields).body, expected, (target, fields))
        self.assertEqual([self.gateway.get("/only", fields).status for fields in ([], [("X-Key", "")])], [404, 200])

    def test_a_split_follows_its_weights(self):
        wire = self.wire()
        counts = collections.Counter(wire.request("GET", "/split").body for _ in range(400))
        self.assertEqual(set(counts), {b"ok", b"next"})
        self.assertTrue(45 < counts[b"next"] < 160, counts)  # more than six standard deviations each way

    def test_a_mirror_gets_the_same_request(self):
        body = bytes(range(256)) * 300
        wire = self.wire()
        wire.send(head("POST", "/copied/1?a", [("Transfer-Encoding", "chunked"), ("X-A", "b")]) + chunk(body) + b"0\r\n\r\n")
        self.assertEqual([wire.read().body, wire.request("GET", "/copied/2").body], [b"ok", b"ok"])
        with http2.Client(self.gateway.port()) as client:
            self.assertEqual(client.request("PUT", "/copied/3", body=body).body, b"ok")
        self.shadow.wait_for(lambda shadow: sum(r.complete for r in shadow.seen) == 3, "the mirror has three requests")
        for upstream in (self.upstream, self.shadow):
            self.assertEqual(sorted((r.target, r.method, r.get("X-A"), r.body) for r in upstream.seen),
                             [("/v2/1?a", "POST", "b", body), ("/v2/2", "GET", None, b""), ("/v2/3", "PUT", None, body)])

    def test_clients_do_not_notice_the_mirror(self):
        released = threading.Event()
        self.addCleanup(released.set)
        self.shadow.on(None, lambda _: released.wait(30))
        large = bytes(200 << 10)
        self.assertEqual(self.gateway.get("/copied/large", method="POST", body=large).body, b"ok")
        self.assertEqual(self.upstream.last().body, large)
        self.assertEqual([self.gateway.get(target).body for target in ("/copied/stalled", "/lost")], [b"ok", b"ok"])
        self.shadow.wait_for(lambda shadow: shadow.seen, "the mirror has a request")
        self.assertEqual([request.target for request in self.shadow.seen], ["/v2/stalled"])

    def test_redirects(self):
        for target, status, location in [
                ("/old/a%2Fb?c=d", 308, "/new/a%2Fb?c=d"), ("/old/%0D%0ASet-Cookie:%20a", 308, "/new/%0D%0ASet-Cookie:%20a"),
                ("/root//evil.test/x", 302, "/evil.test/x"), ("/root/\\evil.test", 302, "/%5Cevil.test"),
                ("/docs/a?b", 302, "https://docs.test/v2/a?from=old&b#top")]:
            response = self.gateway.get(target)
            self.assertEqual((response.status, response.all("Location")), (status, [location]), target)

    def test_a_listener_redirects_to_https(self):
        for listener, host, location in [(1, "a.test:80", "https://a.test/x%20?y"), (2, "[::1]:8080", "https://[::1]:8443/x%20?y")]:
            with self.gateway.wire(listener) as wire:
                response = wire.request("GET", "/x%20?y", host=host)
            self.assertEqual((response.status, response.get("Location")), (301, location))

    def test_an_upstream_written_as_a_url_sees_its_own_host(self):
        self.gateway.get("/search?engine+name=n/2")
        self.assertEqual(self.next.last().get("Host"), loopback(self.next.port))

    def test_explain_names_the_entry_and_what_it_does(self):
        def explain(*arguments):
            done = subprocess.run([binary(), "explain", "--config", self.gateway.path, *arguments],
                                  capture_output=True, text=True, timeout=60)
            return done.stdout + done.stderr
        self.assertRegex(explain("GET", "http://a.test/search", "-H", "X-Beta: 1", "-H", "X-Region: eu-1"), r"(?s)x-beta: 1.*upstream next")
        self.assertRegex(explain("GET", "http://a.test/copied/7?a"), r"(?s)/v2/7\?a.*upstream shadow")
        self.assertIn("main 3, shadow 0, next 1", explain("GET", "http://a.test/split"))
        self.assertIn("redirect to /new/7", explain("GET", "http://a.test/old/7"))


class Addresses(unittest.TestCase):
    def test_unix_sockets_with_health_checks(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(Nginx(f"listen unix:{folder}/app.sock; return 200 '$server_addr $http_host';"))
        config = configuration(routes={"GET /named": {"upstream": "main"}, "GET /relative": {"upstream": "unix:link.sock"},
                                       "GET /missing": {"upstream": f"unix:{folder}/none.sock"}})
        config["upstreams"]["main"] = {"endpoints": [f"unix:{folder}/app.sock"], "host": "endpoint", "health": {"interval": "100ms"}}
        with Gateway(config) as gateway:
            (gateway.folder / "link.sock").symlink_to(folder / "app.sock")
            self.assertRegex(gateway.get("/named").body, b"^unix:.* localhost$")
            self.assertRegex(gateway.get("/relative").body, b"^unix:.* a.test$")
            self.assertEqual(gateway.get("/missing").status, 502)
            wait_until(lambda: "healthy" in gateway.admin("/upstreams").text, "the endpoint has a state")
            self.assertIn(f"unix:{folder}/app.sock", gateway.admin("/upstreams").text)

    def test_an_https_url_uses_tls_and_verifies(self):
        authority = self.enterContext(Authority())
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*authority.issue("backend", "IP:127.0.0.1"))
        url = f"https://{loopback(self.enterContext(Upstream(tls=context)).port)}"
        config = configuration(routes={"GET /trusted": {"upstream": "main"}, "GET /unknown": {"upstream": url}})
        config["upstreams"]["main"] = {"endpoints": [url], "tls": {"trust": str(authority.certificate)}}
        with Gateway(config) as gateway:
            self.assertEqual([gateway.get(target).status for target in ("/trusted", "/unknown")], [200, 502])


class Functions(unittest.TestCase):
    def test_a_route_calls_a_function_with_its_rules(self):
        route = {"function": "echo", "compression": False, "response_headers": {"set": {"X-Served": "1"}},
                 "request_headers": {"set": {"X-Client": "$context.identity.sourceIp", "X-From": "edge"}, "remove": ["Cookie"]}}
        config = node_settings(
            function_host={"isolation": "none"},
            functions={"echo": {"runtime": "nodejs20.x", "code": "echo", "handler": "index.handler", "timeout": "25s"}},
            apis=[{"name": "shop", "cors": {"allow_origins": ["*"]}, "routes": {"ANY /hello/{name}": route}}])
        code = "exports.handler = async (event) => { if (event.body === 'fail') throw new Error('no'); return event; };"
        with node_with(config, {"echo/index.js": code}) as gateway, gateway.wire(timeout=30) as wire:
            fields = [("Origin", "https://a.test"), ("Cookie", "a=1"), ("Content-Type", "text/plain")]
            responses = [wire.request("POST", "/hello/Ada%20L?x=1", fields, body) for body in (b"text", b"fail")]
        self.assertEqual([(r.status, r.get("X-Served"), r.get("Access-Control-Allow-Origin")) for r in responses],
                         [(200, "1", "*"), (500, "1", "*")])
        event = json.loads(responses[0].body)
        self.assertEqual([event.get(key) for key in ("version", "routeKey", "pathParameters", "rawQueryString", "body", "cookies")],
                         ["2.0", "ANY /hello/{name}", {"name": "Ada L"}, "x=1", "text", None])
        self.assertEqual((event["headers"]["x-client"], event["headers"]["x-from"]), ("127.0.0.1", "edge"))


class RoutingRules(unittest.TestCase):
    def test_rules_are_evaluated_by_priority_before_the_mappings(self):
        upstream = self.enterContext(Upstream())
        integration = {"type": "http_proxy", "httpMethod": "ANY", "uri": f"http://{loopback(upstream.port)}/${{stageVariables.v}}/{{proxy}}",
                       "requestParameters": {"integration.request.path.proxy": "method.request.path.proxy"}}
        operation = {"parameters": [{"name": "proxy", "in": "path", "required": True}], "x-amazon-apigateway-integration": integration}
        document = {"openapi": "3.0.1", "info": {"title": "pets", "version": "1"}, "paths": {"/{proxy+}": {"get": operation}}}
        config = configuration(
            upstream.port,
            apis=[{"openapi": "pets.json", "stages": {name: {"variables": {"v": name}} for name in ("one", "two", "three")}}],
            domains=[{"name": "a.test", "mappings": {"": "pets/one"}, "rules": [
                {"priority": 30, "base_path": "users", "to": "pets/three"},
                {"priority": 20, "base_path": "/v2/users", "strip_base_path": True, "to": "pets/two"},
                {"priority": 10, "headers": {"X-Version": "*beta*"}, "to": "pets/two"}]}])
        with Gateway(config, files={"pets.json": json.dumps(document).encode()}) as gateway:
            for target, fields, expected in [
                    ("/x", [], "/one/x"), ("/users/7", [], "/three/users/7"), ("/users7", [], "/one/users7"), ("/v2/users/7", [], "/two/7"),
                    ("/users/7", [("x-version", "2-beta-1")], "/two/users/7"), ("/x", [("X-Version", "BETA")], "/one/x")]:
                self.assertEqual((gateway.get(target, fields).status, upstream.last().target), (200, expected))


if __name__ == "__main__":
    unittest.main()
