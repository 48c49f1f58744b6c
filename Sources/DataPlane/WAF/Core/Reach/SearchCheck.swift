// Finds out why a search string cannot match. A reason never quotes it, because it may be a secret.
import APIModel
import Runtime

struct SearchCheck {
  let search: [UInt8]
  let position: WAFStatement.Position
  let field: WAFField
  let shape: TextShape

  /// Why no value has the string.
  var obstacle: String? {
    let isAtStart: Bool = position == .exactly || position == .startsWith
    let isAtEnd: Bool = position == .exactly || position == .endsWith
    if search.count > shape.lengths.upperBound || position == .exactly && search.count < shape.lengths.lowerBound {
      return "has \(search.count) bytes, but the value has \(shape.lengthText)"
    }
    if let absence = search.compactMap(shape.absence).first { return "has \(absence)" }
    for (text, cause) in shape.absentTexts.sorted(by: { $0.key < $1.key }) where search.firstRange(of: Array(text.utf8)) != nil {
      return "has \"\(text)\", which does not occur \(cause)"
    }
    if isAtStart, let cause = shape.trimmedStart, ASCII.isBlank(search.first ?? 0) { return "starts with white space \(cause)" }
    if isAtEnd, let cause = shape.trimmedEnd, ASCII.isBlank(search.last ?? 0) { return "ends with white space \(cause)" }
    // `OPTIONS *` has no slash.
    let fitsPath: Bool = search.first == UInt8(ascii: "/") || search == [UInt8(ascii: "*")]
    return isAtStart && shape.isPath && !fitsPath ? "does not start with \"/\", as every path does" : nil
  }

  /// Why the string is probably not the one that its author meant.
  var misspelling: String? {
    if let digest = shape.digest {
      let isWrittenOut: Bool = search.count >= 8 && SearchCheck.isPrintable(search)
      return isWrittenOut ? "is text, but \(digest) gives raw bytes; give those in Base64, as SearchStringBase64" : nil
    }
    if isTextReadAsBase64 { return "is not text after Base64 decoding; if you wrote plain text, encode it" }
    if isBase64ReadAsText { return "looks like Base64, but is compared as it is; write the plain text" }
    guard field == .uriPath else { return nil }
    if !shape.isDecoded, search.contains(where: { $0 > 0x7F }) { return "is not ASCII, and browsers encode such paths; add URL_DECODE" }
    let hasWildcard: Bool = search.count > 2 && search.suffix(2).elementsEqual("/*".utf8) && search.first == UInt8(ascii: "/")
    return hasWildcard ? "ends with \"*\", which is not a wildcard; use STARTS_WITH without it" : nil
  }

  /// A search for binary data can be meant, but its Base64 then does not look like a word or a path.
  private var isTextReadAsBase64: Bool {
    let hasControls: Bool = search.contains { $0 < 0x20 && !ASCII.isBlank($0) }
    guard search.count >= 3, hasControls || String(validating: search, as: UTF8.self) == nil else { return false }
    let letters: [UInt8] = Array(Base64Text.string(search).utf8).filter(\.isLetter)
    let capitals: Int = letters.filter { $0 < 0x61 }.count
    if letters.count >= 3, capitals * 3 <= letters.count { return true }
    if case .body = field { return false }
    if case .jsonBody = field { return false }
    return !shape.isDecoded
  }

  /// Other parts of a request often hold Base64.
  private var isBase64ReadAsText: Bool {
    guard field == .uriPath || field == .singleHeader("user-agent"), search.count >= 8, search.count % 4 == 0 else { return false }
    return Base64Text.decode(search[...]).map(SearchCheck.isPrintable) ?? false
  }

  private static func isPrintable(_ bytes: [UInt8]) -> Bool { bytes.allSatisfy { $0 >= 0x20 && $0 < 0x7F } }
}
