// Secrets open only with the key, the purpose and the context that sealed them.
import Testing

@testable import Gossip

struct SecretBoxTests {
  private let keys: [ClusterKey] = [1, 2].map { ClusterKey(secret: KeySecret([UInt8](repeating: $0, count: 32))!) }

  @Test(arguments: [[], Array("secret".utf8)])
  func onlyTheUnchangedMessageOpens(plaintext: [UInt8]) {
    let box = SecretBox(keys: [keys[0]], purpose: "test")
    let sealed: [UInt8] = box.seal(plaintext, context: "a")
    #expect(box.open(sealed, context: "a") == plaintext && sealed.count == plaintext.count + SecretBox.overheadBytes)
    #expect(sealed != box.seal(plaintext, context: "a"))
    #expect(box.open(sealed, context: "b") == nil && SecretBox(keys: [keys[0]], purpose: "other").open(sealed, context: "a") == nil)
    for index in sealed.indices {
      var damaged: [UInt8] = sealed
      damaged[index] ^= 1
      #expect(box.open(damaged, context: "a") == nil && box.open(Array(sealed[..<index]), context: "a") == nil)
    }
  }

  @Test func anEarlierKeyOpensUntilItIsRemoved() {
    let sealed: [UInt8] = SecretBox(keys: [keys[0]], purpose: "test").seal([7], context: "")
    let rotated = SecretBox(keys: [keys[1], keys[0]], purpose: "test")
    #expect(rotated.open(sealed, context: "") == [7] && !rotated.isSealedWithFirstKey(sealed))
    #expect(SecretBox(keys: [keys[1]], purpose: "test").open(sealed, context: "") == nil)
  }
}
