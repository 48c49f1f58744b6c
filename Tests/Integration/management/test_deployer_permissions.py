"""What a deployer may use of the configuration (grants), and of what other deployers have created (scopes)."""
import json
import subprocess
import tarfile

from support import deployers
from support.aws_mock import Service
from support.deployer_case import ALLOW_ALL, CUSTOMER, Case, Key, configuration, document, mock, node, proxy, route
from support.deployers import AUTHORIZED, ClientError, admin, replace, text
from support.harness import ROOT, Gateway, binary, free_port, loopback, wait_until
from support.isolated_cluster import handler, zipped
from support.moto_server import KEYS

GRANTS = {"hosts": ["*.tenants.test"], "apis": ["orders"], "functions": ["billing"], "roles": ["operator"], "upstreams": ["ledger"],
          "aws_credentials": True, "private_listeners": True}


def function(name, account="000000000000"):
    arn = f"arn:aws:lambda:us-east-1:{account}:function:{name}"
    uri = f"arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/{arn}/invocations"
    return route(type="aws_proxy", httpMethod="POST", uri=uri)


def reload(gateway):
    gateway.write(gateway.config)
    response = gateway.admin("/reload", "POST", AUTHORIZED, "{}")
    assert response.status == 200, response.text


def status(gateway):
    done = subprocess.run([binary(), "status", "--config", gateway.path], capture_output=True, text=True, timeout=60,
                          env={"DSN_TOKEN": "unused"})
    return done.returncode, done.stdout + done.stderr


