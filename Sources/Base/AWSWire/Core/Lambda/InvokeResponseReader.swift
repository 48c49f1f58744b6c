// Turns the HTTP response of Lambda's `Invoke` or `InvokeWithResponseStream` into function events.
import Runtime

/// Produces exactly one final event, and nothing after it.
struct InvokeResponseReader {
  /// Lambda's limit for a buffered result is 6 MiB and 100 bytes.
  static let bodyBytesMax: Int = 7 << 20

  private let mode: FunctionRequest.Mode
  private var response: ServiceResponse?
  private var decoder: EventStreamDecoder = EventStreamDecoder()
  private var hasBegun: Bool = false
  private var events: [FunctionEvent] = []
  private(set) var hasEnded: Bool = false
  /// Removed from the service's error messages.
  var sessionToken: String?

  init(mode: FunctionRequest.Mode) { self.mode = mode }

  /// Returns the events that were produced since the last call.
  mutating func takeEvents() -> [FunctionEvent] {
    defer { events = [] }
    return events
  }

  mutating func receive(head: ServiceResponse) { response = head }

  mutating func receive(body: some Collection<UInt8>) throws(AWSFailure) {
    if hasEnded { return }
    guard isEventStream else {
      try response?.append(body, limit: InvokeResponseReader.bodyBytesMax)
      return
    }
    decoder.append(body)
    while !hasEnded, let message = try decoder.next() { receive(message) }
  }

  mutating func finish(_ failure: AWSFailure?) {
    if hasEnded { return }
    guard failure == nil, let response, !isEventStream else {
      let reason: String = failure?.description ?? "Lambda's response stream ended without an InvokeComplete event"
      return end(hasBegun ? .streamEnded(error: reason) : .rejected(.unavailable(reason: reason)))
    }
    guard (200..<300).contains(response.status) else {
      return end(.rejected(rejection(status: response.status, type: response.fields["x-amzn-errortype"], body: response.body)))
    }
    let isError: Bool = response.fields["x-amz-function-error"] != nil
    end(.completed(FunctionResult(status: response.status, payload: response.body, isFunctionError: isError, requestID: requestID)))
  }

  private var isEventStream: Bool { mode == .streamed && response?.status == 200 && response?.fields["x-amz-function-error"] == nil }

  private var requestID: String { response?.fields["x-amzn-requestid"] ?? "" }

  private mutating func receive(_ message: EventStreamMessage) {
    guard message.headers[":message-type", default: "event"] == "event" else {
      let type: String = message.headers[":exception-type"] ?? message.headers[":error-code"] ?? "UnknownError"
      let body: [UInt8] = message.headers[":error-message"].map { Array($0.utf8) } ?? message.payload
      return end(hasBegun ? .streamEnded(error: "\(type): \(text(of: body))") : .rejected(rejection(status: 500, type: type, body: body)))
    }
    switch message.headers[":event-type"] {
    case "PayloadChunk" where !message.payload.isEmpty:
      begin()
      events.append(.streamData(message.payload))
    case "InvokeComplete": complete(try? JSONValue.parse(message.payload))
    case _: break
    }
  }

  private mutating func complete(_ outcome: JSONValue?) {
    guard let code = outcome?["ErrorCode"]?.stringValue, !code.isEmpty else {
      begin()
      return end(.streamEnded(error: nil))
    }
    let details: String = outcome?["ErrorDetails"]?.stringValue ?? ""
    if hasBegun { return end(.streamEnded(error: AWSText.loggable("\(code): \(details)", hiding: []))) }
    let isErrorObject: Bool = (try? JSONValue.parse(details))?["errorMessage"] != nil
    let wrapped: JSONValue = ["errorType": .string(code), "errorMessage": .string(details)]
    let payload: [UInt8] = isErrorObject ? Array(details.utf8) : wrapped.serialized()
    end(.completed(FunctionResult(payload: payload, isFunctionError: true, requestID: requestID)))
  }

  /// The stream begins with its first data, so that a function that fails earlier is reported like a buffered one.
  private mutating func begin() {
    if hasBegun { return }
    hasBegun = true
    let type: String? = response?.fields["content-type"]
    events.append(.streamBegan(requestID: requestID, contentType: type == "application/vnd.amazon.eventstream" ? nil : type))
  }

  private mutating func end(_ event: FunctionEvent) {
    hasEnded = true
    events.append(event)
  }

  private func rejection(status: Int, type: String?, body: [UInt8]) -> FunctionRejection {
    if status == 429 { return .throttled }
    if status == 413 { return .payloadTooLarge }
    // The type can have a namespace before `#` and a URL after `:`.
    let qualified: String = type ?? (try? JSONValue.parse(body))?["__type"]?.stringValue ?? ""
    let name: Substring = qualified.prefix { $0 != ":" }.split(separator: "#").last ?? "UnknownError"
    return .service(status: status, type: Shown.text(String(name)), message: text(of: body))
  }

  private func text(of body: [UInt8]) -> String {
    let document: JSONValue? = try? JSONValue.parse(body)
    let message: String = (document?["message"] ?? document?["Message"])?.stringValue ?? String(decoding: body, as: UTF8.self)
    return AWSText.loggable(message, hiding: [sessionToken])
  }
}
