// Puts the ready members into DNS: it publishes this node's state, and passes the result to the name server and to the update sender.
import ACME
import ClusterServices
import Config
import DNS
import Gossip
import Observability
import Runtime

/// Any thread may use it.
public final class DNSService: Sendable {
  private struct State {
    var settings: Configuration.DNSSettings?
    var addresses: [SocketAddress] = []
    var server: NameServer?
    var isWithdrawn: Bool = false
    var answer: [SocketAddress] = []
  }

  /// How often `refresh` should be called, in nanoseconds.
  public static let interval: UInt64 = 100_000_000
  private static let entryPrefix: String = "dns/"
  private static let orphanAge: Duration = .seconds(3_600)
  /// Resolvers count a TTL in whole seconds, and a client needs a moment to connect.
  private static let drainMargin: Duration = .seconds(1)

  private let mirror: RegisterMirror
  private let log: NodeLog
  private let publisher: AddressPublisher
  private let state: Locked<State> = Locked(State())

  public init(_ mirror: RegisterMirror, log: NodeLog) { (self.mirror, self.log, publisher) = (mirror, log, AddressPublisher(log: log)) }

  public func use(_ configuration: Configuration) {
    let addresses: [SocketAddress] =
      configuration.dns.map { $0.addresses.isEmpty ? DNSService.guessAddresses(configuration) : $0.addresses } ?? []
    let before: [SocketAddress] = state.withLock { state in
      state.settings = configuration.dns
      return exchange(&state.addresses, with: addresses)
    }
    if addresses != before { log.info("this node's addresses in DNS", ["addresses": .array(addresses.map { .string($0.hostText) })]) }
  }

  /// Creates the name server. It takes challenges from now on, and queries once it has been started.
  public func makeServer() throws -> NameServer? {
    guard let settings = state.withLock({ $0.settings }), !settings.listen.isEmpty else { return nil }
    let own: [SocketAddress] = state.withLock { $0.addresses }
    let server = try NameServer(settings.zone(addresses: own, nameservers: own), rateLimit: settings.rateLimit)
    state.withLock { $0.server = server }
    return server
  }

  @Sendable public func serve(_ challenges: [Challenge]) {
    let values: [DomainName: [String]] = Dictionary(grouping: challenges) { DomainName($0.domain) }.mapValues { $0.map(\.recordValue) }
    state.withLock { $0.server }?.serve(challenges: values)
  }

  /// Publishes this node's state and takes in that of the others. It does not block.
  ///
  /// - Returns: false if the node has no `dns` section.
  @discardableResult
  public func refresh(isReady: @autoclosure () -> Bool) -> Bool {
    let current: State = state.withLock { $0 }
    guard let settings = current.settings else {
      if !current.answer.isEmpty { unlist() }
      return false
    }
    let own: DNSMember = member(current, settings, isReady: !current.isWithdrawn && isReady())
    if let name = entryName, mirror[name] != own.bytes {
      // A successor of this process may have written the entry already.
      mirror.write(name, own.bytes) { $0.flatMap(DNSMember.init(bytes:))?.generation ?? 0 <= own.generation }
    }
    let others: [(id: MemberID, member: DNSMember)] = others(named: own.name)
    let members: [DNSMember] = others.map(\.member) + [own]
    let answer: [SocketAddress] = DNSMember.addresses(of: members, or: own)
    let nameservers: [SocketAddress] = DNSMember.addresses(of: members.filter(\.answersQueries), or: own)
    current.server?.serve(settings.zone(addresses: answer, nameservers: nameservers), rateLimit: settings.rateLimit)
    let me: MemberID = mirror.cluster?.id ?? MemberID(0)
    let sends: Bool = own.isReady && !others.contains { $0.member.sendsUpdates && $0.member.isReady && $0.id < me }
    publisher.maintain(sends ? settings.records(answer) : nil)
    guard state.withLock({ exchange(&$0.answer, with: answer) }) != answer else { return true }
    log.info("the addresses in DNS have changed", ["addresses": .array(answer.map { .string($0.hostText) })])
    removeOrphans()
    return true
  }

  /// Takes this node out of DNS. Blocks until the other nodes and the update server have been told.
  ///
  /// - Returns: for how long resolvers may still hand out its address. Zero if no other node is ready, since it then stays in the answer.
  public func withdraw() -> Duration {
    let current: State = state.withLock { state in
      state.isWithdrawn = true
      return state
    }
    guard let settings = current.settings else { return .zero }
    refresh(isReady: false)
    mirror.waitUntilSent()
    let own: DNSMember = member(current, settings, isReady: false)
    let ready: [DNSMember] = others(named: own.name).map(\.member).filter(\.isReady)
    if ready.isEmpty { return .zero }
    if let records = settings.records(DNSMember.addresses(of: ready, or: own)) { publisher.sendNow(records) }
    return .seconds(settings.ttl) + DNSService.drainMargin
  }

