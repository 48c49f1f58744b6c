// Splits text by bytes, so that a combining character hides no separator. It serves modules that a quick build does not optimize.

/// The parts of a text.
public enum TextParts {
  /// The parts between the occurrences of `separator`, including empty ones.
  public static func of(_ text: String, separatedBy separator: String) -> [String] {
    var text: String = text
    var separator: String = separator
    return text.withUTF8 { bytes in separator.withUTF8 { split(bytes, at: $0) } } ?? [text]
  }

  /// Nil if the separator does not occur.
  private static func split(_ bytes: UnsafeBufferPointer<UInt8>, at separator: UnsafeBufferPointer<UInt8>) -> [String]? {
    guard let first = separator.first else { return nil }
    var parts: [String] = []
    var start: Int = 0
    var cursor: Int = 0
    while cursor + separator.count <= bytes.count {
      guard bytes[cursor] == first, bytes[cursor...].starts(with: separator) else {
        cursor += 1
        continue
      }
      parts.append(String(decoding: bytes[start..<cursor], as: UTF8.self))
      cursor += separator.count
      start = cursor
    }
    guard start > 0 else { return nil }
    parts.append(String(decoding: bytes[start...], as: UTF8.self))
    return parts
  }
}
