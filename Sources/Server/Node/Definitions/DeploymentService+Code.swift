// Downloads the function code of revisions from other nodes, and knows which archives the stored revisions need.
import Cache
import Dispatch
import Functions
import Gateway
import Proxy
import Records
import Runtime

extension DeploymentService {
  /// Fetches the archives of a revision that this node does not have yet. Call it on `queue`, where `completion` runs too.
  ///
  /// - Parameter completion: receives whether all archives are now stored.
  func fetchCode(of revision: [UInt8], api: String, from node: CacheMember, completion: @escaping @Sendable (Bool) -> Void) {
    ArchiveDownload(self, archives: (try? Revision(revision))?.archives ?? [], api: api, from: node, completion: completion).advance()
  }

  /// The archives that stored revisions need. Nil while a revision is being fetched, or if one cannot be read.
  ///
  /// - Parameter known: the archives of each revision, kept by the caller so that a revision is read only once.
  func neededArchives(known: inout [RevisionDigest: [SHA256Digest]]) -> Set<SHA256Digest>? {
    guard let revisions = state.withLock({ $0.fetching.isEmpty ? $0.ledger.revisions : nil }) else { return nil }
    known = known.filter { revisions.contains($0.key) }
    for digest in revisions where known[digest] == nil {
      guard let revision = store.revision(digest) else { return nil }
      known[digest] = revision.archives
    }
    return Set(known.values.joined())
  }
}

/// The download of some archives from one node.
///
/// SAFETY: (@unchecked Sendable) it is used only on the deployment service's queue.
private final class ArchiveDownload: @unchecked Sendable {
  private let service: DeploymentService
  private let api: String
  private let node: CacheMember
  private let completion: @Sendable (Bool) -> Void
  private var archives: [SHA256Digest]
  private var download: CodeStore.Download?

  init(
    _ service: DeploymentService, archives: [SHA256Digest], api: String, from node: CacheMember,
    completion: @escaping @Sendable (Bool) -> Void
  ) {
    self.service = service
    self.archives = archives
    self.api = api
    self.node = node
    self.completion = completion
  }

  /// Requests the next piece, or completes.
  func advance() {
    while download == nil, let last = archives.last, service.code.contains(last) { archives.removeLast() }
    guard let digest = archives.last else { return completion(true) }
    CodeTransfer.request(CodePiece(digest, offset: download?.offset ?? 0), from: node, over: service.cache, timeout: .seconds(30)) {
      response in
      self.service.queue.async { [self] in
        if case .done(let piece) = response { return receive(piece, of: digest) }
        let reason: String =
          response == .unsupported ? "it does not have the archive" : "it is unreachable, is too slow or cannot read the archive"
        service.log.warning(
          "cannot download function code from another node; trying again",
          ["api": .string(api), "node": .string(node.name), "reason": .string(reason)])
        completion(false)
      }
    }
  }

  private func receive(_ piece: [UInt8], of digest: SHA256Digest) {
    do throws(CodeError) {
      if download == nil { download = try CodeStore.Download(digest, into: service.code) }
      try download?.append(piece)
      if piece.count < CodePiece.bytesMax {
        try download?.finish()
        download = nil
      }
    } catch {
      service.log.error(
        "cannot store function code from another node; still serving the previous revision and trying again",
        ["reason": .string(error.description)])
      return completion(false)
    }
    advance()
  }
}
