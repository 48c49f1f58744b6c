"""Details in which the Node.js, Python and custom runtimes must behave as Lambda's."""
import glob
import json
import os
import pathlib
import subprocess
import sys
import unittest
from typing import Any

from function_node import ISOLATIONS, NODE, PYTHON, FunctionNode, make_scripts_executable
from support.harness import binary
from support.serverless import WITH_FRAMEWORKS, Project, command, function, node_settings, template
from support.wire import Truncated


def invoke(files: dict[str, Any], **properties: Any) -> tuple[Any, str]:
    """The result and the log of `tidegate invoke`. The folder `layer` is a layer, and `tools` is first on PATH."""
    layers = ["layer"] if any(name.startswith("layer/") for name in files) else []
    with Project({**files, "template.json": template(App=function(Layers=layers, MemorySize=512, **properties))}) as folder:
        make_scripts_executable(folder, files)
        done = subprocess.run([binary(), "invoke", "App"], cwd=folder, capture_output=True, text=True, timeout=60, check=False,
                              env={**os.environ, "PATH": f"{folder}/tools:{WITH_FRAMEWORKS['PATH']}"})
    assert done.stdout, done.stderr
    return json.loads(done.stdout), done.stderr


class Paths(unittest.TestCase):
    def test_code_and_layers_are_at_lambdas_paths_during_development(self) -> None:
        source = """import os, subprocess
def handler(event, context):
    return [open("/var/task/data").read(), open("/opt/settings").read(), subprocess.getoutput("/opt/bin/tool"), os.listdir("/opt")]"""
        files = {"src/index.py": source, "src/data": "a", "layer/settings": "b", "layer/bin/tool": "#!/bin/sh\necho c"}
        result, _ = invoke(files, Runtime="python3.11")
        self.assertEqual(result[:3], ["a", "b", "c"])
        self.assertEqual(set(result[3]), {"bin", "settings", *os.listdir("/opt")})
        self.assertFalse(os.path.lexists("/opt/settings"))

    def test_node_modules_in_opt_load_even_without_namespaces(self) -> None:
        source = "exports.handler = async () => [require('/opt/nodejs/one'), (await import('/opt/nodejs/two.mjs')).default];"
        files = {"src/index.js": "", "layer/nodejs/wrap.js": source, "layer/nodejs/one.js": "module.exports = 1",
                 "layer/nodejs/two.mjs": "export default 2"}
        for tools in ({}, {"tools/bwrap": "#!/bin/sh\nexit 1"}):
            result, log = invoke({**files, **tools}, Handler="/opt/nodejs/wrap.handler")
            self.assertEqual((result, "install bubblewrap" in log), ([1, 2], bool(tools)))

    def test_a_package_file_above_the_code_does_not_change_the_module_type(self) -> None:
        files = {"package.json": {"type": "module"}, "src/part.js": "module.exports = 7"}
        modern = "import part from './part.js'; export const handler = async () => part"
        for name, source in (("js", "exports.handler = async () => require('./part')"), ("mjs", modern), ("js", modern)):
            self.assertEqual(invoke({**files, f"src/index.{name}": source})[0], 7, source)

    def test_a_dependency_above_the_code_is_named(self) -> None:
        result, log = invoke({"node_modules/hoisted.js": "exports.handler = async () => 1",
                              "src/index.js": "module.exports = require('hoisted')"})
        self.assertEqual(result, 1)
        self.assertIn("hoisted.js is above the function's folder", log)

    def test_commonjs_imports_a_module_of_a_layer(self) -> None:
        package = "layer/nodejs/node_modules/modern"
        files = {f"{package}/package.json": {"type": "module", "exports": "./a.js"}, f"{package}/a.js": "export const size = 3",
                 "src/index.js": "exports.handler = () => require('./late')()",
                 "src/late.js": "module.exports = async () => ({ ...await import('modern') })"}
        with FunctionNode({"f": {**NODE, "layers": ["layer"]}}, files, "bubblewrap") as node:
            self.assertEqual(node.result(), {"size": 3})

    def test_python_reads_pth_files_and_a_layer_may_be_a_virtual_environment(self) -> None:
        site = "layer/python/lib/python3.11/site-packages"
        files = {"src/index.py": "import a, b, locale\ndef handler(*_): return [a.N, b.N, locale.setlocale(locale.LC_ALL, '')[-5:]]",
                 "src/own.pth": "vendor", "src/vendor/a.py": "N = 1", f"{site}/more.pth": "more", f"{site}/more/b.py": "N = 2"}
        for isolation in ISOLATIONS:
            node = FunctionNode({"f": {**PYTHON, "layers": ["layer"]}}, files, isolation)
            subprocess.run([sys.executable, "-m", "venv", "--without-pip", node.folder / "layer/python"], check=True)
            with node:
                self.assertEqual(node.result(), [1, 2, "UTF-8"])

    def test_system_libraries_precede_those_of_a_layer_and_others_do_not(self) -> None:
        zlib = pathlib.Path(glob.glob("/usr/lib/*/libz.so.1")[0]).read_bytes()
        source = "import ctypes\ndef handler(*_): return [hasattr(ctypes.CDLL(n), 'inflate') for n in ('libstdc++.so.6', 'libpam.so.0')]"
        files = {"src/index.py": source, "layer/lib/libstdc++.so.6": zlib, "layer/lib/libpam.so.0": zlib}
        for isolation in ISOLATIONS:
            with FunctionNode({"f": {**PYTHON, "layers": ["layer"]}}, files, isolation) as node:
                self.assertEqual(node.result(), [False, True])


