"""The local AWS server of `tidegate dev`. Each test runs in a network namespace, so a broken guard reaches nothing."""
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import unittest
import urllib.parse

from support.harness import ROOT, full_only, wait_until
from support.machines import Machine
from support.moto_server import Moto
from support.serverless import WITH_FRAMEWORKS, Dev, Project, command, function, get, returning, template, write

# Evaluates the expression that a test sends.
PROBE = """
import json, os, urllib.request, boto3, urllib3
from botocore.config import Config
aws, env = boto3.client, os.environ
def table(name="Table", **options): return boto3.resource("dynamodb", **options).Table(env.get(name, name))
def fetch(url, **options): return urllib.request.urlopen(urllib.request.Request(url, **options)).read().decode()
def handler(event, context):
    try:
        return {"statusCode": 200, "body": json.dumps(eval(event["body"]), default=str)}
    except Exception as error:
        return {"statusCode": 500, "body": repr(error)}
def echo(event, context): return {"got": event}
def trigger(event, context):
    if event["userName"] == "banned": raise ValueError("not welcome")
    table().put_item(Item={"id": event["triggerSource"]})
    return event
"""
TABLE = {"Type": "AWS::Serverless::SimpleTable"}
IDS = "sorted(item['id'] for item in table().scan()['Items'])"


def resource(kind, **properties):
    return {"Type": "AWS::" + kind, "Properties": properties}


def sub(text):
    return {"Fn::Sub": text}


def python(handler, **properties):
    return function(Runtime="python3.11", Handler="probe." + handler, MemorySize=1024, Timeout=60, **properties)


def project(variables=None, **resources):
    """The probe has each resource's `Ref` in a variable of the same name."""
    names = {name: {"Ref": name} for name in resources}
    probe = python("handler", path="/probe", event={"Method": "post"}, Environment={"Variables": {**names, **(variables or {})}})
    return {"template.yaml": template(Probe=probe, **resources), "src/probe.py": PROBE}


class Case(unittest.TestCase):
    def setUp(self):
        self.enterContext(Machine(self).network())

    def serve(self, files, *arguments, **environment):
        self.folder = self.enterContext(Project(files))
        self.dev = self.enterContext(self.start(*arguments, **environment))
        return self.dev

    def start(self, *arguments, **environment):
        self.dev = Dev(self.folder, *arguments, environment={**WITH_FRAMEWORKS, **environment})
        return self.dev

    def probe(self, expression, status=200):
        response = self.dev.get("/probe", [("Content-Type", "text/plain")], "POST", expression.encode())
        self.assertEqual(response.status, status, f"{response.body}\n{self.dev.process.output[-3000:]}")
        return json.loads(response.body) if status == 200 else response.body.decode()


class ScheduleGroups(Case):
    @full_only
    def test_a_function_finds_the_declared_groups(self):
        kind = "Scheduler::ScheduleGroup"
        self.serve(project({"ARN": sub("${Plain.Arn}")}, Named=resource(kind, Name="expiry"), Plain=resource(kind)))
        self.assertEqual(self.probe("aws('scheduler').get_schedule_group(Name=env['Named'])['Name']"), "expiry")
        self.assertEqual(*self.probe("aws('scheduler').get_schedule_group(Name=env['Plain'])['Arn'], env['ARN']"))


