"""Routing rules, security policies, private domains and client certificates, through the management API and in the configuration."""
import json
import subprocess
import unittest

from support.deployers import READER, READER_SECRET, SECRET, ClientError, client, mock_api, replace, settings, signed
from support.harness import loopback, wait_until
from support.secure_hosts import (ALLOW, CRAWLER, NO_CRAWLERS, OFFICE, PARTNER, PLAIN, PUBLIC, REFUSED, TLS13, SecureHosts, associate,
                                  fetch, private_domain, rule)
from support.serverless import command, node_with

TEAM = "AKIDTEAM"
BETA = [("X-Version", "beta-2")]


class DomainCase(unittest.TestCase):
    def assert_refused(self, message, call, /, *arguments, **named):
        with self.assertRaisesRegex(ClientError, message):
            call(*arguments, **named)


class Managed(DomainCase):
    @classmethod
    def setUpClass(cls):
        cls.hosts = SecureHosts(cls.enterClassContext)
        config = settings(listeners=cls.hosts.listeners(), upstreams={"pool": {"endpoints": [loopback(cls.hosts.backend.port)], "tls": {}}})
        config["admin"]["access_keys"][TEAM] = SECRET
        config["admin"]["deployers"].append(TEAM)
        config["admin"]["permissions"] = {TEAM: {"prefixes": ["team-"], "hosts": ["shared.example.test"]}}
        cls.node = cls.enterClassContext(node_with(config, {}, cls.hosts.environment))
        cls.aws = client(cls.node)
        cls.v2 = client(cls.node, "apigatewayv2", parameter_validation=False)

    def api(self, name, **integration):
        place = mock_api(self.aws, name, name)
        if integration:
            self.aws.put_integration(**place, type="HTTP_PROXY", integrationHttpMethod="GET", **integration)
        self.aws.create_deployment(restApiId=place["restApiId"], stageName="prod")
        return place["restApiId"]

    def domain(self, label, **options):
        name = f"{label}.example.test"
        self.aws.create_domain_name(domainName=name, **options)
        self.aws.create_base_path_mapping(domainName=name, restApiId=self.api("mapped"), stage="prod")
        return name

    def test_the_routing_mode_decides_between_rules_and_mappings(self):
        name, beta = self.domain("modes"), self.api("beta")
        self.v2.create_routing_rule(DomainName=name, **rule(20, self.api("orders"), paths=["a", "a/b"], StripBasePath=True))
        made = self.v2.create_routing_rule(DomainName=name, **rule(3, beta, headers=[("x-version", "beta*")]))
        for mode, expected in [("API_MAPPING_ONLY", ["mapped", "mapped", 403]), ("ROUTING_RULE_ONLY", [403, "beta", "orders"]),
                               ("ROUTING_RULE_THEN_API_MAPPING", ["mapped", "beta", "orders"])]:
            self.assertEqual(self.v2.update_domain_name(DomainName=name, RoutingMode=mode)["RoutingMode"], mode)
            self.assertEqual([fetch(self.node, name), fetch(self.node, name, fields=BETA), fetch(self.node, name, "/a/b")], expected)
        self.assertEqual(self.aws.get_domain_name(domainName=name)["routingMode"], "ROUTING_RULE_THEN_BASE_PATH_MAPPING")
        pages = self.v2.get_paginator("list_routing_rules").paginate(DomainName=name, PaginationConfig={"PageSize": 1})
        self.assertEqual([[item["Priority"] for item in page["RoutingRules"]] for page in pages], [[3], [20]])
        self.assertEqual(fetch(self.node, name, "/a", BETA), 403)
        place = {"DomainName": name, "RoutingRuleId": made["RoutingRuleId"]}
        self.v2.put_routing_rule(**place, **rule(30, beta))
        self.assertEqual([fetch(self.node, name, "/a", BETA), fetch(self.node, name)], ["orders", "beta"])
        self.assert_refused("routing rules", self.aws.delete_rest_api, restApiId=beta)
        self.v2.delete_routing_rule(**place)
        self.assert_refused("NotFound", self.v2.get_routing_rule, **place)
        self.assertEqual(fetch(self.node, name), "mapped")

    def test_bad_settings_are_refused_with_their_cause(self):
        name, api = self.domain("bad"), self.api("target")
        self.v2.create_routing_rule(DomainName=name, **rule(1, api))
        for message, given in {
                "Conflict.*priority 1": rule(1, api), "Priority": rule(0, api), "Invalid stage": rule(2, api, "absent"),
                "at most two": rule(2, api, headers=[("a", "b")] * 3), "only at its start": rule(2, api, headers=[("a", "b*c")]),
                "header name": rule(2, api, headers=[("a b", "c")]), "not a base path": rule(2, api, paths=["a/../b"]),
                "each needs": {**rule(2, api), "Conditions": [{}]}}.items():
            self.assert_refused(message, self.v2.create_routing_rule, DomainName=name, **given)
        for path, value, message in [
                ("/routingMode", "ANY", "enum"), ("/securityPolicy", "TLS_9", "enum"), ("/endpointAccessMode", "LAX", "enum"),
                ("/policy", json.dumps(NO_CRAWLERS), "Only a private"), ("/endpointConfiguration/types/EDGE", "PRIVATE", "cannot change")]:
            self.assert_refused(message, self.aws.update_domain_name, domainName=name, patchOperations=[replace(path, value)])
        self.assert_refused("enum", self.aws.create_rest_api, name="a", securityPolicy="TLS_9")
        self.assert_refused("enum", self.aws.create_domain_name, domainName="a.example.test", endpointConfiguration={"types": ["private"]})
        for message, change in {"whole domain": {"Resource": "execute-api:/prod/*"}, "apart": {"Principal": {"AWS": "1" * 12}}}.items():
            self.assert_refused(message, private_domain, self.aws, "new.example.test", {"Statement": {**ALLOW, **change}})

    def test_a_security_policy_applies_to_its_server_name_and_to_its_requests(self):
        name, other = self.domain("modern", securityPolicy=TLS13, endpointAccessMode="BASIC"), self.domain("legacy")
        self.assertEqual([fetch(self.node, host, sni=sni, tls12="AESGCM") for host, sni in [(name, name), (other, other), (name, other)]],
                         [REFUSED, "mapped", 403])
        detours = [{"sni": other}, {"sni": "127.0.0.1"}, {"listener": PLAIN}, {"listener": OFFICE}]
        self.assertEqual([fetch(self.node, name, **way) for way in detours], ["mapped"] * 4)
        self.aws.update_domain_name(domainName=name, patchOperations=[
            replace("/endpointAccessMode", "STRICT"), replace("/securityPolicy", "SecurityPolicy_TLS13_1_2_FIPS_PQ_2025_09")])
        self.assertEqual([fetch(self.node, name, **way) for way in detours], [403] * 4)
        self.assertEqual(fetch(self.node, name.upper() + ":443", sni=name, tls12="AESGCM"), "mapped")
        self.assertEqual([fetch(self.node, host, tls12="CHACHA20") for host in (name, other)], [REFUSED, "mapped"])
        handshake = ["openssl", "s_client", "-connect", loopback(self.node.port(PUBLIC)), "-tls1_3", "-ciphersuites",
                     "TLS_CHACHA20_POLY1305_SHA256", "-servername"]
        self.assertEqual([subprocess.run([*handshake, host], input=b"", capture_output=True, timeout=60, check=False).returncode
                          for host in (name, other)], [1, 0])

    def test_the_policy_of_an_api_needs_no_deployment(self):
        api = self.api("own")
        for policy, expected in [(TLS13, REFUSED), ("TLS_1_0", "own")]:
            self.aws.update_rest_api(restApiId=api, patchOperations=[replace("/securityPolicy", policy)])
            self.assertEqual(fetch(self.node, f"{api}.execute-api.localhost", "/prod", tls12="AESGCM"), expected)

    def test_a_private_domain_needs_an_association_and_its_policy(self):
        name = "inner.example.test"
        domain = private_domain(self.aws, name)
        place = {"domainName": name, "domainNameId": domain["domainNameId"]}
        self.aws.create_base_path_mapping(**place, restApiId=self.api("inner"), stage="prod")

        def reached():
            return [fetch(self.node, name, listener=listener) for listener in (PUBLIC, OFFICE, PARTNER)]
        self.assertEqual(reached(), [403, 403, 403])
        arn = associate(self.aws, domain, "vpce-office", tags={"a": "1"})
        self.assert_refused("Conflict", associate, self.aws, domain, "vpce-office")
        self.assertEqual([*reached(), fetch(self.node, name, fields=CRAWLER, listener=OFFICE)], [403, "inner", 403, 403])
        self.aws.tag_resource(resourceArn=arn, tags={"b": "2"})
        self.assertEqual([item["tags"] for item in self.aws.get_domain_name_access_associations()["items"]], [{"a": "1", "b": "2"}])
        self.assertEqual(self.aws.get_tags(resourceArn=domain["domainNameArn"])["tags"], {})
        self.aws.reject_domain_name_access_association(domainNameAccessAssociationArn=arn, domainNameArn=domain["domainNameArn"])
        self.assert_refused("NotFound", self.aws.delete_domain_name_access_association, domainNameAccessAssociationArn=arn)
        associate(self.aws, domain, "vpce-partner")
        self.assertEqual(reached(), [403, 403, "inner"])
        self.aws.update_domain_name(**place, patchOperations=[replace("/policy", "")])
        self.assertEqual(reached(), [403, 403, 403])

    def test_only_its_own_stage_presents_a_certificate(self):
        for link in ({}, {"connectionType": "VPC_LINK", "connectionId": "pool"}):
            api = self.api("caller", uri=self.hosts.url, **link)
            self.aws.create_deployment(restApiId=api, stageName="other")
            stage = {"restApiId": api, "stageName": "prod"}
            # The second round is a rotation.
            for _ in range(2):
                made = self.aws.generate_client_certificate(description="backend")
                subject, place = self.hosts.trust(made), {"clientCertificateId": made["clientCertificateId"]}
                self.aws.update_stage(**stage, patchOperations=[replace("/clientCertificateId", made["clientCertificateId"])])
                self.assertEqual([fetch(self.node, f"{api}.execute-api.localhost", path) for path in ("/prod", "/other")],
                                 [subject, "nobody"])
            root = self.aws.get_rest_api(restApiId=api)["rootResourceId"]
            self.assertEqual(self.aws.test_invoke_method(restApiId=api, resourceId=root, httpMethod="GET", **place)["body"], subject)
            self.assert_refused("in use", self.aws.delete_client_certificate, **place)
            self.assert_refused("NotFound", self.aws.update_stage, **stage, patchOperations=[replace("/clientCertificateId", "absent")])
            self.aws.update_stage(**stage, patchOperations=[replace("/clientCertificateId", "")])
            self.aws.delete_client_certificate(**place)
            self.assertEqual(fetch(self.node, f"{api}.execute-api.localhost", "/prod"), "nobody")

    def test_no_call_returns_a_private_key(self):
        made = signed(self.node, "POST", "/clientcertificates", b"{}").text
        path = "/clientcertificates/" + json.loads(made)["clientCertificateId"]
        for text in (made, signed(self.node, "GET", path).text, signed(self.node, "PATCH", path, b"{}").text,
                     signed(self.node, "GET", "/clientcertificates").text):
            self.assertEqual(("BEGIN CERTIFICATE" in text, "PRIVATE KEY" in text), (True, False))
        self.assert_refused("AccessDenied", client(self.node, key=READER, secret=READER_SECRET).generate_client_certificate)

    def test_a_team_changes_only_what_concerns_its_own_apis(self):
        name, own, foreign = self.domain("shared", routingMode="ROUTING_RULE_THEN_BASE_PATH_MAPPING"), self.api("team-a"), self.api("other")
        team, v2 = client(self.node, key=TEAM), client(self.node, "apigatewayv2", key=TEAM)
        theirs = self.v2.create_routing_rule(DomainName=name, **rule(9, foreign, paths=["other"]))["RoutingRuleId"]
        v2.create_routing_rule(DomainName=name, **rule(1, own, paths=["team"], StripBasePath=True))
        self.assertEqual(fetch(self.node, name, "/team"), "team-a")
        for given in (rule(2, own), rule(2, own, paths=["other"]), rule(2, foreign, paths=["new"])):
            self.assert_refused("AccessDenied", v2.create_routing_rule, DomainName=name, **given)
        self.assert_refused("AccessDenied", v2.delete_routing_rule, DomainName=name, RoutingRuleId=theirs)
        self.assert_refused("AccessDenied", v2.update_domain_name, DomainName=name, RoutingMode="ROUTING_RULE_ONLY")
        self.assert_refused("AccessDenied", associate, team, private_domain(self.aws, "closed.example.test"), "vpce-office")
        mine, other = (each.generate_client_certificate()["clientCertificateId"] for each in (team, self.aws))
        self.assertEqual([item["clientCertificateId"] for item in team.get_client_certificates()["items"]], [mine])
        stage = {"restApiId": own, "stageName": "prod"}
        team.update_stage(**stage, patchOperations=[replace("/clientCertificateId", mine)])
        self.assert_refused("AccessDenied", team.update_stage, **stage, patchOperations=[replace("/clientCertificateId", other)])


