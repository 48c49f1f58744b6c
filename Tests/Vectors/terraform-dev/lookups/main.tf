# Look-ups of the project's own API, and of values that only AWS knows.
data "aws_secretsmanager_secret_version" "db" { secret_id = "db" }
data "terraform_remote_state" "base" { backend = "s3" }
locals {
  db   = jsondecode(nonsensitive(data.aws_secretsmanager_secret_version.db.secret_string))
  base = data.terraform_remote_state.base.outputs
  seen = [
    local.db.user, jsondecode(data.aws_secretsmanager_secret_version.db.secret_string)["db-host"], local.base.zone,
    aws_cognito_user_pool_client.web.client_secret
  ]
}
resource "aws_cognito_user_pool" "users" { name = "users" }
resource "aws_cognito_user_pool_client" "web" { user_pool_id = aws_cognito_user_pool.users.id }
resource "aws_lambda_function" "hello" {
  function_name = "hello"
  runtime       = "python3.11"
  handler       = "app.handler"
  timeout       = 30
  s3_bucket     = "releases"
  s3_key        = "hello.zip"
  environment { variables = { SEEN = join(",", local.seen) } }
}
resource "aws_api_gateway_rest_api" "shop" { name = "shop" }
data "aws_api_gateway_rest_api" "shop" { name = aws_api_gateway_rest_api.shop.name }
data "aws_api_gateway_resource" "root" {
  rest_api_id = aws_api_gateway_rest_api.shop.id
  path        = "/"
}
resource "aws_api_gateway_resource" "hello" {
  rest_api_id = data.aws_api_gateway_rest_api.shop.id
  parent_id   = data.aws_api_gateway_resource.root.id
  path_part   = "hello"
}
data "aws_api_gateway_resource" "hello" {
  rest_api_id = data.aws_api_gateway_rest_api.shop.id
  path        = "/${aws_api_gateway_resource.hello.path_part}"
}
resource "aws_api_gateway_method" "hello" {
  rest_api_id   = data.aws_api_gateway_rest_api.shop.id
  resource_id   = data.aws_api_gateway_resource.hello.id
  http_method   = "GET"
  authorization = "NONE"
}
resource "aws_api_gateway_integration" "hello" {
  rest_api_id             = aws_api_gateway_rest_api.shop.id
  resource_id             = aws_api_gateway_resource.hello.id
  http_method             = "GET"
  type                    = "AWS_PROXY"
  integration_http_method = "POST"
  uri                     = aws_lambda_function.hello.invoke_arn
}
resource "aws_api_gateway_deployment" "shop" {
  rest_api_id = aws_api_gateway_rest_api.shop.id
  stage_name  = "v1"
}
