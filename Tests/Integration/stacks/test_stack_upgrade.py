"""Stacks whose records lack deployment ids, policies and imports, as those of release 0.2.0 do, are updated and deleted properly.

Commit 10f6619 deployed OWNER and USER and wrote the backup. Its stack records have the form of that release."""
from support import release_fixture
from support.deployers import ClientError, client, settings, text
from support.harness import ROOT
from support.serverless import command, node_with
from support.stack_case import API, ROOT_ID, StackCase, deployment, exporting, function, imported, method, resource, rest_api, stage

BACKUP = ROOT / "Tests/Vectors/formats/stacks-without-snapshots.zip"
OUTPUTS = exporting(ApiId=API, RootId=ROOT_ID)
OWNER = rest_api("old") | {"One": deployment(), "Prod": stage("prod", "One"), "Test": stage("test", "One"),
                           "Log": resource("Logs::LogGroup", LogGroupName="log", RetentionInDays=7)}
USER = {"Kept": resource("UsagePlan", UsagePlanName=imported("ApiId")) | {"DeletionPolicy": "Retain"}, "Gone": resource("UsagePlan")}


class EarlierStacks(StackCase):
    def setUp(self):
        self.node = node_with(settings(function_host={"isolation": "none"}), {})
        self.node.write(self.node.config)

    def test_snapshots_imports_and_policies(self):
        command("restore", str(BACKUP), folder=self.node.folder).check_returncode()
        self.start(self.node)
        api = self.physical("Api")
        self.assertRaisesRegex(ClientError, "in use by user", self.delete)
        self.deploy({"Post": method("added", imported("ApiId"), imported("RootId"), HttpMethod="POST")}, "guest")
        self.deploy(OWNER | rest_api("new") | {"Two": deployment(), "Test": stage("test", "Two")}, outputs=OUTPUTS)
        self.assertEqual(self.get("/prod/", "/test/") + self.get("/test/", method="POST"), ["old", "new", "added"])
        self.assertEqual(self.deployments(), {self.physical("One"), self.physical("Two")})
        self.assertEqual(client(self.node, "logs").describe_log_groups(logGroupNamePrefix="log")["logGroups"][0]["retentionInDays"], 7)
        for name in "user", "guest", "s":
            self.delete(name)
        self.assertEqual(([plan["name"] for plan in self.aws.get_usage_plans()["items"]], self.aws.get_rest_apis()["items"]), ([api], []))

    def test_the_sam_stack_of_release_0_2_0(self):
        release_fixture.restore(release_fixture.FIXTURES / "0.2.0", self.node, "deployed.tar.gz")
        self.start(self.node)
        api, name = self.physical("ServerlessRestApi", "stacked"), self.physical("Stacked", "stacked")
        events = {"Get": {"Type": "Api", "Properties": {"Path": "/new", "Method": "get"}}}
        self.deploy({"Stacked": function("new", Events=events)}, "stacked")
        self.assertEqual((text(self.node, api, "/Prod/new"), self.physical("Stacked", "stacked")), ("new", name))
        self.assertEqual(len(self.aws.get_deployments(restApiId=api)["items"]), 1)
        self.delete("stacked")
        self.assertNotIn(api, str(self.aws.get_rest_apis()))
        self.assertNotIn(name, str(client(self.node, "lambda").list_functions()))