class Configured(DomainCase):
    def setUp(self):
        self.hosts = SecureHosts(self.enterContext)
        operation = {"x-amazon-apigateway-integration": {"type": "http_proxy", "httpMethod": "GET", "uri": self.hosts.url}}
        document = {"openapi": "3.0.1", "info": {"title": "shop", "version": "1"}, "paths": {"/": {"get": operation}},
                    "x-amazon-apigateway-security-policy": TLS13}
        mapped = {"mappings": {"": "shop/prod"}}
        config = settings(
            listeners=self.hosts.listeners(), client_certificates={"own": self.hosts.issue("first")},
            apis=[{"name": "shop", "id": "shop", "openapi": "api.json", "stages": {"prod": {"client_certificate": "own"}, "beta": {}}},
                  {"name": "plain", "hosts": ["*.example.test"], "security_policy": TLS13, "endpoint_access_mode": "strict",
                   "routes": {"GET /": {"mock": 204}}}],
            domains=[{"name": "inner.example.test", "private": True, "vpc_endpoints": ["vpce-office"], "policy": NO_CRAWLERS, **mapped},
                     {"name": "rules.example.test", "routing_mode": "rules_only", **mapped,
                      "rules": [{"headers": {"X-Version": "beta*"}, "to": "shop/beta"}]}])
        self.node = self.enterContext(node_with(config, {"api.json": document}, self.hosts.environment))

    def test_all_settings_are_enforced(self):
        node = self.node
        self.assertEqual([fetch(node, "inner.example.test", listener=each) for each in (PUBLIC, OFFICE, PARTNER)], [403, "first", 403])
        self.assertEqual([fetch(node, "rules.example.test", fields=fields, tls12="AESGCM") for fields in ((), BETA)], [403, "nobody"])
        self.assertEqual([fetch(node, "a.example.test", **way) for way in ({}, {"sni": "b.example.test"}, {"tls12": "AESGCM"})],
                         [204, 403, REFUSED])
        self.assertEqual(fetch(node, "shop.execute-api.localhost", "/prod", tls12="AESGCM"), REFUSED)
        v2 = client(node, "apigatewayv2")
        listed = v2.list_routing_rules(DomainName="rules.example.test")["RoutingRules"]
        self.assertEqual([item["Conditions"] for item in listed], [rule(1, "shop", headers=[("x-version", "***")])["Conditions"]])
        self.assert_refused("BadRequest", v2.create_routing_rule, DomainName="rules.example.test", **rule(5, "shop"))
        self.hosts.issue("second")
        for suffix in ("pem", "key"):
            (self.hosts.authority.folder / f"second.{suffix}").rename(self.hosts.authority.folder / f"first.{suffix}")
        wait_until(lambda: fetch(node, "inner.example.test", listener=OFFICE) == "second", "the renewed certificate is presented", 60)

    def test_validate_names_what_cannot_work(self):
        config = self.node.config
        for code, message, change in [
                (0, "because no listener has `tls`", {"listeners": config["listeners"][:1]}),
                (0, "without its client certificate", {"client_certificates": {}}),
                (0, "is not associated", {"listeners": config["listeners"][:2]}),
                (0, "its private listeners have no `tls`", {
                    "listeners": [{**config["listeners"][PLAIN], "private": True, "vpc_endpoint": "vpce-office"},
                                  config["listeners"][PUBLIC]],
                    "domains": [{**config["domains"][0], "endpoint_access_mode": "strict"}]}),
                (1, "only to a private domain", {"domains": [{**config["domains"][0], "private": False}]}),
                (1, "needs a `policy`", {"domains": [{**config["domains"][1], "private": True}]})]:
            (self.node.folder / "other.json").write_text(json.dumps({**config, **change}))
            done = command("validate", "--config", "other.json", folder=self.node.folder)
            self.assertIn(message, done.stdout + done.stderr)
            self.assertEqual(bool(done.returncode), bool(code))
