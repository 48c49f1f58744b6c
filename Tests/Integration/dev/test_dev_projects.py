"""How `tidegate dev` finds a project and its settings, what it says, and how other commands find it."""
import contextlib
import json
import os
import pty
import re
import signal
import socket
import subprocess
import unittest

from support.harness import binary, free_port
from support.machines import Machine
from support.serverless import WITH_FRAMEWORKS, Dev, Project, command, function, returning, template, write

CODE = "exports.handler = async () => ({statusCode: 200, body: JSON.stringify(process.env)});"
SAMCONFIG = r'''version = 0.1  # a comment
[default.deploy.parameters]
stack_name = "shop"
region = "us-west-1"
parameter_overrides = "A=\"deploy\""
image_repositories = []
[default.global.parameters]
region = 'eu-west-1'
[default."local_start_api".parameters]
parameter_overrides = """
  A=\"two words\" \
  B="x=1#2" Gone="1""""
[other]
deploy.parameters = { parameter_overrides = [
  "ParameterKey=A,ParameterValue=l\u00f6ng", # the form of the AWS CLI
  "B=it's",
] }
[[release.targets]]
name = "eu"
'''


def application(*parameters, **variables):
    variables.update({name: {"Ref": name} for name in parameters})
    return {**template(Hello=function(InlineCode=CODE, Environment={"Variables": variables})),
            "Parameters": {name: {"Type": "String"} for name in parameters}}


def seen(dev, *names):
    response = dev.get("/hello")
    assert response.status == 200, dev.process.output
    return [json.loads(response.body).get(name) for name in names]


class Search(unittest.TestCase):
    def test_a_template_is_found_by_its_content_and_build_output_is_skipped(self):
        copies = dict.fromkeys((".aws-sam/build/template.yaml", "node_modules/a/template.yaml", "env/lib/t.json"), application())
        root = template(Child={"Type": "AWS::Serverless::Application", "Properties": {"Location": "child.yml"}})
        files = {**copies, "env/pyvenv.cfg": "", "my app/main.template": root, "my app/child.yml": application(A="found"),
                 "ci/pipeline.yaml": template(Bucket={"Type": "AWS::S3::Bucket"}), "notes.txt": "Resources: [AWS::"}
        with Project(files) as folder, Dev(folder) as dev:
            self.assertEqual(seen(dev, "A", "AWS_LAMBDA_FUNCTION_NAME"), ["found", "Child-Hello"])

    def test_the_user_chooses_between_unrelated_applications(self):
        folder = self.enterContext(Project({"a/api.yaml": application(A="a"), "b/api.yaml": application(A="b")}))
        done = command("dev", folder=folder)
        self.assertEqual((done.returncode, re.findall("tidegate dev (.*)", done.stderr)), (1, ["a/api.yaml", "b/api.yaml"]))
        keyboard, terminal = pty.openpty()
        for descriptor in (keyboard, terminal):
            self.addCleanup(os.close, descriptor)
        os.write(keyboard, b"2\n")
        result = subprocess.check_output([binary(), "invoke", "Hello"], cwd=folder, stdin=terminal, stderr=terminal, timeout=60)
        self.assertEqual(json.loads(json.loads(result)["body"])["A"], "b")

    def test_applications_with_different_functions_are_served_together(self) -> None:
        files = {"a/api.yaml": application(A="a"), "b/jobs.yaml": template(Other=function(InlineCode=returning("b"))),
                 "c/serverless.yml": "service: ["}
        with Machine(self).network(), Project(files) as folder, Dev(folder, "--all", port=3000) as dev:
            unasked = command("dev", folder=folder)
            self.assertEqual(unasked.returncode, 1)
            self.assertIn("add --all", unasked.stderr)
            self.assertEqual(seen(dev, "A"), ["a"])
            self.assertIn("tidegate dev c/serverless.yml", dev.process.output)
            dev.port += 1
            self.assertEqual(dev.get("/hello").body, b"b")
            (folder / "b/jobs.yaml").unlink()
            dev.wait_for("If you meant to move or remove b/jobs.yaml, restart")

    def test_all_refuses_a_file_and_variants_of_one_application(self) -> None:
        with Project({"template.yaml": application(), "b/api.yaml": application()}) as folder:
            self.assertIn("--all searches a folder", command("dev", "--all", "b/api.yaml", folder=folder).stderr)
            self.assertRegex(command("dev", "--all", folder=folder).stderr, "two functions are named .*Hello.*name one")

    def test_the_output_of_cdk_synth_is_no_second_application(self) -> None:
        saved = {**application(), "Metadata": {"aws:cdk:path": "Shop"}}
        with Project({"a/cdk.json": {}, "a/template.yaml": saved, "b/api.yaml": application()}) as folder:
            self.assertEqual(re.findall("tidegate dev (.*)", command("dev", folder=folder).stderr), ["a/cdk.json", "b/api.yaml"])

    def test_a_terraform_project_beside_the_chosen_template_is_named(self) -> None:
        module = 'resource "aws_apigatewayv2_api" "api" {}\nresource "aws_lambda_function" "hello" {}\n'
        with Project({"app/api.yaml": application(A="a"), "infra/main.tf": module}) as folder, Dev(folder) as dev:
            self.assertEqual(seen(dev, "A"), ["a"])
            self.assertEqual(dev.process.output.count("`tidegate dev infra/main.tf` uses it"), 1)

    def test_a_framework_beside_the_chosen_template_is_named(self) -> None:
        with Project({"template.yaml": application(), "zappa_settings.json": {}}) as folder, Dev(folder) as dev:
            self.assertIn("run `tidegate dev zappa_settings.json`", dev.process.output)

    def test_a_chalice_project_in_a_skipped_folder_is_named(self) -> None:
        with Project({"build/app.py": "import chalice", "build/.chalice/config.json": {}}) as folder:
            self.assertIn("name ./build/.chalice/config.json", command("dev", folder=folder).stderr)

    def test_the_error_of_the_only_template_is_shown(self):
        with Project({"app/api.yaml": "Resources:\n  A: {Type: AWS::Serverless::Function\n"}) as folder:
            self.assertRegex(command("dev", folder=folder).stderr, r"app/api.yaml:\d+")

    def test_exports_and_ssm_parameters_join_templates(self):
        api = application("Stored", TABLE={"Fn::ImportValue": "table"})
        api["Parameters"]["Stored"] = {"Type": "AWS::SSM::Parameter::Value<String>", "Default": "/shop/colour"}
        data = {**template(Table={"Type": "AWS::Serverless::SimpleTable"}),
                "Outputs": {"Name": {"Value": {"Ref": "Table"}, "Export": {"Name": "table"}}}}
        parameter = {"Type": "AWS::SSM::Parameter", "Properties": {"Name": "/shop/colour", "Type": "String", "Value": {"Ref": "Colour"}}}
        settings = {**template(Setting=parameter), "Parameters": {"Colour": {"Type": "String"}}}
        files = {"api.yaml": api, "infra/data.yaml": data, "infra/settings.yaml": settings}
        with Project(files) as folder, Dev(folder, "--parameter", "Colour=red") as dev:
            self.assertEqual(seen(dev, "Stored", "TABLE"), ["red", "data-Table"])


