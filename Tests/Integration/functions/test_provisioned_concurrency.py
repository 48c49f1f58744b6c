"""Provisioned concurrency through the Lambda API and SAM, and the settings of a function that are only recorded."""
import os
import pathlib
import tempfile

from support.deployer_case import Case, Key, configuration, node
from support.deployers import ClientError
from support.harness import wait_until
from support.isolated_cluster import handler, zipped


class Functions(Case):
    @classmethod
    def setUpClass(cls):
        cls.gateway = cls.enterClassContext(node(configuration({"shop": {"prefixes": ["shop"]}})))
        cls.key = Key(cls.gateway)
        cls.aws = cls.key.functions

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.folder.chmod(0o777)
        self.code = f"require('fs').writeFileSync('{self.folder}/' + process.pid, process.env.AWS_LAMBDA_FUNCTION_VERSION);" + handler(1)

    def await_processes(self, *versions):
        def running():
            return tuple(sorted(file.read_text() for file in self.folder.iterdir() if os.path.exists(f"/proc/{file.name}")))
        wait_until(lambda: running() == versions, f"the processes are of the versions {versions}", 60)

    def provision(self, name, qualifier, count, aws=None):
        (aws or self.aws).put_provisioned_concurrency_config(FunctionName=name, Qualifier=qualifier, ProvisionedConcurrentExecutions=count)

    def counts(self, name):
        listed = self.aws.list_provisioned_concurrency_configs(FunctionName=name)["ProvisionedConcurrencyConfigs"]
        return {item["FunctionArn"].split(":")[-1]: item["AllocatedProvisionedConcurrentExecutions"] for item in listed}

    def test_processes_run_without_a_call_and_follow_their_alias(self):
        self.key.upload("warm", "any", Code={"ZipFile": zipped({"index.js": self.code})}, Publish=True)
        self.provision("warm", "1", 1)
        self.await_processes("1")
        self.aws.delete_provisioned_concurrency_config(FunctionName="warm", Qualifier="1")
        self.await_processes()
        self.aws.update_function_code(FunctionName="warm", ZipFile=zipped({"index.js": self.code + ";"}), Publish=True)
        alias = {"FunctionName": "warm", "Name": "live"}
        self.aws.create_alias(**alias, FunctionVersion="1", RoutingConfig={"AdditionalVersionWeights": {"2": 0.5}})
        self.provision("warm", "live", 2)
        self.await_processes("1", "2")
        self.aws.update_alias(**alias, FunctionVersion="2", RoutingConfig={})
        self.await_processes("2", "2")
        wait_until(lambda: self.counts("warm") == {"live": 2}, "both processes are reported")
        self.assertRaisesRegex(ClientError, "at most 8", self.provision, "warm", "1", 9)
        self.assertRaisesRegex(ClientError, "published version", self.provision, "warm", "$LATEST", 1)
        self.assertRaisesRegex(ClientError, "cannot point", self.aws.update_alias, **alias, FunctionVersion="$LATEST")
        self.assertRaisesRegex(ClientError, "ResourceNotFound", self.provision, "warm", "3", 1)
        self.denied("limited to names", self.provision, "warm", "1", 1, Key(self.gateway, "shop").functions)
        self.aws.delete_alias(**alias)
        self.await_processes()
        self.assertEqual(self.counts("warm"), {})

    def test_the_status_follows_the_processes(self):
        def status(name):
            return self.aws.get_provisioned_concurrency_config(FunctionName=name, Qualifier="1")["Status"]
        waiting = f"while (!require('fs').existsSync('{self.folder}/go'));" + handler(1)
        for name, code in ("broken", "throw Error('no')"), ("slow", waiting):
            self.key.upload(name, "any", Code={"ZipFile": zipped({"index.js": code})}, Publish=True)
            self.addCleanup(self.aws.delete_function, FunctionName=name)
            self.provision(name, "1", 1)
        self.assertEqual((status("slow"), self.counts("slow")), ("IN_PROGRESS", {"1": 0}))
        (self.folder / "go").touch()
        wait_until(lambda: (status("slow"), status("broken")) == ("READY", "FAILED"), "one has started and the other cannot", 60)

    def test_a_stack_provisions_its_alias_up_to_the_limit(self):
        self.key.stack("warm", {"F": {"Type": "AWS::Serverless::Function", "Properties": {
            "FunctionName": "stacked", "Runtime": "nodejs20.x", "Handler": "index.handler", "InlineCode": self.code,
            "AutoPublishAlias": "live", "ReservedConcurrentExecutions": 1,
            "ProvisionedConcurrencyConfig": {"ProvisionedConcurrentExecutions": 50}}}})
        self.await_processes("1")
        wait_until(lambda: self.counts("stacked") == {"live": 1}, "the process is reported")
        self.assertIn("limited to 1", str(self.key.stacks.describe_stack_events(StackName="warm")))

    def test_a_setting_without_effect_is_refused_or_read_back_and_warned_of(self):
        self.assertRaisesRegex(ClientError, "not verified", self.key.upload, "f", "any", CodeSigningConfigArn="arn:aws:lambda:::x")
        self.key.upload("f", "any", SnapStart={"ApplyOn": "PublishedVersions"}, LoggingConfig={"LogGroup": "/own"})
        self.assertEqual(self.aws.get_function_configuration(FunctionName="f")["SnapStart"]["ApplyOn"], "PublishedVersions")
        for mode in "Allow", "Terminate":
            self.aws.put_function_recursion_config(FunctionName="f", RecursiveLoop=mode)
            self.assertEqual(self.aws.get_function_recursion_config(FunctionName="f")["RecursiveLoop"], mode)
        self.assertRaisesRegex(ClientError, "Allow or", self.aws.put_function_recursion_config, FunctionName="f", RecursiveLoop="allow")
        wait_until(lambda: "loops are not detected" in self.gateway.process.output, "the audit line has the warning")
        self.assertIn("only recorded: LoggingConfig.LogGroup, SnapStart", self.gateway.process.output)
        self.aws.invoke(FunctionName="f", LogType="Tail")
        wait_until(lambda: "LogType Tail has no effect" in self.gateway.process.output, "the log tail is warned of")
