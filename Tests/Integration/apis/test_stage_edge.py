"""What a client can and cannot do to a stage's requests and logs by what it sends: forged fields, paths that lead out, markup in values."""
import csv
import json
import pathlib
import tempfile
import xml.etree.ElementTree

from support.harness import wait_until
from support.stages import REST, document, to
from test_stages import StageTestCase

UUID = "0f8fad5b-d9cb-469f-a165-70867728950e"
SECRET = "s3cr3t-of-the-backend"


class Edge(StageTestCase):
    @classmethod
    def apis(cls, port):
        def mapped(**mappings):
            return {"get": to(port, "/mapped", payloadFormatVersion="1.0", requestParameters=mappings)}
        passed = {"default": {"statusCode": "200"}}
        told = {"application/json": "$input.params('X-Forwarded-For')|$input.params('X-Forwarded-Proto')|$input.params().querystring"}
        rest = document({
            "/told": {"post": to(port, "/told", "http", requestTemplates=told, responses=passed)},
            "/user": {"get": to(port, "/users/{u}/x", requestParameters={"integration.request.path.u": "method.request.querystring.u"})},
            "/signed": {"get": to(port, "/signed", requestParameters={"integration.request.querystring.q": "method.request.header.Authorization"})},
            "/bot": {"get": to(port, "/bot${stageVariables.botToken}/x")}})
        rest["paths"]["/user"]["get"]["parameters"].append({"name": "u", "in": "query", "schema": {"type": "string"}})
        rest["paths"]["/signed"]["get"]["parameters"].append({"name": "Authorization", "in": "header", "schema": {"type": "string"}})
        http = document({
            "/host": mapped(**{"overwrite:header.host": "inner.test"}), "/tenant": mapped(**{"append:header.x-of": "$request.header.tenant"}),
            "/agent": mapped(**{"append:header.x-of": "$context.identity.userAgent", "append:header.x-id": "$context.requestId"}),
            "/files/{p+}": mapped(**{"overwrite:path": "/public/${request.path.p}"}),
            "/query": mapped(**{"overwrite:path": "/public/${request.querystring.p}"})})
        stages = {
            "dev": {"variables": {"botToken": SECRET}, "execution_log": "info", "data_trace": True},
            "xml": {"access_log": '<r agent="$context.identity.userAgent">$context.identity.userAgent</r>'},
            "csv": {"access_log": '$context.stage,$context.identity.userAgent,"$context.identity.userAgent"'}}
        return {"rest": (rest, {**REST, "stages": stages}), "staged": (http, {"protocol": "http", "stages": {"one": {}}}),
                "http": (http, {"protocol": "http", "stages": {"$default": {}, "kept": {"cache": {}}}})}

    @classmethod
    def sections(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        return {"log": {"access": str(cls.folder / "access"), "execution": str(cls.folder / "execution")}}

    def to(self, api, target, *fields, method="GET", body=None):
        return self.ask(method, target, fields, body, host=f"{api}.execute-api.localhost")

    def line(self, part, log="access"):
        return wait_until(lambda: [line for line in (self.folder / log).read_text().splitlines() if part in line], f"a line with {part}")[0]

    def test_templates_see_who_the_client_is_whatever_it_says(self):
        self.upstream.on("/told", lambda x: x.respond(200, [], x.read()))
        forged = ("X-Forwarded-For", "10.0.0.1"), ("X-Forwarded-Proto", "https")
        self.assertEqual(self.to("rest", "/dev/told?a=1", *forged, method="POST", body=b"{}").body, b"10.0.0.1, 127.0.0.1|http|{a=1}")

    def test_a_client_may_name_its_request_by_a_uuid(self):
        self.assertEqual(self.to("rest", "/dev/user?u=1", ("x-amzn-RequestId", UUID)).get("x-amzn-requestid"), UUID)
        self.assertNotEqual(self.to("rest", "/dev/user?u=1", ("x-amzn-RequestId", "mine")).get("x-amzn-requestid"), "mine")

    def test_a_clients_secret_stays_out_of_the_log_under_any_name(self):
        self.assertEqual(self.to("rest", "/dev/signed", ("Authorization", "Bearer of+the=client; more")).status, 200)
        self.assertIn("client", self.upstream.seen[-1].target)
        self.assertRegex(self.line("/signed?q=", "execution"), r"/signed\?q=Bearer(%20|\+)\*+%3B(%20|\+)more$")

    def test_an_http_api_may_map_the_host(self):
        self.assertEqual(self.to("http", "/host").status, 200)
        self.assertEqual(self.upstream.seen[-1].all("host"), ["inner.test"])

    def test_what_is_mapped_into_a_path_is_decoded_once_and_stays_below_it(self):
        pid = self.gateway.serving_pid
        for target, sent in (("/files/%252e%252e/admin", "/public/%252e%252e/admin"), ("/query?p=100%25", "/public/100%25?p=100%25")):
            with self.subTest(target):
                self.assertEqual(self.to("http", target).status, 200)
                self.assertEqual(self.upstream.seen[-1].target, sent)
        for api, target in (("http", "/query?p=..%2Fadmin"), ("http", "/query?p=..%5Cadmin"), ("http", "/query?p=..;/admin"),
                            ("rest", "/dev/user?u=..%2F..%2Fadmin"), ("rest", "/dev/user?u=%252e%252e")):
            with self.subTest(target), self.gateway.wire() as wire:
                self.assertEqual([wire.request("GET", target, host=f"{api}.execute-api.localhost").status for _ in range(2)], [400, 400])
        self.assertEqual(self.gateway.serving_pid, pid, "a refused request has crashed the serving process")

    def test_the_stage_cache_of_an_http_api_keeps_apart_what_its_mappings_do(self):
        self.upstream.on("/mapped", lambda x: x.respond(200, [], x.request.get("x-of", "").encode()))
        for target, field in (("/kept/tenant", "Tenant"), ("/kept/agent", "User-Agent")):
            self.assertEqual([self.to("http", target, (field, name)).body for name in "aba"], [b"a", b"b", b"a"])
        self.assertEqual(len(self.upstream.seen), 4)

    def test_no_value_breaks_a_line_of_xml_or_csv(self):
        agent = '</r><r a="1">&,'
        self.to("rest", "/xml/user?u=1", ("User-Agent", agent))
        record = xml.etree.ElementTree.fromstring(self.line("<r agent"))
        self.assertEqual((record.get("agent"), record.text), (agent, agent))
        self.to("rest", "/csv/user?u=1", ("User-Agent", agent))
        self.assertEqual([json.loads(f'"{cell}"') for cell in next(csv.reader([self.line("csv,")]))], ["csv", agent, agent])

    def test_an_http_api_names_a_request_for_a_stage_that_it_has_not(self):
        answer = self.to("staged", "/none")
        self.assertEqual((answer.status, answer.body, answer.get("x-request-id")), (404, b'{"message":"Not Found"}', None))
        self.assertTrue(answer.get("apigw-requestid"))

    def test_the_id_that_a_client_was_told_finds_its_line(self):
        told = self.to("http", "/host").get("apigw-requestid")
        self.assertEqual(json.loads(self.line(told))["extended_request_id"], told)

    def test_a_secret_variable_stands_in_no_execution_log(self):
        self.to("rest", "/dev/bot")
        self.assertEqual(self.upstream.seen[-1].target, f"/bot{SECRET}/x")
        self.line("/bot***/x", "execution")
        self.assertNotIn(SECRET, (self.folder / "execution").read_text())


class Models(StageTestCase):
    """References as drafts after the fourth have them, in an OpenAPI 3.1 document."""

    SCHEMAS = {
        "Pet": {"type": "object", "properties": {"age": {"type": "integer"}}},
        "Anchored": {"$defs": {"n": {"$anchor": "n", "type": "integer"}}, "items": {"$ref": "#n"}}, "Nothing": False}
    # The body's schema, a body that it takes, and one that it does not.
    BODIES = {
        "beside": ({"$ref": "#/components/schemas/Pet", "required": ["age"]}, '{"age":1}', "{}"),
        "into": ({"$ref": "#/components/schemas/Pet/properties/age"}, "1", "{}"),
        "anchor": ({"$ref": "#/components/schemas/Anchored"}, "[1]", '["a"]'),
        "meta": ({"allOf": [{"$ref": "http://json-schema.org/draft-04/schema#"}]}, '{"type":"string"}', '{"type":1}'),
        "boolean": ({"not": {"$ref": "#/components/schemas/Nothing"}, "type": "null"}, "null", "1")}

    @classmethod
    def apis(cls, port):
        text = document({f"/{name}": {"post": to(port, "/")} for name in cls.BODIES}, request_validator="body",
                        request_validators={"body": {"validateRequestBody": True}})
        for name, (schema, _, _) in cls.BODIES.items():
            text["paths"][f"/{name}"]["post"]["requestBody"] = {"content": {"application/json": {"schema": schema}}}
        return {"rest": ({**text, "openapi": "3.1.0", "components": {"schemas": cls.SCHEMAS}}, REST)}

    def test_each_form_of_reference_decides(self):
        for name, (_, good, bad) in self.BODIES.items():
            with self.subTest(name):
                self.assertEqual([self.ask("POST", f"/dev/{name}", body=body.encode()).status for body in (good, bad)], [200, 400])
