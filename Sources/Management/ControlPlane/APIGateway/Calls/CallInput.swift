// Takes the members of a call's body, checks their types, and words violations as AWS does.
import Runtime

extension JSONValue {
  /// The listed members of this object.
  /// - Parameter maps: objects whose values are strings.
  func input(
    texts: [String] = [], flags: [String] = [], numbers: [String] = [], lists: [String] = [], maps: [String] = [], flagMaps: [String] = [],
    objects: [String] = []
  ) throws -> JSONValue {
    func check(_ value: JSONValue, _ isValid: Bool, _ type: String) throws {
      guard !isValid, !value.isNull else { return }
      throw ControlError(400, "SerializationException", "class \(value.javaType) can not be converted to an \(type)")
    }
    for name in maps + flagMaps + objects { try check(self[at: name], self[at: name].objectValue != nil, "Map") }
    for name in lists { try check(self[at: name], self[at: name].arrayValue != nil, "List") }
    for name in numbers { try check(self[at: name], self[at: name].doubleValue.map { abs($0) < 1e15 } ?? false, "Number") }
    let strings: [JSONValue] =
      texts.map { self[at: $0] } + lists.flatMap { self[at: $0].elements } + maps.flatMap { self[at: $0].members.map(\.value) }
    for value in strings { try check(value, value.stringValue != nil, "String") }
    for value in flags.map({ self[at: $0] }) + flagMaps.flatMap({ self[at: $0].members.map(\.value) }) {
      try check(value, value.boolValue != nil, "Boolean")
    }
    return JSONValue.object([]).merging(picking(texts + flags + numbers + lists + maps + flagMaps + objects))
  }

  private var javaType: String {
    switch self {
    case .bool: "java.lang.Boolean"
    case .number: "com.amazon.coral.value.json.numbers.TruncatingBigNumber"
    case .string, .null: "java.lang.String"
    case .array: "java.util.List"
    case .object: "java.util.Map"
    }
  }

  /// This object, with `defaults` for the members that it lacks.
  func filled(with defaults: JSONValue) -> JSONValue { merging(defaults.omitting(members.map(\.name))) }

  /// This object without those of the listed members that are empty.
  func droppingEmpty(_ names: [String]) -> JSONValue { omitting(names.filter { self[at: $0].unlessEmpty.isNull }) }
}

enum Constraint {
  static func violation(_ value: String?, at place: String, _ rule: String) -> String {
    "Value \(value.map { "'\($0)'" } ?? "null") at '\(place)' failed to satisfy constraint: Member must \(rule)"
  }

  static func enumRule(_ values: [String]) -> String { "satisfy enum value set: [\(values.joined(separator: ", "))]" }

  static func error(_ violations: [String]) -> ControlError {
    let count: String = violations.count == 1 ? "1 validation error" : "\(violations.count) validation errors"
    return ControlError(400, "ValidationException", "\(count) detected: " + violations.joined(separator: "; "))
  }

  /// AWS reports all violations of a call at once.
  static func check(_ violations: [String]) throws { if !violations.isEmpty { throw error(violations) } }

  /// Passes if `value` is nil.
  static func oneOf(_ value: String?, _ values: [String], at place: String) throws { try check(violations(value, values, at: place)) }

  static func violations(_ value: String?, _ values: [String], at place: String) -> [String] {
    value.map(values.contains) == false ? [violation(value, at: place, enumRule(values))] : []
  }

  static func statusCode(_ text: String, at place: String = "statusCode") throws { try check(violations(statusCode: text, at: place)) }

  static func violations(statusCode text: String, at place: String = "statusCode") -> [String] {
    let isValid: Bool = text.utf8.count == 3 && (100...599).contains(Int(text) ?? 0)
    return isValid ? [] : [violation(text, at: place, "satisfy regular expression pattern: [1-5]\\d\\d")]
  }

  static func isWord(_ text: some StringProtocol, allowing extra: String = "") -> Bool {
    !text.isEmpty && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber) || extra.contains($0) }
  }

  static func invalidMapping(_ error: String) -> ControlError {
    .badRequest("Invalid mapping expression specified: Validation Result: warnings : [], errors : [\(error)]")
  }
}

extension GatewayRequest {
  /// How AWS names a member of this call's input in a validation error, such as `createRestApiInput.name`.
  func place(_ member: String) -> String { call.operation.prefix(1).lowercased() + call.operation.dropFirst() + "Input." + member }

  func required(_ member: String) throws -> String {
    guard let text = body[text: member] else { throw Constraint.error([Constraint.violation(nil, at: place(member), "not be null")]) }
    return text
  }

  func checkEnum(_ member: String, _ values: [String]) throws { try Constraint.oneOf(body[text: member], values, at: place(member)) }

  /// The `tags` of a Create call; null if there are none.
  func tags() throws -> JSONValue {
    let tags: JSONValue = try body.input(maps: ["tags"])[at: "tags"]
    try TagOperations.check(tags)
    return tags.unlessEmpty
  }
}
