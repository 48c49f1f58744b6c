"""A cached build or a local resource is replaced after a change to anything that it depends on."""
import json

from support.harness import Process, binary, free_port, full_only, wait_until
from support.registries import PYTHON, BuildCase, wheel
from support.serverless import Dev, command, function, get, returning, template, write
from test_added_programs import program, service
from test_build import GO, RUST, built, python, requiring, versions
from test_dev_resources import Case, project, resource, sub
from test_terraform_projects import JSON_MODULE, TerraformCase

# Writes what the CDK would.
SYNTHESIZER: str = """import json, os, pathlib, tempfile, aws_cdk
tempfile.mkdtemp(dir="flags")
pathlib.Path("own.json").write_text("{}")
json.load(open("own.json"))
seen = [*sorted(os.listdir("parts")), str(pathlib.Path("flags/on").exists()), json.load(open("../word.json"))["word"]]
code = {"ZipFile": f"exports.handler = async () => ({{statusCode: 200, body: '{' '.join(seen)}'}})"}
resources = {"Api": {"Type": "AWS::ApiGatewayV2::Api", "Properties": {"ProtocolType": "HTTP", "Target": {"Fn::GetAtt": ["Hello", "Arn"]}}},
             "Hello": {"Type": "AWS::Lambda::Function", "Properties": {"Code": code, "Runtime": "nodejs20.x", "Handler": "index.handler"}}}
artifacts = {"Shop": {"type": "aws:cloudformation:stack", "properties": {"templateFile": "Shop.template.json"}}}
for name, content in (("Shop.template.json", {"Resources": resources}), ("manifest.json", {"artifacts": artifacts})):
    pathlib.Path(os.environ["CDK_OUTDIR"], name).write_text(json.dumps(content))
"""


