"""CDK, Chalice and Zappa projects under `tidegate dev`, and the notes example for each framework."""
import json
import os
import unittest

from support.harness import ROOT, free_port, full_only
from support.registries import PYTHON, BuildCase, wheel
from support.serverless import FRAMEWORKS, WITH_CHALICE, Dev, command, get, returning, write

# Writes what the CDK would, so that the tests of the protocol need no CDK.
SYNTHESIZER = """
const fs = require('fs'), env = process.env, context = JSON.parse(env.CDK_CONTEXT_JSON), artifacts = {};
fs.appendFileSync('runs.log', 'x');
fs.readdirSync('src');
fs.writeFileSync('own.txt', '');
fs.readFileSync('own.txt');
for (const name of ['Pipeline/Prod', 'First', 'Second']) {
  const SEEN = [name, require('./word'), require('left').id, context.a, context.b, env.CDK_DEFAULT_ACCOUNT, process.env.FLAVOUR].join(' ');
  const templateFile = name.replace('/', '') + '.template.json';
  artifacts[name] = {type: 'aws:cloudformation:stack', environment: 'aws://unknown-account/eu-west-2', properties: {templateFile}};
  fs.writeFileSync(`${env.CDK_OUTDIR}/${templateFile}`, JSON.stringify({Resources: {
    Api: {Type: 'AWS::ApiGatewayV2::Api', Properties: {ProtocolType: 'HTTP', Target: {'Fn::GetAtt': ['Hello', 'Arn']}}},
    Hello: {Type: 'AWS::Lambda::Function', Metadata: {'aws:asset:path': __dirname + '/src'}, Properties: {
      Code: {S3Key: 'a'}, Runtime: 'nodejs20.x', Handler: 'index.handler', Timeout: 20, Environment: {Variables: {SEEN}}}}}}));
}
fs.writeFileSync(env.CDK_OUTDIR + '/manifest.json', JSON.stringify({artifacts}));
"""
SEEN = "exports.handler = async () => ({statusCode: 200, body: process.env.SEEN + ' ' + process.env.AWS_REGION});"
CDK = """
import aws_cdk as cdk
from aws_cdk import aws_apigateway as gateway, aws_lambda as functions, aws_lambda_nodejs as nodejs, aws_s3, aws_s3_deployment, aws_sqs
from routes import NAME

app = cdk.App()
data, stack = cdk.Stack(app, "Data"), cdk.Stack(app, "Api")
bucket = aws_s3.Bucket(data, "Site")
aws_s3_deployment.BucketDeployment(data, "Upload", destination_bucket=bucket, sources=[aws_s3_deployment.Source.asset("not-built")])
runtime, timeout = functions.Runtime("RUNTIME", functions.RuntimeFamily.PYTHON), cdk.Duration.seconds(20)
docker = cdk.BundlingOptions(image=cdk.DockerImage.from_build("layer"), command=["false"])
layer = functions.LayerVersion(stack, "Layer", code=functions.Code.from_asset("layer", bundling=docker))
python = functions.Function(stack, "Python", runtime=runtime, handler="main.handler", code=functions.Code.from_asset("."), timeout=timeout,
                            layers=[layer], environment={"QUEUE": aws_sqs.Queue(data, "Queue", queue_name="jobs").queue_name})
typed = nodejs.NodejsFunction(stack, "Typed", entry="web/typed.ts", runtime=functions.Runtime.NODEJS_20_X, timeout=timeout)
api = gateway.RestApi(stack, "Rest")
for path, target in ((NAME, python), ("typed", typed)):
    api.root.add_resource(path).add_method("GET", gateway.LambdaIntegration(target))
app.synth()
""".replace("RUNTIME", PYTHON)
CDK_LOOK_UP = """
import aws_cdk as cdk
from aws_cdk import aws_apigateway as gateway, aws_lambda as functions, aws_s3, aws_ssm
class Shop(cdk.Stack):
    def __init__(self, scope, name):
        super().__init__(scope, name, env=cdk.Environment(account="000000000000", region="us-east-1"))
        bucket = aws_s3.Bucket.from_bucket_name(self, "Bucket", aws_ssm.StringParameter.value_from_lookup(self, "/shop/uploads"))
        code = functions.Code.from_inline("exports.handler = async () => ({statusCode: 200, body: process.env.NAME});")
        gateway.LambdaRestApi(self, "Api", handler=functions.Function(
            self, "Hello", runtime=functions.Runtime.NODEJS_20_X, handler="index.handler", code=code,
            environment={"NAME": bucket.bucket_name}, timeout=cdk.Duration.seconds(20)))
app = cdk.App()
"""
CHALICE = """
import os, chalice, bundled
app = chalice.Chalice("shop")
app.route("/hello")(lambda: os.environ["WORD"] + bundled.WORD)
@app.lambda_function()
def work(event, context): return context.function_name
"""
FLASK = "import flask, os\napp = flask.Flask('shop')\napp.get('/hello')(lambda: os.environ['WORD'] + '1')"
FLASK += "\napp.get('/old', endpoint='old')(lambda: flask.redirect(flask.request.url_root + 'hello'))"
WORKER = """
import boto3
def show(event, context): print("got", event["Records"][0].get("eventSource") or event["Records"][0]["EventSource"])
def send():
    boto3.client("dynamodb").describe_table(TableName="results")
    boto3.resource("sqs").get_queue_by_name(QueueName="jobs").send_message(MessageBody="a")
    boto3.client("sns").publish(TopicArn="arn:aws:sns:us-east-1:123456789012:news", Message="a")
    boto3.client("s3").put_object(Bucket="files", Key="a")
"""


