"""Rules that can never match get a warning in each way of declaring a web ACL, and similar rules that can match get none."""
import json
import re
import unittest

from support.deployers import admin, client, settings
from support.harness import wait_until
from support.serverless import Dev, Project, command
from support.stack_case import StackCase
from test_waf_stacks import API, files, firewall
from web_acls import acl, managed, numbered, on_query, refers, rule, visible

PATH, METHOD, BODY = {"UriPath": {}}, {"Method": {}}, {"Body": {}}
LABELLED = {"RuleLabels": [{"Name": "seen"}]}


def inspects(kind, field, steps, **members):
    return on_query(kind, FieldToMatch=field, TextTransformations=numbered(*({"Type": step} for step in steps or ["NONE"])), **members)


def has(text, *steps, field=PATH, at="STARTS_WITH", key="SearchString"):
    return inspects("ByteMatch", field, steps, PositionalConstraint=at, **{key: text})


def encoded(text, *steps, **options):
    return has(text, *steps, key="SearchStringBase64", **options)


def regex(text, *steps):
    return inspects("RegexMatch", PATH, steps, RegexString=text)


def size(operator, count, field=BODY):
    return inspects("SizeConstraint", field, (), ComparisonOperator=operator, Size=count)


def joined(kind, *parts):
    return {f"{kind}Statement": {"Statements": parts}}


def negated(part):
    return {"NotStatement": {"Statement": part}}


def label(key):
    return {"LabelMatchStatement": {"Scope": "LABEL", "Key": key}}


def rate(scope):
    return {"RateBasedStatement": {"Limit": 10, "AggregateKeyType": "IP", "ScopeDownStatement": scope}}


def sql(**members):
    return {kind: {**group, **members} for kind, group in managed("AWSManagedRulesSQLiRuleSet").items()}


DEAD = has("/Private", "LOWERCASE")
SQL_LABEL = "awswaf:managed:aws:sql-database:SQLi_"
# Words of the warning, a statement that gets it, one that does not, and the rules before them.
PAIRS = [
    ("capital letter.*LOWERCASE", has("/A", "URL_DECODE", "LOWERCASE", "TRIM"), has("/A", "LOWERCASE", "URL_DECODE")),
    ("lower-case.*UPPERCASE", has("/a", "UPPERCASE"), has("/a", "UPPERCASE", "LOWERCASE")),
    ("in a method", has("post", field=METHOD), has("post", "LOWERCASE", field=METHOD)),
    ("CMD_LINE", has("cat /etc", "CMD_LINE", field=BODY), has("cat/etc", "CMD_LINE", field=BODY)),
    ("REMOVE_WHITESPACE", has("a b", "REMOVE_WHITESPACE", field=BODY), has("a b", "COMPRESS_WHITE_SPACE", field=BODY)),
    ("NORMALIZE_PATH", has("/../", "NORMALIZE_PATH"), has("/../", "NORMALIZE_PATH", "URL_DECODE")),
    ("TRIM", has(" a", "TRIM", field=BODY), has(" a", "TRIM", field=BODY, at="CONTAINS")),
    ("raw bytes", has("900150983cd24fb0d6963f7d28e17f72", "MD5"), encoded("kAFQmDzST7DWlj99KOF/cg==", "MD5", at="EXACTLY")),
    ("not text", encoded("password", field=BODY), encoded("rO0ABQ==", field=BODY)),
    ("looks like Base64", has("L2FkbWlu", at="CONTAINS"), has("/private", at="CONTAINS")),
    ("every path", has("admin"), has("admin", at="ENDS_WITH")),
    ("URL_DECODE", has("/a b"), has("/a b", "URL_DECODE")),
    ("not ASCII", has("/ä"), has("/ä", "URL_DECODE")),
    ("before the query", has("/a?b"), has("/a?b", field=BODY)),
    ("wildcard", has("/admin/*"), has("/*", at="CONTAINS")),
    ("header name", has("a", field={"SingleHeader": {"Name": "X-Key:"}}), has("a", field={"SingleHeader": {"Name": "X-Key"}})),
    ("capital letter", regex("^/(Admin|[A-Z]+)", "LOWERCASE"), regex(r"^/(Admin|\S+)A?[A-Za-z]B{0,2}", "LOWERCASE")),
    ("every path", regex("^(a|b)"), regex("(?i)^/?ADMIN(?!X)", "LOWERCASE")),
    ("after other characters", regex("/^admin/i"), regex("(/|^)admin")),
    ("OversizeHandling", size("GT", 20_000), size("GT", 20_000, {"Body": {"OversizeHandling": "MATCH"}})),
    ("never LT 0", size("LT", 0), size("LE", 0)),
    ("IP set is empty", refers("IPSet", "none"), refers("IPSet", "v4")),
    ("pattern 2", *(inspects("RegexPatternSetReference", PATH, [step], ARN="words") for step in ("LOWERCASE", "NONE"))),
    ("exclude each other", joined("And", has("/a"), has("/b")), joined("And", has("/a"), negated(has("/a/b")))),
    ("exclude each other", joined("And", size("GT", 5), size("LT", 6)), joined("And", size("GT", 5), size("LT", 7))),
    ("exclude each other", *(joined(kind, refers("IPSet", "v4"), refers("IPSet", "v6")) for kind in ("And", "Or"))),
    ("NotStatement", *(negated(joined(kind, negated(has("/a")), negated(has("/b")))) for kind in ("Or", "And"))),
    ("has a statement", joined("Or", DEAD, has("/b")), joined("Or", has("/a"), has("/b"))),
    ("LOWERCASE", rate(DEAD), rate(has("/"))),
    ("LOWERCASE", sql(ScopeDownStatement=DEAD), sql(ScopeDownStatement=has("/a"))),
    ("label seem", label("seem"), label("seen"), rule("first", has("/a"), "Count", **LABELLED)),
    ("label seen", label("seen"), has("/b"), rule("first", has("/a"), **LABELLED)),
    ("label", label(SQL_LABEL + "BODY"), label(SQL_LABEL + "Body"), rule("first", sql(), OverrideAction={"Count": {}})),
    ("earlier rule first", has("/api/admin"), has("/api/admin", "LOWERCASE"), rule("first", has("/api"), "Allow")),
]