class WithoutGrants(Case):
    """The configuration is one that release 0.2.0 accepts."""

    @classmethod
    def setUpClass(cls):
        cls.aws = cls.enterClassContext(Service(lambda _: (200, {}, b"{}")))
        cls.credential_server = f"http://{loopback(free_port())}"
        cls.gateway = cls.enterClassContext(
            node(configuration({}), AWS_ENDPOINT_URL=cls.aws.url, AWS_CONTAINER_CREDENTIALS_FULL_URI=cls.credential_server))
        cls.ci = Key(cls.gateway)

    def test_no_domain_overlaps_a_configured_host_or_the_host_of_an_api(self):
        for name in ("acme.tenants.test", "ACME.Tenants.test", "a.b.tenants.test", "*.shop.test", "*.execute-api.localhost",
                     "orders-vpce-1.execute-api.localhost", "orders.execute-api.eu-west-1.amazonaws.com"):
            with self.subTest(name):
                self.denied("hosts", self.ci.rest.create_domain_name, domainName=name)
                self.denied("hosts", self.ci.v2.create_domain_name, DomainName=name)
        for name in ("orders.shop.test", "orders.execute-api.us-east-1.amazonaws.com", "ORDERS.execute-api.localhost"):
            with self.subTest(name), self.assertRaisesRegex(ClientError, "ConflictException"):
                self.ci.rest.create_domain_name(domainName=name)
        self.ci.rest.create_domain_name(domainName="free.shop.test")
        self.ci.map("free.shop.test", self.ci.deploy("own", {"/": mock("own")}))
        self.assertEqual(text(self.gateway, None, "/", host="free.shop.test"), "own")

    def test_a_configured_api_cannot_be_mapped_tested_or_given_a_plan(self):
        own = self.ci.deploy("own", {"/": mock("own")})
        self.ci.rest.create_domain_name(domainName="door.test")
        self.denied("apis", self.ci.map, "door.test", "orders")
        self.denied("apis", self.ci.v2.create_api_mapping, DomainName="door.test", ApiId="orders", Stage="prod")
        self.ci.map("door.test", own)
        self.denied("apis", self.ci.rest.update_base_path_mapping, domainName="door.test", basePath="(none)",
                    patchOperations=[replace("/restapiId", "orders")])
        self.denied("apis", self.ci.rest.create_usage_plan, name="mine", apiStages=[{"apiId": "orders", "stage": "prod"}])
        keyed = next(item["id"] for item in self.ci.rest.get_resources(restApiId="orders")["items"] if item["path"] == "/keyed")
        self.denied("apis", self.ci.rest.test_invoke_method, restApiId="orders", resourceId=keyed, httpMethod="GET")

    def test_a_key_cannot_join_a_configured_plan_or_disable_a_configured_key(self):
        key = self.ci.rest.create_api_key(enabled=True)
        with self.assertRaisesRegex(ClientError, "NotFoundException"):
            self.ci.rest.create_usage_plan_key(usagePlanId="gold", keyId=key["id"], keyType="API_KEY")
        with self.assertRaisesRegex(ClientError, "ConflictException"):
            self.ci.rest.create_api_key(value=CUSTOMER, enabled=False)
        found = [text(self.gateway, "orders", "/prod/keyed", fields=[("x-api-key", value)]) for value in (key["value"], CUSTOMER)]
        self.assertEqual(found, [403, "keyed"])

    def test_the_secrets_of_a_configured_api_are_masked(self):
        rest = self.ci.rest
        self.assertEqual(rest.get_stage(restApiId="orders", stageName="prod")["variables"],
                         {"colour": "blue", "db_password": "***", "dsn": "***"})
        export = rest.get_export(restApiId="orders", stageName="prod", exportType="oas30", parameters={"extensions": "apigateway"})
        clone = rest.create_rest_api(name="clone", cloneFrom="orders")["id"]
        for shown in (export["body"].read(), *(rest.get_resources(restApiId=api, embed=["methods"]) for api in ("orders", clone))):
            self.assertIn("/hook", str(shown))
            self.assertNotIn("marker", str(shown))

    def test_the_logs_of_the_configuration_are_closed(self):
        for group in ("/aws/lambda/billing", "API-Gateway-Execution-Logs_orders/prod", "API-Gateway-Access-Logs_plain/default",
                      "/tidegate/access"):
            with self.subTest(group):
                self.denied("log group", self.ci.logs.filter_log_events, logGroupName=group)
                self.denied("log group", self.ci.logs.create_log_group, logGroupName=group)

    def test_a_route_reaches_nothing_of_the_operator(self):
        port = self.gateway.admin_port
        link = self.ci.rest.create_vpc_link(name="ledger", targetArns=["arn:aws:elasticloadbalancing:us-east-1:0:x"])["id"]
        routes = [("functions", function("billing")), ("aws_credentials", function("remote", "111122223333")),
                  ("aws_credentials", route(type="aws", httpMethod="POST", uri="arn:aws:apigateway:us-east-1:sns:action/Publish")),
                  ("aws_credentials", proxy(self.credential_server)),
                  ("upstreams", proxy("http://ledger/", connectionType="VPC_LINK", connectionId=link)),
                  ("private_listeners", proxy(f"http://127.0.0.1:{self.gateway.port(1)}/")),
                  *(("admin_api", proxy(f"http://{host}:{port}/healthz"))
                    for host in ("127.0.0.1", "LOCALHOST", "127.1", "[::ffff:7f00:1]"))]
        for grant, path in routes:
            with self.subTest(str(path)):
                api = self.ci.rest.import_rest_api(body=document("reach", {"/": path}))
                self.denied(grant, self.ci.rest.create_deployment, restApiId=api["id"], stageName="prod")
                self.denied(grant, self.ci.rest.test_invoke_method, restApiId=api["id"], resourceId=api["rootResourceId"], httpMethod="GET")
        self.denied("admin_api", self.ci.v2.create_api, Name="quick", ProtocolType="HTTP", Target=f"http://127.0.0.1:{port}/")
        self.assertEqual(self.aws.calls, [])

    def test_stage_variables_and_authorizers_are_no_way_round(self):
        target = loopback(self.gateway.admin_port)
        api = self.ci.deploy("variable", {"/": proxy("http://${stageVariables.host}/")}, {"host": loopback(9)})
        for path in ("/variables/host", "/canarySettings/stageVariableOverrides/host"):
            self.denied("admin_api", self.ci.rest.update_stage, restApiId=api, stageName="prod", patchOperations=[replace(path, target)])
        uri = function("billing")["get"]["x-amazon-apigateway-integration"]["uri"]
        for grant, authorizer in (
                ("functions", {"type": "request", "authorizerUri": uri, "authorizerPayloadFormatVersion": "2.0"}),
                ("admin_api", {"type": "jwt", "jwtConfiguration": {"issuer": f"http://{target}/x", "audience": ["a"]}})):
            scheme = {"type": "oauth2" if grant == "admin_api" else "apiKey", "name": "Authorization", "in": "header", "flows": {},
                      "x-amazon-apigateway-authorizer": {"identitySource": "$request.header.Authorization", **authorizer}}
            paths = {"/": route("own", type="http_proxy", httpMethod="GET", uri=f"http://{loopback(9)}/", payloadFormatVersion="1.0")}
            api = self.ci.v2.import_api(Body=document("guarded", paths, components={"securitySchemes": {"own": scheme}}))["ApiId"]
            self.denied(grant, self.ci.v2.create_stage, ApiId=api, StageName="prod", AutoDeploy=True)

    def test_the_roles_of_the_operator_cannot_be_widened_or_used(self):
        self.assertEqual(self.gateway.admin("/iam/put", "POST", AUTHORIZED, '{"role": "stored"}').status, 200)
        for role in ("operator", "stored"):
            self.denied("roles", self.ci.iam.create_role, RoleName=role, AssumeRolePolicyDocument=ALLOW_ALL)
            self.denied("roles", self.ci.upload, "borrower", f"path/{role}")
        self.denied("functions", self.ci.upload, "billing", "service")

    def test_a_role_calls_managed_apis_only_and_is_not_the_operator_s_of_a_later_day(self):
        credentials = self.ci.caller("caller")
        own = self.ci.deploy("own", {"/signed": mock("signed", "iam")})
        self.assertEqual([self.signed(own, credentials), self.signed("orders", credentials)], ["signed", 403])
        self.assertNotIn(KEYS["AWS_SECRET_ACCESS_KEY"], str(self.ci.environment("caller")))
        self.assertEqual(self.gateway.admin("/iam/put", "POST", AUTHORIZED, '{"role": "caller"}').status, 200)
        wait_until(lambda: self.ci.credentials("caller")[2] is None, "the function has lost the role")
        session = json.loads(self.gateway.admin("/iam/sessions/create", "POST", AUTHORIZED, '{"role": "caller"}').text)
        self.assertEqual(self.signed(own, [session[name] for name in ("access_key_id", "secret_access_key", "session_token")]), 403)


