// A hash that nobody without its key can find collisions for: for names that clients choose and tables or counters that they share. Where
// nobody hostile chooses, StableHash costs less.

/// SipHash-2-4 (J.-P. Aumasson, D. J. Bernstein, "SipHash: a fast short-input PRF", INDOCRYPT 2012), taken in word by word.
public struct KeyedHash: Sendable {
  /// 128 secret bits.
  public struct Key: Sendable, Equatable {
    public var low: UInt64
    public var high: UInt64

    public init(low: UInt64, high: UInt64) {
      self.low = low
      self.high = high
    }
  }

  private var v0: UInt64
  private var v1: UInt64
  private var v2: UInt64
  private var v3: UInt64
  private var count: UInt64 = 0

  public init(_ key: Key) {
    v0 = key.low ^ 0x736f_6d65_7073_6575
    v1 = key.high ^ 0x646f_7261_6e64_6f6d
    v2 = key.low ^ 0x6c79_6765_6e65_7261
    v3 = key.high ^ 0x7465_6462_7974_6573
  }

  /// Takes eight bytes, the lowest first.
  @inline(__always)
  public mutating func add(_ word: UInt64) {
    count &+= 8
    compress(word)
  }

  /// Takes a run of bytes together with its length, filled up to whole words: where one run ends and the next begins is part of the hash.
  // SAFETY: every load lies before `bytes + length`, and is an unaligned one.
  @inline(__always)
  public mutating func add(_ bytes: UnsafePointer<UInt8>, _ length: Int) {
    add(UInt64(truncatingIfNeeded: length))
    let raw = UnsafeRawPointer(bytes)
    var at = 0
    while at &+ 8 <= length {
      add(UInt64(littleEndian: raw.loadUnaligned(fromByteOffset: at, as: UInt64.self)))
      at &+= 8
    }
    if at < length { add(KeyedHash.rest(raw + at, length &- at)) }
  }

  /// The hash of what was taken.
  @inline(__always)
  public func value() -> UInt64 { closed(0, 0) }

  /// The hash of some bytes, as the paper has it.
  public static func hash(_ bytes: UnsafeRawBufferPointer, key: Key) -> UInt64 {
    var hash = KeyedHash(key)
    hash.addLast(bytes)
    hash.v2 ^= 0xff
    return hash.squeeze()
  }

  /// The same with 128 bits, as the authors' reference implementation has it.
  public static func wideHash(_ bytes: UnsafeRawBufferPointer, key: Key) -> (low: UInt64, high: UInt64) {
    var hash = KeyedHash(key)
    hash.v1 ^= 0xee
    hash.addLast(bytes)
    hash.v2 ^= 0xee
    let low = hash.squeeze()
    hash.v1 ^= 0xdd
    return (low, hash.squeeze())
  }

  /// The hash of what was taken and four bytes more, which cost nothing: they lie in the word that has the length.
  @inline(__always)
  public func value(ending: UInt32) -> UInt64 { closed(UInt64(ending), 4) }

  @inline(__always)
  private mutating func addLast(_ bytes: UnsafeRawBufferPointer) {
    let whole = bytes.count & ~7
    for word in 0..<whole / 8 { compress(UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: word &* 8, as: UInt64.self))) }
    compress((bytes.baseAddress.map { KeyedHash.rest($0 + whole, bytes.count & 7) } ?? 0) | UInt64(bytes.count) &<< 56)
  }

  /// - Parameters:
  ///   - rest: up to seven last bytes.
  ///   - restCount: how many.
  @inline(__always)
  private func closed(_ rest: UInt64, _ restCount: UInt64) -> UInt64 {
    var last = self
    last.compress(rest | (count &+ restCount) &<< 56)
    last.v2 ^= 0xff
    return last.squeeze()
  }

  @inline(__always)
  private mutating func squeeze() -> UInt64 {
    for _ in 0..<4 { round() }
    return v0 ^ v1 ^ v2 ^ v3
  }

  // SAFETY: reads `count` bytes, fewer than eight.
  private static func rest(_ bytes: UnsafeRawPointer, _ count: Int) -> UInt64 {
    var word: UInt64 = 0
    for i in 0..<count { word |= UInt64(bytes.load(fromByteOffset: i, as: UInt8.self)) &<< UInt64(8 &* i) }
    return word
  }

  @inline(__always)
  private mutating func compress(_ word: UInt64) {
    v3 ^= word
    round()
    round()
    v0 ^= word
  }

  @inline(__always)
  private mutating func round() {
    v0 = v0 &+ v1
    v1 = KeyedHash.rotated(v1, 13) ^ v0
    v0 = KeyedHash.rotated(v0, 32)
    v2 = v2 &+ v3
    v3 = KeyedHash.rotated(v3, 16) ^ v2
    v0 = v0 &+ v3
    v3 = KeyedHash.rotated(v3, 21) ^ v0
    v2 = v2 &+ v1
    v1 = KeyedHash.rotated(v1, 17) ^ v2
    v2 = KeyedHash.rotated(v2, 32)
  }

  @inline(__always)
  private static func rotated(_ value: UInt64, _ count: UInt64) -> UInt64 { (value &<< count) | (value &>> (64 &- count)) }
}
