"""What `tidegate dev` does in place of Terraform's providers: look-ups, and checks of arguments."""
import unittest

from support.harness import full_only
from support.serverless import command, write
from test_terraform_projects import FUNCTION_URL, VECTORS, TerraformCase, handler

LOOKUPS = (VECTORS / "lookups/main.tf").read_text()
SECRET = "data.aws_secretsmanager_secret_version.db.secret_string"
FILES = {"main.tf": LOOKUPS, "src/app.py": handler("os.environ['SEEN']")}
OBJECT = 'resource "aws_s3_object" "a" {\nbucket = "store"\nkey = "a"\n%s\n}\nresource "aws_s3_bucket" "a" { bucket = "store" }'
MISTAKES = """
resource "aws_api_gateway_method" "root" {
  rest_api_id   = aws_api_gateway_rest_api.shop.id
  resource_id   = aws_api_gateway_rest_api.shop.root_resource_id
  http_method   = "GET"
  authorization = "NONE"
}
resource "aws_api_gateway_integration" "root" {
  resource_id             = aws_api_gateway_method.root.resource_id
  http_method             = "GET"
  type                    = "AWS_PROXY"
  integration_http_method = "POST"
  uri                     = aws_lambda_function.hello.arn
}
resource "aws_api_gateway_stage" "idle" {
  rest_api_id = aws_api_gateway_rest_api.shop.id
  stage_name  = "idle"
}
resource "aws_apigatewayv2_api" "idle" { protocol_type = "HTTP" }
resource "aws_apigatewayv2_stage" "idle" { api_id = aws_apigatewayv2_api.idle.id }
"""
DENY = """
resource "aws_api_gateway_rest_api_policy" "shop" {
  rest_api_id = data.aws_api_gateway_rest_api.shop.id
  policy      = jsonencode({ Statement = [{ Effect = "Deny", Principal = "*", Action = "execute-api:Invoke", Resource = "*" }] })
}
"""


class TerraformLookups(TerraformCase):
    def test_lookups_find_the_own_api_and_have_the_members_that_are_read(self) -> None:
        dev = self.serve(FILES, "--stage", "v1", "--value", f"terraform:{SECRET}.user=ada")
        self.assert_body(dev, f"ada,{SECRET}.db-host.invalid,data.terraform_remote_state.base.outputs.zone.invalid,")
        self.assertIn(f"{SECRET}.db-host", dev.process.output)
        write(self.folder, {"policy.tf": DENY})
        self.assertEqual(dev.get("/hello").status, 403, dev.process.output)

    def test_a_whole_secret_can_be_given(self) -> None:
        dev = self.serve(FILES, "--stage", "v1", "--value", f'terraform:{SECRET}={{"user": "a", "db-host": "b"}}')
        self.assertRegex(dev.get("/hello").body, b"^a,b,")

    @full_only
    def test_warnings_name_what_to_correct(self) -> None:
        dev = self.serve({"main.tf": LOOKUPS.replace('"POST"', '"GET"'), "object.tf": OBJECT % 'acl = "private"', "wrong.tf": MISTAKES})
        for text in ('set integration_http_method = "POST"', "does not upload s3://releases/hello.zip", "locally: aws_s3_object.acl",
                     "use `invoke_arn`", "aws_api_gateway_stage.idle has no deployment", "set `auto_deploy = true`"):
            self.assertIn(text, dev.process.output)

    def test_a_misspelled_body_does_not_give_an_empty_object(self) -> None:
        for name, value in {"contnet": '"text"', "body": 'file("absent")'}.items():
            with self.subTest(name):
                folder = self.project({"main.tf": FUNCTION_URL, "object.tf": OBJECT % f"{name} = {value}"})
                done = command("dev", folder=folder, environment=self.environment)
                self.assertEqual(done.returncode, 1)
                self.assertIn(f"object.tf:1: aws_s3_object.a has no argument `{name}`", done.stderr)

    def test_the_environment_nearest_to_development_is_served(self) -> None:
        files = {f"envs/{name}/main.tf": FUNCTION_URL.replace("inline", name) for name in ("production", "stage")}
        self.assert_body(self.serve(files), "stage")


if __name__ == "__main__":
    unittest.main()
