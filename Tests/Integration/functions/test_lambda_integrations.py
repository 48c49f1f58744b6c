"""Lambda integrations with real function processes: streaming, timeouts, the stage cache, logs, and the offline commands."""
import gzip
import json
import unittest

import h2.settings

from support import http2
from support.harness import wait_until
from support.serverless import AUTHORIZED, Project, command, node_settings, node_with
from support.wire import Truncated, head

HANDLER = """
const fs = require('fs');
const {once} = require('events');
const until = async (file) => { while (!fs.existsSync(file)) await new Promise((wake) => setTimeout(wake, 5)); };
let calls = 0;

exports.proxy = async (event, context) => {
  const query = event.queryStringParameters || {};
  if (query.wait) await until(query.wait);
  if (event.body) return JSON.parse(event.body);
  const body = JSON.stringify({call: ++calls, arn: context.invokedFunctionArn, encoding: event.headers['Accept-Encoding']});
  return {statusCode: Number(query.status || 200), body};
};

exports.custom = async (event) => {
  if (event.fail) throw new Error(event.fail);
  if (event.touch) { await until(event.wait); fs.writeFileSync(event.touch, ''); }
  return event;
};

exports.stream = awslambda.streamifyResponse(async (event, raw) => {
  const plan = JSON.parse(event.body);
  const stream = plan.prelude ? awslambda.HttpResponseStream.from(raw, plan.prelude) : raw;
  stream.write('first');
  if (plan.wait) await until(plan.wait);
  if (plan.fail) throw new Error('broken');
  for (let written = 1; written <= (plan.mebibytes || 0); written++) {
    if (!stream.write(Buffer.alloc(1 << 20, 'x'))) await once(stream, 'drain');
    fs.appendFileSync(plan.progress, '.');
  }
  stream.end('last');
});
"""
JSON = [("Content-Type", "application/json")]
LOG = ("$context.path $context.status $context.integration.status $context.integrationStatus $context.integration.latency "
       "$context.integration.requestId $context.integration.error")


def route(function, kind="aws_proxy", **members):
    uri = f"arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/{function}/invocations"
    return {"x-amazon-apigateway-any-method": {
        "parameters": [{"name": "status", "in": "query", "schema": {"type": "string"}}],
        "responses": {status: {"description": "a response"} for status in ("200", "202", "404")},
        "x-amazon-apigateway-integration": {"type": kind, "httpMethod": "POST", "uri": uri, **members}}}


def document(title, paths, **members):
    return {"openapi": "3.0.1", "info": {"title": title, "version": "1"}, "paths": paths, **members}


NOT_FOUND = {"statusCode": "404", "responseTemplates": {"application/json": "$input.path('$.errorMessage')"}}
REST = document("rest", {
    "/proxy": route("proxy"), "/cached": route("counter", cacheKeyParameters=["method.request.querystring.status"]),
    "/alias": route("proxy:${stageVariables.alias}"), "/late": route("proxy", timeoutInMillis=50), "/closed": route("closed"),
    "/stream": route("stream", responseTransferMode="STREAM"), "/unstreamed": route("proxy", responseTransferMode="STREAM"),
    "/custom": route("custom", "aws", responses={"default": {"statusCode": "200"}, "no .*": NOT_FOUND}),
    "/event": route("custom", "aws", requestParameters={"integration.request.header.X-Amz-Invocation-Type": "'Event'"},
                    responses={"default": {"statusCode": "202"}}),
}, **{"x-amazon-apigateway-minimum-compression-size": 1000})
HTTP = document("http", {"/proxy": route("proxy", payloadFormatVersion="2.0"),
                         "/late": route("proxy", payloadFormatVersion="2.0", timeoutInMillis=50)})


