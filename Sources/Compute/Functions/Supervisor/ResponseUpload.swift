// Receives one POST of the Runtime API: a result, a streamed result, an error, or a request that will be refused.
import Runtime
import AWSWire
import Foundation
import Proxy

/// Lives on the supervisor's thread, as long as its request.
final class ResponseUpload: ResponseSource {
  enum Kind: Equatable {
    case result, error, initError
    /// The body is read and dropped before the refusal is sent, so that the connection stays usable.
    case refused(RuntimeRefusal)
  }

  private static let acceptedHead: [UInt8] = Array("HTTP/1.1 202 Accepted\r\nContent-Type: application/json\r\n".utf8)
  private static let acceptedBody: [UInt8] = Array(#"{"status":"OK"}"#.utf8)

  private var kind: Kind
  private let reply: LocalReply
  private let process: FunctionProcess
  /// Set for a result or an error.
  private let call: LocalCall?
  /// The call whose caller receives the body as it arrives.
  private let streamedCall: LocalCall?
  private let contentType: String?
  private let errorType: String?
  /// Set by `Tidegate-Next`, with which our Node.js bootstrap requests the next event in place of a 202 and saves a round trip.
  private let wantsNextEvent: Bool
  private let limit: Int
  private var body: [UInt8] = []
  private var receivedBytes: Int = 0
  private var isComplete: Bool = false

  init(_ kind: Kind, _ call: LocalCall?, _ request: RequestView, _ reply: LocalReply, _ process: FunctionProcess) {
    (self.kind, self.call, self.reply, self.process) = (kind, call, reply, process)
    let isStreamed: Bool = kind == .result && call?.mode == .streamed && ResponseUpload.isStream(request)
    streamedCall = isStreamed ? call : nil
    contentType = isStreamed ? request.only("content-type")?.text : nil
    errorType = kind == .result ? nil : request.only("lambda-runtime-function-error-type")?.text
    wantsNextEvent = request.only("tidegate-next") != nil
    limit = isStreamed ? process.supervisor.options.limits.streamBytesMax : process.supervisor.options.limits.responseBytesMax
  }

  /// Go's runtime client does not name the mode; it only sends its result in chunks.
  private static func isStream(_ request: RequestView) -> Bool {
    request.contentLength < 0 || request.only("content-type")?.text == WebResponse.streamType
      || request.only("lambda-runtime-function-response-mode")?.text.lowercased() == "streaming"
  }

  func start(isWhole: Bool) {
    call?.upload = self
    if let call = streamedCall {
      call.isStreaming = true
      process.supervisor.send(.streamBegan(requestID: call.requestID, contentType: contentType), to: call)
    }
    if isWhole { return complete() }
    reply.receiveBody(receive)
    reply.whenWhole(complete)
    reply.whenGone { [self] in
      // The connection also closes when the process exits, and the exit status is the better error. It follows within moments.
      guard !isComplete else { return }
      reply.worker.after(100_000_000) { [self] in if let call, call.upload === self { process.fail(call, .truncated) } }
    }
  }

  func discard() {
    guard !isComplete else { return }
    if case .refused = kind {} else { kind = .refused(.invalidRequestID) }
    body = []
    reply.pauseBody(false)
  }

  func applyBackPressure() {
    guard let call = streamedCall else { return }
    reply.pauseBody(process.supervisor.isBehind(call))
  }

  private func receive(_ bytes: UnsafeRawBufferPointer) {
    if case .refused = kind { return }
    receivedBytes += bytes.count
    if receivedBytes > limit {
      kind = .refused(.tooLarge)
      guard let call else { return process.fail(.responseTooLarge(limit: limit)) }
      process.end(call, failure: .responseTooLarge(limit: limit))
      return process.advance()
    }
    guard let call = streamedCall else { return body.append(contentsOf: bytes) }
    guard call.wantsEvents else { return }
    process.supervisor.stream(Array(bytes), to: call)
    applyBackPressure()
  }

  private func complete() {
    isComplete = true
    switch kind {
    // Runtime clients exit on a refusal, so refusing a response after its timeout would end the process's other calls.
    case .refused(.invalidRequestID) where process.retirement != nil: break
    case .refused(let refusal): return reply.refuse(refusal)
    case .result: if let call { process.end(call, result: body, failure: trailerFailure()) }
    case .error: if let call { process.end(call, failure: reportedFailure()) }
    case .initError: if process.state == .starting { process.fail(reportedFailure()) }
    }
    // The engine holds this object until the response is sent, which may take as long as the process is idle.
    body = []
    if wantsNextEvent && process.isRunning { return process.requestEvent(reply) }
    reply.send(status: 202, head: ResponseUpload.acceptedHead, body: ResponseUpload.acceptedBody)
    process.advance()
  }

  private func reportedFailure() -> InvocationFailure { body.isEmpty ? .reported(type: errorType ?? "Runtime.Unknown") : .reported(body) }

  /// A function that fails after it began to stream reports the error in trailers.
  private func trailerFailure() -> InvocationFailure? {
    let trailers: [(name: String, value: String)] = reply.requestTrailers
    func value(_ name: String) -> String? { trailers.first { $0.name.lowercased() == name && !$0.value.isEmpty }?.value }
    if let document = value("lambda-runtime-function-error-body").flatMap({ Base64Text.decode($0) }) { return .reported(document) }
    return value("lambda-runtime-function-error-type").map { .reported(type: $0) }
  }
}
