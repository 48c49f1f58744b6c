"""`tidegate dev` and `tidegate invoke`, as a developer uses them in a project's folder."""
import json
import os
import socket
import unittest

from support.harness import free_port
from support.serverless import Dev, Project, command, function, get, node_settings, proxy_document, returning, template, write

ECHO = "exports.handler = async (event) => { console.log('seen', event.rawPath); return {statusCode: 200, body: JSON.stringify(event)}; };"
ENVIRONMENT = "exports.handler = async () => process.env;"


def two_free_ports():
    while True:
        port = free_port()
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port + 1)) != 0:
                return port


class Development(unittest.TestCase):
    def serve(self, files, *arguments, **options):
        self.folder = self.enterContext(Project(files))
        return self.enterContext(Dev(self.folder, *arguments, **options))

    def test_the_template_in_the_folder_is_served_and_routes_logs_and_requests_are_printed(self):
        dev = self.serve({"template.yaml": template(Hello=function("/hello/{name}")), "src/index.js": ECHO})
        self.assertIn(f"http://127.0.0.1:{dev.port}/hello/{{name}}", dev.process.output)
        event = json.loads(dev.get("/hello/ada?x=1").body)
        self.assertEqual((event["version"], event["pathParameters"], event["rawQueryString"]), ("2.0", {"name": "ada"}, "x=1"))
        dev.wait_for("GET /hello/ada?x=1 200")
        dev.wait_for("seen /hello/ada")
        self.assertEqual(sorted(p.name for p in self.folder.iterdir() if p.suffix != ".out"), ["src", "template.yaml"])

    def test_the_request_right_after_an_edit_gets_the_new_code(self):
        dev = self.serve({"template.yaml": template(Hello=function()), "src/index.js": returning("0")})
        for version in map(str, range(1, 6)):
            write(self.folder, {"src/index.js": returning(version)})
            self.assertEqual(dev.get("/hello").body.decode(), version)
        write(self.folder, {"src/lib/new/text.js": "module.exports = 'a';",
                            "src/index.js": "exports.handler = async () => ({statusCode: 200, body: require('./lib/new/text')});"})
        self.assertEqual(dev.get("/hello").body, b"a")
        write(self.folder, {"src/lib/new/text.js": "module.exports = 'b';"})
        self.assertEqual(dev.get("/hello").body, b"b")

    def test_an_edit_to_a_linked_package_applies(self):
        code = "exports.handler = async () => ({statusCode: 200, body: require('shared')});"
        dev = self.serve({"template.yaml": template(Hello=function()), "src/index.js": code, "src/node_modules/.keep": "",
                          "shared/index.js": "module.exports = 'a';"})
        (self.folder / "src/node_modules/shared").symlink_to("../../shared")
        self.assertEqual(dev.get("/hello").body, b"a")
        write(self.folder, {"shared/index.js": "module.exports = 'b';"})
        self.assertEqual(dev.get("/hello").body, b"b")

    def test_an_api_keeps_its_port_when_another_is_added(self):
        for kind, other, path in (("Api", "HttpApi", "/Prod/hello"), ("HttpApi", "Api", "/hello")):
            dev = self.serve({"template.yaml": template(B=function(kind=kind)), "src/index.js": returning("hi")}, port=two_free_ports())
            write(self.folder, {"template.yaml": template(A=function("/new", other), B=function(kind=kind))})
            self.assertEqual(dev.get(path).body, b"hi")
            dev.wait_for(f":{dev.port + 1}/")

    def test_a_function_stays_warm_while_only_logs_and_other_functions_change(self):
        counter = "let calls = 0; exports.handler = async () => ({statusCode: 200, body: String(++calls)});"
        dev = self.serve({"template.yaml": template(Count=function("/count", CodeUri="."),
            Other=function("/other", InlineCode=returning("a"))),
                          "index.js": counter})
        self.assertEqual(dev.get("/count").body, b"1")
        dev.wait_for("GET /count 200")
        write(self.folder, {"debug.log": "a line"})
        self.assertEqual((dev.get("/other").body, dev.get("/count").body), (b"a", b"2"))

    def test_an_edit_to_the_template_applies_and_a_broken_one_leaves_the_previous_version(self):
        dev = self.serve({"template.yaml": template(Hello=function()), "src/index.js": returning("hi")})
        self.assertEqual(dev.get("/moved").status, 404)
        write(self.folder, {"template.new": template(Hello=function("/moved"))})
        os.rename(self.folder / "template.new", self.folder / "template.yaml")
        self.assertEqual((dev.get("/moved").body, dev.get("/hello").status), (b"hi", 404))
        write(self.folder, {"template.yaml": "Resources: [\n"})
        self.assertEqual(dev.get("/moved").body, b"hi")
        dev.wait_for("error: template.yaml:")
        write(self.folder, {"template.yaml": template(Hello=function())})
        self.assertEqual(dev.get("/hello").body, b"hi")

    def test_routes_that_cannot_be_served_answer_501_and_the_others_run(self):
        table = {"Type": "AWS::DynamoDB::Table", "Properties": {}}
        dev = self.serve({"src/index.js": returning("open"), "template.yaml": template(
            Open=function("/open", "Api"), Signed=function("/signed", "Api", event={"Auth": {"Authorizer": "AWS_IAM"}}), Orders=table,
            Absent=function("/absent", "Api", CodeUri="not-built"),
            Reader=function("/reader", "Api", Environment={"Variables": {"TABLE": {"Fn::GetAtt": ["Orders", "StreamArn"]}}}))})
        self.assertEqual(dev.get("/Prod/open").body, b"open")
        self.assertEqual(dev.get("/Prod/signed").status, 403)
        for path, reason in (("/absent", "--code Absent="), ("/reader", "Orders.StreamArn")):
            response = dev.get("/Prod" + path)
            self.assertEqual(response.status, 501, path)
            self.assertIn(reason, json.loads(response.body)["message"])
            self.assertRegex(dev.process.output, rf"/Prod{path} +501: ")
        write(self.folder, {"not-built/index.js": returning("built")})
        self.assertEqual(dev.get("/Prod/absent").body, b"built")

    def test_a_second_api_is_on_the_next_port_and_a_stage_can_be_at_the_root(self):
        files = {"template.yaml": template(Rest=function("/rest", "Api"), Http=function("/http")), "src/index.js": returning("here")}
        dev = self.serve(files, "--stage", "Prod", port=two_free_ports())
        statuses = sorted([get(port, path, host="localhost").status == 200 for path in ("/rest", "/http")]
                          for port in (dev.port, dev.port + 1))
        self.assertEqual(statuses, [[False, True], [True, False]])

    def test_options_supply_parameters_values_and_variables_and_nothing_else_is_inherited(self):
        variables = {"ENV": {"Ref": "Env"}, "IMPORTED": {"Fn::ImportValue": "shared-topic"}}
        body = {**template(Hello=function(Environment={"Variables": variables})), "Parameters": {"Env": {"Type": "String"}}}
        dev = self.serve({"app.json": body, "src/index.js": ENVIRONMENT}, "app.json", "--parameter", "Env=a${b}", "--value",
                         "shared-topic=t",
                         "--env", "PASSED", environment={"PASSED": "yes", "PRIVATE": "no"})
        seen = json.loads(dev.get("/hello").body)
        self.assertEqual([seen.get(name) for name in ("ENV", "IMPORTED", "PASSED", "PRIVATE")], ["a${b}", "t", "yes", None])

    def test_a_document_is_served_with_functions_from_the_command_line(self):
        remote = "arn:aws:lambda:eu-west-1:123456789012:function:elsewhere"
        document = proxy_document("hello", "other")
        text = json.dumps(document).replace("functions/other/", f"functions/{remote}/")
        dev = self.serve({"openapi.json": text, "src/index.js": returning("local")}, "--function", "hello=src/index.handler")
        self.assertEqual(dev.get("/dev/hello").body, b"local")
        refused = dev.get("/dev/other")
        self.assertEqual(refused.status, 501)
        self.assertIn("--aws", refused.body.decode())

    def test_a_start_that_fails_names_the_cause(self):
        folder = self.enterContext(Project({"app/template.yaml": template(Hello=function()), "app/src/index.js": returning("")}))
        with socket.create_server(("127.0.0.1", 0)) as taken:
            port = str(taken.getsockname()[1])
            for arguments, cause in ((["app/src"], "found no template"), (["absent.yaml"], "absent.yaml"),
                                     (["app", "--stage", "x"], "--stage x"),
                                     (["app", "--listen", "nowhere"], "--listen"), (["app", "--listen", port], port)):
                result = command("dev", *arguments, folder=folder)
                self.assertEqual(result.returncode, 1, arguments)
                self.assertIn(cause, result.stderr)


