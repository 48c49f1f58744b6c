// The tree that templates and documents are expanded in: JSON values that remember where they came from.
import APIModel
import Runtime

/// A JSON value with its place in a source file.
struct Node: Sendable {
  enum Content: Sendable {
    /// Never an array or an object. Null also stands for `AWS::NoValue`.
    case scalar(JSONValue)
    case list([Node])
    case map([Member])
  }

  typealias Member = (name: String, value: Node)

  var content: Content
  var origin: Origin?
  /// The names of unresolved values that decide whether this node exists or what else it contains. Text carries markers instead.
  var doubts: [String] = []

  static let null: Node = Node(.scalar(.null))

  init(_ content: Content, at origin: Origin? = nil) {
    self.content = content
    self.origin = origin
  }

  init(_ text: String, at origin: Origin? = nil) { self.init(.scalar(.string(text)), at: origin) }
  init(_ items: [Node], at origin: Origin? = nil) { self.init(.list(items), at: origin) }
  init(flag: Bool) { self.init(.scalar(.bool(flag))) }
  init(integer: Int) { self.init(.scalar(JSONValue(integer))) }

  /// A map without the members that are null.
  init(members: [Member], at origin: Origin? = nil) { self.init(.map(members.filter { !$0.value.isNull }), at: origin) }

  /// - Parameter locate: gives a child its origin from that of its parent and its name or index.
  init(_ value: JSONValue, at origin: Origin?, locate: (Origin?, String) -> Origin? = { parent, _ in parent }) {
    switch value {
    case .array(let items):
      self.init(items.enumerated().map { Node($1, at: locate(origin, String($0)), locate: locate) }, at: origin)
    case .object(let members):
      self.init(.map(members.map { ($0.name, Node($0.value, at: locate(origin, $0.name), locate: locate)) }), at: origin)
    case .null, .bool, .number, .string: self.init(.scalar(value), at: origin)
    }
  }

  var json: JSONValue {
    switch content {
    case .scalar(let value): value
    case .list(let items): .array(items.map(\.json))
    case .map(let members): .object(members.map { JSONMember($0.name, $0.value.json) })
    }
  }

  var isNull: Bool { if case .scalar(.null) = content { true } else { false } }
  var isList: Bool { if case .list = content { true } else { false } }
  var isMap: Bool { if case .map = content { true } else { false } }
  var string: String? { if case .scalar(.string(let text)) = content { text } else { nil } }
  var members: [Member] { if case .map(let members) = content { members } else { [] } }

  /// The items of a list. Any other value but null counts as a list of one.
  var items: [Node] { if case .list(let items) = content { items } else { isNull ? [] : [self] } }

  /// A scalar as CloudFormation passes it on: numbers and flags become text.
  var text: String? {
    switch content {
    case .scalar(.string(let text)), .scalar(.number(let text)): text
    case .scalar(.bool(let flag)): String(flag)
    case .scalar, .list, .map: nil
    }
  }

  /// The text, if it is not empty and has no marker.
  var knownText: String? { text.flatMap { $0.isEmpty || MissingValue.occurs(in: $0) ? nil : $0 } }

  var flag: Bool? {
    switch text?.lowercased() {
    case "true", "yes", "on": true
    case "false", "no", "off": false
    default: nil
    }
  }

  var number: Double? { text.flatMap { Double($0) }.flatMap { $0.isFinite ? $0 : nil } }
  var integer: Int? { number.flatMap { Int(exactly: $0) } }

  /// The member called `name`, or null. Assigning null removes the member.
  subscript(name: String) -> Node {
    get { members.last { $0.name == name }?.value ?? .null }
    set {
      var all: [Member] = members
      if newValue.isNull {
        guard isMap else { return }
        all.removeAll { $0.name == name }
      } else if let index = all.lastIndex(where: { $0.name == name }) {
        all[index].value = newValue
      } else {
        all.append((name, newValue))
      }
      content = .map(all)
    }
  }

  /// This node, or `other` if this one is null.
  func or(_ other: @autoclosure () -> Node) -> Node { isNull ? other() : self }

  /// The same node with each direct child replaced. Items of a list have no name.
  func mapChildren(_ transform: (String?, Node) -> Node) -> Node {
    var result: Node = self
    switch content {
    case .scalar: break
    case .list(let items): result.content = .list(items.map { transform(nil, $0) })
    case .map(let members): result.content = .map(members.map { ($0.name, transform($0.name, $0.value)) })
    }
    return result
  }

  /// The same tree with each string replaced. Names of members stay.
  func mapStrings(_ transform: (String, Origin?) -> String) -> Node {
    guard let string else { return mapChildren { $1.mapStrings(transform) } }
    var result: Node = self
    result.content = .scalar(.string(transform(string, origin)))
    return result
  }

  /// Calls `body` with this node and everything below it.
  func visit(_ body: (Node) -> Void) {
    body(self)
    switch content {
    case .scalar: break
    case .list(let items): for item in items { item.visit(body) }
    case .map(let members): for member in members { member.value.visit(body) }
    }
  }

  /// What keeps a map or a list from being known, without what is unresolved in its parts.
  var ownDoubts: [String] { isMap || isList ? doubts : unresolved }

  /// The doubts of the whole tree.
  var allDoubts: [String] {
    var names: [String] = []
    visit { names += $0.doubts }
    return names.distinct
  }

  /// The names of everything that is unresolved in the whole tree: doubts and markers.
  var unresolved: [String] {
    var names: [String] = []
    visit { node in
      names += node.doubts
      if let text = node.string { names += MissingValue.names(in: text) }
      for member in node.members { names += MissingValue.names(in: member.name) }
    }
    return names.distinct
  }

  /// Roughly the bytes that the tree takes.
  var weight: Int {
    var total: Int = 0
    visit { total += Limits.nodeWeight + ($0.string?.utf8.count ?? 0) + $0.members.reduce(0) { $0 + $1.name.utf8.count } }
    return total
  }

  /// The text that stands for a value which depends on these unresolved names.
  static func markers(_ names: [String], at origin: Origin?) -> Node { Node(names.distinct.map(MissingValue.marker).joined(), at: origin) }
}

extension Node: ExpressibleByStringLiteral, ExpressibleByArrayLiteral, ExpressibleByDictionaryLiteral {
  init(stringLiteral text: String) { self.init(.scalar(.string(text))) }
  init(arrayLiteral items: Node...) { self.init(.list(items)) }
  init(dictionaryLiteral members: (String, Node)...) { self.init(members: members.map { (name: $0.0, value: $0.1) }) }
}

extension Array where Element: Hashable {
  /// The first occurrence of each element, in order.
  var distinct: [Element] {
    var seen: Set<Element> = []
    return filter { seen.insert($0).inserted }
  }
}
