// The formats of messages and stored values: their exact bytes, and what happens to bad input.
import RecordSimulation
import Runtime
import Testing

@testable import Records

@Suite struct EncodingTests {
  static let configuration = RaftConfiguration(voters: [2], standbys: [3])
  static let proposal = Proposal(
    session: 9, number: 4,
    change: Change(conditions: [.record("a", version: 3), .prefix("p/", count: 2, newestVersion: 5)], writes: ["a": [1, 2], "b": nil]))
  static let entries: [LogEntry] = [.configuration(configuration), .empty, .proposal(proposal)].map { LogEntry(term: 2, payload: $0) }
  static let position = LogPosition(index: 6, term: 2)
  static let request = ChunkRequest(download: 8, term: 2, after: "a")
  static let metadata = SnapshotMetadata(position: position, configuration: configuration, configurationIndex: 1)

  static var bodies: [PeerMessage.Body] {
    let raft: [RaftMessage.Body] = [
      .append(previous: position, commitIndex: 5, entries: entries), .appendResult(rejectedIndex: 6, lastIndex: 4),
      .voteRequest(last: position, isPreVote: true, isForced: false), .voteResult(isGranted: false, isPreVote: true),
      .snapshotOffer(position), .timeoutNow(last: position),
    ]
    let chunk = SnapshotChunk(request: request, metadata: metadata, records: [VersionedRecord(key: "b", version: 6, value: [7])])
    return raft.map { .raft(RaftMessage(term: 2, body: $0)) } + [
      .proposal(proposal, term: 2, floor: 3), .chunkRequest(request), .chunk(chunk),
    ]
  }

  static func bytes(_ body: PeerMessage.Body) -> [UInt8] { PeerMessage(cluster: 1, sender: 2, receiver: 3, body: body).encoded }

  static func hex(_ bytes: some Sequence<UInt8>) -> String { bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() }

  /// A change of these bytes needs a new format version.
  @Test func version1HasTheseBytes() {
    let configuration: String = "02" + "0000000000000002" + "01" + "0000000000000003" + "00"
    let change: String = "02" + "01610003" + "02702f010205" + "02" + "016101020102" + "016200" + "c09a0c" + "8080808020"
    let proposal: String = "0000000000000009" + "04" + "01" + change
    let entries: [String] = ["0201" + configuration, "0200", "0202" + proposal]
    let (request, metadata): (String, String) = ("0000000000000008" + "02" + "010161", "0602" + configuration + "01")
    let bodies: [String] = [
      "01020106020503" + entries.joined(), "0102020604", "01020306020100", "0102040001", "0102050602", "0102060602", "02\(proposal)0203",
      "03\(request)", "04\(request)\(metadata)010162060107",
    ]
    let envelope: String = "01" + "0000000000000001" + "0000000000000002" + "0000000000000003"
    #expect(Self.bodies.map { Self.hex(Self.bytes($0)) } == bodies.map { envelope + $0 })

    var batch = StorageBatch()
    batch.put(NodeState(id: 3, cluster: 1, ballot: Ballot(term: 5, votedFor: 2)))
    batch.put(AppliedState(metadata: Self.metadata, generation: true))
    batch.put(Self.entries[2], at: 258)
    batch.put(VersionedRecord(key: "b", version: 6, value: [7]), generation: true)
    let disk = MemoryDisk()
    disk.write(batch)
    let stored: [String] = [
      "61 0101\(metadata)01", "6c0000000000000102 01\(entries[2])",
      "6e 010000000000000003000000000000000100000000000000000000000000000000000000000000000205",
      "72016862 010601", "72017662 07",
    ]
    #expect(disk.visible.pairs.map { "\(Self.hex($0.key)) \(Self.hex($0.value))" } == stored)
  }

  @Test func onlyWholeMessagesOfThisVersionAreRead() throws {
    for body in Self.bodies {
      let bytes: [UInt8] = Self.bytes(body)
      #expect(try PeerMessage.decode(bytes).body == body)
      #expect((0..<bytes.count).allSatisfy { (try? PeerMessage.decode(Array(bytes[..<$0]))) == nil })
      #expect(throws: RecordFormatError.malformed(.trailingBytes(at: bytes.count))) { try PeerMessage.decode(bytes + [0]) }
      #expect(throws: RecordFormatError.unsupportedVersion(2)) { try PeerMessage.decode([2] + bytes.dropFirst()) }
    }
  }

