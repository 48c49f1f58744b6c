// Matches text against a pattern with `*` and `?`, as policies use it for actions, resources and `StringLike`.
import Glibc

/// A compiled pattern. `*` matches any run of characters and `?` matches one.
public struct WildcardPattern: Sendable {
  enum Element: Equatable, Sendable {
    case byte(UInt8)
    case one
    case many
  }

  /// The literal text between the stars. Empty if the pattern has a `?`.
  private let pieces: [[UInt8]]
  /// Used only if the pattern has a `?`.
  private let elements: [Element]
  /// A single star, which is what most policies have for the region and the account.
  private let matchesAnything: Bool

  init(_ elements: some Collection<Element>) {
    matchesAnything = elements.elementsEqual([.many])
    guard !elements.contains(.one) else {
      (pieces, self.elements) = ([], Array(elements))
      return
    }
    var pieces: [[UInt8]] = [[]]
    for element in elements {
      if case .byte(let byte) = element { pieces[pieces.count - 1].append(byte) } else { pieces.append([]) }
    }
    (self.pieces, self.elements) = (pieces, [])
  }

  public init(_ text: String) { self.init(text.utf8.map(WildcardPattern.element)) }

  static func element(_ byte: UInt8) -> Element { byte == UInt8(ascii: "*") ? .many : byte == UInt8(ascii: "?") ? .one : .byte(byte) }

  public func matches(_ text: String) -> Bool {
    var text: String = text
    return text.withUTF8 { matches($0) }
  }

  @inline(__always)
  func matches(_ text: UnsafeBufferPointer<UInt8>) -> Bool { matchesAnything || matchesByPieces(text) }

  // SAFETY: every comparison stays between `start` and `end`, which are checked against the lengths of the pieces first.
  private func matchesByPieces(_ text: UnsafeBufferPointer<UInt8>) -> Bool {
    guard !pieces.isEmpty else { return matchesByBacktracking(text) }
    let (first, last): ([UInt8], [UInt8]) = (pieces[0], pieces[pieces.count - 1])
    guard let base = text.baseAddress, !text.isEmpty else { return pieces.allSatisfy(\.isEmpty) }
    if pieces.count == 1 { return text.count == first.count && memcmp(base, first, first.count) == 0 }
    var start: Int = first.count
    let end: Int = text.count - last.count
    guard start <= end, memcmp(base, first, first.count) == 0, memcmp(base + end, last, last.count) == 0 else { return false }
    for index in 1..<pieces.count - 1 {
      let piece: [UInt8] = pieces[index]
      if piece.isEmpty { continue }
      while start + piece.count <= end && (base[start] != piece[0] || memcmp(base + start, piece, piece.count) != 0) { start += 1 }
      start += piece.count
      if start > end { return false }
    }
    return true
  }

  /// Returns only to the latest star, so the work is bounded by the product of the two lengths.
  private func matchesByBacktracking(_ text: UnsafeBufferPointer<UInt8>) -> Bool {
    func nextCharacter(after offset: Int) -> Int { text[(offset + 1)...].firstIndex { $0 & 0xC0 != 0x80 } ?? text.count }
    var (index, offset): (Int, Int) = (0, 0)
    var star: (index: Int, offset: Int)?
    while offset < text.count {
      switch index < elements.count ? elements[index] : nil {
      case .many?: (star, index) = ((index + 1, offset), index + 1)
      case .one?: (index, offset) = (index + 1, nextCharacter(after: offset))
      case .byte(text[offset])?: (index, offset) = (index + 1, offset + 1)
      case .byte?, nil:
        guard let latest = star else { return false }
        (index, offset) = (latest.index, nextCharacter(after: latest.offset))
        star = (index, offset)
      }
    }
    return elements[index...].allSatisfy { $0 == .many }
  }
}

/// A pattern for ARNs. A wildcard in the first five fields stays in its field, so a colon in a request's path cannot imitate them.
struct ARNPattern: Sendable {
  /// The leading fields without wildcards, each with its colon. They are compared at once.
  private let prefix: [UInt8]
  private let fields: [WildcardPattern]

  init(_ elements: [WildcardPattern.Element]) {
    let colon: UInt8 = UInt8(ascii: ":")
    var parts = elements.split(separator: .byte(colon), maxSplits: 5, omittingEmptySubsequences: false)[...]
    var prefix: [UInt8] = []
    while parts.count > 1, let part = parts.first, !part.contains(.one), !part.contains(.many) {
      for case .byte(let byte) in part { prefix.append(byte) }
      prefix.append(colon)
      parts.removeFirst()
    }
    (self.prefix, fields) = (prefix, parts.map { WildcardPattern($0) })
  }

  // SAFETY: the prefix is compared only if the text is at least as long.
  func matches(_ arn: UnsafeBufferPointer<UInt8>) -> Bool {
    guard let base = arn.baseAddress, arn.count >= prefix.count, memcmp(base, prefix, prefix.count) == 0 else { return false }
    var start: Int = prefix.count
    for index in 0..<fields.count - 1 {
      guard let end = arn[start...].firstIndex(of: UInt8(ascii: ":")), fields[index].matches(.init(rebasing: arn[start..<end])) else {
        return false
      }
      start = end + 1
    }
    return fields[fields.count - 1].matches(.init(rebasing: arn[start...]))
  }
}
