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

    def test_a_misspelled_media_type_of_a_validated_body(self):
        def body(*types):
            return {"content": dict.fromkeys(types, CONTENT["application/json"])}
        wrong = ["application/jsno", "aplication/json", "application-json", "application/ json", "application/hal+jsn", "default"]
        self.assertEqual(len(report(validated(requestBody=body(*wrong)))["errors"]), len(wrong))
        self.accepted(validated(False, requestBody=body(*wrong)))
        self.accepted(validated(requestBody=body("Application/JSON; charset=utf-8", "application/ld+json", "application/bson", "text/xml")))
        self.accepted(validated(requestBody=body("*/*")), "compared literally")
        self.refused(method(RequestModels={"application/jsn": {"Ref": "Order"}}), "did you mean")

    def test_a_broken_reference_is_an_error_only_where_a_validator_needs_it(self):
        def body(schema):
            return {"requestBody": {"content": {"application/json": {"schema": schema}}}}
        home = "#/components/schemas/"
        models = {"components": {"schemas": {"Order": {"type": "object"}, "List": {"items": {"$ref": home + "Gone"}}}}}
        for members in (body({"$ref": home + "Ordre"}), body({"ref": home + "Order"}), body({"items": {"$reff": home + "Order"}}),
                        body({"$ref": home + "List"}), {"requestBody": {"$ref": "#/components/requestBodies/Gone"}},
                        {"requestBody": {"$rfe": "#/a"}}, {"requestBody": {"content": {"application/json": {"$ref": home + "Order"}}}},
                        {"parameters": [{"$ref": "#/components/parameters/Gone"}]}):
            self.refused(validated(**members) | models, "would not be validated")
            self.accepted(validated(False, **members) | models)
        self.accepted(validated(**body({"properties": {"ref": {"$ref": home + "Order"}}})) | models, "Gone")
        self.accepted(validated(**body({"properties": {"owner": {"type": "string", "ref": "User"}}})))
        self.refused(validated(**{X + "request-validator": "al"}), "would not be validated")

    def test_slips_in_the_body_parameter_of_swagger(self):
        for member, consumes, cause in [({"schema": {"$ref": "#/definitions/Gone"}}, [], "Gone"), ({"schema": {}}, ["json"], '"json"'),
                                        ({"shema": {"type": "object"}}, [], "shema")]:
            content = validated(parameters=[{"name": "order", "in": "body", **member}], consumes=consumes)
            self.refused({"swagger": "2.0"} | {name: value for name, value in content.items() if name != "openapi"}, cause)

    def test_a_policy_for_a_role_outside_the_template(self):
        def attaching(**changes):
            statement = {"Effect": "Deny", "Action": "execute-api:Invoke", "Resource": "*"} | changes
            return changed(method(), "Resources.Limit", resource("IAM::Policy", Roles=["other"], PolicyDocument={"Statement": [statement]}))
        self.assertIn("outside this stack", str(report(attaching())["unsupported"]))
        self.accepted(attaching(Effect="Allow"), "outside this stack")
        self.assertNotIn("outside this stack", str(report(attaching(Action="s3:GetObject"))))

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

    def test_a_method_with_a_misspelled_media_type_is_not_deployed(self):
        rest = client(self.gateway)
        api = rest.import_rest_api(body=json.dumps(validated()))["id"]
        place = next(item["id"] for item in rest.get_resources(restApiId=api)["items"] if "resourceMethods" in item)
        rest.update_method(restApiId=api, resourceId=place, httpMethod="POST",
                           patchOperations=[{"op": "add", "path": "/requestModels/application~1jsno", "value": "Empty"}])
        with self.assertRaisesRegex(ClientError, "application/jsno"):
            rest.create_deployment(restApiId=api)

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
