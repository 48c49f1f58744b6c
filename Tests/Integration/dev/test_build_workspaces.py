"""Builds follow a project's workspace, lock file, indexes and patches."""
import json
import pathlib
import shutil
import subprocess
import unittest
from typing import Any

from support.harness import ROOT, full_only
from support.registries import BuildCase, wheel
from support.serverless import Dev, command, function, template, write
from test_build import built, python, requiring, versions

BACKEND = """import tomllib, zipfile
def build_wheel(folder, *_, **__):
    project = tomllib.load(open("pyproject.toml", "rb"))["project"]
    name, needs = project["name"], "".join(f"Requires-Dist: {each}\\n" for each in project["dependencies"])
    with zipfile.ZipFile(f"{folder}/{name}-1-py3-none-any.whl", "w") as wheel:
        wheel.write(name + "/__init__.py")
        wheel.writestr(name + "-1.dist-info/METADATA", f"Metadata-Version: 2.1\\nName: {name}\\nVersion: 1\\n{needs}")
        wheel.writestr(name + "-1.dist-info/WHEEL", "Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\n")
        wheel.writestr(name + "-1.dist-info/RECORD", "")
    return name + "-1-py3-none-any.whl"
"""
PATCH = ("diff --git a/{0} b/{0}\n--- a/{0}\n+++ b/{0}\n@@ -1 +1 @@\n-exports.id = 'left@1.0.0';\n"
         "\\ No newline at end of file\n+exports.id = 'patched';\n")


def pyproject(name: str, *needs: str) -> str:
    return f'[project]\nname = "{name}"\nversion = "1"\ndependencies = {json.dumps(needs)}\n'


def library(name: str, *needs: str) -> dict[str, str]:
    system = '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n'
    return {f"{name}/pyproject.toml": pyproject(name, *needs) + system, f"{name}/backend.py": BACKEND,
            f"{name}/{name}/__init__.py": "VERSION = 'own'"}


class ProductionCase(BuildCase):
    def build(self, *arguments: str, status: int = 0) -> str:
        done = command("build", "--output", str(self.cache / "out"), *arguments, folder=self.folder, environment=self.environment)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stderr

    def shipped(self, pattern: str) -> list[str]:
        """The first quoted text in each of these files of the build."""
        return sorted(file.read_text().split("'")[1] for file in (self.cache / "out").rglob(pattern))


