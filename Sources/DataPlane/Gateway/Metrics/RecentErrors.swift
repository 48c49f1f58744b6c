// The latest error responses of each route on this node, for operators. It is a sample, so a flood of errors costs little.
import APIModel
import Proxy
import Runtime
import Synchronization

/// One response with a status of 400 or more.
public struct ErrorSample: Sendable {
  public let time: WallTime
  public let series: TrafficSeries
  public let status: Int
  /// The method and the path. The query is left out, because it may hold secrets.
  public let request: String
  /// Empty if the backend chose the status.
  public fileprivate(set) var reason: String
  public let requestID: String
  public let client: String
}

/// SAFETY: (@unchecked Sendable) the table is behind a lock, and `nextSample` holds atomics that live as long as the object.
public final class RecentErrors: @unchecked Sendable {
  /// For each route, of client errors and of server errors.
  public static let samplesMax: Int = 10
  /// Beyond this many lists, the one with the oldest error is dropped.
  private static let listsMax: Int = 2000
  private static let textBytesMax: Int = 300
  private static let intervalNanoseconds: UInt64 = 100_000_000
  private static let slotCount: Int = 4096

  private struct Key: Hashable {
    let series: TrafficSeries
    let isServerError: Bool
  }

  private let table: Locked<[Key: [ErrorSample]]> = Locked([:])
  /// By meter and class of status: a rate limit of one sample per interval, in bursts of `samplesMax` (GCRA).
  private let nextSample: UnsafeMutablePointer<Atomic<UInt64>> = .allocate(capacity: RecentErrors.slotCount)
  private let mask: @Sendable () -> SecretMask

  /// - Parameter mask: hides the secrets that a reason may quote. It is called when samples are read.
  public init(mask: @escaping @Sendable () -> SecretMask = { SecretMask() }) {
    self.mask = mask
    for slot in 0..<RecentErrors.slotCount { (nextSample + slot).initialize(to: Atomic(0)) }
  }

  deinit { nextSample.deallocate() }

  /// The latest first.
  public func latest(_ count: Int, where isWanted: (TrafficSeries) -> Bool) -> [ErrorSample] {
    let samples = table.withLock { $0 }.filter { isWanted($0.key.series) }.flatMap(\.value)
    var latest: [ErrorSample] = Array(samples.sorted { $0.time.nanoseconds > $1.time.nanoseconds }.prefix(count))
    if latest.isEmpty { return [] }
    let mask: SecretMask = self.mask()
    for index in latest.indices {
      // The ellipsis lets the mask recognize the start of a secret at the end of a reason that was cut.
      let reason: String = latest[index].reason
      latest[index].reason = mask.text(reason.utf8.count < RecentErrors.textBytesMax ? reason : reason + "…")
    }
    return latest
  }

  /// - Parameter plan: the one whose meter has counted the exchange.
  @inline(never)
  func record(_ exchange: ExchangeRef, _ plan: RoutePlanRef) {
    let (meter, status, now) = (
      Int(max(exchange.pointee.meter, exchange.pointee.route)), Int(exchange.pointee.status), exchange.pointee.ended
    )
    let slot = nextSample + (2 * meter + (status >= 500 ? 1 : 0)) % RecentErrors.slotCount
    let due = max(now, slot.pointee.load(ordering: .relaxed))
    guard due - now < UInt64(RecentErrors.samplesMax) * RecentErrors.intervalNanoseconds else { return }
    slot.pointee.store(due + RecentErrors.intervalNanoseconds, ordering: .relaxed)
    guard let series = plan.pointee.withRoute(\.listedSeries) else { return }
    let sample = ErrorSample(
      time: SystemTime().wall(), series: series, status: status,
      request: RecentErrors.cut(exchange.methodName.text + " " + exchange.path.text), reason: RecentErrors.cut(exchange.failureSummary),
      requestID: exchange.clientRequestID, client: exchange.clientAddress.hostText)
    let key = Key(series: sample.series, isServerError: status >= 500)
    table.withLock { table in
      if table[key] == nil && table.count >= RecentErrors.listsMax {
        let oldest = table.min { ($0.value.last?.time.nanoseconds ?? 0) < ($1.value.last?.time.nanoseconds ?? 0) }
        if let oldest { table[oldest.key] = nil }
      }
      table[key] = (table[key] ?? []).suffix(RecentErrors.samplesMax - 1) + [sample]
    }
  }

  private static func cut(_ text: String) -> String { String(decoding: text.utf8.prefix(textBytesMax), as: UTF8.self) }
}
