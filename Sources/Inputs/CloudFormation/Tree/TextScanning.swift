// Searching and replacing in text, by bytes, so that the cost is linear and combining characters hide no delimiter.
import Runtime

extension String {
  /// Replaces each `opening NAME closing` for which `replacement` returns text. NAME is not empty and has at most `Limits.nameBytes`.
  func replacingSpans(_ opening: String, _ closing: String, _ replacement: (String) -> String?) -> String {
    guard let first = opening.utf8.first, utf8.contains(first) else { return self }
    let bytes: [UInt8] = Array(utf8)
    let open: [UInt8] = Array(opening.utf8)
    let close: [UInt8] = Array(closing.utf8)
    var result: [UInt8] = []
    var cursor: Int = 0
    // The next closing delimiter. It is searched again only after the cursor has passed it.
    var end: Int = -1
    while cursor < bytes.count {
      if bytes[cursor] == first, bytes[cursor...].starts(with: open) {
        let start: Int = cursor + open.count
        if end < start { end = (start..<bytes.count).first { bytes[$0] == close[0] && bytes[$0...].starts(with: close) } ?? Int.max }
        if end > start, end - start <= Limits.nameBytes, end != Int.max,
          !bytes[start..<end].contains(first) || first == UInt8(ascii: "_")
            || first == UInt8(ascii: "$") && !bytes[start..<end].contains(open[open.count - 1]),
          let text = replacement(String(decoding: bytes[start..<end], as: UTF8.self))
        {
          result += text.utf8
          cursor = end + close.count
          continue
        }
      }
      result.append(bytes[cursor])
      cursor += 1
    }
    return String(decoding: result, as: UTF8.self)
  }

  /// The parts between the occurrences of `separator`, including empty ones.
  func parts(separatedBy separator: String) -> [String] { TextParts.of(self, separatedBy: separator) }

  func includes(_ part: String) -> Bool { parts(separatedBy: part).count > 1 }
  func replacingAll(_ old: String, with new: String) -> String { parts(separatedBy: old).joined(separator: new) }

  /// What follows `prefix`, or nil if the text does not start with it.
  func after(_ prefix: String) -> String? {
    utf8.starts(with: prefix.utf8) ? String(decoding: utf8.dropFirst(prefix.utf8.count), as: UTF8.self) : nil
  }

  var trimmed: String {
    guard let last = lastIndex(where: { !$0.isWhitespace }) else { return "" }
    return String(self[...last].drop { $0.isWhitespace })
  }

  /// Whether the text is not empty and has only ASCII letters, digits and the characters of `others`.
  func isWord(allowing others: String = "") -> Bool { !isEmpty && utf8.allSatisfy { $0.isAlphanumeric || others.utf8.contains($0) } }

  /// As one word of a command that the user is advised to type.
  var shellWord: String { isWord(allowing: "_-./:,@+") ? String(self) : "'" + replacingAll("'", with: #"'\''"#) + "'" }

  /// The runs of ASCII letters, digits and the characters of `others`.
  func words(allowing others: String = "") -> [String] {
    utf8.split { !$0.isAlphanumeric && !others.utf8.contains($0) }.map { String(decoding: $0, as: UTF8.self) }
  }
}

extension UInt8 {
  fileprivate var isAlphanumeric: Bool { (0x30...0x39).contains(self) || (0x61...0x7A).contains(self | 0x20) }
}
