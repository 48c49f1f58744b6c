"""`serverless.ts`, `serverless.js`, Compose and `.env` files."""
import json
import shutil
import unittest
from typing import Any

from support.harness import ROOT, free_port, full_only
from support.registries import BuildCase
from support.serverless import Dev, command, get, node_settings, node_with, write

CODE: str = "exports.main = async () => ({statusCode: 200, body: process.env.WORD});"
FUNCTIONS: dict[str, Any] = {"app": {"handler": "app.main", "timeout": 20, "events": [{"httpApi": "GET /hello"}]}}


def configuration(word: str) -> str:
    return f"{{service: 'shop', provider: {{name: 'aws', environment: {{WORD: {word}}}}}, functions: {json.dumps(FUNCTIONS)}}}"


def service(word: object) -> dict[str, Any]:
    return {"service": "shop", "provider": {"name": "aws", "environment": {"WORD": word}}, "functions": FUNCTIONS}


class Programs(BuildCase):
    def test_the_example_runs_beside_a_document_and_follows_edits(self) -> None:
        example = ROOT / "examples/typescript-serverless"
        files = {str(path.relative_to(example)): path.read_text() for path in example.rglob("*.*")}
        files["swagger.json"] = '{"swagger": "2.0", "paths": {}}'
        dev = self.serve(files)
        self.assert_body(dev, '{"message":"Hello, Ada!"}', "/hello/Ada")
        write(self.folder, {"src/hello/index.ts": "export default {\n  handler: ;"})
        self.assertEqual(dev.get("/hello/Ada").status, 200)
        dev.wait_for("src/hello/index.ts:2:")
        write(self.folder, {"src/hello/index.ts": files["src/hello/index.ts"].replace("GET /hello", "GET /hi")})
        self.assert_body(dev, '{"message":"Hello, Bo!"}', "/hi/Bo")
        self.assert_only_files(files)

    def test_a_result_is_reused_until_a_variable_changes_and_no_credentials_reach_the_program(self) -> None:
        word = "[process.env.COLOUR, process.env.AWS_ACCESS_KEY_ID, '${sls:stage}'].join()"
        # Like yargs, it lists a folder above the loader. That folder changes with each result.
        program = "require('fs').readdirSync(require('path').dirname(require.main.path));"
        program += f"require('fs').appendFileSync('runs.log', 'x'); module.exports = Promise.resolve({configuration(word)});"
        self.project({"api/serverless.js": program, "api/app.js": CODE, "web/serverless.js": CODE})
        for colour in ("red", "red", "blue"):
            environment = {**self.environment, "COLOUR": colour, "AWS_ACCESS_KEY_ID": "mine"}
            done = command("invoke", "app", folder=self.folder, environment=environment)
            self.assertIn(f"{colour},test,dev", done.stdout, done.stderr)
        self.assertEqual((self.folder / "api/runs.log").read_text(), "xx")

    def test_a_node_serves_the_built_result_and_never_runs_the_program(self) -> None:
        self.project({"serverless.ts": "import {word} from '~/word.js'; export default " + configuration("word"), "app.js": CODE,
                      "tsconfig.json": '{"extends": "./base/paths", /* a comment */}', "lib/word.ts": "export const word = 'built';",
                      "base/paths.json": {"compilerOptions": {"paths": {"~/*": ["../lib/*"]}}}})
        done = command("build", folder=self.folder, environment=self.environment)
        self.assertEqual(done.returncode, 0, done.stderr)
        write(self.folder, {"lib/word.ts": "export const word = 'edited';"})
        stack = {"template": str(self.folder / "serverless.ts")}
        with node_with(node_settings(stacks=[{**stack, "build": str(self.folder / ".tidegate/build")}]), {}) as gateway:
            self.assertEqual(get(gateway.port(), "/hello").body, b"built")
        self.assertIn("tidegate build", command("validate", folder=self.project({"tidegate.yaml": node_settings(stacks=[stack])})).stderr)

    @full_only
    def test_a_package_that_cannot_be_installed_matters_only_if_its_value_is_used(self) -> None:
        for word, expected in (("'unused'", '"unused"'), ("client.name", "cannot find 'absent'")):
            source = "import {Client} from 'absent'; const client = new Client(); export default " + configuration(word)
            self.project({"serverless.ts": source, "package.json": {"devDependencies": {"absent": "1"}}, "app.js": CODE})
            done = command("invoke", "app", folder=self.folder, environment=self.environment)
            self.assertIn(expected, done.stdout + done.stderr)

    def test_a_failure_names_its_place_and_cause(self) -> None:
        for source, message in (("type A = 1;\n\nprocess.env.ABSENT_NAME!.trim();", r"serverless.ts:3:.*trim.*ABSENT_NAME"),
                                ("import './secrets';", "serverless.ts:1:.*'./secrets'"), ("export default {};", "`service`")):
            done = command("dev", "serverless.ts", folder=self.project({"serverless.ts": source}), environment=self.environment)
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, message)

    def test_a_misspelled_alias_is_not_taken_for_a_package(self) -> None:
        settings = {"compilerOptions": {"baseUrl": ".", "paths": {"@own/*": ["src/*"], "*": ["types/*"]}}}
        for name, step in (("@own/helo", "maps it to src/helo; create"), ("absent", "add absent to package.json")):
            self.project({"serverless.ts": f"import '{name}';", "tsconfig.json": settings})
            self.assertIn(step, command("dev", "serverless.ts", folder=self.folder, environment=self.environment).stderr)

    def test_absent_settings_are_named_with_their_exports_and_their_sample(self) -> None:
        source = "import 'dotenv/config'; import {word} from './own'; if (!process.env.NEEDED) throw 'no'; export default "
        self.project({"api/serverless.ts": source + configuration("word"), "api/app.js": CODE,
                      "api/own.sample.ts": "export const word = 'sampled';", "api/.env.example": "NEEDED="})

        def output(*options: str) -> str:
            done = command("invoke", "app", *options, folder=self.folder, environment=self.environment)
            return done.stdout + done.stderr

        self.assertRegex(output(), "with samples: no; .*\n.*api/own.ts with the exports {word}.*`cp api/own.sample.ts api/own.ts`")
        shutil.copy(self.folder / "api/own.sample.ts", self.folder / "api/own.ts")
        self.assertIn("`cp api/.env.example api/.env`", output())
        shutil.copy(self.folder / "api/.env.example", self.folder / "api/.env")
        self.assertIn("not set: NEEDED", output())
        self.assertIn("sampled", output("--value", "env:NEEDED=1"))

    @full_only
    def test_samples_stand_for_absent_settings_under_dev_until_those_exist(self) -> None:
        source = "process.loadEnvFile(); import {word} from './own'; import more from './more.json'; export default "
        files = {"serverless.ts": source + configuration("word + more.word + process.env.NEEDED.trim()"), "app.js": CODE,
                 "own.ts.example": "export const word: string = 'a';", ".env.example": "NEEDED=c",
                 "more.sample.json": '{\n  // A comment\n  "word": "b"}'}
        dev = self.serve(files)
        self.assert_body(dev, "abc")
        self.assertIn("own.ts does not exist, so own.ts.example is used", dev.process.output)
        self.assert_only_files(files)
        for arguments in (["build"], ["dev", "--aws"], ["dev", "--listen", "0.0.0.0:0"]):
            self.assertIn("`cp own.ts.example own.ts`", command(*arguments, folder=self.folder, environment=self.environment).stderr)
        write(self.folder, {"own.ts": "export const word = 'own';", "more.sample.json": {"word": "edited"}})
        self.assert_body(dev, "owneditedc")

    def test_a_program_may_write_the_configuration_in_place_of_exporting_it(self) -> None:
        source = "import fs from 'fs'; fs.writeFileSync('./serverless.json', JSON.stringify(" + configuration("'written'") + "));"
        files = {"serverless.ts": source, "app.js": CODE}
        self.assertIn("written", command("invoke", "app", folder=self.project(files), environment=self.environment).stdout)
        self.assert_only_files(files)

    def test_services_are_served_together_without_the_infrastructure_beside_them(self) -> None:
        files = {"shop-service/serverless.ts": "export default " + configuration("'first'"), "shop-service/app.js": CODE,
                 "till-service/serverless.ts": "export default " + configuration("'second'").replace("shop", "till"),
                 "till-service/app.js": CODE, "cdk.json": {"app": "node network.js"}, "network.js": "class Net extends Stack {}"}
        with Dev(self.project(files), environment=self.environment, port=free_port(2)) as dev:
            self.assertIn("a CDK application without functions is skipped", dev.process.output)
            self.assert_body(dev, "first")
            dev.port += 1
            self.assert_body(dev, "second")
        write(self.folder, {"network.js": "require('@shop/stacks'); class Net extends Stack {}"})
        self.assertIn("node network.js", command("dev", folder=self.folder, environment=self.environment).stderr)

    def test_a_program_joins_the_service_that_reads_its_outputs(self) -> None:
        outputs = {"service": "till", "provider": {"name": "aws"}, "functions": {"guard": {"handler": "app.handler"}},
                   "resources": {"Outputs": {"GuardLambdaFunctionQualifiedArn": {"Export": {"Name": "guard"}}}}}
        word = {"Fn::Join": [" ", ["${cf:till-dev.GuardLambdaFunctionQualifiedArn}", {"Fn::ImportValue": "guard"}]]}
        dev = self.serve({"shop/serverless.yml": service(word), "shop/app.js": CODE, "till/app.js": CODE,
                          "till/serverless.js": "module.exports = " + json.dumps(outputs)})
        self.assertRegex(dev.get("/hello").body.decode(), r"^(arn:\S+:function:till-dev-guard) \1$")
        write(self.folder, {"till/serverless.js": "throw 'broken'; module.exports = " + json.dumps(outputs)})
        with Dev(self.folder, environment=self.environment) as again:
            self.assertIn("/hello", again.process.output)

    @full_only
    def test_a_nested_application_and_an_empty_logical_id_are_named(self) -> None:
        queue = {"resources": {"Resources": {"": {"Type": "AWS::SQS::Queue"}}}}
        dev = self.serve({"serverless.js": "module.exports = " + json.dumps(service("root") | queue), "app.js": CODE,
                          "other/serverless.yml": service("other"), "tests/serverless.yml": service("fixture"),
                          "infra/main.tf": 'resource "aws_apigatewayv2_api" "a" {}',
                          "code/serverless.ts": "export const handler = () => ({service: 'a', provider: 'b'});",
                          "part/serverless.ts": "import type {AWS} from '@serverless/typescript'; export default {}"})
        self.assert_body(dev, "root")
        self.assertIn("has an empty logical id", dev.process.output)
        self.assertIn("to serve it, run `tidegate dev other/serverless.yml`", dev.process.output)
        self.assertIn("to serve it, run `tidegate dev infra/main.tf`", dev.process.output)
        self.assertNotRegex(dev.process.output, "(tests|part|code)/serverless")

    @full_only
    def test_a_failed_installation_is_named_instead_of_variables(self) -> None:
        source = "import merge from 'absent'; export default merge(process.env.OPTIONAL);"
        self.project({"serverless.ts": source, "package.json": {"devDependencies": {"absent": "1"}}})
        done = command("dev", "serverless.ts", folder=self.folder, environment=self.environment)
        self.assertRegex(done.stderr, "(?s)cannot install.*'absent'; correct the failed installation above and start again\n")


