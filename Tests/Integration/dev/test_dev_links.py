"""`tidegate dev` supplies what a deployment script would pass to templates and CDK applications."""
import json
import unittest

from support.harness import free_port
from support.registries import PYTHON, BuildCase, wheel
from support.serverless import Dev, Project, command, template
from test_dev_assembly import answering, api, arn, plain
from test_dev_resources import resource
from test_dev_shared_apis import rest_api, service

AUTHORIZER: str = """
def handler(event, context):
    effect = "Allow" if event["authorizationToken"] == "good" else "Deny"
    statement = {"Effect": effect, "Action": "execute-api:Invoke", "Resource": "*"}
    return {"principalId": "ada", "policyDocument": {"Version": "2012-10-17", "Statement": [statement]}}
"""
SETTINGS: str = """
import json, os
get_context = json.loads(os.environ["CDK_CONTEXT_JSON"]).get
print("first", os.environ["ACCOUNT_ID"], os.getenv("OLD_TABLE_NAME"))
print("got", get_context("envName").upper(), os.getenv("DOMAIN_NAME", "YOUR_DOMAIN"))
os.environ["SHOP_PASSWORD"]
"""


def inline(word: str, **more: object) -> dict[str, object]:
    return plain({"ZipFile": answering(word)}, **more)


