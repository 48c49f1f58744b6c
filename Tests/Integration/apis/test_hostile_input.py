"""Small input that would expand without bound, and input that says one thing twice."""
import json
import unittest

from support.deployers import ClientError, call, client, settings, signed
from support.harness import wait_until
from support.serverless import Project, command, node_with
from support.sockets import Socket

X = "x-amazon-apigateway-"
MOCK = {"type": "mock", "requestTemplates": {"application/json": '{"statusCode": 200}'}, "responses": {"default": {"statusCode": "200"}}}
LARGE = "a" * 290_000
LIMIT = "more than 33554432 bytes once its references are expanded"


def openapi(item, count=150, **root):
    return {"openapi": "3.0.1", "info": {"title": "Shop", "version": "1"}, "paths": {f"/p{n}": item for n in range(count)}, **root}


def shared(name):
    return {"$ref": f"#/x-shared/{name}"}


def expanding():
    """Documents of about 300 KB that stand for more than 40 MB, by the part that is repeated."""
    def using(item, part):
        return openapi(item, **{"x-shared": {"part": part}})
    templated = {"type": "mock", "requestTemplates": {"application/json": LARGE}}
    integrated = {"get": {X + "integration": shared("part")}}
    schemes = {"securitySchemes": {"iam": {"type": "apiKey", "name": "Authorization", "in": "header", X + "authtype": "awsSigv4"}}}
    return {
        "integration": using(integrated, templated),
        "template object": using(integrated, {"type": "mock", "requestTemplates": {"application/json": {"a": [LARGE]}}}),
        "parameter": using({"get": {"parameters": [shared("part")]}}, {"name": LARGE, "in": "query"}),
        "response": using({"get": {"responses": {"200": shared("part")}}}, {"headers": {LARGE: {}}}),
        "request body": using({"get": {"requestBody": shared("part")}}, {"content": {LARGE: {"schema": {}}}}),
        "path item": using(shared("part"), {"get": {X + "integration": templated}}),
        "inherited scope": openapi({"get": {}}, security=[{"iam": [LARGE]}], components=schemes)}


