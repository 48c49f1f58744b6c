// Owns header fields and query parameters as values that share the bytes of their message.
import Runtime

/// One header field of a message, or one parameter of a query string.
public struct MessageField: Hashable, Sendable {
  public var name: ArraySlice<UInt8>
  public var value: ArraySlice<UInt8>

  public init(name: ArraySlice<UInt8>, value: ArraySlice<UInt8>) {
    self.name = name
    self.value = value
  }

  public init(_ name: String, _ value: String) {
    self.init(name: Array(name.utf8)[...], value: Array(value.utf8)[...])
  }

  fileprivate var lineBytes: Int { name.count &+ value.count &+ 4 }

  /// Whether the name is this one in any case (RFC 9110 section 5.1).
  public func isNamed(_ other: ArraySlice<UInt8>) -> Bool { ASCII.equalsIgnoringCase(name, other) }

  /// The same without counting references.
  @inline(__always)
  func isNamed(_ other: StaticString) -> Bool {
    name.count == other.utf8CodeUnitCount && name.withUnsafeBufferPointer { ASCII.equalsIgnoringCase($0, other.utf8Start) }
  }
}

extension [MessageField] {
  /// The value of the last field of a name.
  func value(_ name: StaticString) -> ArraySlice<UInt8>? {
    place(of: name).map { self[$0].value }
  }

  /// Where that field stands.
  func place(of name: StaticString) -> Int? {
    withUnsafeBufferPointer { fields in
      var i = fields.count
      while i > 0 {
        i &-= 1
        if fields[i].isNamed(name) { return i }
      }
      return nil
    }
  }
}

extension TextBuffer {
  /// Adds a field line with its end.
  // SAFETY: the four parts fill what was claimed for them.
  @inline(__always)
  mutating func append(_ field: MessageField) { put(field, claim(field.lineBytes)) }

  /// Adds their lines. Room is made first: no reference needs counting in a loop that calls nobody.
  mutating func append(lines fields: [MessageField]) {
    var place = claim(fields.reduce(0) { $0 &+ $1.lineBytes })
    for field in fields {
      put(field, place)
      place += field.lineBytes
    }
  }

  @inline(__always)
  private func put(_ field: MessageField, _ line: UnsafeMutablePointer<UInt8>) {
    let (value, end) = (line + field.name.count + 2, line + field.lineBytes)
    field.name.withUnsafeBufferPointer { if let text = $0.baseAddress { line.initialize(from: text, count: $0.count) } }
    field.value.withUnsafeBufferPointer { if let text = $0.baseAddress { value.initialize(from: text, count: $0.count) } }
    (value[-2], value[-1], end[-2], end[-1]) = (UInt8(ascii: ":"), 0x20, 13, 10)
  }
}
