import AWSWire
import Runtime
import Testing

@Suite("signatures of AWS clients")
struct SignatureV4Tests {
  private static let secret = "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"
  /// 2015-08-30T12:36:00Z
  private static let time = WallTime(nanoseconds: 1_440_938_160_000_000_000)

  /// The example of the IAM user guide, "Create a signed AWS API request", as it was published with Signature Version 4.
  private static func listUsers(_ signature: String) -> SignedRequest {
    SignedRequest(
      method: "GET", path: "/", query: "Action=ListUsers&Version=2010-05-08",
      fields: [
        ("Content-Type", "application/x-www-form-urlencoded; charset=utf-8"), ("Host", "iam.amazonaws.com"),
        ("X-Amz-Date", "20150830T123600Z"),
        (
          "Authorization",
          "AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20150830/us-east-1/iam/aws4_request, SignedHeaders=content-type;host;x-amz-date, "
            + "Signature=\(signature)"
        ),
      ], body: [])
  }

  private static let right = listUsers("5d672d79c15b13162d9279b0855cfba6789a8edb4c82c400e06b5924a6f2b5d7")

  private func verify(_ request: SignedRequest, at time: WallTime = time) throws -> String {
    try SignatureV4().verify(request, at: time) { $0 == "AKIDEXAMPLE" ? SignatureV4Tests.secret : nil }
  }

  @Test("the published example is right")
  func example() throws { #expect(try verify(SignatureV4Tests.right) == "AKIDEXAMPLE") }

  @Test("what is signed here is right, and any change is noticed")
  func ownSignature() throws {
    var request = SignedRequest(
      method: "POST", path: "/a b/c", query: "b=2&a=1&c", fields: [("Host", "example.com:80"), ("X-Two", " a   b ")], body: Array("{}".utf8)
    )
    request.fields += SignatureV4().sign(
      request, keyID: "AKIDEXAMPLE", secret: SignatureV4Tests.secret, region: "r", service: "monitoring", at: SignatureV4Tests.time)
    #expect(try verify(request) == "AKIDEXAMPLE")
    for change in [\SignedRequest.method, \.path, \.query] {
      var changed = request
      changed[keyPath: change] += "x"
      #expect(throws: SignatureV4.Refusal.mismatch) { try verify(changed) }
    }
    var changed = request
    changed.body = Array("[]".utf8)
    #expect(throws: SignatureV4.Refusal.mismatch) { try verify(changed) }
    changed = request
    changed.fields[1].value = "a c"
    #expect(throws: SignatureV4.Refusal.mismatch) { try verify(changed) }
  }

  @Test("old, foreign and missing signatures are told apart")
  func refusals() {
    let right = SignatureV4Tests.right
    #expect(throws: SignatureV4.Refusal.mismatch) { try verify(SignatureV4Tests.listUsers(String(repeating: "0", count: 64))) }
    #expect(throws: SignatureV4.Refusal.expired) { try verify(right, at: SignatureV4Tests.time + .seconds(301)) }
    #expect(throws: SignatureV4.Refusal.unknownKey) { try SignatureV4().verify(right, at: SignatureV4Tests.time) { _ in nil } }
    #expect(throws: SignatureV4.Refusal.self) {
      try SignatureV4().verify(right, for: "another", at: SignatureV4Tests.time) { _ in SignatureV4Tests.secret }
    }
    var bare = right
    bare.fields.removeLast()
    #expect(throws: SignatureV4.Refusal.missing) { try verify(bare) }
    bare.fields.append(("Authorization", "AWS4-HMAC-SHA256 Credential=a/b"))
    #expect(throws: SignatureV4.Refusal.self) { try verify(bare) }
  }
}
