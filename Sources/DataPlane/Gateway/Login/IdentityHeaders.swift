// Takes login cookies and forged identity headers out of a request, and puts the real identity in.
import Auth
import Glibc
import Proxy
import Runtime

struct IdentityHeaders: Sendable {
  private let names: [[UInt8]]

  init(_ names: [String]) { self.names = names.map { $0.utf8.map(IdentityHeaders.folded) } }

  /// CGI, WSGI and PHP read `X_User`, and some also `X.User`, as `X-User`.
  private static func folded(_ byte: UInt8) -> UInt8 {
    let lower: UInt8 = ASCII.lowercased(byte)
    return (0x61...0x7A).contains(lower) || (0x30...0x39).contains(lower) ? lower : UInt8(ascii: "-")
  }

  /// Runs before routing, so that no condition, log, capture, cache or backend sees what it removes. A clean request allocates nothing.
  /// - Returns: false if the request's head cannot be rewritten.
  func screen(_ view: RequestView) -> Bool {
    var isClean: Bool = true
    view.forEachField { name, value in
      // The headers that `Connection` names are not visited, but a function's event would have them.
      let hidesHeaders: Bool =
        name.equals(ignoringCase: "connection") && !value.equals(ignoringCase: "keep-alive") && !value.equals(ignoringCase: "close")
      if contains(name) || IdentityHeaders.mayHaveLoginCookie(name, value) || hidesHeaders && !names.isEmpty { isClean = false }
    }
    return isClean || rewrite(view, adding: [])
  }

  func admit(_ caller: LoginCaller, _ request: RoutedRequest) -> Authorization {
    names.isEmpty || replace(with: caller.headerLines, in: request) ? .allow(caller.token.identity) : .deny(GatewayError(.fieldsTooLarge))
  }

  /// Puts these lines in place of the client's headers of the reserved names. Web ACLs insert their headers this way too.
  func replace(with lines: [UInt8], in request: RoutedRequest) -> Bool {
    guard rewrite(request.view, adding: lines) else { return false }
    // A context has its own copy of the headers.
    if let old = request.view.exchange.invocation {
      let new: Invocation = Invocation.attach(to: request.view.exchange, request.progress.plan, request.progress.prefix, keys: request.keys)
      (new.body, new.socket, new.trace) = (old.body, old.socket, old.trace)
    }
    return true
  }

  private func contains(_ name: ByteView) -> Bool {
    names.contains { $0.count == name.count && $0.elementsEqual(name.bytes.lazy.map(IdentityHeaders.folded)) }
  }

  // SAFETY: each comparison ends within the value.
  private static func mayHaveLoginCookie(_ name: ByteView, _ value: ByteView) -> Bool {
    let mark: ByteView = ByteView("tidegate-")
    return name.equals(ignoringCase: "cookie")
      && (0..<max(value.count - mark.count, 0)).contains { memcmp(value.start + $0, mark.start, mark.count) == 0 }
  }

  private func rewrite(_ view: RequestView, adding added: [UInt8]) -> Bool {
    var lines: [UInt8] = view.wantsUpgrade ? Array("Connection: upgrade\r\n".utf8) : []
    lines.reserveCapacity(view.wholeHead.count + added.count)
    func add(_ name: ByteView, _ value: some Collection<UInt8>) {
      lines += name.bytes
      lines += ": ".utf8
      lines += value
      lines += "\r\n".utf8
    }
    view.forEachField { name, value in
      // `Connection` could name an identity header, and so have it dropped.
      if name.equals(ignoringCase: "connection") || contains(name) { return }
      guard IdentityHeaders.mayHaveLoginCookie(name, value) else { return add(name, value.bytes) }
      let (own, rest): ([LoginCookies.Cookie], [UInt8]) = LoginCookies.split(ArraySlice(value.bytes))
      RouteExchangeFilter.of(view).loginCookies += own
      if !rest.isEmpty { add(name, rest) }
    }
    lines += added
    return view.replaceFields(with: lines)
  }
}
