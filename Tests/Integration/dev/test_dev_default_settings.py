"""`tidegate dev` runs a framework's application whose settings file is not in the repository."""
from support.harness import full_only
from support.registries import BuildCase, wheel
from support.serverless import FRAMEWORKS, WITH_CHALICE, Dev, command, template

CHALICE: str = "import chalice\napp = chalice.Chalice('shop')\n@app.route('/a')\ndef show(): return 'served'\n"
FLASK: str = "from flask import Flask\nweb = Flask(__name__)\n@web.route('/a')\ndef show(): return 'served'\n"


class DefaultSettings(BuildCase):
    def failure(self, files: dict[str, object], *options: str) -> str:
        done = command("dev", *options, folder=self.project(files), environment=self.environment)
        self.assertEqual(done.returncode, 1, done.stderr)
        return done.stderr

    @full_only
    def test_chalice_runs_with_the_table_of_a_template_in_its_settings_folder(self) -> None:
        self.environment |= WITH_CHALICE
        table = {"Type": "AWS::DynamoDB::Table", "Properties": {
            "TableName": "links", "BillingMode": "PAY_PER_REQUEST", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
            "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]}}
        files = {"api/app.py": CHALICE + "TABLE = 'links'\n", "api/.chalice/tables.json": template(Links=table),
                 "api/.chalice/broken.yaml": "Resources: [AWS::SQS::Queue"}
        dev = self.serve(files)
        self.assert_body(dev, "served", "/api/a")
        self.assertIn("api/.chalice/config.json does not exist, so it is taken to be", dev.process.output)
        self.assertRegex(dev.process.output, "table Links +links")
        self.assertIn("`tidegate dev api/.chalice/broken.yaml` shows them", dev.process.output)
        self.assert_only_files(files)

    def test_projects_with_the_same_default_settings_do_not_get_each_others_routes(self) -> None:
        self.environment |= WITH_CHALICE
        folder = self.project({f"{name}/app.py": CHALICE.replace("served", name) for name in ("one", "two")})
        for name in ("one", "two", "one"):
            with Dev(folder / name, environment=self.environment) as dev:
                self.assert_body(dev, name, "/api/a")

    def test_a_cdk_application_is_synthesized(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "aws_cdk", "2.0", code="def App(): raise ValueError('it was run')")
        files = {"app.py": "import aws_cdk\naws_cdk.App()", "requirements.txt": "aws_cdk"}
        self.assertRegex(self.failure(files), "tidegate: cdk.json: .* failed: ValueError: it was run")

    def test_a_cdk_application_gets_its_sample_of_context_in_place_of_ambiguous_output(self) -> None:
        saved = template(Api={"Type": "AWS::ApiGateway::RestApi"})
        files = {"cdk.json": {"app": "node app.js"}, "app.js": "console.error(process.env.CDK_CONTEXT_JSON); process.exit(1)",
                 "cdk.context.json.example": {"sender": "a@example.com"},
                 "cdk.out/A.template.json": saved, "cdk.out/B.template.json": saved}
        self.assertIn('"sender":"a@example.com"', self.failure(files))
        self.assertNotIn("a@example.com", self.failure(files, "--listen", "0.0.0.0:0"))

    @full_only
    def test_zappa_runs_the_flask_application(self) -> None:
        self.environment["VIRTUAL_ENV"] = str(FRAMEWORKS)
        files = {"shop/__init__.py": "from . import web\napp: object = web.create_app()", "requirements.txt": "flask\nzappa",
                 "shop/web.py": FLASK + "\ndef create_app(): return web"}
        self.assert_body(self.serve(files), "served", "/dev/a")
        self.assert_body(self.serve(files | {"shop/__init__.py": ""}), "served", "/dev/a")

    def test_nothing_is_assumed_for_other_clients_for_aws_or_among_several_applications(self) -> None:
        for options in (["--listen", "0.0.0.0:0"], ["--aws"]):
            self.assertIn("Chalice needs .chalice/config.json", self.failure({"app.py": CHALICE}, *options))
        self.assertIn("Chalice needs .chalice/config.json", self.failure({"a/app.py": CHALICE, "b/app.py": CHALICE}))
        self.assertIn("create .chalice/config.json", command("build", folder=self.project({"app.py": CHALICE})).stderr)
        self.assertIn("`zappa init`", self.failure({"a.py": FLASK, "b.py": FLASK, "requirements.txt": "zappa"}))
