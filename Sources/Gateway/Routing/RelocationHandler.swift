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

  private enum Variable: String {
    case scheme, host, uri, args
    case requestURI = "request_uri"
    case isArgs = "is_args"
  }

  private static let variablesMax: Int = 16
  private static let locationBytesMax: Int = 96 << 10

  let relocation: Relocation
  private let rewriter: PathRewriter?
  /// Of `Relocation.location`: each variable with the text that follows it.
  private let pieces: [(variable: Variable?, text: [UInt8])]

  init(_ relocation: Relocation) throws(RouteRuleError) {
    self.relocation = relocation
    rewriter = try relocation.path.map(PathRewriter.init)
    let parts: [Substring] = relocation.location?.split(separator: "$", omittingEmptySubsequences: false) ?? []
    guard parts.count <= RelocationHandler.variablesMax + 1 else {
      throw RouteRuleError("a redirect can use at most \(RelocationHandler.variablesMax) variables")
    }
    pieces = try parts.enumerated().map { index, part throws(RouteRuleError) in
      let name: String = index == 0 ? "" : String(part.prefix { $0.isLetter || $0.isNumber || $0 == "_" })
      guard index == 0 || Variable(rawValue: name) != nil else {
        throw RouteRuleError("a redirect cannot use `$\(Shown.text(name))`; it can use $scheme, $host, $request_uri, $uri, $is_args, $args")
      }
      var text: [UInt8] = []
      for byte in part.dropFirst(name.count).utf8 { PercentEncoding.append(byte, to: &text, isSafe: byte > 0x20 && byte < 0x7F) }
      return (Variable(rawValue: name), text)
    }
  }

  public var summary: String { "redirect with status \(relocation.status)" }

  public func makeHandler(for site: RouteSite) -> any RouteHandler { self }

  public func handle(_ request: RoutedRequest) -> Step {
    let view: RequestView = request.view
    if view.hasDotSegment || view.authority.count == 0 && relocation.host == nil { return .fault(.malformed) }
    if let fault = rewriter?.refusal(of: view.path) { return .fault(fault) }
    let port: Int? = request.progress.application.takeUnretainedValue().routes.groups.sockets[view.listener]?.port
    let location: [UInt8] = location(
      of: Source(
        isSecure: view.isSecure, authority: view.authority, port: port ?? Int(view.listenerPort), path: view.path, query: view.query))
    if location.count > RelocationHandler.locationBytesMax { return .fault(.targetTooLong) }
    return view.redirect(to: location, status: relocation.status)
  }

  func location(of source: Source) -> [UInt8] {
    let scheme: String = relocation.scheme ?? (source.isSecure ? "https" : "http")
    let host: [UInt8] = relocation.host.map { Array($0.utf8) } ?? Array(HostTable.name(in: source.authority).bytes)
    let target: [UInt8] = rewriter?.target(path: source.path, query: source.query) ?? Array(source.path.bytes) + source.query.bytes
    if pieces.isEmpty {
      let usual: Int = scheme == "https" ? 443 : 80
      let port: Int = relocation.port ?? (relocation.scheme == nil ? source.port : usual)
      return Array([Array("\(scheme)://".utf8), host, port == usual ? [] : Array(":\(port)".utf8), target].joined())
    }
    var location: [UInt8] = []
    for piece in pieces {
      switch piece.variable {
      case .scheme: location += scheme.utf8
      case .host: location += host
      case .requestURI: location += target
      case .uri: location += source.path.bytes
      case .isArgs: location += source.query.bytes.prefix(1)
      case .args: location += source.query.bytes.dropFirst()
      case nil: break
      }
      location += piece.text
    }
    // A client must not turn a path into `//host`.
    guard location.first == UInt8(ascii: "/"), pieces[0].text.count < 2 else { return location }
    return [UInt8(ascii: "/")] + location.drop { "/\\".utf8.contains($0) }
  }
}
