"""Finding the Go and Rust source of a function, and compiling it for this machine."""
import json
import re
import unittest
import zipfile
from typing import Any

from support.harness import full_only
from support.registries import BuildCase
from support.serverless import command, function, template, write
from test_build import GO, LOOP, RUST, built

MAIN = "package main\nfunc main() { lambda.Start(handle) }"
FOREIGN = b"\x7fELF" + bytes(60)


def provided(code: str, path: str = "/hello") -> dict[str, Any]:
    return function(path, Runtime="provided.al2023", Handler="bootstrap", CodeUri=code)


def importing(*paths: str) -> str:
    return "package main\n" + "".join(f'import "{path}"\n' for path in paths) + "func main() {}"


class Search(BuildCase):
    def setUp(self) -> None:
        super().setUp()
        self.environment["PATH"] = f"{self.wheels}:{self.environment['PATH']}"
        self.install("go", 'output=$3; shift 3; echo "$PWD" $GOARCH "$@" >"$output"')

    def install(self, name: str, script: str) -> None:
        (self.wheels / name).write_text("#!/bin/sh\n" + script)
        (self.wheels / name).chmod(0o755)

    def test_the_source_of_each_kind_of_artifact_is_compiled(self) -> None:
        cases = {"A": (provided("bin/users-create.zip"), "cmd/users/create ."),
                 "B": (provided("dist/orders/create"), "cmd/orders/create ."),
                 "C": (provided("bin/v2.zip"), "legacy -tags=live ."), "RefundFunction": (provided("."), "cmd/refund ."),
                 "D": (function(Runtime="go1.x", Handler="bin/list", CodeUri="."), "todos ./list.go ./shared.go"),
                 "E": (provided("out/refund"), "cmd/refund ."), "F": (built(provided("made"), "makefile"), "made .")}
        cases["F"][0]["Metadata"]["WorkingDirectory"] = "made"
        for resource, _ in cases.values():
            del resource["Properties"]["Events"]
        folder = self.project({
            "template.yaml": template(**{name: case[0] for name, case in cases.items()}), "out/refund/bootstrap": FOREIGN,
            **{name + "/main.go": MAIN for name in ("cmd/users/create", "cmd/orders/create", "cmd/refund", "legacy", "todos")},
            "todos/list.go": MAIN, "todos/shared.go": "package main", "dist/orders/create/bootstrap": "",
            "made/Makefile": "build-F:\n\tGOARCH=mips go build -o $(ARTIFACTS_DIR)/bootstrap .\n",
            "Makefile": "OUT := bin\nall:\n\tcd legacy && go build -tags live \\\n\t-o ../tmp/x\n\t@zip -j $(OUT)/v2.zip tmp/x\n"})
        done = command("build", folder=folder, environment=self.environment)
        self.assertEqual(done.returncode, 0, done.stderr)
        output = folder / ".tidegate/build"
        functions = json.loads((output / "build.json").read_text())["functions"]
        for name, (_, expected) in cases.items():
            self.assertEqual((output / functions[name]["code"] / "bootstrap").read_text(), f"{folder}/{expected}\n", name)

    def test_a_function_that_cannot_be_built_fails_the_build_unless_it_is_skipped(self) -> None:
        for resource, files, words in (
                (provided("bin/create.zip"), {"a/create/main.go": MAIN, "b/create/main.go": MAIN}, "a/create/main.go, b/create"),
                (provided("scr"), {"src/main.go": MAIN}, "did you mean"),
                (provided("other"), {"src/main.go": MAIN}, "nor its source"),
                (provided("cmd/helo"), {"cmd/hello/main.go": MAIN}, "did you mean"),
                (built(provided("."), "go"), {"main.go": MAIN}, "write go1.x"),
                (provided("."), {"main.go": importing("example.test/shop/db"), "db/db.go": "package db",
                                 "go.mod": "module old\nrequire github.com/aws/aws-lambda-go v1.18.0"}, "`module example.test/shop`"),
                (provided("api"), {"api/main.go": "package api"}, "needs `package main`"),
                (provided("."), {"bootstrap": FOREIGN}, "another kind of machine"),
                (provided("."), {"main.go": MAIN, "go.mod": "require github.com/aws/aws-lambda-go v1.6.0"}, "RPC mode"),
                (function(Runtime="java21"), {"src/pom.xml": ""}, "cannot build Hello")):
            folder = self.project({"template.yaml": template(Hello=resource), **files})
            done = command("build", folder=folder, environment=self.environment)
            self.assertEqual(done.returncode, 1, done.stderr)
            self.assertIn(words, done.stderr)
        self.assertEqual(command("build", "--skip", "Hello", folder=folder, environment=self.environment).returncode, 0)

    def test_a_go_program_gets_the_files_of_its_patterns_without_earlier_builds(self) -> None:
        self.install("go", 'install -D "$0" "$3"')
        functions = {"a": {"handler": "bin/a", "package": {"include": ["mails/**", "!mails/draft"]}}, "b": {"handler": "bin/b"}}
        service = {"service": "shop", "provider": {"name": "aws", "runtime": "go1.x"}, "functions": functions,
                   "package": {"patterns": ["!./**", "./bin/**"]}}
        folder = self.project({"serverless.yml": service, "go.mod": "module shop", "a/main.go": MAIN, "b/main.go": MAIN,
                               "bin/a": FOREIGN, "bin/b": FOREIGN, "bin/rates": "", "mails/hello": "", "mails/draft": ""})
        done = command("build", folder=folder, environment=self.environment)
        self.assertEqual(done.returncode, 0, done.stderr)
        output = folder / ".tidegate/build"
        code = output / json.loads((output / "build.json").read_text())["functions"]["ALambdaFunction"]["code"]
        self.assertEqual({str(path.relative_to(code)) for path in code.glob("*/*")}, {"bin/a", "bin/rates", "mails/hello"})

    def test_a_pattern_without_files_gets_a_warning_unless_it_selects_a_program(self) -> None:
        self.install("go", 'install -D "$0" "$3"')
        patterns = ["!absent", "./bin/**", "bootstrap", "go.mod", "mails", "mails/*.{txt,html}", "mials/**", "mails/*.md"]
        service = {"service": "shop", "provider": {"name": "aws", "runtime": "go1.x"}, "functions": {"a": {"handler": "./bin/a"}},
                   "package": {"patterns": patterns}}
        folder = self.project({"serverless.yml": service, "go.mod": "module shop", "a/main.go": MAIN, "mails/hello.txt": ""})
        done = command("build", folder=folder, environment=self.environment)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(re.findall(r"pattern (\S+) matches no file", done.stderr), patterns[-2:])

    def test_a_wildcard_does_not_ship_the_dotenv_files_of_a_service(self) -> None:
        self.install("go", 'install -D "$0" "$3"')
        service = {"service": "shop", "useDotenv": True, "provider": {"name": "aws", "runtime": "provided.al2"},
                   "functions": {"a": {"handler": "bootstrap"}}, "package": {"patterns": [".env.public", "**"]}}
        secrets = dict.fromkeys((".env", ".env.prod", ".env.public"), "A=1")
        folder = self.project({"serverless.yml": service, "go.mod": "module shop", "main.go": MAIN, **secrets})
        done = command("build", folder=folder, environment=self.environment)
        self.assertEqual([path.name for path in folder.glob(".tidegate/build/**/.env*")], [".env.public"], done.stderr)
        self.assertNotIn("exclude files only", command("import", "serverless.yml", folder=folder, environment=self.environment).stdout)

    def test_a_wildcard_does_not_ship_registry_settings_and_slips_get_warnings(self) -> None:
        self.install("go", 'install -D "$0" "$3"')
        service = {"service": "shop", "provider": {"name": "aws", "runtime": "provided.al2"}, "functions": {"a": {"handler": "bootstrap"}},
                   "package": {"patterns": [".yarnrc", "**", "!*.(pem|key)"], "exlude": []}}
        settings = dict.fromkeys((".npmrc", "web/.npmrc", ".yarnrc"), "")
        folder = self.project({"serverless.yml": service, "go.mod": "module shop", "main.go": MAIN, **settings})
        done = command("build", folder=folder, environment=self.environment)
        self.assertEqual([path.name for path in folder.glob(".tidegate/build/**/.*rc")], [".yarnrc"], done.stderr)
        self.assertRegex(done.stderr, r"(?s)write alternatives as.*\.npmrc can hold tokens")
        self.assertIn("did you mean `exclude`", command("import", "serverless.yml", folder=folder, environment=self.environment).stdout)

    def test_patterns_that_a_go_function_does_not_follow_get_a_warning(self) -> None:
        for patterns, files in ((["!**", "bin/**"], {"bin/a": FOREIGN}), (["!secrets/**"], {"a/main.go": MAIN})):
            service = {"service": "shop", "provider": {"name": "aws", "runtime": "go1.x"}, "package": {"patterns": patterns},
                       "functions": {"a": {"handler": "bin/a"}}}
            folder = self.project({"serverless.yml": service, **files})
            self.assertIn("exclude files only", command("import", "serverless.yml", folder=folder, environment=self.environment).stdout)

    def test_the_projects_own_imports_name_its_module(self) -> None:
        self.install("go", "exit 1")
        shop = "example.test/shop"
        for imports, packages, words in (
                ([shop], ["."], f"init {shop} "), ([shop + "/db", shop + "/absent"], ["db"], f"init {shop} "),
                (["shop/api/db"], ["api/db"], "init shop "), (["shop/db"], ["api/db"], "init shop "),
                (["net/http", "github.com/pkg/errors"], ["http", "errors"], "init app "), ([shop + "/db"], ["DB"], f"import {shop}/DB ")):
            folder = self.project({".git/HEAD": "", "api/template.yaml": template(Hello=provided(".")), "api/main.go": importing(*imports),
                                   **{name + "/own.go": "package shop" for name in packages}})
            self.assertIn(words, command("build", folder=folder / "api", environment=self.environment).stderr)

    def test_a_program_gets_the_users_authorities_and_a_step_for_its_absent_file(self) -> None:
        report = """#!/bin/sh
            url=http://$AWS_LAMBDA_RUNTIME_API/2018-06-01/runtime/invocation
            while id=$(curl -sSi $url/next | grep -i '^lambda-runtime-aws-request-id' | tr -d '\\r' | cut -d' ' -f2); [ "$id" ]; do
              curl -sS $url/$id/error -d '{"errorMessage": "open '$(tail -1 "$SSL_CERT_FILE")': no such file or directory"}'
            done"""
        write(self.wheels, {"program": report, "company.pem": "company\n"})
        self.install("go", f'install {self.wheels}/program "$3"')
        self.environment["SSL_CERT_FILE"] = str(self.wheels / "company.pem")
        dev = self.serve({"template.yaml": template(Hello=provided(".")), "go.mod": "module shop", "main.go": MAIN})
        dev.get("/hello")
        dev.wait_for("embed company with //go:embed")

    def test_a_compiler_error_is_the_only_reason_given_and_invoke_waits_for_its_fix(self) -> None:
        self.install("go", "echo undefined: handle; exit 1")
        dev = self.serve({"template.yaml": template(Hello=provided("bin/api.zip")), "go.mod": "module shop", "api/main.go": MAIN})
        self.assertIn(b"undefined: handle", dev.get("/hello").body)
        self.assertNotIn("--code", dev.process.output)
        write(self.wheels, {"program": "#!/bin/sh\n" + LOOP.replace("NUMBER", "7")})
        self.install("go", f'sleep 1; install {self.wheels}/program "$3"')
        write(self.folder, {"api/main.go": MAIN + "\nfunc handle() {}"})
        done = command("invoke", "Hello", folder=self.folder, environment=self.environment)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("in the `tidegate dev`", done.stderr)

    def test_a_command_is_found_on_the_users_path(self) -> None:
        self.install("shop-runtime", LOOP.replace("NUMBER", "7"))
        self.assert_body(self.serve({"template.yaml": template(Hello=provided("."))}, "--command", "Hello=shop-runtime"), "7")