class StaleBuilds(BuildCase):
    @full_only
    def test_a_makefile_follows_links_outside_paths_and_variables(self) -> None:
        recipe = "cat linked $(dir $(MAKEFILE_LIST))../shared/b >$(ARTIFACTS_DIR)/words; echo $(FLAVOUR) >>$(ARTIFACTS_DIR)/words"
        folder = self.project({"template.yaml": template(Hello=built(function(), "makefile")), "shared/a": "a1", "shared/b": "b1",
                               "src/index.js": "exports.handler = async () => require('fs').readFileSync('words', 'utf8')",
                               "src/Makefile": f"build-Hello:\n\t{recipe}; cp index.js $(ARTIFACTS_DIR)\n"})
        (folder / "src/linked").symlink_to("../shared/a")
        for files, flavour, expected, runs in (({}, "", "a1b1", True), ({}, "", "a1b1", False), ({"shared/a": "a2"}, "", "a2b1", True),
                                               ({"shared/b": "b2"}, "", "a2b2", True), ({}, "mint", "a2b2mint", True)):
            write(folder, files)
            done = command("invoke", "Hello", folder=folder, environment=self.environment | {"FLAVOUR": flavour})
            self.assertEqual((json.loads(done.stdout).strip(), "$ make" in done.stderr), (expected, runs), done.stderr)

    @full_only
    def test_a_cdk_application_follows_new_names_and_settings_above_it(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "aws_cdk", "2.0")
        dev = self.serve({"infra/cdk.json": {"app": "python3 app.py"}, "infra/app.py": SYNTHESIZER, "infra/requirements.txt": "aws_cdk",
                          "infra/parts/a": "", "infra/flags/other": "", "word.json": {"word": "one"}}, "infra/cdk.json")
        for files, body in (({"infra/parts/a": "edited", "infra/notes": ""}, "a False one"), ({"infra/parts/b": ""}, "a b False one"),
                            ({"infra/flags/on": ""}, "a b True one"), ({"word.json": {"word": "two"}}, "a b True two")):
            write(self.folder, files)
            self.assert_body(dev, body, "/")
        self.assertEqual(dev.process.output.count("$ python3 app.py"), 4, dev.process.output)

    @full_only
    def test_a_build_that_changes_its_own_input_does_not_repeat_forever(self) -> None:
        self.use_any_installer()
        for name in ("aws_cdk", "pip"):
            wheel(self.wheels, name, "2.0")
        app = "import os; open('stamp.json').read(); os.system('echo >>stamp.json')\n" + SYNTHESIZER
        dev = self.serve({"infra/cdk.json": {"app": "python3 app.py"}, "infra/app.py": app, "infra/requirements.txt": "aws_cdk",
                          "infra/stamp.json": "", "infra/parts/a": "", "infra/flags/on": "", "word.json": {"word": "1"}}, "infra/cdk.json")
        write(self.folder, {"word.json": {"word": "2"}})
        wait_until(lambda: "stamp.json keeps changing" in dev.process.output, "the warning")
        for word in "34":
            write(self.folder, {"word.json": {"word": word}})
            self.assert_body(dev, "a True " + word, "/")
        self.assertLess(dev.process.output.count("$ python3 app.py"), 15, dev.process.output)

    def test_a_build_ships_the_current_wheel_and_the_target_of_a_layers_link(self) -> None:
        self.use_any_installer()
        layer = built({"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": "layer"}}, PYTHON)
        folder = self.project({"template.yaml": template(Hello=python(Layers=[{"Ref": "Common"}]), Common=layer), "layer/own.py": "",
                               "src/index.py": versions("own"), "src/requirements.txt": "--find-links ../vendor\nlocal",
                               "vendor/notes": "", "shared/words.py": ""})
        (folder / "layer/shared").symlink_to("../shared")
        for version in ("1.0", "2.0"):
            wheel(folder / "vendor", "local", version)
            done = command("build", "--output", "out", folder=folder, environment=self.environment)
            self.assertEqual([each.name for each in folder.glob("out/**/local-*")], [f"local-{version}.dist-info"], done.stderr)
        self.assertEqual([each.is_symlink() for each in folder.glob("out/*/python/shared")], [False])
        for target in ("../vendor/notes", "../absent"):
            (folder / "layer/secret").unlink(missing_ok=True)
            (folder / "layer/secret").symlink_to(target)
            done = command("build", "--output", "out", folder=folder, environment=self.environment)
            self.assertEqual((done.returncode, "the link secret of" in done.stderr), (1, True), done.stderr)

    def test_the_output_of_sam_build_gives_way_to_shared_code_and_a_bundle_to_a_preferred_file(self) -> None:
        dev = self.serve({"template.yaml": template(Hello=built(function(), "esbuild")), "shared/code.js": returning("source"),
                          "src/index.ts": "export {handler} from '../shared/code'", ".aws-sam/build/Hello/index.js": returning("sam")})
        self.assert_body(dev, "sam")
        for name in ("code.js", "code.ts"):
            write(self.folder, {"shared/" + name: returning(name)})
            self.assert_body(dev, name)

    def test_a_workspace_follows_its_installed_packages_and_an_extended_tsconfig(self) -> None:
        def installed(version: str) -> dict[str, object]:
            return {"node_modules/left/package.json": {"name": "fork", "version": version},
                    "node_modules/left/index.js": f"exports.id = '{version}'", "node_modules/.package-lock.json": {"left": version}}

        def mapping(file: str) -> dict[str, object]:
            return {"base.json": {"compilerOptions": {"baseUrl": ".", "paths": {"chosen": [file]}}}}

        stack = template(Hello=built(function(CodeUri="api", Handler="typed.handler"), "esbuild"), Plain=function("/plain", CodeUri="api"))
        folder = self.project({
            "template.yaml": stack, "package.json": {"workspaces": ["api", "words"]}, **installed("1.0.0"), **mapping("words/index.js"),
            "package-lock.json": {"packages": {"node_modules/left": {"name": "fork", "resolved": "/fork-2.0.0.tgz"}, "words": {}}},
            "api/package.json": {"name": "api", "dependencies": {"words": "*"}}, "api/index.js": requiring("words"),
            "api/typed.ts": requiring("chosen"), "api/tsconfig.json": {"extends": "../base"}, "other.js": "exports.id = 'other'",
            "words/package.json": {"name": "words", "dependencies": {"left": "2.0.0"}},
            "words/index.js": "exports.id = require('left').id"})
        (folder / "node_modules/words").symlink_to("../words")
        done = command("build", folder=folder, environment=self.environment)
        self.assertEqual((done.returncode, "node_modules has left 1.0.0" in done.stderr), (1, True), done.stderr)
        with Dev(folder, environment=self.environment) as dev:
            for files, bundled, plain in (({}, "1.0.0", "1.0.0"), (installed("2.0.0"), "2.0.0", "2.0.0"),
                                          (mapping("other.js"), "other", "2.0.0")):
                write(folder, files)
                self.assert_body(dev, bundled)
                self.assert_body(dev, plain, "/plain")
            self.assertNotIn("has left 2.0.0", dev.process.output)

    @full_only
    def test_go_and_rust_follow_sources_outside_their_workspace(self) -> None:
        go = GO.replace('import "syscall"', 'import ("syscall"; "words")').replace("NUMBER", '" + words.Word + "')
        rust = RUST.replace('["-c", "', '["-c", &"').replace('"])', '".replace("NUMBER", include_str!("../../word"))])')
        dev = self.serve({
            "template.yaml": template(Hello=function(Runtime="go1.x", Handler="hello"), Crate=built(
                function("/crate", Runtime="provided.al2023", CodeUri="crate"), "rust-cargolambda")),
            "src/main.go": go, "src/go.mod": "module hello\ngo 1.19\nrequire words v0.0.0\n", "words/go.mod": "module words\n",
            "src/go.work": "go 1.19\nuse .\nreplace words => ../words\n", "words/word.go": 'package words\nconst Word = "1"', "word": "1",
            "crate/src/main.rs": rust, "crate/Cargo.toml": '[package]\nname = "hello"\nversion = "0.1.0"\nedition = "2021"'})
        write(self.folder, {"words/word.go": 'package words\nconst Word = "2"', "word": "2"})
        for path in ("/hello", "/crate"):
            self.assert_body(dev, "2", path)

    def test_services_keep_their_data_when_another_is_added_before_them(self) -> None:
        self.environment["XDG_STATE_HOME"] = str(self.cache / "state")
        folder = self.project(program("b", service("b") | {"resources": {"Resources": {"Jobs": resource("SQS::Queue")}}}))
        for name in ("c", "a"):
            write(folder, program(name, service(name)))
            with Dev(folder, environment=self.environment, port=free_port(3)):
                self.assertEqual(len(list(self.cache.glob("state/tidegate/projects/*"))), 1)


