"""A `serverless.ts` that the search finds beside another application."""
import json
import socket

from support.harness import free_port
from support.registries import BuildCase
from support.serverless import Dev, command, function, get, template, write
from test_build import python

CODE = "exports.main = async () => ({statusCode: 200, body: process.env.WORD});"
JWT = {"authorizers": {"users": {"issuerUrl": "https://issuer.example.test", "audience": "shop", "identitySource": "$request.header.A"}}}


def service(name, route="GET /hello", **provider):
    guarded = [{"httpApi": {"method": "GET", "path": "/me", "authorizer": "users"}}] if "httpApi" in provider else []
    functions = {"app": {"handler": "app.main", "timeout": 20, "events": [{"httpApi": route}, *guarded]}}
    return {"service": name, "provider": {"name": "aws", "environment": {"WORD": name}, **provider}, "functions": functions}


def program(folder, settings):
    return {f"{folder}/serverless.js": "module.exports = " + json.dumps(settings), f"{folder}/app.js": CODE}


class AddedPrograms(BuildCase):
    def setUp(self):
        super().setUp()
        self.project({"z/serverless.yml": service("shop"), "z/app.js": CODE, **program("a", service("till"))})

    def test_the_other_application_keeps_its_port_and_names_and_unfit_programs_are_skipped(self):
        write(self.folder, {"z/serverless.yml": service("shop", httpApi=JWT), **program("b", service("shop")),
                            **program("c", service("broken", "FETCH /hello")), **program("d", service("guarded", httpApi=JWT))})
        with Dev(self.folder, environment=self.environment, port=free_port(2)) as dev:
            self.assert_body(dev, "shop")
            self.assertEqual(get(dev.port + 1, "/hello", host="localhost").body, b"till")
            self.assertIn("shop", command("invoke", "app", folder=self.folder, environment=self.environment).stdout)
            self.assertEqual(command("token", "--address", str(dev.port), folder=self.folder).returncode, 0)
            for reason in ("b/serverless.js: another application also has the function shop-dev-app; `tidegate dev b/serverless.js`",
                           "c/serverless.js.*RouteKey", "d/serverless.js: .* JWT authorizer"):
                self.assertRegex(dev.process.output, "not served until you start again: .*" + reason)

    def test_the_other_application_starts_alone_if_the_next_port_is_in_use(self):
        port = free_port(2)
        with socket.create_server(("127.0.0.1", port + 1)), Dev(self.folder, environment=self.environment, port=port) as dev:
            self.assert_body(dev, "shop")
            self.assertIn("starting again without a/serverless.js", dev.process.output)

    def test_the_other_application_keeps_its_parameters_and_its_undeclared_table(self):
        (self.folder / "z/serverless.yml").unlink()
        source = "import boto3\ndef handler(*_):\n    boto3.resource('dynamodb').Table('items').update_item(Key={'id': 'a'})"
        source += "\n    return 'ok'"
        table = {"Type": "AWS::DynamoDB::Table", "Properties": {"BillingMode": "PAY_PER_REQUEST", "TableName": "other",
                 "AttributeDefinitions": [{"AttributeName": "k", "AttributeType": "S"}],
                 "KeySchema": [{"AttributeName": "k", "KeyType": "HASH"}]}}
        write(self.folder, {"z/template.yaml": {**template(Hello=python(Timeout=60)), "Parameters": {"Env": {"Type": "String"}}},
                            "z/src/index.py": source, **program("a", service("till") | {"resources": {"Resources": {"T": table}}})})
        with Dev(self.folder, "--parameter", "Env=b", environment=self.environment, port=free_port(2)) as dev:
            self.assertEqual(dev.get("/hello").status, 200, dev.process.output)
            self.assertEqual(get(dev.port + 1, "/hello", host="localhost").body, b"till")

    def test_the_stage_of_a_template_is_no_parameter_of_it_when_no_program_is_served(self):
        (self.folder / "z/serverless.yml").unlink()
        write(self.folder, {"z/template.yaml": template(Hello=function(kind="Api", InlineCode=CODE, Handler="index.main", Timeout=20))})
        port = free_port(2)
        for source in (program("a", service("till")), {"a/serverless.js": "module.exports = {service: absent, provider: {}}"}):
            write(self.folder, source)
            with socket.create_server(("127.0.0.1", port + 1)), \
                    Dev(self.folder, "--stage", "Prod", environment=self.environment, port=port) as dev:
                self.assertEqual(dev.get("/hello").status, 200)

    def test_an_application_without_settings_is_named(self):
        dev = self.serve({"z/app.py": "from chalice import Chalice\napp = Chalice(app_name='a')", **program("a", service("till"))})
        self.assertIn("to serve one more application, create z/.chalice/config.json", dev.process.output)

    def test_no_program_is_added_if_calls_go_to_another_server(self):
        with Dev(self.folder, "--env", "AWS_ENDPOINT_URL=http://127.0.0.1:9", environment=self.environment) as dev:
            self.assert_body(dev, "shop")
            self.assertIn("skipped; `tidegate dev a/serverless.js` serves it", dev.process.output)
            self.assertNotIn("Evaluating", dev.process.output)

    def test_a_program_is_served_beside_a_cdk_application_and_without_it_if_that_fails(self):
        (self.folder / "z/serverless.yml").unlink()
        api = {"Type": "AWS::ApiGatewayV2::Api", "Properties": {"Name": "front", "ProtocolType": "HTTP", "Target": "http://127.0.0.1:9"}}
        stack = {"type": "aws:cloudformation:stack", "properties": {"templateFile": "Front.template.json"}}
        output = {"manifest.json": {"version": "36.0.0", "artifacts": {"Front": stack}}, "Front.template.json": {"Resources": {"Api": api}}}
        source = f"for (const [name, value] of Object.entries({json.dumps(output)}))"
        source += " require('fs').writeFileSync(`${process.env.CDK_OUTDIR}/${name}`, JSON.stringify(value));"
        write(self.folder, {"z/cdk.json": {"app": "node app.js"}, "z/app.js": source})
        with Dev(self.folder, environment=self.environment, port=free_port(2)) as dev:
            self.assertIn("front (HTTP API", dev.process.output)
            self.assertEqual(get(dev.port + 1, "/hello", host="localhost").body, b"till")
        write(self.folder, {"z/app.js": "throw new Error('unfinished')"})
        with Dev(self.folder, environment=self.environment) as dev:
            self.assert_body(dev, "till")
            self.assertRegex(dev.process.output, "not served until you start again: z/cdk.json.*unfinished")
