"""AWS::WAFv2 resources under `stacks`, through CloudFormation, and with `dev` and `import`."""
import json
import re
import unittest

from support.deployers import admin, client, settings, text
from support.harness import ROOT
from support.serverless import Dev, Project, command, node_with, reload, returning
from support.stack_case import FAILING, StackCase, deployment, imported, resource, rest_api
from web_acls import BOTS, INJECTION, acl, managed, numbered, on_query, query_has, refers, rule, stage_arn, visible

WAFAPI = next((ROOT.parent / "shared/corpus/templates").glob("*wafapi*"), None)
API = {**rest_api("ok"), "Deployment": deployment(StageName="prod")}
AUTHORIZER = """exports.handler = async event => ({principalId: "a", policyDocument: {Version: "2012-10-17",
  Statement: [{Effect: "Allow", Action: "execute-api:Invoke", Resource: "*"}]}});"""


def arn(name):
    return {"Fn::GetAtt": [name, "Arn"]}


def firewall(*rules, word="evil", api="${Api}"):
    group = numbered(rule("words", on_query("RegexPatternSetReference", Arn=arn("Words"))))
    return {
        "Link": resource("WAFv2::WebACLAssociation", WebACLArn=arn("Acl"), ResourceArn={"Fn::Sub": stage_arn(api)}),
        "Acl": resource("WAFv2::WebACL", Scope="REGIONAL", **acl(rule("group", refers("RuleGroup", arn("Group"))), *rules)),
        "Group": resource("WAFv2::RuleGroup", Scope="REGIONAL", Capacity="25", Rules=group, VisibilityConfig=visible("group")),
        "Words": resource("WAFv2::RegexPatternSet", Scope="REGIONAL", RegularExpressionList=[word]),
        "Logs": resource("Logs::LogGroup", LogGroupName="aws-waf-logs-shop"),
        "Logging": resource("WAFv2::LoggingConfiguration", ResourceArn=arn("Acl"), LogDestinationConfigs=[arn("Logs")])}


def files(resources):
    return {"template.json": json.dumps({"Resources": {**API, **resources}}, indent=1)}


class Files(unittest.TestCase):
    def statuses(self, resources, stack, **sections):
        with node_with(settings(stacks=[{"template": "template.json", **stack}], **sections), files(resources)) as node:
            return [node.get(target).status for target in ("/prod/", "/prod/?evil")]

    def test_rules_waivers_and_web_acls_of_the_configuration(self):
        self.assertEqual(self.statuses(firewall(rule("bots", managed(BOTS))), {}, waf={"waive": [BOTS]}), [200, 403])
        own = {"web_acls": {"front": acl(rule("word", query_has("evil")))}}
        self.assertEqual(self.statuses({}, {"web_acl": "front"}, waf=own), [200, 403])
        link = firewall()["Link"]
        link["Properties"]["WebACLArn"] = "arn:aws:wafv2:eu-west-1:111122223333:regional/webacl/front/1"
        self.assertEqual(self.statuses({"Link": link}, {}, waf=own), [200, 403])

    def test_an_association_that_was_waived_stays_waived_whatever_its_rules_are(self):
        self.assertEqual(self.statuses(firewall(rule("bad", {"Unknown": {}})), {"values": {"Link": "ignore"}}), [200, 200])

    def test_a_stack_protects_the_stage_of_another_or_is_refused(self):
        node = self.enterContext(node_with(settings(stacks=[{"template": "template.json"}]), files({})))
        api = admin(node, "/stages")["stages"][0]["api_id"]
        node.config["stacks"].insert(0, {"name": "guard", "template": "guard.json"})
        node.write(node.config)
        good = firewall(api=api)
        unknown = resource("WAFv2::WebACLAssociation", WebACLArn=arn("Acl"),
                           ResourceArn={"Fn::Sub": [stage_arn("${Id}"), {"Id": imported("ShopId")}]})
        classic = resource("WAFRegional::WebACLAssociation", WebACLId="1", ResourceArn=stage_arn(api))
        for resources, refusal in (
                (good, ""), (firewall(api="absent"), f"there are: {api}/prod"), (firewall(rule("bots", managed(BOTS)), api=api), BOTS),
                ({**good, "Again": good["Link"]}, "has one already"), ({**API, **good}, "template without an API"),
                ({**good, "Link": unknown}, "ShopId"), ({"Link": classic}, "not enforced")):
            with self.subTest(refusal):
                (node.folder / "guard.json").write_text(json.dumps({"Resources": resources}))
                status, message = reload(node)
                self.assertEqual((status == 200, refusal in message), (not refusal, True), message)
                self.assertEqual([node.get(target).status for target in ("/prod/", "/prod/?evil")], [200, 403])

    def test_import_gives_the_line_of_a_bad_rule(self):
        for statement, member in ((query_has("a", Position=1), "Position"), (on_query("RegexMatch", RegexString="("), "RegexString")):
            written = files(firewall(rule("bad", statement)))
            with Project(written) as folder:
                done = command("import", "template.json", folder=folder)
            line = written["template.json"].split(f'"{member}"')[0].count("\n") + 1
            self.assertRegex(done.stdout + done.stderr, rf"template.json:{line}:\d+: Acl: Rules\[1].*{member}: in the rule bad")

    def test_dev_waives_only_what_it_cannot_enforce(self):
        with Project(files(firewall(rule("bots", managed(BOTS))))) as folder, Dev(folder) as dev:
            self.assertRegex(dev.process.output, f"warning: .*{BOTS}")
            self.assertEqual([dev.get(target).status for target in ("/prod/", "/prod/?evil")], [200, 403])

    @unittest.skipUnless(WAFAPI, "../shared/corpus is absent")
    def test_the_template_of_aws_constructs_is_served_with_the_line_that_its_refusal_gives(self):
        names = [name for name, each in json.loads(WAFAPI.read_text())["Resources"].items() if each["Type"] == "AWS::Lambda::Function"]
        stack = {"template": str(WAFAPI), "functions": {name: {"code": "auth" if "Auth" in name else "app"} for name in names}}
        node = node_with(settings(stacks=[stack], function_host={"isolation": "none"}),
                         {"app/index.js": returning("ok"), "auth/index.js": AUTHORIZER})
        node.write(node.config)
        done = command("validate", folder=node.folder)
        self.assertNotEqual(done.returncode, 0)
        stack["values"] = dict(re.findall(r"(\w+): (ignore)", done.stdout + done.stderr))
        self.assertEqual(set(stack["values"]), {BOTS, "AWSManagedRulesAnonymousIpList", "AWSManagedRulesAmazonIpReputationList"})
        with node:
            api, fields = admin(node, "/stages")["stages"][0]["api_id"], [("Authorization", "allow"), ("User-Agent", "test")]
            targets = ["/prod/a", "/prod/a" + INJECTION, "/prod/admin", "/prod/a?x=%3Cscript%3Ealert(1)", "/prod/a?x=$%7Bjndi:ldap://a/b%7D"]
            self.assertEqual([text(node, api, target, fields=fields) for target in targets], ["ok", 403, 403, 403, 403])


