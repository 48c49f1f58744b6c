// Lets a node without records copy those of another node while the cluster has no leader, so that it can serve. The copy gives it no
// vote, and the next leader's snapshot replaces it.
import Runtime

enum BorrowedRecords {
  private static let chunkBytes: Int = 1 << 20

  /// The request has the index of the last change that the sender expects, and then the last key that it has.
  static func response(to request: [UInt8], from records: LocalRecords) throws -> [UInt8]? {
    let view: RecordView = records.view
    guard try WireList.numbers(in: Array(request.prefix(8)))?.first == view.summary(ClusterRecord.changed)?.version else { return nil }
    let after: RecordKey? = request.count > 8 ? RecordKey(bytes: Array(request.dropFirst(8))) : nil
    return WireList.encode(try view.records(after: after, bytesMax: chunkBytes)) { $0.encode(into: &$1) }
  }

  /// Nil if the peer does not respond, or if its records change meanwhile.
  static func download(from peer: ReplicaSurvey.Peer, over link: any RecordLink) -> [VersionedRecord]? {
    var all: [VersionedRecord] = []
    while true {
      let request: [UInt8] = WireList.encode([peer.status.lastChange]) + (all.last?.key.bytes ?? [])
      guard let body = link.ask(peer.node.id, .borrow, request, timeout: .seconds(30)),
        let chunk = WireList.decode(body, { try VersionedRecord(from: &$0) })
      else { return nil }
      if chunk.isEmpty { return all }
      all += chunk
    }
  }
}
