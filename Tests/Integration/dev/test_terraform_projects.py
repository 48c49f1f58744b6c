"""Terraform projects under `tidegate dev`, with OpenTofu and no provider."""
import json
import os
import random
import runpy
import shutil
import subprocess
import sys
import unittest
from unittest import mock
import zipfile

from support.harness import ROOT, full_only
from support.registries import BuildCase
from support.serverless import Dev, command, write

TOFU = ROOT / "var/tofu/bin/tofu"
VECTORS = ROOT / "Tests/Vectors/terraform-dev"
MODULES = {name: (VECTORS / name).read_text() for name in ("dev/main.tf", "function/main.tf")}
DENY = """
data "aws_iam_policy_document" "api" {
  dynamic "statement" {
    for_each = { Allow = "*", Deny = "v1/GET${aws_api_gateway_resource.route["hello"].path}" }
    iterator = rule
    content {
      effect    = rule.key
      actions   = ["execute-api:Invoke"]
      resources = ["${aws_api_gateway_rest_api.shop.execution_arn}/${rule.value}"]
      principals {
        type        = "*"
        identifiers = ["*"]
      }
    }
  }
}
resource "aws_api_gateway_rest_api_policy" "api" {
  rest_api_id = aws_api_gateway_rest_api.shop.id
  policy      = data.aws_iam_policy_document.api.json
}
"""
EVENTS = """
module "worker" {
  source      = "git::file://REPOSITORY//function"
  name        = "worker"
  source_path = "src"
  variables   = { QUEUE = aws_sqs_queue.jobs.url, TOPIC = aws_sns_topic.news.arn, BUCKET = aws_s3_bucket.files.id }
}
resource "aws_apigatewayv2_api" "api" {
  protocol_type = "HTTP"
  body          = templatefile("openapi.yaml", { uri = module.worker.function.invoke_arn })
}
resource "aws_apigatewayv2_stage" "api" {
  api_id      = aws_apigatewayv2_api.api.id
  name        = "$default"
  auto_deploy = true
}
resource "aws_sqs_queue" "jobs" {}
resource "aws_sns_topic" "news" {}
resource "aws_s3_bucket" "files" {
  bucket_prefix       = "files-"
  object_lock_enabled = true
}
resource "aws_lambda_event_source_mapping" "jobs" {
  event_source_arn = aws_sqs_queue.jobs.arn
  function_name    = module.worker.function.arn
}
resource "aws_sns_topic_subscription" "news" {
  topic_arn = aws_sns_topic.news.arn
  protocol  = "lambda"
  endpoint  = module.worker.function.arn
}
resource "aws_s3_bucket_notification" "files" {
  bucket = aws_s3_bucket.files.id
  lambda_function {
    lambda_function_arn = module.worker.function.arn
    events              = ["s3:ObjectCreated:*"]
  }
}
"""
TEXT = 'a "quoted" \\ {\n'
JSON_MODULE = {
    "//": "a comment", "variable": {"words": {"type": "list(string)", "default": ["${kept}", "b"]}},
    "locals": [{"text": TEXT + '${join("-", var.words)}'}],
    "data": {"archive_file": {"code": {"output_path": "code.zip", "source_dir": "${path.module}/src"}}},
    "resource": {
        "aws_lambda_function": {"hello": {
            "function_name": "hello", "runtime": "nodejs20.x", "handler": "index.handler", "timeout": 30,
            "filename": "${data.archive_file.code.output_path}", "environment": {"variables": {"TEXT": "${local.text}"}}}},
        "aws_lambda_function_url": {"hello": {"function_name": "hello", "authorization_type": "NONE"}}}}
