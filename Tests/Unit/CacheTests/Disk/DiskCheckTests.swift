// What devices do to bytes changes their checksum, whichever way this processor has to make it.
import Runtime
import Testing

@testable import Cache

@Suite struct DiskCheckTests {
  enum Way: Sendable {
    case folded, condensed

    static let here: [Way] = DiskCheck.canCondense ? [.folded, .condensed] : [.folded]

    func check(_ bytes: some Sequence<UInt8>) -> UInt64 {
      Array(bytes).withUnsafeBytes { self == .folded ? DiskCheck.folded($0) : DiskCheck.condensed($0) }
    }
  }

  private func noise(_ count: Int) -> [UInt8] {
    var random = SeededRandom(seed: 5)
    return Array(CacheTests.noise(words: count / 8 + 1, &random).prefix(count))
  }

  @Test(arguments: Way.here) func everyBitCounts(_ way: Way) {
    for body in [noise(700), [UInt8](repeating: 0, count: 1_100)] {
      var seen: Set = [way.check(body)]
      for bit in 0..<body.count * 8 {
        var flipped = body
        flipped[bit / 8] ^= 1 << (bit % 8)
        seen.insert(way.check(flipped))
      }
      #expect(seen.count == body.count * 8 + 1)
    }
  }

  @Test(arguments: Way.here) func theSameBitTwiceDoesNotCancelOut(_ way: Way) {
    let body = noise(1_024)
    for bit in 0..<512 * 8 {
      var flipped = body
      for at in [bit / 8, bit / 8 + 256] { flipped[at] ^= 1 << (bit % 8) }
      #expect(way.check(flipped) != way.check(body))
    }
  }

  @Test(arguments: Way.here) func sectorsThatAreLostOrMisplacedShow(_ way: Way) {
    let sectors = 16
    let body = noise(sectors * 512)
    var seen: Set = [way.check(body)]
    for one in 0..<sectors {
      var lost = body
      lost.replaceSubrange(one * 512..<(one + 1) * 512, with: repeatElement(0, count: 512))
      #expect(seen.insert(way.check(lost)).inserted)
      for other in 0..<one {
        var swapped = body
        for i in 0..<512 { swapped.swapAt(one * 512 + i, other * 512 + i) }
        #expect(seen.insert(way.check(swapped)).inserted)
      }
    }
  }

  @Test(arguments: Way.here) func lengthCountsAndAddressDoesNot(_ way: Way) {
    #expect(Set((0...1_100).map { way.check(repeatElement(0, count: $0)) }).count == 1_101)
    let body = noise(1_100)
    for skew in 1..<33 {
      let moved = ([UInt8](repeating: 9, count: skew) + body).withUnsafeBytes { all in
        let bytes = UnsafeRawBufferPointer(rebasing: all[skew...])
        return way == .folded ? DiskCheck.folded(bytes) : DiskCheck.condensed(bytes)
      }
      #expect(moved == way.check(body))
    }
  }
}
