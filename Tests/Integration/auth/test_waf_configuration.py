"""Web ACLs in tidegate.yaml: errors and their places, files, attachments, clusters, and the guide."""
import json
import os
import pathlib
import random
import re
import subprocess
import unittest

import yaml

from support import deployers
from support.browser import Browser
from support.cluster_nodes import gossip_address
from support.harness import ROOT, Gateway, binary, configuration, wait_until
from support.machines import Machine
from support.serverless import Project, command, get, node_with
from test_waf_rules import DATABASE
from web_acls import BOTS, INJECTION, acl, managed, on_query, query_has, refers, rule

DOCUMENT = json.dumps({"openapi": "3.0.1", "info": {"title": "shop", "version": "1"}, "paths": {"/": {"get": {
    "responses": {"200": {"description": ""}}, "x-amazon-apigateway-integration": {
        "type": "mock", "requestTemplates": {"application/json": '{"statusCode": 200}'},
        "responses": {"default": {"statusCode": "200", "responseTemplates": {"application/json": "ok"}}}}}}}})
RATE = {"Limit": 10, "AggregateKeyType": "IP"}
# A rule, the end of the error's path, and words of its message.
BAD_RULES = [
    (rule("r", query_has("a", PositionalConstraint="CONTAIN")), "PositionalConstraint", "did you mean CONTAINS"),
    (rule("r", query_has("a"), RuleLabel=[]), "RuleLabel", "did you mean RuleLabels"),
    (rule("r", query_has("a" * 201)), "SearchString", "200 bytes"),
    (rule("r", query_has("a", FieldToMatch={"Body": {}, "Method": {}})), "FieldToMatch", "exactly one"),
    (rule("r", on_query("RegexMatch", RegexString="(")), "RegexString", "parenthes"),
    (rule("r", query_has("a"), Priority=0), "Priority", "Rules[0]"),
    (rule("r", refers("IPSet", "absent")), "IPSetReferenceStatement", "absent is not defined"),
    (rule("r", {"NotStatement": {"Statement": {"RateBasedStatement": RATE}}}), "RateBasedStatement", "nested"),
    (rule("r", {"RateBasedStatement": {**RATE, "Limit": 9}}), "Limit", "10 to"),
    (rule("r", {"RateBasedStatement": {**RATE, "EvaluationWindowSec": 61}}), "EvaluationWindowSec", "60, 120"),
    (rule("r", managed(BOTS), Action={"Block": {}}), "Action", "needs OverrideAction"),
    (rule("r", query_has("a"), Action={"Count": {"CustomRequestHandling": {"InsertHeaders": [{"Name": "a", "Value": "\r\nb: c"}]}}}),
     "Value", "control characters"),
    (rule("r", managed(BOTS)), "Rules", f"`waf: {{ waive: [{BOTS}] }}`"),
    (rule("r", managed("AWSManagedRulesSQLIRuleSet")), "Name", "did you mean AWSManagedRulesSQLiRuleSet"),
    (rule("r", managed("AWSManagedRulesUnixRuleSet")), "Rules", "waive: [AWSManagedRulesUnixRuleSet]"),
    (rule("r", query_has("a"), "Captcha"), "Rules", "waive: [Captcha]"),
]


def protected(**waf):
    routes = {"GET /": {"mock": 200}, "GET /open": {"mock": 200, "web_acl": "none"}}
    return {**configuration(upstreams={}, waf=waf), "apis": [{"name": "shop", "web_acl": "front", "routes": routes}]}


def reload(node):
    node.write(node.config)
    fields = deployers.AUTHORIZED if "token" in node.config["admin"] else {"Content-Type": "application/json"}
    return node.admin("/reload?wait=5s", "POST", fields, "{}")


