"""`tidegate dev` names the cause of a failed call and a next step, whatever the function does with the error."""
import json
import socket
import unittest

from support.harness import full_only
from support.registries import BuildCase, wheel
from support.serverless import command, function, template
from test_build import python

CODE = """import logging, os, socket, threading
def database(): socket.create_connection((os.environ["DB_HOST"], int(os.environ["DB_PORT"])))
def native(): raise OSError("connection to server at postgres://ada:hunter2@localhost failed")
def variable(): return os.getenv("COLOUR", "red") + os.getenv("API_TOKEN")
def file(): open("absent.json")
def handler(event, context):
    try:
        globals()[event["rawQueryString"]]()
    except Exception:
        return {"statusCode": 200 if event["rawQueryString"] in ("database", "harmless") else 500}
def logged(event, context):
    exec("try: file()\\nexcept OSError: logging.exception('a view failed')")
    return {"statusCode": 500}
def slow(event, context): threading.Event().wait()
def uncaught(event, context): return event["absent"]
def silent(event, context): return {"statusCode": 503, "body": os.getenv("API_SECRET", "none")}
def refuses(event, context): return {"statusCode": 200, "body": "Unauthorized"}
def printed(event, context):
    try: return event["queryStringParameters"]["id"]
    except KeyError as error: print(error)
def on_error(): return {"statusCode": 500}
def framework(event, context):
    exec("try: undefined()\\nexcept NameError: on_error()")
    return {"statusCode": 500}
def undefined(): return os.environ["API_SECRET"] + absent
def layered(event, context): return __import__("shared").handler()
def nested(event, context): import helper
def reported(event, context, keys_url=None): raise OSError(keys_url or event["headers"]["error"])
def authorize(event, context):
    if event["authorizationToken"] != os.environ["API_SECRET"]:
        return {"message": "Unauthorized"}
def routed(event, context): return globals()[event["headers"]["case"]](event, context)
"""
NODE = """const cases = {
  variable: () => process.env.API_TOKEN.length,
  database: () => new Promise((done) => require('net').connect(process.env.DB_PORT, process.env.DB_HOST).on('error', done)),
  dropped: () => { try { absent(); } catch {} },
  logged: () => { try { require('far'); } catch (error) { console.log(error); } },
};
exports.handler = async (event) => { await cases[event.rawQueryString](); return { statusCode: 500 }; };
"""


