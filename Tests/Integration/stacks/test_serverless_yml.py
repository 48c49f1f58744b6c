"""A `serverless.yml` under `tidegate dev`, on a node and in `tidegate import`."""
import json
import unittest
from typing import Any

from support.registries import PYTHON, BuildCase, wheel
from support.serverless import Dev, command, get, node_settings, node_with, write
from support.sockets import Socket

CODE = {"app.js": """
exports.echo = async (event) => ({statusCode: 200, body: JSON.stringify({event, env: process.env})});
exports.raw = async (event) => { if (event.query.fail) throw new Error('[404] gone'); return event; };
exports.guard = async (event) => {
  const isAllowed = (event.authorizationToken ?? event.headers.Auth ?? event.headers.auth) === 'good';
  if (event.version === '2.0') return {isAuthorized: isAllowed};
  const Statement = [{Effect: isAllowed ? 'Allow' : 'Deny', Action: 'execute-api:Invoke', Resource: '*'}];
  return {principalId: 'p', policyDocument: {Version: '2012-10-17', Statement}};
};"""}
KEY = "a-key-of-twenty-characters"
JSON = [("Content-Type", "application/json")]
VARIABLES = r"""
service: shop
useDotenv: true
params: {default: {size: small, colour: red}, prod: {size: large}}
custom: ${file(./settings.yml)}
provider:
  name: aws
  stage: ${opt:stage, self:custom.usual}
  region: ${opt:region, 'eu-west-1'}
  environment:
    T_NAME: ${self:service}-${sls:stage}-${aws:region}
    T_NESTED: ${self:custom.by.${self:provider.stage}}
    T_PARAM: ${param:size} ${param:colour} ${opt:extra, "a, }"}
    T_ENV: ${env:FROM_SHELL} ${env:FROM_FILE} ${env:UNSET, env:UNSET_TOO, 3}
    T_FILE: ${file(data.json):list.1} ${file(note.txt)} ${file(absent.yml):a, 'none'}
    T_STORED: ${ssm:/shop/${sls:stage}/secret~true}
    T_LITERAL: \${self:service}
    T_SUB: !Sub '${AWS::StackName} ${self:custom.usual} ${GetDashitemLambdaFunction}'
    T_NULL: ${env:UNSET, null}
functions:
  - ${file(functions.yml)}
"""


def service(*events: Any, provider: dict[str, Any] | None = None, handler: str = "app.echo", **sections: Any) -> dict[str, Any]:
    functions = {"main": {"handler": handler, "events": list(events)}, "guard": {"handler": "app.guard"}}
    settings = {"name": "aws", "timeout": 20, **(provider or {})}
    return {**CODE, "serverless.yml": {"service": "shop", "provider": settings, "functions": functions, **sections}}


def http(path: str, method: str = "get", **settings: Any) -> dict[str, Any]:
    return {"http": {"path": path, "method": method, **settings}}


def variables(dev: Dev) -> dict[str, str]:
    response = dev.get("/a")
    assert response.status == 200, dev.process.output
    return {name[2:]: value for name, value in json.loads(response.body)["env"].items() if name.startswith("T_")}


