# Written for test_terraform_projects.py: a root module with everything that must not act outside.
terraform {
  required_version = "= 0.13.0"
  backend "local" { path = "terraform.tfstate" }
}

provider "aws" {
  region  = var.region
  profile = "production"
}

variable "region" { default = "eu-west-2" }
variable "from_file" {}
variable "from_option" { sensitive = true }
variable "from_shell" {}
variable "unset" {}

data "aws_route53_zone" "site" { name = "example.com" }
resource "aws_cloudfront_distribution" "site" { comment = file("absent.txt") }
resource "random_password" "session" { length = 20 }
module "network" { source = "terraform-aws-modules/vpc/aws" }

resource "null_resource" "build" {
  provisioner "local-exec" { command = "touch ${path.cwd}/provisioner-ran" }
}

locals {
  /* Neither this } nor the text below is code. */
  seen = <<-TEXT
    ${var.from_file} ${var.from_option} ${var.from_shell} ${var.unset} ${file("word.txt")} ${data.aws_route53_zone.site.zone_id}
    "null_resource.build # $${path.module} ${length(random_password.session.result)} ${length(module.network.private_subnets)}
  TEXT
  functions = {
    hello    = { source_path = "../hello" }
    joined   = { source_path = ["../joined/app.py", { path = "../shared", prefix_in_zip = "shared" }] }
    unbuilt  = { zip = "../dist/unbuilt.zip" }
    packaged = { zip = "${path.module}/packaged.zip" }
    rendered = { zip = data.archive_file.rendered.output_path }
  }
}

module "function" {
  source      = "../function"
  for_each    = local.functions
  name        = each.key
  source_path = try(each.value.source_path, null)
  zip         = try(each.value.zip, null)
  variables   = { SEEN = local.seen }
  boot        = [local.boot, data.template_file.boot.rendered, file("absent.sh")]
}

# Only a skipped resource uses these.
locals { boot = templatefile("absent.sh", {}) }
data "template_file" "boot" { template = file("absent.sh") }

provider "aws" {
  alias  = "far"
  region = "ap-south-1"
}

module "replica" {
  source      = "../function"
  providers   = { aws = aws.far }
  name        = "replica"
  source_path = "../hello"
}

resource "local_file" "rendered" {
  filename = "../shared/app.py"
  content  = "import words\ndef handler(*_): return {'statusCode': 200, 'body': words.WORD + ' ${module.replica.region} ' + open('.env').read()}"
}

data "archive_file" "rendered" {
  source_dir  = "../shared"
  output_path = "rendered.zip"
}

resource "aws_api_gateway_rest_api" "shop" { name = "shop" }

resource "aws_api_gateway_resource" "route" {
  for_each    = local.functions
  rest_api_id = aws_api_gateway_rest_api.shop.id
  parent_id   = aws_api_gateway_rest_api.shop.root_resource_id
  path_part   = each.key
}

resource "aws_api_gateway_method" "route" {
  for_each      = aws_api_gateway_resource.route
  rest_api_id   = each.value.rest_api_id
  resource_id   = each.value.id
  http_method   = "GET"
  authorization = "NONE"
}

resource "aws_api_gateway_integration" "route" {
  for_each                = aws_api_gateway_method.route
  rest_api_id             = each.value.rest_api_id
  resource_id             = each.value.resource_id
  http_method             = each.value.http_method
  type                    = "AWS_PROXY"
  integration_http_method = "POST"
  uri                     = module.function[each.key].function.invoke_arn
}

resource "aws_api_gateway_deployment" "shop" { rest_api_id = aws_api_gateway_rest_api.shop.id }

resource "aws_api_gateway_stage" "shop" {
  rest_api_id   = aws_api_gateway_rest_api.shop.id
  deployment_id = aws_api_gateway_deployment.shop.id
  stage_name    = "v1"
}
