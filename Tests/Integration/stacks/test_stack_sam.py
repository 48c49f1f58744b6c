"""The SAM CLI lists the endpoints of an application with a nested one, and deletes both."""
import json

from support.harness import ROOT, full_only
from support.isolated_cluster import DeployerTestCase, handler
from support.serverless import function, template

SAM = ROOT / "var/test/deployers/venv/bin/sam"


class Nested(DeployerTestCase):
    @full_only
    def test_list_endpoints_and_delete(self):
        self.cluster(1, {"prefixes": ["shop", "aws-sam-cli-managed-default"]})
        child = {"Type": "AWS::Serverless::Application", "Properties": {"Location": "child.json"}}
        outer = function(kind="Api", FunctionUrlConfig={"AuthType": "NONE"})
        self.project({"template.json": template(Child=child, Outer=outer), "child.json": template(Inner=function()),
                      "src/index.js": handler("'hello'")})
        stack = ["--stack-name", "shop", "--region", "us-east-1"]
        self.tool(SAM, "deploy", *stack, "--resolve-s3", "--s3-prefix", "shop", "--capabilities", "CAPABILITY_IAM")
        self.assertIn("lacks CAPABILITY_AUTO_EXPAND", str(self.client("cloudformation").describe_stack_events(StackName="shop")))
        printed = self.tool(SAM, "list", "endpoints", *stack, "--output", "json")
        listed = {each["LogicalResourceId"]: each for each in json.JSONDecoder().raw_decode(printed)[0]}
        api = listed["ServerlessRestApi"]["PhysicalResourceId"]
        self.assertEqual(listed["ServerlessRestApi"]["CloudEndpoint"], [f"https://{api}.execute-api.us-east-1.amazonaws.com/Prod"])
        self.assertEqual((self.responses(api, "/Prod/hello"), listed["Child.Inner"]["CloudEndpoint"]), ({(200, "hello")}, "-"))
        url = self.client("lambda").get_function_url_config(FunctionName=listed["Outer"]["PhysicalResourceId"])["FunctionUrl"]
        self.assertEqual(listed["Outer"]["CloudEndpoint"], url)
        self.assertIn("Deleted successfully", self.tool(SAM, "delete", *stack, "--no-prompts"))
        s3 = self.client("s3")
        self.assertEqual([s3.list_objects_v2(Bucket=bucket["Name"])["KeyCount"] for bucket in s3.list_buckets()["Buckets"]], [0])
        self.assertEqual(self.client("lambda").list_functions()["Functions"], [])
