"""`tidegate dev --setup` runs a project's own scripts that load data."""
import json
import re
import shlex
import shutil
import venv

from support.harness import ROOT, full_only
from support.registries import BuildCase, wheel
from support.serverless import Project, command, function, template
from test_build import python
from test_dev_resources import IDS, TABLE, Case, project, resource, sub

SILENT_SERVER = """import os, select, socket, tidegate_project
def connections():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        port = str(silent.getsockname()[1])
        os.environ.update(TIDEGATE_AWS_REDIRECT=port, AWS_ENDPOINT_URL="http://127.0.0.1:" + port)
        tidegate_project.await_server()
        return len(select.select([silent], [], [], 0.2)[0])
def handler(event, context):
    __import__("boto3").client("s3")
    tidegate_project.SERVER_DEADLINE = 0
    return [connections(), connections()]
"""
SEED = """import boto3
[stack] = boto3.client("cloudformation").describe_stacks(StackName="shop")["Stacks"]
outputs = {each["OutputKey"]: each["OutputValue"] for each in stack["Outputs"]}
boto3.resource("dynamodb").Table(outputs["Items"]).put_item(Item={"id": outputs["Text"]})
"""
MODELS = """class ByBuyer(GlobalSecondaryIndex):
    class Meta:
        index_name = "buyers"
    buyer = UnicodeAttribute(hash_key=True)
    day = NumberAttribute(range_key=True)
class Sale(Model):
    class Meta:
        table_name = "sales"
    day = NumberAttribute(range_key=True)
    shop = UnicodeAttribute(hash_key=True, attr_name="PK")
    by_buyer = ByBuyer()
"""
CALLS = """users = db.Table("users")
users.get_item(Key={"user": a})
db.Table("orders").query(KeyConditionExpression=Key("time").gt(b) & Key("user").eq(a))
db.Table("notes").query(KeyConditionExpression=Key("user").eq(a))
db.Table("notes").query(IndexName="i", KeyConditionExpression=Key("user").eq(a) & Key("time").gt(b))
visits.get_item(Key={"day": a, "page": b})
visits.query(KeyConditionExpression=Key("page").eq(b))
"""


class InferredKeys(Case):
    def test_a_table_gets_its_own_key_and_a_replaced_item_is_reported(self):
        dev = self.serve(project() | {"calls.py": CALLS})
        self.probe("[table('orders').put_item(Item={'user': 'a', 'time': time}) for time in (1, 2)]")
        self.assertEqual(self.probe("table('orders').scan()['Count']"), 2)
        dev.wait_for("the key in the code (user, time)")
        self.probe("table('orders').get_item(Key={'user': 'a'})", 500)
        dev.wait_for("the table orders omits the sort key time")
        query = "table('orders').query(IndexName='by-time', KeyConditionExpression=%s)['Count']"
        key = "__import__('boto3').dynamodb.conditions.Key"
        self.assertEqual(self.probe(query % f"{key}('time').eq(2)"), 1)
        self.assertEqual(self.probe(query % f"{key}('time').eq(2) & {key}('user').begins_with('b')"), 0)
        self.assertEqual(self.probe(query % f"{key}('user').eq('a'), ConsistentRead=True"), 2)
        dev.wait_for("gets its key from the query (time, user)")
        self.probe(query % f"{key}('time').eq('2')", 500)
        dev.wait_for("a query of the index by-time gives time the type S, but the table orders has it as N")
        self.assertIn("ResourceNotFound", self.probe("table('notes').put_item(Item={'user': 'a', 'time': 1})", 500))
        self.assertNotIn("and no index", dev.process.output)
        # The only spare key could be that of `notes`.
        visit = "table('visits').put_item(Item={'day': 1, 'page': 'a'})"
        self.probe(visit, 500)
        dev.wait_for("create-table --table-name visits")
        (self.folder / "calls.py").write_text(CALLS.replace("notes", "orders"))
        self.probe(visit)
        dev.wait_for("the key in the code (page, day)")
        self.probe("[table('users').put_item(Item={'user': 'a', 'time': time}) for time in (1, 2)]")
        dev.wait_for("a write replaced an item of the table users")
        self.assertEqual(dev.process.output.count("a write replaced"), 1)
        # The last key stands for the table that the probe opens.
        calls = ["db.Table(config.NAME).put_item(Item=cart)", "db.Table(NAME).get_item(Key={'cart': 1})", "any.get_item(Key={'id': 1})"]
        (self.folder / "calls.py").write_text("\n".join(calls))
        self.probe("table('carts').put_item(Item={'cart': 1})")
        dev.wait_for("the key in the code (cart)")


