"""Dependencies and compiled functions under `tidegate dev`, `invoke` and `build`."""
import json
import pathlib
import shutil
import signal
import subprocess
import unittest
from typing import Any

from support.harness import Process, binary, full_only, wait_until
from support.registries import PYTHON, BuildCase, wheel
from support.serverless import Dev, command, function, get, node_settings, node_with, returning, template, write

POWERTOOLS = "arn:aws:lambda:${AWS::Region}:017000801446:layer:AWSLambdaPowertoolsPythonV2:43"
TYPESCRIPT = """import { id } from 'left';
import { word } from '../shared/word';
export const handler = async (): Promise<object> => ({ statusCode: 200, body: `${word} ${id}` });
"""
# Each program speaks the Runtime API through curl, so that it needs no package.
LOOP = ("u=http://$AWS_LAMBDA_RUNTIME_API/2018-06-01/runtime/invocation; while i=$(curl -so /dev/null -w "
        "'%header{lambda-runtime-aws-request-id}' $u/next); do curl -so /dev/null -d NUMBER $u/$i/response; done")
GO = f'package main\nimport "syscall"\nfunc main() {{ syscall.Exec("/bin/sh", []string{{"sh", "-c", "{LOOP}"}}, syscall.Environ()) }}\n'
RUST = f'fn main() {{ std::process::Command::new("/bin/sh").args(["-c", "{LOOP}"]).status().unwrap(); }}'


def versions(*modules: str) -> str:
    """A Python handler that responds with the versions of these modules."""
    return f"def handler(*_): return {{'statusCode': 200, 'body': ' '.join(__import__(name).VERSION for name in {modules!r})}}"


def python(path: str = "/hello", **properties: Any) -> dict[str, Any]:
    return function(path, Runtime=PYTHON, **properties)


def built(resource: dict[str, Any], method: str, **properties: Any) -> dict[str, Any]:
    return {**resource, "Metadata": {"BuildMethod": method, "BuildProperties": properties}}


def requiring(name: str) -> str:
    return f"exports.handler = async () => ({{statusCode: 200, body: require('{name}').id}});"


