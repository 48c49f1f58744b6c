// Writes the header lines that `request_headers` and `response_headers` add.
import APIModel
import Runtime

extension HeaderChanges {
  /// The headers whose values depend on the request.
  var computed: [Header] { (self.set + add).filter { $0.value.constant == nil } }

  /// The lines whose values are the same for every request.
  var constantLines: [UInt8] {
    (self.set + add).flatMap { header in header.value.constant.map { Array("\(header.name): ".utf8) + $0 + [13, 10] } ?? [] }
  }

  /// The most bytes of computed headers in one message.
  private static let computedBytesMax: Int = 64 << 10

  /// The lines of these headers for one request. A header whose variables leave it empty is left out.
  static func lines(of headers: [Header], _ context: (ContextVariable) -> ArraySlice<UInt8>?) -> [UInt8] {
    var lines: [UInt8] = []
    for header in headers {
      let value = header.value.render(context)
      guard !value.isEmpty || header.value.constant != nil, lines.count + value.count <= computedBytesMax else { continue }
      lines += Array("\(header.name): ".utf8) + value + [13, 10]
    }
    return lines
  }
}

extension HeaderValue {
  /// Nil if it has variables.
  var constant: [UInt8]? { pieces.count == 1 ? FieldText.safe(Array(text.utf8)[...]) : nil }

  /// Control characters become spaces, so that the value stays on its line.
  func render(_ context: (ContextVariable) -> ArraySlice<UInt8>?) -> [UInt8] {
    var bytes: [UInt8] = []
    for piece in pieces {
      switch piece {
      case .text(let text): bytes += text
      case .variable(let variable): bytes += context(variable) ?? []
      }
    }
    return FieldText.safe(bytes[...])
  }
}