class Advice(Case):
    @full_only
    def test_a_misspelled_reference_and_the_absent_table_of_a_transaction_are_named(self):
        dev = self.serve(project({"EVENTS": {"Ref": "EventsTable"}}, Table=TABLE, ReportEventsTable=TABLE))
        self.assertRegex(dev.process.output, r"template.yaml:\d+:\d+: EventsTable is neither .* write ReportEventsTable")
        puts = "[{'Put': {'TableName': name, 'Item': {'id': {'S': 'a'}}}} for name in (env['Table'], 'absent')]"
        self.probe(f"aws('dynamodb').transact_write_items(TransactItems={puts})", 500)
        dev.wait_for("warning: the code uses the table absent,")

    @full_only
    def test_the_command_for_a_table_has_its_whole_key(self):
        dev = self.serve(project() | {"models.py": MODELS, "calls.py": "key = {'a': a, 'b': b}\ntable.get_item(Key=key)\n" * 2})
        key = "KeySchema=[dict(AttributeName='id', KeyType='HASH')], AttributeDefinitions=[dict(AttributeName='id', AttributeType='S')]"
        self.probe("[table('checked').wait_until_not_exists(), table('checked').meta.client.create_table("
                   f"TableName='checked', BillingMode='PAY_PER_REQUEST', {key})][0]")
        for name in ("sales", "other"):
            self.probe(f"table('{name}').load()", 500)
        dev.wait_for("warning: the code uses the table other,")
        self.assertIn("that key is incomplete: replace KEY", dev.process.output)
        self.assertNotIn("warning: the code uses the table checked,", dev.process.output)
        self.probe("table('third').put_item(Item={'day': 1, 'tags': [], 'name': 'a'})", 500)
        dev.wait_for("attributes include day (N), name (S)")
        [advised] = shlex.split(re.findall("warning: .* table sales,.* --setup (.*)", dev.process.output)[0])
        (self.folder / "README.md").write_text(advised)
        self.probe("[table('sales').put_item(Item={'PK': 'a', 'day': day, 'buyer': 'b'}) for day in (1, 2)]")
        self.assertEqual(self.probe("table('sales').scan(IndexName='buyers')['Count']"), 2)
        self.probe("table('other').put_item(Item={'a': 1, 'b': 2})")
        dev.wait_for("the key in the code (a, b)")
        (self.folder / "models.py").write_text(MODELS.replace("sales", "refunds").replace("PK", "edited"))
        self.probe("table('refunds').load()", 500)
        dev.wait_for("--key-schema AttributeName=edited,")
        for name in ("models.py", "calls.py"):
            (self.folder / name).unlink()
        query = "table('pets').query(IndexName='ages', KeyConditionExpression='age = :a', ExpressionAttributeValues={':a': 3})['Count']"
        self.probe(query, 500)
        dev.wait_for("IndexName=ages")
        (self.folder / "README.md").write_text(re.findall("table pets,.* --setup '([^']*)", dev.process.output)[0].replace("KEY", "id"))
        self.probe("table('pets').put_item(Item={'id': 'a', 'age': 3})")
        self.assertEqual(self.probe(query), 1)

    @full_only
    def test_what_differs_from_a_deployment_is_named(self):
        schema = {"TableName": "counters", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}], "BillingMode": "PAY_PER_REQUEST",
                  "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]}
        arguments = ", ".join(f"{name}={value!r}" for name, value in schema.items())
        module = f"import boto3\ndef load(): boto3.resource('dynamodb').create_table({arguments}).put_item(Item={{'id': 'first'}})\n"
        files = project(Odd=resource("Serverless::SimpleTable", TableName="${self.name}"), Net=resource("EC2::VPC"),
                        Part=resource("EC2::Subnet"))
        self.folder = self.enterContext(Project(files | {"set up.py": module + "load()", "db.py": module.replace("counters", "gauges")}))
        with self.start() as dev:
            self.assertIn('the table Odd has the name "${self.name}", which DynamoDB refuses', dev.process.output)
            self.assertRegex(dev.process.output, "skipped network resources of AWS::EC2, .*: Net, Part")
            self.assertEqual(self.probe("table('counters').scan()['Count']"), 0)
            self.probe("table('gauges').scan()['Count']")
            dev.wait_for("created as in db.py\n")
        with self.start(*shlex.split(re.findall("this script writes, start with (.*)", dev.process.output)[0])):
            self.assertEqual(self.probe("table('counters').scan()['Count']"), 1)

    @full_only
    def test_the_local_reply_for_the_public_address_has_a_warning(self):
        dev = self.serve(project())
        self.assertEqual(self.probe("fetch(env['AWS_ENDPOINT_URL'], headers={'Host': 'checkip.amazonaws.com'})"), "127.0.0.1\n")
        dev.wait_for("warning: `dev` answers for checkip.amazonaws.com")