class PythonDependencies(BuildCase):
    def setUp(self) -> None:
        super().setUp()
        for version in ("1.0", "1.5", "2.0"):
            wheel(self.wheels, "top", version, requires="base")
            wheel(self.wheels, "base", version)

    def test_requirements_are_installed_outside_the_project_and_again_only_when_they_change(self) -> None:
        files = {"template.yaml": template(Hello=python()), "src/index.py": versions("top", "base"), "pins/limits.txt": "base<2",
                 "src/requirements.txt": "# frozen\r\npywin32==306\r\n-r ../pins/main.txt  # shared\r\n".encode("utf-16"),
                 "pins/main.txt": "-c limits.txt\n-r main.txt\ntop \\\n  ==1.0\n"}
        with Dev(self.project(files), environment=self.environment) as dev:
            self.assert_body(dev, "1.0 1.5")
            write(self.folder, {"pins/main.txt": "top"})
            self.assert_body(dev, "2.0 2.0")
        self.assert_only_files(files)
        shutil.rmtree(self.wheels)
        done = command("invoke", "Hello", folder=self.folder, environment=self.environment)
        self.assertEqual(json.loads(done.stdout).get("body"), "2.0 2.0", done.stderr)

    def test_each_kind_of_manifest_gives_its_versions_without_development_packages(self) -> None:
        self.use_any_installer()
        standard = '[project]\nname = "a"\ndependencies = ["top<2"]\n[dependency-groups]\ndev = ["absent"]\n'
        poetry = '[tool.poetry.dependencies]\npython = "^3.8"\ntop = "^1.0"\nold = {version = "*", python = "<3.7"}\n'
        lock = "".join(f'[[package]]\nname = "{name}"\nversion = "1.0"\n' for name in ("top", "base", "absent"))
        cases = {
            "Standard": ({"pyproject.toml": standard}, "1.5 2.0"), "Uv": ({"pyproject.toml": standard, "uv.lock": lock}, "1.0 1.0"),
            "Poetry": ({"pyproject.toml": poetry}, "1.5 2.0"), "Locked": ({"pyproject.toml": poetry, "poetry.lock": lock}, "1.0 1.0"),
            "Pipenv": ({"pyproject.toml": "[tool.black]", "Pipfile": '[packages]\ntop = "*"',
                        "Pipfile.lock": {"default": {"top": {"version": "==1.0"}}, "develop": {"absent": {}}}}, "1.0 2.0")}
        files = {f"{name}/{file}": text for name, (own, _) in cases.items()
                 for file, text in {**own, "src/index.py": versions("top", "base")}.items()}
        dev = self.serve({**files, "template.yaml": template(**{name: python("/" + name, CodeUri=name + "/src") for name in cases})})
        for name, (_, expected) in cases.items():
            self.assert_body(dev, expected, "/" + name)
        self.assertIn("Installing Pipenv/Pipfile.lock", dev.process.output)

    def test_layers_are_built_and_a_public_one_is_replaced_and_the_functions_own_packages_win(self) -> None:
        self.use_any_installer()
        for version in ("2.9", "3.0"):
            wheel(self.wheels, "aws_lambda_powertools", version)
        layer = built({"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": "layer"}}, PYTHON)
        dev = self.serve({
            "template.yaml": template(Shared=layer, Hello=python(Layers=[{"Fn::Sub": POWERTOOLS}, {"Ref": "Shared"}])),
            "src/index.py": versions("top", "base", "own", "aws_lambda_powertools"), "src/requirements.txt": "base==1.0",
            "layer/requirements.txt": "top", "layer/own.py": "VERSION = 'a'"})
        self.assert_body(dev, "2.0 1.0 a 2.9")
        write(self.folder, {"layer/own.py": "VERSION = 'b'"})
        self.assert_body(dev, "2.0 1.0 b 2.9")

    @full_only
    def test_a_failed_installation_is_a_warning_and_is_not_repeated_at_each_edit(self) -> None:
        dev = self.serve({"template.yaml": template(Hello=python()), "src/index.py": versions(), "src/requirements.txt": "absent"})
        self.assertRegex(dev.process.output, "warning: cannot install src/requirements.txt.*absent")
        write(self.folder, {"src/index.py": versions("own"), "src/own.py": "VERSION = 'runs'"})
        self.assert_body(dev, "runs")
        self.assertEqual(dev.process.output.count("Installing src/requirements.txt"), 1)

    def test_a_manifest_that_cannot_be_used_is_named(self) -> None:
        private = '[[source]]\nurl = "http://127.0.0.1:8/"\n[[source]]\nname = "inner"\nurl = "http://127.0.0.1:9/"\n[packages]\ntop = "*"'
        for file, text, words in (("pyproject.toml", "[project\n", "line 1"), ("Pipfile", private, "the package index inner"),
                                  ("requirements.txt", "-r gone.txt", "src/gone.txt")):
            folder = self.project({"template.yaml": template(Hello=python()), "src/" + file: text})
            done = command("build", folder=folder, environment=self.environment)
            self.assertEqual(done.returncode, 1)
            self.assertIn(words, done.stderr)