class Resources(Case):
    def test_resources_refer_to_each_other_and_functions_use_them(self):
        states = {"StartAt": "a", "States": {"a": {"Type": "Task", "Resource": "${Target}", "End": True}}}
        dev = self.serve(project(
            {"WORD": sub("{{resolve:secretsmanager:${Secret}:SecretString:word}}"), "CDN": sub("${Cdn.DomainName}")},
            Link=resource("SNS::Subscription", TopicArn={"Ref": "Topic"}, Protocol="sqs", Endpoint=sub("${Queue.Arn}"),
                          RawMessageDelivery=True),
            Queue=resource("SQS::Queue", RedrivePolicy={"deadLetterTargetArn": sub("${Dead.Arn}"), "maxReceiveCount": 3}),
            Dead=resource("SQS::Queue"), Ordered=resource("SQS::Queue", FifoQueue=True), Topic=resource("SNS::Topic"),
            Bucket=resource("S3::Bucket"), Secret=resource("SecretsManager::Secret", SecretString='{"word": "sesame"}'),
            Setting=resource("SSM::Parameter", Type="String", Value={"Ref": "Bucket"}), Cdn=resource("CloudFront::Distribution"),
            Bus=resource("Events::EventBus", Name="orders"), Stream=resource("Kinesis::Stream", ShardCount=1), Key=resource("KMS::Key"),
            Echo=python("echo"), Table=TABLE,
            Machine=resource("Serverless::StateMachine", Definition=states, DefinitionSubstitutions={"Target": sub("${Echo.Arn}")})),
            "--value", "Table=chosen")
        self.assertRegex(dev.process.output, r"table Table +chosen")
        self.assertEqual(self.probe(f"env['WORD'], env['CDN'], env['Ordered'][-5:], {IDS}"),
                         ["sesame", "cdn.domainname.invalid", ".fifo", []])
        self.probe("aws('sns').publish(TopicArn=env['Topic'], Message='news')")
        self.assertEqual(self.probe("aws('sqs').receive_message(QueueUrl=env['Queue'], WaitTimeSeconds=15)")["Messages"][0]["Body"], "news")
        self.assertTrue(self.probe("aws('ssm').get_parameter(Name=env['Setting'])['Parameter']['Value'] == env['Bucket']"))
        url = urllib.parse.urlsplit(self.probe("aws('s3', config=Config(signature_version='s3v4'))"
                                               ".generate_presigned_url('put_object', {'Bucket': env['Bucket'], 'Key': 'a b'})"))
        with socket.create_connection(("127.0.0.1", url.port)) as impatient:
            # The flag holds the request back until the socket is closed.
            impatient.send(b"GET / HTTP/1.0\r\nHost: localhost\r\n\r\n", socket.MSG_MORE)
        for host, origin, status in ((url.netloc, "https://other.test", 403), ("other.test", "http://localhost", 403),
                                     (url.netloc, "http://localhost:5173", 200)):
            self.assertEqual(get(url.port, f"{url.path}?{url.query}", [("Origin", origin)], "PUT", b"picture", host=host).status, status)
        self.assertEqual(self.probe("aws('s3').get_object(Bucket=env['Bucket'], Key='a b')['Body'].read().decode()"), "picture")
        run = self.probe("aws('stepfunctions').start_execution(stateMachineArn=env['Machine'], input='{\"n\": 1}')")["executionArn"]
        output = wait_until(lambda: self.probe(f"aws('stepfunctions').describe_execution(executionArn='{run}')").get("output"),
                            "an end", 60)
        self.assertEqual(json.loads(output), {"got": {"n": 1}})
        self.assertNotIn("accepts only the user", dev.process.output)
        for address in (url.netloc, f"127.0.0.1:{dev.port}/.tidegate/lambda/2015-03-31/functions"):
            other = subprocess.run(["curl", "-si", "--noproxy", "*", address], user=65534, capture_output=True, text=True, timeout=30)
            self.assertIn("HTTP/1.1 403", other.stdout)
        dev.wait_for("accepts only the user")

    def test_data_survives_a_kill_and_a_refused_edit_until_a_reset(self):
        self.folder = self.enterContext(Project(project(Table=TABLE)))
        self.addCleanup(self.start().__enter__().process.kill)
        self.probe("table().put_item(Item={'id': 'kept'})")
        self.dev.process.kill()
        with self.start() as dev:
            write(self.folder, project(Table=resource("Serverless::SimpleTable", PrimaryKey={"Name": "other", "Type": "Number"}),
                                       New=TABLE))
            self.assertEqual(self.probe(f"{IDS}, table('New').item_count"), [["kept"], 0])
            dev.wait_for("--reset")
        with self.start("--reset"):
            self.assertEqual(self.probe(f"{IDS}, table().key_schema[0]['AttributeName']"), [[], "other"])

    def test_a_server_that_is_killed_comes_back_with_what_it_saved(self):
        dev = self.serve(project(Table=TABLE))
        self.probe("table().put_item(Item={'id': 'saved-item'})")
        state = pathlib.Path(os.environ["XDG_STATE_HOME"])
        wait_until(lambda: any("saved-item" in file.read_text() for file in state.rglob("dynamodb.json")), "a save", 60)
        port = self.probe("env['AWS_ENDPOINT_URL']").rpartition(":")[2]
        holders = subprocess.run(["ss", "-ltnp", f"sport = {port}"], capture_output=True, text=True, check=True).stdout
        os.kill(int(re.search(r'"python[^"]*",pid=(\d+)', holders)[1]), signal.SIGKILL)
        dev.wait_for("server ended")
        self.assertEqual(self.probe(IDS), ["saved-item"])

    @full_only
    def test_undeclared_resources_are_named_and_can_be_supplied(self):
        files = {**project(), "extra.yaml": template(Extra=resource("Serverless::SimpleTable", TableName="extra"))}
        dev = self.serve(files, "--resources", "extra.yaml", "--setup", "exit 3",
                         "--setup", f"{ROOT}/var/test/venv/bin/aws s3 mb s3://uploads")
        self.assertIn("exit code 3", dev.process.output)
        self.assertEqual(self.probe("table('extra').item_count, aws('s3').list_objects_v2(Bucket='uploads')['KeyCount']"), [0, 0])
        for kind, call in (("table", "table('absent').scan()"), ("bucket", "aws('s3').get_object(Bucket='absent', Key='k')"),
                           ("queue", "aws('sqs').get_queue_url(QueueName='absent')")):
            self.probe(call, 500)
            dev.wait_for(f"{kind} absent")

    def test_what_triggers_and_variables_name_is_created(self) -> None:
        topic = "arn:aws:sns:eu-west-1:123456789012:news"
        files = project({"TOPIC": topic, "UPLOAD_BUCKET": "uploads", "JOBS": {"Fn::ImportValue": "base-JobQueueUrl"}, "TABLE": "people"})
        events = {"Job": {"Type": "SQS", "Properties": {"Queue": {"Fn::ImportValue": "base-JobQueueArn"}}},
                  "News": {"Type": "SNS", "Properties": {"Topic": topic}}}
        files["template.yaml"]["Resources"]["Worker"] = python("work", Events=events)
        files["src/probe.py"] += "def work(event, context): print(event)"
        dev = self.serve(files)
        self.probe("aws('sqs').send_message(QueueUrl=env['JOBS'], MessageBody='a-job'), aws('s3').put_object(Bucket='uploads', Key='k'), "
                   "aws('sns').publish(TopicArn=env['TOPIC'], Message='a-headline')")
        dev.wait_for("a-job")
        dev.wait_for("a-headline")
        advice = re.search(r"--setup '(aws dynamodb .*)'", dev.process.output)[1].split()
        keys = {"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test", "AWS_DEFAULT_REGION": "us-east-1"}
        subprocess.run([ROOT / "var/test/venv/bin/aws", *advice[1:], "--endpoint-url", self.probe("env['AWS_ENDPOINT_URL']")],
                       env={**keys, "AWS_EC2_METADATA_DISABLED": "true"}, check=True, capture_output=True)
        self.assertEqual(self.probe("table('people').item_count"), 0)

    @full_only
    def test_code_for_dynamodb_local_gets_its_table_if_the_key_is_unambiguous(self) -> None:
        model = "table.get_item(Key={'owner': a, 'number': b})\nkey = {'id': a}\nother.get_item(Key=key)"
        mapped = "class Sale(Model):\n day = Text(range_key=True)\n shop = Text(hash_key=True, attr_name='PK')"
        self.serve({**project(), "src/model.py": model, "src/mapped.py": mapped})
        self.probe("table('sales').put_item(Item={'day': 'a', 'PK': 'b', 'sum': 1})")
        self.assertEqual(self.probe("[key['AttributeName'] for key in table('sales').key_schema]"), ["PK", "day"])
        notes = "table('notes', endpoint_url='http://localhost:8000')"
        self.assertEqual(self.probe(notes.replace("localhost", "docker.for.mac.localhost") + ".scan()['Items']"), [])
        self.assertEqual(self.probe(notes + ".scan()['Items']"), [])
        self.assertIn("ResourceNotFound", self.probe(notes + ".put_item(Item={'id': 'a', 'owner': 'ada', 'number': 1})", 500))
        self.probe(f"[{notes}.put_item(Item=dict(number=number, owner='ada')) for number in (1, 2)]")
        self.assertEqual(self.probe("table('notes').scan()['Count'], table('notes').key_schema[0]['AttributeName']"), [2, "owner"])
        listening = f"http://127.0.0.1:{self.dev.port}"
        self.assertEqual(self.probe(f"aws('dynamodb', endpoint_url='{listening}').meta.endpoint_url"), listening)
        write(self.folder, project(Table=TABLE))
        self.assertIn("ResourceNotFound", self.probe("table('misspelled').put_item(Item={'id': 'a'})", 500))

    def test_a_signed_request_of_node_to_an_absent_emulator_reaches_the_local_server(self) -> None:
        code = """const call = (port, authorization, host = '127.0.0.1') => new Promise((done) => require('http').request(
              {host, port, method: 'POST', headers: {authorization, 'x-amz-target': 'DynamoDB_20120810.ListTables'}},
              (response) => done(response.resume().statusCode)).on('error', (error) => done(error.code)).end('{}'));
            const signed = 'AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/dynamodb/aws4_request';
            require('http').createServer((_, response) => response.writeHead(418).end()).listen(8001, '127.0.0.1');
            exports.handler = async () => [await call(8000, signed), await call(8000, 'Bearer a'), await call(8001, signed),
              await call(8000, signed, 'docker.for.win.localhost')];"""
        dev = self.serve(project(Table=TABLE, Hello=function(InlineCode=code, MemorySize=512, Timeout=60)))
        self.assertEqual(json.loads(dev.get("/hello").body), [200, "ECONNREFUSED", 418, 200])

    @full_only
    def test_code_in_a_bucket_a_layer_of_a_sibling_and_a_function_url_are_local(self) -> None:
        files = project({"URL": {"Fn::GetAtt": ["OrdersUrl", "FunctionUrl"]}})
        layer = {**resource("Serverless::LayerVersion", ContentUri="shared"), "Metadata": {"BuildMethod": "python3.11"}}
        files["template.yaml"]["Resources"]["Orders"] = python(
            "main", CodeUri={"Bucket": "releases", "Key": "orders-1.2.zip"}, Events={}, FunctionUrlConfig={"AuthType": "NONE"},
            Layers=[{"Fn::ImportValue": "layer"}])
        self.serve({**files, "orders/probe.py": "import words\ndef main(*_): return words.ALL", "base/shared/words.py": "ALL = [1]",
                    "base/layers.yaml": {**template(L=layer), "Outputs": {"L": {"Value": {"Ref": "L"}, "Export": {"Name": "layer"}}}}})
        self.assertEqual(self.probe("env['URL'], fetch(env['URL'])"), [f"http://127.0.0.1:{self.dev.port + 1}/", "[1]"])

    def test_a_function_cannot_restart_itself_by_a_write_or_a_long_error(self) -> None:
        files = project()
        files["src/probe.py"] = files["src/probe.py"].replace("except Exception", "except OSError")
        dev = self.serve(files)
        process = self.probe("os.getpid()")
        self.assertIn("Read-only", self.probe("open('cache.json', 'w')", 500))
        self.assertEqual(dev.get("/probe", [("Content-Type", "text/plain")], "POST", b"{}['x' * 600_000]").status, 500)
        self.assertEqual(self.probe("os.getpid()"), process)

    @full_only
    def test_a_service_integration_and_invoke_use_the_same_table(self):
        request = sub('{"TableName": "${Table}", "Item": {"id": {"S": "direct"}}}')
        integration = {"type": "aws", "httpMethod": "POST", "uri": "arn:aws:apigateway:us-east-1:dynamodb:action/PutItem",
                       "credentials": sub("${Role.Arn}"),
                       "requestTemplates": {"application/json": request}, "responses": {"default": {"statusCode": "200"}}}
        operation = {"responses": {"200": {"description": "ok"}}, "x-amazon-apigateway-integration": integration}
        body = {"openapi": "3.0.1", "info": {"title": "t", "version": "1"}, "paths": {"/put": {"get": operation}}}
        api = resource("Serverless::Api", StageName="s", DefinitionBody=body)
        self.folder = self.enterContext(Project(project(Table=TABLE, Api=api, Role=resource("IAM::Role"))))

        def invoked():
            done = command("invoke", "Probe", "--payload", json.dumps({"body": IDS}), folder=self.folder, environment=WITH_FRAMEWORKS)
            self.assertEqual(done.returncode, 0, done.stderr)
            return json.loads(done.stdout)["body"]
        with self.start() as dev:
            self.assertEqual(dev.get("/s/put").status, 200)
            self.assertEqual(invoked(), '["direct"]')
        self.assertEqual(invoked(), '["direct"]')

    def test_without_the_server_the_other_routes_run(self):
        files = {**project(Table=TABLE, Hello=function()), "src/index.js": returning("hi")}
        dev = self.serve(files, TIDEGATE_MINISTACK_PYTHON=str(ROOT / "var/frameworks/venv/bin/python3"))
        self.assertEqual(dev.get("/hello").body, b"hi")
        self.assertIn("--value Table=", self.probe("1", 501))
        self.assertEqual(dev.process.output.count("No module named"), 1)

    @full_only
    def test_moto_can_take_the_place_of_the_server(self):
        moto = self.enterContext(Moto())
        self.serve(project(Table=TABLE, Queue=resource("SQS::Queue"), Bucket=resource("S3::Bucket"), Topic=resource("SNS::Topic")),
                   "--aws-endpoint", moto.url)
        self.probe("table(endpoint_url='https://dynamodb.us-east-1.amazonaws.com').put_item(Item={'id': 'a'})")
        self.probe("aws('sqs').send_message(QueueUrl=env['Queue'], MessageBody='b')")
        self.assertEqual(moto.call("dynamodb", "Scan", TableName=self.probe("env['Table']"))["Items"], [{"id": {"S": "a"}}])
        self.assertEqual(moto.messages(self.probe("env['Queue']"))[0]["Body"], "b")


