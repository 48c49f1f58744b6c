// Owns: a JSON document as others may read it: value by value, without building anything.

extension JSONDocument {
  /// Reads a text that is JSON to everybody (RFC 8259).
  ///
  /// - Throws: the first fault.
  public convenience init(strict bytes: [UInt8], limits: JSONDocumentLimits = JSONDocumentLimits()) throws(JSONDocumentError) {
    let result = bytes.withUnsafeBufferPointer { view -> Result<UnsafeBufferPointer<JSONTapeNode>, JSONDocumentError> in
      Result { () throws(JSONDocumentError) in
        try JSONTapeParser.tape(of: view, limits: limits, isStrict: true)
      }
    }
    self.init(bytes: bytes, tape: try result.get())
  }

  /// Calls `body` with the root's view, which is good for that call alone.
  public func withView<Result>(_ body: (JSONView) -> Result) -> Result {
    bytes.withUnsafeBufferPointer { body(JSONView(bytes: $0.baseAddress!, tape: tape.baseAddress!, index: 0)) }
  }
}

/// One value of a document, or the name of a member.
// SAFETY: made by `withView` alone, within whose call the document's bytes and tape stay where they are; the tape's offsets and indices lie
// within them, because its parser has made them.
public struct JSONView {
  public enum Kind: Sendable {
    case null, bool, number, string, array, object
  }

  fileprivate let bytes: UnsafePointer<UInt8>
  fileprivate let tape: UnsafePointer<JSONTapeNode>
  fileprivate let index: Int

  fileprivate init(bytes: UnsafePointer<UInt8>, tape: UnsafePointer<JSONTapeNode>, index: Int) {
    self.bytes = bytes
    self.tape = tape
    self.index = index
  }

  public var type: Kind {
    switch tape[index].kind {
    case .null: .null
    case .no, .yes: .bool
    case .integer, .decimal: .number
    case .text, .name: .string
    case .array: .array
    case .object: .object
    }
  }

  public var isTrue: Bool { tape[index].kind == .yes }

  /// A number without a fraction or an exponent.
  public var isWrittenWhole: Bool { tape[index].kind == .integer }

  /// Elements, or members with those of one name each by itself.
  public var count: Int { Int(tape[index].count) }

  /// The bytes as the document has them: without quotes, with escapes.
  public var raw: UnsafeBufferPointer<UInt8> {
    let node = tape[index]
    return UnsafeBufferPointer(start: bytes + Int(node.start), count: Int(node.end - node.start))
  }

  public var hasEscapes: Bool { tape[index].isMarked }

  /// The characters of a string or name, or a number as it is written.
  public var text: String {
    hasEscapes ? String(decoding: JSONEscapes.decoded(Array(raw)[...]), as: UTF8.self) : String(decoding: raw, as: UTF8.self)
  }

  /// The first value inside an array, or the first name inside an object; nil where there is none.
  public var first: JSONView? { count == 0 ? nil : at(index + 1) }

  /// What stands behind this on the same level, where the caller knows that there is something: the value of a name, the next element, or
  /// the next name behind a value.
  public var next: JSONView { at(Int(tape[index].next)) }

  private func at(_ index: Int) -> JSONView { JSONView(bytes: bytes, tape: tape, index: index) }
}
