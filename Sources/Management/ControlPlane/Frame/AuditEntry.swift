// The audit log's view of a call, and the limit on the lines that unauthenticated callers can cause.
import Runtime

/// A call that changed something or would have. It has no request body, which may hold secrets.
public struct AuditEntry: Sendable {
  public let operation: String
  private let resource: String
  private let path: String
  private let requestID: String
  private let warning: String?

  /// Nil for a call that only reads and has no warning.
  /// - Parameter requestID: replaces that of the call.
  public init?(_ call: ControlCall, _ service: ServiceName, requestID: String? = nil) {
    let asked = ControlOperation(call, service)
    guard asked.isChange || call.auditedResource != nil || call.warning != nil else { return nil }
    operation = call.operation.isResourceName(length: 64, punctuation: "") ? call.operation : asked.name
    resource = call.auditedResource ?? (service.errorStyle == .query ? AuditEntry.resource(of: QueryCall(call)) : "")
    warning = call.warning
    (path, self.requestID) = (call.request.path, requestID ?? call.requestID)
  }

  private static func resource(of query: QueryCall) -> String {
    query["StackName"].map { "stack/" + $0 } ?? query["RoleName"].map { IAMService.prefix + $0 } ?? ""
  }

  /// - Parameter isVerified: false for a caller who may not have the secret. Its text is cut short and limited to a few characters.
  public func details(isVerified: Bool) -> JSONValue {
    func shown(_ text: String) -> JSONValue {
      if isVerified { return .string(String(decoding: text.utf8.prefix(450), as: UTF8.self)) }
      return .string(
        String(text.unicodeScalars.prefix(100).map { String($0).isResourceName(length: 1, punctuation: "/-_.%") ? Character($0) : "?" }))
    }
    var details: JSONValue = ["resource": shown(resource), "path": shown(path), "request_id": .string(requestID)]
    details[text: "warning"] = warning
    return details
  }
}

/// Any thread may use it.
public final class AuditLimiter: Sendable {
  private struct State {
    var start: MonotonicTime?
    var linesByClient: [String: Int] = [:]
    var lines: Int = 0
    var omitted: Int = 0
  }

  private static let window: Duration = .seconds(60)
  static let clientLinesMax: Int = 100
  static let linesMax: Int = 500

  private let state: Locked<State> = Locked(State())

  /// Nil if the line must not be written. Otherwise the number of lines that were omitted since the last one.
  public func admit(_ client: String, at now: MonotonicTime) -> Int? {
    state.withLock { state in
      if state.start.map({ now - $0 >= AuditLimiter.window }) ?? true { state = State(start: now, omitted: state.omitted) }
      guard state.lines < AuditLimiter.linesMax, state.linesByClient[client, default: 0] < AuditLimiter.clientLinesMax else {
        state.omitted += 1
        return nil
      }
      state.lines += 1
      state.linesByClient[client, default: 0] += 1
      return exchange(&state.omitted, with: 0)
    }
  }
}
