// Owns the way of finished minutes out of the house: each node writes its own as embedded metrics, and one node of the cluster sends those
// of all to CloudWatch. Minutes are kept on disk anyway, so that nothing waits in memory while the service is away.
import AWSWire
import ClusterServices
import Config
import Dispatch
import Foundation
import Gateway
import Glibc
import Gossip
import Logs
import Observability
import Proxy
import Runtime
import Telemetry

/// SAFETY: (@unchecked Sendable) what changes is used on the recorder's queue only, or behind a lock.
public final class MetricExport: @unchecked Sendable {
  /// The register's name for the last minute that CloudWatch has.
  static let registerName = Array("metrics/sent".utf8)
  /// And for the nodes that know where to send, eight bytes each.
  public static let sendersName = registerName + Array("-by".utf8)
  /// Seconds after its end at which a minute is sent: by then all nodes have counted it.
  private static let delay: UInt64 = 10
  /// As many as CloudWatch takes into the past (PutMetricData: two weeks), and into one request.
  private static let minutesMax: UInt32 = 14 * 24 * 60 - 30
  private static let minutesPerTurn: UInt32 = 30
  private static let sendersMax = 8
  private static let dataMax = 1000
  private static let valuesMax = 150
  private static let patience: UInt64 = 10_000_000_000

  /// Where the service is, as the snapshot that is served by has it.
  private struct Target: Sendable {
    let settings: Configuration.CloudWatch
    /// Nil if the settings have keys.
    let provider: CredentialProvider?
    let upstream: Int
    let name: String
  }

  private struct Shared {
    var target: Target?
    /// Created when settings without keys are first used.
    var provider: CredentialProvider?
    var loop: GossipLoop?
    var entry: RegisterEntry?
    var senders: RegisterEntry?
    /// The last minute that CloudWatch has, whichever node has sent it.
    var sent: UInt32?
    /// Whether this node knows what the others have sent.
    var hasBegun = false
  }

  private let shared = Locked(Shared())
  private let recorder: TrafficRecorder
  private let cache: CacheService
  private let workers: [Worker]
  private let node: String
  private let log: NodeLog
  private let time: any TimeSource
  private let namespace: String
  private let logGroup: String
  private let sink: MetricSink?
  /// The last minute that was written as embedded metrics.
  private var written: UInt32
  private var hasSinkFailed = false
  private var isSending = false
  /// The last minute that counts as sent, should the disk not say.
  private var noted: UInt32?
  /// What the service has taken of minutes that it does not have whole yet.
  private var taken: Set<MinuteKey> = []
  private var failures: UInt64 = 0
  /// The reason that was logged last. A failure is logged again when its reason changes.
  private var lastReason: String?
  /// How often in a row some node did not say what it knows.
  private var silences = 0
  private var waitsUntil: UInt64 = 0
  private var clock = ClockLeap()
  private var handover: SenderHandover = SenderHandover()
  /// What was noted as sent behind this minute was noted by a clock that ran ahead.
  private var doubted: UInt32?

  public init(
    _ settings: Configuration.Metrics, _ recorder: TrafficRecorder, _ cache: CacheService, workers: [Worker], node: String, log: NodeLog,
    time: any TimeSource = SystemTime()
  ) {
    (self.recorder, self.cache, self.workers, self.node, self.log, self.time) = (recorder, cache, workers, node, log, time)
    (namespace, logGroup) = (settings.namespace, settings.logGroup)
    sink = settings.embedded.flatMap { MetricDestination($0) }.map { MetricSink($0) }
    written = max(UInt32(time.wall().nanoseconds / 60_000_000_000), 1) - 1
  }

  /// Takes over where the service is to be reached.
  /// - Parameter upstreams: of the snapshot, by name.
  public func use(_ settings: Configuration.CloudWatch?, upstreams: [String]) {
    let target = settings.flatMap { settings -> Target? in
      let name = settings.endpoint.server.name
      return upstreams.firstIndex(of: name).map { Target(settings: settings, provider: provider(for: settings), upstream: $0, name: name) }
    }
    shared.withLock { $0.target = target }
  }

