"""`tidegate dev` in fresh clones that lack their authors' variables, parameters and other stacks."""
import re
import shlex
import unittest

from support.harness import free_port
from support.registries import BuildCase
from support.serverless import Dev, command, function, template, write
from test_dev_projects import CODE, application, seen


class Values(BuildCase):
    def test_a_template_beside_the_service_exports_under_any_stack_name(self):
        shared = {**template(Log={"Type": "AWS::Logs::LogGroup"}),
                  "Outputs": {"A": {"Value": "admins", "Export": {"Name": {"Fn::Sub": "${AWS::StackName}-Group"}}}}}
        self.project({".git/HEAD": "", "shared/users.yaml": shared,
                      "api/template.yaml": application(A={"Fn::ImportValue": "shop-login-Group"})})
        with Dev(self.folder / "api") as dev:
            self.assertEqual(seen(dev, "A"), ["admins"])
            self.assertIn("differs only in its stack's name", dev.process.output)
        write(self.folder, {"shared/other.yaml": shared})
        with Dev(self.folder / "api") as dev:
            self.assertEqual(seen(dev, "A"), ["shop-login-group"])

    def test_an_export_that_is_imported_by_its_name_stands_for_no_other(self):
        users = {**template(Log={"Type": "AWS::Logs::LogGroup"}), "Outputs": {"A": {"Value": "admins", "Export": {"Name": "users-group"}}}}
        api = application(A={"Fn::ImportValue": "users-group"}, B={"Fn::ImportValue": "orders-group"})
        dev = self.serve({"users/template.yaml": users, "api/template.yaml": api})
        self.assertIn(b"--value orders-group=", dev.get("/hello").body)

    def test_exported_functions_with_one_logical_id_stay_apart(self):
        files, apis = {}, {}
        for word in ("first", "second"):
            handler = {"Type": "AWS::Lambda::Function", "Properties": {"Runtime": "nodejs20.x", "Handler": "index.handler", "Timeout": 20,
                       "Code": {"ZipFile": f"exports.handler = async () => ({{statusCode: 200, body: '{word}'}})"}}}
            output = {"Value": {"Fn::GetAtt": ["Handler", "Arn"]}, "Export": {"Name": word}}
            files[f"{word}.yaml"] = {"Resources": {"Handler": handler}, "Outputs": {"Arn": output}}
            target = {"ProtocolType": "HTTP", "Target": {"Fn::ImportValue": word}}
            apis[word + "Api"] = {"Type": "AWS::ApiGatewayV2::Api", "Properties": target}
        folder = self.project({**files, "template.yaml": template(**apis)})
        with Dev(folder, "--debug", "Handler", "--debug-port", str(free_port()), port=free_port(2)) as dev:
            self.assertRegex(dev.process.output, r"--debug applies to Handler-\d; for another .* pass Handler-\d")
            self.assert_body(dev, "first")
            dev.port += 1
            self.assert_body(dev, "second")

    def test_unset_variables_get_placeholders_but_never_decide_a_protection(self):
        variables = {"A": "${env:JWT_SECRET}", "B": "${ssm:/shop/api-token}", "C": "${sls:stage}", "D": "${cf:data-dev.Name}",
                     "E": "${file(./env.yml):dev.ACCOUNT_ID}", "F": "${file(./env.yml):dev.COLOUR}"}
        events = [{"httpApi": "GET /hello"}, {"httpApi": {"method": "GET", "path": "/closed", "authorizer": "${env:GUARD}"}}]
        dev = self.serve({"index.js": CODE, "serverless.yml": {
            "service": "shop", "provider": {"name": "aws", "stage": "${env:SHOP_STAGE}", "environment": variables},
            "functions": {"hello": {"handler": "index.handler", "events": events}}},
            "data/serverless.yml": {"service": "data", "provider": {"name": "aws"}, "resources": {
                "Resources": {"Log": {"Type": "AWS::Logs::LogGroup"}}, "Outputs": {"Name": {"Value": "joined"}}}}})
        self.assertEqual(seen(dev, *variables), ["jwt-secret", "api-token", "dev", "joined", "000000000000", "dev-colour"])
        self.assertRegex(dev.process.output, "COLOUR is not set, .* or create the absent file env.yml")
        self.assertIn("env:JWT_SECRET is not set, so functions get a placeholder", dev.process.output)
        self.assertEqual(dev.get("/closed").status, 501)

    def test_an_empty_arn_of_an_authorizer_is_named(self):
        event = {"http": {"method": "GET", "path": "/hello", "authorizer": {"name": "guard", "arn": "${env:GUARD_ARN, ''}"}}}
        dev = self.serve({"index.js": CODE, "serverless.yml": {
            "service": "shop", "provider": {"name": "aws"}, "functions": {"hello": {"handler": "index.handler", "events": [event]}}}})
        self.assertEqual(dev.get("/dev/hello").status, 501)
        self.assertIn("the authorizer's `arn` is empty", dev.process.output)

    def test_the_advice_for_a_service_without_a_name_works_in_a_shell(self) -> None:
        variables = {"A": "${self:service:name}", "B": "${file(./my names.js):b}"}
        files = {"index.js": CODE, "serverless.yml": {
            "service": "${file(./names.js):a}", "provider": {"name": "aws", "environment": variables},
            "functions": {"hello": {"handler": "index.handler", "events": [{"httpApi": "GET /hello"}]}}}}
        advice = " ".join(set(re.findall(r"`(--value '.*?)`", self.serve(files).process.output)))
        self.assertEqual(seen(self.serve(files, *shlex.split(advice.replace("...", "shop"))), "A", "B"), ["shop", "shop"])

    def test_the_stage_parameter_is_dev_although_a_condition_reads_it(self):
        body = {**application(A={"Fn::If": ["Live", "live", {"Ref": "Stage"}]}),
                "Parameters": {"Stage": {"Type": "String", "AllowedValues": ["prod", "dev"]}},
                "Conditions": {"Live": {"Fn::Equals": [{"Ref": "Stage"}, "prod"]}}}
        self.assertEqual(seen(self.serve({"template.yaml": body}), "A"), ["dev"])

    def test_only_an_edge_optimized_api_capitalizes_cookie(self):
        code = "exports.handler = async (e) => ({statusCode: 200, body: Object.keys(e.headers).filter((n) => /cookie/i.test(n)) + ''});"
        for kind, name in (("REGIONAL", b"cookie"), ("EDGE", b"Cookie")):
            dev = self.serve({"template.yaml": {**template(Hello=function(kind="Api", InlineCode=code)),
                                                "Globals": {"Api": {"EndpointConfiguration": kind}}}})
            self.assertEqual(dev.get("/Prod/hello", [("cookie", "a=b")]).body, name)

    def test_the_line_of_a_failed_request_names_a_malformed_result(self):
        dev = self.serve({"template.yaml": template(Hello=function(kind="Api", InlineCode="exports.handler = async () => ({a: 1});"))})
        self.assertEqual(dev.get("/Prod/hello").status, 502)
        dev.wait_for("GET /Prod/hello 502")
        self.assertRegex(dev.process.output, r"502 \d+ ms: .*Malformed")

    def test_an_api_whose_plan_and_domain_were_made_by_hand_gets_a_key_and_an_option(self) -> None:
        api = {"Auth": {"ApiKeyRequired": True}, "Domain": {"DomainName": {"Ref": "Host"}, "CertificateArn": "arn"}}
        resources = template(Hello=function(kind="Api", InlineCode=CODE, Timeout=60), Unattached={"Type": "AWS::ApiGateway::UsagePlan"})
        dev = self.serve({"template.yaml": {**resources, "Globals": {"Api": api}, "Parameters": {"Host": {"Type": "String"}}}})
        key = re.findall(r"x-api-key: (\w+)", dev.process.output)[0]
        self.assertEqual([dev.get("/Prod/hello", fields).status for fields in ([], [("x-api-key", key)])], [403, 200])
        self.assertIn("pass `--parameter Host=...`", dev.process.output)

    def test_another_tool_is_named(self):
        self.assertIn("Pulumi projects are not supported", command("dev", folder=self.project({"infra/Pulumi.yaml": ""})).stderr)


if __name__ == "__main__":
    unittest.main()