class Links(BuildCase):
    def test_stack_names_blank_parameters_and_prefixed_outputs_join_templates(self) -> None:
        named = "arn:aws:lambda:us-east-1:000000000000:function:shop-code-orders"
        parameters = {"UsersFunctionArn": {"Type": "String", "Default": ""}, "CartArn": {"Type": "String"}}
        database = {"Host": {"Value": {"Fn::GetAtt": ["Db", "Endpoint.Address"]}, "Export": {"Name": "host"}}}
        variables = {"Variables": {"HOST": {"Fn::ImportValue": "host"}}}
        dev = self.serve({
            "api.yaml": template(Api=api(a=named, b={"Ref": "UsersFunctionArn"}, c={"Ref": "CartArn"})) | {"Parameters": parameters},
            "code.yaml": template(A=inline("a", FunctionName={"Fn::Sub": "${AWS::StackName}-orders"}, Environment=variables)),
            "users.yaml": template(B=inline("b")) | {"Outputs": {"UsersFunctionArn": {"Value": arn("B")}}},
            "cart.yaml": template(C=plain({"S3Bucket": "a", "S3Key": "main.zip"})) | {"Outputs": {"Arn": {"Value": arn("C")}}},
            "main/index.py": answering("c"), "spare/index.py": "",
            "data.yaml": template(Db=resource("RDS::DBInstance", Engine="postgres")) | {"Outputs": database},
            "test.yaml": template(Trial=api(a=arn("D")), D=inline("d"))})
        self.assertEqual([dev.get(path).body for path in ("/a", "/b", "/c")], [b"a", b"b", b"c"])
        dev.wait_for("code.yaml is served as the stack shop-code")
        dev.wait_for("start yours and pass --value Db.Endpoint.Address=")

    def test_a_cached_policy_an_event_without_effect_and_a_variant_are_named(self) -> None:
        def function(code: str, **paths: str) -> dict[str, object]:
            events = {name: {"Type": "Api", "Properties": {"Path": "/" + name, "Method": "get", "RestApiId": {"Ref": owner}}}
                      for name, owner in paths.items()}
            return resource("Serverless::Function", InlineCode=code, Runtime=PYTHON, Handler="index.handler", Timeout=60, Events=events)

        uncached = {"FunctionArn": arn("Narrow"), "Identity": {"ReauthorizeEvery": 0}}
        auth = {"DefaultAuthorizer": "Guard", "Authorizers": {"Guard": {"FunctionArn": arn("Guard")}, "Narrow": uncached}}
        document = {"swagger": "2.0", "info": {"title": "own", "version": "1"}, "paths": {"/c": {"get": {"responses": {}}}}}
        stack = template(Api=resource("Serverless::Api", StageName="v", Auth=auth),
                         Own=resource("Serverless::Api", StageName="v", DefinitionBody=document),
                         Guard=function(AUTHORIZER.replace('"*"', 'event["methodArn"]')),
                         Narrow=function(AUTHORIZER.replace('"*"', 'event["methodArn"] + "/other"')),
                         Hello=function(answering("hi"), a="Api", b="Api", c="Own", d="Api"))
        stack["Resources"]["Hello"]["Properties"]["Events"]["d"]["Properties"]["Auth"] = {"Authorizer": "Narrow"}
        folder = self.project({"template.yaml": stack, "template-other.yaml": template(A=inline("a")),
                               "template-old.yaml": template(A=inline("a")), "template-built.yaml": "# ::Function CodeUri: 's3://a/b'"})
        with Dev(folder, environment=self.environment, port=free_port(2)) as dev:
            self.assertEqual([dev.get(path, fields=[("Authorization", "good")]).status for path in ("/v/a", "/v/b")], [200, 403])
            dev.wait_for("that policy is cached")
            dev.get("/v/a", fields=[("Authorization", "bad")])
            dev.wait_for("Guard); send credentials")
            dev.wait_for("a denial is cached")
            dev.get("/v/d", fields=[("Authorization", "good")])
            dev.wait_for("Narrow); add this route to the Resource")
            self.assertIn("the event c adds no x-amazon-apigateway-integration to its route", dev.process.output)
            self.assertIn("run `tidegate dev template-other.yaml`", dev.process.output)

    def test_a_working_stack_keeps_its_name_and_its_own_table(self) -> None:
        prefix = "arn:aws:lambda:us-east-1:000000000000:function:"
        functions = {name: inline(name, FunctionName={"Fn::Sub": "${AWS::StackName}-" + name}) for name in ("orders", "users")}
        table = resource("Serverless::SimpleTable")
        dev = self.serve({
            "api.yaml": template(Api=api(hello=prefix + "code-orders", other=prefix + "billing-users")),
            "code.yaml": template(Own=table, **functions) | {"Parameters": {"TableName": {"Type": "String", "Default": ""}}},
            "data.yaml": template(Other=table) | {"Outputs": {"TableName": {"Value": {"Ref": "Other"}}}}})
        self.assert_body(dev, "orders")
        self.assertNotIn("gets the output", dev.process.output)

    def test_a_stack_with_data_is_renamed_only_by_the_user(self) -> None:
        function = inline("a", FunctionName={"Fn::Sub": "${AWS::StackName}-orders"})
        files = {"api.yaml": template(Api=api(hello="arn:aws:lambda:us-east-1:000000000000:function:shop-orders")),
                 "code/template.yaml": template(A=function, Items=resource("Serverless::SimpleTable"))}
        output = self.serve(files).process.output
        self.assertIn("code-Items", output)
        self.assertIn("to be the stack shop; set stack_name", output)
        self.assert_body(self.serve(files | {"code/samconfig.toml": '[default.global.parameters]\nstack_name = "shop"'}), "a")

    def test_the_nearest_nested_template_is_taken_and_gets_usable_placeholders(self) -> None:
        nested = resource("CloudFormation::Stack", TemplateURL="https://a.s3.amazonaws.com/child.yaml",
                          Parameters={"Memory": {"Ref": "Memory"}})
        parameters = {"Parameters": {"Memory": {"Type": "Number"}}}
        secret = "{{resolve:secretsmanager:absent}}"
        function = inline("a", MemorySize={"Ref": "Memory"}, Environment={"Variables": {"KEY": secret, "AGAIN": secret}})
        child = json.dumps(template(Api=api(hello=arn("A")), A=function) | parameters).replace("AGAIN", "KEY")
        dev = self.serve({"now/root.yaml": template(Child=nested) | parameters, "now/child.yaml": child, "v1/child.yaml": ""})
        self.assert_body(dev, "a")

    def test_a_route_is_protected_by_the_authorizer_of_another_stack(self) -> None:
        files = rest_api() | service("shop")
        base = files["base/serverless.yml"]["resources"]
        uri = {"Fn::Sub": "arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/${Check.Arn}/invocations"}
        outputs = {"Uri": {"Value": uri, "Export": {"Name": "uri"}}}
        files["check.yaml"] = template(Check=plain({"ZipFile": AUTHORIZER})) | {"Outputs": outputs}
        base["Resources"]["Gate"] = resource("ApiGateway::Authorizer", RestApiId={"Ref": "Api"}, Type="TOKEN",
                                             AuthorizerUri={"Fn::ImportValue": "uri"})
        base["Outputs"]["Gate"] = {"Value": {"Ref": "Gate"}, "Export": {"Name": "gate"}}
        files["shop/serverless.yml"]["functions"]["hello"]["events"] = [
            {"http": {"method": "GET", "path": path, "authorizer": {"type": "CUSTOM", "authorizerId": identity}}}
            for path, identity in {"hello": {"Fn::ImportValue": "gate"}, "other": "abc123"}.items()]
        with Project(files) as folder, Dev(folder, "--value", "abc123.Scheme={}", port=free_port(2)) as dev:
            self.assertEqual([dev.get(path).status for path in ("/dev/hello", "/dev/other")], [401, 501], dev.process.output)
            for token, status in {"good": 200, "bad": 403}.items():
                self.assertEqual(dev.get("/dev/hello", fields=[("Authorization", token)]).status, status, dev.process.output)
            self.assertIn("the authorizer abc123 of another stack; add its template", dev.process.output)
            self.assertNotIn("--value abc123", dev.process.output)

    def test_a_misspelled_cache_time_leaves_the_authorizer_in_force(self) -> None:
        auth = {"DefaultAuthorizer": "Gate", "Authorizers": {"Gate": {"FunctionArn": arn("Check"), "AuthorizationResultTtlInSeconds": 5}}}
        events = {"A": {"Type": "Api", "Properties": {"Path": "/hello", "Method": "get"}}}
        check = resource("Serverless::Function", Runtime=PYTHON, Handler="index.handler", InlineCode=AUTHORIZER, Events=events)
        dev = self.serve({"template.yaml": template(Check=check) | {"Globals": {"Api": {"Auth": auth}}}})
        self.assertEqual(dev.get("/Prod/hello").status, 401, dev.process.output)
        self.assertIn("write Identity.ReauthorizeEvery", dev.process.output)
        self.assertEqual(command("import", "template.yaml", folder=self.folder).returncode, 1)

    def test_an_error_names_the_input_of_its_entry(self) -> None:
        head = "Parameters: {Limit: {Type: String, Default: none}}\nResources:\n  A:\n    Type: AWS::Serverless::Function\n    Properties:"
        lines = [head, "Runtime: python3.12", "Handler: a.b", "InlineCode: a", "Events: {A: {Type: HttpApi}}", "Timeout: !Ref Limit",
                 "MemorySize: !Ref AWS::StackName"]
        error = command("dev", folder=self.project({"template.yaml": "\n      ".join(lines)}), environment=self.environment).stderr
        self.assertIn("pass `--parameter Limit=...`", error)
        self.assertIn("set stack_name", error)

    def test_a_template_without_functions_is_named(self) -> None:
        folder = self.project({"infra/data.yaml": template(Files=resource("S3::Bucket"))})
        self.assertIn("infra/data.yaml has no function and no API", command("dev", folder=folder, environment=self.environment).stderr)

    def test_the_cdk_gets_deployment_settings_on_loopback_but_no_secrets(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "aws_cdk_lib", "2.0")
        folder = self.project({"cdk.json": {"app": "python app.py"}, "app.py": SETTINGS, "requirements.txt": "aws-cdk-lib==2.0"})
        error = command("dev", folder=folder, environment=self.environment).stderr
        self.assertIn("first 000000000000 None", error)
        self.assertIn("got DEV example.invalid", error)
        self.assertIn("--env SHOP_PASSWORD=", error)
        self.assertNotIn("envName=dev", command("dev", "--listen", "0.0.0.0:3000", folder=folder, environment=self.environment).stderr)


if __name__ == "__main__":
    unittest.main()
