"""`tidegate dev` joins the parts of a project, and serves the rest if one part is broken."""
import subprocess
import unittest

from support.harness import full_only
from support.registries import PYTHON, BuildCase, wheel
from support.serverless import command, function, returning, template, write
from test_build import python, versions

# Writes what `chalice package` would.
CHALICE: str = """
import subprocess
class CLIFactory: load_chalice_app = None
def main(): return subprocess.call(
    "python app.py && mkdir .packaged && cp saved.data .packaged/sam.json && python -m zipfile -c .packaged/deployment.zip app.py",
    shell=True)
"""


def application(word: str) -> object:
    return template(Hello=function(InlineCode=returning(word), Timeout=60))


class Parts(BuildCase):
    def test_an_api_calls_the_current_code_of_a_function_in_another_stack(self) -> None:
        code = {"Type": "AWS::Serverless::Function",
                "Properties": {"CodeUri": "src", "Handler": "index.handler", "Runtime": "nodejs20.x", "Timeout": 60}}
        outputs = {"Arn": {"Value": {"Fn::GetAtt": ["Hello", "Arn"]}, "Export": {"Name": "hello"}}}
        api = {"Type": "AWS::ApiGatewayV2::Api", "Properties": {"ProtocolType": "HTTP", "Target": {"Fn::ImportValue": "hello"}}}
        dev = self.serve({"api.yaml": template(Api=api), "code.yaml": {**template(Hello=code), "Outputs": outputs},
                          "src/index.js": returning("first")})
        self.assert_body(dev, "first")
        write(self.folder, {"src/index.js": returning("edited")})
        self.assert_body(dev, "edited")

    def test_chalice_inside_the_cdk_is_not_a_second_application(self) -> None:
        folder = self.project({"infra/cdk.json": {}, "infra/app.py": "from chalice.cdk import Chalice", "api/.chalice/config.json": {}})
        self.assertIn("infra/cdk.json has no `app` command", command("dev", folder=folder, environment=self.environment).stderr)
        write(folder, {".chalice/config.json": "{"})
        self.assertRegex(command("dev", folder=folder, environment=self.environment).stderr,
                         "(?s)Chalice cannot load the project alone.*tidegate: .*infra/cdk.json has no `app` command")
        done = command("dev", "--value", "chalice:stage=prod", folder=folder, environment=self.environment)
        self.assertRegex(done.stderr, "tidegate: .*config.json")
        self.assertNotIn("is served", done.stderr)

    @full_only
    def test_an_application_that_cannot_load_does_not_stop_its_sibling(self) -> None:
        tools = self.cache / "tools"
        subprocess.run([PYTHON, "-m", "venv", "--without-pip", tools], check=True)
        write(tools / f"lib/{PYTHON}/site-packages", {"chalice/package.py": "class SAMTemplateGenerator: pass", "chalice/cli.py": CHALICE})
        self.environment["VIRTUAL_ENV"] = str(tools)
        dev = self.serve({"a/.chalice/config.json": {"app_name": "a"}, "a/app.py": "1 / 0", "b/app.py": "",
                          "b/.chalice/config.json": {"app_name": "b"}, "b/saved.data": application("b")}, "--all")
        self.assert_body(dev, "b")
        dev.wait_for("one application is not served: a/.chalice/config.json")

    def test_an_import_is_taken_from_another_list_and_a_bad_line_is_skipped(self) -> None:
        self.use_any_installer()
        for name in ("top", "unused", "unlisted", "uuid"):
            wheel(self.wheels, name, "1.0")
        dev = self.serve({"template.yaml": template(Hello=python(Timeout=60)), "src/index.py": "import top, uuid\n" + versions("top"),
                          "src/script.py": "import unlisted", "src/requirements.txt": "# tools\r\n\r\nlinter=8.3\r\nlisted (1.0)",
                          "layer/requirements.txt": "top\nunused\nuuid"})
        self.assert_body(dev, "1.0")
        self.assertEqual(list(self.cache.glob("tidegate/python/*/u*-1.0.dist-info")), [])
        dev.wait_for("src/requirements.txt:3: `linter=8.3` is not a requirement")
        dev.wait_for("src/requirements.txt:4: `listed (1.0)` is not a requirement")
        done = command("build", folder=self.folder, environment=self.environment)
        self.assertEqual(done.returncode, 1)
        self.assertIn("src/requirements.txt:3", done.stderr)
        write(self.folder, {"src/requirements.txt": "Package    Version\n---------- -------\ntop        1.0\n"})
        self.assertIn("remove the heading of `pip list`", command("build", folder=self.folder, environment=self.environment).stderr)

    def test_no_package_is_taken_from_prose_or_from_another_source_than_the_project_names(self) -> None:
        for name in ("top", "inner", "users", "units"):
            wheel(self.wheels, name, "6.6")
        wheel(self.cache, "top", "1.0", requires="inner")
        wheel(self.cache, "inner", "1.0")
        dev = self.serve({
            "template.yaml": template(Hello=python(Timeout=60)), "src/index.py": versions("top", "inner"),
            "src/script.py": "import top, users, units", "docs/requirements.txt": "What we need\nUsers",
            "requirements-tracker/words.txt": "units", "layer/requirements.txt": "top<2",
            "layer/requirements-prod.txt": f"-f {self.cache}\n-r requirements.txt\n{self.cache}/inner-1.0-py3-none-any.whl"})
        self.assert_body(dev, "1.0 1.0")
        self.assertEqual(list(self.cache.glob("tidegate/python/*/*-6.6.dist-info")), [])

    def test_an_index_option_without_its_dashes_is_not_skipped(self) -> None:
        wheel(self.wheels, "top", "6.6")
        dev = self.serve({"template.yaml": template(Hello=python()), "src/index.py": "", "src/requirements.txt": "find-links own\ntop"})
        dev.wait_for("write --find-links")
        self.assertEqual(list(self.cache.glob("tidegate/python/*/top")), [])

    def test_an_absent_build_folder_is_replaced_by_the_source_around_it(self) -> None:
        dev = self.serve({"template.yaml": template(Hello=python(CodeUri="b/build/", Timeout=60)), "a/index.py": "",
                          "b/index.py": versions("own"), "b/own.py": "VERSION = 'b'"})
        self.assert_body(dev, "b")

    @full_only
    def test_a_cdk_application_gets_the_packages_of_a_broken_setup_script_and_of_its_functions(self) -> None:
        wheel(self.wheels, "aws_cdk_core", "1.0")
        wheel(self.wheels, "top", "1.0", code="raise ValueError('it was imported')")
        folder = self.project({"cdk.json": {"app": "python app.py"}, "app.py": "import aws_cdk_core, top", "api/requirements.txt": "top",
                               "requirements.txt": "-e .", "setup.py": "open('absent')\nsetup(install_requires=['aws-cdk.core'])"})
        self.assertIn("failed: ValueError: it was imported", command("dev", folder=folder, environment=self.environment).stderr)


if __name__ == "__main__":
    unittest.main()
