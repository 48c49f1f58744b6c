// Owns the choice of a response's content coding by what the client accepts (RFC 9110 section 12.5.3) and by what the response allows.
import Runtime

/// A content coding (RFC 9110 section 8.4.1) that the gateway can apply.
public enum ContentCoding: String, Hashable, Sendable, CaseIterable {
  // Of those that a client likes alike, the first is taken: the service knows no brotli.
  case gzip
  case deflate
  case brotli = "br"

  /// What the client likes best; nil where it takes none of these, or rather none at all.
  ///
  /// - Parameter header: the value of Accept-Encoding; nil if there is none.
  static func preferred(_ header: ArraySlice<UInt8>?) -> ContentCoding? {
    guard let header else { return nil }
    var best: (coding: ContentCoding, weight: Int)?
    var (wildcard, identity) = (0, Int?.none)
    /// Of codings that are not applied here: what the client likes better than all others is not replaced by something else.
    var foreign = 0
    var weights: [ContentCoding: Int] = [:]
    for element in header.split(separator: UInt8(ascii: ",")) {
      let parts = element.split(separator: UInt8(ascii: ";"), maxSplits: 1, omittingEmptySubsequences: false)
      let name = ASCII.trimmed(parts[0]).map(ASCII.lowercased)
      let weight = parts.count > 1 ? weight(parts[1]) : 1000
      if name.elementsEqual("*".utf8) { wildcard = weight }
      if name.elementsEqual("identity".utf8) { identity = weight }
      let coding = name.elementsEqual("x-gzip".utf8) ? .gzip : allCases.first { name.elementsEqual($0.rawValue.utf8) }
      if let coding { weights[coding] = weight } else if name != Array("*".utf8) { foreign = max(foreign, weight) }
    }
    for coding in allCases {
      let weight = weights[coding] ?? wildcard
      if weight > (best?.weight ?? 0) { best = (coding, weight) }
    }
    guard let best, best.weight >= max(identity ?? 0, foreign) else { return nil }
    return best.coding
  }

  /// Thousandths of `q=0.8` (RFC 9110 section 12.4.2); what is none counts as 1.
  private static func weight(_ parameter: ArraySlice<UInt8>) -> Int {
    let text = ASCII.trimmed(parameter)
    guard text.count > 2, ASCII.lowercased(text[text.startIndex]) == UInt8(ascii: "q"), text.dropFirst().first == UInt8(ascii: "=") else {
      return 1000
    }
    let digits = text.dropFirst(2)
    if digits.first == UInt8(ascii: "1") { return 1000 }
    var value = 0
    var place = 100
    for digit in digits.dropFirst(2).prefix(3) {
      guard digit >= UInt8(ascii: "0"), digit <= UInt8(ascii: "9") else { return 1000 }
      value += Int(digit - UInt8(ascii: "0")) * place
      place /= 10
    }
    return value
  }

  /// The coding for a response; nil where it goes as it is.
  ///
  /// - Parameters:
  ///   - accepted: the request's Accept-Encoding.
  ///   - bytes: of the body; nil where nobody knows yet.
  ///   - bytesMin: `minimumCompressionSize` of the API; nil: it does not compress.
  static func choose(
    accepted: ArraySlice<UInt8>?, status: Int, _ fields: [MessageField], bytes: Int?, bytesMin: Int?
  ) -> ContentCoding? {
    guard let bytesMin, bytes ?? .max >= max(bytesMin, 1), status >= 200, status != 204, status != 206, status != 304 else { return nil }
    for field in fields {
      if field.isNamed(encodingField) { return nil }
      // RFC 9111 section 5.2.2.6.
      if field.isNamed(controlField), contains(field.value, noTransform) { return nil }
    }
    return preferred(accepted)
  }

  static let encodingField = Array("content-encoding".utf8)[...]
  private static let controlField = Array("cache-control".utf8)[...]
  private static let noTransform = Array("no-transform".utf8)
  private static let lengthField = Array("content-length".utf8)[...]
  private static let tagField = Array("etag".utf8)[...]

  private static func contains(_ text: ArraySlice<UInt8>, _ word: [UInt8]) -> Bool {
    text.indices.contains { text[$0...].prefix(word.count).map(ASCII.lowercased) == word }
  }

  /// The fields of a response in this coding. It is another representation: a strong entity tag becomes a weak one (RFC 9110 section
  /// 8.8.3), and caches learn what it depends on.
  func applied(to fields: [MessageField]) -> [MessageField] {
    var result: [MessageField] = []
    for field in fields where !field.isNamed(ContentCoding.lengthField) {
      let isStrong = field.isNamed(ContentCoding.tagField) && field.value.first == UInt8(ascii: "\"")
      result.append(isStrong ? MessageField(name: field.name, value: Array("W/".utf8) + field.value) : field)
    }
    return result + [MessageField("Content-Encoding", rawValue), MessageField("Vary", "Accept-Encoding")]
  }
}
