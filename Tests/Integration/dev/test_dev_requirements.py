"""Under `tidegate dev`, an entry that cannot be installed is named with its cause, and the rest of the list is installed."""
import unittest
import zipfile

from support.registries import UV, BuildCase, wheel
from support.serverless import Dev, command, template
from test_build import python, versions

BACKEND: str = '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]'


@unittest.skipUnless(UV.exists(), "needs uv; run `ops/setup test`")
class BrokenEntries(BuildCase):
    def setUp(self) -> None:
        super().setUp()
        self.use_offline_uv()
        wheel(self.wheels, "top", "1.0")
        with zipfile.ZipFile(self.wheels / "native-1.0.zip", "w") as archive:
            archive.writestr("native-1.0/pyproject.toml", BACKEND)
            archive.writestr("native-1.0/backend.py", "raise SystemExit('fatal error: shop' + '.h: No such file or directory')")
        with zipfile.ZipFile(self.wheels / "needy-1.0.zip", "w") as archive:
            archive.writestr("needy-1.0/pyproject.toml", BACKEND.replace("[]", '["top>5"]'))

    def serve_list(self, *lines: str) -> Dev:
        files = {"template.yaml": template(Hello=python()), "src/index.py": versions("top"), "src/requirements.txt": "\n".join(lines)}
        return self.serve(files)

    def test_each_entry_gets_its_own_cause_and_step(self) -> None:
        wheel(self.wheels, "outer", "1.0", requires="middle")
        wheel(self.wheels, "middle", "1.0", requires="unpublished")
        clone = f"-e git+file://{self.cache}/gone.git@main#egg=gone"
        dev = self.serve_list("```", "top>=1.*", "native", "needy", "outer==1.0", "asyncio", clone, "../absent")
        self.assert_body(dev, "1.0")
        for warning in (r"another version of top: Invalid requirement: top>=1\.\*", r"without native: .*shop\.h.*development files",
                        "without its entries from URLs and paths: (gone.git|absent) cannot", "asyncio is part of Python"):
            self.assertRegex(dev.process.output, warning)
        self.assertEqual(command("build", folder=self.folder, environment=self.environment).returncode, 1)

    def test_a_range_without_a_release_gets_a_whole_sentence(self) -> None:
        wheel(self.wheels, "top", "3.0")
        folder = self.project({"template.yaml": template(Hello=python()), "src/index.py": "", "src/requirements.txt": "top>1.0,<3.0"})
        done = command("build", folder=folder, environment=self.environment)
        self.assertEqual(done.returncode, 1)
        self.assertIn("only other versions of top are available", done.stderr)

    def test_other_versions_are_not_tried_if_each_needs_an_absent_library(self) -> None:
        dev = self.serve_list("top", "native==1.0")
        self.assert_body(dev, "1.0")
        self.assertIn("trying again without native", dev.process.output)
        self.assertNotIn("another version of native", dev.process.output)

    def test_a_long_list_that_fails_repeatedly_gets_a_step(self) -> None:
        lines = ["top", "one", "two", *(f"tool{number}; python_version < '3'" for number in range(50))]
        dev = self.serve({"template.yaml": template(Hello=python()), "src/index.py": "import top\n" + versions("top"),
                          "src/requirements.txt": "\n".join(lines)})
        self.assert_body(dev, "1.0")
        self.assertIn("keep only the packages that the code needs; its imports include top", dev.process.output)

    def test_a_path_stays_if_a_package_from_another_source_could_require_its_name(self) -> None:
        dev = self.serve_list(f"-f {self.wheels}", "top", "../absent")
        self.assertRegex(dev.process.output, "cannot install src/requirements.txt.*absent")
        # Later requests can fail without starting the function.
        for number in range(5):
            self.assertEqual(dev.get(f"/hello?n={number}").status, 500)
        dev.wait_for("n=4 500")
        self.assertRegex(dev.process.output, "n=4 500.*see the hint above")

    def test_a_path_stays_if_another_entry_has_its_name(self) -> None:
        dev = self.serve_list("./wheels/top-1.0-py3-none-any.whl", "top==1.0")
        self.assertEqual(dev.get("/hello").status, 500, dev.process.output)

    def test_an_installed_package_replaces_a_copy_without_libraries_but_not_a_namesake_or_a_working_edit(self) -> None:
        for name in ("top", "own", "edited"):
            wheel(self.wheels, name, "1.0")
            with zipfile.ZipFile(self.wheels / f"{name}-1.0-py3-none-any.whl", "a") as archive:
                for file in ("fast.so", "slow.py"):
                    archive.writestr(f"{name}/{file}", "")
        dev = self.serve({"template.yaml": template(Hello=python()), "src/index.py": versions("top", "own", "edited"),
                          "src/requirements.txt": "top\nown\nedited", "src/own/__init__.py": "VERSION = 'mine'",
                          "src/top/__init__.py": "from . import fast", "src/top/slow.py": "",
                          "src/edited/__init__.py": "VERSION = 'kept'", "src/edited/slow.py": ""})
        self.assert_body(dev, "1.0 mine kept")

    def test_a_package_in_src_gets_the_entries_that_it_imports_from_another_list(self) -> None:
        with zipfile.ZipFile(self.wheels / "space.part-1.0-py3-none-any.whl", "w") as archive:
            archive.writestr("space/part.py", "VERSION = 'dotted'")
            archive.writestr("space.part-1.0.dist-info/METADATA", "Metadata-Version: 2.1\nName: space.part\nVersion: 1.0\n")
            archive.writestr("space.part-1.0.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\n")
            archive.writestr("space.part-1.0.dist-info/RECORD", "")
        code = "from space.part import VERSION\ndef handler(*_): return {'statusCode': 200, 'body': VERSION}\ndef late(*_):\n import top"
        functions = {name: python("/" + name, CodeUri=".", Handler="shop.api." + name) for name in ("handler", "late")}
        dev = self.serve({"template.yaml": template(**functions), "src/shop/api.py": code, "load_test.py": "import top",
                          "requirements-dev.txt": "space.part==1.0\ntop"})
        self.assert_body(dev, "dotted", "/handler")
        self.assertIn("the handler's package is taken from src/shop", dev.process.output)
        self.assertEqual(dev.get("/late").status, 500)
        dev.wait_for("requirements-dev.txt lists it")

    def test_zappa_gets_its_locked_setuptools_and_an_unlisted_flask(self) -> None:
        wheel(self.wheels, "zappa", "1.0", code="import flask, setuptools\nraise ValueError(flask.VERSION + ' ' + setuptools.VERSION)")
        for name, version in (("flask", "3.0"), ("setuptools", "80.0"), ("setuptools", "84.0")):
            wheel(self.wheels, name, version)
        files = {"zappa_settings.json": {"dev": {"app_function": "app.app"}}, "app.py": "import flask", "boto3.py": ""}
        locked = {"flask": "3.0", "setuptools": "84.0", "zappa": "1.0"}
        lock = {"pyproject.toml": '[project]\nname = "shop"\nversion = "1"\ndependencies = ["zappa", "flask"]',
                "uv.lock": "".join(f'[[package]]\nname = "{name}"\nversion = "{version}"\n' for name, version in locked.items())}
        for more, text in (({}, "ValueError: 3.0 80.0"), (lock, "ValueError: 3.0 84.0")):
            self.assertIn(text, command("dev", folder=self.project(files | more), environment=self.environment).stderr)

    def test_a_locked_version_that_the_index_lacks_is_replaced_only_within_its_major_version(self) -> None:
        wheel(self.wheels, "outer", "1.0", requires="top")
        for name in ("top", "taken"):
            wheel(self.wheels, name, "9.0")
        locked = {"outer": "1.0", "top": "1.5", "taken": "1.0"}
        dev = self.serve({
            "template.yaml": template(Hello=python()), "src/index.py": versions("outer", "top"), "src/rare.py": "import taken",
            "src/pyproject.toml": '[project]\nname = "shop"\nversion = "1"\ndependencies = ["outer", "taken"]',
            "src/uv.lock": "".join(f'[[package]]\nname = "{name}"\nversion = "{version}"\n' for name, version in locked.items())})
        self.assert_body(dev, "1.0 1.0")
        self.assertRegex(dev.process.output, "(?s)installed with another version of top than the locked one.*installed without taken")
        self.assertNotIn("outside its own requirements", dev.process.output)
        self.assertEqual(command("build", "--allow-unlocked", folder=self.folder, environment=self.environment).returncode, 1)
        wheel(self.wheels, "taken", "1.0")
        for options, status in (([], 1), (["--allow-unlocked"], 0)):
            done = command("build", *options, folder=self.folder, environment=self.environment)
            self.assertEqual((done.returncode, "lacks the locked version of top" in done.stderr), (status, True), done.stderr)

    def test_the_code_of_a_layer_gets_the_package_that_a_readme_installs(self) -> None:
        layer = {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": "layer"}}
        dev = self.serve({"template.yaml": template(Hello=python(Layers=[{"Ref": "Common"}]), Common=layer),
                          "src/index.py": versions("own"), "layer/python/own.py": "from top import VERSION",
                          "README.md": "`pip install top==1.0 --target layer/python`"})
        self.assert_body(dev, "1.0")

    def test_a_malformed_url_is_shown_without_its_password(self) -> None:
        output = self.serve_list("top https://ada:hunter2@127.0.0.1/top.whl").process.output
        self.assertIn("Invalid requirement: top https://***@127.0.0.1/top.whl", output)
        self.assertNotIn("hunter2", output)

    def test_a_tool_that_lacks_a_module_names_what_was_left_out(self) -> None:
        wheel(self.wheels, "aws_cdk_lib", "1.0")
        folder = self.project({"cdk.json": {"app": "python app.py"}, "app.py": "import wrapped", "requirements.txt": "aws-cdk-lib\nnative"})
        done = command("dev", folder=folder, environment=self.environment)
        self.assertRegex(done.stdout + done.stderr, "(?s)is installed without native.*follow the warning above")


if __name__ == "__main__":
    unittest.main()
