"""Versions, weighted aliases and SAM's DeploymentPreference."""
import json
import os
import re
import signal
import urllib.parse

from lambda_deployer import LambdaDeployer, blocks, outcome, recordings, sam_function, shape
from support import deployers
from support.harness import ROOT, full_only, wait_until
from support.isolated_cluster import zipped
from support.serverless import get, reload, template

ROLLED_BACK = "UPDATE_ROLLBACK_COMPLETE"
SAM = ROOT / "var/test/deployers/venv/bin/sam"
LONG = "Canary50Percent30Minutes"
SILENT = "exports.handler = async (event) => console.log('hook', event.DeploymentId, event.LifecycleEventHookExecutionId, 'end');"
REPORT = """const report = (event, status) => fetch(process.env.AWS_ENDPOINT_URL_CODEDEPLOY + '/', {
  method: 'POST', headers: {'X-Amz-Target': 'CodeDeploy_20141006.PutLifecycleEventHookExecutionStatus'},
  body: JSON.stringify({deploymentId: event.DeploymentId, lifecycleEventHookExecutionId: event.LifecycleEventHookExecutionId, status})});
"""


def code(text):
    return f"exports.handler = async (event, context) => {{ if (event.fail) throw Error(); return '{text} ' + context.functionVersion; }};"


def shop(text, kind=LONG, alarm=None, **hooks):
    preference = {"Type": kind, "Hooks": {name: {"Ref": name} for name in hooks}, "Alarms": [{"Ref": "Alarm"}] if alarm else []}
    resources = {name: sam_function(source) for name, source in hooks.items()}
    if alarm:
        resources["Alarm"] = {"Type": "AWS::CloudWatch::Alarm", "Properties": {
            "Namespace": "AWS/Lambda", "MetricName": "Errors", "Statistic": "Sum", "ComparisonOperator": "GreaterThanThreshold",
            "Period": 600, "EvaluationPeriods": 1, "Dimensions": [{"Name": "FunctionName", "Value": {"Ref": "Orders"}}], **alarm}}
    orders = sam_function(code(text), FunctionName="orders", AutoPublishAlias="live", DeploymentPreference=preference,
                          Events={"Get": {"Type": "HttpApi"}})
    return template(Orders=orders, **resources)


class RolloutCase(LambdaDeployer):
    def served(self, name="orders:live"):
        """The distinct results of 30 calls."""
        results = set()
        for _ in range(30):
            response = self.functions.invoke(FunctionName=name)
            results.add(text := json.load(response["Payload"]))
            self.assertEqual(response["ExecutedVersion"], text.split()[1])
        return results

    def fail_call(self, version, node=-1):
        self.assertIn("FunctionError", self.client("lambda", node).invoke(FunctionName=f"orders:{version}", Payload=b'{"fail": 1}'))


