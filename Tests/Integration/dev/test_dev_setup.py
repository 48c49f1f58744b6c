"""`tidegate dev --setup` runs a project's own scripts that load data."""
import json
import venv

from support.registries import BuildCase, wheel
from support.serverless import template
from test_build import python
from test_dev_resources import IDS, TABLE, Case, project

SEED = """import boto3
[stack] = boto3.client("cloudformation").describe_stacks(StackName="shop")["Stacks"]
outputs = {each["OutputKey"]: each["OutputValue"] for each in stack["Outputs"]}
boto3.resource("dynamodb").Table(outputs["Items"]).put_item(Item={"id": outputs["Text"]})
"""


class Outputs(Case):
    def test_a_script_finds_its_table_in_the_outputs_of_the_stack(self):
        files = project(Table=TABLE) | {"seed.py": SEED, "samconfig.toml": '[default.global.parameters]\nstack_name = "shop"'}
        outputs = {"Items": {"Value": {"Ref": "Table"}}, "Text": {"Value": "<a&b>"}}
        files["template.yaml"] = json.dumps(files["template.yaml"] | {"Outputs": outputs})
        self.serve(files, "--setup", "python3 seed.py")
        self.assertEqual(self.probe(IDS), ["<a&b>"], self.dev.process.output)
        self.assertIn("does not exist; `dev` serves shop", self.probe("aws('cloudformation').describe_stacks(StackName='shpo')", 500))


class Packages(BuildCase):
    def test_a_script_gets_boto3_unless_it_has_its_own(self):
        wheel(self.wheels, "boto3", "1.99")
        venv.create(self.cache / "bare", symlinks=True)
        self.environment["PATH"] = f"{self.cache}/bare/bin:{self.environment['PATH']}"
        script = "import boto3\nprint('got', boto3.VERSION)\nimport absent"
        files = {"template.yaml": template(Hello=python()), "src/index.py": "", "seed.py": script, "own/boto3.py": "VERSION = 'own'"}
        dev = self.serve(files, "--setup", "python3 seed.py", "--setup", "PYTHONPATH=$PYTHONPATH:own python3 seed.py")
        for text in ("got 1.99", "got own", "use a Python that has the module"):
            self.assertIn(text, dev.process.output)
