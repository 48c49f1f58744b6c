// Owns the limits of a route as requests meet them: compiled when a snapshot is published, so that a request makes a key, asks for a
// verdict and goes on, without allocating. What is done about a refusal is the caller's.
import APIModel
import Glibc
import Proxy
import Runtime

/// How far a request has come through the limits of its route.
struct ThrottleTally {
  /// What the request counts for.
  let cost: UInt32
  /// Those of the request's snapshot.
  let keys: Unmanaged<KeyTable>
  /// Nil if the route needs no API key.
  let gate: Unmanaged<KeyGate>?
  var verdicts = InlineArray<8, RateVerdict>(repeating: RateVerdict(.allowed))
  /// Limits that have said their word.
  var count = 0
}

/// What the limits of a route say to a request.
enum ThrottleVerdict {
  case pass
  case refuse
  /// Another node decides about a key: `ThrottlePlan.ask` asks it.
  case ask(key: UInt64, decider: UInt64)
}

/// The limits of a route, in the order in which they are asked.
///
/// SAFETY: (@unchecked Sendable) everything is written by `init` and only read afterwards; the pointers live as long as the object.
final class ThrottlePlan: @unchecked Sendable {
  /// More than anybody stacks.
  static let limitsMax = 8

  private struct Entry {
    var limiter: Unmanaged<RateLimiter>
    /// A hash that has taken in what is limited, and goes on with whose request it is.
    var seed: KeyedHash
    /// The key of all requests, where nobody's are told apart.
    var key: UInt64
    var firstPart: Int
    var partCount: Int
    /// Not said of quotas, whose keys are kept on disk.
    var isByKeyAlone: Bool
    var name: UnsafeMutableBufferPointer<UInt8>
    var hasExempt: Bool
    var isDryRun: Bool
    var tellsClients: Bool
  }

  private struct Part {
    enum Kind: UInt8 { case client, header, query, claim, apiKey }
    var kind: Kind
    var ipv4Bits: Int
    var ipv6Bits: Int
    var name: UnsafeMutableBufferPointer<UInt8>
  }

  let limits: [RateLimit]
  /// How many of the first limits count separately in each API and stage.
  private let perStage: Int
  private let limiters: RateLimiters
  private let entries: UnsafeMutableBufferPointer<Entry>
  private let parts: UnsafeMutableBufferPointer<Part>
  private let policy: UnsafeMutableBufferPointer<UInt8>
  /// Bytes of the longest lines.
  private let linesMax: Int

  /// - Precondition: there are 1 to `limitsMax` limits.
  init(_ limits: [RateLimit], perStage: Int = 0, _ limiters: RateLimiters) {
    precondition((1...ThrottlePlan.limitsMax).contains(limits.count), "\(limits.count) limits of one route")
    self.limits = limits
    self.perStage = perStage
    self.limiters = limiters
    var parts: [Part] = []
    let entries = limits.map { limit in
      let first = parts.count
      parts += limit.subjects.map { subject in
        switch subject {
        case .client(let ipv4Bits, let ipv6Bits): Part(kind: .client, ipv4Bits: ipv4Bits, ipv6Bits: ipv6Bits, name: ThrottlePlan.keep(""))
        case .header(let name): Part(kind: .header, ipv4Bits: 0, ipv6Bits: 0, name: ThrottlePlan.keep(name))
        case .query(let name): Part(kind: .query, ipv4Bits: 0, ipv6Bits: 0, name: ThrottlePlan.keep(name))
        case .claim(let name): Part(kind: .claim, ipv4Bits: 0, ipv6Bits: 0, name: ThrottlePlan.keep(name))
        case .apiKey: Part(kind: .apiKey, ipv4Bits: 0, ipv6Bits: 0, name: ThrottlePlan.keep(""))
        }
      }
      let seed = ThrottlePlan.seed(limit, limiters.secret)
      return Entry(
        limiter: .passRetained(limiters.limiter(for: limit)), seed: seed, key: seed.value(), firstPart: first,
        partCount: parts.count - first, isByKeyAlone: limit.subjects == [.apiKey] && limit.quotaPeriod == nil,
        name: ThrottlePlan.keep(limit.name), hasExempt: !limit.exempt.isEmpty, isDryRun: limit.isDryRun,
        tellsClients: limit.tellsClients && !limit.isDryRun)
    }
    self.entries = .allocate(capacity: entries.count)
    _ = self.entries.initialize(from: entries)
    self.parts = .allocate(capacity: parts.count)
    _ = self.parts.initialize(from: parts)
    policy = ThrottlePlan.keep(String(decoding: RateLimitFields.policy(limits.filter { !$0.isDryRun }), as: UTF8.self))
    linesMax = limits.reduce(policy.count + RateLimitFields.linesBytesMax) { $0 + $1.name.utf8.count + RateLimitFields.itemBytesMax }
  }

