// The counters as the workers' threads see them: tables striped by key, each behind its own lock, and one exchange for the loop that has
// the socket. All decisions are the heart's.
import Runtime
import Synchronization

/// Counters that any thread may consume from.
public final class SharedCounters: Sendable {
  private final class Stripe: Sendable {
    let table: Locked<CounterTable>
    init(_ limits: CounterLimits) { table = Locked(CounterTable(limits: limits)) }
  }

  /// The tables as one store, for the exchange.
  private struct Stripes: CounterStore {
    let all: [Stripe]
    let mask: Int
    let quotas: SharedQuotas

    @inline(__always)
    func stripe(_ key: UInt64) -> Stripe {
      // The index of a table uses the low bits of the mixed key, this its high ones.
      all[Int(truncatingIfNeeded: StableHash.avalanche(key) >> 48) & mask]
    }

    func setMembers(_ list: [CounterMember], me: MemberID, now: UInt64) -> [Int] {
      var added: [Int] = []
      for stripe in all { added = stripe.table.withLock { $0.setMembers(list, me: me, now: now) } }
      return added
    }

    func setReady(_ id: MemberID, _ isReady: Bool) {
      for stripe in all { stripe.table.withLock { $0.setReady(id, isReady) } }
    }

    func merge(_ fact: CounterFact, from sender: CounterMember, now: UInt64) -> CounterMerge {
      stripe(fact.key).table.withLock { $0.merge(fact, from: sender, now: now) }
    }

    func collect(now: UInt64, budget: inout Int, emit: (Int, borrowing CounterFact) -> Int) {
      for stripe in all { stripe.table.withLock { $0.collect(now: now, budget: &budget, emit: emit) } }
    }

    func decide(_ question: CounterQuestion, now: UInt64, mode: CounterMode) -> CounterDecision {
      if let quota = question.quota { return quotas.consume(question.key, cost: question.cost, quota, now: now, mode: mode).decision }
      return stripe(question.key).table.withLock { $0.decide(question, now: now, mode: mode) }
    }

    func noteAnswer(_ key: UInt64, _ decision: CounterDecision?, cost: UInt32, now: UInt64) {
      stripe(key).table.withLock { $0.noteAnswer(key, decision, cost: cost, now: now) }
    }

    func noteInterest(_ key: UInt64, of sender: CounterMember) { stripe(key).table.withLock { $0.noteInterest(key, of: sender) } }

    func standIn(for silent: MemberID, _ key: UInt64) -> CounterStandIn { stripe(key).table.withLock { $0.standIn(for: silent, key) } }

    func setStarting(_ isStarting: Bool) { for stripe in all { stripe.table.withLock { $0.setStarting(isStarting) } } }

    var isEmpty: Bool { all.allSatisfy { $0.table.withLock { $0.isEmpty } } }

    var nextFlush: UInt64 { all.reduce(.max) { min($0, $1.table.withLock { $0.nextFlush }) } }
  }

  private let stripes: Stripes
  /// What holds for days.
  public let quotas: SharedQuotas
  private let exchange: Locked<CounterExchange>
  /// The earliest flush that the loop knows of.
  private let flushAt = Atomic<UInt64>(.max)
  private let wake: @Sendable () -> Void
  private let time: any TimeSource
  /// When the loop did last what was due.
  private let advancedAt = Atomic<UInt64>(0)

  /// - Parameters:
  ///   - me: this node.
  ///   - stripes: tables; a power of two. Their limits on keys and rows are parts of those given.
  ///   - time: tells a clock that was set back from a thread that is late.
  ///   - wake: called on the consuming thread when the loop has to flush earlier than it was told.
  /// - Precondition: `stripes` is a power of two.
  public init(
    _ me: MemberID, limits: CounterLimits = CounterLimits(), stripes count: Int = 16, time: any TimeSource = SystemTime(),
    wake: @escaping @Sendable () -> Void = {}
  ) {
    precondition(count > 0 && count & (count - 1) == 0, "\(count) stripes are not a power of two")
    quotas = SharedQuotas(me, wake: wake)
    stripes = Stripes(all: (0..<count).map { _ in Stripe(limits) }, mask: count - 1, quotas: quotas)
    exchange = Locked(CounterExchange(me, limits: limits))
    (self.wake, self.time) = (wake, time)
  }

