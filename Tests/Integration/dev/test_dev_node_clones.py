"""Fresh clones of Node.js and TypeScript projects under `tidegate dev`."""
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

    def test_source_replaces_absent_build_output_only_under_dev(self) -> None:
        dev = self.serve({
            "template.yaml": template(
                Hello=function(CodeUri="build/hello", Handler="hello.handler"), Plain=function("/plain", CodeUri="code.zip"),
                Deep=function("/deep", CodeUri=".", Handler="built/src/hello.handler"), Slip=function("/slip", CodeUri="plian")),
            "package.json": {"dependencies": {"words": "file:words"}}, "src/hello.ts": importing("words"),
            "words/package.json": {"name": "words", "version": "1.0.0", "main": "dist/index.js"},
            "words/src/index.ts": WORD, "plain/index.js": returning("plain"), "web/index.js": "render();"})
        self.assert_body(dev, "word")
        self.assert_body(dev, "word", "/deep")
        self.assert_body(dev, "plain", "/plain")
        self.assertEqual(dev.get("/slip").status, 501)
        dev.wait_for("build/hello has not been built")
        self.assertIn("build/hello does not exist", command("build", folder=self.folder, environment=self.environment).stderr)

    def test_a_broken_development_package_blocks_only_the_code_that_imports_it(self) -> None:
        self.npm.publish("left", "1.0.0")
        self.npm.publish("linter", "1.0.0")
        del self.npm.documents["/linter/-/linter-1.0.0.tgz"]
        dev = self.serve({"template.yaml": template(Hello=function()), "src/index.ts": importing("left"),
                          "package.json": {"dependencies": {"left": "1"}, "devDependencies": {"linter": "1"}}})
        self.assert_body(dev, "left@1.0.0")
        steps = {"linter": "package.json lists it", "left/part": "the package lacks", "@a/b/c": "add @a/b to", "./Word": "create or"}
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
