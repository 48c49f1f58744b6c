"""Stacks that AWS's tools deploy: their obstacles, and their fallback.

The nodes run in a network with only loopback, whose own /etc/hosts leads AWS's names to stand-ins."""
import itertools
import json
import platform
import re
import shutil
import unittest

from support import deployers
from support.aws_mock import Service
from support.certificates import Authority
from support.data_servers import ROLES, attribute, outputs, resource, settled, table
from support.deployer_case import Key, document, mock
from support.deployers import ClientError, text
from support.generated_cluster import idle
from support.isolated_cluster import handler, zipped
from support.machines import Machine, Node
from support.moto_server import ACCOUNT, KEYS
from support.secure_hosts import rule
from support.serverless import WITH_FRAMEWORKS, function, template, write
from support.stack_case import API, deployment, ref, rest_api

OLD = "old.execute-api.us-east-1.amazonaws.com"
TAG = "tidegate:fallback."
OUTPUTS = {"Api": {"Value": {"Ref": "Api"}}}
DENIED = b"<ErrorResponse><Error><Code>AccessDenied</Code><Message>No.</Message></Error></ErrorResponse>"
ABSENT = b"<ErrorResponse><Error><Code>ValidationError</Code><Message>Stack does not exist</Message></Error></ErrorResponse>"
NUMBERS = itertools.count()


def api(answer: str = "new", **properties) -> dict:
    body = json.loads(document("shop", {"/": mock(answer), "/pets": mock(answer)}))
    return resource("Serverless::Api", DefinitionBody=body, **{"StageName": "prod", **properties})