  /// Afterwards `refresh` does nothing. Without its cluster, it would publish this node as the only one.
  public func stop() {
    let server: NameServer? = state.withLock { state in
      (state.settings, state.answer) = (nil, [])
      return state.server.take()
    }
    server?.stop()
  }

  @Sendable public func families() -> [MetricFamily] {
    let current: State = state.withLock { $0 }
    func counter(_ name: String, _ help: String, _ counts: [(String, UInt64)]) -> MetricFamily {
      MetricFamily(
        name: name, help: help, kind: .counter, series: counts.map { MetricSeries(labels: ["result": $0.0], value: .counter($0.1)) })
    }
    let updates: (sent: UInt64, failed: UInt64) = publisher.counts
    return [
      MetricFamily(
        name: "tidegate_dns_addresses", help: "Addresses that `dns.name` has in this node's view.", kind: .gauge(.max),
        series: current.settings == nil ? [] : [MetricSeries(labels: .none, value: .gauge(Int64(current.answer.count)))]),
      counter(
        "tidegate_dns_queries_total", "DNS queries, by result. `truncated` and `dropped` come from `dns.rate_limit`.",
        current.server.map { server in QueryResult.allCases.map { ($0.rawValue, server.count(of: $0)) } } ?? []),
      counter(
        "tidegate_dns_updates_total", "Updates of address records sent to `dns.update.server`, by result.",
        current.settings?.update == nil ? [] : [("ok", updates.sent), ("failed", updates.failed)]),
    ]
  }

  private var entryName: String? { mirror.cluster.map { DNSService.entryPrefix + $0.id.description } }

  private func member(_ state: State, _ settings: Configuration.DNSSettings, isReady: Bool) -> DNSMember {
    DNSMember(
      generation: mirror.cluster?.generation ?? 0, name: settings.name.description, isReady: isReady,
      answersQueries: state.server != nil, sendsUpdates: settings.update != nil, addresses: state.addresses)
  }

  /// A suspect member is left out already: that costs little if it recovers, and saves most of a second if it is dead.
  private func others(named name: String) -> [(id: MemberID, member: DNSMember)] {
    (mirror.cluster?.loop.status.members ?? []).compactMap { status in
      guard !status.isSelf, status.state == .alive, !status.record.isDraining,
        let member = mirror[DNSService.entryPrefix + status.id.description].flatMap(DNSMember.init(bytes:)),
        member.generation == status.version.generation, member.name == name
      else { return nil }
      return (status.id, member)
    }
  }

  /// The `dns` section has been removed by a reload.
  private func unlist() {
    state.withLock { $0.answer = [] }
    if let entryName { mirror.write(entryName, nil) }
  }

  private func removeOrphans() {
    let known: Set<String> = Set(mirror.cluster?.loop.status.members.map { DNSService.entryPrefix + $0.id.description } ?? [])
    for (name, entry) in mirror.entries(prefix: DNSService.entryPrefix) where !known.contains(name) && known.count > 1 {
      if entry.isOlder(than: DNSService.orphanAge) { mirror.write(name, nil) }
    }
  }

  /// The listeners' addresses. A listener on all interfaces counts with the address of the default route.
  private static func guessAddresses(_ configuration: Configuration) -> [SocketAddress] {
    let bound: [SocketAddress] = configuration.listeners.compactMap { SocketAddress($0.address.description) }
    let hosts: [SocketAddress] = bound.map { ($0.isUnspecified ? AdvertisedAddress.choose(listening: $0, seeds: []) : $0).withPort(0) }
    let reachable: [SocketAddress] = hosts.filter { !$0.isLoopback }
    let distinct: Set<SocketAddress> = Set(reachable.isEmpty ? hosts : reachable)
    return Array(distinct.sorted { ($0.high, $0.low) < ($1.high, $1.low) }.prefix(Configuration.DNSSettings.addressesMax))
  }
}

extension Configuration.DNSSettings {
  fileprivate func zone(addresses: [SocketAddress], nameservers servers: [SocketAddress]) -> Zone {
    Zone(name: name, ttl: ttl, nameservers: nameservers, addresses: addresses, nameserverAddresses: servers)
  }

  fileprivate func records(_ addresses: [SocketAddress]) -> AddressPublisher.Records? {
    update.map { AddressPublisher.Records(updater: $0.updater, name: name, ttl: ttl, addresses: addresses) }
  }
}
