"""Slips that would leave a resource policy, IAM or a validator without effect, in documents and in plain CloudFormation."""
import json
import unittest

from support.deployers import ClientError, client, settings
from support.harness import Gateway, wait_until
from support.serverless import returning, template
from test_template_properties import MOCK, X, changed, document, report, resource

DENY = {"Effect": "Deny", "Principal": "*", "Action": "execute-api:Invoke", "Resource": "execute-api:/*"}
PARAMETER = {"name": "q", "in": "query", "required": True}
CONTENT = {"application/json": {"schema": {"type": "object", "required": ["id"]}}}


def denying(**changes):
    return document(**{X + "policy": {"Statement": [DENY | changes]}})


def validated(is_on=True, **members):
    validators = {"all": {"validateRequestBody": is_on, "validateRequestParameters": is_on}}
    return document({"post": MOCK | members}, **{X + "request-validators": validators, X + "request-validator": "all"})


def method(is_on=True, **properties):
    api = {"RestApiId": {"Ref": "Api"}}
    return {"Resources": {
        "Api": resource("ApiGateway::RestApi", Name="shop"), "Deployment": resource("ApiGateway::Deployment", **api, StageName="prod"),
        "Check": resource("ApiGateway::RequestValidator", **api, ValidateRequestBody=is_on, ValidateRequestParameters=is_on),
        "Order": resource("ApiGateway::Model", **api, Schema={"type": "object"}),
        "Post": resource("ApiGateway::Method", **api, ResourceId={"Fn::GetAtt": ["Api", "RootResourceId"]}, HttpMethod="POST",
                         RequestValidatorId={"Ref": "Check"}, Integration={"Type": "MOCK"}, **properties)}}


class Files(unittest.TestCase):
    def refused(self, content, cause):
        with self.subTest(cause):
            self.assertIn(cause, " ".join(report(content)["errors"]))

    def accepted(self, content, warning=""):
        with self.subTest(warning):
            found = report(content)
            self.assertEqual(found["errors"], [])
            self.assertIn(warning, " ".join(found["warnings"]))

    def test_the_content_of_a_protection_is_indented_too_far_left(self):
        self.refused(document(**{X + "policy": None, "Statement": [DENY]}), '"Statement"')
        self.refused(document({"get": MOCK | {X + "auth": None}, "type": "AWS_IAM"}), '"type"')
        self.accepted(document(**{X + "policy": None}), "protects nothing")

    def test_a_denial_that_matches_nothing(self):
        for name, value in [("Action", "execute-api:Invoek"), ("Action", "exeucte-api:Invoke"), ("Action", []), ("Principal", {}),
                            ("Resource", ["execute-Api:/*"]), ("Resource", "")]:
            self.refused(denying(**{name: value}), "would not deny: its " + name)
        self.accepted(denying(Action=["execute-api:*", "EXECUTE-API:invoke", "s3:GetObject"], Resource=["*", "arn:aws:execute-api:*:*:*"]))

    def test_a_slip_in_what_a_validator_checks_is_an_error_only_with_that_validator(self):
        for members, cause in [
                ({"paramters": [PARAMETER]}, "paramters"), ({"parameters": PARAMETER}, "must be an array"),
                ({"parameters": [PARAMETER | {"in": "qeury"}]}, "qeury"), ({"parameters": [PARAMETER | {"required": "ture"}]}, "ture"),
                ({"parameters": [{"name": "q", "in": "query", "require": True}]}, '"require"'),
                ({"RequestBody": {"content": CONTENT}}, "RequestBody"), ({"requestBody": {"contents": CONTENT}}, "contents"),
                ({"requestBody": [{"content": CONTENT}]}, "must be an object")]:
            self.refused(validated(**members), cause)
            self.accepted(validated(False, **members), cause)
        self.accepted(validated(parameters=[PARAMETER | {"comment": "a"}, {"name": "page"}]), "has no location")
        self.accepted(validated(requestBody={"content": {"application/json": {"schema": {"requird": ["id"]}}}}), "checks nothing")

    def test_a_slip_in_a_validated_method_resource(self):
        for properties, cause in [
                ({"RequestParameters": {"method.request.query.q": True}}, "does not have the form"),
                ({"RequestParameters": None}, "has no value"), ({"RequestModels": {"application/json": "Ordre"}}, "must name a model"),
                ({"RequestModels": {"application/json": {"ref": "Order"}}}, "must name a model")]:
            self.refused(method(**properties), cause)
            self.accepted(method(False, **properties))
        right = method(RequestModels={"application/json": {"Ref": "Order"}, "text/json": "Empty", "a/b": {"Ref": "AWS::NoValue"}})
        self.accepted(right)
        self.refused(changed(right, "Resources.Order.Properties.Schemas", {"type": "object"}), "did you mean Schema?")

    def test_a_throttle_in_a_list_of_lists(self):
        limit = {"ResourcePath": "/*", "HttpMethod": "*", "ThrottlingRateLimit": 1}
        self.refused(changed(method(), "Resources.Deployment.Properties.StageDescription.MethodSettings", [[limit]]), "MethodSettings")

    def test_a_websocket_parameter_that_demands_nothing_is_a_warning(self):
        def socket(constraint):
            route = {"ApiKeyRequired": True, "FunctionArn": {"Fn::GetAtt": ["Fn", "Arn"]}, "RequestParameters": {"page": constraint}}
            return template(
                Fn=resource("Serverless::Function", Runtime="nodejs20.x", Handler="index.handler", InlineCode=returning("a")),
                Api=resource("Serverless::WebSocketApi", RouteSelectionExpression="$request.body.action", Routes={"$connect": route}))
        self.accepted(socket("text"), "must be a map")
        self.refused(socket(True), "must be a map")


class Uploads(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.gateway = cls.enterClassContext(Gateway(settings()))

    def test_each_import_refuses_a_denial_that_matches_nothing(self):
        rest, http, body = client(self.gateway), client(self.gateway, "apigatewayv2"), json.dumps(denying(Action="execute-api:Invoek"))
        api = rest.create_rest_api(name="shop")["id"]
        for upload in (lambda: rest.import_rest_api(body=body), lambda: rest.put_rest_api(restApiId=api, body=body),
                       lambda: http.import_api(Body=body)):
            self.assertRaisesRegex(ClientError, "would not deny", upload)

    def test_a_stack_has_its_warnings_in_its_events_without_secrets(self):
        content = changed(method(), "Parameters.Secret", {"Type": "String", "NoEcho": True, "Default": "a-hidden-value"})
        content = changed(content, "Resources.Api.Properties", {
            "Name": "shop", "Descripton": "a", "Body": document(**{X + "request-validator": {"Ref": "Secret"}})})
        stacks = client(self.gateway, "cloudformation")
        stacks.create_stack(StackName="shop", TemplateBody=json.dumps(content))

        def events():
            return stacks.describe_stack_events(StackName="shop")["StackEvents"]
        wait_until(lambda: not events()[0]["ResourceStatus"].endswith("IN_PROGRESS"), "the stack is created", 60)
        reasons = " ".join(event.get("ResourceStatusReason", "") for event in events())
        self.assertEqual(events()[0]["ResourceStatus"], "CREATE_COMPLETE", reasons)
        self.assertIn("Warning: Resources.Api.Properties.Descripton", reasons)
        self.assertIn('no request validator "****"', reasons)
        self.assertNotIn("a-hidden-value", reasons)
