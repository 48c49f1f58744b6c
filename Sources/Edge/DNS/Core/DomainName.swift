// A domain name as a list of labels, for comparisons that ignore case (RFC 4343).

public struct DomainName: Hashable, Sendable, CustomStringConvertible {
  /// In lower case, without the root.
  let labels: [[UInt8]]

  /// - Parameter text: a valid host name, with or without the final dot.
  public init(_ text: String) { self.init(labels: text.utf8.split(separator: UInt8(ascii: ".")).map(Array.init)) }

  /// - Parameter wire: an uncompressed name (RFC 1035 §3.1).
  init(wire: [UInt8]) {
    var labels: [[UInt8]] = []
    var rest: ArraySlice<UInt8> = wire[...]
    while let count = rest.popFirst(), count > 0 {
      labels.append(Array(rest.prefix(Int(count))))
      rest = rest.dropFirst(Int(count))
    }
    self.init(labels: labels)
  }

  private init(labels: [[UInt8]]) {
    self.labels = labels.map { label in label.map { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains($0) ? $0 | 0x20 : $0 } }
  }

  /// Whether `other` is this name or lies below it.
  public func contains(_ other: DomainName) -> Bool { other.labels.suffix(labels.count).elementsEqual(labels) }

  /// With the final dot.
  public var description: String { labels.map { String(decoding: $0, as: UTF8.self) + "." }.joined() }
}
