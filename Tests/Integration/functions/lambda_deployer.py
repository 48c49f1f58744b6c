"""What the tests of versions, rollouts and function URLs share: a deployer's calls, the blocks of a guide, and AWS's recordings."""
import functools
import json
import re
import unittest

from support import deployers
from support.deployers import ClientError
from support.harness import ROOT, wait_until
from support.isolated_cluster import ROLE, DeployerTestCase, zipped

RECORDINGS = ROOT.parent / "shared/data/lambda-recordings/lambda_"
CAPABILITIES = ["CAPABILITY_IAM", "CAPABILITY_AUTO_EXPAND"]


def blocks(guide, language):
    return re.findall(rf"```{language}\n(.*?)```", (ROOT / f"docs/guides/{guide}.md").read_text(), re.S)


@functools.cache
def recordings():
    """What AWS has responded, by the name of the recorded test."""
    if not RECORDINGS.is_dir():
        raise unittest.SkipTest(f"the recordings are not in {RECORDINGS}")
    files = [json.loads((RECORDINGS / f"{name}.snapshot.json").read_text()) for name in ("test_lambda", "test_lambda_api")]
    return {name.rsplit("::", 1)[1]: test["recorded-content"] for file in files for name, test in file.items()}


def outcome(call, **parameters):
    try:
        return call(**parameters)
    except ClientError as error:
        return error.response


def shape(response):
    """The status, and the error's code or the members' names."""
    return response["ResponseMetadata"]["HTTPStatusCode"], response["Error"]["Code"] if "Error" in response else sorted(response)


def sam_function(code, **properties):
    return {"Type": "AWS::Serverless::Function",
            "Properties": {"Runtime": "nodejs20.x", "Handler": "index.handler", "Timeout": 60, "InlineCode": code, **properties}}


class LambdaDeployer(DeployerTestCase):
    """The first node begins the operations on the stack `shop`, and the last one gets all other calls."""

    def start(self, count=1, permissions=None, **sections):
        self.sections = sections
        self.cluster(count, permissions)
        self.functions, self.stacks = self.client("lambda", -1), self.client("cloudformation", -1)

    def node(self, name, permissions=None):
        node = super().node(name, permissions)
        node.write({**node.config, **self.sections})
        return node

    def create(self, name, code, **options):
        return self.functions.create_function(
            FunctionName=name, Runtime="nodejs20.x", Handler="index.handler", Role=ROLE, Timeout=60,
            Code={"ZipFile": zipped({"index.js": code})}, **options)

    def shell(self, script):
        self.project({})
        return self.tool("bash", "-ec", f'PATH="{deployers.TOOLS}/bin:$PATH"\n{script}')

    def begin(self, template):
        client = self.client("cloudformation")
        call = client.update_stack if client.describe_stacks()["Stacks"] else client.create_stack
        call(StackName="shop", TemplateBody=template if isinstance(template, str) else json.dumps(template), Capabilities=CAPABILITIES)

    def finish(self, status):
        def ended():
            stacks = outcome(self.stacks.describe_stacks, StackName="shop").get("Stacks")
            return stacks and not stacks[0]["StackStatus"].endswith("IN_PROGRESS") and stacks[0]
        stack = wait_until(ended, "the operation has ended", 180)
        self.assertEqual(stack["StackStatus"], status, self.events() + self.nodes[-1].process.output[-2000:])
        return stack

    def deploy(self, template, status="UPDATE_COMPLETE"):
        self.begin(template)
        return self.finish(status)

    def events(self):
        """The reasons of the latest operation's events, oldest first."""
        reasons = []
        for event in outcome(self.stacks.describe_stack_events, StackName="shop").get("StackEvents", []):
            if event.get("ResourceStatusReason") == "User Initiated":
                break
            reasons.insert(0, event.get("ResourceStatusReason", ""))
        return "\n".join(filter(None, reasons))

    def wait_for(self, text):
        wait_until(lambda: text in self.events(), f"an event says {text!r}", 120)
