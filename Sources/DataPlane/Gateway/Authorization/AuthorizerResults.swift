// The node's cache of what functions and endpoints have decided. Concurrent misses of one key share one call.
import Auth
import Runtime

/// What a call to an authorizer's function or endpoint came to.
enum AuthorizerResult: Sendable {
  case token(VerifiedToken)
  case rejectedToken(TokenRejection)
  /// If a Lambda authorizer returned a policy, it is attached to the identity, and the route's next check evaluates it.
  case allowed(CallerIdentity)
  /// Allowed, with header lines that set cookies. They are only for the request that caused the call.
  case refreshed(CallerIdentity, cookieLines: [UInt8])
  case forbidden
  case unauthorized
  /// An endpoint's refusal, which goes to the client.
  case response(GatewayAnswer)
  /// The reason is for logs.
  case failed(String)

  /// The result for the cache, and for requests that have joined the call.
  fileprivate var shared: AuthorizerResult { if case .refreshed(let identity, _) = self { .allowed(identity) } else { self } }
}

final class AuthorizerResults: Sendable {
  typealias Waiter = @Sendable (AuthorizerResult) -> Void

  /// A call in flight.
  struct Call: Sendable {
    fileprivate let key: [UInt8]
    fileprivate let number: UInt64
  }

  enum Lookup: Sendable {
    case cached(AuthorizerResult)
    /// The waiter gets the result of a call that is already in flight.
    case joined
    /// The caller must make the call and then `finish` it.
    case started(Call)
    case overloaded
  }

  private struct Entry: Sendable {
    let result: AuthorizerResult
    let expiry: MonotonicTime
  }

  /// SAFETY: (@unchecked Sendable) the cache is a value type of Sendable entries.
  private struct State: @unchecked Sendable {
    var cache: BoundedCache<Entry> = BoundedCache(bytesMax: AuthorizerResults.bytesMax)
    /// The calls that later requests may join. A flush empties it, so results from before are neither joined nor stored.
    var joinable: [[UInt8]: UInt64] = [:]
    var waiters: [UInt64: [Waiter]] = [:]
    var lastNumber: UInt64 = 0
  }

  static let bytesMax: Int = 32 << 20
  static let callsMax: Int = 10_000
  static let waitersPerCallMax: Int = 10_000

  private let hashKey: KeyedHash.Key = KeyedHash.Key(low: .random(in: 0...(.max)), high: .random(in: 0...(.max)))
  private let state: Locked<State> = Locked(State())

  /// - Parameters:
  ///   - key: nil for a result that is neither cached nor shared.
  ///   - makeWaiter: called only if the result is `joined` or `started`.
  func lookUp(_ key: [UInt8]?, makeWaiter: () -> Waiter) -> Lookup {
    let (hash, now): (UInt64, MonotonicTime) = (hash(key ?? []), SystemTime().monotonic())
    return state.withLock { state in
      if let key {
        if let entry = key.withUnsafeBytes({ state.cache.value(for: $0, hash: hash) }), now < entry.expiry { return .cached(entry.result) }
        if let number = state.joinable[key] {
          guard state.waiters[number]?.count ?? 0 < AuthorizerResults.waitersPerCallMax else { return .overloaded }
          state.waiters[number]?.append(makeWaiter())
          return .joined
        }
      }
      guard state.waiters.count < AuthorizerResults.callsMax else { return .overloaded }
      state.lastNumber += 1
      state.waiters[state.lastNumber] = [makeWaiter()]
      if let key { state.joinable[key] = state.lastNumber }
      return .started(Call(key: key ?? [], number: state.lastNumber))
    }
  }

  /// Gives the result to all waiters. Later calls for the same `call` do nothing.
  /// - Parameter bytes: an estimate of the memory that the result takes.
  func finish(_ call: Call, with result: AuthorizerResult, cachedFor ttl: Duration, bytes: Int) {
    let (hash, now): (UInt64, MonotonicTime) = (hash(call.key), SystemTime().monotonic())
    let waiters: [Waiter] = state.withLock { state in
      if state.joinable[call.key] == call.number {
        state.joinable[call.key] = nil
        let entry: Entry = Entry(result: result.shared, expiry: now + ttl)
        state.cache.removeSome { $0.expiry <= now }
        if ttl > .zero { state.cache.insert(entry, for: call.key, hash: hash, valueBytes: bytes) }
      }
      return state.waiters.removeValue(forKey: call.number) ?? []
    }
    for (index, waiter) in waiters.enumerated() { waiter(index == 0 ? result : result.shared) }
  }

  func removeAll() {
    // The old entries are freed after the lock is released.
    let old: State = state.withLock { state in
      defer { (state.cache, state.joinable) = (BoundedCache(bytesMax: AuthorizerResults.bytesMax), [:]) }
      return state
    }
    withExtendedLifetime(old) {}
  }

  var size: (count: Int, bytes: Int, bytesMax: Int) { state.withLock { ($0.cache.count, $0.cache.bytes, AuthorizerResults.bytesMax) } }

  private func hash(_ key: [UInt8]) -> UInt64 { key.withUnsafeBytes { KeyedHash.hash($0, key: hashKey) } }
}
