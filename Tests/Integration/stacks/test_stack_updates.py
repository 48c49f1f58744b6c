"""An update applies all that its template changes, and leaves alone what an operator has changed in the other resources."""
from support.certificates import Authority
from support.deployers import ClientError, client, settings, text
from support.serverless import command, node_with, write
from support.sockets import Socket
from support.stack_case import API, FAILING, ROOT_ID, StackCase, deployment, exporting, function, imported, ref, resource, rest_api, stage
from test_stack_deployments import added, v2

RETAIN = {"DeletionPolicy": "Retain"}
UNRELATED = {"Plan": resource("UsagePlan")}
ALLOW = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*", "Action": "execute-api:Invoke", "Resource": "*"}]}


def public(name):
    return {"Url": resource("Lambda::Url", TargetFunctionArn=name, AuthType="NONE"),
            "Public": resource("Lambda::Permission", FunctionName=name, Action="lambda:InvokeFunctionUrl", Principal="*",
                               FunctionUrlAuthType="NONE")}


class APIs(StackCase):
    def test_endpoint_settings_are_reset_by_their_removal_and_by_a_rollback(self):
        def api(serves, **properties):
            return rest_api("ok") | {"Api": resource("RestApi", Name="shop", **properties), serves: deployment(StageName="prod")}

        def state():
            stored = self.aws.get_rest_api(restApiId=self.physical("Api"))
            return [stored["disableExecuteApiEndpoint"], stored["apiKeySource"], *stored["endpointConfiguration"]["types"],
                    *self.get("/prod/")]
        closed = {"DisableExecuteApiEndpoint": True, "ApiKeySourceType": "AUTHORIZER"}
        private = {"EndpointConfiguration": {"Types": ["PRIVATE"]}, "Policy": ALLOW}
        self.deploy(api("One", **closed))
        self.assertEqual(state(), [True, "AUTHORIZER", "EDGE", 403])
        self.deploy(api("Two"))
        self.assertEqual(state(), [False, "HEADER", "EDGE", "ok"])
        self.deploy(api("Three", **closed, **private) | FAILING, fails="Failing")
        self.assertEqual(state(), [False, "HEADER", "EDGE", "ok"])
        self.deploy(api("Three", **private))
        self.assertIn("stays PRIVATE", self.deploy(api("Four", Policy=ALLOW)))
        self.assertIn("PRIVATE", state())

    def test_a_sam_stage_gets_a_new_authorizer_although_a_deployment_names_it(self):
        events = {"Get": {"Type": "Api", "Properties": {"RestApiId": API, "Path": "/", "Method": "get"}}}
        others = {"F": function(Events=events), "One": deployment(StageName="prod")}
        signed = {"Auth": {"DefaultAuthorizer": "AWS_IAM"}}
        for auth, more, expected in ({}, {}, "ok"), (signed, {}, 403), (signed, UNRELATED, 403):
            self.deploy({"Api": resource("Serverless::Api", StageName="prod", **auth)} | others | more)
            self.assertEqual(self.get("/prod/"), [expected])

    def test_a_stage_keeps_its_limits_with_a_new_deployment_and_its_place_without_it(self):
        one = {"One": deployment(StageName="prod")}
        self.deploy(rest_api("old") | one)
        self.aws.update_stage(restApiId=self.physical("Api"), stageName="prod", patchOperations=[
            {"op": "replace", "path": f"/*/*/throttling/{name}Limit", "value": value}
            for name, value in (("rate", "0.001"), ("burst", "1"))])
        self.deploy(rest_api("new") | one | {"Two": deployment(StageName="prod")})
        self.deploy(rest_api("new") | one)
        self.assertEqual(self.get("/prod/", "/prod/"), ["new", 429])

    def test_a_new_deployment_that_no_stage_serves_does_not_hide_the_warning(self):
        pinned = {"One": deployment(), "Prod": stage("prod", "One")}
        self.deploy(rest_api("old") | pinned)
        self.assertIn("as before: prod;", self.deploy(rest_api("new") | pinned | {"Two": deployment()}))

    def test_a_revoked_key_stays_disabled_until_its_resource_changes(self):
        def enabled():
            return [self.aws.get_api_key(apiKey=self.physical(name))["enabled"] for name in "ABC"]
        keys = {name: resource("ApiKey", Enabled=True) for name in "ABC"}
        self.deploy(keys)
        self.aws.update_api_key(apiKey=self.physical("A"), patchOperations=[{"op": "replace", "path": "/enabled", "value": "false"}])
        self.aws.delete_api_key(apiKey=self.physical("B"))
        self.assertIn("B: the API key was disabled or deleted", self.deploy(keys | UNRELATED))
        self.assertEqual(enabled(), [False, False, True])
        self.deploy(keys | {"A": resource("ApiKey", Enabled=True, Value="a" * 20)})
        self.assertEqual(enabled(), [True, False, True])

    def test_mutual_tls_outlasts_its_property_with_a_warning(self):
        self.start(node_with(settings(trust_stores={"s3://a/b": {"certificates": str(self.enterContext(Authority()).certificate)}}), {}))
        self.deploy({"Domain": resource("DomainName", DomainName="a.test", MutualTlsAuthentication={"TruststoreUri": "s3://a/b"})})
        self.assertIn("keeps its mutual TLS", self.deploy({"Domain": resource("DomainName", DomainName="a.test")}))
        self.assertIn("mutualTlsAuthentication", self.aws.get_domain_name(domainName="a.test"))
        self.aws.update_domain_name(domainName="a.test",
                                    patchOperations=[{"op": "replace", "path": "/mutualTlsAuthentication/truststoreUri", "value": ""}])
        self.assertEqual(self.deploy({"Domain": resource("DomainName", DomainName="a.test")} | UNRELATED), "")

    def test_slips_in_the_protection_of_an_added_route(self):
        self.deploy(rest_api("ok"), outputs=exporting(Api=API, Root=ROOT_ID))
        place = ("a", imported("Api"), imported("Root"))
        for name in "AuthorizationType", "ApiKeyRequired":
            self.assertRaisesRegex(ClientError, name, self.deploy, added(*place, **{name: ""}), "guest")
        self.assertIn("AuthorizerId has no effect", self.deploy(added(*place, AuthorizerId="gate"), "guest"))

    def test_a_file_names_what_it_cannot_add_to_another_api(self):
        outside = {"Denied": resource("GatewayResponse", RestApiId="other", ResponseType="DEFAULT_4XX"), "Again": deployment("other")}
        write(self.node.folder, {"t.json": {"Resources": outside | added("a", "third", "root")}})
        report = command("import", "t.json", folder=self.node.folder).stdout
        for expected in "skipped .*Denied", "skipped .*Again", "Added belongs to an API that this stack does not create":
            self.assertRegex(report, expected)

    def test_routes_added_to_a_websocket_api_outlast_the_owners_update(self):
        def route(name, api):
            uri = f"arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/${{{name}.Arn}}/invocations"
            return {name: function(name), "Call": v2("Integration", api, IntegrationType="AWS_PROXY", IntegrationUri={"Fn::Sub": uri}),
                    "Route": v2("Route", api, RouteKey=name, Target={"Fn::Sub": "integrations/${Call}"},
                                RouteResponseSelectionExpression="$default"),
                    "Reply": v2("RouteResponse", api, RouteId=ref("Route"), RouteResponseKey="$default")}

        def owner(name):
            api = resource("ApiGatewayV2::Api", Name="chat", ProtocolType="WEBSOCKET", RouteSelectionExpression="$request.body.action")
            self.deploy({"Api": api, "Live": v2("Stage", StageName="live", AutoDeploy=True)} | route(name, API), outputs=exporting(Api=API))

        def connect():
            return self.enterContext(Socket(self.node.port(), host=self.physical("Api") + ".execute-api.localhost"))
        api = imported("Api")
        owner("a")
        self.deploy(route("b", api), "guest")
        self.assertEqual([connect().ask({"action": name}) for name in "ab"], ["a", "b"])
        gate = route("gate", api)
        gate["Route"]["Properties"] |= {"RouteKey": "$connect", "AuthorizationType": "AWS_IAM"}
        self.deploy(gate, "gate")
        owner("c")
        self.assertEqual(connect().response.status, 403)
        self.delete("gate")
        self.assertEqual([connect().ask({"action": name}) for name in "cb"], ["c", "b"])