  @Test func messagesThatBreakTheProtocolAreRejected() {
    func append(after previous: LogPosition, _ entries: [(UInt64, LogEntry.Payload)]) -> PeerMessage.Body {
      .raft(RaftMessage(term: 3, body: .append(previous: previous, commitIndex: 0, entries: entries.map(LogEntry.init))))
    }
    func chunk(_ records: [(RecordKey, UInt64)]) -> PeerMessage.Body {
      let records: [VersionedRecord] = records.map { VersionedRecord(key: $0, version: $1, value: []) }
      return .chunk(SnapshotChunk(request: Self.request, metadata: Self.metadata, records: records))
    }
    let longKey = RecordKey(String(repeating: "k", count: RecordKey.bytesMax + 1))
    let bad: [PeerMessage.Body] = [
      append(after: LogPosition(index: 1, term: 0), []), append(after: LogPosition(index: .max, term: 1), []),
      append(after: Self.position, [(4, .empty)]), append(after: Self.position, [(3, .empty), (2, .empty)]),
      append(after: LogPosition(), [(1, .empty)]), append(after: Self.position, [(2, .configuration(RaftConfiguration(standbys: [1])))]),
      append(after: Self.position, [(2, .configuration(RaftConfiguration(voters: [1, 1])))]),
      append(after: Self.position, [(2, .configuration(RaftConfiguration(voters: [0])))]),
      .raft(RaftMessage(term: 0, body: .voteResult(isGranted: true, isPreVote: false))),
      .raft(RaftMessage(term: 1, body: .snapshotOffer(LogPosition()))),
      .proposal(Proposal(session: 1, number: 1, change: .put(longKey, "")), term: 1, floor: 0),
      chunk([("a", 1)]), chunk([("c", 1), ("b", 1)]), chunk([("b", 7)]), chunk([("b", 0)]),
    ]
    for body in bad { #expect(throws: RecordFormatError.self, "\(body)") { try PeerMessage.decode(Self.bytes(body)) } }
  }

  /// A damaged message may still be valid. Then it has exactly one encoding, and the store and libraft survive it.
  @Test func aStoreSurvivesDamagedMessagesAndRestartsAfterwards() throws {
    var random = SeededRandom(seed: 1)
    let first = RaftMessage(term: 2, body: .append(previous: LogPosition(), commitIndex: 2, entries: Self.entries + Self.entries))
    let samples: [[UInt8]] = (Self.bodies + [.raft(first)]).map(Self.bytes)
    var accepted: Int = 0
    for round in 0..<60 as Range<UInt64> {
      let disk = MemoryDisk()
      disk.visible.apply(.put(key: StorageLayout.nodeKey, value: NodeState(id: 3).encoded))
      let store = try ReplicatedStore(storage: disk, settings: ReplicationSettings(), seed: round, now: .zero)
      try store.receive(Self.bytes(.raft(first)), now: .zero)
      for _ in 0..<40 {
        var bytes: [UInt8] = try #require(samples.randomElement(using: &random))
        bytes[25 + Int(random.below(UInt64(bytes.count - 25)))] = UInt8(random.below(random.below(4) == 0 ? 256 : 8))
        if (try? store.receive(bytes, now: .zero)) != nil {
          accepted += 1
          #expect(try PeerMessage.decode(bytes).encoded == bytes)
        }
        for case .write(let batch) in store.takeEffects() {
          disk.write(batch)
          store.didWrite(succeeded: true, now: .zero)
        }
      }
      #expect(try ReplicatedStore(storage: disk, settings: ReplicationSettings(), seed: 0, now: .zero).id == 3)
    }
    #expect(accepted > 200)
  }

  @Test func damagedStorageIsNamedAndNotUsed() throws {
    let cluster = SimulatedCluster.settled(1)
    let index: UInt64 = try cluster.commit(.put("a", "value"), on: 0)
    let cases: [(StorageBatch.Operation, String)] = [
      (.put(key: StorageLayout.nodeKey, value: [2]), "the node's state has format 2, and this release reads format 1"),
      (.put(key: StorageLayout.entryKey(2), value: [1, 1]), "log entry 2 is damaged"),
      (.put(key: StorageLayout.appliedKey, value: []), "the applied state is damaged"),
      (.put(key: StorageLayout.headerKey("a", false), value: [1]), "the header of a is damaged"),
      (.put(key: StorageLayout.entryKey(index + 2), value: Self.entries[1].encoded), "log entry \(index + 1) is missing"),
      (.delete(key: StorageLayout.entryKey(index)), "the log does not fit the applied entry \(index)"),
      (.delete(key: StorageLayout.nodeKey), "and the term 0"),
      (.put(key: StorageLayout.valueKey("a", false), value: [1]), "the value of a is missing or has the wrong size"),
    ]
    for (damage, message) in cases {
      let disk = MemoryDisk()
      disk.visible = cluster.nodes[0].disk.visible
      disk.visible.apply(damage)
      let error: DamagedStorageError? = #expect(throws: DamagedStorageError.self) {
        _ = try ReplicatedStore(storage: disk, settings: ReplicationSettings(), seed: 1, now: .zero)
        _ = try RecordView(disk.view()).record("a")
      }
      #expect(error?.description.contains(message) == true, "\(String(describing: error))")
    }
  }
}
