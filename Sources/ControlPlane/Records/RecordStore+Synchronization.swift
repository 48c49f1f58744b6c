// Anti-entropy: two nodes compare their records and exchange the newer versions. Also the responses to the requests of other nodes.
import Dispatch
import Runtime

extension RecordStore {
  private static let interval: DispatchTimeInterval = .seconds(1)
  /// Shorter than `replicationTimeout`, so that a node that was paused while a change was acknowledged compares before it responds.
  private static let freshness: Duration = .seconds(2)
  private static let compareTimeout: Duration = .seconds(2)
  static let transferTimeout: Duration = .seconds(30)
  private static let transferBytes: Int = 8 << 20
  private static let roundsPerCleanup: Int = 3_600
  /// Records that decide who may call. `identity/` has the users, roles and policies of the admin API.
  private static let credentialPrefixes: [String] = [RecordKey.keys, RecordKey.plans, IAMService.prefix, "identity/"]
  /// Deleting one of these records takes something off the network.
  private static let addressPrefixes: [String] = [RecordKey.apis, RecordKey.stages, RecordKey.domains]

  /// Compares with the other nodes every second from now on. A node without records waits for the others to come to it.
  public func startSynchronizing() { schedule(round: 1) }

  private func schedule(round: Int) {
    background.asyncAfter(deadline: .now() + RecordStore.interval) { [weak self] in
      guard let self, !isClosed.withLock({ $0 }) else { return }
      if replica.withIndex({ $0.digest }) != 0 { catchUp(ifOlderThan: .milliseconds(500)) }
      if round % RecordStore.roundsPerCleanup == 0 { replica.removeOldTombstones() }
      schedule(round: round + 1)
    }
  }

  /// Blocks until this node has compared its records with every live node, unless it did so a moment ago.
  public func catchUp() { catchUp(ifOlderThan: RecordStore.freshness) }

  private func catchUp(ifOlderThan age: Duration) {
    let peers: [RecordNode] = link.membership.peers
    let known: [UInt64: MonotonicTime] = comparisons.withLock { times in
      times = times.filter { entry in peers.contains { $0.id == entry.key } }
      return times
    }
    for peer in peers {
      let start: MonotonicTime = SystemTime().monotonic()
      if let last = known[peer.id], start - last < age { continue }
      if synchronize(with: peer) { comparisons.withLock { $0[peer.id] = start } }
    }
  }

  /// - Returns: whether this node now has all that the peer had.
  func synchronize(with peer: RecordNode) -> Bool {
    let digest: [UInt8] = RecordWire.bytes(of: [replica.withIndex { $0.digest }]) { $1.write($0) }
    guard let response = request(.compare, digest, to: peer, timeout: RecordStore.compareTimeout) else { return false }
    if response.isEmpty { return true }
    guard let theirs = RecordWire.list(response, { try $0.readUInt64() }), theirs.count == RecordIndex.bucketCount else { return false }
    let ours: [UInt64] = replica.withIndex { $0.digests }
    let buckets: [UInt8] = ours.indices.filter { ours[$0] != theirs[$0] }.map { UInt8($0) }
    if buckets.isEmpty { return true }
    guard let listed = request(.list, buckets, to: peer, timeout: RecordStore.transferTimeout),
      let headers = RecordWire.list(listed, { try RecordHeader(from: &$0) })
    else { return false }
    let stamps: [[UInt8]: RecordStamp] = Dictionary(headers.map { ($0.key, $0.stamp) }) { first, _ in first }
    let (wanted, offered): ([RecordHeader], [RecordHeader]) = replica.withIndex { index in
      let own: [RecordHeader] = buckets.flatMap { index.headers(inBucket: Int($0)) }
      return (
        headers.filter { RecordReplica.isNews($0, to: index) },
        own.filter { header in stamps[header.key].map { $0 < header.stamp } ?? true }
      )
    }
    for batch in RecordStore.batches(of: wanted) {
      guard batch.allSatisfy({ $0.piece == nil || fetch($0, from: peer) }), fetch(records: batch.filter { $0.piece == nil }, from: peer)
      else { return false }
    }
    for batch in RecordStore.batches(of: offered) where !offer(batch, to: peer) { break }
    return true
  }