class Python(ProductionCase):
    def setUp(self) -> None:
        super().setUp()
        for name, version in (("near", "9.0"), ("far", "9.0"), ("top", "1.0"), ("top", "2.0")):
            wheel(self.wheels, name, version)
        self.workspace = {"pyproject.toml": '[tool.uv.workspace]\nmembers = ["*"]\n[tool.uv.sources]\nnear = {workspace = true}',
                          "uv.lock": '[[package]]\nname = "top"\nversion = "1.0"', **library("near", "far"), **library("far", "top"),
                          "src/template.yaml": template(Hello=python(CodeUri=".")), "src/pyproject.toml": pyproject("api", "near"),
                          "src/index.py": versions("near", "far", "top")}

    def test_the_example_runs_with_the_bare_command_and_its_package_stays_editable(self) -> None:
        shutil.copytree(ROOT / "examples/uv-workspace", self.project({}), dirs_exist_ok=True)
        with Dev(self.folder, environment=self.environment) as dev:
            self.assertEqual(json.loads(dev.get("/price").body), {"cents": 1200}, dev.process.output)
            write(self.folder, {"packages/pricing/src/shop_pricing/__init__.py": "with_tax = abs"})
            self.assertEqual(json.loads(dev.get("/price").body), {"cents": 1000})
            write(self.folder, {"packages/pricing/src/shop_pricing/__init__.py": "def with_tax(cents): return cents / 0"})
            dev.get("/price")
            dev.wait_for("hint: packages/pricing/src/shop_pricing/__init__.py:1: ZeroDivisionError")

    def test_siblings_come_from_their_source_and_the_rest_from_the_lock_above_the_template(self) -> None:
        self.project(self.workspace)
        self.folder /= "src"
        self.build()
        self.assertEqual(self.shipped("__init__.py"), ["1.0", "own", "own"])

    def test_a_requirements_file_does_not_hide_the_siblings(self) -> None:
        dev = self.serve({**self.workspace, "src/requirements.txt": "-e ../near\ntop==2.0"}, "src/template.yaml")
        self.assert_body(dev, "own own 2.0")

    def test_a_requirements_file_that_differs_from_the_lock_gets_a_warning(self) -> None:
        self.use_any_installer()
        self.project({**self.workspace, "src/requirements.txt": "top"})
        self.assertRegex(self.build("src/template.yaml"), "warning: src/requirements.txt .* uv.lock, and omits near and .* top==1.0")
        write(self.folder, {"src/requirements.txt": "-e ../near\ntop==1.0 ; python_version > '3'"})
        self.assertNotIn("uv.lock", self.build("src/template.yaml"))
        write(self.folder, {"src/requirements.txt": "top", "uv.lock": "<<<<<<< HEAD"})
        self.build("src/template.yaml")

    def test_an_outdated_lock_stops_the_build_unless_that_is_waived(self) -> None:
        self.use_any_installer()
        self.project({**self.workspace, "src/pyproject.toml": pyproject("api", "top>1.0")})
        self.assertRegex(self.build("src/template.yaml", status=1), "uv.lock has no version of top.*--allow-unlocked")
        self.assertRegex(self.build("src/template.yaml", "--allow-unlocked"), "warning: .*uv.lock")
        self.assertEqual(self.shipped("__init__.py"), ["2.0"])

    def test_an_override_in_the_lock_does_not_make_it_outdated(self) -> None:
        self.use_offline_uv()
        self.project({**self.workspace, "src/pyproject.toml": pyproject("api", "top==2.0"),
                      "pyproject.toml": self.workspace["pyproject.toml"] + '\n[tool.uv]\noverride-dependencies = ["top==1.0"]',
                      "uv.lock": '[manifest]\noverrides = [{name = "top", specifier = "==1.0"}]\n' + self.workspace["uv.lock"]})
        self.build("src/template.yaml")
        self.assertEqual(self.shipped("__init__.py"), ["1.0"])


