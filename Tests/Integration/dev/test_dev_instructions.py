"""`tidegate dev` does what a Python project's own commands would have done before a deployment."""
import json
import unittest

from support.harness import ROOT, full_only
from support.registries import PYTHON, BuildCase, wheel
from support.serverless import FRAMEWORKS, WITH_CHALICE, command, template
from test_build import python, versions
from test_dev_framework_clones import ASSET
from test_generated_projects import FLASK

README: str = """Then pip install top and prose.
```
pip install -U virtualenv 'top<2' extra own # comment
pip install placeholder -t .
run("pip install top", "prose and")
pip install top (and prose too)
1. pip install top and prose
pip install top sibling cloned
pip install git+https://example.invalid/cloned.git
pip install top prose @ https://example.invalid/prose.zip
```"""
CDK: str = """
import os, aws_cdk as cdk
from aws_cdk import aws_apigateway as gateway, aws_lambda as functions

app = cdk.App()
stack = cdk.Stack(app, "Api", env={"account": os.environ["SHOP_ACCOUNT_ID"], "region": "YOUR_REGION"})
api = gateway.RestApi(stack, "Rest", deploy_options={"stage_name": app.node.get_context("stage")})
runtime = functions.Runtime("RUNTIME", functions.RuntimeFamily.PYTHON)
script = "pip install -r lists/api.txt -t /asset-output && cp -r src/api/* lib/own /asset-output"
bundled = functions.Code.from_asset(".", bundling={"image": runtime.bundling_image, "command": ["sh", "-c", script]})
built = functions.Code.from_docker_build(".")
for name, code in {"bundled": bundled, "built": built, "windows": functions.Code.from_asset(r"Src\\Plain")}.items():
    target = functions.Function(stack, name, runtime=runtime, handler="index.handler", code=code, timeout=cdk.Duration.seconds(60))
    api.root.add_resource(name).add_method("GET", gateway.LambdaIntegration(target))
app.synth()
""".replace("RUNTIME", PYTHON)
LAYER: str = """
const fs = require('fs'), { Asset } = require('./aws-s3-assets/lib/asset.js'), output = process.env.CDK_OUTDIR;
const layer = {cfnResourceType: 'AWS::Lambda::LayerVersion', cfnOptions: {}, node: {scope: new (class PythonLayerVersion {})()}};
new Asset(null, 'Code', {path: 'layer'}).addResourceMetadata(layer, 'Content');
fs.writeFileSync(output + '/A.template.json', JSON.stringify({Resources: {
  Shared: {Type: layer.cfnResourceType, Metadata: layer.cfnOptions.metadata, Properties: {Content: {S3Key: 'a'}}},
  Hello: {Type: 'AWS::Lambda::Function', Properties: {
    Code: __dirname + '/src', Runtime: 'RUNTIME', Handler: 'index.handler', Timeout: 60, Layers: [{Ref: 'Shared'}]}}}}));
fs.writeFileSync(output + '/manifest.json', JSON.stringify({artifacts: {A: {properties: {templateFile: 'A.template.json'}}}}));
""".replace("RUNTIME", PYTHON)
CHALICE: str = """
import os, boto3, chalice
app = chalice.Chalice("shop")
app.route("/hello")(lambda: boto3.resource("dynamodb").Table(os.environ["TABLE"]).key_schema[0]["AttributeName"])
"""
UPLOADS: str = """
app.route("/upload")(lambda: boto3.client("s3").put_object(Bucket="uploads", Key="a.txt", Body=b"") and "stored")
@app.on_s3_event(bucket="uploads", suffix=".txt")
def uploaded(event):
    print("received", event.key)
"""
MODULE: str = """
variable "name" {}
resource "aws_dynamodb_table" "orders" {
  name = var.name
  billing_mode = "PAY_PER_REQUEST"
  hash_key = "code"
  attribute {
    name = "code"
    type = "S"
  }
}
"""


def table(name: str) -> dict[str, object]:
    return {"Type": "AWS::Serverless::SimpleTable", "Properties": {"TableName": name, "PrimaryKey": {"Name": "code", "Type": "String"}}}


