// Decides which CORS headers a response gets, for every kind of API (Fetch standard, "CORS protocol").
import APIModel
import Proxy
import Runtime

/// CORS settings, compiled to header lines. Writing the lines allocates nothing.
///
/// SAFETY: (@unchecked Sendable) written by `init` and only read afterwards. `texts` owns what the views refer to.
final class CORSPolicy: @unchecked Sendable {
  enum Style {
    /// For `cors:` in the configuration. Every response varies by `Origin`, also one without CORS headers, because a shared cache would
    /// otherwise serve it to allowed origins.
    case standard
    /// For an HTTP API's own settings (API Gateway developer guide, "Configure CORS for HTTP APIs"). Names are in lower case, only a
    /// response that names its origin varies by it, and a preflight also lists the exposed headers.
    case aws
    /// As `standard`, but a preflight also lists the exposed headers (Gateway API, `HTTPCORSFilter`).
    case gatewayAPI
  }

  /// What a preflight announces.
  struct Preflight {
    var method: ByteView
    /// The value of `Access-Control-Request-Headers`.
    var headers: ByteView?
  }

  let origins: AllowedOrigins
  /// With credentials, browsers take `*` for a name. The response must then list its own headers: see `exposeHeaders`.
  let listsExposedHeaders: Bool
  private let texts: ConstantTexts = ConstantTexts()
  private let hasCredentials: Bool
  private let namesOrigin: Bool
  private let echoesMethod: Bool
  private let allowsAnyHeader: Bool
  /// Each is a header's name with its colon and a space.
  private let names: (origin: ByteView, methods: ByteView, headers: ByteView)
  /// What follows the origin: the end of its line, and the other lines.
  private let responseLines: ByteView
  private let preflightLines: ByteView
  private let allowedHeadersLine: ByteView
  /// For a request without an allowed origin.
  private let refusalLines: ByteView

  init(_ cors: APIDefinition.CORS, style: Style = .standard) {
    let texts: ConstantTexts = texts
    func name(_ name: String) -> [UInt8] { Array((style == .aws ? name.lowercased() : name).utf8) + ": ".utf8 }
    // A definition may hold any text.
    func line(_ header: String, _ values: [String]) -> [UInt8] {
      values.isEmpty ? [] : name(header) + FieldText.safe(Array(values.joined(separator: ",").utf8)[...]) + [13, 10]
    }
    origins = AllowedOrigins(cors.allowOrigins)
    hasCredentials = cors.allowCredentials ?? false
    namesOrigin = hasCredentials || !cors.allowOrigins.contains("*")
    echoesMethod = hasCredentials && cors.allowMethods.contains("*")
    listsExposedHeaders = hasCredentials && cors.exposeHeaders.contains("*")
    allowsAnyHeader = cors.allowHeaders.contains("*")
    let vary: [UInt8] = line("Vary", style != .aws || namesOrigin ? ["Origin"] : [])
    let common: [UInt8] = [13, 10] + line("Access-Control-Allow-Credentials", hasCredentials ? ["true"] : []) + vary
    let exposed: [UInt8] = line("Access-Control-Expose-Headers", listsExposedHeaders ? [] : cors.exposeHeaders)
    let methods: [UInt8] = line("Access-Control-Allow-Methods", echoesMethod ? [] : cors.allowMethods)
    let age: [UInt8] = line("Access-Control-Max-Age", cors.maxAgeSeconds.map { [String($0)] } ?? [])
    names = (
      texts.text(name("Access-Control-Allow-Origin")), texts.text(name("Access-Control-Allow-Methods")),
      texts.text(name("Access-Control-Allow-Headers"))
    )
    responseLines = texts.text(common + exposed)
    preflightLines = texts.text([common, methods, age, style != .standard ? exposed : []].joined())
    allowedHeadersLine = texts.text(line("Access-Control-Allow-Headers", cors.allowHeaders))
    refusalLines = texts.text(style != .aws ? vary : [])
  }

  /// Writes a response's CORS headers in pieces that together form whole lines.
  ///
  /// - Returns: whether the origin is allowed.
  @inline(__always) @discardableResult
  func writeHeaders(origin: ByteView?, preflight: Preflight? = nil, _ write: (ByteView) -> Void) -> Bool {
    guard let origin, origins.allows(origin.bytes) else {
      write(refusalLines)
      return false
    }
    write(names.origin)
    write(namesOrigin ? origin : ByteView("*"))
    write(preflight == nil ? responseLines : preflightLines)
    guard let preflight else { return true }
    func echo(_ name: ByteView, _ value: ByteView) {
      write(name)
      write(value)
      write(ByteView("\r\n"))
    }
    if echoesMethod { echo(names.methods, preflight.method) }
    if !echoesHeaders(preflight.headers) {
      write(allowedHeadersLine)
    } else if let headers = preflight.headers {
      echo(names.headers, headers)
    }
    return true
  }

  /// Whether a preflight's response names the requested headers. Even without credentials, `*` does not cover `Authorization`.
  private func echoesHeaders(_ requested: ByteView?) -> Bool {
    guard allowsAnyHeader, !hasCredentials else { return allowsAnyHeader }
    guard let requested else { return false }
    return (0..<requested.count).contains { offset in
      ByteView(requested.start + offset, requested.count - offset).hasPrefix(ignoringCase: ByteView("authorization"))
    }
  }

  /// Adds `Access-Control-Expose-Headers` with the names in a finished response head, if that allows the request's origin.
  static func exposeHeaders(of head: inout HeadText) {
    var (names, isAllowed): (Set<[UInt8]>, Bool) = ([], false)
    head.forEachField { name, _ in
      if name.equals(ignoringCase: "access-control-allow-origin") { isAllowed = true }
      if name.hasPrefix(ignoringCase: ByteView("access-control-")) || name.equals(ignoringCase: "set-cookie") { return }
      names.insert(name.bytes.map(ASCII.lowercased))
    }
    guard isAllowed else { return }
    let listed: [[UInt8]] = names.filter { !FieldName.isOfConnection($0[...]) }.sorted { $0.lexicographicallyPrecedes($1) }
    let value: [UInt8] = Array(listed.joined(separator: [UInt8(ascii: ",")]))
    let line: [UInt8] = Array("Access-Control-Expose-Headers: ".utf8) + value + [13, 10]
    line.withView { _ = head.append(lines: $0) }
  }
}
