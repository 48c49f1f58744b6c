// Owns: how values become text: maps as `java.util.AbstractMap` prints them, `{a=b, c=d}`, lists of a JSON body as JSON, other lists as
// `java.util.AbstractCollection` prints them, `[a, b]`; and everything as JSON for `$input.json`.
import Runtime

/// Why printing was given up.
enum PrintFault: Error {
  case tooMuch, tooDeep
}

struct ValuePrinter: ~Copyable {
  private var buffer: TextBuffer
  let bytesMax: Int
  private var depth = 0

  /// Containers inside each other, by which a list that contains itself ends.
  private static let depthMax = 160

  /// - Parameter capacity: bytes that are expected.
  init(bytesMax: Int, capacity: Int = 256) {
    self.bytesMax = bytesMax
    buffer = TextBuffer(capacity: capacity)
  }

  /// A copy of what was printed, and how many bytes that is.
  var output: [UInt8] { buffer.bytes }
  var count: Int { buffer.count }

  @inline(__always)
  mutating func append(_ text: ArraySlice<UInt8>) throws(PrintFault) {
    if count + text.count > bytesMax { throw .tooMuch }
    buffer.append(text)
  }

  @inline(__always)
  mutating func append(_ range: Range<Int>, of bytes: [UInt8]) throws(PrintFault) {
    if count + range.count > bytesMax { throw .tooMuch }
    bytes.withUnsafeBufferPointer { buffer.append(UnsafeBufferPointer(rebasing: $0[range])) }
  }

  /// Appends a value of a document as it is written there, if that is how it prints: a text without escapes, a short number.
  /// - Returns: false, with nothing appended, for all others.
  mutating func appendPlain(_ document: JSONDocument, _ index: Int) throws(PrintFault) -> Bool {
    let node = document.tape[index]
    let (start, end) = (Int(node.start), Int(node.end))
    switch node.kind {
    case .text where !node.isMarked: break
    case .integer where end - start <= 18 && (document.bytes[start] > UInt8(ascii: "0") || end - start == 1): break
    case .decimal where document.bytes.withUnsafeBufferPointer({ Number.printsAsWritten(UnsafeBufferPointer(rebasing: $0[start..<end])) }):
      break
    default: return false
    }
    try append(start..<end, of: document.bytes)
    return true
  }

  private mutating func append(_ byte: UInt8) throws(PrintFault) {
    if count >= bytesMax { throw .tooMuch }
    buffer.append(byte)
  }

  private mutating func nested(_ body: (inout ValuePrinter) throws(PrintFault) -> Void) throws(PrintFault) {
    if depth >= Self.depthMax { throw .tooDeep }
    depth += 1
    try body(&self)
    depth -= 1
    // Scalars are short; what grows is counted here.
    if count > bytesMax { throw .tooMuch }
  }

  // MARK: Scalars

  mutating func append(_ value: Int64) {
    if value < 0 { buffer.append(UInt8(ascii: "-")) }
    buffer.append(decimal: value.magnitude)
  }

  private mutating func append(_ value: Bool) { buffer.append(value ? "true" : "false") }

  private mutating func append(made write: (inout [UInt8]) -> Void) {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(96)
    write(&bytes)
    buffer.append(bytes)
  }

  /// Whether a byte stands in a JSON string as it is, whatever the style.
  private static func isPlain(_ byte: UInt8) -> Bool { byte >= 0x20 && byte < 0x7F && byte != 0x22 && byte != 0x2F && byte != 0x5C }

  private mutating func appendQuoted(_ text: ArraySlice<UInt8>, _ slashes: Bool) {
    let isPlain = text.withUnsafeBufferPointer { $0.allSatisfy(Self.isPlain) }
    guard isPlain else { return append { JSONEscapes.appendQuoted(text, slashes: slashes, to: &$0) } }
    buffer.append(UInt8(ascii: "\""))
    buffer.append(text)
    buffer.append(UInt8(ascii: "\""))
  }

  // MARK: Java

  /// Appends `value.toString()`; nothing for null.
  mutating func append(_ value: Value) throws(PrintFault) {
    switch value {
    case .null, .input, .util, .context, .stageVariables, .contextGroup, .block, .loop: break
    case .bool(let isTrue): append(isTrue)
    case .integer(let number): append(number)
    case .double(let number): append { Number.append(number, to: &$0) }
    case .number(let text), .text(let text): try append(text)
    case .node(let node):
      if let changed = node.changed { return try append(changed) }
      if node.kind == .array {
        try appendJSON(value, slashes: true)
      } else {
        try nested { (printer) throws(PrintFault) in try printer.appendJavaMap(node) }
      }
    case .list(let list):
      switch list.form {
      case .json: try appendJSON(value, slashes: true)
      case .java: try nested { (printer) throws(PrintFault) in try printer.appendJavaList(list.elements) }
      }
    case .map(let map):
      if !map.isSilent { try nested { (printer) throws(PrintFault) in try printer.appendJavaMap(map) } }
    case .entry(let entry):
      try append(entry.name)
      try append(UInt8(ascii: "="))
      try nested { (printer) throws(PrintFault) in try printer.appendElement(entry.value) }
    case .parameters, .parameterGroup: break
    }
  }

