// Parses variables in the syntax of systemd's `EnvironmentFile=` (systemd.exec(5)), so that a reload sees the same values as a start.
// Unlike systemd and like a shell, it takes a `#` after an unquoted blank for the start of a comment.

package struct EnvironmentFile: Equatable {
  package private(set) var variables: [String: String] = [:]
  /// The numbers of the lines that are neither an assignment nor a comment. systemd ignores them too.
  private(set) var ignoredLines: [Int] = []
  /// The line of the assignment whose quote is still open at the end of the file. systemd accepts the value too.
  private(set) var unclosedLine: Int?

  package init(_ bytes: [UInt8]) {
    var reader: Reader = Reader(rest: bytes[...])
    while true {
      _ = reader.take { Reader.isBlank($0) || Reader.isLineEnd($0) }
      guard let first = reader.rest.first else { return }
      let line: Int = reader.line
      if first == UInt8(ascii: "#") || first == UInt8(ascii: ";") {
        _ = reader.take { !Reader.isLineEnd($0) }
      } else if let (name, value) = reader.assignment() {
        variables[name] = value
      } else {
        ignoredLines.append(line)
      }
      if reader.isInQuotes { unclosedLine = line }
    }
  }

  private struct Reader {
    private static let backslash: UInt8 = UInt8(ascii: "\\")
    private static let newline: UInt8 = UInt8(ascii: "\n")

    var rest: ArraySlice<UInt8>
    var line: Int = 1
    var isInQuotes: Bool = false

    static func isBlank(_ byte: UInt8) -> Bool { byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") }

    static func isLineEnd(_ byte: UInt8) -> Bool { byte == newline || byte == UInt8(ascii: "\r") }

    mutating func take(while matches: (UInt8) -> Bool) -> [UInt8] {
      var taken: [UInt8] = []
      while let byte = next(if: matches) { taken.append(byte) }
      return taken
    }

    /// Reads to the end of an assignment, even if it is invalid.
    mutating func assignment() -> (name: String, value: String)? {
      var written: [UInt8] = take { $0 != UInt8(ascii: "=") && !Reader.isLineEnd($0) }
      guard next(if: { $0 == UInt8(ascii: "=") }) != nil else { return nil }
      while written.last.map(Reader.isBlank) == true { written.removeLast() }
      let name: String = String(decoding: written, as: UTF8.self)
      let bytes: [UInt8] = value()
      guard Interpolation.isName(name), !bytes.contains(0), let text = String(validating: bytes, as: UTF8.self) else { return nil }
      return (name, text)
    }

    private mutating func next(if matches: (UInt8) -> Bool = { _ in true }) -> UInt8? {
      guard let byte = rest.first, matches(byte) else { return nil }
      rest = rest.dropFirst()
      if byte == Reader.newline { line += 1 }
      return byte
    }

    /// Quoted parts, which may span lines, and then unquoted text, in which quotes are ordinary characters.
    private mutating func value() -> [UInt8] {
      var value: [UInt8] = []
      while true {
        if !take(while: Reader.isBlank).isEmpty, skipComment() { return value }
        guard let quote = next(if: { $0 == UInt8(ascii: "'") || $0 == UInt8(ascii: "\"") }) else { return value + unquoted() }
        while let byte = next(if: { $0 != quote }) {
          guard byte == Reader.backslash, quote == UInt8(ascii: "\"") else {
            value.append(byte)
            continue
          }
          if next(if: { $0 == Reader.newline }) == nil { value.append(next(if: { "\"\\`$".utf8.contains($0) }) ?? byte) }
        }
        isInQuotes = next() == nil
      }
    }

    private mutating func skipComment() -> Bool { rest.first == UInt8(ascii: "#") && !take(while: { !Reader.isLineEnd($0) }).isEmpty }

    private mutating func unquoted() -> [UInt8] {
      var value: [UInt8] = []
      var lengthWithoutBlanks: Int = 0
      while let byte = next(if: { !Reader.isLineEnd($0) }) {
        if byte != Reader.backslash {
          value.append(byte)
        } else if let escaped = next(), !Reader.isLineEnd(escaped) {
          value.append(escaped)
        }
        if !Reader.isBlank(byte) { lengthWithoutBlanks = value.count } else if skipComment() { break }
      }
      return Array(value.prefix(lengthWithoutBlanks))
    }
  }
}
