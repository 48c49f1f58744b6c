// Follows request values through `#set`, so that a caller can escape them inside text that a template has assembled in a variable.

extension Renderer {
  /// A value, and where references have printed into it. `parts` is nil if the template has not assembled it.
  private typealias Composed = (value: Value, parts: [PrintedValue]?)

  /// `#set` while values are marked.
  func assignMarking(_ target: Reference, _ expression: Expression) throws(RenderFault) {
    let (value, parts): Composed = try compose(expression)
    try count((parts?.count ?? 0) / 8, at: target.offset)
    try assign(target, value)
    marks?.assigned(expression, to: target, value: value, parts: parts)
  }

  private func compose(_ expression: Expression) throws(RenderFault) -> Composed {
    switch expression {
    case .text(let text): return (.text(text), [])
    case .reference(let reference):
      let value: Value = try evaluate(expression)
      return (value, marks?.parts(of: reference, value: value))
    case .interpolated(let block): return try interpolateMarking(block)
    case .binary(.add, let left, let right): return try concatenate(left, right)
    case .integer, .double, .number, .bool, .list, .range, .map, .not, .negate, .and, .or, .binary: return (try evaluate(expression), nil)
    }
  }

  private func interpolateMarking(_ block: Block) throws(RenderFault) -> Composed {
    try enter(at: 0)
    var outer: ValuePrinter = ValuePrinter(bytesMax: limits.outputBytesMax)
    var outerValues: [PrintedValue] = []
    swap(&printer, &outer)
    marks?.swapValues(with: &outerValues)
    defer {
      swap(&printer, &outer)
      marks?.swapValues(with: &outerValues)
      leave()
    }
    _ = try render(block)
    try count(printer.count / 64, at: 0)
    return (.text(printer.output[...]), marks?.values.flatMap { $0.parts ?? [$0] })
  }

  private func concatenate(_ left: Expression, _ right: Expression) throws(RenderFault) -> Composed {
    try enter(at: 0)
    defer { leave() }
    let (first, second): (Composed, Composed) = (try compose(left), try compose(right))
    let value: Value = try binary(.add, first.value, second.value)
    guard case .text(let whole) = value, let marks else { return (value, nil) }
    let middle: Int
    switch (first.value, second.value) {
    case (.text(let text), _): middle = text.count
    case (_, .text(let text)): middle = whole.count - text.count
    default: return (value, nil)
    }
    guard (0...whole.count).contains(middle) else { return (value, nil) }
    let head: [PrintedValue] = first.parts ?? marks.whole(0..<middle, from: left)
    return (value, head + (second.parts?.map { $0.moved(by: middle) } ?? marks.whole(middle..<whole.count, from: right)))
  }
}