  private func provider(for settings: Configuration.CloudWatch) -> CredentialProvider? {
    guard settings.credentials == nil else { return nil }
    return shared.withLock { [log] shared in
      shared.provider =
        shared.provider
        ?? CredentialProvider(environment: ProcessInfo.processInfo.environment, defaultRegion: settings.region) {
          log.warning("the CloudWatch export cannot refresh its credentials", ["reason": .string($0)])
        }
      return shared.provider
    }
  }

  public func join(_ loop: GossipLoop) {
    shared.withLock { $0.loop = loop }
    for entry in loop.registered(prefix: MetricExport.registerName) { hear(entry) }
  }

  public func hear(_ entry: RegisterEntry) {
    if entry.name == MetricExport.sendersName {
      shared.withLock { shared in if shared.senders.map({ entry.overrides($0) }) ?? true { shared.senders = entry } }
    }
    guard entry.name == MetricExport.registerName else { return }
    shared.withLock { shared in
      if shared.entry.map({ entry.overrides($0) }) ?? true { (shared.entry, shared.sent) = (entry, MetricExport.minute(entry.value)) }
    }
  }

  /// Seconds of finished minutes that CloudWatch does not have; nil where nothing is sent there, or nothing is known yet. From any thread.
  public var secondsBehind: Int? {
    let now = UInt32(time.wall().nanoseconds / 60_000_000_000)
    return shared.withLock { $0.target == nil ? nil : $0.sent }.map { sent in sent + 1 < now ? Int(now - 1 - sent) * 60 : 0 }
  }

  /// From now on this node may send for all: it has heard what the others know.
  public func begin() { shared.withLock { $0.hasBegun = true } }

  public func close() {
    shared.withLock { ($0.loop, $0.target) = (nil, nil) }
    shared.withLock { $0.provider }?.shutdown()
  }

  // MARK: on the recorder's queue

  /// Every other second, when the counters have been looked at.
  public func turn() {
    let now = time.wall().nanoseconds / 1_000_000_000
    let minute = UInt32(now / 60)
    if let left = clock.read(minute) {
      log.warning("the clock was ahead and has been corrected; metrics resume from the minute before the jump")
      (written, waitsUntil, doubted) = (min(written, left), 0, left)
    }
    if !isSending, let left = doubted.take(), let noted, noted > left { note(left) }
    // A minute that ended after the recorder read the counters is still incomplete.
    if let sink { write(to: sink, through: max(min(minute, recorder.openMinute), 1) - 1) }
    let (target, entry, hasBegun) = shared.withLock { ($0.target, $0.entry, $0.hasBegun) }
    guard hasBegun, isEnlisted(canSend: target != nil), let target else { return }
    guard cache.placement == nil || handover.maySend(isSender: isSender, now: time.monotonic()) else { return }
    guard now % 60 >= MetricExport.delay, now >= waitsUntil, !isSending else { return }
    // What is kept by the hour alone cannot be sent by the minute.
    let oldest = max(minute - min(minute, MetricExport.minutesMax), recorder.firstMinute)
    guard let sent = entry.flatMap({ MetricExport.minute($0.value) }) ?? recorder.sent ?? noted else {
      // What there was before anything was ever sent is the past's, also when the first attempt fails.
      return note(minute - 2)
    }
    shared.withLock { $0.sent = sent }
    let first = max(sent + 1, oldest)
    if first < minute { send(first, through: min(minute - 1, first + MetricExport.minutesPerTurn - 1), to: target) }
  }

  /// The node ends: what it has counted of the minute that goes on is written now, the rest of it by whoever runs next.
  public func end() {
    guard let sink else { return }
    hasSinkFailed = false
    write(to: sink, through: UInt32(time.wall().nanoseconds / 60_000_000_000))
    // A connection takes a moment; whoever does not answer is not waited for any longer.
    for _ in 0..<100 where sink.isConnecting {
      usleep(20_000)
      _ = sink.flush()
    }
  }

  /// Whether this node sends for all: the first in rank of those that live and can.
  private var isSender: Bool {
    guard let placement = cache.placement else { return true }
    let senders = senders
    return placement.rank(MetricExport.registerName, count: placement.members.count).first { senders.contains($0.node) }?.node
      == placement.me
  }

