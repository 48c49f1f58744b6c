// Converts the properties of a template's resource into the input of a management operation of API Gateway.
import Runtime

/// The names differ only in their first letter. A template may write a flag or a number as text, and one value for a list.
/// A value that cannot be converted stays as it is, so that the operation refuses it.
enum PropertyInput {
  private static let flags: Set<String> = [
    "ApiKeyRequired", "EnableSimpleResponses", "Required", "UseStageCache", "ValidateRequestBody", "ValidateRequestParameters",
  ]
  private static let numbers: Set<String> = ["AuthorizerResultTtlInSeconds", "PercentTraffic", "TimeoutInMillis"]
  private static let words: Set<String> = ["AuthorizationType", "AuthorizerType", "IntegrationType", "Type"]
  private static let lists: Set<String> = [
    "Audience", "AuthorizationScopes", "CacheKeyParameters", "IdentitySource", "IntegrationResponses", "MethodResponses", "ProviderARNs",
    "AdditionalClaims", "Audiences", "DefaultAlgorithms", "ExpectedValues", "Issuers",
  ]
  /// The endings of properties whose members the user names.
  private static let maps: [String] = ["Parameters", "Templates", "Models", "Overrides"]

  static func member(_ property: String) -> String { property.prefix(1).lowercased() + property.dropFirst() }

  static func converted(_ value: JSONValue) -> JSONValue {
    guard let members = value.objectValue else { return value.scalarText.map(JSONValue.string) ?? value }
    return .object(members.filter { $0.value != "" && !$0.value.isNull }.map { JSONMember(member($0.name), converted($0.name, $0.value)) })
  }

  /// For a member whose values are flags in one operation and text in another.
  static func withFlags(in name: String, of input: JSONValue) -> JSONValue {
    var result: JSONValue = input
    for member in input[at: name].members { result[at: name][at: member.name] = flag(member.value) }
    return result
  }

  private static func converted(_ name: String, _ value: JSONValue) -> JSONValue {
    if flags.contains(name) { return flag(value) }
    if numbers.contains(name) { return value.stringValue.flatMap { try? JSONValue.parse($0) } ?? value }
    if words.contains(name), let text = value.stringValue { return .string(text.uppercased()) }
    if lists.contains(name) { return .array((value.arrayValue ?? [value]).map { converted($0) }) }
    if name == "Schema" { return .string(value.stringValue ?? value.text()) }
    guard maps.contains(where: name.hasSuffix), let members = value.objectValue else { return converted(value) }
    return .object(
      members.map { member in
        // An HTTP API's integration has a list of mappings for each status.
        guard let mappings = member.value[at: "ResponseParameters"].or(member.value).arrayValue else {
          return JSONMember(member.name, converted(member.value))
        }
        return JSONMember(member.name, .object(mappings.map { JSONMember($0.string("Destination"), converted($0[at: "Source"])) }))
      })
  }

  private static func flag(_ value: JSONValue) -> JSONValue { Bool(value.stringValue?.lowercased() ?? "").map(JSONValue.bool) ?? value }
}
