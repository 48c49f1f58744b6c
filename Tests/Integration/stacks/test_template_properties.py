"""Misplaced protections are refused by name and place, other slips are warnings, and a domain's mutual TLS holds across stacks."""
import json
import subprocess
import unittest

from support import deployers
from support.certificates import Authority
from support.harness import ROOT, Gateway, wait_until
from support.serverless import Project, command, function, node_settings, node_with, reload, returning, template

X = "x-amazon-apigateway-"
STORE = "s3://trust/partners.pem"
MOCK = {"responses": {"200": {"description": "OK"}},
        X + "integration": {"type": "mock", "requestTemplates": {"application/json": '{"statusCode": 200}'},
                            "responses": {"default": {"statusCode": "200"}}}}
KEY = {"type": "apiKey", "name": "x-api-key", "in": "header"}
NEEDS_KEY = [{"key": []}]


def document(item=None, scheme=None, **more):
    schemes = {"key": scheme or KEY, "bearer": {"type": "http", "scheme": "bearer"}}
    components = {"securitySchemes": schemes, "pathItems": {"a": {"get": MOCK}}}
    return {"openapi": "3.1.0", "info": {"title": "shop", "version": "1"}, "paths": {"/a": item or {"get": MOCK}},
            "components": components, **more}


def resource(kind, **properties):
    return {"Type": "AWS::" + kind, "Properties": properties}


def sam(kind="Api", event=None, **api):
    link = {"RestApiId" if kind == "Api" else "ApiId": {"Ref": "Api"}}
    return template(Api=resource("Serverless::" + kind, StageName="prod", **api),
                    Fn=function("/a", kind, InlineCode=returning("a"), event={**link, **(event or {})}))


def changed(content, path, value):
    """The content with a value at a path such as `Resources.Api.Auth`."""
    place = content = json.loads(json.dumps(content))
    *way, last = path.split(".")
    for name in way:
        place = place.setdefault(name, {})
    place[last] = value
    return content


def rest(**more):
    """An API of plain CloudFormation resources that answers only at its domains."""
    return {"Api": resource("ApiGateway::RestApi", Body=document(), DisableExecuteApiEndpoint=True),
            "Deployment": resource("ApiGateway::Deployment", RestApiId={"Ref": "Api"}, StageName="prod"), **more}


def report(content):
    with Project({"file.json": content}) as project:
        return json.loads(command("import", "file.json", "--json", "--details", folder=project).stdout)


class Table(unittest.TestCase):
    def test_the_table_of_published_properties_is_current(self):
        result = subprocess.run([ROOT / "var/test/venv/bin/python3", "-B", ROOT / "tools/template-schema", "--check"],
                                capture_output=True, text=True, check=False)
        self.assertEqual(result.returncode, 0, result.stderr)


