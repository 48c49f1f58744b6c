"""The first `tidegate dev` of a project: what is found, what is installed, and which warnings apply."""
import json
import os
import unittest
import zipfile

import test_dev_clones as clones
from support.harness import free_port, full_only
from support.registries import PYTHON, BuildCase, wheel
from support.serverless import FRAMEWORKS, WITH_CHALICE, Dev, command, function, template, write
from test_build import python, requiring, versions
from test_generated_projects import FLASK


def zappa(word: str) -> str:
    return json.dumps({"dev": {"app_function": "shop.app", "project_name": "shop", "environment_variables": {"WORD": word}}})


class Samples(BuildCase):
    @full_only
    def test_zappa_uses_the_sample_until_the_settings_exist(self) -> None:
        self.environment["VIRTUAL_ENV"] = str(FRAMEWORKS)
        files = {"zappa_settings.json.example": zappa("sample"), "shop.py": FLASK}
        dev = self.serve(files)
        self.assert_body(dev, "sample1", "/dev/hello")
        self.assertIn("cp zappa_settings.json.example zappa_settings.json", dev.process.output)
        self.assert_only_files(files)
        self.assertNotEqual(command("build", folder=self.folder, environment=self.environment).returncode, 0)
        write(self.folder, {"zappa_settings.json": zappa("own")})
        self.assert_body(dev, "own1", "/dev/hello")

    @full_only
    def test_chalice_uses_the_sample(self) -> None:
        self.environment |= WITH_CHALICE
        files = {"api/.chalice/config.json.template": json.dumps({"version": "2.0", "app_name": "shop"}),
                 "api/app.py": "import chalice\napp = chalice.Chalice('shop')\n@app.route('/hello')\ndef hello(): return 'hi'"}
        self.assert_body(self.serve(files), "hi", "/api/hello")
        self.assert_only_files(files)

    def test_any_other_application_comes_first(self) -> None:
        files = {"zappa_settings_example.json": zappa("a"), "api/template.yaml": template(Hello=python()), "api/src/index.py": versions()}
        self.assertEqual(self.serve(files).get("/hello").status, 200)


class Search(BuildCase):
    def test_terraform_is_offered_beside_templates_without_an_api_and_a_file_of_types_is_not(self) -> None:
        files = {f"{name}/template.yaml": template(**{name: python(Events={})}) for name in ("Start", "Stop")}
        files |= {"infra/main.tf": 'resource "aws_apigatewayv2_api" "shop" {}',
                  "types/serverless.ts": "export interface Settings { service: string; provider: object; functions: object }"}
        result = command("dev", folder=self.project(files), environment=self.environment)
        self.assertEqual(result.returncode, 1)
        self.assertIn("tidegate dev infra/main.tf", result.stderr)
        self.assertNotIn("serverless.ts", result.stderr)


