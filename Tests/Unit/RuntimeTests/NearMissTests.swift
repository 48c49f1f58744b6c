import Testing

@testable import Runtime

@Suite struct NearMissTests {
  @Test func theNearestWordIsTheOneThatWasMeant() {
    let words = ["balance", "health", "host", "retries", "first_byte"]
    let cases: [(String, String?)] = [
      ("balanse", "balance"), ("blaance", "balance"), ("FirstByte", "first_byte"), ("hsot", "host"), ("zebra", nil), ("", nil),
    ]
    for (text, nearest) in cases { #expect(NearMiss.nearest(to: text, among: words) == nearest, "\(text)") }
    #expect(NearMiss.distance(Array("ca".utf8), Array("abc".utf8)) == 3)
    #expect(NearMiss.distance(Array("abcd".utf8), Array("acbd".utf8)) == 1)
  }
}
