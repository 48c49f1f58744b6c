"""A template with keys, plans and domains, and readers for the admin API's lists of them."""
import json

from support.deployers import AUTHORIZED

VALUES = {"acme": "the-value-of-the-file-key", "shop.Partner": "the-value-of-the-stack-key", "mobile": "the-value-of-the-aws-key",
          "a/b ü~": "the-value-of-the-imported-key"}
MOCK = {"Type": "MOCK", "RequestTemplates": {"application/json": '{"statusCode": 200}'},
        "IntegrationResponses": [{"StatusCode": "200", "ResponseTemplates": {"application/json": "stack"}}]}


def resource(kind, **properties):
    return {"Type": f"AWS::ApiGateway::{kind}", "Properties": properties}


TEMPLATE = {"Resources": {
    "Api": resource("RestApi", Name="store"),
    "Get": resource("Method", RestApiId={"Ref": "Api"}, ResourceId={"Fn::GetAtt": ["Api", "RootResourceId"]}, HttpMethod="GET",
                    AuthorizationType="NONE", ApiKeyRequired=True, Integration=MOCK, MethodResponses=[{"StatusCode": "200"}]),
    "Deployment": resource("Deployment", RestApiId={"Ref": "Api"}, StageName="prod"),
    "Basic": resource("UsagePlan", ApiStages=[{"ApiId": {"Ref": "Api"}, "Stage": "prod"}], Quota={"Limit": 70, "Period": "WEEK"}),
    "Partner": resource("ApiKey", Enabled=True, Value=VALUES["shop.Partner"]),
    "Member": resource("UsagePlanKey", KeyId={"Ref": "Partner"}, KeyType="API_KEY", UsagePlanId={"Ref": "Basic"}),
    "Domain": resource("DomainName", DomainName="shop.example.test"),
    "Mapping": resource("BasePathMapping", DomainName={"Ref": "Domain"}, RestApiId={"Ref": "Api"}, Stage="prod", BasePath="v1")}}


def post(gateway, path, **body):
    response = gateway.admin(path, "POST", AUTHORIZED, json.dumps(body))
    return response.status, json.loads(response.text)


def by_name(page):
    return {item["name"]: item for item in page["items"]}


def origins(page):
    return {item.get("name") or item["domainName"]: item.get("tags", {}).get("tidegate:origin", "aws_api") for item in page["items"]}
