// Owns: where to look for other nodes: the seeds of the configuration, their names asked for again and again while nobody is there.
import APIModel
import Config
import Gossip
import Proxy
import Runtime

/// Turns seeds into addresses. Confined to the control worker's thread.
public final class ClusterSeeds {
  /// Between two questions while the node is alone, and while it is not; nanoseconds.
  static let restlessInterval: UInt64 = 2_000_000_000
  static let restfulInterval: UInt64 = 30_000_000_000

  /// How long the addresses that are known wait for those that are not; nanoseconds.
  static let patience: UInt64 = 100_000_000

  private unowned let worker: Worker
  private let resolver: NameResolver
  private let found: ([SocketAddress], _ isComplete: Bool) -> Void
  private var seeds: [Seed] = []
  /// The last answer for each seed; a name that cannot be resolved now keeps what it had.
  private var answers: [[SocketAddress]] = []
  /// Whether a seed is being asked for. A name server that is slow, or gone, holds up its own names and no others.
  private var isOpen: [Bool] = []
  /// Grows with each list of seeds: answers to an older one are nobody's.
  private var edition = 0
  private var alarm: UInt64 = 0
  private var handOver: UInt64?

  /// A seed as it is written: `host:port`, `dns:name:port`, or `dns:_service._proto.name` whose records bring the port.
  struct Seed: Equatable {
    var name: String
    var port: UInt16
    var kind: ResolveKind

    init?(_ text: String) {
      let rest = text.hasPrefix("dns:") ? String(text.dropFirst(4)) : text
      guard let place = try? HostPort.parse(rest) else { return nil }
      name = place.host
      port = place.port
      kind = rest.hasPrefix("_") ? .service : .address
    }
  }

  /// - Parameters:
  ///   - servers: as for `NameResolver`.
  ///   - found: called with all addresses that are known, and whether each seed has been answered for, one way or the other.
  init(worker: Worker, servers: String? = nil, found: @escaping ([SocketAddress], _ isComplete: Bool) -> Void) {
    self.worker = worker
    self.found = found
    resolver = NameResolver(worker: worker, servers: servers)
  }

  /// Asks for these seeds now, and again from time to time.
  func seek(_ texts: [String], isAlone: @escaping () -> Bool) {
    seeds = texts.compactMap { Seed($0) }
    answers = seeds.map { _ in [] }
    isOpen = seeds.map { _ in false }
    edition += 1
    ask(isAlone)
  }

  /// The nodes that the seeds name, each once.
  public struct Answers: Sendable {
    public var addresses: [SocketAddress] = []
    /// The names that have no address yet.
    public var unresolved: [String] = []
  }

  /// A name with both IPv4 and IPv6 addresses lists each node twice, so only one family counts.
  func nodes(prefersIPv4: Bool) -> Answers {
    let addresses: [SocketAddress] = answers.flatMap { all in
      all.contains { $0.isIPv4 == prefersIPv4 } ? all.filter { $0.isIPv4 == prefersIPv4 } : all
    }
    return Answers(
      addresses: Set(addresses).sorted { $0.description < $1.description },
      unresolved: zip(seeds, answers).filter(\.1.isEmpty).map(\.0.name))
  }

  func stop() {
    worker.cancel(alarm: alarm)
    if let handOver { worker.cancel(alarm: handOver) }
    resolver.stop()
    seeds = []
  }

  private func ask(_ isAlone: @escaping () -> Bool) {
    worker.cancel(alarm: alarm)
    if seeds.isEmpty { return found([], true) }
    let current = edition
    for (i, seed) in seeds.enumerated() where !isOpen[i] {
      isOpen[i] = true
      resolver.resolve(seed.name, port: seed.port, kind: seed.kind) { [weak self] answer in
        guard let self, current == edition else { return }
        isOpen[i] = false
        if case .success(let resolution) = answer { answers[i] = resolution.endpoints.map(\.address) }
        answered()
      }
    }
    let interval = isAlone() ? ClusterSeeds.restlessInterval : ClusterSeeds.restfulInterval
    alarm = worker.after(interval) { [weak self] in self?.ask(isAlone) }
  }

  /// Tells all addresses together, or, when some are long in coming, those that are here.
  private func answered() {
    if !isOpen.contains(true) {
      if let handOver { worker.cancel(alarm: handOver) }
      tell()
    } else if handOver == nil {
      handOver = worker.after(ClusterSeeds.patience) { [weak self] in self?.tell() }
    }
  }

  private func tell() {
    handOver = nil
    found(Array(answers.joined()), !isOpen.contains(true))
  }
}
