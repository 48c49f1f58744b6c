// What a starting node finds out before it announces itself: the addresses of its seeds, its own address, and whether the cluster has a
// running member with its identity.
import Config
import Dispatch
import Gossip
import Runtime

struct ClusterSurvey {
  private static let resolveTimeout: DispatchTimeInterval = .milliseconds(500)
  /// Nanoseconds.
  private static let scoutTimeout: UInt64 = 800_000_000
  private static let contactsMax: Int = 16

  let advertised: SocketAddress
  /// Whether `advertised` is derived from the routing table.
  let isGuess: Bool
  private let contacts: [SocketAddress]
  private let ring: KeyRing
  private let cluster: String

  /// Blocks while seeds are resolved. If that takes too long, the address is corrected once they are.
  init(_ settings: Configuration.Cluster, bind: SocketAddress, ring: KeyRing, known: KnownPeers, on control: WorkerThread) {
    let seeds = ClusterSurvey.resolve(settings.seeds, on: control).filter { !$0.isUnspecified }
    let configured = settings.advertise.flatMap { SocketAddress($0.description) } ?? (bind.isUnspecified ? nil : bind)
    var seen: Set<SocketAddress> = []
    contacts = (seeds + known.peers.map(\.address)).filter { seen.insert($0).inserted }
    advertised = configured ?? AdvertisedAddress.choose(listening: bind, seeds: contacts)
    (isGuess, self.ring, cluster) = (configured == nil, ring, settings.name)
  }

  /// What the cluster knows of a member; nil if nothing, or if no node responds.
  /// - Parameter lastAddress: where that member was last, which is asked too.
  func find(_ id: MemberID, lastAddress: SocketAddress?) -> NodeIdentity.Sighting? {
    let addresses = (lastAddress.map { $0.port == 0 || $0 == advertised ? [] : [$0] } ?? []) + contacts.prefix(ClusterSurvey.contactsMax)
    guard let members = members(at: addresses), let member = members.first(where: { $0.rumour.member == id }) else { return nil }
    let isPresent = member.rumour.state == .alive || member.rumour.state == .suspect
    // The cluster also lists a node that has crashed a moment ago, so the address itself is asked.
    let responds = isPresent && (members[0] == member || self.members(at: [member.record.peer])?.first?.rumour.member == id)
    return NodeIdentity.Sighting(
      address: member.record.peer, generation: member.rumour.version.generation, isPresent: isPresent, responds: responds)
  }

  private func members(at addresses: [SocketAddress]) -> [MemberStatement]? {
    ClusterScout.members(at: addresses, ring: ring, cluster: cluster, within: ClusterSurvey.scoutTimeout)
  }

  private static func resolve(_ seeds: [String], on control: WorkerThread) -> [SocketAddress] {
    let literal = seeds.compactMap { SocketAddress($0) }
    if literal.count == seeds.count { return literal }
    let found = Locked(literal)
    let done = DispatchSemaphore(value: 0)
    let resolver = control.sync { worker in
      let resolver = ClusterSeeds(worker: worker) { addresses, isComplete in
        found.withLock { $0 = addresses }
        if isComplete || !addresses.isEmpty { done.signal() }
      }
      resolver.seek(seeds) { false }
      return ControlBox(resolver)
    }
    _ = done.wait(timeout: .now() + resolveTimeout)
    control.sync { _ in resolver.value.stop() }
    return found.withLock { $0 }
  }
}
