// Detects that other nodes cannot reach this one. Streams that this node opens work in both directions, whatever it advertises. Probes
// go to the advertised address, so a peer that responds on streams but whose probes never arrive cannot reach that address.
import Runtime

struct Reachability: Sendable {
  /// Nanoseconds of silence between two successful exchanges that count as proof. A peer that knows this node probes it far sooner.
  static let silenceMax: UInt64 = 3_000_000_000

  /// The peer that has responded on a stream since this node was last reached, and when it first did.
  private var witness: (address: SocketAddress, since: UInt64)?
  /// When the witness is asked again, in monotonic nanoseconds.
  private(set) var nextCheck: UInt64 = .max
  private(set) var isUnreachable: Bool = false
  private(set) var wasEverReached: Bool = false
  /// Whether the other nodes reach each other meanwhile. If not, datagrams may be blocked for all of them.
  private(set) var isUnreachableAlone: Bool = false
  /// Exchanges with the witness, and those in which it listed a third member as alive and none as suspect. Without datagrams, members
  /// look alive only for moments, after they have denied a suspicion over a stream.
  private var views: (all: Int, healthy: Int) = (0, 0)

  /// A datagram has arrived. Pings to seeds prove nothing, because they go to the address in the sender's configuration.
  mutating func received(_ messages: [Message], by me: MemberID) {
    for message in messages {
      // An acknowledgement can come back to the ping's source address, so it says nothing about an address that never worked.
      if case .ack = message, wasEverReached { clear() }
      if case .ping(_, _, me?, _) = message {
        wasEverReached = true
        clear()
      }
    }
  }

  private mutating func clear() { (witness, nextCheck, isUnreachable, isUnreachableAlone, views) = (nil, .max, false, false, (0, 0)) }

  /// A live peer has responded to an exchange of views that this node began.
  /// - Parameters:
  ///   - others: what it says of the members other than itself and this node.
  ///   - advertised: this node's address.
  mutating func exchanged(with address: SocketAddress, others: [Rumour], advertised: SocketAddress, now: UInt64) {
    if witness == nil { (witness, nextCheck) = ((address, now), now &+ Reachability.silenceMax) }
    guard let witness, address == witness.address else { return }
    views.all += 1
    if others.contains(where: { $0.state == .alive }) && !others.contains(where: { $0.state == .suspect }) { views.healthy += 1 }
    let silence = now &- witness.since
    guard silence >= Reachability.silenceMax else { return }
    isUnreachable = true
    let othersWork = silence >= 2 * Reachability.silenceMax && 4 * views.healthy > 3 * views.all
    isUnreachableAlone = othersWork || advertised.isLoopback && !address.isLoopback
  }

  /// A peer that is gone proves nothing by its silence.
  mutating func exchangeFailed(with address: SocketAddress) { if address == witness?.address { clear() } }

  /// The address to exchange views with now, if a check is due.
  mutating func takeCheck(now: UInt64) -> SocketAddress? {
    guard now >= nextCheck else { return nil }
    nextCheck = now &+ Reachability.silenceMax
    return witness?.address
  }
}
