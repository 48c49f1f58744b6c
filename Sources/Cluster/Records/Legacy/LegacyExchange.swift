// The peer requests of release 0.2.0. During an upgrade, a new node stores and serves what the old nodes still change.
import Runtime

struct LegacyExchange: Sendable {
  private static let timeout: Duration = .seconds(30)
  private static let batchBytes: Int = 8 << 20

  private let records: LocalRecords
  private let link: any RecordLink
  private let pulling: NamedLocks = NamedLocks()

  init(_ records: LocalRecords, link: any RecordLink) { (self.records, self.link) = (records, link) }

  func response(to request: RecordRequest, _ body: [UInt8]) throws -> [UInt8]? {
    switch request {
    // The first byte makes the old node respond with 503.
    case .commit: return [3] + "Changes resume when all nodes are upgraded. Nothing was changed.".utf8
    case _ where records.isReplicated: return nil
    case .put: return try merge(body) ? [] : nil
    case .compare:
      let digests: [UInt64] = records.legacy.digests
      return WireList.numbers(in: body) == [digests.reduce(0, ^)] ? [] : WireList.encode(digests)
    case .list:
      let buckets: Set<UInt8> = Set(body)
      return WireList.encode(records.legacy.headers.filter { buckets.contains(UInt8($0.bucket)) }) { $0.encode(into: &$1) }
    case .get:
      guard let keys = WireList.decode(body, { try RecordKey(from: &$0) }) else { return nil }
      return WireList.encode(try keys.compactMap(records.legacy.record)) { record, writer in
        record.header.encode(into: &writer)
        writer.write(bytes: record.value)
      }
    case .raft, .status, .promise, .served, .hold, .borrow: return nil
    }
  }

  /// - Returns: whether this node now has all that the live nodes had.
  @discardableResult
  func pull(in survey: ReplicaSurvey) -> Bool {
    let nodes: [RecordNode] = survey.outdated + survey.peers.filter { $0.status.hasLegacyRecords }.map(\.node)
    return !survey.hasCluster && nodes.count { !pull(from: $0.id) } == 0
  }

  func pull(from node: UInt64) -> Bool {
    pulling.withLock("") {
      guard var wanted = newerHeaders(of: node)?[...] else { return false }
      while !wanted.isEmpty {
        var (batch, bytes): ([RecordKey], Int) = ([], 0)
        while bytes < LegacyExchange.batchBytes, let header = wanted.popFirst() {
          batch.append(header.key)
          bytes += header.key.bytes.count + (header.byteCount ?? 0) + 64
        }
        guard let body = link.ask(node, .get, WireList.encode(batch) { $0.encode(into: &$1) }, timeout: LegacyExchange.timeout),
          (try? merge(body)) == true
        else { return false }
      }
      return true
    }
  }

  /// Deletions come first, and uploads before the records that refer to them.
  private func newerHeaders(of node: UInt64) -> [LegacyHeader]? {
    let own: [UInt64] = records.legacy.digests
    guard let response = link.ask(node, .compare, WireList.encode([own.reduce(0, ^)]), timeout: .seconds(2)) else { return nil }
    if response.isEmpty { return [] }
    guard let other = WireList.numbers(in: response), other.count == own.count,
      let list = link.ask(node, .list, own.indices.filter { own[$0] != other[$0] }.map { UInt8($0) }, timeout: LegacyExchange.timeout)
    else { return nil }
    return WireList.decode(list, LegacyHeader.read)?.filter(records.legacy.isNewer).sorted {
      ($0.byteCount == nil ? 0 : 1, $0.stamp) < ($1.byteCount == nil ? 0 : 1, $1.stamp)
    }
  }

  private func merge(_ body: [UInt8]) throws -> Bool {
    let incoming: [LegacyRecords.Record]? = WireList.decode(body) { reader in
      let header: LegacyHeader = try LegacyHeader.read(&reader)
      return (header, Array(try reader.readBytes(header.byteCount ?? 0)))
    }
    guard let incoming, !records.isReplicated else { return false }
    try records.legacy.merge(incoming)
    records.observers.notifyAndWait(incoming.map(\.header.key.description))
    return true
  }
}
