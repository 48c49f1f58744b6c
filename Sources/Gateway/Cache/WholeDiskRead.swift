// A fresh response from disk with all of its body, for who cannot take it chunk by chunk: a stage's templates.
import Cache
import Proxy
import Runtime

/// One such read. Whoever has stored the response has bounded its size.
///
/// SAFETY: (@unchecked Sendable) confined to its worker's thread; the disk's completions only post to that worker.
final class WholeDiskRead: @unchecked Sendable {
  typealias Found = (response: DiskResponse, body: [UInt8])

  private let service: CacheService
  private let worker: Worker
  private var then: ((Found?) -> Void)?
  private var body: [UInt8] = []

  /// - Parameter then: called once; with nil where there is nothing fresh, or the disk is late.
  init(_ service: CacheService, _ worker: Worker, then: @escaping (Found?) -> Void) {
    (self.service, self.worker, self.then) = (service, worker, then)
  }

  func begin(_ key: [UInt8]) {
    worker.after(DiskCache.patienceOfRequest) { [weak self] in self?.end(nil) }
    service.lookUpOnDisk(key, of: key, promotion: .whole) { [self] found in worker.post { [self] _ in take(found) } }
  }

  private func take(_ found: DiskFound) {
    guard case .response(let response) = found, response.terms.isFresh(service.now), let stored = CachedResponse(response) else {
      return end(nil)
    }
    body = response.first
    proceed(response, stored.rest)
  }

  private func proceed(_ response: DiskResponse, _ rest: DiskCursor?) {
    guard let rest, body.count < response.bodyCount else { return end((response, body)) }
    rest.next { [self] chunk in
      worker.post { [self] _ in
        guard case .bytes(let bytes) = chunk else { return end(nil) }
        body += bytes
        proceed(response, rest)
      }
    }
  }

  private func end(_ found: Found?) { then.take()?(found) }
}
