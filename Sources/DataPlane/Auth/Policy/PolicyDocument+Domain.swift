// Compiles the resource policy of a private domain.
import APIModel
import Runtime

extension PolicyDocument {
  /// The policy is evaluated before a route is chosen and a caller is identified. So it must be about the whole domain and all callers.
  public static func ofDomain(_ host: String, text: String) throws(PolicyError) -> PolicyDocument {
    let name: String = "the domain's policy"
    // This reports the mistakes that any policy can have.
    _ = try PolicyDocument(json: .string(text), kind: .resource, name: name)
    var policy: JSONValue = (try? JSONValue.parse(text)) ?? JSONValue.null
    var statements: [JSONValue] = policy[at: "Statement"].arrayValue ?? [policy[at: "Statement"]]
    for (index, statement) in statements.enumerated() {
      let path: [String] = ["Statement", String(index)]
      guard appliesToEveryone(statement) else {
        throw PolicyError(path, "a domain's policy cannot tell callers apart; write the Principal \"*\", and name them in the API's policy")
      }
      guard texts(statement[at: "Resource"]).contains(where: { covers($0, host: host.lowercased()) }) else {
        throw PolicyError(path, "a domain's policy applies to the whole domain; write the Resource \"execute-api:/*\"")
      }
      statements[index][at: "Resource"] = "*"
    }
    policy[at: "Statement"] = .array(statements)
    return try PolicyDocument(json: policy, kind: .resource, name: name)
  }

  private static func texts(_ value: JSONValue) -> [String] { value.stringValue.map { [$0] } ?? value.strings }

  private static func appliesToEveryone(_ statement: JSONValue) -> Bool {
    let principal: JSONValue = statement[at: "Principal"]
    let keys: [String] = statement[at: "Condition"].members.flatMap(\.value.members).map { $0.name.lowercased() }
    let readsCaller: Bool = keys.contains { $0.hasPrefix("aws:principal") || $0 == "aws:username" || $0 == "aws:userid" }
    return texts(principal[at: "AWS"].or(principal)).contains("*") && !readsCaller
  }

  /// The region, the account and the domain's id are not compared, so that a policy from AWS works unchanged.
  private static func covers(_ resource: String, host: String) -> Bool {
    var path: [Substring] = (resource.split(separator: ":").last ?? "").split(separator: "/")
    while path.last == "*" { path.removeLast() }
    if path.isEmpty || path == ["domainnames"] { return resource.hasSuffix("*") }
    return path.count == 2 && path[0] == "domainnames" && WildcardPattern(path[1].prefix { $0 != "+" }.lowercased()).matches(host)
  }
}
