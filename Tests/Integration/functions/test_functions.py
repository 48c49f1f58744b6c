"""Functions of the configuration behind an API: what clients get when they fail, and what an isolated function can reach."""
import concurrent.futures
import json
import pathlib
import signal
import unittest

from support.harness import wait_until
from support.serverless import AUTHORIZED, Project, command, get, node_settings, node_with, proxy_document, reload, returning, write

HANDLER = """
const fs = require('fs');
const ok = (value) => ({statusCode: 200, body: JSON.stringify(value)});
const readable = (path) => { try { fs.statSync(path).isDirectory() ? fs.readdirSync(path) : fs.readFileSync(path); return true; }
                             catch { return false; } };
const actions = {
  ok: async () => ok('fine'),
  exit: async () => process.exit(3),
  hang: () => new Promise(() => setInterval(() => {}, 1000)),
  leak: () => new Promise(() => { const held = []; setInterval(() => held.push(Buffer.alloc(16 << 20, 1)), 5); }),
  throws: async () => { throw new Error('a secret of the function'); },
  huge: async () => ({statusCode: 200, body: 'x'.repeat(100 << 20)}),
  malformed: async () => 'no proxy result',
  environment: async () => ok(process.env),
  files: async (event) => ok(JSON.parse(event.body).filter(readable)),
  child: async () => { require('child_process').spawn('sleep', [process.env.MARK], {detached: true, stdio: 'ignore'}); return ok(''); },
};
exports.handler = (event) => actions[event.pathParameters.rest](event);
"""


def node(name="f", **settings):
    return {"runtime": "nodejs20.x", "code": name, "handler": "index.handler", "timeout": "20s", **settings}


def serving(functions, files, environment=None, **sections):
    config = node_settings(functions=functions, apis=[{"openapi": "api.json", "stages": {"s": {}}}], **sections)
    return node_with(config, {"api.json": proxy_document(*functions), **files}, environment)


class Failures(unittest.TestCase):
    def test_each_failure_gets_502_and_everything_else_keeps_serving(self):
        functions = {"f": node(memory="1GiB"), "quick": node(timeout="1s"), "small": node(memory="128MiB"), "broken": node("broken"),
                     "closed": node(concurrency={"max": 0}), "other": node("other")}
        files = {"f/index.js": HANDLER, "broken/index.js": "this is not JavaScript", "other/index.js": returning("other")}
        with serving(functions, files) as gateway:
            for path in ("f/exit", "f/throws", "f/huge", "f/malformed", "quick/hang", "small/leak", "broken"):
                response = get(gateway.port(), "/s/" + path)
                self.assertEqual((response.status, json.loads(response.body)), (502, {"message": "Internal server error"}), path)
                self.assertEqual([get(gateway.port(), healthy).status for healthy in ("/s/f/ok", "/s/other")], [200, 200], path)
            self.assertEqual(get(gateway.port(), "/s/closed/ok").status, 429)
            wait_until(lambda: "[f] START RequestId: " in gateway.process.output, "the function's log is on standard output")
            self.assertRegex(gateway.admin("/metrics", fields=AUTHORIZED).text, r'(?m)^tidegate_\w+errors_total\{function="broken"\} 1$')

    def test_calls_beyond_the_processes_wait_their_turn(self):
        with serving({"f": node(concurrency={"max": 2})}, {"f/index.js": HANDLER}) as gateway, concurrent.futures.ThreadPoolExecutor(
            20) as pool:
            self.assertEqual(list(pool.map(lambda _: get(gateway.port(), "/s/f/ok").status, range(100))), [200] * 100)


