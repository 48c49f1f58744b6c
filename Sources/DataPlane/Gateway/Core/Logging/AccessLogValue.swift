// Owns what the `$context` variables of an access log say once a request has ended (API Gateway developer guide, "Variables for access
// logging for API Gateway"). Each is resolved when the format is compiled, and written straight into the line. Pure.
import APIModel
import Runtime
import VTL

/// What came of a request, in the engine's account.
public struct RequestOutcome: Sendable {
  public var status: Int
  /// Bytes of body.
  public var received: Int
  public var sent: Int
  public var milliseconds: UInt64
  /// Until the backend began to answer; nil where none did.
  public var backendMilliseconds: UInt64?
  /// Whether the client has got a whole response.
  public var isComplete = true

  public init(status: Int, received: Int, sent: Int, milliseconds: UInt64, backendMilliseconds: UInt64?) {
    (self.status, self.received, self.sent) = (status, received, sent)
    (self.milliseconds, self.backendMilliseconds) = (milliseconds, backendMilliseconds)
  }
}

/// Where the value of a variable comes from: no more than a number, so that a line is made without counting references. Numbers are places
/// in the format's `names`.
enum AccessLogValue: Equatable, Sendable {
  /// Of the engine's account. All others need the request's context.
  case record(AccessRecord.Field)
  case status, responseLength, dataProcessed, responseLatency
  case backendLatency, backendStatus, integrationStatus, backendError, backendRequestID, backendRequestID2
  case requestID, extendedID, requestTime, client, method, resourcePath, protocolName
  case basePath, traceRoot
  /// As execution logs have it: what lets callers in is on nobody's disk.
  case apiKey(Int)
  /// What a template has written to `requestOverride.header.x-name` and the like.
  case requestOverride(Int)
  case responseOverride(Int)
  /// Of an error that the gateway has answered.
  case error(Int)
  case context(ContextKey)
  case other(Int)

  /// - Parameter place: of the variable among the format's names.
  init(_ variable: ContextVariable, _ place: Int) {
    self =
      switch variable.name {
      case "status": .status
      case "responseLength": .responseLength
      case "dataProcessed": .dataProcessed
      case "responseLatency": .responseLatency
      case "integrationLatency", "integration.latency": .backendLatency
      case "integrationStatus", "integration.integrationStatus": .backendStatus
      case "integration.status": .integrationStatus
      case "integrationErrorMessage", "integration.error": .backendError
      // By the names that AWS's own endpoints give their requests.
      case "awsEndpointRequestId", "integration.requestId": .backendRequestID
      case "awsEndpointRequestId2": .backendRequestID2
      case "requestId": .requestID
      case "extendedRequestId": .extendedID
      case "requestTime": .requestTime
      case "identity.sourceIp": .client
      case "httpMethod": .method
      case "resourcePath": .resourcePath
      case "protocol": .protocolName
      case "customDomain.basePathMatched": .basePath
      case "xrayTraceId": .traceRoot
      case "identity.apiKey": .apiKey(place)
      case let name where name.hasPrefix("requestOverride."): .requestOverride(place)
      case let name where name.hasPrefix("responseOverride."): .responseOverride(place)
      case let name where name.hasPrefix("error."): .error(place)
      default: variable.key.map { .context($0) } ?? .other(place)
      }
  }
}

extension Invocation {
  static let endpointIDs = ["x-amzn-requestid", "x-amz-request-id"].map { Array($0.utf8)[...] }
  private static let endpointID2 = Array("x-amz-id-2".utf8)[...]

  /// Writes one value; a hyphen where there is none.
  func write(_ value: AccessLogValue, _ format: AccessLogFormat, _ outcome: RequestOutcome, to line: inout TextBuffer) {
    let syntax = format.syntax
    switch value {
    case .record: line.append(UInt8(ascii: "-"))
    // Of a client that went before any answer, as the service and nginx have it.
    case .status: line.append(decimal: outcome.status == 0 ? 499 : UInt64(outcome.status))
    case .responseLength: line.append(decimal: UInt64(outcome.sent))
    case .dataProcessed: line.append(decimal: UInt64(outcome.received + outcome.sent))
    case .responseLatency: line.append(decimal: outcome.milliseconds)
    case .backendLatency: line.append(logged: outcome.backendMilliseconds)
    case .backendStatus: line.append(logged: backendStatus.map { UInt64($0) })
    case .integrationStatus: line.append(logged: integrationStatus.map { UInt64($0) })
    case .backendError:
      line.append(logged: integrationError ?? error.flatMap { $0.isOfBackend ? $0.message ?? $0.type.message : nil }, in: syntax)
    case .backendRequestID: line.append(logged: backendField(Invocation.endpointIDs), in: syntax)
    case .backendRequestID2: line.append(logged: backendField([Invocation.endpointID2]), in: syntax)
    // An extended id may begin with a plus sign.
    case .extendedID where syntax == .csv, .requestID where syntax == .csv && stage.kind == .http:
      line.append(logged: identifiers.extended, in: syntax)
    // Of HTTP APIs the two are one.
    case .requestID: line.append(stage.kind == .rest ? identifiers.request : identifiers.extended)
    case .extendedID: line.append(identifiers.extended)
    case .requestTime: line.append(commonLog: origin.time)
    case .client: line.append(utf8: origin.client)
    case .method: line.append(logged: text.method, in: syntax)
    case .resourcePath: if stage.kind == .rest, let operation { line.append(operation.resourcePath) } else { line.append(0x2D) }
    case .protocolName: line.append("HTTP/1.1")
    case .basePath: line.append(logged: basePath, in: syntax)
    case .traceRoot: line.append(logged: traceRoot, in: syntax)
    case .apiKey(let place): line.append(logged: context(format.names[place]).map { ExecutionLines.masked($0, showing: 6) }, in: syntax)
    case .requestOverride(let place): line.append(logged: Invocation.overridden(overrides.request, format.names[place]), in: syntax)
    case .responseOverride(let place): line.append(logged: Invocation.overridden(overrides.response, format.names[place]), in: syntax)
    case .error(let place): writeError(format.names[place], syntax, to: &line)
    case .context(let key): line.append(logged: text(of: key), in: syntax)
    case .other(let place): line.append(logged: context(format.names[place]), in: syntax)
    }
  }

  private static func overridden(_ written: JSONValue?, _ variable: ContextVariable) -> String? {
    let names = variable.name.split(separator: ".", maxSplits: 2).dropFirst().map(String.init)
    return names.reduce(written, { $0?[$1] }).map { $0.stringValue ?? String(decoding: $0.serialized(), as: UTF8.self) }
  }

  private func writeError(_ variable: ContextVariable, _ syntax: AccessLogFormat.Syntax, to line: inout TextBuffer) {
    guard let error else { return line.append(logged: context(variable), in: syntax) }
    let value = ErrorScope(base: self, error: told(error)).context(variable)
    // This one brings the quotes and escapes of JSON with it.
    if variable.name == "error.messageString", syntax == .json, let value { return line.append(value) }
    line.append(logged: value, in: syntax)
  }

  /// The error in the words that the client has read.
  private func told(_ error: GatewayError) -> GatewayError {
    var error = error
    if stage.kind == .http { error.message = messageRead ?? HTTPAPIError(error).rawValue }
    return error
  }
}

extension GatewayError {
  fileprivate var isOfBackend: Bool { type == .integrationFailure || type == .integrationTimeout }
}

extension TextBuffer {
  fileprivate mutating func append(utf8 text: String) {
    var text = text
    text.withUTF8 { append($0) }
  }
}