class Hints(BuildCase):
    def test_an_uninitialized_client_lists_the_unset_variables(self) -> None:
        code = "import os\nNAME = os.getenv('DB_NAME')\ndef handler(*_): raise OSError('database must be initialized')"
        self.project({"src/index.py": code, "template.yaml": template(Hello=python())})
        done = command("invoke", "Hello", folder=self.folder, environment=self.environment)
        self.assertIn("variables that are not set: DB_NAME", done.stderr)

    def test_errors_that_the_code_catches_are_named_with_their_line(self) -> None:
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        port = closed.getsockname()[1]
        dev = self.serve({"src/index.py": CODE, "template.yaml": template(
            Hello=python(Timeout=60, Environment={"Variables": {"DB_HOST": "127.0.0.1", "DB_PORT": port, "OTHER": "127.0.0.1:9"}}),
            Dotted=python("/dotted", Timeout=60, Handler="./index.handler"),
            Logged=python("/logged", Timeout=60, Handler="index.logged"))})
        self.assertEqual(dev.get("/hello?harmless").status, 200)
        for path, texts in {
                "/hello?database": [f"hint: cannot reach 127.0.0.1:{port} (Connection refused)", "--env DB_HOST=..."],
                "/hello?native": ["index.py:3: OSError: connection to server at postgres://***@localhost failed; `dev` does not provide"],
                "/hello?variable": ["because nothing sets API_TOKEN, pass --env API_TOKEN=..."],
                "/dotted": ["set the handler to index.handler"],
                "/logged": ["] hint: index.py:5: FileNotFoundError"]}.items():
            dev.get(path)
            for text in texts:
                dev.wait_for(text)
        self.assertNotRegex(dev.process.output, "KeyError|--env OTHER")

    def test_causes_are_found_in_layers_error_handlers_and_responses(self) -> None:
        routed = python(Timeout=60, Handler="index.routed", Layers=[{"Ref": "Shared"}],
                        Environment={"Variables": {"API_SECRET": "<your secret>"}})
        layer = {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": "layer"}}
        dev = self.serve({"src/index.py": CODE, "src/lib/helper.py": "", "template.yaml": template(Hello=routed, Shared=layer),
                          "layer/python/shared.py": "def handler():\n try: 1 / 0\n except Exception: return {'statusCode': 500}"})
        for case, text in {"refuses": "200 Unauthorized; meet the condition that it checks at index.py:17",
                           "printed": "index.py:19: KeyError: 'queryStringParameters'; send the query parameter",
                           "framework": "index.py:25: NameError",
                           "layered": "layer/python/shared.py:2: ZeroDivisionError", "nested": "import lib.helper"}.items():
            dev.get("/hello", fields=[("case", case)])
            dev.wait_for(text)
        dev.get("/hello", fields=[("case", "silent")])
        dev.wait_for("real values, pass --env API_SECRET=...")
        for error, text in {"HTTP Error 400": "no keys are at that address", "try 'pip install extra'": "add extra to the requirements",
                            "run `pip install 'shelf[oak]'`": "add shelf[oak] to the requirements",
                            "Unknown Athena action": "lacks this operation", "sqlalchemy.dialects:http": "start a database",
                            "not valid for this web service": "web service; the local AWS server lacks",
                            "Rule nightly does not exist": "aws events put-rule --name nightly",
                            "type object 'Days' has no attribute 'TEN'": "use a constant that Days has"}.items():
            dev.get("/hello", fields=[("case", "reported"), ("error", error)])
            dev.wait_for(text)

    @full_only
    def test_node_functions_get_hints(self) -> None:
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        variables = {"DB_HOST": "127.0.0.1", "DB_PORT": closed.getsockname()[1]}
        dev = self.serve({"src/index.js": NODE, "template.yaml": template(
            Hello=function("/hello", Timeout=60, Runtime="nodejs20.x", Environment={"Variables": variables}))})
        for case, text in [("variable", "API_TOKEN (index.js:2)"), ("database", "--env DB_HOST=..."),
                           ("logged", "index.js:5: Error: Cannot find module 'far'; if far is a package"), ("dropped", "call it again")]:
            self.assertEqual(dev.get("/hello?" + case).status, 500)
            dev.wait_for(text)
        # A call may reach another process than the one before it.
        for _ in range(8):
            dev.get("/hello?dropped")
        dev.wait_for("index.js:4: ReferenceError: absent is not defined; import or define absent")
        # A process stops using the debugger after many failures.
        for _ in range(4000):
            dev.get("/hello?dropped")
            if "find the reason with --debug" in dev.process.output:
                break
        dev.wait_for("returned 500; find the reason with --debug")

    def test_an_absent_node_handler_gets_the_file_that_exports_it(self) -> None:
        for files in ({"src/lib/app.js": ""}, {"src/lib/app.js": "exports.handler = 1;", "src/other.js": ""}):
            dev = self.serve(files | {"template.yaml": template(Hello=function("/hello", Runtime="nodejs20.x"))})
            dev.get("/hello")
            dev.wait_for("set the handler to lib/app.handler")

    def test_an_unreachable_maven_repository_and_its_effect_on_tokens_are_named(self) -> None:
        (self.wheels / "mvn").write_text("#!/bin/sh\necho \"[ERROR] No plugin found for prefix 'dependency'\"; exit 1")
        (self.wheels / "mvn").chmod(0o755)
        self.environment["PATH"] = f"{self.wheels}:{self.environment['PATH']}"
        dev = self.serve({"src/pom.xml": "<project/>", "template.yaml": template(Hello=function("/hello", Runtime="java17"))})
        dev.wait_for("Maven's repository may be out of reach")
        self.assertIn(b"protected route with 501", dev.get("/.tidegate/token", method="POST", body=b"{}").body)

    def test_hints_do_not_need_the_local_aws_server(self) -> None:
        folder = self.project({"src/index.py": CODE, "template.yaml": template(Hello=python(Timeout=60, Handler="index.uncaught"))})
        self.environment.update(AWS_ACCESS_KEY_ID="test", AWS_SECRET_ACCESS_KEY="test", AWS_EC2_METADATA_DISABLED="true")
        self.assertIn("hint: index.py:15", command("invoke", "Hello", "--aws", folder=folder, environment=self.environment).stderr)

    def test_a_call_that_times_out_names_the_line_that_waits(self) -> None:
        dev = self.serve({"src/index.py": CODE, "template.yaml": template(Hello=python(Timeout=1, Handler="index.slow"))})
        # A stalled process can be killed before it reports.
        for _ in range(60):
            dev.get("/hello")
            if "index.py:14" in dev.process.output:
                break
        dev.wait_for("hint: index.py:14: still running")
        dev.wait_for("raise the function's timeout")

    @full_only
    def test_the_step_for_a_nested_django_project_renames_its_settings(self) -> None:
        code = "import os\n__import__(os.environ['DJANGO_SETTINGS_MODULE'])\nimport account\ndef handler(event, context): return 'served'"
        folder = self.project({"src/index.py": code, "template.yaml": template(Hello=python(Handler="index.handler")),
                               **{f"src/shop/{name}.py": "" for name in ("account", "shop/__init__", "shop/settings")}})

        def invoke(module, *options):
            options += ("--env", "DJANGO_SETTINGS_MODULE=" + module)
            return command("invoke", "Hello", *options, folder=folder, environment=self.environment)
        step = "pass --env PYTHONPATH=shop, and change the settings' module from shop.shop.settings to shop.settings"
        self.assertIn(step, invoke("shop.shop.settings").stderr)
        self.assertIn("served", invoke("shop.settings", "--env", "PYTHONPATH=shop").stdout)
        (folder / "src/shop/__init__.py").touch()
        self.assertIn("pass --env PYTHONPATH=shop, import", invoke("shop.shop.settings").stderr)
        self.assertIn("served", invoke("shop.shop.settings", "--env", "PYTHONPATH=shop").stdout)

    def test_an_error_inside_a_package_names_the_package(self) -> None:
        self.use_any_installer()
        for name in ("colorsys", "adapter"):
            wheel(self.wheels, name, "1.0", code="raise AttributeError('outdated')")
        dev = self.serve({"src/index.py": "import colorsys", "src/requirements.txt": "colorsys\nadapter", "template.yaml": template(
            Hello=python(Timeout=60), Other=python("/other", Timeout=60, Handler="adapter.handler"))})
        for path, text in {"/hello": "hides Python's own module colorsys", "/other": "AttributeError in the package adapter"}.items():
            self.assertEqual(dev.get(path).status, 500)
            dev.wait_for(text)

    def test_failures_without_a_known_cause_get_a_next_step(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "adapter", "1.0", code="import logging\ndef handler(*_):\n try: import absent\n"
              " except ImportError: logging.exception('no view')\n return {'statusCode': 500}")
        dev = self.serve({"src/index.py": CODE, "src/requirements.txt": "adapter", "template.yaml": template(
            Hello=python(Timeout=60, Handler="index.uncaught"), Silent=python("/silent", Timeout=60, Handler="index.silent"),
            Other=python("/other", Timeout=60, Handler="adapter.handler"))})
        for path, text in {"/hello": "'absent'; see the ", "/silent": "hint: the function itself returned 503",
                           "/other": "in the package adapter: No module named 'absent'; if absent comes from",
                           "/absent": "call one of the routes listed at the start"}.items():
            dev.get(path)
            dev.wait_for(text)

    def test_an_application_that_zappa_failed_to_load_gets_the_first_hint_again(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "zappa", "1.0", code="tries = []\ndef handler(*_, app=None):\n tries.append(1)\n"
              " if len(tries) == 1: import index\n app()")
        dev = self.serve({"src/index.py": "1 / 0", "src/requirements.txt": "zappa",
                          "template.yaml": template(Hello=python(Timeout=60, Handler="zappa.handler"))})
        for number in range(3):
            dev.get(f"/hello?{number}")
            dev.wait_for(f"/hello?{number} 500")
        dev.wait_for("hint: index.py:1: ZeroDivisionError")
        self.assertNotRegex(dev.process.output, "hint: .*not callable")

    def test_refusals_of_the_gateway_name_their_cause(self) -> None:
        check = python(Timeout=60, Handler="index.authorize", Events={}, Environment={"Variables": {"API_SECRET": "<your secret>"}})
        auth = {"DefaultAuthorizer": "Check", "Authorizers": {"Check": {"FunctionArn": {"Fn::GetAtt": ["Check", "Arn"]}}}}
        stack = template(Hello=python("/{proxy+}", kind="Api"), Check=check) | {"Globals": {"Api": {"Auth": auth}}}
        dev = self.serve({"src/index.py": CODE, "template.yaml": stack})
        for path, text in {"/Prod/": "add a route or event for /", "/Prod/a": "because only a placeholder is in API_SECRET"}.items():
            dev.get(path, fields=[("authorization", "wrong")])
            dev.wait_for(text)
        with socket.create_connection(("127.0.0.1", dev.port)) as client:
            client.sendall(b"\x81\x02hi\r\n\r\n")
            dev.wait_for("ms: the request line or a header is malformed")

    def test_the_case_of_a_header_is_named_only_if_it_matters(self) -> None:
        code = """def handler(event, context):
    headers = event.get("headers") or {}
    lowered = {key.lower(): headers[key] for key in headers}
    colour = headers.get("X-Colour", "")
    if not colour:
        colour = headers.get("x-colour", "")
    size = headers.get("x-size", "")
    known = lowered.get("x-size")
    if known == "big":
        return {"statusCode": 409}
    if colour == "red":
        return {"statusCode": 410}
    if size == "tiny" or event["path"] == "/other":
        return {"statusCode": 412}
    if "small" not in size:
        return {"statusCode": 400}
"""
        dev = self.serve({"src/index.py": code, "template.yaml": template(Hello=python("/{proxy+}", kind="Api", Timeout=60))})
        for status, path, field in ((409, "a", ("X-Size", "big")), (410, "a", ("X-Colour", "red")), (412, "other", ("X-Size", "small"))):
            self.assertEqual(dev.get("/Prod/" + path, fields=[field]).status, status)
            dev.wait_for(f"returned {status}")
        self.assertNotIn("in either case", dev.process.output)
        self.assertEqual(dev.get("/Prod/a", fields=[("X-Size", "small")]).status, 400)
        dev.wait_for("the event has the header as X-Size, not as x-size")

    @full_only
    def test_a_graphql_error_gets_a_hint_unless_it_is_about_the_query(self) -> None:
        wheel(self.wheels, "graph", "1.0", code="""import json, sqlite3
def serve(query):
    try: sqlite3.connect("/absent/db") if query == "stored" else int(query)
    except Exception as error:
        return {"statusCode": 200, "body": json.dumps({"errors": [{"message": str(error)}]})}
""")
        code = "import graph\ndef handler(event, context): return graph.serve(event['rawQueryString'])"
        dev = self.serve({"src/index.py": code, "src/requirements.txt": "graph", "template.yaml": template(Hello=python(Timeout=60))})
        self.assertIn(b"invalid literal", dev.get("/hello?wrong").body)
        dev.wait_for("/hello?wrong 200")
        self.assertNotIn("hint:", dev.process.output)
        dev.get("/hello?stored")
        dev.wait_for("unable to open database file; only /tmp is writable")

    def test_the_placeholder_for_the_url_of_a_database_is_blamed(self) -> None:
        code = ("import os\nfrom urllib.request import Request as create_engine\n"
                "def handler(event, context):\n    url = event['rawQueryString'] or '//[' + os.environ['DB_URL']\n    create_engine(url)")
        hello = python(Timeout=60, Environment={"Variables": {"DB_URL": {"Ref": "DatabaseUrl"}}})
        stack = template(Hello=hello) | {"Parameters": {"DatabaseUrl": {"Type": "String"}}}
        dev = self.serve({"src/index.py": code, "template.yaml": stack})
        self.assertEqual(dev.get("/hello").status, 500)
        dev.wait_for("because only a placeholder is in DB_URL, start a database, and pass --env DB_URL=")
        dev.get("/hello?shop")
        dev.wait_for("/hello?shop 500")
        self.assertNotRegex(dev.process.output, "'shop'.*placeholder is in")

    def test_a_value_that_is_missing_twice_is_named_once(self) -> None:
        stack = template(Hello=python(kind="Api")) | {"Parameters": {"Office": {"Type": "String"}}}
        stack["Globals"] = {"Api": {"Auth": {"ResourcePolicy": {"IpRangeWhitelist": [{"Ref": "Office"}]}}}}
        dev = self.serve({"src/index.py": CODE, "template.yaml": stack})
        body = dev.get("/Prod/hello").body
        self.assertEqual(body.count(b"Office"), 1)
        self.assertIn(b"the step that `tidegate dev` prints", body)
        dev.wait_for("GET /Prod/hello 501")
        self.assertNotRegex(dev.process.output, "--parameter Office=.*--parameter Office=")

    def test_a_project_that_cannot_start_gets_a_next_step(self) -> None:
        for name, content, text in [("app.py", "import chalice", "Chalice needs .chalice/config.json"),
                                    ("infra/app.py", "import aws_cdk", "beside infra/app.py"),
                                    ("requirements.txt", "zappa", "`zappa init`"),
                                    ("template.yaml", template(Hello=python(Timeout=1000)), "to 900; "),
                                    ("template.yaml", "Resources:\n  a: 1\n b: 2", "check this line's indentation")]:
            self.assertIn(text, command("dev", folder=self.project({name: content}), environment=self.environment).stderr)

    def test_the_step_for_a_syntax_error_depends_on_its_line(self) -> None:
        folder = self.project({"src/index.py": "from zappa.async import task", "template.yaml": template(Hello=python(Timeout=60))})
        done = command("invoke", "Hello", folder=folder, environment=self.environment)
        self.assertRegex(done.stderr, "hint: index.py:1: .*write zappa.asynchronous")

    def test_a_stack_trace_has_only_the_frames_of_the_function(self) -> None:
        folder = self.project({"src/index.py": CODE, "template.yaml": template(Hello=python(Timeout=60, Handler="index.uncaught"))})
        done = command("invoke", "Hello", folder=folder, environment=self.environment)
        self.assertEqual(len(json.loads(done.stdout)["stackTrace"]), 1)
        self.assertIn("hint: index.py:15: KeyError: 'absent'", done.stderr)


if __name__ == "__main__":
    unittest.main()
