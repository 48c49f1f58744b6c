"""Details of REST APIs that real clients, templates and backends rely on."""
import gzip
import json
import pathlib
import subprocess
import unittest

from support.harness import Gateway, binary, configuration, wait_until
from support.upstream import Upstream

JSON = [("Content-Type", "application/json")]
IDENTITY = "#foreach($k in $context.identity.keySet())$k=$util.escapeJavaScript($context.identity.get($k)),#end"
SIZES = "#foreach($size in $method.request.multivaluequerystring.get('size'))<$size>#end"


def operation(integration, response=None, **members):
    headers = {name.rsplit(".", 1)[1]: {"schema": {"type": "string"}} for name in (response or {}).get("responseParameters", {})}
    integration = {"responses": {"default": {"statusCode": "200", **(response or {})}}, **integration}
    return {"responses": {"200": {"description": "ok", "headers": headers}}, "x-amazon-apigateway-integration": integration, **members}


def mock(template, **members):
    integration = {"type": "mock", "requestTemplates": {"application/json": '{"statusCode": 200}'}}
    return operation(integration, {"responseTemplates": {"application/json": template}}, **members)


def document(port):
    def http(**members):
        return {"type": "http", "httpMethod": "GET", "uri": f"http://127.0.0.1:{port}/zipped", **members}

    tenant = [{"name": "X-Tenant", "in": "header", "required": True, "schema": {"type": "string"}}]
    numbers = {"content": {"application/json": {"schema": {"type": "array", "items": {"type": "integer"}}}}}
    encoding = {"method.response.header.Content-Encoding": "integration.response.header.Content-Encoding"}
    paths = {
        "/colour": {"get": mock("$input.params('colour')", parameters=[{"name": "colour", "in": "query", "schema": {"type": "string"}}])},
        "/identity": {"get": mock(IDENTITY)},
        "/sizes": {"get": mock(SIZES)},
        "/numbers": {"post": mock("valid", requestBody=numbers)},
        "/tenant": {"get": operation(
            http(requestParameters={"integration.request.querystring.tenant": "method.request.header.X-Tenant"}),
            {"responseTemplates": {"application/json": "$input.params('X-Tenant')"}}, parameters=tenant)},
        "/plain": {"get": operation(http())},
        "/template": {"get": operation(http(), {"responseTemplates": {"text/plain": "$input.path('$.name')"}})},
        "/encoded": {"get": operation(http(), {"responseParameters": encoding})},
    }
    return {"openapi": "3.0.1", "info": {"title": "parity", "version": "1"}, "paths": paths, "x-amazon-apigateway-request-validator": "all",
            "x-amazon-apigateway-request-validators": {"all": {"validateRequestBody": True, "validateRequestParameters": True}}}


class Parity(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.upstream = cls.enterClassContext(Upstream())
        cls.upstream.on(None, lambda x: x.respond(200, [*JSON, ("content-encoding", "gzip")], gzip.compress(b'{"name":"Rex"}')))
        api = {"openapi": "api.json", "protocol": "rest", "hosts": ["*"],
               "stages": {"s": {"access_log": "$context.identity.userAgent,$context.resourcePath,$context.identity.user"}}}
        config = configuration(upstreams={}, apis=[api], log={"access": "access"})
        cls.gateway = cls.enterClassContext(Gateway(config, files={"api.json": json.dumps(document(cls.upstream.port)).encode()}))

    def test_a_semicolon_ends_a_query_parameter(self):
        self.assertEqual(self.gateway.get("/s/colour?colour=red;size=9").body, b"red")
        self.assertEqual(self.gateway.get("/s/colour?colour=red%3Bblue").body, b"red;blue")

    def test_a_template_lists_all_values_of_a_parameter(self):
        self.assertEqual(self.gateway.get("/s/sizes?size=s&other=1&size=xl").body, b"<s><xl>")

    def test_identity_has_its_null_members_too(self):
        members = dict(pair.split("=") for pair in self.gateway.get("/s/identity").body.decode().split(",")[:-1])
        self.assertEqual((len(members), members["sourceIp"], members["userArn"], members["cognitoIdentityId"]), (12, "127.0.0.1", "", ""))

    def test_a_validated_header_is_mapped_in_any_letter_case(self):
        self.assertEqual(self.gateway.get("/s/tenant", [("x-tenant", "acme")]).body, b"acme")
        self.assertEqual(self.upstream.seen[-1].target, "/zipped?tenant=acme")

    def test_a_compressed_response_is_not_mangled(self):
        plain, encoded = self.gateway.get("/s/plain"), self.gateway.get("/s/encoded")
        self.assertEqual((plain.body, plain.get("content-encoding")), (b'{"name":"Rex"}', None))
        self.assertEqual((gzip.decompress(encoded.body), encoded.get("content-encoding")), (b'{"name":"Rex"}', "gzip"))
        self.assertEqual(self.gateway.get("/s/template").body, b"Rex")

    def test_a_body_of_9_mib_is_validated(self):
        with self.gateway.wire(timeout=120) as wire:
            self.assertEqual(wire.request("POST", "/s/numbers", JSON, b"[" + b"1234567," * (9 << 17) + b"1]").body, b"valid")

    def test_a_csv_log_holds_no_formula(self):
        for agent in ("=1+1", "+1", "-1", "@A1"):
            self.gateway.get("/s/colour", [("User-Agent", agent)])
            line = f"'{agent},/colour,-"
            wait_until(lambda line=line: line in (self.gateway.folder / "access").read_text().splitlines(), f"the log has {line}")

    def test_a_swagger_export_has_the_media_types_of_templates(self):
        command = [binary(), "definition", "export", pathlib.Path(self.gateway.folder, "api.json"), "--format", "swagger"]
        paths = json.loads(subprocess.run(command, capture_output=True, check=True, timeout=60).stdout)["paths"]
        self.assertEqual(paths["/colour"]["get"]["consumes"], ["application/json"])
        self.assertEqual(paths["/template"]["get"]["produces"], ["text/plain"])
        self.assertIs(paths["/colour"]["get"]["parameters"][0]["required"], False)


if __name__ == "__main__":
    unittest.main()
