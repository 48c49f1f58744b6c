"""`tidegate dev` gives a concrete step for ordinary mistakes in a Python function."""
import unittest

from support.registries import BuildCase
from support.serverless import Dev, template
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
    "app.prefix": "write table_prefix, or",
    "event.headers": 'write event["headers"]',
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


class Mistakes(BuildCase):
    def test_each_mistake_gets_its_step_and_optional_variables_are_not_named(self) -> None:
        cases = "".join(f"    if event['rawQueryString'] == '{index}':\n        return {code}\n" for index, code in enumerate(STEPS))
        folder = self.project({"template.yaml": template(Hello=python(Timeout=60)), "src/index.py": CODE + cases})
        with Dev(folder, environment=self.environment) as dev:
            for index, step in enumerate(STEPS.values()):
                dev.get(f"/hello?{index}")
                dev.wait_for(step)
            self.assertNotIn("NEEDED_KEY", dev.process.output.split(STEPS["double(1, 2)"])[0])

    def test_the_scratch_folder_has_room_for_the_name_of_a_unix_socket(self) -> None:
        code = "from multiprocessing.connection import Listener\ndef handler(*_): return {'statusCode': 200, 'body': Listener().address}"
        self.environment["TMPDIR"] = "/tmp"
        dev = self.serve({"template.yaml": template(Hello=python(Timeout=60)), "src/index.py": code})
        self.assertIn(b"/pymp-", dev.get("/hello").body)


if __name__ == "__main__":
    unittest.main()
