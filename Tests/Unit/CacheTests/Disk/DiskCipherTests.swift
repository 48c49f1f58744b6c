import Foundation
import Runtime
import Testing

@testable import Cache

@Suite(.serialized) struct DiskCipherTests {
  private func hex(_ bytes: [UInt8]) -> String { bytes.map { String(format: "%02x", $0) }.joined() }

  /// c2sp.org/XAES-256-GCM, "Test Vectors".
  @Test(arguments: [
    (UInt8(1), "", "ce546ef63c9cc60765923609b33a9a1974e96e52daf2fcf7075e2271"),
    (3, "c2sp.org/XAES-256-GCM", "986ec1832593df5443a179437fd083bf3fdb41abd740a21f71eb769d"),
  ])
  func theSpecificationsVectors(key: UInt8, name: String, sealed: String) {
    let cipher = DiskCipher(key: Array(repeating: key, count: 32))
    let nonce = Array("ABCDEFGHIJKLMNOPQRSTUVWX".utf8)
    let made = cipher.seal(Array("XAES-256-GCM".utf8), as: Array(name.utf8), nonce: nonce)
    #expect(Array(made.prefix(24)) == nonce && hex(Array(made.dropFirst(24))) == sealed)
  }

  @Test func onlyWhatWasSealedUnderThisNameIsOpened() {
    let cipher = DiskCipher(key: Array(0..<32))
    for count in [0, 1, 100_000] {
      let plain = [UInt8](repeating: 7, count: count)
      let sealed = cipher.seal(plain, as: [1, 2])
      #expect(sealed != cipher.seal(plain, as: [1, 2]), "no nonce twice")
      func opened(_ sealed: [UInt8], _ name: [UInt8] = [1, 2], _ cipher: DiskCipher = cipher) -> [UInt8]? {
        sealed.withUnsafeBytes { cipher.open($0, as: name) }
      }
      #expect(opened(sealed) == plain)
      #expect(opened(sealed, [1, 3]) == nil && opened(Array(sealed.dropLast())) == nil && opened([]) == nil)
      #expect(opened(sealed, [1, 2], DiskCipher(key: Array(1...32))) == nil)
      for place in [0, 23, sealed.count - 1] {
        var wrong = sealed
        wrong[place] ^= 1
        #expect(opened(wrong) == nil, "byte \(place)")
      }
    }
  }

  @Test func theDiskHoldsNothingThatCanBeReadWithoutTheKey() throws {
    let disk = DiskFixture()
    let secret = Array("nobody else is to read this".utf8)
    var random = SeededRandom(seed: 1)
    let long = secret + noise(words: 50_000, &random)
    func store() {
      _ = disk.tier?.store(disk.key(1), terms: [1], head: secret, body: [long])
      #expect(disk.settle())
    }
    func isFoundInFiles() throws -> Bool {
      try FileManager.default.contentsOfDirectory(atPath: disk.options.path).contains { name in
        // Foundation's `Data(contentsOf:)` leaks what it makes for an empty file.
        try FileHandle(forReadingFrom: URL(fileURLWithPath: disk.options.path + "/" + name)).readToEnd()?.range(of: Data(secret)) != nil
      }
    }
    _ = disk.open()
    store()
    disk.close()
    #expect(try isFoundInFiles(), "in the clear it is there")

    // What was written in the clear goes with the first start under a key.
    disk.options.cipher = DiskCipher(key: Array(0..<32))
    _ = disk.open()
    #expect(disk.entry(disk.key(1)) == nil)
    store()
    _ = disk.open()
    let entry = try #require(disk.entry(disk.key(1)), "it survives a restart")
    let whole = disk.body(entry)
    #expect(entry.head == secret && whole == long)
    disk.close()
    #expect(try !isFoundInFiles())

    for cipher in [DiskCipher(key: Array(1...32)), nil] {
      disk.options.cipher = cipher
      _ = disk.open()
      #expect(disk.entry(disk.key(1)) == nil, "another key, or none, begins with nothing")
      store()
    }
  }
}
