// What nodes send each other about WebSocket connections, as the body of a request on the peer link.
import Runtime

/// One worker of one run of a node's process. It owns a set of connections.
struct SessionOwner: Hashable, Sendable {
  let node: UInt64
  /// Random for each process, so that a restart is noticed even if gossip never saw the node down.
  let epoch: UInt64
  let worker: Int
}

/// Changes to an owner's records, for the peer that holds their backup. An empty batch is a heartbeat.
struct BackupBatch: Sendable {
  let owner: SessionOwner
  /// Whether the peer discards what it holds for the owner first.
  var isReset: Bool
  var added: [ConnectionRecord] = []
  var removed: [ConnectionID] = []
}

enum SocketPeerMessage: Sendable {
  case command(ConnectionCommand)
  /// The response is 200, or 409 if the peer needs a reset.
  case backup(BackupBatch)
  /// Asks a silent owner about its backup on `holder`. The response is a `ProbeResult`.
  case probe(SessionOwner, holder: UInt64)
  /// `$disconnect` was sent for these connections while their node seemed dead, so they must close.
  case evict(SessionOwner, [ConnectionID])

  /// The raw value is the HTTP status.
  enum ProbeResult: Int, Sendable {
    case current = 200
    /// Another peer holds the backup now.
    case moved = 404
    /// The process that owned the connections has ended.
    case restarted = 410
  }

  var bytes: [UInt8] {
    var writer = ByteWriter(reserving: 256)
    func begin(_ kind: UInt8, _ owner: SessionOwner) {
      writer.write(kind)
      for word in [owner.node, owner.epoch] { writer.write(word) }
      writer.write(UInt16(clamping: owner.worker))
    }
    switch self {
    case .command(let command):
      writer.write(UInt8(0))
      command.write(to: &writer)
    case .backup(let batch):
      begin(batch.isReset ? 2 : 1, batch.owner)
      writer.write(UInt32(batch.added.count))
      for record in batch.added { record.write(to: &writer) }
      for id in batch.removed { id.write(to: &writer) }
    case .probe(let owner, let holder):
      begin(3, owner)
      writer.write(holder)
    case .evict(let owner, let ids):
      begin(4, owner)
      for id in ids { id.write(to: &writer) }
    }
    return writer.bytes
  }

  /// Nil for bytes that are damaged, or from a later release.
  init?(_ bytes: [UInt8]) {
    // SAFETY: the array outlives the reader, and everything is copied out of it.
    guard let message = bytes.withUnsafeBytes({ try? SocketPeerMessage.read($0) }) else { return nil }
    self = message
  }

  private static func read(_ bytes: UnsafeRawBufferPointer) throws(ByteReadError) -> SocketPeerMessage {
    var reader = ByteReader(bytes)
    let kind: UInt8 = try reader.readUInt8()
    if kind == 0 { return .command(try ConnectionCommand(from: &reader)) }
    let owner = SessionOwner(node: try reader.readUInt64(), epoch: try reader.readUInt64(), worker: Int(try reader.readUInt16()))
    switch kind {
    case 1, 2:
      var batch = BackupBatch(owner: owner, isReset: kind == 2)
      for _ in 0..<(try reader.readUInt32()) { batch.added.append(try ConnectionRecord.read(from: &reader)) }
      batch.removed = try remainingIDs(&reader)
      return .backup(batch)
    case 3: return .probe(owner, holder: try reader.readUInt64())
    case 4: return .evict(owner, try remainingIDs(&reader))
    default: throw .notAllowed(at: 0)
    }
  }

  private static func remainingIDs(_ reader: inout ByteReader) throws(ByteReadError) -> [ConnectionID] {
    var ids: [ConnectionID] = []
    while !reader.isAtEnd { ids.append(try ConnectionID(from: &reader)) }
    return ids
  }
}