class Obstacles(BuildCase):
    def prepare(self, start: str, files: dict[str, Any]) -> None:
        self.project({"serverless.ts": f"{start}; export default " + configuration("word"), "app.js": CODE,
                      "src/lib/myWord.ts": "export const word = 'apricot';", **files})

    def output(self, *options: str) -> str:
        done = command("invoke", "app", *options, folder=self.folder, environment=self.environment)
        return done.stdout + done.stderr

    @full_only
    def test_an_import_in_another_case_works_with_a_warning_at_each_start(self) -> None:
        for name in ("./src/Lib/myword.js", "@lib/MyWord"):
            self.prepare(f"import {{word}} from '{name}'", {"tsconfig.json": {"compilerOptions": {"paths": {"@*": ["./src/*"]}}}})
            self.assertRegex(self.output(), "(?s)apricot.*is taken from")
        with Dev(self.folder, environment=self.environment) as dev:
            dev.wait_for("is taken from src/lib/myWord.ts")

    @full_only
    def test_the_settings_proposed_for_an_unknown_alias_work_despite_a_failed_installation(self) -> None:
        self.add_program("npm", "exit 1")
        for prefix in ("@", "~/", "src/", "@app/"):
            self.prepare(f"import {{word}} from '{prefix}lib/myWord'", {"package.json": {"devDependencies": {"absent": "1"}}})
            write(self.folder, {"tsconfig.json": self.output().split("tsconfig.json with ")[1].splitlines()[0]})
            self.assertIn("apricot", self.output())

    def test_a_package_of_the_workspace_needs_no_installation_and_no_build(self) -> None:
        for settings, file, expected in (({"main": "dist/index.js"}, "src/index.ts", "apricot"), ({"exports": "./a.ts"}, "a.ts", "apricot"),
                                         ({"main": "dist/a.js"}, "a.ts", "run the build of the package in")):
            self.prepare("import {word} from '@shop/own'", {
                "package.json": {"workspaces": ["own"], "devDependencies": {"absent": "1", "@shop/own": "*"}},
                "own/package.json": {"name": "@shop/own", **settings}, f"own/{file}": "export const word = 'apricot';"})
            self.assertIn(expected, self.output())

    def test_an_import_from_the_absent_output_of_a_workspace_package_finds_its_source(self) -> None:
        self.prepare("import {word} from '@shop/own/dist/words'", {
            "package.json": {"workspaces": ["own"]}, "own/package.json": {"name": "@shop/own", "main": "./dist/index.js"},
            "own/src/words.ts": "export const word = 'apricot';"})
        self.assertIn("apricot", self.output())

    def test_an_unknown_key_is_named_with_its_path(self) -> None:
        program = configuration("'a'").replace('"timeout"', '"colour"').replace('/hello"', '/hello", size: 1')
        dev = self.serve({"app.js": CODE, "serverless.js": "module.exports = " + program})
        self.assertIn("`colour` is not a key that Tidegate reads in `functions.app`", dev.process.output)
        self.assertIn("`size` is not a key that Tidegate reads in `functions.app.events.0`", dev.process.output)

    def test_a_later_parent_without_paths_keeps_those_of_an_earlier_one(self) -> None:
        self.prepare("import {word} from '@lib/myWord'", {"tsconfig.json": {"extends": ["./src/paths.json", "./strict.json"]},
                                                          "src/paths.json": {"compilerOptions": {"paths": {"@*": ["./*"]}}},
                                                          "strict.json": {"compilerOptions": {"strict": True}}})
        self.assertIn("apricot", self.output())

    def test_a_function_that_is_switched_off_is_only_a_warning(self) -> None:
        self.project({"serverless.ts": "export default {service: 'a', provider: {name: 'aws'}, functions: {debug: undefined}}"})
        for name, status in (("dev", 1), ("build", 0)):
            done = command(name, folder=self.folder, environment=self.environment)
            self.assertEqual((done.returncode, done.stderr.count("undefined: debug")), (status, 1), done.stderr)

    def test_a_schema_without_a_content_type_has_its_step(self) -> None:
        event = {"http": {"method": "post", "path": "a", "request": {"schemas": {"type": "object"}}}}
        self.project({"app.js": CODE, "serverless.yml": {"service": "a", "provider": {"name": "aws", "runtime": "nodejs20.x"},
                                                         "functions": {"app": {"handler": "app.handler", "events": [event]}}}})
        done = command("dev", folder=self.folder, environment=self.environment)
        self.assertIn("put it under `application/json`", done.stderr)

    def test_a_program_may_need_the_stage_as_an_argument(self) -> None:
        self.prepare("const {word} = {qa: {word: 'apricot'}}[process.argv[process.argv.indexOf('--stage') + 1]]", {})
        self.assertIn("--parameter stage=NAME", self.output())
        self.assertIn("apricot", self.output("--parameter", "stage=qa"))

    def test_each_slip_has_its_step(self) -> None:
        slips: list[tuple[str, dict[str, Any], str]] = [
            ("import './src/lib/myWrod'", {}, "that folder has myWord.ts"),
            ("import './src/lib'", {}, "src/lib/index.ts"),
            ("import './own'", {"package.json": {"scripts": {"setup": "cp local.ts own.ts"}}}, "`cp local.ts own.ts`"),
            ("import './own'", {"Makefile": "clean:\n\trm own.ts\nsetup: clean\n\tjq . all > $(ROOT)/own.ts\n"}, "`make setup` may"),
            ("import * as own from './own.json'; own.db.url.trim(); own.key", {}, "own.json with the keys db.url, key"),
            ("import own from './own.json'; own.db.url", {"own.json": {}}, "give `own.db` a value"),
            ("const own = require('./own'); const {a} = own; own['b-c']", {}, "`module.exports` has b-c, a"),
            ("import './own'", {"Makefile": "own.ts:\n\tcat all > $@\n"}, "`make own.ts` may"),
            ("if (!process.env.IS_OFFLINE) throw 'no'", {}, "env:IS_OFFLINE=true"),
            ("import '@own/a'", {"tsconfig.json": {"extends": "./paths.json"}}, "extends ./paths.json, which does not exist"),
            ("import '@own/a'", {"tsconfig.json": {"compilerOptions": {"paths": {"@own/*": "src/*"}}}}, "in brackets"),
            ("require(`./${process.env.NEEDED}.json`)", {".env": "NEEDED=1"}, "seems to be unset.*.env has NEEDED"),
            ("require('fs').readFileSync(`./${process.env.APP_ENV}.yml`, process.env.KEY)",
             {"dev.yml": "", "package.json": {"scripts": {"start": "KEY=a; set APP_ENV=dev&& sls offline"}}},
             "has dev.yml.*scripts set APP_ENV=dev;"),
            ("require('fs').readFileSync('key.txt')", {"key.example.txt": ""}, "`cp key.example.txt key.txt`"),
            ("import './a.yml'", {"a.yml": "Type: AWS::S3::Bucket"}, r"serverless.ts:1.*write '\$\{file\(./a.yml\)\}'"),
            ("import './a.json'", {"a.json": "{a: 1,}"}, "a.json: .*make that file valid JSON"),
            ("await 1", {}, "export the promise"),
            ("", {"serverless.ts": "export default {service: undefined, provider: {}}"}, "give `service` a value"),
            ("", {"serverless.ts": "import {app} from './app'; export default {service: 'a', provider: {}, functions: {app}}"},
             "undefined: app")]
        for start, files, step in slips:
            with self.subTest(step):
                self.prepare(start, files)
                self.assertRegex(self.output(), step)

    def test_a_service_without_functions_does_not_hide_the_failure_of_another(self) -> None:
        self.project({"nx.json": {}, "a/serverless.ts": "export default " + configuration("unfinished"),
                      "b/serverless.ts": "export default {service: 'tables', provider: {name: 'aws'}}"})
        done = command("dev", folder=self.folder, environment=self.environment)
        self.assertEqual(done.returncode, 1)
        self.assertIn("tidegate: cannot evaluate a/serverless.ts", done.stderr)


