// A stored WAF resource, under the key `waf/KIND/NAME`. A logging configuration has the name of its web ACL.
import APIModel
import Runtime

public struct FirewallRecord {
  public static let prefix: String = "waf/"
  private static let format: Int = 1

  /// As `WAFResource.json`.
  var definition: JSONValue
  var tags: JSONValue = []
  var lockToken: String = ControlCall.randomUUID()
  /// Of a web ACL.
  var capacity: Int = 0

  static func key(_ kind: WAFResource.Kind, _ name: String) -> String { "\(prefix)\(kind.rawValue)/\(name)" }

  static func kind(ofKey key: String) -> WAFResource.Kind? { WAFResource.Kind.allCases.first { key.hasPrefix(FirewallRecord.key($0, "")) } }

  public static func resource(_ key: String, in records: any RecordReader) throws -> WAFResource? {
    guard let kind = kind(ofKey: key), let json = try records.read(key) else { return nil }
    return try WAFResource(kind, FirewallRecord(json: json).definition, spelling: .api)
  }

  init(definition: JSONValue) { self.definition = definition }

  init(json: JSONValue) throws {
    guard json.integer("format") == FirewallRecord.format else {
      throw ControlError.unavailable("A newer version has stored this resource.")
    }
    (definition, tags, lockToken, capacity) = (json[at: "definition"], json[at: "tags"], json.string("lock"), json.integer("capacity") ?? 0)
  }

  var json: JSONValue {
    [
      "format": JSONValue(FirewallRecord.format), "definition": definition, "tags": tags, "lock": .string(lockToken),
      "capacity": JSONValue(capacity),
    ]
  }

  var arn: String { WAFInput(json: definition).arn ?? "" }
  var name: String { WAFInput(json: definition).name ?? "" }
  var rules: [WAFRuleSummary] { WAFInput(json: definition).rules.map(WAFRuleSummary.init(json:)) }
  var summary: JSONValue { definition.picking(["Name", "Id", "Description", "ARN"]).merging(["LockToken": .string(lockToken)]) }

  /// A rule may compare a header with a shared secret, or insert one.
  static func masked(_ value: JSONValue) -> JSONValue {
    if let elements = value.arrayValue { return .array(elements.map(masked)) }
    guard let members = value.objectValue else { return value }
    return .object(
      members.map { member in
        if member.name == "SearchString" { return JSONMember(member.name, .string(Base64Text.string(RecordMask.text.utf8))) }
        let isSecret: Bool = member.name == "RegexString" || member.name == "Value" && value["Name"] != nil
        return JSONMember(member.name, isSecret ? .string(RecordMask.text) : masked(member.value))
      })
  }
}
