# Routing rules, security policies, a client certificate, a private domain, a JWT authorizer and tenant isolation.
# test_secure_shop.py writes function.zip, and has the same resources as a template.
terraform {
  required_providers {
    aws = { source = "registry.terraform.io/hashicorp/aws" }
  }
}

provider "aws" {
  max_retries = 2
}

variable "backend" { type = string }
variable "issuer" { type = string }
variable "policy" { type = string }

locals {
  tls13       = "SecurityPolicy_TLS13_1_3_2025_09"
  certificate = "arn:aws:acm:us-east-1:000000000000:certificate/unused"
  mock = {
    responses = { 200 = { description = "The stage" } }
    x-amazon-apigateway-integration = {
      type             = "mock"
      requestTemplates = { "application/json" = "{\"statusCode\": 200}" }
      responses        = { default = { statusCode = "200", responseTemplates = { "application/json" = "$context.stage" } } }
    }
  }
}

resource "aws_iam_role" "tenants" {
  name = "tenants"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = "lambda.amazonaws.com" } }]
  })
}

resource "aws_lambda_function" "tenants" {
  function_name = "tenants"
  role          = aws_iam_role.tenants.arn
  runtime       = "nodejs20.x"
  handler       = "index.handler"
  timeout       = 25
  filename      = "function.zip"
  tenancy_config { tenant_isolation_mode = "PER_TENANT" }
}

# Provider 6.46 has no arguments for an API's security policy or for a JWT authorizer, so the document declares them.
resource "aws_api_gateway_rest_api" "shop" {
  name = "shop"
  endpoint_configuration { types = ["REGIONAL"] }
  body = jsonencode({
    x-amazon-apigateway-security-policy      = local.tls13
    x-amazon-apigateway-endpoint-access-mode = "STRICT"

    openapi = "3.0.1"
    info    = { title = "shop", version = "1" }
    components = { securitySchemes = { users = {
      type = "apiKey", name = "Authorization", in = "header"
      x-amazon-apigateway-authorizer = {
        type             = "jwt"
        jwtConfiguration = { issuers = [{ issuer = var.issuer, audiences = ["orders"] }] }
      }
    } } }
    paths = {
      "/"        = { get = local.mock }
      "/backend" = { get = { x-amazon-apigateway-integration = { type = "http_proxy", httpMethod = "GET", uri = var.backend } } }
      "/tenant" = { get = {
        security   = [{ users = [] }]
        parameters = [{ name = "X-Tenant", in = "header", schema = { type = "string" } }]
        x-amazon-apigateway-integration = {
          type              = "aws_proxy"
          httpMethod        = "POST"
          uri               = aws_lambda_function.tenants.invoke_arn
          requestParameters = { "integration.request.header.X-Amz-Tenant-Id" = "method.request.header.X-Tenant" }
        }
      } }
    }
  })
}

resource "aws_api_gateway_deployment" "shop" {
  rest_api_id = aws_api_gateway_rest_api.shop.id
}

resource "aws_api_gateway_client_certificate" "shop" {
  description = "For the backend"
  tags        = { team = "shop" }
}

resource "aws_api_gateway_stage" "prod" {
  rest_api_id           = aws_api_gateway_rest_api.shop.id
  deployment_id         = aws_api_gateway_deployment.shop.id
  stage_name            = "prod"
  client_certificate_id = aws_api_gateway_client_certificate.shop.id
}

resource "aws_api_gateway_stage" "beta" {
  rest_api_id   = aws_api_gateway_rest_api.shop.id
  deployment_id = aws_api_gateway_deployment.shop.id
  stage_name    = "beta"
}

resource "aws_api_gateway_domain_name" "shop" {
  domain_name              = "shop.example.test"
  regional_certificate_arn = local.certificate
  security_policy          = local.tls13
  endpoint_access_mode     = "STRICT"
  routing_mode             = "ROUTING_RULE_THEN_BASE_PATH_MAPPING"
  endpoint_configuration { types = ["REGIONAL"] }
}

resource "aws_api_gateway_base_path_mapping" "shop" {
  domain_name = aws_api_gateway_domain_name.shop.domain_name
  api_id      = aws_api_gateway_rest_api.shop.id
  stage_name  = aws_api_gateway_stage.prod.stage_name
}

resource "aws_apigatewayv2_routing_rule" "beta" {
  domain_name = aws_api_gateway_domain_name.shop.domain_name
  priority    = 10
  condition {
    match_base_paths { any_of = ["next"] }
  }
  condition {
    match_headers {
      any_of {
        header     = "X-Version"
        value_glob = "beta*"
      }
    }
  }
  action {
    invoke_api {
      api_id          = aws_api_gateway_rest_api.shop.id
      stage           = aws_api_gateway_stage.beta.stage_name
      strip_base_path = true
    }
  }
}

resource "aws_api_gateway_rest_api" "ledger" {
  name = "ledger"
  endpoint_configuration { types = ["PRIVATE"] }
  body = jsonencode({ openapi = "3.0.1", info = { title = "ledger", version = "1" }, paths = { "/" = { get = local.mock } } })
  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Principal = "*", Action = "execute-api:Invoke", Resource = "*" }]
  })
}

resource "aws_api_gateway_deployment" "ledger" {
  rest_api_id = aws_api_gateway_rest_api.ledger.id
}

resource "aws_api_gateway_stage" "inner" {
  rest_api_id   = aws_api_gateway_rest_api.ledger.id
  deployment_id = aws_api_gateway_deployment.ledger.id
  stage_name    = "inner"
}

resource "aws_api_gateway_domain_name" "ledger" {
  domain_name     = "ledger.example.test"
  certificate_arn = local.certificate
  policy          = var.policy
  tags            = { team = "ledger" }
  endpoint_configuration { types = ["PRIVATE"] }
}

resource "aws_api_gateway_base_path_mapping" "ledger" {
  domain_name    = aws_api_gateway_domain_name.ledger.domain_name
  domain_name_id = aws_api_gateway_domain_name.ledger.domain_name_id
  api_id         = aws_api_gateway_rest_api.ledger.id
  stage_name     = aws_api_gateway_stage.inner.stage_name
}

resource "aws_api_gateway_domain_name_access_association" "office" {
  domain_name_arn                = aws_api_gateway_domain_name.ledger.arn
  access_association_source      = "vpce-office"
  access_association_source_type = "VPCE"
  tags                           = { team = "ledger" }
}