class Packages(BuildCase):
    def test_an_import_is_installed_as_the_readme_says(self) -> None:
        self.use_any_installer()
        for name in ("top", "and", "prose", "virtualenv", "comment", "placeholder", "own", "sibling", "cloned"):
            wheel(self.wheels, name, "6.6")
        for name in ("top", "extra", "packed", "declared"):
            wheel(self.wheels, name, "1.0")
        dev = self.serve({"template.yaml": template(Hello=python(Timeout=60)), "README.md": README, "lib/own.py": "",
                          "lib/setup.cfg": "[metadata]\nname = sibling",
                          "src/index.py": versions("top", "extra", "packed", "declared"), "src/script.py": "import top, own, declared",
                          "build.sh": "pip3 install --target own \\\n packed", "setup.py": "setup(install_requires=['declared >= 1'])"})
        self.assert_body(dev, "1.0 1.0 1.0 1.0")
        self.assertEqual(list(self.cache.glob("tidegate/python/*/*-6.6.dist-info")), [])

    def test_commands_are_not_followed_if_the_project_has_another_index(self) -> None:
        wheel(self.wheels, "top", "1.0")
        layer = {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": "layer"}}
        files = {"template.yaml": template(Hello=python(Timeout=60, Layers=[{"Ref": "Shared"}]), Shared=layer),
                 "src/index.py": "import top", "README.md": "`pip install top`",
                 "layer/python/top-1.0.dist-info/WHEEL": "Tag: cp37-abi3-win_amd64"}
        signs = {"login.sh": "aws codeartifact login --tool pip", "docs/setup.md": "Set PIP_INDEX_URL first.",
                 "tools/uv.toml": '[[index]]\nurl = "https://pypi.example.invalid"'}
        for name, text in signs.items():
            done = command("invoke", "Hello", folder=self.project(files | {name: text}), environment=self.environment)
            self.assertIn("No module named 'top'", done.stdout)
            self.assertIn(f"{name} names another package index", done.stderr)

    def test_a_project_in_its_own_environment_gets_its_uncompiled_requirements(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "top", "1.0")
        files = {"app/template.yaml": template(Hello=python(Timeout=60)), "app/pyvenv.cfg": "", "requirements.in": "top",
                 "app/src/index.py": "import top\n" + versions("top")}
        self.assert_body(self.serve(files), "1.0")

    def test_the_libraries_of_a_layer_are_replaced_if_they_cannot_load(self) -> None:
        self.use_any_installer()
        layer = {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": "layer"}}
        files = {"template.yaml": template(Hello=python(Timeout=60, Layers=[{"Ref": "Shared"}]), Shared=layer),
                 "src/index.py": versions("foreign", "partial", "whole"), "layer/python/whole/fast.so": ""}
        linux = "cp37-abi3-manylinux2014_x86_64\nTag: cp37-abi3-manylinux2014_aarch64"
        for name, tag in {"foreign": "cp37-abi3-win_amd64", "partial": linux, "whole": linux}.items():
            wheel(self.wheels, name, "1.0", requires="absent")
            files |= {f"layer/python/{name}/__init__.py": "VERSION = 'own'", f"layer/python/{name}-1.0.dist-info/WHEEL": "Tag: " + tag,
                      f"layer/python/{name}-1.0.dist-info/RECORD": f"{name}/fast.so,,\r\n",
                      f"layer/python/{name}-1.0.dist-info/METADATA": f"Name: {name}\r\nVersion: 1.0\r\n"}
        self.assert_body(self.serve(files), "1.0 1.0 own")
        files["layer/python/foreign-1.0.dist-info/METADATA"] += "Summary: A private package"
        done = command("invoke", "Hello", folder=self.project(files), environment=self.environment)
        self.assertIn("own own own", done.stdout)
        self.assertIn("another author or summary", done.stderr)

    def test_absent_code_is_found_by_a_folder_in_its_path(self) -> None:
        dev = self.serve({"template.yaml": template(Hello=python(CodeUri="build/b/lambda.zip", Timeout=60)), "a/src/index.py": "",
                          "b/src/index.py": versions("own"), "b/src/own.py": "VERSION = 'b'"})
        self.assert_body(dev, "b")


class Frameworks(BuildCase):
    def failure(self, files: dict[str, object]) -> str:
        return command("dev", folder=self.project(files), environment=self.environment).stderr

    def chalice(self, table_name: str, code: str = CHALICE) -> dict[str, object]:
        self.environment |= WITH_CHALICE
        settings = {"version": "2.0", "app_name": "shop", "environment_variables": {"TABLE": table_name}}
        return {".chalice/config.json": settings, "app.py": code}

    def test_the_cors_max_age_of_the_cdk_example_is_accepted(self) -> None:
        cors = {"AllowOrigins": ["*"], "AllowMethods": ["GET"], "MaxAge": 864_000}
        properties = {"ProtocolType": "HTTP", "Target": {"Fn::GetAtt": ["Hello", "Arn"]}, "CorsConfiguration": cors}
        api = {"Type": "AWS::ApiGatewayV2::Api", "Properties": properties}
        files = {"template.yaml": template(Api=api, Hello=python(Timeout=60, Events={})), "src/index.py": versions("own")}
        self.assert_body(self.serve(files | {"src/own.py": "VERSION = 'served'"}), "served")

    def test_a_sample_of_the_settings_is_named(self) -> None:
        several = self.failure({"zappa_settings_example.yml": "", "zappa_settings_sample.yml": ""})
        self.assertIn("cp ./zappa_settings_example.yml ./zappa_settings.yml", several)
        self.assertIn(" api/.chalice/config.json`", self.failure({"api/.chalice/config.json.template": ""}))

    def test_saved_output_without_its_assets_does_not_hide_the_cdk(self) -> None:
        saved = template(Hello={"Type": "AWS::Lambda::Function", "Metadata": {"aws:asset:path": "asset.1"}})
        for name in ("template.yaml", "cdk.out/Api.template.json", "cdk.out/tree.json"):
            self.assertIn("cdk.json has no `app` command", self.failure({"cdk.json": {}, name: saved}))

    def test_a_template_with_only_data_does_not_hide_the_framework(self) -> None:
        data = "Resources: {Files: {Type: 'AWS::S3::Bucket'}}\n# Add an AWS::Serverless::Function here."
        self.assertIn("cdk.json has no `app` command", self.failure({"cdk.json": {}, "template.yaml": data}))

    def test_the_cdk_around_chalice_gets_the_list_that_has_both(self) -> None:
        self.use_any_installer()
        for name in ("aws_cdk_lib", "chalice", "boto3", "top"):
            wheel(self.wheels, name, "2.0")
        error = self.failure({
            "requirements.txt": "-r infra/requirements.txt\nchalice\ntop", "infra/requirements.txt": "aws-cdk-lib",
            "infra/cdk.json": {"app": "python3 app.py"}, "infra/app.py": "raise SystemExit(1)\nfrom chalice.cdk import Chalice"})
        self.assertIn("Installing requirements.txt and boto3", error)

    def test_the_modules_of_a_python_layer_version_can_be_imported(self) -> None:
        folder = self.project({"cdk.json": {"app": "node app.js"}, "app.js": LAYER, "aws-s3-assets/lib/asset.js": ASSET,
                               "src/index.py": versions("own"), "layer/own.py": "VERSION = 'shared'"})
        done = command("invoke", "Hello", folder=folder, environment=self.environment)
        self.assertIn("shared", done.stdout, done.stderr)

    @full_only
    def test_cdk_code_is_laid_out_as_its_bundling_would(self) -> None:
        self.environment["VIRTUAL_ENV"] = str(ROOT / "var/test/cdk/venv")
        wheel(self.wheels, "top", "1.0")
        dev = self.serve({
            "cdk.json": {"app": "source .venv/bin/activate && python app.py"}, "app.py": CDK, "lists/api.txt": "top",
            "README.md": "`cdk deploy -c stage=live` or `cdk deploy --context stage=dev`", "lib/own/__init__.py": "VERSION = 'own'",
            "Dockerfile": "COPY src/api /asset\nCOPY lib/own /asset/own\nRUN pip install -r lists/api.txt -t /asset",
            "src/api/index.py": versions("top", "own"), "src/plain/index.py": versions("own"), "src/plain/own.py": "VERSION = 'plain'"})
        for name, body in {"bundled": "1.0 own", "built": "1.0 own", "windows": "plain"}.items():
            self.assert_body(dev, body, "/dev/" + name)

    @full_only
    def test_an_absent_zip_file_of_zappa_is_replaced_by_its_application(self) -> None:
        self.environment["VIRTUAL_ENV"] = str(FRAMEWORKS)
        code = python(CodeUri="build/api.zip", Handler="handler.lambda_handler", Timeout=60, Environment={"Variables": {"WORD": "v"}})
        stages = {"shared": {"project_name": "shop"}, "live": {"extends": "shared", "app_function": "shop.app"}}
        self.assert_body(self.serve({"template.yaml": template(Hello=code), "api/zappa_settings.json": stages, "api/shop.py": FLASK}), "v1")

    @full_only
    def test_chalice_gets_bucket_events_and_the_table_of_a_template_beside_it(self) -> None:
        dev = self.serve(self.chalice("orders", CHALICE + UPLOADS) | {"template.yaml": template(Orders=table("orders"))})
        self.assert_body(dev, "code", "/api/hello")
        self.assert_body(dev, "stored", "/api/upload")
        dev.wait_for("received a.txt")

    @full_only
    def test_chalice_merges_the_template_that_its_script_names(self) -> None:
        extra = {"Orders": table("merged"), "APIHandler": {"Properties": {"Environment": {"Variables": {"TABLE": {"Ref": "Orders"}}}}}}
        files = {"extra.yaml": json.dumps({"Resources": extra}), "Makefile": "all:\n\tchalice package --merge-template=extra.yaml out"}
        self.assert_body(self.serve(self.chalice("") | files), "code", "/api/hello")

    @full_only
    def test_chalice_gets_the_table_of_the_terraform_module_around_it(self) -> None:
        files = {"main.tf": 'module "shop" {\nsource = "./infra"\nname = "orders"\n}', "infra/table.tf": MODULE}
        self.assert_body(self.serve(self.chalice("${aws_dynamodb_table.orders.name}") | files), "code", "/api/hello")

    @full_only
    def test_an_absent_program_and_an_absent_stage_are_named(self) -> None:
        settings = {"version": "2.0", "app_name": "shop", "stages": {"live": {"environment_variables": {"A": "1"}}}}
        error = self.failure(self.chalice("", "import subprocess\nsubprocess.run(['absent-tool'])") | {".chalice/config.json": settings})
        self.assertRegex(error, "install that program.*chalice:stage=NAME with one of live")


if __name__ == "__main__":
    unittest.main()
