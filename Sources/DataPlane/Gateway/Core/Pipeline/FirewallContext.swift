// The `$context` variables of a request on a route with a web ACL.
import VTL

/// SAFETY: (@unchecked Sendable) only the request's worker uses it.
final class FirewallContext: @unchecked Sendable {
  private let arn: String
  var isBlocked: Bool = false
  /// From the request's arrival to the verdict, including any wait for the body or a counter.
  var milliseconds: UInt64 = 0
  /// Why the web ACL could not be evaluated.
  var error: String?

  init(arn: String) { self.arn = arn }

  func value(of key: ContextKey) -> ContextValue { .text(key == .webaclArn ? arn : isBlocked ? "WAF_BLOCK" : "WAF_ALLOW") }

  func text(named name: String) -> ArraySlice<UInt8>? {
    let text: String? =
      switch name {
      case "waf.status": isBlocked ? "403" : "200"
      case "waf.latency": String(milliseconds)
      case "waf.error": error
      default: nil
      }
    return text.map { ArraySlice($0.utf8) }
  }
}
