"""What each statement, request part and managed rule of a web ACL matches."""
import json
import subprocess
import tempfile
import unittest
from urllib.parse import quote

from support.harness import DEADLINE, ROOT, Gateway, binary, configuration
from waf_statements import (
    ALLOW,
    ARGUMENTS,
    BLOCK,
    BODY,
    COUNT,
    PATH,
    QUERY,
    acl,
    has,
    header,
    inspect,
    label,
    managed,
    negated,
    numbered,
    rate,
    rule,
    steps,
)

DATABASE = """import sys, mmdb_writer, netaddr
writer = mmdb_writer.MMDBWriter()
for network, country, number in ("127.0.0.0/8", "US", 64500), ("192.0.2.0/24", "DE", 4200000000):
    record = {"country": {"iso_code": country}, "subdivisions": [{"iso_code": "OR"}], "autonomous_system_number": number}
    writer.insert_network(netaddr.IPSet([network]), record)
writer.to_db_file(sys.argv[1])"""


def ask(target="/", body=None, method=None, **fields):
    fields = [(name.replace("_", "-"), value) for name, value in {"user_agent": "test", **fields}.items() if value is not None]
    return method or ("GET" if body is None else "POST"), target, fields, body and body.encode()


def bodies(*texts, **fields):
    return [ask(body=text, **fields) for text in texts]


def strings(*texts):
    return bodies(*(json.dumps([text]) for text in texts))


def targets(*texts):
    return [ask(text) for text in texts]


def via(*texts):
    return [ask(x_client=text) for text in texts]


def forwarded(fallback="NO_MATCH", **members):
    return {"HeaderName": "X-Client", "FallbackBehavior": fallback, **members}


def listed(position, fallback="NO_MATCH"):
    return {"IPSetReferenceStatement": {"ARN": "some", "IPSetForwardedIPConfig": forwarded(fallback, Position=position)}}


def pairs(kind, scope, oversize="CONTINUE", **pattern):
    return {kind: {"MatchPattern": pattern or {"All": {}}, "MatchScope": scope, "OversizeHandling": oversize}}


def in_json(scope="VALUE", paths=None, **members):
    return has({"JsonBody": {"MatchPattern": {"IncludedPaths": paths} if paths else {"All": {}}, "MatchScope": scope, **members}})


def own_group(override="None", **members):
    return {"Statement": {"RuleGroupReferenceStatement": {"ARN": "own", **members}}, "OverrideAction": {override: {}}}


def upload(content):
    return ask(body=f'--b\r\nContent-Disposition: form-data; name="a"\r\n\r\n{content}\r\n--b--\r\n',
               content_type="multipart/form-data; boundary=b")


