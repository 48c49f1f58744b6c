"""A hint of `tidegate dev` blames only what the failed code shows to be at fault."""
import json
import unittest

from support.harness import full_only
from support.registries import BuildCase, wheel
from support.serverless import command, template
from test_build import python

CODE: str = """import http.server, json, os, threading, urllib.request, uuid
import helpers, shelf
KEY = os.getenv("UNUSED_KEY")
SECRET = os.environ["SECRET"]
try:
    import payments
except ImportError:
    payments = None
try:
    import metrics_client
    import csv as sheets
except Exception:
    pass
def skipped(body):
    return sheets
def absent_key(body):
    with open("settings.json") as stream:
        return json.load(stream)["pepper"]
def unformatted(body):
    aws("dynamodb").get_item(TableName="counts", Key={"id": {"S": "user#{name}"}})["Item"]
def absent_part(body):
    import shelf.drawers
def image(body):
    import fitz
def namesake(body):
    import jwt; jwt.encode()
def foreign_path(body):
    open("lib\\\\get.py")
def leaves(body):
    if not os.getenv("REGION_NAME"):
        raise SystemExit(1)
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
def conflicting(body):
    shelf.Door(name="a",
               lock_mode="strict")
def prefixed_member(body):
    shelf.Door.wood()
class Encoder(json.JSONEncoder): pass
def inherited(body):
    shelf.dump(Encoder)
def removed(body):
    from shelf import drawer; drawer()
def incomplete_request(body):
    if len(body) < 2:
        return {"statusCode": 400, "body": "size is required"}
def wrapped(body):
    order = body.get("order", {})
    for name in ["size"]:
        if not order.get(name):
            return {"statusCode": 400}
def needless(body):
    import needless_module
def elsewhere(body):
    from parts import get
def formatted(body):
    import logging
    logging.root.handlers[0].setFormatter(logging.Formatter("%(message)s"))
    logging.error("unfinished")
    return 1 % 0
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
def listed(body):
    aws("s3").create_bucket(Bucket="lists")
    if not aws("s3").list_objects_v2(Bucket="lists", Prefix="a.csv/")["KeyCount"]:
        raise ValueError("no rows")
def service(body):
    __import__("boto3").resource("dynamodb").put_item(Item={})
def prefixed(body):
    raise ValueError("Invalid header padding")
def incomplete(body):
    aws("dynamodb").get_item(TableName="counts")
def imitated(body):
    clusters = aws("ecs").list_clusters()["clusterArns"]
    if not clusters:
        raise ValueError("no cluster")
def guarded(body):
    name = os.getenv("GUARDRAIL", "your-guardrail")
    aws("bedrock-runtime").apply_guardrail(guardrailIdentifier=name, guardrailVersion="1", source="INPUT", content=[])
def misplaced(body):
    return shelf.load(os.path.abspath("views/get.py"))
def disabled(body):
    if not payments:
        return {"statusCode": 503}
def load_secret():
    try:
        return aws("secretsmanager").get_secret_value(SecretId="shop")
    except Exception:
        return {}
def swallowed(body):
    secret = load_secret()
    return secret["consequence"]
def substituted(body):
    try:
        colours = json.load(open("colours.json"))
    except OSError:
        colours = {"red": 1}
    return colours["blue"]
def topic(body):
    aws("sns").publish(TopicArn="news", Message="a")
def sample_bucket(body):
    aws("s3").list_objects_v2(Bucket="<bucket>")
def model(body):
    path = "model.bin"
    if not os.path.exists(path):
        raise RuntimeError("no model")
def search():
    for row in aws("dynamodb").scan(TableName="counts")["Items"]:
        return row
    return None
def searched(body):
    if not search():
        return {"statusCode": 200, "body": "No rows yet"}
def apologizes(body):
    try: body.push()
    except Exception: return {"statusCode": 200, "body": '{"success": false}'}
def quotes_key(body):
    try: body["size"]
    except KeyError as key:
        return {"statusCode": 200, "body": "a" * 60 + str(key)}
def appended(body):
    totals.append(1)
def outside(token):
    server = http.server.HTTPServer(("127.0.0.1", 0), http.server.BaseHTTPRequestHandler)
    threading.Thread(target=server.handle_request).start()
    return urllib.request.Request(f"http://127.0.0.1:{server.server_port}", headers={"token": str(token)})
def sample_token(body):
    token = "<your token>"
    urllib.request.urlopen(outside(token))
class BaseSettings:
    model_config = {"env_prefix": "shop_"}
settings = BaseSettings()
settings.table = ""
def setting(body):
    aws("dynamodb").scan(TableName=settings.table)
def unset_token(body):
    token = os.getenv("TOKEN")
    urllib.request.urlopen(outside(token))
def queue(body):
    aws("sqs").send_message(QueueUrl=os.getenv("QUEUE", ""), MessageBody="a")
def named_bucket(body):
    aws("s3").get_object(Bucket=os.getenv("BUCKET", "A_B"), Key="a")
def empty_json(body):
    login = json.loads(os.getenv("LOGIN", "{}"))
    return login["user"]
def cached(body):
    try:
        text = open("optional.txt").read()
    except Exception:
        text = "fresh"
    return {"statusCode": 200, "body": '{"error": null, "failed": 0}'}
def recovered(body):
    cached(body)
    return body["weight"]
def credentials(body):
    raise ValueError("/a?id=hunter2hunter " + os.environ["DB_PASSWORD"])
def literal(body):
    dict(password="hunter2") + 1
def dropped(body):
    shelf.fail("ladder has been removed")
def claims(body):
    return body["authorizer"]["claims"]["sub"]
def row(body):
    user = shelf.first()
    if user is None:
        return {"statusCode": 404}
def header(body):
    request = urllib.request.Request("http://127.0.0.1")
    return request.headers.get("user").strip()
async def later(): pass
def unawaited(body):
    later()["a"]
class Meta:
    shelf_name = os.getenv("SHELF_NAME")
    shelf_size = os.getenv("SHELF_SIZE")
def named_setting(body):
    shelf.fail("shelf_name is required")
def uncalled(body):
    row.save()
class Page:
    def load(self):
        self.rows = open("absent.csv")
class Report:
    def load(self):
        import boto3
        self.rows = shelf.Frame(boto3.client("dynamodb").scan(TableName="counts")["Items"])
        self.rows.Date
def column(body):
    Report().load()
def swapped(body, method="GET"):
    if method == "POST":
        return "saved"
    else:
        return {"statusCode": 400}
def two_checks(body):
    if body.get("secret") != SECRET:
        message = "Wrong login"
    if body.get("locked"):
        message = "Wrong login"
    return {"statusCode": 200, "body": message}
def refused(body):
    import httpx, socket
    with socket.create_server(("127.0.0.1", 0)) as server, socket.create_connection(server.getsockname()):
        reply = httpx.Response(429).json()
    reply["choices"]
def unknown_path(body):
    return shelf.load_page()
USERS = {"hunter2": 1}
def unknown_user(body):
    return USERS[body["user"]]
def inside(body):
    shelf.measure(body)
def no_endpoint(body):
    aws("apigatewaymanagementapi").post_to_connection(ConnectionId="a", Data=b"a")
def staged(body):
    aws("dynamodb").scan(TableName="counts-prod")
def own_client(body):
    def _make_api_call():
        headers = {"x-amz-target": "DynamoDB_20120810.DescribeTable"}
        urllib.request.urlopen(urllib.request.Request(aws("dynamodb").meta.endpoint_url, b'{"TableName": "notes"}', headers))
    _make_api_call()
def defaulted(body, message="Invalid host: localhost is too short"):
    host = shelf.config("SHELF_HOST", default="localhost")
    user = shelf.config("SHELF_USER", default="user")
    shelf.fail(message, host, user)
def harmless_default(body):
    defaulted(body, "the user is busy")
class Model:
    def save(self):
        self.__getattribute__("fields")
def member(body):
    Model().save()
def register(kind):
    kind.shared = kind()
def unregistered(body):
    Model.shared.save()
def undefined(body):
    Model().erase()
def several(body):
    return (os.environ["FIRST"],
            os.environ["SECOND"])
def handler(event, context):
    event["headers"]
    if event["isBase64Encoded"]: return {"statusCode": 400}
    return globals()[event["rawQueryString"]](json.loads(event["body"]))
"""
SHELF: str = """class Shelf:
    def __init__(self, width, token="hunter2"): pass
class Door:
    from_wood = None
    def __init__(self, name, lock_mode, key_plan=None, door_width=1): raise RuntimeError("lockMode needs the key plan Plus")
def load(path): return {"statusCode": 404, "body": "No file " + path}
def load_page(): return {"statusCode": 404, "body": '{"statusCode":404,"message":"Not found"}'}
class Frame(list):
    def __getattr__(self, name): return object.__getattribute__(self, name)
def dump(cls): return cls(encoding="utf-8")
def first(): pass
def measure(size): return size["depth"]
def config(name, default): return default
def fail(message, *others): raise RuntimeError(message)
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
    "conflicting": "shelf.Door(...) refuses its arguments; as the message says, change or remove lock_mode, or add key_plan\n",
    "prefixed_member": "shelf.Door has no wood in shelf 3.1; write from_wood",
    "inherited": "shelf creates Encoder (index.py), whose base class is from json.encoder; give it an __init__",
    "incomplete_request": "send what its message asks for",
    "absent_key": "because settings.json has no 'pepper', add that key",
    "unformatted": "has the text {name}, put `f` before",
    "absent_part": "because shelf has no module drawers in shelf 3.1",
    "image": "the package for fitz is PyMuPDF, require that",
    "namesake": "require PyJWT in its place",
    "foreign_path": "because the function has lib/get.py, change the path",
    "wrapped": 'is false; it checks `order = body.get("order", {})`',
    "needless": "because no other line uses what `from absent import spare` imports, remove that line",
    "elsewhere": "move the module get from src/lib/ beside it",
    "formatted": "] unfinished\n",
    "removed": "shelf 3.1 has no drawer there; require shelf<3 if",
    "outdated": "require elder>1.0",
    "renamed": "helpers.py has no load_user, write load_users",
    "unimported": "write `from helpers import load_users`",
    "submodule": "add `import json.tool`",
    "falls": "such as `if password == ...:`",
    "framework": "JSON body has no 'page'",
    "key": "the table counts has the key id (string) and no index",
    "collected": "out of range; because the table counts has no matching item",
    "complains": "200 Invalid id; because the table counts has no matching item",
    "bucket": "MY_BUCKET, which does not exist, change that to a valid name such as my-bucket",
    "listed": "aws s3 cp FILE s3://lists/a.csv'",
    "service": 'call put_item on boto3.resource("dynamodb").Table(NAME)',
    "prefixed": "leave out `Bearer `",
    "incomplete": "the call lacks Key",
    "imitated": "no cluster; because the local AWS server only imitates ecs",
    "misplaced": "copy src/lib/views/get.py to src/views/get.py",
    "swallowed": "the secret shop, which does not exist, create it with --setup 'aws secretsmanager create-secret --name shop",
    "substituted": "`colours` has only 'red'",
    "topic": "exist, change that to a valid name such as arn:aws:sns:us-east-1:000000000000:news",
    "sample_bucket": 'change "<bucket>" to a valid name',
    "model": "because the function finds no model.bin",
    "searched": "200 No rows yet; because the table counts has no matching item",
    "apologizes": "supply an object that has push",
    "quotes_key": "JSON body has no 'size'",
    "appended": "import or define totals",
    "cached": "cached 200",
    "recovered": "JSON body has no 'weight'",
    "credentials": "/a?id=*** ***; ",
    "literal": "correct `dict(password=...) + 1`",
    "dropped": "shelf 3.1 has dropped that",
    "claims": "give the route the authorizer",
    "row": "because the database has no matching row",
    "header": "request.headers has no 'user', send it with curl -H",
    "uncalled": "call it, as in row(...).save",
    "column": "'Date'; because the table counts has no matching item",
    "swapped": "give the route GET /hello another handler",
    "unknown_path": "the application has no route for this method and path",
    "unknown_user": "JSON field user, send a key that `USERS` has",
    "inside": "this arose in measure() of shelf 3.1",
    "no_endpoint": "because the WebSocket client has no endpoint",
    "staged": "exist, use the existing table counts",
    "own_client": "because the code uses the table notes",
    "harmless_default": "the user is busy; correct",
    "member": "define fields in the class Model (src/index.py)",
    "unregistered": "sets `kind.shared`; if that is meant for Model, run that code first",
    "undefined": "or define erase in the class Model (index.py)",
    "unawaited": "add `await`",
    "sample_token": "has only a placeholder, put the real value there",
}
VARIABLE_STEPS: dict[str, str] = {
    "disabled": "failed before with ModuleNotFoundError: No module named 'payments'",
    "skipped": "'sheets' is not defined; because index.py:",
    "leaves": "SystemExit: 1; because nothing sets REGION_NAME",
    "named_setting": "not set: SHELF_SIZE (",
    "refused": "because a server responded with 429",
    "two_checks": "Wrong login; possibly because only a placeholder is in SECRET",
    "setting": "pass --env SHOP_TABLE=...",
    "unset_token": "responded with 501 and nothing sets TOKEN",
    "queue": "incomplete name '' and nothing sets QUEUE",
    "named_bucket": "set the name with --env BUCKET=...",
    "defaulted": "nothing sets SHELF_HOST, and the error names its default",
    "several": "because nothing sets FIRST, SECOND",
    "empty_json": "because nothing sets LOGIN",
    "guarded": "name a deployed resource with --env GUARDRAIL=",
}


class Evidence(BuildCase):
    @full_only
    def test_steps_name_what_is_at_fault_and_no_variable_that_is_not(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "shelf", "3.1", code=SHELF)
        wheel(self.wheels, "jwt", "1.3", code="")
        wheel(self.wheels, "elder", "1.0", code="hash([])")
        wheel(self.wheels, "httpx", "1.0", code="class Response:\n json = dict\n def __init__(self, status): self.status_code = status")
        hello = python(Timeout=60, MemorySize=512, Environment={"Variables": {"SECRET": "<your secret>", "DB_PASSWORD": "hunter2"}})
        stack = template(Hello=hello, Counts={"Type": "AWS::Serverless::SimpleTable", "Properties": {"TableName": "counts"}})
        dev = self.serve({"template.yaml": stack, "src/index.py": CODE, "src/helpers.py": "def load_users(): pass  # load_user",
                          "src/requirements.txt": "shelf\nelder\nhttpx\njwt", "src/lib/get.py": "", "src/lib/views/get.py": "",
                          "src/needless_module.py": "from absent import spare", "src/parts/__init__.py": "", "json.py": "1 / 0",
                          "src/settings.json": {}})
        for case, step in STEPS.items():
            dev.get("/hello?" + case, fields=[("content-type", "application/json")], body=json.dumps({"user": "ada"}).encode())
            dev.wait_for(step)
        dev.wait_for("warning: the code uses the bucket MY_BUCKET")
        self.assertNotRegex(dev.process.output, "hint: .*(--env|hunter2|optional|consequence)")
        for case, step in VARIABLE_STEPS.items():
            dev.get("/hello?" + case, fields=[("content-type", "application/json")], body=b"{}")
            dev.wait_for(step)
        dev.get("/hello", fields=[("content-type", "application/x-www-form-urlencoded")], body=b"{}")
        dev.wait_for("add -H 'Content-Type: application/json'")
        command("invoke", "Hello", "--payload", json.dumps({"requestContext": {"eventType": "MESSAGE"}}), folder=self.folder)
        dev.wait_for("read headers in the route $connect")


if __name__ == "__main__":
    unittest.main()
