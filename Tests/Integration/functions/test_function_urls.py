"""Function URLs from the configuration, from templates, from serverless.yml and from the Lambda API."""
import base64
import json
import re
import unittest
import urllib.parse

from lambda_deployer import LambdaDeployer, blocks, outcome, recordings, sam_function, shape
from support.deployers import admin
from support.harness import wait_until
from support.serverless import Dev, Project, command, function, node_settings, node_with, returning, template
from support.signing import key_of, policy, send, statement, user
from support.wire import head

ACTION = "lambda:InvokeFunctionUrl"
ARN = "arn:aws:lambda:us-east-1:000000000000:function:"
PUBLIC = {"StatementId": "urlPermission", "Action": ACTION, "Principal": "*", "FunctionUrlAuthType": "NONE"}
ORIGIN = {"Origin": "https://app.example.com"}
PREFLIGHT = {**ORIGIN, "Access-Control-Request-Method": "PUT"}
ECHO = """exports.handler = async (event, context) => {
  if (event.rawPath === '/throw') throw Error('secret');
  return event.rawPath === '/result' ? JSON.parse(event.body) : {...event, id: context.awsRequestId};
};"""
STREAM = """exports.handler = awslambda.streamifyResponse(async (event, stream) => {
  if (event.rawPath === '/head') stream = awslambda.HttpResponseStream.from(stream, {statusCode: 201, cookies: ['a=b']});
  stream.write('first ');
  if (event.rawPath === '/endless') await new Promise((done) => setTimeout(done, 600000));
  stream.end('last');
});"""
IAM = {
    "policies": {
        "call": policy(statement("Allow", ARN + "signed", ACTION, Condition={"StringEquals": {"lambda:FunctionUrlAuthType": "AWS_IAM"}})),
        "apis": policy(statement("Allow"), statement("Allow", ARN + "other", ACTION)),
        **{effect: policy(statement(effect, "*", "lambda:*", Condition={"StringEquals": {"aws:ResourceTag/team": "a"}}))
           for effect in ("Allow", "Deny")}},
    "users": {"ann": user("ann", "call"), "bob": user("bob", "apis", "Allow"), "eve": user("eve", "call", "Deny")}}


def configured(name, code, auth="none", **url):
    return {name: {"runtime": "nodejs20.x", "handler": "index.handler", "inline": code, "timeout": "60s",
                   "url": {"auth": auth, "id": name, **url}}}


