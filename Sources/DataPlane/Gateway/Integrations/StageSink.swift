// The backend's side of a request to a stage: its response passes under another head, goes through a compressor, or is collected for
// templates. Which of these it is, Invocation says.
import APIModel
import Cache
import Proxy
import Runtime

/// Takes a backend's response.
final class StageSink: ResponseSink {
  private let request: MapResponseStep
  /// The request to the backend is a HEAD, whatever the client's is.
  private let isHead: Bool
  private let passesResponseCache: Bool
  private var status = 0
  private var fields: [MessageField] = []
  private var body: [UInt8] = []
  /// What the owner of the key has met; its answer is no response of the backend.
  private var fault: Fault?
  private var isTooLarge = false
  private var compressor: Compressor?
  /// The response is kept once it is whole.
  private var isKept = false
  /// The body passes as it comes, without a compressor.
  private var isPassing = false
  /// The response would have passed, if it could: it is answered as one that does.
  private var isWhole = false
  /// With so many bytes the body is worth compressing, and goes out from there on.
  private var bytesAwaited: Int?
  private var fetch: Fetch? { if case .fetch(let fetch) = request.call { fetch } else { nil } }

  /// The most bytes of a response that is needed as a whole.
  static let bodyBytesMax = 16 << 20
  /// About the size of an `Invocation`.
  private static let invocationBytes = 768

  init(_ request: MapResponseStep, isHead: Bool, passesResponseCache: Bool) {
    self.request = request
    self.passesResponseCache = passesResponseCache
    self.isHead = isHead
    super.init()
  }

  override func attached(to fetch: Fetch) { request.attached(.fetch(fetch)) }

  override func added(_ lines: UnsafeRawBufferPointer) { request.reply.add(Array(lines)) }

  override func head(_ head: UnsafeRawBufferPointer, status: Int, hasBody: Bool, _ worker: Worker) -> Choice {
    // Since the request went out, others have had the processor's cache; the answer and the log's line read all over it.
    // SAFETY: the address is only a hint, and nothing is read through it.
    prefetch(Unmanaged.passUnretained(request.invocation).toOpaque(), count: StageSink.invocationBytes)
    guard request.reply.isOpen else { return .drop }
    worker.account(fetch, to: request.reply.request)
    self.status = status
    if passesResponseCache || request.invocation.fillsStageCache || request.invocation.readsBackendFields || StageSink.isEncoded(head) {
      fields = RequestText.fields(Array(head))
    }
    if passesResponseCache, let fault = takeCacheFields() {
      self.fault = fault
      return .take
    }
    request.invocation.answered(status, fields)
    isKept = request.mayStore(status: status, fields: fields)
    if isKept { return .take }
    switch request.invocation.responding(status: status, fields: fields) {
    case .collect: return collect(worker)
    case .pass(let status, let fields):
      guard let text = passingHead(status, fields, hasBody: hasBody, worker) else { return takeWhole() }
      worker.endBound(of: fetch)
      if !hasBody || !(request.invocation.execution?.showsBodies ?? false) { return .graftUnder(text + [13, 10], request.reply) }
      // Somebody wants to see what passes.
      isPassing = true
      let length = Framing.length(HeadFields(head: head), hasBody: true)
      text.withUnsafeBytes { request.reply.begin($0, length: length) }
      return .take
    case .compress(let coding, let status, let fields):
      bytesAwaited = request.invocation.bytesBeforeCoding(self.fields)
      // It passes as it comes, if later: the integration's timeout is over.
      if bytesAwaited != nil && hasBody { worker.endBound(of: fetch) }
      guard bytesAwaited == nil, hasBody, let text = passingHead(status, fields, hasBody: hasBody, worker),
        let compressor = Compressor(coding)
      else {
        return takeWhole()
      }
      worker.endBound(of: fetch)
      self.compressor = compressor
      text.withUnsafeBytes { request.reply.begin($0, length: nil) }
      return .take
    }
  }

  /// Whether a head has a Content-Encoding header. This is cheaper than parsing headers that no mapping reads.
  // SAFETY: every index is below the head's count.
  private static func isEncoded(_ head: UnsafeRawBufferPointer) -> Bool {
    let name: StaticString = "content-encoding:"
    let count = name.utf8CodeUnitCount
    for end in 0..<max(head.count - count, 0) where head[end] == 0x0A && head[end + count] == UInt8(ascii: ":") {
      if (0..<count).allSatisfy({ ASCII.lowercased(head[end + 1 + $0]) == name.utf8Start[$0] }) { return true }
    }
    return false
  }

