"""Terraform projects that lack something either work under `tidegate dev`, or are told what to add."""
import runpy
import sys
import unittest
from pathlib import Path
from unittest import mock

from support.harness import ROOT, free_port, full_only
from support.registries import wheel
from support.serverless import command, write
from test_terraform_projects import VECTORS, TerraformCase, handler

MODULE = """
variable "language" {}
variable "entry" {}
variable "size" {}
variable "seen" { default = "default" }
resource "aws_lambda_function" "app" {
  function_name = "app"
  filename      = "app.zip"
  runtime       = var.language
  handler       = var.entry
  memory_size   = var.size
  environment { variables = { SEEN = var.seen } }
}
resource "aws_apigatewayv2_api" "app" {
  protocol_type = "HTTP"
  target        = aws_lambda_function.app.arn
}
"""
FILES = {"app/main.tf": MODULE, "src/app.py": handler("os.environ['SEEN']")}
CALL = 'variable "a" {}\nvariable "b" {}\nmodule "app" {\nsource = "./app"\nlanguage = var.a\nentry = var.b\nsize = 128\n}'
UNITS = {
    "function/main.tf": MODULE.split('resource "aws_api')[0] + 'output "arn" { value = aws_lambda_function.app.arn }',
    "api/main.tf": 'variable "arn" {}\nresource "aws_apigatewayv2_api" "app" {\nprotocol_type = "HTTP"\ntarget = var.arn\n}',
    "src/app.py": FILES["src/app.py"],
    "live/api/terragrunt.hcl": 'dependency "f" { config_path = "../function" }\nterraform { source = "../..//api" }\n'
                               "inputs = { arn = dependency.f.outputs.arn }"}
LAYER = """
data "external" "shared_build" { program = ["false"] }
resource "aws_lambda_layer_version" "shared" {
  layer_name = "shared"
  filename   = data.external.shared_build.result.file
}
"""
ROUTE = 'resource "aws_apigatewayv2_route" "a" {\napi_id = aws_apigatewayv2_api.app.id\nroute_key = "GET /a"\n}'
OPEN_ROUTE = 'variable "NAME" {}\n' + ROUTE.replace('"a"', '"NAME"').replace('"GET /a"', "var.NAME") + "\n"
LAYERED = """
resource "aws_lambda_layer_version" "own" { filename = "../own" }
resource "aws_lambda_function" "layered" {
  function_name = "layered"
  filename      = "app.zip"
  runtime       = var.language
  handler       = var.entry
  timeout       = 30
  layers        = [aws_lambda_layer_version.own.arn, aws_lambda_layer_version.shared.arn]
}
resource "aws_apigatewayv2_integration" "layered" {
  api_id           = aws_apigatewayv2_api.app.id
  integration_type = "AWS_PROXY"
  integration_uri  = aws_lambda_function.layered.arn
}
resource "aws_apigatewayv2_route" "layered" {
  api_id    = aws_apigatewayv2_api.app.id
  route_key = "GET /layered"
  target    = "integrations/${aws_apigatewayv2_integration.layered.id}"
}
"""
REPLICAS = """
provider "aws" {
  alias  = "far"
  region = "ap-south-1"
}
module "near" { source = "./replica" }
module "far" {
  source    = "./replica"
  providers = { aws = aws.far }
}
"""
ISSUERS = """
variable "issuer" {}
resource "aws_apigatewayv2_authorizer" "jwt" {
  api_id           = aws_apigatewayv2_api.app.id
  name             = "users"
  authorizer_type  = "JWT"
  identity_sources = ["$request.header.Authorization"]
  jwt_configuration {
    audience = ["app"]
    issuer   = var.issuer
  }
}
resource "aws_apigatewayv2_integration" "app" {
  api_id           = aws_apigatewayv2_api.app.id
  integration_type = "AWS_PROXY"
  integration_uri  = aws_lambda_function.app.arn
}
resource "aws_apigatewayv2_route" "private" {
  api_id             = aws_apigatewayv2_api.app.id
  route_key          = "GET /private"
  target             = "integrations/${aws_apigatewayv2_integration.app.id}"
  authorization_type = "JWT"
  authorizer_id      = aws_apigatewayv2_authorizer.jwt.id
}
"""
POOL = """
data "aws_cognito_user_pools" "all" { name = "users" }
resource "aws_api_gateway_authorizer" "pool" {
  rest_api_id   = aws_api_gateway_rest_api.shop.id
  name          = "users"
  type          = "COGNITO_USER_POOLS"
  provider_arns = data.aws_cognito_user_pools.all.arns
}
"""


