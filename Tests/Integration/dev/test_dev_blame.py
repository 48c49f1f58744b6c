"""`tidegate dev` names the cause of a failure where a nearer symptom would mislead."""
import unittest

from support.harness import full_only
from support.registries import PYTHON, BuildCase, wheel
from support.serverless import command, template, write
from test_build import python

CODE: str = """import json
def mismatch(event):
    import elder
    elder.send()
def wrong_object(event):
    import elder, wire
    link = wire.Link()
    elder.close(link)
def library(event):
    import elder
    options = {"boundary": "text"}
    elder.parse(options)
def own(event):
    event["path"].decode()
def bodiless(event):
    json.loads(event["body"])
def table(name):
    import boto3
    return boto3.resource("dynamodb").Table(name)
def whole(event):
    found = table("users").scan(FilterExpression="attribute_exists(id)")
    if len(found) > 0:
        return {"statusCode": 422, "body": "taken"}
def items(event):
    found = table("users").scan(FilterExpression="attribute_exists(id)")["Items"]
    if len(found) == 0:
        return {"statusCode": 404, "body": "nobody"}
def misnamed(event):
    table("Person").scan()
def raw(event):
    "a" + b"b"
def unused(event):
    from wire import retired
def unrouted(event):
    if event["httpMethod"] == "GET" and event["path"] == "/{case}":
        return {"statusCode": 200}
    elif event["httpMethod"] == "DELETE":
        return {"statusCode": 204}
    else:
        return {"statusCode": 400, "body": "invalid"}
def refused(event):
    if event["httpMethod"] == "GET" and event["path"] == "/health":
        return {"statusCode": 200}
    elif event["headers"].get("x-token"):
        return {"statusCode": 204}
    else:
        return {"statusCode": 401, "body": "who"}
def binary(event):
    open("/dev/null", "w").write(b"a")
def policy(effect):
    return {"policyDocument": {"Statement": [{"Effect": effect}]}}
def queried(event):
    __import__("boto3").client("logs").start_query(logGroupName="/shop/audit", startTime=1, endTime=2, queryString="limit 1")
def cased(event):
    return event["headers"]["host"]
def divided(event):
    return list(event)[:len(event) / 2]
def renamed(event):
    import renaming
def started(event):
    __import__("boto3").client("stepfunctions").start_execution(stateMachineArn="arn:aws:states:eu-west-1:111122223333:stateMachine:pay")
def listed(event):
    users = __import__("boto3").client("iam").list_users()["Users"]
    effect = "Allow" if users else "Deny"
    return policy(effect)
def denied(event):
    result = {"isAuthorized": False}
    if event["headers"].get("authorization") == "hunter2":
        result["isAuthorized"] = True
    return result
def status(event):
    if not event:
        code = 409
        return {"statusCode": code}
    if event["path"]:
        code = 409
    return {"statusCode": code, "body": "chosen"}
def limited(event):
    body = {}
    if event["path"]:
        body["limit"] = 400
    if len(event) > 3:
        return respond(body)
def respond(error):
    return {"statusCode": 400 if error else 200}
def delegated(event):
    if len(event) > 2:
        return respond(True)
def literals(event, token=""):
    return {"statusCode": 200 if event.get("auth", "") == "hunter2" or token in ("hunter3", "hunter4") else 401}
def count():
    return table("users").scan(Select="COUNT")["Count"]
def layered(event):
    import middle
    if not middle.total():
        with open("/dev/null"):
            return {"statusCode": 404, "body": "layered"}
def intended(event):
    try:
        chr(-len(event))
    except ValueError:
        return {"statusCode": 400}
def unintended(event):
    try:
        1 / 0
    except Exception:
        return {"statusCode": 400}
def reject():
    raise ValueError("rejected")
def helper(event):
    if len(event) > 1:
        reject()
def asserted(event):
    assert not event
def unbound(event):
    for row in table("users").scan()["Items"]:
        last = row
    return last
def null(event):
    table("users").put_item(Item={"id": None})
def split(event):
    event["pathParameters"]["case"].split(" ")[1]
def assigned(event, text="{}"):
    text["id"] = 1
def sample(event):
    open(".env.dev")
def login(event):
    return __import__("elder").refuse_login()
def token(event):
    raise ValueError("Not enough segments")
def handler(event, context):
    return globals()[event["pathParameters"]["case"]](event)
def reordered(event):
    import elder
    elder.close(1, stream=2)
def unlisted(event):
    __import__("boto3").client("dynamodb", "eu-north-1").list_tables(ExclusiveStartTableName="users")["TableNames"][0]
def unset(event):
    import elder, os
    bucket = os.getenv("LINK_BUCKET")
    elder.match(bucket)
def unforeseen(event):
    import elder, os
    zone = os.getenv("SHOP_ZONE")
    elder.refuse(zone)
def demanded(event):
    import elder, os
    url = os.getenv("SHOP_URL")
    elder.connect(url)
def commented(event):
    divmod(1,  # a remark
           0)
def respelled(event):
    from parts import GPSDAO
def upload(event):
    import elder, tempfile
    file = tempfile.NamedTemporaryFile(dir="/tmp")
    elder.decode(file.name)
class Item:
    def __init__(self, name, price): pass
def constructed(event):
    __import__("elder").load(Item)
def optional(event):
    from wire import Socket
def dotted(event):
    import datetime.datetime
def fresh(event):
    try:
        table("users").get_item(Key={"id": "new"})["Item"]
    except Exception:
        pass
    return {"statusCode": 201, "body": "created"}
"""
ELDER: str = """import wire
def send(): wire.Link().proxies
def close(stream): stream.close()
def parse(settings): settings["boundary"].decode()
def refuse(value): raise TypeError("odd")
def connect(service_url): raise Exception("service_url is required")
def decode(path): raise OSError("no image")
def refuse_login(): return {"statusCode": 403, "body": '{"detail":"Invalid username/password."}'}
def load(kind):
    kind(name="a")
def match(text): raise TypeError("expected string or bytes-like object")  # as re does before Python 3.11
"""
STEPS: dict[str, str] = {
    "fresh": "/fresh 201",
    "demanded": "is required; because nothing sets SHOP_URL",
    "commented": "correct `divmod(1, 0)`",
    "respelled": "has no GPSDAO, write gps_dao",
    "upload": "no image; check that the file in `file.name` has content",
    "dotted": "write `from datetime import NAME`",
    "unforeseen": "if `zone` must not be None: because nothing sets SHOP_ZONE",
    "constructed": 'take the arguments that elder passes in `kind(name="a")`',
    "optional": "probably wire[fast]",
    "mismatch": "elder 1.0 probably does not fit wire 2.0; require elder>1.0",
    "wrong_object": "this arose in close() of elder",
    "library": "parse() of elder needs bytes; first convert `options['boundary']`",
    "reordered": "another release than elder 1.0",
    "unlisted": "create-table --table-name NAME --billing-mode PAY_PER_REQUEST",
    "own": "remove .decode()",
    "bodiless": "this GET request has no body",
    "whole": "taken; because len() at index.py:22 counts the fields",
    "items": "nobody; because the table users has no matching item",
    "raw": "to a string with .decode()",
    "unused": "has no retired there; remove it from the import",
    "unrouted": 'no branch accepts GET /unrouted; change the request or the condition so that `if event["httpMethod"] == "GET"',
    "refused": '`elif event["headers"].get("x-token"):`',
    "binary": 'open it with "wb"',
    "misnamed": "if it should use users instead",
    "listed": "ListUsers found nothing locally, create what the code looks for with --setup 'aws iam create-user --user-name VALUE'",
    "denied": 'denied the request; change the request or the data that `if event["headers"].get("authorization") == ...:`',
    "status": 'chosen; change the request or the data that `if event["path"]:`',
    "delegated": "so that `if len(event) > 2:`",
    "queried": "--setup 'aws logs create-log-group --log-group-name /shop/audit'",
    "cased": """`event["headers"]` has that key as 'Host'""",
    "divided": "write `//`",
    "renamed": "no other line uses what `import toolkit.tables as leftover` imports",
    "started": "--setup 'aws stepfunctions create-state-machine --name pay ",
    "limited": "so that `if len(event) > 3:`",
    "literals": '"") == ... or token in (...) else',
    "layered": "layered; because the table users has no matching item",
    "intended": "send a request that `chr(",
    "unintended": "correct `1 / 0`",
    "helper": "rejected; change the request or the data so that `if len(event) > 1:`",
    "asserted": "the data that `assert not event`",
    "unbound": "--setup; the code checks that in `for row",
    "null": "because the key id is None",
    "split": "the value is the request's path parameter case",
    "assigned": "parse it with json.loads(text)",
    "sample": "copy env-sample to .env.dev",
    "token": "the project creates tokens at sign.py:1",
    "login": "lambda-python manage.py createsuperuser",
    "unset": "--env LINK_BUCKET",
}
USERS: dict[str, object] = {"Type": "AWS::Serverless::SimpleTable", "Properties": {"TableName": "users"}}