class Findings(unittest.TestCase):
    def test_what_could_hide_a_protection_is_an_error_that_names_its_place(self):
        auth, link = {"ApiKeyRequired": True}, "Resources.Fn.Properties.Events.Get"
        for path, value in [
                ("Resources.Api.Properties.DefaultAuthorizer", "AWS_IAM"), ("Resources.Api.Properties.Authorization", auth),
                ("Resources.Api.Auth", auth), ("Auth", auth), ("Globals.Auth", auth), ("Globals.Function.Auth", auth),
                ("Resources.Fn.Properties.Auth", auth), (link + ".Auth", auth), (link + ".Properties.Authorizer", "AWS_IAM"),
                ("Resources.Api.Properties.Tags.Auth", auth), ("Resources.Api.Properties.Models.Auth", auth),
                ("Resources.Api.Properties.EndpointConfiguration", "PRIVAT"), ("Resources.Api.Properties.Type", "PRIVATE"),
                ("Resources.Api.Properties.EndpointConfiguration.Typ", "PRIVATE"), ("Resources.Api.Properties.Auth.ApiKeyRequired", [True]),
                ("Resources.Api.Properties.EndpointConfiguration.Type", []),
                ("Resources.Api.Properties.MethodSettings.ThrottlingRateLimt", 1)]:
            with self.subTest(path):
                self.assertRegex("\n".join(report(changed(sam(), path, value))["errors"]), rf"file\.json:\d+:\d+: {path} ")

    def test_an_unknown_type_is_an_error_if_it_carries_a_protection(self):
        for path, entry in [
                ("Resources.Waf", resource("WAFv2::WebACLAsociation", ResourceArn={"Ref": "Api"})),
                ("Resources.Method", resource("APIGateway::Method", AuthorizationType="AWS_IAM")),
                ("Resources.EndpointConfiguration", {"Type": "PRIVATE"}),
                ("Resources.Fn.Properties.Events.Other", {"Type": "Apii", "Properties": {"Auth": {"Authorizer": "AWS_IAM"}}})]:
            with self.subTest(path):
                self.assertIn(path + ".Type is not a", "\n".join(report(changed(sam(), path, entry))["errors"]))

    def test_a_misspelled_link_is_an_error_only_where_it_loses_a_protection(self):
        for api, kind in (({"Auth": {"ApiKeyRequired": True}}, "errors"), ({}, "warnings")):
            content = json.loads(json.dumps(sam(**api)).replace("RestApiId", "RestApiID"))
            self.assertIn("did you mean RestApiId?", "\n".join(report(content)[kind]))

    def test_other_slips_are_warnings(self):
        for path, value in [
                ("Resources.Api.Properties.Descripton", "a"), ("Resources.Api.Properties.DeletionPolicy", "Retain"), ("Author", "Ann"),
                ("Resources.Api.Properties.ApiKeyRequired", False), ("Resources.Fn.Timeout", 3), ("Globals.Function.Timout", 3),
                ("Resources.Fn.Properties.Events.Get.Auth", {"Authorizer": "NONE"}), ("Resources.Api.Properties.Variables", ["a"]),
                ("Resources.Fn.Properties.FileSystemConfigs", [{"LocalMountPath": "/mnt/a"}])]:
            with self.subTest(path):
                found = report(changed(sam(Auth={"DefaultAuthorizer": "AWS_IAM"}), path, value))
                self.assertEqual(found["errors"], [])
                self.assertIn(f" {path} ", "\n".join(found["warnings"]))

    def test_an_unresolved_endpoint_type_or_throttle_blocks_the_routes(self):
        throttle = [{"ResourcePath": "/*", "HttpMethod": "*", "ThrottlingRateLimit": {"Ref": "Unknown"}}]
        for api in ({"EndpointConfiguration": {"Ref": "Unknown"}}, {"EndpointConfiguration": {"Type": {"Ref": "Unknown"}}},
                    {"MethodSettings": throttle}):
            with self.subTest(api):
                self.assertIn("<missing:Unknown>", report(sam(**api))["apis"][0]["routes"][0]["uri"])

    def test_the_auth_of_a_websocket_api_is_read_or_refused(self):
        for auth in ("AWS_IAM", {"Type": "AWS_IAM"}, {"AuthType": ["AWS_IAM"]}, {"AuthType": None}):
            with self.subTest(auth):
                api = resource("Serverless::WebSocketApi", RouteSelectionExpression="$request.body.action", Auth=auth,
                               Routes={"$connect": {"FunctionArn": "arn:aws:lambda:us-east-1:000000000000:function:a"}})
                self.assertIn("Auth", "\n".join(report(template(Api=api))["errors"]))

    def test_the_default_authorizer_covers_a_path_item_that_is_a_reference(self):
        api = resource("Serverless::Api", StageName="prod", Auth={"DefaultAuthorizer": "AWS_IAM", "ApiKeyRequired": True},
                       DefinitionBody=document({"$ref": "#/components/pathItems/a"}))
        (route,) = report(template(Api=api))["apis"][0]["routes"]
        self.assertEqual((route["path"], route["authorization"], route["api_key_required"]), ("/a", "AWS_IAM", True))

    def test_managed_overrides_protect_the_route_of_a_quick_create(self):
        api = resource("ApiGatewayV2::Api", Name="a", ProtocolType="HTTP", Target="http://127.0.0.1:1")
        overrides = resource("ApiGatewayV2::ApiGatewayManagedOverrides", ApiId={"Ref": "Api"}, Route={"AuthorizationType": "AWS_IAM"})
        self.assertEqual(report(template(Api=api, Overrides=overrides))["apis"][0]["routes"][0]["authorization"], "AWS_IAM")

    def test_a_document_is_refused_if_a_protection_in_it_would_be_ignored(self):
        guarded = {"get": {**MOCK, "security": NEEDS_KEY}}
        for name, content in {
                "misspelled": document({"get": {**MOCK, "securty": NEEDS_KEY}}),
                "in a path": document({"get": MOCK, "security": NEEDS_KEY}),
                "beside $ref": document({"$ref": "#/components/pathItems/a", "security": NEEDS_KEY}),
                "under a wrong method": document({"gte": guarded["get"], X + "any-method": MOCK}),
                "in a template": changed(document(), f"paths./a.get.{X}integration.requestTemplates.security", NEEDS_KEY),
                "of SAM": document(Auth={"DefaultAuthorizer": "AWS_IAM"}), "invalid key": document(guarded, {**KEY, "in": "heder"}),
                "endpoint type": document(**{X + "endpoint-configuration": {"types": ["PRIVAT"]}}),
                "endpoint types": document(**{X + "endpoint-configuration": {"types": "PRIVATE"}}),
                "endpoint key": document(**{X + "endpoint-configuration": {"type": ["PRIVATE"]}}),
                "endpoint extension": document(**{X + "endpoint-configuraton": {"types": ["PRIVATE"]}}),
                "validator": document(**{X + "request-validators": {"all": {"validateRequestBdy": True}}})}.items():
            with self.subTest(name):
                self.assertTrue(report(content)["errors"])
        for item in ({"get": MOCK, "security": [{"bearer": []}]}, {"get": {**MOCK, "securty": []}}, {"gte": guarded["get"], "put": MOCK}):
            with self.subTest(item):
                found = report(document(item))
                self.assertEqual((found["errors"], len(found["warnings"])), ([], 1))


