// Replicates the pieces of uploads. Messages carry only their headers; the receiver fetches each piece by its digest and offset, with the
// same peer request as the code of a stack.
import Dispatch
import Runtime

extension RecordHeader {
  /// Set if the record holds a piece of an upload.
  var piece: CodePiece? { byteCount == nil ? nil : BlobStore.piece(key: name) }
}

extension RecordStore {
  /// Stores a piece here, and returns when the live nodes have fetched it. It needs no owner, because its key determines its bytes.
  func write(piece bytes: [UInt8], key: String) throws {
    let membership: RecordMembership = try membershipForChange()
    let commit = RecordCommit(group: key, conditions: [], writes: [.init(key: Array(key.utf8), value: bytes)])
    if case .failed(let error) = apply(commit, in: membership) { throw error }
  }

  /// Has a peer store a piece that this node has.
  /// - Parameter completion: receives whether the peer has stored it.
  func announce(_ header: RecordHeader, to peer: RecordNode, timeout: Duration, completion: @escaping @Sendable (Bool) -> Void) {
    let message: [UInt8] = RecordWire.bytes(of: [header]) { header, writer in
      writer.write(link.membership.own.id)
      header.encode(into: &writer)
    }
    link.transfer(.announce(message), with: peer, timeout: timeout) { [self] response in
      guard response == .unsupported else { return completion(response != .failed) }
      // Compatibility: release 0.2.0 takes a piece only inside a record.
      DispatchQueue.global().async { [self] in
        guard let record = try? replica.record(header.key) else { return completion(false) }
        link.send(.put, RecordWire.bytes(of: [record]), to: peer, timeout: timeout) { completion($0 != nil) }
      }
    }
  }

  /// Handles another node's `announce`.
  func fetch(announced message: [UInt8]) -> Bool {
    guard let (sender, header) = RecordWire.decode(message, { (try $0.readUInt64(), try RecordHeader(from: &$0)) }) else { return false }
    return fetch(header, from: RecordNode(name: header.stamp.nodeName, id: sender))
  }

  /// - Returns: whether the piece is now stored here.
  func fetch(_ header: RecordHeader, from peer: RecordNode) -> Bool {
    guard let piece = header.piece else { return false }
    guard replica.withIndex({ RecordReplica.isNews(header, to: $0) }) else { return true }
    let timeout: Duration = RecordStore.transferTimeout
    switch RecordStore.wait(atMost: timeout, { link.transfer(.fetch(piece), with: peer, timeout: timeout, completion: $0) }) {
    case .done(let bytes)?: return bytes.count == header.byteCount && (try? merge([StoredRecord(header: header, value: bytes)])) != nil
    // Compatibility: release 0.2.0 gives a piece only inside a record.
    case .unsupported?: return fetch(records: [header], from: peer)
    case .failed?, nil: return false
    }
  }
}
