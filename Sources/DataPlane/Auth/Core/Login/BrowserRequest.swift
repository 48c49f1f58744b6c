// What a request's headers say about where it comes from, and where a browser may be sent back to.
import Runtime

public struct BrowserRequest: Sendable {
  static let returnBytesMax: Int = 16 << 10

  /// The site's own origin, such as `https://app.example.com`.
  public let origin: String
  /// Whether a browser will show the response as a page.
  public let isNavigation: Bool
  /// Whether a page of an untrusted origin has caused the request.
  public let isForeign: Bool

  public var isSecure: Bool { origin.hasPrefix("https:") }

  /// - Parameter header: the value of a header, by its name in lower case.
  public init(_ settings: LoginSettings, host: String, isSecure: Bool, header: (StaticString) -> String?) {
    // Any client may claim HTTPS: that only makes its own cookies stricter.
    let isSecure: Bool = isSecure || header("x-forwarded-proto")?.lowercased().hasPrefix("https") == true
    let origin: String = settings.publicOrigin ?? BrowserRequest.normalized(origin: (isSecure ? "https://" : "http://") + host)
    self.origin = origin
    isNavigation = BrowserRequest.isNavigation(header)
    let isTrusted: Bool? = header("origin").map { $0 == origin || settings.trustedOrigins.contains($0) }
    // Browsers send `Sec-Fetch-Site` only over HTTPS. A client that sends neither header is no browser.
    isForeign = isTrusted != true && (header("sec-fetch-site").map { $0 != "same-origin" && $0 != "none" } ?? (isTrusted == false))
  }

  private static func isNavigation(_ header: (StaticString) -> String?) -> Bool {
    if header("upgrade")?.lowercased() == "websocket" { return false }
    let accept: String = header("accept") ?? ""
    let takesPages: Bool = accept.contains("text/html") && header("x-requested-with") != "XMLHttpRequest"
    guard let mode = header("sec-fetch-mode") else { return takesPages }
    guard mode == "same-origin" else { return mode == "navigate" }
    // A navigation that a service worker relays has this mode (Fetch §5.4). It keeps headers that scripts do not send.
    return takesPages && (header("upgrade-insecure-requests") != nil || accept.contains("*/*;q="))
  }

  /// Whether the browser accepts a cookie for this domain from the site (RFC 6265 §5.1.3).
  public func isWithin(domain: String) -> Bool {
    let host: Substring = origin.drop { $0 != "/" }.dropFirst(2).prefix { $0 != ":" }
    return host == domain || host.hasSuffix("." + domain)
  }

  /// As browsers write it (RFC 6454 §6.2).
  public static func normalized(origin text: String) -> String {
    let origin: String = KeyLocation.withoutSlash(text.lowercased())
    let port: String = origin.hasPrefix("https:") ? ":443" : ":80"
    return origin.hasSuffix(port) ? String(origin.dropLast(port.count)) : origin
  }

  /// A path with its query that is safe as a `Location`. Nil if a browser could read the target as another site.
  public func returnAddress(_ target: some Collection<UInt8>) -> String? {
    let path: [UInt8] = Array(target.dropFirst(target.starts(with: origin.utf8) ? origin.utf8.count : 0))
    // Browsers read a backslash as a slash, and skip tabs and line breaks.
    guard path.first == UInt8(ascii: "/"), path.count == 1 || !"/\\".utf8.contains(path[1]), !path.contains(where: { $0 < 0x20 }) else {
      return nil
    }
    var safe: [UInt8] = []
    for byte in path { PercentEncoding.append(byte, to: &safe, isSafe: byte > 0x20 && byte < 0x7F && !"\\\"<>".utf8.contains(byte)) }
    if safe.count > BrowserRequest.returnBytesMax { safe = Array(safe.prefix { $0 != UInt8(ascii: "?") }) }
    return safe.count <= BrowserRequest.returnBytesMax ? String(decoding: safe, as: UTF8.self) : nil
  }
}
