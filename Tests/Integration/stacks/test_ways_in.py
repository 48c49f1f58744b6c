"""One definition with every protection, served from a file, by `tidegate dev`, through each import call and as a stack."""
import functools
import json
import re
import unittest
from concurrent.futures import ThreadPoolExecutor

from support.deployers import ClientError, call, client, replace, settings
from support.harness import wait_until
from support.issuers import AUDIENCE, Issuer, Key, bearer, function_uri
from support.serverless import Dev, Project, get, node_with
from support.upstream import Upstream

X = "x-amazon-apigateway-"
JSON = [("Content-Type", "application/json")]
POLICY = {"Version": "2012-10-17", "Statement": [
    {"Effect": "Allow", "Principal": "*", "Action": "execute-api:Invoke", "Resource": "*"},
    {"Effect": "Deny", "Principal": "*", "Action": "execute-api:Invoke", "Resource": "execute-api:/*/GET/internal"}]}
ORDER = {"type": "object", "required": ["quantity", "id"], "definitions": {"few": {"id": "#few", "maximum": 5}},
         "properties": {"quantity": {"$ref": "#few"}, "item": {"$ref": "#/components/schemas/Item"}}}
KEY = "a-key-of-more-than-twenty-characters"
# One request passes, and the next one in a quarter of an hour.
ONE = {"ThrottlingRateLimit": 0.001, "ThrottlingBurstLimit": 1}


def openapi(paths, **root):
    return {"openapi": "3.0.1", "info": {"title": "Shop", "version": "1"}, "paths": paths, **root}


def scheme(**authorizer):
    return {"type": "apiKey", "name": "Authorization", "in": "header", X + "authorizer": authorizer}


