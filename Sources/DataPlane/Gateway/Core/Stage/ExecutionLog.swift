// Owns what a stage writes down of how it carried out a request, in the words of the service's execution logs (API Gateway developer guide,
// "Set up CloudWatch logging for REST APIs in API Gateway"). What happened is noted while the request runs, and becomes text when it has
// ended. Pure.
import APIModel
import Runtime

/// What happened to one request so far. Of bodies it holds what will be shown.
final class ExecutionLog {
  /// A line's text has at most so many bytes, as the service's events.
  static let eventBytesMax = 1024

  let settings: ExecutionLogging
  /// The client's.
  private(set) var body: ArraySlice<UInt8> = []
  /// What went to the backend.
  private(set) var sent: BackendRequest?
  /// What came from there.
  private(set) var received: StageAnswer?
  /// What the client has got.
  private(set) var answer: StageAnswer?

  init(_ settings: ExecutionLogging) { self.settings = settings }

  func begins(_ body: ArraySlice<UInt8>) { self.body = shown(body) }

  func sends(_ request: BackendRequest) { sent = BackendRequest(head: request.head, body: shown(request.body)) }

  /// What a mock, or what was kept, answers has come from no backend.
  func receives(_ response: StageAnswer) { if sent != nil { received = shown(response) } }

  func answers(_ answer: StageAnswer) { self.answer = shown(answer) }

  /// Whether the backend's body will be shown.
  var showsBodies: Bool { settings.tracesData && settings.level == .info }

  /// A piece of a body that passes as it comes.
  func passes(_ bytes: UnsafeRawBufferPointer) {
    guard showsBodies, let room = received.map({ ExecutionLog.eventBytesMax + 1 - $0.body.count }), room > 0 else { return }
    received?.body += bytes.prefix(room)
    answer?.body += bytes.prefix(room)
  }

  private func shown(_ answer: StageAnswer) -> StageAnswer {
    StageAnswer(status: answer.status, fields: answer.fields, body: shown(answer.body))
  }

  /// One byte more than fits, to tell that there is more.
  private func shown(_ body: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    settings.tracesData ? Array(body.prefix(ExecutionLog.eventBytesMax + 1))[...] : []
  }
}

extension Invocation {
  /// The lines of a request that has ended; nil where there is nothing to write.
  public func executionLines(_ outcome: RequestOutcome) -> [UInt8]? {
    guard let execution, execution.settings.level == .info || error != nil || !outcome.isComplete else { return nil }
    let group = "API-Gateway-Execution-Logs_\(stage.identity.apiID)/\(stage.identity.stage)" + (stage.isCanary == true ? "/Canary" : "")
    var lines = ExecutionLines(
      prefix: "\(origin.time.rfc3339) \(group) (\(string(identifiers.request))) ", tracesData: execution.settings.tracesData,
      secrets: stage.secrets + (execution.settings.tracesData ? RequestCredentials.values(in: self) : []))
    lines.add("Extended Request Id: \(string(identifiers.extended))")
    if execution.settings.level == .info { begun(&lines, execution, outcome) }
    if let error { failed(&lines, error, execution.answer) }
    if !outcome.isComplete {
      lines.add("Execution failed: the client has got no whole response")
    } else if error == nil {
      if let answer = execution.answer {
        if !answer.body.isEmpty { lines.data("Method response body after transformations", answer.body) }
        lines.data("Method response headers", answer.fields)
        lines.add("Successfully completed execution")
      } else {
        lines.add("Served by the node that owns the cache key; see its log for details")
      }
    }
    lines.add("Method completed with status: \(outcome.status)")
    return lines.bytes
  }

  private func string(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }

