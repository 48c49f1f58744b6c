// Detects that other nodes cannot reach this one. Streams that this node opens work in both directions, whatever it advertises. Datagrams
// go to the advertised address, so a peer that responds on streams and is never heard otherwise cannot reach that address.
import Runtime

struct Reachability: Sendable {
  /// Nanoseconds of silence between two successful exchanges that count as proof. A peer that knows this node probes it far sooner.
  static let silenceMax: UInt64 = 3_000_000_000

  /// The peer that has responded on a stream since the last datagram, and when it first did.
  private var witness: (address: SocketAddress, since: UInt64)?
  /// When the witness is asked again, in monotonic nanoseconds.
  private(set) var nextCheck: UInt64 = .max
  private(set) var isUnreachable: Bool = false

  mutating func receivedDatagram() { self = Reachability() }

  /// A live peer has responded to an exchange of views that this node began.
  mutating func exchanged(with address: SocketAddress, now: UInt64) {
    guard let witness else {
      (witness, nextCheck) = ((address, now), now &+ Reachability.silenceMax)
      return
    }
    if address == witness.address && now &- witness.since >= Reachability.silenceMax { isUnreachable = true }
  }

  /// A peer that is gone proves nothing by its silence.
  mutating func exchangeFailed(with address: SocketAddress) { if address == witness?.address { self = Reachability() } }

  /// The address to exchange views with now, if a check is due.
  mutating func takeCheck(now: UInt64) -> SocketAddress? {
    guard now >= nextCheck else { return nil }
    nextCheck = now &+ Reachability.silenceMax
    return witness?.address
  }
}
