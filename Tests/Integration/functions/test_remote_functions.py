"""Integrations with functions at AWS, against a mock of the Lambda Invoke API. Signatures are checked by botocore."""
import json
import struct
import unittest
import urllib.parse
import zlib

from support.aws_mock import Service, payload, signed_by
from support.certificates import Authority
from support.harness import Gateway, configuration, wait_until

ARN = "arn:aws:lambda:eu-west-1:123456789012:function:"
SECRET, TOKEN = "the/secret+key", "the+session/token="
KEYS = {"AWS_ACCESS_KEY_ID": "AKIDEXAMPLE", "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_SESSION_TOKEN": TOKEN}


def route(function, kind="aws_proxy", **members):
    uri = f"arn:aws:apigateway:eu-west-1:lambda:path/2015-03-31/functions/{function}/invocations"
    return {"x-amazon-apigateway-any-method": {
        "responses": {"202": {"description": "accepted"}},
        "x-amazon-apigateway-integration": {"type": kind, "httpMethod": "POST", "uri": uri, **members}}}


DOCUMENT = {"openapi": "3.0.1", "info": {"title": "remote", "version": "1"}, "paths": {
    "/named": route("legacy"), "/alias": route("legacy:${stageVariables.alias}"), "/latest": route(ARN + "other:$LATEST"),
    "/variable": route(ARN + "${stageVariables.function}"), "/stream": route("legacy", responseTransferMode="STREAM"),
    "/event": route("legacy", "aws", requestParameters={"integration.request.header.X-Amz-Invocation-Type": "'Event'"},
                    responses={"default": {"statusCode": "202"}})}}


def gateway_for(endpoint, environment):
    config = configuration(
        upstreams={}, functions={"legacy": {"remote": ARN + "legacy"}},
        apis=[{"openapi": "api.json", "protocol": "rest", "stages": {"s": {"variables": {"alias": "live", "function": "chosen"}}}}])
    return Gateway(config, {"AWS_ENDPOINT_URL": endpoint, **environment}, {"api.json": json.dumps(DOCUMENT).encode()})


def message(event, body):
    headers = b"".join(
        bytes([len(name)]) + name + struct.pack(">BH", 7, len(value)) + value
        for name, value in ((b":message-type", b"event"), (b":event-type", event)))
    prelude = struct.pack(">II", 16 + len(headers) + len(body), len(headers))
    start = prelude + struct.pack(">I", zlib.crc32(prelude)) + headers + body
    return start + struct.pack(">I", zlib.crc32(start))


def echo(call):
    if call.fields["x-amz-invocation-type"] == "Event":
        return 202, {}, b""
    if call.target.endswith("/response-streaming-invocations"):
        chunks = (b'{"statusCode": 201}' + bytes(8), b"first ", b"x" * 1_000_000)
        return 200, {}, b"".join(message(b"PayloadChunk", chunk) for chunk in chunks) + message(b"InvokeComplete", b"{}")
    return 200, {}, {"statusCode": 200, "body": payload(call)["path"]}


class Calls(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.service = cls.enterClassContext(Service(echo))
        cls.gateway = cls.enterClassContext(gateway_for(cls.service.url, KEYS))

    def setUp(self):
        self.service.respond, self.service.calls = echo, []

    def test_each_way_to_name_a_function_is_called_with_a_valid_signature(self):
        targets = {"/named": "legacy", "/alias": "legacy:live", "/latest": "other:$LATEST", "/variable": "chosen"}
        for path, function in targets.items():
            response = self.gateway.get("/s" + path)
            self.assertEqual((response.status, response.body.decode()), (200, path))
            call = self.service.calls[-1]
            url = urllib.parse.urlsplit(call.target)
            named = [urllib.parse.unquote(url.path.split("/")[3]), *urllib.parse.parse_qs(url.query).get("Qualifier", [])]
            self.assertEqual(":".join(named), ARN + function)
            key, region, service, fields = signed_by(call, SECRET)
            self.assertEqual((key, region, service, call.fields["x-amz-security-token"]), ("AKIDEXAMPLE", "eu-west-1", "lambda", TOKEN))
            self.assertLessEqual({"host", "x-amz-security-token", "x-amz-invocation-type"}, fields)
        self.assertEqual(len({call.client for call in self.service.calls}), 1, "one connection carries all calls")

    def test_an_event_is_acknowledged_and_a_stream_is_passed_on(self):
        self.assertEqual(self.gateway.get("/s/event", method="POST", body=b'{"a": 1}').status, 202)
        self.assertEqual(payload(self.service.calls[0]), {"a": 1})
        response = self.gateway.get("/s/stream")
        self.assertEqual((response.status, response.body), (201, b"first " + b"x" * 1_000_000))

    def test_failures_reach_the_client_without_detail_and_are_not_repeated(self):
        results = [(200, {"X-Amz-Function-Error": "Unhandled"}, {"errorMessage": "detail"}), (429, {}, {"message": "detail"}),
                   (403, {"x-amzn-ErrorType": "InvalidSignatureException"}, {"message": f"detail {TOKEN}"}), (503, {}, b"detail")]
        for result, status in zip(results, (502, 429, 500, 500)):
            self.service.respond = lambda _, result=result: result
            response = self.gateway.get("/s/named")
            self.assertEqual(response.status, status, result)
            self.assertNotIn(b"detail", response.body)
        self.assertEqual(len(self.service.calls), len(results))
        self.assertNotIn(TOKEN, self.gateway.process.output)


class Access(unittest.TestCase):
    def test_the_certificate_and_its_name_are_verified(self):
        authority = self.enterContext(Authority())
        service = self.enterContext(Service(echo, authority.issue("lambda", "DNS:localhost")))
        trusted = {"AWS_CA_BUNDLE": str(authority.certificate)}
        for host, trust, is_accepted in (("localhost", {}, False), ("127.0.0.1", trusted, False), ("localhost", trusted, True)):
            with gateway_for(f"https://{host}:{service.server_port}", {**KEYS, **trust}) as gateway:
                status = gateway.get("/s/named").status
            self.assertEqual((status // 100, len(service.calls)), (2, 1) if is_accepted else (5, 0), (host, trust))

    def test_missing_credentials_are_explained_in_the_log_and_nothing_is_sent(self):
        with Service(echo) as service, gateway_for(service.url, {}) as gateway:
            self.assertNotIn("credentials", gateway.process.output)
            self.assertEqual([gateway.get("/s/named").status for _ in range(3)], [500] * 3)
            wait_until(lambda: "set AWS_ACCESS_KEY_ID" in gateway.process.output, "the log says how to provide credentials")
            self.assertEqual(service.calls, [])


if __name__ == "__main__":
    unittest.main()
