// Gives a service's response the form that AWS gives it, before the response mapping and the stage cache see it.
import AWSWire
import Proxy
import Runtime

/// Passes everything on to another sink. An HTTP response is collected, translated, and then passed on in one piece.
final class TranslatingSink: IntegrationSink {
  private let translation: QueryTranslation
  private let sink: any IntegrationSink

  init(_ translation: QueryTranslation, _ sink: any IntegrationSink) { (self.translation, self.sink) = (translation, sink) }

  func attached(_ call: IntegrationCall) { sink.attached(call) }
  func complete(_ response: StageAnswer) { sink.complete(response) }
  func fail(_ failure: IntegrationFailure) { sink.fail(failure) }
  func streamData(_ piece: [UInt8]) { sink.streamData(piece) }
  func streamEnded(isComplete: Bool) { sink.streamEnded(isComplete: isComplete) }

  func httpSink(isHead: Bool, passesResponseCache: Bool) -> ResponseSink {
    Receiver(translation, sink.httpSink(isHead: isHead, passesResponseCache: passesResponseCache))
  }

  private final class Receiver: ResponseSink {
    private static let bodyBytesMax: Int = 16 << 20

    private let translation: QueryTranslation
    private let next: ResponseSink
    private var status: Int = 0
    private var requestID: String = ""
    /// Nil if the next sink has not taken the body.
    private var content: [UInt8]?

    init(_ translation: QueryTranslation, _ next: ResponseSink) {
      (self.translation, self.next) = (translation, next)
      super.init()
    }

    override func attached(to fetch: Fetch) { next.attached(to: fetch) }

    override func head(_ head: UnsafeRawBufferPointer, status: Int, hasBody: Bool, _ worker: Worker) -> Choice {
      var fields: [MessageField] = RequestText.fields(Array(head))
      (self.status, requestID) = (status, String(decoding: fields.value("x-amzn-RequestId") ?? [], as: UTF8.self))
      fields.removeAll { $0.isNamed("Content-Length") || $0.isNamed("Content-Type") }
      var text: TextBuffer = TextBuffer()
      text.append(statusLine: status)
      text.append(lines: fields + [MessageField("Content-Type", "application/json")])
      text.append("\r\n")
      let choice: Choice = text.bytes.withUnsafeBytes { next.head($0, status: status, hasBody: hasBody, worker) }
      if case .take = choice { content = [] }
      return choice
    }

    override func body(_ bytes: UnsafeRawBufferPointer, _ worker: Worker) {
      if content?.count ?? 0 <= Receiver.bodyBytesMax { content? += bytes }
    }

    override func mayBeCutShort() { next.mayBeCutShort() }

    override func end(_ fault: Fault?, _ worker: Worker) {
      guard fault == nil, let content else { return next.end(fault, worker) }
      guard content.count <= Receiver.bodyBytesMax else { return next.end(.upstreamMalformed, worker) }
      (translation.response(content, status: status, requestID: requestID) ?? content).withUnsafeBytes { next.body($0, worker) }
      next.end(nil, worker)
    }
  }
}
