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

  /// A datagram has arrived. Pings to seeds prove nothing, because they go to the address in the sender's configuration.
  mutating func received(_ messages: [Message], by me: MemberID) {
    for message in messages {
      if case .ack = message { clear() }
      if case .ping(_, _, me?, _) = message {
        wasEverReached = true
        clear()
      }
    }
  }

  private mutating func clear() { (witness, nextCheck, isUnreachable) = (nil, .max, false) }

  /// A live peer has responded to an exchange of views that this node began.
  mutating func exchanged(with address: SocketAddress, now: UInt64) {
    guard let witness else {
      (witness, nextCheck) = ((address, now), now &+ Reachability.silenceMax)
      return
    }
    if address == witness.address && now &- witness.since >= Reachability.silenceMax { isUnreachable = true }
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
