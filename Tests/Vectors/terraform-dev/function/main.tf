# Written for test_terraform_projects.py. It has the same packaging interface as terraform-aws-modules/lambda.
variable "name" {}
variable "source_path" { default = null }
variable "zip" { default = null }
variable "variables" { default = {} }
variable "boot" { default = [] }

data "aws_region" "own" {}
resource "aws_instance" "host" { user_data = join("", var.boot) }

data "external" "archive_prepare" {
  count   = var.zip == null ? 1 : 0
  program = ["touch", "${path.cwd}/external-ran"]
  query   = { source_path = jsonencode(var.source_path) }
}

resource "aws_lambda_function" "this" {
  function_name    = var.name
  role             = "arn:aws:iam::000000000000:role/any"
  runtime          = "python3.11"
  handler          = "app.handler"
  timeout          = 30
  filename         = try(data.external.archive_prepare[0].result.filename, var.zip)
  source_code_hash = filebase64sha256("absent.zip")

  dynamic "environment" {
    for_each = length(var.variables) > 0 ? [var.variables] : []
    content { variables = environment.value }
  }
}

output "host" { value = aws_instance.host.id }
output "region" { value = data.aws_region.own.name }
output "function" { value = aws_lambda_function.this }
