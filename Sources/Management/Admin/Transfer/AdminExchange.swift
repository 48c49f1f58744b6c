// One request to the admin listener, from its head to the end of its response, within the listener's budget.
import ControlPlane
import Dispatch
import Proxy
import Runtime

/// The steps are `receive`, `admit` and `send`. A refusal may be sent at any of them.
///
/// SAFETY: (@unchecked Sendable) other threads only read its constants; its methods are called on the worker's thread.
public final class AdminExchange: @unchecked Sendable {
  /// For how many seconds the rest of a refused body is discarded.
  private static let discardSecondsMax: Int = 60
  private static let excerptBytes: Int = 2_048

  /// The request without its body.
  public let head: LocalRequest
  public let worker: Worker
  public let hasBody: Bool
  /// Nil for a body of unknown length.
  let declaredBytes: Int?
  private let reply: LocalReply
  private let budget: TransferBudget
  private let folder: String
  private var incoming: IncomingBody?
  private var isAuthenticated: Bool = false
  private var memory: MemoryBudget.Lease?
  private var receivedBytes: Int = 0
  /// The start and the end of the body.
  private var excerpt: (first: [UInt8], last: [UInt8]) = ([], [])
  private var isDiscarding: Bool = false
  private var onEnd: (([UInt8]) -> Void)?

  init(_ request: RequestView, budget: TransferBudget, folder: String) {
    (hasBody, declaredBytes) = (!request.isWhole, request.contentLength < 0 ? nil : request.contentLength)
    (head, reply) = request.holdBeforeBody()
    (worker, self.budget, self.folder) = (request.worker, budget, folder)
    reply.receiveBody { [self] in take($0) }
    reply.whenWhole { [self] in if isDiscarding { reply.finish() } else { incoming?.end() } }
    reply.whenGone { [self] in
      incoming?.cancel()
      (incoming, memory) = (nil, nil)
      onEnd.take()?(excerpt.first + excerpt.last)
    }
  }

  func after(_ nanoseconds: UInt64, _ action: @escaping () -> Void) { reply.after(nanoseconds, action) }

  /// Calls `action` with the start and the end of the body when no more of it will be read.
  public func whenEnded(_ action: @escaping ([UInt8]) -> Void) {
    if reply.isOpen { onEnd = action } else { action(excerpt.first + excerpt.last) }
  }

  // MARK: the request

  /// - Parameters:
  ///   - isAuthenticated: whether the head has shown that the client has a secret.
  ///   - completion: called on the worker's thread, unless the client leaves.
  public func receive(bytesMax: Int, isAuthenticated: Bool, _ completion: @escaping IncomingBody.Completion) {
    guard hasBody else { return completion(.success(MemoryBytes([]))) }
    guard declaredBytes ?? 0 <= bytesMax else { return completion(.failure(.tooLarge)) }
    let body = IncomingBody(reply, bytesMax: bytesMax, queue: budget.spoolQueue, folder: folder, completion: completion)
    let pool: BodyPool = isAuthenticated ? budget.verifiedBodies : budget.unverifiedBodies
    body.ticket = pool.admit(from: head.clientAddress.hostText, at: SystemTime().monotonic()) { [weak self] in
      guard let self else { return }
      worker.post { _ in self.incoming?.fail(.tooManyBodies) }
    }
    guard body.ticket != nil else { return completion(.failure(.tooManyBodies)) }
    (incoming, self.isAuthenticated) = (body, isAuthenticated)
    reply.askForBody()
  }

  private func take(_ bytes: UnsafeRawBufferPointer) {
    receivedBytes += bytes.count
    let first: Int = min(AdminExchange.excerptBytes - excerpt.first.count, bytes.count)
    excerpt.first += UnsafeRawBufferPointer(rebasing: bytes[..<first])
    excerpt.last += UnsafeRawBufferPointer(rebasing: bytes[first...].suffix(AdminExchange.excerptBytes))
    excerpt.last.removeFirst(max(excerpt.last.count - AdminExchange.excerptBytes, 0))
    incoming?.append(bytes)
  }