class Configured(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        import yaml  # From the environment of AWS's clients.
        functions = {
            **yaml.safe_load(blocks("function-urls", "yaml")[0])["functions"], **configured("echo", ECHO),
            **configured("signed", ECHO, "iam", cors={"allow_origins": [ORIGIN["Origin"]], "allow_methods": ["PUT"]}),
            **configured("stream", STREAM, stream=True), **configured("buffered", STREAM), **configured("whole", ECHO, stream=True)}
        cls.gateway = cls.enterClassContext(node_with(node_settings(functions=functions, iam=IAM), {}))

    def call(self, name, target="/", **options):
        return send(self.gateway, f"{name}.execute-api.localhost", target, **{"service": "lambda", **options})

    def result(self, value, name="echo"):
        return self.call(name, "/result", method="POST", body=json.dumps(value).encode(), headers={"Content-Type": "application/json"})

    def test_the_example_of_the_guide_is_served_at_its_host(self):
        response = send(self.gateway, "hello.example.com", "/a/b", headers=ORIGIN)
        self.assertEqual((response.body, response.get("access-control-allow-origin")), (b'{"path":"/a/b"}', ORIGIN["Origin"]))

    def test_the_event_and_the_response_have_the_request_id_of_the_call(self):
        response = send(self.gateway, "echo.lambda-url.us-east-1.on.aws", "/a%20b?x=1", headers={"Cookie": "a=1; b=2"})
        event = json.loads(response.body)
        context = event["requestContext"]
        self.assertEqual([event[name] for name in ("version", "routeKey", "rawPath", "rawQueryString", "cookies")],
                         ["2.0", "$default", "/a%20b", "x=1", ["a=1", "b=2"]])
        self.assertEqual((context["accountId"], context["apiId"], context["stage"]), ("anonymous", "echo", "$default"))
        self.assertEqual([context["requestId"], event["id"]], [response.get("x-amzn-requestid")] * 2)

    def test_results_become_the_recorded_responses(self):
        results = {"dict": {"hello": "world"}, "http-response": {"statusCode": 200, "body": "body123"}, "list-mixed": ["hello", 3, True],
                   "http-response-json": {"statusCode": 200, "body": '{"hello": "world"}'}, "string": "hello", "integer": 3, "float": 3.1,
                   "boolean": True}
        for name, result in results.items():
            expected, response = recordings()[f"test_lambda_url_invocation[{name}]"]["lambda_url_invocation"], self.result(result)
            content = json.loads(response.body) if isinstance(expected["content"], dict) else response.body.decode()
            headers = {header: response.get(header.lower()) for header in expected["headers"]}
            self.assertEqual({"content": content, "headers": headers, "statuscode": response.status}, expected)

    def test_requests_become_the_recorded_events(self):
        form = recordings()["test_lambda_url_form_payload"]["url_response"]
        plain = recordings()["test_lambda_url_echo_http_fixture_default"]["url_response"]
        text = json.dumps(plain["data"])
        for recorded, target, body, data in ((form, "/test/value", base64.b64decode(form["data"]), form["data"]),
                                             (plain, "/pa2%25Fth/1?q=query&multiQuery=foo&multiQuery=%2Fbar", text.encode(), text)):
            headers = {name: value for name, value in recorded["headers"].items() if "<" not in value and name != "content-length"}
            event = json.loads(self.call("echo", target, method="POST", body=body, headers=headers).body)
            self.assertEqual((event.get("queryStringParameters", {}), event["body"], event["requestContext"]["http"]["path"]),
                             (recorded["args"], data, recorded["path"]))
            self.assertLessEqual({name for name in recorded["headers"] if "-tls-" not in name}, set(event["headers"]))

    def test_a_body_may_be_an_object_and_an_error_gives_502(self):
        responses = [self.result({"statusCode": "418", "body": {"a": 1}}), self.call("echo", "/throw"), self.call("whole", "/throw")]
        self.assertEqual([(r.status, r.body) for r in responses], [(418, b'{"a":1}'), *[(502, b"Internal Server Error")] * 2])

    def test_iam_needs_a_signature_for_lambda_and_a_policy_for_the_function(self):
        context = json.loads(self.call("signed", key=key_of("ann"), method="POST", body=b"text").body)["requestContext"]
        self.assertEqual((context["accountId"], context["authorizer"]["iam"]["accessKey"]), ("000000000000", "AKIAANN"))
        for options in ({}, {"key": key_of("bob")}, {"key": key_of("eve")}, {"key": ("AKIAANN", "wrong")},
                        {"key": key_of("ann"), "service": "execute-api"}):
            self.assertEqual(self.call("signed", **options).status, 403, options)

    def test_a_preflight_needs_no_signature_and_reaches_a_function_without_cors(self):
        response = self.call("signed", method="OPTIONS", headers=PREFLIGHT)
        self.assertEqual((response.status, response.get("access-control-allow-methods")), (200, "PUT"))
        stranger = self.call("signed", method="OPTIONS", headers={**PREFLIGHT, "Origin": "https://other.example"})
        self.assertIsNone(stranger.get("access-control-allow-origin"))
        self.assertIn(b'"OPTIONS"', self.call("echo", method="OPTIONS", headers=PREFLIGHT).body)

    def test_a_stream_arrives_before_the_function_ends_and_needs_no_metadata(self):
        for name in ("stream", "buffered"):
            responses = [self.call(name), self.call(name, "/head")]
            self.assertEqual([(r.status, r.get("set-cookie"), r.body) for r in responses],
                             [(200, None, b"first last"), (201, "a=b", b"first last")])
        self.assertEqual(self.result({"statusCode": 201}, "whole").body, b'{"statusCode":201}')
        with self.gateway.wire(timeout=30) as wire:
            wire.send(head("GET", "/endless", host="stream.execute-api.localhost"))
            self.assertEqual(wire.read_head().get("content-type"), "application/octet-stream")
            wire.take_until(b"first", "the first piece")
            wire.reset()


class Files(unittest.TestCase):
    SERVICE = {"service": "shop", "provider": {"name": "aws", "runtime": "nodejs20.x", "timeout": 30}}

    def test_a_stack_serves_urls_beside_its_api(self):
        def url(target, auth):
            return {"Type": "AWS::Lambda::Url", "Properties": {"TargetFunctionArn": {"Fn::GetAtt": [target, "Arn"]}, "AuthType": auth}}
        permission = {"FunctionName": {"Fn::GetAtt": ["SignedUrl", "FunctionArn"]}, "Action": ACTION,
                      "Principal": "arn:aws:iam::000000000000:user/bob"}
        stack = template(
            Open=function(InlineCode=returning("open"), AutoPublishAlias="live", FunctionUrlConfig={"AuthType": "NONE"}),
            Closed=sam_function(ECHO), ClosedUrl=url("Closed", "NONE"), Signed=sam_function(ECHO), SignedUrl=url("Signed", "AWS_IAM"),
            Off=sam_function(ECHO, FunctionUrlConfig={"AuthType": "NONE"}),
            Bob={"Type": "AWS::Lambda::Permission", "Properties": permission})
        entry = {"template": "template.json", "values": {"OffUrl": "ignore"},
                 "apis": {f"{name}Url": {"hosts": [f"{name.lower()}.test"]} for name in ("Open", "Closed", "Signed")}}
        gateway = self.enterContext(node_with(node_settings(stacks=[entry], iam=IAM), {"template.json": stack}))
        calls = [("open.test", "/x", None, 200), ("any.test", "/hello", None, 200), ("any.test", "/x", None, 404),
                 ("closed.test", "/", None, 403), ("signed.test", "/", key_of("bob"), 200), ("signed.test", "/", key_of("ann"), 403)]
        for host, target, key, status in calls:
            self.assertEqual(send(gateway, host, target, key, service="lambda").status, status, host)
        self.assertIn("ClosedUrl: the URL responds with 403", gateway.process.output)
        self.assertEqual(sorted(stage["api"] for stage in admin(gateway, "/stages")["stages"] if stage["api"].endswith("-url")),
                         ["Closed-url", "Open-live-url", "Signed-url"])

    def test_dev_serves_the_url_of_a_template_and_of_a_service(self):
        sam = template(Hello=sam_function(STREAM, FunctionUrlConfig={
            "AuthType": "NONE", "InvokeMode": "RESPONSE_STREAM", "Cors": {"AllowOrigins": ["*"]}}))
        hello = {"handler": "index.handler", "url": {"cors": True, "invokeMode": "RESPONSE_STREAM"}}
        for files in ({"template.yaml": sam}, {"serverless.yml": {**self.SERVICE, "functions": {"hello": hello}}, "index.js": STREAM}):
            with Project(files) as folder, Dev(folder) as dev:
                response = dev.get("/any/path", list(ORIGIN.items()))
                self.assertEqual((response.body, response.get("access-control-allow-origin"), response.get("transfer-encoding")),
                                 (b"first last", "*", "chunked"))

    def test_a_mistake_in_a_url_is_an_error_that_names_it(self):
        def sam(**settings):
            return template(Hello=sam_function(ECHO, FunctionUrlConfig=settings))

        def service(**url):
            return {**self.SERVICE, "functions": {"hello": {"handler": "index.handler", "url": url}}}
        for document, word in ((sam(), "AuthType must be"), (sam(AuthType="IAM"), "AuthType must be"),
                               (sam(AuthType="NONE", Cors={"AllowOrigin": "*"}), "AllowOrigin"),
                               (service(authoriser="aws_iam"), "authoriser"), (service(authorizer="jwt"), "must be aws_iam")):
            files = {"stack.yml": document, "index.js": ECHO, "tidegate.yaml": node_settings(stacks=[{"template": "stack.yml"}])}
            with Project(files) as folder:
                result = command("validate", "--config", "tidegate.yaml", folder=folder)
                self.assertEqual(result.returncode, 1)
                self.assertRegex(result.stdout + result.stderr, rf"stack.yml:\d+:\d+: .*{word}")


class Deployed(LambdaDeployer):
    def statuses(self, url, key=None):
        return {send(node, urllib.parse.urlsplit(url).netloc, "/", key, service="lambda").status for node in self.nodes}

    def test_every_node_follows_the_url_and_its_permissions(self):
        self.start(3, iam=IAM)
        self.create("hello", ECHO)
        url = re.search(r'"FunctionUrl": "(.*)"', self.shell(blocks("function-urls", "sh")[0]))[1]
        self.assertEqual(self.statuses(url), {200})
        self.functions.update_function_url_config(FunctionName="hello", AuthType="AWS_IAM")
        self.assertEqual(self.statuses(url) | self.statuses(url, key_of("bob")), {403})
        self.functions.add_permission(FunctionName="hello", StatementId="b", Action=ACTION, Principal="arn:aws:iam::000000000000:user/bob")
        self.nodes[0].stop()
        self.nodes[0].start()
        self.assertEqual(self.statuses(url, key_of("bob")), {200})
        wait_until(lambda: shape(outcome(self.functions.delete_function, FunctionName="hello"))[0] != 503, "the function is deleted", 60)
        wait_until(lambda: self.statuses(url) == {404}, "the URL is gone")

    def test_the_calls_respond_as_recorded(self):
        recorded = recordings()
        self.start()
        self.create("hello", ECHO, Publish=True)
        self.functions.create_alias(FunctionName="hello", Name="live", FunctionVersion="1")

        def check(expected, verb, **parameters):
            given = {"FunctionName": "hello", **({"AuthType": "NONE"} if verb in ("create", "update") else {}), **parameters}
            response = outcome(getattr(self.functions, f"{verb}_function_url_config"), **given)
            self.assertEqual((shape(response), response.get("InvokeMode")), (shape(expected), expected.get("InvokeMode")), (verb, given))
            return response
        mistakes = {
            "name_doesnotexist": {"FunctionName": "no"}, "arn_doesnotexist": {"FunctionName": ARN + "no"}, "config_doesnotexist": {},
            "name_doesnotexist_qualifier": {"FunctionName": "no:1"}, "qualifier_version": {"Qualifier": "1"},
            "qualifier_version_doesnotexist": {"Qualifier": "2"}, "qualifier_alias_doesnotexist": {"Qualifier": "no"},
            "qualifier_alias_doesnotmatch_arn": {"FunctionName": "hello:no", "Qualifier": "live"},
            "qualifier_latest": {"Qualifier": "$LATEST"}}
        for name, expected in recorded["test_url_config_exceptions"].items():
            # One recording is of an internal failure at AWS.
            if isinstance(expected, dict) and (match := re.fullmatch(r"(\w+)_function_url_config_(\w+)", name)):
                check(expected, match[1], **mistakes[match[2]])
        check(recorded["test_lambda_url_invalid_invoke_mode"]["invoke_function_invalid_invoke_type"], "create", InvokeMode="UNKNOWN")
        for name, verb in (("url_creation", "create"), ("failed_duplication", "create"), ("get_url_config", "get"),
                           ("updated_url_config", "update")):
            check(recorded["test_url_config_lifecycle"][name], verb)
        updates = recorded["test_lambda_update_function_url_config"]
        url = check(updates["create_lambda_url_config"], "create", Qualifier="live", InvokeMode="BUFFERED")["FunctionUrl"]
        check(updates["modify_lambda_url_config"], "update", InvokeMode="RESPONSE_STREAM")
        check(updates["modify_lambda_url_config_none"], "update")
        pages = self.functions.get_paginator("list_function_url_configs").paginate(FunctionName="hello", PaginationConfig={"PageSize": 1})
        self.assertEqual([[c["FunctionArn"] for c in page["FunctionUrlConfigs"]] for page in pages],
                         [[ARN + "hello"], [ARN + "hello:live"]])
        deletion = recorded["test_url_config_deletion_without_qualifier"]
        check(deletion["delete_function_url_config"], "delete")
        check(deletion["get_url_config_after_deletion"], "get")
        self.assertEqual(json.loads(send(self.nodes[0], urllib.parse.urlsplit(url).netloc, "/").body),
                         recorded["test_lambda_permission_url_invocation"]["lambda_url_invocation_missing_permission"])
        added = json.loads(self.functions.add_permission(FunctionName="hello:live", **PUBLIC)["Statement"])
        self.assertEqual(added, {**recorded["test_request_id_invoke_url"]["add_permission"]["Statement"], "Resource": ARN + "hello:live"})
        self.assertEqual(self.statuses(url), {200})
        self.functions.delete_alias(FunctionName="hello", Name="live")
        self.assertEqual(self.statuses(url), {403})

    def test_a_stack_keeps_the_address_of_its_url_until_it_removes_it(self):
        def stack(auth):
            hello = sam_function(ECHO, FunctionName="hello", AutoPublishAlias="live", FunctionUrlConfig={"AuthType": auth})
            return {**template(Hello=hello), "Outputs": {"Url": {"Value": {"Fn::GetAtt": ["HelloUrl", "FunctionUrl"]}}}}
        self.start()
        url = self.deploy(stack("NONE"), "CREATE_COMPLETE")["Outputs"][0]["OutputValue"]
        self.assertEqual(self.statuses(url), {200})
        self.deploy(stack("AWS_IAM"))
        self.assertEqual(self.statuses(url), {403})
        self.assertEqual(self.functions.get_function_url_config(FunctionName="hello:live")["FunctionUrl"], url)
        self.assertEqual(shape(outcome(self.functions.get_policy, FunctionName="hello:live"))[0], 404)
        self.deploy(template(Hello=sam_function(ECHO, FunctionName="hello")))
        self.assertEqual(self.statuses(url), {404})

    def test_a_deployers_role_calls_its_own_url_and_not_the_operators(self):
        self.start(functions=configured("signed", ECHO, "iam"))
        code = "exports.handler = async () => ['ACCESS_KEY_ID', 'SECRET_ACCESS_KEY', 'SESSION_TOKEN'].map((n) => process.env['AWS_' + n]);"
        self.deploy(template(Hello=sam_function(code, FunctionName="hello", FunctionUrlConfig={"AuthType": "AWS_IAM"},
                                                Policies=[policy(statement("Allow", "*", ACTION))])), "CREATE_COMPLETE")
        key = json.load(self.functions.invoke(FunctionName="hello")["Payload"])
        self.assertEqual(self.statuses(self.functions.get_function_url_config(FunctionName="hello")["FunctionUrl"], key), {200})
        self.assertEqual(self.statuses("http://signed.execute-api.localhost", key), {403})
        self.assertEqual(shape(outcome(self.functions.create_function_url_config, FunctionName="signed", AuthType="NONE"))[0], 400)