class TerraformOmissions(TerraformCase):
    @full_only
    def test_placeholders_suit_the_arguments_that_get_them(self) -> None:
        dev = self.serve(FILES | {"main.tf": CALL, "prod.tfvars": "", "app/main.tf": MODULE.replace('"app.zip"', "null")})
        self.assert_body(dev, "default")
        self.assertIn("has no value for `filename` or `s3_key`", dev.process.output)
        self.assertIn("--value terraform:var-file=prod.tfvars", dev.process.output)

    @full_only
    def test_a_file_beside_a_generated_handler_requires_other_generated_files(self) -> None:
        generated = {"index.js": "exports.handler = async () => require('./parts/own');", "a.js": "exports.id = 'a';", "parts/b.json": "1"}
        main = MODULE + 'data "archive_file" "app" {\nsource_dir = "src"\noutput_path = "app.zip"\n}\n'
        for index, (name, content) in enumerate(generated.items()):
            main += f'resource "local_file" "file{index}" {{\nfilename = "src/{name}"\ncontent = "{content}"\n}}\n'
        own = "module.exports = {statusCode: 200, body: require('../a').id + require('./b') + require('./c')};"
        dev = self.serve({"main.tf": main, "terraform.tfvars": 'language = "nodejs20.x"\nentry = "index.handler"\nsize = 128',
                          "src/parts/own.js": own, "src/parts/c.json": "2"})
        self.assert_body(dev, "a12")
        write(self.folder, {"src/parts/own.js": own.replace("./b", "./c")})
        self.assert_body(dev, "a22")

    def test_the_step_for_the_units_of_terragrunt_works(self) -> None:
        upload = {"function/code.tf": 'resource "aws_s3_object" "code" {\nsource = data.archive_file.lambda.output_path\n}'}
        done = command("dev", folder=self.project(UNITS | upload), environment=self.environment)
        self.assertIn("write a main.tf that calls them as modules", done.stderr)
        self.assertNotIn("tidegate dev api/main.tf", done.stderr)
        root = CALL.replace("./app", "./function") + '\nmodule "api" {\nsource = "./api"\narn = module.app.arn\n}'
        self.assertEqual(self.serve(UNITS | {"main.tf": root}).get("/").status, 200)

    def test_generated_files_are_not_a_functions_code(self) -> None:
        self.assertEqual(self.serve(FILES, "--parameter", "entry=main.run").get("/").status, 501)

    @full_only
    def test_a_layer_from_a_script_gets_its_requirements_if_it_is_the_only_layer(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "greeting", "1.0")
        dev = self.serve({
            "app/main.tf": MODULE.replace("  memory_size", "layers = [aws_lambda_layer_version.shared.arn]\nmemory_size") + LAYER,
            "layers/shared/requirements.txt": "greeting==1.0", "layers/other/requirements.txt": "greeting==2.0",
            "app/layered.tf": LAYERED, "own/python/other.py": "",
            "src/app.py": handler("__import__('greet' + 'ing').VERSION")})
        self.assert_body(dev, "1.0")
        self.assertEqual(dev.get("/layered").status, 500)
        dev.wait_for("No module named 'greeting'")

    def test_a_wrong_handler_and_a_route_without_target_are_named(self) -> None:
        routes = ROUTE.replace("GET", "${var.method}") + "\n" + OPEN_ROUTE.replace("NAME", "first") + OPEN_ROUTE.replace("NAME", "second")
        module = MODULE.replace("  target ", 'route_key = "GET /"\ntarget') + 'variable "method" {}\n' + routes
        dev = self.serve(FILES | {"app/main.tf": module}, "--parameter", "entry=main.run")
        for text in ("correct `handler` (perhaps app.handler)", "add its `target`", "ANY /second"):
            self.assertIn(text, dev.process.output)

    @full_only
    def test_replicas_get_their_own_region_if_their_names_would_collide(self) -> None:
        module = MODULE.replace("  memory_size", "environment { variables = { FAR = module.far.name } }\nmemory_size") + REPLICAS
        replica = ('data "aws_region" "own" {}\nresource "aws_sqs_queue" "a" { name = data.aws_region.own.name }\n'
                   'output "name" { value = data.aws_region.own.name }')
        dev = self.serve({"app/main.tf": module, "app/replica/main.tf": replica, "src/app.py": handler("os.environ['FAR']")})
        self.assert_body(dev, "ap-south-1")

    def test_an_unknown_issuer_still_protects_its_route(self) -> None:
        self.assertEqual(self.serve(FILES | {"app/users.tf": ISSUERS}).get("/private").status, 401)

    @full_only
    def test_a_looked_up_user_pool_is_usable(self) -> None:
        protection = '"COGNITO_USER_POOLS"\nauthorizer_id = aws_api_gateway_authorizer.pool.id'
        text = (VECTORS / "lookups/main.tf").read_text().replace('"NONE"', protection)
        dev = self.serve({"main.tf": text + POOL, "src/app.py": FILES["src/app.py"]})
        self.assertEqual(dev.get("/v1/hello").status, 401)
        self.assertIn("data.aws_cognito_user_pools.all.arns", dev.process.output)
        self.assertNotIn("is not a user pool", dev.process.output)

    @full_only
    def test_the_placeholder_for_a_fifo_queue_is_a_valid_name(self) -> None:
        queue = 'variable "jobs" {}\nresource "aws_sqs_queue" "a" {\nname = var.jobs\nfifo_queue = true\n}'
        self.assertRegex(self.serve(FILES | {"app/queue.tf": queue}).process.output, r"queue \w+ +jobs\.fifo")

    @full_only
    def test_a_blank_in_a_sample_is_filled_only_if_a_resource_needs_the_name(self) -> None:
        queues = ('variable "jobs" {}\nvariable "spare" {}\nresource "aws_sqs_queue" "a" { name = var.jobs }\n'
                  'resource "aws_sqs_queue" "b" {\ncount = var.spare == "" ? 0 : 1\nname = var.spare\n}')
        dev = self.serve(FILES | {"app/queue.tf": queues, "app/terraform.tfvars.example": 'jobs = ""\nspare = ""\n'})
        self.assertRegex(dev.process.output, r"queue \w+ +jobs")
        self.assertNotRegex(dev.process.output, r"queue \w+ +spare")

    def test_any_error_of_terraform_ends_with_a_step(self) -> None:
        for value, step in (("size", "var.NAME"), ("1 + []", "main.tf is empty, so app runs alone")):
            folder = self.project(FILES | {"main.tf": "", "app/main.tf": MODULE.replace("var.size", value)})
            done = command("dev", folder=folder, environment=self.environment, seconds=60)
            self.assertIn(step, done.stderr)
            self.assertIn("Correct the project", done.stderr.splitlines()[-1])

    def test_an_unreachable_source_of_a_module_is_told_from_other_failures(self) -> None:
        call = f'module "api" {{\nsource = "http://127.0.0.1:{free_port()}/api.zip"\n}}'
        done = command("dev", folder=self.project({"main.tf": call}), environment=self.environment, seconds=60)
        self.assertRegex(done.stderr, "main.tf:1: cannot download the module api .*; check the network")

    def test_inline_go_code_without_its_modules_gets_steps_in_the_project(self) -> None:
        write(self.cache, {"bin/go": "#!/bin/sh\necho 'Get https://proxy.test/a/@v/list: dial tcp: no route'; exit 1"})
        (self.cache / "bin/go").chmod(0o755)
        archive = ('data "archive_file" "a" {\ntype = "zip"\noutput_path = "app.zip"\n'
                   'source {\nfilename = "main.go"\ncontent = "package main\\nfunc main() { lambda.Start(a) }"\n}\n}')
        dev = self.serve({"main.tf": MODULE.replace("var.language", '"provided.al2"') + archive})
        dev.wait_for("put its Go code into a folder")
        dev.wait_for("check the network or GOPROXY")

    @full_only
    def test_code_that_a_pipeline_replaces_is_named_with_the_option_for_the_real_code(self) -> None:
        archive = 'data "archive_file" "app" {\nsource_dir = "stub"\noutput_path = "app.zip"\n}\n'
        files = FILES | {"app/main.tf": MODULE + archive, "app/stub/app.py": handler("'first'")}
        dev = self.serve(files)
        self.assert_body(dev, "first")
        self.assertIn(f"--code App=FOLDER (perhaps {self.folder}/src)", dev.process.output)
        dev = self.serve(files, "--code=App=src")
        self.assert_body(dev, "default")
        self.assertNotIn("looks like a placeholder", dev.process.output)

    @full_only
    def test_a_failure_names_the_variable_without_a_value(self) -> None:
        route = 'variable "size" { default = 128 }\n' + OPEN_ROUTE.replace("NAME", "verb")
        cases = [('"size" {}', '"size" { type = bool }', "size"), ("var.size", "file(var.size)", "size"),
                 ('variable "size" {}', route.replace("var.verb", '"${var.verb} /a"'), "verb"), ('variable "size" {}', route, "verb")]
        for old, new, name in cases:
            with self.subTest(new):
                folder = self.project(FILES | {"app/main.tf": MODULE.replace(old, new)})
                done = command("dev", folder=folder, environment=self.environment, seconds=60)
                self.assertEqual(done.returncode, 1)
                self.assertIn(f"--parameter {name}=VALUE", done.stderr)


class TerraformSources(unittest.TestCase):
    def test_an_absent_package_of_java_or_dotnet_comes_from_the_only_project_with_its_handler(self) -> None:
        folder = ROOT / "Sources/CLI/Builds/Programs/terraform"
        with mock.patch.multiple(sys, path=[str(folder), *sys.path], dont_write_bytecode=True):
            sources = runpy.run_path(str(folder / "sources.py"))["Sources"]
        files = ["/a/Shop.Api.csproj", "/b/Other.csproj", "/c/src/main/java/shop/App.java", "/d/Twice.csproj", "/e/Twice.csproj"]
        cases = [("dotnet8", "Shop.Api::A::Run", "/absent.zip", Path("/a")), ("java21", "shop.App::run", "/absent.jar", Path("/c")),
                 ("dotnet8", "Twice::A::Run", "/absent.zip", None), ("java21", "shop.App", __file__, None),
                 ("java21", "shop.App", "/c/target/app.jar", None)]
        finder = sources(mock.Mock(files=list(map(Path, files))), [])
        for runtime, name, package, expected in cases:
            self.assertEqual(finder.search(mock.Mock(arguments={"runtime": runtime, "handler": name}), Path(package)), expected)


if __name__ == "__main__":
    unittest.main()
