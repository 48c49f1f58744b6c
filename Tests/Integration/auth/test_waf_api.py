"""The wafv2 management API, through boto3 and OpenTofu."""
import datetime
import json
import os
import shutil
import signal
import subprocess
import unittest

from support import deployers
from support.deployers import ClientError, client, text
from support.harness import ROOT, Gateway, full_only, wait_until
from support.machines import Machine
from support.serverless import Project, command
from web_acls import BOTS, INJECTION, acl, managed, numbered, on_query, query_has, refers, rule, stage_arn, visible

REGIONAL = {"Scope": "REGIONAL"}
TOFU = ROOT / "var/tofu"


def named(summary, *more):
    return {**REGIONAL, **{member: summary[member] for member in ("Name", "Id", *more)}}


def window():
    now, margin = datetime.datetime.now(datetime.UTC), datetime.timedelta(minutes=10)
    return {"StartTime": now - margin, "EndTime": now + margin}


def deployed(node, name="shop"):
    api = deployers.mock_api(client(node), "ok", name)["restApiId"]
    client(node).create_deployment(restApiId=api, stageName="prod")
    return api


class WAFCase(unittest.TestCase):
    def refused(self, pattern, call, **parameters):
        self.assertRaisesRegex(ClientError, pattern, call, **parameters)

    def protect(self, name, definition):
        api, summary = deployed(self.nodes[0], name), self.waf.create_web_acl(Name=name, **REGIONAL, **definition)["Summary"]
        self.waf.associate_web_acl(WebACLArn=summary["ARN"], ResourceArn=stage_arn(api))
        return api, summary

    def ip_set(self, name, *addresses):
        return self.waf.create_ip_set(Name=name, **REGIONAL, IPAddressVersion="IPV4", Addresses=addresses)["Summary"]

    def everywhere(self, api, query="", **options):
        return {text(node, api, "/prod/" + query, **options) for node in self.nodes}


