// What a web ACL has decided about a request, and why.
import APIModel
import Proxy

public struct WAFMatch: Sendable {
  public enum Action: String, Sendable {
    case allow = "ALLOW"
    case block = "BLOCK"
    case count = "COUNT"
  }

  /// The index in `WebACLProgram.rules`. For a match in a group, it is that of the group's rule.
  public let rule: Int
  public let action: Action
  /// The action before a group's `OverrideAction` or the count-only mode has turned it into Count.
  public let ruleAction: Action
  /// Whether the rule is taken to match because a pattern could not be evaluated.
  public let reachedMatchLimit: Bool
  /// For SQL injection and XSS.
  public let detail: (condition: String, location: String, data: String)?
  /// For a rate-based rule, the value of each key.
  public let rateKey: [String]
}

/// It is valid until its evaluator is used again.
public struct WAFVerdict {
  public let program: WebACLProgram
  public let isBlocked: Bool
  /// The index in `WebACLProgram.rules`. Nil for the default action.
  public let terminatingRule: Int?
  let evaluator: WAFEvaluator

  /// In order. A terminating rule comes last.
  public var matches: [WAFMatch] { evaluator.matches }

  public var labels: [String] { evaluator.state.labels.map(\.text.text) }

  /// The custom response of a blocked request.
  public var response: WAFAction.Response? { isBlocked ? finalAction.response : nil }

  public var responseCode: Int? { response?.status }

  /// With their prefix. Of two headers with one name, the later one wins.
  public var insertedHeaders: [WAFAction.Header] {
    guard !isBlocked else { return [] }
    var headers: [WAFAction.Header] = []
    for header in (matches.compactMap { program.rules[$0.rule].action } + [finalAction]).flatMap(\.insertedHeaders) {
      let name: String = WebACLProgram.headerPrefix + header.name
      headers.removeAll { $0.name.lowercased() == name.lowercased() }
      headers.append(WAFAction.Header(name: name, value: header.value))
    }
    return headers
  }

  /// Nil without a database, and if it does not know the client.
  public var country: String? {
    let code: String? = program.environment.countries?.location(of: evaluator.state.parts.request.client).country.text
    return code == "XX" ? nil : code
  }

  /// The inspected parts that are over their limits.
  public var oversizeFields: [String] {
    let (body, headers, cookies) = evaluator.state.parts.oversize
    return [("REQUEST_BODY", body), ("REQUEST_HEADERS", headers), ("REQUEST_COOKIES", cookies)].filter(\.1).map(\.0)
  }

  public var ja3: String? { fingerprints.map { String(decoding: $0.ja3, as: UTF8.self) } }
  public var ja4: String? { fingerprints.map { String(decoding: $0.ja4, as: UTF8.self) } }

  /// For operators, such as `web ACL shop: blocked by rule sql/SQLi_BODY`.
  public var summary: String {
    let cause: String = terminatingRule.map { "rule \(program.path(ofRule: $0))" } ?? "the default action"
    let limit: String = terminatingRule != nil && matches.last?.reachedMatchLimit == true ? " (a pattern reached its match limit)" : ""
    let counted: String = matches.filter { $0.action == .count }.map { program.path(ofRule: $0.rule) }.joined(separator: ", ")
    let name: String = program.acl.name + (program.environment.countsOnly ? " (count only)" : "")
    return "web ACL \(name): \(isBlocked ? "blocked" : "allowed") by \(cause)\(limit)\(counted.isEmpty ? "" : "; counted by \(counted)")"
  }

  private var finalAction: WAFAction { terminatingRule.flatMap { program.rules[$0].action } ?? program.acl.defaultAction }
  private var fingerprints: (ja3: [UInt8], ja4: [UInt8])? { evaluator.state.parts.request.hello.flatMap(ClientHello.fingerprints) }
}
