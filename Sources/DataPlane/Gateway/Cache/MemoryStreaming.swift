// A long body on its way from memory to one client, slice by slice: sent at once, all that the client does not take would be copied for it.
import Cache
import Proxy

/// Sends a range of a body that is in hand.
///
/// Confined to its worker's thread.
final class MemoryStreaming {
  private let reply: LocalReply
  private let stored: CachedResponse
  /// What is still to be sent.
  private var range: Range<Int>
  private static let sliceBytes = 128 << 10

  /// Whether a body of so many bytes is too long to be sent at once. A connection of HTTP/2 has many streams that may all stand still.
  @inline(__always)
  static func isWanted(for bytes: Int, _ exchange: ExchangeRef) -> Bool {
    bytes > sliceBytes && exchange.pointee.method != .head && (exchange.isStream || bytes > 4 * sliceBytes)
  }

  /// - Parameter range: within the body.
  init(_ reply: LocalReply, _ stored: CachedResponse, range: Range<Int>) {
    self.reply = reply
    self.stored = stored
    self.range = range
  }

  /// - Parameter head: status line and field lines, without framing.
  func begin(_ head: [UInt8]) {
    head.withUnsafeBytes { reply.begin($0, length: range.count) }
    proceed()
  }

  private func proceed() {
    while reply.isOpen {
      if range.isEmpty { return reply.finish() }
      if reply.isBlocked { return reply.whenWritable { [self] in proceed() } }
      let slice = range.prefix(MemoryStreaming.sliceBytes)
      range = range.dropFirst(slice.count)
      stored.withBody { reply.write(UnsafeRawBufferPointer(rebasing: $0[slice])) }
    }
  }
}
