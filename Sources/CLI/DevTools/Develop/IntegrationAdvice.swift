// Finds in a route's definition why its integration failed, or why an AWS service refused its call.
import APIModel
import AWSWire
import Foundation
import Gateway
import Proxy
import Runtime

struct IntegrationAdvice {
  private static let utilFunctions: Set<Substring> = [
    "escapeJavaScript", "parseJson", "urlEncode", "urlDecode", "base64Encode", "base64Decode",
  ]

  private let invocation: Invocation
  private let route: String
  private let plan: IntegrationPlan
  private let api: APIDefinition
  private let integration: APIDefinition.Integration
  /// The gateway has recorded no cause for this error.
  private let isMisconfigured: Bool

  /// Nil unless the request failed in one of those ways.
  /// - Parameter definitions: by the API's id.
  init?(_ exchange: ExchangeRef, definitions: [String: APIDefinition]) {
    guard let invocation = exchange.holder as? Invocation, let operation = invocation.operation, let plan = operation.integration
    else { return nil }
    isMisconfigured = exchange.gatewayError?.error.type == .apiConfigurationError && invocation.integrationError == nil
    guard isMisconfigured || invocation.backendStatus == 400, let api = definitions[invocation.stage.identity.apiID],
      let integration = api.namedOperations.first(where: { $0.name == operation.name })?.operation.integration
    else { return nil }
    self.invocation = invocation
    self.route = operation.name
    self.plan = plan
    self.api = api
    self.integration = integration
  }

  /// A REST API often maps a service's refusal to 200, so this does not depend on the route's status.
  var serviceRefusal: String? {
    guard invocation.backendStatus == 400, let service = plan.service?.service, let template else { return nil }
    let start: String = "\(service.name) returned 400 for the \(Shown.text(template.name)) request template of \(Shown.text(route))"
    let lines: [String] = template.value.split(whereSeparator: \.isNewline).map { $0.trimmingCharacters(in: .whitespaces) }
    let isJSON: Bool = lines.first { !$0.isEmpty && !$0.hasPrefix("#") }?.hasPrefix("{") == true
    if isJSON, service.queryVersion != nil, service.json == nil {
      return start + ", which is JSON, but that service reads a form; write NAME=$util.urlEncode(VALUE)&..., "
        + "and map integration.request.header.Content-Type to 'application/x-www-form-urlencoded'"
    }
    let calls: [String] = lines.filter { !$0.hasPrefix("##") }.flatMap { $0.components(separatedBy: "$util.").dropFirst() }
    let names: [Substring] = calls.map { call in call.prefix { $0.isLetter || $0.isNumber || $0 == "." } }
    guard let absent = names.first(where: { !IntegrationAdvice.utilFunctions.contains($0) }) else { return start }
    return start + "; API Gateway has no $util.\(Shown.text(String(absent))), so replace it "
      + "($context.requestId is a unique id, and $context.requestTimeEpoch is the time)"
  }

  /// The cause of an API_CONFIGURATION_ERROR. If the definition does not prove one, those that it allows.
  var configurationStep: String? {
    guard isMisconfigured else { return nil }
    if let header = refusedHeader, invocation.backendStatus == nil {
      return "API Gateway forbids a mapping to the header \(Shown.text(header)); remove it from the integration's request parameters"
    }
    if api.kind == .rest, !plan.kind.isProxy {
      if integration.responses.isEmpty { return "the route has no integration response; add one, and a method response with its status" }
      if let status = invocation.backendStatus, plan.function == nil, !hasResponse(for: status) {
        return "no integration response matches the status \(status); add one with that selection pattern, or a default one"
      }
    }
    return "check that " + (invocation.backendStatus == nil ? requestChecks : responseChecks).joined(separator: ", and that ")
  }

  private var template: NamedValues<String>.Entry? {
    let field: MessageField? = invocation.fields.first { $0.isNamed(ArraySlice("Content-Type".utf8)) }
    let type: String = field.map { String(decoding: $0.value, as: UTF8.self) } ?? "application/json"
    let name: String = type.prefix { $0 != ";" && $0 != " " }.lowercased()
    return integration.requestTemplates.first { $0.name.lowercased() == name }
  }

  private var refusedHeader: String? {
    let prefix: String = "integration.request.header."
    let headers: [String] = integration.requestParameters.names.filter { $0.hasPrefix(prefix) }.map { String($0.dropFirst(prefix.count)) }
    return headers.first { IntegrationHeaders.isRefusedTarget(ArraySlice($0.utf8), plan.kind) }
  }

  private func hasResponse(for status: Int) -> Bool {
    integration.responses.map { $0.selectionPattern ?? "" }.contains {
      $0.isEmpty || String(status).range(of: "^(?:\($0))$", options: .regularExpression) != nil
    }
  }

  private var requestChecks: [String] {
    if plan.kind == .mock {
      return [#"the mock has a request template for this Content-Type like {"statusCode": 200}"#, "an integration response matches it"]
    }
    var checks: [String] = []
    if integration.contentHandling == .convertToBinary { checks.append("the request's body is Base64, as CONVERT_TO_BINARY requires") }
    if template != nil, !api.binaryMediaTypes.isEmpty { checks.append("a binary body reaches the template through CONVERT_TO_TEXT") }
    return checks + ["the request's mapped headers and parameters are allowed and not too long"]
  }

  private var responseChecks: [String] {
    var checks: [String] = []
    if !api.binaryMediaTypes.isEmpty || integration.responses.contains(where: { $0.contentHandling == .convertToBinary }) {
      checks.append("the response is Base64 if it is converted to binary, or text if a template reads it")
    }
    return checks + ["the response's mapped status and headers are valid", "its body has at most 16 MiB"]
  }
}
