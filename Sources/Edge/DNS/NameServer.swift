// The authoritative DNS server: its thread, and the state that other threads give to it or read from it.
import Dispatch
import Glibc
import Runtime

/// Any thread may use it.
public final class NameServer: Sendable {
  struct Contents: Sendable {
    var zone: Zone
    var rateLimit: Int
    var challenges: [DomainName: [String]] = [:]
  }

  let contents: Locked<Contents>
  private let results: Locked<[QueryResult: UInt64]> = Locked([:])
  private let stopRequests: Mailbox<Bool>
  private let stopped: DispatchGroup = DispatchGroup()

  /// - Parameter rateLimit: UDP responses per second for each client network. 0 is no limit.
  public init(_ zone: Zone, rateLimit: Int) throws {
    contents = Locked(Contents(zone: zone, rateLimit: rateLimit))
    stopRequests = try Mailbox()
  }

  /// Takes over non-blocking sockets: bound UDP sockets, and listening TCP sockets. A UDP socket must have had `IP_PKTINFO`
  /// or `IPV6_RECVPKTINFO` since before it was bound, so that each response can come from the address that was queried.
  public func start(datagramSockets: [Int32], streamSockets: [Int32]) {
    DispatchQueue(label: "dns").async(group: stopped) { [self] in
      ServerLoop(self, datagramSockets: datagramSockets, streamSockets: streamSockets).run(until: stopRequests.descriptor)
    }
  }

  /// Closes the sockets and waits for the thread.
  public func stop() {
    stopRequests.post(true)
    stopped.wait()
  }

  public func serve(_ zone: Zone, rateLimit: Int) { contents.withLock { ($0.zone, $0.rateLimit) = (zone, rateLimit) } }

  /// - Parameter challenges: the values of pending DNS-01 challenges, by the domain that they validate.
  public func serve(challenges: [DomainName: [String]]) { contents.withLock { $0.challenges = challenges } }

  public func count(of result: QueryResult) -> UInt64 { results.withLock { $0[result] ?? 0 } }

  func count(_ result: QueryResult) { results.withLock { $0[result, default: 0] += 1 } }
}
