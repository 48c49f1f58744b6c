"""Projects as they are found in repositories: with partial build output, stray files and mistakes."""
import json
import re
import subprocess
import unittest

from support.harness import full_only
from support.registries import PYTHON, BuildCase, wheel
from support.serverless import command, function, template, write
from test_build import python

HANDLER: str = "import os\ndef handler(event, context): return {'statusCode': 200, 'body': os.environ.get('A', 'source')}"
MISTAKES: str = """import os
def respond(status): return {"statusCode": status}
def refused(item=()):
    if item is None:
        return respond(400)
    if "id" not in item:
        return respond(400)
def key():
    row = {"userId": "hunter" + "2"}
    return row["user_id"]
def none():
    user = {}.get("ada")
    return user.name
def attribute(text=""):
    return text.uper()
def variable():
    return int(os.environ["PORT"])
def body(): return {"statusCode": 200, "body": {}}
def outside(): import common
def denies():
    if not os.sep == "?":
        return {"isAuthorized": False}
def required():
    if "URL" not in os.environ:
        raise Exception("absent")
def dashed(): return os.environ["api-key"]
def handler(event, context): return globals()[event["path"].split("/")[-1]]()
"""


def service(**variables: str) -> dict[str, object]:
    return {"service": "shop", "provider": {"name": "aws", "runtime": "python3.11", "timeout": 60, "environment": variables},
            "functions": {"hello": {"handler": "index.handler", "events": [{"httpApi": "GET /hello"}]}}}


def repeated(**first: object) -> dict[str, object]:
    route = {"method": "get", "path": "hello"}
    return {"old": {"handler": "index.absent", "events": [{"http": {**route, **first}}]},
            "new": {"handler": "index.handler", "events": [{"http": route}]}}


