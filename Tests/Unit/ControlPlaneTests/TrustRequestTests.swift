// Trust policies: principals, conditions, and what cannot be evaluated.
import Runtime
import Testing

@testable import ControlPlane

@Suite struct TrustRequestTests {
  private let allow: JSONValue = ["Effect": "Allow", "Action": "sts:Assume*", "Principal": ["AWS": ["other", "me"]]]

  private func admits(_ statements: JSONValue..., id: String? = nil) -> Bool {
    TrustRequest(principals: ["me"], context: ["sts:externalid": id]).isAllowed(by: ["Statement": .array(statements)])
  }

  @Test func thePrincipalAndTheActionMustMatchAndADenialWins() {
    #expect(admits(allow) && admits(allow.merging(["Principal": "*"])))
    #expect(!admits(allow.merging(["Principal": ["Service": "me"]])))
    #expect(!admits(allow.merging(["Action": "sts:TagSession"])))
    #expect(!admits(allow, allow.merging(["Effect": "Deny"])))
  }

  @Test func anExternalIDCanBeRequiredOrForbidden() {
    let required = allow.merging(["Condition": ["StringEquals": ["sts:ExternalId": "a"]]])
    let forbidden = allow.merging(["Condition": ["Null": ["sts:ExternalId": true]]])
    #expect([nil, "a", "b"].map { admits(required, id: $0) } == [false, true, false])
    #expect([nil, "a"].map { admits(forbidden, id: $0) } == [true, false])
  }

  @Test func anUnknownConditionNeverAllowsAndAlwaysDenies() {
    let unknown = allow.merging(["Condition": ["Bool": ["aws:MultiFactorAuthPresent": true]]])
    #expect(!admits(unknown))
    #expect(!admits(allow, unknown.merging(["Effect": "Deny"])))
    #expect(admits(allow, unknown.merging(["Effect": "Deny", "Principal": ["AWS": "other"]])))
  }
}