  /// Consumes from a limit: see `CounterTable.consume`. Any thread.
  public func consume(
    _ key: UInt64, cost: UInt32 = 1, policy: CounterPolicy, now: UInt64, mode: CounterMode = .normal
  ) -> CounterDecision {
    let (decision, due) = stripes.stripe(key).table.withLock { table in
      var now = now
      if now &+ CounterTable.setBackMin < table.clock { beginAnewIfSetBack(&table) }
      // A thread that has yet to notice must not take the table ahead again.
      if now > table.clock &+ CounterTable.setBackMin { now = min(now, time.wall().nanoseconds) }
      return (table.consume(key, cost: cost, policy: policy, now: now, mode: mode), table.nextFlush)
    }
    if due < flushAt.load(ordering: .relaxed) {
      flushAt.store(due, ordering: .relaxed)
      wake()
    }
    return decision
  }

  @inline(never)
  private func beginAnewIfSetBack(_ table: inout CounterTable) {
    let now = time.wall().nanoseconds
    if now &+ CounterTable.setBackMin < table.clock { table.beginAnew(now: now) }
  }

  /// Consumes from a quota: see `QuotaBook.consume`. Any thread.
  public func consume(_ key: UInt64, cost: UInt32 = 1, quota: QuotaTerms, now: UInt64) -> CounterDecision {
    let (verdict, decision) = quotas.consume(key, cost: cost, quota, now: now, mode: .normal)
    guard verdict == .ask else { return decision }
    if let owner = stripes.stripe(key).table.withLock({ $0.decider(of: key) }) {
      var question = decision
      question.verdict = .ask(owner)
      return question
    }
    return quotas.consume(key, cost: cost, quota, now: now, mode: .local).decision
  }

  /// Units left under a key; nil where nothing is known of it. Any thread.
  public func level(of key: UInt64, now: UInt64) -> Double? { stripes.stripe(key).table.withLock { $0.level(of: key, now: now) } }

  /// Asks an owner, as `consume` said to: see `CounterExchange.ask`. Any thread; the effects are the loop's to carry out.
  public func ask(
    _ owner: MemberID, _ key: UInt64, cost: UInt32 = 1, policy: CounterPolicy, quota: QuotaTerms? = nil, patience: UInt64 = 20_000_000,
    now: UInt64
  ) -> (id: UInt64, effects: [CounterEffect]) {
    var store = stripes
    return exchange.withLock { $0.ask(owner, key, cost: cost, policy: policy, quota: quota, patience: patience, &store, now: now) }
  }

  /// Takes a new list of live members. The loop.
  public func setMembers(_ list: [CounterMember], now: UInt64) {
    var store = stripes
    exchange.withLock { $0.setMembers(list, &store, now: now) }
  }

  /// Takes what came. The loop.
  public func receive(_ part: CounterPart, _ body: [UInt8], from sender: CounterMember, now: UInt64) -> [CounterEffect] {
    var store = stripes
    return exchange.withLock { exchange in
      // SAFETY: the buffer lives as long as the call, and nothing keeps it.
      body.withUnsafeBytes { exchange.receive(part, $0, from: sender, &store, now: now) }
    }
  }

  /// Does what is due. The loop, at the time that the last call returned, or when woken.
  /// - Returns: what to send, and when to come again, wall nanoseconds.
  public func advance(now: UInt64) -> (effects: [CounterEffect], next: UInt64) {
    var store = stripes
    let isSetBack = now &+ CounterTable.setBackMin < advancedAt.exchange(now, ordering: .relaxed)
    if isSetBack {
      for stripe in stripes.all { stripe.table.withLock { if now &+ CounterTable.setBackMin < $0.clock { $0.beginAnew(now: now) } } }
    }
    let (effects, next) = exchange.withLock { exchange in
      let decided = isSetBack ? exchange.beginAnew(&store, now: now) : []
      return (decided + exchange.advance(&store, now: now), exchange.nextDeadline(store))
    }
    flushAt.store(next, ordering: .relaxed)
    // What was consumed since the deadline was computed saw the old time and woke nobody.
    return (effects, min(next, stripes.nextFlush))
  }

  /// Summed over all tables.
  public var tableStatistics: CounterTableStatistics {
    stripes.all.reduce(into: CounterTableStatistics()) { sum, stripe in sum.add(stripe.table.withLock { $0.statistics }) }
  }

  public var statistics: CounterExchangeStatistics { exchange.withLock { $0.statistics } }

  /// Looks at some keys of each table, to forget those that equal new ones. The loop, about every second.
  public func sweep(visits: Int, now: UInt64) {
    for stripe in stripes.all { stripe.table.withLock { $0.sweep(visits: visits, now: now) } }
  }
}