class Files(unittest.TestCase):
    def test_each_kind_in_the_configuration(self):
        acls = {f"{name}{index}": acl(*before, rule("r", statement)) for index, (_, dead, sound, *before) in enumerate(PAIRS)
                for name, statement in (("dead", dead), ("sound", sound))}
        waf = {"web_acls": {**acls, "export": "export.json", "grouped": acl(rule("r", refers("RuleGroup", "group")))},
               "ip_sets": {"none": [], "v4": ["192.0.2.0/24"], "v6": ["2001:db8::/32"]}, "pattern_sets": {"words": ["a", "B"]},
               "rule_groups": {"group": {"Rules": numbered(rule("inner", DEAD))}}}
        export = {"WebACL": acl(rule("r", has("/private")))}
        with Project({"tidegate.yaml": json.dumps(settings(waf=waf)), "export.json": json.dumps(export)}) as folder:
            done = command("validate", folder=folder)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        warnings = dict(re.findall(r"web_acls\.(\w+): (.*never match.*)", done.stdout + done.stderr))
        expected = {"export": "not text", "grouped": "r/inner", **{f"dead{index}": pair[0] for index, pair in enumerate(PAIRS)}}
        self.assertEqual(set(warnings), set(expected))
        for name, words in expected.items():
            self.assertRegex(warnings[name], words)
            self.assertNotIn("Private", warnings[name])

    def test_a_template_under_stacks_import_and_dev(self):
        template, warning = files(firewall(rule("r", DEAD))), r"template.json:\d+.*rule r: can never match"
        with Project({**template, "node.yaml": json.dumps(settings(stacks=[{"template": "template.json"}]))}) as folder:
            for arguments in (("validate", "--config", "node.yaml"), ("import", "template.json")):
                done = command(*arguments, folder=folder)
                self.assertRegex(done.stdout + done.stderr, warning)
        with Project(template) as folder, Dev(folder) as dev:
            self.assertRegex(dev.process.output, warning)


class Deployed(StackCase):
    def test_cloudformation_and_the_api(self):
        resources = firewall(rule("r", DEAD))
        # Only the web ACL can show whether a rule group's foreign label is ever added.
        resources["Other"] = firewall()["Group"]
        resources["Other"]["Properties"]["Rules"] = numbered(rule("foreign", label(SQL_LABEL + "Body")), rule("own", label("seen")))
        self.assertEqual(set(re.findall(r"rule (\w+): can never match", self.deploy({**API, **resources}))), {"r", "own"})
        self.assertIn("rule r: can never match", json.dumps(admin(self.node, "/waf")))
        waf = client(self.node, "wafv2")
        waf.create_web_acl(Name="a", Scope="REGIONAL", **acl(rule("called", DEAD)))
        waf.create_rule_group(Name="g", Scope="REGIONAL", Capacity=50, Rules=numbered(rule("member", DEAD)), VisibilityConfig=visible("g"))
        wait_until(lambda: all(f"rule {name}: can never" in self.node.process.output for name in ("called", "member")), "both are logged")