class OpenAdminListener(Case):
    def test_the_routes_of_a_node_reach_neither_its_own_nor_its_peer_s(self):
        def start(name, seeds):
            config = deployers.settings(name, seeds)
            del config["admin"]["token"]
            return self.enterContext(Gateway(config))
        a = start("a", [])
        b = start("b", [a.config["cluster"]["listen"]])
        wait_until(lambda: len(deployers.alive(a)) == len(deployers.alive(b)) == 2, "the nodes see each other")
        ci, url = Key(a), f"http://127.0.0.1:{b.admin_port}/config"
        rest, http = ci.deploy("peer", {"/": proxy(url)}), ci.v2.create_api(Name="peer", ProtocolType="HTTP", Target=url)["ApiId"]
        self.assertEqual([text(gateway, api, "/prod/") for gateway in (a, b) for api in (rest, http)], [403, 403, 500, 500])
        self.assertEqual(b.admin("/config").status, 200)


class WithGrants(Case):
    def test_each_grant_opens_one_thing_until_a_reload_takes_it_back(self):
        aws = self.enterContext(Service(lambda _: (200, {}, b'{"statusCode": 200, "body": "remote"}')))
        config = configuration({"trusted": GRANTS | {"admin_api": True}})
        self.gateway = gateway = self.enterContext(node(config, AWS_ENDPOINT_URL=aws.url))
        key = Key(gateway, "trusted")
        api = key.deploy("all", {"/": mock("own"), "/billing": function("billing"), "/remote": function("remote", "111122223333"),
                                 "/admin": proxy(f"http://127.0.0.1:{gateway.admin_port}/healthz?format=text")})
        for domain, target in (("acme.tenants.test", api), ("door.test", "orders")):
            key.rest.create_domain_name(domainName=domain)
            key.map(domain, target)
        plan = key.rest.create_usage_plan(name="mine", apiStages=[{"apiId": "orders", "stage": "prod"}])["id"]
        made = key.rest.create_api_key(enabled=True)
        self.denied("apis", Key(gateway).rest.create_usage_plan_key, usagePlanId=plan, keyId=made["id"], keyType="API_KEY")
        key.rest.create_usage_plan_key(usagePlanId=plan, keyId=made["id"], keyType="API_KEY")
        credentials = key.caller("caller")
        key.upload("borrower", "operator")
        self.assertIsNotNone(key.credentials("borrower")[2])
        self.assertEqual(key.rest.get_stage(restApiId="orders", stageName="prod")["variables"]["db_password"], "marker-in-variable")

        def responses():
            return [*(text(gateway, api, f"/prod/{path}") for path in ("", "billing", "remote", "admin")),
                    text(gateway, None, "/", host="acme.tenants.test") == "own", text(gateway, None, "/", host="door.test"),
                    text(gateway, "orders", "/prod/keyed", fields=[("x-api-key", made["value"])]), self.signed("orders", credentials)]
        self.assertEqual(responses(), ["own", "billed", "remote", "ok\n", True, "marker-in-template", "keyed", "signed"])
        self.assertEqual(admin(gateway, "/overview")["problems"], [])
        del config["admin"]["permissions"]
        reload(gateway)
        self.assertEqual(responses(), ["own", 500, 500, 500, False, 404, 403, 403])
        wait_until(lambda: key.credentials("borrower")[2] is None, "the function has lost the role")
        self.assertEqual([problem["kind"] for problem in admin(gateway, "/overview")["problems"]], ["not_served"] * 4)
        key.rest.delete_domain_name(domainName="door.test")

    def test_a_listed_star_reserves_every_host(self):
        config = deployers.settings(apis=[{"name": "all", "hosts": ["*"], "routes": {"GET /": {"mock": 200}}}])
        self.denied("hosts", deployers.client(self.enterContext(Gateway(config))).create_domain_name, domainName="any.test")

    def test_a_misspelled_key_or_pattern_is_an_error(self):
        gateway = self.enterContext(Gateway(deployers.settings()))
        for permissions, message in (({"AKIDTYPO": {}}, "admin.deployers"), ({deployers.KEY: {"apis": ["a*b"]}}, "one `*`"),
                                     ({deployers.KEY: {"prefixes": []}}, "prefixes")):
            gateway.write({**gateway.config, "admin": {**gateway.config["admin"], "permissions": permissions}})
            self.assertIn(message, gateway.admin("/reload", "POST", AUTHORIZED, "{}").text)