class Settings(unittest.TestCase):
    def test_a_reload_picks_up_new_code_and_an_edit_alone_changes_nothing(self):
        with serving({"f": node()}, {"f/index.js": returning("one")}, log={"functions": "logs/functions.log"}) as gateway:
            write(gateway.folder, {"f/index.js": returning("two")})
            self.assertEqual(get(gateway.port(), "/s/f").body, b"one")
            self.assertEqual(reload(gateway)[0], 200)
            self.assertEqual(get(gateway.port(), "/s/f").body, b"two")
            wait_until(lambda: (gateway.folder / "logs/functions.log").read_text().count("[f] REPORT") == 2,
                       "both calls are in the log file")

    def test_values_fill_the_placeholders_of_a_document(self):
        document = json.dumps(proxy_document("f")).replace("us-east-1", "${AWS::Region}").replace("functions/f/",
            "functions/${Orders.Arn}/")
        config = node_settings(functions={"f": node()}, apis=[{"openapi": "api.json", "stages": {"s": {}}}])
        files = {"api.json": document, "f/index.js": returning("found")}
        with Project({"tidegate.yaml": config, **files}) as folder:
            refused = command("validate", folder=folder)
            self.assertEqual(refused.returncode, 1)
            self.assertIn("Orders.Arn", refused.stderr)
        config["apis"][0]["values"] = {"Orders.Arn": "f"}
        with node_with(config, files) as gateway:
            self.assertEqual(get(gateway.port(), "/s/f").body, b"found")

    def test_a_placeholder_in_a_response_header_is_served_as_written_like_in_0_1_0(self):
        response = {"statusCode": "200", "responseParameters": {"method.response.header.X-Text": "'${literal}'"}}
        mock = {"type": "mock", "requestTemplates": {"application/json": '{"statusCode": 200}'}, "responses": {"default": response}}
        document = {"openapi": "3.0.1", "info": {"title": "t", "version": "1"}, "paths": {"/a": {"get": {
            "responses": {"200": {"description": "", "headers": {"X-Text": {}}}}, "x-amazon-apigateway-integration": mock}}}}
        with node_with(node_settings(apis=[{"openapi": "api.json", "stages": {"s": {}}}]), {"api.json": document}) as gateway:
            self.assertEqual(get(gateway.port(), "/s/a").get("x-text"), "${literal}")
            self.assertIn("literal", command("validate", folder=gateway.folder).stderr)

    def test_an_es_module_imports_a_package_of_a_layer(self):
        package = "layer/nodejs/node_modules/shared/"
        files = {"f/index.mjs": "import text from 'shared'; export const handler = async () => ({statusCode: 200, body: text});",
                 package + "package.json": {"type": "module", "exports": {"import": "./main.js"}},
                 package + "main.js": "export default 'in';"}
        with serving({"f": node(layers=["layer"])}, files) as gateway:
            self.assertEqual(get(gateway.port(), "/s/f").body, b"in", gateway.process.output)

    def test_wrong_settings_are_refused_with_their_place(self):
        files = {"api.json": proxy_document("hello"), "f/index.js": ""}
        for functions, admin, cause in (
                ({"hello": node()}, {}, "admin.token"), ({"helo": node()}, None, "did you mean helo"),
                ({"hello": {"code": "f"}}, None, "functions.hello.runtime"),
                ({"hello": node(timeout="16m")}, None, "functions.hello.timeout"),
                ({"hello": {"remote": "not an arn"}}, None, "functions.hello.remote"),
                ({"hello": node(concurrency={"min": 3, "max": 2})}, None, "concurrency.max")):
            config = node_settings(functions=functions, apis=[{"openapi": "api.json", "stages": {"s": {}}}])
            with Project({"tidegate.yaml": config if admin is None else {**config, "admin": admin}, **files}) as folder:
                result = command("validate", folder=folder)
                self.assertEqual(result.returncode, 1, cause)
                self.assertIn(cause, result.stderr)


class Isolation(unittest.TestCase):
    def test_a_function_sees_neither_the_secrets_of_the_node_nor_the_files_of_another_function(self):
        functions = {"f": node(code=".", environment={"OWN": "mine"}), "other": node("other")}
        secrets = {"AWS_SECRET_ACCESS_KEY": "of-the-node", "NODE_SECRET": "of-the-node", "AWS_WEB_IDENTITY_TOKEN_FILE": "token"}
        private = {"token": "", ".aws/credentials": "", "access.log.1": "", ".venv/pyvenv.cfg": ""}
        files = {"index.js": HANDLER, "other/index.js": returning(""), **private}
        with serving(functions, files, secrets, log={"access": "access.log"}) as gateway:
            environment = get(gateway.port(), "/s/f/environment").body.decode()
            self.assertEqual(json.loads(environment)["OWN"], "mine")
            self.assertNotIn("of-the-node", environment)
            paths = ["index.js", "tidegate.yaml", "var", str(gateway.path), str(gateway.folder / "var"),
                     str(gateway.folder / "other/index.js"),
                     f"/proc/{gateway.serving_pid}/environ", gateway.process.output_path.name, *private]
            self.assertEqual(json.loads(get(gateway.port(), "/s/f/files", method="POST", body=json.dumps(paths).encode()).body),
                             ["index.js"])
            self.assertEqual([gateway.admin(path).status for path in ("/config", "/readyz")], [401, 200])

    def test_no_process_of_a_function_outlives_a_killed_node(self):
        for isolation, mark in (("bubblewrap", "86391"), ("none", "86392")):
            gateway = serving({"f": node(environment={"MARK": mark})}, {"f/index.js": HANDLER}, function_host={"isolation": isolation})
            with gateway:
                self.assertEqual(get(gateway.port(), "/s/f/child").status, 200)
                wait_until(lambda mark=mark: processes_with(f"sleep\0{mark}\0"), "the function's child runs")
                gateway.process.send(signal.SIGKILL)
                gateway.process.wait()
                wait_until(lambda mark=mark: not processes_with(f"sleep\0{mark}\0"), f"the child ends with isolation {isolation}")


def processes_with(command_line):
    found = []
    for path in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        try:
            found += [path] if path.read_text(errors="replace") == command_line else []
        except OSError:
            continue
    return found
