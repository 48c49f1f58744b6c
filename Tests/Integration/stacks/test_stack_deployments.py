"""Each Deployment of a stack is a snapshot, and a stack can add to the API of another."""
from support.deployers import READER, READER_SECRET, ClientError, client, mock_api, settings, text
from support.serverless import node_with
from support.stack_case import (
    API,
    FAILING,
    ROOT_ID,
    StackCase,
    deployment,
    exporting,
    function,
    imported,
    method,
    ref,
    resource,
    rest_api,
    stage,
)


def v2(kind, api=API, **properties):
    return resource(f"ApiGatewayV2::{kind}", ApiId=api, **properties)


def route(name, api=API, **properties):
    integration = v2("Integration", api, IntegrationType="AWS_PROXY", IntegrationUri={"Fn::GetAtt": [name, "Arn"]},
                     PayloadFormatVersion="2.0", TimeoutInMillis="29000")
    return {name: function(name), f"{name}Call": integration,
            f"{name}Route": v2("Route", api, RouteKey=f"GET /{name}", Target={"Fn::Sub": f"integrations/${{{name}Call}}"}, **properties)}


HTTP = {"Api": resource("ApiGatewayV2::Api", Name="shop", ProtocolType="HTTP"), "Live": v2("Stage", StageName="live", AutoDeploy=True)}


class Snapshots(StackCase):
    def test_each_stage_serves_the_deployment_that_it_names(self):
        stages = {"One": deployment(), "Prod": stage("prod", "One"), "Test": stage("test", "One")}
        self.assertEqual(self.deploy(rest_api("old") | stages), "")
        self.assertIn("without a new Deployment", self.deploy(rest_api("new") | stages))
        self.assertEqual(self.get("/prod/", "/test/"), ["old", "old"])
        stages |= {"Two": deployment(), "Test": stage("test", "Two")}
        self.deploy(rest_api("new") | stages | FAILING, fails="Failing")
        self.assertEqual((self.get("/test/"), self.deployments()), (["old"], {self.physical("One")}))
        self.assertEqual(self.deploy(rest_api("new") | stages), "")
        self.assertEqual(self.get("/prod/", "/test/"), ["old", "new"])
        with self.assertRaisesRegex(ClientError, "No updates"):
            self.deploy(rest_api("new") | stages)
        self.deploy(rest_api("new") | stages | {"Prod": stage("prod", "Two"), "Test": stage("test", "One")})
        self.assertEqual(self.get("/prod/", "/test/"), ["new", "old"])
        self.deploy(rest_api("new") | {"Two": deployment(Description="kept"), "Prod": stage("prod", "Two")})
        self.assertEqual(self.deployments(), {self.physical("Two")})
        self.delete()
        self.assertEqual(self.aws.get_rest_apis()["items"], [])

    def test_a_pinned_stage_keeps_the_limit_of_a_route_that_the_template_has_dropped(self):
        limit = [{"ResourcePath": "/", "HttpMethod": "GET", "ThrottlingRateLimit": 0.001, "ThrottlingBurstLimit": 1}]
        stages = {"One": deployment(), "Prod": stage("prod", "One", MethodSettings=limit)}
        self.deploy(rest_api("old") | stages)
        self.deploy(rest_api("") | stages | {"Get": method("new", HttpMethod="POST")})
        self.assertEqual(self.get("/prod/", "/prod/"), ["old", 429])

    def test_the_canary_of_a_stage(self):
        self.deploy(rest_api("old") | {"One": deployment(), "Prod": stage("prod", "One")})
        for percent, expected in (0, "old"), ("100", "new canary"), (None, "old"):
            canary = {"DeploymentId": ref("Two"), "PercentTraffic": percent, "StageVariableOverrides": {"v": "canary"}}
            prod = stage("prod", "One", **({} if percent is None else {"CanarySetting": canary}))
            self.deploy(rest_api("new $stageVariables.v") | {"One": deployment(), "Two": deployment(), "Prod": prod})
            self.assertEqual(set(self.get(*["/prod/"] * 5)), {expected})

    def test_the_canary_of_a_deployment_and_its_promotion(self):
        def canary(percent):
            return {"Two": deployment(StageName="prod", DeploymentCanarySettings={"PercentTraffic": percent})}
        self.deploy(rest_api("new") | canary(5), "early", fails="must already be created")
        self.deploy(rest_api("$stageVariables.v") | {"One": deployment(StageName="prod", StageDescription={"Variables": {"v": "old"}})})
        for percent, expected in (0, "old"), (100, "new"):
            self.deploy(rest_api("new") | canary(percent))
            self.assertEqual(set(self.get(*["/prod/"] * 5)), {expected})
        self.deploy(rest_api("newest") | {"Three": deployment(StageName="prod")})
        self.assertEqual((self.get("/prod/"), self.deployments()), (["newest"], {self.physical("Three")}))

    def test_only_a_stage_with_auto_deploy_follows_an_http_api(self):
        pinned = HTTP | {"One": v2("Deployment"), "Fixed": v2("Stage", StageName="fixed", DeploymentId=ref("One"))} | route("a")
        self.deploy(pinned)
        self.deploy(pinned | route("b") | FAILING, fails="Failing")
        self.assertEqual(self.get("/live/a", "/live/b"), ["a", 404])
        self.assertIn("as before: fixed;", self.deploy(pinned | route("b")))
        self.assertEqual(self.get("/live/b", "/fixed/b", "/fixed/a"), ["b", 404, "a"])

    def test_sam_deploys_each_change_and_keeps_one_deployment(self):
        for path in "/a", "/b":
            events = {"Get": {"Type": "Api", "Properties": {"RestApiId": API, "Path": path, "Method": "get"}}}
            resources = {"Api": resource("Serverless::Api", StageName="prod"), "F": function(Events=events)}
            self.assertEqual(self.deploy(resources, Capabilities=["CAPABILITY_IAM"]), "")
        self.assertEqual((self.get("/prod/a", "/prod/b"), len(self.deployments())), ([403, "ok"], 1))

    def test_the_stages_of_a_file_serve_the_current_template(self):
        resources = rest_api("now$stageVariables.v") | {"One": deployment(), "Prod": stage("prod", "One"), "Test": stage("test", "One")}
        resources["Two"] = deployment(StageName="test",
                                      DeploymentCanarySettings={"PercentTraffic": 100, "StageVariableOverrides": {"v": "2"}})
        config = settings(stacks=[{"template": "t.json", "apis": {"Api": {"hosts": ["file.test"]}}}])
        with node_with(config, {"t.json": {"Resources": resources}}) as node:
            self.assertEqual([text(node, None, path, host="file.test") for path in ("/prod/", "/test/")], ["now", "now2"])


