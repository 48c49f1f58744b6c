"""The steps of `tidegate dev` come from what a call shows, and name its first obstacle."""
import socket

from support.harness import full_only
from support.registries import BuildCase
from support.serverless import command, template
from test_build import python

CODE: str = """import json, os, socket
def text(event):
    return "done"
def nothing(event):
    pass
def raw(event):
    return {"Attributes": {}, "ResponseMetadata": {}}
def renamed(event):
    return {"status": 404}
def bearer(event):
    token = event["headers"]["Authorization"]
    json.loads(token)
def fields(event):
    data = json.loads(event["body"])
    title = data.get("title")
    if not title or "price" not in data or "id" not in data:
        return {"statusCode": 400}
def query(event):
    if "page" not in event["queryStringParameters"]:
        pass
def role(event):
    claims = event["requestContext"]["authorizer"]["claims"]
    role = claims.get("custom:role")
    if role != "admin":
        raise PermissionError(role)
def nested(event):
    name = event.get("name")
    if name:
        return {}
    else:
        raise ValueError("no name")
class Store:
    def __init__(self):
        self.rooms = 1
def stale(event):
    store = Store()
    store.sessions
def logged(event):
    __import__("logging").getLogger().error("saved", order=1)
def variable(event):
    os.environ["ORDERS_TABLE"]
def branch(event):
    try:
        [][0]
    except IndexError as error:
        if error.args:
            return {"statusCode": 404}
        raise
def alert(event):
    try:
        json.loads(event["body"])["colour"]
    except Exception:
        socket.create_connection(("127.0.0.1", int(os.environ["PORT"])))
class Router:
    def effective_route_contexts(self): return ["/inner"]
class FastAPI:
    routes = [Router()]
app = FastAPI()
def router(event):
    return {"statusCode": 404, "body": '{"detail":"Not Found"}'}
def table(event):
    import boto3
    orders = boto3.resource("dynamodb").Table("orders")
    key = json.loads(event["body"])
    if "Item" not in orders.get_item(Key=key):
        orders.put_item(Item={**key, "name": "tea"})
    return {"statusCode": 200, "body": orders.get_item(Key=key)["Item"]["name"]}
def absent(event):
    import boto3
    boto3.resource("dynamodb").Table("orders").get_item(Key=dict(id=2))
def handler(event, context):
    return globals()[event["pathParameters"]["case"]](event) if "resource" in event else event["tenant"]
"""
HAND_MADE: str = """import json, boto3
db = boto3.resource("dynamodb")
def unused(name):
    db.create_table(TableName=name, KeySchema=[{"AttributeName": "colour", "KeyType": "HASH"}],
                    AttributeDefinitions=[{"AttributeName": "colour", "AttributeType": "S"}])
    db.Table("orders").get_item(Key={"id": 1})
    db.Table("links").query(KeyConditionExpression="slug = :slug")
def write(event):
    for number in (1, 2):
        db.Table("orders").put_item(Item={"id": number, "colour": "red"})
    return {"statusCode": 200, "body": str(db.Table("orders").scan()["Count"])}
def optional(event):
    try:
        note = json.loads(event["body"])["note"]
    except Exception:
        note = None
    db.Table("links").put_item(Item={"note": note})
def kind(event):
    db.Table("orders").put_item(Item={"id": int})
class Settings:
    model_config = {"env_prefix": "shop_"}
    def __init__(self):
        raise ValueError("2 validation errors for Base\\nold\\n  Extra inputs are not permitted\\npin\\n  Value is too short")
def setting(event):
    Settings()
DATABASES = {"default": {"NAME": {}.get("DB_NAME")}}
def database(event):
    code = "try: raise ValueError('settings.DATABASES')\\nexcept ValueError: import logging; logging.exception('')"
    exec(compile(code, "/orm.py", "exec"), {"__name__": "orm"})
    return {"statusCode": 500}
def handler(event, context):
    return globals()[event["pathParameters"]["case"]](event)
"""
WRITER: str = """import boto3
db = boto3.resource("dynamodb")
NAME = "paints"
def create(%s):
    db.create_table(TableName=NAME, KeySchema=[{"AttributeName": "colour", "KeyType": "HASH"}],
                    AttributeDefinitions=[{"AttributeName": "colour", "AttributeType": "S"}])
    db.Table("inks").get_item(Key={"colour": "red"})
def handler(event, context):
    for number in (1, 2):
        db.Table(event["pathParameters"]["table"]).put_item(Item={"id": number, "colour": "red"})
    return {"statusCode": 200}
"""
BODY: bytes = b'{"id": 1}'


def function(path: str, **more: object) -> object:
    return python(Timeout=60, MemorySize=512, Events={"Post": {"Type": "Api", "Properties": {"Path": path, "Method": "POST"}}}, **more)


