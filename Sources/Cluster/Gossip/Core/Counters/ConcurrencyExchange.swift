// How nodes tell each other of requests at once: what changed goes to all, each change a few times, since every telling carries whole
// counts. The counts are ConcurrencyTable's; sealing and sockets are the driver's.
import Runtime

/// One node's counts of requests at once and what of them the others have yet to hear.
public struct ConcurrencyExchange: Sendable {
  /// Nanoseconds between two tellings, at least.
  static let tellEvery: UInt64 = 50_000_000
  /// Bytes a second that they may take, all members and what a datagram costs together: what does not fit waits in order.
  static let bytesPerSecond: UInt64 = 500_000
  static let datagramOverhead = 111
  /// Datagrams of one telling, unless there are more members than that.
  static let datagramsAtOnce = 64
  /// How often a change is told: that all are lost happens to one in a million where one datagram in a hundred is.
  static let tellings = 3
  /// Nanoseconds after which all that is in flight is told again.
  static let refreshEvery: UInt64 = 5_000_000_000
  static let bodyBytesMax = 1_200
  /// Ends that are told at once: as many shares as one body takes for sure.
  static let freedMax = 40

  public private(set) var table: ConcurrencyTable
  private var peers: [CounterMember] = []
  /// Keys that are being told, the oldest first.
  private var telling: [UInt64] = []
  /// How often each is still to be told; for look-ups only.
  private var left: [UInt64: Int] = [:]
  /// Keys of which others count a request that has ended: that does not wait for the next telling.
  private var freed: [UInt64] = []
  private var tellAt: UInt64 = 0
  /// When the bytes that were sent last are paid for.
  private var paidAt: UInt64 = 0
  private var refreshAt: UInt64 = 0

  public init(table: ConcurrencyTable = ConcurrencyTable()) { self.table = table }

  /// See `ConcurrencyTable.begin`.
  public mutating func begin(_ key: UInt64, limit: UInt32) -> (isAllowed: Bool, isCounted: Bool) {
    // Who has nobody to tell keeps no news; whoever comes hears all.
    if peers.isEmpty && table.hasChanged { _ = table.takeChanged() }
    return table.begin(key, limit: limit)
  }

  /// See `ConcurrencyTable.end`.
  public mutating func end(_ key: UInt64) {
    if table.end(key) && !peers.isEmpty && freed.count < ConcurrencyExchange.freedMax && !freed.contains(key) { freed.append(key) }
  }

  /// Whether there is something to tell.
  public var hasNews: Bool { !peers.isEmpty && (!telling.isEmpty || table.hasChanged) }

  /// When `advance` has something to do, monotonic nanoseconds.
  public var nextDeadline: UInt64 { peers.isEmpty ? .max : !freed.isEmpty ? paidAt : hasNews ? max(tellAt, paidAt) : refreshAt }

  /// The other members that live; what those who are gone had begun is over.
  public mutating func setMembers(_ list: [CounterMember]) {
    let isAnyNew = list.contains { !peers.contains($0) }
    peers = list
    table.setMembers(list)
    if isAnyNew { tellAll() }
  }

  private mutating func tellAll() {
    for share in table.own { note(share.key, ConcurrencyExchange.tellings) }
  }

  private mutating func note(_ key: UInt64, _ tellings: Int) {
    if telling.count >= table.keysMax && left[key] == nil { return }
    let before = left.updateValue(max(tellings, left[key] ?? 0), forKey: key)
    if before == nil { telling.append(key) }
  }

  /// What each of the other members is to be told now: bodies of parts.
  /// - Parameter now: monotonic nanoseconds.
  public mutating func advance(now: UInt64) -> [[UInt8]] {
    if now >= refreshAt {
      refreshAt = now &+ ConcurrencyExchange.refreshEvery
      table.age()
      for share in table.own where share.begun != share.ended { note(share.key, 1) }
    }
    guard now >= paidAt else { return [] }
    // Neither waits for the other, however many requests end and however much is to be told.
    let bodies = tellFreed() + (now >= tellAt && hasNews ? tell(now) : [])
    let bytes = bodies.reduce(0) { $0 + $1.count + ConcurrencyExchange.datagramOverhead } * peers.count
    paidAt = now &+ UInt64(bytes) * 1_000_000_000 / ConcurrencyExchange.bytesPerSecond
    return bodies
  }

  private mutating func tellFreed() -> [[UInt8]] {
    var writer = ByteWriter()
    for key in freed { table.share(of: key).encode(into: &writer) }
    freed = []
    return writer.count == 0 ? [] : [writer.bytes]
  }

  private mutating func tell(_ now: UInt64) -> [[UInt8]] {
    for key in table.takeChanged() { note(key, ConcurrencyExchange.tellings) }
    let most = max(1, ConcurrencyExchange.datagramsAtOnce / peers.count)
    var bodies: [[UInt8]] = []
    var writer = ByteWriter(limit: ConcurrencyExchange.bodyBytesMax)
    var told = 0
    for key in telling {
      let (share, mark) = (table.share(of: key), writer.count)
      share.encode(into: &writer)
      if writer.isOverflowed {
        writer.rewind(to: mark)
        bodies.append(writer.bytes)
        writer.removeAll()
        if bodies.count == most { break }
        share.encode(into: &writer)
      }
      told += 1
    }
    if writer.count > 0 { bodies.append(writer.bytes) }
    let again = telling[..<told].filter { key in
      let rest = (left[key] ?? 1) - 1
      left[key] = rest > 0 ? rest : nil
      return rest > 0
    }
    telling.removeFirst(told)
    telling += again
    tellAt = now &+ ConcurrencyExchange.tellEvery
    return bodies
  }

  /// Takes what a member told of itself.
  /// - Throws: when the body is not a row of shares; those before the fault count, as each is whole in itself.
  public mutating func receive(_ body: UnsafeRawBufferPointer, from sender: CounterMember) throws(ByteReadError) {
    var reader = ByteReader(body)
    while !reader.isAtEnd { table.merge(try ConcurrencyShare(from: &reader), from: sender) }
  }
}