class Protocol(BuildCase):
    def setUp(self) -> None:
        super().setUp()
        self.npm.publish("left", "1.0.0")
        self.project({"infra/" + name: content for name, content in {
            "cdk.json": {"build": "echo built >build.log", "app": "node app.js", "context": {"a": "own"}}, "app.js": SYNTHESIZER,
            "cdk.context.json": {"a": "lost", "b": "stored"}, "word.js": "module.exports = 'one';", "src/index.js": SEEN,
            "package.json": {"devDependencies": {"left": "1"}}}.items()})

    def runs(self) -> int:
        return len((self.folder / "infra/runs.log").read_text())

    def test_only_what_the_application_reads_synthesizes_again(self) -> None:
        with Dev(self.folder, environment=self.environment) as dev:
            self.assert_body(dev, "First one left@1.0.0 own stored 000000000000  eu-west-2")
            self.assertRegex(dev.process.output, r"\$ echo built >build.log\n\$ node app.js\n")
            write(self.folder, {"infra/src/index.js": returning("edited")})
            self.assert_body(dev, "edited")
            self.assertEqual(self.runs(), 1)
            write(self.folder, {"infra/src/added.js": ""})
            self.assert_body(dev, "edited")
            self.assertEqual(self.runs(), 2)
            write(self.folder, {"infra/word.js": "throw new Error('broken');"})
            self.assert_body(dev, "edited")
            write(self.folder, {"infra/src/index.js": SEEN, "infra/word.js": "module.exports = 'two';"})
            self.assertIn("First two", dev.get("/").body.decode())
        before = self.runs()
        self.assertIn("First two", command("invoke", "Hello", folder=self.folder, environment=self.environment).stdout)
        self.assertEqual(self.runs(), before)
        self.assertIn("mint", command("invoke", "Hello", folder=self.folder, environment={**self.environment, "FLAVOUR": "mint"}).stdout)

    @full_only
    def test_a_request_waits_for_a_slow_build(self) -> None:
        with Dev(self.folder, environment=self.environment) as dev:
            write(self.folder, {"infra/word.js": "require('child_process').execSync('sleep 11'); module.exports = 'slow';"})
            self.assertIn("First slow", dev.get("/").body.decode())

    @full_only
    def test_values_choose_the_stack_and_the_context(self) -> None:
        with Dev(self.folder, "infra/cdk.json", "--value", "cdk:stack=Second", "--value", "context:a=given",
                 environment=self.environment) as dev:
            self.assertIn("Second one left@1.0.0 given", dev.get("/").body.decode())
        done = command("dev", "--value", "cdk:stack=Third", folder=self.folder, environment=self.environment)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("First, Second, Pipeline/Prod", done.stderr)