class Scopes(Case):
    @classmethod
    def setUpClass(cls):
        shared = ["shared.test"]
        permissions = {"red": {"prefixes": ["red-"], "hosts": shared}, "blue": {"prefixes": ["blue-"], "hosts": shared},
                       "reader": {"read_only": True}}
        cls.gateway = cls.enterClassContext(node(configuration(permissions)))
        cls.red, blue, cls.reader = (Key(cls.gateway, name) for name in permissions)
        cls.blue = blue
        blue.s3.create_bucket(Bucket="blue-code")
        blue.s3.put_object(Bucket="blue-code", Key="code.zip", Body=zipped({"index.js": handler("'blue'")}))
        cls.code = {"S3Bucket": "blue-code", "S3Key": "code.zip"}
        cls.layer = blue.functions.publish_layer_version(LayerName="blue-layer", Content=cls.code)["LayerVersionArn"]
        blue.iam.create_role(RoleName="blue-role", AssumeRolePolicyDocument=ALLOW_ALL)
        blue.upload("blue-f", "blue-role", Code=cls.code, Environment={"Variables": {"A": "marker"}})
        cls.api = blue.deploy("blue-api", {"/": function("blue-f"), "/signed": mock("marker", "iam")}, {"a": "marker"})
        cls.plan = blue.rest.create_usage_plan(name="blue-plan", apiStages=[{"apiId": cls.api, "stage": "prod"}])["id"]
        cls.key = blue.rest.create_api_key(name="blue-key", value="marker" * 4)["id"]
        blue.rest.create_usage_plan_key(usagePlanId=cls.plan, keyId=cls.key, keyType="API_KEY")
        blue.logs.create_log_group(logGroupName="/aws/lambda/blue-f")
        blue.events.put_rule(Name="blue-rule", ScheduleExpression="rate(1 day)")
        blue.stack("blue-stack", {"Logs": {"Type": "AWS::Logs::LogGroup"}}, Outputs={"A": {"Value": "a", "Export": {"Name": "blue-a"}}})

    @staticmethod
    def listings(key):
        pages = [key.rest.get_rest_apis(), key.rest.get_api_keys(), key.rest.get_usage_plans(), key.functions.list_functions(),
                 key.functions.list_layers(), key.iam.list_roles(), key.s3.list_buckets(), key.logs.describe_log_groups(),
                 key.events.list_rules(), key.stacks.list_stacks(), key.stacks.list_exports()]
        return [str(page) for page in pages]

    def test_listings_have_only_the_scope(self):
        self.assertEqual([page for page in self.listings(self.blue) if "blue-" not in page or "Orders" in page], [])
        self.assertEqual([page for page in self.listings(self.red) if "blue-" in page], [])

    def test_nothing_of_another_team_can_be_read_called_or_changed(self):
        red, api = self.red, {"restApiId": self.api}
        for operation, arguments in (
                (red.rest.get_rest_api, api), (red.rest.delete_rest_api, api), (red.rest.get_stage, {**api, "stageName": "prod"}),
                (red.rest.create_rest_api, {"name": "red-clone", "cloneFrom": self.api}),
                (red.rest.tag_resource, {"resourceArn": f"arn:aws:apigateway:us-east-1::/apikeys/{self.key}", "tags": {"a": "b"}}),
                (red.rest.get_api_key, {"apiKey": self.key}), (red.rest.get_usage_plan_keys, {"usagePlanId": self.plan}),
                (red.rest.create_usage_plan, {"name": "red-plan", "apiStages": [{"apiId": self.api, "stage": "prod"}]}),
                (red.rest.create_usage_plan_key, {"usagePlanId": self.plan, "keyType": "API_KEY",
                                                  "keyId": red.rest.create_api_key(name="red-key")["id"]}),
                (red.rest.update_account, {"patchOperations": [replace("/cloudwatchRoleArn", "a")]}),
                (red.functions.invoke, {"FunctionName": "blue-f"}), (red.functions.get_function, {"FunctionName": "blue-f"}),
                (red.functions.publish_layer_version, {"LayerName": "red-layer", "Content": self.code}),
                (red.iam.put_role_policy, {"RoleName": "blue-role", "PolicyName": "a", "PolicyDocument": ALLOW_ALL}),
                (red.s3.get_object, {"Bucket": "blue-code", "Key": "code.zip"}), (red.s3.put_object, {"Bucket": "blue-code", "Key": "a"}),
                (red.s3.create_multipart_upload, {"Bucket": "blue-code", "Key": "a"}), (red.events.delete_rule, {"Name": "blue-rule"}),
                (red.logs.filter_log_events, {"logGroupName": "/aws/lambda/blue-f"}),
                (red.logs.filter_log_events, {"logGroupName": f"API-Gateway-Execution-Logs_{self.api}/prod"}),
                (red.stacks.get_template, {"StackName": "blue-stack"}), (red.stacks.delete_stack, {"StackName": "blue-stack"})):
            with self.subTest(operation.__name__):
                if operation == red.rest.get_usage_plan_keys:
                    self.assertEqual(operation(**arguments)["items"], [])
                else:
                    self.denied("red-", operation, **arguments)
        self.denied("roles", red.upload, "red-f", "blue-role")
        self.denied("functions", red.deploy, "red-api", {"/": function("blue-f")})
        with self.assertRaisesRegex(ClientError, "does not exist"):
            red.upload("red-f", "red-role", Layers=[self.layer])
        self.assertEqual(text(self.gateway, self.api), "blue")

    def test_nothing_is_created_outside_the_scope_or_renamed_out_of_it(self):
        red = self.red
        api = red.deploy("red-api", {"/": mock("red")})
        self.denied("red-", red.rest.create_rest_api, name="other")
        self.denied("red-", red.rest.create_api_key)
        self.denied("red-", red.upload, "other", "red-role")
        self.denied("red-", red.rest.update_rest_api, restApiId=api, patchOperations=[replace("/name", "blue-api")])
        self.denied("red-", red.rest.put_rest_api, restApiId=api, body=document("blue-api", {"/": mock("red")}))
        self.denied("hosts", red.rest.create_domain_name, domainName="red-other.test")
        self.denied("log group", red.rest.update_stage, restApiId=api, stageName="prod", patchOperations=[
            replace("/accessLogSettings/destinationArn", "arn:aws:logs:us-east-1:000000000000:log-group:/aws/lambda/blue-f")])

    def test_a_stack_stays_inside_the_scope(self):
        properties = {"Runtime": "nodejs20.x", "Handler": "index.handler", "InlineCode": handler("'red'"), "Timeout": 30,
                      "Events": {"Root": {"Type": "Api", "Properties": {"Path": "/", "Method": "get"}}}}

        def resources(**more):
            return {"Hello": {"Type": "AWS::Serverless::Function", "Properties": properties | more}}
        good = self.red.stack("red-good", resources(), Outputs={"Api": {"Value": {"Ref": "ServerlessRestApi"}}})
        self.assertEqual(good["StackStatus"], "CREATE_COMPLETE", good)
        self.assertEqual(text(self.gateway, good["Outputs"][0]["OutputValue"], "/Prod/"), "red")
        bad = self.red.stack("red-bad", resources(FunctionName="other"))
        self.assertEqual(bad["StackStatus"], "ROLLBACK_COMPLETE")
        self.assertIn("limited to names", bad["StackStatusReason"])
        with self.assertRaisesRegex(ClientError, "export name"):
            self.red.stack("red-export", resources(), Outputs={"A": {"Value": "b", "Export": {"Name": "blue-a"}}})
        reader = resources(Environment={"Variables": {"API": {"Fn::GetStackOutput": {"StackName": "red-good", "OutputName": "Api"}}}})
        self.assertRaisesRegex(ClientError, "red-good was not found", self.blue.stack, "blue-reader", reader)
        self.red.stacks.delete_stack(StackName="red-good")
        wait_until(lambda: "red-good" not in str(self.red.stacks.list_stacks()), "the stack is deleted")

    def test_teams_share_a_domain_and_keep_their_mappings(self):
        self.blue.rest.create_domain_name(domainName="shared.test")
        self.blue.map("shared.test", self.api, "blue")
        self.red.map("shared.test", self.red.deploy("red-api", {"/": mock("red")}), "red")
        self.denied("red-", self.red.map, "shared.test", self.api, "stolen")
        self.denied("red-", self.red.rest.delete_base_path_mapping, domainName="shared.test", basePath="blue")
        self.denied("red-", self.red.rest.delete_domain_name, domainName="shared.test")
        self.assertEqual([text(self.gateway, None, f"/{team}/", host="shared.test") for team in ("red", "blue")], ["red", "blue"])

    def test_a_role_calls_only_the_apis_of_its_scope(self):
        credentials = self.red.caller("red-caller")
        own = self.red.deploy("red-api", {"/signed": mock("signed", "iam")})
        self.assertEqual([self.signed(api, credentials) for api in (own, self.api, "orders")], ["signed", 403, 403])

    def test_a_reading_key_sees_no_secret_and_changes_nothing(self):
        reader, api = self.reader, {"restApiId": self.api}
        self.assertEqual([page for page in self.listings(reader) if "blue-" not in page or "marker" in page], [])
        export = reader.rest.get_export(**api, stageName="prod", exportType="oas30", parameters={"extensions": "apigateway"})
        for shown in (reader.rest.get_api_key(apiKey=self.key, includeValue=True), reader.rest.get_usage_plan_keys(usagePlanId=self.plan),
                      reader.rest.get_stages(**api), reader.rest.get_resources(**api, embed=["methods"]), export["body"].read(),
                      reader.functions.get_function(FunctionName="blue-f")):
            self.assertIn("***", str(shown))
            self.assertNotIn("marker", str(shown))
        for operation, arguments in (
                (reader.rest.delete_rest_api, api), (reader.functions.invoke, {"FunctionName": "blue-f"}),
                (reader.s3.get_object, {"Bucket": "blue-code", "Key": "code.zip"}),
                (reader.stacks.get_template, {"StackName": "blue-stack"}),
                (reader.iam.delete_role, {"RoleName": "blue-role"}),
                (reader.logs.create_log_stream, {"logGroupName": "/aws/lambda/blue-f", "logStreamName": "a"})):
            with self.subTest(operation.__name__):
                self.denied("read-only", operation, **arguments)