class Links(unittest.TestCase):
    def test_linked_packages_are_packed_once_even_if_they_link_to_each_other(self) -> None:
        files = {"src/index.js": "exports.handler = async () => [require('a').b() === require('b'), require('b').a().n, require('./c')]",
                 "a/index.js": "exports.n = 1; exports.b = () => require('b')", "b/index.js": "exports.a = () => require('a')",
                 "c.js": "module.exports = 2"}
        node = FunctionNode({"f": NODE}, files, "bubblewrap")
        for owner, package in (("src", "a"), ("src", "b"), ("a", "b"), ("b", "a")):
            (node.folder / owner / "node_modules").mkdir(exist_ok=True)
            (node.folder / owner / "node_modules" / package).symlink_to(f"../../{package}")
        (node.folder / "src/c.js").symlink_to(node.folder / "c.js")
        with node:
            self.assertEqual(node.result(), [True, 1, 2])

    def test_links_to_anything_but_code_are_refused(self) -> None:
        config = node_settings(functions={"f": NODE}, apis=[{"name": "a", "routes": {"$default": {"function": "f"}}}])
        for target in ("..", "../keys", "../keys/private", "../var/other", "../absent"):
            with Project({"tidegate.yaml": config, "src/index.js": "", "top.js": "", "keys/private": "", "var/other/a.js": ""}) as folder:
                (folder / "src/out.js").symlink_to(target)
                self.assertIn("the link out.js", command("validate", folder=folder).stderr, target)


class Logs(unittest.TestCase):
    def test_levels_filter_the_functions_and_the_platforms_lines(self) -> None:
        files = {"src/index.js": "exports.handler = async () => { console.debug('a'); console.info('b'); console.error('c') }",
                 "src/index.py": "import logging\ndef handler(*_): logging.debug('a'); logging.info('b'); logging.error('c')"}
        cases = (({}, ["platform.start", "b", "c", "platform.report"]), ({"ApplicationLogLevel": "WARN", "SystemLogLevel": "WARN"}, ["c"]),
                 ({"ApplicationLogLevel": "DEBUG", "SystemLogLevel": "WARN"}, ["a", "b", "c"]))
        for runtime in ("nodejs20.x", "python3.11"):
            for levels, expected in cases:
                _, log = invoke(files, Runtime=runtime, LoggingConfig={"LogFormat": "JSON", **levels})
                records = [json.loads(line) for line in log.splitlines() if line.startswith("{")]
                self.assertEqual([record.get("type") or record["message"] for record in records], expected, runtime)

    def test_each_python_record_ends_its_line(self) -> None:
        source = '''import logging
def handler(*_):
    logging.error("first", exc_info=ValueError("cause"))
    logging.root.handlers[0].setFormatter(logging.Formatter("%(message)s"))
    logging.error("second")
    logging.error("third")'''
        _, log = invoke({"src/index.py": source}, Runtime="python3.11")
        self.assertIn("\tfirst\nValueError: cause\nsecond\nthird\n", log)

    def test_an_error_is_logged_with_its_properties_and_its_cause(self) -> None:
        source = """exports.handler = async () => {
          console.warn({ nested: new Error('in-an-' + 'object') });
          const socket = {}; socket.self = socket;
          throw Object.assign(new Error('outer', { cause: new RangeError('inner') }), { $metadata: { attempts: 3 }, socket, big: 1n });
        }"""
        for form in ("Text", "JSON"):
            _, log = invoke({"src/index.js": source}, LoggingConfig={"LogFormat": form})
            line = next(line for line in log.splitlines() if "Invoke Error" in line)
            record = json.loads(line[line.index("{"):])
            self.assertEqual((record["$metadata"], record["cause"]["errorType"]), ({"attempts": 3}, "RangeError"))
            self.assertIn("in-an-object", log)

    def test_a_very_long_error_arrives_whole(self) -> None:
        files = {"src/index.js": "exports.handler = async () => { throw new TypeError('x'.repeat(600000)) }",
                 "src/index.py": "def handler(*_): raise TypeError('x' * 600000)"}
        for runtime in ("nodejs20.x", "python3.11"):
            result, _ = invoke(files, Runtime=runtime)
            self.assertEqual((result["errorType"], len(result["errorMessage"])), ("TypeError", 600000))


