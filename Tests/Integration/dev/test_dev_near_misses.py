"""`tidegate dev` names the spelling, folder, line or address that a project gets nearly right."""
import unittest

from support.registries import BuildCase
from support.serverless import Dev, template
from test_build import python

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
def handler(event, context):
    return globals()[event["rawQueryString"]](event)
"""


class NearMisses(BuildCase):
    def test_steps_name_what_is_meant(self) -> None:
        variables = {"STORE_URL": "store://ada:hunter2@db.invalid/shop"}
        stack = template(Hello=python(Timeout=60, MemorySize=512, Environment={"Variables": variables}),
                         Orders={"Type": "AWS::Serverless::SimpleTable", "Properties": {"TableName": "Orders-Dev"}})
        dev = self.serve({"template.yaml": stack, "src/index.py": CODE, "libs/prices/setup.cfg": "", "libs/prices/prices/net.py": ""})
        steps = {"library": "copy libs/prices/prices into", "path": "/hello has no path parameter", "table": "existing table Orders-Dev",
                 "unquoted": '(index.py:8), write "input" there', "server": "(db.invalid), which you can change with --env STORE_URL="}
        for case, text in steps.items():
            dev.get("/hello?" + case)
            dev.wait_for(text)
        self.assertNotIn("hunter2", dev.process.output)

    def test_the_routes_of_a_misspelled_api_name_the_declared_one(self) -> None:
        event = {"Type": "HttpApi", "Properties": {"ApiId": {"Ref": "ShopApi"}, "Path": "/other", "Method": "GET"}}
        stack = template(Hello=python(Events={"Get": event}), ShopAPI={"Type": "AWS::Serverless::HttpApi"})
        dev = self.serve({"template.yaml": stack, "src/index.py": CODE})
        self.assertRegex(dev.process.output, "501: .*write ShopAPI if that is meant")
        self.assertNotIn("--value ShopApi", dev.process.output)

    def test_variable_syntax_selects_double_braces(self) -> None:
        word = "${{self:custom.${{opt:stage, 'dev'}}}} ${self:text}"
        for syntax, body in {r"\${{([\w:., ']+?)}}": b"tea ${self:text}", r"<<(\w+)>>": b""}.items():
            provider = {"name": "aws", "runtime": python()["Properties"]["Runtime"], "variableSyntax": syntax, "timeout": 29}
            function = {"handler": "index.handler", "events": [{"httpApi": "GET /hello"}], "environment": {"WORD": word}}
            service = {"service": "shop", "provider": provider, "custom": {"dev": "tea"}, "functions": {"hello": function}}
            folder = self.project({"serverless.yml": service, "index.py": "import os\ndef handler(*_): return os.environ['WORD']"})
            with Dev(folder, environment=self.environment) as dev:
                self.assertEqual("`variableSyntax` is not supported" in dev.process.output, not body)
                if body:
                    self.assertIn(body, dev.get("/hello").body)


if __name__ == "__main__":
    unittest.main()
