// Decodes the bytes of a YAML or JSON file, and names the common causes of syntax errors.

public enum SourceText {
  static let noBreakSpace: Unicode.Scalar = "\u{A0}"
  static let tabAdvice: String = "this line is indented with a tab; indent with spaces"
  static let noBreakSpaceAdvice: String = "a no-break space (U+00A0), which often comes with text copied from a web page; use a plain space"

  /// The text as UTF-8 without a byte order mark. UTF-16 is recognized by its byte order mark (YAML 1.2 section 5.2).
  public static func utf8(_ bytes: [UInt8]) throws(YAMLFault) -> [UInt8] {
    if bytes.starts(with: [0xEF, 0xBB, 0xBF]) { return Array(bytes.dropFirst(3)) }
    if bytes.starts(with: [0xFF, 0xFE, 0, 0]) || bytes.starts(with: [0, 0, 0xFE, 0xFF]) {
      throw YAMLFault(mark: .none, reason: "is encoded as UTF-32; save it as UTF-8")
    }
    let isLittleEndian = bytes.starts(with: [0xFF, 0xFE])
    guard isLittleEndian || bytes.starts(with: [0xFE, 0xFF]) else {
      if bytes.count >= 4, (bytes[0] == 0) != (bytes[1] == 0), (bytes[0] == 0 && bytes[2] == 0) || (bytes[1] == 0 && bytes[3] == 0) {
        throw YAMLFault(mark: .none, reason: "looks like UTF-16 without a byte order mark; save it as UTF-8")
      }
      return bytes
    }
    let units = stride(from: 2, to: bytes.count - 1, by: 2).map { index in
      UInt16(bytes[index + (isLittleEndian ? 1 : 0)]) << 8 | UInt16(bytes[index + (isLittleEndian ? 0 : 1)])
    }
    guard bytes.count.isMultiple(of: 2), let text = String(validating: units, as: UTF16.self) else {
      throw YAMLFault(mark: .none, reason: "begins with the byte order mark of UTF-16 but is not valid UTF-16; save it as UTF-8")
    }
    return Array(text.utf8)
  }

  /// Empties the lines that have a tab and nothing but white space.
  static func clearingBlankLines(_ bytes: [UInt8]) -> [UInt8] {
    let lines: [ArraySlice<UInt8>] = bytes.split(separator: 0x0A, omittingEmptySubsequences: false).map { line in
      let isBlank: Bool = line.allSatisfy { (byte: UInt8) in byte == 0x09 || byte == 0x20 || byte == 0x0D }
      return isBlank && line.contains(0x09) ? [] : line
    }
    return Array(lines.joined(separator: [0x0A]))
  }

  /// The first byte that is not UTF-8, if there is one.
  static func encodingFault(in bytes: some Collection<UInt8>) -> YAMLFault? {
    var iterator = bytes.makeIterator()
    var decoder = UTF8()
    var mark = YAMLMark(line: 1, column: 1)
    while true {
      switch decoder.decode(&iterator) {
      case .scalarValue(let scalar):
        mark = scalar == "\n" ? YAMLMark(line: mark.line + 1, column: 1) : YAMLMark(line: mark.line, column: mark.column + 1)
      case .emptyInput: return nil
      case .error: return YAMLFault(mark: mark, reason: "this byte is not UTF-8; if the file is Latin-1 or Windows-1252, save it as UTF-8")
      }
    }
  }

  /// Explains a syntax error in the given lines by a tab, a no-break space or the syntax of another format.
  static func cause(in bytes: some Collection<UInt8>, lines: ClosedRange<Int>, isJSON: Bool) -> YAMLFault? {
    let all = bytes.split(separator: 0x0A, maxSplits: lines.upperBound, omittingEmptySubsequences: false)
    for number in lines.reversed() where all.indices.contains(number - 1) {
      let line = Array(String(decoding: all[number - 1], as: UTF8.self).unicodeScalars)
      let start = line.firstIndex { !$0.properties.isWhitespace } ?? 0
      if let reason = foreignSyntax(line[start...], isJSON: isJSON) {
        return YAMLFault(mark: YAMLMark(line: number, column: start + 1), reason: reason)
      }
      let indentation = line.prefix { $0 == " " || $0 == "\t" || $0 == "-" }
      if !isJSON, let tab = indentation.firstIndex(of: "\t") {
        return YAMLFault(mark: YAMLMark(line: number, column: tab + 1), reason: tabAdvice)
      }
      // Between two words it is part of the text. After punctuation or indentation it takes the place of a separator.
      let separators = " \t:-,[{".unicodeScalars
      if let space = line.indices.first(where: { line[$0] == noBreakSpace && ($0 == 0 || separators.contains(line[$0 - 1])) }) {
        return YAMLFault(mark: YAMLMark(line: number, column: space + 1), reason: "this is " + noBreakSpaceAdvice)
      }
    }
    return nil
  }

  public static func scalar(in bytes: some Collection<UInt8>, at mark: YAMLMark) -> Unicode.Scalar? {
    let lines = bytes.split(separator: 0x0A, maxSplits: mark.line, omittingEmptySubsequences: false)
    guard lines.indices.contains(mark.line - 1), mark.column > 0 else { return nil }
    return String(decoding: lines[mark.line - 1], as: UTF8.self).unicodeScalars.dropFirst(mark.column - 1).first
  }

  private static func foreignSyntax(_ line: ArraySlice<Unicode.Scalar>, isJSON: Bool) -> String? {
    func starts(_ prefix: String) -> Bool { line.starts(with: prefix.unicodeScalars) }
    if starts("```") { return "this line is a Markdown code fence; remove it" }
    if ["<<<<<<<", "=======", ">>>>>>>"].contains(where: starts) { return "this line marks a Git conflict; resolve it" }
    if starts("%{") || starts("{%") { return "this line is a directive of a templating tool; render the file first" }
    return isJSON && (starts("//") || starts("/*") || starts("#")) ? "JSON has no comments; remove this one" : nil
  }

  /// Whether an unquoted key shows that a no-break space was meant as indentation or as a separator.
  static func hasMisplacedNoBreakSpace(key: String) -> Bool {
    guard key.utf8.contains(0xA0) else { return false }
    let scalars = Array(key.unicodeScalars)
    return scalars.indices.contains { index in
      scalars[index] == noBreakSpace && (index == 0 || scalars[index - 1] == ":" || (index == 1 && scalars[0] == "-"))
    }
  }
}
