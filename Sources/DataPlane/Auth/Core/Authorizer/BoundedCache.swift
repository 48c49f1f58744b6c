// A cache with a byte limit for verified tokens and authorizer results. It evicts by the CLOCK algorithm.
import Glibc

/// Keys are byte strings. The caller supplies their hash, which must be keyed if clients can choose what is inserted.
public struct BoundedCache<Value> {
  private struct Entry {
    let hash: UInt64
    let key: [UInt8]
    let value: Value
    let bytes: Int
    var wasUsed: Bool = false
  }

  /// Counted for each entry besides its key and value: the slot, the index and allocator headers.
  public static var entryOverheadBytes: Int { 256 }

  public let bytesMax: Int
  public private(set) var bytes: Int = 0
  private var slots: [Entry?] = []
  private var freeSlots: [Int] = []
  private var index: [UInt64: Int] = [:]
  private var hand: Int = 0
  private var expiryHand: Int = 0

  public init(bytesMax: Int) { self.bytesMax = bytesMax }

  public var count: Int { index.count }

  // SAFETY: `key` is only read, during the call, and the two lengths are compared first.
  public mutating func value(for key: UnsafeRawBufferPointer, hash: UInt64) -> Value? {
    guard let slot = index[hash], slots[slot]?.key.withUnsafeBytes({ BoundedCache.areEqual($0, key) }) == true else { return nil }
    slots[slot]?.wasUsed = true
    return slots[slot]?.value
  }

  /// Replaces an entry with the same hash. An entry that is larger than the whole cache is not stored.
  public mutating func insert(_ value: Value, for key: [UInt8], hash: UInt64, valueBytes: Int) {
    remove(hash: hash)
    let size: Int = key.count + valueBytes + BoundedCache.entryOverheadBytes
    guard size <= bytesMax else { return }
    while bytes + size > bytesMax { evictOne() }
    if freeSlots.isEmpty {
      freeSlots.append(slots.count)
      slots.append(nil)
    }
    let slot: Int = freeSlots.removeLast()
    slots[slot] = Entry(hash: hash, key: key, value: value, bytes: size)
    index[hash] = slot
    bytes += size
  }

  public mutating func remove(hash: UInt64) {
    guard let slot = index.removeValue(forKey: hash) else { return }
    bytes -= slots[slot]?.bytes ?? 0
    slots[slot] = nil
    freeSlots.append(slot)
  }

  /// Checks the next few entries. Call it with each insertion, so that expired entries do not fill the cache up to its limit.
  public mutating func removeSome(where isExpired: (Value) -> Bool) {
    for _ in 0..<min(slots.count, 4) {
      expiryHand = (expiryHand + 1) % slots.count
      if let entry = slots[expiryHand], isExpired(entry.value) { remove(hash: entry.hash) }
    }
  }

  private mutating func evictOne() {
    while true {
      hand = (hand + 1) % slots.count
      guard let entry = slots[hand] else { continue }
      if !entry.wasUsed { return remove(hash: entry.hash) }
      slots[hand]?.wasUsed = false
    }
  }

  private static func areEqual(_ left: UnsafeRawBufferPointer, _ right: UnsafeRawBufferPointer) -> Bool {
    guard left.count == right.count, let first = left.baseAddress, let second = right.baseAddress else { return left.count == right.count }
    return memcmp(first, second, left.count) == 0
  }
}