class Blame(BuildCase):
    @full_only
    def test_hints_tell_similar_failures_apart(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "elder", "1.0", code=ELDER)
        wheel(self.wheels, "wire", "2.0", requires="absent; extra == 'fast'\nProvides-Extra: fast",
              code="class Link: pass\ntry:\n from absent import Socket\nexcept ImportError: pass")
        stack = template(Hello=python("/{case}", kind="Api", Timeout=60, MemorySize=512), Users=USERS)
        stack["Globals"] = {"Api": {"Auth": {"Authorizers": {"Staff": {"UserPoolArn": "arn:aws:1"}}}}}
        closed = {"Path": "/closed", "Method": "get", "Auth": {"Authorizer": "Staff"}}
        stack["Resources"]["Hello"]["Properties"]["Events"]["Closed"] = {"Type": "Api", "Properties": closed}
        dev = self.serve({"template.yaml": stack, "src/index.py": CODE, "src/requirements.txt": "elder\nwire", "sign.py": "jwt.encode({})",
                          "src/middle.py": "import index\ndef total():\n return index.count()", "env-sample": "",
                          "src/parts/__init__.py": "", "src/parts/gps_dao.py": "", "src/renaming.py": "import toolkit.tables as leftover"})
        (self.folder / ".gitignore").write_text("*.log", encoding="utf-16")
        for case, step in STEPS.items():
            dev.get("/Prod/" + case)
            dev.wait_for(step)
        self.assertNotIn("KeyError: 'Item'", dev.process.output)
        self.assertIn("Staff has no valid user pool", command("token", "--authorizer", "Staff", folder=self.folder).stderr)

    def test_an_error_without_a_line_of_the_project_names_the_view(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "web", "1.0", code="def serve(view): return lambda event, context: view()['status']")
        dev = self.serve({"template.yaml": template(Hello=python()), "src/requirements.txt": "web",
                          "src/index.py": "import web\ndef home(): pass\nhandler = web.serve(home)"})
        dev.get("/hello")
        dev.wait_for("check what home() at index.py:2 takes and returns")

    def test_the_condition_is_named_although_the_framework_removes_the_traceback(self) -> None:
        code = """def find(event):
    if "id" not in event:
        raise LookupError("no such item")
def handler(event, context):
    try:
        find(event)
    except LookupError as error:
        error.__traceback__ = None
        return {"statusCode": 404, "body": str(error)}
"""
        dev = self.serve({"template.yaml": template(Hello=python()), "src/index.py": code})
        self.assertEqual(dev.get("/hello").status, 404)
        dev.wait_for("hint: index.py:3: LookupError")
        self.assertRegex(dev.process.output, 'LookupError: no such item; .*`if "id" not in event:`')

    def test_a_tool_blames_the_data_only_for_an_error_in_the_project(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "aws_cdk_lib", "1.0", code="def synth(): {}['inner']")
        for code, step in {"import aws_cdk_lib\naws_cdk_lib.synth()": "app.py:2: this arose in synth()",
                           "sizes = {'dev': 1}\nsizes['prod']": "app.py:2: `sizes` has only 'dev'"}.items():
            folder = self.project({"cdk.json": {"app": "python app.py"}, "app.py": code, "requirements.txt": "aws-cdk-lib"})
            self.assertIn(step, command("dev", folder=folder, environment=self.environment).stderr)

    def test_an_import_that_fails_inside_a_package_names_its_release(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "elder", "1.0", code="assert not 'supported'")
        dev = self.serve({"template.yaml": template(Hello=python()), "src/requirements.txt": "elder", "src/index.py": "import elder"})
        dev.get("/hello")
        dev.wait_for("elder 1.0 fails to load on Python 3.")

    def test_an_unset_variable_does_not_move_a_cdk_application_to_production(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "aws_cdk_lib", "1.0", code="def try_get_context(name): pass")
        unset = "int(os.getenv('SHARDS'))"
        for default, mistake, is_used in (("", unset, True), (" or 'dev'", unset, False), (" or 'dev'", "{'prod': 1}[stage]", True)):
            code = f"import os, aws_cdk_lib\nstage = aws_cdk_lib.try_get_context('env'){default}\n{mistake}"
            folder = self.project({"cdk.json": {"app": "python app.py"}, "app.py": code, "requirements.txt": "aws-cdk-lib",
                                   "README.md": "```\ncdk deploy -c env=prod\n```"})
            done = command("dev", folder=folder, environment=self.environment)
            self.assertEqual("pass --env SHARDS=" in done.stderr, mistake == unset)
            self.assertEqual("context:env=prod" in done.stdout + done.stderr, is_used)

    def test_a_validation_expression_that_no_audience_matches_is_named(self) -> None:
        users = {"UserPoolArn": "arn:aws:cognito-idp:us-east-1:000000000000:userpool/us-east-1_abcdefghi",
                 "Identity": {"ValidationExpression": "^Bearer [a-z]+$"}}
        event = {"Type": "Api", "Properties": {"Path": "/hello", "Method": "GET", "Auth": {"Authorizer": "Users"}}}
        stack = template(Hello=python(Events={"Get": event})) | {"Globals": {"Api": {"Auth": {"Authorizers": {"Users": users}}}}}
        dev = self.serve({"template.yaml": stack, "src/index.py": CODE})
        token = command("token", folder=self.folder).stdout.strip()
        self.assertEqual(dev.get("/Prod/hello", [("Authorization", token)]).status, 401)
        dev.wait_for("validation expression must match the token's `aud`")

    def test_a_hint_names_all_absent_imports(self) -> None:
        dev = self.serve({"template.yaml": template(Hello=python()), "src/near.py": "",
                          "src/index.py": "import far\nimport csv\nimport near\nfrom remote.forms import Form"})
        dev.get("/hello")
        dev.wait_for("not installed either: remote")
        write(self.folder, {"src/requirements.txt": "", "src/index.py": "import strawberry\nimport distant"})
        dev.get("/hello")
        dev.wait_for("not installed either: distant")
        self.assertIn("the package for strawberry is strawberry-graphql", dev.process.output)

    def test_warnings_at_the_start_name_their_cause_once(self) -> None:
        upload = {"s3": {"bucket": "<your bucket>", "existing": True}}
        functions = {name: {"handler": "index.handler", "runtime": "nodejs4.3", "environment": {"USERS_TABLE": "users"},
                            "events": [{"httpApi": "GET /" + name}]} for name in "ab"}
        functions["c"] = {"handler": "index.handler", "events": [upload, {"httpApi": "GET /"}], "environment": "${file(env.yml):dev}"}
        resources = {"Conditions": {"Never": {"Fn::Equals": ["a", "b"]}},
                     "Resources": {"Users": USERS | {"Type": "AWS::DynamoDB::Table", "Condition": "Never"}}}
        service = {"service": "shop", "provider": {"name": "aws", "runtime": PYTHON}, "functions": functions, "resources": resources}
        output = self.serve({"serverless.yml": service, "index.py": CODE, "index.js": ""}).process.output
        for text in ("the matching version", '"<your bucket>" is not a valid bucket name', "create the absent file env.yml",
                     "its condition Never is false", "no template creates the table users"):
            self.assertEqual(output.count(text), 1, f"{text}: {output}")
        self.assertNotIn("needs a queue", output)

    def test_a_named_sample_leads_to_the_settings_and_does_not_replace_them(self) -> None:
        samples = {"zappa_settings_example.json": "zappa_settings.json", ".chalice/config.json.template": ".chalice/config.json"}
        folder = self.project(dict.fromkeys(samples, "{}"))
        for sample, settings in samples.items():
            result = command("dev", sample, folder=folder)
            self.assertEqual(result.returncode, 1)
            self.assertIn(f"`cp {sample} {settings}`", result.stderr)
            write(folder, {settings: "{}"})
            self.assertIn(f"; name {settings} instead", command("dev", sample, folder=folder).stderr)


if __name__ == "__main__":
    unittest.main()