  /// Within a container null prints as a word.
  private mutating func appendElement(_ value: Value) throws(PrintFault) {
    if case .null = value { buffer.append("null") } else { try append(value) }
  }

  private mutating func appendJavaList(_ elements: [Value]) throws(PrintFault) {
    try append(UInt8(ascii: "["))
    for (position, element) in elements.enumerated() {
      if position > 0 { buffer.append(", ") }
      try appendElement(element)
      if count > bytesMax { throw .tooMuch }
    }
    try append(UInt8(ascii: "]"))
  }

  private mutating func appendJavaMap(_ map: MapObject) throws(PrintFault) {
    try append(UInt8(ascii: "{"))
    for (number, position) in map.sequence.enumerated() {
      if number > 0 { buffer.append(", ") }
      try append(map.names[position])
      try append(UInt8(ascii: "="))
      try appendElement(map.values[position])
    }
    try append(UInt8(ascii: "}"))
  }

  private mutating func appendJavaMap(_ node: JSONDocument.Node) throws(PrintFault) {
    try append(UInt8(ascii: "{"))
    var isFirst = true
    try node.document.forEachMember(of: node.index) { (name, value) throws(PrintFault) in
      if !isFirst { buffer.append(", ") }
      isFirst = false
      try append(name)
      try append(UInt8(ascii: "="))
      try appendElement(node.document.value(at: value))
    }
    try append(UInt8(ascii: "}"))
  }

  // MARK: JSON

  /// Appends JSON text without white space.
  /// - Parameter slashes: whether `/` is escaped: `JSONArray.toString()` does (json-smart's `JSONStyle.NO_COMPRESS`), Jayway's `toJson`
  ///   does not (`LT_COMPRESS`).
  mutating func appendJSON(_ value: Value, slashes: Bool) throws(PrintFault) {
    switch value {
    case .null, .input, .util, .context, .stageVariables, .contextGroup, .block, .loop, .parameters, .parameterGroup:
      buffer.append("null")
    case .bool(let isTrue): append(isTrue)
    case .integer(let number): append(number)
    case .double(let number): append { Number.append(number, to: &$0) }
    case .number(let text): try append(text)
    case .text(let text):
      if count + text.count > bytesMax { throw .tooMuch }
      appendQuoted(text, slashes)
    case .node(let node):
      if let changed = node.changed { return try appendJSON(changed, slashes: slashes) }
      try nested { (printer) throws(PrintFault) in try printer.appendJSON(node, slashes) }
    case .list(let list):
      try nested { (printer) throws(PrintFault) in
        try printer.append(UInt8(ascii: "["))
        for (position, element) in list.elements.enumerated() {
          if position > 0 { try printer.append(UInt8(ascii: ",")) }
          try printer.appendJSON(element, slashes: slashes)
        }
        try printer.append(UInt8(ascii: "]"))
      }
    case .map(let map):
      try nested { (printer) throws(PrintFault) in
        try printer.append(UInt8(ascii: "{"))
        for (number, position) in map.sequence.enumerated() {
          if number > 0 { try printer.append(UInt8(ascii: ",")) }
          try printer.appendMember(map.names[position], map.values[position], slashes)
        }
        try printer.append(UInt8(ascii: "}"))
      }
    case .entry(let entry):
      try nested { (printer) throws(PrintFault) in
        try printer.append(UInt8(ascii: "{"))
        try printer.appendMember(entry.name, entry.value, slashes)
        try printer.append(UInt8(ascii: "}"))
      }
    }
  }

  /// The same of what stands at a tape index.
  mutating func appendJSON(_ document: JSONDocument, _ index: Int, slashes: Bool) throws(PrintFault) {
    let node = document.tape[index]
    let range = Int(node.start)..<Int(node.end)
    if node.kind == .text, document.bytes.withUnsafeBufferPointer({ $0[range].allSatisfy(Self.isPlain) }) {
      try append(UInt8(ascii: "\""))
      try append(range, of: document.bytes)
      return try append(UInt8(ascii: "\""))
    }
    if node.kind != .text, try appendPlain(document, index) { return }
    try appendJSON(document.value(at: index), slashes: slashes)
  }

  private mutating func appendMember(_ name: ArraySlice<UInt8>, _ value: Value, _ slashes: Bool) throws(PrintFault) {
    appendQuoted(name, slashes)
    try append(UInt8(ascii: ":"))
    try appendJSON(value, slashes: slashes)
  }

  private mutating func appendJSON(_ node: JSONDocument.Node, _ slashes: Bool) throws(PrintFault) {
    let document = node.document
    var isFirst = true
    if document.tape[node.index].kind == .array {
      try append(UInt8(ascii: "["))
      try document.forEachElement(of: node.index) { (element) throws(PrintFault) in
        if !isFirst { try append(UInt8(ascii: ",")) }
        isFirst = false
        try appendJSON(document, element, slashes: slashes)
      }
      return try append(UInt8(ascii: "]"))
    }
    try append(UInt8(ascii: "{"))
    try document.forEachMember(of: node.index) { (name, value) throws(PrintFault) in
      if !isFirst { try append(UInt8(ascii: ",")) }
      isFirst = false
      appendQuoted(name, slashes)
      try append(UInt8(ascii: ":"))
      try appendJSON(document, value, slashes: slashes)
    }
    try append(UInt8(ascii: "}"))
  }
}
