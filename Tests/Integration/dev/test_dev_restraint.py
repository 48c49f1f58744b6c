"""What `tidegate dev` does for incomplete projects does not change complete ones, open routes or hand out credentials."""
from support.registries import BuildCase
from support.serverless import command, template
from test_build import python
from test_dev_assembly import TEXT, answering, api, arn, plain
from test_dev_obstacles import HANDLER, service

UNCLOSED: str = """import gc, os, tempfile
gc.disable()
def save(path):
    stream = open(path, "w")
    stream.write(os.environ["A"])
def handler(event, context):
    with tempfile.NamedTemporaryFile("r") as file:
        save(file.name)
        return {"statusCode": 200, "body": file.read()}
"""
WRITES_ONCE: str = """def handler(event, context):
    try:
        raise ValueError("An error occurred (ConditionalCheckFailedException) when calling the PutItem operation")
    except Exception as error:
        return {"statusCode": 200, "body": "duplicate" if "ConditionalCheckFailed" in str(error) else "other"}
"""


class Restraint(BuildCase):
    def test_hints_do_not_keep_a_file_open(self) -> None:
        self.assert_body(self.serve({"serverless.yml": service(A="flushed"), "index.py": UNCLOSED}), "flushed")

    def test_an_expected_failure_of_a_condition_gets_no_hint_and_equal_warnings_are_merged(self) -> None:
        users = {name: python("/" + name, PermissionsBoundary="arn:aws:iam::000000000000:policy/a") for name in ("A", "B", "C")}
        dev = self.serve({"template.yaml": template(**users), "src/index.py": WRITES_ONCE})
        self.assert_body(dev, "duplicate", "/A")
        dev.wait_for("GET /A 200")
        self.assertNotIn("hint:", dev.process.output)
        self.assertEqual(dev.process.output.count("permissions boundary"), 1)
        self.assertIn("decide alone (also for B, C)", dev.process.output)

    def test_inline_code_is_not_replaced_by_unrelated_code(self) -> None:
        stack = template(Api=api(a=arn("Health"), b=arn("Orders")), Health=plain({"ZipFile": answering("deployed")}),
                         Orders=plain({"ZipFile": answering("placeholder")}), Worker=plain("orders"))
        dev = self.serve({"template.yaml": stack, "orders/index.py": answering("other"), "health/index.py": answering("other")})
        self.assertEqual([dev.get(path).body for path in ("/a", "/b")], [b"deployed", b"placeholder"])

    def test_the_settings_of_other_environments_are_not_used(self) -> None:
        stack = template(Hello=python(Timeout=60, Environment={"Variables": {"A": {"Fn::Sub": "${Stage} ${Colour}"}}}))
        stack["Parameters"] = {"Stage": TEXT, "Colour": TEXT | {"Default": "blue"}}
        pipeline = template(Job=plain({"ZipFile": HANDLER})) | {"Outputs": {"Stage": {"Value": "prod"}}}
        dev = self.serve({"template.yaml": stack, "src/index.py": HANDLER, "pipeline.yaml": pipeline,
                          "samconfig.toml": "[staging.deploy.parameters]\nparameter_overrides = 'Colour=red'"})
        self.assert_body(dev, "dev blue")

    def test_a_sample_does_not_open_a_route(self) -> None:
        route = {"method": "get", "path": "hello", "private": "${self:custom.closed}"}
        functions = {"hello": {"handler": "index.handler", "events": [{"http": route}]}}
        dev = self.serve({"serverless.yml": service() | {"custom": "${file(config.yml)}", "functions": functions},
                          "config.example.yml": "closed: false", "index.py": HANDLER})
        self.assertEqual(dev.get("/dev/hello").status, 501, dev.process.output)

    def test_a_script_of_a_large_service_runs_without_the_credentials_of_the_shell(self) -> None:
        self.environment |= {"AWS_ACCESS_KEY_ID": "own", "AWS_SECRET_ACCESS_KEY": "own"}
        dev = self.serve({"serverless.yml": service(A="${file(a.js):a}") | {"custom": {"models": ["x" * 1000] * 140}}, "index.py": HANDLER,
                          "a.js": "exports.a = process.env.AWS_ACCESS_KEY_ID", ".env": "AWS_PROFILE=shop"})
        self.assert_body(dev, "test")

    def test_a_document_whose_path_parameter_is_an_arn_is_served(self) -> None:
        mock = {"type": "mock", "requestTemplates": {"application/json": '{"statusCode": 200}'},
                "responses": {"default": {"statusCode": "200"}}}
        paths = {"/{topicArn}": {"get": {"x-amazon-apigateway-integration": mock}}}
        dev = self.serve({"openapi.json": {"openapi": "3.0.1", "info": {"title": "a", "version": "1"}, "paths": paths},
                          "other/template.yaml": template(Hello=python()), "other/src/index.py": HANDLER})
        self.assertEqual(dev.get("/dev/a").status, 200, dev.process.output)

    def test_a_service_for_documents_is_an_application(self) -> None:
        folder = self.project({f"{name}/template.yaml": template(Hello=python()) for name in ("docs", "users")})
        self.assertIn("name one", command("dev", folder=folder).stderr)

    def test_a_backup_does_not_hide_an_error(self) -> None:
        folder = self.project({"api/template.yaml": template(Hello=python(Timeout="soon")),
                               "api/template-old.yaml": template(Hello=python()), "api/src/index.py": HANDLER})
        self.assertIn("Timeout", command("dev", folder=folder).stderr)