  /// What came in, and what became of it up to the backend's answer.
  private func begun(_ lines: inout ExecutionLines, _ execution: ExecutionLog, _ outcome: RequestOutcome) {
    let id = string(identifiers.request)
    let place = "\(stage.identity.apiID)/\(stage.identity.stage)"
    if stage.kind == .rest, let operation {
      let key = field(ExecutionLines.apiKey).map { ExecutionLines.masked($0, showing: 6) } ?? ""
      lines.add("Verifying Usage Plan for request: \(id). API Key: \(key) API Stage: \(place)")
      if !operation.admission.needsKey {
        lines.add(
          "API Key \(key) authorized because method '\(operation.name)' does not require API Key. "
            + "Request will not contribute to throttle or quota limits")
      }
      let isRefused = [.invalidAPIKey, .throttled, .quotaExceeded].contains(error?.type)
      if !isRefused && (principal.apiKeyName != nil || !operation.admission.needsKey) {
        lines.add("Usage Plan check succeeded for API Key \(key) and API Stage \(place)")
      }
    }
    lines.add("Starting execution for request: \(id)")
    lines.add("HTTP Method: \(string(text.method)), Resource Path: \(string(path))")
    lines.data("Method request path", pathParameters)
    lines.data("Method request query string", query)
    lines.data("Method request headers", fields)
    lines.data("Method request body before transformations", execution.body)
    guard let sent = execution.sent else { return }
    if let function = operation?.integration?.function {
      // A proxy event only repeats the lines above, and it would show their secrets unmasked.
      if function.format == .custom { lines.data("Endpoint request body after transformations", sent.body) }
      lines.add("Sending request to function \(function.reference)")
    } else {
      let uri = backendURI(sent)
      lines.data("Endpoint request URI", Array(ExecutionLines.masked(uri).utf8)[...])
      lines.data("Endpoint request headers", RequestText.fields(sent.head))
      lines.data("Endpoint request body after transformations", sent.body)
      lines.add("Sending request to \(uri.prefix { $0 != "?" })")
    }
    guard let received = execution.received else { return }
    let latency = outcome.backendMilliseconds.map { ", Integration latency: \($0) ms" } ?? ""
    lines.add("Received response. Status: \(received.status)\(latency)")
    lines.data("Endpoint response headers", received.fields)
    if !received.body.isEmpty { lines.data("Endpoint response body before transformations", received.body) }
  }

  /// Where a request to the backend goes, as a URI.
  private func backendURI(_ sent: BackendRequest) -> String {
    let isSecure =
      switch operation?.integration?.backend.map({ stage.backends[$0] }) {
      case .server(let server)?: server.isSecure
      case .pool?, nil: false
      }
    let target = sent.head.drop { $0 != 0x20 }.dropFirst().prefix { $0 != 0x20 }
    let host = RequestText.fields(sent.head).first { $0.isNamed(ExecutionLines.host) }?.value ?? []
    return "\(isSecure ? "https" : "http")://\(string(host))\(string(target))"
  }

  /// Why the gateway itself responded with an error, as AWS logs it; nil if it did not.
  public var failureDescription: String? {
    guard let error else { return nil }
    let message = error.message ?? error.type.message
    switch error.type {
    case _ where integrationError != nil: return "Execution failed: \(integrationError ?? message)"
    case .badRequestBody:
      let type = contentType.map(string) ?? "application/json"
      return "Request body does not match model schema for content type \(type): \(error.validationErrors ?? message)"
    case .apiConfigurationError: return "Execution failed due to configuration error: \(message)"
    case .default5XX where [.http, .httpProxy].contains(operation?.integration?.kind) && operation?.integration?.target == nil:
      return "Execution failed due to configuration error: Invalid endpoint address"
    case .integrationTimeout: return "Execution failed due to a timeout error"
    case .integrationFailure: return "Execution failed due to a network error communicating with endpoint"
    default: return "Execution failed: \(message)"
    }
  }

  /// The response to a backend that could not be called.
  public func answer(toFailure reason: String) -> StageAnswer { failed(integrationFailed(GatewayError(.integrationFailure), reason)) }

