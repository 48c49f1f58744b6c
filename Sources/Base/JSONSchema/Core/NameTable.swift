// Owns: a set of names that is fixed when a schema is compiled, and the look-up of one by its bytes, without allocating.

/// Names, each with the index at which it was given. Open addressing; at most half of the places are taken, so that a look-up looks at
/// few, and at how many does not depend on the request: whoever chose the names chose the collisions.
struct NameTable: Sendable {
  private struct Entry {
    var words: Words
    var count: Int32
    var index: Int32
    /// Where the names' bytes begin; looked at only where words do not say it all.
    var start: Int32
  }

  /// The first and the last eight bytes of a name, or as many as there are.
  private struct Words: Equatable {
    var first: UInt64
    var last: UInt64

    // SAFETY: every load lies within the text: its offset and width add up to no more than its count.
    @inline(__always)
    init(_ text: UnsafeBufferPointer<UInt8>) {
      let raw = UnsafeRawBufferPointer(text)
      switch raw.count {
      case 8...:
        first = raw.loadUnaligned(as: UInt64.self)
        last = raw.loadUnaligned(fromByteOffset: raw.count - 8, as: UInt64.self)
      case 4..<8:
        first = UInt64(raw.loadUnaligned(as: UInt32.self))
        last = UInt64(raw.loadUnaligned(fromByteOffset: raw.count - 4, as: UInt32.self))
      case 0: (first, last) = (0, 0)
      default: (first, last) = (UInt64(raw[0]) | UInt64(raw[raw.count / 2]) << 8, UInt64(raw[raw.count - 1]))
      }
    }

    /// Names up to this length are the same if their lengths and words are.
    static let whole = 16

    func place(_ count: Int, _ mask: Int) -> Int {
      let mixed = (first &+ UInt64(truncatingIfNeeded: count)) &* 0x9E37_79B9_7F4A_7C15 ^ last &* 0xC2B2_AE3D_27D4_EB4F
      return Int(truncatingIfNeeded: mixed >> 40) & mask
    }
  }

  private var entries: [Entry]
  private var bytes: [UInt8] = []
  private let mask: Int

  /// - Parameter names: of equal ones the first counts.
  init(_ names: [String]) {
    var places = 2
    while places < names.count * 2 { places *= 2 }
    mask = places - 1
    entries = Array(repeating: Entry(words: Words(UnsafeBufferPointer(start: nil, count: 0)), count: 0, index: -1, start: 0), count: places)
    for (index, name) in names.enumerated() where self.index(of: name) < 0 {
      let words = name.utf8.span.withUnsafeBufferPointer { Words($0) }
      var place = words.place(name.utf8.count, mask)
      while entries[place].index >= 0 { place = (place + 1) & mask }
      entries[place] = Entry(words: words, count: Int32(name.utf8.count), index: Int32(index), start: Int32(bytes.count))
      bytes.append(contentsOf: name.utf8)
    }
  }

  /// - Returns: the index of the name in the list that the table was made of, or -1.
  func index(of name: String) -> Int { name.utf8.span.withUnsafeBufferPointer { index(of: $0) } }

  /// - Parameter text: a name's UTF-8.
  @inline(__always)
  func index(of text: UnsafeBufferPointer<UInt8>) -> Int {
    let words = Words(text)
    var place = words.place(text.count, mask)
    while true {
      let entry = entries[place]
      if entry.index < 0 { return -1 }
      if entry.words == words, Int(entry.count) == text.count, text.count <= Words.whole || isSame(text, Int(entry.start)) {
        return Int(entry.index)
      }
      place = (place + 1) & mask
    }
  }

  private func isSame(_ text: UnsafeBufferPointer<UInt8>, _ start: Int) -> Bool {
    for offset in 0..<text.count where bytes[start + offset] != text[offset] { return false }
    return true
  }
}