GATE = """exports.handler = async event => ({principalId: 'p', policyDocument: {Version: '2012-10-17',
  Statement: [{Action: 'execute-api:Invoke', Effect: event.authorizationToken, Resource: event.methodArn}]}});"""
GATE_URI = {"Fn::Sub": "arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/${Gate.Arn}/invocations"}


def added(name, api, parent, answer=None, **properties):
    return {"Path": resource("Resource", RestApiId=api, ParentId=parent, PathPart=name),
            "Added": method(answer or name, api, ref("Path"), **properties), f"D{answer}": deployment(api, StageName="prod")}


class SharedAPIs(StackCase):
    def test_routes_under_an_exported_resource_with_the_owners_authorizer_and_validator(self):
        def owner(answer, serves, **more):
            return rest_api(answer) | {
                serves: deployment(), "Prod": stage("prod", serves, Variables={"v": answer}), "Gate": function(InlineCode=GATE),
                "V1": resource("Resource", RestApiId=API, ParentId=ROOT_ID, PathPart="v1"),
                "Check": resource("RequestValidator", RestApiId=API, ValidateRequestParameters="true"),
                "Auth": resource("Authorizer", RestApiId=API, Name="gate", Type="TOKEN", AuthorizerUri=GATE_URI,
                                 IdentitySource="method.request.header.Authorization", AuthorizerResultTtlInSeconds=0), **more}

        def guest(answer):
            return added("orders", imported("Api"), imported("V1"), answer, AuthorizationType="CUSTOM", AuthorizerId=imported("Auth"),
                         RequestValidatorId=imported("Check"), RequestParameters={"method.request.querystring.q": "true"})

        def expect(answer):
            allowed = self.get("/prod/v1/orders?q=1", "/prod/v1/orders", fields=[("Authorization", "Allow")])
            self.assertEqual(allowed + self.get("/prod/v1/orders?q=1"), [answer, 400, 401])
        outputs = exporting(**{name: ref(name) for name in ("Api", "V1", "Auth", "Check")})
        self.deploy(owner("home", "One"), outputs=outputs)
        self.assertEqual(self.deploy(guest("first"), "guest"), "")
        expect("first")
        self.assertEqual(self.aws.get_stage(restApiId=self.physical("Api"), stageName="prod")["variables"], {"v": "home"})
        self.deploy(guest("second") | FAILING, "guest", fails="Failing")
        self.deploy(owner("edited", "One"), outputs=outputs)
        expect("first")
        own = method("own", parent=ref("V1"), AuthorizationType="CUSTOM", AuthorizerId=ref("Auth"), RequestValidatorId=ref("Check"))
        self.deploy(owner("moved", "Two", Own=own), outputs=outputs)
        expect("first")
        self.assertEqual(self.get("/prod/", "/prod/v1"), ["moved", 401])
        self.deploy(guest("second"), "guest")
        self.deploy(guest("stolen"), "rival", fails="Path of the stack rival .* already has this name")
        self.deploy(owner("moved", "Two") | added("orders", API, ref("V1")), outputs=outputs, fails="Path of the stack guest")
        expect("second")
        self.delete("guest")
        self.assertEqual([item["path"] for item in self.aws.get_resources(restApiId=self.physical("Api"))["items"]], ["/", "/v1"])
        self.delete()

    def test_two_stacks_share_an_empty_api_and_a_stage(self):
        self.deploy({"Api": resource("RestApi", Name="shop")}, outputs=exporting(Api=API, Root=ROOT_ID))
        api = self.physical("Api")
        self.assertEqual(self.stacks.list_exports()["Exports"][1]["Value"], self.aws.get_rest_api(restApiId=api)["rootResourceId"])
        for name in "ab":
            self.deploy(added(name, imported("Api"), imported("Root")), name)
        self.assertEqual(self.get("/prod/a", "/prod/b"), ["a", "b"])
        self.delete("a")
        self.assertEqual(self.get("/prod/b"), ["b"])
        self.delete("b")
        self.assertEqual((self.aws.get_stages(restApiId=api)["item"], self.deployments()), ([], set()))

    def test_an_api_of_the_management_api(self):
        place = mock_api(self.aws, "outside")
        api, root = place["restApiId"], place["resourceId"]
        self.aws.create_deployment(restApiId=api, stageName="prod")
        self.deploy({"Get": method("stolen", api, root)}, "same", fails="has this Method already")
        self.deploy(added("a", "absent", root), "absent", fails="Invalid API identifier")
        self.deploy(added("a", api, root, AuthorizationType="CUSTOM", AuthorizerId="x"), "open", fails="Invalid authorizer")
        self.deploy({"D": deployment(api, StageName="prod", StageDescription={"Variables": {"a": "b"}})}, "set", fails="outside this stack")
        self.assertIn("without a new Deployment", self.deploy({"Post": method("posted", api, root, HttpMethod="POST")}, "post"))
        self.deploy(added("a", api, root))
        child = self.aws.create_resource(restApiId=api, parentId=self.physical("Path"), pathPart="child")["id"]
        self.deploy(added("a", api, root, "again"))
        self.assertEqual([text(self.node, api), text(self.node, api, "/prod/a")], ["outside", "again"])
        self.delete(status="DELETE_FAILED")
        self.delete(RetainResources=["Path"])
        self.assertEqual(self.aws.get_resource(restApiId=api, resourceId=child)["path"], "/a/child")

    def test_the_routes_of_an_http_api_are_deployed_automatically(self):
        jwt = v2("Authorizer", Name="jwt", AuthorizerType="JWT", IdentitySource=["$request.header.Authorization"],
                 JwtConfiguration={"Issuer": "https://127.0.0.1:1", "Audience": ["shop"]})
        outputs, api = exporting(Api=API, Auth=ref("Auth")), imported("Api")
        self.deploy(HTTP | {"Auth": jwt}, outputs=outputs)
        self.deploy(route("b", api) | route("c", api, AuthorizationType="JWT", AuthorizerId=imported("Auth")), "guest")
        self.assertEqual(self.get("/live/b", "/live/c"), ["b", 401])
        self.deploy(HTTP | {"Auth": jwt} | route("a"), outputs=outputs | exporting(Call=ref("aCall")))
        self.deploy({"R": v2("Route", api, RouteKey="GET /d", Target={"Fn::Join": ["/", ["integrations", imported("Call")]]})}, "other")
        self.assertEqual(self.get("/live/a", "/live/b", "/live/c", "/live/d"), ["a", "b", 401, "a"])
        self.delete("guest")
        self.assertEqual(self.get("/live/a", "/live/b"), ["a", 404])

    def test_a_route_of_a_websocket_api(self):
        aws = client(self.node, "apigatewayv2")
        api = aws.create_api(Name="chat", ProtocolType="WEBSOCKET", RouteSelectionExpression="$request.body.action")["ApiId"]
        self.deploy({"Mock": v2("Integration", api, IntegrationType="MOCK"),
                     "Reply": v2("IntegrationResponse", api, IntegrationId=ref("Mock"), IntegrationResponseKey="$default"),
                     "Ping": v2("Route", api, RouteKey="ping", Target={"Fn::Sub": "integrations/${Mock}"}),
                     "Pong": v2("RouteResponse", api, RouteId=ref("Ping"), RouteResponseKey="$default"),
                     "One": v2("Deployment", api), "Live": v2("Stage", api, StageName="live", DeploymentId=ref("One"))})
        self.assertEqual(len(aws.get_route_responses(ApiId=api, RouteId=self.physical("Ping"))["Items"]), 1)
        self.assertEqual(aws.get_stage(ApiId=api, StageName="live")["DeploymentId"], self.physical("One"))
        self.delete()
        for listing in aws.get_routes, aws.get_integrations, aws.get_stages, aws.get_deployments:
            self.assertEqual(listing(ApiId=api)["Items"], [])

    def test_a_deployer_cannot_add_to_an_api_outside_its_scope(self):
        config = settings(permissions={"prefixes": ["team"]})
        config["admin"]["deployers"].append(READER)
        self.start(node_with(config, {}))
        operator = client(self.node, key=READER, secret=READER_SECRET)
        place = mock_api(operator, "outside")
        self.deploy(added("a", place["restApiId"], place["resourceId"]), "team", fails="may not use")
        self.assertEqual(len(operator.get_resources(restApiId=place["restApiId"])["items"]), 1)
