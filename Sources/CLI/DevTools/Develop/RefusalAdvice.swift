// Says why the gateway responded with 401, 403 or 5xx, and what makes the request pass under `tidegate dev`.
import APIModel
import Gateway
import Proxy
import Runtime

struct RefusalAdvice: Sendable {
  let region: String
  let operations: [OperationPlan]
  /// The stages of REST APIs that are not served at the root.
  let stages: [String]

  /// The checks of a route, such as `cognito Users` and `API key`.
  static func protections(of operation: OperationPlan) -> [String] {
    let checks: [String] = (operation.access.policies + operation.access.authorizers).map(\.summary)
    return checks.filter { !$0.hasPrefix("the ") && !$0.hasPrefix("denials ") } + (operation.admission.needsKey ? ["API key"] : [])
  }

  /// Nil for other responses, and for those of an integration.
  /// - Parameter route: the name of the matched route.
  func text(for exchange: ExchangeRef, route: String) -> String? {
    if exchange.pointee.status >= 500, exchange.pointee.status != 501, case let cause = exchange.failureSummary, !cause.isEmpty {
      return TerminalText.singleLine(cause)
    }
    guard [401, 403, 501].contains(exchange.pointee.status) else { return nil }
    guard let (error, reason) = exchange.gatewayError else {
      let first: String = String(exchange.path.text.dropFirst().prefix { $0 != "/" })
      let isUnrouted: Bool = exchange.pointee.route < 0 && !stages.isEmpty && !(stages + [".tidegate"]).contains(first)
      return isUnrouted ? "a path of a REST API begins with its stage, such as /\(stages[0])/, unless you pass --stage" : nil
    }
    if exchange.pointee.status == 501 { return reason }
    if error.type.rawValue == "INVALID_API_KEY" { return "the API key is missing or not valid here; send a usage plan's key in x-api-key" }
    let checks: [String] = operations.filter { route.hasSuffix($0.name) }.flatMap(RefusalAdvice.protections)
    if checks.contains("IAM") {
      // The full message repeats the request's Authorization header.
      let cause: String = error.type == .accessDenied ? reason : "the request has no valid signature"
      return "\(cause); sign it: curl --aws-sigv4 aws:amz:\(region):execute-api --user test:test"
    }
    if error.type.rawValue == "MISSING_AUTHENTICATION_TOKEN" {
      return "no route has this method and path"
    }
    if let check = checks.first(where: { $0.hasPrefix("jwt ") || $0.hasPrefix("cognito ") }) {
      return "\(reason); get a token with `tidegate token --authorizer\(check.drop { $0 != " " })`, and --scope if the route has scopes"
    }
    if checks.isEmpty { return reason }
    return "\(reason) (\(checks.joined(separator: ", ")))"
  }
}
