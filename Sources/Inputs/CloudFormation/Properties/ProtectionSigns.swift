// Recognizes a protection in a part of a template that no reader takes.
import Runtime

/// Decides whether ignoring a name and its value could leave a route less protected than its author meant.
enum ProtectionSigns {
  /// The names of protections, in templates and in their OpenAPI documents.
  static let names: Set<String> = PropertyTable.shared.names(withRole: .protects).union(
    ["security"] + ["auth", "authorizer", "policy", "request-validator"].map { "x-amazon-apigateway-" + $0 })
  static let links: Set<String> = PropertyTable.shared.names(withRole: .links)

  private static let sortedNames: [String] = names.sorted()
  /// Valid names that only sound like a protection, such as `DeletionPolicy`.
  private static let harmlessNames: Set<String> = PropertyTable.shared.names(withRole: .ignored)
    .union(PropertyTable.shared.names(withRole: .noticed)).union(PropertyTable.shared.names(withRole: .implemented))
    .union(PropertyTable.shared.names(withRole: .recorded)).union(["Author", "Authors", "SecurityGroupIds"])
  private static let stems: [String] = [
    "auth", "apikey", "policy", "secur", "scope", "cognito", "userpool", "jwt", "mtls", "mutual", "truststore", "whitelist", "blacklist",
    "allowlist", "denylist", "throttl", "ratelimit", "quota", "webacl", "private", "validat", "protect", "restrict",
  ]
  private static let protectingWords: Set<String> = ["private", "aws_iam", "deny"]
  private static let openWords: Set<String> = ["", "none", "regional", "edge"]

  /// Whether the value turns nothing on, as `false`, `NONE` or an empty map.
  static func isOff(_ value: Node) -> Bool {
    guard value.doubts.isEmpty else { return false }
    if value.isList { return value.items.allSatisfy(isOff) }
    if value.isMap { return value["Ref"].string == "AWS::NoValue" || value.members.allSatisfy { isOff($0.value) } }
    return value.flag == false || openWords.contains(value.text?.lowercased() ?? "")
  }

  /// Whether the name is that of a protection, nearly spells one, or sounds like one.
  static func suggestsProtection(_ name: String) -> Bool {
    if names.contains(name) { return true }
    guard !harmlessNames.contains(name) else { return false }
    let folded: String = name.words().joined().lowercased()
    return stems.contains(where: folded.includes) || NearMiss.nearest(to: name, among: sortedNames) != nil
  }

  /// Whether anything within the value is a protection that is turned on.
  static func holdsProtection(_ value: Node) -> Bool {
    if let text = value.string { return protectingWords.contains(text.lowercased()) }
    if value.isList { return value.items.contains(where: holdsProtection) }
    return value.members.contains { isProtection($0.name, $0.value) || holdsProtection($0.value) }
  }

  static func isProtection(_ name: String, _ value: Node) -> Bool { names.contains(name) && !isOff(value) }

  static func holdsLink(_ value: Node) -> Bool {
    value.isList ? value.items.contains(where: holdsLink) : value.members.contains { links.contains($0.name) || holdsLink($0.value) }
  }
}
