// Owns: the writing of a block's shortcuts, straight from where their bytes lie and without making values of them.

extension Renderer {
  /// Writes nodes from `place` on, which it leaves at the first that has to be rendered, or at the end.
  func takeShortcuts(_ block: Block, _ place: inout Int) throws(RenderFault) {
    if isShadowing { return }
    do throws(PrintFault) {
      var start = printer.count
      while place < block.shortcuts.all.count, steps > 0, try hasWritten(block.shortcuts.all[place], of: block) {
        if marks != nil { mark(block.shortcuts.all[place], from: &start) }
        steps &-= 1
        place &+= 1
      }
    } catch {
      guard case .reference(let reference) = block.nodes[place] else { throw fault(error, at: 0) }
      throw fault(error, at: reference.offset)
    }
  }

  /// Stage variables are the operator's text, and count as part of the template.
  private func mark(_ shortcut: Shortcuts.Shortcut, from start: inout Int) {
    switch shortcut {
    case .none, .text, .stageVariable: break
    case .context, .parameter, .member, .body: marks?.printed(start..<printer.count)
    }
    start = printer.count
  }

  /// - Returns: false where nothing was written.
  @inline(__always)
  private func hasWritten(_ shortcut: Shortcuts.Shortcut, of block: Block) throws(PrintFault) -> Bool {
    switch shortcut {
    case .none: return false
    case .text(let range): try printer.append(range, of: block.shortcuts.bytes)
    case .context(let key):
      guard contextWrites == nil, contextValues.isEmpty, case .text(let text) = scope.context(key)
      else { return false }
      try printer.append(text)
    case .parameter(let name):
      guard let text = parameter(block.shortcuts.bytes[name]) else { return false }
      try printer.append(text)
    case .stageVariable(let name):
      guard let text = scope.stageVariable(block.shortcuts.bytes[name]) else { return false }
      try printer.append(text)
    case .member(let slot, let hops):
      guard case .node(let node) = slots[slot], let index = node.document.follow(hops, of: block, from: node.index) else { return false }
      return try printer.appendPlain(node.document, index)
    case .body(let hops, let isJSON):
      guard let document, let index = document.follow(hops, of: block, from: 0) else { return false }
      steps -= hops.count
      guard isJSON else { return try printer.appendPlain(document, index) }
      let before = printer.count
      try printer.appendJSON(document, index, slashes: false)
      steps -= (printer.count - before) / 64
    }
    return true
  }
}

extension JSONDocument {
  /// The tape index that hops lead to; nil where there is nothing, or a template has written to the document.
  fileprivate func follow(_ hops: Range<Int>, of block: Block, from start: Int) -> Int? {
    guard changed.isEmpty else { return nil }
    var index = start
    for hop in hops {
      let next =
        switch block.shortcuts.hops[hop] {
        case .name(let name): tape[index].kind == .object ? member(name, in: block.shortcuts.bytes, of: index) : nil
        case .index(let place): tape[index].kind == .array ? element(place, of: index) : nil
        }
      guard let next else { return nil }
      index = next
    }
    return index
  }
}