  private var senders: [UInt64] {
    let bytes = shared.withLock { $0.senders?.value } ?? []
    return stride(from: 0, to: bytes.count - 7, by: 8).map { bytes[$0..<$0 + 8].reduce(0) { $0 << 8 | UInt64($1) } }
  }

  /// Whether the others have been told if this node can send; if not, they are now. Whose word is overwritten says it again.
  private func isEnlisted(canSend: Bool) -> Bool {
    let (loop, entry) = shared.withLock { ($0.loop, $0.senders) }
    guard let loop, let placement = cache.placement, senders.contains(placement.me) != canSend else { return true }
    let there = Set((placement.members + placement.leaving).map(\.node))
    let others = senders.filter { $0 != placement.me && there.contains($0) }
    if canSend && others.count >= MetricExport.sendersMax { return true }
    let value = (others + (canSend ? [placement.me] : [])).flatMap { withUnsafeBytes(of: $0.bigEndian, Array.init) }
    if let written = try? RegisterWrite.write(MetricExport.sendersName, value, over: entry, by: loop, after: .zero) { hear(written) }
    return false
  }

  private func write(to sink: MetricSink, through last: UInt32) {
    if written < last {
      let minutes = recorder.ownMinutes(from: written + 1, through: last)
      let lines = minutes.map {
        EmbeddedMetrics.line($0.series, $0.count, minute: $0.minute, namespace: namespace, group: logGroup, node: node) + "\n"
      }
      if !sink.add(lines.joined()) {
        log.error("embedded metrics were dropped: the destination has not accepted earlier ones", ["lines": JSONValue(lines.count)])
      }
      written = last
    }
    // An attempt may take a moment, for which the queue is not there for others.
    if hasSinkFailed && !sink.isConnecting && time.wall().nanoseconds / 1_000_000_000 % 30 > 1 { return }
    let fault = sink.flush()
    if let fault, !hasSinkFailed { log.error("embedded metrics cannot be written; trying again", ["reason": .string(fault)]) }
    hasSinkFailed = fault != nil
  }

  // MARK: CloudWatch

  private func send(_ first: UInt32, through last: UInt32, to target: Target) {
    isSending = true
    recorder.series { [self] known in
      let series = Dictionary(known.filter { $0.lastMinute >= first }.map { ($0.series.number, $0.series) }) { first, _ in first }
      recorder.find(series: Array(series.keys), from: first, through: last) { [self] found in
        // Who is silent may know what nobody else does; after a while it is gone.
        if !found.silent.isEmpty && silences < 3 {
          silences += 1
          return ended("no answer from \(found.silent.joined(separator: ", "))", last)
        }
        silences = 0
        let nobody = TrafficOrigin(node: 0, life: 0)
        let parts = Dictionary(grouping: found.minutes) { MinuteKey(series: $0.key.series, minute: $0.key.minute, origin: nobody) }
        let ordered = parts.sorted { ($0.key.minute, $0.key.series) < ($1.key.minute, $1.key.series) }
        var batches: [Batch] = []
        for (key, parts) in ordered where !taken.contains(key) {
          guard let series = series[key.series] else { continue }
          let count = TrafficCount(ofCluster: parts, kind: series.kind)
          let data = MetricDatum.all(series, count, valuesMax: MetricExport.valuesMax).map { $0.value(series, minute: key.minute) }
          if (batches.last?.count ?? .max) > MetricExport.dataMax - data.count { batches.append(Batch()) }
          batches[batches.count - 1].keys.append(key)
          batches[batches.count - 1].data.append(data)
        }
        put(batches[...], to: target, last)
      }
    }
  }

  /// What goes in one request.
  private struct Batch: Sendable {
    var keys: [MinuteKey] = []
    /// Of each key.
    var data: [[JSONValue]] = []
    var count: Int { data.reduce(0) { $0 + $1.count } }

    /// Itself where it is of one minute of one series.
    var halves: [Batch] {
      if keys.count < 2 { return [self] }
      let half = keys.count / 2
      return [
        Batch(keys: Array(keys[..<half]), data: Array(data[..<half])), Batch(keys: Array(keys[half...]), data: Array(data[half...])),
      ]
    }
  }

