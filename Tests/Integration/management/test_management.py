"""AWS's management APIs on one node, through boto3 and the AWS CLI: who may call them, and what the resources do to requests."""
import json
import subprocess
import unittest

import websocket
import yaml

from support import deployers
from support.certificates import Authority
from support.deployers import ClientError, admin, call, client, mock_api, replace, respond_with, settings, text
from support.deployments import document
from support.harness import Gateway, binary, loopback, wait_until
from support.upstream import Upstream

STORE = "s3://trust/partners.pem"


class Managed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.backend = cls.enterClassContext(Upstream())
        config = settings(
            trust_stores={STORE: {"certificates": str(cls.enterClassContext(Authority()).certificate)}},
            permissions={"apis": ["filed"]}, upstreams={"orders": {"endpoints": [loopback(cls.backend.port)]}},
            apis=[{"openapi": "shop.json", "id": "filed", "hosts": ["filed.test"], "stages": {"prod": {"variables": {"a": "b"}}}},
                  {"name": "plain", "hosts": ["plain.test"], "routes": {"GET /hello": {"mock": 200}}}])
        cls.gateway = cls.enterClassContext(Gateway(config, files={"shop.json": document("filed")}))
        cls.aws, cls.v2 = client(cls.gateway), client(cls.gateway, "apigatewayv2")
        cls.url = f"http://{loopback(cls.backend.port)}"

    def setUp(self):
        self.backend.clear()
        self.seen = []

        def record(exchange):
            self.seen.append(exchange.request)
            exchange.read()
            exchange.respond(body=b"%d" % len(self.seen))
        self.backend.on(None, record)

    def refusal(self, operation, **parameters):
        with self.assertRaises(ClientError) as caught:
            operation(**parameters)
        return caught.exception.response["Error"]["Code"], caught.exception.response["Error"]["Message"]

    def deployed(self, answer="one", **method):
        place = mock_api(self.aws, answer, **method)
        self.aws.create_deployment(restApiId=place["restApiId"], stageName="prod")
        return place["restApiId"], place

    def proxy(self, **integration):
        place = mock_api(self.aws, "unused")
        self.aws.put_integration(**place, **{"type": "HTTP_PROXY", "integrationHttpMethod": "GET", "uri": f"{self.url}/a", **integration})
        return place["restApiId"], place

    def patch_stage(self, api, *patches):
        return self.aws.update_stage(restApiId=api, stageName="prod", patchOperations=list(patches))


