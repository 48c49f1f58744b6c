// The names of AWS's OpenAPI extensions.

/// AWS's extensions (API Gateway developer guide, "OpenAPI extensions for API Gateway").
package enum AWSExtension {
  package static let integration = "x-amazon-apigateway-integration"
  package static let anyMethod = "x-amazon-apigateway-any-method"
  package static let auth = "x-amazon-apigateway-auth"
  package static let authorizer = "x-amazon-apigateway-authorizer"
  package static let authType = "x-amazon-apigateway-authtype"
  package static let requestValidator = "x-amazon-apigateway-request-validator"
  package static let requestValidators = "x-amazon-apigateway-request-validators"
  package static let gatewayResponses = "x-amazon-apigateway-gateway-responses"
  package static let binaryMediaTypes = "x-amazon-apigateway-binary-media-types"
  package static let apiKeySource = "x-amazon-apigateway-api-key-source"
  package static let minimumCompressionSize = "x-amazon-apigateway-minimum-compression-size"
  package static let policy = "x-amazon-apigateway-policy"
  package static let cors = "x-amazon-apigateway-cors"
  package static let documentation = "x-amazon-apigateway-documentation"
  package static let endpointConfiguration = "x-amazon-apigateway-endpoint-configuration"
  package static let importExportVersion = "x-amazon-apigateway-importexport-version"
  package static let integrations = "x-amazon-apigateway-integrations"
  package static let tagValue = "x-amazon-apigateway-tag-value"
  package static let securityPolicy = "x-amazon-apigateway-security-policy"
  package static let endpointAccessMode = "x-amazon-apigateway-endpoint-access-mode"

  /// Each with the object that it belongs to.
  package static let homes: [String: String] = [
    integration: "an operation", anyMethod: "a path", auth: "an operation", authorizer: "a security scheme", authType: "a security scheme",
    requestValidator: "the document or an operation", requestValidators: "the document", gatewayResponses: "the document",
    binaryMediaTypes: "the document", apiKeySource: "the document", minimumCompressionSize: "the document", policy: "the document",
    cors: "the document", documentation: "the document", endpointConfiguration: "the document or a server",
    importExportVersion: "the document", integrations: "the components", tagValue: "a tag", securityPolicy: "the document",
    endpointAccessMode: "the document",
  ]

  package static let names = homes.keys.sorted()

  /// Those of the document as a whole.
  package static let ofRoot = homes.filter { $0.value.hasPrefix("the document") }.keys.sorted().joined(separator: " ")
}