class Node(ProductionCase):
    def setUp(self) -> None:
        super().setUp()
        for name, version in (("left", "1.0.0"), ("left", "2.0.0"), ("left", "3.0.0"), ("linter", "1.0.0"), ("words", "1.0.0")):
            self.npm.publish(name, version)

    def workspace(self, sibling: str, more: dict[str, Any]) -> pathlib.Path:
        return self.project({
            "package.json": {"private": True, "workspaces": ["api", "words"]}, ".npmrc": "registry=" + self.npm.url,
            "api/template.yaml": template(Hello=function(CodeUri=".")), "api/index.js": requiring("words"),
            "api/package.json": {"name": "api", "version": "1.0.0", "dependencies": {"words": sibling, "left": "2.0.0"},
                                 "devDependencies": {"linter": "1"}},
            "words/package.json": {"name": "words", "version": "1.0.0", "dependencies": {"left": "^1.0.0"}},
            "words/index.js": "exports.id = 'own';", **more})

    def check_tool(self, tool: str, sibling: str, more: dict[str, Any], left: str = "left@1.0.0") -> None:
        """The tool locks a workspace. A build in one member ships only that member's locked dependencies."""
        if not shutil.which(tool, path=self.environment["PATH"]):
            self.skipTest(f"{tool} is not installed")
        self.environment.update(HOME=str(self.cache), CI="")
        root = self.workspace(sibling, more)
        environment = self.environment | {"YARN_NODE_LINKER": "node-modules"}
        done = subprocess.run([tool, "install"], cwd=root, env=environment, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        write(root, {"api/bundled.yaml": template(Hello=built(function(CodeUri="."), "esbuild")), "words/.env": "KEY='private'"})
        self.assertNotIn("node_modules has", self.build("api/bundled.yaml"))
        # A node would prefer the packages that are linked into the function's source.
        self.build("api/template.yaml")
        copies = list((self.cache / "out").glob("*/template.yaml"))
        self.assertEqual((len(copies), self.shipped(".env")), (int((root / "api/node_modules/words").is_symlink()), []))
        self.assertFalse(any((copy.parent / "node_modules/words").exists() for copy in copies))
        if tool != "yarnpkg":
            # The sibling gets the version that only `api` locks.
            file = next(each for each in (root / "words", root) if (each / "node_modules/left").exists()) / "node_modules/left/package.json"
            file.unlink()
            file.write_text('{"name": "left", "version": "2.0.0"}')
            self.assertIn("node_modules has left 2.0.0", self.build("api/bundled.yaml", status=1))
        for folder in (".", "api", "words"):
            shutil.rmtree(root / folder / "node_modules", ignore_errors=True)
        self.npm.publish("left", "1.1.0")
        self.folder /= "api"
        self.build()
        self.assertEqual(self.shipped("index.js"), sorted([left, "left@2.0.0", "own"]))
        self.assertEqual(self.shipped("words/node_modules/left/index.js"), [left])
        write(root, {"words/package.json": {"name": "words", "version": "1.0.0", "dependencies": {"left": "3.0.0"}}})
        self.assertIn("--allow-unlocked", self.build(status=1))

    def test_the_lock_that_is_taken_is_named_unless_the_package_manager_is_declared(self) -> None:
        for manager, message in (("", "package-lock.json is followed and bun.lock is ignored"), ("yarn@1.22.0", "names Yarn 1"),
                                 ("bun@1.2.0", "bun.lock ")):
            self.project({"template.yaml": template(Hello=function(CodeUri=".")), "index.js": "", "package-lock.json": {}, "bun.lock": "",
                          "package.json": {"packageManager": manager, "dependencies": {"left": "1.0.0"}}})
            output = self.build(status=1)
            self.assertIn(message, output)
            self.assertEqual("package-lock.json" in output, not manager.startswith("bun"))

    def test_npm(self) -> None:
        self.check_tool("npm", "*", {})

    @full_only
    def test_yarn_1(self) -> None:
        self.environment["NODE_PATH"] = "/usr/share/nodejs"
        self.check_tool("yarnpkg", "*", {})

    def use_managers(self) -> None:
        folder = ROOT / "var/node-managers/bin"
        if not folder.exists():
            self.skipTest("run TIDEGATE_FULL=1 ops/setup to install pnpm, Yarn 4 and Bun")
        self.environment = {name: value for name, value in self.environment.items() if not name.startswith("YARN_")}
        self.environment["PATH"] = f"{folder}:{self.environment['PATH']}"

    @full_only
    def test_yarn_4(self) -> None:
        self.use_managers()
        settings = {"npmRegistryServer": self.npm.url, "unsafeHttpWhitelist": ["127.0.0.1"], "enableTelemetry": False,
                    "npmMinimalAgeGate": 0}
        self.check_tool("yarn", "workspace:^", {".yarnrc.yml": settings})

    @full_only
    def test_pnpm(self) -> None:
        self.use_managers()
        settings = {"packages": ["*"], "patchedDependencies": {"left@1.0.0": "fix/left.patch"}, "updateNotifier": False}
        files = {"package.json": {}, "pnpm-workspace.yaml": settings, "fix/left.patch": PATCH.format("index.js")}
        self.check_tool("pnpm", "workspace:^", files, "patched")

    @full_only
    def test_bun(self) -> None:
        self.use_managers()
        self.check_tool("bun", "workspace:*", {})

    def check_local_package(self, manager: str, more: dict[str, Any]) -> None:
        self.environment.update(HOME=str(self.cache), CI="")
        self.workspace("file:../words", {"package.json": {}, "words/.env": "'secret'", "words/.yarnrc.yml": "# 'secret'", **more,
                                         "words/.netrc": "'secret'", "api/.env": "", "api/.env.example": "", "api/.yarnrc": "# token $A",
                                         "api/own.pem": "-----BEGIN EC PRIVATE KEY-----", "api/ca.pem": "-----BEGIN CERTIFICATE-----",
                                         "api/package.json": {"packageManager": manager, "dependencies": {"words": "file:../words"}}})
        self.assertIn("warning: the code in api includes .env, own.pem, which functions", self.build("api/template.yaml"))
        shutil.rmtree(self.folder / "words")
        self.assertEqual(self.shipped("index.js"), ["left@1.0.0", "own"])
        self.assertEqual(self.shipped("words/.*"), [])

    def test_local_packages_can_need_each_other(self) -> None:
        files = {"template.yaml": template(Hello=function()), "src/index.js": "", "c/package.json": {"name": "c", "version": "1.0.0"}}
        for name, needed in (("src", "a"), ("a", "b"), ("b", "c")):
            files[f"{name}/package.json"] = {"name": name, "version": "1.0.0", "dependencies": {needed: f"file:../{needed}"}}
        self.project(files)
        for text in ("first", "edited"):
            write(self.folder, {"c/index.js": f"'{text}'"})
            self.build()
            self.assertEqual(self.shipped("c/index.js"), [text])

    def test_a_local_package_may_be_locked_with_install_links(self) -> None:
        self.project({"template.yaml": template(Hello=function(CodeUri=".")), "index.js": "", ".npmrc": "install-links=true",
                      "package.json": {"dependencies": {"words": "file:words"}}, "words/own.js": "'own'",
                      "words/package.json": {"name": "words", "version": "1.0.0"}})
        subprocess.run(["npm", "install", "--package-lock-only", "--no-audit"], cwd=self.folder, env=self.environment, check=True,
                       capture_output=True)
        self.build()
        self.assertEqual(self.shipped("words/own.js"), ["own"])

    def test_an_unbuilt_local_package_fails_the_build_only_if_the_handler_cannot_load(self) -> None:
        optional = "require('words/part'); require('from-layer'); /* require('words') */\n"
        optional += """const texts = ["taken from 'words'", 'http://a']; try {\nrequire('words');\n} catch {}"""
        self.project({"template.yaml": template(Hello=function()), "src/index.js": "require('./lib');", "src/lib.js": optional,
                      "src/package.json": {"dependencies": {"words": "file:../words"}}, "words/part.js": "",
                      "words/package.json": {"name": "words", "version": "1.0.0", "main": "dist/index.js"}})
        self.assertIn("warning: words has no dist/index.js", self.build())
        write(self.folder, {"src/lib.js": "require('./index');\nconst {id} = require('words');"})
        self.assertIn("src/lib.js imports words, which has no dist/index.js", self.build(status=1))
        exports = {".": {"import": "./dist/index.mjs", "require": "./dist/index.js"}, "./part": "./part.js"}
        write(self.folder, {"words/package.json": {"name": "words", "version": "1.0.0", "exports": exports}})
        self.assertIn("imports words, which has no ./dist/index.js", self.build(status=1))
        write(self.folder, {"words/dist/index.js": ""})
        self.build()

    def test_no_part_of_a_token_that_pnpm_reports_is_shown(self) -> None:
        write(self.wheels, {"pnpm": "#!/bin/sh\n[ $1 != install ] && exit\necho 'Bearer QZQZ[hidden] :_authToken=QZQZ[hidden]'; exit 1"})
        (self.wheels / "pnpm").chmod(0o755)
        self.environment["PATH"] = f"{self.wheels}:{self.environment['PATH']}"
        self.workspace("*", {"pnpm-workspace.yaml": {"packages": ["*"]}})
        output = self.build("api/template.yaml", status=1)
        self.assertIn("_authToken=[hidden]", output)
        self.assertNotIn("QZ", output)

    def test_a_local_package_is_shipped_without_its_secrets(self) -> None:
        self.check_local_package("npm@10.0.0", {})

    @full_only
    def test_buns_links_to_a_local_package_are_replaced_with_files(self) -> None:
        self.use_managers()
        self.check_local_package("bun@1.3.0", {})

    @full_only
    def test_yarn_takes_the_registry_from_a_parent_folder(self) -> None:
        self.use_managers()
        outer = {"npmRegistryServer": self.npm.url, "unsafeHttpWhitelist": ["127.0.0.1"], "npmMinimalAgeGate": 0}
        inner = {"enableTelemetry": False, "enableNetwork": False, "networkSettings": {"127.0.0.1": {"enableNetwork": True}}}
        self.check_local_package("yarn@4.0.0", {".git/HEAD": "", ".yarnrc.yml": outer, "api/.yarnrc.yml": inner})

    def test_neither_braces_nor_a_malformed_root_send_a_sibling_to_the_registry(self) -> None:
        self.workspace("*", {"package.json": {"workspaces": ["{api,words}"]}})
        self.build("api/template.yaml")
        self.assertEqual(self.shipped("words/index.js"), ["own"])
        write(self.folder, {"package.json": '{"workspaces": ["*"]'})
        self.assertIn("is not JSON", self.build("api/template.yaml", status=1))

    def test_a_lerna_sibling_is_not_taken_from_the_registry(self) -> None:
        self.workspace("^1.0.0", {"package.json": {}, "lerna.json": {"packages": ["*"]}})
        self.build("api/template.yaml")
        self.assertEqual(self.shipped("words/index.js"), ["own"])

    def test_the_generated_client_of_prisma_is_shipped(self) -> None:
        self.npm.publish("@prisma/client", "5.0.0")
        self.workspace("*", {"words/package.json": {"name": "words", "version": "1.0.0", "dependencies": {"@prisma/client": "5.0.0"}}})
        self.assertIn("run `prisma generate`", self.build("api/template.yaml"))
        write(self.folder / "words/node_modules", {"@prisma/client/package.json": {}, ".prisma/client/index.js": "'generated'"})
        self.assertNotIn("prisma generate", self.build("api/template.yaml"))
        self.assertEqual(self.shipped(".prisma/client/index.js"), ["generated"])

    @unittest.skipIf(shutil.which("bun"), "Bun is installed")
    def test_a_lock_without_its_tool_needs_a_waiver_each_time(self) -> None:
        self.workspace("workspace:*", {"bun.lock": "{}"})
        self.assertIn("warning: bun.lock needs bun", self.build("api/template.yaml", "--allow-unlocked"))
        self.assertEqual(self.shipped("words/index.js"), ["own"])
        self.build("api/template.yaml", status=1)

    def test_the_files_of_patch_package_are_applied(self) -> None:
        self.project({"template.yaml": template(Hello=function()),
                      "src/patches/left+1.0.0.patch": PATCH.format("node_modules/left/index.js"),
                      "src/package.json": {"dependencies": {"left": "1"}, "scripts": {"postinstall": "patch-package"}}})
        self.build()
        self.assertEqual(self.shipped("index.js"), ["patched"])

    def test_the_aliases_of_serverless_bundle_reach_shared_folders(self) -> None:
        service = {"service": "shop", "provider": {"name": "aws"}, "plugins": ["serverless-bundle"],
                   "custom": {"bundle": {"aliases": [{"words": "../libs"}]}}, "functions": {"app": {"handler": "app.handler"}}}
        self.project({"api/serverless.yml": service, "api/app.js": requiring("words"), "libs/index.js": "exports.id = `'own'`;"})
        self.build("api/serverless.yml")
        self.assertEqual(self.shipped("app.js"), ["own"])

    def test_outdated_node_modules_are_not_bundled(self) -> None:
        self.project({"template.yaml": template(Hello=built(function(), "esbuild")), "src/index.js": requiring("left"),
                      "package.json": {"dependencies": {"left": "*"}}, "node_modules/left/package.json": {"version": "1.0.0"},
                      "package-lock.json": {"packages": {"node_modules/left": {"version": "2.0.0"}}}})
        self.assertIn("node_modules has left 1.0.0", self.build(status=1))

    def test_indirect_packages_of_a_bundle_are_compared_unless_the_lock_cannot_list_them(self) -> None:
        self.project({"template.yaml": template(Hello=built(function(CodeUri="api"), "esbuild")), "api/index.js": requiring("left"),
                      "package.json": {"workspaces": ["api"]}, "api/package.json": {"dependencies": {"left": "catalog:"}},
                      "node_modules/left/index.js": requiring("far"), "node_modules/left/node_modules/far/index.js": ""})
        for locked, left, far, status in (("far@2.0.0", {}, "1.0.0", 1), ("far@2.0.0", {}, "v2.0.0+build", 0),
                                          ("far@file:far.tgz", {}, "1.0.0", 0), ("afar@2.0.0", {}, "1.0.0", 0),
                                          ("far@2.0.0", {"bundleDependencies": ["far"]}, "1.0.0", 0)):
            write(self.folder, {"pnpm-lock.yaml": f"packages:\n  left@1.0.0: {{}}\n  {locked}: {{}}\n",
                                "node_modules/left/package.json": {"version": "1.0.0", **left},
                                "node_modules/left/node_modules/far/package.json": {"version": far}})
            output = self.build(status=status)
            self.assertEqual("node_modules has far 1.0.0" in output, status == 1)
            self.assertEqual("includes far from node_modules, but pnpm-lock.yaml does not list it" in output, locked == "afar@2.0.0")

    def test_an_optional_peer_does_not_count_as_locked(self) -> None:
        left = {"version": "1.0.0", "peerDependencies": {"far": "^2"}, "peerDependenciesMeta": {"far": {"optional": True}}}
        self.project({"template.yaml": template(Hello=built(function(CodeUri="api"), "esbuild")), "api/index.js": requiring("left"),
                      "package.json": {"workspaces": ["api"]}, "api/package.json": {"dependencies": {"left": "1"}},
                      "package-lock.json": json.dumps({"packages": {"node_modules/left": left}}, indent=2),
                      "node_modules/left/package.json": left, "node_modules/left/index.js": requiring("far"),
                      "node_modules/far/package.json": {"version": "1.0.0"}, "node_modules/far/index.js": ""})
        self.assertIn("includes far from node_modules, but package-lock.json does not list it", self.build())

    def test_a_development_package_that_a_node_would_lack_is_named(self) -> None:
        self.npm.publish("@aws-sdk/a", "3.0.0")
        self.npm.publish("buffer", "6.0.0")
        self.project({"template.yaml": template(Hello=function()), "node_modules/linter/rules.js": "",
                      "src/index.js": "require('linter/rules'); require('@aws-sdk/a'); require('buffer');",
                      "package.json": {"devDependencies": {"linter": "1", "@aws-sdk/a": "3", "buffer": "6"}}})
        output = self.build()
        self.assertIn("src/index.js imports linter, which the build leaves out", output)
        self.assertNotRegex(output, "imports (@aws-sdk|buffer)")
        write(self.folder, {"src/node_modules/linter/rules.js": ""})
        self.assertNotIn("imports linter", self.build())

    def test_a_package_that_only_the_root_of_the_workspace_lists_is_named(self) -> None:
        self.workspace("*", {"package.json": {"workspaces": ["api", "words"], "devDependencies": {"left": "1", "tool": "npm:linter@1"}},
                             "api/index.js": "require('left'); require('tool');"})
        output = self.build("api/template.yaml")
        self.assertRegex(output, "api/index.js imports tool, .* in api/package.json")
        self.assertNotIn("imports left", output)

    def test_typescript_stands_in_for_absent_output_of_tsc(self) -> None:
        dev = self.serve({"template.yaml": template(Hello=function(CodeUri=".", Handler="api/dist/index.handler")),
                          "package.json": {"workspaces": ["*"]}, "api/package.json": {"dependencies": {"words": "*"}},
                          "api/src/index.ts": requiring("words"), "words/src/index.ts": "export const id: string = 'own';",
                          "words/package.json": {"name": "words", "main": "dist/index.js"}})
        self.assert_body(dev, "own")
        write(self.folder, {"api/src/index.ts": requiring("words/dist/rare"), "words/src/rare.ts": "export const id: string = 'rare';"})
        self.assertIn("cannot find words/dist/rare; run the build of the package in", dev.get("/hello").body.decode())

    @full_only
    def test_a_bundle_names_a_failed_installation_for_packages_that_its_own_manifest_lacks(self) -> None:
        dev = self.serve({"template.yaml": template(Hello=function(CodeUri="api")), "api/index.ts": requiring("hoisted"),
                          "package.json": {"workspaces": ["api"], "dependencies": {"hoisted": "1"}},
                          "api/package.json": {"dependencies": {"absent": "1"}}})
        self.assertIn("hoisted; package.json lists it", dev.get("/hello").body.decode())
        write(self.folder, {"api/index.ts": requiring("indirect")})
        self.assertIn("indirect; correct the failed installation", dev.get("/hello").body.decode())
        write(self.folder, {"api/index.ts": requiring("hoisted"), "api/package.json": {"dependencies": {}}})
        self.assertIn("hoisted; add hoisted to package.json", dev.get("/hello").body.decode())

    def test_a_bundle_has_the_files_of_its_patterns_and_sams_target(self) -> None:
        code = """let body; export const handler = async () =>
                    ({statusCode: 200, body: body ??= require('fs').readFileSync(__dirname + '/../mails/en/a.txt', 'utf8')});"""
        dev = self.serve({"src/app.ts": code, "mails/en/a.txt": "'a'", "mails/drafts/b.txt": "'b'", "c.txt": "'c'", "serverless.yml": {
            "service": "shop", "provider": {"name": "aws"}, "package": {"patterns": ["./mails/**/*.{txt,html}", "!**/drafts"]},
            "functions": {"app": {"handler": "src/app.handler", "events": [{"httpApi": "GET /hello"}]}}}})
        self.assert_body(dev, "'a'")
        write(self.folder, {"mails/en/a.txt": "'edited'"})
        self.assert_body(dev, "'edited'")
        self.build()
        self.assertEqual(self.shipped("*.txt"), ["edited"])
        self.assertNotIn("??=", next((self.cache / "out").rglob("app.js")).read_text())
        self.assertNotIn("exclude files only", dev.process.output)

    @full_only
    def test_a_service_of_es_modules_runs_with_and_without_its_package_file(self) -> None:
        read = "readFileSync(new URL('../word.txt', import.meta.url), 'utf8')"
        cases = {"shipped.ts": (read, ["package.json"]), "plain.ts": (read, []), "waiting.ts": ("await " + read, []),
                 "copied.js": (read, ["package.json", "src/**"]), "common.cts": (read, ["package.json"]),
                 "older.ts": ("require('fs').readFileSync(__dirname + '/../word.txt', 'utf8')", [])}
        files = {"package.json": {"type": "module"}, "word.txt": "word", "lib.ts": "export {readFileSync} from 'fs';"}
        functions = {}
        for file, (body, patterns) in cases.items():
            name = file.split(".")[0]
            files["src/" + file] = (f"import {{readFileSync}} from '../lib'; const body = {body};"
                                    "export const main = async () => ({statusCode: 200, body});")
            functions[name] = {"handler": f"src/{name}.main", "package": {"patterns": patterns}, "events": [{"httpApi": "GET /" + name}]}
        service = {"service": "shop", "provider": {"name": "aws", "timeout": 20}, "package": {"patterns": ["word.txt"]},
                   "build": {"esbuild": {"bundle": True}}, "functions": functions}
        dev = self.serve({**files, "serverless.yml": service})
        for name in functions:
            self.assert_body(dev, "word", "/" + name)
        self.assertNotRegex(dev.process.output, "exclude files only|Top-level await")
        service["build"]["esbuild"]["banner"] = {"js": "import {createRequire} from 'module';"}
        write(self.folder, {"serverless.yml": service, "word.txt": "edited"})
        self.assert_body(dev, "edited", "/plain")


if __name__ == "__main__":
    unittest.main()
