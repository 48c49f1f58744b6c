// Memory for the decoded texts of one request, or for the constants of one program.
import Proxy

/// SAFETY: blocks never move, and are freed only by `reset` and `deinit`. `TextOutput` checks each write against its capacity.
final class TextArena {
  private let blockBytes: Int
  private var blocks: [UnsafeMutablePointer<UInt8>]
  private var next: UnsafeMutablePointer<UInt8>
  private var free: Int

  init(blockBytes: Int) {
    (self.blockBytes, free, next) = (blockBytes, blockBytes, .allocate(capacity: blockBytes))
    blocks = [next]
  }

  deinit { for block in blocks { block.deallocate() } }

  /// Invalidates all texts.
  func reset() {
    while blocks.count > 1 { blocks.removeLast().deallocate() }
    (next, free) = (blocks[0], blockBytes)
  }

  /// - Parameter write: must not use the arena.
  @inline(__always)
  func text(bytesMax: Int, _ write: (inout TextOutput) -> Void) -> ByteView {
    if bytesMax > free { addBlock(max(bytesMax, blockBytes)) }
    var output: TextOutput = TextOutput(start: next, capacity: bytesMax)
    write(&output)
    (next, free) = (next + output.count, free - output.count)
    return output.written
  }

  func copy(_ bytes: some Collection<UInt8>) -> ByteView { text(bytesMax: bytes.count) { for byte in bytes { $0.put(byte) } } }

  private func addBlock(_ bytes: Int) {
    (next, free) = (.allocate(capacity: bytes), bytes)
    blocks.append(next)
  }
}

struct TextOutput {
  let start: UnsafeMutablePointer<UInt8>
  let capacity: Int
  var count: Int = 0

  var written: ByteView { ByteView(start, count) }
  /// 0 if nothing has been written.
  var last: UInt8 { written[count &- 1] }

  @inline(__always)
  mutating func put(_ byte: UInt8) {
    precondition(count < capacity, "a decoded text is longer than its bound")
    start[count] = byte
    count &+= 1
  }

  mutating func put(_ text: ByteView) { for byte in text.buffer { put(byte) } }

  /// Writes a code point's low byte. Full-width ASCII becomes ASCII.
  mutating func put(narrowing code: Int) { put(UInt8(truncatingIfNeeded: (0xFF01...0xFF5E).contains(code) ? code + 0x20 : code)) }

  mutating func put(hex value: Int, digits: Int) {
    for digit in (0..<digits).reversed() { put(ByteView(literal: "0123456789abcdef")[(value >> (4 * digit)) & 15]) }
  }
}