class Served(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        def function(name, **settings):
            return {"runtime": "nodejs20.x", "code": "code", "handler": f"index.{name}", "timeout": "60s", "memory": "1GiB", **settings}

        stage = {"variables": {"alias": "live"}, "access_log": LOG, "execution_log": "info", "data_trace": True,
                 "methods": {"ANY /cached": {"cache": {}}}}
        config = node_settings(
            function_host={"isolation": "none"}, log={"access": "access", "execution": "execution"},
            functions={"proxy": function("proxy"), "counter": function("proxy", concurrency={"max": 1}), "custom": function("custom"),
                       "stream": function("stream"), "closed": function("proxy", concurrency={"max": 0})},
            apis=[{"openapi": "rest.json", "protocol": "rest", "hosts": ["a.test"], "stages": {"s": stage}},
                  {"openapi": "http.json", "protocol": "http", "hosts": ["http.test"]}])
        cls.gateway = cls.enterClassContext(node_with(config, {"rest.json": REST, "http.json": HTTP, "code/index.js": HANDLER}))

    def file(self, name):
        """A path by which this test and a function signal each other."""
        return self.gateway.folder / f"{self.id()}.{name}"

    def ask(self, target, value=None, fields=(), **options):
        with self.gateway.wire(timeout=60) as wire:
            if value is None:
                return wire.request("GET", target, fields, **options)
            return wire.request("POST", target, [*JSON, *fields], json.dumps(value).encode(), **options)

    def begin(self, plan, **options):
        """A connection on which a request for a stream has been sent."""
        wire, body = self.enterContext(self.gateway.wire(timeout=60, **options)), json.dumps(plan, default=str).encode()
        wire.send(head("POST", "/s/stream", [("Content-Length", len(body))]) + body)
        return wire

    def logged(self, part, log="access"):
        path = self.gateway.folder / log
        return wait_until(lambda: [line for line in path.read_text().splitlines() if part in line], f"the {log} log has {part!r}")[-1]

    def test_a_result_cannot_add_header_lines_over_either_http_version(self):
        headers = {"a": "1\r\nInjected: yes\r\n\r\nHTTP/1.1 200 OK", "Content-Length": "1", "Transfer-Encoding": "chunked", "Host": "é",
                   "Keep-Alive": "1", "Upgrade": "h2c", "TE": "x", "empty": "", "long": "x" * 30_000}
        result = {"statusCode": 200, "headers": headers, "body": "whole"}
        for host, path in (("a.test", "/s/proxy"), ("http.test", "/proxy")):
            response = self.ask(path, result, host=host)
            self.assertEqual((response.status, response.body, response.get("injected")), (200, b"whole", None))
            with http2.Client(self.gateway.port(), timeout=60) as client:
                stream = client.request("POST", path, [("content-type", "application/json")], json.dumps(result).encode(), authority=host)
                self.assertEqual((stream.status, bytes(stream.body)), (200, b"whole"))

    def test_a_status_without_a_body_leaves_the_connection_usable(self):
        with self.gateway.wire(timeout=60) as wire:
            for status in (204, 304, 200):
                self.assertEqual(wire.request("POST", "/s/proxy", JSON, b'{"statusCode":%d,"body":"x"}' % status).status, status)
                plan = json.dumps({"prelude": {"statusCode": status}}).encode()
                self.assertEqual(wire.request("POST", "/s/stream", JSON, plan).status, status)

    def test_timeouts_and_throttling_have_the_statuses_of_the_api(self):
        self.addCleanup(self.file("go").touch)
        self.assertEqual(self.ask(f"/s/late?wait={self.file('go')}").status, 504)
        self.assertEqual(self.ask(f"/late?wait={self.file('go')}", host="http.test").status, 503)
        self.assertEqual(self.ask("/s/closed").status, 429)

    def test_a_client_that_leaves_is_logged_and_the_function_serves_on(self):
        with self.gateway.wire() as wire:
            wire.send(head("GET", f"/s/proxy/?wait={self.file('go')}"))
        self.assertRegex(self.logged("/s/proxy/ "), r"^/s/proxy/ 499 - - ")
        self.file("go").touch()
        self.assertEqual(self.ask("/s/proxy").status, 200)

    def test_a_stage_variable_chooses_the_alias(self):
        self.assertTrue(json.loads(self.ask("/s/alias").body)["arn"].endswith(":function:proxy:live"))

    def test_the_stage_cache_stores_successful_results(self):
        first, second = (self.ask("/s/cached", fields=[("Accept-Encoding", "br")]) for _ in range(2))
        self.assertEqual((first.status, first.body), (200, second.body))
        self.assertNotIn("encoding", json.loads(first.body))
        self.assertNotEqual(first.get("x-amzn-requestid"), second.get("x-amzn-requestid"))
        self.assertNotEqual(self.ask("/s/cached?status=500").body, self.ask("/s/cached?status=500").body)

    def test_a_large_result_is_compressed(self):
        response = self.ask("/s/proxy", {"body": "x" * 5000}, [("Accept-Encoding", "gzip")])
        self.assertEqual(gzip.decompress(response.body), b"x" * 5000)

    def test_logs_and_metrics_describe_the_call(self):
        secret = "Bearer " + "s3cret" * 300
        self.ask("/s/proxy", {"statusCode": 418}, [("Authorization", secret)])
        self.assertRegex(self.logged("/s/proxy 418"), r"^/s/proxy 418 418 200 \d+ [0-9a-f-]{36} -$")
        self.ask("/s/proxy", {"status": 200})
        self.assertRegex(self.logged("/s/proxy 502"), r"502 - 200 \d+ \S+ Malformed Lambda proxy response: .*status")
        self.logged("Execution failed: Malformed Lambda proxy response", "execution")
        self.logged("Sending request to function proxy", "execution")
        self.assertNotIn("s3cret", (self.gateway.folder / "execution").read_text())
        self.assertRegex(self.gateway.admin("/metrics", fields=AUTHORIZED).text,
                         r'tidegate_api_integration_latency_seconds_count\{api="rest",[^\n]*route="ANY /proxy"[^\n]*\} [1-9]')

    def test_a_non_proxy_integration_maps_errors_by_pattern(self):
        self.assertEqual(json.loads(self.ask("/s/custom", {"a": 1}).body), {"a": 1})
        response = self.ask("/s/custom", {"fail": "no pet"})
        self.assertEqual((response.status, response.body), (404, b"no pet"))

    def test_an_event_call_is_acknowledged_before_the_function_ends(self):
        response = self.ask("/s/event", {"wait": str(self.file("go")), "touch": str(self.file("done"))})
        self.assertEqual((response.status, response.body), (202, b""))
        self.file("go").touch()
        wait_until(self.file("done").exists, "the function has run")

    def test_a_stream_reaches_the_client_while_the_function_runs(self):
        wire = self.begin({"prelude": {"statusCode": 201, "headers": {"a": "1"}, "cookies": ["b=2", "c=3"]}, "wait": self.file("go")})
        response = wire.read_head()
        self.assertEqual((response.status, response.get("a"), response.all("set-cookie")), (201, "1", ["b=2", "c=3"]))
        while b"first" not in wire.buffer:
            self.assertTrue(wire.fill())
        self.file("go").touch()
        wire.read_body(response)
        self.assertEqual(response.body, b"firstlast")

    def test_a_slow_client_holds_the_function_back(self):
        progress = self.file("progress")
        wire = self.begin({"prelude": {}, "mebibytes": 100, "progress": progress}, receive_buffer=1 << 16)
        response, sizes = wire.read_head(), []

        def has_stalled():
            sizes.append(progress.stat().st_size if progress.exists() else 0)
            return sizes[-1] and sizes[-50:] == sizes[-1:] * 50
        wait_until(has_stalled, "the function has stopped writing", 60)
        self.assertLess(sizes[-1], 50)
        received = len(wire.buffer)
        while not wire.buffer.endswith(b"\r\n0\r\n\r\n"):
            wire.buffer = wire.buffer[-16:]
            self.assertTrue(wire.fill())
            received += len(wire.buffer) - 16
        self.assertEqual((response.status, progress.stat().st_size), (200, 100))
        self.assertGreater(received, 100 << 20)

    def test_a_function_finishes_its_stream_after_the_client_has_left(self):
        progress = self.file("progress")
        wire = self.begin({"prelude": {}, "mebibytes": 40, "progress": progress}, receive_buffer=1 << 16)
        wire.read_head()
        wait_until(progress.exists, "the function writes", 60)
        wire.reset()
        wait_until(lambda: progress.stat().st_size == 40, "the function has written everything", 60)

    def test_a_stream_passes_http2_flow_control(self):
        plan = json.dumps({"prelude": {}, "mebibytes": 3, "progress": str(self.file("progress"))}).encode()
        with http2.Client(self.gateway.port(), timeout=60) as client:
            stream = client.request("POST", "/s/stream", [], plan)
        self.assertEqual((stream.status, bytes(stream.body)), (200, b"first" + b"x" * (3 << 20) + b"last"))

    def test_a_broken_stream_is_visibly_broken(self):
        for length in ("3", "100"):
            with self.assertRaises((Truncated, ConnectionError)):
                self.begin({"prelude": {"headers": {"Content-Length": length}}}).read()
        wire = self.begin({"prelude": {}, "wait": self.file("go"), "fail": True})
        response = wire.read_head()
        self.file("go").touch()
        with self.assertRaises((Truncated, ConnectionError)):
            wire.read_body(response)
        response = self.begin({"prelude": {"headers": {"Content-Length": "9"}}}).read()
        self.assertEqual((response.framing, response.body), ("length", b"firstlast"))

    def test_a_stream_that_continues_after_its_response_gets_no_second_one_over_http2(self):
        pid, window = self.gateway.serving_pid, h2.settings.SettingCodes.INITIAL_WINDOW_SIZE
        for index, prelude in enumerate((None, {"statusCode": "none"})):
            # The closed window keeps the HTTP/2 stream open after the response is complete.
            with self.subTest(prelude), http2.Client(self.gateway.port(), timeout=60, settings={window: 0}) as client:
                progress, stream = self.file(f"progress{index}"), client.start("POST", "/s/stream", end=False)
                client.send(stream, json.dumps({"prelude": prelude, "mebibytes": 16, "progress": str(progress)}).encode(), end=True)
                client.until(lambda stream=stream: client.streams[stream].fields, "the response's head")
                wait_until(lambda path=progress: path.exists() and path.stat().st_size == 16, "the function has written everything")
                client.h2.update_settings({window: 65535})
                client.flush()
                response = client.finish(stream)
                self.assertEqual((response.status, response.reset, list(json.loads(response.body))), (500, None, ["message"]))
        self.assertEqual(self.gateway.serving_pid, pid)

    def test_a_stream_without_a_prelude_gets_500(self):
        self.assertEqual((self.begin({}).read().status, self.ask("/s/unstreamed").status), (500, 500))

    def test_explain_shows_the_function_and_its_event(self):
        done = command("explain", "GET", "http://a.test/s/alias?x=1", "--config", "tidegate.yaml", folder=self.gateway.folder)
        self.assertRegex(done.stdout, r"function +proxy:live, payload 1\.0, buffered\nevent +\{.*\"x\":\"1\"", done.stderr)


class Offline(unittest.TestCase):
    def test_a_case_gives_the_result_and_expects_the_event(self):
        cases = [
            {"name": "result", "request": {"path": "/alias?x=1"}, "function": {"result": {"statusCode": 201, "body": "made"}},
             "expect": {"status": 201, "body": "made", "function": {"name": "proxy:live", "event": {"requestContext": {"stage": "test"}}}}},
            {"name": "error", "request": {"path": "/custom"}, "function": {"error": "no pet"}, "expect": {"status": 404, "body": "no pet"}},
            {"name": "event", "request": {"path": "/event"}, "expect": {"status": 202}},
            {"name": "wrong", "request": {"path": "/proxy"}, "expect": {"function": {"event": {"path": "/other"}}}},
            {"name": "silent", "request": {"path": "/proxy"}, "expect": {"status": 200}},
        ]
        with Project({"rest.json": REST, "t.json": {"api": "rest.json", "variables": {"alias": "live"}, "cases": cases}}) as folder:
            done = command("test", "t.json", folder=folder)
        self.assertEqual((done.returncode, done.stdout.splitlines()[:3]), (1, ["ok    result", "ok    error", "ok    event"]), done.stderr)
        self.assertIn('event json /path: expected "/other", got "/proxy"', done.stdout)
        self.assertIn("does not give its `result` or `error`", done.stdout)


if __name__ == "__main__":
    unittest.main()