class Toolchains(BuildCase):
    def publish_library(self) -> str:
        module = "github.com/aws/aws-lambda-go"
        write(self.wheels, {f"{module}/@v/v1.18.0.mod": f"module {module}\n", f"{module}/@v/v1.18.0.info": {"Version": "v1.18.0"}})
        write(self.wheels, {f"{module}/@v/list": "v1.18.0\n"})
        with zipfile.ZipFile(self.wheels / module / "@v/v1.18.0.zip", "w") as archive:
            code = GO.replace("package main", "package lambda").replace("main()", "Start()").replace("NUMBER", "18")
            archive.writestr(f"{module}@v1.18.0/lambda/entry.go", code)
        self.environment.update(GOPROXY=self.wheels.as_uri(), GOSUMDB="off", GOPATH=str(self.cache / "go"), GOFLAGS="-modcacherw")
        return module

    @full_only
    def test_only_dev_compiles_without_a_go_mod(self) -> None:
        module = self.publish_library()
        main = f'package main\nimport "{module}/lambda"\nimport _ "example.test/ada/shop/lambda"\nfunc main() {{ lambda.Start() }}'
        files = {"template.yaml": template(Hello=provided("api")), "api/main.go": main, "lambda/own.go": "package own"}
        dev = self.serve(files)
        self.assert_body(dev, "18")
        self.assert_only_files(files)
        done = command("build", folder=self.folder, environment=self.environment)
        self.assertEqual(done.returncode, 1, done.stderr)
        for output in (dev.process.output, done.stderr):
            self.assertIn("go mod init example.test/ada/shop", output)

    @full_only
    def test_only_dev_completes_a_go_sum(self) -> None:
        module = self.publish_library()
        dev = self.serve({"template.yaml": template(Hello=provided(".")), "go.mod": f"module shop\ngo 1.19\nrequire {module} v1.18.0\n",
                          "go.sum": "", "main.go": f'package main\nimport "{module}/lambda"\nfunc main() {{ lambda.Start() }}'})
        self.assert_body(dev, "18")
        done = command("build", folder=self.folder, environment=self.environment)
        self.assertEqual((done.returncode, (self.folder / "go.sum").read_text()), (1, ""))
        for output in (dev.process.output, done.stderr):
            self.assertIn("is incomplete; run `go mod tidy`", output)
        (self.folder / "go.sum").unlink()
        done = command("build", folder=self.folder, environment=self.environment)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("is incomplete; run `go mod tidy`", done.stderr)

    @full_only
    def test_dev_replaces_an_aws_lambda_go_that_has_only_the_rpc_mode(self) -> None:
        module = self.publish_library()
        files = {"template.yaml": template(Hello=provided("bin/api.zip")), "go.mod": f"module shop\ngo 1.19\nrequire {module} v1.6.0\n",
                 "api/main.go": f'package main\nimport "{module}/lambda"\nfunc main() {{ lambda.Start() }}'}
        self.assert_body(self.serve(files), "18")
        self.assert_only_files(files)

    @full_only
    def test_a_cargo_workspace_that_names_another_target(self) -> None:
        dev = self.serve({
            "template.yaml": template(A=provided("target/lambda/get-item"), B=provided("dist/second.zip", "/b")),
            "Cargo.toml": '[workspace]\nmembers = ["crates/*"]', ".cargo/config.toml": '[build]\ntarget = "wasm32-unknown-unknown"',
            **{f"crates/{name}/Cargo.toml": f'[package]\nname = "{name}"\nversion = "0.1.0"' for name in ("first", "second")},
            "crates/first/src/bin/get_item.rs": RUST.replace("NUMBER", "1"), "crates/second/src/main.rs": RUST.replace("NUMBER", "2")})
        self.assert_body(dev, "1")
        self.assert_body(dev, "2", "/b")
        write(self.folder, {"crates/second/src/main.rs": "fn main() { absent() }"})
        self.assertIn(b"main.rs:1:13: error[E0425]", dev.get("/b").body)


if __name__ == "__main__":
    unittest.main()