class Errors(unittest.TestCase):
    def test_a_bad_rule_is_refused_with_its_line_in_place_and_in_a_file(self):
        acls = {f"a{index}": acl(rule("good", query_has("b")), bad) for index, (bad, _, _) in enumerate(BAD_RULES)}
        files = {f"{name}.json": json.dumps(each, indent=1) for name, each in acls.items()}
        files["tidegate.yaml"] = json.dumps(protected(web_acls={**acls, **{f"f{name}": f"{name}.json" for name in acls}}), indent=1)
        with Project(files) as folder:
            done = command("validate", folder=folder)
        output = done.stdout + done.stderr
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("`front` is not in `waf.web_acls`", output)
        for name, (_, member, words) in zip(acls, BAD_RULES):
            for file, start in (("tidegate.yaml", rf"waf\.web_acls\.{name}\."), (f"{name}.json", "")):
                with self.subTest(member, file=file):
                    found = re.search(rf"{file}:(\d+):\d+: {start}\S*{member}: .*{re.escape(words)}", output)
                    self.assertTrue(found, [line for line in output.splitlines() if re.search(rf"{name}\b", line)])
                    self.assertIn(f'"{member}"', files[file].splitlines()[int(found[1]) - 1])

    def test_the_table_of_shapes_is_that_of_botocore(self):
        subprocess.run([deployers.TOOLS / "bin/python3", "-B", ROOT / "tools/waf-schema", "--check"], check=True)