FULL, SQL, XSS, FORM = "x" * 16384, "1' OR '1'='1", "<script>alert(1)</script>", "application/x-www-form-urlencoded"
EXPONENTIAL, STUCK = inspect("RegexMatch", QUERY, RegexString="^(a|aa)+$"), "/?" + "a" * 80 + "b"
NESTED = '{"a":"b","id":"1 or 1=1"}'
GROUPS = [managed(f"{name}RuleSet") for name in ("Common", "KnownBadInputs", "SQLi", "AdminProtection")]
# A web ACL, the requests that it allows, and then those that it blocks.
CASES = {
    "exactly": (acl(has(PATH, "/a", "EXACTLY")), targets("/ab", "/A"), targets("/a", "/a?b")),
    "ends": (acl(has(QUERY, "a=", "STARTS_WITH"), has(QUERY, "=z", "ENDS_WITH")), targets("/", "/?ba=zb"), targets("/?a=1", "/?b=z")),
    "word": (acl(has(QUERY, "bad", "CONTAINS_WORD")), targets("/?badly", "/?_bad"), targets("/?bad", "/?badly-bad.")),
    "chain": (acl(has(QUERY, "bad", "EXACTLY", "URL_DECODE", "LOWERCASE")), targets("/?%2542AD"), targets("/?%42AD")),
    "method": (acl(has({"Method": {}}, "PUT")), [ask()], [ask(method="PUT")]),
    "argument": (acl(has({"SingleQueryArgument": {"Name": "Id"}})), targets("/?x=bad"), targets("/?ID=bad", "/?id=1&%69d=bad")),
    "arguments": (acl(has(ARGUMENTS)), targets("/?bad=1"), targets("/?a=1&b=bad")),
    "pre-parse": (acl(has(ARGUMENTS, "1,2", "EXACTLY", PreParseTextTransformations=steps(
        "URL_DECODE", "REPLACE_SEMICOLONS_WITH_AMPERSANDS", "COMBINE_DUPLICATE_QUERY_ARGS_BY_COMMA"))),
        targets("/?a=1&b=2"), targets("/?a=1%3Bb=3&a=2")),
    "header": (acl(has(header("X-A"))), [ask(x_b="bad")], [ask(x_a="ok", X_A="bad"), ask(x_a="bad", connection="x-a")]),
    "headers": (acl(has(pairs("Headers", "VALUE", "MATCH", ExcludedHeaders=["X-A"]))), [ask(x_a="bad", bad="1")],
                [ask(x_b="bad"), ask(x_b="x" * 5000, x_c="x" * 5000)]),
    "names": (acl(has(pairs("Headers", "KEY"))), [ask(x="bad")], [ask(BAD="1")]),
    "cookies": (acl(has(pairs("Cookies", "ALL", IncludedCookies=["Id"]))), [ask(cookie="id=bad")], [ask(cookie="a=1; Id=bad")]),
    "order": (acl(has({"HeaderOrder": {"OversizeHandling": "CONTINUE"}}, "user-agent:a:b")), [ask(b="1", a="1")], [ask(A="1", b="1")]),
    "no-tls": (acl(has({"JA3Fingerprint": {"FallbackBehavior": "MATCH"}}, "0" * 32, "EXACTLY")), [], [ask()]),
    "fragment": (acl(has({"UriFragment": {"FallbackBehavior": "NO_MATCH"}})), targets("/bad"), []),
    "continue": (acl(has(BODY)), bodies(FULL[2:] + "bad"), bodies(FULL[3:] + "bad and more")),
    "oversize": (acl(has({"Body": {"OversizeHandling": "MATCH"}})), bodies(FULL), bodies(FULL + "x")),
    "skipped": (acl(has({"Body": {"OversizeHandling": "NO_MATCH"}})), bodies("bad" + FULL), bodies("bad")),
    "larger": (acl(has(BODY), AssociationConfig={"RequestBody": {"API_GATEWAY": {"DefaultSizeInspectionLimit": "KB_64"}}}),
               bodies(FULL * 4 + "bad"), bodies(FULL * 3 + "bad")),
    "json": (acl(in_json()), bodies('{"bad":1}', '[1 ? "bad"]'), bodies(r'{"a":[{},"b\u0061d"]}', '["bad" ?', "[" * 5000 + '"bad"')),
    "keys": (acl(in_json("KEY")), bodies('{"a":"bad"}'), bodies('{"a":{"bad":1}}')),
    "pointers": (acl(in_json("ALL", ["/a~1b/1", "/bad"])), bodies('{"a/b":["bad",1],"bad":1}'), bodies('{"a/b":[[1,2],{"c":"bad"}]}')),
    "invalid": (acl(in_json(InvalidFallbackBehavior="MATCH")), bodies("", "[-1.5e3,null]", f'["{FULL}"]'), bodies("{", "[}", "no", "{}1")),
    "as-string": (acl(in_json(InvalidFallbackBehavior="EVALUATE_AS_STRING")), bodies('{"bad":1}'), bodies("{bad:1}")),
    "size": (acl(inspect("SizeConstraint", QUERY, ComparisonOperator="GE", Size=3)), targets("/?ab"), targets("/?abc")),
    "sql": (acl(inspect("SqliMatch", BODY, "URL_DECODE")), bodies("name=O'Brien", '{"a":"1","b":2}'),
            bodies(SQL, json.dumps({"a": 1, "b": SQL}), "a=b&c=d&id=1+union+select+a+from+b")),
    "xss": (acl(inspect("XssMatch", ARGUMENTS, "URL_DECODE")), targets("/?a=1%3C2"), targets("/?a=" + quote(XSS))),
    "patterns": (acl(inspect("RegexPatternSetReference", PATH, ARN="some")), targets("/xa1"), targets("/a12", "/x.PHP")),
    "long-search": (acl(inspect("RegexMatch", BODY, RegexString=".*x(ab|cd)")), bodies(FULL), bodies("xab" + FULL)),
    "stuck-block": (acl(EXPONENTIAL), targets("/?ab"), targets(STUCK)),
    "stuck-not": (acl(negated(EXPONENTIAL)), targets("/?a"), targets(STUCK)),
    "stuck-allow": (acl(rule(EXPONENTIAL, ALLOW), default=BLOCK), targets("/?a"), targets(STUCK)),
    "stuck-label": (acl(rule(EXPONENTIAL, COUNT, "ok"), rule(label("ok"), ALLOW), default=BLOCK), targets("/?a"), targets(STUCK)),
    "logic": (acl({"AndStatement": {"Statements": [has(PATH), {"OrStatement": {"Statements": [has(QUERY), has(BODY)]}}]}}),
              targets("/bad", "/?bad"), [ask("/bad?bad"), ask("/bad", "bad")]),
    "client": (acl({"IPSetReferenceStatement": {"ARN": "some"}}), [], [ask()]),
    "first": (acl(listed("FIRST", "MATCH")), via(None, "11.0.0.0, 10.0.0.1", "2001:db9::"), via("10.200.0.1", "2001:db8::1", "junk")),
    "not-listed": (acl(negated(listed("FIRST", "MATCH"))), via("10.0.0.1", "junk"), via("9.0.0.1", None)),
    "last": (acl(listed("LAST")), via("10.0.0.1, 9.0.0.1", "junk"), via("9.0.0.1, ::ffff:10.0.0.1")),
    "any": (acl(listed("ANY")), via("10.0.0.1" + ", 9.0.0.1" * 10), via("10.0.0.1" + ", 9.0.0.1" * 9)),
    "country": (acl({"GeoMatchStatement": {"CountryCodes": ["DE"], "ForwardedIPConfig": forwarded()}}),
                via("127.0.0.1", "10.0.0.1", "::1"), via("192.0.2.1")),
    "region": (acl(rule({"GeoMatchStatement": {"CountryCodes": ["DE"]}}, ALLOW), label("awswaf:clientip:geo:region:US-OR")), [], [ask()]),
    "asn": (acl({"AsnMatchStatement": {"AsnList": [4200000000, 0], "ForwardedIPConfig": forwarded()}}),
            via("127.0.0.1"), via("192.0.2.1", "10.0.0.1")),
    "labels": (acl(rule(has(PATH), COUNT, "a:b:c"), rule(has(QUERY), COUNT, "ab:c"), label("b:", "NAMESPACE")),
               targets("/?bad"), targets("/bad")),
    "group": (acl(own_group()), targets("/"), targets("/bad", "/?bad")),
    "excluded": (acl(own_group(ExcludedRules=[{"Name": "r0"}])), targets("/bad"), targets("/bad?bad")),
    "group-counts": (acl(own_group("Count"), has(BODY)), targets("/bad?bad"), [ask("/bad", "bad")]),
    "scoped": (acl(managed("CommonRuleSet", ScopeDownStatement=has(PATH))), bodies(XSS), [ask("/bad", XSS)]),
    "list": (acl(managed("BotControlRuleSet")), [ask()], [ask(user_agent="A Crawler")]),
    "waived": (acl(managed("AnonymousIpList"), rule(has(PATH), {"Captcha": {}}), has(QUERY)), targets("/bad"), targets("/bad?bad")),
    "rate": (acl(rate("CONSTANT", ScopeDownStatement=has(PATH))), targets("/bad", "/") * 10, targets("/bad")),
    "rate-once": (acl(rate(), has(BODY)), bodies(FULL * 2) * 10, [ask()]),
    "rate-forwarded": (acl(rate("FORWARDED_IP", ForwardedIPConfig=forwarded())), via("10.0.0.1", "::1", "x", "x") * 10, via("::1")),
    "rate-keys": (acl(rate("CUSTOM_KEYS", CustomKeys=[{"Cookie": {"Name": "u", "TextTransformations": steps("LOWERCASE")}}, {"ASN": {}}])),
                  [ask(cookie="u=a"), ask(cookie="u=b"), ask(), ask()] * 10, [ask(cookie="u=A")]),
    "rate-labels": (acl(rule(has(PATH), COUNT, "n:a"), rate("CUSTOM_KEYS", CustomKeys=[{"LabelNamespace": {"Namespace": "n:"}}])),
                    targets("/bad", "/", "/") * 10, targets("/bad")),
    "managed": (acl(*GROUPS),
                [ask("/admins?q=rock+and+roll&next=https://a.test/b"), upload("It's fine"),
                 *bodies('{"a":"O\'Brien said: \\"1 < 2\\"; see ../notes"}', "Select a plan from the list (or not)."),
                 *bodies('<?xml version="1.0"?><a xmlns="urn:a"><b c="1">d</b></a>', content_type="text/xml")],
                [ask("/?a=" + quote(quote(XSS))), upload(SQL), *bodies(f"<a><b>{SQL}</b></a>", content_type="text/xml"),
                 *bodies(r'{"a":NaN,"b":"\u003cscript\u003e"}', '{"a":"b c d e f&id=1+or+1=1--+"}', "id=" + quote(SQL),
                         content_type=FORM)]),
    "nested": (acl(*GROUPS), [ask("/?a=" + quote('{"id":"1","name":"O\'Brien"}')), ask(cookie='a="1"')],
               [ask("/?a=" + quote(NESTED)), ask(cookie="a=" + quote(NESTED)), upload(NESTED)]),
    "namespaces": (acl(*GROUPS), bodies('<s:Envelope xmlns:s="urn:a"><s:Body/></s:Envelope>', content_type="text/xml"),
                   bodies('<script xmlns="urn:a">f()</script>', '<a xmlns="urn:a" onload="f()"/>', content_type="text/xml")),
    "lookalikes": (acl(*GROUPS), strings("9-after--b", "@types/*", "../../../build/web", "2 Union Street", json.dumps("Чай, компания`")),
                   strings("1--", "1 union select a from b", "../../../../a/b", "../../.env", "java\tscript:f()", "jar:http://a.test/b")),
}
# By the index in GROUPS and the label namespace: labels, and a request that gets each.
LABELS = {
    (0, "core-rule-set"): {
        "NoUserAgent_Header": ask(user_agent=None), "BadBots_Header": ask(user_agent="Nessus"),
        "SizeRestrictions_QueryString": ask("/?" + "a" * 2049), "SizeRestrictions_Cookie_Header": ask(cookie="a" * 10241),
        "SizeRestrictions_Body": ask(body="a" * 8193), "SizeRestrictions_URIPath": ask("/" + "a" * 1024),
        "EC2MetaDataSSRF_Cookie": ask(cookie="a=169.254.169.254"), "GenericLFI_QueryArguments": ask("/?a=..%2Fb"),
        "GenericLFI_Body": ask(body='["../../b.txt"]'), "RestrictedExtensions_URIPath": ask("/a.ini"),
        "GenericRFI_QueryArguments": ask("/?a=ftp://192.0.2.1/b"), "CrossSiteScripting_URIPath": ask("/" + quote(XSS))},
    (1, "known-bad-inputs"): {
        "JavaDeserializationRCE_Body": ask(body="rO0ABXNy"), "Host_Localhost_Header": ask("http://localhost/"),
        "Propfind_Method": ask(method="PROPFIND"), "ExploitablePaths_URIPath": ask("/WEB-INF/web.xml"),
        "Log4JRCE_Header": ask(a="${${lower:j}ndi:ldap://a.test}"), "ReactJSRCE_Body": ask(body='["$1:__proto__:then"]')},
    (2, "sql-database"): {
        "SQLi_QueryArguments": ask("/?a=" + quote(SQL)), "SQLi_Cookie": ask(cookie="a=admin'--"), "SQLi_URIPath": ask("/a/1%20or%201=1"),
        "SQLiExtendedPatterns_Header": ask(a="a b c d e union select 1")},
    (3, "admin-protection"): {"AdminProtection_URIPath": ask("/sqlmanager/")},
}


