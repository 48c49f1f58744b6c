// Masks the parts of a record that can hold secrets, for a reading key and for the APIs of configuration files.
import Runtime

enum RecordMask {
  static let text: String = "***"

  /// Members whose strings are all masked: variables, and what an integration sends or returns.
  private static let maskedMembers: Set<String> = [
    "variables", "stageVariables", "stageVariableOverrides", "Variables", "requestTemplates", "responseTemplates",
    "identityValidationExpression", "Input", "InputTemplate",
  ]
  /// Their values are mapping expressions, in which a constant is quoted.
  private static let mappingMembers: Set<String> = ["requestParameters", "responseParameters"]

  /// - Parameter key: the record's key.
  static func masked(_ record: JSONValue, key: String) -> JSONValue {
    if key.hasPrefix(FirewallRecord.prefix) { return FirewallRecord.masked(record) }
    if key.hasPrefix(RecordKey.clientCertificates) { return record.omitting(["_key"]) }
    if key.hasPrefix(RecordKey.keys) { return record.merging(["value": .string(text)]) }
    if key.hasPrefix(TriggerRecord.prefix), let schedule = record["schedule"], schedule["input"] != nil {
      return record.merging(["schedule": schedule.merging(["input": .string(text)])])
    }
    if key.hasPrefix(StoredParameter.prefix) {
      return record.merging(["versions": .array(record[at: "versions"].elements.map { $0.merging(["Value": .string(text)]) })])
    }
    // A resource policy may compare a header with a shared secret. Schemas have no secrets, but any member names.
    var result: JSONValue = masked(record.omitting(["policy", "x-amazon-apigateway-policy"]))
    if let schemas = record["components"]?["schemas"] { result[at: "components"][at: "schemas"] = schemas }
    return result
  }

  private static func masked(_ value: JSONValue) -> JSONValue {
    if let elements = value.arrayValue { return .array(elements.map { masked($0) }) }
    guard let members = value.objectValue else { return value }
    return .object(
      members.map { member in
        if maskedMembers.contains(member.name) { return JSONMember(member.name, replacingStrings(in: member.value, with: text)) }
        if mappingMembers.contains(member.name) { return JSONMember(member.name, replacingStrings(in: member.value, with: "'\(text)'")) }
        guard ["uri", "integrationUri"].contains(member.name), let uri = member.value.stringValue else {
          return JSONMember(member.name, masked(member.value))
        }
        return JSONMember(member.name, .string(origin(of: uri)))
      })
  }

  private static func replacingStrings(in value: JSONValue, with mask: String) -> JSONValue {
    switch value {
    case .string: .string(mask)
    case .array(let elements): .array(elements.map { replacingStrings(in: $0, with: mask) })
    case .object(let members): .object(members.map { JSONMember($0.name, replacingStrings(in: $0.value, with: mask)) })
    case .null, .bool, .number: value
    }
  }

  /// A URL without user, path and query, each of which can be a credential. An ARN loses only its query.
  private static func origin(of uri: String) -> String {
    let parts: [Substring] = uri.prefix { $0 != "?" }.split(separator: "/", omittingEmptySubsequences: false)
    guard !uri.hasPrefix("arn:"), parts.count >= 3, parts[1].isEmpty else { return parts.joined(separator: "/") }
    return "\(parts[0])//\(parts[2].split(separator: "@").last ?? "")/\(text)"
  }
}