class Deployed(StackCase):
    def test_create_update_roll_back_and_delete(self):
        waf = client(self.node, "wafv2")
        self.deploy({**API, **firewall()})
        self.assertEqual(self.get("/prod/", "/prod/?evil"), ["ok", 403])
        self.assertEqual(len(client(self.node, "logs").filter_log_events(logGroupName="aws-waf-logs-shop")["events"]), 2)
        renamed = firewall(word="worse")
        renamed["Acl"]["Properties"]["Name"] = renamed["Words"]["Properties"]["Name"] = "renamed"
        self.deploy({**API, **renamed, **FAILING}, fails="Failing")
        self.deploy({**API, **firewall(rule("bots", managed(BOTS)), word="worse")}, fails=rf"Acl: .*waive: \[{BOTS}]")
        self.assertEqual(self.get("/prod/?worse", "/prod/?evil"), ["ok", 403])
        self.deploy({**API, **renamed})
        self.assertEqual(self.get("/prod/?worse", "/prod/?evil"), [403, "ok"])
        [summary] = waf.list_web_acls(Scope="REGIONAL")["WebACLs"]
        self.assertEqual(self.physical("Acl"), f"renamed|{summary['Id']}|REGIONAL")
        self.delete()
        self.assertEqual(waf.list_regex_pattern_sets(Scope="REGIONAL")["RegexPatternSets"], [])

    def test_a_stack_protects_the_stage_of_another(self):
        self.deploy(API)
        self.deploy(firewall(api="absent"), "lost", fails="Link: .*does not exist")
        self.deploy(firewall(api=self.physical("Api")), "guard")
        self.deploy({**rest_api("new"), "Next": deployment(StageName="prod")})
        self.assertEqual(self.get("/prod/", "/prod/?evil"), ["new", 403])
        self.delete("guard")
        self.assertEqual(self.get("/prod/?evil"), ["new"])

    def test_the_tags_that_waived_an_association_still_do(self):
        self.deploy({**API, **firewall()}, Tags=[{"Key": f"existing:{name}", "Value": "ignore"} for name in firewall()])
        self.assertEqual(self.get("/prod/?evil"), ["ok"])
        self.deploy({**rest_api("new"), "Next": deployment(StageName="prod"), **firewall()})
        self.assertEqual(self.get("/prod/?evil"), ["new"])
        self.deploy({**rest_api("new"), "Next": deployment(StageName="prod"), **firewall()}, Tags=[])
        self.assertEqual(self.get("/prod/", "/prod/?evil"), ["new", 403])
