import Runtime
import Testing

@testable import ControlPlane

/// Stores that talk to each other in memory.
private final class Network: Sendable {
  final class Disk: RecordDisk {
    let records: Locked<[[UInt8]: StoredRecord]> = Locked([:])
    let isFull: Locked<Bool> = Locked(false)

    func headers() throws -> [RecordHeader] { records.withLock { $0.values.map(\.header) } }
    func value(of key: [UInt8]) throws -> [UInt8]? { records.withLock { $0[key]?.value } }
    func write(_ written: [StoredRecord], forgetting forgotten: [[UInt8]]) throws {
      if isFull.withLock({ $0 }) { throw ByteReadError.overLimit(at: 0) }
      records.withLock { records in for record in written { records[record.header.key] = record } }
    }
  }

  struct Link: RecordLink {
    let network: Network
    let own: Int

    var membership: RecordMembership {
      let sides: [Int] = network.sides.withLock { $0 }
      let others: [Int] = sides.indices.filter { $0 != own }
      return RecordMembership(
        own: Network.node(own), peers: others.filter { sides[$0] == sides[own] }.map(Network.node),
        missing: others.filter { sides[$0] != sides[own] }.map { "n\($0)" })
    }

    func send(
      _ request: RecordRequest, _ body: [UInt8], to node: RecordNode, timeout: Duration, completion: @escaping @Sendable ([UInt8]?) -> Void
    ) {
      network[Int(node.id)].respond(to: request, body) { response in
        network.largestMessage.withLock { $0 = max($0, body.count, response?.count ?? 0) }
        completion(response)
      }
    }

    func transfer(
      _ request: PieceRequest, with node: RecordNode, timeout: Duration, completion: @escaping @Sendable (PieceResponse) -> Void
    ) {
      if network.oldNode.withLock({ $0 }) == Int(node.id) { return completion(.unsupported) }
      switch request {
      case .announce(let body): send(.announce, body, to: node, timeout: timeout) { completion($0.map(PieceResponse.done) ?? .failed) }
      case .fetch(let piece): completion((try? BlobStore(network[Int(node.id)]).read(piece)).map(PieceResponse.done) ?? .unsupported)
      }
    }
  }

  /// Nodes with the same number reach each other.
  let sides: Locked<[Int]>
  let disks: [Disk]
  /// It responds to requests for pieces as release 0.2.0 does.
  let oldNode: Locked<Int?> = Locked(nil)
  let largestMessage: Locked<Int> = Locked(0)
  private let stores: Locked<[RecordStore]> = Locked([])

  init(_ count: Int) throws {
    sides = Locked(Array(repeating: 0, count: count))
    disks = (0..<count).map { _ in Disk() }
    for index in 0..<count {
      let store = try RecordStore(disk: disks[index], link: Link(network: self, own: index)) { _ in }
      stores.withLock { $0.append(store) }
    }
  }

  static func node(_ index: Int) -> RecordNode { RecordNode(name: "n\(index)", id: UInt64(index)) }

  subscript(index: Int) -> RecordStore { stores.withLock { $0[index] } }

  func heal() {
    sides.withLock { $0 = $0.map { _ in 0 } }
    for index in disks.indices {
      for other in disks.indices where other != index { #expect(self[index].synchronize(with: Network.node(other))) }
    }
  }
}

@Suite struct RecordStoreTests {
  @Test(arguments: UInt64(1)...20)
  func afterAPartitionAllNodesAgreeAndEachSidesLastWriteIsTheValueOrAConflict(seed: UInt64) throws {
    var random = SeededRandom(seed: seed)
    let network = try Network(4)
    try network[0].change("k0") { $0.write("k0", "before") }
    network.sides.withLock { $0 = [0, 0, 1, 1] }
    var last: [String: [Int: JSONValue]] = [:]
    for step in 0..<20 {
      let (node, key): (Int, String) = (Int(random.below(4)), "k\(random.below(6))")
      try network[node].change(key) { $0.write(key, JSONValue(step)) }
      last[key, default: [:]][node / 2] = JSONValue(step)
    }
    network.heal()
    #expect(Set((0..<4).map { network[$0].replica.withIndex { $0.digest } }).count == 1)
    for (key, written) in last {
      let lost: [JSONValue] = try network[3].conflicts.filter { $0.key == key }.compactMap { try network[3].read($0.id) }
      #expect(Set(lost + [try #require(try network[3].read(key))]) == Set(written.values))
    }
  }

  @Test func aDeletionIsNotUndoneByANodeThatMissedIt() throws {
    let network = try Network(3)
    try network[0].change("k") { $0.write("k", 1) }
    network.sides.withLock { $0 = [0, 0, 1] }
    try network[1].change("k") { $0.delete("k") }
    #expect(throws: ControlError.self) { try network[2].change("k") { $0.write("k", 2) } }
    network.heal()
    #expect((0..<3).allSatisfy { network[$0].keys(prefix: "").isEmpty })
  }