class Versions(RolloutCase):
    def setUp(self):
        self.start()

    def publish_two(self):
        self.create("orders", code("old"), Publish=True)
        self.functions.update_function_code(FunctionName="orders", ZipFile=zipped({"index.js": code("new")}), Publish=True)
        self.functions.create_alias(FunctionName="orders", Name="live", FunctionVersion="1")

    def test_an_alias_splits_its_calls_between_versions_that_know_their_numbers(self):
        self.publish_two()
        self.assertEqual((self.served("orders"), self.served()), ({"new $LATEST"}, {"old 1"}))
        self.shell(blocks("rollouts", "sh")[0])
        self.assertEqual(self.served(), {"old 1", "new 2"})
        self.assertEqual(shape(outcome(self.functions.delete_function, FunctionName="orders:2")), (409, "ResourceConflictException"))
        for weights, expected in (({"2": 1}, "new 2"), ({"2": 0}, "old 1"), ({}, "old 1")):
            alias = self.functions.update_alias(FunctionName="orders", Name="live", RoutingConfig={"AdditionalVersionWeights": weights})
            self.assertEqual((self.served(), "RoutingConfig" in alias), ({expected}, bool(weights)))

    def test_weights_are_refused_as_recorded(self):
        recorded = recordings()["test_notfound_and_invalid_routingconfigs"]
        self.publish_two()
        client = deployers.client(self.nodes[0], "lambda", parameter_validation=False)
        self.addCleanup(client.close)
        for name, version, weights in (
                ("routing_config_exc_toomany", "1", {"1": 0.8, "2": 0.2}), ("routing_config_exc_toohigh", "1", {"2": 2}),
                ("routing_config_exc_subzero", "1", {"2": -1}), ("routing_config_exc_sameversion", "1", {"1": 0.5}),
                ("target_version_doesnotexist", "10", {"2": 0.5}), ("routing_config_exc_version_doesnotexist", "1", {"10": 0.5}),
                ("target_version_exc_version_latest", "$LATEST", {"1": 0.5}), ("routing_config_exc_version_latest", "1", {"$LATEST": 0.5}),
                ("create_alias_response", "1", {"2": 0.5}), ("routing_config_exc_already_exist", "1", {"2": 0.5})):
            response = outcome(client.create_alias, FunctionName="orders", Name="custom", FunctionVersion=version,
                               RoutingConfig={"AdditionalVersionWeights": weights})
            self.assertEqual(shape(response), shape(recorded[name]), name)

    def test_the_code_of_a_version_is_downloaded_only_from_its_signed_address(self):
        self.publish_two()
        old, new = (urllib.parse.urlsplit(self.functions.get_function(FunctionName=f"function:orders:{n}")["Code"]["Location"])
                    for n in (1, 2))

        def download(target):
            return get(self.nodes[0].admin_port, target, host=old.netloc)
        self.assertEqual(download(f"{old.path}?{old.query}").body, zipped({"index.js": code("old")}))
        self.assertEqual((download(old.path).status, download(f"{new.path}?{old.query}").status), (403, 403))
        node = self.nodes[0]
        node.config["admin"]["permissions"] = {deployers.KEY: {"read_only": True}}
        node.write(node.config)
        self.assertEqual(reload(node)[0], 200)
        self.assertNotIn("Location", self.functions.get_function(FunctionName="orders")["Code"])
        self.assertEqual(download(f"{old.path}?{old.query}").status, 403)

    def test_a_stack_sets_weights_and_removes_what_leaves_its_template(self):
        def part(kind, **properties):
            return {"Type": f"AWS::Lambda::{kind}", "Properties": {"FunctionName": {"Ref": "Orders"}, **properties}}
        first, second = ({"Fn::GetAtt": [name, "Version"]} for name in ("First", "Second"))
        old, new = (sam_function(code(text), FunctionName="orders") for text in ("old", "new"))
        self.deploy(template(Orders=old, First=part("Version"), Live=part("Alias", Name="live", FunctionVersion=first)), "CREATE_COMPLETE")
        self.functions.create_alias(FunctionName="orders", Name="manual", FunctionVersion="$LATEST")
        routing = {"AdditionalVersionWeights": [{"FunctionVersion": first, "FunctionWeight": "0.5"}]}
        self.deploy(template(Orders=new, First=part("Version"), Second={**part("Version"), "DeletionPolicy": "Retain"},
                             Live=part("Alias", Name="live", FunctionVersion=second, RoutingConfig=routing)))
        self.assertEqual(self.served(), {"old 1", "new 2"})
        self.deploy(template(Orders=new))
        versions = self.functions.list_versions_by_function(FunctionName="orders")["Versions"]
        aliases = self.functions.list_aliases(FunctionName="orders")["Aliases"]
        self.assertEqual(([v["Version"] for v in versions], [a["Name"] for a in aliases]), (["$LATEST", "2"], ["manual"]))