def serving(acls, **waf):
    """An API with a mock for each web ACL, at the host of its name."""
    apis = [{"name": name, "hosts": ["*" if name == "labelled" else name], "web_acl": name, "routes": {"$default": {"mock": 200}}}
            for name in acls]
    return configuration(upstreams={}, apis=apis, waf={"web_acls": acls, **waf})


class Rules(unittest.TestCase):
    def send(self, gateway, host, request):
        with gateway.wire() as wire:
            return wire.request(*request, host=host)

    def test_statements(self):
        database = self.enterContext(tempfile.NamedTemporaryFile())
        subprocess.run([ROOT / "var/test/venv/bin/python", "-c", DATABASE, database.name], check=True)
        gateway = self.enterContext(Gateway(serving(
            {name: case[0] for name, case in CASES.items()}, country_database=database.name, asn_database=database.name,
            ip_sets={"some": ["10.1.0.0/16", "10.0.0.0/8", "127.0.0.1/32", "2001:db8::/32"]},
            pattern_sets={"some": [r"^/a\d+", r"(?i)\.php"]}, waive=["AWSManagedRulesAnonymousIpList", "Captcha"],
            rule_groups={"own": {"Capacity": 100, "Rules": numbered(has(PATH), has(QUERY))}},
            lists={"AWSManagedRulesBotControlRuleSet": {"user_agents": ["crawler"]}})))
        # The node must not depend on the file once it has read it.
        database.truncate(0)
        for name, (_, allowed, blocked) in CASES.items():
            with self.subTest(name):
                statuses = [self.send(gateway, name, request).status for request in allowed + blocked]
                self.assertEqual(statuses, [200] * len(allowed) + [403] * len(blocked))

    def test_managed_rules_add_their_published_labels(self):
        def naming(name):
            return {"Block": {"CustomResponse": {"ResponseCode": 418, "ResponseHeaders": [{"Name": "label", "Value": name}]}}}
        rules = [{**GROUPS[index], "OverrideAction": COUNT} for index, _ in LABELS]
        rules += [rule(label(f"awswaf:managed:aws:{space}:{name}"), naming(name)) for (_, space), names in LABELS.items() for name in names]
        overridden = managed("CommonRuleSet", RuleActionOverrides=[{"Name": "SizeRestrictions_BODY", "ActionToUse": COUNT}])
        gateway = self.enterContext(Gateway(serving({"labelled": acl(*rules), "overridden": acl(overridden)})))
        for name, request in (item for requests in LABELS.values() for item in requests.items()):
            with self.subTest(name):
                self.assertEqual(self.send(gateway, "a.test", request).get("label"), name)
        self.assertEqual([self.send(gateway, host, ask()).status for host in ("localhost:3000", "localhost")], [200, 418])
        self.assertEqual([self.send(gateway, "overridden", request).status for request in bodies(FULL, XSS + FULL)], [200, 403])

    def test_count_only_blocks_nothing(self):
        with Gateway(serving({"a": acl(has(PATH), default=BLOCK)}, count_only=True)) as gateway:
            self.assertEqual([self.send(gateway, "a", request).status for request in targets("/", "/bad")], [200, 200])

    def test_what_cannot_be_enforced_is_refused(self):
        refused = {"Rules[1]: rule r1: GeoMatchStatement needs": {"GeoMatchStatement": {"CountryCodes": ["DE"]}},
                   "invalid pattern": inspect("RegexMatch", PATH, RegexString="("), "Challenge": rule(has(PATH), {"Challenge": {}}),
                   "AWSManagedRulesLinuxRuleSet": managed("LinuxRuleSet")}
        with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
            json.dump(serving({f"a{n}": acl(has(PATH), each) for n, each in enumerate(refused.values())}), file, indent=1)
            file.flush()
            result = subprocess.run([binary(), "validate", "--config", file.name], capture_output=True, text=True, timeout=DEADLINE)
        self.assertNotEqual(result.returncode, 0)
        for text in refused:
            self.assertIn(text, result.stdout + result.stderr)
