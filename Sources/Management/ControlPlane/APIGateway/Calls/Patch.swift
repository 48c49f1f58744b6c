// The patch operations of API Gateway's Update calls (API Gateway API reference, "Patch operations").
import Runtime

struct Patch {
  let op: String
  /// As sent; "null" if there is none, as in AWS's messages.
  let path: String
  let value: String?
  let from: String?

  /// The unescaped parts of the path.
  var tokens: [String] { path.split(separator: "/", omittingEmptySubsequences: false).dropFirst().map(Patch.unescaped) }
  var flag: JSONValue { .bool(value?.lowercased() == "true") }
  var invalidPath: ControlError { .badRequest("Invalid patch path \(path)") }

  static func unescaped(_ token: some StringProtocol) -> String { String(token).replacing("~1", with: "/").replacing("~0", with: "~") }

  static func invalidOperation(_ allowed: [String]) -> ControlError {
    .badRequest("Invalid patch operation specified. Must be one of: [\(allowed.joined(separator: ", "))]")
  }

  func number(isInteger: Bool) throws -> JSONValue {
    if isInteger, let number = value.flatMap({ Int32($0) }) { return JSONValue(number) }
    if !isInteger, let number = value.flatMap({ Double($0) }), abs(number) < 1e15 { return JSONValue(number) }
    throw ControlError.badRequest("Invalid value '\(value ?? "null")' for \(path): it must be \(isInteger ? "an integer" : "a number")")
  }
}

extension Patch {
  init(json: JSONValue) throws {
    let input: JSONValue = try json.input(texts: ["op", "path", "value", "from"])
    self.init(op: input.string("op"), path: input[text: "path"] ?? "null", value: input[text: "value"], from: input[text: "from"])
  }
}

/// The paths of a resource that can be patched.
struct PatchRules {
  enum Field {
    /// Can be replaced. An empty value removes it.
    case text
    /// Can also be added and removed.
    case optionalText
    case flag
    case integer
    case number
    /// Elements are added and removed, named by the value or by the last part of the path.
    case list
    /// - Parameter missing: the message for a key that is not there.
    case map(missing: String)
    case flagMap

    var operations: [String] {
      switch self {
      case .text, .flag, .integer, .number: ["replace"]
      case .list: ["add", "remove"]
      case .optionalText, .map, .flagMap: ["add", "remove", "replace"]
      }
    }

    static let parameters: Field = .map(missing: "Invalid parameter name specified")
    static let byContentType: Field = .map(missing: "Content-Type specified was not found")
  }

  /// In the order in which AWS's messages list them.
  let fields: KeyValuePairs<String, Field>
  /// AWS has two wordings for a bad patch. The newer resources list the valid paths.
  var listsPaths: Bool = false

  func apply(_ patches: [Patch], to record: inout JSONValue) throws { for patch in patches { try apply(patch, to: &record) } }

  func applying<Record: JSONRecord>(_ patches: [Patch], to record: Record) throws -> Record {
    var json: JSONValue = record.json
    try apply(patches, to: &json)
    return Record(json: json)
  }

  func apply(_ patch: Patch, to record: inout JSONValue) throws {
    guard let (prefix, field) = fields.first(where: { matches(patch, $0.key, $0.value) }) else { throw refusal(patch, field: nil) }
    guard field.operations.contains(patch.op) else { throw refusal(patch, field: field) }
    let place: [String] = prefix.split(separator: "/").map(String.init)
    let key: String? = patch.path == prefix ? nil : Patch.unescaped(patch.path.dropFirst(prefix.count + 1))
    var value: JSONValue = place.reduce(record) { $0[at: $1] }
    switch field {
    case .text, .optionalText: value = patch.op == "remove" ? JSONValue.null : JSONValue.string(patch.value ?? "").unlessEmpty
    case .flag: value = patch.flag
    case .integer: value = try patch.number(isInteger: true)
    case .number: value = try patch.number(isInteger: false)
    case .list:
      guard let element = key ?? patch.value, !element.isEmpty else {
        throw ControlError.badRequest("Invalid null or empty value in \(place[0])")
      }
      value = JSONValue(strings: value.strings.filter { $0 != element } + (patch.op == "add" ? [element] : []))
    case .map(let missing):
      guard patch.op == "remove" || patch.value != nil else { throw ControlError.badRequest("Invalid null or empty value in \(place[0])") }
      try set(key ?? "", in: &value, to: .string(patch.value ?? ""), patch, missing: missing)
    case .flagMap: try set(key ?? "", in: &value, to: patch.flag, patch, missing: "Invalid parameter name specified")
    }
    PatchRules.store(value, at: place[...], in: &record)
  }

  private func set(_ key: String, in map: inout JSONValue, to value: JSONValue, _ patch: Patch, missing: String) throws {
    if patch.op != "add" && map[key] == nil { throw ControlError.notFound(missing) }
    map[at: key] = patch.op == "remove" ? JSONValue.null : value
    map = map.unlessEmpty
  }

  private static func store(_ value: JSONValue, at place: ArraySlice<String>, in record: inout JSONValue) {
    guard let name = place.first else { return record = value }
    store(value, at: place.dropFirst(), in: &record[at: name])
  }

  private func matches(_ patch: Patch, _ prefix: String, _ field: Field) -> Bool {
    let key: Substring? = patch.path.hasPrefix(prefix + "/") ? patch.path.dropFirst(prefix.count + 1) : nil
    switch field {
    case .text, .optionalText, .flag, .integer, .number: return patch.path == prefix
    case .list: return patch.path == prefix || key != nil
    case .map, .flagMap: return key.map { !$0.isEmpty && !$0.contains("/") } ?? false
    }
  }

  private func refusal(_ patch: Patch, field: Field?) -> ControlError {
    guard listsPaths else { return field.map { Patch.invalidOperation($0.operations) } ?? patch.invalidPath }
    let paths: [String] = fields.filter { $0.value.operations.contains(patch.op) }.map(\.key)
    let advice: String = paths.isEmpty ? "Please choose supported operations" : "Must be one of: [\(paths.joined(separator: ", "))]"
    return .badRequest("Invalid patch path  '\(patch.path)' specified for op '\(patch.op)'. \(advice)")
  }
}

extension GatewayRequest {
  func patches() throws -> [Patch] {
    let operations: [String] = ["add", "remove", "move", "test", "replace", "copy"]
    let elements: [JSONValue] = body[at: "patchOperations"].elements
    try GatewayLimit.patches.check(elements.count)
    let patches: [Patch] = try elements.map(Patch.init(json:))
    let violations: [String] = patches.enumerated().filter { !operations.contains($1.op) }.map { index, patch in
      Constraint.violation(patch.op, at: place("patchOperations.\(index + 1).member.op"), Constraint.enumRule(operations))
    }
    let status: String = self["status"]
    try Constraint.check(violations + (status.isEmpty ? [] : Constraint.violations(statusCode: status)))
    return patches
  }
}