class AfterAnUpgrade(Case):
    def test_what_0_2_0_stored_keeps_its_access_until_it_is_deployed_again_and_blocks_no_revocation(self):
        fixture = ROOT / "Tests/Vectors/deployers-0.2.0"
        made = json.loads((fixture / "made.json").read_text())
        gateway = node(configuration({}))
        with tarfile.open(fixture / "control-plane.tar.gz") as archive:
            archive.extractall(gateway.folder / "var")
        self.enterContext(gateway)
        rest, api = deployers.client(gateway), made["api"]

        def responses():
            return [text(gateway, api, "/prod/billing"), text(gateway, None, "/", host="old.tenants.test"),
                    text(gateway, api, "/prod/keyed", fields=[("x-api-key", made["value"])])]
        self.assertEqual(responses(), ["billed", "marker-in-template", "keyed"])
        self.assertEqual(status(gateway)[0], 1)
        self.assertIn(f"{made['alias']} is not served", status(gateway)[1])
        rest.delete_api_key(apiKey=made["key"])
        rest.flush_stage_cache(restApiId=api, stageName="prod")
        self.denied("functions", rest.create_deployment, restApiId=api, stageName="prod")
        self.assertEqual(responses(), ["billed", "marker-in-template", 403])
        rest.delete_domain_name(domainName=made["alias"])
        code, shown = status(gateway)
        self.assertEqual(code, 0, shown)
        self.assertRegex(shown, rf"warning: the stage {api}/prod .*billing")
        self.assertRegex(shown, r"warning: the domain old.tenants.test .*hosts")
        gateway.config["admin"]["permissions"] = {deployers.KEY: {"functions": ["bill*"]}}
        reload(gateway)
        rest.create_deployment(restApiId=api, stageName="prod")
        self.assertEqual(responses()[0], "billed")
        self.assertNotIn(api, str(admin(gateway, "/overview")["warnings"]))

    def test_roles_and_functions_of_0_2_0_are_reported_and_new_code_does_not_inherit_their_access(self):
        self.gateway = node(configuration({}))
        with tarfile.open(ROOT / "Tests/Vectors/deployers-0.2.0/functions.tar.gz") as archive:
            archive.extractall(self.gateway.folder / "var")
        ci = Key(self.enterContext(self.gateway))
        credentials = ci.credentials("wide")
        self.assertEqual(self.signed("orders", credentials), "signed")
        wait_until(lambda: len(admin(self.gateway, "/overview")["warnings"]) >= 2, "the stored functions are loaded")
        code, shown = status(self.gateway)
        self.assertEqual(code, 0, shown)
        self.assertRegex(shown, r'warning: the function operated .*roles: \["operator"\]')
        self.assertRegex(shown, r"warning: the role wide .*apis")
        self.assertNotIn("quiet", shown)
        ci.upload("new", "wide")
        self.assertEqual(self.signed("orders", ci.credentials("new")), 403)
        ci.functions.delete_function(FunctionName="new")
        self.assertEqual(self.signed("orders", credentials), 403)
        ci.functions.update_function_configuration(FunctionName="operated", Role="arn:aws:iam::000000000000:role/quiet")
        self.assertEqual(admin(self.gateway, "/overview")["warnings"], [])
        self.gateway.config["admin"]["permissions"] = {deployers.KEY: {"apis": ["orders"]}}
        reload(self.gateway)
        self.assertEqual(self.signed("orders", credentials), "signed")