class Settings(unittest.TestCase):
    def test_samconfig_supplies_what_the_options_leave_open(self):
        folder = self.enterContext(Project({"template.yaml": application("A", "B", STACK={"Ref": "AWS::StackName"}),
                                            "samconfig.toml": "\ufeff" + SAMCONFIG.replace("\n", "\r\n")}))
        with Dev(folder, "--config-env", "other") as dev:
            self.assertEqual(seen(dev, "A", "B", "AWS_REGION"), ["löng", "it's", "us-east-1"])
        with Dev(folder, "--parameter", "A=1", "--value", "B=2", "--region", "sa-east-1") as dev:
            self.assertEqual(seen(dev, "A", "B", "AWS_REGION"), ["1", "2", "sa-east-1"])
        with Dev(folder) as dev:
            self.assertEqual(seen(dev, "A", "B", "AWS_REGION", "STACK"), ["two words", "x=1#2", "eu-west-1", "shop"])
            write(folder, {"samconfig.toml": 'version = 1\nname = "open\n'})
            dev.wait_for("samconfig.toml:2:")
            self.assertEqual(seen(dev, "A"), ["a"])

    def test_a_refused_template_comes_with_the_warning_that_explains_it(self) -> None:
        main = {**template(Hello=function(InlineCode=CODE, Timeout={"Ref": "Limit"})),
                "Parameters": {"Limit": {"Type": "String", "Default": "unset"}}}
        settings = '[develop.deploy.parameters]\nparameter_overrides = "Limit=60"\n'
        folder = self.enterContext(Project({"template.yaml": main, "samconfig.toml": settings}))
        done = command("dev", folder=folder)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, "--config-env: develop\n.*Timeout must be")
        with Dev(folder, "--config-env", "develop") as dev:
            write(folder, {"samconfig.toml": settings.replace("overrides", "overides")})
            dev.wait_for("did you mean parameter_overrides?")

    def test_samconfig_names_a_file_of_variables_for_each_command(self) -> None:
        sections = {"local_" + name: {"parameters": {"env_vars": name + ".json"}} for name in ("invoke", "start_api")}
        folder = self.enterContext(Project({"template.yaml": application(A="template"), "samconfig.yaml": {"default": sections},
                                            "invoke.json": {"Hello": {"A": "for-invoke"}}}))
        self.assertIn("for-invoke", command("invoke", "Hello", folder=folder).stdout)
        with Dev(folder) as dev:
            self.assertIn("start_api.json", dev.process.output)
            write(folder, {"start_api.json": {"Hello": {"A": "for-dev"}}})
            self.assertEqual(seen(dev, "A"), ["for-dev"])

    def test_env_wins_over_the_file_which_wins_over_the_template(self):
        overrides = {"Parameters": {"A": "all", "B": "all", "Other": "x"}, "Hello": {"B": 2, "C": "own"}}
        files = {"template.yaml": application(A={"Fn::ImportValue": "absent"}, B="t", C="t", D="t"), "env.json": overrides,
                 "flat.json": {"A": "1"}}
        with Project(files) as folder, Dev(folder, "--env-vars", "env.json", "--env", "C=${option}") as dev:
            self.assertEqual(seen(dev, "A", "B", "C", "D", "Other"), ["all", "2", "${option}", "t", None])
            self.assertIn("Parameters.Other", dev.process.output)
            for arguments in (["--env-vars", "flat.json"], ["--env-vars", "absent.json"], ["--aws-endpoint", "nowhere"],
                              ["--resources", "absent.yaml"]):
                done = command("dev", "--listen", str(free_port()), *arguments, folder=folder)
                self.assertEqual(done.returncode, 1)
                self.assertIn(arguments[1], done.stderr)

    def test_a_parameter_that_decides_access_gets_no_placeholder(self):
        body = application("Address")
        policy = {"ResourcePolicy": {"IpRangeBlacklist": [{"Ref": "Address"}]}}
        body["Resources"]["Hello"] = function(kind="Api", InlineCode=CODE, event={"Auth": policy})
        with Project({"template.yaml": body}) as folder, Dev(folder) as dev:
            self.assertEqual(dev.get("/Prod/hello").status, 501)
            dev.wait_for("GET /Prod/hello 501")
            self.assertRegex(dev.process.output, r"501 \d+ ms: .*Address")

    def test_a_parameter_in_an_included_file_gets_no_placeholder(self):
        include = {"Fn::Transform": {"Name": "AWS::Include", "Parameters": {"Location": "auth.json"}}}
        body = application("Address")
        body["Resources"]["Hello"] = function(kind="Api", InlineCode=CODE, event={"Auth": include})
        files = {"template.yaml": body, "auth.json": {"ResourcePolicy": {"SourceVpcBlacklist": [{"Fn::Sub": "vpc-${Address}"}]}}}
        with Project(files) as folder, Dev(folder) as dev:
            self.assertEqual(dev.get("/Prod/hello").status, 501)

    def test_a_placeholder_that_the_template_refuses_does_not_prevent_the_start(self):
        body = {**application(A={"Ref": "Colour"}), "Parameters": {"Size": {"Type": "Number"}, "Colour": {"Type": "String"}}}
        body["Resources"]["Sized"] = function("/sized", InlineCode=CODE, EphemeralStorage={"Size": {"Ref": "Size"}})
        with Project({"template.yaml": body}) as folder, Dev(folder) as dev:
            self.assertEqual((seen(dev, "A"), dev.get("/sized").status), (["colour"], 501))


