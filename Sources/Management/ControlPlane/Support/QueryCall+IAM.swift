// The parameters that IAM's calls on roles and on policies have in common.
import APIModel
import Proxy
import Runtime

extension QueryCall {
  private static let policyBytesMax: Int = 64 << 10

  /// IAM percent-encodes policy documents in its responses.
  static func encoded(policy document: String?) -> JSONValue {
    .string(PercentEncoding.encoded(Array((document ?? "").utf8), keepsSlashes: false))
  }

  func policyDocument(_ name: String) throws -> String {
    let text: String = try required(name)
    guard text.utf8.count <= QueryCall.policyBytesMax, (try? JSONValue.parse(text))?["Statement"] != nil else {
      throw ControlError(400, "MalformedPolicyDocument", "\(name) must be a JSON policy of at most 64 KiB with a Statement.")
    }
    if let repeated = (try? JSONValue.parse(text))?.repeatedName {
      throw ControlError(400, "MalformedPolicyDocument", "\(name) has the member \(Shown.text(repeated)) more than once.")
    }
    if let problem = PolicyGrammar.problem(in: try JSONValue.parse(text)) {
      throw ControlError(400, "MalformedPolicyDocument", "In \(name), \(problem).")
    }
    return text
  }

  var window: PageWindow { PageWindow(token: self["Marker"], size: self["MaxItems"].flatMap { Int($0) }) }

  /// Without `MaxItems`, one page has everything.
  /// - Parameter member: the key of each item. Nil if the items are strings.
  func page(_ items: [JSONValue], as name: String, by member: String?) throws -> JSONValue {
    guard let size = Int(self["MaxItems"] ?? "\(Int.max)"), size >= 1 else {
      throw ControlError.validation("MaxItems must be at least 1.")
    }
    let found: KeyedPage<JSONValue>? = KeyedPage(items, after: self["Marker"], size: size) { (item: JSONValue) -> String in
      member.map { item.string($0) } ?? item.stringValue ?? ""
    }
    guard let found else { throw ControlError(400, "InvalidInput", "The Marker is not one that this listing has returned.") }
    var result: JSONValue = .object([JSONMember(name, .array(found.items)), JSONMember("IsTruncated", .bool(found.token != nil))])
    result[text: "Marker"] = found.token
    return result
  }

  /// The tags after the call's additions and removals.
  func tags(from stored: JSONValue) throws -> JSONValue {
    try TagRules.iam.apply(to: stored, adding: structures("Tags", ["Key", "Value"]), removing: strings("TagKeys"))
  }
}