class NodeDependencies(BuildCase):
    def setUp(self) -> None:
        super().setUp()
        self.npm.publish("left", "1.0.0")

    def check_lock_file(self, *locking: str) -> None:
        manifest = {"dependencies": {"left": "^1.0.0"}, "scripts": {"prepare": "exit 1"}}
        code = "import left from 'left'; export const handler = async () => ({statusCode: 200, body: left.id});"
        folder = self.project({"template.yaml": template(Hello=function()), "src/package.json": manifest, "src/index.mjs": code})
        subprocess.run([*locking, "--ignore-scripts"], cwd=folder / "src", env=self.environment, check=True, capture_output=True)
        shutil.rmtree(folder / "src/node_modules")
        self.npm.publish("left", "1.1.0")
        self.assert_body(self.enterContext(Dev(folder, environment=self.environment)), "left@1.0.0")
        self.assertFalse((folder / "src/node_modules").exists())

    def test_npm_installs_the_locked_version(self) -> None:
        self.check_lock_file("npm", "install", "--no-audit")

    @full_only
    def test_yarn_installs_the_locked_version(self) -> None:
        # Only Debian's own Node.js finds the modules of Debian's Yarn by itself.
        self.environment["NODE_PATH"] = "/usr/share/nodejs"
        self.check_lock_file("yarnpkg", "install")

    @full_only
    def test_a_function_gets_the_sdk_of_its_runtime(self) -> None:
        self.npm.publish("aws-sdk", "2.1.0")
        self.npm.publish("@aws-sdk/client-s3", "3.1.0")
        old = {"InlineCode": requiring("aws-sdk")}
        dev = self.serve({"src/index.js": requiring("@aws-sdk/client-s3"), "template.yaml": template(
            Hello=function(), Old=function("/old", Runtime="nodejs16.x", **old), Wrong=function("/wrong", **old))})
        self.assert_body(dev, "@aws-sdk/client-s3@3.1.0")
        self.assert_body(dev, "aws-sdk@2.1.0", "/old")
        self.assertEqual(dev.get("/wrong").status, 500)

    def test_typescript_is_bundled_after_each_edit_and_an_error_blocks_only_its_routes(self) -> None:
        files = {"src/index.ts": TYPESCRIPT, "shared/word.ts": "export const word = 'one';", "other/index.js": returning("other"),
                 "package.json": {"devDependencies": {"left": "1"}}, "template.yaml": template(
                     Hello=built(function(), "esbuild", EntryPoints=["index.ts"], Format="esm", Minify=True, Target="es2020"),
                     Plain=function("/plain"), Other=function("/other", CodeUri="other"))}
        dev = self.serve(files)
        self.assert_body(dev, "one left@1.0.0")
        write(self.folder, {"shared/word.ts": "export const word = ;"})
        response = dev.get("/hello")
        self.assertEqual(response.status, 501)
        self.assertIn("word.ts:1:", response.body.decode())
        self.assert_body(dev, "other", "/other")
        write(self.folder, {"shared/word.ts": "export const word = 'two';"})
        for path in ("/hello", "/plain"):
            self.assert_body(dev, "two left@1.0.0", path)
        self.assert_only_files(files)