FUNCTION_URL = """
data "archive_file" "code" {
  output_path = "code.zip"
  source {
    filename = "index.js"
    content  = "exports.handler = async () => ({statusCode: 200, body: 'inline'});"
  }
}
resource "aws_lambda_layer_version" "packages" { filename = "layer.zip" }
resource "aws_lambda_function" "hello" {
  function_name = "hello"
  runtime       = "nodejs20.x"
  handler       = "index.handler"
  timeout       = 30
  filename      = "./code.zip"
  layers        = [aws_lambda_layer_version.packages.arn]
}
resource "aws_lambda_function_url" "hello" {
  function_name      = aws_lambda_function.hello.function_name
  authorization_type = "NONE"
}
"""
OPENAPI = """
openapi: 3.0.1
info: {title: events, version: "1"}
paths:
  /hello:
    get:
      x-amazon-apigateway-integration: {type: aws_proxy, httpMethod: POST, payloadFormatVersion: "2.0", uri: "${uri}"}
"""
WORKER = """
from os import environ
def handler(event, context):
    for record in event.get("Records", []):
        return print("received from", record.get("eventSource") or record["EventSource"])
    from boto3 import client
    client("sqs").send_message(QueueUrl=environ["QUEUE"], MessageBody="a")
    from urllib.request import Request, urlopen
    without_account = environ["AWS_ENDPOINT_URL"] + "/" + environ["QUEUE"].split("/")[-1]
    signature = {"Authorization": "AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/sqs/aws4_request"}
    urlopen(Request(without_account, b"Action=SendMessage&MessageBody=b", signature))
    client("sns").publish(TopicArn=environ["TOPIC"], Message="a")
    client("s3").put_object(Bucket=environ["BUCKET"], Key="a", ObjectLockLegalHoldStatus="ON")
    return {"statusCode": 200, "body": "sent"}
"""
UNBUILT = """
locals {
  code = {
    shop = ["build/shop", "app"], cart = ["build/cart", "app"], compiled = ["api.zip", "dist/api"], orders = ["dist/orders", "main"]
    lost = ["dist/lost", "main"], packed = ["pack/dist", "bundle"], plain = ["dist", "index"], zipped = ["a.zip", "main"]
    staged = ["stage", "dist/staged"]
  }
}
resource "aws_lambda_function" "all" {
  for_each      = local.code
  function_name = "shop-${each.key}"
  runtime       = "nodejs20.x"
  timeout       = 30
  filename      = each.value[0]
  handler       = "${each.value[1]}.handler"
}
resource "aws_apigatewayv2_api" "api" {
  protocol_type = "HTTP"
  body = jsonencode({ openapi = "3.0.1", info = { title = "a", version = "1" }, paths = {
    for name, function in aws_lambda_function.all : "/${name}" => { get = { x-amazon-apigateway-integration = {
      type = "aws_proxy", httpMethod = "POST", payloadFormatVersion = "2.0", uri = function.invoke_arn } } } } })
}
resource "aws_apigatewayv2_stage" "api" {
  api_id      = aws_apigatewayv2_api.api.id
  name        = "$default"
  auto_deploy = true
}
"""
ITEMS = """
resource "aws_dynamodb_table_item" "first" {
  count      = 26
  table_name = aws_dynamodb_table.notes.name
  item       = jsonencode({ id = { S = "n${count.index}" }, text = { S = "declared" } })
}
"""
READER = """
import os, boto3
def read():
    texts = [boto3.client("s3").get_object(Bucket="store", Key=key)["Body"].read().decode() for key in "abcde"]
    user = boto3.client("cognito-idp").admin_get_user(UserPoolId=os.environ["POOL"], Username="ada")
    return " ".join(texts + [each["Value"] for each in user["UserAttributes"] if each["Name"] == "custom:team"])
"""


def handler(body: str, imports: str = "os") -> str:
    return f"import {imports}\ndef handler(event, context): return {{'statusCode': 200, 'body': {body}}}\n"


@unittest.skipUnless(TOFU.exists(), "OpenTofu is not installed; `make test` installs it if micromamba is there")
class TerraformCase(BuildCase):
    def setUp(self) -> None:
        super().setUp()
        # If a module were downloaded by mistake, this would keep the attempt on this machine.
        self.environment |= {"HTTPS_PROXY": self.npm.url, "NO_PROXY": "127.0.0.1"}
        (self.cache / "bin").mkdir()
        (self.cache / "bin/terraform").symlink_to(TOFU)
        self.environment["PATH"] = f"{self.cache}/bin:{self.environment.get('PATH', os.environ['PATH'])}"