class ObservedSteps(BuildCase):
    def test_hints_name_what_the_call_lacked(self) -> None:
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        variables = {"ORDER_TABLE": "orders", "PORT": str(closed.getsockname()[1])}
        stack = template(Hello=function("/{case}", Environment={"Variables": variables}), Other=function("/other", Handler="other.run"),
                         Early=function("/early", Handler="early.run"))
        dev = self.serve({"template.yaml": stack, "src/index.py": CODE, "src/other.py": "def main(event, context): pass",
                          "src/early.py": "def run(event, context): event['body']\nrun(None, None)"})
        steps = {"early": "early.py:2 calls the handler at import",
                 "text": "the last `return` was at index.py:3", "nothing": "the handler returned nothing",
                 "fields": "send the JSON field title and the JSON field price;", "query": "send the query parameter page",
                 "variable": "or read ORDER_TABLE if that is meant", "branch": "IndexError", "alert": "send the field 'colour'",
                 "other": "set the handler to other.main", "router": "its own: ANY /inner", "raw": "what it returns now as DATA",
                 "renamed": "has status; rename it to statusCode", "bearer": "`token` is the whole header",
                 "stale": "with rooms; use one of those, or set self.sessions in index.py", "logged": 'as in extra={"NAME"'}
        for case, text in steps.items():
            dev.get("/Prod/" + case, [("Authorization", "Bearer abc")], "POST", BODY)
            dev.wait_for(text)
        for guess in ("`if error.args:`", "other.main or"):
            self.assertNotIn(guess, dev.process.output)
        self.assertEqual(dev.get("/Prod/table", [], "POST", BODY).body, b"tea")
        dev.get("/Prod/absent", [], "POST", BODY)
        dev.wait_for("on every path; also, because the table orders has no matching item")
        nested = '{"resource": "/", "pathParameters": {"case": "nested"}, "body": {"name": "Ada"}}'
        signed_in = '{"resource": "/", "pathParameters": {"case": "role"}, "requestContext": {"authorizer": {"claims": {}}}}'
        for event, text in {'{"body": {"tenant": 1}}': "read event['body']['tenant']", "{}": "add tenant to its route's mapping",
                            nested: "nests the request, read event['body']['name']",
                            signed_in: "add `--claim custom:role=VALUE` to"}.items():
            command("invoke", "Hello", "--payload", event, folder=self.folder, environment=self.environment)
            dev.wait_for(text)

    @full_only
    def test_unrelated_definitions_and_errors_are_ignored(self) -> None:
        stack = template(Hello=function("/{case}"), Other=function("/other", Handler="other.run"))
        dev = self.serve({"template.yaml": stack, "src/index.py": HAND_MADE, "lib/other.py": "def run(event, context): pass"})
        self.assertEqual(dev.get("/Prod/write", [], "POST", BODY).body, b"2")
        steps = {"optional": "queries a table by slug", "kind": "write a value in place of `int`", "setting": "pass --env SHOP_PIN=...",
                 "database": "pass --env DB_NAME=...", "other": "lib/ has that module"}
        for case, text in steps.items():
            dev.get("/Prod/" + case, [], "POST", BODY)
            dev.wait_for(text)
        self.assertNotIn("KeyError: 'note'", dev.process.output)

    @full_only
    def test_a_definition_counts_only_with_the_name_or_the_key_of_the_table(self) -> None:
        dev = self.serve({"template.yaml": template(Hello=function("/{table}")), "src/index.py": WRITER % "NAME"})
        self.assertEqual(dev.get("/Prod/paints", [], "POST", BODY).status, 502)
        dev.wait_for("create-table --table-name paints")
        self.assertEqual(dev.get("/Prod/inks", [], "POST", BODY).status, 200)
        dev.wait_for("inks, so it is created as in src/index.py")
        dev.wait_for("a write replaced an item of the table inks")
        (self.folder / "create.py").write_text(WRITER % "")
        self.assertEqual(dev.get("/Prod/paints", [], "POST", BODY).status, 200)

    @full_only
    def test_a_key_belongs_to_the_table_that_its_variable_names(self) -> None:
        stack = template(Hello=function("/{table}", Environment={"Variables": {"INKS": "paints"}}))
        code = "import os\n" + (WRITER % "NAME").replace('"inks"', 'os.environ["INKS"]')
        dev = self.serve({"template.yaml": stack, "src/index.py": code}, "--env", "INKS=inks")
        self.assertEqual(dev.get("/Prod/paints", [], "POST", BODY).status, 502)
        dev.wait_for("create-table --table-name paints")
        self.assertEqual(dev.get("/Prod/inks", [], "POST", BODY).status, 200)
        for name, status in (('setting("INKS")', 502), ('os.getenv("UNSET", "inks")', 502), ('os.getenv("UNSET", "paints")', 200)):
            (self.folder / "other.py").write_text(f"db.Table({name}).get_item(Key={{'id': 1}})")
            self.assertEqual(dev.get("/Prod/paints", [], "POST", BODY).status, status, name)

    @full_only
    def test_steps_for_absent_tables_have_the_near_name_or_the_key_of_the_call(self) -> None:
        stack = template(Hello=function("/{case}"), Users={"Type": "AWS::Serverless::SimpleTable"},
                         Other=function("/other", Environment={"Variables": {"A": {"Ref": "Usres"}}}))
        dev = self.serve({"template.yaml": stack, "src/index.py": CODE})
        self.assertIn("write Users if that is meant", dev.process.output)
        dev.get("/Prod/table", [], "POST", BODY)
        dev.wait_for("AttributeName=id,KeyType=HASH --attribute-definitions AttributeName=id,AttributeType=N")
