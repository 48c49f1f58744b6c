// Owns: one rendering: its variables, its output, its bounds, and how nodes follow each other. What references are worth is
// Renderer+References', what expressions are Renderer+Expressions', `$context` and its overrides Renderer+Context's.

/// Where a node leads.
enum Flow {
  case next
  /// `#break`: out of the innermost loop.
  case leave
  case stop
}

final class Renderer {
  let template: Template
  let scope: any TemplateScope
  let limits: TemplateLimits
  var printer: ValuePrinter
  var slots: [Value]
  var frame: Frame?
  var loop: LoopState?
  /// Nil unless the caller asked for them, and while the output goes into a string.
  var marks: ValueMarks?
  private(set) var isTruncated = false
  /// The template has given `$input`, `$context` or their like a value of its own.
  private(set) var isShadowing = false

  /// The last #evaluate's, which may have brought more names and macros.
  private var evaluated: Compilation?
  var steps: Int
  private var depth = 0

  /// The body, once somebody has asked for it.
  var document: JSONDocument?
  var requestOverride: MapObject?
  var responseOverride: MapObject?
  var contextValues: [ContextKey: Value] = [:]
  /// What the template has put into `$context` itself.
  var contextWrites: MapObject?

  /// What holds others that could hold it, or could go deeper than freeing one after the other bears: emptied at the end, each by itself.
  private var heldMaps: [MapObject] = []
  private var heldLists: [ListObject] = []
  private var heldFrames: [Frame] = []
  private var heldDocuments: [JSONDocument] = []

  /// What a level of a template may take of the stack's depth: blocks, and the operators of expressions within.
  private static let levelsEach = 10
  /// What a macro, a defined block or #evaluate takes.
  private static let levelsOfCall = 10

  init(_ template: Template, _ scope: any TemplateScope) {
    self.template = template
    self.scope = scope
    limits = template.limits
    printer = ValuePrinter(bytesMax: limits.outputBytesMax, capacity: template.source.count + 128)
    steps = limits.stepsMax
    // `init(repeating:count:)` looks the type up at each call.
    slots = (0..<template.names.count).map { _ in .null }
    slots[NameTable.input] = .input
    slots[NameTable.util] = .util
    slots[NameTable.context] = .context
    slots[NameTable.stageVariables] = .stageVariables
    if let slot = template.names.method { slots[slot] = methodValue() }
  }

  // MARK: Bounds

  func count(_ values: Int = 1, at offset: Int) throws(RenderFault) {
    steps -= values
    if steps < 0 { throw RenderFault(.tooManySteps, at: offset, "the template takes more than \(limits.stepsMax) steps") }
  }

  func enter(at offset: Int, levels: Int = 1) throws(RenderFault) {
    if depth + levels > limits.depthMax * Self.levelsEach {
      throw RenderFault(.tooDeep, at: offset, "blocks, macros and expressions go too deep here")
    }
    depth += levels
  }

  func leave(levels: Int = 1) { depth -= levels }

  func fault(_ fault: PrintFault, at offset: Int) -> RenderFault {
    switch fault {
    case .tooMuch: RenderFault(.tooMuchOutput, at: offset, "more than \(limits.outputBytesMax) bytes")
    case .tooDeep: RenderFault(.tooDeep, at: offset, "this value contains itself, or too many others inside each other")
    }
  }

  func defined(_ block: Block) -> Value {
    if let frame { heldFrames.append(frame) }
    return .block(DefinedBlock(block, frame: frame))
  }

  func hold(_ map: MapObject) { heldMaps.append(map) }
  func hold(_ list: ListObject) { heldLists.append(list) }
  func hold(_ document: JSONDocument) { heldDocuments.append(document) }

  /// Breaks every circle that values may form.
  func release() {
    for map in heldMaps { map.removeAll() }
    for list in heldLists { list.elements.removeAll() }
    for frame in heldFrames { frame.values.removeAll() }
    for document in heldDocuments { document.changed.removeAll() }
  }

  // MARK: Variables

  func value(of variable: Variable) -> Value {
    switch variable {
    case .slot(let index): return slots[index]
    case .local(let index):
      guard let frame, index < frame.values.count else { return .null }
      return frame.values[index]
    }
  }

  func store(_ value: Value, in variable: Variable) {
    switch variable {
    case .slot(let index):
      slots[index] = value
      if index <= NameTable.stageVariables { isShadowing = true }
    case .local(let index):
      guard let frame, index < frame.values.count else { return }
      frame.values[index] = value
    }
  }

  // MARK: Nodes

