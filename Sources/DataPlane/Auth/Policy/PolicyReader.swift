// Checks the grammar of a policy (IAM user guide, "Grammar of the IAM JSON policy language") and compiles its statements.
import APIModel
import Runtime

struct PolicyReader {
  private static let statementKeys: [String] = [
    "Sid", "Effect", "Principal", "NotPrincipal", "Action", "NotAction", "Resource", "NotResource", "Condition",
  ]
  private static let functionURLBit: UInt8 = 1 << UInt8(PolicyRequest.actions.prefix { $0 != FunctionURL.action }.count)

  let kind: PolicyDocument.Kind
  let name: String
  let apiARN: String?

  /// The statements that can apply to an action of the gateway.
  func statements(of policy: JSONValue) throws(PolicyError) -> [PolicyDocument.Statement] {
    try checkKeys(of: policy, "a policy", ["Version", "Id", "Statement"], at: [])
    // YAML may have turned the date into a timestamp.
    let version: Substring? = policy["Version"].flatMap { $0.isNull ? nil : ($0.stringValue ?? "").prefix(10) }
    guard version == nil || version == "2012-10-17" || version == "2008-10-17" else {
      throw PolicyError(["Version"], "the version of a policy must be 2012-10-17 or 2008-10-17")
    }
    guard let list = policy["Statement"] else { throw PolicyError([], "the policy has no Statement") }
    var result: [PolicyDocument.Statement] = []
    for (index, element) in (list.arrayValue ?? [list]).enumerated() {
      let path: [String] = list.arrayValue == nil ? ["Statement"] : ["Statement", String(index)]
      if let statement = try statement(element, number: index + 1, hasVariables: version == "2012-10-17", at: path) {
        result.append(statement)
      }
    }
    return result
  }

  private func statement(
    _ json: JSONValue, number: Int, hasVariables: Bool, at path: [String]
  ) throws(PolicyError)
    -> PolicyDocument.Statement?
  {
    try checkKeys(of: json, "a statement", PolicyReader.statementKeys, at: path)
    guard let effect = json["Effect"]?.stringValue?.lowercased(), effect == "allow" || effect == "deny" else {
      throw PolicyError(path + (json["Effect"] == nil ? [] : ["Effect"]), "the Effect of a statement must be Allow or Deny")
    }
    let actions: UInt8 = try actions(of: json, at: path)
    // A role's statements about other services may use those services' condition keys.
    guard actions != 0 || kind == .resource else { return nil }
    let isAllow: Bool = effect == "allow"
    do throws(PolicyError) {
      return try compile(json, number: number, isAllow: isAllow, actions: actions, hasVariables: hasVariables, at: path)
    } catch {
      // A statement about Lambda that cannot be evaluated must not disable its user or role. It grants nothing, or denies every URL.
      guard kind != .resource, actions == PolicyReader.functionURLBit else { throw error }
      return isAllow ? nil : try compile(["Resource": "*"], number: number, isAllow: false, actions: actions, hasVariables: false, at: path)
    }
  }

  private func compile(
    _ json: JSONValue, number: Int, isAllow: Bool, actions: UInt8, hasVariables: Bool, at path: [String]
  ) throws(PolicyError) -> PolicyDocument.Statement {
    guard let resource = try either("Resource", in: json, at: path) else { throw PolicyError(path, "the statement has no Resource") }
    let texts: [String] = try PolicyDocument.strings(resource.value, at: resource.path).map(expanded)
    let resources: [PolicyPattern] = try texts.map { text throws(PolicyError) in
      PolicyPattern(try PolicyText(text, hasWildcards: true, hasVariables: hasVariables, at: resource.path), isARN: true)
    }
    var conditions: [PolicyCondition] = []
    if let block = json["Condition"], !block.isNull {
      for member in try PolicyDocument.members(of: block, "Condition", at: path + ["Condition"]) {
        conditions += try PolicyCondition.read(
          operator: member.name, member.value, hasVariables: hasVariables, at: path + ["Condition", member.name])
      }
    }
    let foreign: [String] = kind == .resource ? texts.filter(matchesNoRoute) : []
    return PolicyDocument.Statement(
      StatementReference(policy: name, number: number, sid: json["Sid"]?.stringValue, negatesResources: resource.isNegated),
      isAllow: isAllow, actions: actions,
      principals: try principals(of: json, at: path), resources: resources, negatesResources: resource.isNegated, conditions: conditions,
      foreignResource: isAllow && foreign.count < texts.count ? nil : foreign.first)
  }

