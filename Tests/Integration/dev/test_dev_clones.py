"""`tidegate dev` in fresh clones, which lack what their authors have: build output, variables, and old packages."""
import json
import os
import subprocess
import unittest

from support.harness import full_only
from support.registries import PYTHON, UV, BuildCase, wheel
from support.serverless import Dev, command, function, template, write
from test_build import GO, python, requiring, versions
from test_dev_projects import CODE, application, seen


class Packaging(BuildCase):
    def test_source_stands_in_for_absent_build_output_only_where_it_is_unambiguous(self):
        self.use_any_installer()
        wheel(self.wheels, "top", "1.0")
        layer = {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": "dist/common.zip"}}
        dev = self.serve({
            "template.yaml": template(
                Common=layer, Hello=python(CodeUri="build", Handler="shop.api.handler", Layers=[{"Ref": "Common"}]),
                Named=python("/named", CodeUri="dist/orders.zip"), Unclear=python("/unclear", CodeUri="build"),
                Typo=python("/typo", CodeUri="scr", Handler="shop.api.handler")),
            "src/shop/api.py": versions("top", "own"), "common/python/own.py": "VERSION = 'a'", "common/requirements.txt": "top",
            "orders/index.py": versions("near"), "orders/near.py": "VERSION = 'orders'", "users/index.py": ""})
        self.assert_body(dev, "1.0 a")
        self.assert_body(dev, "orders", "/named")
        self.assertEqual([dev.get(path).status for path in ("/unclear", "/typo")], [501, 501])
        self.assertIn("build has not been built, so its functions run from src", dev.process.output)
        write(self.folder, {"common/python/own.py": "VERSION = 'b'"})
        self.assert_body(dev, "1.0 b")
        self.assertIn("does not exist", command("build", folder=self.folder, environment=self.environment).stderr)

    def test_requirements_that_no_longer_work_are_repaired_but_not_for_production(self):
        wheel(self.wheels, "pandas", "1.5", requires="numpy")
        for name, version in (("numpy", "1.26"), ("numpy", "2.0"), ("pandas", "2.2"), ("top", "2.0")):
            wheel(self.wheels, name, version)
        dev = self.serve({"template.yaml": template(Hello=python()), "src/index.py": versions("pandas", "numpy", "top"),
                          "src/requirements.txt": "json\ntop==0.1\npandas==1.5"})
        self.assert_body(dev, "1.5 1.26 2.0")
        self.assertRegex(dev.process.output, "need numpy<2.*\n.*with another version of top.*is the one you mean.*\n.*without json")
        self.assertEqual(command("build", folder=self.folder, environment=self.environment).returncode, 1)

    @full_only
    def test_a_frozen_list_keeps_major_versions_and_loses_the_paths_of_conda(self) -> None:
        for name, version in (("top", "1.1"), ("top", "2.0"), ("near", "1.0")):
            wheel(self.wheels, name, version)
        dev = self.serve({"template.yaml": template(Hello=python()), "src/index.py": versions("top", "near"),
                          "src/requirements.txt": "top==1.0\nnear @ file:///croot/near_1671487769961/work"})
        self.assert_body(dev, "1.1 1.0")
        for code, advice in {"import far": "if far comes from a package", "import os\nos.environ['DB_URL']": "--env DB_URL="}.items():
            write(self.folder, {"src/index.py": code})
            self.assertEqual(dev.get("/hello").status, 500)
            dev.wait_for(advice)

    def publish(self, package: str, *releases: tuple[str, int, str]) -> None:
        """Each release has a version, the year of its upload, and code."""
        files = []
        for version, year, code in releases:
            wheel(self.wheels, package, version, code=code)
            name = f"{package}-{version}-py3-none-any.whl"
            files.append({"filename": name, "url": (self.wheels / name).as_uri(), "hashes": {}, "upload-time": f"{year}-01-01T00:00:00Z"})
        self.npm.documents[f"/{package}/"] = json.dumps({"name": package, "files": files}).encode()

    def use_uv(self) -> None:
        self.npm.content_type = "application/vnd.pypi.simple.v1+json"
        (self.cache / "uv-bin").mkdir()
        (self.cache / "uv-bin/uv").symlink_to(UV)
        del self.environment["PIP_NO_INDEX"], self.environment["UV_OFFLINE"]
        self.environment |= {"UV_DEFAULT_INDEX": self.npm.url, "HTTPS_PROXY": self.npm.url, "no_proxy": "127.0.0.1",
                             "PATH": f"{self.environment['PATH']}:{self.cache}/uv-bin"}

    def commit(self, **variables: str) -> None:
        subprocess.run("git init -q && git add . && git -c user.name=a -c user.email=a@example.com commit -qm a", shell=True,
                       check=True, cwd=self.folder, env={**os.environ, **variables})

    @unittest.skipUnless(UV.exists(), "needs uv; run `ops/setup test`")
    def test_an_old_frozen_list_loses_its_tools_and_gets_the_patches_for_a_newer_python(self) -> None:
        self.use_uv()
        self.publish("top", ("1.1.1", 2017, ""), ("1.1.2", 2019, ""), ("1.1.3", 2022, ""), ("1.2.0", 2019, ""))
        self.publish("isort", ("0.0.1", 2022, ""))
        self.publish("enum34", ("1.1", 2016, ""))
        folder = self.project({"template.yaml": template(Hello=python()), "src/index.py": "import isort\n" + versions("top", "isort"),
                               "src/requirements.txt": "top==1.1.1\nisort==0.0.1\npylint==1.0\nenum34"})
        self.commit(GIT_COMMITTER_DATE="2017-06-01T12:00:00Z")
        with Dev(folder, environment=self.environment) as dev:
            self.assert_body(dev, "1.1.2 0.0.1")
            self.assertNotIn("pylint", dev.process.output)
            self.assertEqual(list(self.cache.rglob("enum34-*.dist-info")), [])

    @unittest.skipUnless(UV.exists(), "needs uv; run `ops/setup test`")
    def test_a_withdrawn_package_is_not_replaced_by_a_later_one_of_its_name(self) -> None:
        self.use_uv()
        self.publish("top", ("1.1", 2020, ""))
        self.publish("taken", ("0.1", 2023, ""))
        folder = self.project({"template.yaml": template(Hello=python()), "src/index.py": versions("top"),
                               "src/requirements.txt": "top==1.0\ntaken==0.26"})
        self.commit(GIT_COMMITTER_DATE="2021-01-01T12:00:00Z")
        with Dev(folder, environment=self.environment) as dev:
            self.assert_body(dev, "1.1")
            self.assertIn("is installed without taken", dev.process.output)

    @unittest.skipUnless(UV.exists(), "needs uv; run `ops/setup test`")
    def test_later_releases_after_a_failed_download_are_reported(self) -> None:
        self.use_uv()
        self.publish("top", ("1.0", 2020, ""), ("2.0", 2026, ""))
        self.npm.documents["/top/"] = self.npm.documents["/top/"].replace(self.wheels.as_uri().encode(), b"/absent", 1)
        folder = self.project({"template.yaml": template(Hello=python()), "src/index.py": versions("top"), "src/requirements.txt": "top"})
        self.commit(GIT_COMMITTER_DATE="2021-01-01T12:00:00Z")
        with Dev(folder, environment=self.environment) as dev:
            self.assert_body(dev, "2.0")
            self.assertIn("a download failed, so src/requirements.txt may have other versions", dev.process.output)

    @full_only
    @unittest.skipUnless(UV.exists(), "needs uv; run `ops/setup test`")
    def test_a_list_that_is_added_to_old_code_gets_the_releases_of_that_code(self) -> None:
        self.use_uv()
        self.publish("top", ("1.0", 2020, ""), ("2.0", 2022, ""))
        folder = self.project({"template.yaml": template(Hello=python()), "src/index.py": versions("top")})
        self.commit(GIT_COMMITTER_DATE="2021-01-01T12:00:00Z")
        write(folder, {"src/requirements.txt": "top"})
        with Dev(folder, environment=self.environment) as dev:
            self.assert_body(dev, "1.0")
            write(folder, {"src/requirements.txt": "top>=2"})
            self.assert_body(dev, "2.0")

    @unittest.skipUnless(UV.exists(), "needs uv; run `ops/setup test`")
    def test_an_old_project_gets_the_releases_of_its_date_first(self) -> None:
        self.use_uv()
        self.publish("top", ("1.0", 2020, "removed = 1"), ("2.0", 2022, ""))
        folder = self.project({"template.yaml": template(Hello=python()), "requirements.txt": "top", "src/index.py": versions("top")})
        self.commit(GIT_COMMITTER_DATE="2021-01-01T12:00:00Z")
        write(folder, {"README.md": "This does not change the date."})
        self.commit()
        with Dev(folder, environment=self.environment) as dev:
            self.assert_body(dev, "1.0")
            self.assertEqual({path.name for path in self.cache.rglob("top-*.dist-info")}, {"top-1.0.dist-info"})
            # An uncommitted edit moves the date.
            write(folder, {"requirements.txt": "top>=1"})
            self.assert_body(dev, "2.0")
        write(folder, {"template.yaml": template(Hello=python(MemorySize=512)), "requirements.txt": "top"})
        self.commit()
        with Dev(folder, environment=self.environment) as dev:
            self.assert_body(dev, "2.0")
        # A project with recent commits gets old releases only where an import needs them.
        write(folder, {"template.yaml": template(Hello=python(), Old=python("/old", CodeUri="old")), "requirements.txt": "top",
                       "old/index.py": "from top import removed\n" + versions("top")})
        self.commit()
        with Dev(folder, environment=self.environment) as dev:
            self.assert_body(dev, "2.0")
            self.assert_body(dev, "1.0", "/old")

    def test_a_function_gets_what_its_deployment_would_have_added(self) -> None:
        self.use_any_installer()
        for name, version in (("top", "1.0"), ("botocore", "1.20.5"), ("boto3", "1.17.5"), ("boto3", "1.40")):
            wheel(self.wheels, name, version)
        layer = "arn:aws:lambda:us-east-1:770693421928:layer:Klayers-p311-arm64-top:3"
        dev = self.serve({
            "index.py": "from serverless_sdk import tag_event\ntag_event('customer', 7)\n" + versions("top", "boto3")
            + "\ndef handler(event, context, inner=handler):\n with context.serverless_sdk.span('a'): return inner(event, context)",
            "requirements/prod.txt": "botocore", "requirements/dev.txt": "absent", "serverless.yml": {
                "org": "own", "service": "shop", "provider": {"name": "aws", "runtime": PYTHON, "timeout": 29},
                "functions": {"hello": {"handler": "index.handler", "layers": [layer], "events": [{"httpApi": "GET /hello"}]}}}})
        self.assert_body(dev, "1.0 1.17.5")
        dev.wait_for("tag 'customer' 7")

    def test_a_cdk_pipeline_is_not_a_second_application(self) -> None:
        dev = self.serve({"api/template.yaml": application(A="a"), "pipeline/cdk.json": {"app": "python3 app.py"},
                          "pipeline/app.py": "from aws_cdk import aws_codepipeline"})
        self.assertEqual(seen(dev, "A"), ["a"])

    @full_only
    def test_chalice_gets_the_boto3_that_fits_its_botocore(self) -> None:
        for name, version in (("chalice", "1.0"), ("botocore", "1.20.5"), ("boto3", "1.17.5"), ("boto3", "1.40")):
            wheel(self.wheels, name, version)
        folder = self.project({".chalice/config.json": {}, "app.py": "", "requirements.txt": "botocore==1.20.5"})
        command("dev", folder=folder, environment=self.environment)
        self.assertEqual({path.name for path in self.cache.rglob("boto3-*.dist-info")}, {"boto3-1.17.5.dist-info"})

    def test_the_handler_of_absent_build_output_may_be_in_a_package(self):
        dev = self.serve({"template.yaml": template(Hello=python(CodeUri="bundle.zip", Handler="shop.handler")),
                          "shop/__init__.py": versions("own"), "own.py": "VERSION = 'a'"})
        self.assert_body(dev, "a")

    def test_the_requirements_beside_the_module_of_a_handler_are_installed(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "top", "1.0")
        dev = self.serve({"template.yaml": template(Hello=python(Handler="shop/api.handler")), "src/shop/api.py": versions("top"),
                          "src/shop/requirements.txt": "top"})
        self.assert_body(dev, "1.0")

    def test_the_code_may_be_one_file(self) -> None:
        dev = self.serve({"template.yaml": template(Hello=python(CodeUri="src/index.py")), "src/index.py": ""})
        for word in ("first", "edited"):
            write(self.folder, {"src/index.py": f"def handler(*_): return dict(statusCode=200, body='{word}')"})
            self.assert_body(dev, word)

    @full_only
    def test_the_requirements_plug_in_prefers_a_pipfile(self) -> None:
        self.use_any_installer()
        for version, settings in (("1.0", {"usePipenv": False}), ("2.0", {})):
            wheel(self.wheels, "top", version)
            service = {"service": "shop", "provider": {"name": "aws", "runtime": PYTHON, "timeout": 29},
                       "plugins": ["serverless-python-requirements"], "custom": {"pythonRequirements": settings},
                       "functions": {"hello": {"handler": "index.handler", "events": [{"httpApi": "GET /hello"}]}}}
            self.assert_body(self.serve({"serverless.yml": service, "index.py": versions("top"), "requirements.txt": "top==1.0",
                                         "Pipfile": '[packages]\ntop = "==2.0"'}), version)

    def test_a_blank_line_may_have_tabs_and_a_computed_origin_may_have_credentials(self) -> None:
        cors = {"AllowCredentials": True, "AllowOrigin": {"Fn::Sub": "'*'"}}
        body = {**template(Hello=function(kind="Api", InlineCode=CODE)), "Globals": {"Api": {"Cors": cors}}}
        dev = self.serve({"template.yaml": "\n\t\n  \t\r\n".join(f"{key}: {json.dumps(value)}" for key, value in body.items())})
        self.assertEqual(dev.get("/Prod/hello").status, 200)

    def test_python_2_is_converted_as_it_loads(self) -> None:
        code = "import urlparse\ndef handler(event, context):\n    print 'old'\n    return unicode(urlparse.urlsplit('//a/b').path)"
        files = {"template.yaml": template(Hello=function(Runtime="python2.7", Timeout=60)), "src/index.py": code}
        # The tests' runtime client fits only this interpreter.
        write(self.cache, {"old/python3.7": f'#!/bin/sh\nexec {PYTHON} "$@"'})
        (self.cache / "old/python3.7").chmod(0o755)
        self.environment["PATH"] = f"{self.cache}/old:{self.environment['PATH']}"
        dev = self.serve(files)
        self.assertIn(b"/b", dev.get("/hello").body)
        dev.wait_for("2to3 -w")
        self.assert_only_files(files)

    def test_only_an_old_botocore_in_a_layer_keeps_its_urllib3(self):
        self.use_any_installer()
        for version in ("1.26", "2.0"):
            wheel(self.wheels, "urllib3", version)
        files, resources = {"src/index.py": versions("urllib3"), "src/requirements.txt": "urllib3"}, {}
        for name, version in (("old", "1.15"), ("new", "1.34")):
            wheel(self.wheels, "botocore", version)
            files[name + "/requirements.txt"] = "botocore==" + version
            resources[name + "Layer"] = {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": name}}
            resources[name] = python("/" + name, Layers=[{"Ref": name + "Layer"}])
        dev = self.serve({**files, "template.yaml": template(**resources)})
        self.assert_body(dev, "1.26", "/old")
        self.assert_body(dev, "2.0", "/new")
        self.assertIn("needs urllib3<2", dev.process.output)

    @full_only
    def test_a_failed_import_of_a_cdk_application_names_the_requirement(self):
        folder = self.project({"cdk.json": {"app": "python app.py"}, "stacks/api.py": "import table", "stacks/table.py": ""})
        subprocess.run([PYTHON, "-m", "venv", "--without-pip", folder / ".venv"], check=True)
        (folder / ".venv/lib" / PYTHON / "site-packages/aws_cdk").mkdir()
        for code, advice in {"from aws_cdk import aws_sqs": "add aws-cdk.aws-sqs to", "import aws_cdk.core": "written for CDK 1",
                             "from aws_cdk import Stack": "has no Stack: pin", "import dotenv": "the package for dotenv is python-dotenv",
                             "import os; int(os.getenv('SHARDS'))": "because nothing sets SHARDS, pass --env SHARDS=...",
                             "node.try_get_context('size')": "pass --value context:size=...",
                             r"raise RuntimeError('with the following errors:\n  [A] a\n  [B] b')": "[A] a [B] b; correct each construct",
                             "1 / 0": "failed: ZeroDivisionError: division by zero; app.py:1: correct `1 / 0`",
                             "import stacks.api": "import it by its full name, stacks.table",
                             "exit('SHOP_NAME must be set')": "failed: SHOP_NAME must be set; pass each with --env",
                             "import os; raise ValueError(os.environ['KIND'])": "failed: ValueError: sample;",
                             "import os; raise ValueError(os.getenv('KIND', 'own'))": "failed: ValueError: own;",
                             r"exit('Bad environment variables:\n- A_B (absent)\n- C_D')": "- A_B (absent) - C_D; pass each with --env",
                             "raise RuntimeError('AWS_REGION environment variable is reserved')": "remove AWS_REGION from the function's",
                             "raise ValueError('no email')\nget_context('email')\nget_context('domain')":
                                 "Trying again with --value context:email=dev@example.com\n",
                             "exit(3)": "correct what the tool reports above"}.items():
            write(folder, {"app.py": code, ".env.example": "KIND='sample'"})
            done = command("dev", folder=folder, environment=self.environment)
            self.assertIn(advice, done.stdout + done.stderr)
        write(folder, {"app.py": "import os; raise ValueError(os.environ['KIND'])"})
        self.assertIn("failed: KeyError", command("dev", "--listen", "0.0.0.0:3000", folder=folder, environment=self.environment).stderr)

    @full_only
    @unittest.skipUnless(UV.exists(), "needs uv; run `ops/setup test`")
    def test_other_releases_are_not_tried_if_a_pinned_cdk_refuses_the_application(self) -> None:
        self.use_uv()
        self.publish("aws_cdk_lib", ("2.0", 2020, ""))
        self.npm.documents["/aws-cdk-lib/"] = self.npm.documents["/aws_cdk_lib/"]
        for entry, retries in {"aws-cdk-lib==2.0": False, "aws-cdk-lib": True}.items():
            folder = self.project({"cdk.json": {"app": "python app.py"}, "app.py": "raise RuntimeError('no')", "requirements.txt": entry})
            self.commit(GIT_COMMITTER_DATE="2024-01-01T12:00:00Z")
            error = command("dev", folder=folder, environment=self.environment).stderr
            self.assertEqual("other releases" in error, retries, error)
            self.assertIn("failed: RuntimeError: no; app.py:1", error.split("other releases")[0])

    @full_only
    @unittest.skipUnless(UV.exists(), "needs uv; run `ops/setup test`")
    def test_other_releases_are_not_tried_for_a_mistake_in_a_cdk_application(self) -> None:
        self.use_uv()
        self.publish("aws_cdk", ("2.0", 2020, "def create(scope): scope.node"))
        self.npm.documents["/aws-cdk/"] = self.npm.documents["/aws_cdk/"]
        cases = {"import aws_cdk\naws_cdk.create(1)": False, "class Shop: pass\nShop().table": False, "\n'a' + 1": False,
                 "\n'a'.newer_method()": True}
        for code, retries in cases.items():
            folder = self.project({"cdk.json": {"app": "python app.py"}, "app.py": code, "requirements.txt": "aws-cdk==2.0"})
            self.commit(GIT_COMMITTER_DATE="2024-01-01T12:00:00Z")
            error = command("dev", folder=folder, environment=self.environment).stderr
            self.assertEqual("other releases" in error, retries, error)
            self.assertIn("app.py:2", error.splitlines()[-1])

    @full_only
    @unittest.skipUnless(UV.exists(), "needs uv; run `ops/setup test`")
    def test_zappa_on_a_retired_python_gets_releases_that_still_ran_on_it(self) -> None:
        self.use_uv()
        for name in ("zappa", "setuptools"):
            self.publish(name, ("1.0", 2024, "raise ValueError('older')"), ("2.0", 2025, "raise ValueError('later')"))
        for runtime, text in {"python3.8": "failed: ValueError: older", "python2.7": "ValueError: older"}.items():
            folder = self.project({"zappa_settings.json": {"dev": {"runtime": runtime}}, "boto3.py": ""})
            self.assertIn(text, command("dev", folder=folder, environment=self.environment).stderr)

    @full_only
    def test_the_cdk_is_installed_from_any_list_of_requirements(self) -> None:
        wheel(self.wheels, "aws_cdk_core", "1.0", code="raise ValueError('it was imported')")
        folder = self.project({"cdk.json": {"app": "python app.py"}, "app.py": "import aws_cdk_core",
                               "infra_requirements.txt": "aws-cdk.core"})
        self.assertIn("it was imported", command("dev", folder=folder, environment=self.environment).stderr)

    def test_a_cdk_list_with_only_a_folder_that_is_no_package_is_skipped(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "aws_cdk_core", "1.0", code="raise ValueError('it was imported')")
        folder = self.project({"infra/cdk.json": {"app": "python app.py"}, "infra/app.py": "import aws_cdk_core",
                               "infra/requirements.txt": "-e .", "requirements.txt": "aws-cdk.core"})
        self.assertIn("it was imported", command("dev", folder=folder, environment=self.environment).stderr)

    def test_a_stage_may_have_an_empty_environment_and_a_layer_at_aws_gets_an_option(self) -> None:
        layer = "arn:aws:lambda:us-east-1:000000000000:layer:own:1"
        dev = self.serve({"index.py": "def handler(*_): return {'statusCode': 200, 'body': 'ok'}", "serverless.yml": {
            "service": "shop", "custom": {"env": {"dev": None}},
            "provider": {"name": "aws", "runtime": PYTHON, "timeout": 29, "environment": "${self:custom.env.${sls:stage}}"},
            "functions": {"hello": {"handler": "index.handler", "layers": [layer], "events": [{"httpApi": "GET /hello"}]}}}})
        self.assert_body(dev, "ok")
        self.assertIn(f"--value {layer}=FOLDER", dev.process.output)

    def test_a_workspace_is_installed_outside_the_project_and_its_packages_stay_editable(self):
        for version in ("1.0.0", "2.0.0"):
            self.npm.publish("left", version)
        # Yarn is installed only for `make test-full`. Without it, npm takes its place.
        # Debian's Yarn needs this path if Node.js is not Debian's.
        self.environment["NODE_PATH"] = "/usr/share/nodejs"
        for lock in ({}, {"yarn.lock": ""}):
            files = {**lock, "package.json": {"private": True, "workspaces": ["./packages/*"]},
                     "template.yaml": template(Hello=function(CodeUri="packages/api"),
                                               Typed=function("/typed", CodeUri="packages/api", Handler="typed.handler")),
                     "packages/api/package.json": {"name": "api", "version": "1.0.0", "dependencies": {"@shop/words": "*"}},
                     "packages/api/index.js": requiring("@shop/words"), "packages/api/typed.ts": requiring("@shop/words"),
                     "packages/words/package.json": {"name": "@shop/words", "version": "1.0.0", "dependencies": {"left": "1"}},
                     "packages/words/index.js": "exports.id = require('left').id;"}
            dev = self.serve(files)
            for expected in ("left@1.0.0", "edited"):
                self.assert_body(dev, expected)
                self.assert_body(dev, expected, "/typed")
                write(self.folder, {"packages/words/index.js": "exports.id = 'edited';"})
            self.assert_only_files(files)

    def test_a_python_cdk_application_is_synthesized_although_its_packaging_step_fails(self):
        synthesizer = """import json, os, shutil, stack
shutil.copy(stack.FILE, os.environ["CDK_OUTDIR"] + "/A.template.json")
with open(os.environ["CDK_OUTDIR"] + "/manifest.json", "w") as file:
    json.dump({"artifacts": {"A": {"properties": {"templateFile": "A.template.json"}}}}, file)"""
        folder = self.project({"cdk.json": {"app": "./absent.sh && python app.py", "build": "absent-packager"}, "app.py": synthesizer,
                               "stack.py": "FILE = 'one.json'", "api/index.py": "import os\ndef handler(*_): return os.environ['WORD']"})
        subprocess.run([PYTHON, "-m", "venv", "--without-pip", folder / ".venv"], check=True, env=self.environment)
        (folder / ".venv/lib" / PYTHON / "site-packages/aws_cdk").mkdir()
        for word, file in (("first", "one.json"), ("second", "one.json"), ("third", "other.json")):
            write(folder, {file: {"Resources": {"Hello": {"Type": "AWS::Lambda::Function", "Properties": {
                "Code": f"{folder}/.build", "Runtime": PYTHON, "Handler": "index.handler",
                "Environment": {"Variables": {"WORD": word}}}}}}})
            # The second run loads this module from its bytecode, and must notice its edit all the same.
            if word == "third":
                write(folder, {"stack.py": "FILE = 'other.json'"})
            done = command("invoke", "Hello", folder=folder, environment=self.environment)
            self.assertEqual(done.stdout.strip(), json.dumps(word), done.stderr)

    @full_only
    def test_the_requirements_beside_a_cdk_application_in_a_subfolder_are_installed(self):
        for version in ("1.0", "2.0"):
            wheel(self.wheels, "aws_cdk_lib", version)
        folder = self.project({"cdk.json": {"app": "python3 infra/app.py"}, "infra/requirements.txt": "aws-cdk-lib==1.0",
                               "infra/app.py": "import aws_cdk_lib\nraise SystemExit('has ' + aws_cdk_lib.VERSION)"})
        self.assertIn("has 1.0", command("dev", folder=folder, environment=self.environment).stderr)

    @full_only
    def test_a_go_folder_with_one_program_in_each_file(self):
        dev = self.serve({"template.yaml": template(Hello=function(Runtime="go1.x", Handler="bin/list")), "src/go.mod": "module shop",
                          "src/todos/list.go": GO.replace("NUMBER", "1"), "src/todos/create.go": GO.replace("NUMBER", "2")})
        self.assert_body(dev, "1")


if __name__ == "__main__":
    unittest.main()
