"""`tidegate dev` names the part of an integration that makes a request fail."""
from support.serverless import template
from test_dev_resources import TABLE, Case, resource, sub

OK = {"statusCode": "200"}
FIRST = "#set($items = $input.path('$.Items'))\n$items[0].id"
SCAN = sub('{"TableName": "${Table}"}')


def route(action, text, **changes):
    return {"get": {"responses": {"200": {"description": "done"}}, "x-amazon-apigateway-integration": {
        "type": "aws", "httpMethod": "POST", "uri": "arn:aws:apigateway:us-east-1:" + action.replace(":", ":action/"),
        "credentials": "arn:aws:iam::000000000000:role/writer", "requestTemplates": {"application/json": text},
        "responses": {"default": OK}, **changes}}}


# By path: the route, its status and its step.
CASES = {
    "/util": (route("dynamodb:PutItem", sub('## $util.old()\n{"TableName": "${Table}", "Item": {"id": {"S": "$util.autoId()"}}}')), 200,
              "application/json request template of GET /util; API Gateway has no $util.autoId,"),
    "/json": (route("sns:Publish", '#set($a = 1)\n{"Message": "a"}'), 200, "GET /json, which is JSON, but that service reads a form"),
    "/none": (route("dynamodb:Scan", SCAN, responses={}), 500, "no integration response matches the status 200"),
    "/other": (route("dynamodb:Scan", "{}", responses={"2..": OK}), 500, "no integration response matches the status 400"),
    "/header": (route("dynamodb:Scan", SCAN, requestParameters={"integration.request.header.X-Amzn-Trace-Id": "'close'"}), 500,
                "forbids a mapping to the header X-Amzn-Trace-Id"),
    "/binary": (route("dynamodb:Scan", SCAN, responses={"default": OK | {"contentHandling": "CONVERT_TO_BINARY"}}), 500,
                "the response is not Base64"),
    "/first": (route("dynamodb:Scan", SCAN, responses={"default": OK | {"responseTemplates": {"application/json": FIRST}}}), 500,
               "the response template failed at line 2"),
    "/mock": (route("dynamodb:Scan", "{}", type="mock"), 500, "the mock got no status"),
}


class IntegrationSteps(Case):
    def test_each_mistake_is_named(self):
        paths = {path: case[0] for path, case in CASES.items()}
        document = {"openapi": "3.0.1", "info": {"title": "writer", "version": "1"}, "paths": paths}
        dev = self.serve({"template.yaml": template(Table=TABLE, Api=resource("Serverless::Api", StageName="v1", DefinitionBody=document))})
        for path, (_, status, step) in CASES.items():
            with self.subTest(path):
                response = dev.get("/v1" + path)
                self.assertEqual(response.status, status)
                self.assertNotIn(step.encode(), response.body)
                dev.wait_for(step)
