"""`aws_stack`: a template takes its values and roles from a stack that exists at MiniStack or at moto."""
import json
import re
import unittest

from support.data_servers import ROLES, MiniStack, attribute, body, client, outputs, parameters, resource, settled, table
from support.harness import ROOT, free_port
from support.isolated_cluster import handler
from support.moto_server import ACCOUNT, KEYS, Moto
from support.serverless import Project, command, function, get, node_settings, node_with, reload, template, write
from support.strict_stacks import StrictStacks

TRUST = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"AWS": ROLES + "node"}, "Action": "sts:AssumeRole"}]}
PARAMETERS = {"Env": {"Type": "String", "Default": "dev"}, "Password": {"Type": "String", "NoEcho": True, "Default": "unset"}}
DATA = {"Orders": table(StreamSpecification={"StreamViewType": "NEW_IMAGE"}), "Jobs": resource("SQS::Queue"),
        "Files": resource("S3::Bucket"), "News": resource("SNS::Topic")}
# The server evaluates these too, as outputs.
REFERENCES = {
    "TABLE": {"Ref": "Orders"}, "TABLEARN": attribute("Orders.Arn"), "JOBS": {"Ref": "Jobs"}, "JOBSARN": attribute("Jobs.Arn"),
    "JOBSNAME": attribute("Jobs.QueueName"), "FILES": attribute("Files.Arn"), "NEWS": {"Ref": "News"},
    "LABEL": {"Fn::Sub": "${AWS::StackName}-${Env}"}}


def application(**variables):
    hello = function(InlineCode=handler("JSON.stringify(process.env)"), Environment={"Variables": {**REFERENCES, **variables}})
    return {"template.json": {**template(Hello=hello, **DATA), "Parameters": PARAMETERS}}


def settings(url, **entry):
    stack = {"template": "template.json", "aws_stack": "shop", "parameters": {"Password": "given"}, **entry}
    return node_settings(stacks=[stack], aws={"endpoint": url, "function_roles": [ROLES + "team/*"]}, execute_api={"account": ACCOUNT})


class Existing:
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(cls.server_type())
        formation = client(cls.server, "cloudformation")
        deployed = {
            "Parameters": PARAMETERS, "Outputs": {name: {"Value": value} for name, value in REFERENCES.items()},
            "Resources": {**DATA, "HelloRole": resource("IAM::Role", RoleName="hello", Path="/team/", AssumeRolePolicyDocument=TRUST)}}
        deployed["Outputs"]["LABEL"]["Export"] = {"Name": "shared-label"}
        formation.create_stack(StackName="shop", TemplateBody=json.dumps(deployed), Parameters=parameters(Env="prod", Password="hidden"),
                               Capabilities=["CAPABILITY_NAMED_IAM"])
        cls.expected = outputs(settled(formation, "shop"))

    def setUp(self):
        self.front = self.enterContext(StrictStacks(self.server))

    def test_values_come_from_the_stack_and_outlast_its_endpoint(self):
        client(self.server, "ssm").put_parameter(Name="/shop/colour", Type="String", Value="green")
        client(self.server, "secretsmanager").create_secret(Name="login", SecretString='{"key": "very-secret"}')
        looked_up = {"STREAM": attribute("Orders.StreamArn"), "IMPORT": {"Fn::ImportValue": "shared-label"},
                     "COLOUR": "{{resolve:ssm:/shop/colour}}", "KEY": "{{resolve:secretsmanager:login:SecretString:key}}"}
        stream = client(self.server, "dynamodb").describe_table(TableName=self.expected["TABLE"])["Table"]["LatestStreamArn"]
        expected = {**self.expected, "STREAM": stream, "IMPORT": "shop-prod", "COLOUR": "green", "KEY": "very-secret", "NEWS": "mine"}
        node = self.enterContext(node_with(settings(self.front.url, values={"News": "mine"}), application(**looked_up), KEYS))
        seen = body(get(node.port(), "/hello"))
        self.assertEqual({name: seen[name] for name in expected}, expected)
        self.assertEqual((seen["AWS_ENDPOINT_URL"], seen.get("AWS_ACCESS_KEY_ID")), (self.front.url, None))
        self.assertNotIn(b"very-secret", (node.folder / "var/aws-stacks").read_bytes())
        node.stop()
        self.front.__exit__()
        write(node.folder, application(**looked_up, EDITED="yes"))
        node.start()
        seen = body(get(node.port(), "/hello"))
        self.assertEqual({name: seen[name] for name in [*expected, "EDITED"]}, {**expected, "EDITED": "yes"})
        self.assertIn("using the values that were read last", node.process.output)

    def validate(self, config):
        with Project({**application(), "tidegate.yaml": config}) as folder:
            result = command("validate", folder=folder, environment=KEYS)
            self.assertFalse((folder / "var").exists())
        return result.returncode, result.stdout + result.stderr

    def test_a_wrong_name_is_reported(self):
        code, text = self.validate(settings(self.front.url, aws_stack="shpo"))
        self.assertEqual(code, 1)
        self.assertIn(f"{self.front.url} has no stack shpo in us-east-1", text)


