"""A cached build is replaced after a change to anything that it depends on."""
import json

from support.registries import PYTHON, BuildCase, wheel
from support.serverless import command, function, returning, template, write
from test_build import built, python, versions

# Writes what the CDK would.
SYNTHESIZER: str = """import json, os, pathlib, tempfile, aws_cdk
tempfile.mkdtemp(dir="flags")
seen = [*sorted(os.listdir("parts")), str(pathlib.Path("flags/on").exists()), json.load(open("../word.json"))["word"]]
code = {"ZipFile": f"exports.handler = async () => ({{statusCode: 200, body: '{' '.join(seen)}'}})"}
resources = {"Api": {"Type": "AWS::ApiGatewayV2::Api", "Properties": {"ProtocolType": "HTTP", "Target": {"Fn::GetAtt": ["Hello", "Arn"]}}},
             "Hello": {"Type": "AWS::Lambda::Function", "Properties": {"Code": code, "Runtime": "nodejs20.x", "Handler": "index.handler"}}}
artifacts = {"Shop": {"type": "aws:cloudformation:stack", "properties": {"templateFile": "Shop.template.json"}}}
for name, content in (("Shop.template.json", {"Resources": resources}), ("manifest.json", {"artifacts": artifacts})):
    pathlib.Path(os.environ["CDK_OUTDIR"], name).write_text(json.dumps(content))
"""


class StaleBuilds(BuildCase):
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