class Reports(unittest.TestCase):
    def test_protections_keys_and_refusals_are_printed(self):
        def route(path, **auth):
            return function(path, "Api", InlineCode=CODE, event={"RestApiId": {"Ref": "Api"}, "Auth": auth})
        api = {"StageName": "s", "Policy": "", "Auth": {"UsagePlan": {"CreateUsagePlan": "PER_API"}}}
        firewall = {"WebACLArn": "arn:acl", "ResourceArn": {"Fn::Sub": "arn:aws:apigateway:us-east-1::/restapis/${Api}/stages/s"}}
        body = template(Api={"Type": "AWS::Serverless::Api", "Properties": api}, Keyed=route("/keyed", ApiKeyRequired=True),
                        Signed=route("/signed", Authorizer="AWS_IAM"),
                        Waf={"Type": "AWS::WAFv2::WebACLAssociation", "Properties": firewall})
        with Project({"template.yaml": body}) as folder, Dev(folder) as dev:
            self.assertRegex(dev.process.output, r"(?s)warning: [^\n]*web ACL.*Keyed +\[API key\].*Signed +\[IAM\]")
            self.assertEqual(dev.get("/s/keyed", [("x-api-key", re.search(r"x-api-key: (\w+)", dev.process.output)[1])]).status, 200)
            for path, advice in (("/s/keyed", "in x-api-key"), ("/s/signed", "--aws-sigv4"), ("/s/x", "no route has"),
                                 ("/keyed", "--stage")):
                self.assertEqual(dev.get(path).status, 403)
                dev.wait_for(advice)

    def test_one_key_signs_as_a_cognito_identity(self) -> None:
        code = "exports.handler = async (e) => ({statusCode: 200, body: '' + e.requestContext.identity.cognitoIdentityId});"
        body = template(Hello=function(kind="Api", InlineCode=code, event={"Auth": {"Authorizer": "AWS_IAM"}}))
        with Project({"template.yaml": body}) as folder, Dev(folder) as dev:
            curl = ["curl", "-s", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:execute-api", f"127.0.0.1:{dev.port}/Prod/hello"]
            for user, identity in (("test:test", "^null$"), ("cognito:test", "^us-east-1:[0-9-]{36}$")):
                self.assertRegex(subprocess.check_output([*curl, "--user", user], text=True), identity)

    def test_ctrl_c_ends_a_set_up_command(self):
        dev = Dev(self.enterContext(Project({"template.yaml": application()})), "--setup", "sleep 600")
        self.addCleanup(dev.process.kill)
        dev.wait_for("$ sleep")
        os.killpg(dev.process.pid, signal.SIGINT)
        self.assertEqual(dev.process.wait(), 0)

    def test_no_other_program_gets_the_admin_port_during_a_slow_start(self) -> None:
        machine = Machine(self)
        machine.run("echo 40000 40099 > /proc/sys/net/ipv4/ip_local_port_range")
        self.enterContext(machine.network())
        folder = self.enterContext(Project({"template.yaml": application()}))
        dev = Dev(folder, "--setup", f"until [ -e {folder}/go ]; do sleep 0.1; done")
        self.addCleanup(dev.process.kill)
        dev.wait_for("$ until")
        with contextlib.suppress(OSError):
            while True:
                self.enterContext(socket.create_server(("127.0.0.1", 0)))
        machine.run(f"echo 50000 60000 > /proc/sys/net/ipv4/ip_local_port_range; touch {folder}/go")
        dev.wait_for("Ready.")
        self.assertRegex(dev.process.output, r"Web page: http://127.0.0.1:400\d\d/")

    def test_other_commands_find_the_running_process(self):
        body = application(A="template")
        body["Resources"]["Unbuilt"] = function("/unbuilt")
        folder = self.enterContext(Project({"template.yaml": body, "below/file": ""}))
        with Dev(folder, "--env", "A=running"):
            results = [command(*words, folder=folder / "below")
                       for words in (["status"], ["explain", "GET", "/hello"], ["invoke", "Hello"])]
            self.assertEqual([done.returncode for done in results], [0, 0, 0], results)
            self.assertIn("function:Hello", results[1].stdout)
            self.assertEqual(json.loads(json.loads(results[2].stdout)["body"])["A"], "running")
        self.assertIn("tidegate.yaml", command("status", folder=folder).stderr)


class Example(unittest.TestCase):
    def test_the_notes_example_is_copied_once_and_stores_notes(self):
        folder = self.enterContext(Project({}))
        self.assertEqual([command("init", "--example", name, folder=folder).returncode for name in ("notes", "notes", "../docs")],
                         [0, 1, 1])
        with Dev(folder / "notes", environment=WITH_FRAMEWORKS) as dev:
            path = "/notes/" + json.loads(dev.get("/notes", (), "POST", b'{"text": "a"}').body)["id"]
            self.assertEqual([dev.get(path, (), "PUT", body).status for body in (b'{"text": "b"}', b"[]")], [200, 400])
            self.assertEqual(json.loads(dev.get(path).body)["text"], "b")
            self.assertEqual((dev.get(path, (), "DELETE").status, dev.get(path).status, dev.get("/notes").body), (204, 404, b"[]\n"))
