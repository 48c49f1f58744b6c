"""`CapacityProviderConfig` in templates and in the Lambda API lets calls share a process."""
import json
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from support.deployers import ClientError, client, settings
from support.isolated_cluster import ROLE, zipped
from support.serverless import Project, command, function, node_settings, node_with, template

ARN = "arn:aws:lambda:us-east-1:000000000000:capacity-provider:any"
CALLS = "PerExecutionEnvironmentMaxConcurrency"
# Returns its limit and the most calls that ran at once, after `event` calls have arrived.
SOURCE = """let [arrived, running, most] = [0, 0, 0];
exports.handler = async (event) => {
  [arrived, most] = [arrived + 1, Math.max(most, ++running)];
  do await require('timers/promises').setTimeout(200); while (arrived < event);
  running--;
  return [process.env.AWS_LAMBDA_MAX_CONCURRENCY, most];
}"""


def config(**members: int) -> dict[str, Any]:
    return {"LambdaManagedInstancesCapacityProviderConfig": {"CapacityProviderArn": ARN, **members}}


def stack(prefix: str, calls: Any = 5) -> dict[str, Any]:
    plain = {"FunctionName": f"{prefix}-plain", "Runtime": "nodejs20.x", "Handler": "index.handler", "Role": ROLE,
             "Code": {"ZipFile": SOURCE}, "CapacityProviderConfig": config()}
    provider = {"VpcConfig": {"SubnetIds": ["subnet-1"], "SecurityGroupIds": ["sg-1"]}}
    return template(
        Sam=function(FunctionName=f"{prefix}-sam", Events={}, InlineCode=SOURCE,
                     CapacityProviderConfig={"Arn": {"Fn::GetAtt": ["Provider", "Arn"]}, CALLS: calls}),
        Plain={"Type": "AWS::Lambda::Function", "Properties": plain},
        Provider={"Type": "AWS::Serverless::CapacityProvider", "Properties": provider})


class ManagedInstances(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        node = settings(permissions={"functions": ["*"], "roles": ["*"]}, stacks=[{"template": "app.json"}],
                        function_host={"isolation": "none"})
        cls.node = cls.enterClassContext(node_with(node, {"app.json": stack("file")}))
        cls.aws = client(cls.node, "lambda")

    def invoke(self, name: str, calls: int = 1, together: int = 1) -> list[Any]:
        with ThreadPoolExecutor(calls) as pool:
            return max(pool.map(lambda _: json.load(self.aws.invoke(FunctionName=name, Payload=str(together))["Payload"]), range(calls)))

    def test_templates_set_it_whichever_way_they_are_deployed(self) -> None:
        stacks = client(self.node, "cloudformation")
        stacks.create_stack(StackName="api", TemplateBody=json.dumps(stack("api")),
                            Capabilities=["CAPABILITY_IAM", "CAPABILITY_AUTO_EXPAND"])
        stacks.get_waiter("stack_create_complete").wait(StackName="api", WaiterConfig={"Delay": 1})
        for prefix in ("file", "api"):
            self.assertEqual([self.invoke(f"{prefix}-sam", 2, 2), self.invoke(f"{prefix}-plain")], [["5", 2], ["64", 1]])

    def test_the_api_sets_it_and_reserved_concurrency_still_counts_calls(self) -> None:
        self.aws.create_function(FunctionName="f", Runtime="nodejs20.x", Handler="index.handler", Role=ROLE, Timeout=30,
                                 Code={"ZipFile": zipped({"index.js": SOURCE})}, CapacityProviderConfig=config(**{CALLS: 7}))
        self.assertEqual(self.aws.get_function_configuration(FunctionName="f")["CapacityProviderConfig"], config(**{CALLS: 7}))
        self.aws.put_function_concurrency(FunctionName="f", ReservedConcurrentExecutions=3)
        self.assertEqual(self.invoke("f", 8, 3), ["7", 3])
        with self.assertRaisesRegex(ClientError, "from 1 to 1600"):
            self.aws.update_function_configuration(FunctionName="f", CapacityProviderConfig=config(**{CALLS: 1601}))
        self.aws.update_function_configuration(FunctionName="f", CapacityProviderConfig=config(**{CALLS: 1}))
        self.assertEqual(self.invoke("f"), [None, 1])

    def test_a_wrong_number_in_a_template_is_named(self) -> None:
        with Project({"tidegate.yaml": node_settings(stacks=[{"template": "app.json"}]), "app.json": stack("a", 0)}) as folder:
            self.assertIn(f"{CALLS} must be a whole number from 1 to 1600", command("validate", folder=folder).stderr)

    def test_the_serverless_framework_sets_it(self) -> None:
        functions = {"a": {"handler": "index.handler", "capacityProvider": {"name": "any", "maxConcurrency": 6}}}
        service = {"service": "s", "provider": {"name": "aws", "runtime": "nodejs20.x"}, "functions": functions}
        with Project({"serverless.yml": service, "index.js": SOURCE}) as folder:
            done = command("invoke", "s-dev-a", folder=folder)
        self.assertEqual(json.loads(done.stdout or "null"), ["6", 1], done.stderr)
