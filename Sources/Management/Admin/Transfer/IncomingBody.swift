// Receives the body of a request to the admin listener: a small one into memory, and a larger one into a temporary file.
import ControlPlane
import Dispatch
import Proxy
import Runtime

/// Why a body was not accepted.
public enum TransferFailure: Error, Equatable, Sendable {
  case tooLarge
  case tooManyBodies
  case noMemory
  case disk(String)

  public var reason: String {
    switch self {
    case .tooLarge: "The body is too large."
    case .tooManyBodies: "This node is receiving too many request bodies."
    case .noMemory: "Other requests are using the admin listener's memory."
    case .disk(let message): message
    }
  }
}

/// The client is not read from while a piece is being written.
///
/// SAFETY: (@unchecked Sendable) other threads only carry it; its state is used on the worker's thread.
public final class IncomingBody: @unchecked Sendable {
  public typealias Completion = @Sendable (Result<any ByteSource, TransferFailure>) -> Void

  private static let bufferBytes: Int = 64 << 10

  private let reply: LocalReply
  private let bytesMax: Int
  private let queue: DispatchQueue
  private let folder: String
  /// Nil once the body is whole or has failed.
  private var completion: Completion?
  private var buffer: [UInt8] = []
  private var file: SpoolFile?
  private var count: Int = 0
  private var isWriting: Bool = false
  private var hasEnded: Bool = false
  var ticket: BodyPool.Ticket?

  /// - Parameter completion: called at most once, on the worker's thread.
  init(_ reply: LocalReply, bytesMax: Int, queue: DispatchQueue, folder: String, completion: @escaping Completion) {
    (self.reply, self.bytesMax, self.queue, self.folder, self.completion) = (reply, bytesMax, queue, folder, completion)
  }

  func append(_ bytes: UnsafeRawBufferPointer) {
    guard completion != nil else { return }
    count += bytes.count
    guard count <= bytesMax else { return fail(.tooLarge) }
    buffer += bytes
    advance()
  }

  func end() {
    hasEnded = true
    advance()
  }

  func fail(_ failure: TransferFailure) {
    guard let completion else { return }
    cancel()
    // Later, because the response may end the exchange, which the engine does not allow while it delivers the body.
    reply.worker.post { _ in completion(.failure(failure)) }
  }

  /// Frees what has been received. The completion is not called.
  func cancel() { (completion, buffer, file, ticket) = (nil, [], nil, nil) }

  private func advance() {
    guard let completion, !isWriting else { return }
    if buffer.count > IncomingBody.bufferBytes || (hasEnded && file != nil && !buffer.isEmpty) { return write() }
    guard hasEnded else { return }
    let body: any ByteSource = file.map { $0 as any ByteSource } ?? MemoryBytes(buffer)
    (self.completion, buffer, file) = (nil, [], nil)
    completion(.success(body))
  }

  private func write() {
    guard ticket?.grow(to: count, at: SystemTime().monotonic()) == true else { return fail(.tooManyBodies) }
    isWriting = true
    reply.pauseBody(true)
    queue.async { [self, worker = reply.worker, piece = exchange(&buffer, with: []), existing = file, folder] in
      let result: Result<SpoolFile, ControlError> = Result { () throws(ControlError) -> SpoolFile in
        let target: SpoolFile
        if let existing { target = existing } else { target = try SpoolFile(in: folder) }
        try target.append(piece)
        return target
      }
      worker.post { _ in self.written(result) }
    }
  }

  private func written(_ result: Result<SpoolFile, ControlError>) {
    isWriting = false
    switch result {
    case .success(let written): if completion != nil { file = written }
    case .failure(let error): fail(.disk(error.message))
    }
    reply.pauseBody(false)
    advance()
  }
}