class Users(Case):
    def test_a_pool_user_passes_the_authorizer_and_runs_the_triggers(self):
        triggers = dict.fromkeys(("PreSignUp", "PostConfirmation"), sub("${Trigger.Arn}"))
        pool = resource("Cognito::UserPool", LambdaConfig=triggers, Schema=[{"Name": "nickname", "Required": True}])
        files = project({"ISSUER": sub("${Pool.ProviderURL}")}, Table=TABLE, Pool=pool,
                        Client=resource("Cognito::UserPoolClient", UserPoolId={"Ref": "Pool"}, GenerateSecret=True,
                                        ExplicitAuthFlows=["ALLOW_USER_SRP_AUTH"]),
                        Trigger=python("trigger", Events={}, Environment={"Variables": {"Table": {"Ref": "Table"}}}),
                        Me=python("echo", path="/me", event={"Auth": {"Authorizer": "Users"}}))
        files["template.yaml"]["Globals"] = {"HttpApi": {"Auth": {"Authorizers": {"Users": {
            "IdentitySource": "$request.header.Authorization",
            "JwtConfiguration": {"issuer": sub("${Pool.ProviderURL}"), "audience": [{"Ref": "Client"}]}}}}}}
        dev = self.serve(files)
        self.assertEqual(dev.get("/me").status, 401)
        dev.wait_for("`tidegate token --authorizer Users`")

        def claims(*arguments, user=("--user", "ada")):
            done = command("token", *user, *arguments, folder=self.folder)
            self.assertEqual(done.returncode, 0, done.stderr)
            event = json.loads(dev.get("/me", [("Authorization", "Bearer " + done.stdout.strip())]).body)["got"]
            return event["requestContext"]["authorizer"]["jwt"]["claims"]
        first, second = claims("--group", "admins", "--claim", "name=Ada"), claims("--access-token")
        self.assertEqual((first["name"], first["cognito:groups"], second["token_use"], second["sub"]),
                         ("Ada", "[admins]", "access", first["sub"]))
        self.assertEqual((first["nickname"], claims(user=())["nickname"]), ("ada", "test-user"))
        self.assertEqual(self.probe(IDS), ["PostConfirmation_ConfirmSignUp", "PreSignUp_SignUp"])
        self.assertIn("RS256", self.probe("urllib3.PoolManager().request('GET', env['ISSUER'] + '/.well-known/jwks.json').data"))
        for arguments, cause in ((["banned"], "not welcome"), (["banned"], "tidegate token --claim sub=banned"),
                                 (["ada", "--password", "x"], "--password"), (["a", "--pool", "P"], "Pool")):
            done = command("token", "--user", *arguments, folder=self.folder)
            self.assertEqual((done.returncode, done.stdout), (1, ""))
            self.assertIn(cause, done.stderr)


