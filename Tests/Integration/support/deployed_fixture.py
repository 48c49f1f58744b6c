"""Deploys one of everything through the management APIs and a stack file, and later checks that a node still has all of it.

cluster/record_release.py records such a node for each release."""
import base64
import io
import json
import time
import zipfile

from support import deployers, release_fixture
from support.deployers import client, text
from support.harness import wait_until
from support.serverless import command, function, node_with, returning, template

STACK_FILES = {"stack/template.json": template(Filed=function(kind="Api")), "stack/src/index.js": returning("from a file")}
SECTIONS = {"function_host": {"isolation": "none"},
            "stacks": [{"name": "filed", "template": "stack/template.json", "apis": {"ServerlessRestApi": {"hosts": ["filed.test"]}}}]}
# These describe the call or the node's address, and not what is stored.
VOLATILE = {"ResponseMetadata", "Location", "ApiEndpoint", "nextForwardToken", "nextBackwardToken", "storedBytes", "regionalDomainName"}


def archive(path, content):
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as file:
        entry = zipfile.ZipInfo(path)
        entry.external_attr = 0o100644 << 16
        file.writestr(entry, content)
    return buffer.getvalue()


def read(gateway, service, operation, parameters):
    def plain(value):
        if isinstance(value, dict):
            return {name: plain(member) for name, member in value.items() if name not in VOLATILE}
        if isinstance(value, list):
            return list(map(plain, value))
        if hasattr(value, "read"):
            return base64.b64encode(value.read()).decode()
        return value.timestamp() if hasattr(value, "timestamp") else value
    if service == "admin":
        return deployers.admin(gateway, operation)
    return plain(getattr(client(gateway, service), operation)(**parameters))


def contains(now, before):
    """A later build may add members to an object and items to a list."""
    if isinstance(before, dict):
        return isinstance(now, dict) and all(name in now and contains(now[name], member) for name, member in before.items())
    if isinstance(before, list):
        return isinstance(now, list) and all(any(contains(item, wanted) for item in now) for wanted in before)
    return now == before


class Deployment:
    def __init__(self, gateway):
        self.gateway, self.reads, self.requests = gateway, [], [["filed.test", "/Prod/hello", None, "from a file"]]

    def expect(self, api, target, result, key=None):
        self.requests.append([api if "." in api else f"{api}.execute-api.localhost", target, key, result])

    def remember(self, service, operations, **parameters):
        self.reads += [[service, operation, parameters] for operation in operations.split()]

    def add_function(self):
        """Returns the ARNs of an alias for the first code, and of the function with the second."""
        iam, functions = client(self.gateway, "iam"), client(self.gateway, "lambda")
        trust = {"Statement": [{"Effect": "Allow", "Principal": {"Service": "lambda.amazonaws.com"}, "Action": "sts:AssumeRole"}]}
        role = iam.create_role(RoleName="quoting", AssumeRolePolicyDocument=json.dumps(trust))["Role"]["Arn"]
        layer = functions.publish_layer_version(
            LayerName="units", Content={"ZipFile": archive("nodejs/node_modules/unit/index.js", "module.exports = 'EUR';")})

        def code(price):
            body = f"`{price} ${{require('unit')}} ${{process.env.TERMS}}`"
            return archive("index.js", f"exports.handler = async () => ({{statusCode: 200, body: {body}}});")
        latest = functions.create_function(
            FunctionName="quote", Runtime="nodejs20.x", Handler="index.handler", Role=role, Timeout=20, Code={"ZipFile": code(10)},
            Layers=[layer["LayerVersionArn"]], Environment={"Variables": {"TERMS": "net"}}, Publish=True)["FunctionArn"]
        alias = functions.create_alias(FunctionName="quote", Name="stable", FunctionVersion="1")["AliasArn"]
        functions.update_function_code(FunctionName="quote", ZipFile=code(12))
        self.remember("iam", "get_role", RoleName="quoting")
        self.remember("lambda", "list_functions list_layers")
        self.remember("lambda", "get_function list_aliases list_versions_by_function", FunctionName="quote")
        return alias, latest.removesuffix(":1")

    def add_rest_api(self, function_arn):
        rest = client(self.gateway)
        uri = f"arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/{function_arn}/invocations"
        integration = {"x-amazon-apigateway-integration": {"type": "aws_proxy", "httpMethod": "POST", "uri": uri}}
        api = rest.import_rest_api(body=json.dumps({
            "openapi": "3.0.1", "info": {"title": "quotes", "version": "1"},
            "components": {"securitySchemes": {"key": {"type": "apiKey", "name": "x-api-key", "in": "header"}}},
            "paths": {"/quote": {"get": integration}, "/closed": {"get": integration},
                      "/keyed": {"get": {**integration, "security": [{"key": []}]}}}}))["id"]
        rest.create_deployment(restApiId=api, stageName="prod", variables={"tier": "gold"})
        rest.update_stage(restApiId=api, stageName="prod", patchOperations=[
            {"op": "replace", "path": f"/~1closed/GET/throttling/{limit}", "value": "0"} for limit in ("rateLimit", "burstLimit")])
        rest.create_domain_name(domainName="quotes.test", endpointConfiguration={"types": ["REGIONAL"]})
        rest.create_base_path_mapping(domainName="quotes.test", basePath="v1", restApiId=api, stage="prod")
        plan = rest.create_usage_plan(name="paying", apiStages=[{"apiId": api, "stage": "prod"}])["id"]
        for name, result in (("current", "10 EUR net"), ("revoked", 403)):
            key = rest.create_api_key(name=name, enabled=True)
            rest.create_usage_plan_key(usagePlanId=plan, keyId=key["id"], keyType="API_KEY")
            self.expect(api, "/prod/keyed", result, key["value"])
        rest.delete_api_key(apiKey=key["id"])
        self.expect(api, "/prod/closed", 429)
        self.expect("quotes.test", "/v1/quote", "10 EUR net")
        self.remember("apigateway", "get_rest_apis get_usage_plans get_domain_names")
        self.remember("apigateway", "get_stages get_deployments get_resources", restApiId=api)
        self.remember("apigateway", "get_api_keys", includeValues=True)
        self.remember("apigateway", "get_usage_plan_keys", usagePlanId=plan)

    def add_v2_apis(self, function_arn):
        v2 = client(self.gateway, "apigatewayv2")
        http = v2.create_api(Name="prices", ProtocolType="HTTP", Target=function_arn)["ApiId"]
        self.expect(http, "/any", "12 EUR net")
        socket = v2.create_api(Name="ticker", ProtocolType="WEBSOCKET", RouteSelectionExpression="$request.body.action")["ApiId"]
        target = v2.create_integration(ApiId=socket, IntegrationType="MOCK")["IntegrationId"]
        v2.create_route(ApiId=socket, RouteKey="$default", Target=f"integrations/{target}")
        v2.create_stage(ApiId=socket, StageName="live", DeploymentId=v2.create_deployment(ApiId=socket)["DeploymentId"])
        for api in (http, socket):
            self.remember("apigatewayv2", "get_api get_routes get_integrations get_stages", ApiId=api)

    def add_stack(self):
        s3, stacks = client(self.gateway, "s3"), client(self.gateway, "cloudformation")
        s3.create_bucket(Bucket="builds")
        s3.put_object(Bucket="builds", Key="code.zip", Body=archive("index.js", returning("from a stack")))
        body = {**template(Stacked=function(kind="Api", CodeUri="s3://builds/code.zip")),
                "Outputs": {"Api": {"Value": {"Ref": "ServerlessRestApi"}, "Export": {"Name": "stacked-api"}}}}
        stacks.create_stack(StackName="stacked", TemplateBody=json.dumps(body), Capabilities=["CAPABILITY_IAM", "CAPABILITY_AUTO_EXPAND"])
        wait_until(lambda: stacks.describe_stacks(StackName="stacked")["Stacks"][0]["StackStatus"] == "CREATE_COMPLETE", "the stack exists")
        self.expect(stacks.list_exports()["Exports"][0]["Value"], "/Prod/hello", "from a stack")
        self.remember("s3", "get_object", Bucket="builds", Key="code.zip")
        self.remember("cloudformation", "describe_stacks list_stack_resources describe_stack_events get_template", StackName="stacked")

    def add_user(self):
        response = self.gateway.admin("/iam/put", "POST", deployers.AUTHORIZED, json.dumps({"user": "auditor", "tags": {"team": "audit"}}))
        assert response.status in (200, 201), response.text
        self.remember("admin", "/iam")

    def add_logs(self):
        logs, stream = client(self.gateway, "logs"), {"logGroupName": "/quotes/audit", "logStreamName": "one"}
        logs.create_log_group(logGroupName="/quotes/audit")
        logs.create_log_stream(**stream)
        logs.put_log_events(**stream, logEvents=[{"timestamp": int(time.time() * 1000), "message": "quote 1 sent"}])
        self.remember("logs", "get_log_events", **stream, startFromHead=True)


