// Puts headers with `$context` values into the request itself, so that the cache, other nodes, mirrors and functions all see them.
import APIModel
import Proxy
import Runtime

final class ComputedRequestHeaders: RouteFilter {
  /// The engine writes its own headers when it forwards, so a value for one of them travels under this prefix until then.
  static let carrierPrefix: String = "Tidegate-Set-"
  private static let engineHeaders: Set<String> = [
    "forwarded", "traceparent", "tracestate", "via", "x-forwarded-for", "x-forwarded-host", "x-forwarded-port", "x-forwarded-proto",
    "x-request-id",
  ]

  private let headers: [HeaderChanges.Header]
  /// In lower case, with hyphens for underscores. A name that ends in `*` is a prefix.
  private let removed: [[UInt8]]
  private let isForwarded: Bool

  static func carrier(of name: String) -> String { engineHeaders.contains(name.lowercased()) ? carrierPrefix + name : name }

  /// - Parameter isForwarded: whether a `RouteEditor` applies the constant rules later. Otherwise all rules are applied here.
  /// - Returns: nil if there is nothing to do.
  init?(_ changes: HeaderChanges, isForwarded: Bool) {
    let replaced = changes.remove + changes.set.map(\.name)
    let names: [String]
    if isForwarded {
      headers = changes.computed.map { HeaderChanges.Header(name: ComputedRequestHeaders.carrier(of: $0.name), value: $0.value) }
      names = headers.map(\.name).filter { name in
        name.hasPrefix(ComputedRequestHeaders.carrierPrefix) || replaced.contains { HeaderChanges.covers($0, name) }
      }
    } else {
      (headers, names) = (changes.set + changes.add, replaced)
    }
    if headers.isEmpty && names.isEmpty { return nil }
    removed = names.map { $0.utf8.map(ComputedRequestHeaders.folded) }
    self.isForwarded = isForwarded
  }

  /// CGI and WSGI servers treat `X_User` as `X-User`, so a client must not get past a rule with that spelling.
  static func folded(_ byte: UInt8) -> UInt8 { byte == UInt8(ascii: "_") ? UInt8(ascii: "-") : ASCII.lowercased(byte) }

  func apply(to request: RoutedRequest) -> Step? {
    let invocation = request.invocation
    var lines: [UInt8] = []
    request.view.forEachField { name, value in
      // `Connection` could name a computed header, and so have it dropped.
      if name.equals(ignoringCase: "connection") || isRemoved(name) { return }
      lines += name.bytes
      lines += ": ".utf8
      lines += value.bytes
      lines += [13, 10]
    }
    lines += HeaderChanges.lines(of: headers, invocation.context)
    guard request.view.replaceFields(with: lines) else { return .fault(.fieldsTooLarge) }
    if !isForwarded {
      Invocation.attach(to: request.view.exchange, request.progress.plan, request.progress.prefix, keys: request.keys).body =
        invocation.body
    }
    return nil
  }

  private func isRemoved(_ name: ByteView) -> Bool {
    let folded = name.bytes.lazy.map(ComputedRequestHeaders.folded)
    return removed.contains { $0.last == UInt8(ascii: "*") ? folded.starts(with: $0.dropLast()) : folded.elementsEqual($0) }
  }
}