class FirstCalls(Case):
    @full_only
    def test_the_printed_command_for_a_user_has_the_scopes(self):
        files = project(Pool=resource("Cognito::UserPool"), Client=resource("Cognito::UserPoolClient", UserPoolId={"Ref": "Pool"}))
        files["template.yaml"]["Globals"] = {"HttpApi": {"Auth": {"DefaultAuthorizer": "Users", "Authorizers": {"Users": {
            "IdentitySource": "$request.header.Authorization", "AuthorizationScopes": ["shop/read"],
            "JwtConfiguration": {"issuer": sub("${Pool.ProviderURL}"), "audience": [{"Ref": "Client"}]}}}}}}
        dev = self.serve(files)
        [printed] = re.findall("token --user .*", dev.process.output)
        for text, status in ((printed, 200), ("token --user ada --access-token", 403)):
            token = command(*text.split(), folder=self.folder).stdout.strip()
            fields = [("Content-Type", "text/plain"), ("Authorization", "Bearer " + token)]
            self.assertEqual(dev.get("/probe", fields, "POST", b"1").status, status)

    @full_only
    def test_a_false_condition_is_named(self):
        stack = template(Hello=python(), Present=TABLE, Absent=TABLE | {"Condition": "Both"}, Off=python("/off") | {"Condition": "Europe"})
        stack["Parameters"] = {"Stage": {"Type": "String", "Default": "dev"}}
        stack["Conditions"] = {"Europe": {"Fn::Equals": [{"Ref": "AWS::Region"}, "eu-west-1"]},
                               "Both": {"Fn::And": [{"Condition": "Europe"}, {"Fn::Equals": [{"Ref": "Stage"}, "prod"]}]}}
        output = self.serve({"template.yaml": stack, "src/index.py": ""}).process.output
        self.assertIn("its condition Both is false: Absent; if you need it, change the condition with --parameter", output)
        self.assertIn("its condition Europe is false: Off;", output)
        self.assertNotIn("not part of an API", output)

    @full_only
    def test_the_server_starts_with_a_function_that_has_a_client(self):
        # Without its Python, the server reports each start.
        for service, starts in (("lambda", False), ("s3", True)):
            files = project() | {"src/probe.py": f"import boto3\nboto3.client('{service}')\ndef handler(event, context): return 1"}
            dev = self.serve(files, TIDEGATE_MINISTACK_PYTHON="/bin/false")
            self.probe("")
            dev.wait_for("cannot start the local AWS server" if starts else "POST /probe 200")
            self.assertEqual("cannot start the local AWS server" in dev.process.output, starts)

    def test_the_server_starts_before_a_handler_creates_its_client(self):
        code = "import boto3\ndef handler(event, context): return 1\ndef later(): boto3.resource('dynamodb')"
        files = {"src/index.py": code, "template.yaml": template(Hello=python())}
        files["template.yaml"]["Resources"]["Hello"]["Properties"]["Handler"] = "index.handler"
        dev = self.serve(files, TIDEGATE_MINISTACK_PYTHON="/bin/false")
        self.assertEqual(dev.get("/hello").status, 200, dev.process.output)
        dev.wait_for("cannot start the local AWS server")

    def test_only_one_start_waits_for_a_silent_server(self):
        self.serve(project() | {"src/probe.py": SILENT_SERVER})
        self.assertEqual(self.probe(""), [1, 0])

    @full_only
    def test_hints_name_the_script_the_layer_and_the_edit(self):
        steps = {"boto3.client('dynamodb').scan(TableName=os.environ['Items'])['Items'][0]":
                 "--setup 'python3 scripts/seed.py' or 'bash scripts/seed.sh' or 'lambda-python scripts/seed_more.py'\n",
                 "import plots": "without a layer that may have plots", "import wrapper": "without a layer that may have wrapped",
                 "from .near import name": "write `from near import` for `from .near import`",
                 "event['stocks']": """--payload '{"stocks": ...}'"""}
        cases = "".join(f"    if event['body'] == '{index}':\n        {code}\n" for index, code in enumerate(steps))
        files = project(Items=TABLE) | {"scripts/seed.py": SEED, "scripts/seed_users.py": "users.put_item()",
                                        "scripts/seed.sh": "aws dynamodb put-item --table-name items",
                                        "scripts/seed_more.py": "import json, wrapper\nwrapper.items.put_item()",
                                        "src/probe.py": "import boto3, os\ndef handler(event, context):\n" + cases}
        files["src/wrapper.py"] = """exec("try: import wrapped\\nexcept ImportError: raise ImportError('it needs more')")"""
        files["template.yaml"]["Resources"]["Probe"]["Properties"]["Layers"] = ["arn:aws:lambda:us-east-1:123456789012:layer:plots:1"]
        dev = self.serve(files)
        for index, step in enumerate(steps.values()):
            self.probe(str(index), 500)
            dev.wait_for(step)