def domain(name):
    return resource("ApiGateway::DomainName", DomainName=name, MutualTlsAuthentication={"TruststoreUri": STORE})


def mapping(name):
    return resource("ApiGateway::BasePathMapping", DomainName=name, RestApiId={"Ref": "Api"}, Stage="prod")


class MutualTLSAcrossStacks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.stores = {STORE: {"certificates": str(cls.enterClassContext(Authority()).certificate)}}

    def status(self, gateway, name):
        return deployers.call(gateway, None, "/a", host=name + ".example.test").status

    def test_stacks_from_files(self):
        names = ("first", "last", "own", "open")
        mappings = {name: mapping(name + ".example.test") for name in names}
        files = {"first.json": {"Resources": {"Domain": domain("first.example.test")}},
                 "service.json": {"Resources": rest(Domain=domain("OWN.example.test"), **mappings)},
                 "last.json": {"Resources": {"Domain": domain("Last.example.test"), "Other": domain("uploaded.example.test")}}}
        config = deployers.settings(stacks=[{"template": name} for name in files], trust_stores=self.stores)
        with node_with(config, files) as gateway:
            self.assertEqual([self.status(gateway, name) for name in names], [403, 403, 403, 200])
            self.deploy(gateway, "service", rest(Mapping=mapping("uploaded.example.test")), expected=None)
            self.assertIn(self.status(gateway, "uploaded"), (403, 404))
            (gateway.folder / "first.json").write_text("{")
            self.assertNotEqual(reload(gateway)[0], 200)
            self.assertEqual(self.status(gateway, "first"), 403)

    def test_the_only_api_does_not_answer_at_a_domain_that_is_not_mapped(self):
        files = {"service.json": {"Resources": rest(Domain=domain("own.example.test"))}}
        with node_with(node_settings(stacks=[{"template": "service.json"}], trust_stores=self.stores), files) as gateway:
            self.assertIn(deployers.call(gateway, None, "/prod/a", host="own.example.test").status, (403, 404))

    def deploy(self, gateway, name, resources, expected="CREATE_COMPLETE"):
        stacks = deployers.client(gateway, "cloudformation")
        stacks.create_stack(StackName=name, TemplateBody=json.dumps({"Resources": resources}))

        def settled():
            stack = stacks.describe_stacks(StackName=name)["Stacks"][0]
            return not stack["StackStatus"].endswith("IN_PROGRESS") and stack
        stack = wait_until(settled, "the operation has ended", 120)
        if expected:
            self.assertEqual(stack["StackStatus"], expected, stack.get("StackStatusReason"))

    def test_uploaded_stacks_in_either_order(self):
        names = ("first", "last", "open")
        service = rest(**{name: mapping(name + ".example.test") for name in names})
        with Gateway(deployers.settings(trust_stores={**self.stores, "other": self.stores[STORE]})) as gateway:
            self.deploy(gateway, "first", {"Domain": domain("First.example.test")})
            self.deploy(gateway, "service", service)
            self.deploy(gateway, "last", {"Domain": domain("last.example.test")})
            self.assertEqual([self.status(gateway, name) for name in names], [403, 403, 200])
            rival = changed(domain("first.example.test"), "Properties.MutualTlsAuthentication.TruststoreUri", "other")
            self.deploy(gateway, "rival", {"Domain": rival}, "ROLLBACK_COMPLETE")
            # The service has created the domain `last`. Its mutual TLS must outlive the service.
            stacks = deployers.client(gateway, "cloudformation")
            stacks.delete_stack(StackName="service")
            wait_until(lambda: "service" not in [stack["StackName"] for stack in stacks.describe_stacks()["Stacks"]], "it is gone", 60)
            self.deploy(gateway, "service", service)
            self.assertEqual([self.status(gateway, name) for name in names], [403, 403, 200])
