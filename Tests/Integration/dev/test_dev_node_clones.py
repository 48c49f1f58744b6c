"""Fresh clones of Node.js and TypeScript projects under `tidegate dev`."""
from support.harness import full_only
from support.registries import BuildCase
from support.serverless import command, function, returning, template, write

WORD = "export const id: string = 'word';"
FAILING = """import { id } from 'tool';
interface Unused { name: string }
export const handler = async () => {
  throw new Error(id + process.env.OWN_SETTING);
};
"""


def importing(name: str) -> str:
    return f"import {{ id }} from '{name}'; export const handler = async () => ({{ statusCode: 200, body: id }});"


class NodeClones(BuildCase):
    def test_aliases_are_bundled_while_packages_stay_outside(self) -> None:
        functions = {name: {"handler": f"{name}.handler", "events": [{"httpApi": f"GET /{name}"}]} for name in ("hello", "tool", "lazy")}
        dev = self.serve({
            "serverless.yml": {"service": "shop", "provider": {"name": "aws"}, "plugins": ["serverless-webpack"], "functions": functions,
                               "custom": {"webpack": {"includeModules": True}}},
            "tsconfig.json": {"compilerOptions": {"baseUrl": ".", "paths": {"@libs/*": ["libs/*"]}}},
            "hello.ts": importing("@libs/word"), "libs/word.ts": WORD, "tool.ts": importing("@own/tool/name"),
            "lazy.ts": importing("libs/word") + "export const later = () => require('absent');",
            "node_modules/@own/tool/name.js": "exports.id = require('path').basename(__filename);"})
        self.assert_body(dev, "word")
        self.assert_body(dev, "word", "/lazy")
        self.assert_body(dev, "name.js", "/tool")

    def test_the_step_for_a_refused_version_of_node_works(self) -> None:
        folder = self.project({
            "template.yaml": template(Hello=function(CodeUri=".")), "index.js": returning("plain"), ".npmrc": "engine-strict=true",
            "package.json": {"engines": {"node": "1.x"}, "dependencies": {"words": "file:words"}},
            "words/package.json": {"name": "words", "version": "1.0.0"}})
        self.assertIn("npm_config_engine_strict=false", command("build", folder=folder, environment=self.environment).stderr)
        done = command("build", folder=folder, environment={**self.environment, "npm_config_engine_strict": "false"})
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_source_replaces_absent_build_output_only_under_dev(self) -> None:
        dev = self.serve({
            "template.yaml": template(
                Hello=function(CodeUri="build/hello", Handler="hello.handler"), Plain=function("/plain", CodeUri="code.zip"),
                Deep=function("/deep", CodeUri=".", Handler="built/src/hello.handler"), Slip=function("/slip", CodeUri="plian"),
                Nx=function("/nx", CodeUri=".", Handler="dist/apps/shop/main.handler")), "apps/shop/src/main.ts": importing("words"),
            "package.json": {"dependencies": {"words": "file:words"}}, "src/hello.ts": importing("words"),
            "words/package.json": {"name": "words", "version": "1.0.0", "main": "dist/index.js"},
            "words/src/index.ts": WORD, "plain/index.js": returning("plain"), "web/index.js": "render();"})
        self.assert_body(dev, "word")
        self.assert_body(dev, "word", "/deep")
        self.assert_body(dev, "word", "/nx")
        self.assert_body(dev, "plain", "/plain")
        self.assertEqual(dev.get("/slip").status, 501)
        dev.wait_for("build/hello has not been built")
        dev.wait_for("dist/apps/shop/main.js does not exist, so apps/shop/src/main.ts is bundled in its place")
        self.assertIn("build/hello does not exist", command("build", folder=self.folder, environment=self.environment).stderr)

    @full_only
    def test_a_broken_development_package_blocks_only_the_code_that_imports_it(self) -> None:
        self.npm.publish("left", "1.0.0")
        self.npm.publish("linter", "1.0.0")
        del self.npm.documents["/linter/-/linter-1.0.0.tgz"]
        dev = self.serve({"template.yaml": template(Hello=function()), "src/index.ts": importing("left"),
                          "package.json": {"dependencies": {"left": "1"}, "devDependencies": {"linter": "1"}}})
        self.assert_body(dev, "left@1.0.0")
        steps = {"linter": "package.json lists it", "left/part": "the package lacks", "@a/b/c": "add @a/b to", "./Word": "create or",
                 "@/generated/client": "if that is Prisma's client"}
        for name, step in steps.items():
            write(self.folder, {"src/index.ts": importing(name)})
            self.assertIn(f"index.ts:1:19: cannot find {name}; {step}", dev.get("/hello").body.decode())

    def test_a_bundle_runs_without_optional_packages_and_its_hints_name_the_source(self) -> None:
        dev = self.serve({
            "template.yaml": template(Hello=function()), "src/index.ts": FAILING,
            "node_modules/tool/index.js": "exports.id = 'tool'; exports.open = () => require('driver')(process.env.TOOL_SETTING);"})
        self.assertEqual(dev.get("/hello").status, 500)
        dev.wait_for("bundled without driver")
        dev.wait_for("hint: src/index.ts:4: Error: tool")
        dev.wait_for("without a real value: OWN_SETTING (src/index.ts:4);")
        self.assertIn("cannot find driver", command("build", folder=self.folder, environment=self.environment).stderr)

    def test_a_404_names_the_stage_in_the_path(self) -> None:
        dev = self.serve({"src/index.js": "exports.handler = async () => ({statusCode: 404});", "template.yaml": template(
            Api={"Type": "AWS::Serverless::HttpApi", "Properties": {"StageName": "prod"}},
            Hello=function(event={"ApiId": {"Ref": "Api"}}))})
        self.assertEqual(dev.get("/prod/hello").status, 404)
        dev.wait_for("its path begins with the stage /prod")

    def test_webpacks_entry_replaces_an_absent_or_empty_module_only_under_dev(self) -> None:
        settings = {
            "stub": "// entry: './other.ts',\nentry: ['./first.js', './app.ts'], output: {filename: 'index.js'}",
            "named": "entry: {other: './other.ts', 'index': path.resolve(__dirname, 'lib', 'app')}",
            "plain": "entry: './app.js', output: {filename: './index.js'}", "wrong": "entry: '../plain/app.js'"}
        dev = self.serve({
            "template.yaml": template(Stub=function("/stub", CodeUri="stub"), Named=function("/named", CodeUri="named/dist"),
                                      Plain=function("/plain", CodeUri="plain/dist"), Wrong=function("/wrong", CodeUri="wrong/dist")),
            **{f"{name}/webpack.config.js": f"module.exports = {{\n{text}}};" for name, text in settings.items()},
            "stub/index.js": "// Empty.", "stub/first.js": "globalThis.word = 'stub';", "stub/word.ts": "export const id = word;",
            "stub/app.ts": importing("./word"), "named/lib/app.ts": returning("named"), "plain/app.js": returning("plain")})
        for name in ("stub", "named", "plain"):
            self.assert_body(dev, name, "/" + name)
        self.assertEqual(dev.get("/wrong").status, 501)
        self.assertIn("run webpack", command("build", folder=self.folder, environment=self.environment).stderr)

    @full_only
    def test_an_unbuilt_layer_is_bundled_with_its_packages(self) -> None:
        self.npm.publish("left", "1.0.0")
        layers = {name: {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": path}}
                  for name, path in (("Absent", "layer/dist"), ("Source", "layer"), ("Built", "other"))}
        dev = self.serve({
            "template.yaml": template(**layers, Hello=function(Layers=[{"Ref": "Absent"}, {"Ref": "Built"}]),
                                      Second=function("/second", Layers=[{"Ref": "Source"}, {"Ref": "Built"}])),
            "tsconfig.json": {"compilerOptions": {"paths": {"/opt/nodejs/word": ["./layer/src/word"]}}},
            "src/index.ts": importing("/opt/nodejs/word") + "import '/opt/nodejs/built';", "other/nodejs/built.js": "",
            "layer/src/word.ts": "export { id } from 'left';", "layer/package.json": {"dependencies": {"left": "1"}}})
        self.assert_body(dev, "left@1.0.0")
        self.assert_body(dev, "left@1.0.0", "/second")
        dev.wait_for("the layer Source has only TypeScript")
        self.assertIn("layer/dist does not exist", command("build", folder=self.folder, environment=self.environment).stderr)

    def test_a_layer_of_another_service_may_be_unbuilt(self) -> None:
        provider = {"name": "aws", "runtime": "nodejs20.x", "timeout": 29}
        functions = {name: {"handler": name + ".handler", "layers": ["${cf:base-dev.Layer}"], "events": [{"httpApi": "GET /" + name}]}
                     for name in ("hello", "mapped")}
        dev = self.serve({
            "serverless.yml": {"service": "shop", "provider": provider, "functions": functions},
            "base/serverless.yml": {"service": "base", "provider": provider, "layers": {"Words": {"path": ".webpack"}},
                                    "resources": {"Outputs": {"Layer": {"Value": {"Ref": "WordsLambdaLayer"}}}}},
            "tsconfig.json": {"compilerOptions": {"paths": {"words": ["./base/words"], "own/left": ["./base/node_modules/left"]}}},
            "base/words.ts": "export const id = 'tea';", "hello.ts": importing("words"), "mapped.ts": importing("own/left")})
        self.assert_body(dev, "tea")
        dev.wait_for("base/.webpack has not been built")
        self.assertIn("run `npm install` in ./base", dev.process.output)
        self.assertNotIn("does not exist", dev.process.output)

    def test_a_build_refuses_to_bundle_an_unbuilt_local_package(self) -> None:
        self.project({"template.yaml": template(Hello=function()), "src/index.ts": importing("words"), "words/src/index.ts": WORD,
                      "package.json": {"dependencies": {"words": "file:words"}},
                      "words/package.json": {"name": "words", "version": "1.0.0", "main": "dist/index.js"}})
        done = command("build", folder=self.folder, environment=self.environment)
        self.assertEqual(done.returncode, 1)
        self.assertIn("words has no dist/index.js; run that package's build", done.stderr)

    @full_only
    def test_a_failed_import_gets_the_step_for_its_cause(self) -> None:
        steps = {"listed": "package.json lists it", "tool": "move tool from devDependencies", "sdk": "could not be installed",
                 "old": "Lambda has only @aws-sdk/* since nodejs18.x", "partial": "node_modules is incomplete; delete"}
        dev = self.serve({
            "template.yaml": template(**{name: function("/" + name, Handler=name + ".handler") for name in steps}),
            "package.json": {"dependencies": {"words": "file:words"}, "devDependencies": {"tool": "file:words", "aws-sdk": "file:words"}},
            "src/listed.mjs": "import 'words';", "src/tool.js": "require('tool/part');", "src/old.js": "require('aws-sdk');",
            "src/sdk.js": "require('@aws' + '-sdk/client-s3');", "src/partial.js": "require('./node_modules/half');",
            "src/node_modules/half/package.json": {"main": "lib/half.js"}})
        dev.wait_for("its local package words does not exist")
        for name, step in steps.items():
            dev.get("/" + name)
            dev.wait_for(step)
        dev.wait_for("hint: sdk.js")
        dev.wait_for("GET /tool 5")
        self.assertRegex(dev.process.output, "GET /tool 5.*; see the hint above")
        self.assertNotIn("move aws-sdk", dev.process.output)

    def test_hints_name_the_variables_with_an_invalid_url_or_a_blank_to_fill_in(self) -> None:
        dev = self.serve({"template.yaml": template(Hello=function(Environment={"Variables": {"STORE": "local", "ZONE": "<ZONE>"}})),
                          "src/index.js": "exports.handler = async () => new URL(process.env.STORE) + process.env.ZONE;"})
        dev.get("/hello")
        dev.wait_for("which you can change with --env STORE=...")
        dev.wait_for("without a real value: ZONE (index.js:1);")
