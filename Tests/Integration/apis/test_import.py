"""`tidegate import`: its report, the configuration that it writes, and documents that consist of several files."""
import json
import os
import pathlib
import subprocess
import tempfile
import unittest

from support.harness import binary

FUNCTION = "arn:aws:apigateway:${AWS::Region}:lambda:path/2015-03-31/functions/${Orders.Arn}/invocations"
MOCK = {"x-amazon-apigateway-integration": {"type": "mock"}}
TEMPLATE = """
Transform: AWS::Serverless-2016-10-31
Parameters:
  Env: { Type: String }
Resources:
  Queue: { Type: AWS::SQS::Queue }
  Hello:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: nodejs20.x
      Handler: index.handler
      InlineCode: exports.handler = async () => "hello"
      Environment: { Variables: { ENV: !Ref Env } }
      Events:
        Get: { Type: HttpApi, Properties: { Path: "/hello/{name}", Method: get } }
"""


def document(paths, **more):
    return {"openapi": "3.0.1", "info": {"title": "Shop", "version": "1"}, "paths": paths, **more}


def get(integration, **more):
    return {"get": {"x-amazon-apigateway-integration": {"httpMethod": "POST", **integration}, **more}}


def routes(report):
    return [tuple(route.values()) for api in report["apis"] for route in api["routes"]]


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name, content):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content if isinstance(content, str) else json.dumps(content, indent=1))
        return name

    def tidegate(self, *arguments, code=0):
        environment = {**os.environ, "TIDEGATE_ADMIN_TOKEN": "a-token-for-this-test"}
        result = subprocess.run([binary(), *arguments], cwd=self.folder, env=environment, capture_output=True, text=True, check=False)
        self.assertEqual(result.returncode, code, result.stdout + result.stderr)
        return result

    def report(self, *arguments, code=0):
        report = json.loads(self.tidegate("import", *arguments, "--json", code=code).stdout)
        self.assertEqual(list(report), ["apis", "missing", "unsupported", "warnings", "errors"])
        return report

    def assert_each(self, lines, *words):
        self.assertEqual(len(lines), len(words), lines)
        for word in words:
            self.assertTrue(any(word in line for line in lines), f"{word} is not in {lines}")