class DeployedMigration(unittest.TestCase):
    def setUp(self) -> None:
        self.machine = Machine(self)
        self.enterContext(self.machine.network())

    def start(self, environment: dict | None = None, **settings) -> None:
        self.node = Node(self, deployers.settings(**settings), self.machine)
        self.node.environment = {**KEYS, "AWS_EC2_METADATA_DISABLED": "true", **(environment or {})}
        write(self.node.folder, {"hosts": f"127.0.0.1 {OLD}\n", "resolv.conf": "nameserver 127.0.0.1\n"})
        self.machine.run("; ".join(f"mount --bind {self.node.folder}/{name} /etc/{name}" for name in ("hosts", "resolv.conf")))
        self.key = Key(self.node.start())

    def obstacles(self, resources: dict, update: str | None = None, **sections) -> str:
        name = f"shop{next(NUMBERS)}"
        made = self.key.stacks.create_change_set(StackName=update or name, ChangeSetType="UPDATE" if update else "CREATE",
                                                 ChangeSetName=name, TemplateBody=json.dumps(template(**resources) | sections))
        found = self.key.stacks.describe_change_set(ChangeSetName=made["Id"])
        return found["StatusReason"] if found["Status"] == "FAILED" else ""

    def test_a_change_set_names_mistakes_in_stages_keys_plans_and_domains(self) -> None:
        self.start(permissions={"prefixes": ["shop"], "hosts": ["*.shop.test"]})
        good = {"Api": api(), "Key": resource("ApiGateway::ApiKey", Value="k" * 20), "Plan": resource("ApiGateway::UsagePlan"),
                "Domain": resource("ApiGateway::DomainName", DomainName="a.shop.test"),
                "Mapping": resource("ApiGateway::BasePathMapping", DomainName={"Ref": "Domain"}, RestApiId={"Ref": "Api"}, Stage="prod")}
        self.assertEqual(self.obstacles(good), "")
        listings = (self.key.rest.get_rest_apis, self.key.rest.get_api_keys, self.key.rest.get_usage_plans, self.key.rest.get_domain_names)
        self.assertEqual([listing()["items"] for listing in listings], [[]] * 4)
        self.assertEqual(self.key.stack("shop", good)["StackStatus"], "CREATE_COMPLETE")
        self.assertEqual(self.obstacles(good | {"Api": api("next")}, update="shop"), "")
        reason = self.obstacles(good | {
            "Database": resource("RDS::DBInstance"), "Spaced": api(StageName="a b"), "Dashed": api(Variables={"a-b": "c"}),
            "Plan": resource("ApiGateway::UsagePlan", UsagePlanName="foreign"),
            "Foreign": resource("ApiGateway::DomainName", DomainName="other.test"),
            "Mutual": resource("ApiGateway::DomainName", DomainName="b.shop.test", MutualTlsAuthentication={"TruststoreUri": "s3://a/b"})})
        for words in ("existing:Database", "Spaced", "Dashed", "Key: API Key already exists", '"foreign"', "other.test", "`trust_stores`",
                      "Mapping: a.shop.test/ is mapped"):
            self.assertIn(words, reason)

    def test_a_change_set_names_conflicts_with_other_stacks(self) -> None:
        self.start()
        named = {"Hello": function(InlineCode=handler("1"), FunctionName="hello"), "Key": resource("ApiGateway::ApiKey", Value="k" * 20),
                 "Mode": resource("SSM::Parameter", Name="mode", Type="String", Value="a")}
        exported = {"Api": {"Value": {"Ref": "Api"}, "Export": {"Name": "api"}}, "Root": {"Value": attribute("Api.RootResourceId")}}
        ids = outputs(self.key.stack("first", named | {"Api": api()}, Outputs=exported))

        def route(method: str) -> dict:
            return resource("ApiGateway::Method", RestApiId=ids["Api"], ResourceId=ids["Root"], HttpMethod=method,
                            AuthorizationType="NONE", Integration={"Type": "MOCK"})
        own = {"Key": resource("ApiGateway::ApiKey", Value="s" * 20), "Route": route("PUT")}
        self.assertEqual(self.obstacles(own), "")
        self.assertEqual(self.key.stack("second", own)["StackStatus"], "CREATE_COMPLETE")
        stage = resource("ApiGateway::Stage", RestApiId=ids["Api"], StageName="prod")
        reason = self.obstacles(named | {"Route": route("GET"), "Stage": stage, "Api": api(EndpointConfiguration="PRIVATE")}, "second",
                                Outputs=exported)
        for words in ("Hello: The function hello exists", "Mode: ", "Key: API Key already exists", "Route of the stack second does not fit",
                      "Stage: The stage prod exists", "resource policy", "api is already exported by first"):
            self.assertIn(words, reason)
        wider = api()
        root = wider["Properties"]["DefinitionBody"]["paths"]["/"]
        root["put"] = root["get"]
        self.assertIn("Route of the stack second does not fit", self.obstacles(named | {"Api": wider}, "first"))

    def test_all_obstacles_come_before_any_change_with_or_without_a_change_set(self) -> None:
        self.start()
        store = deployers.client(self.node, "s3")
        store.create_bucket(Bucket="code")
        for key, content in {"text": b"text", "cut": b"PK\3\4", "empty": zipped({"a": ""})}.items():
            store.put_object(Bucket="code", Key=key, Body=content)

        def code(key: str, runtime: str = "nodejs20.x", **properties) -> dict:
            return resource("Serverless::Function", Runtime=runtime, Handler="index.handler", CodeUri="s3://code/" + key, **properties)
        taken = resource("SSM::Parameter", Name="mode", Type="String", Value="a")
        self.key.stack("first", {"Mode": taken})
        queue = {"Type": "SQS", "Properties": {"Queue": f"arn:aws:sqs:us-east-1:{ACCOUNT}:jobs"}}
        hooked = {"Type": "AllAtOnce", "Hooks": {"PreTraffic": "absent"}}
        refused = {
            "Text": code("text"), "Cut": code("cut"), "Bare": code("empty", "provided.al2023"), "Taken": taken,
            "Layer": resource("Serverless::LayerVersion", ContentUri="s3://code/text"), "Layered": idle(Layers=[{"Ref": "Broken"}]),
            "Reader": idle(Events={"Job": queue}), "Hooked": idle(AutoPublishAlias="live", DeploymentPreference=hooked),
            "Logs": resource("Logs::LogGroup", RetentionInDays=8), "Secret": resource("SSM::Parameter", Type="SecureString", Value="a"),
            "Member": resource("ApiGateway::UsagePlanKey", KeyId="absent", KeyType="API_KEY", UsagePlanId={"Ref": "Plan"}),
            "Week": resource("Logs::LogGroup", RetentionInDays="week"), "Spaced": idle(AutoPublishAlias="a b"),
            "Version": resource("Lambda::Version", FunctionName="absent"), "Api": api(Variables={"a-b": "c"})}
        resources = refused | {"Broken": resource("Serverless::LayerVersion", ContentUri="s3://code/cut"), "Fine": idle(),
                               "Plan": resource("ApiGateway::UsagePlan")}
        for reason in (self.obstacles(resources), self.key.stack("second", resources)["StackStatusReason"]):
            self.assertCountEqual(re.findall(r"\(\d+\) ([A-Z][a-z]+)", reason), refused, reason)
        # A rollback would have used up the first version.
        self.assertEqual(deployers.client(self.node, "lambda").publish_layer_version(
            LayerName="Broken", Content={"S3Bucket": "code", "S3Key": "empty"})["Version"], 1)

    def test_a_change_set_names_wrong_stages_aliases_and_priorities(self) -> None:
        def routing(priority: int, stage: str) -> dict:
            return resource("ApiGatewayV2::RoutingRule", DomainNameArn=attribute("Domain.DomainNameArn"), **rule(priority, API, stage))

        def users(name: str) -> dict:
            return {"Mapping": resource("ApiGateway::BasePathMapping", DomainName=ref("Domain"), RestApiId=API, Stage=name),
                    "Retries": resource("Lambda::EventInvokeConfig", FunctionName=ref("Hello"), Qualifier=name), "Rule": routing(1, name),
                    "Url": resource("Lambda::Url", TargetFunctionArn=ref("Hello"), Qualifier=name, AuthType="NONE")}
        self.start()
        good = {**rest_api("a"), "First": deployment(StageName="live"), "Hello": idle(FunctionName="hello", AutoPublishAlias="live"),
                "Domain": resource("ApiGateway::DomainName", DomainName="a.test"), "Key": resource("ApiGateway::ApiKey", Value="k" * 20)}
        made = outputs(self.key.stack("shop", good | users("live"), Outputs=OUTPUTS))["Api"]
        self.key.rest.create_deployment(restApiId=made, stageName="manual")
        self.key.functions.create_alias(FunctionName="hello", Name="manual", FunctionVersion="1")
        self.key.v2.create_routing_rule(DomainName="a.test", **rule(2, made, "live"))
        self.assertEqual(self.obstacles(good | users("manual"), "shop"), "")
        refused = users("typo") | {"Taken": routing(2, "live"),
                                   "Plan": resource("ApiGateway::UsagePlan", ApiStages=[{"ApiId": "absent", "Stage": "live"}])}
        reason = self.obstacles(good | refused, "shop")
        self.assertCountEqual(re.findall(r"\(\d+\) (\w+)", reason), refused, reason)
        self.assertIn("Twin: Key has the same Value", self.obstacles(good | {"Twin": good["Key"]}, "shop"))
        del good["Get"]
        self.assertIn("any methods", self.obstacles(good | {"Next": deployment()}, "shop"))

    def test_an_authorizers_ttl_that_sam_ignores_is_a_warning(self) -> None:
        self.start()
        guard = {"FunctionArn": attribute("Guard.Arn"), "AuthorizerResultTtlInSeconds": 60}
        guarded = api(Auth={"DefaultAuthorizer": "Guard", "Authorizers": {"Guard": guard}})
        made = outputs(self.key.stack("shop", {"Api": guarded, "Guard": idle()}, Outputs=OUTPUTS))["Api"]
        events = str(self.key.stacks.describe_stack_events(StackName="shop"))
        self.assertIn("AuthorizerResultTtlInSeconds has no effect here; write Identity.ReauthorizeEvery", events)
        self.assertEqual(text(self.node, made), 401)

    def test_a_function_for_another_processor_gets_a_warning(self) -> None:
        self.start()
        self.key.stack("shop", {"Arm": idle(Architectures=["arm64"]), "Intel": idle(Architectures=["x86_64"])})
        warned = re.findall(r"(\w+): this node is not", str(self.key.stacks.describe_stack_events(StackName="shop")))
        self.assertEqual(warned, ["Arm" if platform.machine() == "x86_64" else "Intel"])

    def test_a_compiled_module_for_an_absent_python_gets_a_warning(self) -> None:
        minor = next(minor for minor in itertools.count(12) if not shutil.which(f"python3.{minor}", path=WITH_FRAMEWORKS["PATH"]))
        self.start(WITH_FRAMEWORKS)
        store = deployers.client(self.node, "s3")
        store.create_bucket(Bucket="code")
        modules = {"Bound": f"lib/a.cpython-3{minor}-x86_64-linux-gnu.so", "Portable": "lib/a.abi3.so"}
        for name, module in modules.items():
            store.put_object(Bucket="code", Key=name, Body=zipped({"index.py": "", module: ""}))
        settings = {"Runtime": f"python3.{minor}", "Handler": "index.handler"}
        functions = {name: resource("Serverless::Function", CodeUri="s3://code/" + name, **settings) for name in modules}
        stack = self.key.stack("shop", functions)
        self.assertEqual(stack["StackStatus"], "CREATE_COMPLETE", stack)
        events = str(self.key.stacks.describe_stack_events(StackName="shop"))
        self.assertEqual(re.findall(r"(\w+): this node runs it on .*? cannot load (\S+);", events), [("Bound", modules["Bound"])])

    def test_a_change_set_reads_event_sources_and_tolerates_an_outage(self) -> None:
        def respond(call) -> tuple:
            status, code = replies[json.loads(call.body)["QueueUrl"].split("/")[-1]]
            return status, {}, json.dumps({"__type": code}).encode()
        replies = {"Closed": (403, "AccessDenied"), "Lost": (400, "QueueDoesNotExist"), "Fine": (200, ""), "Down": (503, "Unavailable")}
        self.start(aws={"endpoint": self.enterContext(Service(respond)).url}, permissions={"aws_credentials": True})
        events = {name: {"Type": "SQS", "Properties": {"Queue": f"arn:aws:sqs:us-east-1:{ACCOUNT}:{name}"}} for name in replies}
        self.assertRegex(self.obstacles({"Read": idle(Events=events)}), "^2 obstacles.*ReadClosed: .*policy of the node.*create arn.*:Lost")

    def test_an_application_of_the_repository_reaches_the_change_set(self) -> None:
        self.start()
        location = {"ApplicationId": f"arn:aws:serverlessrepo:us-east-1:{ACCOUNT}:applications/tools", "SemanticVersion": "1.0.0"}
        repository = deployers.client(self.node, "serverlessrepo")
        # The SAM CLI reads these members.
        made = repository.create_cloud_formation_template(**location)
        self.assertLessEqual({"ApplicationId", "Status", "TemplateId", "TemplateUrl"}, made.keys())
        self.assertRaisesRegex(ClientError, "has no applications", repository.get_application, **location)
        reason = self.obstacles({"Tools": resource("Serverless::Application", Location=location), "Database": resource("RDS::DBInstance")})
        self.assertRegex(reason, "existing:Tools.*publish that layer.*existing:Database")

    def role_obstacles(self, **permissions) -> list:
        """For functions that declare access and never use it, with a companion that seems to be at AWS."""
        aws = self.enterContext(Service(lambda call: (400, {}, ABSENT) if b"DescribeStacks" in call.body else (403, {}, DENIED)))
        self.start(aws={"endpoint": aws.url.replace("127.0.0.1", OLD)}, execute_api={"account": ACCOUNT},
                   permissions={"companion": {}, "aws_credentials": True, "aws_roles": [ROLES + "*"], **permissions})
        named = {"Environment": {"Variables": {"TABLE": {"Ref": "Orders"}}}}
        allowed = {"Policies": "AmazonDynamoDBFullAccess"}
        return [self.obstacles({"Orders": table(), "Hello": function(InlineCode=handler("1"), **properties)})
                for properties in (named, allowed, named | allowed, named | {"Role": ROLES + "basic"}, {"Policies": "AWSXrayFullAccess"})]

    def test_with_the_settings_of_0_3_0_a_function_needs_no_role(self) -> None:
        self.assertEqual(self.role_obstacles(), [""] * 5)
        self.assertEqual(self.obstacles({"Unreadable": table(TableName="orders")}), "")
        stack = self.key.stack("shop", {"Hello": function(InlineCode=handler("1"), Policies="AmazonSESFullAccess")})
        self.assertEqual(stack["StackStatus"], "CREATE_COMPLETE")
        self.assertIn("Hello: it is allowed AmazonSESFullAccess, but has no", str(self.key.stacks.describe_stack_events(StackName="shop")))

    def test_a_strict_deployer_is_refused_functions_without_a_role(self) -> None:
        expected = ["Hello: .*has no role at AWS.*`strict: false`"] * 3 + ["may not assume", "^$"]
        for reason, pattern in zip(self.role_obstacles(strict=True), expected, strict=True):
            self.assertRegex(reason, pattern)

    def test_the_tags_of_a_stage_give_it_a_fallback(self) -> None:
        authority = self.enterContext(Authority())
        certificate, key = authority.issue("old", "DNS:" + OLD)
        listener = {"address": "127.0.0.1:443", "tls": {"certificates": [{"certificate": str(certificate), "key": str(key)}]}}
        config = deployers.settings(listeners=[listener], apis=[{"openapi": "old.json", "hosts": [OLD], "stages": {"prod": {}}}])
        Node(self, config, self.machine, files={"old.json": document("old", {"/": mock("old"), "/pets": mock("old")}).encode()}).start()
        self.start({"SSL_CERT_FILE": str(authority.certificate)})
        api_id = outputs(self.key.stack("shop", {"Api": api()}, Outputs=OUTPUTS))["Api"]
        stage = f"arn:aws:apigateway:us-east-1::/restapis/{api_id}/stages/prod"

        def sides(**tags: str) -> list:
            if tags:
                self.key.rest.tag_resource(resourceArn=stage, tags={TAG + name: value for name, value in tags.items()})
            return [text(self.node, api_id, path) for path in ("/prod/", "/prod/pets")]
        self.assertEqual(sides(url="https://" + OLD), ["old", "old"])
        self.assertEqual(sides(percent="0", routes="GET /pets"), ["new", "old"])
        for name, value in (("percent", "101"), ("precent", "1"), ("routes", "GET /, GET /cats"), ("url", deployers.endpoint(self.node))):
            self.assertRaisesRegex(ClientError, TAG + name, sides, **{name: value})
        self.key.stacks.update_stack(StackName="shop", TemplateBody=json.dumps(template(Api=api("next", Variables={"a": "b"}))))
        settled(self.key.stacks, "shop")
        self.assertEqual(sides(), ["next", "old"])
        self.key.rest.untag_resource(resourceArn=stage, tagKeys=[TAG + name for name in ("url", "percent", "routes")])
        self.assertEqual(sides(), ["next", "next"])