class Variables(BuildCase):
    def test_every_source_is_resolved_and_an_edit_to_an_included_file_applies(self) -> None:
        self.environment["FROM_SHELL"] = "shell"
        dev = self.serve({
            **CODE, "serverless.yml": VARIABLES, "settings.yml": "usual: test\nby: {prod: 'not ${self:custom.usual}'}",
            "functions.yml": "get-item: {handler: app.echo, events: [httpApi: GET /a]}", "data.json": {"list": [1, 2]}, "note.txt": "text",
            ".env": "FROM_FILE=general", ".env.prod": '\ufeffexport FROM_FILE = "a # b" # note\r\nFROM_SHELL=file\r\n',
        }, "--parameter", "stage=prod", "--parameter", "colour=blue", "--value", "ssm:/shop/prod/secret=${self:service}")
        self.assertEqual(variables(dev), {
            "NAME": "shop-prod-eu-west-1", "NESTED": "not test", "PARAM": "large blue a, }", "ENV": "shell a # b 3", "FILE": "2 text none",
            "STORED": "${self:service}", "LITERAL": "${self:service}", "SUB": "shop-prod test shop-prod-get-item"})
        write(self.folder, {".env.prod": ""})
        self.assertEqual(variables(dev)["ENV"], "shell general 3")

    def test_a_value_that_cannot_be_had_is_named_with_its_line(self) -> None:
        for variable, words in (("${env:HOME}", "env:HOME"), ("${cf:other.Url}", "cf:other.Url"), ("${file(a.js):b}", "not exist"),
                                ("${self:provider.environment.A}", "depends on itself"), ("${opt:size}", "parameters: { size"),
                                ("${self:service", "no closing")):
            text = f"service: a\nprovider:\n  environment:\n    A: {variable}\nfunctions: {{f: {{handler: app.echo}}}}"
            done = command("validate", folder=self.project({
                **CODE, "serverless.yml": text, "tidegate.yaml": node_settings(stacks=[{"template": "serverless.yml"}])}))
            self.assertNotEqual(done.returncode, 0, variable)
            self.assertIn("serverless.yml:4:", done.stderr)
            self.assertIn(words, done.stderr)

    def test_a_file_that_expands_without_bounds_is_refused(self) -> None:
        doubling = {"a0": "x" * 9999, **{f"a{n + 1}": f"${{self:custom.a{n}}}" * 2 for n in range(40)}}
        chain = {f"a{n}": f"${{self:custom.a{n + 1}}}" for n in range(500)}
        for custom, words in ((doubling, "MiB"), (chain, "levels deep"), ("${self:" * 500 + "}" * 500, "levels deep")):
            done = command("import", "serverless.yml", folder=self.project(service(custom=custom)))
            self.assertEqual(done.returncode, 1)
            self.assertIn(words, done.stdout + done.stderr)