  @Test func aReturningNodeGetsRevocationsBeforeEarlierUploads() throws {
    let network = try Network(3)
    for key in ["apikey/k", "stage/a/old"] { try network[0].change(key) { $0.write(key, 1) } }
    network.sides.withLock { $0 = [0, 0, 1] }
    for key in ["blob/code", "stage/a/new", "identity/user/u"] { try network[0].change(key) { $0.write(key, 1) } }
    for key in ["apikey/k", "stage/a/old"] { try network[0].change(key) { $0.delete(key) } }
    let arrivals: Locked<[Set<String>]> = Locked([])
    network[2].observe(prefixes: [""]) { keys, done in
      arrivals.withLock { $0.append(Set(keys)) }
      done()
    }
    network.heal()
    let expected: [Set<String>] = [["apikey/k", "stage/a/old", "identity/user/u"], ["blob/code", "stage/a/new"]]
    #expect(arrivals.withLock { $0 } == expected)
  }

  @Test(arguments: [true, false])
  func anUploadReachesLiveAndReturningNodesOutsideTheRecordMessages(returningNodeCompares: Bool) throws {
    let network = try Network(4)
    let content: [UInt8] = [UInt8](repeating: 1, count: CodePiece.bytesMax) + [2, 3]
    network.sides.withLock { $0 = [0, 0, 0, 1] }
    let digest: String = try BlobStore(network[1]).put(MemoryBytes(content))
    #expect(try BlobStore(network[2]).read(digest).elementsEqual(content))
    network.sides.withLock { $0 = [0, 0, 0, 0] }
    #expect(returningNodeCompares ? network[3].synchronize(with: Network.node(0)) : network[0].synchronize(with: Network.node(3)))
    #expect(try BlobStore(network[3]).read(digest).elementsEqual(content))
    #expect(network.largestMessage.withLock { $0 } < 10_000)
    #expect(Set((0..<4).map { network[$0].replica.withIndex { $0.digest } }).count == 1)
  }

  @Test func aNodeOfRelease020GetsAndGivesPiecesInsideRecords() throws {
    let network = try Network(3)
    network.oldNode.withLock { $0 = 1 }
    network.sides.withLock { $0 = [0, 0, 1] }
    let digest: String = try BlobStore(network[0]).put(MemoryBytes([1, 2, 3]))
    #expect(try BlobStore(network[1]).read(digest) == [1, 2, 3])
    #expect(network[2].synchronize(with: Network.node(1)))
    #expect(try BlobStore(network[2]).read(digest) == [1, 2, 3])
  }

  @Test func aNodeThatIsBehindRunsItsChangeAgainOnTheOwnersState() throws {
    let network = try Network(3)
    let behind: Int = try #require((0..<3).first { UInt64($0) != network[0].link.membership.owner(of: "g").id })
    network.sides.withLock { $0[behind] = 1 }
    try network[(behind + 1) % 3].change("g") { $0.write("item/a", 1) }
    network.sides.withLock { $0[behind] = 0 }
    try network[behind].change("g") { $0.write("count", JSONValue($0.keys(prefix: "item/").count)) }
    #expect(try network[0].read("count") == 1)
  }

  @Test func aChangeThatNoOtherNodeStoresIsNotAcknowledged() throws {
    let network = try Network(2)
    let owner = Int(network[0].link.membership.owner(of: "g").id)
    network.disks[1 - owner].isFull.withLock { $0 = true }
    #expect(#expect(throws: ControlError.self) { try network[owner].change("g") { $0.write("k", 1) } }?.status == 503)
    network.disks[owner].isFull.withLock { $0 = true }
    #expect(throws: ControlError.self) { try network[owner].change("g") { $0.write("other", 1) } }
    #expect(network[owner].header("other") == nil)
  }

  @Test func damagedMessagesAreRefusedOrReadWithoutACrash() throws {
    let header = RecordHeader(key: [1, 2], byteCount: 3, after: nil, writer: "n/1", milliseconds: 5)
    let records: [StoredRecord] = [StoredRecord(header: header, value: [7, 8, 9])]
    let commit = RecordCommit(
      group: "g", conditions: [.init(key: [1], isPrefix: true, fingerprint: 9)], writes: [.init(key: [1], value: [2])])
    let bytes: [UInt8] = RecordWire.bytes(of: records)
    #expect(RecordWire.records(bytes) == records && RecordCommit.decode(commit.bytes) == commit)
    for length in 1..<bytes.count { #expect(RecordWire.records(Array(bytes.prefix(length))) == nil) }
    for index in commit.bytes.indices {
      var damaged: [UInt8] = commit.bytes
      damaged[index] ^= 0xFF
      #expect(RecordCommit.decode(damaged) != commit)
    }
  }
}