class Preference(RolloutCase):
    def begin_with_old(self, nodes=1):
        self.start(nodes)
        self.deploy(shop("old"), "CREATE_COMPLETE")
        wait_until(lambda: all(len(deployers.admin(node, "/records")["voters"]) == nodes for node in self.nodes), "all nodes vote", 60)

    def test_the_hook_of_the_guide_tests_the_new_version(self):
        self.start()
        text = blocks("rollouts", "yaml")[0]
        self.deploy(text, "CREATE_COMPLETE")
        self.assertIn("reported Failed", self.deploy(text.replace("return 'ok'", "return 1 / 0"), ROLLED_BACK)["StackStatusReason"])
        self.assertNotIn("% of the calls", self.events())
        self.begin(text.replace("'ok'", "'better'"))
        self.wait_for("version 3 gets 10% of the calls for 300 s")
        self.shell(blocks("rollouts", "sh")[1])
        self.assertIn("the update was cancelled", self.finish(ROLLED_BACK)["StackStatusReason"])

    @full_only
    def test_sam_deploy_shows_the_steps(self):
        self.start()
        text = blocks("rollouts", "yaml")[0].replace("5Minutes", "1Second").replace(
            "AutoPublishAlias: live", "AutoPublishAlias: live\n      FunctionUrlConfig: { AuthType: NONE }")
        for result in ("'ok'", "'better'"):
            self.project({"template.yaml": text.replace("'ok'", result) + "Outputs: { Url: { Value: !GetAtt OrdersUrl.FunctionUrl } }"})
            output = self.tool(SAM, "deploy", "--stack-name", "shop", "--capabilities", "CAPABILITY_IAM")
        self.assertIn("gets 10%", output)
        self.assertEqual(get(self.nodes[0].port(), "/", host=re.search(r"http://(\w{32}\.[^/]+)/", output)[1]).body, b"better")

    def test_traffic_shifts_in_steps_between_the_hooks_which_reach_nothing_else(self):
        self.begin_with_old()
        self.create("foreign", code("foreign"))
        hook = REPORT + """exports.handler = async (event) => {
          const base = process.env.AWS_ENDPOINT_URL_LAMBDA, path = '/2015-03-31/functions/';
          const calls = [[base, 'orders/invocations'], [base, 'foreign/invocations'], [base, 'orders/versions'],
                         [new URL(base).origin, 'orders/invocations']];
          const responses = await Promise.all(calls.map(([start, end]) => fetch(start + path + end, {method: 'POST'})));
          await report(event, responses.map((r) => r.status).join() === '200,403,403,404' ? 'Succeeded' : 'Failed');
        };"""
        self.deploy(shop("new", "Linear40PercentEvery1Second", PreTraffic=hook, PostTraffic=hook))
        self.assertEqual(re.findall(r"calling the \w+|\d+%", self.events()),
                         ["calling the PreTraffic", "40%", "80%", "100%", "calling the PostTraffic"])
        self.assertEqual(self.served(), {"new 2"})

    def test_a_hook_that_throws_after_the_shift_restores_the_old_version(self):
        self.begin_with_old()
        stack = self.deploy(shop("new", "AllAtOnce", PostTraffic="exports.handler = async () => { throw Error(); };"), ROLLED_BACK)
        self.assertRegex(stack["StackStatusReason"], "the PostTraffic hook .* failed")
        self.assertEqual((self.served(), self.served("orders")), ({"old 1"}, {"old $LATEST"}))

    def test_a_deployer_reports_for_a_hook_stops_the_rollout_and_keeps_its_own_changes(self):
        self.begin_with_old()
        self.begin(shop("new", PreTraffic=SILENT))
        self.wait_for("has returned")
        deployment, execution = wait_until(lambda: re.search(r"hook (d-\w+) (\w+) end", self.nodes[0].process.output), "a log").groups()
        self.assertEqual(self.served(), {"old 1"})
        codedeploy = self.client("codedeploy")
        for given, status in (("wrong", 400), (execution, 200)):
            response = outcome(codedeploy.put_lifecycle_event_hook_execution_status, deploymentId=deployment,
                               lifecycleEventHookExecutionId=given, status="Succeeded")
            self.assertEqual(shape(response)[0], status)
        self.wait_for("50%")
        api = self.client("apigatewayv2").get_apis()["Items"][0]["ApiId"]
        self.assertEqual({text for _ in range(30) for _, text in self.responses(api, "/")}, {"old 1", "new 2"})
        self.functions.put_function_concurrency(FunctionName="orders", ReservedConcurrentExecutions=7)
        self.functions.create_alias(FunctionName="orders", Name="manual", FunctionVersion="2")
        codedeploy.stop_deployment(deploymentId=deployment)
        self.finish(ROLLED_BACK)
        self.assertEqual((self.served(), self.served("orders:manual")), ({"old 1"}, {"new 2"}))
        self.assertEqual(self.functions.get_function_concurrency(FunctionName="orders")["ReservedConcurrentExecutions"], 7)

    def test_an_alarm_replaces_the_default_threshold_and_ignores_the_old_version(self):
        self.begin_with_old()
        self.begin(shop("new", alarm={"Threshold": 0}))
        self.wait_for("50%")
        for version in (1, 1, 2):
            self.fail_call(version)
        self.assertIn("1 of 1 calls of version 2 failed, which set off the alarm shop-Alarm", self.finish(ROLLED_BACK)["StackStatusReason"])
        self.deploy(shop("new", "AllAtOnce", alarm={"Threshold": 0, "MetricName": "Duration"}))
        self.assertIn("cannot evaluate the alarm shop-Alarm", self.events())

    def test_a_preference_that_cannot_be_followed_is_refused(self):
        self.begin_with_old()
        for wrong, message in ((shop("new", "Slowly"), "DeploymentPreference.Type"), (shop("new", PreTrafic=SILENT), "PreTrafic")):
            self.assertIn(message, self.deploy(wrong, ROLLED_BACK)["StackStatusReason"])
        self.assertEqual(self.served(), {"old 1"})

    def test_errors_are_added_up_over_the_nodes_after_the_first_one_is_killed(self):
        self.begin_with_old(3)
        self.begin(shop("new"))
        self.wait_for("50%")
        self.fail_call(2, node=1)
        os.killpg(self.nodes.pop(0).process.pid, signal.SIGKILL)
        for node in (0, 1):
            self.fail_call(2, node)
        self.assertIn("3 of 3 calls of version 2 failed", self.finish(ROLLED_BACK)["StackStatusReason"])
        self.assertEqual(self.served(), {"old 1"})

    @full_only
    def test_another_node_calls_an_interrupted_hook_again_and_completes_the_rollout(self):
        self.begin_with_old(3)
        hook = REPORT + "exports.handler = async (e) => { await new Promise((f) => setTimeout(f, 5000)); await report(e, 'Succeeded'); };"
        self.begin(shop("new", "Canary50Percent1Second", PreTraffic=hook))
        self.wait_for("calling the PreTraffic")
        os.killpg(self.nodes.pop(0).process.pid, signal.SIGKILL)
        self.finish("UPDATE_COMPLETE")
        self.assertEqual((self.events().count("calling the PreTraffic"), self.served()), (2, {"new 2"}))

    @full_only
    def test_a_restarted_node_continues_with_the_stored_weights(self):
        self.begin_with_old()
        self.begin(shop("new"))
        self.wait_for("50%")
        self.nodes[0].stop()
        self.nodes[0].start()
        self.assertEqual(self.served(), {"old 1", "new 2"})
        self.stacks.cancel_update_stack(StackName="shop")
        self.finish(ROLLED_BACK)
