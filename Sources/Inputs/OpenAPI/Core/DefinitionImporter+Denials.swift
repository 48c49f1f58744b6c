// Finds the `Deny` statements of a resource policy that a slip keeps from matching any request.
import APIModel
import Runtime

extension DefinitionImporter {
  private static let policyActions: [String] = ["invoke", "invalidatecache", "manageconnections"].map { "execute-api:" + $0 }

  /// The policy's grammar is checked when it is compiled.
  mutating func checkDenials(of policy: JSONValue, _ node: DocumentNode) {
    let list: JSONValue = policy["Statement"] ?? .null
    for (index, statement) in (list.arrayValue ?? [list]).enumerated() where statement["Effect"]?.stringValue?.lowercased() == "deny" {
      for name in ["Action", "Resource", "Principal"] {
        guard let value = statement[name] else { continue }
        let texts: [String] = (value.arrayValue ?? [value]).compactMap(\.stringValue).filter { !MissingValue.occurs(in: $0) }
        let slip: String? = texts.first {
          $0.isEmpty || name == "Action" && Self.isMisspelledAction($0) || name == "Resource" && Self.isMalformedResource($0)
        }
        guard slip != nil || value == .array([]) || value == .object([]) else { continue }
        let cause: String = slip.map { "\"\(Shown.text($0))\" matches no request" } ?? "is empty"
        refuse(node, "statement \(index + 1) of the resource policy would not deny: its \(name) \(cause)")
      }
    }
  }

  /// An action of another service is valid, and so is any pattern.
  private static func isMisspelledAction(_ text: String) -> Bool {
    let action: String = text.lowercased()
    guard !policyActions.contains(action), !action.contains("*"), !action.contains("?") else { return false }
    return !action.contains(":") || action.hasPrefix("execute-api:") || NearMiss.nearest(to: action, among: policyActions) != nil
  }

  private static func isMalformedResource(_ text: String) -> Bool { !["*", "arn:", "execute-api:", "${"].contains(where: text.hasPrefix) }
}
