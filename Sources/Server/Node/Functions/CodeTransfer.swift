// The one way in which code reaches another node: that node requests it by its digest, piece by piece (`TIDEGATE-CODE`).
import Cache
import Dispatch
import Functions
import Gateway
import Proxy
import Records
import Runtime

enum CodeTransfer {
  private static let queue: DispatchQueue = DispatchQueue(label: "code-transfer")

  /// Responds with a piece of a stack's archive or of an upload.
  static func respond(
    to request: String, from code: CodeStore, _ uploads: UploadReplica, _ completion: @escaping @Sendable (LocalResponse) -> Void
  ) {
    guard let piece = CodePiece(request) else { return completion(LocalResponse(status: 400)) }
    queue.async {
      do {
        let bytes: [UInt8]? = try code.read(piece.digest, offset: piece.offset, count: CodePiece.bytesMax) ?? uploads.storedPiece(piece)
        completion(bytes.map { LocalResponse(status: 200, body: $0) } ?? LocalResponse(status: 404))
      } catch { completion(LocalResponse(status: 503)) }
    }
  }

  static func request(
    _ piece: CodePiece, from node: CacheMember, over cache: CacheService, timeout: Duration,
    completion: @escaping @Sendable (RecordResponse) -> Void
  ) {
    cache.ask(node, .code, about: piece.description, bytesMax: CodePiece.bytesMax, within: UInt64(timeout.wholeNanoseconds)) {
      completion($0?.status == 200 ? .done($0?.body ?? []) : $0?.status == 404 ? .unsupported : .failed)
    }
  }
}