class HostileInput(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        body = {"content": {"application/json": {"schema": {"properties": {"user": {"enum": [{"role": "guest"}]}}}}}}
        validated = openapi({"post": {"requestBody": body, X + "request-validator": "body", X + "integration": MOCK}}, 1,
                            **{X + "request-validators": {"body": {"validateRequestBody": True}}})
        routes = {"buy": {"echo": True, "model": json.dumps({"required": ["card"]})}, "ping": {"echo": True}}
        apis = [{"name": "shop", "id": "shop", "openapi": "shop.json", "stages": {"prod": {}}},
                {"name": "chat", "protocol": "websocket", "hosts": ["a.test"], "websocket": {"routes": routes}, "stages": {"live": {}}}]
        cls.gateway = cls.enterClassContext(node_with(settings(apis=apis), {"shop.json": validated}))

    def refusal(self, method, path, body, service="apigateway"):
        response = signed(self.gateway, method, path, body.encode(), service)
        self.assertEqual(response.status, 400, response.text[:300])
        return response.text

    def test_an_upload_that_expands_past_the_limit_is_refused(self):
        for part, document in expanding().items():
            with self.subTest(part):
                self.assertIn(LIMIT, self.refusal("POST", "/restapis?mode=import", json.dumps(document)))
        self.assertIn(LIMIT, self.refusal("PUT", "/v2/apis", json.dumps({"body": json.dumps(expanding()["integration"])})))

    def test_a_file_and_a_stack_have_the_same_limit(self):
        document = expanding()["integration"]
        with Project({"api.json": document, "tidegate.yaml": settings(apis=[{"name": "a", "openapi": "api.json"}])}) as folder:
            result = command("validate", "--config", "tidegate.yaml", folder=folder)
        self.assertIn(LIMIT, result.stdout + result.stderr)
        s3, stacks = client(self.gateway, "s3", s3={"addressing_style": "path"}), client(self.gateway, "cloudformation")
        s3.create_bucket(Bucket="documents")
        s3.put_object(Bucket="documents", Key="api.json", Body=json.dumps(document))
        api = {"Type": "AWS::ApiGateway::RestApi", "Properties": {"BodyS3Location": {"Bucket": "documents", "Key": "api.json"}}}
        stacks.create_stack(StackName="large", TemplateBody=json.dumps({"Resources": {"Api": api}}))

        def stack():
            return stacks.describe_stacks(StackName="large")["Stacks"][0]
        wait_until(lambda: not stack()["StackStatus"].endswith("IN_PROGRESS"), "the stack fails", 60)
        self.assertIn(LIMIT, stack()["StackStatusReason"])

    def test_aliases_count_with_their_size_and_their_depth(self):
        wide = f"openapi: 3.0.1\nx-a: &a {LARGE}\nx-b: [{'*a, ' * 200}]"
        deep = "openapi: 3.0.1\nx-0: &a0 []\n" + "".join(f"x-{n + 1}: &a{n + 1} {'[' * 100}*a{n}{']' * 100}\n" for n in range(95))
        self.assertIn("more than 524288 values once its aliases", self.refusal("POST", "/restapis?mode=import", wide))
        self.assertIn("deeper than 128 levels once its aliases", self.refusal("POST", "/restapis?mode=import", deep))

    def test_routes_that_share_a_large_integration_are_counted_before_they_are_exported(self):
        aws = client(self.gateway, "apigatewayv2")
        api = aws.import_api(Body=json.dumps(openapi({"get": {}}, 0)))["ApiId"]
        target = aws.create_integration(ApiId=api, IntegrationType="HTTP_PROXY", IntegrationMethod="GET", IntegrationUri="http://a.test",
                                        RequestTemplates={"a/b": "a" * 2_000_000})["IntegrationId"]
        for number in range(17):
            aws.create_route(ApiId=api, RouteKey=f"GET /p{number}", Target=f"integrations/{target}")
        with self.assertRaisesRegex(ClientError, "at most 33554432 bytes, counted once for each route"):
            aws.export_api(ApiId=api, Specification="OAS30", OutputType="JSON")

    def test_a_validated_body_has_no_member_twice(self):
        def status(user):
            return call(self.gateway, "shop", "/prod/p0", [("Content-Type", "application/json")], "POST", b'{"user": %s}' % user).status
        bodies = (b'{"role": "guest"}', b'{"role": "admin", "role": "guest"}', b'{"r\\u006fle": "admin", "role": "guest"}')
        self.assertEqual([status(user) for user in bodies], [200, 400, 400])

    def test_a_message_cannot_name_two_routes(self):
        with Socket(self.gateway.port()) as socket:
            socket.send('{"action": "buy", "action": "ping"}')
            self.assertEqual(json.loads(socket.receive()).get("message"), "Bad request body")
            socket.send('{"action": "ping"}')
            self.assertEqual(json.loads(socket.receive()), {"action": "ping"})

    def test_a_call_has_no_member_twice(self):
        calls = [("POST", "/restapis", '{"name": "a", "description": 5, "description": null}', "apigateway"),
                 ("POST", "/usageplans", '{"name": "a", "quota": {"limit": -1, "limit": 1, "period": "DAY"}}', "apigateway"),
                 ("POST", "/2015-03-31/functions", '{"FunctionName": "a", "FunctionName": "b"}', "lambda"),
                 ("POST", "/", 'Action=CreateRole&RoleName=a&AssumeRolePolicyDocument={"Statement":[],"Statement":[]}', "iam")]
        for arguments in calls:
            with self.subTest(arguments[2]):
                self.assertIn("more than once", self.refusal(*arguments))

    def test_a_call_has_one_value_for_each_parameter(self):
        calls = [("GET", "/restapis?limit=1&limit=2", "", "apigateway"), ("POST", "/?Action=GetRole", "Action=ListRoles", "iam"),
                 ("POST", "/", "Action=DescribeStacks&StackName=a&Stack%4eame=b", "cloudformation")]
        for arguments in calls:
            with self.subTest(arguments[1:3]):
                self.assertIn("more than once", self.refusal(*arguments))
        aws = client(self.gateway)
        arn = f"arn:aws:apigateway:us-east-1::/restapis/{aws.create_rest_api(name='a', tags=dict.fromkeys('abc', '1'))['id']}"
        aws.untag_resource(resourceArn=arn, tagKeys=["a", "b"])
        self.assertEqual(aws.get_tags(resourceArn=arn)["tags"], {"c": "1"})
