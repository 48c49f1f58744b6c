"""Under `tidegate dev`, other services add routes to an API, and functions read its definition."""
import json
import unittest

from support.harness import free_port, full_only
from support.serverless import Dev, Project, command, get, node_settings, returning, write
from test_dev_resources import Case, project, resource

PROVIDER = {"name": "aws", "runtime": "nodejs20.x", "timeout": 29}
API = {"Fn::ImportValue": "api"}
GUARD = """exports.guard = async (event) => ({principalId: "ada", policyDocument: {Statement: [
    {Effect: event.authorizationToken === "%s" ? "Allow" : "Deny", Action: "execute-api:Invoke", Resource: "*"}]}});"""


def base(resources: dict, **exports: object) -> dict[str, object]:
    outputs = {name: {"Value": value, "Export": {"Name": name}} for name, value in {"api": {"Ref": "Api"}, **exports}.items()}
    return {"base/serverless.yml": {"service": "base", "provider": PROVIDER, "custom": {"path": "hello"},
                                    "resources": {"Resources": resources, "Outputs": outputs}}}


def rest_api(**properties: object) -> dict[str, object]:
    root = {"Fn::GetAtt": ["Api", "RootResourceId"]}
    version = resource("ApiGateway::Resource", RestApiId={"Ref": "Api"}, ParentId=root, PathPart="v1")
    return base({"Api": resource("ApiGateway::RestApi", Name="base", **properties), "V1": version}, root=root, v1={"Ref": "V1"})


def service(name: str, *events: dict, root: str = "root", **more: object) -> dict[str, object]:
    gateway = {"restApiId": API, "restApiRootResourceId": {"Fn::ImportValue": root}}
    functions = {"hello": {"handler": "index.handler", "events": events}, "guard": {"handler": "index.guard"}, **more}
    provider = {**PROVIDER, "apiGateway": gateway, "httpApi": {"id": API}}
    return {f"{name}/serverless.yml": {"service": name, "provider": provider, "functions": functions},
            f"{name}/index.js": returning(name) + GUARD % name}


def checked(field: str) -> dict[str, object]:
    schemas = {"application/json": {"type": "object", "required": [field]}}
    return {"http": {"method": "post", "path": "items", "authorizer": "guard", "request": {"schemas": schemas}}}


