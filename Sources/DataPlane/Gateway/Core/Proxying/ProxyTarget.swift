// Writes the target of a proxy integration's request straight from the client's path and query.
import APIModel
import Proxy
import Runtime

/// An integration's URI as fixed text and parts of the client's path. It gives the same bytes as `Invocation.mapRequest`.
///
/// SAFETY: (@unchecked Sendable) written by `init` and only read afterwards. `texts` keeps what the pieces point to.
final class ProxyTarget: @unchecked Sendable {
  private enum Piece {
    case text(ByteView)
    /// The position among the route's parameters, which is also that of its capture.
    case parameter(Int)
    case pathWithoutStage
    case wholePath
  }

  private let pieces: UnsafeMutableBufferPointer<Piece>
  private let texts: [FixedText]
  private let routes: RouteTable
  private let hasParameters: Bool
  private let isForGet: Bool
  private let hasQuery: Bool
  /// A REST API decodes the client's query and encodes it again.
  private let normalizesQuery: Bool
  /// The bytes of all fixed text.
  let fixedBytes: Int

  /// Nil if a value could need more than copying: a parameter in the query or within a segment, or text that needs encoding.
  init?(_ operation: OperationPlan, in stage: StagePlan) {
    guard let parts = ProxyTarget.parts(of: operation, in: stage) else { return nil }
    var (pieces, texts): ([Piece], [FixedText]) = ([], [])
    for part in parts {
      switch part {
      case .text(let text):
        texts.append(FixedText(text))
        pieces.append(.text(texts[texts.count - 1].view))
      case .parameter(let name, _):
        guard let index = operation.pathParameterNames.lastIndex(of: name[...]) else { return nil }
        pieces.append(.parameter(index))
      case .stageVariable: return nil
      }
    }
    hasParameters = pieces.count > texts.count
    hasQuery = texts.contains { $0.view.bytes.contains(UInt8(ascii: "?")) }
    fixedBytes = texts.reduce(0) { $0 + $1.view.count }
    if operation.integration?.uri == nil {
      pieces = [.wholePath]
    } else if stage.kind == .http && operation.resourcePath.isEmpty && fixedBytes <= 1 {
      // API Gateway developer guide, "Working with the $default route".
      guard !hasQuery else { return nil }
      pieces = [.pathWithoutStage]
    }
    self.texts = texts
    self.pieces = .allocate(capacity: pieces.count)
    _ = self.pieces.initialize(from: pieces)
    routes = stage.routes
    isForGet = operation.isForGet
    normalizesQuery = stage.kind == .rest
  }

  deinit { pieces.deallocate() }

  /// The URI from its path on, with the stage variables filled in and each parameter named as in the route.
  private static func parts(of operation: OperationPlan, in stage: StagePlan) -> [IntegrationURI.Piece]? {
    guard let integration = operation.integration else { return nil }
    guard let uri = integration.uri, let target = integration.target else { return stage.kind == .http ? [] : nil }
    var parts: [IntegrationURI.Piece] = []
    var text: [UInt8] = []
    for piece in uri.pieces {
      switch piece {
      case .text(let bytes): text += bytes
      case .stageVariable(let name): text += stage.variable(name) ?? []
      case .parameter(let name, let place):
        guard place == .path, let source = stage.kind == .rest ? integration.parameters.pathSource(of: name) : name,
          operation.pathParameterNames.contains(source[...])
        else { return nil }
        parts += [.text(text), .parameter(source, place)]
        text = []
      }
    }
    parts.append(.text(text))
    guard case .text(let first) = parts[0], first.count >= target.originCount else { return nil }
    let path = Array(first[target.originCount...])
    parts[0] = .text(path.first == slash || parts.count > 1 ? path : [slash] + path)
    return areCopyable(parts) ? parts : nil
  }

  private static let slash: UInt8 = UInt8(ascii: "/")

  /// Whether the text needs no encoding, and each parameter is made of whole segments, so that it cannot form a dot segment.
  private static func areCopyable(_ parts: [IntegrationURI.Piece]) -> Bool {
    parts.enumerated().allSatisfy { index, part in
      guard case .text(let text) = part else { return true }
      let isLast = index == parts.count - 1
      let startsWell = text.first == slash || index > 0 && isLast && (text.isEmpty || text.first == UInt8(ascii: "?"))
      let endsWell = isLast || text.last == slash && !text.contains(UInt8(ascii: "?"))
      return startsWell && endsWell && text.allSatisfy { PercentEncoding.isSafe($0, isInPath: false) }
        && !text.withUnsafeBufferPointer(PercentEncoding.hasDotSegment)
        && MessageHead.isValidRequest(Array("GET /".utf8) + text + Array(" HTTP/1.1\r\nHost: a\r\n\r\n".utf8))
    }
  }