  private func failed(_ lines: inout ExecutionLines, _ error: GatewayError, _ answer: StageAnswer?) {
    if let templateFault { lines.add("Unable to transform \(templateFault)") }
    if let failureDescription { lines.add(failureDescription) }
    guard let answer else { return }
    if stage.kind == .rest { lines.add("Gateway response type: \(error.type.rawValue) with status code: \(answer.status)") }
    lines.data("Gateway response body", answer.body)
    lines.data("Gateway response headers", answer.fields)
  }
}

/// The text of one request's events, a line each.
struct ExecutionLines {
  static let apiKey = Array("x-api-key".utf8)[...]
  static let host = Array("host".utf8)[...]

  /// A URI whose query keeps what is nobody's to read.
  static func masked(_ uri: String) -> String {
    guard let mark = uri.firstIndex(of: "?") else { return uri }
    let parts = uri[uri.index(after: mark)...].split(separator: "&", omittingEmptySubsequences: false).map { part -> String in
      guard let equals = part.firstIndex(of: "="), SecretName.matches(String(part[..<equals])) else { return String(part) }
      return part[...equals] + masked(Array(part[part.index(after: equals)...].utf8)[...], showing: 0)
    }
    return uri[...mark] + parts.joined(separator: "&")
  }

  let prefix: String
  let tracesData: Bool
  /// Masked wherever they stand.
  let secrets: [[UInt8]]
  private(set) var bytes: [UInt8] = []

  init(prefix: String, tracesData: Bool, secrets: [[UInt8]] = []) {
    (self.prefix, self.tracesData, self.secrets) = (prefix, tracesData, secrets)
  }

  mutating func add(_ text: String) { add(Array(text.utf8)[...]) }

  private mutating func add(_ text: ArraySlice<UInt8>) {
    let text = secrets.reduce(text) { $0.replacing($1, with: "***".utf8) }
    let shown = ExecutionLines.cut(text)
    bytes += prefix.utf8
    let start: Int = bytes.count
    for byte in shown {
      switch byte {
      case 0x0A: bytes += "\\n".utf8
      case 0x0D: bytes += "\\r".utf8
      case 0x09: bytes += "\\t".utf8
      case 0..<0x20, 0x7F: bytes.append(UInt8(ascii: "."))
      default: bytes.append(byte)
      }
    }
    bytes.replaceSubrange(start..., with: TerminalText.escaped(Array(bytes[start...])))
    if shown.count < text.count { bytes += " [TRUNCATED]".utf8 }
    bytes.append(0x0A)
  }

  /// As much as an event holds, and no part of a character.
  private static func cut(_ text: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    guard text.count > ExecutionLog.eventBytesMax else { return text }
    var end = text.startIndex + ExecutionLog.eventBytesMax
    while end > text.startIndex && text[end] & 0xC0 == 0x80 { end -= 1 }
    return text[..<end]
  }

  mutating func data(_ name: StaticString, _ value: ArraySlice<UInt8>) {
    guard tracesData else { return }
    let shown = ExecutionLines.cut(value)
    let isText = !shown.contains(0) && String(validating: shown, as: UTF8.self) != nil
    add(Array("\(name): ".utf8)[...] + (isText ? value : Array("[Binary Data]".utf8)[...]))
  }

  mutating func data(_ name: StaticString, _ fields: [MessageField]) {
    guard tracesData else { return }
    let members = fields.map { field in
      let name = String(decoding: field.name, as: UTF8.self)
      return name + "="
        + (SecretName.matches(name) ? ExecutionLines.masked(field.value, showing: 0) : String(decoding: field.value, as: UTF8.self))
    }
    add("\(name): {\(members.joined(separator: ", "))}")
  }

  /// - Parameter count: of the last characters that stay readable, where enough others do not.
  static func masked(_ secret: ArraySlice<UInt8>, showing count: Int) -> String {
    let shown = secret.count >= 3 * count ? count : 0
    return String(repeating: "*", count: min(secret.count - shown, 40)) + String(decoding: secret.suffix(shown), as: UTF8.self)
  }
}