class Access(Managed):
    def test_only_a_deployer_s_signature_is_accepted_even_for_reads(self):
        for options, code in (({"key": deployers.READER, "secret": deployers.READER_SECRET}, "AccessDeniedException"),
                              ({"secret": "wrong"}, "SignatureDoesNotMatch"), ({"key": "AKIDOTHER"}, "InvalidClientTokenId")):
            self.assertEqual(self.refusal(client(self.gateway, **options).get_rest_apis)[0], code)
        for fields in ({}, deployers.AUTHORIZED):
            self.assertEqual(self.gateway.admin("/restapis", fields=fields).status, 403)

    def test_the_apis_are_off_without_deployers_also_on_an_open_listener(self):
        config = settings(apis=[{"name": "plain", "routes": {"GET /": {"mock": 200}}}])
        config["admin"] = {name: config["admin"][name] for name in ("listen", "access_keys")}
        with Gateway(config) as gateway:
            self.assertIn("admin.deployers", self.refusal(client(gateway).create_rest_api, name="a")[1])
            self.assertFalse((gateway.folder / "var/control-plane").exists())
            gateway.write({**config, "admin": {**config["admin"], "deployers": ["AKIDTYPO"]}})
            checked = subprocess.run([binary(), "validate", "--config", gateway.path], capture_output=True, text=True, check=False)
            self.assertIn("is not an id in `admin.access_keys`", checked.stdout + checked.stderr)

    def test_a_change_writes_an_audit_line_without_its_secrets(self):
        value = "a-key-that-the-log-must-not-have"
        request = self.aws.create_api_key(name="audited", value=value)["ResponseMetadata"]["RequestId"]
        read = self.aws.get_api_keys()["ResponseMetadata"]["RequestId"]
        lines = deployers.wait_until(lambda: [line for line in self.gateway.process.output.splitlines() if request in line], "the line")
        self.assertIn("apigateway:CreateApiKey", lines[0])
        self.assertIn(f"access key {deployers.KEY}", lines[0])
        for absent in (value, read):
            self.assertNotIn(absent, self.gateway.process.output)

    def test_an_upload_cannot_name_the_node_s_files(self):
        (self.gateway.folder / "private.json").write_text('{"type": "object", "title": "from-the-disk"}')
        for name in ("private.json", str(self.gateway.folder / "private.json"), f"file://{self.gateway.folder}/private.json"):
            include = {"Fn::Transform": {"Name": "AWS::Include", "Parameters": {"Location": name}}}
            for schema in ({"$ref": name}, include):
                body = {**json.loads(document("x")), "components": {"schemas": {"Leak": schema}}}
                try:
                    shown = self.aws.get_models(restApiId=self.aws.import_rest_api(body=json.dumps(body))["id"])
                except ClientError as error:
                    shown = error.response
                self.assertNotIn("from-the-disk", str(shown))

    def test_input_past_a_limit_or_of_the_wrong_shape_is_refused(self):
        self.assertIn("at most 6291456 bytes", self.refusal(self.aws.import_rest_api, body=b" " * (7 << 20))[1])
        self.assertIn("at most 50 tags", self.refusal(self.aws.create_rest_api, name="a", tags={f"t{n}": "" for n in range(51)})[1])
        for body in (b"{", b"[]", b'{"name": 1}', b'{"name": "a", "minimumCompressionSize": 1e300}'):
            self.assertEqual(deployers.signed(self.gateway, "POST", "/restapis", body).status, 400)
        self.assertEqual(deployers.signed(self.gateway, "GET", "/absent").status, 404)

    def test_apis_of_the_configuration_are_visible_and_read_only(self):
        self.assertIn("filed", [api["id"] for api in self.aws.get_rest_apis(limit=500)["items"]])
        self.assertEqual([r["path"] for r in self.aws.get_resources(restApiId="filed")["items"]], ["/", "/r0"])
        self.assertEqual(self.aws.get_stage(restApiId="filed", stageName="prod")["variables"], {"a": "b"})
        self.assertIn("/r0", json.load(self.aws.get_export(restApiId="filed", stageName="prod", exportType="oas30")["body"])["paths"])
        self.assertIn("read-only", self.refusal(self.aws.delete_rest_api, restApiId="filed")[1])
        plain = next(api["ApiId"] for api in self.v2.get_apis()["Items"] if api["Name"] == "plain")
        self.assertEqual([route["RouteKey"] for route in self.v2.get_routes(ApiId=plain)["Items"]], ["GET /hello"])
        self.assertIn("read-only", self.refusal(self.v2.create_route, ApiId=plain, RouteKey="GET /a")[1])