class Installation(BuildCase):
    publish, use_uv, commit = clones.Packaging.publish, clones.Packaging.use_uv, clones.Packaging.commit

    def publish_sources(self, name: str, platform: str, working: str = "") -> None:
        """Releases 1.0 and 2.0 have their source and a wheel for this platform. Only the version `working` can be built."""
        files = []
        for version in ("1.0", "2.0"):
            stem = f"{name}-{version}"
            wheel(self.wheels, name, version)
            built = (self.wheels / f"{stem}-py3-none-any.whl").rename(self.wheels / f"{stem}-py3-none-{platform}.whl")
            backend = f"""import shutil
def build_wheel(folder, *others):
    assert {version == working}
    return shutil.copy("{built}", folder + "/{stem}-py3-none-any.whl").split("/")[-1]"""
            with zipfile.ZipFile(self.wheels / f"{stem}.zip", "w") as archive:
                archive.writestr(stem + "/pyproject.toml", '[build-system]\nrequires = []\nbuild-backend = "own"\nbackend-path = ["."]')
                archive.writestr(stem + "/own.py", backend)
            files += [built, self.wheels / f"{stem}.zip"]
        entries = [{"filename": each.name, "url": each.as_uri(), "hashes": {}, "upload-time": "2020-01-01T00:00:00Z"} for each in files]
        self.npm.documents[f"/{name}/"] = json.dumps({"name": name, "files": entries}).encode()

    @unittest.skipUnless(clones.UV.exists(), "needs uv; run `ops/setup test`")
    def test_two_lists_may_name_the_same_index(self) -> None:
        self.use_uv()
        self.publish("top", ("1.0", 2020, ""))
        lists = {"src/requirements.txt": f"-i {self.npm.url}\n-r more.txt", "src/more.txt": f"--index-url={self.npm.url}/\ntop"}
        self.assert_body(self.serve({"template.yaml": template(Hello=python()), "src/index.py": versions("top")} | lists), "1.0")

    @full_only
    @unittest.skipUnless(clones.UV.exists(), "needs uv; run `ops/setup test`")
    def test_only_packages_with_invalid_or_foreign_wheels_are_upgraded_or_left_out(self) -> None:
        self.use_uv()
        for name in ("top", "near"):
            self.publish(name, ("1.0", 2020, ""), ("2.0", 2022, ""))
        wheel(self.wheels, "top", "1.0", requires="near (>=2011k)")
        folder = self.project({"template.yaml": template(Hello=python()), "src/index.py": versions("top", "near"),
                               "src/requirements.txt": "top\nnear"})
        self.commit(GIT_COMMITTER_DATE="2021-01-01T12:00:00Z")
        with Dev(folder, environment=self.environment) as dev:
            self.assert_body(dev, "2.0 1.0")
            self.assertIn("the wheels of top from that date are invalid", dev.process.output)
            self.publish_sources("dock", "macosx_10_9_x86_64")
            self.publish_sources("menus", "macosx_10_9_universal2")
            self.publish_sources("driver", "win_amd64", working="2.0")
            write(folder, {"src/requirements.txt": "dock==1.0\nmenus\ndriver<2", "src/index.py": versions("driver")})
            self.assert_body(dev, "2.0")
            self.assertNotIn("another version of dock", dev.process.output)
            dev.wait_for("seem to be for macOS, so they are left out: dock, menus;")

    @full_only
    def test_npm_does_not_wait_for_an_unreachable_registry(self) -> None:
        self.npm.publish("left", "1.0.0")
        closed = f"http://127.0.0.1:{free_port()}"
        # The lock file's server may be another one, which is down too or which responds.
        self.environment["npm_config_registry"] = closed
        for replaces, locked, status in ((False, closed.replace("127.0.0.1", "localhost"), 500), (False, "", 500),
                                         (True, self.npm.url, 500), (False, self.npm.url, 200)):
            left = {"version": "1.0.0", "resolved": locked + "/left/-/left-1.0.0.tgz"}
            lock = {"src/package-lock.json": {"lockfileVersion": 1, "dependencies": {"left": left}}} if locked else {}
            dev = self.serve({"template.yaml": template(Hello=function()), "src/index.js": requiring("left"),
                              "src/package.json": {"dependencies": {"left": "1"}}, **lock,
                              "src/.npmrc": "replace-registry-host=always" if replaces else ""})
            self.assertEqual(dev.get("/hello").status, status)
            for text in (f"npm cannot reach {closed if replaces else locked or closed};", "--offline"):
                self.assertEqual(text in dev.process.output, status == 500, dev.process.output)

    @full_only
    def test_scopes_on_unreachable_registries_are_not_waited_for(self) -> None:
        closed = self.environment["npm_config_registry"] = f"http://127.0.0.1:{free_port()}"
        dev = self.serve({"template.yaml": template(Hello=function()), "src/index.js": requiring("left"),
                          "src/package.json": {"dependencies": {"left": "1"}},
                          "src/.npmrc": f"@shop:registry={closed}/\n@till:registry = 'http://127.0.0.1:{free_port()}'"})
        self.assertIn("--offline", dev.process.output)
        self.assertNotRegex(dev.process.output, "cannot install .*A complete log")

    def test_a_scope_keeps_its_registry_while_the_default_one_is_unreachable(self) -> None:
        self.npm.publish("@shop/left", "1.0.0")
        self.environment["npm_config_registry"] = f"http://127.0.0.1:{free_port()}"
        for others in ({}, {"optionalDependencies": {"public": "1"}}):
            dev = self.serve({"template.yaml": template(Hello=function()), "src/index.js": requiring("@shop/left"),
                              "src/package.json": {"dependencies": {"@shop/left": "1"}, **others},
                              "src/.npmrc": f"@shop:registry={self.npm.url}"})
            self.assert_body(dev, "@shop/left@1.0.0")
            self.assertEqual("npm cannot reach" in dev.process.output, bool(others))

    def test_a_crash_of_npm_with_exit_code_0_fails_the_build(self) -> None:
        write(self.wheels, {"npm": "#!/bin/sh\necho 'npm error Exit handler never called!'"})
        (self.wheels / "npm").chmod(0o755)
        self.environment["PATH"] = f"{self.wheels}:{os.environ['PATH']}"
        folder = self.project({"template.yaml": template(Hello=function()), "src/index.js": requiring("left"),
                               "src/package.json": {"dependencies": {"left": "1"}}})
        result = command("build", folder=folder, environment=self.environment)
        self.assertEqual(result.returncode, 1)
        self.assertIn("npm stopped before it finished", result.stdout + result.stderr)

    def test_declared_bounds_get_no_warning(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "pandas", "1.5", requires="numpy (<2,>=1)")
        wheel(self.wheels, "numpy", "1.26")
        dev = self.serve({"index.py": versions("numpy"), "requirements.txt": "pandas==1.5", "serverless.yml": {
            "service": "shop", "provider": {"name": "aws", "runtime": PYTHON, "timeout": 29},
            "functions": {"hello": {"handler": "index.handler", "events": [{"httpApi": "GET /hello"}]}}}})
        self.assert_body(dev, "1.26")
        self.assertNotRegex(dev.process.output, "need numpy")