class Isolation(Case):
    def test_a_stage_that_cannot_be_compiled_blocks_neither_a_reload_nor_a_revocation_nor_a_start(self):
        gateway = self.enterContext(node(configuration({})))
        ci = Key(gateway)
        bad, good = ci.deploy("bad", {"/": mock("bad")}), ci.deploy("good", {"/": mock("good", "key")})
        ci.rest.create_domain_name(domainName="good.test")
        ci.map("good.test", good)
        plan = ci.rest.create_usage_plan(name="plan", apiStages=[{"apiId": good, "stage": "prod"}])["id"]
        keys = [ci.rest.create_api_key(enabled=True) for _ in range(2)]
        for key in keys:
            ci.rest.create_usage_plan_key(usagePlanId=plan, keyId=key["id"], keyType="API_KEY")
        gateway.config["apis"][1]["hosts"].append(f"{bad}.execute-api.localhost")
        gateway.config["api_keys"] = {}
        reload(gateway)
        self.assertEqual(text(gateway, "orders", "/prod/keyed", fields=[("x-api-key", CUSTOMER)]), 403)
        for key in keys:
            self.assertEqual(text(gateway, None, "/", host="good.test", fields=[("x-api-key", key["value"])]), "good")
            ci.rest.delete_api_key(apiKey=key["id"])
            self.assertEqual(text(gateway, None, "/", host="good.test", fields=[("x-api-key", key["value"])]), 403)
            self.assertIn(f"the stage {bad}/prod is not served", str(admin(gateway, "/overview")["problems"]))
            gateway.stop()
            gateway.start()
