// What writes and deletions do to the versions of an S3 key.
import Runtime
import Testing

@testable import ControlPlane

@Suite struct ObjectHistoryTests {
  private let plain: JSONValue = ["blob": "a"]
  private let versioned: JSONValue = ["blob": "b", "VersionId": "1"]

  @Test func withoutVersioningAWriteReplacesAndADeletionLeavesNothing() {
    var history = ObjectHistory(entries: [["blob": "old"]])
    history.add(plain)
    #expect(history.entries == [plain])
    #expect(history.delete(nil, marker: [:]) == plain)
    #expect(history.entries.isEmpty)
  }

  @Test func aMarkerHidesTheObjectUntilItIsDeleted() {
    var history = ObjectHistory(entries: [versioned, plain])
    _ = history.delete(nil, marker: ["VersionId": "2"])
    #expect(history.noncurrent.count == 3)
    _ = history.delete("2", marker: ["VersionId": "3"])
    #expect(history.current == versioned && history.noncurrent == [plain])
  }

  @Test func whileVersioningIsSuspendedOnlyTheNullVersionIsReplaced() {
    var history = ObjectHistory(entries: [versioned, plain])
    _ = history.delete(nil, marker: ["VersionId": "null"])
    #expect(history.entries == [["VersionId": "null"], versioned])
  }
}