class Serving(unittest.TestCase):
    def test_files_from_aws_reloads_and_the_switch_that_only_counts(self):
        arn = "arn:aws:wafv2:eu-west-1:111122223333:regional/{}/a1b2c3d4-5678-90ab-cdef-000000000000"
        exported = acl(rule("word", query_has("ZXZpbA==")), rule("set", refers("IPSet", arn.format("ipset/banned"))),
                       Name="prod", ARN=arn.format("webacl/prod"), Description="", Capacity=11, ManagedByFirewallManager=False)
        files = {"front.json": json.dumps({"WebACL": exported, "LockToken": "1"})}
        node = self.enterContext(node_with(protected(web_acls={"front": "front.json"}, ip_sets={"banned": []}), files))
        self.assertEqual([node.get(path).status for path in ("/", "/?evil", "/absent?evil", "/open?evil")], [200, 403, 403, 200])
        for addresses, accepted in ((["127.0.0.0/8"], True), (["127.0.0"], False)):
            node.config["waf"]["ip_sets"]["banned"] = addresses
            self.assertEqual((reload(node).status == 200, node.get("/").status), (accepted, 403))
        node.config["waf"].update(count_only=True, ip_sets={"banned": []})
        self.assertIn("block no request", reload(node).text)
        self.assertEqual(node.get("/?evil").status, 200)
        counts = {(dict(labels)["rule"], dict(labels)["action"]): value for (name, labels), value in node.metrics().items()
                  if name == "tidegate_waf_rule_matches_total"}
        self.assertEqual(counts, {("word", "block"): 2, ("set", "block"): 2, ("word", "count"): 1, ("Default_Action", "allow"): 2})
        self.assertNotIn("ZXZpbA", node.admin("/config").text)

    def test_an_export_without_a_wrapper_can_have_plain_or_encoded_search_strings(self):
        node = self.enterContext(Gateway(protected(web_acls={"front": acl()})))
        for written, meant, warning in (("/api", "/api", "plain text"), ("ZXZpbA==", "evil", "Base64"), ("BadBot", "BadBot", None)):
            exported = acl(rule("word", query_has(written)), ARN="arn:aws:wafv2:eu-west-1:111122223333:regional/webacl/prod/1")
            node.config["waf"]["web_acls"]["front"] = exported
            self.assertEqual(re.findall("is read as (.*?);", reload(node).text), [warning] if warning else [])
            self.assertEqual([node.get(target).status for target in ("/", f"/?{meant}")], [200, 403])

    def test_a_country_database_and_a_list_are_read_again_at_a_reload(self):
        group = "AWSManagedRulesAnonymousIpList"
        front = acl(rule("geo", {"GeoMatchStatement": {"CountryCodes": ["US"]}}), rule("list", managed(group)))
        node = node_with(protected(web_acls={"front": front}, country_database="geo.mmdb", lists={group: {"addresses": "drop.txt"}}),
                         {"drop.txt": ""})

        def locate_loopback(country):
            subprocess.run([deployers.TOOLS / "bin/python3", "-c", DATABASE.replace("US", country), node.folder / "geo.mmdb"], check=True)
        locate_loopback("US")
        self.enterContext(node)
        (node.folder / "geo.mmdb").write_text("<html>")
        self.assertIn("cannot read the MaxMind database", reload(node).text)
        self.assertEqual(node.get("/").status, 403)
        self.assertEqual(json.loads(node.admin("/waf/samples").text)["samples"][0]["sample"]["Request"]["Country"], "US")
        locate_loopback("FR")
        self.assertIn("blocks nothing", reload(node).text)
        self.assertEqual(node.get("/").status, 200)
        (node.folder / "drop.txt").write_text("127.0.0.0/8 ; note\r\n", encoding="utf-8-sig")
        self.assertEqual((reload(node).status, node.get("/").status), (200, 403))
        del node.config["waf"]["country_database"]
        self.assertIn("`waf.country_database`", reload(node).text)

    def test_another_spelling_of_a_protected_path_does_not_take_an_open_route(self):
        config = protected(web_acls={"front": acl(default="Block")})
        config["apis"][0]["routes"] = {"GET /admin": {"upstream": "127.0.0.1:1"},
                                       "$default": {"upstream": "127.0.0.1:1", "web_acl": "none"}}
        with Gateway(config) as node:
            self.assertEqual([node.get(path).status // 100 for path in ("/admin", "/ADMIN", "/other")], [4, 4, 5])

    def test_a_revision_carries_its_web_acl_and_a_node_without_the_list_refuses(self):
        waf = {"web_acls": {"front": acl(rule("word", query_has("$$evil")), rule("human", query_has("x"), "Captcha")),
                            "bots": acl(rule("bots", managed(BOTS)))}, "waive": ["Captcha"], "lists": {BOTS: {"addresses": "bots.txt"}}}
        api = {"openapi": "api.json", "id": "shop", "protocol": "rest", "web_acl": "front",
               "stages": {"prod": {}, "open": {"web_acl": "none"}, "bots": {"web_acl": "bots"}}}
        files = {"api.json": DOCUMENT, "bots.txt": "# comment\r\n192.0.2.0/24 ; test\r\n"}
        first = self.enterContext(node_with(deployers.settings("a", [], waf=waf, apis=[api]), files))
        second = self.enterContext(Gateway(deployers.settings("b", [gossip_address(first)])))
        wait_until(lambda: deployers.text(second, "shop") == "ok", "the second node serves the API", 60)
        for node, bots in ((first, "ok"), (second, 403)):
            self.assertEqual([deployers.text(node, "shop", path) for path in ("/prod/?$evil", "/open/?$evil", "/bots/")], [403, "ok", bots])
        self.assertIn(BOTS, json.dumps(deployers.admin(second, "/overview")["problems"]))
        first.config["waf"]["web_acls"]["front"] = acl(default="Block")
        (first.folder / "bots.txt").write_text("127.0.0.1")
        self.assertEqual((reload(first).status, deployers.text(second, "shop"), deployers.text(first, "shop", "/bots/")), (200, 403, 403))
        self.assertIn("/webacl/front/", deployers.client(second).get_stage(restApiId="shop", stageName="prod")["webAclArn"])

    def test_the_page_shows_samples_as_text_and_without_credentials(self):
        front = acl(rule("sql", managed("AWSManagedRulesSQLiRuleSet")), rule("trial", query_has("new"), "Count"))
        with Gateway(protected(web_acls={"front": front})) as node, Browser() as browser:
            for target in ("/", "/?new=<img/src=x>", "/" + INJECTION):
                node.get(target, [("Authorization", "hunter2"), ("Cookie", "a=hunter2"), ("X-Token", "hunter2"), ("X-Note", "<img src=x>")])
            browser.open(f"http://127.0.0.1:{node.admin_port}/ui?view=firewall")
            shown = browser.value("document.body.textContent")
            for words in ("enforced", "sql/SQLi_QUERYARGUMENTS", "GET /" + INJECTION, "X-Note: <img src=x>"):
                self.assertIn(words, shown)
            self.assertNotIn("hunter2", shown)
            self.assertEqual(browser.value("document.images.length"), 0)


class Guide(unittest.TestCase):
    def test_its_exemption_for_binary_uploads(self):
        example = re.search(r"## Exempt binary uploads.*?```yaml\n(.*?)```", (ROOT / "docs/guides/waf.md").read_text(), re.S)[1]
        config = protected(**yaml.safe_load(example)["waf"])
        config["apis"][0]["routes"] = {"$default": {"mock": 200}}
        node = self.enterContext(Gateway(config))
        bodies = [random.Random(seed).randbytes(8000) for seed in range(20)]

        def statuses(target, bodies):
            fields = [("User-Agent", "test"), ("Content-Type", "application/octet-stream")]
            return {get(node.port(), target, fields, "PUT", body).status for body in bodies}
        self.assertEqual([statuses("/uploads/a%20(1).png", [*bodies, bytes(9000)]), statuses("/items", bodies)], [{200}, {200, 403}])
        self.assertEqual(statuses("/uploads/../items", [b"<script>alert(1)</script>"]) & {200}, set())

    def test_its_configuration_and_commands(self):
        self.enterContext(Machine(self).network())
        page = (ROOT / "docs/guides/waf.md").read_text()
        examples, (protect, manage, look) = (re.findall(rf"```{language}\n(.*?)```", page, re.S) for language in ("yaml", "sh"))
        secrets = {"TIDEGATE_ADMIN_TOKEN": deployers.TOKEN, "TIDEGATE_DEPLOY_SECRET": deployers.SECRET}
        node = Gateway({"listeners": [{"address": "127.0.0.1:8080"}], "admin": {"listen": "127.0.0.1:9901"}}, secrets)
        node.write = lambda _: node.path.write_text("node: { data: var, workers: 1 }\n" + examples[0].replace("waf:\n", examples[-1]))
        self.enterContext(node)
        aws = deployers.client(node, key="ci")
        api = deployers.mock_api(aws, "ok", name="managed")["restApiId"]
        aws.create_deployment(restApiId=api, stageName="prod")
        environment = {**deployers.tool_environment(node), **secrets, "AWS_ACCESS_KEY_ID": "ci", "AWS_EC2_METADATA_DISABLED": "true",
                       "API": api, "PATH": f"{pathlib.Path(binary()).parent}:{deployers.TOOLS / 'bin'}:{os.environ['PATH']}"}

        def shell(script):
            done = subprocess.run(["bash", "-ec", script], cwd=node.folder, env=environment, capture_output=True, text=True, timeout=300)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            return done.stdout
        self.assertEqual(node.get("/items").status, 200)
        self.assertRegex(shell(protect), r"(?s)^HTTP/1.1 403.*blocked by rule banned")
        shell(manage)
        self.assertIn("/webacl/shop/", aws.get_stage(restApiId=api, stageName="prod")["webAclArn"])
        record = json.loads(wait_until((node.folder / "waf.log").read_text, "the record is written"))
        self.assertEqual((record["terminatingRuleId"], record["httpRequest"]["args"]), ("sql", "REDACTED"))
        self.assertEqual(record["terminatingRuleMatchDetails"][0]["matchedData"], ["REDACTED"])
        self.assertRegex(shell(look), r"(?s)SQLi_QUERYARGUMENTS.*terminatingRuleId")
