// The pure parts of the writer: merging statuses and claiming the Lease.
import APIModel
import Runtime
import Testing

@testable import Kubernetes

@Suite struct ClusterWriteTests {
  private func conditions(_ pairs: KeyValuePairs<String, String>) -> JSONValue {
    ["conditions": .array(pairs.map { ["type": .string($0), "status": .string($1)] })]
  }

  @Test func aConditionKeepsItsTimeUntilItsStatusChanges() {
    let merge = StatusMerge(kind: .gateway, controller: "own")
    let first: JSONValue = conditions(["Accepted": "True", "Programmed": "False", "Conflicted": "True", "other.test/Seen": "True"])
    let desired: JSONValue = conditions(["Accepted": "True", "Programmed": "True"])
    let stored: JSONValue = merge.merge(desired, into: merge.merge(first, into: .null, now: "1")!, now: "2")!
    let times: [String] = stored[at: "conditions"].elements.map { "\($0[text: "type"]!) \($0[text: "lastTransitionTime"]!)" }
    #expect(times == ["Accepted 1", "Programmed 2", "other.test/Seen 1"])
    let rewritten: String? = merge.merge(desired, into: stored, now: "3")?.text()
    #expect(rewritten == nil)
  }

  @Test func theStatusOfOtherControllersIsNotTouched() {
    let merge = StatusMerge(kind: .policy, controller: "own")
    let full: JSONValue = ["ancestors": .array((0..<16).map { ["controllerName": "other\($0)"] })]
    let cases: [(JSONValue, JSONValue)] = [
      (["ancestors": [["controllerName": "own"]]], full), (.null, full.merging(conditions(["Accepted": "True"]))), (.null, .null),
      (conditions(["Accepted": "False"]), conditions(["Accepted": "True"]).merging(["ancestors": [["controllerName": "z"]]])),
    ]
    let writes: [String] = cases.compactMap { merge.merge($0.0, into: $0.1, now: "1")?.text() }
    #expect(writes.isEmpty)
  }

  @Test func aLeaseIsTakenOnlyAfterATermWithoutRenewal() {
    var claim = LeaseClaim(identity: "own", duration: .seconds(5))
    let steps: [(second: Int, holder: String, renewal: String)] = [
      (1, "x", "a"), (15, "x", "b"), (29, "x", "b"), (30, "x", "b"), (31, "", "c"),
    ]
    let holders: [String?] = steps.map { step in
      let spec: JSONValue = ["holderIdentity": .string(step.holder), "leaseDurationSeconds": 15, "renewTime": .string(step.renewal)]
      return claim.next(after: spec, now: MonotonicTime.zero + .seconds(step.second), wall: .zero)?[text: "holderIdentity"]
    }
    #expect(holders == [nil, nil, nil, "own", "own"])
  }
}