  /// Whether a resource names another service, API, account or region, or ends before the method.
  private func matchesNoRoute(_ pattern: String) -> Bool {
    let fields: [Substring] = pattern.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false)
    // A function URL has Lambda's ARN.
    guard let apiARN, fields.count > 3, fields[2] != "lambda" else { return false }
    var own: [Substring] = (apiARN + "/").split(separator: ":", maxSplits: fields.count - 1, omittingEmptySubsequences: false)
    let start: Substring = own.removeLast()
    // The last field also covers the stage, the method and the path, so only its text before any wildcard or variable is compared.
    let literal: Substring = fields[fields.count - 1].split(separator: "${", omittingEmptySubsequences: false)[0]
      .prefix { !"*?".contains($0) }
    for (field, value) in zip(fields, own) {
      if field.contains("${") { return false }
      if !WildcardPattern(String(field)).matches(String(value)) { return true }
    }
    guard start.hasPrefix(literal) || literal.hasPrefix(start) else { return true }
    return literal == fields.last && literal.dropFirst(start.count).split(separator: "/").count < 2
  }

  private func actions(of json: JSONValue, at path: [String]) throws(PolicyError) -> UInt8 {
    guard let action = try either("Action", in: json, at: path) else { throw PolicyError(path, "the statement has no Action") }
    let patterns: [WildcardPattern] = try PolicyDocument.strings(action.value, at: action.path).map { WildcardPattern($0.lowercased()) }
    var bits: UInt8 = 0
    for (index, name) in PolicyRequest.actions.enumerated() {
      let lowered: String = name.lowercased()
      if patterns.contains(where: { $0.matches(lowered) }) != action.isNegated { bits |= 1 << UInt8(index) }
    }
    return bits
  }

  private func principals(of json: JSONValue, at path: [String]) throws(PolicyError) -> PolicyPrincipals? {
    guard let principal = try either("Principal", in: json, at: path) else {
      if kind == .resource { throw PolicyError(path, "a statement of a resource policy needs a Principal; use \"*\" for every caller") }
      return nil
    }
    if kind == .identity { throw PolicyError(principal.path, "the policy of a user or a role cannot name a principal; remove it") }
    return try PolicyPrincipals(principal.value, isNegated: principal.isNegated, at: principal.path)
  }

  /// Expands `execute-api:/prod/GET/pets`, as API Gateway does when it saves a policy.
  private func expanded(_ resource: String) -> String {
    let shorthand: String = "execute-api:"
    guard let apiARN, resource.hasPrefix(shorthand) else { return resource }
    let rest: Substring = resource.dropFirst(shorthand.count)
    return apiARN + (rest.hasPrefix("/") ? "" : "/") + rest
  }

  /// The member `key` or `Not<key>`.
  private func either(
    _ key: String, in json: JSONValue, at path: [String]
  ) throws(PolicyError)
    -> (value: JSONValue, isNegated: Bool, path: [String])?
  {
    let found: [JSONMember] = (json.objectValue ?? []).filter { ($0.name == key || $0.name == "Not" + key) && !$0.value.isNull }
    guard found.count <= 1 else { throw PolicyError(path, "a statement cannot have both \(key) and Not\(key)") }
    return found.first.map { ($0.value, $0.name != key, path + [$0.name]) }
  }

  private func checkKeys(of json: JSONValue, _ what: String, _ keys: [String], at path: [String]) throws(PolicyError) {
    for member in try PolicyDocument.members(of: json, what, at: path) where !keys.contains(member.name) {
      let near: String? = NearMiss.nearest(to: member.name, among: keys)
      throw PolicyError(
        path + [member.name], "\"\(Shown.text(member.name))\" is not an element of \(what)" + (near.map { "; did you mean \($0)?" } ?? ""))
    }
  }
}
