// Owns: what most nodes of a block are, as flat values that hold no references: a text, a variable of `$context`, a constant way into a
// document. Renderer+Shortcuts writes them; wherever it cannot, the node itself is rendered.

struct Shortcuts: Sendable {
  /// Ranges lie in `bytes` and `hops`.
  enum Shortcut: Sendable {
    case none
    case text(Range<Int>)
    case context(ContextKey)
    /// `$input.params('id')`
    case parameter(Range<Int>)
    case stageVariable(Range<Int>)
    /// `$order.items[0]`
    case member(slot: Int, hops: Range<Int>)
    /// `$input.path('$.items[0]')`, or `$input.json` of it.
    case body(hops: Range<Int>, isJSON: Bool)
  }

  enum Hop: Sendable {
    case name(Range<Int>)
    case index(Int)
  }

  /// One for each node.
  private(set) var all: [Shortcut] = []
  private(set) var hops: [Hop] = []
  private(set) var bytes: [UInt8] = []

  init(_ nodes: [Node]) {
    for node in nodes {
      switch node {
      case .text(let text): all.append(.text(keep(text)))
      case .reference(let reference): all.append(shortcut(reference))
      case .assign, .branch, .each, .call, .define, .evaluate, .leave, .stop: all.append(.none)
      }
    }
  }

  private mutating func shortcut(_ reference: Reference) -> Shortcut {
    guard reference.backslashes == 0, case .slot(let slot) = reference.variable, !reference.steps.isEmpty else { return .none }
    if let (key, taken) = reference.contextKey { return taken == reference.steps.count ? .context(key) : .none }
    if slot == NameTable.input, reference.steps.count == 1, case .call(let call) = reference.steps[0] { return shortcut(call) }
    if slot == NameTable.stageVariables, reference.steps.count == 1, case .property(let name) = reference.steps[0] {
      return .stageVariable(keep(name))
    }
    let first = hops.count
    for step in reference.steps {
      switch step {
      case .property(let name): hops.append(.name(keep(name)))
      case .index(.integer(let place)): hops.append(.index(Int(place)))
      case .index, .call: return .none
      }
    }
    return .member(slot: slot, hops: first..<hops.count)
  }

  private mutating func shortcut(_ call: Call) -> Shortcut {
    if call.method == .params, case .text(let name) = call.arguments.first { return .parameter(keep(name)) }
    guard call.method == .path || call.method == .json, case .path(let path) = call.prepared, path.isDefinite, path.function == nil else {
      return .none
    }
    let first = hops.count
    for segment in path.segments {
      switch segment.choice {
      case .name(let name): hops.append(.name(keep(name)))
      case .index(let place): hops.append(.index(place))
      case .names, .indices, .slice, .all, .filter: return .none
      }
    }
    return .body(hops: first..<hops.count, isJSON: call.method == .json)
  }

  private mutating func keep(_ text: ArraySlice<UInt8>) -> Range<Int> {
    bytes += text
    return (bytes.count - text.count)..<bytes.count
  }
}