  /// Whether the same would be refused again, whatever changes (PutMetricData, "Errors"): not for want of rights, nor for haste.
  private static func isForGood(_ answer: (status: Int, body: [UInt8])) -> Bool {
    let text = String(decoding: answer.body.prefix(1000), as: UTF8.self)
    return answer.status == 413
      || answer.status == 400
        && ["InvalidParameter", "MissingRequiredParameter", "ValidationError", "Serialization"].contains { text.contains($0) }
  }

  /// Sends one request after the other; a minute counts as sent when all of it is through. What was taken is not sent again.
  private func put(_ batches: ArraySlice<Batch>, to target: Target, _ last: UInt32) {
    if batches.isEmpty { return ended(nil, last) }
    if let keys = target.settings.credentials { return put(batches, to: target, last, signedWith: keys) }
    target.provider?.credentials { [self] outcome in
      recorder.queue.async { [self] in
        switch outcome {
        case .success(let credentials): put(batches, to: target, last, signedWith: credentials)
        case .failure(let failure): ended(failure.description, last)
        }
      }
    }
  }

  private func put(_ batches: ArraySlice<Batch>, to target: Target, _ last: UInt32, signedWith credentials: AWSCredentials) {
    let batch: Batch = batches[batches.startIndex]
    let body = JSONValue.object([JSONMember("Namespace", .string(namespace)), JSONMember("MetricData", .array(batch.data.flatMap(\.self)))])
      .serialized()
    let call = ServiceCall(
      target.settings, credentials, operation: "\(CloudWatchQuestion.service.target).PutMetricData", service: "monitoring", body: body,
      at: time.wall())
    call.post(by: workers, upstream: target.upstream, named: target.name, within: MetricExport.patience) { [self] answer in
      recorder.queue.async { [self] in
        guard let answer else { return ended("\(target.name) does not answer", last) }
        if answer.status != 200 {
          let error = ServiceError(status: answer.status, body: answer.body, hiding: [credentials.sessionToken])
          if answer.status == 403 || error.rejectsCredentials { target.provider?.reportRejection() }
          let words: String = "\(target.name) responded with \(error)"
          guard MetricExport.isForGood(answer) else { return ended(words, last) }
          // One of them holds up the others no longer than it takes to find it.
          let rest = batch.halves
          if rest.count > 1 { return put((rest + batches.dropFirst())[...], to: target, last) }
          log.error("CloudWatch permanently rejected a data point; skipping it", ["reason": .string(words)])
        }
        taken.formUnion(batch.keys)
        // Should another node go on, it repeats no minute that is through.
        if let next = batches.dropFirst().first?.keys.first?.minute, next > batch.keys[0].minute { note(next - 1) }
        put(batches.dropFirst(), to: target, last)
      }
    }
  }

  private func ended(_ fault: String?, _ last: UInt32) {
    isSending = false
    guard let fault else {
      if failures > 0 { log.info("metrics reach CloudWatch again") }
      failures = 0
      taken = []
      return note(last)
    }
    defer { lastReason = fault }
    if failures == 0 || fault != lastReason {
      log.warning("cannot send metrics to CloudWatch; they are retained and sent later", ["reason": .string(fault)])
    }
    // 5 s at first, doubled up to 160 s.
    waitsUntil = time.wall().nanoseconds / 1_000_000_000 + 5 << min(failures, 5)
    failures += 1
  }

  /// Whoever sends next begins behind that minute.
  private func note(_ minute: UInt32) {
    noted = minute
    shared.withLock { $0.sent = minute }
    recorder.noteSent(minute)
    let (loop, entry) = shared.withLock { ($0.loop, $0.entry) }
    guard let loop else { return }
    let value = withUnsafeBytes(of: minute.bigEndian) { Array($0) }
    if let written = try? RegisterWrite.write(MetricExport.registerName, value, over: entry, by: loop, after: .zero) { hear(written) }
  }

  private static func minute(_ value: [UInt8]) -> UInt32? { value.count == 4 ? value.reduce(0) { $0 << 8 | UInt32($1) } : nil }
}
