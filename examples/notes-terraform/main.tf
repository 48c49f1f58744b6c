# A CRUD API with a Python function and a DynamoDB table, for Terraform or OpenTofu. Run it with `tidegate dev`.
provider "aws" {
  region = "us-east-1"
}

resource "aws_dynamodb_table" "notes" {
  name         = "notes"
  billing_mode = "PAY_PER_REQUEST"
  hash_key     = "id"

  attribute {
    name = "id"
    type = "S"
  }
}

resource "aws_iam_role" "notes" {
  name = "notes"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = "lambda.amazonaws.com" } }]
  })
}

data "aws_iam_policy_document" "table" {
  statement {
    actions   = ["dynamodb:*Item", "dynamodb:Scan"]
    resources = [aws_dynamodb_table.notes.arn]
  }
}

resource "aws_iam_role_policy" "table" {
  role   = aws_iam_role.notes.id
  policy = data.aws_iam_policy_document.table.json
}

data "archive_file" "notes" {
  type        = "zip"
  source_dir  = "${path.module}/src"
  output_path = "${path.module}/notes.zip"
}

resource "aws_lambda_function" "notes" {
  function_name    = "notes"
  role             = aws_iam_role.notes.arn
  runtime          = "python3.11"
  handler          = "notes.handler"
  timeout          = 20
  memory_size      = 256
  filename         = data.archive_file.notes.output_path
  source_code_hash = data.archive_file.notes.output_base64sha256

  environment {
    variables = { TABLE = aws_dynamodb_table.notes.name }
  }
}

resource "aws_apigatewayv2_api" "notes" {
  name          = "notes"
  protocol_type = "HTTP"
}

resource "aws_apigatewayv2_stage" "default" {
  api_id      = aws_apigatewayv2_api.notes.id
  name        = "$default"
  auto_deploy = true
}

resource "aws_apigatewayv2_integration" "notes" {
  api_id                 = aws_apigatewayv2_api.notes.id
  integration_type       = "AWS_PROXY"
  integration_uri        = aws_lambda_function.notes.invoke_arn
  payload_format_version = "2.0"
}

resource "aws_apigatewayv2_route" "notes" {
  for_each = toset(["GET /notes", "POST /notes", "GET /notes/{id}", "PUT /notes/{id}", "DELETE /notes/{id}"])

  api_id    = aws_apigatewayv2_api.notes.id
  route_key = each.key
  target    = "integrations/${aws_apigatewayv2_integration.notes.id}"
}

resource "aws_lambda_permission" "api" {
  action        = "lambda:InvokeFunction"
  function_name = aws_lambda_function.notes.function_name
  principal     = "apigateway.amazonaws.com"
  source_arn    = "${aws_apigatewayv2_api.notes.execution_arn}/*/*"
}
