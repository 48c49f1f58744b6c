// What holds for every value of a request part after its transformations.
import APIModel
import Runtime

/// Each restriction has its cause: the name of a part or of a transformation.
struct TextShape {
  private static let capitals: [UInt8] = Array(0x41...0x5A)
  private static let smallLetters: [UInt8] = Array(0x61...0x7A)
  private static let blanks: [UInt8] = [9, 10, 11, 12, 13]

  private(set) var absentBytes: [UInt8: String] = [:]
  private(set) var absentTexts: [String: String] = [:]
  private(set) var lengths: ClosedRange<Int> = 0...Int.max
  private(set) var isPath: Bool = false
  private(set) var isDecoded: Bool = false
  private(set) var digest: String?
  private(set) var trimmedStart: String?
  private(set) var trimmedEnd: String?

  init(_ inspection: WAFInspection, bodyBytesMax: Int) {
    isDecoded = inspection.preParse.contains { $0 == .urlDecode || $0 == .urlDecodeUni }
    if !isDecoded { restrict(to: inspection.field, bodyBytesMax: bodyBytesMax) }
    for step in inspection.transformations { apply(step) }
  }

  private mutating func restrict(to field: WAFField, bodyBytesMax: Int) {
    switch field {
    case .method:
      exclude(TextShape.smallLetters + Array(" ,/".utf8), "in a method")
      lengths = 1...Int.max
    case .uriPath:
      exclude(Array(0...0x20), "in a path without URL_DECODE")
      exclude(Array("?".utf8), "in a path, which ends before the query")
      lengths = 1...Int.max
      isPath = true
    case .queryString, .allQueryArguments, .singleQueryArgument:
      exclude(Array(0...0x20) + (field == .queryString ? [] : Array("&".utf8)), "in a query's value without URL_DECODE")
    case .singleHeader, .headers: exclude([0, 10, 13], "in a header")
    case .cookies: exclude(Array("\0\n\r;".utf8), "in a cookie")
    case .headerOrder: exclude(TextShape.capitals + Array(" ,".utf8), "in HeaderOrder")
    case .ja3:
      exclude((0...UInt8.max).filter { !"0123456789abcdef".utf8.contains($0) }, "in a JA3 fingerprint")
      lengths = 32...32
    case .ja4: lengths = 36...36
    case .body, .jsonBody: lengths = 0...bodyBytesMax
    case .uriFragment: break
    }
  }

  private mutating func apply(_ step: WAFTransformation) {
    let cause: String = "after \(step.rawValue)"
    switch step {
    case .lowercase: replace(TextShape.capitals, by: TextShape.smallLetters, cause)
    case .uppercase: replace(TextShape.smallLetters, by: TextShape.capitals, cause)
    case .trim, .trimLeft, .trimRight:
      lengths = 0...lengths.upperBound
      if step != .trimRight { trimmedStart = cause }
      if step != .trimLeft { trimmedEnd = cause }
    case .removeNulls: rewrite([0], to: "", cause)
    case .replaceNulls: rewrite([0], to: " ", cause)
    case .removeWhitespace: rewrite(TextShape.blanks + [0x20, 0xA0], to: "", cause)
    case .compressWhiteSpace: rewrite(TextShape.blanks + [0xA0], to: " ", without: ["  "], cause)
    case .cmdLine:
      replace(TextShape.capitals, by: TextShape.smallLetters, cause)
      rewrite(Array("\\\"'^,;\t\n\r".utf8), to: " ", without: ["  ", " /", " ("], cause)
    case .cmdLineUnix, .cmdLineWin:
      replace(TextShape.capitals, by: TextShape.smallLetters, cause)
      rewrite(TextShape.blanks + Array((step == .cmdLineWin ? "\"'^`" : "\"'\\").utf8), to: " ", without: ["  "], cause)
    case .normalizePath, .normalizePathWin:
      rewrite(step == .normalizePathWin ? [0x5C] : [], to: "/", without: ["//", "/./"] + (isPath ? ["/../"] : []), cause)
    case .replaceComments, .removeCommentsChar:
      if step == .replaceComments { rewrite([], to: " ", without: ["/*"], cause) } else { rewrite([0x23], to: "", cause) }
      isPath = false
    case .utf8ToUnicode:
      rewrite([], to: "%u0123456789abcdef", cause)
      lengths = 0...Int.max
    case .urlDecode, .urlDecodeUni, .htmlEntityDecode, .sqlHexDecode, .cssDecode, .escapeSeqDecode, .jsDecode, .jsDecodeExt: decode()
    case .base64Decode, .base64DecodeExt, .hexDecode:
      decode()
      isPath = false
    case .md5, .sha256:
      decode()
      isPath = false
      digest = step.rawValue
      lengths = step == .md5 ? 16...16 : 32...32
    }
  }

  private mutating func exclude(_ bytes: [UInt8], _ cause: String) { for byte in bytes { absentBytes[byte] = cause } }

  private mutating func replace(_ old: [UInt8], by new: [UInt8], _ cause: String) {
    for byte in new { absentBytes[byte] = nil }
    exclude(old, cause)
  }

  /// Removing bytes can bring any others together.
  private mutating func rewrite(_ old: [UInt8], to new: String, without texts: [String] = [], _ cause: String) {
    replace(old, by: Array(new.utf8), cause)
    absentTexts = Dictionary(uniqueKeysWithValues: texts.map { ($0, cause) })
    lengths = 0...lengths.upperBound
    trimmedStart = nil
    trimmedEnd = nil
  }

  private mutating func decode() {
    rewrite([], to: "", "")
    absentBytes = [:]
    isDecoded = true
  }

  /// Such as `a capital letter, which does not occur after LOWERCASE`. Nil if the byte can occur.
  func absence(of byte: UInt8) -> String? {
    guard let cause = absentBytes[byte] else { return nil }
    let letter: String = byte < 0x61 ? "a capital letter" : "a lower-case letter"
    let other: String = (0x20..<0x7F).contains(byte) ? "\"\(Character(Unicode.Scalar(byte)))\"" : "the byte \(byte)"
    return "\(byte.isLetter ? letter : other), which does not occur \(cause)"
  }

  var lengthText: String {
    if lengths.lowerBound == lengths.upperBound { return "\(lengths.lowerBound) bytes" }
    return lengths.upperBound == .max ? "\(lengths.lowerBound) or more bytes" : "at most \(lengths.upperBound) bytes"
  }
}
