// Finds the rule of a request among the route groups of its listener. It allocates nothing.
import APIModel
import Proxy
import Runtime

/// SAFETY: it lives for one call, during which the snapshot and the request's head stay as they are.
struct GroupSearch {
  enum Outcome {
    case found(GroupMatchRef)
    case notFound
    /// A backend could read the request as one for this better protected rule.
    case ambiguous(GroupMatchRef)
    /// A regular expression or the readings of the path have reached their limit.
    case tooCostly
  }

  private struct Host {
    let name: ByteView
    let key: UInt64
    let hasOnlyFallbacks: Bool

    func key(_ list: GroupIndex.List) -> UInt64 { GroupIndex.mix(key, list.rawValue) }
  }

  private static var slash: UInt8 { UInt8(ascii: "/") }

  /// The hash of the listener that the request's host belongs to.
  let listener: UInt64
  private let entries: UnsafeBufferPointer<GroupIndex.Entry>
  private let pathBytesMax: Int
  private let style: ListenerRouting.Style
  private let name: ByteView
  private let head: HeadText
  private let query: ByteView

  /// Nil if the socket has no listener for the host.
  ///
  /// - Parameter query: with its question mark, or empty.
  init?(_ index: GroupIndex, _ socket: GroupSocket, authority: ByteView, query: ByteView, head: HeadText) {
    name = HostTable.name(in: authority)
    guard let listener = socket.listener(for: name) else { return nil }
    (self.listener, entries, pathBytesMax, style, self.head) = (listener, index.entries, index.pathBytesMax, socket.style, head)
    self.query = query.count > 0 ? ByteView(query.start + 1, query.count - 1) : query
  }

  func route(method: ByteView, path: ByteView) -> Outcome {
    guard path.bytes.first == GroupSearch.slash else { return .notFound }
    var gaveUp: Bool = false
    let found: GroupMatchRef? = preflight(method, path, &gaveUp) ?? find(method, path, &gaveUp)
    guard var own = found, !gaveUp else { return gaveUp ? .tooCostly : .notFound }
    guard firstOfHosts({ host in first(host.key(.protected), host) { _ in true } }) != nil else { return .found(own) }
    let sent: ByteView = method
    var method: ByteView = PathReadings.uppercased(method: method)
    // Backends answer HEAD with their handler for GET.
    if method.equals(ignoringCase: "head") && own.pointee.method.count == 0 {
      method = ByteView("GET")
      if let get = find(method, path, &gaveUp), isBetterProtected(get, than: own) { own = get }
    }
    var passed: GroupMatchRef = own
    let outcome: PathReadings.Outcome = PathReadings.search(path.typedBytes) { reading, hasParent in
      func isPassed(ignoresCase: Bool) -> Bool {
        guard let other = find(method, ByteView(reading.baseAddress!, reading.count), ignoresCase: ignoresCase, &gaveUp),
          isBetterProtected(other, than: own), hasParent || !isException(own.pointee, from: other.pointee)
        else { return gaveUp }
        // `own` was written for this very path if it has won against a rule that matches with and without the trailing slash.
        let lacksSlash: Bool = path.bytes.last == GroupSearch.slash && reading.elementsEqual(path.bytes.dropLast())
        if lacksSlash, DecodedPath.with(path, { accepts(other, sent, $0, ignoresCase: false) }) == true { return false }
        passed = other
        return true
      }
      return isPassed(ignoresCase: false) || isPassed(ignoresCase: true)
    }
    return gaveUp || outcome == .tooMany ? .tooCostly : outcome == .found ? .ambiguous(passed) : .found(own)
  }

  /// A CORS preflight belongs to the rule of the request that it announces, if that rule responds to preflights.
  private func preflight(_ method: ByteView, _ path: ByteView, _ gaveUp: inout Bool) -> GroupMatchRef? {
    guard method.count == 7, method.bytes.elementsEqual(ByteView("OPTIONS").bytes) else { return nil }
    var (announced, methods, origins): (ByteView, Int, Int) = (method, 0, 0)
    head.forEachField { name, value in
      if name.equals(ignoringCase: "access-control-request-method") { (announced, methods) = (value, methods + 1) }
      if name.equals(ignoringCase: "origin") { origins += 1 }
    }
    guard methods == 1, origins == 1, let match = find(announced, path, &gaveUp) else { return nil }
    return match.pointee.compiledRule.hasCORS ? match : nil
  }

  private func isBetterProtected(_ other: GroupMatchRef, than own: GroupMatchRef) -> Bool {
    other.pointee.isProtected && other.pointee.plan != own.pointee.plan
      && !other.pointee.compiledRule.demanded.isSubset(of: own.pointee.compiledRule.enforced)
  }

