// Transactions, leases and the collection of uploads, on one replica in memory.
import RecordSimulation
import Runtime
import Testing

@testable import ControlPlane

@Suite final class RecordStoreTests {
  private let store: RecordStore

  init() throws { store = RecordStore(try .inMemory()) }

  deinit { store.replica.close() }

  private func age(_ digest: String) throws {
    try store.change("") { $0.write("blob/" + digest, try #require(try $0.read("blob/" + digest)).merging(["stored": 1])) }
  }

  @Test func aChangeRunsAgainIfWhatItListedHasChanged() throws {
    var counts: [Int] = []
    try store.change("one") { transaction in
      counts.append(transaction.keys(prefix: "k/").count)
      if counts.count == 1 { try store.change("another") { $0.write("k/a", true) } }
      transaction.write("count", JSONValue(counts[counts.count - 1]))
    }
    #expect(try counts == [0, 1] && store.read("count") == 1)
  }

  @Test func aLeaseThatIsLostDuringAChangeStopsIt() throws {
    let lease = try #require(try store.acquireLease("work"))
    #expect(try store.acquireLease("work") == nil)
    let fenced = store.fenced(by: lease) { $0.write("journal", JSONValue($0.changes.count)) }
    try fenced.change("") { $0.write("a", 1) }
    #expect(throws: ControlError.leaseLost) {
      try fenced.change("") { transaction in
        transaction.write("a", 2)
        lease.release()
        let next = try store.acquireLease("work")
        #expect(next != nil)
      }
    }
    #expect(try store.read("a") == 1 && store.read("journal") == 1)
  }

  @Test func onlyOldUploadsWithoutAReferenceAreCollectedAndCannotBeUsedAfterwards() throws {
    let blobs = BlobStore(store)
    let (used, unused, new) = (try blobs.put(MemoryBytes([1])), try blobs.put(MemoryBytes([2])), try blobs.put(MemoryBytes([3])))
    try store.change("") { $0.write(S3Service.objectPrefix + "b/used", ["blob": .string(used)]) }
    try [used, unused].forEach(age)
    #expect(try blobs.collectGarbage())
    #expect([used, unused, new].map { try? blobs.read($0) } == [[1], nil, [3]])
    #expect(throws: ControlError.self) { try store.change("") { $0.write(S3Service.objectPrefix + "b/late", ["blob": .string(unused)]) } }
  }
}