class Endings(unittest.TestCase):
    def test_a_promise_that_never_settles_is_an_error(self) -> None:
        for wrapper in ("", "awslambda.streamifyResponse"):
            result, _ = invoke({"src/index.js": f"exports.handler = {wrapper}(() => new Promise(() => {{}}))"})
            self.assertEqual(result["errorType"], "Runtime.NodeJsExit")

    def test_an_exit_between_calls_fails_no_call_and_repeats_none(self) -> None:
        source = """const fs = require('fs');
        const later = (end) => setImmediate(() => { Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100); end(); });
        exports.handler = async ({ pathParameters: { rest } }) => {
          fs.appendFileSync(process.env.CALLS, rest + ' ');
          if (rest === 'reject') Promise.reject(new Error('lost'));
          if (rest === 'throw') later(() => { throw new Error('late') });
          if (rest === 'exit') later(() => process.exit(0));
          if (Number(rest)) process.exit(Number(rest));
          return 'x'.repeat(rest === 'reject' ? 5e6 : 1);
        }"""
        calls = ["reject", "ok", "throw", "exit", "ok", "212", "ok", "213", "ok"]
        folder = self.enterContext(Project({}))
        with FunctionNode({"f": {**NODE, "environment": {"CALLS": str(folder / "calls")}}}, {"src/index.js": source}) as node:
            self.assertEqual([node.call(f"/f/{name}").status for name in calls], [500 if name.isdigit() else 200 for name in calls])
        self.assertEqual((folder / "calls").read_text().split(), calls)

    def test_the_next_call_waits_for_work_after_the_end_of_a_stream(self) -> None:
        source = """let finished = 0;
        exports.handler = awslambda.streamifyResponse(async (event, stream) => {
          awslambda.HttpResponseStream.from(stream, {}).end(String(finished));
          await require('timers/promises').setTimeout(100);
          if (++finished === 1) throw new Error('after the end');
          if (finished === 2) await new Promise(() => {});
        })"""
        with FunctionNode({"f": {**NODE, "concurrency": {"max": 1}}}, {"src/index.js": source}) as node:
            self.assertEqual([node.result("/s/stream/x") for _ in range(4)], [0, 1, 2, 3])
            node.wait_for("after the end")

    def test_a_runtime_that_posts_as_gos_client_does_can_stream_and_fail_at_length(self) -> None:
        source = r"""const http = require('http');
        const base = `http://${process.env.AWS_LAMBDA_RUNTIME_API}/2018-06-01/runtime/invocation/`;
        const next = () => http.get(base + 'next', async (event) => {
          const { rest } = (await require('stream/consumers').json(event)).pathParameters;
          const type = rest === 'whole' ? 'application/json' : 'application/vnd.awslambda.http-integration-response';
          const post = http.request(`${base}${event.headers['lambda-runtime-aws-request-id']}/response`,
            { method: 'POST', headers: { 'Content-Type': type } }, (response) => response.resume().on('end', next));
          post.write(rest === 'whole' ? '{"statusCode":200,"body":"1"}' : '{"statusCode":200}' + '\0'.repeat(8) + 'x'.repeat(7e6));
          if (rest === 'fail') post.addTrailers({ 'Lambda-Runtime-Function-Error-Body': btoa('e'.repeat(1e5)) });
          post.end();
        });
        next();"""
        with FunctionNode({"f": {**NODE, "command": ["node", "main.js"]}}, {"src/main.js": source}) as node:
            self.assertEqual(len(node.call("/s/stream/parts").body), 7_000_000)
            self.assertRaises((Truncated, ConnectionError), node.call, "/s/stream/fail")
            self.assertEqual(node.result("/s/f/whole"), 1)
