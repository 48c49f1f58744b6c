"""`tidegate dev` warns of settings that have no effect because of a slip or an absent file."""
from support.registries import BuildCase
from support.serverless import command, node_settings, template
from test_build import python
from test_dev_obstacles import HANDLER, service

SAMCONFIG: str = """
[default.global.parameters]
stack-name = "shop"
parameter_overrides = [{Rate = 1.1}, "colour=red Word='s3cret Other=1"]
"""


class SettingSlips(BuildCase):
    def test_slips_in_samconfig(self) -> None:
        stack = template(Hello=python(Environment={"Variables": {"A": {"Ref": "Rate"}}}))
        stack["Parameters"] = {name: {"Type": "String", "Default": "0"} for name in ("Rate", "Colour")}
        dev = self.serve({"template.yaml": stack, "src/index.py": HANDLER, "samconfig.toml": SAMCONFIG})
        self.assert_body(dev, "1.1")
        for warning in ("did you mean stack_name?", "did you mean Colour?", "is not closed"):
            self.assertIn(warning, dev.process.output)
        self.assertNotIn("s3cret", dev.process.output)

    def test_commas_between_overrides_are_read_as_by_the_sam_cli(self) -> None:
        stack = template(Hello=python(Environment={"Variables": {"A": {"Fn::Sub": "${A}|${B}|${C}|${D}|${E}|${F}"}}}))
        stack["Parameters"] = {name: {"Type": "String", "Default": "0"} for name in "ABCDEF"}
        overrides = ['A="a,b", B=b, C="c",D="d"', 'ParameterKey="E",ParameterValue="e",ParameterKey=F,ParameterValue="f"']
        settings = f"[default.global.parameters]\nparameter_overrides = {overrides}"
        dev = self.serve({"template.yaml": stack, "src/index.py": HANDLER, "samconfig.toml": settings})
        self.assert_body(dev, "a,b|b,|c|0|e|f")
        for warning in ("keeps its last comma", "text after a closing quote"):
            self.assertIn(warning, dev.process.output)

    def test_the_dotenv_plugin_without_its_file(self) -> None:
        dev = self.serve({"serverless.yml": service() | {"plugins": ["serverless-dotenv-plugin"]}, "index.py": HANDLER})
        self.assertIn(".env is absent or empty", dev.process.output)

    def test_an_upload_without_a_folder(self) -> None:
        settings = {"plugins": ["serverless-s3-sync"], "custom": {"s3Sync": [{"bucketName": "site", "localdir": "www"}]}}
        dev = self.serve({"serverless.yml": service() | settings, "index.py": HANDLER})
        self.assertIn("has no `localDir`", dev.process.output)
        self.assertIn("`localdir` of `s3Sync` is ignored", dev.process.output)
        self.assertNotIn("`bucketName` of", dev.process.output)

    def test_a_node_refuses_disabled_protected_routes_only_beside_a_wildcard(self) -> None:
        admin = {"handler": "index.handler", "disabled": [{"http": {"method": "GET", "path": "admin", "authorizer": "aws_iam"}}]}
        for path, status, text in (("hello", 0, "outside `events`"), ("{proxy+}", 1, "`disabled` is not a key")):
            functions = {"admin": admin, "open": {"handler": "index.handler", "events": [{"http": "GET " + path}]}}
            folder = self.project({"app/serverless.yml": service() | {"functions": functions}, "app/index.py": HANDLER,
                                   "tidegate.yaml": node_settings(stacks=[{"template": "app/serverless.yml"}])})
            result = command("validate", folder=folder, environment=self.environment)
            self.assertEqual(result.returncode, status, result.stderr)
            self.assertIn(text, result.stderr)