  /// - Parameters:
  ///   - path: the client's whole path.
  ///   - query: with its question mark, or empty.
  /// - Returns: false if the path needs encoding.
  // SAFETY: there is room for every capture, and a capture lies within the path.
  @inline(__always)
  func write(method: ByteView, path: ByteView, _ prefix: PathPrefix, query: ByteView, to head: inout HeadBuilder) -> Bool {
    guard ProxyTarget.isCopyable(path) else { return false }
    let rest = prefix.removed(from: path)
    withUnsafeTemporaryAllocation(of: PathCapture.self, capacity: max(routes.capturesMax, 1)) { captures in
      var count = 0
      if hasParameters {
        let method = isForGet ? ByteView("GET") : method
        let match = routes.match(
          method: method.start, methodCount: method.count, path: rest.start, pathCount: rest.count, into: captures.baseAddress)
        count = Int(match.captureCount)
      }
      for piece in pieces {
        switch piece {
        case .text(let text): head.append(text)
        case .wholePath: head.append(path)
        case .pathWithoutStage: head.append(rest)
        case .parameter(let index):
          guard index < count else { continue }
          let capture: PathCapture = captures[index]
          head.append(ByteView(rest.start + Int(capture.offset), Int(capture.count)))
        }
      }
    }
    if query.count > 1 { write(query: ByteView(query.start + 1, query.count &- 1), to: &head) }
    return true
  }

  @inline(__always)
  private static func isCopyable(_ path: ByteView) -> Bool {
    guard path.start[0] == UInt8(ascii: "/") else { return false }
    for index in 0..<path.count {
      let byte = path.start[index]
      if byte == UInt8(ascii: "%") ? escape(in: path, at: index) == nil : !PercentEncoding.isSafe(byte, isInPath: true) { return false }
    }
    return true
  }

  /// The byte that the escape at a percent sign stands for; nil if two hexadecimal digits do not follow.
  @inline(__always)
  private static func escape(in text: ByteView, at index: Int) -> UInt8? {
    guard index &+ 2 < text.count, let high = PercentEncoding.digit(text.start[index &+ 1]),
      let low = PercentEncoding.digit(text.start[index &+ 2])
    else { return nil }
    return high << 4 | low
  }

  private func write(query: ByteView, to head: inout HeadBuilder) {
    var separator = UInt8(ascii: hasQuery ? "&" : "?")
    guard normalizesQuery else {
      head.append(separator)
      return head.append(query)
    }
    var start = 0
    while start < query.count {
      var (end, equals) = (start, -1)
      while end < query.count && query.start[end] != UInt8(ascii: "&") && query.start[end] != UInt8(ascii: ";") {
        if equals < 0 && query.start[end] == UInt8(ascii: "=") { equals = end }
        end &+= 1
      }
      if end > start {
        head.append(separator)
        ProxyTarget.normalize(ByteView(query.start + start, (equals < 0 ? end : equals) &- start), to: &head)
        head.append(UInt8(ascii: "="))
        if equals >= 0 { ProxyTarget.normalize(ByteView(query.start + equals + 1, end &- equals &- 1), to: &head) }
        separator = UInt8(ascii: "&")
      }
      start = end &+ 1
    }
  }

  /// Decodes a name or a value of a form, and encodes all but the unreserved characters.
  private static func normalize(_ text: ByteView, to head: inout HeadBuilder) {
    let digits: StaticString = "0123456789ABCDEF"
    var index = 0
    while index < text.count {
      var byte = text.start[index] == UInt8(ascii: "+") ? 0x20 : text.start[index]
      if byte == UInt8(ascii: "%"), let decoded = escape(in: text, at: index) { (byte, index) = (decoded, index &+ 2) }
      index &+= 1
      if PercentEncoding.isUnreserved(byte) {
        head.append(byte)
      } else {
        head.append(UInt8(ascii: "%"))
        head.append(digits.utf8Start[Int(byte >> 4)])
        head.append(digits.utf8Start[Int(byte & 15)])
      }
    }
  }
}

extension OperationPlan {
  /// The names of the parameters in its path.
  fileprivate var pathParameterNames: [ArraySlice<UInt8>] {
    resourcePath.split(separator: UInt8(ascii: "/")).filter { $0.first == UInt8(ascii: "{") }.map { segment in
      let name = segment.dropFirst().dropLast()
      return name.last == UInt8(ascii: "+") ? name.dropLast() : name
    }
  }
}