  func fetch(records headers: [RecordHeader], from peer: RecordNode) -> Bool {
    if headers.isEmpty { return true }
    let keys: [UInt8] = RecordWire.bytes(of: headers) { $1.writeLengthPrefixed($0.key) }
    guard let records = request(.get, keys, to: peer, timeout: RecordStore.transferTimeout).flatMap(RecordWire.records) else {
      return false
    }
    return (try? merge(records)) != nil
  }

  private func offer(_ headers: [RecordHeader], to peer: RecordNode) -> Bool {
    let timeout: Duration = RecordStore.transferTimeout
    for header in headers where header.piece != nil {
      guard RecordStore.wait(atMost: timeout, { announce(header, to: peer, timeout: timeout, completion: $0) }) == true else {
        return false
      }
    }
    let records: [StoredRecord] = headers.filter { $0.piece == nil }.compactMap { try? replica.record($0.key) }
    return records.isEmpty || request(.put, RecordWire.bytes(of: records), to: peer, timeout: timeout) != nil
  }

  /// What can revoke access comes first. A returning node serves while it fetches, and uploads can take it minutes.
  private static func batches(of headers: [RecordHeader]) -> [[RecordHeader]] {
    func canRevoke(_ header: RecordHeader) -> Bool {
      let prefixes: [String] = header.byteCount == nil ? credentialPrefixes + addressPrefixes : credentialPrefixes
      return prefixes.contains { header.key.starts(with: $0.utf8) }
    }
    return orderedBatches(of: headers.filter(canRevoke)) + orderedBatches(of: headers.filter { !canRevoke($0) })
  }

  /// In the order in which they were written, so that a record rarely arrives before one that it refers to.
  private static func orderedBatches(of headers: [RecordHeader]) -> [[RecordHeader]] {
    var batches: [[RecordHeader]] = []
    var size: Int = transferBytes
    for header in headers.sorted(by: { $0.stamp < $1.stamp }) {
      if size >= transferBytes {
        batches.append([])
        size = 0
      }
      batches[batches.count - 1].append(header)
      size += header.key.count + (header.byteCount ?? 0) + 64
    }
    return batches
  }

  /// Handles a request of another node. Does not block.
  /// - Parameter completion: called once, on any thread; with nil if the request failed.
  public func respond(to kind: RecordRequest, _ body: [UInt8], completion: @escaping @Sendable ([UInt8]?) -> Void) {
    // Their number is bounded by the calls that the other nodes admit.
    DispatchQueue(label: "records-peer").async { [self] in completion(try? response(to: kind, body)) }
  }

  private func response(to kind: RecordRequest, _ body: [UInt8]) throws -> [UInt8]? {
    switch kind {
    case .commit:
      return RecordCommit.decode(body).map { commitAsOwner($0).bytes }
    case .put:
      guard let records = RecordWire.records(body) else { return nil }
      try merge(records)
      return []
    case .announce: return fetch(announced: body) ? [] : nil
    case .compare:
      let digests: [UInt64] = replica.withIndex { $0.digests }
      return RecordWire.decode(body) { try $0.readUInt64() } == digests.reduce(0, ^) ? [] : RecordWire.bytes(of: digests) { $1.write($0) }
    case .list:
      let headers: [RecordHeader] = replica.withIndex { index in Set(body).flatMap { index.headers(inBucket: Int($0)) } }
      return RecordWire.bytes(of: headers) { $0.encode(into: &$1) }
    case .get:
      guard let keys = RecordWire.list(body, { Array(try $0.readLengthPrefixed(limit: .max)) }) else { return nil }
      return RecordWire.bytes(of: try keys.compactMap(replica.record))
    }
  }
}