class Rest(Managed):
    def test_edits_take_effect_at_a_deployment_and_one_command_rolls_back(self):
        api, place = self.deployed("one")
        first = self.aws.get_stage(restApiId=api, stageName="prod")["deploymentId"]
        respond_with(self.aws, place, "two $context.deploymentId")
        self.assertEqual(text(self.gateway, api), "one")
        second = self.aws.create_deployment(restApiId=api, stageName="prod")["id"]
        self.aws.create_stage(restApiId=api, stageName="old", deploymentId=first)
        self.assertEqual([text(self.gateway, api, path) for path in ("/prod/", "/old/")], [f"two {second}", "one"])
        subprocess.run([deployers.TOOLS / "bin/aws", "apigateway", "update-stage", "--rest-api-id", api, "--stage-name", "prod",
                        "--patch-operations", f"op=replace,path=/deploymentId,value={first}"],
                       env=deployers.tool_environment(self.gateway), check=True, capture_output=True)
        self.assertEqual(text(self.gateway, api), "one")
        self.aws.delete_stage(restApiId=api, stageName="prod")
        self.assertEqual([text(self.gateway, api, path) for path in ("/prod/", "/old/")], [403, "one"])
        self.aws.delete_rest_api(restApiId=api)
        self.assertEqual(text(self.gateway, api, "/old/"), 404)

    def test_the_address_that_tools_print_is_routed_and_the_real_one_is_shown(self):
        aws = client(self.gateway, region="eu-west-1")
        api = mock_api(aws, "one")["restApiId"]
        aws.create_deployment(restApiId=api, stageName="prod")
        for region in ("eu-west-1", "us-east-1"):
            self.assertEqual(text(self.gateway, api, host=f"{api}.execute-api.{region}.amazonaws.com"), "one")
        url = f"http://{api}.execute-api.localhost:{self.gateway.port()}/prod"
        row = next(row for row in admin(self.gateway, "/deployments")["deployments"] if row["id"] == api)
        self.assertEqual((row["urls"], row["nodes"]["a"]["state"]), ([url], "applied"))
        listed = subprocess.run([binary(), "deployments", "--config", self.gateway.path], capture_output=True, text=True, check=True)
        self.assertIn(url, listed.stdout)
        self.assertIn(url, self.gateway.admin("/ui?view=deployments", fields=deployers.AUTHORIZED).text)

    def test_a_canary_serves_its_deployment_and_variables_until_it_is_promoted(self):
        api, place = self.deployed("one $stageVariables.v")
        respond_with(self.aws, place, "two $stageVariables.v")
        self.aws.create_deployment(restApiId=api, stageName="prod", variables={"v": "stage"},
                                   canarySettings={"percentTraffic": 100, "stageVariableOverrides": {"v": "canary"}})
        self.assertEqual(text(self.gateway, api), "two canary")
        self.patch_stage(api, replace("/canarySettings/percentTraffic", "0"))
        self.assertEqual(text(self.gateway, api), "one stage")
        self.patch_stage(api, {"op": "copy", "from": "/canarySettings/deploymentId", "path": "/deploymentId"},
                         {"op": "remove", "path": "/canarySettings"})
        self.assertEqual(text(self.gateway, api), "two stage")

    def test_method_settings_cache_and_throttle_and_a_flush_empties_the_cache(self):
        api, _ = self.proxy()
        self.aws.create_deployment(restApiId=api, stageName="prod", cacheClusterEnabled=True)
        self.patch_stage(api, replace("/*/*/caching/enabled", "true"), replace("/*/*/logging/loglevel", "INFO"))
        self.assertEqual([text(self.gateway, api) for _ in range(2)], ["1", "1"])
        self.aws.flush_stage_cache(restApiId=api, stageName="prod")
        self.assertEqual([text(self.gateway, api) for _ in range(2)], ["2", "2"])
        self.patch_stage(api, replace("/~1/GET/throttling/rateLimit", "0.001"), replace("/~1/GET/throttling/burstLimit", "1"))
        self.assertEqual([call(self.gateway, api, "/prod/").status for _ in range(2)], [200, 429])
        self.assertIn("Invalid stage variable", self.refusal(lambda: self.patch_stage(api, replace("/variables/a-b", "c")))[1])

    def test_keys_and_plans_decide_who_may_call_and_how_often(self):
        api, _ = self.deployed(apiKeyRequired=True)
        key = self.aws.create_api_key(name="acme", enabled=True)
        plan = self.aws.create_usage_plan(name="gold", apiStages=[{"apiId": api, "stage": "prod"}], quota={"limit": 2, "period": "MONTH"},
                                          throttle={"rateLimit": 100.5, "burstLimit": 100})["id"]

        def status():
            return call(self.gateway, api, "/prod/", [("x-api-key", key["value"])]).status
        self.assertEqual(status(), 403)
        self.aws.create_usage_plan_key(usagePlanId=plan, keyId=key["id"], keyType="API_KEY")
        self.assertEqual([status() for _ in range(3)], [200, 200, 429])
        extended = self.aws.update_usage(usagePlanId=plan, keyId=key["id"], patchOperations=[replace("/remaining", "5")])
        self.assertEqual(status(), 200)
        usage = self.aws.get_usage(usagePlanId=plan, startDate=extended["startDate"], endDate=extended["endDate"])
        self.assertEqual(usage["items"], {key["id"]: [[3, 4]]})
        self.aws.update_api_key(apiKey=key["id"], patchOperations=[replace("/enabled", "false")])
        self.assertEqual(status(), 403)
        imported = self.aws.import_api_keys(format="csv", body=f"Name,Key,Enabled,UsagePlanIds\nnew,{'k' * 24},true,{plan}\n")
        self.assertEqual((len(imported["ids"]), call(self.gateway, api, "/prod/", [("x-api-key", "k" * 24)]).status), (1, 200))

    def test_a_key_import_stores_descriptions_and_names_ignored_columns(self):
        body = f"name;key;Description;Disabled\nsheet;{'s' * 24};from a sheet;true\n"
        with self.assertRaisesRegex(ClientError, "ignored: `Disabled`"):
            self.aws.import_api_keys(format="csv", body=body, failOnWarnings=True)
        imported = self.aws.import_api_keys(format="csv", body=body)
        self.assertRegex("".join(imported["warnings"]), "ignored: `Disabled`[.]")
        self.assertEqual(self.aws.get_api_key(apiKey=imported["ids"][0])["description"], "from a sheet")

    def test_protections_of_methods_and_of_the_api_are_enforced(self):
        api, place = self.deployed(authorizationType="AWS_IAM")
        self.assertEqual(text(self.gateway, api), 403)
        uri = "arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/absent/invocations"
        authorizer = self.aws.create_authorizer(restApiId=api, name="guard", type="TOKEN", authorizerUri=uri,
                                                identitySource="method.request.header.Authorization")["id"]
        self.aws.update_method(**place, patchOperations=[replace("/authorizationType", "CUSTOM"), replace("/authorizerId", authorizer)])
        self.aws.create_deployment(restApiId=api, stageName="prod")
        response = call(self.gateway, api, "/prod/", [("Authorization", "anything")])
        self.assertEqual(response.status, 500)
        self.assertNotIn(b"absent", response.body)
        self.aws.update_method(**place, patchOperations=[replace("/authorizationType", "NONE")])
        policy = {"Version": "2012-10-17", "Statement": [
            {"Effect": "Deny", "Principal": "*", "Action": "execute-api:Invoke", "Resource": resource}
            for resource in ("execute-api:/*", "arn:aws:execute-api:*:444455556666:*")]}
        self.assertIn("Invalid policy", self.refusal(self.aws.update_rest_api, restApiId=api,
                                                     patchOperations=[replace("/policy", '{"Statement": [{"Effect": "Maybe"}]}')])[1])
        self.aws.update_rest_api(restApiId=api, patchOperations=[replace("/policy", json.dumps(policy))])
        self.aws.create_deployment(restApiId=api, stageName="prod")
        self.assertEqual(text(self.gateway, api), 403)
        wait_until(lambda: "statement 2 of the resource policy names" in self.gateway.process.output, "the node warns")

    def test_models_and_validators_check_bodies(self):
        api, place = self.deployed()
        self.aws.create_model(restApiId=api, name="Price", contentType="application/json", schema='{"type": "number"}')
        order = {"type": "object", "definitions": {"id": {"type": "string"}}, "properties": {
            "id": {"$ref": "#/definitions/id"}, "price": {"$ref": f"https://apigateway.amazonaws.com/restapis/{api}/models/Price"}}}
        self.aws.create_model(restApiId=api, name="Order", contentType="application/json", schema=json.dumps(order))
        validator = self.aws.create_request_validator(restApiId=api, validateRequestBody=True)["id"]
        post = {**place, "httpMethod": "POST"}
        self.aws.put_method(**post, authorizationType="NONE", requestValidatorId=validator, requestModels={"application/json": "Order"})
        self.assertIn("No integration", self.refusal(self.aws.create_deployment, restApiId=api)[1])
        self.aws.put_integration(**post, type="HTTP_PROXY", integrationHttpMethod="POST", uri=self.url)
        self.aws.put_gateway_response(restApiId=api, responseType="BAD_REQUEST_BODY", statusCode="422")
        self.aws.create_deployment(restApiId=api, stageName="prod")
        statuses = [call(self.gateway, api, "/prod/", [("Content-Type", "application/json")], "POST", body).status
                    for body in (b'{"id": "a", "price": 1}', b'{"price": "a"}', b'{"id": 1}')]
        self.assertEqual(statuses, [200, 422, 422])

    def test_a_vpc_link_leads_to_the_upstream_of_its_name(self):
        link = self.aws.create_vpc_link(name="orders", targetArns=["arn:aws:elasticloadbalancing:us-east-1:1:loadbalancer/net/a/b"])["id"]
        api, _ = self.proxy(connectionType="VPC_LINK", connectionId=link, uri="http://orders.invalid/a")
        self.aws.create_deployment(restApiId=api, stageName="prod")
        self.assertEqual(text(self.gateway, api), "1")

    def test_a_domain_maps_paths_to_stages_and_cannot_take_a_configured_host(self):
        api, _ = self.deployed("mapped")
        self.assertEqual(self.refusal(self.aws.create_domain_name, domainName="plain.test")[0], "ConflictException")
        self.aws.create_domain_name(domainName="shop.test")
        self.aws.create_base_path_mapping(domainName="shop.test", basePath="v1", restApiId=api, stage="prod")
        self.v2.create_api_mapping(DomainName="shop.test", ApiId="filed", Stage="prod")
        self.assertEqual([text(self.gateway, api, path, host="shop.test") for path in ("/v1/", "/r0")], ["mapped", "filed"])
        self.assertIn("shop.test", self.refusal(self.aws.delete_stage, restApiId=api, stageName="prod")[1])
        self.aws.update_rest_api(restApiId=api, patchOperations=[replace("/disableExecuteApiEndpoint", "true")])
        self.aws.create_deployment(restApiId=api, stageName="prod")
        self.assertEqual([text(self.gateway, api), text(self.gateway, api, "/v1/", host="shop.test")], [403, "mapped"])
        self.aws.delete_domain_name(domainName="shop.test")
        self.assertEqual(text(self.gateway, api, "/v1/", host="shop.test"), 404)

    def test_a_domain_with_mutual_tls_needs_its_trust_store_and_a_certificate(self):
        api, _ = self.deployed("guarded")
        mutual = {"domainName": "partners.test", "mutualTlsAuthentication": {"truststoreUri": "s3://trust/unknown.pem"}}
        self.assertIn("trust_stores", self.refusal(self.aws.create_domain_name, **mutual)[1])
        self.aws.create_domain_name(**{**mutual, "mutualTlsAuthentication": {"truststoreUri": STORE}})
        self.aws.create_base_path_mapping(domainName="partners.test", restApiId=api, stage="prod")
        self.assertEqual(text(self.gateway, api, "/", host="partners.test"), 403)
        self.aws.update_domain_name(domainName="partners.test", patchOperations=[replace("/mutualTlsAuthentication/truststoreUri", "")])
        self.assertEqual(text(self.gateway, api, "/", host="partners.test"), "guarded")

    def test_a_merge_keeps_other_resources_and_an_export_imports_again(self):
        api, place = self.deployed("root")
        self.aws.put_rest_api(restApiId=api, mode="merge", body=document("merged"))
        self.aws.create_deployment(restApiId=api, stageName="prod")
        exported = self.aws.get_export(restApiId=api, stageName="prod", exportType="swagger", accepts="application/yaml",
                                       parameters={"extensions": "apigateway"})["body"].read()
        self.assertEqual(sorted(yaml.safe_load(exported)["paths"]), ["/", "/r0"])
        copy = self.aws.import_rest_api(body=exported)["id"]
        self.aws.create_deployment(restApiId=copy, stageName="prod")
        self.assertEqual([text(self.gateway, a, path) for a in (api, copy) for path in ("/prod/", "/prod/r0")], ["root", "merged"] * 2)
        self.assertEqual(self.aws.get_method(**place)["httpMethod"], "GET")

    def test_a_test_invocation_calls_the_undeployed_method_without_authorization(self):
        _, place = self.proxy(uri=f"{self.url}/${{stageVariables.where}}")
        self.aws.update_method(**place, patchOperations=[replace("/authorizationType", "AWS_IAM")])
        result = self.aws.test_invoke_method(**place, pathWithQueryString="/?a=b", stageVariables={"where": "there"})
        self.assertEqual((result["status"], result["body"], self.seen[0].target), (200, "1", "/there?a=b"))
        self.assertIn(f"Sending request to {self.url}/there", result["log"])

    def test_paging_skips_nothing_while_items_are_deleted(self):
        api = self.aws.create_rest_api(name="paged")["id"]
        made = [self.aws.create_request_validator(restApiId=api, name=f"v{number}")["id"] for number in range(7)]
        seen = []
        for page in self.aws.get_paginator("get_request_validators").paginate(restApiId=api, PaginationConfig={"PageSize": 3}):
            for item in page["items"]:
                seen.append(item["id"])
                self.aws.delete_request_validator(restApiId=api, requestValidatorId=item["id"])
        self.assertCountEqual(seen, made)

    def test_tags_are_set_and_removed_by_arn(self):
        api, _ = self.deployed()
        for arn in (f"arn:aws:apigateway:us-east-1::/restapis/{api}", f"arn:aws:apigateway:us-east-1::/restapis/{api}/stages/prod"):
            self.aws.tag_resource(resourceArn=arn, tags={"a": "1", "b": "2"})
            self.aws.untag_resource(resourceArn=arn, tagKeys=["a"])
            self.assertEqual(self.aws.get_tags(resourceArn=arn)["tags"], {"b": "2"})
        self.assertEqual(self.aws.get_rest_api(restApiId=api)["tags"], {"b": "2"})


