// Writes the request target that a `PathRewrite` makes of a request's, without allocating.
import APIModel
import Proxy
import Runtime

/// SAFETY: (@unchecked Sendable) written by `init` and only read afterwards. `texts` owns `code`.
final class PathRewriter: @unchecked Sendable {
  /// The most bytes that the groups of one request may expand to.
  private static let expansionMax: Int = 96 << 10
  private static var slash: UInt8 { UInt8(ascii: "/") }

  private let texts: ConstantTexts = ConstantTexts()
  /// The encoded replacement. A byte below 10 is the number of a group.
  private let code: ByteView
  private let groupCount: Int
  private let expression: RouteExpression?
  /// How many segments are replaced; nil for all.
  private let segments: Int?

  init(_ rewrite: PathRewrite) throws(RouteRuleError) {
    var bytes: [UInt8]
    switch rewrite {
    case .full(let path): (bytes, expression, segments) = (PathRewriter.compile(path, isTemplate: false), nil, nil)
    case .prefix(let prefix, let path):
      let last: String.Index = prefix.utf8.lastIndex { $0 != PathRewriter.slash } ?? prefix.startIndex
      (bytes, expression) = (PathRewriter.compile(path, isTemplate: false), nil)
      segments = prefix.utf8[..<last].count { $0 == PathRewriter.slash }
      while bytes.last == PathRewriter.slash { bytes.removeLast() }
    case .pattern(let pattern, let path):
      (bytes, expression, segments) = (PathRewriter.compile(path, isTemplate: true), try RouteExpression(pattern), nil)
    }
    guard bytes.count <= 3 * PathTemplate.bytesMax else { throw RouteRuleError("the new path is too long") }
    (code, groupCount) = (texts.text(bytes), bytes.count { $0 < 10 })
  }

  /// The most bytes that `write` produces.
  func bytesMax(path: ByteView, query: ByteView) -> Int { 1 + code.count + max(1, 3 * groupCount) * path.count + query.count }

  /// Why a path cannot be rewritten. A group could cut `..` out of a harmless segment.
  // SAFETY: the buffer has the size that `write` needs.
  func refusal(of path: ByteView) -> Fault? {
    guard let expression else { return nil }
    if 3 * groupCount * path.count > PathRewriter.expansionMax { return .targetTooLong }
    if case .undecided = DecodedPath.with(path, expression.match) { return .malformed }
    return withUnsafeTemporaryAllocation(of: UInt8.self, capacity: bytesMax(path: path, query: ByteView(""))) { out in
      let count: Int = write(path: path, query: ByteView(""), to: out.baseAddress!)
      return PercentEncoding.hasDotSegment(UnsafeBufferPointer(rebasing: out[..<count].prefix { $0 != UInt8(ascii: "?") }))
        ? .malformed : nil
    }
  }

  // SAFETY: the array has the size that `write` needs.
  func target(path: ByteView, query: ByteView) -> [UInt8] {
    [UInt8](unsafeUninitializedCapacity: bytesMax(path: path, query: query)) { $1 = write(path: path, query: query, to: $0.baseAddress!) }
  }

  /// - Parameter query: with its question mark, or empty.
  // SAFETY: `out` has room for `bytesMax(path:query:)`.
  func write(path: ByteView, query: ByteView, to out: UnsafeMutablePointer<UInt8>) -> Int {
    var target: Target = Target(out)
    if let expression {
      DecodedPath.with(path) { decoded in
        guard case .matches(let groups) = expression.match(decoded) else { return target.append(path.bytes) }
        for byte in code.bytes { if byte < 10 { target.append(encoding: groups[Int(byte)]) } else { target.append(byte) } }
      }
      // As in nginx, a replacement that ends in `?` drops the request's query.
      if target.isInQuery && code.bytes.last == UInt8(ascii: "?") { return target.count - 1 }
    } else {
      target.append(code.bytes)
    }
    if var skipped = segments {
      target.append(
        path.bytes.drop { byte in
          if byte == PathRewriter.slash { skipped -= 1 }
          return skipped >= 0
        })
    }
    if query.count > (target.isInQuery ? 1 : 0) {
      target.append(target.isInQuery ? UInt8(ascii: "&") : UInt8(ascii: "?"))
      target.append(query.bytes.dropFirst())
    }
    return target.count
  }

  private static func compile(_ text: String, isTemplate: Bool) -> [UInt8] {
    var (code, rest): ([UInt8], ArraySlice<UInt8>) = ([], Array(text.utf8)[...])
    while let byte = rest.first {
      let isEscape: Bool = PercentEncoding.beginsWithEscape(rest)
      rest.removeFirst()
      if isTemplate, byte == UInt8(ascii: "$"), let digit = rest.first, (0x31...0x39).contains(digit) {
        code.append(rest.removeFirst() - 0x30)
      } else {
        PercentEncoding.append(byte, to: &code, isSafe: isEscape || isPathByte(byte) || isTemplate && byte == UInt8(ascii: "?"))
      }
    }
    return code
  }

  /// RFC 3986 §3.3
  private static func isPathByte(_ byte: UInt8) -> Bool {
    PercentEncoding.isUnreserved(byte) || ByteView("/!$&'()*+,;=:@").bytes.contains(byte)
  }

  /// A target that is being written. It starts with exactly one slash, because two would name a host.
  ///
  /// SAFETY: the caller provides enough room.
  private struct Target {
    private let out: UnsafeMutablePointer<UInt8>
    private(set) var count: Int = 1
    private(set) var isInQuery: Bool = false

    init(_ out: UnsafeMutablePointer<UInt8>) {
      self.out = out
      out[0] = slash
    }

    mutating func append(_ byte: UInt8) {
      if count == 1 && byte == slash { return }
      if byte == UInt8(ascii: "?") { isInQuery = true }
      out[count] = byte
      count += 1
    }

    mutating func append(_ bytes: some Sequence<UInt8>) { for byte in bytes { append(byte) } }

    /// Appends part of a `DecodedPath`, so that it cannot leave the path or the parameter that it stands in.
    mutating func append(encoding value: ByteView) {
      for (index, byte) in value.bytes.enumerated() {
        let rest: ByteView = ByteView(value.start + index, value.count - index)
        let isEscape: Bool = rest.hasPrefix(ignoringCase: ByteView("%2f")) || rest.hasPrefix(ignoringCase: ByteView("%25"))
        if isEscape || isPathByte(byte) && !(isInQuery && ByteView("&=+;").bytes.contains(byte)) {
          append(byte)
        } else {
          let digits: ByteView = ByteView("0123456789ABCDEF")
          append(UInt8(ascii: "%"))
          append(digits.start[Int(byte >> 4)])
          append(digits.start[Int(byte & 15)])
        }
      }
    }
  }
}

extension PathRewrite {
  var summary: String {
    switch self {
    case .full(let path): "rewrite to \(path)"
    case .prefix(let prefix, let path): "rewrite the prefix \(prefix) to \(path)"
    case .pattern(let pattern, let path): "rewrite \(pattern.text) to \(path)"
    }
  }
}
