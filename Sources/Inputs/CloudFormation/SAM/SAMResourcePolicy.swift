// Converts SAM's `ResourcePolicy` shorthand into the statements of an IAM policy.
import Runtime

/// The resource policy that the `Auth` of an API and of its events add up to.
struct SAMResourcePolicy {
  let api: Resource
  private var statements: [Node] = []

  init(api: Resource) { self.api = api }

  mutating func add(_ given: Node, paths: [String], of document: APIDocument) {
    let resources: Node = Node(
      paths.flatMap { path in
        (document.paths[path]?.members ?? []).filter { APIDocument.methods.contains($0.name) }.map { member, _ in
          let method: String = member == APIDocument.anyMethod ? "*" : member.uppercased()
          let pattern: String = APIDocument.withoutTrailingSlash(path).replacingSpans("{", "}") { _ in "*" }
          return Node("execute-api:/\(api.stageName)/\(method)\(pattern)")
        }
      })
    func statement(_ effect: Node, principal: Node = "*", condition: Node = .null) -> Node {
      ["Effect": effect, "Action": "execute-api:Invoke", "Resource": resources, "Principal": principal, "Condition": condition]
    }
    var denials: [Node] = []
    for (list, effect, addressTest, networkTest) in [
      ("Whitelist", "Allow", "NotIpAddress", "StringNotEquals"), ("Blacklist", "Deny", "IpAddress", "StringEquals"),
    ] {
      let accounts: [Node] = given["AwsAccount" + list].items
      if !accounts.isEmpty { statements.append(statement(Node(effect), principal: ["AWS": Node(accounts)])) }
      let ranges: [Node] = given["IpRange" + list].items
      if !ranges.isEmpty { denials.append([addressTest: ["aws:SourceIp": Node(ranges)]]) }
      let sources: [Node] = given["SourceVpc" + list].items
      let endpoints: [Node] = sources.filter { $0.text?.hasPrefix("vpce-") == true } + given["IntrinsicVpce" + list].items
      let networks: [Node] = sources.filter { $0.text?.hasPrefix("vpce-") != true } + given["IntrinsicVpc" + list].items
      let keys: Node = [
        "aws:SourceVpc": networks.isEmpty ? .null : Node(networks), "aws:SourceVpce": endpoints.isEmpty ? .null : Node(endpoints),
      ]
      if !keys.members.isEmpty { denials.append([networkTest: keys]) }
    }
    if !denials.isEmpty { statements += [statement("Allow")] + denials.map { statement("Deny", condition: $0) } }
    statements += given["CustomStatements"].items
  }

  /// The document's policy with these statements added, or null if there are none.
  func merged(into existing: Node) -> Node {
    guard !statements.isEmpty else { return .null }
    var policy: Node = existing.knownText.flatMap { try? JSONValue.parse($0) }.map { Node($0, at: existing.origin) } ?? existing
    guard policy.isMap || policy.isNull else { return existing }
    var seen: Set<JSONValue> = []
    policy.doubts += policy["Statement"].doubts
    policy["Version"] = "2012-10-17"
    policy["Statement"] = Node((policy["Statement"].items + statements).filter { seen.insert($0.json).inserted })
    return policy
  }
}
