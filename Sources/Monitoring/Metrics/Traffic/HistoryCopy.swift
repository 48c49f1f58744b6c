// One pass over the stored metrics that sends other nodes the hours of which too few of them have a copy.
import APIModel
import Dispatch
import Gateway
import Runtime
import Telemetry

/// Blocks, so it runs neither on a worker nor on the recorder's queue.
///
/// Nodes compare only the series of a whole API, or of all functions. It is sent last, so a node that has it also has the rest.
struct HistoryCopy {
  private static let batchRecordsMax: Int = 4000
  private static let day: UInt32 = 1440

  private let recorder: TrafficRecorder
  private let peers: TrafficPeers
  private let isCancelled: () -> Bool
  /// Nodes are dropped when they fail to respond, are stopping themselves, or run release 0.1.0.
  private var receivers: [CacheMember]
  private(set) var recordsSent: Int = 0

  init(_ recorder: TrafficRecorder, _ peers: TrafficPeers, isCancelled: @escaping () -> Bool) {
    (self.recorder, self.peers, self.isCancelled, receivers) = (recorder, peers, isCancelled, peers.staying)
  }

  /// Copies the newest history first. Returns false if it was cancelled or no node is left to receive it.
  mutating func run(now: UInt32) -> Bool {
    let known: [KnownSeries] = recorder.withStore { $0.series() } ?? []
    let groups: [TrafficSeries: [KnownSeries]] = Dictionary(grouping: known) {
      $0.series.kind == .function ? .allFunctions : TrafficSeries(kind: $0.series.kind, api: $0.series.api)
    }
    let oldest: [TrafficSeries: UInt32] =
      recorder.withStore { store in
        Dictionary(uniqueKeysWithValues: groups.keys.compactMap { head in store.oldestMinute(of: head.number).map { (head, $0) } })
      } ?? [:]
    var end: UInt32 = (now / 60 + 1) * 60
    while let start = oldest.values.min(), end > start {
      // A day of minutes is about as large as two months of hours.
      let first: UInt32 = end - min(end, end > recorder.firstMinute ? HistoryCopy.day : 60 * HistoryCopy.day)
      for (head, members) in groups where oldest[head, default: .max] < end {
        let active: [KnownSeries] = members.filter { $0.lastMinute >= first }
        let ordered: [KnownSeries] = active.filter { $0.series != head } + active.filter { $0.series == head }
        repeat { if isCancelled() || receivers.isEmpty { return false } } while !copy(ordered, head: head.number, in: first...end - 1)
      }
      end = first
    }
    return true
  }

  /// Returns false if it was cancelled or a receiver was dropped, in which case others must take its place.
  private mutating func copy(_ members: [KnownSeries], head: UInt64, in window: ClosedRange<UInt32>) -> Bool {
    let own: [MinuteKey: UInt64] = members.isEmpty ? [:] : stored(head, window).totals
    if own.isEmpty { return true }
    let held: [UInt64: [MinuteKey: UInt64]] = holdings(of: head, in: window)
    receivers.removeAll { held[$0.node] == nil }
    let gaps: [UInt64: Set<MinuteKey>] = HistoryBatch.gaps(own: own, peers: held, copies: TrafficPeers.wardsMax)
    for receiver in receivers {
      guard let hours = gaps[receiver.node] else { continue }
      var batch = HistoryBatch()
      for (index, member) in members.enumerated() {
        if isCancelled() { return false }
        batch.series.append(member)
        batch.append(
          stored(member.series.number, window).filter { hours.contains(MinuteKey(series: head, minute: $0.minute, origin: $0.origin)) })
        guard batch.count >= HistoryCopy.batchRecordsMax || index == members.count - 1 else { continue }
        guard send(batch, to: receiver) else {
          receivers.removeAll { $0 == receiver }
          return false
        }
        recordsSent += batch.count
        batch = HistoryBatch()
      }
    }
    return !receivers.isEmpty
  }

  private func stored(_ series: UInt64, _ window: ClosedRange<UInt32>) -> HistoryBatch {
    recorder.withStore { $0.history(of: series, in: window) } ?? HistoryBatch()
  }

  /// The totals of each receiver that responds.
  private func holdings(of series: UInt64, in window: ClosedRange<UInt32>) -> [UInt64: [MinuteKey: UInt64]] {
    let held: Locked<[UInt64: [MinuteKey: UInt64]]> = Locked([:])
    let group = DispatchGroup()
    for receiver in receivers {
      group.enter()
      peers.ask(receiver, .held(series: series, from: window.lowerBound, through: window.upperBound)) { answer in
        if let answer { held.withLock { $0[receiver.node] = HistoryBatch(hours: answer.minutes).totals } }
        group.leave()
      }
    }
    // Requests have their own timeout, unless the worker that carries them has stopped.
    _ = group.wait(timeout: .now() + .seconds(2))
    return held.withLock { $0 }
  }

  private func send(_ batch: HistoryBatch, to receiver: CacheMember) -> Bool {
    let status: Locked<Int?> = Locked(nil)
    let done = DispatchSemaphore(value: 0)
    peers.send(batch.bytes, to: receiver, seconds: 3) { result in
      status.withLock { $0 = result }
      done.signal()
    }
    _ = done.wait(timeout: .now() + .seconds(4))
    return status.withLock { $0 } == 200
  }
}
