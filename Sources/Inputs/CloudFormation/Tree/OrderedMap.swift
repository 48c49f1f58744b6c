// A map that keeps the order of insertion, for the parts of a document that can have thousands of members.

/// Values by name, in the order in which the names were first set.
struct OrderedMap<Value> {
  private(set) var entries: [(name: String, value: Value)] = []
  private var indices: [String: Int] = [:]

  init(_ entries: [(name: String, value: Value)] = []) { for entry in entries { set(entry.name, entry.value) } }

  subscript(name: String) -> Value? { indices[name].map { entries[$0].value } }

  mutating func set(_ name: String, _ value: Value) {
    if let index = indices[name] {
      entries[index].value = value
    } else {
      indices[name] = entries.count
      entries.append((name, value))
    }
  }
}

extension OrderedMap<Node> {
  /// Adds the value under a name that no different value has, and returns that name.
  mutating func add(_ value: Node, preferring name: String) -> String {
    var free: String = name
    while let taken = self[free], taken.json != value.json { free += "_" }
    set(free, value)
    return free
  }
}