class Events(BuildCase):
    def test_a_rest_api_has_its_protections_and_its_preflight(self) -> None:
        request = {"schemas": {"application/json": {"required": ["a"]}}, "parameters": {"querystrings": {"q": True}}}
        keys = {"apiKeys": [{"small": [{"value": KEY}]}], "usagePlan": [{"small": {"quota": {"limit": 1, "period": "MONTH"}}}]}
        pool = "arn:aws:cognito-idp:us-east-1:000000000000:userpool/us-east-1_abc"
        dev = self.serve(service(
            {"http": "GET /"}, http("a_b"), http("ab", authorizer="guard"), http("iam", authorizer="aws_iam"), http("key", private=True),
            http("pool", authorizer={"arn": pool}), http("checked", "post", request=request),
            http("/items/{id}/", "put", cors={"origins": ["http://localhost:1", "http://localhost:2*"]}), provider={"apiGateway": keys}))
        for path, fields, status in (("", [], 200), ("a_b", [], 200), ("ab", [], 401), ("ab", [("Authorization", "bad")], 403),
                                     ("ab", [("Authorization", "good")], 200), ("iam", [], 403), ("pool", [], 401), ("key", [], 403),
                                     ("key", [("x-api-key", KEY)], 200), ("key", [("x-api-key", KEY)], 429)):
            self.assertEqual(dev.get("/dev/" + path, fields).status, status, path + dev.process.output)
        posts = (("?q=1", b'{"a": 1}'), ("?q=1", b"{}"), ("", b'{"a": 1}'))
        self.assertEqual([dev.get("/dev/checked" + query, JSON, "POST", body).status for query, body in posts], [200, 400, 400])
        for origin, allowed in (("http://localhost:22", "http://localhost:22"), ("http://localhost:3", "http://localhost:1")):
            fields = {name.lower(): value for name, value in dev.get("/dev/items/1", [("Origin", origin)], "OPTIONS").fields}
            self.assertEqual((fields["access-control-allow-origin"], fields["access-control-allow-methods"]), (allowed, "OPTIONS,PUT"))

    def test_a_lambda_integration_maps_the_request_and_the_status(self) -> None:
        dev = self.serve(service(http("a/{id}", "post", integration="lambda"), handler="app.raw"))
        event = json.loads(dev.get("/dev/a/7?q=it%27s%22", JSON, "POST", b'{"n": 1}').body)
        self.assertEqual([event.get(name) for name in ("body", "path", "query", "method", "stage", "cognitoPoolClaims", "principalId")],
                         [{"n": 1}, {"id": "7"}, {"q": "it's\""}, "POST", "dev", {"sub": ""}, ""], event)
        self.assertEqual((event["identity"]["sourceIp"], event["headers"]["Content-Type"]), ("127.0.0.1", "application/json"))
        form = dev.get("/dev/a/7", [("Content-Type", "application/x-www-form-urlencoded")], "POST", b"a=b+%22&c")
        self.assertEqual(json.loads(form.body)["body"], {"a": 'b "', "c": ""})
        self.assertEqual(dev.get("/dev/a/7?fail=1", JSON, "POST", b"{}").status, 404)

    def test_an_http_api_has_its_authorizers_cors_and_payload_version(self) -> None:
        authorizers = {"own": {"type": "request", "functionName": "guard", "enableSimpleResponses": True},
                       "jwt": {"identitySource": "$request.header.Authorization", "issuerUrl": "https://127.0.0.1:9", "audience": "a"}}
        routes = [{"httpApi": {"method": "*", "path": "/" + path, "authorizer": authorizer}}
                  for path, authorizer in (("own", "own"), ("jwt", {"name": "jwt"}), ("iam", {"type": "aws_iam"}))]
        dev = self.serve(service({"httpApi": "*"}, *routes, provider={"httpApi": {"payload": 1, "cors": True, "authorizers": authorizers}}))
        response = dev.get("/any", [("Origin", "http://localhost")])
        self.assertEqual(json.loads(response.body)["event"]["version"], "1.0")
        self.assertIn(("access-control-allow-origin", "*"), [(name.lower(), value) for name, value in response.fields])
        self.assertEqual([dev.get(path).status for path in ("/own", "/jwt", "/iam")], [403, 401, 403])
        self.assertEqual(dev.get("/own", [("Auth", "good")]).status, 200)

    def test_a_websocket_api_has_its_authorizer_and_route_response(self) -> None:
        dev = self.serve(service({"websocket": {"route": "$connect", "authorizer": "guard"}}, {"websocket": "$default"},
                                 {"websocket": {"route": "say-it", "routeResponseSelectionExpression": "$default"}}))
        with Socket(dev.port, "/dev", [("Auth", "good")], host="localhost") as socket:
            self.assertIn('"routeKey":"say-it"', socket.ask('{"action": "say-it"}'))
        with Socket(dev.port, "/dev", [("Auth", "bad")], host="localhost") as socket:
            self.assertEqual(socket.response.status, 403)

    def test_the_key_of_the_old_websocket_plugin_is_named(self) -> None:
        done = command("import", "serverless.yml", folder=self.project(service({"websocket": {"routeKey": "$connect"}})))
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stdout + done.stderr, "`routeKey` belongs to .* now called `route`")

    def test_resources_override_and_extend_the_generated_ones(self) -> None:
        response = {"RestApiId": {"Ref": "ApiGatewayRestApi"}, "ResponseType": "INVALID_API_KEY", "StatusCode": "418"}
        dev = self.serve(service(http("my-items/{itemId}"), http("b"), resources={
            "Resources": {"ApiGatewayMethodMyDashitemsItemidVarGet": {"Properties": {"ApiKeyRequired": True}},
                          "MainLogGroup": {"Properties": {"RetentionInDays": 1}},
                          "Teapot": {"Type": "AWS::ApiGateway::GatewayResponse", "Properties": response}},
            "extensions": {"ApiGatewayMethodBGet": {"Properties": {"AuthorizationType": "AWS_IAM"}}}}))
        self.assertEqual([dev.get(path).status for path in ("/dev/my-items/1", "/dev/b")], [418, 403])

    def test_a_misspelled_misplaced_or_unresolved_protection_leaves_no_route_open(self) -> None:
        slips = [http("0", authoriser="guard"), http("1", privat=True), {**http("2"), "authorizer": "guard"},
                 http("3", authorizer="${self:custom.absent}"), http("4", private="${self:custom.absent}"),
                 http("5", cors={"authorizer": "guard"}), http("6", authorizer={"name": "guard", "scope": ["a"]}),
                 http("7", request={"schemas": "${file(absent.json)}"})]
        dev = self.serve(service(*slips, http("open", colour="red")))
        self.assertEqual([dev.get(f"/dev/{path}").status for path in [*range(8), "open"]], [501] * 8 + [200], dev.process.output)
        self.assertIn("`colour`", dev.process.output)
        for files in (service(http("open"), provider={"apiGateway": "${file(absent.yml)}"}), service(http("open"), "${file(absent.yml)}"),
                      service(http("open"), provider={"apiGatway": {"resourcePolicy": [{"Effect": "Deny"}]}}),
                      service(http("open"), provider={"endpointType": "${self:custom.absent}"}),
                      service(http("open"), resources="${file(absent.yml)}")):
            write(self.folder, files)
            self.assertEqual(dev.get("/dev/open").status, 501, files["serverless.yml"])


