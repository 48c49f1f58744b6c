"""A test case with deployers of different permissions, and the documents that they deploy."""
import copy
import json
import unittest

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from support import deployers
from support.deployers import ClientError, text
from support.harness import Gateway, free_port, loopback, wait_until
from support.isolated_cluster import handler, zipped
from support.moto_server import KEYS

CUSTOMER = "the-value-of-a-configured-key"
ALLOW_ALL = json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "execute-api:*", "Resource": "*"}]})
SCHEMES = {"securitySchemes": {
    "key": {"type": "apiKey", "name": "x-api-key", "in": "header"},
    "iam": {"type": "apiKey", "name": "Authorization", "in": "header", "x-amazon-apigateway-authtype": "awsSigv4"}}}


def route(security=None, **integration):
    return {"get": {"x-amazon-apigateway-integration": integration, "responses": {"200": {"description": "ok"}},
                    **({"security": [{security: []}]} if security else {})}}


def mock(answer, security=None):
    return route(security, type="mock", requestTemplates={"application/json": '{"statusCode": 200}'},
                 responses={"default": {"statusCode": "200", "responseTemplates": {"application/json": answer}}})


def proxy(uri, **more):
    return route(type="http_proxy", httpMethod="GET", uri=uri, **more)


def document(name, paths, **more):
    return json.dumps({"openapi": "3.0.1", "info": {"title": name, "version": "1"}, "paths": paths, "components": SCHEMES, **more})


ORDERS = document("Orders", {
    "/": mock("marker-in-template"), "/keyed": mock("keyed", "key"), "/signed": mock("signed", "iam"),
    "/hook": proxy("http://127.0.0.1:9/marker-in-path", requestParameters={"integration.request.header.x-partner": "'marker-in-header'"})})


def configuration(permissions):
    """A node with one of everything that a grant covers, and a deployer for each entry of `permissions`."""
    config = deployers.settings(
        function_host={"isolation": "none"}, iam={"roles": {"operator": {}}}, upstreams={"ledger": loopback(9)},
        functions={"billing": {"runtime": "nodejs20.x", "inline": handler("'billed'"), "handler": "index.handler", "timeout": "20s"}},
        usage_plans={"gold": {"apis": ["orders"]}}, api_keys={"customer": {"value": CUSTOMER, "plans": ["gold"]}},
        apis=[{"openapi": "orders.json", "id": "orders", "hosts": ["*.tenants.test", "Orders.Shop.test."],
               "stages": {"prod": {"variables": {"colour": "blue", "db_password": "marker-in-variable", "dsn": "${DSN_TOKEN}"}}}},
              {"name": "plain", "hosts": ["plain.test"], "routes": {"GET /": {"upstream": "ledger"}}}])
    config["listeners"].append({"address": loopback(free_port()), "private": True, "vpc_endpoint": "vpce-1"})
    keys = [deployers.KEY, *permissions]
    config["admin"] |= {"access_keys": dict.fromkeys(keys, deployers.SECRET), "deployers": keys}
    if any(permissions.values()):
        config["admin"]["permissions"] = copy.deepcopy(permissions)
    return config


def node(config, **environment):
    environment = {**KEYS, "AWS_EC2_METADATA_DISABLED": "true", "AWS_ENDPOINT_URL": f"http://{loopback(9)}", **environment}
    return Gateway(config, {"DSN_TOKEN": "marker-in-environment", **environment}, {"orders.json": ORDERS.encode()})


class Key:
    """AWS's clients for one access key."""

    def __init__(self, gateway, key=deployers.KEY):
        services = {"rest": "apigateway", "v2": "apigatewayv2", "functions": "lambda", "iam": "iam", "s3": "s3", "logs": "logs",
                    "stacks": "cloudformation", "events": "events"}
        for name, service in services.items():
            setattr(self, name, deployers.client(gateway, service, key=key))

    def deploy(self, name, paths, variables=None, **more):
        api = self.rest.import_rest_api(body=document(name, paths, **more))["id"]
        self.rest.create_deployment(restApiId=api, stageName="prod", variables=variables or {})
        return api

    def map(self, domain, api, path="(none)"):
        self.rest.create_base_path_mapping(domainName=domain, basePath=path, restApiId=api, stage="prod")

    def upload(self, name, role, code="JSON.stringify(process.env)", **more):
        self.functions.create_function(FunctionName=name, Runtime="nodejs20.x", Handler="index.handler", Timeout=30,
                                       Role=f"arn:aws:iam::000000000000:role/{role}",
                                       **{"Code": {"ZipFile": zipped({"index.js": handler(code)})}, **more})

    def environment(self, name):
        return json.loads(json.load(self.functions.invoke(FunctionName=name)["Payload"])["body"])

    def caller(self, name):
        """The credentials of a new function whose role may call everything."""
        self.iam.create_role(RoleName=name, AssumeRolePolicyDocument=ALLOW_ALL)
        self.iam.put_role_policy(RoleName=name, PolicyName="all", PolicyDocument=ALLOW_ALL)
        self.upload(name, name)
        return self.credentials(name)

    def credentials(self, name):
        return [self.environment(name).get(f"AWS_{part}") for part in ("ACCESS_KEY_ID", "SECRET_ACCESS_KEY", "SESSION_TOKEN")]

    def stack(self, name, resources, **more):
        template = {"Transform": "AWS::Serverless-2016-10-31", "Resources": resources, **more}
        self.stacks.create_stack(StackName=name, TemplateBody=json.dumps(template))

        def settled():
            stack = self.stacks.describe_stacks(StackName=name)["Stacks"][0]
            return not stack["StackStatus"].endswith("IN_PROGRESS") and stack
        return wait_until(settled, "the operation has ended", 120)


class Case(unittest.TestCase):
    def denied(self, reason, operation, /, *arguments, **named):
        with self.assertRaises(ClientError) as caught:
            operation(*arguments, **named)
        self.assertEqual(caught.exception.response["Error"]["Code"], "AccessDeniedException", caught.exception)
        self.assertIn(reason, caught.exception.response["Error"]["Message"])

    def signed(self, api, credentials):
        host = f"{api}.execute-api.localhost"
        request = AWSRequest("GET", f"http://{host}/prod/signed")
        SigV4Auth(Credentials(*credentials), "execute-api", "us-east-1").add_auth(request)
        return text(self.gateway, api, "/prod/signed", fields=list(request.headers.items()))
