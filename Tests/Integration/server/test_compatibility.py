"""The settings that restore behaviour of release 0.2.0, and the messages that name them. test_secrets_file.py has one more."""
import json
import unittest

from support.deployers import ClientError, client, settings
from support.harness import Gateway, wait_until
from support.serverless import write
from support.upstream import Upstream

FILES = {"src/index.js": "exports.handler = async () => 'works';", "layer/extensions/agent": "#!/bin/sh\nexit 1\n"}
FUNCTION = {"runtime": "nodejs20.x", "handler": "index.handler", "code": "src", "layers": ["layer"], "timeout": "60s"}


def node(authorizer, restores):
    config = settings(
        permissions={"functions": ["*"]}, function_host={"isolation": "none"},
        functions={"f": FUNCTION, "exempt": {**FUNCTION, "environment": {"TIDEGATE_EXTENSIONS": "false"}}},
        api_keys={"partner": {"value": "p" * 30, "plans": ["gold"]}}, usage_plans={"gold": {"apis": ["app"]}},
        authorizers={"sso": {"type": "http", "url": f"http://127.0.0.1:{authorizer.port}/"}},
        apis=[{"name": "app", "hosts": ["*"], "routes": {"GET /": {"mock": 200, "authorizer": "sso"}}}])
    if restores:
        config["admin"] |= {"list_configured": False, "public_acls": "ignore", "import_payload_format": 1.0}
        config["function_host"]["extensions"] = False
        config["authorizers"]["sso"]["pass_cookies"] = False
    gateway = Gateway(config)
    write(gateway.folder, FILES)
    (gateway.folder / "layer/extensions/agent").chmod(0o755)
    return gateway


class Settings(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        authorizer = cls.enterClassContext(Upstream())
        authorizer.on(None, lambda exchange: exchange.respond(200, [("Set-Cookie", "session=new")]))
        cls.default = cls.enterClassContext(node(authorizer, restores=False))
        cls.restored = cls.enterClassContext(node(authorizer, restores=True))

    def test_extensions(self):
        def result(gateway, name):
            return json.load(client(gateway, "lambda").invoke(FunctionName=name)["Payload"])
        self.assertIn("function_host.extensions: false", result(self.default, "f")["errorMessage"])
        wait_until(lambda: "function_host.extensions" in self.default.process.output, "the log names the setting")
        self.assertEqual([result(self.default, "exempt"), result(self.restored, "f")], ["works", "works"])

    def test_listings(self):
        def listed(gateway):
            rest = client(gateway)
            names = [item["name"] for item in rest.get_api_keys()["items"] + rest.get_usage_plans()["items"]]
            return names + [item["FunctionName"] for item in client(gateway, "lambda").list_functions()["Functions"]]
        client(self.restored).create_api_key(name="own")
        self.assertEqual([listed(self.default), listed(self.restored)], [["partner", "gold", "exempt", "f"], ["own"]])
        with self.assertRaisesRegex(ClientError, "admin.list_configured: false"):
            client(self.default).delete_api_key(apiKey="tg-partner")
        with self.assertRaisesRegex(ClientError, "admin.list_configured: false"):
            client(self.default, "lambda").delete_function(FunctionName="f")

    def test_cookies(self):
        self.assertEqual([gateway.get("/").get("set-cookie") for gateway in (self.default, self.restored)], ["session=new", None])
        wait_until(lambda: "pass_cookies: false" in self.default.process.output, "the log names the setting")

    def test_public_acls(self):
        def upload(gateway):
            s3 = client(gateway, "s3", s3={"addressing_style": "path"})
            s3.create_bucket(Bucket="site")
            s3.put_object(Bucket="site", Key="page", Body=b"content", ACL="public-read")
            return s3.get_object(Bucket="site", Key="page")["Body"].read()
        with self.assertRaisesRegex(ClientError, "admin.public_acls: ignore"):
            upload(self.default)
        self.assertEqual(upload(self.restored), b"content")
        self.assertIn(self.restored.admin("/site/page").status, (401, 403))

    def test_payload_format(self):
        def imported(gateway, **stated):
            aws = client(gateway, "apigatewayv2")
            integration = {"type": "aws_proxy", "httpMethod": "POST", "uri": "arn:aws:lambda:us-east-1:000000000000:function:f", **stated}
            paths = {"/orders": {"get": {"x-amazon-apigateway-integration": integration}}}
            document = {"openapi": "3.0.1", "info": {"title": "Orders", "version": "1"}, "paths": paths}
            api = aws.import_api(Body=json.dumps(document), FailOnWarnings=True)
            is_named = any("admin.import_payload_format" in warning for warning in api.get("Warnings", []))
            return aws.get_integrations(ApiId=api["ApiId"])["Items"][0]["PayloadFormatVersion"], is_named
        self.assertEqual([imported(self.default), imported(self.restored)], [("2.0", True), ("1.0", False)])
        for gateway in (self.default, self.restored):
            self.assertEqual(imported(gateway, payloadFormatVersion="2.0"), ("2.0", False))
