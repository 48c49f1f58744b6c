"""Production templates with roles, public layers and monitoring. MiniStack enforces the policies of the roles that a companion creates."""
import base64
import hashlib
import itertools
import json
import subprocess
import unittest
import urllib.parse

from support import deployers
from support.aws_mock import Service
from support.data_servers import ROLES, Front, MiniStack, attribute, body, client, outputs, resource, settled, table
from support.harness import ROOT, Gateway, binary, wait_until
from support.isolated_cluster import handler, zipped
from support.moto_server import ACCOUNT, KEYS
from support.serverless import WITH_FRAMEWORKS, function, reload, template, write

BOUNDARY = f"arn:aws:iam::{ACCOUNT}:policy/boundary"
TERMS = {"prefix": "app-", "boundary": BOUNDARY, "principal": f"arn:aws:iam::{ACCOUNT}:user/node"}
PUBLIC = "arn:aws:lambda:us-east-1:017000801446:layer:"
LAYER = zipped({"nodejs/node_modules/tools.js": "module.exports = 'fetched';"})
NUMBERS = itertools.count()
PROBE = """
import boto3, json, os
tables = boto3.client('dynamodb')
def attempt(name, key):
    try:
        return bool(tables.put_item(TableName=os.environ[name], Item={'id': {'S': key}}))
    except tables.exceptions.ClientError:
        return False
def handler(event, context):
    key = 'event' if 'Records' in event else 'request'
    return {'statusCode': 200, 'body': json.dumps([name for name in ('Own', 'Linked', 'Other') if attempt(name, key)])}
"""


def ref(name):
    return {"Ref": name}