  /// What the response cache says of itself reaches the client whatever the integration response maps.
  /// - Returns: the fault that the owner of the key has met, where it has no response.
  private func takeCacheFields() -> Fault? {
    func isOfCache(_ field: MessageField) -> Bool { StageSink.cacheFields.contains { field.isNamed($0) } }
    var lines = TextBuffer()
    for field in fields.filter(isOfCache).suffix(StageSink.cacheLinesMax) { lines.append(field) }
    if lines.count <= StageSink.cacheBytesMax { request.reply.add(lines.bytes) }
    fields.removeAll(where: isOfCache)
    let number = status < 500 ? nil : fields.last { $0.isNamed(StageSink.faultField) }.flatMap { ASCII.integer($0.value) }
    return number.flatMap { UInt8(exactly: $0) }.flatMap { Fault(rawValue: $0) }.flatMap { $0.status.code == status ? $0 : nil }
  }

  private static let cacheFields = ["cache-status", "age"].map { Array($0.utf8)[...] }
  private static let faultField = Array("\(PeerQuestion.faultField)".utf8)[...]
  /// Of those lines, some of which the backend's own caches may have written.
  private static let cacheLinesMax = 6
  private static let cacheBytesMax = 2048

  /// The cache's own fetch goes on for as long as its body keeps coming; who collects that does not wait so long.
  private func collect(_ worker: Worker) -> Choice {
    if passesResponseCache, let timeout = request.invocation.operation?.integration?.timeout { worker.bound(fetch, to: timeout) }
    return .take
  }

  private func takeWhole() -> Choice {
    isWhole = true
    return .take
  }

  /// The head under which a body can pass; nil where the two requests are not alike in what body their answers have.
  private func passingHead(_ status: Int, _ fields: [MessageField], hasBody: Bool, _ worker: Worker) -> [UInt8]? {
    let isBodyless = status == 204 || status == 304
    let clientIsHead = request.invocation.text.method.elementsEqual("HEAD".utf8)
    if isBodyless && hasBody || clientIsHead != isHead { return nil }
    request.invocation.execution?.answers(StageAnswer(status: status, fields: fields, body: []))
    return ResponseHead.bytes(status, request.withNoteForPeer(fields), worker)
  }

  override func body(_ bytes: UnsafeRawBufferPointer, _ worker: Worker) {
    if compressor != nil || isPassing { request.invocation.execution?.passes(bytes) }
    if let compressor { return compressor.add(bytes).withUnsafeBytes { request.reply.write($0) } }
    if isPassing { return request.reply.write(bytes) }
    let enough = isKept ? StageCaching.bodyBytesMax + 1 : bytesAwaited ?? .max
    if body.count + bytes.count >= enough && pass(worker) { return self.body(bytes, worker) }
    if body.count + bytes.count > StageSink.bodyBytesMax { isTooLarge = true }
    if !isTooLarge { body += bytes }
  }

  /// More than is kept has come, or all that was awaited: what the client can have as it comes goes out from here on.
  private func pass(_ worker: Worker) -> Bool {
    (isKept, bytesAwaited) = (false, nil)
    request.fill?.decline(status: self.status)
    let (status, own): (Int, [MessageField])
    switch request.invocation.responding(status: self.status, fields: fields) {
    case .collect: return false
    case .pass(let passing, let fields): (status, own) = (passing, fields)
    case .compress(let coding, let passing, let fields):
      (status, own) = (passing, fields)
      compressor = Compressor(coding)
    }
    guard let text = passingHead(status, own, hasBody: true, worker) else {
      compressor = nil
      return false
    }
    isPassing = true
    worker.endBound(of: fetch)
    text.withUnsafeBytes { request.reply.begin($0, length: nil) }
    let begun = body
    body = []
    begun.withUnsafeBytes { self.body($0, worker) }
    return true
  }

  override func isBlocked(_ worker: Worker) -> Bool {
    guard compressor != nil || isPassing, request.reply.isBlocked else { return false }
    request.reply.whenWritable { [self] in if let fetch { worker.resume(fetch) } }
    return true
  }

  override func mayBeCutShort() { isKept = false }

  override func end(_ fault: Fault?, _ worker: Worker) {
    let (reply, invocation) = (request.reply, request.invocation)
    request.call = nil
    guard reply.isOpen else { return }
    if let compressor {
      if let fault { return reply.fail(fault) }
      compressor.finish().withUnsafeBytes { reply.write($0) }
      return reply.finish()
    }
    if isPassing { return fault.map { reply.fail($0) } ?? reply.finish() }
    if let fault = self.fault ?? fault { return request.fail(fault) }
    if isTooLarge { return request.send(invocation.failed(.responseTooLarge(bytesMax: StageSink.bodyBytesMax))) }
    if !invocation.fillsStageCache && !isWhole {
      return request.send(invocation.answer(status: status, fields: fields, body: body[...]))
    }
    if isKept { request.store(status: status, fields: fields, body: body) }
    // It was collected whether it would have passed or not.
    request.send(invocation.answer(toWhole: StageAnswer(status: status, fields: fields, body: body[...])))
  }
}
