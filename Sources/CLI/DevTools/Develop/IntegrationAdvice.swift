// Finds in a route's definition why an AWS service refused its call.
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
  private let integration: APIDefinition.Integration

  /// Nil unless the backend returned 400.
  /// - Parameter definitions: by the API's id.
  init?(_ exchange: ExchangeRef, definitions: [String: APIDefinition]) {
    guard let invocation = exchange.holder as? Invocation, let operation = invocation.operation, let plan = operation.integration
    else { return nil }
    guard invocation.backendStatus == 400, let api = definitions[invocation.stage.identity.apiID],
      let integration = api.namedOperations.first(where: { $0.name == operation.name })?.operation.integration
    else { return nil }
    self.invocation = invocation
    self.route = operation.name
    self.plan = plan
    self.integration = integration
  }

  /// A REST API often maps a service's refusal to 200, so this does not depend on the route's status.
  var serviceRefusal: String? {
    guard let service = plan.service?.service, let template else { return nil }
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

  private var template: NamedValues<String>.Entry? {
    let field: MessageField? = invocation.fields.first { $0.isNamed(ArraySlice("Content-Type".utf8)) }
    let type: String = field.map { String(decoding: $0.value, as: UTF8.self) } ?? "application/json"
    let name: String = type.prefix { $0 != ";" && $0 != " " }.lowercased()
    return integration.requestTemplates.first { $0.name.lowercased() == name }
  }
}