class Report(Case):
    def test_routes_are_listed_beside_what_is_missing_and_unsupported(self):
        paths = {
            "/orders": get({"type": "aws_proxy", "uri": FUNCTION}, **{"x-amazon-apigateway-auth": {"type": "AWS_IAM"}}),
            "/private": get({"type": "http_proxy", "uri": "http://a.test/", "connectionType": "VPC_LINK", "connectionId": "link1"}),
            "/queue": get({"type": "aws", "uri": "arn:aws:apigateway:eu-west-1:sqs:method/SendMessage"}),
        }
        report = self.report(self.write("api.json", document(paths)))
        self.assertEqual((report["apis"][0]["name"], report["apis"][0]["protocol"]), ("Shop", "REST"))
        self.assertEqual(list(report["apis"][0]["routes"][0]), ["method", "path", "integration", "authorization"])
        expected = [("GET", "/orders", "AWS_PROXY", "AWS_IAM"), ("GET", "/private", "HTTP_PROXY", "NONE"), ("GET", "/queue", "AWS", "NONE")]
        self.assertEqual(routes(report), expected)
        self.assert_each(report["missing"], "values: { Orders.Arn:", "upstreams: { link1:")
        self.assert_each(report["unsupported"], "SERVICE:action/NAME")
        self.assertEqual(report["errors"], [])
        self.assert_each(self.report("api.json", "--value", "Orders.Arn=orders")["missing"], "link1")

    def test_placeholders_of_every_style_are_missing(self):
        for uri in ("${target}", "<<target>>", "{{ target }}", "target"):
            with self.subTest(uri):
                name = self.write("api.json", document({"/a": get({"type": "aws_proxy", "uri": uri})}))
                self.assert_each(self.report(name)["missing"], "values: { target:")
                given = self.report(name, "--value", "target=hello", "--details")
                self.assertEqual((given["missing"], given["apis"][0]["routes"][0]["function"]), ([], "hello"))

    def test_errors_have_their_place_and_the_routes_are_still_listed(self):
        text = "openapi: 3.0.1\npaths:\n  /a:\n    get:\n      X-Amazon-Apigateway-Auth: {type: AWS_IAM}\n"
        report = self.report(self.write("api.yaml", text), code=1)
        self.assert_each(report["errors"], "api.yaml:5:7: ")
        self.assertEqual([route[:2] for route in routes(report)], [("GET", "/a")])

    def test_a_file_of_another_kind_is_an_error_that_says_why(self):
        self.write("serverless.yml", "service: a\nprovider: {name: azure}")
        self.write("other/list.yaml", "- a")
        cases = {"absent.yaml": "No such file", "serverless.yml": "only aws", "other/list.yaml": "neither", "other": "folder"}
        for name, words in cases.items():
            self.assert_each(self.report(name, code=1)["errors"], words)

    def test_a_mapping_template_that_does_not_compile_is_reported(self):
        broken = get({"type": "mock", "requestTemplates": {"application/json": "#if("}})
        self.assert_each(self.report(self.write("api.json", document({"/a": broken})))["unsupported"], "does not compile")

    def test_text_from_the_file_cannot_drive_the_terminal(self):
        name = self.write("api.json", document({"/a": {"get": MOCK, "\x1b[2J\nErrors:": 1}}))
        text = self.tidegate("import", name).stdout
        self.assertIn("GET /a  ->  mock", text)
        self.assertNotIn("\x1b", text)
        self.assertNotIn("\nErrors:", text)

    def test_a_template(self):
        report = self.report(self.write("template.yaml", TEMPLATE))
        self.assertEqual((report["apis"][0]["protocol"], routes(report)), ("HTTP", [("GET", "/hello/{name}", "AWS_PROXY", "NONE")]))
        self.assert_each(report["missing"], "parameters: { Env:")
        self.assertTrue(any("Queue" in line for line in report["warnings"]), report)
        self.assertEqual(self.report("template.yaml", "--parameter", "Env=prod")["missing"], [])

    def test_every_stack_of_a_cdk_folder(self):
        def stack(name):
            api = {"Type": "AWS::ApiGateway::RestApi", "Properties": {"Name": name, "Body": document({"/" + name: {"get": MOCK}})}}
            return {"Resources": {"Api": api}}

        def artifact(name):
            return {"type": "aws:cloudformation:stack", "properties": {"templateFile": name + ".template.json"}}

        stage = {"type": "cdk:cloud-assembly", "properties": {"directoryName": "assembly-Prod"}}
        self.write("cdk.out/manifest.json", {"artifacts": {"a": artifact("a"), "Prod": stage}})
        self.write("cdk.out/assembly-Prod/manifest.json", {"artifacts": {"b": artifact("b")}})
        for name in ("a", "stale", "assembly-Prod/b"):
            self.write(f"cdk.out/{name}.template.json", stack(name.rpartition("/")[2]))
        self.assertEqual([route[1] for route in routes(self.report("cdk.out"))], ["/a", "/b"])


class StarterConfiguration(Case):
    def test_it_validates_and_keeps_values_as_they_were_given(self):
        self.write("specs/api.json", document({"/a": get({"type": "http_proxy", "uri": "http://127.0.0.1:9/${path}"})}))
        (self.folder / "etc").mkdir()
        self.tidegate("import", "specs/api.json", "--value", "path=$$a,#b", "--write", "etc/tidegate.yaml")
        self.tidegate("validate", "-c", "etc/tidegate.yaml")
        self.assertIn("127.0.0.1:9/$$a,", self.tidegate("explain", "GET", "/prod/a", "-c", "etc/tidegate.yaml").stdout)

    def test_its_commented_lines_complete_it(self):
        self.tidegate("import", self.write("template.yaml", TEMPLATE), "--write", "tidegate.yaml")
        self.assertIn("Env", self.tidegate("validate", code=1).stderr)
        self.write("tidegate.yaml", (self.folder / "tidegate.yaml").read_text().replace("    # ", "    "))
        self.tidegate("validate")

    def test_an_existing_file_is_kept(self):
        self.write("tidegate.yaml", "mine")
        result = self.tidegate("import", self.write("template.yaml", TEMPLATE), "--write", "tidegate.yaml", code=1)
        self.assertIn("it exists", result.stderr)
        self.assertEqual((self.folder / "tidegate.yaml").read_text(), "mine")


