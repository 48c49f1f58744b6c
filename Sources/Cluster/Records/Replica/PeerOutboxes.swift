// Sends Raft's messages over the peer link. Each node has one request in flight, so messages arrive in order and share requests.
import Runtime

final class PeerOutboxes: Sendable {
  /// While this much waits for a node, further messages are dropped. Raft repeats them.
  private static let queuedBytesMax: Int = 8 << 20

  private let link: any RecordLink
  private let members: Locked<[ReplicaID: UInt64]> = Locked([:])
  /// Has an entry for each node with a request in flight.
  private let queued: Locked<[UInt64: ByteWriter]> = Locked([:])

  init(_ link: any RecordLink) { self.link = link }

  /// Sets the gossip identity of each replica.
  func route(_ new: [ReplicaID: UInt64]) { members.withLock { $0 = new } }

  func send(_ messages: [(bytes: [UInt8], to: ReplicaID)]) {
    var idle: [UInt64] = []
    for (bytes, replica) in messages {
      guard let node = members.withLock({ $0[replica] }) else { continue }
      let wasIdle: Bool = queued.withLock { queued in
        let count: Int? = queued[node]?.count
        if count ?? 0 < PeerOutboxes.queuedBytesMax { queued[node, default: ByteWriter()].writeLengthPrefixed(bytes) }
        return count == nil
      }
      if wasIdle { idle.append(node) }
    }
    idle.forEach(sendQueued)
  }

  private func sendQueued(to node: UInt64) {
    let body: [UInt8] = queued.withLock { queued in
      let bytes: [UInt8] = queued[node]?.bytes ?? []
      queued[node] = bytes.isEmpty ? nil : ByteWriter()
      return bytes
    }
    guard !body.isEmpty else { return }
    // Allows for a link of 1 MiB/s.
    link.send(.raft, body, to: node, timeout: .milliseconds(2_000 + (body.count >> 10))) { [self] _ in sendQueued(to: node) }
  }

  /// The messages in a request's body. Nil if it is damaged.
  static func messages(in body: [UInt8]) -> [[UInt8]]? { WireList.decode(body) { Array(try $0.readLengthPrefixed(limit: .max)) } }
}