def policy(action, **more):
    return {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": action, **more}]}


def hello(code="1", **properties):
    return function(kind="Api", event={"RestApiId": ref("Api")}, **{"InlineCode": handler(code), **properties})


def queue_route():
    integration = {"type": "aws_proxy", "integrationSubtype": "SQS-SendMessage", "payloadFormatVersion": "1.0",
                   "credentials": attribute("SendRole.Arn"), "requestParameters": {"QueueUrl": ref("Jobs"), "MessageBody": "job"}}
    document = {"openapi": "3.0.1", "paths": {"/jobs": {"get": {"x-amazon-apigateway-integration": integration}}}}
    return {"Jobs": resource("SQS::Queue"), "Sender": resource("Serverless::HttpApi", StageName="prod", DefinitionBody=document),
            "Send": resource("IAM::ManagedPolicy", PolicyDocument=policy("sqs:SendMessage", Resource=attribute("Jobs.Arn"))),
            "SendRole": resource("IAM::Role", ManagedPolicyArns=[ref("Send")], RoleName="sender", PermissionsBoundary=BOUNDARY + "-wide",
                                 AssumeRolePolicyDocument=policy("sts:AssumeRole", Principal={"Service": "apigateway.amazonaws.com"}))}


def machine(state, **properties):
    return resource("Serverless::StateMachine", Definition={"StartAt": "A", "States": {"A": {**state, "End": True}}}, **properties)


def alarm(namespace):
    return resource("CloudWatch::Alarm", Namespace=namespace, MetricName="Count", Statistic="Sum", Period=60, EvaluationPeriods=1,
                    Threshold=1, ComparisonOperator="GreaterThanThreshold", TreatMissingData="ignore")


class UnchangedStacks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(MiniStack(enforces_policies=True))
        cls.front = cls.enterClassContext(Front(cls.server))
        cls.layers = cls.enterClassContext(Service(cls.serve_layer))
        cls.iam = client(cls.server, "iam")
        cls.iam.create_user(UserName="node")
        cls.iam.put_user_policy(UserName="node", PolicyName="p", PolicyDocument=json.dumps(policy("sts:AssumeRole", Resource="*")))
        trust = policy("sts:AssumeRole", Principal={"AWS": TERMS["principal"]})
        cls.iam.create_role(RoleName="data", AssumeRolePolicyDocument=json.dumps(trust))
        cls.iam.put_role_policy(RoleName="data", PolicyName="p", PolicyDocument=json.dumps(policy("*", Resource="*")))
        key = cls.iam.create_access_key(UserName="node")["AccessKey"]
        keys = dict(zip(KEYS, (key["AccessKeyId"], key["SecretAccessKey"]), strict=True))
        aws = {"endpoint": cls.front.url, "endpoints": {"lambda": cls.layers.url, "ssm": cls.layers.url}}
        settings = deployers.settings(aws=aws, execute_api={"account": ACCOUNT})
        cls.node = cls.enterClassContext(Gateway(settings, {**keys, **WITH_FRAMEWORKS, "AWS_EC2_METADATA_DISABLED": "true"}))
        cls.stacks = deployers.client(cls.node, "cloudformation")

    @classmethod
    def serve_layer(cls, call):
        """GetParameter, GetLayerVersionByArn, and the download, which S3 refuses with a second signature."""
        if call.method == "POST":
            return 200, {}, {"Parameter": {"Value": PUBLIC + "Tools:1"}}
        if call.target.startswith("/zip?"):
            return 400 if "authorization" in call.fields else 200, {}, LAYER
        arn = urllib.parse.parse_qs(urllib.parse.urlsplit(call.target).query)["Arn"][0]
        if "Private" in arn:
            return 403, {"x-amzn-ErrorType": "AccessDeniedException"}, {"Message": "not authorized"}
        digest = base64.b64encode(hashlib.sha256(b"" if "Damaged" in arn else LAYER).digest()).decode()
        return 200, {}, {"Content": {"Location": cls.layers.url + "/zip?X-Amz-Signature=1", "CodeSha256": digest, "CodeSize": len(LAYER)}}

    def setUp(self):
        self.name = f"shop{next(NUMBERS)}"
        self.resources = {"Api": resource("Serverless::Api", StageName="prod"), "Hello": hello()}
        self.front.calls.clear()
        self.grant(companion={"role": ROLES + "data", "roles": TERMS})

    def grant(self, status=200, **permissions):
        self.node.write({**self.node.config, "admin": {**self.node.config["admin"], "permissions": {deployers.KEY: permissions}}})
        answer = reload(self.node)
        self.assertEqual(answer[0], status, answer)
        return answer[1]

    def request(self):
        shown = {name: {"Value": ref(name)} for name, each in self.resources.items() if not each["Type"].endswith("Policy")}
        return {"StackName": self.name, "TemplateBody": json.dumps({**template(**self.resources), "Outputs": shown})}

    def deploy(self, status="CREATE_COMPLETE"):
        """Returns the reasons in the stack's events."""
        (self.stacks.update_stack if status.startswith("UPDATE") else self.stacks.create_stack)(**self.request())
        stack = settled(self.stacks, self.name)
        self.assertEqual(stack["StackStatus"], status, stack.get("StackStatusReason"))
        self.ids = outputs(stack)
        events = self.stacks.describe_stack_events(StackName=self.name)["StackEvents"]
        return "\n".join(event.get("ResourceStatusReason", "") for event in events)

    def obstacles(self):
        made = self.stacks.create_change_set(**self.request(), ChangeSetName=f"c{next(NUMBERS)}", ChangeSetType="CREATE")
        return self.stacks.describe_change_set(ChangeSetName=made["Id"])["StatusReason"]

    def call(self, path="/hello", api="Api"):
        with self.node.wire(timeout=60) as wire:
            return wire.request("GET", "/prod" + path, [], host=f"{self.ids[api]}.execute-api.localhost")

    def roles(self):
        return [role for role in self.iam.list_roles()["Roles"] if role["RoleName"].startswith(f"app-{self.name}-")]

    def imported(self) -> str:
        write(self.node.folder, {"imported.json": template(**self.resources)})
        return subprocess.check_output([binary(), "import", self.node.folder / "imported.json"], text=True, timeout=120)

    def test_a_function_has_its_own_policies_and_reads_the_queue_of_its_trigger(self):
        tables = ("Own", "Linked", "Other")
        probe = hello(Runtime="python3.11", InlineCode=PROBE, MemorySize=512, Timeout=60,
                      Policies=[{"DynamoDBCrudPolicy": {"TableName": ref("Own")}}],
                      Environment={"Variables": {name: ref(name) for name in tables}})
        probe["Properties"]["Events"]["News"] = {"Type": "SNS", "Properties": {"Topic": ref("News")}}
        probe["Connectors"] = {"Link": {"Properties": {"Destination": {"Id": "Linked"}, "Permissions": ["Write"]}}}
        self.resources |= {"Hello": probe, "News": resource("SNS::Topic"), **{name: table() for name in tables}}
        self.assertNotIn("only recorded", self.deploy())
        self.assertEqual(body(self.call()), ["Own", "Linked"])
        client(self.server, "sns").publish(TopicArn=self.ids["News"], Message="news")
        dynamodb = client(self.server, "dynamodb")
        wait_until(lambda: dynamodb.scan(TableName=self.ids["Own"])["Count"] == 2, "the event has arrived", 60)
        probe["Properties"]["Policies"] = policy("dynamodb:PutItem", Resource=attribute("Other.Arn"))
        del probe["Connectors"]
        self.deploy("UPDATE_COMPLETE")
        self.assertEqual(body(self.call()), ["Other"])
        self.assertEqual(len(self.roles()), 1)
        self.stacks.delete_stack(StackName=self.name)
        wait_until(lambda: not self.roles(), "the role is deleted", 60)

    def test_a_route_uses_its_role_which_has_the_operators_name_and_boundary(self):
        foreign = resource("IAM::Policy", PolicyName="p", Roles=["data"], PolicyDocument=policy("s3:GetObject", Resource="*"))
        self.resources |= {**queue_route(), "Foreign": foreign}
        self.assertIn("replaces its PermissionsBoundary", self.deploy())
        self.assertEqual(self.call("/jobs", "Sender").status, 200)
        self.assertEqual(client(self.server, "sqs").receive_message(QueueUrl=self.ids["Jobs"])["Messages"][0]["Body"], "job")
        sent = json.loads(self.front.forms("CreateStack")[0]["TemplateBody"])["Resources"]
        self.assertEqual([sent[name]["Properties"]["PermissionsBoundary"] for name in ("SendRole", "HelloRole")], [BOUNDARY] * 2)
        self.assertEqual((len(self.roles()), "Foreign" in sent), (2, False))
        self.grant(companion={"role": ROLES + "data"})
        wait_until(lambda: self.call("/jobs", "Sender").status == 500, "the route has lost its role")

    def test_what_serves_no_request_goes_to_the_companion_or_is_recorded(self):
        start = {"Type": "Api", "Properties": {"RestApiId": ref("Api"), "Path": "/start", "Method": "get"}}
        self.resources |= {
            "Backlog": alarm("AWS/SQS"), "Errors": alarm("AWS/ApiGateway"), "LogPolicy": resource("Logs::ResourcePolicy"),
            "Board": resource("CloudWatch::Dashboard", DashboardBody='{"widgets": []}'), "Orders": table(),
            "Flow": machine({"Type": "Pass", "Result": "${T}"}, DefinitionSubstitutions={"T": ref("Orders")}, Events={"Go": start}),
            "Nightly": machine({"Type": "Task", "Resource": attribute("Hello.Arn")}, Name="nightly")}
        events = self.deploy()
        for warning in ("Errors .* only recorded.*`metrics.cloudwatch`", "LogPolicy .* only recorded", "Nightly .* refers to Hello"):
            self.assertRegex(events, warning)
        self.assertIn("Errors.Properties.TreatMissingData is only recorded", events)
        self.assertNotIn("Backlog.Properties.TreatMissingData", events)
        remote = client(self.server, "cloudformation").list_stack_resources(StackName=self.front.forms("CreateStack")[0]["StackName"])
        created = {each["LogicalResourceId"] for each in remote["StackResourceSummaries"] if each["ResourceType"] != "AWS::IAM::Role"}
        self.assertEqual(created, {"Backlog", "Board", "Flow", "Orders"})
        machines = client(self.server, "stepfunctions")
        self.assertIn(self.ids["Orders"], machines.describe_state_machine(stateMachineArn=self.ids["Flow"])["definition"])
        self.assertIn("executionArn", body(self.call("/start")))
        for arn in (ref("Nightly"), f"arn:aws:states:us-east-1:{ACCOUNT}:stateMachine:nightly"):
            self.resources["Hello"] = hello(Environment={"Variables": {"MACHINE": arn}})
            self.assertRaisesRegex(deployers.ClientError, "Hello uses Nightly", self.deploy, "UPDATE")

    def test_public_layers_are_fetched_once_replaced_or_skipped(self):
        functions = deployers.client(self.node, "lambda")
        content = {"ZipFile": zipped({"nodejs/node_modules/pandas.js": "module.exports = ' replaced';"})}
        own = functions.publish_layer_version(LayerName="own", Content=content)["LayerVersionArn"]
        self.grant(layers={"*": "fetch", "Insights*": "skip", PUBLIC + "Pandas:*": own})
        layers = ["{{resolve:ssm:/aws/service/powertools/typescript/generic/all/latest}}", PUBLIC + "Pandas:2", PUBLIC + "Insights:3"]
        self.resources["Hello"] = hello("require('tools') + require('pandas')", Layers=layers)
        self.assertIn("Insights:3 is skipped", self.deploy())
        self.assertEqual(self.call().body, b"fetched replaced")
        self.layers.calls.clear()
        self.resources["Hello"] = hello("require('tools')", Layers=layers)
        self.deploy("UPDATE_COMPLETE")
        self.assertEqual(self.layers.calls, [])
        self.resources["Hello"] = hello(Layers=[PUBLIC + "Damaged:1"])
        self.assertIn("CodeSha256", self.deploy("UPDATE_ROLLBACK_COMPLETE"))
        self.assertEqual(self.call().body, b"fetched")
        self.resources["Hello"] = hello()
        self.deploy("UPDATE_COMPLETE")
        self.assertEqual([layer["LayerName"] for layer in functions.list_layers()["Layers"]], ["own"])
        self.resources["Hello"] = hello(Layers=layers[2:], Environment={"Variables": {"AWS_LAMBDA_EXEC_WRAPPER": "/opt/start"}})
        self.assertIn("its layers are skipped", self.deploy("UPDATE_ROLLBACK_COMPLETE"))

    def test_powertools_from_the_application_repository_is_a_public_layer(self) -> None:
        def use(variant: str, version: str, account: str = "057560766410") -> None:
            arn = f"arn:aws:serverlessrepo:eu-west-1:{account}:applications/aws-lambda-powertools-python-layer{variant}"
            self.resources["Tools"] = resource("Serverless::Application", Location={"ApplicationId": arn, "SemanticVersion": version})
        self.grant()
        self.resources["Hello"] = hello("require('tools')", Layers=[{"Fn::GetAtt": ["Tools", "Outputs.LayerVersionArn"]}])
        for location, words in ((("", "1.3.1"), '"AWSLambdaPowertoolsPython": fetch.*lambda:GetLayerVersion'),
                                (("-arm64", "2.9.0"), 'V2-Arm64": fetch'), (("", "2.9.0", ACCOUNT), "existing:Tools="),
                                (("", "v2.9.0"), "a matching SemanticVersion"),
                                (("-v3-python312-x86-64", "3.1.0"), 'x86_64/python3.12/latest": fetch.*ssm:GetParameter')):
            use(*location)
            self.assertRegex(self.obstacles(), words)
            self.assertRegex(self.imported(), words)
        self.assertRegex(self.imported(), "local copy of the Powertools layer.*Tools.Outputs.LayerVersionArn.*deployment.*needs no value")
        self.name += "b"
        self.grant(layers={"/aws/service/powertools/*": "fetch"})
        self.assertIn("may differ from 3.1.0", self.deploy())
        self.assertEqual(self.call().body, b"fetched")
        use("", "2.9.0")
        self.grant(layers={"AWSLambdaPowertools*": "skip"})
        self.assertIn("PythonV2:79 is skipped", self.deploy("UPDATE_COMPLETE"))

    def test_api_endpoints_resolve_and_a_wrong_stage_and_a_reserved_variable_are_named(self) -> None:
        self.grant()
        variables = {"URLS": {"Fn::Sub": "${Web.ApiEndpoint} ${Chat.ApiEndpoint}"}, "AWS_REGION": "eu-west-3"}
        self.resources |= {
            "Hello": hello(Environment={"Variables": variables}), "Web": resource("Serverless::HttpApi"),
            "Chat": resource("ApiGatewayV2::Api", Name="chat", ProtocolType="WEBSOCKET", RouteSelectionExpression="$request.body.action"),
            "Plan": resource("ApiGateway::UsagePlan", ApiStages=[{"ApiId": ref("Api"), "Stage": "live"}])}
        events = self.deploy()
        self.assertIn("the stage live, which Api does not have", events)
        self.assertRegex(events, "AWS_REGION is reserved.*Hello")
        settings = deployers.client(self.node, "lambda").get_function_configuration(FunctionName=self.ids["Hello"])
        apis = deployers.client(self.node, "apigatewayv2")
        self.assertEqual(settings["Environment"]["Variables"]["URLS"].split(),
                         [apis.get_api(ApiId=self.ids[name])["ApiEndpoint"] for name in ("Web", "Chat")])

    def test_a_declared_api_that_sam_would_replace_gets_a_warning(self) -> None:
        self.grant()
        self.resources |= {"ServerlessHttpApi": resource("Serverless::HttpApi", StageName="prod"),
                           "Web": function(event={"ApiId": ref("ServerlessHttpApi")}, InlineCode=handler("1")),
                           "Implicit": function(kind="Api", InlineCode=handler("1"))}
        for text in (self.deploy(), self.imported()):
            self.assertRegex(text, r"ServerlessHttpApi: .*SAM ignores.*stage \$default")
            self.assertEqual(text.count("SAM ignores"), 1)
        self.assertEqual(self.statuses("ServerlessHttpApi", "/prod/hello", "/hello"), [200, 200])

    def statuses(self, api: str, *paths: str) -> list[int]:
        with self.node.wire(timeout=60) as wire:
            return [wire.request("GET", path, [], host=f"{self.ids[api]}.execute-api.localhost").status for path in paths]

    def test_the_stage_that_sam_would_serve_bypasses_no_protection(self) -> None:
        self.grant()
        self.resources = {"Hello": function(kind="Api", InlineCode=handler("1"))}
        steps = (("CREATE", {}, [200, 200]), ("UPDATE", {"DefaultAuthorizer": "AWS_IAM"}, [403, 403]), ("UPDATE", {}, [200, 200]),
                 ("UPDATE", {"ResourcePolicy": {"IpRangeBlacklist": ["192.0.2.0/24"]}}, [200, 403]))
        for kind, auth, expected in steps:
            self.resources["ServerlessRestApi"] = resource("Serverless::Api", StageName="dev", Auth=auth)
            self.deploy(kind + "_COMPLETE")
            self.assertEqual(self.statuses("ServerlessRestApi", "/dev/hello", "/Prod/hello"), expected)
        stages = deployers.client(self.node, "apigateway").get_stages(restApiId=self.ids["ServerlessRestApi"])["item"]
        self.assertEqual([each["stageName"] for each in stages], ["dev"])

    def test_malformed_statements_are_obstacles_only_for_roles_that_go_to_the_companion(self) -> None:
        statements = [{"Effect": "allow", "Actions": "s3:GetObject", "Resource": "*"}, {"Effect": "Allow", "Action": "s3.GetObject"},
                      {"Effect": "Deny", "NotAction": {"Fn::Sub": "s3:*"}, "NotResource": "*"}, ref("AWS::NoValue")]
        trust = policy("sts:AssumeRole", Principals={"Service": "lambda.amazonaws.com"})
        self.resources |= {"Hello": hello(Policies=[{"Statement": statements}]),
                           "Own": resource("IAM::Role", AssumeRolePolicyDocument=json.dumps(trust)),
                           "More": resource("IAM::Policy", PolicyName="p", Roles=[ref("Own")], PolicyDocument={"Statements": []})}
        for text in (self.obstacles(), self.imported()):
            for words in ("HelloRole: statement 1 [^;]*member Actions, and needs the Effect Allow", "More: its policy [^;]*Statements",
                          "HelloRole: statement 2 [^;]*SERVICE:NAME, and needs either Resource", "Own: [^;]*trust policy[^;]*Principals"):
                self.assertRegex(text, words)
            self.assertEqual(text.count("IAM refuses"), 4)
        del self.resources["Own"], self.resources["More"]
        self.name += "b"
        self.grant(companion={"role": ROLES + "data"})
        self.deploy()

    def test_the_parameters_extension_gets_a_warning_unless_the_deployer_is_strict(self) -> None:
        self.grant(layers={"*": "fetch"})
        self.resources["Hello"] = hello(Layers=[PUBLIC + "AWS-Parameters-and-Secrets-Lambda-Extension:1"])
        self.assertIn("parameters extension needs", self.deploy())
        self.stacks.delete_stack(StackName=self.name)
        functions = deployers.client(self.node, "lambda")
        wait_until(lambda: "Secrets" not in str(functions.list_layers()["Layers"]), "the copy is deleted", 120)
        self.grant(layers={"*": "fetch"}, strict=True)
        self.name += "b"
        self.assertRegex(self.obstacles(), "parameters extension needs.*`strict: false`")

    def test_a_change_set_and_import_name_every_obstacle_with_its_setting(self):
        self.grant(layers={"Private": "fetch"})
        variables = {"Variables": {"A": {"Fn::ImportValue": "shared"}}}
        self.resources |= {**queue_route(), "Hello": hello(Layers=[PUBLIC + "Tools:1", PUBLIC + "Private:1"], Environment=variables),
                           **{f"Database{number}": resource("RDS::DBInstance") for number in range(12)}}
        write(self.node.folder, {"template.json": template(**self.resources)})
        report = subprocess.check_output([binary(), "import", self.node.folder / "template.json"], text=True, timeout=120)
        reason = self.obstacles()
        for words in ("existing:Database0=", "existing:Database11=", '"Tools": fetch', "`companion`", "shared is imported",
                      "GET /jobs calls AWS as SendRole", "`companion.roles`"):
            self.assertIn(words, reason)
            self.assertIn(words, report)
        self.assertRegex(reason, "lambda:GetLayerVersion.*aws_credentials")
        self.assertEqual(self.front.forms("CreateStack"), [])

    def test_without_roles_a_route_is_refused_and_a_function_gets_a_warning(self):
        self.grant(companion={"role": ROLES + "data"}, aws_credentials=True)
        self.resources |= {**queue_route(), "Hello": hello(Environment={"Variables": {"JOBS": ref("Jobs")}})}
        self.assertIn("GET /jobs calls AWS as SendRole", self.deploy("ROLLBACK_COMPLETE"))
        self.assertEqual(self.front.forms("CreateStack"), [])
        self.name += "b"
        route = self.resources["Sender"]["Properties"]["DefinitionBody"]["paths"]["/jobs"]["get"]
        route["x-amazon-apigateway-integration"]["credentials"] = ROLES + "elsewhere"
        self.assertIn("elsewhere, which the node may not assume", self.obstacles())
        self.name += "c"
        del self.resources["Sender"]
        self.assertIn("Hello: it uses Jobs, but has no role at AWS", self.deploy())

    def test_mistakes_in_policies_and_in_the_settings_are_refused(self):
        self.resources["Hello"] = hello(Policies=[{"DynamoCrudPolicy": {}}, {"S3ReadPolicy": {}}])
        self.assertRegex(self.obstacles(), "DynamoCrudPolicy in Policies.*S3ReadPolicy needs a value for BucketName")
        for key, value in (("prefix", "da"), ("prefix", "a" * 33), ("principal", "*"), ("boundary", "arn:aws:iam::aws:policy/All")):
            self.assertIn("roles." + key, self.grant(422, companion={"role": ROLES + "data", "roles": {**TERMS, key: value}}))
        self.assertIn("`skip`", self.grant(422, layers={"Tools": "ignore"}))

    def test_the_table_of_sams_policies_is_current(self):
        self.assertEqual(subprocess.call([deployers.TOOLS / "bin/python", ROOT / "tools/sam-policies", "--check"]), 0)


if __name__ == "__main__":
    unittest.main()