  /// What a key of a limit begins with. Where clients do not choose whose it is, it needs no secret, and outlives the cluster's keys.
  private static func seed(_ limit: RateLimit, _ secret: KeyedHash.Key) -> KeyedHash {
    let isChosen = limit.quotaPeriod == nil && limit.subjects.contains { $0 != .apiKey }
    var seed = KeyedHash(isChosen ? secret : KeyedHash.Key(low: 0, high: 0))
    seed.add(StableHash.hash(limit.scope))
    seed.add(StableHash.hash(limit.name))
    return seed
  }

  /// The key under which the quota of an API key is counted.
  fileprivate static func key(of quota: RateLimit, for name: String) -> UInt64 {
    var hash = seed(quota, KeyedHash.Key(low: 0, high: 0))
    hash.add(KeyTable.identity(of: name))
    return hash.value()
  }

  deinit {
    for entry in entries {
      entry.limiter.release()
      entry.name.deallocate()
    }
    for part in parts { part.name.deallocate() }
    entries.deallocate()
    parts.deallocate()
    policy.deallocate()
  }

  private static func keep(_ text: String) -> UnsafeMutableBufferPointer<UInt8> {
    let buffer = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: text.utf8.count)
    _ = buffer.initialize(from: text.utf8)
    return buffer
  }

  // MARK: asking

  /// Asks the limits that have not said their word yet. Where it passes or refuses, the response says what is left.
  func judge(_ request: RequestView, _ tally: inout ThrottleTally) -> ThrottleVerdict {
    while tally.count < entries.count {
      let at = tally.count
      if entries[at].hasExempt && isExempt(at, request) {
        tally.verdicts[at] = RateVerdict(.allowed, remaining: .max)
        tally.count &+= 1
        continue
      }
      let key = key(at, request, tally.keys) ^ (at < perStage ? tally.gate?._withUnsafeGuaranteedRef { $0.salt } ?? 0 : 0)
      let verdict = entries[at].limiter._withUnsafeGuaranteedRef { $0.consume(key, cost: tally.cost, now: request.wallTime) }
      if verdict.outcome == .undecided { return .ask(key: key, decider: verdict.decider) }
      if refuses(verdict, key, request, &tally) { return .refuse }
    }
    tell(request, &tally)
    return .pass
  }

  /// Whether the first limit has too little left for anybody to give.
  func isExhausted(_ request: RequestView, cost: UInt32, _ keys: Unmanaged<KeyTable>) -> Bool {
    let key = key(0, request, keys)
    return entries[0].limiter._withUnsafeGuaranteedRef { $0.isExhausted(key, cost: cost) }
  }

  /// Asks the node that decides about a key of the limit that is due.
  func ask(_ decider: UInt64, about key: UInt64, _ tally: ThrottleTally, completion: @escaping @Sendable (RateVerdict) -> Void) {
    entries[tally.count].limiter._withUnsafeGuaranteedRef { $0.ask(decider, key, cost: tally.cost, completion) }
  }

  /// Takes a verdict down; true when it ends the request.
  func refuses(_ verdict: RateVerdict, _ key: UInt64, _ request: RequestView, _ tally: inout ThrottleTally) -> Bool {
    let at = tally.count
    tally.verdicts[at] = verdict
    tally.count &+= 1
    if verdict.isHeld { limiters.hold(request, entries[at].limiter.takeUnretainedValue(), key) }
    if verdict.outcome != .denied { return false }
    limiters.note(key) { [keys = tally.keys, gate = at < perStage ? tally.gate : nil] in
      let scope: String = limits[at].scope + (gate?.takeUnretainedValue().scope ?? "")
      return (scope, limits[at].isDryRun ? "\(limits[at].name) (dry run)" : limits[at].name, subject(at, request, keys))
    }
    if entries[at].isDryRun {
      request.worker.cells.add(limiters.metrics.dryRun)
      return false
    }
    request.worker.cells.add(limiters.metrics.refused)
    tell(request, &tally, isRefused: true)
    return true
  }

  private func isExempt(_ at: Int, _ request: RequestView) -> Bool {
    let address = request.exchange.clientAddress.unmapped
    return limits[at].exempt.contains { $0.contains(address) }
  }

  /// The key that a request is counted under.
  private func key(_ at: Int, _ request: RequestView, _ keys: Unmanaged<KeyTable>) -> UInt64 {
    let entry = entries[at]
    if entry.partCount == 0 { return entry.key }
    // No client chooses what a key is called, so that nobody can aim at a collision.
    if entry.isByKeyAlone { return StableHash.avalanche(entry.key ^ identity(request, keys)) }
    var hash = entry.seed
    for i in entry.firstPart..<(entry.firstPart + entry.partCount) {
      switch parts[i].kind {
      case .client:
        let address = ThrottlePlan.cut(request.exchange.clientAddress.unmapped, parts[i].ipv4Bits, parts[i].ipv6Bits)
        if entry.partCount == 1 && address.isIPv4 { return hash.value(ending: address.ipv4) }
        hash.add(address.high)
        hash.add(address.low)
      case .header: ThrottlePlan.add(request.only(UnsafeBufferPointer(parts[i].name)), to: &hash)
      case .query: ThrottlePlan.add(decoded: request.queryValue(UnsafeBufferPointer(parts[i].name)), to: &hash)
      case .claim: ThrottlePlan.withClaim(String(decoding: parts[i].name, as: UTF8.self), request) { ThrottlePlan.add($0, to: &hash) }
      case .apiKey: hash.add(identity(request, keys))
      }
    }
    return hash.value()
  }

  /// What the request's API key is counted by.
  @inline(__always)
  private func identity(_ request: RequestView, _ keys: Unmanaged<KeyTable>) -> UInt64 {
    keys._withUnsafeGuaranteedRef { keys in
      // Where no key is needed nobody has looked for one yet.
      if request.exchange.pointee.caller < 0 { request.setCaller(keys.find(request.first("x-api-key"), request)) }
      let caller = Int(request.exchange.pointee.caller)
      return caller < 0 ? .max : keys.entries[caller].identity
    }
  }

  /// Behind an authorizer only what it has verified counts. Elsewhere the claim is read from the token unchecked, which allocates.
  @inline(never)
  private static func withClaim<Result>(_ name: String, _ request: RequestView, _ use: (ByteView?) -> Result) -> Result {
    let value: ArraySlice<UInt8>? =
      if let identity = request.exchange.identity {
        identity.claim(name)
      } else {
        request.only("authorization").flatMap { BearerClaim.value(name, in: Array($0.bytes)[...]) }?[...]
      }
    return value.map { $0.withByteView(use) } ?? use(nil)
  }

  /// A value that is missing is none of those that can be sent.
  private static func add(_ value: ByteView?, to hash: inout KeyedHash) {
    if let value { hash.add(value.start, value.count) } else { hash.add(.max) }
  }

  /// The same value counts the same, however it is encoded.
  private static func add(decoded value: ByteView?, to hash: inout KeyedHash) {
    guard let value else { return hash.add(.max) }
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: value.count + 1) { text in
      hash.add(text.baseAddress!, FormText(value.start, value.count).decode(to: text.baseAddress!))
    }
  }

  private static func cut(_ address: SocketAddress, _ ipv4Bits: Int, _ ipv6Bits: Int) -> SocketAddress {
    if address.isIPv4 && ipv4Bits == 32 { return address }
    return AddressRange(address, prefixBits: address.isIPv4 ? ipv4Bits : ipv6Bits)?.first ?? address
  }

  /// Whose requests they are that were refused, for people.
  private func subject(_ at: Int, _ request: RequestView, _ keys: Unmanaged<KeyTable>) -> String {
    limits[at].subjects.map { subject in
      switch subject {
      case .client(let ipv4Bits, let ipv6Bits):
        let address = request.exchange.clientAddress.unmapped
        let isWhole = address.isIPv4 ? ipv4Bits == 32 : ipv6Bits == 128
        let cut = ThrottlePlan.cut(address, ipv4Bits, ipv6Bits).hostText
        return isWhole ? cut : "\(cut)/\(address.isIPv4 ? ipv4Bits : ipv6Bits)"
      case .header(let name): return "\(name): \(ThrottlePlan.shown(name) { request.only($0) })"
      case .query(let name): return "\(name)=\(ThrottlePlan.shown(name) { request.queryValue($0) })"
      case .claim(let name):
        return "claim \(name): " + ThrottlePlan.withClaim(name, request) { value in ThrottlePlan.shown(name) { _ in value } }
      case .apiKey:
        return "API key \(keys.takeUnretainedValue().name(of: request.exchange.pointee.caller) ?? "-")"
      }
    }.joined(separator: ", ")
  }

  private static func shown(_ name: String, _ find: (UnsafeBufferPointer<UInt8>) -> ByteView?) -> String {
    var name = name
    let isSecret = SecretName.matches(name)
    return name.withUTF8 { name in
      find(name).map { value in
        let text = ByteView(value.start, min(value.count, 64)).text
        return isSecret ? ExecutionLines.masked(Array(text.utf8)[...], showing: 4) : Shown.text(text)
      } ?? "-"
    }
  }

  // MARK: telling

  /// Adds what is left to the response, and when to come again.
  private func tell(_ request: RequestView, _ tally: inout ThrottleTally, isRefused: Bool = false) {
    if policy.isEmpty && !isRefused { return }
    var fields = RateLimitFields(UnsafeMutableBufferPointer(start: request.roomForLines(linesMax), count: linesMax))
    if isRefused { fields.addRetryAfter(tally.verdicts[tally.count - 1]) }
    var isFirst = true
    for at in 0..<tally.count where entries[at].tellsClients && tally.verdicts[at].remaining != .max {
      fields.add(UnsafeBufferPointer(entries[at].name), tally.verdicts[at], isFirst: isFirst)
      isFirst = false
    }
    if !isFirst { fields.endLine() }
    fields.add(UnsafeBufferPointer(policy))
    request.addLines(fields.count)
  }
}

extension RateLimit {
  /// What a quota counts an API key's requests under, on all nodes.
  /// - Parameter name: the key's.
  public func key(for name: String) -> UInt64 { ThrottlePlan.key(of: self, for: name) }
}
