// The checksum of a body that a worker reads itself (`DiskPlace`), of which a hit pays each cycle. It is for this process alone, and
// against accidents: nobody who chooses a body also chooses its damage.
import CVector
import Runtime

enum DiskCheck {
  static func of(_ bytes: UnsafeRawBufferPointer) -> UInt64 { canCondense ? condensed(bytes) : folded(bytes) }

  /// Whether this processor can do `condensed`, which takes a quarter of the time of `folded`.
  static let canCondense = tg_can_condense()

  /// Rounds of AES with the bytes as their keys, as in Meow hash (Muratori, 2018). A round is a permutation, so that no change within one
  /// stripe is lost on the way to the hash at the end.
  // SAFETY: whole stripes are read, which lie within `bytes`, and one is written, for which there is room.
  static func condensed(_ bytes: UnsafeRawBufferPointer) -> UInt64 {
    let stripes = bytes.count / TG_STRIPE
    let rest = StableHash.hash(UnsafeRawBufferPointer(rebasing: bytes[(stripes * TG_STRIPE)...]), seed: UInt64(bytes.count))
    if stripes == 0 { return rest }
    return withUnsafeTemporaryAllocation(byteCount: TG_STRIPE, alignment: 16) { stripe in
      tg_condense(stripe.baseAddress, bytes.baseAddress, stripes)
      return StableHash.hash(UnsafeRawBufferPointer(stripe), seed: rest)
    }
  }

  /// Folded products as in wyhash (Wang Yi, "Modern Non-Cryptographic Hash Function and Pseudorandom Number Generator", 2020), four of them
  /// side by side.
  // SAFETY: every load lies within `bytes`, since its end is compared before.
  static func folded(_ bytes: UnsafeRawBufferPointer) -> UInt64 {
    var a = UInt64(bytes.count) ^ 0xA076_1D64_78BD_642F
    var (b, c, d): (UInt64, UInt64, UInt64) = (0xE703_7ED1_A0B4_28DB, 0x8EBC_6AF0_9C88_C6E3, 0x5899_65CC_7537_4CC3)
    guard var at = bytes.baseAddress else { return a }
    let end = at + bytes.count
    while end - at >= 64 {
      a = fold(word(at) ^ 0x2D35_8DCC_AA6C_78A5, word(at + 8) ^ a)
      b = fold(word(at + 16) ^ 0x8BB8_4B93_962E_ACC9, word(at + 24) ^ b)
      c = fold(word(at + 32) ^ 0x4B33_A62E_D433_D4A3, word(at + 40) ^ c)
      d = fold(word(at + 48) ^ 0x4D5A_2DA5_1DE1_AA47, word(at + 56) ^ d)
      at += 64
    }
    let rest = StableHash.hash(at, count: end - at, seed: a ^ b)
    return fold(rest ^ c, d ^ 0xA076_1D64_78BD_642F)
  }

  @inline(__always)
  private static func word(_ pointer: UnsafeRawPointer) -> UInt64 { pointer.loadUnaligned(as: UInt64.self) }

  @inline(__always)
  private static func fold(_ x: UInt64, _ y: UInt64) -> UInt64 {
    let product = x.multipliedFullWidth(by: y)
    return product.high ^ product.low
  }
}