class Obstacles(BuildCase):
    def test_a_plugin_and_package_patterns_add_external_folders(self) -> None:
        settings = {"plugins": ["serverless-package-external"], "custom": {"packageExternal": {"external": ["../libs/prices/"]}},
                    "package": {"patterns": ["../common/text/*.py", "!../old/**", "../*.md", "../tax.py", "!**/local.py"]}}
        code = "from prices.net import WORD\nfrom common.text.end import END\nfrom tax import TAX\n"
        code += "def handler(*_): return {'statusCode': 200, 'body': WORD + TAX + END}"
        dev = self.serve({"api/serverless.yml": service() | settings, "api/index.py": code, "libs/prices/net.py": "WORD = 'first'",
                          "old/prices/net.py": "WORD = 'other'", "common/text/end.py": "END = '.'", "tax.py": "TAX = '7'",
                          "common/text/local.py": "", "common/text/keys.txt": "", "api/common/own.py": ""})
        self.assert_body(dev, "first7.")
        self.assertIn("exclude files only", dev.process.output)
        write(self.folder, {"libs/prices/net.py": "WORD = 'edited'", "common/text/end.py": "END = '!'"})
        self.assert_body(dev, "edited7!")
        write(self.folder, {"api/tax.py": ""})
        output = command("build", folder=self.folder / "api", environment=self.environment).stderr
        self.assertEqual(re.findall(r"the service includes (\S+), which", output), ["../*.md", "tax.py"])
        shipped = [path.name for path in (self.folder / "api/.tidegate/build").glob("*/packages/**/*.*")]
        self.assertEqual(sorted(shipped), ["end.py", "net.py", "tax.py"])

    def test_slips_in_external_folders_leave_the_service_as_it_is(self) -> None:
        settings = {"plugins": ["serverless-package-external"], "custom": {"packageExternal": {"external": ["..", "../absent"]}},
                    "package": {"patterns": ["../absent/**"]}}
        code = "def handler(*_): return {'statusCode': 200, 'body': '%s'}"
        dev = self.serve({"api/serverless.yml": service() | settings, "api/index.py": code % "own", "index.py": code % "other"})
        self.assert_body(dev, "own")
        for reason in ("a folder that contains the service", "../absent, which does not exist"):
            self.assertIn(reason, dev.process.output)
        self.assertNotIn("exclude files only", dev.process.output)
        write(self.folder, {"absent/x.py": ""})
        (self.folder / "absent/linked").symlink_to("../api")
        settings["custom"]["packageExternal"]["extenral"] = ["../lib"]
        write(self.folder, {"api/serverless.yml": service() | settings})
        output = command("build", folder=self.folder / "api", environment=self.environment).stderr
        self.assertIn("do not follow the link", output)
        self.assertIn("adds only the folders in the list", output)

    def test_steps_come_from_the_state_of_the_failed_code(self) -> None:
        dev = self.serve({"src/index.py": MISTAKES, "lib/common.py": "", "template.yaml": template(
            Hello=python("/{case}", kind="Api", Timeout=60, Environment={"Variables": {"PORT": "none"}}),
            Other=python("/other", kind="Api", Timeout=60, Handler="main.run"), Lost=python("/lost", kind="Api", CodeUri="source"),
            Odd=function("/odd", kind="Api", Runtime="Python3"))})
        for case, text in {"refused": '`if "id" not in item:` (index.py:6) is false', "key": "`row` has only 'userId'",
                           "none": 'a value for `user = {}.get("ada")` (index.py:12)', "attribute": "`text` is a str; write upper",
                           "variable": "it uses: --env PORT=...", "body": "index.py:18 returns a body that is not a string",
                           "outside": "lib/ has that name but is outside", "denies": "index.py:22 denied the request; change",
                           "required": "pass --env URL=...; the code checks", "dashed": "Lambda allows no variable named api-key",
                           "other": "has no main.run; define it, or set the handler to index.handler"}.items():
            dev.get("/Prod/" + case)
            dev.wait_for(text)
        self.assertNotIn("hunter2", dev.process.output)
        dev.wait_for("the module of index.handler is in src")
        dev.wait_for("set Runtime to one of")

    def test_a_service_wins_over_its_partial_package_and_gets_its_variables(self) -> None:
        packaged = {"Resources": {"F": {"Type": "AWS::Lambda::Function", "Properties": {"Code": {"S3Key": "serverless/a/shop.zip"}}}}}
        dev = self.serve({".serverless/cloudformation-template-update-stack.json": json.dumps(packaged), "index.py": HANDLER,
                          "serverless.yml": service(A="${file(a.js):names.first} ${param:token} ${opt:accountId}"),
                          "a.js": "exports.names = async () => ({first: 'ada'});"})
        self.assert_body(dev, "ada token 000000000000")
        dev.wait_for("param:token is not set")
        write(self.folder, {"a.js": "if (!('REALM' in process.env)) throw new Error('broken');"})
        dev.wait_for("cannot evaluate a.js: a.js:1")
        dev.wait_for("not set: REALM")
        self.assertEqual(dev.get("/hello").status, 501)

    def test_harmless_mistakes_and_a_root_template_without_code_do_not_stop_the_start(self) -> None:
        api = {"Type": "AWS::Serverless::Api", "Properties": {"StageName": "a", "Cors": {"AllowOrigin": ["*"]}}}
        logs = {"Type": "AWS::Logs::LogGroup"}
        stack = template(Hello=python(Timeout=60, FunctionName="my function", CodeUri="Src", kind="Api", event={"RestApiId": "Api"}),
                         Api=api, Outputs={"Url": {"Value": "a"}}, Log=logs, Twin=logs)
        dev = self.serve({"template.yaml": template(Log=logs), "api/src/index.py": HANDLER,
                          "api/template.yaml": json.dumps(stack).replace("Twin", "Log")})
        self.assertEqual(dev.get("/a/hello").body, b"source")
        for text in ("template.yaml has no function", "has no Type", "defined twice", "may have only letters", "AllowOrigin of Cors"):
            dev.wait_for(text)

    def test_a_failed_start_offers_what_else_the_project_has(self) -> None:
        broken = template(Hello=python(), Auth={"DefaultAuthorizer": "AWS_IAM"})
        saved = json.dumps(template(Hello=python()) | {"Description": "Automatically generated with Zappa"})
        for files, text in [({"template.yaml": broken, "v2/serverless.yml": service()}, "application: tidegate dev v2/serverless.yml"),
                            ({"serverless.example.yml": service()}, "cp ./serverless.example.yml ./serverless.yml"),
                            ({".chalice/config.json": {}}, "Chalice needs app.py"),
                            ({"serverless.yml": service() | {"functions": repeated(private=True)}}, "GET /hello is defined twice"),
                            ({"a/zappa_settings.json": {}, "b/serverless.yml": service(), "a/saved.json": saved},
                             "zappa_settings.json\n  tidegate dev b/")]:
            done = command("dev", "--listen", "0", folder=self.project(files), environment=self.environment)
            self.assertEqual(done.returncode, 1)
            self.assertIn(text, done.stderr)

    def test_the_last_of_two_equal_http_events_is_served(self) -> None:
        dev = self.serve({"serverless.yml": service() | {"functions": repeated()}, "index.py": HANDLER})
        self.assertEqual(dev.get("/dev/hello").body, b"source")
        dev.wait_for("a later event has the same route")

    def test_chalice_as_a_command_of_the_cdk_gets_local_aws_and_no_requirements(self) -> None:
        tools = self.cache / "tools"
        subprocess.run([PYTHON, "-m", "venv", "--without-pip", tools], check=True)
        write(tools, {f"lib/{PYTHON}/site-packages/aws_cdk/__init__.py": "", "bin/chalice": "#!/bin/sh\npython app.py"})
        (tools / "bin/chalice").chmod(0o755)
        folder = self.project({
            "cdk.json": {"app": "python3 app.py"}, "app.py": "import cdk_chalice", "api/requirements.txt": "",
            "cdk_chalice.py": "import subprocess\nsubprocess.run(['chalice', 'package', '/absent'], cwd='api', env={})\n1 / 0",
            "api/app.py": "import os\nraise ValueError(os.listdir(), 'TIDEGATE_AWS_REDIRECT' in os.environ)"})
        done = command("dev", folder=folder, environment=self.environment | {"VIRTUAL_ENV": str(tools)})
        self.assertIn("failed: ValueError: (['app.py'], True)", done.stderr)

    @full_only
    def test_a_mistake_in_a_cdk_application_gets_a_step(self) -> None:
        wheel(self.wheels, "aws_cdk_lib", "2.0")
        saved = template(**{name: {"Type": "AWS::Lambda::Function", "Metadata": {"aws:asset:path": name}} for name in ("kept", "lost")})
        folder = self.project({"cdk.json": {"app": "python3 app.py"}, "requirements.txt": "aws-cdk-lib", "app.py": "name = ''\nname.uper()",
                               "cdk.out/Api.template.json": saved, "cdk.out/kept/index.py": ""})
        self.assertIn("app.py:2: `name` is a str; write upper", command("dev", folder=folder, environment=self.environment).stderr)

    def test_partial_and_foreign_copies_of_packages_are_replaced(self) -> None:
        self.use_any_installer()
        for name in ("foreign", "ignored"):
            wheel(self.wheels, name, "1.0")
        folder = self.project({
            "template.yaml": template(Hello=python(Timeout=60) | {"Metadata": {"BuildMethod": "python3.11"}}),
            "src/index.py": "import foreign, ignored\ndef handler(*_): return [foreign.VERSION, ignored.VERSION]",
            "src/requirements.txt": "ignored", "src/ignored-1.0.dist-info/RECORD": "ignored/__init__.py,,",
            "src/foreign/__init__.py": "VERSION = 'own'", "src/foreign-1.0.dist-info/WHEEL": "Tag: cp37-abi3-win_amd64",
            "src/foreign-1.0.dist-info/METADATA": "Name: foreign\nVersion: 1.0\n", ".aws-sam/build/Hello/requirements.txt": ""})
        done = command("invoke", "Hello", folder=folder, environment=self.environment)
        self.assertEqual(json.loads(done.stdout), ["1.0", "1.0"], done.stderr)


if __name__ == "__main__":
    unittest.main()
