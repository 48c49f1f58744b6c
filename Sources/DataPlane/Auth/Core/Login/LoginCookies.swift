// Reads and writes the cookies of one authorizer (RFC 6265). Their values are already encrypted and in base64url.
import Runtime

public struct LoginCookies: Sendable {
  public typealias Cookie = (name: String, value: String)

  /// Browsers store 4096 bytes of name and value, so a larger session is split.
  public static let pieceBytes: Int = 3800
  public static let piecesMax: Int = 8
  /// For all pending logins of a browser together. Proxies often limit a header to 8 KiB.
  static let pendingBytesMax: Int = 6000

  private let settings: LoginSettings
  private let isSecure: Bool
  private let sent: [Cookie]

  public init(_ settings: LoginSettings, isSecure: Bool, sent: [Cookie]) {
    (self.settings, self.isSecure, self.sent) = (settings, isSecure, sent)
  }

  /// Separates the cookies of all logins from the rest of a `Cookie` header.
  public static func split(_ header: ArraySlice<UInt8>) -> (own: [Cookie], rest: [UInt8]) {
    var (own, rest): ([Cookie], [ArraySlice<UInt8>]) = ([], [])
    for pair in header.split(separator: UInt8(ascii: ";")).map(ASCII.trimmed) where !pair.isEmpty {
      let name: ArraySlice<UInt8> = pair.prefix { $0 != UInt8(ascii: "=") }
      let bare: ArraySlice<UInt8> = name.dropFirst(["__Host-", "__Secure-"].first { name.starts(with: $0.utf8) }?.count ?? 0)
      if bare.starts(with: "tidegate-session-".utf8) || bare.starts(with: "tidegate-login-".utf8) {
        own.append((String(decoding: name, as: UTF8.self), String(decoding: pair.dropFirst(name.count + 1), as: UTF8.self)))
      } else {
        rest.append(pair)
      }
    }
    return (own, Array(rest.joined(separator: "; ".utf8)))
  }

  /// Other hosts of the domain cannot set a cookie whose name starts with `__Host-`.
  public var sessionName: String {
    (isSecure ? settings.session.domain == nil ? "__Host-" : "__Secure-" : "") + "tidegate-session-" + settings.name
  }

  /// The first piece starts with the number of pieces and a dot.
  public var session: String? {
    guard let first = value(of: sessionName), let count = Int(first.prefix(1)), (1...LoginCookies.piecesMax).contains(count),
      first.utf8.dropFirst().first == UInt8(ascii: ".")
    else { return nil }
    let rest: [String] = (1..<count).compactMap { value(of: name(ofPiece: $0)) }
    return rest.count == count - 1 ? String(first.dropFirst(2)) + rest.joined() : nil
  }

  /// Values of `Set-Cookie`. Nil if the session is too large.
  public func setting(session text: String, seconds: Int64) -> [String]? {
    let bytes: [UInt8] = Array(text.utf8)
    let count: Int = (bytes.count + LoginCookies.pieceBytes - 1) / LoginCookies.pieceBytes
    guard count <= LoginCookies.piecesMax else { return nil }
    return (0..<count).map { index in
      let piece: String = String(decoding: bytes.dropFirst(index * LoginCookies.pieceBytes).prefix(LoginCookies.pieceBytes), as: UTF8.self)
      return line(name(ofPiece: index), index == 0 ? "\(count).\(piece)" : piece, seconds: seconds, domain: settings.session.domain)
    } + removingSession(from: count)
  }

  public func removingSession(from piece: Int = 0) -> [String] {
    (piece..<LoginCookies.piecesMax).map(name(ofPiece:)).filter { value(of: $0) != nil }
      .map { line($0, "", seconds: 0, domain: settings.session.domain) }
  }

  /// Each pending login has its own cookie, so that tabs do not overwrite each other's.
  public func pending(state: String) -> String? { value(of: pendingPrefix + state) }

  /// Also removes the oldest pending logins beyond the limit. Browsers send those first (RFC 6265 §5.4).
  public func setting(pending text: String, state: String) -> [String] {
    var bytes: Int = text.utf8.count
    let excess: [Cookie] = sent.reversed().filter { cookie in
      guard cookie.name.hasPrefix(pendingPrefix), cookie.name.utf8.allSatisfy(PercentEncoding.isUnreserved) else { return false }
      bytes += cookie.name.utf8.count + cookie.value.utf8.count
      return bytes > LoginCookies.pendingBytesMax
    }
    return [line(pendingPrefix + state, text, seconds: PendingLogin.lifetimeSeconds)]
      + excess.suffix(32).map { line($0.name, "", seconds: 0) }
  }

  public func removingPending(state: String) -> String { line(pendingPrefix + state, "", seconds: 0) }

  private var pendingPrefix: String { (isSecure ? "__Host-" : "") + "tidegate-login-\(settings.name)~" }

  private func name(ofPiece index: Int) -> String { index == 0 ? sessionName : "\(sessionName)~\(index)" }

  /// The last is the newest of those with the shortest path, which is the gateway's own.
  private func value(of name: String) -> String? { sent.last { $0.name == name }?.value }

  private func line(_ name: String, _ value: String, seconds: Int64, domain: String? = nil) -> String {
    let attributes: [String?] = [
      "\(name)=\(value)", "Path=/", domain.map { "Domain=\($0)" }, "Max-Age=\(seconds)", "HttpOnly",
      settings.session.isCrossSite && isSecure ? "SameSite=None" : "SameSite=Lax", isSecure ? "Secure" : nil,
    ]
    return attributes.compactMap { $0 }.joined(separator: "; ")
  }
}
