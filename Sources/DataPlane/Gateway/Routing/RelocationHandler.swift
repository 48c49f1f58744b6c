// Redirects a request to its own URL with some parts replaced (Gateway API, `HTTPRequestRedirectFilter`).
import APIModel
import Proxy
import Runtime

public final class RelocationHandler: RouteHandler, RouteHandlerPlan {
  /// The parts of a request's URL.
  struct Source {
    var isSecure: Bool
    var authority: ByteView
    /// The listener's.
    var port: Int
    var path: ByteView
    /// With its question mark, or empty.
    var query: ByteView
  }

  private static let locationBytesMax: Int = 96 << 10

  let relocation: Relocation
  private let rewriter: PathRewriter?
  private let template: RequestTemplate?

  init(_ relocation: Relocation) throws(RouteRuleError) {
    self.relocation = relocation
    rewriter = try relocation.path.map(PathRewriter.init)
    do { template = try relocation.location.map(RequestTemplate.init) } catch { throw RouteRuleError("the redirect \(error.message)") }
  }

  public var summary: String { "redirect with status \(relocation.status)" }

  public func makeHandler(for site: RouteSite) -> any RouteHandler { self }

  public func handle(_ request: RoutedRequest) -> Step {
    let view: RequestView = request.view
    if view.hasDotSegment || view.authority.count == 0 && relocation.host == nil { return .fault(.malformed) }
    if let fault = rewriter?.refusal(of: view.path) { return .fault(fault) }
    let port: Int? = request.progress.application.takeUnretainedValue().routes.groups.sockets[view.listener]?.port
    let location: [UInt8] =
      template.map { Array($0.url(for: request).utf8) }
      ?? location(
        of: Source(
          isSecure: view.isSecure, authority: view.authority, port: port ?? Int(view.listenerPort), path: view.path, query: view.query))
    if location.count > RelocationHandler.locationBytesMax { return .fault(.targetTooLong) }
    return view.redirect(to: location, status: relocation.status)
  }

  /// A template is returned as it is written, for `tidegate explain`.
  func location(of source: Source) -> [UInt8] {
    if let template { return Array(template.text.utf8) }
    let scheme: String = relocation.scheme ?? (source.isSecure ? "https" : "http")
    let host: [UInt8] = relocation.host.map { Array($0.utf8) } ?? Array(HostTable.name(in: source.authority).bytes)
    let target: [UInt8] = rewriter?.target(path: source.path, query: source.query) ?? Array(source.path.bytes) + source.query.bytes
    let usual: Int = scheme == "https" ? 443 : 80
    let port: Int = relocation.port ?? (relocation.scheme == nil ? source.port : usual)
    return Array([Array("\(scheme)://".utf8), host, port == usual ? [] : Array(":\(port)".utf8), target].joined())
  }
}
