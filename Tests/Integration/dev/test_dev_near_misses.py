"""`tidegate dev` names the spelling, folder, line or address that a project gets nearly right."""
import json
import unittest

from support.harness import full_only
from support.registries import BuildCase, wheel
from support.serverless import Dev, command, function, template
from test_build import python
from test_dev_obstacles import service

CODE: str = """import json, os
def library(event):
    import prices
def path(event):
    if not event.get("pathParameters"):
        return {"statusCode": 400}
def unquoted(event):
    body = {input: 1}
    return json.dumps(body)
def server(event):
    address = os.environ["STORE_URL"]
    exec("raise OSError('The DNS operation timed out')", {"address": address})
def table(event):
    import boto3
    boto3.resource("dynamodb").Table("orders-dev").scan()
def staged(event):
    import boto3
    boto3.resource("dynamodb").Table("clients").scan()
def prefixed(event):
    from shop.users import names
def foreign(event):
    from store.users import other
def download(event):
    import http.client, socket
    client = http.client.HTTPConnection("reports.s3.amazonaws.com")
    client.sock = socket.create_connection(("127.0.0.1", os.environ["AWS_ENDPOINT_URL"].split(":")[-1]))
    client.request("GET", "/a.csv")
    json.load(client.getresponse())
def form(event):
    fields = {"email": 1}
    fields[b"email"]
def page(event):
    import jinja2
    jinja2.Environment(loader=jinja2.FileSystemLoader("web/dist")).get_template("a.html")
def driver(event):
    os.getenv("DB_HOST")
    code = "try: raise OSError('could not connect')\\nexcept OSError: import logging; logging.exception('')"
    exec(compile(code, "/orm.py", "exec"), {"__name__": "orm"})
    return {"statusCode": 500}
def handler(event, context):
    return globals()[event["rawQueryString"]](event)
"""