class Ways(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.issuer = cls.enterClassContext(Issuer(Key("ec", "ES256"), Key("ed", "EdDSA")))
        cls.backend = cls.enterClassContext(Upstream())
        cls.backend.on(None, lambda exchange: exchange.respond(body=b"ok"))
        files = {f"{kind}.json": cls.document(kind) for kind in ("rest", "http")}
        apis = [{"name": kind, "id": kind, "openapi": f"{kind}.json", "protocol": kind, "stages": {"prod": {}}}
                for kind in ("rest", "http")]
        cls.gateway = cls.enterClassContext(node_with(settings(apis=apis), files))
        cls.v1, cls.v2, cls.stacks = (client(cls.gateway, name) for name in ("apigateway", "apigatewayv2", "cloudformation"))

    @classmethod
    def operation(cls, **members):
        integration = {"type": "http_proxy", "httpMethod": "ANY", "uri": f"http://127.0.0.1:{cls.backend.port}/"}
        return {X + "integration": integration, **members}

    @classmethod
    def document(cls, kind):
        source = "method.request.header.X-Token" if kind == "rest" else "$request.header.X-Token"
        rule = {"claimName": "team", "format": "SINGLE_STRING", "required": True, "expectedValues": ["shop"]}
        issuers = [{"issuer": cls.issuer.url, "audiences": [AUDIENCE], "additionalClaims": [rule]}]
        schemes = {
            "single": scheme(type="jwt", identitySource=source,
                             jwtConfiguration={"issuer": cls.issuer.url, "audience": [AUDIENCE], "defaultAlgorithms": ["ES256"]}),
            "listed": scheme(type="jwt", identitySource=source, jwtConfiguration={"issuers": issuers}),
            "key": {"type": "apiKey", "name": "x-api-key", "in": "header"},
            "iam": {"type": "apiKey", "name": "Authorization", "in": "header", X + "authtype": "awsSigv4"}}
        checked = {X + "request-validator": "all"}
        body = {"content": {"application/json": {"schema": {"$ref": "#/components/schemas/Order"}}}}
        mapped = {"type": "mock", "passthroughBehavior": "never", "requestTemplates": {"application/json": '{"statusCode": 200}'},
                  "responses": {"default": {"statusCode": "200"}}}
        paths = {
            "/open": {"get": cls.operation()}, "/internal": {"get": cls.operation()},
            "/single": {"get": cls.operation(security=[{"single": ["read"]}])},
            "/listed": {"get": cls.operation(security=[{"listed": []}])},
            "/key": {"get": cls.operation(security=[{"key": []}])}, "/iam": {"get": cls.operation(security=[{"iam": []}])},
            "/search": {"get": cls.operation(parameters=[{"name": "page size", "in": "query", "required": True}], **checked)},
            "/orders": {"post": cls.operation(requestBody=body, **checked)}, "/mapped": {"post": {X + "integration": mapped}}}
        components = {"securitySchemes": schemes, "schemas": {"Order": ORDER, "Item": {"type": "string"}}}
        validators = {"all": {"validateRequestBody": True, "validateRequestParameters": True}}
        return openapi(paths, components=components, **{X + "policy": POLICY, X + "request-validators": validators})

    @classmethod
    def throttled(cls):
        """Each route but /open is limited to one request, each by another way to write it."""
        def body(*paths):
            return openapi({path: {"get": cls.operation()} for path in ("/open", *paths)})

        def stage(api, **properties):
            return {"Type": "AWS::ApiGateway::Stage", "Properties": {"RestApiId": {"Ref": api}, "StageName": "prod", **properties}}
        methods = [{"ResourcePath": "/~1any", "HttpMethod": "*", **ONE}, {"ResourcePath": "/lower/", "HttpMethod": "get", **ONE},
                   {"ResourcePath": "/rate", "HttpMethod": "GET", "ThrottlingRateLimit": 0.001},
                   {"ResourcePath": "/zero", "HttpMethod": "GET", "ThrottlingRateLimit": 0}]
        routes = {"GET /burst": {"ThrottlingBurstLimit": 1}}
        keyed = openapi({path: {"get": cls.operation(security=[{"key": []}])} for path in ("/plan", "/method")},
                        components={"securitySchemes": {"key": {"type": "apiKey", "name": "x-api-key", "in": "header"}}})
        resources = {
            "Rest": {"Type": "AWS::ApiGateway::RestApi", "Properties": {"Body": body("/any", "/lower", "/rate", "/zero")}},
            "RestStage": stage("Rest", MethodSettings=methods),
            "Whole": {"Type": "AWS::ApiGateway::RestApi", "Properties": {"Body": openapi({"/all": {"get": cls.operation()}})}},
            "WholeStage": stage("Whole", MethodSettings=[{"ResourcePath": "/*", "HttpMethod": "*", **ONE},
                                                         {"ResourcePath": "/*", "HttpMethod": "*", "MetricsEnabled": True}]),
            "Keyed": {"Type": "AWS::ApiGateway::RestApi", "Properties": {"Body": keyed}}, "KeyedStage": stage("Keyed"),
            "Plan": {"Type": "AWS::ApiGateway::UsagePlan", "Properties": {"Throttle": {"RateLimit": 0.001, "BurstLimit": 3}, "ApiStages": [
                {"ApiId": {"Ref": "Keyed"}, "Stage": "prod", "Throttle": {"/method/GET": {"RateLimit": 0.001, "BurstLimit": 1}}}]}},
            "Key": {"Type": "AWS::ApiGateway::ApiKey", "Properties": {"Enabled": True, "Value": KEY}},
            "Member": {"Type": "AWS::ApiGateway::UsagePlanKey",
                       "Properties": {"KeyId": {"Ref": "Key"}, "KeyType": "API_KEY", "UsagePlanId": {"Ref": "Plan"}}},
            "Http": {"Type": "AWS::ApiGatewayV2::Api", "Properties": {"Body": body("/burst")}},
            "HttpStage": {"Type": "AWS::ApiGatewayV2::Stage", "Properties": {
                "ApiId": {"Ref": "Http"}, "StageName": "prod", "RouteSettings": routes,
                "DefaultRouteSettings": {"ThrottlingRateLimit": 0.001, "ThrottlingBurstLimit": 100}}}}
        return {"Resources": resources}

    # ---- the ways in; each returns the API's id
    def import_rest(self, document, mode=None):
        body = json.dumps(document)
        if mode:
            api = self.v1.import_rest_api(body=json.dumps(openapi({"/open": {"get": self.operation()}})))["id"]
            self.v1.put_rest_api(restApiId=api, mode=mode, body=body)
        else:
            api = self.v1.import_rest_api(body=body)["id"]
        self.v1.create_deployment(restApiId=api, stageName="prod")
        return api

    def import_http(self, document, again=False):
        body = json.dumps(document)
        if again:
            api = self.v2.reimport_api(ApiId=self.v2.create_api(Name="Shop", ProtocolType="HTTP")["ApiId"], Body=body)["ApiId"]
        else:
            api = self.v2.import_api(Body=body)["ApiId"]
        self.v2.create_stage(ApiId=api, StageName="prod", DeploymentId=self.v2.create_deployment(ApiId=api)["DeploymentId"])
        return api

    def create_stack(self, template):
        name = f"stack{len(self.stacks.describe_stacks()['Stacks'])}"
        self.stacks.create_stack(StackName=name, TemplateBody=json.dumps(template))

        def stack():
            return self.stacks.describe_stacks(StackName=name)["Stacks"][0]
        wait_until(lambda: not stack()["StackStatus"].endswith("IN_PROGRESS"), "the stack is created", 60)
        self.assertEqual(stack()["StackStatus"], "CREATE_COMPLETE", stack().get("StackStatusReason"))
        resources = self.stacks.describe_stack_resources(StackName=name)["StackResources"]
        return {resource["LogicalResourceId"]: resource["PhysicalResourceId"] for resource in resources}

    def stack_of(self, kind, document):
        api = {"Type": "AWS::Serverless::Api" if kind == "rest" else "AWS::Serverless::HttpApi",
               "Properties": {"StageName": "prod", "DefinitionBody": document}}
        return self.create_stack({"Transform": "AWS::Serverless-2016-10-31", "Resources": {"Api": api}})["Api"]

    def uploads(self, kind):
        if kind == "rest":
            ways = {"ImportRestApi": self.import_rest}
            ways |= {f"PutRestApi {mode}": functools.partial(self.import_rest, mode=mode) for mode in ("merge", "overwrite")}
        else:
            ways = {"ImportApi": self.import_http, "ReimportApi": functools.partial(self.import_http, again=True)}
        return ways | {"CreateStack": functools.partial(self.stack_of, kind)}

    def sender(self, api):
        return lambda path, *arguments: call(self.gateway, api, "/prod" + path, *arguments).status

    def probe(self, send):
        def token(key=0, **changes):
            return [("X-Token", self.issuer.keys[key].sign(self.issuer.claims(**{"scope": "read", "team": "shop", **changes})))]
        passing = {
            "open": send("/open"), "token": send("/single", token()), "listed issuer": send("/listed", token()),
            "parameter": send("/search?page%20size=1"), "body": send("/orders", JSON, "POST", b'{"id": 1, "quantity": 5, "item": "a"}'),
            "media type": send("/mapped", JSON, "POST", b"{}")}
        self.assertEqual(passing, dict.fromkeys(passing, 200))
        refused = {
            "policy": (send("/internal"), 403), "no token": (send("/single"), 401), "algorithm": (send("/single", token(1)), 401),
            "issuer": (send("/single", token(iss="https://other.test")), 401), "audience": (send("/single", token(aud="other")), 401),
            "identity source": (send("/single", bearer(token()[0][1])), 401), "claim": (send("/listed", token(team="other")), 401),
            "scope": (send("/single", token(scope="other")) in (401, 403), True), "key": (send("/key"), 403), "iam": (send("/iam"), 403),
            "parameter": (send("/search"), 400), "required": (send("/orders", JSON, "POST", b'{"quantity": 1}'), 400),
            "anchor": (send("/orders", JSON, "POST", b'{"id": 1, "quantity": 6}'), 400),
            "other model": (send("/orders", JSON, "POST", b'{"id": 1, "quantity": 1, "item": 1}'), 400),
            "media type": (send("/mapped", [("Content-Type", "text/plain")], "POST", b"a") in (400, 415), True)}
        self.assertEqual({name: got for name, (got, _) in refused.items()}, {name: status for name, (_, status) in refused.items()})

    def test_each_way_in_enforces_each_protection(self):
        for kind in ("rest", "http"):
            document = self.document(kind)
            with self.subTest(kind=kind, way="file"):
                self.probe(self.sender(kind))
            with self.subTest(kind=kind, way="dev"), Project({"api.json": document}) as folder, Dev(folder, "api.json") as dev:
                base = re.search(rf":{dev.port}(\S*)/open", dev.process.output)[1]
                self.probe(lambda path, *more, port=dev.port, base=base: get(port, base + path, *more, host="localhost").status)
            for way, deploy in self.uploads(kind).items():
                with self.subTest(kind=kind, way=way):
                    self.probe(self.sender(deploy(document)))

    def test_each_upload_keeps_a_private_or_disabled_endpoint(self):
        closed, private = {"disableExecuteApiEndpoint": True}, {"types": ["REGIONAL", "PRIVATE"]}
        for kind, endpoint in (("rest", closed), ("http", closed), ("rest", private)):
            document = openapi({"/open": {"get": self.operation()}}, **{X + "policy": POLICY, X + "endpoint-configuration": endpoint})
            document["servers"] = [{"url": "/", X + "endpoint-configuration": {"ipAddressType": "dualstack"}}]
            for way, deploy in self.uploads(kind).items():
                with self.subTest(kind=kind, way=way, endpoint=endpoint):
                    self.assertIn(self.sender(deploy(document))("/open"), (403, 404))

    def test_a_reimport_opens_the_default_endpoint_only_if_its_document_says_so(self):
        api = self.v2.create_api(Name="Shop", ProtocolType="HTTP", DisableExecuteApiEndpoint=True)["ApiId"]
        for root, expected in (({}, True), ({X + "endpoint-configuration": {"disableExecuteApiEndpoint": False}}, False)):
            document = openapi({"/open": {"get": self.operation()}}, **root)
            self.assertEqual(self.v2.reimport_api(ApiId=api, Body=json.dumps(document))["DisableExecuteApiEndpoint"], expected)

    def test_each_upload_deploys_a_function_authorizer_as_it_is_written(self):
        common = {"authorizerUri": function_uri("guard"), "identityValidationExpression": "^a+$", "authorizerResultTtlInSeconds": 7}
        given = {"rest": {"type": "token", **common},
                 "http": {"type": "request", "identitySource": "$request.header.A, $context.stage", "enableSimpleResponses": True,
                          "authorizerPayloadFormatVersion": "2.0", **common}}
        for kind, authorizer in given.items():
            document = openapi({"/a": {"get": self.operation(security=[{"guard": []}])}},
                               components={"securitySchemes": {"guard": scheme(**authorizer)}})
            for way, deploy in self.uploads(kind).items():
                with self.subTest(kind=kind, way=way):
                    api = deploy(document)
                    if kind == "rest":
                        options = {"extensions": "apigateway"}
                        export = self.v1.get_export(restApiId=api, stageName="prod", exportType="oas30", parameters=options)
                    else:
                        export = self.v2.export_api(ApiId=api, StageName="prod", Specification="OAS30", OutputType="JSON")
                    deployed = json.load(export["body"])["components"]["securitySchemes"]["guard"][X + "authorizer"]
                    self.assertEqual(deployed | {"authorizerUri": ""}, authorizer | {"authorizerUri": ""})

    def test_a_template_throttles_alike_from_a_file_and_as_a_stack(self):
        def probe(gateway, ids):
            routes = [("Rest", path) for path in ("/open", "/any", "/lower", "/rate", "/zero")] + [("Whole", "/all"), ("Http", "/burst")]
            seen = {path: [call(gateway, ids[api], "/prod" + path).status for _ in range(2)] for api, path in routes}
            self.assertEqual(seen, {path: [200, 200 if path == "/open" else 429] for _, path in routes})
            for path, most in (("/method", 1), ("/plan", 3)):
                statuses = [call(gateway, ids["Keyed"], "/prod" + path, [("x-api-key", KEY)]).status for _ in range(most + 1)]
                self.assertEqual((statuses[0], statuses[-1]), (200, 429), path)
        template = self.throttled()
        with self.subTest(way="file"), node_with(settings(stacks=[{"template": "stack.json"}]), {"stack.json": template}) as gateway:
            apis = client(gateway).get_rest_apis()["items"]
            ids = {name: api["id"] for api in apis for name in ("Rest", "Whole", "Keyed") if name in api["name"]}
            probe(gateway, ids | {"Http": client(gateway, "apigatewayv2").get_apis()["Items"][0]["ApiId"]})
        with self.subTest(way="CreateStack"):
            probe(self.gateway, self.create_stack(template))

    def staged(self, **properties):
        body = openapi({path: {"get": self.operation()} for path in ("/a", "/b")})
        stage = {"RestApiId": {"Ref": "Api"}, "StageName": "prod", **properties}
        return {"Resources": {"Api": {"Type": "AWS::ApiGateway::RestApi", "Properties": {"Body": body}},
                              "Stage": {"Type": "AWS::ApiGateway::Stage", "Properties": stage}}}

    def test_a_method_of_a_stack_has_its_own_throttle_only_if_the_template_gives_it_limits(self):
        whole, method = {"ResourcePath": "/*", "HttpMethod": "*", **ONE}, {"ResourcePath": "/~1b", "HttpMethod": "GET"}
        # These are the values that the management API fills in.
        account = {"ThrottlingRateLimit": 10000, "ThrottlingBurstLimit": 5000}
        for own, expected in (({"MetricsEnabled": True}, [200, 429, 429]), (ONE, [200, 200, 429]), (account, [200, 200, 200])):
            with self.subTest(own=own):
                api = self.create_stack(self.staged(MethodSettings=[whole, method | own]))["Api"]
                self.assertEqual([self.sender(api)(path) for path in ("/a", "/b", "/b")], expected)
                shown = self.v1.get_stage(restApiId=api, stageName="prod")["methodSettings"]["~1b/GET"]
                self.assertEqual(shown["throttlingBurstLimit"], own.get("ThrottlingBurstLimit", 1))

    def test_a_new_stage_of_a_stack_never_serves_without_its_throttle(self):
        known = {api["id"] for api in self.v1.get_rest_apis(limit=500)["items"]}
        template = self.staged(MethodSettings=[{"ResourcePath": "/*", "HttpMethod": "*", **ONE}])
        with ThreadPoolExecutor(1) as pool:
            created = pool.submit(self.create_stack, template)
            new, statuses = set(), []
            while not new and not created.done():
                new = {api["id"] for api in self.v1.get_rest_apis(limit=500)["items"]} - known
            while not created.done():
                statuses.append(self.sender(min(new))("/a"))
            statuses += [self.sender(created.result()["Api"])("/a") for _ in range(2)]
        self.assertEqual(statuses.count(200), 1)

    def test_a_route_with_only_a_burst_limit_has_the_rate_of_its_stage(self):
        api = self.import_http(openapi({"/a": {"get": self.operation()}}))
        self.v2.update_stage(ApiId=api, StageName="prod", RouteSettings={"GET /a": {"ThrottlingBurstLimit": 1}},
                             DefaultRouteSettings={"ThrottlingRateLimit": 0.001, "ThrottlingBurstLimit": 100})
        self.assertEqual([self.sender(api)("/a") for _ in range(2)], [200, 429])

    def test_a_method_stays_throttled_if_only_the_stage_or_only_its_canary_has_it(self):
        api = self.import_rest(openapi({"/old": {"get": self.operation()}}))
        self.v1.put_rest_api(restApiId=api, mode="overwrite", body=json.dumps(openapi({"/new": {"get": self.operation()}})))
        self.v1.create_deployment(restApiId=api, stageName="prod", canarySettings={"percentTraffic": 0})
        for path, percent in (("old", "0"), ("new", "100")):
            limits = [replace(f"/~1{path}/GET/throttling/{name}Limit", value) for name, value in (("rate", "0.001"), ("burst", "1"))]
            patches = [*limits, replace("/canarySettings/percentTraffic", percent)]
            self.v1.update_stage(restApiId=api, stageName="prod", patchOperations=patches)
            self.assertEqual([self.sender(api)(f"/{path}") for _ in range(2)], [200, 429], path)

    def test_what_an_upload_cannot_keep_is_refused_by_name(self):
        private = openapi({"/a": {"get": self.operation()}}, **{X + "endpoint-configuration": {"types": ["PRIVATE"]}})
        with self.assertRaisesRegex(ClientError, "would not keep its setting `endpoint.scopes`"):
            self.v1.import_rest_api(body=json.dumps(private), parameters={"endpointConfigurationTypes": "REGIONAL"})
        included = openapi({"/a": {"get": self.operation(**{"Fn::Transform": {"Name": "AWS::Include"}})}})
        for deploy in (self.import_rest, self.import_http):
            with self.assertRaisesRegex(ClientError, "/paths/~1a/get: .*Fn::Transform|Fn::Transform.*operation"):
                deploy(included)
        with self.assertRaisesRegex(ClientError, "Invalid policy document"):
            self.import_http(openapi({"/a": {"get": self.operation()}}, **{X + "policy": {"Statement": [{"Effect": "Perhaps"}]}}))

    def test_an_edit_of_an_imported_authorizer_keeps_its_algorithms_and_replaces_its_issuers(self):
        api = self.import_http(self.document("http"))
        for authorizer in self.v2.get_authorizers(ApiId=api)["Items"]:
            issuer = self.issuer.url + ("" if authorizer["Name"] == "single" else "/other")
            self.v2.update_authorizer(ApiId=api, AuthorizerId=authorizer["AuthorizerId"],
                                      JwtConfiguration={"Issuer": issuer, "Audience": [AUDIENCE]})
        self.v2.create_deployment(ApiId=api, StageName="prod")
        tokens = [[("X-Token", key.sign(self.issuer.claims(scope="read", team="shop")))] for key in self.issuer.keys]
        send = self.sender(api)
        self.assertEqual([send("/single", tokens[0]), send("/single", tokens[1]), send("/listed", tokens[0])], [200, 401, 401])