def fill(gateway):
    """Returns what `losses` checks. The gateway needs SECTIONS and STACK_FILES."""
    made = Deployment(gateway)
    alias, latest = made.add_function()
    made.add_rest_api(alias)
    made.add_v2_apis(latest)
    made.add_stack()
    made.add_user()
    made.add_logs()
    contents = {"requests": made.requests, "reads": [[*call, read(gateway, *call)] for call in made.reads]}
    wait_until(lambda: not losses(gateway, contents), "the node serves everything")
    return contents


def add_http_api(gateway, name):
    """After `fill`: a new function that responds with its name, behind a new API. Returns the API's id."""
    role = client(gateway, "iam").get_role(RoleName="quoting")["Role"]["Arn"]
    created = client(gateway, "lambda").create_function(FunctionName=name, Runtime="nodejs20.x", Handler="index.handler", Role=role,
                                                        Timeout=20, Code={"ZipFile": archive("index.js", returning(name))})
    return client(gateway, "apigatewayv2").create_api(Name=name, ProtocolType="HTTP", Target=created["FunctionArn"])["ApiId"]


def losses(gateway, contents):
    found = []
    for host, target, key, expected in contents["requests"]:
        if expected == 429:
            # A limit of 0 admits one request a day, counted from the node's start.
            text(gateway, None, target, host=host)
        if (result := text(gateway, None, target, host=host, fields=[("x-api-key", key)] if key else [])) != expected:
            found.append(f"{host}{target}: {result!r}, not {expected!r}")
    for service, operation, parameters, before in contents["reads"]:
        # Release 0.2.0 reported the admin listener's own `Cache-Control: no-store` as a property of every object.
        stored = {name: value for name, value in before.items() if name != "CacheControl"}
        if not contains(now := read(gateway, service, operation, parameters), stored):
            found.append(f"{service} {operation}: {now}, not {before}")
    return found


def record(fixture):
    with node_with(deployers.settings(**SECTIONS), STACK_FILES) as gateway:
        contents = fill(gateway)
        command("backup", str(fixture.resolve() / "deployed-backup.zip"), folder=gateway.folder).check_returncode()
        gateway.stop()
        release_fixture.pack(gateway, fixture / "deployed.tar.gz")
    (fixture / "deployed.json").write_text(json.dumps(contents, indent=1) + "\n")
