"""`tidegate dev` gives a concrete step for ordinary mistakes in a Python function."""
import unittest

from support.registries import BuildCase
from support.serverless import Dev, command, template
from test_build import python

CODE: str = """import datetime, json, os, types
os.getenv("PYTEST_CURRENT_TEST")
ZONE = os.getenv("OPTIONAL_ZONE") or "north"
KEY = os.getenv("NEEDED_KEY")
body = '{"name": "ada"}'
class FastAPI:
    routes = [types.SimpleNamespace(path="/hola", methods={"GET"})]
    def __init__(self):
        self.rows = []
        self.table_prefix = self.parse_file = ""
    def first(self):
        return self.rows["id"]
app = FastAPI()
def double(number):
    total = number * 2
def handler(event, context):
"""
STEPS: dict[str, str] = {
    'body["name"]': "parse it with json.loads(body)",
    "app.first()": "supply a dict for `self.rows = []` (index.py:9)",
    '[row["id"] for row in event]': "`event` is a dict, so the loop gets its keys",
    '[row["id"] for row in body]': "loop over json.loads(body)",
    '(each for each in ()).throw(RuntimeError("Model class shop.cart.models.Item doesn\'t declare an explicit app_label"))':
        'add "shop.cart" to INSTALLED_APPS',
    '__import__("ssl").create_default_context(cafile="absent.pem")': "probably a TLS certificate",
    'globals().update(INSTALLED_APPS=["storages"]) or __import__("storages")': "INSTALLED_APPS lists storages",
    'int(os.getenv("SHOP_PIN", "<your pin>"), 16)': "pass --env SHOP_PIN=",
    "app.prefix": "write table_prefix, or",
    "event.headers": 'write event["headers"]',
    "eval('lambda kind, **named: kind(**named)', {'__name__': 'jsii._runtime'})(json.JSONDecoder, colour=1)":
        "agree with JSONDecoder.__init__(*, object_hook=...",
    "double(1, 2)": "agree with `def double(number):`",
    "total": "`total = number * 2` (index.py:15) has not run",
    "bdy": "write body, or",
    "sys.path": "add `import sys`",
    "json.load(body)": "write json.loads",
    "json.loads(event)": "that dict is parsed already",
    "'%(a)s' % {ZONE}": "a dict for %(name)s",
    "__import__('locale').setlocale(0, 'zz_ZZ')": "lacks that locale",
    "json(KEY)": "that name is a module",
    "json.dumps(body, 2)": "agree with dumps(obj, *, skipkeys=...,",
    '{"statusCode": 500}': "not set: NEEDED_KEY (index.py:4);",
    "datetime.now()": "write datetime.datetime",
    '{"statusCode": 404, "body": json.dumps({"detail": "Not Found"})}': "route /hello and the call to one of its own: GET /hola",
}
HELPERS: str = """import os, sqlite3
def clean(other, text):
    return text.strip()
def relay(value):
    return clean(os.getenv("UNRELATED"), text=value)
def loop():
    keys = [os.getenv("LOOPED")]
    for key in keys:
        relay(key)
def user():
    row = sqlite3.connect(":memory:").execute("select 1 where 0").fetchone()
    return row[0]
def backend():
    raise ValueError("settings.DATABASES is improperly configured")
def connect():
    raise OSError(f'could not translate host name "{HOST}"')
HOST = "db.shop.invalid"
DATABASES = {"default": {"HOST": os.getenv("DB_HOST")}}
def handler(event, context):
"""
ORIGINS: dict[str, str] = {
    "relay(os.getenv('PASSED'))": "because nothing sets PASSED, pass",
    "loop()": "because nothing sets LOOPED, pass",
    "relay(event['queryStringParameters'].get('city'))": "the request's query has no 'city'",
    "{}['queryStringParameters']['page']": "send the query parameter page",
    "user()": "the database has no matching row",
    "backend()": "nothing sets DB_HOST, start a database",
    "connect()": "correct its address at index.py:17",
    "{'policyDocument': {'Statement': [{'Effect': 'Allow', 'Resource': []}]}}": "denied the request",
    "{'statusCode': 400 + 5, 'body': '\"Method %s not allowed' % 'GET'}": "the view does not accept GET;",
    "{'statusCode': 400 + 15}": "send the Content-Type",
}


class Mistakes(BuildCase):
    def expect_steps(self, start: str, steps: dict[str, str]) -> str:
        cases = "".join(f"    if event['rawQueryString'] == '{index}':\n        return {code}\n" for index, code in enumerate(steps))
        folder = self.project({"template.yaml": template(Hello=python(Timeout=60)), "src/index.py": start + cases})
        with Dev(folder, environment=self.environment) as dev:
            for index, step in enumerate(steps.values()):
                dev.get(f"/hello?{index}")
                dev.wait_for(step)
            return dev.process.output

    def test_each_mistake_gets_its_step_and_optional_variables_are_not_named(self) -> None:
        self.assertNotIn("NEEDED_KEY", self.expect_steps(CODE, STEPS).split(STEPS["double(1, 2)"])[0])

    def test_a_value_is_followed_to_its_origin(self) -> None:
        self.expect_steps(HELPERS, ORIGINS)

    def test_a_key_is_found_one_level_below_in_the_event_of_a_trigger(self) -> None:
        code = "def handler(event, context):\n    event['userAttributes']"
        folder = self.project({"template.yaml": template(Hello=python(Timeout=60)), "src/index.py": code})
        done = command("invoke", "Hello", "--payload", '{"request": {"userAttributes": {}}}', folder=folder, environment=self.environment)
        self.assertIn("read event['request']['userAttributes']", done.stderr)
        (folder / "src/index.py").write_text("def handler(event, context):\n    event.get('pathParameters')['id']")
        done = command("invoke", "Hello", "--payload", '{"path": {"id": "1"}}', folder=folder, environment=self.environment)
        self.assertIn("read event['path']", done.stderr)

    def test_the_scratch_folder_has_room_for_the_name_of_a_unix_socket(self) -> None:
        code = "from multiprocessing.connection import Listener\ndef handler(*_): return {'statusCode': 200, 'body': Listener().address}"
        self.environment["TMPDIR"] = "/tmp"
        dev = self.serve({"template.yaml": template(Hello=python(Timeout=60)), "src/index.py": code})
        self.assertIn(b"/pymp-", dev.get("/hello").body)


if __name__ == "__main__":
    unittest.main()
