// A body on its way from disk to one client, chunk by chunk: the next is read when the client has taken the one before.
import Cache
import Proxy
import Runtime

/// Sends a range of a body.
///
/// SAFETY: (@unchecked Sendable) confined to its worker's thread; the disk's completions only post to that worker.
final class DiskStreaming: @unchecked Sendable {
  private let reply: LocalReply
  private let worker: Worker
  private let first: [UInt8]
  private let rest: DiskCursor
  /// What is still to be sent.
  private var range: Range<Int>
  /// All that the client has of the body, for whoever goes on from there.
  private(set) var taken: BodyPrefix
  private let ended: (DiskStreaming) -> Void

  /// - Parameters:
  ///   - range: within the body.
  ///   - taken: what the client has before it.
  ///   - ended: called once, when all is sent or no more can be had; not when the client goes.
  init(
    _ reply: LocalReply, first: [UInt8], rest: DiskCursor, range: Range<Int>, behind taken: BodyPrefix,
    ended: @escaping (DiskStreaming) -> Void
  ) {
    self.taken = taken
    self.ended = ended
    self.reply = reply
    worker = reply.worker
    self.first = first
    self.rest = rest
    self.range = range
    rest.seek(to: range.lowerBound)
  }

  /// - Parameter head: status line and field lines, without framing.
  func begin(_ head: [UInt8]) {
    head.withUnsafeBytes { reply.begin($0, length: range.count) }
    goOn()
  }

  /// The client has the head already.
  func goOn() {
    if range.lowerBound < first.count { write(first, from: 0) }
    proceed()
  }

  /// Whether all is sent.
  var isWhole: Bool { range.isEmpty }

  private func proceed() {
    guard reply.isOpen else { return }
    if range.isEmpty { return ended(self) }
    if reply.isBlocked { return reply.whenWritable { [self] in proceed() } }
    let worker = worker
    rest.next { [self] chunk in worker.post { [self] _ in take(chunk) } }
  }

  private func take(_ chunk: DiskChunk) {
    guard reply.isOpen else { return }
    switch chunk {
    case .bytes(let bytes):
      write(bytes, from: range.lowerBound / rest.chunkBytes * rest.chunkBytes)
      proceed()
    case .end, .broken: ended(self)
    }
  }

  /// - Parameter start: where in the body the bytes begin.
  private func write(_ bytes: [UInt8], from start: Int) {
    let end = min(range.upperBound, start + bytes.count)
    let part = bytes[(range.lowerBound - start)..<(end - start)]
    part.withUnsafeBytes {
      taken.extend($0)
      reply.write($0)
    }
    range = end..<range.upperBound
  }
}
