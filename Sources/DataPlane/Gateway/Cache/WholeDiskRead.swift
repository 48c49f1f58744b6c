// Reads the rest of a body from disk, for consumers that cannot take it chunk by chunk.
import Cache
import Proxy
import Runtime

/// One such read. Whoever stored the response has limited its size.
///
/// SAFETY: (@unchecked Sendable) confined to its worker's thread; the disk's completions only post to that worker.
final class WholeDiskRead: @unchecked Sendable {
  private let stored: CachedResponse
  private let worker: Worker
  private var completion: (([UInt8]?) -> Void)?
  private var body: [UInt8]

  /// - Parameter completion: called once; with nil if the disk has lost the body or is too slow.
  init(_ stored: CachedResponse, _ worker: Worker, completion: @escaping ([UInt8]?) -> Void) {
    (self.stored, self.worker, self.completion) = (stored, worker, completion)
    body = stored.disk?.first ?? []
  }

  func begin() {
    worker.after(DiskCache.patienceOfRequest) { [weak self] in self?.end(nil) }
    readNext()
  }

  private func readNext() {
    guard let rest = stored.rest, body.count < stored.bodyCount else { return end(body) }
    rest.next { [self] chunk in
      worker.post { [self] _ in
        guard case .bytes(let bytes) = chunk else { return end(nil) }
        body += bytes
        readNext()
      }
    }
  }

  private func end(_ body: [UInt8]?) { completion.take()?(body) }
}