class SeveralFiles(Case):
    def test_references_are_relative_to_their_own_file_and_may_form_cycles(self):
        body = {"content": {"application/json": {"schema": {"$ref": "../schemas.json#/Tree"}}}}
        self.write("paths/a.json", {"post": {"requestBody": body, **MOCK}})
        tree = {"required": ["leaf"], "properties": {"leaf": {"$ref": "#/Leaf"}, "next": {"$ref": "#/Tree"}}}
        self.write("schemas.json", {"Tree": tree, "Leaf": {"type": "integer"}})
        validators = {"x-amazon-apigateway-request-validators": {"v": {"validateRequestBody": True}}}
        self.write("api.json", document({"/a": {"$ref": "paths/a.json"}}, **validators, **{"x-amazon-apigateway-request-validator": "v"}))
        report = self.report("api.json", "--write", "tidegate.yaml")
        self.assertEqual((routes(report), report["warnings"], report["unsupported"]), ([("POST", "/a", "MOCK", "NONE")], [], []))
        request = ("explain", "POST", "/prod/a", "-H", "Content-Type: application/json", "--body", "body.json")
        for inner, is_refused in ((2, False), ("two", True)):
            self.write("body.json", {"leaf": 1, "next": {"leaf": inner}})
            output = subprocess.run([binary(), *request], cwd=self.folder, capture_output=True, text=True, check=False).stdout
            self.assertEqual("Invalid request body" in output, is_refused, output)

    def test_a_protection_beside_a_reference_is_kept(self):
        self.write("operation.json", MOCK)
        operation = {"$ref": "operation.json", "x-amazon-apigateway-auth": {"type": "AWS_IAM"}}
        self.write("api.json", document({"/a": {"get": operation}}))
        self.assertEqual(routes(self.report("api.json")), [("GET", "/a", "MOCK", "AWS_IAM")])

    def test_absent_files_and_urls_are_missing_until_a_path_is_given(self):
        url = "https://schemas.invalid/b.json"
        self.write("api.json", document({"/a": {"$ref": "a.json"}, "/b": {"$ref": url}, "/c": {"get": MOCK}}))
        report = self.report("api.json")
        self.assert_each(report["missing"], "a.json does not exist", "is not downloaded")
        self.assertEqual([route[1] for route in routes(report)], ["/c"])
        self.write("a.json", {"get": MOCK})
        self.assertEqual([route[1] for route in routes(self.report("api.json", "--value", url + "=a.json"))], ["/a", "/b", "/c"])

    def test_a_file_that_cannot_be_read_is_an_error(self):
        os.mkfifo(self.folder / "pipe.yaml")
        self.write("bad.yaml", "a:\n\tb: 1")
        self.write("empty.json", {})
        for reference, words in (("pipe.yaml", "not a regular file"), ("bad.yaml", "line 2"), ("empty.json#/a", "has nothing at")):
            self.assert_each(self.report(self.write("api.json", document({"/a": {"$ref": reference}})), code=1)["errors"], words)

    def test_a_long_chain_of_schemas_is_no_deep_nesting(self):
        chain = {f"S{index}": {"properties": {"next": {"$ref": f"#/S{(index + 1) % 200}"}}} for index in range(200)}
        self.write("chain.json", chain)
        report = self.report(self.write("api.json", document({}, components={"schemas": {"First": {"$ref": "chain.json#/S0"}}})))
        self.assertEqual((report["warnings"], report["errors"]), ([], []))

    def test_references_that_multiply_are_refused(self):
        levels = {f"l{level}": [{"$ref": f"#/l{level + 1}"}] * 10 for level in range(12)}
        self.write("levels.json", {**levels, "l12": "x" * 100_000})
        report = self.report(self.write("api.json", document({}, tags={"$ref": "levels.json#/l0"})), code=1)
        self.assert_each(report["errors"], "expand to more than")
