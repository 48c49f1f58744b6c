"""A hint of `tidegate dev` blames only what the failed code shows to be at fault."""
import json
import unittest

from support.registries import BuildCase, wheel
from support.serverless import template
from test_build import python

CODE: str = """import json, os, uuid
import helpers, shelf
KEY = os.getenv("UNUSED_KEY")
SECRET = os.environ["SECRET"]
def field(body):
    return body["title"], body["price"]
def nested(body):
    label = "unrelated"
    return label, body["user"]["name"]
def parsed(body):
    return uuid.UUID(body["user"])
def number(body):
    return int(body.get("user", 1))
def innocent(body):
    try: import optional
    except ImportError: pass
    return KEY, SECRET, len(body) / 0
def second(body):
    row = {}.get("a")
    return KEY, body, row.name
def signature(body):
    shelf.Shelf(colour=1)
def removed(body):
    from shelf import drawer
def outdated(body):
    import elder
def renamed(body):
    helpers.load_user()
def unimported(body):
    return load_users()
def submodule(body):
    json.tool
def falls(body):
    password = body["user"]
    if password == "hunter2":
        return {"statusCode": 200}
    return {"statusCode": 409}
def view(request):
    return request["page"]
def framework(body):
    return shelf.serve(view, body)
def key(body):
    import boto3
    boto3.resource("dynamodb").Table("counts").get_item(Key={"name": "a"})
def optional_field(body):
    try: body["optional"]
    except: pass
    return {"statusCode": 200, "body": str({"text": "a" * 60, "kind": "optional"})}
def aws(service):
    return __import__("boto3").client(service)
def collected(body):
    rows = []
    page = aws("dynamodb").scan(TableName="counts")
    rows.extend(page["Items"])
    return rows[0]
def complains(body):
    found = aws("dynamodb").get_item(TableName="counts", Key={"id": {"S": "a"}})
    if "Item" not in found:
        text = "Invalid id"
    return {"statusCode": 200, "body": text}
def bucket(body):
    aws("s3").list_objects_v2(Bucket="MY_BUCKET")
def incomplete(body):
    aws("dynamodb").get_item(TableName="counts")
def imitated(body):
    clusters = aws("ecs").list_clusters()["clusterArns"]
    if not clusters:
        raise ValueError("no cluster")
def misplaced(body):
    return shelf.load(os.path.abspath("views/get.py"))
def handler(event, context):
    return globals()[event["rawQueryString"]](json.loads(event["body"]))
"""
SHELF: str = """class Shelf:
    def __init__(self, width, token="hunter2"): pass
def load(path): return {"statusCode": 404, "body": "No file " + path}
def serve(view, request):
    try: view(request)
    except KeyError: return {"statusCode": 400}
"""
STEPS: dict[str, str] = {
    "optional_field": "optional_field 200",
    "field": "the request's JSON body has no 'title', send that field; the code also reads price",
    "nested": "supply a dict in the request's JSON field user",
    "parsed": "the value is the request's JSON field user",
    "number": "JSON field user, send one that `return int(",
    "innocent": "division by zero; correct",
    "second": "`row` is None",
    "signature": "Shelf.__init__(width, token=...), or require shelf<3 if",
    "removed": "shelf 3.1 has no drawer there; require shelf<3 if",
    "outdated": "require elder>1.0",
    "renamed": "helpers.py has no load_user; write load_users",
    "unimported": "write `from helpers import load_users`",
    "submodule": "add `import json.tool`",
    "falls": "such as `if password == ...:`",
    "framework": "JSON body has no 'page'",
    "key": "the table counts has the key id (string) and no index",
    "collected": "out of range; because the table counts has no matching item",
    "complains": "200 Invalid id; because the table counts has no matching item",
    "bucket": "S3 allows no bucket named MY_BUCKET, replace it in the project",
    "incomplete": "the call lacks Key",
    "imitated": "no cluster; because the local server only imitates ecs, pass --aws",
    "misplaced": "copy src/lib/views/get.py to src/views/get.py",
}


class Evidence(BuildCase):
    def test_steps_name_what_is_at_fault_and_no_variable_that_is_not(self) -> None:
        wheel(self.wheels, "shelf", "3.1", code=SHELF)
        wheel(self.wheels, "elder", "1.0", code="hash([])")
        hello = python(Timeout=60, MemorySize=512, Environment={"Variables": {"SECRET": "<your secret>"}})
        stack = template(Hello=hello, Counts={"Type": "AWS::Serverless::SimpleTable", "Properties": {"TableName": "counts"}})
        dev = self.serve({"template.yaml": stack, "src/index.py": CODE, "src/helpers.py": "def load_users(): pass",
                          "src/requirements.txt": "shelf\nelder", "src/lib/get.py": "", "src/lib/views/get.py": ""})
        for case, step in STEPS.items():
            dev.get("/hello?" + case, fields=[("content-type", "application/json")], body=json.dumps({"user": "ada"}).encode())
            dev.wait_for(step)
        dev.wait_for("S3 allows no such name")
        self.assertNotRegex(dev.process.output, "hint: .*(--env|hunter2|optional)")


if __name__ == "__main__":
    unittest.main()