class Outputs(Case):
    def test_a_script_finds_its_table_in_the_outputs_of_the_stack(self):
        files = project(Table=TABLE) | {"seed.py": SEED, "samconfig.toml": '[default.global.parameters]\nstack_name = "shop"'}
        outputs = {"Items": {"Value": {"Ref": "Table"}}, "Text": {"Value": "<a&b>"}}
        files["template.yaml"] = json.dumps(files["template.yaml"] | {"Outputs": outputs})
        files["secret.py"] = "import boto3\nboto3.client('secretsmanager').create_secret(Name='a', SecretString='b')"
        self.serve(files, "--setup", "python3 seed.py", "--setup", "python3 secret.py && python3 secret.py")
        self.assertIn("ignore this or leave out this --setup", self.dev.process.output)
        self.assertEqual(self.probe(IDS), ["<a&b>"], self.dev.process.output)
        self.assertIn("does not exist; `dev` serves shop", self.probe("aws('cloudformation').describe_stacks(StackName='shpo')", 500))

    def test_a_secret_is_found_by_the_arn_that_it_has_in_another_account(self):
        self.serve(project(Table=TABLE))
        self.probe("[aws('secretsmanager').create_secret(Name=each, SecretString='b')['Name'] for each in ('a', 'a-Qx1Zpw')]")
        read = "aws('secretsmanager').get_secret_value(SecretId='arn:aws:secretsmanager:eu-west-3:111122223333:secret:%s')['Name']"
        for given, name in {"a": "a", "a-Qx1Zpw": "a-Qx1Zpw", "a-r7TbKe": "a"}.items():
            self.assertEqual(self.probe(read % given), name)
        self.assertIn("ResourceNotFound", self.probe(read % "a-config", 500))


