"""API Gateway's management API: every operation of botocore's models, JWT authorizers of REST APIs, and AWS's defaults."""
import json
import os
import re
import textwrap
from collections.abc import Callable

from support.deployers import ClientError, client, mock_api, replace, respond_with, signed, text
from support.harness import ROOT
from support.issuers import AUDIENCE, Issuer, Key, bearer
from support.stack_case import API, ROOT_ID, StackCase, deployment, exporting, imported, method, ref, resource

HEADER = "method.request.header.Authorization"
PAGE = """# API Gateway operations

Every operation in botocore's models, written by `make docs` from a running node. A refused operation gets 400 `BadRequestException`.
See also [the differences from AWS](aws-compatibility.md#management-apis).
"""


def configuration(url: str, team: str = "blue", **changes: object) -> dict:
    claim = {"claimName": "team", "format": "SINGLE_STRING", "required": True, "expectedValues": [team]}
    return {"defaultAlgorithms": ["ES256"], "issuers": [{"issuer": url, "audiences": [AUDIENCE], "additionalClaims": [claim], **changes}]}


def as_properties(value: object) -> object:
    return json.loads(json.dumps(value), object_hook=lambda members: {name[0].upper() + name[1:]: one for name, one in members.items()})


class GatewayOperations(StackCase):
    def assert_refused(self, pattern: str, call: Callable, **parameters: object) -> None:
        with self.assertRaisesRegex(ClientError, pattern):
            call(**parameters)

    def test_the_reference_has_every_operation(self) -> None:
        written, unknown = PAGE, []
        for service in ("apigateway", "apigatewayv2"):
            model, groups = client(self.node, service).meta.service_model, {"**Served:**": []}
            for name in sorted(model.operation_names):
                http = model.operation_model(name).http
                response = signed(self.node, http["method"], re.sub(r"\{.*?\}", "absent", http["requestUri"]))
                if "Tidegate does not provide" in response.text or response.status == 403 or response.status >= 500:
                    unknown.append(name)
                refusal = re.search(rf'"{name} is not supported\. ([^"]+)', response.text)
                groups.setdefault(f"**Refused.** {refusal[1]} This applies to" if refusal else "**Served:**", []).append(f"`{name}`")
            written += f"\n## `{service}`\n"
            written += "".join(f"\n{textwrap.fill(title + ' ' + ', '.join(names) + '.', 140)}\n" for title, names in groups.items())
        self.assertEqual(unknown, [])
        path = ROOT / "docs/reference/api-gateway-operations.md"
        if os.environ.get("TIDEGATE_WRITE_REFERENCE"):
            path.write_text(written)
        self.assertEqual(path.read_text(), written, f"{path.name} is older than the code; run `make docs`")

    def test_a_jwt_authorizer_is_enforced_and_updated(self) -> None:
        issuer = self.enterContext(Issuer(Key("a", "ES256"), Key("b", "ES384")))
        place = mock_api(self.aws, "$context.authorizer.claims.sub")
        api = place["restApiId"]
        made = self.aws.create_authorizer(restApiId=api, name="users", type="JWT", identitySource=HEADER,
                                          jwtConfiguration=configuration(issuer.url))["id"]
        self.assertEqual(self.aws.get_authorizer(restApiId=api, authorizerId=made)["jwtConfiguration"], configuration(issuer.url))
        self.assert_refused("a JWT authorizer", self.aws.update_method, **place, patchOperations=[replace("/authorizationType", "JWT")])
        self.aws.update_method(**place, patchOperations=[
            replace("/authorizationType", "JWT"), replace("/authorizerId", made),
            {"op": "add", "path": "/authorizationScopes", "value": "read"}])
        tokens = [issuer.token(team="blue", scope="read"), issuer.token(team="red", scope="read"), issuer.token(team="blue"),
                  issuer.token(team="blue", scope="read", aud="other"), issuer.keys[1].sign(issuer.claims(team="blue", scope="read"))]

        def deployed() -> list:
            self.aws.create_deployment(restApiId=api, stageName="prod")
            return [text(self.node, api, fields=bearer(token)) for token in tokens]

        self.assertEqual(deployed(), ["ada", 401, 403, 401, 401])
        self.aws.update_authorizer(restApiId=api, authorizerId=made,
                                   patchOperations=[replace("/jwtConfiguration", json.dumps(configuration(issuer.url, "red")))])
        self.assertEqual(deployed()[:2], [401, "ada"])

    def test_invalid_jwt_authorizers_are_refused(self) -> None:
        api, url = self.aws.create_rest_api(name="shop")["id"], "https://127.0.0.1"
        good = {"name": "users", "type": "JWT", "identitySource": HEADER, "jwtConfiguration": configuration(url)}
        settings = {
            "are required": {}, "HS256": {**configuration(url), "defaultAlgorithms": ["HS256"]}, "must be a URL": configuration(url + "?a"),
            "needs audiences": configuration(url, audiences=[]), "must be a list": configuration(url, additionalClaims={}),
            "not a known member": configuration(url, additionalClaim=[]), "cannot contain null": configuration(url, team=None),
            "reserved": configuration(url, additionalClaims=[{"claimName": "aud", "format": "SINGLE_STRING"}])}
        changes = {reason: {"jwtConfiguration": value} for reason, value in settings.items()} | {
            "not supported": {"authorizerResultTtlInSeconds": 300}, "one header": {"identitySource": f"{HEADER},{HEADER}2"},
            "only supported for JWT": {"type": "TOKEN", "authorizerUri": "arn:f"}}
        for reason, change in changes.items():
            self.assertIn(reason, signed(self.node, "POST", f"/restapis/{api}/authorizers", json.dumps(good | change).encode()).text)
        self.assertEqual(self.aws.get_authorizers(restApiId=api)["items"], [])

    def test_stacks_add_jwt_authorizers_to_their_own_and_to_a_shared_api(self) -> None:
        issuer = self.enterContext(Issuer(Key("a", "ES256")))

        def guarded(team: str, api: dict, root: dict, verb: str) -> dict:
            return {"Users": resource("Authorizer", RestApiId=api, Name=team, Type="JWT", IdentitySource=HEADER,
                                      JwtConfiguration=as_properties(configuration(issuer.url, team))),
                    "Call": method(team, api, root, HttpMethod=verb, AuthorizationType="JWT", AuthorizerId=ref("Users")),
                    "Live": deployment(api, StageName="prod")}

        self.deploy({"Api": resource("RestApi", Name="shop"), **guarded("blue", API, ROOT_ID, "GET")},
                    outputs=exporting(api=API, root=ROOT_ID))
        self.deploy(guarded("red", imported("api"), imported("root"), "DELETE"), name="other")
        responses = [self.get("/prod/", method=verb, fields=bearer(issuer.token(team=team)))[0]
                     for verb in ("GET", "DELETE") for team in ("blue", "red")]
        self.assertEqual(responses, ["blue", 401, 401, "red"])

    def test_a_model_template_renders_a_sample(self) -> None:
        place = mock_api(self.aws, "")
        api = place["restApiId"]

        def template(name: str, schema: dict) -> str:
            self.aws.create_model(restApiId=api, name=name, contentType="application/json", schema=json.dumps(schema))
            return self.aws.get_model_template(restApiId=api, modelName=name)["value"]

        respond_with(self.aws, place, template("Pet", {"properties": {
            "$context.stage": {"enum": ["#end"]}, "ages": {"type": "array", "items": {"type": "integer"}}, "parent": {"$ref": "#"},
            "error": {"$ref": f"https://apigateway.amazonaws.com/restapis/{api}/models/Error"}}}))
        self.assertEqual(json.loads(self.aws.test_invoke_method(**place, pathWithQueryString="/any/path")["body"]),
                         {"$context.stage": "#end", "ages": [42], "parent": {}, "error": {"message": "foo"}})
        levels = {f"d{n}": {"properties": dict.fromkeys("abcdefghij", {"$ref": f"#/definitions/d{n + 1}"})} for n in range(9)}
        self.assert_refused("too large", template, name="Huge", schema={"definitions": levels, "$ref": "#/definitions/d0"})
        v2 = client(self.node, "apigatewayv2")
        chat = v2.create_api(Name="chat", ProtocolType="WEBSOCKET", RouteSelectionExpression="$request.body.action")["ApiId"]
        model = v2.create_model(ApiId=chat, Name="Flag", Schema='{"type": "boolean"}')["ModelId"]
        self.assertEqual(v2.get_model_template(ApiId=chat, ModelId=model)["Value"].split("\n")[1], "true")

    def test_gateway_responses_are_listed_with_their_defaults_and_read_as_given(self) -> None:
        api = {"restApiId": self.aws.create_rest_api(name="shop")["id"]}
        self.aws.put_gateway_response(**api, responseType="DEFAULT_4XX", statusCode="418")
        self.assertEqual(self.aws.put_gateway_response(**api, responseType="THROTTLED")["statusCode"], "429")
        listed = {one["responseType"]: one.get("statusCode") for one in self.aws.get_gateway_responses(**api)["items"]}
        self.assertEqual([listed[kind] for kind in ("THROTTLED", "UNAUTHORIZED", "AUTHORIZER_FAILURE")], ["429", "418", "500"])
        self.assertNotIn("statusCode", self.aws.get_gateway_response(**api, responseType="THROTTLED"))

    def test_access_log_settings_are_only_removed_together(self) -> None:
        stage = {"restApiId": mock_api(self.aws, "ok")["restApiId"], "stageName": "prod"}
        self.aws.create_deployment(**stage)

        def patched(**patch: str) -> dict | None:
            return self.aws.update_stage(**stage, patchOperations=[patch]).get("accessLogSettings")

        self.assertEqual(patched(op="add", path="/accessLogSettings/format", value="$context.requestId"), {"format": "$context.requestId"})
        self.assert_refused("must not be empty", patched, op="replace", path="/accessLogSettings/format", value="")
        self.assert_refused("Cannot remove", patched, op="remove", path="/accessLogSettings/format")
        self.assertIsNone(patched(op="remove", path="/accessLogSettings"))
