import Runtime
import Testing

@testable import Proxy

@Suite("SHA-256")
struct SHA256HasherTests {
  @Test(
    "the digests of the standard's examples (FIPS 180-4; NIST, \"SHA-256 example\")",
    arguments: [
      ("abc", "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"),
      ("", "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"),
      (
        "abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq",
        "248d6a61d20638b8e5c026930c3e6039a33ce45964ff2167f6ecedd419db06c1"
      ),
    ])
  func examples(text: String, digest: String) {
    let hasher = SHA256Hasher()
    #expect(hasher.digest(text).description == digest)
    #expect(SHA256Digest(hex: digest) == hasher.digest(text))
    for _ in 0..<3 { #expect(Array(text.utf8).withUnsafeBytes { hasher.recalledDigest($0) } == hasher.digest(text)) }
  }

  @Test("what is recalled is what is hashed, however many there are")
  func recalling() {
    let (hasher, other) = (SHA256Hasher(), SHA256Hasher())
    var random = SeededRandom(seed: 3)
    for _ in 0..<5_000 {
      let text = "key-\(random.below(700))"
      #expect(Array(text.utf8).withUnsafeBytes { hasher.recalledDigest($0) } == other.digest(text))
    }
  }

  @Test("other texts are no digests", arguments: ["", "abc", String(repeating: "g", count: 64), String(repeating: "+1", count: 32)])
  func malformed(text: String) { #expect(SHA256Digest(hex: text) == nil) }
}
