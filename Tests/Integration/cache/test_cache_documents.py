"""The response cache between the stages of OpenAPI documents and their backends, on three nodes. The rules of HTTP are
test_cache_table.py's; here is what stages add to them."""
import contextlib
import gzip
import itertools
import json
import random
import time
import unittest
import urllib.parse

from support import http2
from support.cache_cluster import FRESH, Gated, agree, all_of
from support.cluster_nodes import LONG_TIMEOUTS
from support.harness import free_port, wait_until
from support.stages import ANY, document, serve_together, to
from support.upstream import Upstream
from support.wire import Truncated, head

KEY = "acme-0123456789abcdef"
LARGE = random.Random(1).randbytes(6 << 20)


def pets(port):
    answer = {"default": {"statusCode": "200", "responseTemplates": {"application/json": "$input.body for $input.params('X-Name')"}}}
    answer["default"]["responseParameters"] = {"method.response.header.X-Told": "integration.response.header.X-Own"}
    by_tenant = {"integration.request.querystring.tenant": "method.request.header.X-Tenant"}
    text = document({
        "/plain/{proxy+}": {ANY: to(port)}, "/keyed/{proxy+}": {"get": to(port)}, "/off/{proxy+}": {"get": to(port)},
        "/mapped/{proxy+}": {ANY: to(port, type="http", responses=answer)}, "/tenant/{proxy+}": {ANY: to(port, requestParameters=by_tenant)},
        "/hasty/{proxy+}": {"get": to(port, timeoutInMillis=2000)},
        "/colour": {ANY: to(port, "/${stageVariables.colour}")}, "/down/{proxy+}": {"get": to(free_port())}}, minimum_compression_size=1000)
    text["paths"]["/tenant/{proxy+}"][ANY]["parameters"].append({"name": "X-Tenant", "in": "header", "schema": {"type": "string"}})
    text["paths"]["/mapped/{proxy+}"][ANY]["responses"]["200"]["headers"] = {"X-Told": {"schema": {"type": "string"}}}
    return text


