// Rewrites two common deviations into the strict form that the head parser accepts. Both run only after the parser has refused a head,
// and the parser then checks the result, so no other rule is relaxed.
import Runtime

// SAFETY: both functions read only `bytes`, through bounds-checked collection operations, and return a copy.
enum HeadRepair {
  /// Percent-encodes raw UTF-8 in the query of a request (RFC 3987 §3.1), as curl sends it.
  ///
  /// - Parameter bytes: the start of a request, which may be incomplete.
  /// - Returns: the bytes up to the end of the head with the query encoded, and how many bytes longer that made them. Nil if there is
  ///   nothing to encode or the query is not UTF-8.
  static func encodingQuery(_ bytes: UnsafeBufferPointer<UInt8>) -> (head: [UInt8], added: Int)? {
    guard let space = bytes.firstIndex(of: 0x20) else { return nil }
    let end = bytes[(space + 1)...].firstIndex { $0 <= 0x20 } ?? bytes.count
    guard let mark = bytes[space..<end].firstIndex(of: UInt8(ascii: "?")) else { return nil }
    let query = bytes[mark..<end]
    let rawCount = query.count { $0 >= 0x80 }
    // An incomplete target may end within a character. It is checked when the rest has arrived.
    guard rawCount > 0, end == bytes.count || String(validating: query, as: UTF8.self) != nil else { return nil }
    var head = Array(bytes[..<mark])
    let digits = Array("0123456789ABCDEF".utf8)
    for byte in query {
      if byte < 0x80 { head.append(byte) } else { head += [UInt8(ascii: "%"), digits[Int(byte >> 4)], digits[Int(byte & 15)]] }
    }
    head += bytes[end..<endOfHead(bytes, from: end)]
    return (head, 2 * rawCount)
  }

  /// Turns the bare LF line ends of a response head into CRLF (RFC 9112 §2.2).
  ///
  /// - Parameter bytes: the start of a response, which may be incomplete.
  /// - Returns: all of `bytes`, unchanged behind the head. Nil if the head has no bare LF.
  static func completingLineEnds(_ bytes: UnsafeBufferPointer<UInt8>) -> [UInt8]? {
    let end = endOfHead(bytes, from: 0)
    var repaired: [UInt8] = []
    for byte in bytes[..<end] {
      if byte == 10 && repaired.last != 13 { repaired.append(13) }
      repaired.append(byte)
    }
    return repaired.count == end ? nil : repaired + bytes[end...]
  }

  /// The offset behind the first empty line, or the number of bytes if there is none.
  private static func endOfHead(_ bytes: UnsafeBufferPointer<UInt8>, from start: Int) -> Int {
    var lineStart = -1
    for i in start..<bytes.count where bytes[i] == 10 {
      if lineStart >= 0 && (i == lineStart || i == lineStart + 1 && bytes[lineStart] == 13) { return i + 1 }
      lineStart = i + 1
    }
    return bytes.count
  }
}
