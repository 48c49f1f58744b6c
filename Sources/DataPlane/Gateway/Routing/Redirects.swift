// Redirects from the gateway itself: of a route, and of a listener to HTTPS.
import APIModel
import Proxy

/// Responses without a body or headers of their own.
enum EmptyResponse {
  private static let statuses: [Int] = [204, 301, 302, 303, 307, 308]
  // SAFETY: written once, when it is first used, and never freed.
  nonisolated(unsafe) private static let responses: UnsafePointer<ReadyResponse> = {
    let responses = UnsafeMutablePointer<ReadyResponse>.allocate(capacity: statuses.count)
    for (index, status) in statuses.enumerated() {
      let line = Array("HTTP/1.1 \(status) \(ReasonPhrase.of(status))\r\n".utf8)
      let head = UnsafeMutablePointer<UInt8>.allocate(capacity: line.count)
      head.initialize(from: line, count: line.count)
      (responses + index).initialize(to: ReadyResponse(head: head, headCount: line.count, body: head, bodyCount: 0))
    }
    return UnsafePointer(responses)
  }()

  /// - Parameter status: 204, or that of a redirect.
  static func withStatus(_ status: Int) -> UnsafePointer<ReadyResponse> {
    guard let index = statuses.firstIndex(of: status) else { preconditionFailure("there is no empty response with status \(status)") }
    return responses + index
  }
}

extension RequestView {
  /// - Parameter location: visible ASCII.
  func redirect(to location: [UInt8], status: Int) -> Step {
    (Array("Location: ".utf8) + location + [13, 10]).withUnsafeBytes { add($0) }
    return .answer(EmptyResponse.withStatus(status))
  }
}

final class RedirectHandler: RouteHandler, RouteHandlerPlan {
  private let target: PathTemplate
  private let status: Int

  init(to target: PathTemplate, status: Int) { (self.target, self.status) = (target, status) }

  var summary: String { "redirect to \(target.text) with status \(status)" }

  func makeHandler(for site: RouteSite) -> any RouteHandler { self }

  func handle(_ request: RoutedRequest) -> Step {
    let view = request.view
    if view.hasDotSegment { return .fault(.malformed) }
    if view.path.count > target.pathBytesMax { return .fault(.targetTooLong) }
    if target.makesDotSegment(path: view.path) { return .fault(.malformed) }
    return view.redirect(to: target.expanded(path: view.path, query: view.query), status: status)
  }
}

extension HTTPSRedirect {
  /// Whether a route redirects a path. A certificate authority fetches its challenges over HTTP (RFC 8555 §8.3).
  static func applies(to path: ByteView) -> Bool { !path.bytes.starts(with: ByteView("/.well-known/acme-challenge/").bytes) }

  @inline(never)
  func respond(to request: RequestView) -> Step {
    let target = Array(request.path.bytes) + request.query.bytes
    guard let location = location(authority: ArraySlice(request.authority.bytes), target: target) else { return .fault(.malformed) }
    return request.redirect(to: location, status: status)
  }
}