  func render(_ block: Block) throws(RenderFault) -> Flow {
    var place = 0
    while true {
      try takeShortcuts(block, &place)
      if place == block.nodes.count { return .next }
      defer { place += 1 }
      let flow: Flow
      switch block.nodes[place] {
      case .text(let text):
        steps -= 1
        do { try printer.append(text) } catch { throw fault(error, at: 0) }
        continue
      case .reference(let reference): flow = try render(reference)
      case .assign(let target, let value):
        try count(at: target.offset)
        if marks == nil { try assign(target, try evaluate(value)) } else { try assignMarking(target, value) }
        continue
      case .branch(let branch): flow = try render(branch)
      case .each(let loop): flow = try render(loop)
      case .call(let call): flow = try render(call)
      case .define(let variable, let body):
        store(defined(body), in: variable)
        continue
      case .evaluate(let evaluation): flow = try render(evaluation)
      case .leave: flow = .leave
      case .stop: flow = .stop
      }
      if flow != .next { return flow }
    }
  }

  private func render(_ branch: Branch) throws(RenderFault) -> Flow {
    try enter(at: 0)
    defer { leave() }
    for arm in branch.arms where try isTrue(arm.condition) { return try render(arm.body) }
    guard let otherwise = branch.otherwise else { return .next }
    return try render(otherwise)
  }

  private func render(_ node: Loop) throws(RenderFault) -> Flow {
    try enter(at: node.offset)
    defer { leave() }
    guard let (items, total) = try items(of: node.items) else { return .next }
    if total > limits.roundsMax { isTruncated = true }
    let (outer, outerValue, outerNames) = (loop, value(of: node.variable), slots[NameTable.foreach...NameTable.velocityHasNext])
    let state = LoopState(count: total, parent: outer)
    loop = state
    slots[NameTable.foreach] = .loop(state)
    defer {
      loop = outer
      slots.replaceSubrange(NameTable.foreach...NameTable.velocityHasNext, with: outerNames)
      store(outerValue, in: node.variable)
    }
    for (index, item) in items.enumerated() {
      try count(at: node.offset)
      state.index = index
      slots[NameTable.velocityCount] = .integer(Int64(index + 1))
      slots[NameTable.velocityHasNext] = .bool(index + 1 < total)
      store(item, in: node.variable)
      switch try render(node.body) {
      case .next: break
      case .leave: return .next
      case .stop: return .stop
      }
      if state.isStopped { break }
    }
    return .next
  }

  private func render(_ call: MacroCall) throws(RenderFault) -> Flow {
    let macros = evaluated?.macros ?? template.macros
    guard call.macro < macros.count, let macro = macros[call.macro] else { return .next }
    try count(at: call.offset)
    try enter(at: call.offset, levels: Self.levelsOfCall)
    defer { leave(levels: Self.levelsOfCall) }
    var values: [Value] = []
    values.reserveCapacity(macro.parameters.count)
    for (index, parameter) in macro.parameters.dropLast().enumerated() {
      let argument = index < call.arguments.count ? call.arguments[index] : parameter.standard
      values.append(try argument.map { (expression) throws(RenderFault) in try evaluate(expression) } ?? .null)
    }
    values.append(call.content.map { defined($0) } ?? .null)
    let outer = frame
    frame = Frame(values)
    defer { frame = outer }
    return try render(macro.body)
  }

  /// Renders what a name stands for that #define has put aside.
  func render(_ defined: DefinedBlock, at offset: Int) throws(RenderFault) -> Flow {
    try enter(at: offset, levels: Self.levelsOfCall)
    defer { leave(levels: Self.levelsOfCall) }
    try count(at: offset)
    let outer = frame
    frame = defined.frame
    defer { frame = outer }
    return try render(defined.block)
  }

  private func render(_ evaluation: Evaluation) throws(RenderFault) -> Flow {
    let text = try text(of: try evaluate(evaluation.text), at: evaluation.offset)
    if text.isEmpty { return .next }
    try count(text.count / 4 + 1, at: evaluation.offset)
    try enter(at: evaluation.offset, levels: Self.levelsOfCall)
    defer { leave(levels: Self.levelsOfCall) }
    let compilation = Compilation(
      template.source, limits: limits, dialect: template.dialect, names: evaluated?.names ?? template.names,
      macroIndices: evaluated?.macroIndices ?? template.macroIndices, macros: evaluated?.macros ?? template.macros)
    compilation.findMacros(in: text)
    var parser = TemplateParser(text, compilation, locals: evaluation.locals, fixedOffset: evaluation.offset)
    let block: Block
    do {
      block = try parser.parseTemplate()
    } catch {
      throw RenderFault(.evaluation, at: evaluation.offset, "the text of #evaluate is not a template: \(error.reason)")
    }
    evaluated = compilation
    slots.append(contentsOf: repeatElement(.null, count: compilation.names.count - slots.count))
    return try render(block)
  }

  /// What a block renders to, as a text of its own.
  func captured(at offset: Int, _ body: () throws(RenderFault) -> Void) throws(RenderFault) -> ArraySlice<UInt8> {
    var outer = ValuePrinter(bytesMax: limits.outputBytesMax)
    swap(&printer, &outer)
    let outerMarks = marks.take()
    defer {
      swap(&printer, &outer)
      marks = outerMarks
    }
    try body()
    try count(printer.count / 64, at: offset)
    return printer.output[...]
  }
}