class Programs(BuildCase):
    def check_program(self, resource: dict[str, Any], file: str, text: str, more: dict[str, str]) -> None:
        files = {"template.yaml": template(Hello=resource), file: text.replace("NUMBER", "1"), **more}
        dev = self.serve(files)
        self.assert_body(dev, "1")
        write(self.folder, {file: text.replace("NUMBER", "2")})
        self.assert_body(dev, "2")
        self.assert_only_files(files)

    @full_only
    def test_go(self) -> None:
        self.check_program(function(Runtime="go1.x", Handler="bin/hello"), "src/hello/main.go", GO, {"go.mod": "module hello\ngo 1.19\n"})

    @full_only
    def test_rust(self) -> None:
        self.check_program(built(function(Runtime="provided.al2023"), "rust-cargolambda"), "src/src/main.rs", RUST,
                           {"src/Cargo.toml": '[package]\nname = "hello"\nversion = "0.1.0"\nedition = "2021"', "src/Cargo.lock": ""})

    def test_a_makefile_runs_in_a_copy(self) -> None:
        self.check_program(built(function(Runtime="provided.al2"), "makefile"), "src/main.sh", "#!/bin/sh\n" + LOOP,
                           {"src/Makefile": "build-Hello:\n\tcp main.sh step\n\tinstall step $(ARTIFACTS_DIR)/bootstrap\n"})

    def test_a_makefiles_python_and_pip_are_those_of_the_runtime(self) -> None:
        tools = self.cache / "tools"
        write(tools, dict.fromkeys(("python3", "pip"), "#!/bin/sh\nexit 1"))
        for name in ("python3", "pip"):
            (tools / name).chmod(0o755)
        (tools / PYTHON).symlink_to("/usr/bin/" + PYTHON)
        folder = self.project({"template.yaml": template(Hello=built(python(), "makefile")),
                               "src/Makefile": "build-Hello:\n\tpip --version && python3 -V >$(ARTIFACTS_DIR)/index.py\n"})
        done = command("build", folder=folder, environment=self.environment | {"PATH": f"{tools}:/usr/bin:/bin"})
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_makefiles_that_write_into_the_project_do_not_start_each_other(self) -> None:
        metadata = {"Metadata": {"BuildMethod": "makefile", "WorkingDirectory": "src"}}
        dev = self.serve({"template.yaml": template(A={**function(), **metadata}, B={**function("/b"), **metadata}),
                          "src/code": returning("hi"), "src/Makefile": "build-%:\n\techo $* >>runs\n\tcp code $(ARTIFACTS_DIR)/index.js\n"})
        self.assert_body(dev, "hi")
        self.assertEqual((self.folder / "src/runs").read_text(), "A\nB\n")

    def test_a_failed_build_is_reported_and_not_repeated_for_each_function(self) -> None:
        layer = built({"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": "layer"}}, "makefile")
        users = {name: function("/" + name, Layers=[{"Ref": "Common"}]) for name in "ABC"}
        releases = ", ".join(f"1.{minor}" for minor in range(200))
        worker = built(function(Runtime="provided.al2"), "makefile")
        del worker["Properties"]["Events"]
        folder = self.project({"template.yaml": template(Common=layer, Worker=worker, **users), "src/index.js": returning("hi"),
                               "layer/Makefile": f"build-Common:\n\t@echo 'no shelf==2 (from versions: {releases})'; false\n"})
        started_by_make = {"MAKELEVEL": "2", "MAKEFLAGS": "w"}
        with Dev(folder, environment=self.environment | started_by_make) as dev:
            self.assert_body(dev, "hi", "/A")
            self.assertEqual(dev.process.output.count("$ make"), 1)
            self.assertIn("cannot build Common: exit code 2: no shelf==2 make", dev.process.output)
            self.assertRegex(dev.process.output, "warning: .*cannot build Worker: ")
            write(folder, {"layer/Makefile": "build-Common:\n\tabsent-copier a b\n"})
            dev.wait_for("install absent-copier, and put it on PATH")
        done = command("build", "--skip", "Worker", folder=folder, environment=self.environment)
        self.assertIn("install absent-copier, and put it on PATH", done.stderr)

    def test_the_output_of_sam_build_is_used_until_the_source_is_edited(self) -> None:
        dev = self.serve({"template.yaml": template(Hello=built(function(), "esbuild")), "src/index.ts": returning("source"),
                          ".aws-sam/build/Hello/index.js": returning("sam")})
        self.assert_body(dev, "sam")
        write(self.folder, {"src/index.ts": returning("edited")})
        self.assert_body(dev, "edited")

    def test_an_interrupt_ends_the_build(self) -> None:
        mark = self.cache / "pid"
        folder = self.project({"template.yaml": template(Hello=built(function(), "makefile")),
                               "src/Makefile": f"build-Hello:\n\techo $$$$ >{mark}; exec sleep 600\n"})
        process = Process([binary(), "dev", "--listen", "0"], folder, {**self.environment, "TMPDIR": str(self.cache)})
        self.addCleanup(process.kill)
        pid = wait_until(lambda: mark.exists() and mark.read_text().strip(), "the build runs", 60)
        process.send(signal.SIGTERM)
        process.wait()
        wait_until(lambda: not pathlib.Path(f"/proc/{pid}/cwd").exists(), "the build ends", 30)