class Tools(BuildCase):
    @full_only
    def test_cdk_assets_are_built_without_docker_and_stacks_are_joined(self) -> None:
        self.environment["VIRTUAL_ENV"] = str(ROOT / "var/test/cdk/venv")
        wheel(self.wheels, "top", "1.0")
        code = "import os, own, top\ndef handler(*_): return {'statusCode': 200, 'body': own.WORD + top.VERSION + os.environ['QUEUE']}"
        files = {"cdk.json": {"app": "uv run app.py"}, "app.py": CDK, "routes.py": "NAME = 'python'", "main.py": code,
                 "requirements.txt": "aws-cdk-lib", "layer/requirements.txt": "top", "layer/own.py": "WORD = 'w'", "layer/Dockerfile": "",
                 "web/typed.ts": returning("typed"), "package-lock.json": {}}
        dev = self.serve(files)
        self.assert_body(dev, "w1.0jobs", "/prod/python")
        write(self.folder, {"main.py": code.replace("own.WORD", "'v'"), "web/typed.ts": returning("edited")})
        self.assert_body(dev, "edited", "/prod/typed")
        self.assertEqual(dev.process.output.count("$ python app.py"), 1)
        write(self.folder, {"routes.py": "NAME = 'moved'"})
        dev.wait_for("/prod/moved")
        self.assert_body(dev, "v1.0jobs", "/prod/moved")
        self.assert_only_files(files)

    @full_only
    def test_a_look_up_may_name_a_bucket_and_a_wrong_call_of_a_stack_is_named(self) -> None:
        self.environment["VIRTUAL_ENV"] = str(ROOT / "var/test/cdk/venv")
        files = {"cdk.json": {"app": "python app.py"}, "app.py": CDK_LOOK_UP + "Shop(app, 'Shop', 'extra')"}
        done = command("dev", folder=self.project(files), environment=self.environment)
        self.assertIn("make the call's arguments agree with `def __init__", done.stderr)
        stacks = "if app.node.try_get_context('stage'): Shop(app, 'Shop')\napp.synth()"
        dev = self.serve(files | {"app.py": CDK_LOOK_UP + stacks})
        self.assertIn("so it gets --value context:stage=dev", dev.process.output)
        self.assert_body(dev, "uploads", "/prod/")

    @full_only
    def test_chalice(self) -> None:
        self.environment |= WITH_CHALICE
        stages = {"beta": {"api_gateway_stage": "api", "environment_variables": {"WORD": "a"}}}
        files = {".chalice/config.json": {"version": "2.0", "app_name": "shop", "stages": stages}, "app.py": CHALICE,
                 "vendor/bundled.py": "WORD = 'b'"}
        dev = self.serve(files, "--value", "chalice:stage=beta")
        self.assert_body(dev, "ab", "/api/hello")
        write(self.folder, {"app.py": CHALICE.replace("/hello", "/moved")})
        self.assert_body(dev, "ab", "/api/moved")
        self.assertIn("shop-beta-work", command("invoke", "Work", folder=self.folder, environment=self.environment).stdout)
        self.assert_only_files(files)

    @full_only
    def test_several_chalice_applications_are_served_together(self) -> None:
        self.environment |= WITH_CHALICE
        files: dict[str, object] = {}
        for name in "ab":
            variables = {"WORD": name, "TABLE": "${var.table}" if name == "b" else ""}
            files |= {f"{name}/.chalice/config.json": {"version": "2.0", "app_name": name, "environment_variables": variables},
                      f"{name}/app.py": CHALICE, f"{name}/vendor/bundled.py": "WORD = '1'"}
        dev = self.enterContext(Dev(self.project(files), "--all", environment=self.environment, port=free_port(2)))
        self.assert_body(dev, "a1", "/api/hello")
        write(self.folder, {"b/app.py": CHALICE.replace("/hello", "/moved")})
        self.assertEqual(get(dev.port + 1, "/api/moved", host="localhost").body, b"b1")
        self.assertRegex(dev.process.output, "b/.chalice/config.json has Terraform expressions.*pass --env TABLE=")

    @full_only
    def test_an_application_that_fails_to_load_gets_a_next_step(self) -> None:
        self.environment |= WITH_CHALICE
        wrapped = "try: raise OSError(111, os.strerror(111))\nexcept OSError as error: raise RuntimeError() from error"
        absent = "import boto3\nboto3.client('ssm').get_parameters(Names=['word'])['Parameters'][0]"
        for code, advice in {wrapped: "start it, and put its address into the project's settings", "1 / 0": "app.py:2: correct `1 / 0`",
                             absent: "put-parameter --name word --type String --value VALUE --overwrite"}.items():
            folder = self.project({".chalice/config.json": {"version": "2.0", "app_name": "shop"}, "app.py": "import os\n" + code})
            self.assertIn(advice, command("dev", folder=folder, environment=self.environment).stderr)

    @full_only
    def test_setup_provides_what_an_application_reads_when_it_loads(self) -> None:
        self.environment |= WITH_CHALICE
        reader = "import boto3\nWORD = boto3.client('ssm').get_parameters(Names=['word'])['Parameters']\n"
        reader += "if not WORD:\n    raise LookupError('no word')\nWORD = WORD[0]['Value']"
        files = {".chalice/config.json": {"version": "2.0", "app_name": "shop", "environment_variables": {"WORD": "a"}},
                 "app.py": CHALICE, "vendor/bundled.py": reader}
        dev = self.serve(files, "--setup", f"{ROOT}/var/test/venv/bin/aws ssm put-parameter --name word --type String --value b")
        self.assert_body(dev, "ab", "/api/hello")

    def test_a_zappa_for_retired_pythons_is_not_installed(self) -> None:
        folder = self.project({"zappa_settings.json": {"dev": {}}, "requirements.txt": "zappa==0.45.1"})
        self.assertIn("list a newer one in requirements.txt", command("dev", folder=folder, environment=self.environment).stderr)

    @full_only
    def test_the_links_of_a_zappa_application_have_the_stage(self) -> None:
        self.environment["VIRTUAL_ENV"] = str(FRAMEWORKS)
        dev = self.serve({"zappa_settings.json": {"dev": {"app_function": "shop.app", "project_name": "shop-<you>"}}, "shop.py": FLASK})
        self.assertIn("is not a valid name, so it is", dev.process.output)
        self.assertRegex(dev.get("/dev/old").get("location"), "^http://[^/]+/dev/hello$")
        dev.get("/dev/absent")
        dev.wait_for("call one of its own: GET /hello, GET /old")

    @full_only
    def test_a_zappa_application_in_another_module_is_named(self) -> None:
        self.environment["VIRTUAL_ENV"] = str(FRAMEWORKS)
        dev = self.serve({"zappa_settings.json": {"dev": {"app_function": "absent.app", "project_name": "shop"}}, "shop.py": FLASK})
        dev.get("/dev/hello")
        dev.wait_for("set app_function to shop.app")

    @full_only
    def test_the_events_of_zappa_reach_their_functions(self) -> None:
        self.environment["VIRTUAL_ENV"] = str(FRAMEWORKS)
        sources = [{"arn": "arn:aws:sqs:us-east-1:123456789012:jobs"}, {"arn": "arn:aws:sns:us-east-1:123456789012:news"},
                   {"arn": "arn:aws:s3:::files", "events": ["s3:ObjectCreated:*"]}]
        events: list[object] = [{"function": "work.show", "event_source": source} for source in sources]
        events.append({"function": "work.send", "expression": "rate(1 day)"})
        stage = {"app_function": "shop.app", "project_name": "shop", "events": events, "async_response_table": "results"}
        dev = self.serve({"zappa_settings.json": {"dev": stage}, "shop.py": FLASK, "work.py": WORKER})
        done = command("schedules", "run", "Event3Part0", folder=self.folder, environment=self.environment)
        self.assertEqual(done.returncode, 0, done.stderr + dev.process.output)
        for service in ("sqs", "sns", "s3"):
            dev.wait_for("got aws:" + service)

    def test_zappa(self) -> None:
        self.environment["VIRTUAL_ENV"] = str(FRAMEWORKS)
        stage = {"app_function": "shop.app", "project_name": "shop", "profile_name": "absent", "slim_handler": True,
                 "aws_region": "eu-west-1", "environment_variables": {"WORD": "v"}}
        files = {"zappa_settings.json": {"dev": {}, "live": stage}, "shop.py": FLASK}
        dev = self.serve(files, "--value", "zappa:stage=live", "--stage", "live")
        self.assert_body(dev, "v1")
        self.assertIn("slim_handler is ignored", dev.process.output)
        self.assertRegex(dev.get("/old").get("location"), "^http://[^/]+/hello$")
        write(self.folder, {"shop.py": FLASK.replace("'1'", "'2'")})
        self.assert_body(dev, "v2")
        write(self.folder, {"zappa_settings.json": {"live": {**stage, "api_key_required": True}}})
        self.assertEqual(dev.get("/hello").status, 403)
        self.assert_only_files(files)


class Examples(BuildCase):
    def check(self, name: str) -> None:
        self.assertEqual(command("init", "--example", name, folder=self.project({})).returncode, 0)
        dev = self.enterContext(Dev(self.folder / name, environment=self.environment))
        created = dev.get("/notes", method="POST", body=b'{"text": "a"}')
        self.assertEqual(created.status, 201, dev.process.output)
        path = "/notes/" + json.loads(created.body)["id"]
        self.assertEqual(dev.get(path, method="PUT", body=b'{"text": "b"}').status, 200)
        self.assertEqual(json.loads(dev.get("/notes").body), [{"id": os.path.basename(path), "text": "b"}])
        self.assertEqual((dev.get(path, method="DELETE").status, dev.get(path).status), (204, 404))

    def test_serverless(self) -> None:
        self.check("notes-serverless")

    @full_only
    def test_cdk(self) -> None:
        self.environment["VIRTUAL_ENV"] = str(ROOT / "var/test/cdk/venv")
        self.check("notes-cdk")


if __name__ == "__main__":
    unittest.main()
