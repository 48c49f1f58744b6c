// The counts, sampled requests and limited addresses of one web ACL on this node. They outlive changes to its rules.
import APIModel
import Runtime
import Telemetry

public final class WebACLActivity: Sendable {
  /// The requests that one rule has treated in one way.
  public struct Counter: Hashable, Sendable {
    /// A rule's name, `RULE/INNER` for a rule in a group, or `defaultRule` or `allRules`.
    public let rule: String
    let metric: String
    var hasMetrics: Bool
    /// For a rule in a group: the group's name.
    public var group: String?
    public var isManaged: Bool = false
    public var outcome: FirewallMetric = .allowed
  }

  public struct Sample: Sendable {
    let counter: Int
    /// The metric names by which `GetSampledRequests` finds it.
    public let metrics: [String]
    public let weight: UInt64
    public let request: ObservedRequest
    public let overriddenAction: String?
  }

  private struct Cell {
    var total: UInt64 = 0
    var totalAtSample: UInt64 = 0
    /// The second from which on the whole burst of samples is available again.
    var refilledAt: UInt64 = 0
  }

  /// Each worker counts in its own, so that its lock is not contended.
  private final class Lane: Sendable {
    let cells: Locked<[Cell]> = Locked([])
  }

  private struct State {
    var counters: [Counter] = []
    var indices: [Counter: Int] = [:]
    var reported: [Int: UInt64] = [:]
    var samples: [Int: [Sample]] = [:]
    var sampleCount: Int = 0
    /// By rule and address: the second at which it no longer counts as limited.
    var limited: [[String]: UInt64] = [:]
    var limitedPrunedAt: UInt64 = 0
  }

  static let allRules: String = ""
  public static let defaultRule: String = "Default_Action"
  /// For each counter. A worker takes this many at once, and then one a second.
  private static let samplesMax: Int = 100
  private static let allSamplesMax: Int = 1_000
  private static let sampleSeconds: UInt64 = 3 * 3_600
  private static let limitedMax: Int = 10_000

  public let name: String
  let region: String
  private let lanes: [Lane] = (0..<64).map { _ in Lane() }
  private let state: Locked<State> = Locked(State())

  init(_ acl: WebACL) { (name, region) = (acl.name, String(acl.arn.split(separator: ":").dropFirst(3).first ?? "")) }

  func index(of counter: Counter) -> Int {
    state.withLock { state in
      if let known = state.indices[counter] { return known }
      state.indices[counter] = state.counters.count
      state.counters.append(counter)
      return state.counters.count - 1
    }
  }

  // MARK: On a worker

  /// - Parameter second: of a monotonic clock. Nil takes no sample.
  /// - Returns: the weight of the sample to take, or 0.
  @discardableResult
  func count(_ index: Int, worker: Int, samplingAt second: UInt64? = nil) -> UInt64 {
    lanes[worker & 63].cells.withLock { cells in
      while cells.count <= index { cells.append(Cell()) }
      cells[index].total += 1
      guard let second, cells[index].refilledAt < second + UInt64(WebACLActivity.samplesMax) else { return 0 }
      let (total, weight): (UInt64, UInt64) = (cells[index].total, cells[index].total - cells[index].totalAtSample)
      cells[index] = Cell(total: total, totalAtSample: total, refilledAt: max(cells[index].refilledAt, second) + 1)
      return weight
    }
  }

  func add(_ sample: Sample) {
    state.withLock { state in
      state.samples[sample.counter, default: []].append(sample)
      let isFull: Bool = state.samples[sample.counter, default: []].count > WebACLActivity.samplesMax
      guard isFull || state.sampleCount == WebACLActivity.allSamplesMax else { return state.sampleCount += 1 }
      // A busy rule must not push out the samples of a rare one.
      if let largest = state.samples.max(by: { $0.value.count < $1.value.count })?.key { state.samples[largest]?.removeFirst() }
    }
  }

  func noteLimited(_ address: String, rule: String, seconds: Int) {
    let now: UInt64 = WebACLActivity.now
    state.withLock { state in
      if now > state.limitedPrunedAt + 10 { (state.limited, state.limitedPrunedAt) = (state.limited.filter { $0.value > now }, now) }
      if state.limited.count < WebACLActivity.limitedMax { state.limited[[rule, address]] = now + UInt64(seconds) }
    }
  }

  // MARK: Reading

  private static var now: UInt64 { SystemTime().wall().nanoseconds / 1_000_000_000 }

  public var totals: [(counter: Counter, requests: UInt64)] {
    var all: [(counter: Counter, requests: UInt64)] = state.withLock { $0.counters }.map { ($0, 0) }
    for lane in lanes { lane.cells.withLock { for (index, cell) in zip(0..<all.count, $0) { all[index].requests += cell.total } } }
    return all
  }

  /// What was counted since the last call. Only one thread calls it.
  func takeCounts() -> [(counter: Counter, requests: UInt64)] {
    let all: [(counter: Counter, requests: UInt64)] = totals
    return state.withLock { state in
      all.enumerated().compactMap { index, entry in
        let before: UInt64 = state.reported.updateValue(entry.requests, forKey: index) ?? 0
        return entry.requests > before ? (entry.counter, entry.requests - before) : nil
      }
    }
  }

  public var samples: [(counter: Counter, sample: Sample)] {
    let oldest: UInt64 = (WebACLActivity.now - WebACLActivity.sampleSeconds) * 1_000_000_000
    return state.withLock { state in
      state.samples.values.joined().filter { $0.request.time.nanoseconds >= oldest }.map { (state.counters[$0.counter], $0) }
    }
  }

  public var limited: [JSONValue] {
    let now: UInt64 = WebACLActivity.now
    return state.withLock { $0.limited }.filter { $0.value > now }.keys.map { ["rule": .string($0[0]), "address": .string($0[1])] }
  }
}
