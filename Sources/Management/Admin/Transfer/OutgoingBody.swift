// Sends a large response of the admin listener at the pace of its client.
import ControlPlane
import Dispatch
import Proxy
import Runtime

/// It holds one piece of the body, and reads the next one when the client has taken it.
///
/// SAFETY: (@unchecked Sendable) other threads only carry it; its state is used on the worker's thread.
final class OutgoingBody: @unchecked Sendable {
  /// What is handed to the connection at a time, which copies what the client does not take at once.
  static let sliceBytes: Int = 64 << 10

  private let reply: LocalReply
  private let download: Download?
  private let queue: DispatchQueue
  private var piece: ArraySlice<UInt8> = []
  /// What has not been read of `download` yet.
  private var unread: Range<Int>

  /// - Parameter download: if set, it is the body.
  static func send(_ response: LocalResponse, download: Download?, isHead: Bool, to reply: LocalReply, queue: DispatchQueue) {
    reply.begin(response.status, response.fields + [("Content-Length", String(download?.range.count ?? response.body.count))])
    if isHead { return reply.finish() }
    let body = OutgoingBody(reply, download: download, queue: queue)
    body.piece = response.body[...]
    body.advance()
  }

  private init(_ reply: LocalReply, download: Download?, queue: DispatchQueue) {
    (self.reply, self.download, self.queue, unread) = (reply, download, queue, download?.range ?? 0..<0)
  }

  private func advance() {
    while !piece.isEmpty && reply.isOpen {
      // The engine reports this from within HTTP/2's callbacks.
      if reply.isBlocked { return reply.whenWritable { [self] in reply.worker.post { _ in self.advance() } } }
      piece.prefix(OutgoingBody.sliceBytes).withUnsafeBytes { reply.write($0) }
      piece = piece.dropFirst(OutgoingBody.sliceBytes)
    }
    piece = []
    guard reply.isOpen, let download, !unread.isEmpty else { return reply.finish() }
    queue.async { [self, worker = reply.worker, unread] in
      let bytes: [UInt8]? = try? download.source.read(at: unread.lowerBound, upTo: min(download.pieceBytes, unread.count))
      worker.post { _ in self.received(bytes) }
    }
  }

  private func received(_ bytes: [UInt8]?) {
    // The head has been sent, so only a broken connection can tell the client.
    guard let bytes else { return reply.fail(.internalError) }
    (piece, unread) = (bytes[...], unread.dropFirst(bytes.count))
    advance()
  }
}
