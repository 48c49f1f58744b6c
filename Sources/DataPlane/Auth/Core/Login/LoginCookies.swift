// Reads and writes the cookies of one authorizer (RFC 6265). Their values are already encrypted and in base64url.
import Runtime

public struct LoginCookies: Sendable {
  public typealias Cookie = (name: String, value: String)

  /// Browsers store 4096 bytes of name and value, so a larger session is split.
  public static let pieceBytes: Int = 3800
  public static let piecesMax: Int = 8
  /// nginx reads a response's head into 4 KiB. A compact session leaves the rest to the backend's headers.
  public static let compactBytesMax: Int = 2800
  /// For all pending logins of a browser together. Proxies often limit a header to 8 KiB.
  private var pendingBytesMax: Int { settings.session.isCompact ? 4800 : 6000 }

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

  public var session: String? { joined(sessionName) }

  /// Values of `Set-Cookie`. Nil if the session is too large.
  public func setting(session text: String, seconds: Int64) -> [String]? {
    let lines: [String] = pieces(sessionName, text, seconds: seconds, domain: settings.session.domain)
    return lines.count <= LoginCookies.piecesMax ? lines + removingSession(from: lines.count) : nil
  }

  public func removingSession(from piece: Int = 0) -> [String] { removing(sessionName, from: piece, domain: settings.session.domain) }

  /// Each pending login has its own cookie, so that tabs do not overwrite each other's.
  public func pending(state: String) -> String? { value(of: pendingPrefix + state) }

  /// Also removes the oldest pending logins beyond the limit.
  public func setting(pending text: String, state: String) -> [String] {
    let evicted: [String] = evicting(pendingPrefix, beyond: pendingBytesMax - text.utf8.count)
    return [line(pendingPrefix + state, text, seconds: PendingLogin.lifetimeSeconds)] + evicted
  }

  /// A return address that is too long for the cookie of its pending login.
  public func address(state: String) -> String? { joined(addressPrefix + state) }

  public func setting(address text: String, state: String) -> [String] {
    pieces(addressPrefix + state, text, seconds: PendingLogin.lifetimeSeconds, domain: nil)
  }

  /// How much of their limit the pending logins that the browser has sent leave free.
  public var freePendingBytes: Int {
    sent.filter { $0.name.hasPrefix(pendingPrefix) }.reduce(pendingBytesMax) { $0 - $1.name.utf8.count - $1.value.utf8.count }
  }

  public func evictingAddresses(beyond bytes: Int) -> [String] { evicting(addressPrefix, beyond: bytes) }

  public func removingAddress(state: String) -> [String] { removing(addressPrefix + state, from: 0, domain: nil) }

  public func removingPending(state: String) -> String { line(pendingPrefix + state, "", seconds: 0) }

  private var pendingPrefix: String { (isSecure ? "__Host-" : "") + "tidegate-login-\(settings.name)~" }

  private var addressPrefix: String { (isSecure ? "__Host-" : "") + "tidegate-login-~\(settings.name)~" }

  private func name(ofPiece index: Int, of base: String) -> String { index == 0 ? base : "\(base)~\(index)" }

  /// The first piece starts with the number of pieces and a dot.
  private func joined(_ base: String) -> String? {
    guard let first = value(of: base), let count = Int(first.prefix(1)), (1...LoginCookies.piecesMax).contains(count),
      first.utf8.dropFirst().first == UInt8(ascii: ".")
    else { return nil }
    let rest: [String] = (1..<count).compactMap { value(of: name(ofPiece: $0, of: base)) }
    return rest.count == count - 1 ? String(first.dropFirst(2)) + rest.joined() : nil
  }

  private func pieces(_ base: String, _ text: String, seconds: Int64, domain: String?) -> [String] {
    let bytes: [UInt8] = Array(text.utf8)
    let count: Int = (bytes.count + LoginCookies.pieceBytes - 1) / LoginCookies.pieceBytes
    return (0..<count).map { index in
      let piece: String = String(decoding: bytes.dropFirst(index * LoginCookies.pieceBytes).prefix(LoginCookies.pieceBytes), as: UTF8.self)
      return line(name(ofPiece: index, of: base), index == 0 ? "\(count).\(piece)" : piece, seconds: seconds, domain: domain)
    }
  }

  private func removing(_ base: String, from piece: Int, domain: String?) -> [String] {
    (piece..<LoginCookies.piecesMax).map { name(ofPiece: $0, of: base) }.filter { value(of: $0) != nil }
      .map { line($0, "", seconds: 0, domain: domain) }
  }

  /// Removes the oldest cookies with this prefix. Browsers send those first (RFC 6265 §5.4).
  private func evicting(_ prefix: String, beyond bytesMax: Int) -> [String] {
    var bytes: Int = 0
    let excess: [Cookie] = sent.reversed().filter { cookie in
      guard cookie.name.hasPrefix(prefix), cookie.name.utf8.allSatisfy(PercentEncoding.isUnreserved) else { return false }
      bytes += cookie.name.utf8.count + cookie.value.utf8.count
      return bytes > bytesMax
    }
    return excess.suffix(32).map { line($0.name, "", seconds: 0) }
  }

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