class Functions(StackCase):
    def setUp(self):
        super().setUp()
        self.functions = client(self.node, "lambda")

    def url(self, name):
        """A function that calls the URL."""
        api = self.functions.get_function_url_config(FunctionName=name)["FunctionUrl"].split("//")[1].split(".")[0]
        return lambda: text(self.node, api, "/")

    def test_a_retained_function_keeps_only_the_parts_that_are_retained_too(self):
        for name, leave in ("removed", lambda: self.deploy(UNRELATED)), ("deleted", self.delete):
            alias = resource("Lambda::Alias", FunctionName=name, Name="live", FunctionVersion="$LATEST")
            self.deploy({"F": function(FunctionName=name) | RETAIN, "Alias": alias, **public(name),
                         "Sam": function(FunctionName=name + "-sam", FunctionUrlConfig={"AuthType": "NONE"}) | RETAIN})
            plain, sam = self.url(name), self.url(name + "-sam")
            self.deploy(FAILING, fails="Failing")
            self.assertEqual(plain(), "ok")
            leave()
            self.assertEqual((plain(), sam(), self.functions.list_aliases(FunctionName=name)["Aliases"]), (404, "ok", []))

    def test_an_unrelated_update_does_not_open_a_url_or_lift_a_limit(self):
        resources = {"F": function(FunctionName="f")} | public("f")
        self.deploy(resources)
        self.functions.update_function_url_config(FunctionName="f", AuthType="AWS_IAM")
        self.functions.remove_permission(FunctionName="f", StatementId="Public")
        self.functions.put_function_concurrency(FunctionName="f", ReservedConcurrentExecutions=3)
        self.deploy(resources | UNRELATED)
        self.assertEqual(self.functions.get_function_url_config(FunctionName="f")["AuthType"], "AWS_IAM")
        self.assertRaisesRegex(ClientError, "NotFound", self.functions.get_policy, FunctionName="f")
        self.assertEqual(self.functions.get_function_concurrency(FunctionName="f")["ReservedConcurrentExecutions"], 3)
        resources["Url"]["Properties"]["InvokeMode"] = "BUFFERED"
        self.deploy(resources)
        self.assertEqual(self.url("f")(), "ok")
        resources["Public"]["Properties"]["Principal"] = "123456789012"
        self.deploy(resources)
        self.assertEqual(self.url("f")(), 403)

    def test_an_alias_that_was_moved_back_stays_until_there_is_a_new_version(self):
        def shop(answer):
            return {"F": function(answer, FunctionName="f", AutoPublishAlias="live", DeploymentPreference={"Type": "AllAtOnce"}),
                    "Alias": resource("Lambda::Alias", FunctionName="f", Name="own", FunctionVersion={"Fn::GetAtt": "F.Version.Version"})}
        for answer in "12":
            self.deploy(shop(answer))
        for name in "live", "own":
            self.functions.update_alias(FunctionName="f", Name=name, FunctionVersion="1")
        for answer, expected in ("2", "1"), ("3", "3"):
            self.deploy(shop(answer) | UNRELATED)
            self.assertEqual([each["FunctionVersion"] for each in self.functions.list_aliases(FunctionName="f")["Aliases"]], [expected] * 2)

    def test_the_update_policy_of_an_alias_gets_a_warning(self):
        alias = resource("Lambda::Alias", FunctionName=ref("F"), Name="live", FunctionVersion="$LATEST")
        alias["UpdatePolicy"] = {"CodeDeployLambdaAliasUpdate": {"ApplicationName": "shop", "DeploymentGroupName": "orders"}}
        self.assertIn("UpdatePolicy is only recorded", self.deploy({"F": function(), "Alias": alias}))

    def test_a_permission_for_another_stacks_url_gets_a_warning(self):
        self.assertNotIn("permission", self.deploy({"F": function(FunctionName="f")} | public("f")))
        self.assertIn("unless its stack has the function's URL: Public", self.deploy({"Public": public("f")["Public"]}, "other"))