class Redirection(Case):
    def test_hosts_at_aws_lead_to_the_local_server_or_to_the_gateway(self):
        own = {"OWN": sub("https://${ServerlessHttpApi}.execute-api.${AWS::Region}.amazonaws.com/hello")}
        caller = """const status = (url) => new Promise((done) => require(url.split(':')[0]).get(url, (r) => done(r.resume().statusCode)));
            const url = process.env.OWN;
            exports.handler = async () => [await (await fetch(url)).text(), await status(url), await status(url.replace('s:', ':'))];"""
        dev = self.serve(project(own, Table=TABLE, Echo=python("echo", Events={}), Hello=function(InlineCode=returning("hi")),
                                 Node=function("/node", InlineCode=caller, MemorySize=512, Environment={"Variables": own})))
        self.probe("table(region_name='eu-west-1', endpoint_url='https://dynamodb.eu-west-1.amazonaws.com').put_item(Item={'id': 'a'})")
        self.assertEqual(self.probe(f"{IDS}, fetch(env['OWN'])"), [["a"], "hi"])
        self.assertEqual(json.loads(dev.get("/node").body), ["hi", 200, 200])
        call = "aws('lambda', endpoint_url='https://lambda.us-east-1.amazonaws.com').invoke(FunctionName='Echo', Payload='1')"
        self.assertEqual(self.probe(f"json.load({call}['Payload'])"), {"got": 1})
        s3 = "aws('s3', endpoint_url='https://s3.us-east-1.amazonaws.com', config=Config(s3={'addressing_style': 'virtual'}))"
        self.probe(f"{s3}.create_bucket(Bucket='files')")
        form, url = self.probe(f"{s3}.generate_presigned_post('files', 'k'),"
                               f"{s3}.generate_presigned_url('get_object', dict(Bucket='files', Key='k'))")
        curl = ["curl", "-fsS", "--noproxy", "*"]
        fields = [word for name, value in form["fields"].items() for word in ("--form-string", f"{name}={value}")]
        subprocess.run([*curl, *fields, "-F", "file=@-", form["url"]], input=b"upload", check=True, timeout=30)
        self.assertEqual(subprocess.check_output([*curl, url], timeout=30), b"upload")
        self.assertIn("403", self.probe("fetch('https://other.execute-api.us-east-1.amazonaws.com/')", 500))

    def test_a_function_invokes_another_without_the_server(self):
        files = project({"ARN": sub("${Echo.Arn}")}, Echo=python("echo"))
        # Code that names another service would start the server.
        files["src/probe.py"] = files["src/probe.py"].replace('resource("dynamodb"', "resource(name")
        dev = self.serve(files, TIDEGATE_MINISTACK_PYTHON="/absent")
        self.assertEqual(self.probe("json.load(aws('lambda').invoke(FunctionName=env['ARN'], Payload='2')['Payload'])"), {"got": 2})
        self.assertEqual(self.probe("aws('lambda').invoke(FunctionName='Echo', InvocationType='Event')['StatusCode']"), 202)
        self.assertIn("ResourceNotFound", self.probe("aws('lambda').invoke(FunctionName='Other')", 500))
        self.assertNotIn("/absent", dev.process.output)
        self.assertIn("/absent", self.probe("aws('dynamodb').list_tables()", 500))

    def test_custom_runtimes_get_a_proxy_that_redirects_only_aws(self):
        chat = resource("ApiGatewayV2::Api", Name="chat", ProtocolType="WEBSOCKET", RouteSelectionExpression="$request.body.action")
        stage = resource("ApiGatewayV2::Stage", ApiId={"Ref": "Sockets"}, StageName="live")
        files = project(Hello=function(InlineCode=returning("hi")), Sockets=chat, Stage=stage)
        files["template.yaml"]["Resources"]["Probe"]["Properties"]["Runtime"] = "provided.al2023"
        dev = self.serve(files, "--command", f"Probe=exec {ROOT}/var/frameworks/venv/bin/python3 -m awslambdaric probe.handler")
        for bundle in ("SSL_CERT_FILE", "AWS_CA_BUNDLE"):  # The WebSocket API causes the second.
            client = f"aws('dynamodb', endpoint_url='https://dynamodb.eu-west-1.amazonaws.com', verify=env['{bundle}'])"
            self.assertEqual(self.probe(client + ".list_tables()['TableNames']"), [])
            self.assertFalse(self.probe(f"'PRIVATE KEY' in open(env['{bundle}']).read()"))
        self.assertIn("403", self.probe("os.popen('curl -sS https://sts.amazonaws.com:8443 2>&1').read()"))
        self.assertEqual(self.probe(f"os.popen('NO_PROXY= curl -sS -p -x $HTTPS_PROXY localhost:{dev.port}/hello 2>&1').read()"), "hi")

    def test_programs_that_a_function_starts_get_that_proxy_too(self):
        curl = "curl -sS https://sts.amazonaws.com 2>&1; true"
        code = f"""const {{exec, execSync}} = require('child_process');
            exports.handler = async () => [execSync('{curl}') + '', await new Promise((done) => exec('{curl}', (_, out) => done(out)))];"""
        dev = self.serve(project(Hello=function(InlineCode=code)))
        for output in (self.probe(f"os.popen('{curl}').read()"), *json.loads(dev.get("/hello").body)):
            self.assertIn("403", output)

    def test_invoke_gives_a_session_of_the_role_unless_files_choose_the_endpoint_and_keys(self):
        folder = self.enterContext(Project({**project(), "config": "[default]\nendpoint_url = http://127.0.0.1:9",
                                            "keys": "[default]\naws_access_key_id = mine\naws_secret_access_key = b"}))
        event = json.dumps({"body": "boto3.Session().get_credentials().access_key + ' ' + aws('sqs').meta.endpoint_url"})
        for variables, expected in (
                ([], "ASIA"), ([f"AWS_CONFIG_FILE={folder}/config"], r":9\b"),
                ([f"AWS_SHARED_CREDENTIALS_FILE={folder}/keys", "AWS_ENDPOINT_URL=http://127.0.0.1:8"], r"mine .*:8\b")):
            done = command("invoke", "Probe", "--payload", event, *(f"--env={each}" for each in variables), folder=folder,
                           environment=WITH_FRAMEWORKS)
            self.assertRegex(done.stdout, expected, done.stderr)

    def test_an_explicit_choice_of_endpoint_or_credentials_wins(self):
        self.folder = self.enterContext(Project(project()))
        for arguments, endpoint in ((["--aws"], None), (["--env", "AWS_ACCESS_KEY_ID=mine"], None),
                                    (["--env", "AWS_ENDPOINT_URL=http://127.0.0.1:9"], "http://127.0.0.1:9")):
            with self.start(*arguments):
                self.assertEqual(self.probe("env.get('AWS_ENDPOINT_URL')"), endpoint)