class Production(BuildCase):
    def test_a_node_serves_a_moved_build_without_the_cache(self) -> None:
        wheel(self.wheels, "top", "1.0")
        wheel(self.wheels, "aws_lambda_powertools", "2.9")
        self.npm.publish("left", "1.0.0")
        folder = self.project({
            "template.yaml": template(Python=python("/python", CodeUri=".", Layers=[{"Fn::Sub": POWERTOOLS}]),
                                      Typed=built(function("/typed"), "esbuild"), Node=function("/node", CodeUri="node"),
                                      Packaged=function("/packaged", CodeUri="wrapped", Handler="node_modules/wrap/dist/a.handler")),
            "wrapped/package.json": {"dependencies": {"wrap": "file:../wrap"}}, "wrap/dist/a.js": returning("wrap"),
            "wrap/package.json": {"name": "wrap", "version": "1.0.0"},
            "index.py": versions("top", "aws_lambda_powertools"), "requirements.txt": "top", "node/index.js": requiring("left"),
            "src/index.ts": TYPESCRIPT, "shared/word.ts": "export const word = 'one';", "package.json": {"dependencies": {"left": "1"}}})
        done = command("build", folder=folder, environment=self.environment)
        self.assertEqual(done.returncode, 0, done.stderr)
        write(folder, {"requirements.txt": "absent"})
        self.assertEqual(command("build", folder=folder, environment=self.environment).returncode, 1)
        shutil.rmtree(self.cache)
        stack = {"template": "app/template.yaml", "build": "app/.tidegate/build"}
        for isolation in ("bubblewrap", "none"):
            settings = node_settings(stacks=[stack], execute_api={"region": "eu-west-1"}, function_host={"isolation": isolation})
            gateway = node_with(settings, {}, self.environment)
            shutil.copytree(folder, gateway.folder / "app")
            with gateway:
                bodies = [get(gateway.port(), path).body.decode() for path in ("/python", "/typed", "/node", "/packaged")]
                self.assertEqual(bodies, ["1.0 2.9", "one left@1.0.0", "left@1.0.0", "wrap"], gateway.process.output)

    def test_a_missing_or_outdated_build_is_refused(self) -> None:
        folder = self.project({"template.yaml": template(Hello=function()), "src/index.js": returning("hi"),
                               "tidegate.yaml": node_settings(stacks=[{"template": "template.yaml", "build": "out"}])})
        self.assertIn("run `tidegate build`", command("validate", folder=folder).stderr)
        self.assertEqual(command("build", "--output", "out", folder=folder, environment=self.environment).returncode, 0)
        self.assertEqual(command("validate", folder=folder).returncode, 0)
        write(folder, {"template.yaml": template(Hello=function(Handler="index.other"))})
        self.assertIn("run `tidegate build` again", command("validate", folder=folder).stderr)

    def test_a_stack_that_does_not_name_its_build_gets_a_warning_if_that_has_packages(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "top", "1.0")
        folder = self.project({"template.yaml": template(Hello=python()), "src/index.py": versions("top")})
        for files, stack, warns in (({}, {}, False), ({"src/requirements.txt": "top"}, {}, True),
                                    ({}, {"build": ".tidegate/build"}, False)):
            write(folder, {**files, "tidegate.yaml": node_settings(stacks=[{"template": "template.yaml", **stack}])})
            self.assertEqual(command("build", folder=folder, environment=self.environment).returncode, 0)
            done = command("validate", folder=folder)
            self.assertEqual((done.returncode, "has no `build`, so Hello" in done.stderr), (0, warns), done.stderr)

    def test_an_absent_handler_is_named_and_absent_output_fails_the_build(self) -> None:
        layer = {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": "layer"}}
        present = {"Plain": python("/a", Handler="lib/own.handler"), "Node": function("/b", Handler="lib/own.handler"),
                   "Layered": python("/c", Handler="shared.handler", Layers=[{"Ref": "Common"}]), "Common": layer,
                   "Absolute": function("/d", Handler="/var/task/lib/own.handler"),
                   "Wrapped": function("/e", Handler="dist/run.sh", Environment={"Variables": {"AWS_LAMBDA_EXEC_WRAPPER": "/opt/run"}})}
        files = {"src/lib/own.py": "", "src/lib/own.mjs": "", "src/lib/other.txt": "", "layer/python/shared.py": ""}
        for absent, status, text in ((python(Handler="lib.other.handler"), 0, "Hello cannot start, because src has no lib/other.py"),
                                     (function(Handler="dist/main.handler"), 1, "cannot build Hello: src has no dist/main.js")):
            folder = self.project(files | {"template.yaml": template(**present, Hello=absent)})
            done = command("build", folder=folder, environment=self.environment)
            self.assertEqual((done.returncode, done.stderr.count(" has no ")), (status, 1), done.stderr)
            self.assertIn(text, done.stderr)

    def test_other_files_are_not_overwritten_and_a_missing_step_is_named(self) -> None:
        files = {"template.yaml": template(Hello=function(Runtime="java21")), "src/part-one": "mine"}
        self.assertEqual(command("build", "--output", "src", folder=self.project(files), environment=self.environment).returncode, 1)
        self.assert_only_files(files)
        self.assertIn("mvn package", command("build", folder=self.folder, environment=self.environment).stderr)


if __name__ == "__main__":
    unittest.main()