class NearMisses(BuildCase):
    @full_only
    def test_steps_name_what_is_meant(self) -> None:
        variables = {"STORE_URL": "store://ada:hunter2@db.invalid/shop"}
        stack = template(Hello=python(Timeout=60, MemorySize=512, Environment={"Variables": variables}),
                         Clients={"Type": "AWS::Serverless::SimpleTable", "Properties": {"TableName": "clients_dev"}},
                         Orders={"Type": "AWS::Serverless::SimpleTable", "Properties": {"TableName": "Orders-Dev"}})
        dev = self.serve({"template.yaml": stack, "src/index.py": CODE, "libs/prices/setup.cfg": "", "libs/prices/prices/net.py": "",
                          "src/users/names.py": "", "src/web/package.json": {"scripts": {"build": "vite build"}}})
        steps = {"library": "copy libs/prices/prices into", "path": "/hello has no path parameter", "table": "existing table Orders-Dev",
                 "staged": "existing table clients_dev", "prefixed": "write `from users import names`",
                 "foreign": "if store comes from a package", "download": "cp FILE s3://reports/KEY", "driver": "--env DB_HOST=",
                 "form": "`fields` has that key as 'email'", "page": "npm run build` in web/",
                 "unquoted": '(index.py:8), write "input" there', "server": "(db.invalid), which you can change with --env STORE_URL="}
        for case, text in steps.items():
            dev.get("/hello?" + case)
            dev.wait_for(text)
        self.assertNotIn("hunter2", dev.process.output)

    def test_an_absent_handler_may_be_in_an_absent_layer(self) -> None:
        wrapped = python(Handler="wrapper.handler", Layers=["arn:aws:lambda:us-east-1:111122223333:layer:agent:1"])
        dev = self.serve({"template.yaml": template(Hello=wrapped), "src/index.py": CODE})
        dev.get("/hello")
        dev.wait_for("if it comes from the absent layer")

    def test_the_routes_of_a_misspelled_api_name_the_declared_one(self) -> None:
        event = {"Type": "HttpApi", "Properties": {"ApiId": {"Ref": "ShopApi"}, "Path": "/other", "Method": "GET"}}
        stack = template(Hello=python(Events={"Get": event}), ShopAPI={"Type": "AWS::Serverless::HttpApi"})
        dev = self.serve({"template.yaml": stack, "src/index.py": CODE})
        self.assertRegex(dev.process.output, "501: .*write ShopAPI if that is meant")
        self.assertNotIn("--value ShopApi", dev.process.output)

    def test_a_misspelled_type_gets_its_spelling_and_stops_no_route(self) -> None:
        slips = {"Serverless:SimpleTable": "Serverless::SimpleTable", "DynamoDb::Table": "DynamoDB::Table", "S3::Buckte": "S3::Bucket"}
        types = [*slips, "MSK::Topic", "PCS::Queue", "Lambda::Session"]
        others = {f"R{index}": {"Type": "AWS::" + name} for index, name in enumerate(types)}
        stack = template(Hello=python(Environment={"Variables": {"TABLE": {"Ref": "R0"}}}), **others)
        output = self.serve({"template.yaml": stack, "src/index.py": CODE}).process.output
        for name in slips.values():
            self.assertIn(f"did you mean AWS::{name}?", output)
        self.assertNotRegex(output, "AWS::SNS|AWS::SQS|Lambda::Version| 501: ")

    @full_only
    def test_repeated_sections_are_to_be_merged(self) -> None:
        texts = {"template.yaml": json.dumps(template(Hello=python()))[:-1] + ', "Resources": {"A": {"Type": "AWS::SQS::Queue"}}}',
                 "serverless.yml": json.dumps(service())[:-1] + ', "resources": {"Resources": {}, "Resources": {}}}'}
        for name, text in texts.items():
            done = command("dev", name, folder=self.project({name: text}), environment=self.environment)
            self.assertRegex(done.stderr, "Resources`? appears twice; merge the two into one")

    @full_only
    def test_steps_for_a_wrong_wsgi_handler_and_for_the_packages_of_given_code(self) -> None:
        functions = {name: {"handler": handler, "events": [{"httpApi": "GET /" + name}]}
                     for name, handler in (("web", "wsgi.handler.handler"), ("given", "main.handler"))}
        settings = service() | {"plugins": ["serverless-wsgi"], "custom": {"wsgi": {"app": "app.app"}}, "functions": functions}
        dev = self.serve({"serverless.yml": settings, "app.py": "", "lib/main.py": "import prices", "lib/requirements.txt": "prices"},
                         "--code", "GivenLambdaFunction=lib")
        for path, step in (("/web", "set the handler to wsgi_handler.handler"), ("/given", "run `uv pip install --python 3.")):
            dev.get(path)
            dev.wait_for(step)

    def test_an_address_of_the_api_that_is_not_redirected_gets_a_warning(self) -> None:
        address = {"Fn::Sub": "https://${ServerlessHttpApi}.execute-api.${AWS::Region}.amazonaws.com/hello"}
        stack = template(Hello=python(Environment={"Variables": {"HOOKED": address}}),
                         Other=function(Runtime="java21", Events={}, Environment={"Variables": {"OWN": address}}))
        output = self.serve({"template.yaml": stack, "src/index.py": CODE}, "--command", "Other=true").process.output
        self.assertIn("pass `--env OWN=http://127.0.0.1:", output)
        self.assertNotIn("HOOKED", output)

    def test_a_cdk_list_with_only_its_folder_gives_way_to_poetry(self) -> None:
        self.use_any_installer()
        for version in ("1.0", "1.5"):
            wheel(self.wheels, "aws_cdk_core", version, code=f"raise ValueError('{version} was imported')")
        self.project({"infra/cdk.json": {"app": "python app.py"}, "infra/app.py": "import aws_cdk_core", "infra/requirements.txt": "-e .",
                      "pyproject.toml": '[tool.poetry.dependencies]\n"aws-cdk.core" = "^1"',
                      "poetry.lock": '[[package]]\nname = "aws-cdk.core"\nversion = "1.0"'})
        self.assertIn("1.0 was imported", command("dev", folder=self.folder, environment=self.environment).stderr)

    def test_variable_syntax_selects_double_braces(self) -> None:
        word = "${{self:custom.${{opt:stage, 'dev'}}}} ${self:text}"
        for syntax, body in {r"\${{([\w:., ']+?)}}": b"tea ${self:text}", r"<<(\w+)>>": b""}.items():
            provider = {"name": "aws", "runtime": python()["Properties"]["Runtime"], "variableSyntax": syntax, "timeout": 29}
            hello = {"handler": "index.handler", "events": [{"httpApi": "GET /hello"}], "environment": {"WORD": word}}
            settings = {"service": "shop", "provider": provider, "custom": {"dev": "tea"}, "functions": {"hello": hello}}
            folder = self.project({"serverless.yml": settings, "index.py": "import os\ndef handler(*_): return os.environ['WORD']"})
            with Dev(folder, environment=self.environment) as dev:
                self.assertEqual("`variableSyntax` is not supported" in dev.process.output, not body)
                if body:
                    self.assertIn(body, dev.get("/hello").body)


if __name__ == "__main__":
    unittest.main()