  /// Whether `own` was written to take requests that resemble those of `other`: `/docs/` beside `/docs` or `/Docs`, or below `/`.
  /// A pattern is no such rule: one for style sheets also matches `/secret;.css`.
  private func isException(_ own: GroupMatch, from other: GroupMatch) -> Bool {
    guard own.kind != .pattern, other.kind != .pattern, other.method.count == 0 || own.method.count > 0 else { return false }
    guard other.kind != .exact || own.kind == .exact else { return false }
    return GroupSearch.starts(own.path, with: other.path, ignoresCase: true) && !own.path.bytes.elementsEqual(other.path.bytes)
  }

  private func find(_ method: ByteView, _ path: ByteView, ignoresCase: Bool = false, _ gaveUp: inout Bool) -> GroupMatchRef? {
    DecodedPath.with(path) { path in
      firstOfHosts { host in
        var best: GroupMatchRef?
        func consider(_ key: UInt64) {
          // Each list is in the order of precedence, so the search ends at the first match that the best one precedes.
          let found: GroupMatchRef? = first(key, host) { match in
            if gaveUp || best?.pointee.precedes(match.pointee) == true { return true }
            if host.hasOnlyFallbacks && match.pointee.kind != .fallback { return false }
            let accepts: Bool? = accepts(match, method, path, ignoresCase: ignoresCase)
            if accepts == nil { gaveUp = true }
            return accepts ?? true
          }
          if let found, best?.pointee.precedes(found.pointee) != true { best = found }
        }
        var key: UInt64 = host.key(.paths)
        for index in 0...min(path.count, pathBytesMax) {
          if index == path.count || path.start[index] == GroupSearch.slash { consider(key) }
          if index < path.count { key = GroupIndex.mix(key, path.start[index]) }
        }
        consider(host.key(.patterns))
        return best
      }
    }
  }

  /// Nil if a regular expression has reached its limit.
  private func accepts(_ match: GroupMatchRef, _ method: ByteView, _ path: ByteView, ignoresCase: Bool) -> Bool? {
    guard match.pointee.method.count == 0 || match.pointee.method.bytes.elementsEqual(method.bytes),
      GroupSearch.starts(path, with: match.pointee.path, ignoresCase: ignoresCase),
      match.pointee.kind != .exact || path.count == match.pointee.path.count
    else { return false }
    if let expression = match.pointee.expression {
      var outcome: RouteExpression.Outcome = expression._withUnsafeGuaranteedRef { $0.match(path) }
      if case .differs = outcome, ignoresCase, path.bytes.contains(where: { $0 != ASCII.lowercased($0) }) {
        outcome = withUnsafeTemporaryAllocation(of: UInt8.self, capacity: path.count) { lower in
          for index in 0..<path.count { lower[index] = ASCII.lowercased(path.start[index]) }
          return expression._withUnsafeGuaranteedRef { $0.match(ByteView(lower.baseAddress!, path.count)) }
        }
      }
      if case .differs = outcome { return false }
      if case .undecided = outcome { return nil }
    }
    guard let condition = match.pointee.condition else { return true }
    return condition._withUnsafeGuaranteedRef { $0.holds(for: head, query: query) }
  }

  /// Whether a path starts with the whole segments of a prefix.
  private static func starts(_ path: ByteView, with prefix: ByteView, ignoresCase: Bool) -> Bool {
    guard path.count == prefix.count || path.count > prefix.count && path.start[prefix.count] == slash else { return false }
    return path.bytes.starts(with: prefix.bytes) { $0 == $1 || ignoresCase && ASCII.lowercased($0) == ASCII.lowercased($1) }
  }

  /// Searches the hosts that apply to the request, the most specific first.
  private func firstOfHosts(_ search: (Host) -> GroupMatchRef?) -> GroupMatchRef? {
    var (labels, isClaimed): (Int, Bool) = (0, false)
    for offset in 0...name.count {
      if offset < name.count {
        guard (name.start[offset] == UInt8(ascii: ".")) == (offset > 0) else { continue }
        if offset > 0 { labels += 1 }
        if isClaimed || style == .ingress && labels > 1 || name.count - offset > HostPattern.bytesMax { continue }
      }
      let suffix: ByteView = ByteView(name.start + offset, name.count - offset)
      let host: Host = Host(name: suffix, key: suffix.bytes.reduce(listener, GroupIndex.mix), hasOnlyFallbacks: isClaimed)
      guard first(host.key(.all), host, where: { _ in true }) != nil else { continue }
      if let match = search(host) { return match }
      isClaimed = style == .ingress
    }
    return nil
  }

  @inline(__always)
  private func first(_ key: UInt64, _ host: Host, where isWanted: (GroupMatchRef) -> Bool) -> GroupMatchRef? {
    for entry in entries[GroupIndex.partition(entries) { $0.key < key }...] {
      guard entry.key == key else { break }
      let match: GroupMatchRef = entry.match
      guard match.pointee.listener == listener, match.pointee.host.count == host.name.count else { continue }
      if host.name.hasPrefix(ignoringCase: match.pointee.host), isWanted(match) { return match }
    }
    return nil
  }
}