class Packages(BuildCase):
    @full_only
    def test_only_lambda_python_gets_the_packages_of_the_functions(self):
        self.use_any_installer()
        wheel(self.wheels, "boto3", "1.99")
        wheel(self.wheels, "shelf", "3.1")
        script = "import os, sys, shelf, boto3, index\nprint(sys.argv[1], 'got', shelf.VERSION, os.environ['LAMBDA_TASK_ROOT'][-3:])"
        files = {"template.yaml": template(Hello=python()), "src/index.py": "", "src/requirements.txt": "shelf", "seed.py": script,
                 "src/seed.py": "", "src/manage.py": script}
        dev = self.serve(files, "--setup", "lambda-python seed.py first; python3 seed.py second", "--setup", "python3 seed.py third",
                         "--setup", "lambda-python manage.py fourth", "--setup", "lambda-python -c 'import other'")
        self.assertIn("begin the command with PYTHONPATH=$PYTHONPATH:FOLDER", dev.process.output)
        self.assertEqual(set(re.findall(r"(\w+) got 3.1 src", dev.process.output)), {"first", "fourth"})
        self.assertEqual(dev.process.output.count("write --setup 'lambda-python SCRIPT'"), 1)

    @full_only
    def test_python_stands_for_python3(self):
        if shutil.which("python", path="/usr/bin:/bin"):
            self.skipTest("this system has `python`")
        wheel(self.wheels, "boto3", "1.99")
        self.environment["PATH"] = "/usr/bin:/bin"
        dev = self.serve({"template.yaml": template(Hello=function()), "src/index.js": ""}, "--setup", "python -c 'print(6 * 7, True)'")
        self.assertIn("42 True", dev.process.output)

    @full_only
    def test_a_command_gets_the_aws_cli_if_the_machine_lacks_it(self):
        if shutil.which("aws", path="/usr/bin:/bin"):
            self.skipTest("this system has `aws`")
        wheel(self.wheels, "boto3", "1.99")
        # This wheel loads the real CLI from the tests' environment.
        [packages] = ROOT.glob("var/test/venv/lib/*/site-packages")
        wheel(self.wheels, "awscli", "1.99", code=f"import sys\nsys.path[0] = '{packages}'\ndel sys.modules['awscli']\nimport awscli")
        self.environment["PATH"] = "/usr/bin:/bin"
        script = "aws ssm put-parameter --no-cli-pager --name a --type String --value http://127.0.0.1:9/b\naws ssm get-parameter --name a"
        files = {"template.yaml": template(Hello=function()), "src/index.js": "", "json.py": "raise SystemExit", "set up.sh": script}
        dev = self.serve(files, "--setup", "sh 'set up.sh'")
        self.assertIn('"Value": "http://127.0.0.1:9/b"', dev.process.output)

    @full_only
    def test_a_script_gets_boto3_unless_it_has_its_own(self):
        wheel(self.wheels, "boto3", "1.99")
        venv.create(self.cache / "bare", symlinks=True)
        self.environment["PATH"] = f"{self.cache}/bare/bin:{self.environment['PATH']}"
        script = "import boto3\nprint('got', boto3.VERSION)\nimport absent"
        files = {"template.yaml": template(Hello=function()), "src/index.js": "", "seed.py": script, "own/boto3.py": "VERSION = 'own'"}
        dev = self.serve(files, "--setup", "python3 seed.py", "--setup", "PYTHONPATH=$PYTHONPATH:own python3 seed.py")
        for text in ("got 1.99", "got own", "use a Python that has the module"):
            self.assertIn(text, dev.process.output)