class Plugins(BuildCase):
    def test_wsgi_requirements_and_layers(self) -> None:
        wheel(self.wheels, "serverless_wsgi", "3.0", code="TEXT_MIME_TYPES = []\ndef handle_request(app, event, _): return app(event)")
        wheel(self.wheels, "top", "1.0")
        layers = [{"Ref": "PythonRequirementsLambdaLayer"}, {"Ref": "MyDashlibLambdaLayer"}]
        files = service({"httpApi": "*"}, handler="wsgi_handler.handler", provider={"runtime": PYTHON, "layers": layers},
                        plugins=["serverless-wsgi", "serverless-python-requirements"], layers={"my-lib": {"path": "lib"}},
                        custom={"wsgi": {"app": "web/site_a.app"}, "pythonRequirements": {"fileName": "needs.txt"}})
        code = "import top, own\ndef app(event): return {'statusCode': 200, 'body': top.VERSION + own.WORD + event['rawPath']}"
        self.assert_body(self.serve({**files, "needs.txt": "top", "web/site_a.py": code, "lib/python/own.py": "WORD = 'w'"}), "1.0w/hello")

    def test_esbuild_dotenv_and_pseudo_parameters(self) -> None:
        files = service({"httpApi": "*"}, handler="src/typed.echo", provider={"environment": {"T_REGION": "#{AWS::Region}"}},
                        plugins=["serverless-" + name for name in ("esbuild", "dotenv-plugin", "pseudo-parameters", "offline")],
                        custom={"dotenv": {"exclude": ["T_HIDDEN"]}, "esbuild": {"define": {"WORD": "'defined'"}}})
        dev = self.serve({**files, "src/typed.ts": "process.env.T_WORD = WORD as string; export { echo } from '../app';",
                          ".env": "T_HIDDEN=a\nT_SHOWN=${T_HIDDEN}b\nT_LINES='x\ny'\nT_EMPTY=\"\"\n"})
        self.assertEqual(variables(dev), {"REGION": "us-east-1", "WORD": "defined", "SHOWN": "ab", "LINES": "x\ny", "EMPTY": ""})
        self.assertNotIn("not supported", dev.process.output)

    def test_another_plugin_is_a_warning_under_dev_and_a_refusal_on_a_node_until_it_is_waived(self) -> None:
        files = service(http("a"), plugins=["serverless-other"])
        dev = self.serve(files)
        self.assertEqual(dev.get("/dev/a").status, 200)
        self.assertIn("serverless-other", dev.process.output)
        stack = {"template": "serverless.yml", "parameters": {"stage": "prod"}}
        done = command("validate", folder=self.project({**files, "tidegate.yaml": node_settings(stacks=[stack])}))
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("serverless-other: ignore", done.stderr)
        with node_with(node_settings(stacks=[{**stack, "values": {"serverless-other": "ignore"}}]), files) as gateway:
            self.assertEqual(get(gateway.port(), "/prod/a").status, 200)


class Discovery(BuildCase):
    def test_a_service_in_a_subfolder_is_found_and_its_function_is_invoked_by_its_key(self) -> None:
        folder = self.project({"backend/" + name: content for name, content in service(http("a")).items()})
        done = command("invoke", "main", folder=folder, environment=self.environment)
        self.assertIn("shop-dev-main", done.stdout, done.stderr)


if __name__ == "__main__":
    unittest.main()
