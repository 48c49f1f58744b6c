"""Under `tidegate dev`, other services add routes to an API, and functions read its definition."""
import unittest

from support.harness import free_port
from support.serverless import Dev, Project, returning
from test_dev_resources import Case, project, resource


def services(**properties: object) -> dict[str, object]:
    exports = {"restApiId": {"Ref": "Api"}, "restApiRootResourceId": {"Fn::GetAtt": ["Api", "RootResourceId"]}}
    provider = {"name": "aws", "runtime": "nodejs20.x", "timeout": 29}
    return {
        "base/serverless.yml": {"service": "base", "provider": provider, "custom": {"path": "hello"}, "resources": {
            "Resources": {"Api": resource("ApiGateway::RestApi", Name="base", **properties)},
            "Outputs": {name: {"Value": value, "Export": {"Name": name}} for name, value in exports.items()}}},
        "shop/serverless.yml": {
            "service": "shop", "provider": {**provider, "apiGateway": {name: {"Fn::ImportValue": name} for name in exports}},
            "functions": {"hello": {"handler": "index.handler", "events": [{"http": "GET ${file(../base/serverless.yml):custom.path}"}]}}},
        "shop/index.js": returning("hi")}


class AddedRoutes(unittest.TestCase):
    def test_they_are_served_unless_the_whole_api_is_protected(self) -> None:
        policy = {"Statement": [{"Effect": "Deny", "Principal": "*", "Action": "execute-api:Invoke", "Resource": "*"}]}
        for files, status in ((services(Policy=""), 200), (services(Policy=policy), 501), (services(DisableExecuteApiEndpoint=True), 501),
                              (services(EndpointConfiguration={"Types": ["PRIVATE"]}), 501)):
            with Project(files) as folder, Dev(folder, port=free_port(2)) as dev:
                self.assertEqual(dev.get("/dev/hello").status, status, dev.process.output)
                self.assertEqual("adds routes to another stack's API" in dev.process.output, status == 200)

    def test_a_nested_stack_adds_them(self) -> None:
        base = {"Resources": {"Api": resource("ApiGateway::RestApi", Name="base")},
                "Outputs": {"Id": {"Value": {"Ref": "Api"}, "Export": {"Name": "api"}}}}
        mock = {"Type": "MOCK", "RequestTemplates": {"application/json": '{"statusCode": 200}'},
                "IntegrationResponses": [{"StatusCode": "200"}]}
        api = {"RestApiId": {"Ref": "Api"}}
        path = resource("ApiGateway::Resource", **api, ParentId="root", PathPart="hello")
        method = resource("ApiGateway::Method", **api, ResourceId={"Ref": "Path"}, HttpMethod="GET", AuthorizationType="NONE",
                          Integration=mock, MethodResponses=[{"StatusCode": "200"}])
        nested = resource("CloudFormation::Stack", TemplateURL="inner.json", Parameters={"Api": {"Fn::ImportValue": "api"}})
        files = {"base.json": base, "template.json": {"Resources": {"Inner": nested}},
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
