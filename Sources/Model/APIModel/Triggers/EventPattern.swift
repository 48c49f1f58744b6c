// EventBridge's event patterns, which the filters of event source mappings use.
import Runtime

public struct EventPattern: Equatable, Sendable {
  private indirect enum Rule: Sendable {
    case all([Rule])
    case any([Rule])
    case member(String, Rule)
    case values([ValueMatcher])
  }

  private static let bytesMax: Int = 4_096
  private static let depthMax: Int = 64

  /// As the user wrote it.
  public let text: String
  private let root: Rule

  public init(_ text: String) throws(TriggerError) {
    guard text.utf8.count <= EventPattern.bytesMax else { throw .pattern("A pattern has at most \(EventPattern.bytesMax) bytes.") }
    let json: JSONValue
    do throws(JSONError) { json = try JSONValue.parse(text) } catch { throw .pattern("It is not JSON: \(error).") }
    (self.text, root) = (text, try EventPattern.rule(json, depth: 0))
  }

  public static func == (left: EventPattern, right: EventPattern) -> Bool { left.text == right.text }

  public func matches(_ event: JSONValue) -> Bool { EventPattern.matches(root, [event]) }

  private static func rule(_ json: JSONValue, depth: Int) throws(TriggerError) -> Rule {
    guard let members = json.objectValue, depth == 0 || !members.isEmpty else { throw .pattern("Expected an object with members.") }
    var (rules, seen): ([Rule], Set<String>) = ([], [])
    // Of two members with one name, the last one counts.
    for member in members.reversed() where seen.insert(member.name).inserted {
      let path: [Substring] = member.name.split(separator: ".", omittingEmptySubsequences: false)
      guard depth + path.count <= depthMax else { throw .pattern("A pattern has at most \(depthMax) levels.") }
      let inner: Rule
      switch member.value {
      case .array(let items) where member.name == "$or" && !items.isEmpty:
        rules.append(.any(try items.map { item throws(TriggerError) in try rule(item, depth: depth + 1) }))
        continue
      case .array(let items) where !items.isEmpty: inner = .values(try items.map(ValueMatcher.init))
      case .object: inner = try rule(member.value, depth: depth + path.count)
      case .array, .string, .number, .bool, .null: throw .pattern("\"\(Shown.text(member.name))\" must be an object or a list of values.")
      }
      rules.append(path.reversed().reduce(inner) { .member(String($1), $0) })
    }
    return .all(rules)
  }

  /// - Parameter found: the event's values at the rule's path, with lists replaced by their items.
  private static func matches(_ rule: Rule, _ found: [JSONValue]) -> Bool {
    switch rule {
    case .all(let rules):
      // In a list of objects, one object must meet all rules.
      return (found.isEmpty ? [JSONValue.null] : found).contains { value in rules.allSatisfy { matches($0, [value]) } }
    case .any(let rules): return rules.contains { matches($0, found) }
    case .member(let name, let inner): return matches(inner, found.flatMap { values(of: name, in: $0) })
    case .values(let matchers):
      let leaves: [JSONValue] = found.filter { $0.objectValue == nil }
      return matchers.contains { leaves.isEmpty ? $0.matchesAbsence : leaves.contains(where: $0.matches) }
    }
  }

  /// A member called `a.b` counts as `b` inside `a`.
  private static func values(of name: String, in object: JSONValue) -> [JSONValue] {
    func flattened(_ value: JSONValue) -> [JSONValue] { value.arrayValue?.flatMap(flattened) ?? [value] }
    let prefix: String = name + "."
    let dotted: [JSONMember] = object.members.filter { $0.name.hasPrefix(prefix) }.map {
      JSONMember(String($0.name.dropFirst(prefix.count)), $0.value)
    }
    let direct: [JSONValue] = object[name].map(flattened) ?? []
    if dotted.isEmpty { return direct }
    return direct.count == 1 && direct[0].objectValue != nil ? [.object(direct[0].members + dotted)] : direct + [.object(dotted)]
  }
}

extension TriggerError {
  static func pattern(_ reason: String) -> TriggerError {
    TriggerError("FilterCriteria", "Invalid filter pattern definition.", reason: reason)
  }
}