class AtMoto(Existing, unittest.TestCase):
    server_type = Moto


class AtMiniStack(Existing, unittest.TestCase):
    server_type = MiniStack

    def test_a_hidden_parameter_does_not_fall_back_to_its_default(self):
        code, text = self.validate(settings(self.front.url, parameters={}))
        self.assertEqual(code, 1)
        self.assertIn("Password has NoEcho", text)

    def test_another_account_and_a_role_that_is_not_allowed_are_warnings(self):
        code, text = self.validate({**settings(self.front.url), "aws": {"endpoint": self.front.url}, "execute_api": {}})
        self.assertEqual(code, 0, text)
        self.assertIn("set `execute_api.account`", text)
        self.assertIn(f"add {ROLES}team/hello to `aws.function_roles`", text)

    def test_a_reload_reads_the_stack_again_and_waits_when_it_is_throttled(self):
        node = self.enterContext(node_with(settings(self.front.url), application(), KEYS))

        def renamed(call):
            status, fields, content = self.front.forward(call)
            return status, fields, content.replace(self.expected["TABLE"].encode(), b"replacement")
        self.front.intercept, self.front.retry_after = renamed, 1
        self.assertEqual(reload(node)[0], 200)
        self.assertEqual(body(get(node.port(), "/hello"))["TABLE"], "replacement")

    def test_an_output_supplies_an_attribute_that_no_name_implies(self):
        site, formation = attribute("Files.WebsiteURL"), client(self.server, "cloudformation")
        deployed = {"Resources": {"Files": DATA["Files"]}, "Outputs": {"Site": {"Value": site}}}
        formation.create_stack(StackName="site", TemplateBody=json.dumps(deployed))
        expected = outputs(settled(formation, "site"))["Site"]
        hello = function(InlineCode=handler("process.env.SITE"), Environment={"Variables": {"SITE": site}})
        files = {"template.json": deployed | template(Hello=hello, Files=DATA["Files"])}
        with node_with(settings(self.front.url, aws_stack="site", parameters={}), files, KEYS) as node:
            self.assertEqual(get(node.port(), "/hello").body.decode(), expected)

    def test_the_configuration_of_the_guide_is_valid(self):
        block = re.search(r"```yaml\n(.*?)```", (ROOT / "docs/guides/data-resources.md").read_text(), re.S)[1]
        config = "".join(f"{key}: {json.dumps(value)}\n" for key, value in node_settings().items()) + block
        formation = client(self.server, "cloudformation", "eu-west-1")
        formation.create_stack(StackName="shop-prod", TemplateBody=json.dumps({"Resources": DATA}))
        settled(formation, "shop-prod")
        with Project({"shop/template.yaml": application()["template.json"], "tidegate.yaml": config}) as folder:
            result = command("validate", folder=folder, environment={**KEYS, "AWS_ENDPOINT_URL": self.server.url})
        self.assertEqual(result.returncode, 0, result.stderr)

    def test_the_trust_policy_of_the_guide_admits_a_session_with_transitive_tags(self):
        statement = json.loads(re.search(r"```json\n(.*?)```", (ROOT / "docs/guides/data-resources.md").read_text(), re.S)[1])
        self.assertCountEqual(statement["Action"], ["sts:AssumeRole", "sts:TagSession"])

    def test_the_resources_of_a_nested_stack_are_found(self):
        child = {"Resources": {"Orders": table()}, "Outputs": {"Arn": {"Value": attribute("Orders.Arn")}}}
        s3, formation = client(self.server, "s3"), client(self.server, "cloudformation")
        s3.create_bucket(Bucket="templates")
        s3.put_object(Bucket="templates", Key="child.json", Body=json.dumps(child))
        arn = attribute("Data.Outputs.Arn")
        outer = {"Resources": {"Data": resource("CloudFormation::Stack", TemplateURL=self.server.url + "/templates/child.json")}}
        formation.create_stack(StackName="outer", TemplateBody=json.dumps({**outer, "Outputs": {"Arn": {"Value": arn}}}))
        expected = outputs(settled(formation, "outer"))["Arn"]
        files = {"child.json": child, "template.json": template(
            Data=resource("Serverless::Application", Location="child.json"),
            Hello=function(InlineCode=handler("process.env.ARN"), Environment={"Variables": {"ARN": arn}}))}
        with node_with(settings(self.front.url, aws_stack="outer", parameters={}), files, KEYS) as node:
            self.assertEqual(get(node.port(), "/hello").body.decode(), expected)


class StoredFormat(unittest.TestCase):
    def test_the_values_of_format_1_are_read(self):
        stored = {f"var/{path.name}": path.read_bytes() for path in (ROOT / "Tests/Vectors/formats/aws-stacks-1").iterdir()}
        with node_with(settings(f"http://127.0.0.1:{free_port()}"), {**application(), **stored}, KEYS) as node:
            self.assertEqual(body(get(node.port(), "/hello"))["LABEL"], "shop-prod")