class Documents(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        stack = cls.enterClassContext(contextlib.ExitStack())
        cls.upstream = stack.enter_context(Upstream())
        methods = {"GET /keyed/{proxy+}": {"api_key_required": True}, "GET /off/{proxy+}": {"cache": {"enabled": False}}}
        split = {"variables": {"colour": "blue"}, "canary": {"percent": 50, "variables": {"colour": "green"}}}
        settings = {"protocol": "rest", "cache": {"purge_method": True}, "stages": {"dev": {"methods": methods}, "split": split}}
        cls.nodes = serve_together(
            stack, {"pets": (pets(cls.upstream.port), settings)}, LONG_TIMEOUTS, cache={"ram": "16MiB", "disk": "512MiB"},
            api_keys={"acme": {"value": KEY, "plans": ["gold"]}}, usage_plans={"gold": {"apis": ["pets"]}})
        agree(cls.nodes, "abc")

    def setUp(self):
        self.upstream.clear()
        numbers = itertools.count(1)
        self.upstream.on(None, lambda x: x.respond(200, [FRESH], str(next(numbers) if x.request.method == "GET" else "done").encode()))

    def bodies(self, target, fields=()):
        return [node.get(target, fields).body.decode() for node in self.nodes]

    def test_templates_run_for_each_client_on_what_is_kept_for_all(self):
        answers = [node.get("/dev/mapped/a", [("X-Name", name)]) for node, name in zip(self.nodes, ("Ada", "Bob", "Cy"))]
        self.assertEqual([a.body for a in answers], [b"1 for Ada", b"1 for Bob", b"1 for Cy"])
        self.assertEqual(["; hit" in a.get("cache-status") for a in answers], [False, True, True])
        self.assertEqual(len({a.get("x-amzn-requestid") for a in answers}), 3)
        self.assertEqual([name for name, _ in self.upstream.last().fields if name.lower().startswith("tidegate")], [])

    def test_only_if_cached_reaches_no_backend_with_a_body_either(self):
        answer = self.nodes[0].get("/dev/plain/body", [("Cache-Control", "only-if-cached")], body=b"x")
        self.assertEqual((answer.status, self.upstream.seen), (504, []))

    def test_a_backends_field_is_mapped_at_every_node(self):
        self.upstream.on("/own", lambda x: x.respond(200, [FRESH, ("X-Own", "1")], b""))
        self.assertEqual([node.get("/dev/mapped/own").get("x-told") for node in self.nodes], ["1"] * 3)

    def test_what_a_mapping_puts_into_the_backends_url_tells_responses_apart(self):
        self.assertEqual([self.bodies("/dev/tenant/a", [("X-Tenant", t)]) for t in "xyx"], [["1"] * 3, ["2"] * 3, ["1"] * 3])
        self.nodes[0].get("/dev/tenant/a", method="POST", body=b"")
        wait_until(lambda: "2" not in self.bodies("/dev/tenant/a", [("X-Tenant", "y")]), "a change reaches every tenant's response")

    def test_what_may_be_one_callers_is_not_shared(self):
        for target, fields in (("/dev/keyed/a", [("x-api-key", KEY)]), ("/dev/mapped/b", [("Authorization", "Bearer a")]),
                               ("/dev/plain/a", [("X-Forwarded-Host", "evil.test")]), ("/dev/off/a", [])):
            with self.subTest(target):
                self.assertEqual(len(set(self.bodies(target, fields))), 3)

    def test_a_change_whose_answer_is_mapped_makes_stale(self):
        for number, node in enumerate(self.nodes, 1):
            self.assertEqual(self.bodies("/dev/mapped/c"), [f"{number} for "] * 3)
            self.assertEqual(node.get("/dev/mapped/c", method="PUT", body=b"{}").body, b"done for ")

    def test_a_change_with_a_long_compressed_answer_is_answered_whole(self):
        self.upstream.on("/long", lambda x: x.respond(200, [("Content-Type", "text/plain")], LARGE))
        self.assertTrue(gzip.decompress(self.nodes[0].get("/dev/plain/long", [("Accept-Encoding", "gzip")], "POST", b"").body) == LARGE)

    def test_a_canary_has_its_own_and_both_become_stale(self):
        for wanted in ({"1", "2"}, {"3", "4"}):
            self.assertEqual({body for _ in range(15) for body in self.bodies("/split/colour")}, wanted)
            self.nodes[0].get("/split/colour", method="DELETE")

    def test_operators_find_and_purge_by_the_clients_url(self):
        url = "http://a.test/dev/plain/p?x=1"
        self.assertEqual(self.bodies("/dev/plain/p?x=1"), ["1"] * 3)
        found = [json.loads(node.admin("/cache?url=" + urllib.parse.quote(url, safe="")).text)["entries"] for node in self.nodes]
        self.assertEqual({entry["status"] for entries in found for entry in entries}, {200})
        ranks = json.loads(self.nodes[0].admin("/ring?scope=cluster&key=" + urllib.parse.quote(url, safe="")).text)["nodes"]
        self.assertEqual({name for name, view in ranks.items() if view}, set("abc"))
        self.nodes[1].admin("/purge?wait=5s", "POST", {"Content-Type": "application/json"}, json.dumps({"url": url}))
        wait_until(lambda: "1" not in self.bodies("/dev/plain/p?x=1"), "it is purged")
        kept = set(self.bodies("/dev/plain/p?x=1"))
        self.assertIn("purged", json.loads(self.nodes[2].get("/dev/plain/p?x=1", method="PURGE").body))
        wait_until(lambda: not kept & set(self.bodies("/dev/plain/p?x=1")), "it is purged again")

    def test_a_backend_that_fails_is_told_in_the_apis_words_at_every_node(self):
        self.upstream.on("/reset", lambda x: x.reset())
        for node, target in itertools.product(self.nodes, ("/dev/down/a", "/dev/plain/reset")):
            answer = node.get(target)
            self.assertEqual((answer.status, json.loads(answer.body)), (504, {"message": "Network error communicating with endpoint"}))
            self.assertIsNone(answer.get("tidegate-fault"))
            with http2.Client(node.port()) as client:
                self.assertEqual(bytes(client.request(path=target).body), answer.body)

    def test_the_backend_gets_the_same_request_whichever_node_sends_it(self):
        self.upstream.on("/id", lambda x: x.respond(200, [("Cache-Control", "no-store")], x.request.get("x-request-id", "none").encode()))
        self.assertEqual(self.bodies("/dev/plain/id", [("X-Request-Id", "mine")]), ["mine"] * 3)
        self.assertEqual(self.bodies("/dev/plain/id"), ["none"] * 3)

    def test_the_integrations_timeout_ends_a_body_that_stalls_and_none_that_keeps_coming(self):
        def trickle(exchange):
            exchange.send(f"HTTP/1.1 200 OK\r\nCache-Control: {exchange.request.target[1:]}\r\nContent-Length: 30\r\n\r\n".encode())
            for _ in range(30):
                time.sleep(0.1)
                exchange.send(b".")
        self.upstream.on(None, trickle)
        asked = [lambda n=n, c=c: n.get(f"/dev/hasty/{c}").body for n in self.nodes for c in ("max-age=60", "no-store")]
        self.assertEqual(all_of(asked), [b"." * 30] * 6)
        self.addCleanup(Gated(self.upstream, "/stalls", b"a", b"b").go.set)
        with self.assertRaises(Truncated):
            self.nodes[0].get("/dev/hasty/stalls")

    def test_the_integrations_timeout_ends_a_resumed_body_that_stalls(self):
        gate = Gated(self.upstream, "/stalls-long", LARGE[:100_000], b"b")
        self.addCleanup(gate.go.set)

        def expect_truncation(node):
            with self.assertRaises(Truncated):
                node.get("/dev/hasty/stalls-long")
        all_of([lambda node=node: expect_truncation(node) for node in self.nodes])

    def test_clients_of_all_nodes_follow_one_fetch_and_may_leave_it(self):
        gate = Gated(self.upstream, "/gated", b"a" * 100, b"b" * 100)
        self.addCleanup(gate.go.set)
        wires = [self.enterContext(node.wire()) for node in self.nodes * 2]
        for wire in wires:
            wire.send(head("GET", "/dev/plain/gated"))
            self.assertEqual((wire.read_head().status, wire.take(100)), (200, gate.first))
        for wire in wires[:3]:
            wire.reset()
        gate.go.set()
        self.assertEqual([wire.take(100) for wire in wires[3:]], [gate.rest] * 3)
        self.assertEqual(gate.asked(), 1)

    def test_long_bodies_come_whole_by_either_protocol_compressed_or_not(self):
        def by_http1(node, target, fields):
            with node.wire(receive_buffer=1 << 16, timeout=30) as wire:
                return wire.request("GET", target, fields).body

        def by_http2(node, target, fields):
            with http2.Client(node.port(), timeout=30) as client:
                return bytes(client.request(path=target, fields=fields).body)

        for name, control in (("kept", FRESH), ("unkept", ("Cache-Control", "no-store"))):
            self.upstream.on(f"/{name}", lambda x, control=control: x.respond(200, [control, ("Content-Type", "text/plain")], LARGE))
            for fields, decoded in (([], bytes), ([("accept-encoding", "gzip")], gzip.decompress)):
                with self.subTest(name, fields=fields):
                    bodies = all_of([lambda n=n, by=by: by(n, f"/dev/plain/{name}", fields) for n in self.nodes for by in (by_http1, by_http2)])
                    self.assertEqual([decoded(body) == LARGE for body in bodies], [True] * 6)

    def test_hits_follow_each_other_on_one_connection(self):
        for node in self.nodes:
            with node.wire() as wire:
                wire.send(head("GET", "/dev/plain/piped") * 20)
                self.assertEqual([wire.read().body for _ in range(20)], [b"1"] * 20)
            with http2.Client(node.port()) as client:
                self.assertEqual([bytes(client.request(path="/dev/plain/piped").body) for _ in range(3)], [b"1"] * 3)


if __name__ == "__main__":
    unittest.main()