class Cluster(WAFCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = deployers.cluster(cls.enterClassContext, 2, waf={"web_acls": {"base": acl(rule("word", query_has("secret")))}})
        cls.waf = client(cls.nodes[1], "wafv2")

    def test_a_change_is_in_effect_on_all_nodes_when_it_returns(self):
        banned = self.ip_set("banned")
        api, made = self.protect("life", acl(rule("banned", refers("IPSet", banned["ARN"]))))
        self.assertEqual(self.everywhere(api), {"ok"})
        token = self.waf.update_ip_set(**named(banned, "LockToken"), Addresses=["127.0.0.0/8"])["NextLockToken"]
        self.assertEqual(self.everywhere(api), {403})
        self.refused("WAFOptimisticLock", self.waf.update_ip_set, **named(banned, "LockToken"), Addresses=[])
        client(self.nodes[0]).create_deployment(restApiId=api, stageName="prod")
        self.assertEqual(self.everywhere(api), {403})
        self.assertEqual(self.waf.get_web_acl_for_resource(ResourceArn=stage_arn(api))["WebACL"]["ARN"], made["ARN"])
        listed = self.waf.list_resources_for_web_acl(WebACLArn=made["ARN"], ResourceType="API_GATEWAY")
        self.assertEqual(listed["ResourceArns"], [stage_arn(api)])
        self.refused("WAFAssociatedItem", self.waf.delete_ip_set, **named(banned), LockToken=token)
        self.refused("WAFAssociatedItem", self.waf.delete_web_acl, **named(made, "LockToken"))
        self.waf.disassociate_web_acl(ResourceArn=stage_arn(api))
        self.assertEqual(self.everywhere(api), {"ok"})
        self.waf.delete_web_acl(**named(made, "LockToken"))
        self.waf.delete_ip_set(**named(banned), LockToken=token)
        self.refused("WAFNonexistentItem", self.waf.get_web_acl, **named(made))

    def test_an_http_api_can_have_the_web_acl_of_a_file(self):
        base = next(each for each in self.waf.list_web_acls(**REGIONAL)["WebACLs"] if each["Name"] == "base")
        self.assertEqual(self.waf.get_web_acl(ARN=base["ARN"])["WebACL"]["Rules"], numbered(rule("word", query_has(b"***"))))
        self.refused("read-only", self.waf.delete_web_acl, **named(base, "LockToken"))
        aws = client(self.nodes[0], "apigatewayv2")
        api = aws.create_api(Name="http", ProtocolType="HTTP", Target="http://127.0.0.1:1/")["ApiId"]
        self.waf.associate_web_acl(WebACLArn=base["ARN"], ResourceArn=stage_arn(api, "$default").replace("restapis", "apis"))
        aws.update_stage(ApiId=api, StageName="$default", Description="changed")
        self.assertEqual((self.everywhere(api, "?secret"), 403 in self.everywhere(api)), ({403}, False))

    def test_groups_patterns_and_capacity(self):
        words = self.waf.create_regex_pattern_set(Name="words", **REGIONAL, RegularExpressionList=[{"RegexString": "e+vil"}])["Summary"]
        rules = numbered(rule("words", on_query("RegexPatternSetReference", ARN=words["ARN"])), rule("other", query_has(b"other")))
        self.assertEqual(self.waf.check_capacity(**REGIONAL, Rules=rules)["Capacity"], 35)
        parts = {"Name": "group", **REGIONAL, "Rules": rules, "VisibilityConfig": visible("group")}
        self.refused("35 units", self.waf.create_rule_group, Capacity=34, **parts)
        group = self.waf.create_rule_group(Capacity=50, **parts)["Summary"]
        self.refused("WAFDuplicateItem", self.waf.create_rule_group, Capacity=50, **parts)
        self.assertEqual(self.waf.get_rule_group(ARN=group["ARN"])["RuleGroup"]["Rules"], rules)
        api, made = self.protect("groups", acl(rule("group", refers("RuleGroup", group["ARN"]))))
        self.assertEqual((self.everywhere(api, "?eevil"), self.waf.get_web_acl(**named(made))["WebACL"]["Capacity"]), ({403}, 50))
        self.refused(r"RegularExpressionList\[0]", self.waf.update_regex_pattern_set, **named(words, "LockToken"),
                     RegularExpressionList=[{"RegexString": "("}])
        self.waf.update_rule_group(**{**parts, **named(group, "LockToken"), "Rules": rules[1:]})
        self.assertEqual((self.everywhere(api, "?eevil"), self.everywhere(api, "?other")), ({"ok"}, {403}))

    def test_what_cannot_be_enforced_is_refused(self):
        absent = "arn:aws:wafv2:us-east-1:000000000000:regional/ipset/absent/1"
        for statement, words in ((managed(BOTS), rf"waive: \[{BOTS}]"), (refers("IPSet", absent), "WAFNonexistentItem"),
                                 ({"GeoMatchStatement": {"CountryCodes": ["DE"]}}, r"WAFInvalidParameter.*Rules\[0].*database")):
            self.refused(words, self.waf.create_web_acl, Name="bad", **REGIONAL, **acl(rule("r", statement)))
        self.refused("REGIONAL", self.waf.create_web_acl, Name="bad", Scope="CLOUDFRONT", **acl())
        self.assertRaisesRegex(ClientError, r"Addresses\[1]", self.ip_set, "bad", "10.0.0.0/8", "::1/128")
        self.refused("not provided", self.waf.list_api_keys, **REGIONAL)

    def test_pages_tags_and_managed_groups(self):
        first, second, _ = (self.ip_set(name * 128) for name in "012")
        page = self.waf.list_ip_sets(**REGIONAL, Limit=1)
        self.waf.delete_ip_set(**named(first, "LockToken"))
        rest = self.waf.list_ip_sets(**REGIONAL, Limit=1, NextMarker=page["NextMarker"])
        self.assertEqual(page["IPSets"] + rest["IPSets"], [first, second])
        tags = [{"Key": "a", "Value": "1"}, {"Key": "b", "Value": ""}]
        self.waf.tag_resource(ResourceARN=second["ARN"], Tags=tags)
        self.waf.untag_resource(ResourceARN=second["ARN"], TagKeys=["a"])
        self.waf.update_ip_set(**named(second, "LockToken"), Addresses=[])
        self.assertEqual(self.waf.list_tags_for_resource(ResourceARN=second["ARN"])["TagInfoForResource"]["TagList"], tags[1:])
        self.assertEqual(len(self.waf.list_available_managed_rule_groups(**REGIONAL)["ManagedRuleGroups"]), 4)
        common = self.waf.describe_managed_rule_group(VendorName="AWS", Name="AWSManagedRulesCommonRuleSet", **REGIONAL)
        self.assertIn({"Name": "awswaf:managed:aws:core-rule-set:NoUserAgent_Header"}, common["AvailableLabels"])

    def test_samples_metrics_and_logs_cover_all_nodes(self):
        hidden = {"DataProtections": [{"Field": {"FieldType": "SINGLE_QUERY_ARGUMENT", "FieldKeys": ["pin"]}, "Action": "SUBSTITUTION"}]}
        api, made = self.protect("seen", acl(rule("trial", query_has("id"), "Count"), rule("sql", managed("AWSManagedRulesSQLiRuleSet")),
                                             DataProtectionConfig=hidden))
        keep = {"Behavior": "KEEP", "Requirement": "MEETS_ALL", "Conditions": [{"ActionCondition": {"Action": "BLOCK"}}]}
        self.waf.put_logging_configuration(LoggingConfiguration={
            "ResourceArn": made["ARN"], "LogDestinationConfigs": ["arn:aws:logs:us-east-1:000000000000:log-group:aws-waf-logs-seen"],
            "RedactedFields": [{"SingleHeader": {"Name": "x-note"}}], "LoggingFilter": {"DefaultBehavior": "DROP", "Filters": [keep]}})
        self.assertEqual(self.everywhere(api), {"ok"})
        self.assertEqual(self.everywhere(api, "?P%49N=12&" + INJECTION[1:], fields=[("X-Note", "n")]), {403})
        found = self.waf.get_sampled_requests(WebAclArn=made["ARN"], RuleMetricName="sql", **REGIONAL, TimeWindow=window(), MaxItems=1)
        [sample] = found["SampledRequests"]
        self.assertEqual((found["PopulationSize"], sample["Action"], sample["RuleNameWithinRuleGroup"], sample["Request"]["URI"]),
                         (2, "BLOCK", "AWS#AWSManagedRulesSQLiRuleSet#SQLi_QUERYARGUMENTS", f"/prod/?P%49N=REDACTED&{INJECTION[1:]}"))
        events = client(self.nodes[0], "logs").filter_log_events(logGroupName="aws-waf-logs-seen")["events"]
        record, _ = (json.loads(event["message"]) for event in events)
        self.assertEqual([record[name] for name in ("webaclId", "action", "terminatingRuleType", "httpSourceId")],
                         [made["ARN"], "BLOCK", "MANAGED_RULE_GROUP", f"000000000000:{api}:prod"])
        self.assertEqual(record["nonTerminatingMatchingRules"][0]["ruleId"], "trial")
        self.assertIn({"name": "X-Note", "value": "REDACTED"}, record["httpRequest"]["headers"])
        watch, sums = client(self.nodes[0], "cloudwatch"), {}
        for metric in watch.list_metrics(Namespace="AWS/WAFV2", Dimensions=[{"Name": "WebACL", "Value": "seen"}])["Metrics"]:
            points = watch.get_metric_statistics(**metric, **window(), Period=60, Statistics=["Sum"])["Datapoints"]
            name = next(each["Value"] for each in metric["Dimensions"] if each["Name"].endswith("Rule"))
            sums[f"{metric['MetricName'][:7]} {name}"] = sum(point["Sum"] for point in points)
        self.assertEqual(sums, dict.fromkeys(["Allowed ALL", "Allowed acl", "Blocked ALL", "Blocked sql", "Blocked SQLi_QUERYARGUMENTS",
                                              "Counted ALL", "Counted trial"], 2))

    def test_limited_addresses_are_listed(self):
        api, made = self.protect("rate", acl(rule("flood", {"RateBasedStatement": {"Limit": 10, "AggregateKeyType": "IP"}})))
        wait_until(lambda: text(self.nodes[0], api) == 403, "the client is limited", 60)
        keys = self.waf.get_rate_based_statement_managed_keys(**REGIONAL, WebACLName="rate", WebACLId=made["Id"], RuleName="flood")
        self.assertEqual(keys["ManagedKeysIPV4"]["Addresses"], ["127.0.0.1/32"])


class Outages(WAFCase):
    def test_a_node_that_missed_an_association_catches_up(self):
        *self.nodes, third = deployers.cluster(self.enterContext, 3)
        self.waf = client(self.nodes[1], "wafv2")
        api = deployed(self.nodes[0])

        def block(word):
            made = self.waf.create_web_acl(Name=word, **REGIONAL, **acl(rule("word", query_has(word))))["Summary"]
            self.waf.associate_web_acl(WebACLArn=made["ARN"], ResourceArn=stage_arn(api))
            self.assertEqual((self.everywhere(api), self.everywhere(api, f"?{word}")), ({"ok"}, {403}))
            found = self.waf.get_sampled_requests(WebAclArn=made["ARN"], RuleMetricName="word", **REGIONAL, TimeWindow=window(), MaxItems=9)
            self.assertEqual(found["PopulationSize"], 2)

        def catches_up(word):
            wait_until(lambda: (text(third, api), text(third, api, f"/prod/?{word}")) == ("ok", 403), "the node has the web ACL", 90)
        os.killpg(third.process.pid, signal.SIGSTOP)
        try:
            block("paused")
        finally:
            os.killpg(third.process.pid, signal.SIGCONT)
        catches_up("paused")
        third.process.kill()
        block("killed")
        third.start()
        catches_up("killed")


class OneNode(WAFCase):
    def start(self, **sections):
        self.nodes = [self.enterContext(Gateway(deployers.settings(**sections)))]
        self.waf = client(self.nodes[0], "wafv2")
        return self.nodes[0]

    def reload(self):
        self.nodes[0].write(self.nodes[0].config)
        response = self.nodes[0].admin("/reload", "POST", deployers.AUTHORIZED, "{}")
        self.assertEqual(response.status, 200, response.text)
        return response.text

    def test_a_kill_a_restore_and_a_withdrawn_waiver(self):
        node = self.start(waf={"waive": [BOTS]})
        api, made = self.protect("kept", acl(rule("bots", managed(BOTS)), rule("word", query_has("evil"))))
        node.process.kill()
        node.start()
        self.assertEqual((self.everywhere(api), self.everywhere(api, "?evil")), ({"ok"}, {403}))
        self.assertEqual(command("backup", "backup.zip", folder=node.folder).returncode, 0)
        node.stop()
        shutil.rmtree(node.folder / "var")
        self.assertEqual(command("restore", "backup.zip", folder=node.folder).returncode, 0)
        node.start()
        self.assertEqual((self.everywhere(api), self.everywhere(api, "?evil")), ({"ok"}, {403}))
        node.config["apis"] = [{"name": "plain", "web_acl": made["ARN"], "routes": {"GET /": {"mock": 200}}}]
        self.reload()
        self.assertEqual([node.get(target).status for target in ("/", "/?evil")], [200, 403])
        del node.config["waf"]
        self.assertIn("refuses requests", self.reload())
        self.assertEqual((self.everywhere(api), node.get("/").status), ({403}, 403))

    def test_the_first_stored_format_is_read(self):
        # The stored revision stands in for the missing document.
        node = Gateway(deployers.settings(apis=[{"openapi": "api.json", "id": "filed", "name": "filed", "stages": {"prod": {}}}]))
        node.write(node.config)
        command("restore", str(ROOT / "Tests/Vectors/formats/web-acls-1.zip"), folder=node.folder).check_returncode()
        with node:
            apis = [api["id"] for api in client(node).get_rest_apis()["items"]]
            self.assertEqual([text(node, api, target) for api in apis for target in ("/prod/", "/prod/?evil")], ["ok", 403] * 2)

    def test_scoped_and_reading_keys(self):
        node = self.start()
        theirs, ours = self.ip_set("other-set"), self.ip_set("team-set")
        api, made = self.protect("other", acl(rule("word", query_has("secret")), rule("set", refers("IPSet", ours["ARN"]))))
        node.config["admin"]["permissions"] = {deployers.KEY: {"prefixes": ["team-"]}}
        self.reload()
        self.assertEqual(self.waf.list_ip_sets(**REGIONAL)["IPSets"], [ours])
        self.refused("AccessDenied", self.waf.update_ip_set, **named(theirs, "LockToken"), Addresses=[])
        self.refused("AccessDenied", self.waf.disassociate_web_acl, ResourceArn=stage_arn(api))
        self.refused("AccessDenied", self.waf.create_web_acl, Name="team-acl", **REGIONAL, **acl(rule("r", refers("IPSet", theirs["ARN"]))))
        self.refused("WAFAssociatedItem", self.waf.delete_ip_set, **named(ours, "LockToken"))
        node.config["admin"]["permissions"] = {deployers.KEY: {"read_only": True}}
        self.reload()
        self.assertNotIn("secret", str(self.waf.get_web_acl(**named(made))))
        self.refused("read-only", self.waf.disassociate_web_acl, ResourceArn=stage_arn(api))
        self.refused("read-only", self.waf.get_sampled_requests, WebAclArn=made["ARN"], RuleMetricName="word", **REGIONAL,
                     TimeWindow=window(), MaxItems=1)


@full_only
@unittest.skipUnless((TOFU / "bin/tofu").exists(), "OpenTofu is not installed; `make test-full` installs it if micromamba is there")
class Terraform(WAFCase):
    def test_apply_plan_update_and_destroy(self):
        self.enterContext(Machine(self).network())
        self.nodes = deployers.cluster(self.enterContext, 2, permissions={"prefixes": ["shop"]})
        api = deployed(self.nodes[0])
        folder = self.enterContext(Project({"main.tf": (ROOT / "Tests/Vectors/waf-terraform/main.tf").read_text()}))

        def tofu(*arguments, banned="192.0.2.0/24"):
            environment = {**deployers.tool_environment(self.nodes[1]), "CHECKPOINT_DISABLE": "1", "TF_CLI_CONFIG_FILE": os.devnull,
                           "AWS_EC2_METADATA_DISABLED": "true", "TF_INPUT": "0", "TF_VAR_stage": stage_arn(api), "TF_VAR_banned": banned}
            done = subprocess.run([TOFU / "bin/tofu", *arguments, "-no-color"], cwd=folder, env=environment, capture_output=True,
                                  text=True, timeout=900, check=False)
            self.assertEqual(done.returncode, 0, f"tofu {arguments[0]}:\n{done.stdout[-6000:]}{done.stderr[-6000:]}")
        tofu("init", f"-plugin-dir={TOFU / 'plugins'}")
        tofu("apply", "-auto-approve")
        self.assertEqual([self.everywhere(api, query) for query in ("", INJECTION, "?EVIL")], [{"ok"}, {403}, {418}])
        tofu("plan", "-detailed-exitcode")
        tofu("apply", "-auto-approve", banned="127.0.0.0/8")
        self.assertEqual(self.everywhere(api), {403})
        tofu("destroy", "-auto-approve")
        self.assertEqual((self.everywhere(api), client(self.nodes[0], "wafv2").list_ip_sets(**REGIONAL)["IPSets"]), ({"ok"}, []))