class Version2(Managed):
    def test_an_http_api_deploys_itself_with_every_change(self):
        made = self.v2.create_api(Name="quick", ProtocolType="HTTP", Target=self.url, RouteKey="GET /a",
                                  CorsConfiguration={"AllowOrigins": ["https://shop.test"]})
        api = made["ApiId"]
        self.assertEqual(made["ApiEndpoint"], f"http://{api}.execute-api.localhost:{self.gateway.port()}")
        response = call(self.gateway, api, "/a", [("Origin", "https://shop.test")])
        self.assertEqual((response.status, response.get("access-control-allow-origin")), (200, "https://shop.test"))
        route = self.v2.get_routes(ApiId=api)["Items"][0]
        self.assertEqual(self.refusal(self.v2.create_route, ApiId=api, RouteKey="GET /a")[0], "ConflictException")
        used = route["Target"].removeprefix("integrations/")
        self.assertEqual(self.refusal(self.v2.delete_integration, ApiId=api, IntegrationId=used)[0], "ConflictException")
        authorizer = self.v2.create_authorizer(
            ApiId=api, Name="jwt", AuthorizerType="JWT", IdentitySource=["$request.header.Authorization"],
            JwtConfiguration={"Issuer": self.url, "Audience": ["shop"]})["AuthorizerId"]
        self.v2.update_route(ApiId=api, RouteId=route["RouteId"], AuthorizationType="JWT", AuthorizerId=authorizer)
        self.assertEqual(text(self.gateway, api, "/a"), 401)
        self.v2.delete_route(ApiId=api, RouteId=route["RouteId"])
        self.assertEqual(text(self.gateway, api, "/a"), 404)

    def test_an_exported_http_api_imports_again_and_waits_for_a_deployment(self):
        source = self.v2.create_api(Name="source", ProtocolType="HTTP", Target=self.url, RouteKey="ANY /a/{rest+}")["ApiId"]
        body = self.v2.export_api(ApiId=source, Specification="OAS30", OutputType="YAML")["body"].read().decode()
        api = self.v2.import_api(Body=body)["ApiId"]
        self.v2.create_stage(ApiId=api, StageName="prod")
        self.assertEqual(text(self.gateway, api, "/prod/a/b"), 404)
        self.v2.create_deployment(ApiId=api, StageName="prod")
        self.assertEqual(text(self.gateway, api, "/prod/a/b"), "1")
        self.v2.update_stage(ApiId=api, StageName="prod",
                             RouteSettings={"ANY /a/{rest+}": {"ThrottlingRateLimit": 0.001, "ThrottlingBurstLimit": 1}})
        self.assertEqual([text(self.gateway, api, "/prod/a/b") for _ in range(2)], ["2", 429])

    def test_a_websocket_api_routes_messages(self):
        api = self.v2.create_api(Name="chat", ProtocolType="WEBSOCKET", RouteSelectionExpression="$request.body.action")["ApiId"]
        integration = self.v2.create_integration(ApiId=api, IntegrationType="MOCK", TemplateSelectionExpression="\\$default",
                                                 RequestTemplates={"$default": '{"statusCode": 200}'})["IntegrationId"]
        self.v2.create_integration_response(ApiId=api, IntegrationId=integration, IntegrationResponseKey="$default",
                                            TemplateSelectionExpression="\\$default", ResponseTemplates={"$default": "pong"})
        route = self.v2.create_route(ApiId=api, RouteKey="ping", Target=f"integrations/{integration}")["RouteId"]
        self.v2.create_route_response(ApiId=api, RouteId=route, RouteResponseKey="$default")
        self.v2.create_stage(ApiId=api, StageName="prod", DeploymentId=self.v2.create_deployment(ApiId=api)["DeploymentId"],
                             RouteSettings={"ping": {"ThrottlingRateLimit": 100, "ThrottlingBurstLimit": 100}})
        self.assertEqual(self.exchange(api), "pong")
        operation = {"x-tidegate-websocket": {"twoWay": True}, "x-amazon-apigateway-integration": {
            "type": "mock", "responses": {"$default": {"responseTemplates": {"$default": "imported"}}}}}
        self.v2.reimport_api(ApiId=api, Body=json.dumps({
            "openapi": "3.0.1", "info": {"title": "chat"}, "x-tidegate-websocket": {"routeSelectionExpression": "$request.body.action"},
            "paths": {"/ping": {"x-amazon-apigateway-any-method": operation}}}))
        self.v2.create_deployment(ApiId=api, StageName="prod")
        self.assertEqual(self.exchange(api), "imported")

    def exchange(self, api):
        socket = websocket.create_connection(f"ws://{loopback(self.gateway.port())}/prod", host=f"{api}.execute-api.localhost", timeout=15)
        self.addCleanup(socket.close)
        socket.send('{"action": "ping"}')
        return socket.recv()


if __name__ == "__main__":
    unittest.main()