class AddedRoutes(unittest.TestCase):
    def test_services_share_one_address_and_keep_their_own_authorizers_and_models(self) -> None:
        policy = {"Statement": [{"Effect": effect, "Principal": "*", "Action": "execute-api:Invoke", "Resource": "execute-api:/" + path}
                                for effect, path in (("Allow", "*"), ("Deny", "*/*/closed"))]}
        lost = {"handler": "index.handler", "runtime": "php8", "events": [{"http": "GET lost"}]}
        unknown = {"http": {"method": "get", "path": "unknown", "authorizer": {"arn": {"Fn::ImportValue": "absent"}, "name": "other"}}}
        routes = [{"http": "GET " + path} for path in ("${file(../base/serverless.yml):custom.path}", "closed", "v1/twice")]
        files = {**service("shop", *routes, checked("shop"), unknown, lost=lost),
                 **service("mail", checked("mail"), {"http": "GET twice"}, root="v1")}
        for own in ({}, {"Body": {"swagger": "2.0", "paths": {}}}):
            with Project({**files, **rest_api(Policy=policy, **own)}) as folder, Dev(folder, port=free_port(3)) as dev:
                statuses = [dev.get("/dev/" + path).status for path in ("hello", "closed", "v1/twice", "unknown", "lost")]
                self.assertEqual(statuses, [200, 403, 501, 501, 501], dev.process.output)
                self.assertRegex(dev.process.output, "501: .* adds GET /v1/twice, which the API has already")
                self.assertEqual(dev.process.output.count("(REST API, stage "), 1)
                self.assertEqual(get(dev.port + 2, "/dev/hello", host="localhost").body, b"shop")
                for path, name, other in (("/dev/items", "shop", "mail"), ("/dev/v1/items", "mail", "shop")):
                    for token, field, status in ((name, name, 200), (other, name, 403), (name, other, 400)):
                        fields = [("Authorization", token), ("Content-Type", "application/json")]
                        self.assertEqual(dev.get(path, fields, "POST", json.dumps({field: 1}).encode()).status, status, dev.process.output)
                write(folder, {"shop/index.js": returning("edited")})
                self.assertEqual(dev.get("/dev/hello").body, b"edited")

    @full_only
    def test_they_stay_apart_if_a_function_or_a_path_variable_would_be_ambiguous(self) -> None:
        def named(path: str, name: str) -> dict[str, object]:
            return {"handler": "index.handler", "name": name, "events": [{"http": "GET " + path}]}
        for path, name, warning in (("other", "get", "once get has a unique name"), ("{key}", "other", "because base would be invalid")):
            files = {**rest_api(), **service("mail", get=named("{id}", "get")), **service("shop", get=named(path, name))}
            with Project(files) as folder, Dev(folder, port=free_port(3)) as dev:
                self.assertEqual(dev.get("/dev/1").status, 501, dev.process.output)
                self.assertIn(warning, dev.process.output)
                write(folder, service("shop", get=named("other", "other")))
                self.assertEqual([get(dev.port + step, "/dev/1", host="localhost").body for step in range(3)], [b"mail"] * 3)

    def test_a_service_adds_variables_and_a_web_acl_to_a_stage_at_the_root(self) -> None:
        files = {**rest_api(), **service("mail", {"http": "GET mail"}), **service("shop", {"http": "GET shop"})}
        files["mail/index.js"] = "exports.handler = async (event) => ({statusCode: 200, body: event.stageVariables.word});"
        added = {"Later": resource("ApiGateway::Deployment", RestApiId=API, StageName="dev", StageDescription={"Variables": {"word": "a"}})}
        shop = files["shop/serverless.yml"]
        shop["resources"] = {"Resources": added}
        shop["provider"]["apiGateway"]["resourcePolicy"] = [{"Effect": "Deny"}]
        with Project(files) as folder, Dev(folder, "--stage", "dev", port=free_port(3)) as dev:
            self.assertEqual(dev.get("/mail").body, b"a", dev.process.output)
            self.assertIn("`resourcePolicy` has no effect with `restApiId`", dev.process.output)
            visibility = {"SampledRequestsEnabled": False, "CloudWatchMetricsEnabled": False, "MetricName": "all"}
            stage = {"Fn::Join": ["", ["arn:aws:apigateway:us-east-1::/restapis/", API, "/stages/dev"]]}
            added["Acl"] = resource("WAFv2::WebACL", Scope="REGIONAL", DefaultAction={"Block": {}}, VisibilityConfig=visibility)
            added["Link"] = resource("WAFv2::WebACLAssociation", WebACLArn={"Fn::GetAtt": ["Acl", "Arn"]}, ResourceArn=stage)
            write(folder, files)
            self.assertEqual(dev.get("/mail").status, 403, dev.process.output)

    def test_a_node_refuses_the_value_that_moves_them(self) -> None:
        values = {"api": "abc", "root": "root", "abc.Shared": '{"kind": "rest"}'}
        settings = node_settings(stacks=[{"template": "shop/serverless.yml", "values": values}])
        with Project({**service("shop", {"http": "GET hello"}), "tidegate.yaml": settings}) as folder:
            done = command("validate", folder=folder)
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        self.assertIn("abc.Shared is reserved", done.stdout + done.stderr)

    def test_an_unresolved_policy_blocks_them(self) -> None:
        files = {**rest_api(Policy={"Fn::ImportValue": "absent"}), **service("shop", {"http": "GET hello"})}
        with Project(files) as folder, Dev(folder, port=free_port(2)) as dev:
            self.assertEqual(dev.get("/dev/hello").status, 501, dev.process.output)

    def test_they_get_the_cors_settings_of_an_http_api(self) -> None:
        api = resource("ApiGatewayV2::Api", ProtocolType="HTTP", CorsConfiguration={"AllowOrigins": ["https://shop.test"]})
        domain = resource("ApiGatewayV2::DomainName", DomainName="api.test", MutualTlsAuthentication={"TruststoreUri": "s3://pki/ca.pem"})
        files = {**base({"Api": api, "Domain": domain}), **service("shop", {"httpApi": "GET /hello"})}
        with Project(files) as folder, Dev(folder, port=free_port(2)) as dev:
            self.assertEqual(dev.get("/hello", [("Origin", "https://shop.test")]).body, b"shop", dev.process.output)
            self.assertIn("api.test has mutual TLS, but the local ports ask for no certificate", dev.process.output)
            write(folder, service("shop", {"httpApi": "GET /moved"}))
            self.assertEqual([dev.get(path).status for path in ("/hello", "/moved")], [404, 200])

    def test_a_nested_stack_adds_them_to_another_nested_stack(self) -> None:
        owner = {"Resources": {"Api": resource("ApiGateway::RestApi", Name="base")},
                 "Outputs": {"Id": {"Value": {"Ref": "Api"}, "Export": {"Name": "api"}}}}
        mock = {"Type": "MOCK", "RequestTemplates": {"application/json": '{"statusCode": 200}'},
                "IntegrationResponses": [{"StatusCode": "200"}]}
        api = {"RestApiId": {"Ref": "Api"}}
        path = resource("ApiGateway::Resource", **api, ParentId="root", PathPart="hello")
        method = resource("ApiGateway::Method", **api, ResourceId={"Ref": "Path"}, HttpMethod="GET", AuthorizationType="NONE",
                          Integration=mock, MethodResponses=[{"StatusCode": "200"}])
        nested = resource("CloudFormation::Stack", TemplateURL="inner.json", Parameters={"Api": {"Fn::ImportValue": "api"}})
        files = {"base.json": {"Resources": {"Inner": resource("CloudFormation::Stack", TemplateURL="api.json")}},
                 "api.json": owner, "template.json": {"Resources": {"Inner": nested}},
                 "inner.json": {"Parameters": {"Api": {"Type": "String"}}, "Resources": {"Path": path, "Get": method}}}
        with Project(files) as folder, Dev(folder, port=free_port(2)) as dev:
            self.assertEqual(dev.get("/default/hello").status, 200, dev.process.output)


class Definitions(Case):
    def test_a_function_exports_an_api_and_cannot_change_it(self) -> None:
        self.serve(project())
        api = "ApiId=event['requestContext']['apiId']"
        export = f"aws('apigatewayv2').export_api({api}, OutputType='JSON', Specification='OAS30')['body'].read()"
        self.assertIn("/probe", self.probe(export))
        self.assertIn("but not changed", self.probe(f"aws('apigatewayv2').delete_api({api})", 500))


if __name__ == "__main__":
    unittest.main()