  /// Waits until the memory for handling an authenticated request is free.
  /// - Parameters:
  ///   - loads: whether the body is then read into memory.
  ///   - completion: called once, on the worker's thread.
  public func admit(
    _ body: any ByteSource, memoryBytes: Int, loads: Bool,
    _ completion: @escaping @Sendable (Result<AdmittedBody, TransferFailure>) -> Void
  ) {
    let held: BodyPool.Ticket? = incoming.take()?.ticket
    let small: [UInt8]? = (body as? MemoryBytes)?.bytes
    if let small, let lease = budget.memory.reserveNow(memoryBytes) {
      memory = lease
      return completion(.success(AdmittedBody(bytes: loads ? small : [], memory: lease, disk: nil)))
    }
    // From here on, unauthenticated callers cannot displace the body.
    let now: MonotonicTime = SystemTime().monotonic()
    let ticket: BodyPool.Ticket? = !hasBody || isAuthenticated ? held : budget.verifiedBodies.admit(from: "", at: now) {}
    guard !hasBody || ticket?.grow(to: body.count, at: now) == true else { return completion(.failure(.tooManyBodies)) }
    budget.memory.reserve(memoryBytes) { [self] lease in
      guard let lease else { return worker.post { _ in completion(.failure(.noMemory)) } }
      budget.spoolQueue.async { [self] in
        let result: Result<AdmittedBody, TransferFailure>
        do { result = .success(AdmittedBody(bytes: loads ? try body.readAll() : [], memory: lease, disk: loads ? nil : ticket)) } catch {
          result = .failure(.disk((error as? ControlError)?.message ?? "\(error)"))
        }
        worker.post { [self] _ in
          if reply.isOpen { memory = lease }
          completion(result)
        }
      }
    }
  }

  // MARK: the response

  /// Does nothing if a response has been sent.
  public func send(_ response: LocalResponse) {
    guard reply.isOpen, !reply.hasBegun else { return }
    incoming.take()?.cancel()
    if reply.isClientSending { return sendAndDiscard(response) }
    guard response.body.count > OutgoingBody.sliceBytes else { return reply.send(response) }
    memory?.resize(to: MemoryBudget.baseBytes + response.body.count)
    OutgoingBody.send(response, download: nil, isHead: head.method == "HEAD", to: reply, queue: budget.downloadQueue)
  }

  /// - Parameter refuse: sends another response if the memory for this one does not become free in time.
  public func send(_ response: LocalResponse, body: Download, refuse: @escaping @Sendable () -> Void) {
    let isHead: Bool = head.method == "HEAD"
    if isHead || body.isResult {
      memory?.resize(to: isHead ? MemoryBudget.baseBytes : body.memoryBytes)
      return OutgoingBody.send(response, download: body, isHead: isHead, to: reply, queue: budget.downloadQueue)
    }
    memory = nil
    budget.memory.reserve(body.memoryBytes) { [self] lease in
      worker.post { [self] _ in
        guard reply.isOpen else { return }
        guard let lease else { return refuse() }
        memory = lease
        OutgoingBody.send(response, download: body, isHead: false, to: reply, queue: budget.downloadQueue)
      }
    }
  }

  /// Sends the whole response at once, but keeps reading. Closing the connection would break the pipe of a client that reads the
  /// response only after it has sent its body (RFC 9112 §9.6).
  private func sendAndDiscard(_ response: LocalResponse) {
    isDiscarding = true
    reply.begin(response.status, response.fields + [("Content-Length", String(response.body.count))])
    reply.write(response.body)
    reply.pauseBody(false)
    finishWhenQuiet(secondsLeft: AdminExchange.discardSecondsMax)
  }

  private func finishWhenQuiet(secondsLeft: Int) {
    let before: Int = receivedBytes
    // Weakly, so that the timers of many refused requests do not hold their heads.
    worker.after(2_000_000_000) { [weak self] in
      guard let self else { return }
      if receivedBytes == before || secondsLeft <= 2 { reply.finish() } else { finishWhenQuiet(secondsLeft: secondsLeft - 2) }
    }
  }
}