class TerraformProjects(TerraformCase):
    def test_a_module_in_the_json_syntax(self) -> None:
        code = "exports.handler = async () => ({statusCode: 200, body: process.env.TEXT});"
        self.assert_body(self.serve({"main.tf.json": JSON_MODULE, "src/index.js": code}), TEXT + "${kept}-b")

    def test_the_example_keeps_its_data_and_starts_again_without_terraform(self) -> None:
        shutil.copytree(ROOT / "examples/notes-terraform", self.project({}) / "notes-terraform")
        write(self.folder, {"notes-terraform/items.tf": ITEMS})
        with Dev(self.folder / "notes-terraform", environment=self.environment) as dev:
            self.assertEqual(dev.get("/notes", method="POST", body=b'{"text": "milk"}').status, 201, dev.process.output)
            dev.wait_for("Ran the loader of aws_dynamodb_table.notes")
            self.assertEqual(dev.get("/notes").body.count(b"declared"), 26)
            for name in ("n0", "n25"):
                dev.get("/notes/" + name, method="PUT", body=b'{"text": "changed"}')
        edited = ITEMS.replace('{ S = "declared" }', '[{ S = "declared" }, { S = "edited" }, 1][lookup({1 = 1, 26 = 2}, count.index, 0)]')
        write(self.folder, {"notes-terraform/items.tf": edited.replace("= 26", "= 28")})
        with Dev(self.folder / "notes-terraform", environment=self.environment) as dev:
            dev.wait_for("aws_dynamodb_table_item.first[26] is invalid")
            self.assertEqual([dev.get("/notes").body.count(text) for text in (b"changed", b"edited", b"declared")], [2, 1, 24])
        write(self.folder, {"notes-terraform/items.tf": ITEMS})
        with Dev(self.folder / "notes-terraform", environment=self.environment) as dev:
            dev.wait_for("Ran the loader of aws_dynamodb_table.notes")
            self.assertIn(b"declared", dev.get("/notes/n1").body)
        (self.cache / "bin/terraform").unlink()
        (self.cache / "bin/terraform").symlink_to("/bin/false")
        with Dev(self.folder / "notes-terraform", environment=self.environment) as dev:
            self.assertIn(b"milk", dev.get("/notes").body)
            self.assertNotIn("Ran the loader", dev.process.output)

    @full_only
    def test_unbuilt_output_leads_to_its_source_or_its_build_step(self) -> None:
        sources = {"shop": "services/shop/app.ts", "cart": "services/cart/app.ts", "compiled": "src/api.ts", "orders": "src/orders.ts",
                   "packed": "pack/start.ts", "plain": "src/index.ts", "staged": "src/staged.ts"}
        files = {file: f"export const handler = async () => ({{statusCode: 200, body: '{name}'}});" for name, file in sources.items()}
        dev = self.serve({
            **files, "main.tf": UNBUILT, "package.json": {"scripts": {"build": "tsc"}}, "web/index.js": "render();", "web/lost.js": "",
            "stage/package.json": {},
            "pack.sh": "zip a.zip main.js", "pack/webpack.config.js": "module.exports = {entry: {bundle: './start.ts'}};"})
        for name in sources:
            self.assert_body(dev, name, "/" + name)
        self.assertEqual(dev.get("/lost").status, 501)
        self.assertIn("build it with the script `build` of package.json", dev.process.output)
        self.assertIn("build it (see pack.sh,", dev.process.output)

    def test_variables_code_and_edits_without_any_effect_outside(self) -> None:
        files = {
            **MODULES, "prod/main.tf": MODULES["dev/main.tf"], "dev/terraform.tfstate": "not a state", "dev/word.txt": "word",
            "dev/a.auto.tfvars": 'from_file = "file"\r\nfrom_option = "loses"', "unbuilt/app.py": handler("'source'"),
            "hello/app.py": handler("os.environ['SEEN'] + os.environ['AWS_REGION']"), "dev/packaged.zip": "",
            "joined/app.py": handler("shared.words.WORD", "shared.words"), "shared/words.py": "WORD = 'joined'", "shared/.env": "hidden"}
        with zipfile.ZipFile(self.project(files) / "dev/packaged.zip", "w") as archive:
            archive.writestr("app.py", handler("only_here.WORD", "only_here"))
            archive.writestr("only_here.py", "WORD = 'zip'")
        self.environment |= {"TF_VAR_from_shell": "shell", "TF_CLI_ARGS_apply": f"-state={self.folder}/dev/terraform.tfstate"}
        options = ["--stage", "v1", "--parameter", "from_option=s3cret", "--value", "terraform:data.aws_route53_zone.site.zone_id=Z1"]
        dev = self.enterContext(Dev(self.folder, *options, environment=self.environment))
        seen = 'file s3cret shell unset word Z1\n"null_resource.build # ${path.module} 20 1\neu-west-2'
        for path, body in {"/hello": seen, "/joined": "joined", "/unbuilt": "source", "/packaged": "zip"}.items():
            self.assert_body(dev, body, path)
        self.assert_body(dev, "joined eu-west-2 hidden", "/rendered")
        self.assertNotIn("has no deployment", dev.process.output)
        for named in ("--parameter unset=", "aws_cloudfront_distribution.site", "module.network", "null_resource.build (dev/main.tf:23)"):
            self.assertIn(named, dev.process.output)
        self.assertNotIn("s3cret", dev.process.output)
        write(self.folder, {"unbuilt/app.py": handler("'edited'")})
        self.assert_body(dev, "edited", "/unbuilt")
        self.assertEqual(dev.process.output.count(" apply -auto-approve"), 1)
        write(self.folder, {"dev/word.txt": "other"})
        self.assert_body(dev, seen.replace("word", "other"))
        self.assert_only_files(files)
        self.assertEqual((self.folder / "dev/terraform.tfstate").read_text(), "not a state")
        needs_key = 'resource "aws_api_gateway_method" "route" { api_key_required = each.key == "joined" }'
        write(self.folder, {"dev/policy.tf": DENY, "dev/override.tf": needs_key})
        self.assertEqual([dev.get(path).status for path in ("/hello", "/joined", "/unbuilt")], [403, 403, 200], dev.process.output)

    @full_only
    def test_a_downloaded_module_an_openapi_body_and_triggers(self) -> None:
        repository = self.project(MODULES)
        for arguments in (["init"], ["add", "."], ["-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "-m", "a"]):
            subprocess.run(["git", *arguments], cwd=repository, check=True, capture_output=True)
        dev = self.serve({"main.tf": EVENTS.replace("REPOSITORY", str(repository)), "openapi.yaml": OPENAPI, "src/app.py": WORKER})
        self.assert_body(dev, "sent")
        for service in ("sqs", "sns", "s3"):
            dev.wait_for(f"received from aws:{service}")

    def test_a_public_function_url_with_inline_code_and_an_unbuilt_layer(self) -> None:
        self.assert_body(self.serve({"main.tofu": FUNCTION_URL}, "--value", f"terraform:program={TOFU}"), "inline")

    @full_only
    def test_declared_data_and_the_steps_for_a_function_without_code_or_route(self) -> None:
        shutil.copytree(VECTORS / "data", self.project({}), dirs_exist_ok=True)
        write(self.folder, {"word.txt": "file"})
        with Dev(self.folder, environment=self.environment) as dev:
            for text in ("aws_lambda_function.reader: its code", "`--code Reader=...`", "Call one: tidegate invoke reader",
                         "skipped aws_iam_role, because it is not part of an API here: aws_iam_role.ci", "add an aws_lambda_function_url",
                         "locally: aws_s3_object.unbuilt, aws_s3_object.unread\n",
                         "[1] is invalid (it has the same key as aws_dynamodb_table_item.twice[0])"):
                self.assertIn(text, dev.process.output)
        write(self.folder, {
            "services/one/app.py": handler("common.data.read()", "common.data"), "services/two/app.py": handler("'wrong'"),
            "services/common/data.py": READER, "word.txt": "edited",
            "url.tf": 'resource "aws_lambda_function_url" "a" {\nfunction_name = "reader"\nauthorization_type = "NONE"\n}'})
        with Dev(self.folder, "--code", "Reader=services/one", environment=self.environment) as dev:
            self.assert_body(dev, "edited text binary   blue")
            self.assertIn("edited text", command("invoke", "reader", folder=self.folder, environment=self.environment).stdout)
            done = command("token", "--user", "ada", "--password", "Declared-1", folder=self.folder, environment=self.environment)
            self.assertEqual(done.returncode, 0, done.stderr)

    @full_only
    def test_a_large_object_is_listed_and_a_misspelled_code_path_is_not_replaced(self) -> None:
        shutil.copytree(VECTORS / "data", self.project({}), dirs_exist_ok=True)
        large = 'resource "aws_s3_object" "large" {\nbucket = "store"\nkey = "large"\ncontent = file("large.txt")\n}'
        url = 'resource "aws_lambda_function_url" "a" {\nfunction_name = "reader"\nauthorization_type = "NONE"\n}'
        write(self.folder, {"url.tf": url, "large.tf": large, "large.txt": "x" * (6 << 20), "src/app.py": handler("'wrong'")})
        with Dev(self.folder, "--code", "Reader=scr", environment=self.environment) as dev:
            self.assertRegex(dev.process.output, "locally: .*aws_s3_object.large")
            self.assertIn("scr does not exist", dev.process.output)
            self.assertEqual(dev.get("/").status, 501)

    @full_only
    def test_errors_name_their_place_in_the_project(self) -> None:
        api = 'resource "aws_apigatewayv2_api" "api" {\n  protocol_type = "HTTP"\n  name = %s\n}\n'
        route = api % '"a"' + 'resource "aws_apigatewayv2_route" "all" { %s }'
        cases = [
            (route % 'authorisation_type = "AWS_IAM"', [], "api.tf:5: aws_apigatewayv2_route.all has no argument `authorisation_type`"),
            (route % 'authorization_type = "JWT"', [], "api.tf:5: aws_apigatewayv2_route.all needs `authorizer_id`"),
            ('resource "aws_api_gateway_rest_api" "api" { polcy = "{}" }', [], "did you mean `policy`?"),
            (api % "lower(\nvar.absent)", [], "api.tf:4: Reference to undeclared input variable"),
            (api % '"a"' + 'module "inner" {\n  source = "./plain"\n  extra = 1\n}', [], "or declare a variable of that name"),
            (api % "var.secret", [], "If secrets.tf.example declares it, copy that file to secrets.tf."),
            (FUNCTION_URL.replace("  handler ", "  handlr "), [], "api.tf:10: aws_lambda_function.hello needs `handler`"),
            (FUNCTION_URL.replace("  handler ", "  memory_size = 1\n  handler "), [],
             "api.tf:10: aws_lambda_function.hello: `memory_size`"),
            ((ROOT / "examples/notes-terraform/main.tf").read_text().replace('"2.0"', '"3.0"'), [],
             ": aws_apigatewayv2_integration.notes: payloadFormatVersion is"),
            (FUNCTION_URL, ["--code", "Typo=inner"], "--code and --command take `Hello`"),
            (api % '"open', [], "api.tf:3: this string is not closed; end it with a quote"),
            (api % "local.name" + "locals { name = file(terraform.workspace) }", ["--value", "terraform:workspace=blue"], '/blue"'),
            (api % '"a"', ["--value", "terraform:var-file=absent.tfvars"], "absent.tfvars must be a file"),
            (api % '"a"', ["--parameter", "typo=1"], "does not use var.typo"),
            (api % '"a"', ["--value", "terraform:program=absent"], "needs `absent` on PATH"),
            (api % '"a"' + 'module "self" { source = "./" }', [], "api.tf:5: the limit is"),
            (api % '"a"' + 'module "bad" { source = "./inner" }', [], "inner/main.tf:2: ")]
        for text, options, message in cases:
            with self.subTest(message):
                folder = self.project({"api.tf": text, "inner/main.tf": "locals {\n  sum = 1 +* 2\n}", "secrets.tf.example": "",
                                       "plain/main.tf": "locals {}"})
                done = command("dev", *options, folder=folder, environment=self.environment)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(message, done.stderr)
                self.assertNotIn("terraform.template.json", done.stderr)

    def test_build_and_invoke_name_the_next_step(self) -> None:
        folder = self.project({"a/main.tf": FUNCTION_URL, "b/main.tf": FUNCTION_URL})
        cases = [
            (["build"], "a Terraform project packages its own functions"),
            (["build", "b/main.tf"], "b/main.tf: a Terraform project"),
            (["invoke", "hello", "--region", "eu-west-1"], "tidegate invoke hello --template b/main.tf")]
        for arguments, message in cases:
            with self.subTest(message):
                done = command(*arguments, folder=folder, environment=self.environment)
                self.assertEqual(done.returncode, 1)
                self.assertIn(message, done.stderr)
        done = command("invoke", "hello", "--template", "b/main.tf", folder=folder, environment=self.environment)
        self.assertIn("inline", done.stdout, done.stderr)
        (folder / "a/main.tf").write_text('resource "aws_lambda_function" "worker" {}')
        done = command("invoke", "hello", folder=folder, environment=self.environment)
        self.assertIn("inline", done.stdout, done.stderr)
        self.assertRegex(done.stderr, "without an API is skipped.*a/main.tf")


class TerraformSyntax(unittest.TestCase):
    def test_fuzzed_json_is_read_or_refused_with_a_place(self) -> None:
        folder = ROOT / "Sources/CLI/Builds/Programs/terraform"
        with mock.patch.multiple(sys, path=[str(folder), *sys.path], dont_write_bytecode=True):
            reader = runpy.run_path(str(folder / "hcl_json.py"))
        generator = random.Random(1)
        text = json.dumps(JSON_MODULE)
        for _ in range(500):
            offset = generator.randrange(len(text))
            piece = generator.choice(["${", "}", '\\"', '"a": [{}, 1],', '"dynamic": {"a": null},', "[" * 2000, "\\r\\n"])
            try:
                root = reader["parse"](text[:offset] + piece + text[offset:], "a.json", {"resource": 2, "data": 2, "variable": 1})
                self.assertTrue(all(len(each.text) == len(each.code) for each in root.expressions()))
            except reader["ProjectError"] as error:
                self.assertRegex(str(error), r"^a\.json: ")

    def test_fuzzed_files_are_split_or_refused_with_a_place(self) -> None:
        hcl = runpy.run_path(str(ROOT / "Sources/CLI/Builds/Programs/terraform/hcl.py"))
        generator = random.Random(1)
        pieces = [*'"{}[]()\n#\\=\0é', "${", "$${", "%{", "/*", "*/", "<<A\n", "\nA\n", "a {" * 2000, ""]
        for _ in range(50_000 if os.environ.get("TIDEGATE_FULL") == "1" else 1_000):
            text = MODULES["dev/main.tf"]
            for offset in generator.sample(range(len(text)), 3):
                text = text[:offset] + generator.choice(pieces) + text[offset + generator.randrange(3):]
            try:
                for expression in hcl["Parser"](text, "main.tf").parse().expressions():
                    self.assertIn(expression.text, text)
                    self.assertEqual(len(expression.text), len(expression.code))
            except hcl["ProjectError"] as error:
                self.assertRegex(str(error), r"^main\.tf:\d+: ")


if __name__ == "__main__":
    unittest.main()
