// What writes and deletions do to the versions of an S3 key.
import Runtime
import Testing

@testable import ControlPlane

@Suite struct ObjectHistoryTests {
  private let plain = ObjectVersion(json: ["blob": "a"])
  private let versioned = ObjectVersion(json: ["blob": "b", "VersionId": "1"])

  @Test func withoutVersioningAWriteReplacesAndADeletionLeavesNothing() {
    var history = ObjectHistory(entries: [ObjectVersion(json: ["blob": "old"])])
    history.add(plain)
    #expect(history.entries == [plain])
    #expect(history.delete(nil, marker: ObjectVersion(json: [:])) == plain)
    #expect(history.entries.isEmpty)
  }

  @Test func aMarkerHidesTheObjectUntilItIsDeleted() {
    var history = ObjectHistory(entries: [versioned, plain])
    _ = history.delete(nil, marker: ObjectVersion(json: ["VersionId": "2"]))
    #expect(history.noncurrent.count == 3)
    _ = history.delete("2", marker: ObjectVersion(json: ["VersionId": "3"]))
    #expect(history.current == versioned && history.noncurrent == [plain])
  }

  @Test func whileVersioningIsSuspendedOnlyTheNullVersionIsReplaced() {
    var history = ObjectHistory(entries: [versioned, plain])
    _ = history.delete(nil, marker: ObjectVersion(json: ["VersionId": "null"]))
    #expect(history.entries == [ObjectVersion(json: ["VersionId": "null"]), versioned])
  }
}
