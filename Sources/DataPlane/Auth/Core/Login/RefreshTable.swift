// Makes sure that a refresh token is used once. Providers that rotate them end the whole session at a second use.

/// Remembers the newest state of each session, for requests that still carry an older cookie.
public struct RefreshTable<Waiter> {
  public enum Action: Equatable {
    /// The newest state, or nil if the session has ended. It still needs a refresh if the provider is unavailable.
    case respond(LoginSession?)
    /// `finish` returns the waiter.
    case wait
    /// The same, but the caller must refresh this state and call `finish`.
    case refresh(LoginSession)
  }

  private struct Entry {
    let session: LoginSession?
    /// The generation that was sent to the provider.
    let attempted: Int64
    let retry: Int64
  }

  static var retrySeconds: Int64 { 5 }
  static var waitersMax: Int { 10_000 }

  private var entries: BoundedCache<Entry> = BoundedCache(bytesMax: 32 << 20)
  private var waiters: [UInt64: [Waiter]] = [:]
  private var waiterCount: Int = 0

  public init() {}

  public mutating func begin(_ presented: LoginSession, now: Int64, waiter: Waiter) -> Action {
    var newest: LoginSession = presented
    // SAFETY: the key is empty, because the id alone names an entry.
    if let entry = entries.value(for: UnsafeRawBufferPointer(start: nil, count: 0), hash: presented.id),
      entry.session?.generation ?? entry.attempted >= presented.generation
    {
      guard let session = entry.session, now >= entry.retry else { return .respond(entry.session) }
      newest = session
    }
    guard newest.needsRefresh(now: now), waiterCount < RefreshTable.waitersMax else { return .respond(newest) }
    waiters[newest.id, default: []].append(waiter)
    waiterCount += 1
    return waiters[newest.id]?.count == 1 ? .refresh(newest) : .wait
  }

  public mutating func finish(_ attempt: LoginSession, with result: LoginSession?, now: Int64) -> [Waiter] {
    let retry: Int64 = result?.needsRefresh(now: now) == true ? now + RefreshTable.retrySeconds : now
    let entry: Entry = Entry(session: result, attempted: attempt.generation, retry: retry)
    entries.insert(entry, for: [], hash: attempt.id, valueBytes: 2 * (result?.encoded.count ?? 0))
    let done: [Waiter] = waiters.removeValue(forKey: attempt.id) ?? []
    waiterCount -= done.count
    return done
  }
}
