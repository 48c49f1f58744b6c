// Owns what AWS's clients and services tell each other, whichever of their protocols they speak: a tree of members. In the query protocol
// everything is text, so that whoever reads takes a number or a time in any of its forms. Pure.
import Runtime

public enum AWSValue: Equatable, Sendable {
  case null
  case bool(Bool)
  case integer(Int64)
  case number(Double)
  case text(String)
  /// Seconds since 1970.
  case moment(Double)
  case list([AWSValue])
  /// A structure, in the order in which its members are written.
  case members([AWSMember])
  /// The same where names are data.
  case map([AWSMember])

  public subscript(name: String) -> AWSValue? {
    guard case .members(let members) = self else { return nil }
    return members.last { $0.name == name && $0.value != .null }?.value
  }

  public var string: String? { if case .text(let text) = self { text } else { nil } }

  var double: Double? {
    switch self {
    case .integer(let value): Double(value)
    case .number(let value), .moment(let value): value
    case .text(let text): Double(text)
    case .null, .bool, .list, .members, .map: nil
    }
  }

  var int: Int? {
    switch self {
    case .integer(let value): Int(exactly: value)
    case .number(let value): Int(exactly: value)
    case .text(let text): Int(text)
    case .null, .bool, .moment, .list, .members, .map: nil
    }
  }

  var flag: Bool? {
    switch self {
    case .bool(let value): value
    case .text("true"): true
    case .text("false"): false
    case .null, .integer, .number, .text, .moment, .list, .members, .map: nil
    }
  }

  /// Seconds since 1970.
  public var seconds: Double? {
    if case .text(let text) = self { return Double(text) ?? AWSValue.seconds(of: text) }
    return double
  }

  /// The elements of a list; none where it is no list.
  var elements: [AWSValue] { if case .list(let elements) = self { elements } else { [] } }

  /// Reads "2026-01-31T12:00:00Z" (ISO 8601), with a fraction or without, in UTC or beside it.
  private static func seconds(of text: String) -> Double? {
    let parts = text.split(maxSplits: 1, omittingEmptySubsequences: false) { $0 == "T" || $0 == " " }
    let date = parts[0].split(separator: "-").map { Int($0) }
    guard date.count == 3, let year = date[0], let month = date[1], let day = date[2], (1970...9999).contains(year),
      (1...12).contains(month), (1...31).contains(day)
    else { return nil }
    let days = Int(WallTime.days(year: Int64(year), month: Int64(month), day: Int64(day)))
    guard parts.count == 2 else { return Double(days * 86_400) }
    var clock = parts[1]
    var offset = 0
    if clock.last == "Z" {
      clock.removeLast()
    } else if let sign = clock.lastIndex(where: { $0 == "+" || $0 == "-" }) {
      let zone = clock[clock.index(after: sign)...].filter { $0 != ":" }
      guard zone.utf8.count == 4, let number = Int(zone) else { return nil }
      offset = (number / 100 * 3600 + number % 100 * 60) * (clock[sign] == "-" ? -1 : 1)
      clock = clock[..<sign]
    }
    let fields = clock.split(separator: ":").map { Double($0) }
    guard (2...3).contains(fields.count), let hour = fields[0], let minute = fields[1], let second = fields.count == 3 ? fields[2] : 0,
      (0..<25).contains(hour), (0..<60).contains(minute), (0..<61).contains(second)
    else { return nil }
    return Double(days * 86_400 - offset) + hour * 3600 + minute * 60 + second
  }
}

public struct AWSMember: Equatable, Sendable {
  public var name: String
  public var value: AWSValue

  public init(_ name: String, _ value: AWSValue) { (self.name, self.value) = (name, value) }
}

// MARK: JSON

extension AWSValue {
  public init(_ json: JSONValue) {
    switch json {
    case .null: self = .null
    case .bool(let value): self = .bool(value)
    case .number(let text): self = Int64(text).map { .integer($0) } ?? .number(Double(text) ?? .nan)
    case .string(let text): self = .text(text)
    case .array(let elements): self = .list(elements.map { AWSValue($0) })
    case .object(let members): self = .members(members.map { AWSMember($0.name, AWSValue($0.value)) })
    }
  }

  /// As the JSON protocols have it: times are numbers.
  public var json: JSONValue {
    switch self {
    case .null: .null
    case .bool(let value): .bool(value)
    case .integer(let value): JSONValue(value)
    case .number(let value), .moment(let value): JSONValue(value)
    case .text(let text): .string(text)
    case .list(let elements): .array(elements.map(\.json))
    case .members(let members), .map(let members): .object(members.map { JSONMember($0.name, $0.value.json) })
    }
  }
}
