// A recorded request as JSON. All masking of recorded data happens here.
import APIModel
import Runtime

public struct RecordView {
  /// These bound the time that masking takes, whatever a client has sent.
  private static let secretsMax: Int = 64
  private static let secretBytesMax: Int = 2_048

  private let record: RecordedRequest
  private var mask: DataMask?

  /// - Parameter mask: the node's secrets. Nil shows everything, as under `tidegate dev`.
  public init(_ record: RecordedRequest, mask: DataMask?) {
    (self.record, self.mask) = (record, mask)
    self.mask?.secrets.add(record.credentials)
    if !record.reason.isEmpty { addSecretsOfBodies() }
  }

  /// A password in a body may also be in a log line or an error, without its name.
  private mutating func addSecretsOfBodies() {
    guard let named = mask?.named else { return }
    let texts: [[UInt8]] = [Array(record.url.utf8), record.request?.body.bytes ?? [], record.response?.body.bytes ?? []]
    let values: [String] = texts.flatMap(named.values).filter { $0.utf8.count <= RecordView.secretBytesMax }
    mask?.secrets.add(Array(values.prefix(RecordView.secretsMax)))
  }

  /// For lists.
  public var summary: JSONValue {
    let subject: RecordedRequest.Subject = record.subject
    func optional(_ value: String?) -> JSONValue { value.map { .string($0) } ?? .null }
    return [
      "id": .string(record.id), "sequence": JSONValue(record.sequence), "time": .string(record.time.rfc3339),
      "method": .string(subject.method), "path": text(subject.path), "status": JSONValue(record.status),
      "duration_ms": RecordView.milliseconds(record.nanoseconds), "api": optional(subject.apiNames.first), "stage": optional(subject.stage),
      "route": optional(subject.route), "reason": text(record.reason), "request_id": .string(record.requestID),
      "functions": .array(calls.map { .string($0.function) }), "failed_calls": JSONValue(calls.count { $0.failure != nil }),
    ]
  }

  public var detail: JSONValue {
    var view: RecordView = self
    view.addSecretsOfBodies()
    return .object((summary.objectValue ?? []) + (view.contents.objectValue ?? []))
  }

  private var contents: JSONValue {
    let steps: [JSONValue] = record.steps.map { step in
      [
        "name": .string(step.name), "detail": text(step.detail), "duration_ms": RecordView.milliseconds(step.nanoseconds),
        "decision": text(step.decision), "failed": .bool(step.hasFailed),
      ]
    }
    return [
      "url": text(record.url), "client": .string(record.client), "metrics_api": .string(record.subject.apiNames.last ?? ""),
      "masked": .bool(mask != nil), "caller": mask?.secrets.event(record.caller) ?? record.caller, "steps": .array(steps),
      "request": message(record.request), "integration_request": message(record.integrationRequest),
      "integration_response": message(record.integrationResponse), "response": message(record.response),
      "calls": .array(calls.map(call)), "omitted_calls": JSONValue(record.omittedCalls),
    ]
  }

  private var calls: [RecordedCall] {
    guard let own = record.integrationCall, !record.calls.contains(where: { $0.function == own.function }) else { return record.calls }
    return record.calls + [own]
  }

  private func call(_ call: RecordedCall) -> JSONValue {
    [
      "function": .string(call.function), "request_id": .string(call.requestID), "time": .string(call.time.rfc3339),
      "duration_ms": call.nanoseconds.map(RecordView.milliseconds) ?? .null,
      "cold_start_ms": call.initNanoseconds.map(RecordView.milliseconds) ?? .null, "error": call.failure.map(text) ?? .null,
      "stack_trace": .array(RecordView.stackTrace(of: call).map(text)), "event": body(call.event), "result": call.result.map(body) ?? .null,
      "log": .array(call.log.map(text)), "omitted_lines": JSONValue(call.omittedLines),
    ]
  }

  /// Python's runtime names the member `stackTrace`, and Node.js's `trace`.
  private static func stackTrace(of call: RecordedCall) -> [String] {
    guard call.failure != nil, let error = try? JSONValue.parse(call.result?.bytes ?? []) else { return [] }
    let frames: [JSONValue] = error["stackTrace"]?.arrayValue ?? error["trace"]?.arrayValue ?? []
    return frames.flatMap { ($0.stringValue ?? $0.text()).split(separator: "\n").map(String.init) }
  }

  private func message(_ message: RecordedMessage?) -> JSONValue {
    guard let message else { return .null }
    let headers: [JSONValue] = message.fields.map { field in
      let name: String = String(decoding: field.name, as: UTF8.self)
      let isHidden: Bool = mask?.named.isSecret(name) ?? false
      return [.string(name), isHidden ? .string(SecretMask.hidden) : text(String(decoding: field.value, as: UTF8.self))]
    }
    return ["line": text(message.line), "headers": .array(headers), "body": body(message.body)]
  }

  private func body(_ body: RecordedBody) -> JSONValue { body.json(mask: mask) }

  private func text(_ value: String) -> JSONValue { .string(mask?.text(value) ?? value) }

  private static func milliseconds(_ nanoseconds: UInt64) -> JSONValue { JSONValue(Double(nanoseconds / 1_000) / 1_000) }
}

extension RecordedBody {
  /// Secrets cannot be found in binary data, so a masked view has only its size.
  public func json(mask: DataMask?) -> JSONValue {
    let isCut: Bool = isStored && bytes.count < count
    var json: JSONValue = ["bytes": JSONValue(count), "truncated": .bool(isCut)]
    guard isStored else { return json }
    // The cut may have split a character.
    let valid: String? = (0...(isCut ? 3 : 0)).lazy.compactMap { String(validating: bytes.dropLast($0), as: UTF8.self) }.first
    if let text = valid.map({ isCut ? $0 + "…" : $0 }), !bytes.contains(0) {
      json[text: "text"] = mask?.text(text) ?? text
    } else if mask == nil {
      json[text: "base64"] = Base64Text.string(bytes)
    }
    return json
  }
}
