// What the mask for admin views and `explain` hides, and what it leaves.
import APIModel
import Runtime
import Testing

@testable import Gateway

@Suite struct SecretMaskTests {
  private let mask: SecretMask = SecretMask(["Open sesame", "sesame/street", "say \"ah\"", "50%25off", "short"])

  @Test(arguments: [
    ("/a/open%20SESAME/b", "/a/***/b"), ("?q=open+sesame", "?q=***"), ("open sesame/street!", "***!"), (#""say \"ah\"""#, #""***""#),
    ("50%25off 50%2525off", "*** ***"), ("is Open se…", "is ***…"), ("open se", "open se"), ("a short one", "a short one"),
    ("https://ann:p@ss@host/a@b", "https://***@host/a@b"), ("/x?a=1&api_key=2&b=3#c", "/x?a=1&api_key=***&b=3#c"),
    ("?token", "?token"), ("100% \\", "100% \\"), ("", ""),
  ])
  func textLosesItsSecretsOnly(_ text: String, _ shown: String) { #expect(mask.text(text) == shown) }

  @Test func anEventLosesTheMembersWithSecretNames() {
    let event: JSONValue = ["routeKey": "GET /", "rawQueryString": "token=1&a=2", "headers": ["x-api-key": ["1"], "accept": "2"]]
    let shown: JSONValue = ["routeKey": "GET /", "rawQueryString": "token=***&a=2", "headers": ["x-api-key": ["***"], "accept": "2"]]
    #expect(mask.event(event) == shown)
  }
}
