"""What clients try on stages: to get past a validator, to choose what others are given, to make much of a few bytes."""
import gzip
import json
import unittest
import urllib.parse

from support.stages import REST, document, to
from test_stages import StageTestCase

JSON = ("Content-Type", "application/json")
SECRET = "a-secret-of-the-stage"
PASSED = {"default": {"statusCode": "200"}}


class Hostile(StageTestCase):
    @classmethod
    def apis(cls, port):
        def mapped(**parameters):
            return {f"integration.request.querystring.{name}": source for name, source in parameters.items()}
        copied = "#set($context.responseOverride.header.Connection = $input.params('c'))"
        language = "method.request.header.Accept-Language"
        rest = document({
            "/checked": {"post": to(port, "/echo")}, "/plain": {"get": to(port, "/echo")},
            "/language": {"get": to(port, "/echo", "http", requestParameters=mapped(l=language), cacheKeyParameters=[language], responses=PASSED)},
            "/copied": {"get": to(port, "/echo", "http", responses={"default": {"statusCode": "200", "responseTemplates": {JSON[1]: copied}}})},
            "/spaced": {"get": to(port, "/echo?in=${stageVariables.text}")},
            "/mapped": {"get": to(port, "/echo", requestParameters=mapped(text="stageVariables.text"))},
            "/host": {"get": to(port, "/echo", host="127.0.0.1${stageVariables.text}")},
            "/secret": {"get": to(port, "/echo", requestParameters=mapped(key="stageVariables.apiKey", l=language))},
        }, request_validators={"body": {"validateRequestBody": True}})
        for operations in rest["paths"].values():
            for operation in operations.values():
                operation["parameters"].append({"name": "Accept-Language", "in": "header", "schema": {"type": "string"}})
        rest["paths"]["/checked"]["post"].update({
            "x-amazon-apigateway-request-validator": "body", "requestBody": {"content": {JSON[1]: {"schema": {"type": "object"}}}}})
        http = document({
            "/me": {"get": to(port, "/echo", "http", requestParameters=mapped(u="method.request.header.X-User"), responses=PASSED)},
            "/tenant": {"get": to(port, "/echo", payloadFormatVersion="1.0", requestParameters={"append:querystring.t": "$request.header.t"})}})
        http["paths"]["/me"]["get"]["parameters"].append({"name": "X-User", "in": "header", "schema": {"type": "string"}})
        stages = {"dev": {"remap_headers": False, "variables": {"text": " HTTP/1.0 b"}}, "kept": {"cache": {}},
                  "shared": {"methods": {"GET /secret": {"http_cache": {}}}, "variables": {"apiKey": SECRET}}}
        return {"rest": (rest, {**REST, "stages": stages}), "http": (http, {"protocol": "http", "stages": {"kept": {"cache": {}}}})}

    def setUp(self):
        super().setUp()
        self.upstream.on("/echo", lambda x: x.respond(200, [], x.request.target.encode()))

    def to(self, api, target, *fields, body=None):
        return self.ask("GET" if body is None else "POST", target, fields, body, host=f"{api}.execute-api.localhost")

    def test_a_second_content_type_does_not_turn_the_validator_off(self):
        self.assertEqual(self.to("rest", "/dev/checked", JSON, ("Content-Type", "text/plain"), body=b"[]").status, 400)
        self.assertEqual(self.to("rest", "/dev/checked", JSON, JSON, body=b"{}").status, 200)

    def test_codings_within_codings_make_no_more_than_one(self):
        for spaces, status in ((1000, 200), (5 << 20, 413)):
            body = gzip.compress(gzip.compress(b"{}" + b" " * spaces))
            self.assertEqual(self.to("rest", "/dev/checked", JSON, ("Content-Encoding", "gzip, gzip"), body=body).status, status)
        body = gzip.compress(b"{}" + b" " * (5 << 20), 9)
        self.assertEqual(self.to("rest", "/dev/checked", JSON, ("Content-Encoding", "gzip"), body=body).status, 200)

    def test_a_query_is_passed_on_or_refused_and_never_left_out(self):
        self.assertIn(b"id=7", self.to("rest", "/dev/plain?id=7" + "&a" * 1023).body)
        self.assertEqual(self.to("rest", "/dev/plain?id=7" + "&a" * 1024).status, 414)

    def test_callers_of_an_http_api_with_responses_get_their_own(self):
        self.assertEqual([self.to("http", "/kept/me", ("X-User", name)).body for name in "ab"], [b"/echo?u=a", b"/echo?u=b"])

    def test_lines_that_mappings_tell_apart_share_no_response(self):
        self.assertEqual(self.to("rest", "/kept/language", ("Accept-Language", "de"), ("Accept-Language", "en")).body, b"/echo?l=en")
        self.assertIn(b"de", self.to("rest", "/kept/language", ("Accept-Language", "de,en")).body)
        self.to("http", "/kept/tenant", ("T", ""))
        self.to("http", "/kept/tenant")
        self.assertEqual(len(self.upstream.seen), 4)

    def test_no_template_speaks_for_the_connection(self):
        self.assertNotIn("t1", self.to("rest", "/dev/copied?c=" + ",".join(f"t{n}" for n in range(100))).get("connection") or "")

    def test_spaces_in_a_variable_do_not_end_the_request_target(self):
        self.assertEqual(self.to("rest", "/dev/spaced").body, b"/echo?in=%20HTTP/1.0%20b")
        self.assertEqual(urllib.parse.unquote_plus(self.to("rest", "/dev/mapped").body.decode()), "/echo?text= HTTP/1.0 b")
        self.assertEqual(self.to("rest", "/dev/host").status, 500)

    def test_the_key_of_an_entry_shows_no_variable(self):
        shown = self.gateway.admin(f"/cache?url=http://127.0.0.1:{self.gateway.port()}/shared/secret").text
        self.assertTrue(json.loads(shown)["keys"])
        self.assertNotIn(SECRET.encode().hex(), shown)


if __name__ == "__main__":
    unittest.main()
