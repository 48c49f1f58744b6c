"""`tidegate dev` warns of settings that have no effect because of a slip or an absent file."""
from support.registries import BuildCase
from support.serverless import template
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

    def test_the_dotenv_plugin_without_its_file(self) -> None:
        dev = self.serve({"serverless.yml": service() | {"plugins": ["serverless-dotenv-plugin"]}, "index.py": HANDLER})
        self.assertIn(".env is absent or empty", dev.process.output)
