// Expands the two constructs that add members to a map: `Fn::Transform` and `Fn::ForEach`.
import Runtime

/// Expands the macros among the direct members of a map, and leaves the members unevaluated.
struct MacroExpander {
  let evaluator: Evaluator

  private var expansion: Expansion { evaluator.expansion }

  static func isMacro(_ name: String) -> Bool { name == "Fn::Transform" || name.hasPrefix("Fn::ForEach::") }

  /// A macro that cannot be expanded leaves the map in doubt.
  func expand(_ node: Node) -> Node {
    guard node.members.contains(where: { MacroExpander.isMacro($0.name) }) else { return node }
    return expansion.descend(at: node.origin) { expandLevel(node) } ?? .null
  }

  private func expandLevel(_ node: Node) -> Node {
    var members: OrderedMap<Node> = OrderedMap()
    var doubts: [String] = node.doubts
    for (name, value) in node.members {
      guard MacroExpander.isMacro(name) else {
        members.set(name, value)
        continue
      }
      let isLoop: Bool = name != "Fn::Transform"
      for fragment in isLoop ? repeated(value) : value.items.map(transformed) {
        var part: Node = expand(fragment)
        expansion.charge(part.members.count * Limits.nodeWeight, at: value.origin)
        if !isLoop, node.members.count == 1, !value.isList {
          part.doubts += doubts
          return part
        }
        doubts += part.doubts
        if !part.isMap { doubts.append(expansion.mistake(at: value.origin, "\(Shown.text(name)) must produce a map here")) }
        for member in part.members {
          if isLoop, members[member.name] != nil {
            doubts.append(expansion.mistake(at: value.origin, "\(Shown.text(name)) produces the key \(Shown.text(member.name)) twice"))
          }
          members.set(member.name, member.value)
        }
      }
    }
    var result: Node = Node(.map(members.entries), at: node.origin)
    result.doubts = doubts.distinct
    return result
  }

  private func inDoubt(_ doubts: [String]) -> Node {
    var node: Node = [:]
    node.doubts = doubts
    return node
  }

  private func transformed(_ written: Node) -> Node {
    let call: Node = evaluator.evaluate(written)
    guard let name = call["Name"].text else { return inDoubt([expansion.mistake(at: written.origin, "Fn::Transform needs a Name")]) }
    guard name == "AWS::Include" else {
      return inDoubt(expansion.unenforced(name, at: written.origin, "the macro \(Shown.text(name)) runs only at AWS"))
    }
    let location: Node = call["Parameters"]["Location"].or(Node(.scalar(.null), at: written.origin))
    return expansion.document(at: location, besides: evaluator.names.file, what: "the included file")
  }

  private func repeated(_ loop: Node) -> [Node] {
    let items: [Node] = loop.items
    let usage: String = "Fn::ForEach takes an identifier, a list of strings and a map"
    guard items.count == 3, let identifier = items[0].string, items[2].isMap else {
      return [inDoubt([expansion.mistake(at: loop.origin, usage)])]
    }
    let collection: Node = evaluator.evaluate(items[1])
    guard collection.unresolved.isEmpty else { return [inDoubt(collection.unresolved)] }
    let values: [String] = collection.items.compactMap(\.text)
    guard collection.isList, values.count == collection.items.count else { return [inDoubt([expansion.mistake(at: loop.origin, usage)])] }
    guard expansion.charge(items[2].weight * values.count, at: loop.origin) else { return [] }
    return values.map { bind(identifier, to: $0, in: items[2]) }
  }

  /// Replaces `${identifier}`, `&{identifier}` and `Ref: identifier`.
  private func bind(_ identifier: String, to value: String, in node: Node) -> Node {
    func bound(_ text: String) -> String {
      text.replacingSpans("${", "}") { $0 == identifier && expansion.charge(value.utf8.count, at: node.origin) ? value : nil }
        .replacingSpans("&{", "}") {
          $0 == identifier && expansion.charge(value.utf8.count, at: node.origin) ? value.words().joined() : nil
        }
    }
    if let text = node.string { return Node(bound(text), at: node.origin) }
    if node.members.count == 1, node["Ref"].string == identifier { return Node(value, at: node.origin) }
    guard node.isMap else { return node.mapChildren { bind(identifier, to: value, in: $1) } }
    return Node(.map(node.members.map { (bound($0.name), bind(identifier, to: value, in: $0.value)) }), at: node.origin)
  }
}