class OfflineCommands(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(Project({
            "template.yaml": template(Rest=function("/rest/{id}", "Api"), Http=function("/http")), "src/index.js": returning("")}))

    def test_a_test_file_can_name_an_api_of_a_template(self):
        case = {"request": {"path": "/rest/7"}, "function": {"result": {"statusCode": 201, "body": "made"}}, "expect": {"status": 201}}
        write(self.folder, {"good.json": {"api": "template.yaml", "resource": "ServerlessRestApi", "cases": [case]},
                            "wrong.json": {"api": "template.yaml", "resource": "ServerlessHttpApi", "cases": [case]},
                            "vague.json": {"api": "template.yaml", "cases": [case]}})
        good, wrong, vague = (command("test", name, folder=self.folder) for name in ("good.json", "wrong.json", "vague.json"))
        self.assertEqual((good.returncode, wrong.returncode, vague.returncode), (0, 1, 1), good.stdout + good.stderr)
        self.assertIn("expected 201, got 404", wrong.stdout)
        self.assertIn("set `resource`", vague.stderr)

    def test_explain_follows_a_request_into_a_stack(self):
        write(self.folder, {"tidegate.yaml": node_settings(
            stacks=[{"template": "template.yaml", "apis": {"ServerlessRestApi": {"hosts": ["*"]}}}])})
        result = command("explain", "GET", "/Prod/rest/7", folder=self.folder)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertRegex(result.stdout, r"(?m)^api +app-ServerlessRestApi, REST")
        self.assertRegex(result.stdout, r"(?m)^function +\S+:function:Rest, payload 1.0")


class Invoke(unittest.TestCase):
    def setUp(self):
        code = "exports.handler = async (e) => { console.log('working'); if (e.fail) throw new Error('as asked'); return {got: e}; };"
        self.folder = self.enterContext(Project({"template.yaml": template(Hello=function()), "src/index.js": code,
                                                 "event.json": {"n": 2}}))

    def test_the_result_goes_to_standard_output_and_the_log_to_standard_error(self):
        for arguments, stdin, event in (([], None, {}), (["--event", "event.json"], None, {"n": 2}), (["-e", "-"], "[3]", [3])):
            result = command("invoke", "Hello", *arguments, folder=self.folder, stdin=stdin)
            self.assertEqual((result.returncode, json.loads(result.stdout)), (0, {"got": event}), result.stderr)
            self.assertIn("working", result.stderr)

    def test_a_function_of_a_configuration_is_called(self):
        write(self.folder, {"tidegate.yaml": {"listeners": [{"address": "127.0.0.1:0"}],
                                              "functions": {"mine": {"runtime": "nodejs20.x", "code": "src", "handler": "index.handler"}}}})
        self.assertEqual(json.loads(command("invoke", "mine", "--payload", "7", folder=self.folder).stdout), {"got": 7})

    def test_failures_have_exit_code_1(self):
        failed = command("invoke", "Hello", "--payload", '{"fail": true}', folder=self.folder)
        self.assertEqual((failed.returncode, json.loads(failed.stdout)["errorMessage"]), (1, "as asked"))
        for arguments, cause in ((["Helo"], "choose one of Hello"), (["Hello", "--payload", "{x"], "not JSON")):
            result = command("invoke", *arguments, folder=self.folder)
            self.assertEqual((result.returncode, result.stdout), (1, ""))
            self.assertIn(cause, result.stderr)
