// Merges SAM's `Globals` section into the properties of a resource.

/// The rules of `Globals`: a resource's own scalars and functions win, maps merge at every depth, and lists are joined.
enum SAMGlobals {
  /// - Parameter ignoring: the resource's `IgnoreGlobals`: `*` or a list of property names.
  static func merge(_ globals: Node, into properties: Node, ignoring: Node) -> Node {
    let ignored: Set<String> = Set(ignoring.items.compactMap(\.text))
    guard !ignored.contains("*") else { return properties }
    var applied: Node = globals
    applied.content = .map(globals.members.filter { !ignored.contains($0.name) })
    var result: Node = merge(applied, properties.isMap ? properties : Node(.map([]), at: properties.origin))
    result.doubts += properties.doubts
    return result
  }

  private static func merge(_ global: Node, _ local: Node) -> Node {
    if global.isList, local.isList { return Node(global.items + local.items, at: local.origin) }
    guard global.isMap, local.isMap, Evaluator.call(in: global) == nil, Evaluator.call(in: local) == nil else { return local }
    var members: OrderedMap<Node> = OrderedMap(global.members)
    for (name, value) in local.members { members.set(name, members[name].map { merge($0, value) } ?? value) }
    var result: Node = Node(.map(members.entries), at: local.origin)
    result.doubts = global.doubts + local.doubts
    return result
  }
}