class Services(BuildCase):
    def test_of_several_programs_the_one_that_fails_is_named(self) -> None:
        dev = self.serve({"apps/a/serverless.ts": "export default " + configuration("unfinished"), "apps/b/app.js": CODE,
                          "apps/b/serverless.ts": "export default " + configuration("'second'")})
        self.assert_body(dev, "second")
        self.assertRegex(dev.process.output, "not served until you start again: .*apps/a/serverless.ts.*unfinished")

    def test_a_program_that_only_exports_another_file_is_found(self) -> None:
        for source in ("import serverlessConfig from './all';\nmodule.exports = serverlessConfig;", "export {default} from './config';",
                       "module.exports = require('./config');"):
            self.project({"a/serverless.ts": source, "a/app.js": CODE, "a/all.ts": "export default " + configuration("'first'"),
                          "a/config.ts": "export {default} from './all';"})
            self.assertIn("first", command("invoke", "app", folder=self.folder, environment=self.environment).stdout)
        write(self.folder, {"a/serverless.ts": "export {default} from './all';"})
        self.assertIn("if it is one, run `tidegate dev a/serverless.ts`", command("dev", folder=self.folder).stderr)

    def test_a_program_beside_a_yaml_file_is_named(self) -> None:
        dev = self.serve({"a/serverless.ts": "export default " + configuration("'program'"), "a/serverless.yml": service("yaml"),
                          "a/app.js": CODE})
        self.assert_body(dev, "yaml")
        self.assertIn("`tidegate dev a/serverless.ts`", dev.process.output)

    def test_a_program_without_functions_joins_the_only_one_with_them(self) -> None:
        site = {"service": "site", "provider": {"name": "aws"}, "resources": {"Resources": {"Pages": {"Type": "AWS::S3::Bucket"}}}}
        dev = self.serve({"a/serverless.js": f"module.exports = {site}", "b/app.js": CODE,
                          "b/serverless.ts": "export default " + configuration("'second'")})
        self.assert_body(dev, "second")
        self.assertIn("bucket Pages", dev.process.output)

    def test_programs_are_served_together_without_compiled_copies(self) -> None:
        self.project({"a/serverless.ts": "export default " + configuration("'first'"), "a/app.js": CODE,
                      "a/tsconfig.json": {"compilerOptions": {"outDir": "./out/"}},
                      "a/out/serverless.js": "module.exports = " + configuration("'stale'"),
                      "b/serverless.js": "module.exports = " + configuration("'second'").replace("shop", "till"), "b/app.js": CODE})
        with Dev(self.folder, environment=self.environment, port=free_port(2)) as dev:
            self.assertNotIn("a/out", dev.process.output)
            self.assert_body(dev, "first")
            dev.port += 1
            self.assert_body(dev, "second")

    def test_compose_passes_outputs_as_parameters(self) -> None:
        base = {"service": "base", "provider": {"name": "aws"}, "resources": {"Outputs": {"Word": {"Value": "${param:size}-output"}}}}
        services = {"shop": {"path": "shop", "params": {"word": "${ base.Word } ${param:word} ${env:TOP} ${file(a.json):b} ${aws:region}"}},
                    "base": {"path": "base", "params": {"size": 2, "remote": "${ssm:/a, 'b'}"}}}
        compose = {"services": services, "stages": {"default": {"params": {"word": "${opt:stage, 'dev'} ${env:UNSET, 'a,b'}"}}}}
        self.project({"serverless-compose.yml": compose, "base/serverless.yml": base, "shop/app.js": CODE,
                      ".env": "TOP=root", "a.json": {"b": "file"},
                      "shop/serverless.ts": "export default " + configuration("'${param:word}'")})
        with Dev(self.folder, "--stage", "prod", environment=self.environment) as dev:
            self.assert_body(dev, "2-output prod a,b root file us-east-1")
            dev.wait_for("--parameter remote=")

    def test_edits_to_a_compose_file_and_its_dotenv_file_apply(self) -> None:
        def compose(word, **others):
            return {"serverless-compose.yml": {"services": {"shop": {"path": "shop", "params": {"word": word}}, **others}}}

        dev = self.serve(compose("a") | {"shop/serverless.yml": service("${param:word} ${env:TOP}"), "shop/app.js": CODE, ".env": "TOP=1"})
        self.assert_body(dev, "a 1")
        write(self.folder, {".env": "TOP=2"})
        self.assert_body(dev, "a 2")
        write(self.folder, compose("${base.Word}", base={"path": "base", "parms": {}}))
        self.assert_body(dev, "a 2")
        dev.wait_for("the service base has no ")
        skipped = {"Role": {"Type": "AWS::IAM::Role"}, "Orders": {"Type": "AWS::RDS::DBInstance"}}
        resources = {"Outputs": {"Word": {"Value": "b"}}, "Resources": skipped}
        write(self.folder, {"base/serverless.yml": {"service": "base", "provider": {"name": "aws"}, "resources": resources}})
        self.assert_body(dev, "b 2")
        dev.wait_for("`parms` has no effect here")
        dev.wait_for("Orders; run that server yourself")
        self.assertNotIn("IAM::Role", dev.process.output)
        (self.folder / "serverless-compose.yml").unlink()
        self.assert_body(dev, "b 2")
        dev.wait_for("remove serverless-compose.yml, restart")

    def test_a_misspelled_compose_key_is_named_when_the_start_fails(self) -> None:
        self.project({"serverless-compose.yml": {"services": {"shop": {"pth": "shop"}}}})
        done = command("dev", folder=self.folder, environment=self.environment)
        self.assertRegex(done.stderr, "(?s)`pth` has no effect here.*shop has no `path`")

    def test_the_version_decides_whether_compose_overrides_a_parameter(self) -> None:
        compose = {"services": {"shop": {"path": "shop", "params": {"a": "${env:WORD}", "b": "compose"}}}}
        shop = service("${param:a} ${param:b}") | {"params": {"dev": {"a": "own"}, "prod": {"b": "own"}}}
        dev = self.serve({"serverless-compose.yml": compose, "shop/serverless.yml": shop, "shop/app.js": CODE},
                         "--value", "env:WORD=compose")
        self.assert_body(dev, "own compose")
        self.assertNotRegex(dev.process.output, "cannot resolve|has no effect")
        write(self.folder, {"shop/serverless.yml": shop | {"frameworkVersion": "^3.15"}})
        self.assert_body(dev, "compose compose")
        write(self.folder, {"package.json": {"devDependencies": {"serverless": "^3.38.0"}}})
        write(self.folder, {"shop/serverless.yml": shop | service("${param:a}")})
        self.assert_body(dev, "compose")

    @full_only
    def test_mistakes_in_a_workspace_name_their_files(self) -> None:
        program = "export default " + configuration("'word'")
        self.project({"nx.json": {}, "a/app.js": CODE, "b/app.js": CODE, "c/tsconfig.json": "{",
                      **{f"{name}/serverless.ts": program for name in "abc"}})
        with Dev(self.folder, environment=self.environment, port=free_port(2)) as dev:
            dev.wait_for("a/serverless.ts and b/serverless.ts share the function name shop-dev-app")
            self.assertRegex(dev.process.output, r"c/tsconfig.json:\d+: invalid JSON")
        write(self.folder, {"b/serverless.ts": program.replace("GET /", "GTE ")})
        with Dev(self.folder, environment=self.environment) as dev:
            self.assert_body(dev, "word")
            self.assertRegex(dev.process.output, "not served until you start again: b/serverless.ts.*RouteKey")

    def test_only_dev_leaves_out_a_variable_whose_reference_is_undefined(self) -> None:
        program = f"const all = {configuration(repr('word'))};\nall.functions.app.environment = {{TOPIC: {{Ref: process.env.TOPIC_ID}}}};"
        program += "all.functions.app.events.push({sns: process.env.TOPIC_ID}, {s3: {bucket: process.env.TOPIC_ID, existing: true}});"
        dev = self.serve({"serverless.js": program + "module.exports = all", "app.js": CODE})
        self.assert_body(dev, "word")
        self.assertRegex(dev.process.output, "run without TOPIC, because its Ref is undefined; .*: TOPIC_ID")
        self.assertRegex(dev.process.output, "`sns` event of app is skipped, because it is undefined; .*: TOPIC_ID")
        self.assertIn("`s3` event of app is skipped, because its bucket is undefined", dev.process.output)
        self.assertEqual(command("build", folder=self.folder, environment=self.environment).returncode, 1)

    def test_an_unset_variable_blocks_only_the_routes_of_its_authorizer(self) -> None:
        program = f"const all = {configuration('`a-${process.env.OUTSIDE}`')}; all.plugins = ['serverless-auto-swagger'];"
        program += "const authorizer = {name: 'outside', arn: process.env.OUTSIDE};"
        program += "all.functions.app.events = [{http: {method: 'GET', path: 'a', summary: 'A', authorizer}}, {http: 'GET b', sqs: 'x'}];"
        program += "all.functions.app.events.push({http: {method: 'GET', path: 'c', authorizer: process.env.OUTSIDE}});"
        program += "all.functions.app.events.push({http: {method: 'GET', path: 'd', authorizer: {type: 'CUSTOM', authorizerId: null}}});"
        program += "all.functions.own = {handler: 'app.handler', url: {authorizer: process.env.OUTSIDE}};"
        dev = self.serve({"serverless.js": program + "module.exports = all", "app.js": CODE})
        self.assertIn(b"the authorizer's empty ARN", dev.get("/dev/a").body)
        self.assertEqual([dev.get(path).status for path in ("/dev/a", "/dev/d")], [501, 501])
        self.assert_body(dev, "a-undefined", "/dev/b")
        for text in ("the authorizer's `arn` is empty", '"undefined": provider.environment.WORD,', "give that event its own list item"):
            self.assertIn(text, dev.process.output)
        self.assertIn("routes of app, own are open", dev.process.output)
        self.assertNotIn("`summary`", dev.process.output)
        write(self.folder, {"serverless.js": program.replace("GET b", "GET {b") + "module.exports = all"})
        dev.wait_for("the path {b of app has a `{` without its `}`")

    def test_services_read_the_dotenv_file_beside_the_compose_file_first(self) -> None:
        word = "process.env.CODE + ' ${env:TOP} ${env:BOTH} ${env:OWN} ${env:GIVEN}'"
        self.environment["GIVEN"] = "shell"
        dev = self.serve({"serverless-compose.yml": {"services": {"shop": {"path": "shop"}}}, "shop/app.js": CODE,
                          ".env": "CODE=code\nTOP=top\nBOTH=root\nGIVEN=root", "shop/.env": "BOTH=own\nOWN=own",
                          "shop/serverless.ts": "export default " + configuration(word)})
        self.assert_body(dev, "code top root own shell")

    def test_a_variable_from_a_program_warns_of_its_sample_and_of_empty_values(self) -> None:
        program = "require('dotenv').config(); exports.word = 'a' + process.env.TOKEN.trim();"
        dev = self.serve({"serverless.yml": service("${file(own.js):word}${file(parsed.js):TOKEN}"), "own.js": program, "app.js": CODE,
                          "parsed.js": "module.exports = require('dotenv').configDotenv().parsed;", ".example.env": "TOKEN="})
        self.assert_body(dev, "a")
        self.assertIn(".example.env is used", dev.process.output)
        self.assertIn("these variables are empty: TOKEN", dev.process.output)
        self.assertIn("parsed.js: the value of TOKEN is empty", dev.process.output)

    def test_dotenv_files_have_references_defaults_and_escapes(self) -> None:
        forms = {"=$LATER/v1": "db/v1", "=${NO:-${NONE:-$LATER}}!": "db!", r"=pa\$word": "pa$word", "='$LATER'": "db", "=5$ ${": "5$ ${",
                 ": plain # note": "plain", '="a # b" # "c"': "a # b", '="{"a":1}"': '{"a":1}', "=${LATER:+on}": "on", "=$LOOP": "x"}
        text = "".join(f"V{index}{form}\n" for index, form in enumerate(forms)) + "LATER=db\nLOOP=x$LOOP"
        word = "|".join(f"${{env:V{index}}}" for index in range(len(forms)))
        self.assert_body(self.serve({"serverless.yml": service(word), "app.js": CODE, ".env": text}), "|".join(forms.values()))

    def test_sst_gets_the_nearest_way(self) -> None:
        self.assertIn("sst build", command("dev", folder=self.project({"sst.config.ts": ""})).stderr)

    def test_a_tool_is_named_from_files_in_deeper_folders(self) -> None:
        for file, tool in (("stages/test/main.tf", "Terraform files declare no function"), ("ops/aws/Pulumi.yaml", "Pulumi")):
            self.assertIn(tool, command("dev", folder=self.project({file: ""})).stderr)


if __name__ == "__main__":
    unittest.main()
