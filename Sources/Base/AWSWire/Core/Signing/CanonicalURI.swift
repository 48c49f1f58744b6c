// The path and the query of a request in the form that Signature Version 4 signs (IAM user guide, "Create a canonical request").
import Runtime

enum CanonicalURI {
  private static let slash: UInt8 = UInt8(ascii: "/")
  private static let dot: UInt8 = UInt8(ascii: ".")

  /// Appends the path as sent, percent-encoded once more.
  /// - Parameter normalizes: also removes empty segments and resolves `.` and `..` (RFC 3986 §5.2.4).
  static func append(path: RequestBytes.Bytes, normalizes: Bool, to text: inout [UInt8]) {
    let start: Int = text.count
    var rest: Slice<RequestBytes.Bytes> = path.first == slash ? path.dropFirst() : path[...]
    var isLast: Bool = false
    while !isLast {
      let segment: Slice<RequestBytes.Bytes> = rest.prefix { $0 != slash }
      (isLast, rest) = (segment.count == rest.count, rest.dropFirst(segment.count + 1))
      if normalizes && segment.count <= 2 && segment.allSatisfy({ $0 == dot }) {
        if segment.count == 2, let parent = text[start...].lastIndex(of: slash) { text.removeSubrange(parent...) }
        continue
      }
      text.append(slash)
      for byte in segment { PercentEncoding.append(byte, to: &text, isSafe: PercentEncoding.isUnreserved(byte)) }
    }
    if text.count == start || (normalizes && path.last == slash) { text.append(slash) }
  }

  /// Appends the parameters, each encoded in the one permitted way, sorted by name and then by value.
  static func append(query: RequestBytes.Bytes, omitting omitted: [String] = [], to text: inout [UInt8]) {
    guard !query.isEmpty else { return }
    let pairs: [(name: [UInt8], value: [UInt8])] = parameters(query)
      .filter { pair in !omitted.contains { $0.utf8.elementsEqual(pair.name) } }.map { (encoded($0.name), encoded($0.value)) }
      .sorted { $0.0 == $1.0 ? $0.1.lexicographicallyPrecedes($1.1) : $0.0.lexicographicallyPrecedes($1.0) }
    for (index, pair) in pairs.enumerated() {
      if index > 0 { text.append(UInt8(ascii: "&")) }
      text += pair.name
      text.append(UInt8(ascii: "="))
      text += pair.value
    }
  }

  /// The decoded parameters. A plus sign is a space, as it is for the code that reads them. An invalid escape is literal text.
  static func parameters(_ query: RequestBytes.Bytes) -> [(name: ArraySlice<UInt8>, value: ArraySlice<UInt8>)] {
    Array(query).split(separator: UInt8(ascii: "&")).map { parameter in
      let name: ArraySlice<UInt8> = parameter.prefix { $0 != UInt8(ascii: "=") }
      return (
        PercentEncoding.decoded(name, plusIsBlank: true), PercentEncoding.decoded(parameter.dropFirst(name.count + 1), plusIsBlank: true)
      )
    }
  }

  private static func encoded(_ bytes: ArraySlice<UInt8>) -> [UInt8] {
    var text: [UInt8] = []
    text.reserveCapacity(bytes.count)
    for byte in bytes { PercentEncoding.append(byte, to: &text, isSafe: PercentEncoding.isUnreserved(byte)) }
    return text
  }
}
