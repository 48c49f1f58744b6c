"""Captures, `tidegate tail` and `tidegate explain` on a running cluster, and the web page's views of uploaded and WebSocket APIs."""
import concurrent.futures
import json
import os
import shlex
import signal
import unittest

from support import deployers
from support.browser import Browser
from support.captures import post, recorded
from support.deployers import AUTHORIZED, TOKEN, admin
from support.guides import commands
from support.harness import Gateway, Process, binary, free_port, loopback, suspend, wait_until
from support.serverless import command, node_with, proxy_document
from support.upstream import Upstream
from test_page_requests import PageTestCase

READ_TOKEN = "a-token-that-only-reads"


class Cluster(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        upstream = cls.enterClassContext(Upstream())
        upstream.on(None, lambda x: x.respond(500 if x.request.target == "/orders" else 200, [("Set-Cookie", "id=cookie-of-ann")], b"made"))
        routes = {"POST /orders": {"upstream": "main", "cors": {"allow_origins": ["*"]}}, "GET /items/{id}": {"upstream": "main"}}
        cls.a, cls.b, cls.c = cls.nodes = deployers.cluster(
            cls.enterClassContext, permissions={"hosts": ["unmapped.example.com"]}, upstreams={"main": loopback(upstream.port)},
            apis=[{"name": "shop", "hosts": ["*"], "routes": routes}])

    def setUp(self):
        wait_until(lambda: post(self.a, "/requests/stop", clear=True)[1]["applied"] == list("abc"), "all nodes respond")

    def test_a_capture_takes_one_route_on_all_nodes_up_to_its_count_and_is_audited(self):
        self.a.get("/items/before")
        self.assertEqual(post(self.b, "/requests/capture", route="GET /items/{id}", count=1)[1]["applied"], list("abc"))
        for gateway in self.nodes:
            for target in ("/other", "/items/1?access_token=query-of-ann", "/items/2"):
                gateway.get(target, [("Authorization", "Bearer token-of-ann"), ("X-Copy", "token-of-ann")])
            wait_until(lambda gateway=gateway: "/requests/capture" in gateway.process.output, "the node logs the start")
        found = recorded(self.c, 3)
        self.assertEqual([(each["node"], each["path"]) for each in found], [(name, "/items/1") for name in "abc"])
        self.assertEqual(found[0]["response"]["body"], {"bytes": 4, "truncated": False})
        self.assertNotIn("of-ann", json.dumps(found))

    def test_a_capture_that_is_reported_as_ended_has_its_last_record(self):
        count = 30
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for _ in range(40):
                post(self.a, "/requests/capture", count=count, seconds=60)
                sent = pool.submit(lambda: [self.a.get("/items/1") for _ in range(count)])
                while (listing := admin(self.a, f"/requests?limit={count}"))["recording"]["mode"] != "off":
                    pass
                sent.result()
                self.assertEqual(len(listing["requests"]), count)

    def test_bodies_are_recorded_on_request_and_cut_at_the_limit(self):
        post(self.a, "/requests/capture", bodies=True)
        response = self.b.get("/orders", method="POST", body=b'{"password":"word-of-ann","note":"' + b"x" * 100_000)
        found, = recorded(self.b)
        self.assertEqual((response.body.decode(), found["response"]["body"]["text"]), ("made", "made"))
        self.assertEqual([found["request"]["body"][name] for name in ("bytes", "truncated")], [100_034, True])
        self.assertTrue(found["request"]["body"]["text"].startswith('{"password":"***","note":"xxx'))

    def test_a_slip_in_a_capture_is_named(self):
        for body, status, cause in [({"route": "GET /item/{id}"}, 404, "GET /items/{id}"), ({"body": True}, 400, "bodies"),
                                    ({"seconds": 86400}, 400, "3600"), ({"status": "5XX"}, 400, "5xx"), ({"path": "a"}, 400, "slash")]:
            seen, response = post(self.a, "/requests/capture", **body)
            self.assertEqual(seen, status)
            self.assertIn(cause, response["message"])
        self.assertEqual(admin(self.a, "/requests")["recording"]["mode"], "off")

    def test_a_node_that_missed_the_stop_is_named_and_follows_later(self):
        post(self.a, "/requests/capture")
        self.c.get("/items/1")
        pid = self.c.serving_pid
        suspend(pid)
        try:
            wait_until(lambda: "dead" in json.dumps([each["state"] for each in admin(self.a, "/members")["members"]]), "c is dead", 60)
            self.assertEqual(post(self.a, "/requests/stop", clear=True)[1]["unreached"], ["c"])
        finally:
            os.kill(pid, signal.SIGCONT)
        wait_until(lambda: admin(self.c, "/requests")["recording"]["mode"] == "off", "c stops", 60)
        self.assertEqual(admin(self.c, "/requests")["requests"], [])
        wait_until(lambda: all(len(deployers.alive(each)) == 3 for each in self.nodes), "c is back")

    def test_a_preflight_for_a_routes_own_cors_is_the_same_with_and_without_a_capture(self):
        for _ in range(2):
            response = self.a.get("/orders", [("Origin", "http://a.test"), ("Access-Control-Request-Method", "POST")], "OPTIONS")
            self.assertEqual(response.get("access-control-allow-origin"), "*")
            post(self.a, "/requests/capture")

    def test_plain_routes_have_a_document(self):
        self.assertEqual(sorted(admin(self.a, "/stages/openapi?api=shop")["paths"]), ["/items/{id}", "/orders"])

    def test_tail_refuses_to_follow_a_capture_of_other_requests(self):
        post(self.a, "/requests/capture", path="/orders")
        done = command("tail", "--path", "/items", "--config", self.a.path, folder=self.a.folder)
        self.assertEqual((done.returncode, "--replace" in done.stderr), (1, True))
        self.tail("tidegate tail --path /items --replace")

    def tail(self, line):
        process = Process([binary(), *shlex.split(line, comments=True)[1:], "--config", self.a.path], self.a.folder)
        self.addCleanup(process.kill)
        wait_until(lambda: process.require_alive() or "Capturing" in process.output, "the capture has started")
        return process

    def test_tail_as_in_the_guide(self):
        lines = commands("monitoring")["Capture requests in production"]
        for line, shown in zip(lines, ["c POST /orders 500", "> tea  [2J"], strict=True):
            process = self.tail(line)
            self.c.get("/orders", method="POST", body=b"tea \x1b[2J")
            self.assertEqual(process.wait(), 0)
            self.assertIn(shown, process.output)

    def test_an_interrupted_tail_ends_its_capture(self):
        process = self.tail("tidegate tail")
        process.send(signal.SIGINT)
        self.assertEqual((process.wait(), admin(self.c, "/requests")["recording"]["mode"]), (0, "off"))

    def test_a_trial_request_goes_only_to_the_nodes_own_listener_and_its_secrets_are_not_logged(self):
        url = "http://localhost/items/sent?q=query-of-bob"
        status, response = post(self.a, "/requests/send", url=url, headers=["X-Any: header-of-bob"])
        self.assertEqual((status, response["status"], response["body"]["text"]), (200, 200, "made"))
        wait_until(lambda: "/requests/send" in self.a.process.output, "the request is audited")
        self.assertNotIn("of-bob", self.a.process.output)
        for slip in ({"headers": ["X: a\r\nY: b"]}, {"method": "GET / HTTP/1.1\r\nX:"}, {"url": "/ HTTP/1.1\r\nX: a"},
                     {"url": f"http://{loopback(free_port())}/"}):
            self.assertEqual(post(self.a, "/requests/send", **{"url": "/", **slip})[0], 422, slip)

    def test_explain_and_the_page_know_what_was_uploaded(self):
        body = {"openapi": "3.0.1", "info": {"title": "uploaded", "version": "1"},
                "paths": {"/ping": {"get": {"x-amazon-apigateway-integration": {"type": "mock"}}}}}
        template = {
            "Parameters": {"Word": {"Type": "String", "NoEcho": True, "Default": "word-of-ann"}},
            "Resources": {"Api": {"Type": "AWS::ApiGateway::RestApi", "Properties": {"Body": body}},
                          "Go": {"Type": "AWS::ApiGateway::Deployment", "Properties": {"RestApiId": {"Ref": "Api"}, "StageName": "prod"}}},
            "Outputs": {"Id": {"Value": {"Ref": "Api"}}, "Word": {"Value": {"Ref": "Word"}}}}
        deployers.client(self.a, "cloudformation").create_stack(StackName="pings", TemplateBody=json.dumps(template))
        wait_until(lambda: [each["status"] for each in admin(self.b, "/stacks")["stacks"]] == ["CREATE_COMPLETE"], "the stack exists")
        stack, = admin(self.b, "/stacks?name=pings")["stacks"]
        api, word = (each["value"] for each in stack["outputs"])
        self.assertEqual(word, "***")
        self.assertEqual(sorted(each["type"] for each in stack["resources"]), ["AWS::ApiGateway::Deployment", "AWS::ApiGateway::RestApi"])
        self.assertIn("CREATE_IN_PROGRESS", self.b.admin("/ui?view=stacks&name=pings", fields=AUTHORIZED).text)
        self.assertEqual(list(admin(self.b, f"/stages/openapi?api={api}")["paths"]), ["/ping"])
        url = f"http://{api}.execute-api.localhost/prod/ping"
        done = command("explain", "GET", url, "--json", "--config", self.b.path, folder=self.b.folder)
        self.assertEqual((done.returncode, json.loads(done.stdout)["api"]["id"]), (0, api))
        deployers.client(self.b).create_domain_name(domainName="unmapped.example.com")
        self.assertRegex(self.b.admin("/ui?view=domains", fields=AUTHORIZED).text, "unmapped.example.com.*not served")


class OneNode(unittest.TestCase):
    def test_a_function_does_not_reveal_credentials_and_a_reader_sees_no_request(self):
        config = deployers.settings(
            functions={"leaky": {"runtime": "nodejs20.x", "handler": "index.handler", "code": "src", "timeout": "20s",
                                 "environment": {"DB": "database-of-ann"}}},
            apis=[{"openapi": "api.json", "hosts": ["*"], "stages": {"prod": {}}}])
        config["admin"] = {"listen": config["admin"]["listen"], "token": TOKEN, "read_token": READ_TOKEN}
        code = "exports.handler = async e => { console.log('got', JSON.stringify(e)); throw Error('no ' + process.env.DB) }"
        with node_with(config, {"src/index.js": code, "api.json": proxy_document("leaky")}) as gateway:
            post(gateway, "/requests/capture", bodies=True)
            gateway.get("/prod/leaky", [("Cookie", "id=cookie-of-ann")], "POST", b'{"password":"word-of-ann"}')
            found, = recorded(gateway)
            self.assertEqual(found["calls"][0]["error"], "Error: no ***")
            self.assertIn("index.js:1", "".join(found["calls"][0]["stack_trace"]))
            page = "/ui?view=functions&name=leaky"
            wait_until(lambda: "got {" in gateway.admin(page, fields=AUTHORIZED).text, "the page has the log")
            self.assertNotIn("of-ann", json.dumps(found) + gateway.admin(page, fields=AUTHORIZED).text)
            reader = {**AUTHORIZED, "Authorization": f"Bearer {READ_TOKEN}"}
            for path in ("/functions/state", "/requests?scope=cluster", "/ui?view=requests", f"/ui?view=requests&id={found['id']}"):
                self.assertEqual(gateway.admin(path, fields=reader).status, 403, path)
            self.assertNotIn("got {", gateway.admin(page, fields=reader).text)


class Sockets(PageTestCase):
    def test_the_client_talks_to_a_websocket_api_whose_routes_and_messages_are_shown(self):
        routes = {"$connect": {"mock": 200}, "$disconnect": {"mock": 200}, "echo": {"echo": True}}
        config = deployers.settings(apis=[{"name": "chat", "hosts": ["*"], "protocol": "websocket", "websocket": {"routes": routes}}])
        with Gateway(config) as gateway, Browser() as self.browser:
            self.browser.open(f"http://127.0.0.1:{gateway.admin_port}/ui?view=requests#token={TOKEN}")
            self.press("Start")
            self.see("#capture", "Recording")
            for text in ("APIs", "chat", "Operations", "Connect"):
                self.press(text)
            self.see("#frames", "connected")
            self.press("Send")
            self.see("#frames", '← {"action":"echo"}')
            self.check_layout("socket")
            self.press("Disconnect")
            self.assertEqual(sorted(each["route"] for each in recorded(gateway, 3)), sorted(routes))
            self.press("chat")
            self.assertEqual(sorted(self.text("#routes tbody th").split("|")), sorted(routes))
            self.assertNotIn("no longer", self.text("#routes"))
            totals = wait_until(lambda: (found := admin(gateway, "/apis")["all"])["requests"] and found, "the connect is counted")
            self.assertEqual(totals["cache_hits"], 0)
            self.press("Overview")
            self.see("#changes", "Capture started: seconds 300, count 100, bodies off")
