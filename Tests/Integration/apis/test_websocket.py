"""WebSocket APIs from the configuration on one node: routes, frames, limits, `@connections`, reloads and drains."""
import concurrent.futures
import contextlib
import json
import signal
import ssl
import subprocess
import time
import unittest
import zlib

from support.certificates import Authority
from support.harness import ROOT, Gateway, alone, full_only, loopback, wait_until
from support.metrics_client import Client, named
from support.serverless import AUTHORIZED, Project, command, reload
from support.signing import key_of, policy, send, sign, statement, user
from support.sockets import BACKEND, BINARY, IAM, PING, PONG, TEXT, Socket, frame, manage, settings
from support.upstream import Upstream

ARN = "arn:aws:execute-api:*:*:chat"
KEY = "a-key-of-twenty-characters"
WHOAMI = {"mock": 200, "two_way": True, "response_template": '{"connectionId": "$context.connectionId"}'}


class WithBackend(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.upstream = stack.enter_context(Upstream())
        cls.gateway = stack.enter_context(Gateway(cls.configure(f"http://{loopback(cls.upstream.port)}")))

    def connect(self, *arguments, **options):
        return self.enterContext(Socket(self.gateway.port(), *arguments, **options))

    def disconnect_of(self, connection):
        def find():
            return next((r for r in self.upstream.seen if r.target == "/disconnect" and r.get("x-connection-id") == connection), None)
        return wait_until(find, "$disconnect has arrived")


class Routes(WithBackend):
    @classmethod
    def configure(cls, url):
        def connect(exchange):
            if exchange.request.get("x-greet"):
                cls.greeted = manage(cls.gateway, "POST", "/" + exchange.request.get("x-connection-id"), "welcome").status
            exchange.respond(int(exchange.request.get("x-status", 200)), [("Sec-WebSocket-Protocol", "v2")], b"")

        cls.upstream.on("/connect", connect)
        cls.upstream.on("/upper", lambda exchange: exchange.respond(body=exchange.read().upper()))
        cls.upstream.on("/silent", lambda exchange: exchange.take())
        routes = {
            "$connect": {"url": f"{url}/connect"}, "$disconnect": {"url": f"{url}/disconnect"}, "whoami": WHOAMI,
            "upper": {"url": f"{url}/upper", "two_way": True}, "one-way": {"url": f"{url}/upper"},
            "mapped": {"url": f"{url}/upper", "two_way": True, "request_template": '{"text": $input.json("$.text")}',
                       "response_template": "$context.routeKey $input.path('$.TEXT')"},
            "typed": {"echo": True, "model": json.dumps({"type": "object", "required": ["n"]})},
            "scarce": {"echo": True}, "slow": {"url": f"{url}/silent", "timeout": "50ms"}, "broken": {"url": "http://127.0.0.1:1/"}}
        iam = {"policies": {**IAM["policies"], "invoke": policy(statement("Allow")),
                            "post": policy(statement("Allow", f"{ARN}/live/POST/@connections/*", "execute-api:ManageConnections"))},
               "users": {**IAM["users"], "client": user("client", "invoke"), "poster": user("poster", "post")}}
        stages = {"live": {"methods": {"scarce": {"throttle": {"rate": "1/d", "burst": 1}}},
                           "access_log": "$context.eventType $context.routeKey $context.connectionId $context.status"}, "other": {}}
        config = settings(routes, api={"stages": stages}, sections={"iam": iam, "log": {"access": "access.log"}})
        config["node"]["workers"] = 2
        return config

    def test_the_backend_decides_about_the_handshake_and_its_subprotocol(self):
        response = self.connect().response
        self.assertEqual((response.status, response.get("sec-websocket-accept"), response.get("sec-websocket-protocol")),
                         (101, "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=", "v2"))
        self.assertEqual(self.connect(fields=[("X-Status", "418")]).response.status, 418)
        self.assertEqual([self.connect(target).response.status for target in ("/live/more", "/absent")], [403, 403])
        self.assertEqual(self.gateway.get("/live").status, 426)

    def test_only_two_way_routes_reply(self):
        socket = self.connect()
        socket.send({"action": "one-way"})
        wait_until(lambda: b'{"action": "one-way"}' in [request.body for request in self.upstream.seen], "the message has arrived")
        self.assertEqual(socket.ask({"action": "upper"}), '{"ACTION": "UPPER"}')
        self.assertEqual(socket.ask({"action": "mapped", "text": "hi"}), "mapped HI")

    def test_failures_are_error_frames_and_the_connection_stays_open(self):
        socket = self.connect()
        connection = socket.identify()
        self.assertRegex(socket.ask("no JSON"), f'^{{"message": "Forbidden", "connectionId":"{connection}", "requestId":"[^"]+"}}$')
        self.assertEqual([socket.ask(text) for text in ('{"action":"scarce"}', '{"action":"typed","n":1}')],
                         ['{"action":"scarce"}', '{"action":"typed","n":1}'])
        for action, message in {"$connect": "Forbidden", "$disconnect": "Forbidden", "typed": "Bad request body",
                                "scarce": "Too Many Requests", "slow": "Endpoint request timed out",
                                "broken": "Internal server error"}.items():
            self.assertEqual(json.loads(socket.ask({"action": action}))["message"], message, action)

    def test_invalid_frames_close_only_their_own_connection(self):
        bystander = self.connect()
        fragments = frame(TEXT, b"x" * 32768, final=False) + frame(0, b"x" * 32768, final=False) * 3 + frame(0, b"x")
        for sent, code in [(frame(TEXT, b"x", masked=False), 1002), (frame(TEXT, b"x", reserved=0x40), 1002), (frame(3, b""), 1002),
                           (frame(BINARY, b"x"), 1003), (frame(TEXT, b"\xff"), 1007), (frame(TEXT, b"x" * 32769), 1009), (fragments, 1009)]:
            socket = self.connect()
            connection = socket.identify()
            socket.wire.send(sent)
            self.assertEqual(socket.receive(), code, sent[:4])
            self.disconnect_of(connection)
        bystander.wire.send(frame(PING, b"still"))
        self.assertEqual(bystander.read_frame(), (0x80 | PONG, b"still"))

    def test_connections_can_be_posted_to_described_and_closed(self):
        socket = self.connect(fields=[("User-Agent", "tester")])
        connection = socket.identify()
        self.assertEqual([manage(self.gateway, "POST", f"/{connection}", str(n)).status for n in range(20)], [200] * 20)
        self.assertEqual([socket.receive() for _ in range(20)], [str(n) for n in range(20)])
        self.assertEqual(send(self.gateway, "a.test", f"/live/%40connections/{connection}", BACKEND, "POST", b"by botocore").status, 200)
        self.assertEqual(socket.receive(), "by botocore")
        described = json.loads(manage(self.gateway, "GET", f"/{connection}").body)
        self.assertEqual(described["identity"], {"sourceIp": "127.0.0.1", "userAgent": "tester"})
        self.assertLessEqual(described["connectedAt"], described["lastActiveAt"])
        self.assertEqual(manage(self.gateway, "DELETE", f"/{connection}").status, 204)
        self.assertEqual(socket.receive(), 1000)
        self.disconnect_of(connection)
        gone = manage(self.gateway, "POST", f"/{connection}", "x")
        self.assertEqual((gone.status, gone.get("x-amzn-errortype")), (410, "GoneException"))

    def test_calls_need_a_signature_the_permission_and_the_right_stage(self):
        socket = self.connect()
        rest = "/" + socket.identify()
        for expected, method, path, body, options in [
                (403, "POST", rest, "x", {"key": None}), (403, "POST", rest, "x", {"key": (BACKEND[0], "wrong")}),
                (403, "POST", rest, "x", {"key": key_of("client")}), (403, "GET", "", "", {"key": key_of("poster")}),
                (403, "POST", "/groups/all", "x", {"key": key_of("client")}), (410, "POST", rest, "x", {"stage": "other"}),
                (400, "POST", "/short", "x", {}), (400, "POST", rest, b"\xff", {}), (400, "GET", "?maxResults=0", "", {}),
                (410, "POST", "/" + "A" * 32, "x", {}), (413, "POST", rest, "x" * (128 * 1024 + 1), {}),
                (200, "POST", rest, "allowed", {"key": key_of("poster")})]:
            self.assertEqual(manage(self.gateway, method, path, body, **options).status, expected, (method, path, options))
        self.assertEqual(socket.receive(), "allowed")

    def test_concurrent_senders_each_keep_their_order(self):
        socket = self.connect()
        rest = "/" + socket.identify()

        def post(sender):
            return {manage(self.gateway, "POST", rest, f"{sender} {n} " + "x" * (n * n * 9)).status for n in range(25)}
        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            self.assertEqual(list(pool.map(post, range(12))), [{200}] * 12)
        received = [socket.receive().split()[:2] for _ in range(12 * 25)]
        for sender in range(12):
            self.assertEqual([int(n) for name, n in received if name == str(sender)], list(range(25)))

    def test_a_retry_of_an_sdk_is_not_delivered_twice(self):
        socket = self.connect()
        rest = "/" + socket.identify()
        for call, text in (("first", "a"), ("first", "a"), ("second", "b")):
            self.assertEqual(manage(self.gateway, "POST", rest, text, fields=[("amz-sdk-invocation-id", call)]).status, 200)
        self.assertEqual([socket.receive(), socket.receive()], ["a", "b"])

    def test_a_post_from_inside_connect_follows_the_handshake(self):
        self.assertEqual((self.connect(fields=[("X-Greet", "1")]).receive(), self.greeted), ("welcome", 200))

    def test_groups_are_listed_in_pages_and_get_broadcasts(self):
        sockets = {socket.identify(): socket for socket in (self.connect() for _ in range(6))}
        *members, leaver = sockets
        self.assertEqual({manage(self.gateway, "PUT", f"/groups/room/{connection}").status for connection in sockets}, {200})
        self.assertEqual(manage(self.gateway, "DELETE", f"/groups/room/{leaver}").status, 204)
        self.assertEqual(json.loads(manage(self.gateway, "POST", "/groups/room", "to all").body), {"delivered": 5})
        self.assertEqual({sockets[connection].receive() for connection in members}, {"to all"})
        self.assertEqual(sockets[leaver].identify(), leaver)
        self.assertEqual(sockets[members.pop()].close(), 1000)
        first = json.loads(manage(self.gateway, "GET", "/groups/room?maxResults=3").body)
        second = json.loads(manage(self.gateway, "GET", f"/groups/room?maxResults=3&nextToken={first['nextToken']}").body)
        self.assertEqual((first["count"], len(first["items"]), "nextToken" in second), (4, 3, False))
        self.assertCountEqual([item["connectionId"] for item in first["items"] + second["items"]], members)

    def test_a_client_that_does_not_read_is_closed_and_delays_nobody(self):
        slow, quick = self.connect(receive_buffer=4096), self.connect()
        connection = slow.identify()
        statuses = []
        while 410 not in statuses and len(statuses) < 400:
            statuses.append(manage(self.gateway, "POST", f"/{connection}", "x" * 131072).status)
            self.assertEqual(quick.ask({"action": "upper"}), '{"ACTION": "UPPER"}')
        self.assertEqual(set(statuses), {200, 410})
        self.disconnect_of(connection)

    def test_a_client_that_is_behind_gets_its_messages_before_the_close(self):
        socket = self.connect(receive_buffer=4096)
        rest = "/" + socket.identify()
        self.assertEqual(manage(self.gateway, "POST", rest, "x" * 100_000).status, 200)
        self.assertEqual(manage(self.gateway, "DELETE", rest).status, 204)
        time.sleep(2.5)
        # A closed socket would respond to this with a reset, and drop what it has not sent.
        socket.wire.send(frame(PING, b""))
        self.assertEqual([len(socket.receive()), socket.receive()], [100_000, 1000])

    def test_events_are_logged_and_connections_counted(self):
        socket = self.connect()
        connection = socket.identify()
        wait_until(lambda: json.loads(self.gateway.admin("/stats", fields=AUTHORIZED).text)["websockets"]["open"] == 1, "one is open")
        socket.close()

        def lines():
            return [line for line in (self.gateway.folder / "access.log").read_text().splitlines() if connection in line]
        wait_until(lambda: len(lines()) == 3, "three lines are logged")
        self.assertEqual(lines(), [f"CONNECT $connect {connection} 101", f"MESSAGE whoami {connection} 200",
                                   f"DISCONNECT $disconnect {connection} 200"])


class Extensions(WithBackend):
    @classmethod
    def configure(cls, url):
        return settings({"$default": {"echo": True}, "whoami": WHOAMI}, api={"stages": {"$default": {}}}, binary=True, compression=True,
                        max_message="16MiB", max_duration=0)

    def test_binary_and_large_messages_pass_in_both_directions(self):
        socket = self.connect("/")
        self.assertEqual(socket.ask(bytes(range(256)) * 4096), bytes(range(256)) * 4096)
        self.assertEqual(manage(self.gateway, "POST", "/" + socket.identify(), b"\xff\x00", stage="$default").status, 200)
        self.assertEqual(socket.receive(), b"\xff\x00")

    def test_the_default_queue_holds_a_large_message_and_the_next(self):
        socket = self.connect("/", receive_buffer=65536)
        rest, sizes = "/" + socket.identify(), [8 << 20, 1]
        self.assertEqual([manage(self.gateway, "POST", rest, "x" * size, stage="$default").status for size in sizes], [200, 200])
        self.assertEqual([len(socket.receive()) for _ in sizes], sizes)

    def test_messages_are_compressed_and_a_bomb_is_refused(self):
        def deflated(data):
            compressor = zlib.compressobj(wbits=-15)
            return frame(TEXT, (compressor.compress(data) + compressor.flush(zlib.Z_SYNC_FLUSH))[:-4], reserved=0x40)
        socket = self.connect("/", [("Sec-WebSocket-Extensions", "permessage-deflate; client_max_window_bits")])
        self.assertIn("permessage-deflate", socket.response.get("sec-websocket-extensions"))
        socket.wire.send(deflated(b"again " * 500))
        first, payload = socket.read_frame()
        self.assertEqual((first, zlib.decompressobj(wbits=-15).decompress(payload + b"\0\0\xff\xff")), (0xC1, b"again " * 500))
        socket.wire.send(deflated(b"x" * (17 << 20)))
        self.assertEqual(socket.receive(), 1009)

    def kosoku(self, *selection):
        with Project({}) as folder:
            run = subprocess.run([ROOT / "var/test/venv/bin/kosoku", "-p", "4", "-o", folder, *selection, loopback(self.gateway.port())],
                                 capture_output=True, text=True, timeout=3000, check=False)
            results = {case: result for cases in json.loads((folder / "index.json").read_text()).values() for case, result in cases.items()}
        good = ("OK", "INFORMATIONAL")
        self.assertEqual({case: (result["behavior"], result["behaviorClose"]) for case, result in results.items()
                          if result["behavior"] not in good or result["behaviorClose"] not in good}, {}, run.stderr[-2000:])
        return len(results)

    def test_kosoku_passes_on_framing_and_closing(self):
        self.assertGreater(self.kosoku("-x", "9.*", "-x", "12.*", "-x", "13.*"), 200)

    def test_kosoku_passes_on_short_compressed_messages_with_every_offer(self):
        cases = [f"12.{n}.1" for n in range(1, 6)] + [f"13.{n}.1" for n in range(1, 8)]
        self.assertEqual(self.kosoku(*[f"--include={case}" for case in cases]), 12)

    @full_only
    @alone
    def test_kosoku_passes_on_large_and_compressed_messages(self):
        self.assertGreater(self.kosoku("-i", "9.*", "-i", "12.*", "-i", "13.*"), 200)


class Lifecycle(unittest.TestCase):
    def test_a_reload_keeps_connections_and_a_drain_closes_them_with_their_disconnect(self):
        with Upstream() as upstream:
            routes = {"$disconnect": {"url": f"http://{loopback(upstream.port)}/"}, "whoami": WHOAMI}
            with Gateway(settings(routes, api={"stages": {"live": {}, "old": {}}})) as gateway:
                sockets = [self.enterContext(Socket(gateway.port())) for _ in range(5)]
                retired = self.enterContext(Socket(gateway.port(), "/old"))
                connections = [socket.identify() for socket in sockets]
                gateway.config["apis"] = settings({**routes, "$default": {"echo": True}})["apis"]
                gateway.write(gateway.config)
                self.assertEqual(reload(gateway)[0], 200)
                self.assertEqual([sockets[0].ask("new route"), retired.receive()], ["new route", 1001])
                gateway.process.send(signal.SIGTERM)
                self.assertEqual([socket.receive() for socket in sockets], [1001] * 5)
                self.assertEqual(gateway.process.wait(30), 0)
            self.assertCountEqual([request.get("x-connection-id") for request in upstream.seen], connections)

    def test_cloudwatch_has_the_metrics_of_aws(self):
        with Upstream() as upstream, Client() as client:
            upstream.on(None, lambda exchange: exchange.respond(500))
            config = settings({"echo": {"echo": True}, "broken": {"url": "http://127.0.0.1:1/"},
                               "failing": {"url": f"http://{loopback(upstream.port)}/", "two_way": True}})
            config["admin"]["access_keys"] = dict([BACKEND])
            with Gateway(config) as gateway, Socket(gateway.port()) as socket:
                for action in ("echo", "broken", "failing", "unknown"):
                    socket.ask({"action": action})

                def total(metric, statistic="Sum", **dimensions):
                    points = client.call(
                        gateway, "get_metric_statistics", key=list(BACKEND), Namespace="AWS/ApiGateway", MetricName=metric, Period=7200,
                        Dimensions=named({"ApiId": "chat", "Stage": "live", **dimensions}), StartTime=time.time() - 3500,
                        EndTime=time.time() + 120, Statistics=[statistic])["Datapoints"]
                    return sum(point[statistic] for point in points)
                wait_until(lambda: total("MessageCount") == 9, "the handshake, four messages and four replies are counted")
                self.assertEqual([total(name) for name in ("ConnectCount", "ClientError", "IntegrationError", "ExecutionError")], [1] * 4)
                self.assertEqual((total("IntegrationLatency", "SampleCount"), total("ExecutionError", Route="broken")), (1, 1))

    def test_idle_and_old_connections_are_closed(self):
        for limit in ("idle_timeout", "max_duration"):
            with Gateway(settings({"$default": {"echo": True}}, **{limit: "200ms"})) as gateway, Socket(gateway.port()) as socket:
                self.assertEqual(socket.receive(), 1001, limit)

    def test_an_api_key_is_needed_for_the_handshake_only(self):
        sections = {"usage_plans": {"all": {"apis": ["chat/live"]}}, "api_keys": {"app": {"value": KEY, "plans": ["all"]}}}
        with Gateway(settings({"$default": {"echo": True}}, api={"api_key_required": True}, sections=sections)) as gateway:
            with Socket(gateway.port()) as refused, Socket(gateway.port(), fields=[("x-api-key", KEY)]) as admitted:
                self.assertEqual((refused.response.status, admitted.ask("hello")), (403, "hello"))

    def test_a_signature_is_needed_for_the_handshake_only(self):
        iam = {"policies": {"connect": policy(statement("Allow", f"{ARN}/live/$connect"))},
               "users": {"client": user("client", "connect"), "nobody": user("nobody")}}
        routes = {"$default": {"mock": 200, "two_way": True, "response_template": "$context.identity.userArn"}}
        with Gateway(settings(routes, api={"authorizer": "aws_iam"}, sections={"iam": iam})) as gateway:
            def connect(name):
                return self.enterContext(Socket(gateway.port(), sign(key_of(name), "a.test", "/live", expires=60)[0] if name else "/live"))
            self.assertEqual([connect(name).response.status for name in (None, "nobody")], [403, 403])
            self.assertRegex(connect("client").ask("who"), ":user/client$")

    def test_an_address_list_applies_to_clients_and_backends(self):
        with Gateway(settings({"$default": {"echo": True}}, api={"ip": {"deny": ["127.0.0.0/8"]}})) as gateway:
            with Socket(gateway.port()) as socket:
                self.assertEqual((socket.response.status, manage(gateway, "GET").status), (403, 403))

    def test_connections_work_over_tls_and_close_at_an_upgrade_of_the_binary(self):
        with Authority() as authority:
            certificate, key = authority.issue("localhost", "DNS:localhost")
            config = settings({"$default": {"echo": True}}, max_message="1MiB")
            config["listeners"][0]["tls"] = {"certificates": [{"certificate": str(certificate), "key": str(key)}]}
            secure = {"tls": ssl.create_default_context(cafile=authority.certificate), "server_name": "localhost"}
            with Gateway(config) as gateway, Socket(gateway.port(), **secure) as socket:
                self.assertEqual(socket.ask("x" * 500_000), "x" * 500_000)
                self.assertLess(gateway.admin("/upgrade", "POST", AUTHORIZED, "{}").status, 300)
                self.assertEqual(socket.receive(), 1001)
                with Socket(gateway.port(), **secure) as again:
                    self.assertEqual(again.ask("back"), "back")

    def test_mistakes_are_reported_with_their_place(self):
        echo = {"$default": {"echo": True}}
        for config, expected in [
                (settings({"$send": {"echo": True}}), "may start with a dollar sign"), (settings({"send": {}}), "needs exactly one of"),
                (settings({}), "needs a route"), (settings(echo, route_selection="$body.x"), "is not a variable"),
                (settings(echo, max_message="1GiB"), "at most 32MiB"), (settings(echo, api={"protocol": "http"}), "needs `protocol"),
                (settings(echo, api={"stages": {"live": {"methods": {"$default": {"api_key_required": True}}}}}), "only to `$connect`")]:
            with Project({"tidegate.yaml": config}) as folder:
                run = command("validate", "--config", "tidegate.yaml", folder=folder)
                self.assertIn(expected, run.stderr + run.stdout)
                self.assertRegex(run.stderr + run.stdout, r"tidegate.yaml:\d+:\d+: apis\[0\]")