class StaleTerraform(TerraformCase):
    def test_a_correction_a_new_file_and_a_late_source_are_applied(self) -> None:
        code = "exports.handler = async () => ({statusCode: 200, body: process.env.TEXT});"
        module = {name: value for name, value in JSON_MODULE.items() if name != "locals"}
        module["data"] = {"archive_file": {"code": {"output_path": "code.zip", "source_dir": "absent"}}}
        dev = self.serve({"main.tf.json": module, "text.tf": 'locals { text = var.words[1] }', "late/notes": ""})
        write(self.folder, {"late/data": ""})
        self.assertEqual((dev.get("/").status, dev.process.output.count("Applying a private copy")), (501, 1))
        for files, body in (({"late/index.js": code}, "b"), ({"a.auto.tfvars.json": {"words": ["c", "d"]}}, "d"),
                            ({"text.tf": 'locals { text = file("texts/one") }'}, "d"), ({"texts/one": "read"}, "read")):
            write(self.folder, files)
            self.assert_body(dev, body)

    def test_a_log_in_the_project_does_not_repeat_a_failed_apply(self) -> None:
        module = JSON_MODULE | {"data": {"archive_file": {"code": {"output_path": "code.zip", "source_dir": "."}}}}
        folder = self.project({"main.tf.json": module, "index.js": returning("hi"), "output.txt": ""})
        port = free_port()
        process = Process(["/bin/sh", "-c", f'exec "$0" dev --listen {port} >output.txt 2>&1', binary()], folder, self.environment)
        self.addCleanup(process.kill)
        wait_until(lambda: "Ready." in (folder / "output.txt").read_text(), "dev is ready", 120)
        write(folder, {"broken.tf": "locals {"})
        for _ in range(5):
            self.assertEqual(get(port, "/hello", host="localhost").body, b"hi")
        self.assertLessEqual((folder / "output.txt").read_text().count("Reading the Terraform project"), 3)


class StaleSubscriptions(Case):
    def test_an_edited_or_removed_subscription_is_deleted(self) -> None:
        def subscription(queue: str) -> object:
            return resource("SNS::Subscription", TopicArn={"Ref": "Topic"}, Protocol="sqs", Endpoint=sub("${" + queue + ".Arn}"))

        shared = {"Topic": resource("SNS::Topic"), "One": resource("SQS::Queue", QueueName="one"),
                  "Two": resource("SQS::Queue", QueueName="two")}
        self.serve(project(**shared, First=subscription("One")))
        listed = "[each['Endpoint'][-3:] for each in aws('sns').list_subscriptions()['Subscriptions']]"
        for more, queues in (({"First": subscription("Two")}, ["two"]), ({"Renamed": subscription("Two")}, ["two"]), ({}, [])):
            write(self.folder, project(**shared, **more))
            self.assertEqual(self.probe(listed), queues)
