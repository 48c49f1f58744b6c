// Which origins an entry of CORS settings allows.
import APIModel
import Gateway
import Testing

@Suite struct AllowedOriginsTests {
  @Test(arguments: [
    ("https://A.test", "https://a.TEST", true), ("null", "null", true), ("https://*", "https://a.test:8443", true),
    ("https://*", "http://a.test", false), ("https://*", "null", false), ("https://*:8443", "https://a.test", false),
    ("https://*.a.test:*", "https://b.a.test:1", true), ("https://*.a.test", "https://.a.test", false),
    ("https://*.a.test", "https://b@c.a.test", false), ("http://[::1]:*", "http://[::1]:5173", true),
    ("http://[::1]:*", "http://[::2]", false), ("https://*a.test", "https://*a.test", false), ("https://*", "https://", false),
  ])
  func anEntryAllowsAnOriginOrNot(_ entry: String, _ origin: String, _ isAllowed: Bool) {
    #expect(AllowedOrigins(["https://other.test", entry]).allows(origin) == isAllowed)
  }

  @Test(arguments: ["https://*a.test", "https://a.*.test", "https://a.test*", "*://a.test", "*.a.test", "https://a.test:8*", "https://*."])
  func aWildcardElsewhereIsMisplaced(_ entry: String) { #expect(AllowedOrigins.hasMisplacedWildcard(entry)) }
}