@full_only
class OldSDK(Case):
    def setUp(self):
        self.layer = self.enterContext(Project({}))
        subprocess.run([ROOT / "var/test/venv/bin/pip", "install", "--quiet", "--no-warn-conflicts", "--target", self.layer / "python",
                        "boto3==1.9.253"], check=True, timeout=300)
        super().setUp()

    def test_boto3_1_9_reaches_the_local_server(self):
        files = project(Table=TABLE, Queue=resource("SQS::Queue"), Bucket=resource("S3::Bucket"))
        files["template.yaml"]["Globals"] = {"Function": {"Layers": [str(self.layer)]}}
        # This version imports names that Python 3.10 removed.
        aliases = "import collections as c, collections.abc as a\nc.Mapping, c.MutableMapping = a.Mapping, a.MutableMapping"
        self.serve({**files, "src/probe.py": aliases + PROBE})
        self.probe("table().put_item(Item={'id': 'a'}), aws('s3').put_object(Bucket=env['Bucket'], Key='k', Body=b'b'),"
                   "aws('sqs').send_message(QueueUrl=env['Queue'], MessageBody='c')")
        self.assertEqual(self.probe(f"boto3.__version__, {IDS},"
                                    "aws('s3').get_object(Bucket=env['Bucket'], Key='k')['Body'].read().decode(),"
                                    "aws('sqs').receive_message(QueueUrl=env['Queue'])['Messages'][0]['Body']"),
                         ["1.9.253", ["a"], "b", "c"])
