# A REST API with a JWT authorizer. The provider's aws_api_gateway_authorizer lacks this type, so it is in the API's body.
variable "issuer" { type = string }
variable "audience" { type = string }

resource "aws_api_gateway_rest_api" "jwt" {
  name = "shop-members"
  body = jsonencode({
    openapi = "3.0.1"
    info    = { title = "shop-members", version = "1" }
    paths = { "/" = { get = {
      security = [{ users = [] }]
      x-amazon-apigateway-integration = {
        type              = "http_proxy"
        httpMethod        = "GET"
        uri               = "http://127.0.0.1:${var.backend_port}/"
        requestParameters = { "integration.request.header.x-greeting" = "context.authorizer.claims.sub" }
      }
    } } }
    components = { securitySchemes = { users = {
      type = "apiKey"
      name = "Authorization"
      in   = "header"
      x-amazon-apigateway-authorizer = {
        type             = "jwt"
        jwtConfiguration = { defaultAlgorithms = ["ES256"], issuers = [{ issuer = var.issuer, audiences = [var.audience] }] }
      }
    } } }
  })
}

resource "aws_api_gateway_deployment" "jwt" {
  rest_api_id = aws_api_gateway_rest_api.jwt.id
}

resource "aws_api_gateway_stage" "jwt" {
  rest_api_id   = aws_api_gateway_rest_api.jwt.id
  deployment_id = aws_api_gateway_deployment.jwt.id
  stage_name    = "prod"
}

output "jwt" { value = aws_api_gateway_rest_api.jwt.id }
