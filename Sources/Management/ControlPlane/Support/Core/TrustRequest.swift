// Decides whether a role's trust policy admits a call of `AssumeRole`.
import Auth
import Runtime

/// What cannot be evaluated, such as a condition on MFA, never allows and always denies.
struct TrustRequest {
  /// Every name by which a policy can refer to the caller.
  let principals: Set<String>
  /// The condition keys that are known, in lower case. A key that the call does not have is nil.
  let context: [String: String?]

  func isAllowed(by policy: JSONValue) -> Bool {
    guard PolicyGrammar.problem(in: policy) == nil else { return false }
    let statements: [IAMDocument.Statement] = IAMDocument(json: policy).statements.map(IAMDocument.Statement.init(json:))
    return statements.contains { $0.allows && applies($0) == true }
      && !statements.contains { !$0.allows && applies($0) != false }
  }

  /// Nil if that is unknown.
  private func applies(_ statement: IAMDocument.Statement) -> Bool? {
    guard let principal = statement.principals, let actions = statement.actions else { return nil }
    var results: [Bool?] = [
      texts(principal).contains { $0 == "*" || principals.contains($0) },
      actions.contains { WildcardPattern($0.lowercased()).matches("sts:assumerole") },
    ]
    guard let conditions = statement.conditions.objectValue else { return nil }
    for condition in conditions {
      results += condition.value.objectValue?.map { holds(condition.name, key: $0.name.lowercased(), texts($0.value)) } ?? [nil]
    }
    return results.contains(false) ? false : results.contains(nil) ? nil : true
  }

  private func holds(_ test: String, key: String, _ wanted: [String]) -> Bool? {
    guard let value = context[key], !wanted.contains(where: { $0.contains("${") }) else { return nil }
    let isEqual: Bool = value.map { wanted.contains($0) } == true
    var isLike: Bool { wanted.contains { pattern in value.map { WildcardPattern(pattern).matches($0) } == true } }
    return switch test {
    case "Null": wanted.contains(String(value == nil))
    case "StringEquals": isEqual
    case "StringNotEquals": !isEqual
    case "StringLike", "ArnLike", "ArnEquals": isLike
    case "StringNotLike", "ArnNotLike", "ArnNotEquals": !isLike
    case _: nil
    }
  }

  private func list(_ value: JSONValue?) -> [JSONValue] { value.map { $0.arrayValue ?? [$0] } ?? [] }

  private func texts(_ value: JSONValue) -> [String] { list(value).compactMap(\.scalarText) }
}
