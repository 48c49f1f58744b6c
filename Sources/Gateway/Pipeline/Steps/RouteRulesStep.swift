// The route rules step: registers a route's response rules. It comes first, so that they also apply to every refusal.
import APIModel
import Proxy

enum RouteRulesStep {
  @inline(__always)
  static func run(_ request: RoutedRequest) -> StepOutcome {
    request.plan.rules?._withUnsafeGuaranteedRef { $0.apply(to: request) }.map { .stop($0) } ?? .next
  }
}

/// The rewrite, header rules and compression that the configuration gives a route.
///
/// SAFETY: (@unchecked Sendable) written by `init` and only read afterwards. `editor` keeps `responseEditor` alive.
final class CompiledRouteRules: @unchecked Sendable {
  let editor: RouteEditor
  private let responseEditor: Unmanaged<MessageEditor>?
  private let pathBytesMax: Int
  private let rewrite: PathTemplate?
  private let checksRewrite: Bool
  private let needsFilter: Bool
  private let computedHeaders: [HeaderChanges.Header]
  private let compression: (bytesMin: Int, types: [ValuePattern])?

  /// - Returns: nil if the route has no such rules.
  init?(_ options: RouteOptions, editor: RouteEditor) {
    self.editor = editor
    responseEditor = editor.editsResponses ? .passUnretained(editor) : nil
    pathBytesMax = options.rewrite?.pathBytesMax ?? .max
    (rewrite, checksRewrite) = (options.rewrite, options.rewrite?.mayMakeDotSegment ?? false)
    computedHeaders = options.responseHeaders.computed
    compression = options.compression.flatMap { $0 == .off ? nil : ($0.bytesMin, $0.types.map(ValuePattern.init)) }
    needsFilter = compression != nil || !computedHeaders.isEmpty
    guard needsFilter || editor.editsResponses || editor.editsRequests else { return nil }
  }

  @inline(__always)
  fileprivate func apply(to request: RoutedRequest) -> Step? {
    if let responseEditor { request.view.editResponse(with: responseEditor) }
    if needsFilter { addFilter(to: request) }
    if request.view.path.count > pathBytesMax { return .fault(.targetTooLong) }
    return checksRewrite && rewrite?.makesDotSegment(path: request.view.path) == true ? .fault(.malformed) : nil
  }

  @inline(never)
  private func addFilter(to request: RoutedRequest) {
    let filter = RouteExchangeFilter.of(request.view)
    filter.compression = compression.map { ResponseCompression(bytesMin: $0.bytesMin, types: $0.types, for: request.view) }
    filter.computedHeaders = computedHeaders
    // The filter reads the context when the response is sent, and so sees what an authorizer has added.
    if !computedHeaders.isEmpty { _ = request.invocation }
  }
}
