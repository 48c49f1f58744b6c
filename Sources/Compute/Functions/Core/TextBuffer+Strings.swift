// Builds the texts of a call in a reused buffer. String interpolation would allocate for each part.
import Runtime

extension TextBuffer {
  mutating func append(string: String) {
    var string: String = string
    string.withUTF8 { append($0) }
  }

  /// Replaces the contents. The result is valid until the buffer changes.
  mutating func rewrite(_ write: (inout TextBuffer) -> Void) -> UnsafeBufferPointer<UInt8> {
    removeAll()
    write(&self)
    return UnsafeBufferPointer(start: start, count: count)
  }

  /// Replaces the contents, and returns a copy.
  mutating func string(_ write: (inout TextBuffer) -> Void) -> String { String(decoding: rewrite(write), as: UTF8.self) }
}
