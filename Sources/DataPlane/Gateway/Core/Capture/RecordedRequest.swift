// What a node remembers of one request: its messages, its pipeline steps and the function calls that it caused.
import Runtime

/// The start of a body, an event or a result.
public struct RecordedBody: Sendable {
  public static let bytesMax: Int = 64 << 10

  private(set) var bytes: [UInt8] = []
  /// Of the whole body.
  private(set) var count: Int = 0
  /// If false, only the size is recorded.
  let isStored: Bool

  public init(_ body: some Collection<UInt8>, isStored: Bool) {
    self.isStored = isStored
    append(body)
  }

  mutating func append(_ piece: some Collection<UInt8>) {
    count += piece.count
    if isStored { bytes += piece.prefix(RecordedBody.bytesMax - bytes.count) }
  }
}

struct RecordedMessage: Sendable {
  /// The request line or the status line.
  var line: String = ""
  var fields: [MessageField] = []
  var body: RecordedBody

  var size: Int { fields.reduce(line.utf8.count + body.bytes.count) { $0 + $1.name.count + $1.value.count + 64 } }
}

public struct RecordedCall: Sendable {
  static let logBytesMax: Int = 64 << 10

  let function: String
  let requestID: String
  let time: WallTime
  let event: RecordedBody
  var initNanoseconds: UInt64?
  /// Nil while the function runs.
  var nanoseconds: UInt64?
  var result: RecordedBody?
  var failure: String?
  private(set) var log: [String] = []
  private(set) var omittedLines: Int = 0
  private var logBytes: Int = 0

  init(function: String, requestID: String, time: WallTime, event: RecordedBody) {
    (self.function, self.requestID, self.time, self.event) = (function, requestID, time, event)
  }

  mutating func add(line: String) {
    guard logBytes + line.utf8.count < RecordedCall.logBytesMax else { return omittedLines += 1 }
    log.append(line)
    logBytes += line.utf8.count + 32
  }

  /// An error is recorded even without bodies, because it holds the stack trace.
  mutating func end(result: ArraySlice<UInt8>, failure: String?, nanoseconds: UInt64) {
    self.result = RecordedBody(result, isStored: event.isStored || failure != nil)
    (self.failure, self.nanoseconds) = (failure.map(RecordedRequest.shortened), nanoseconds)
  }

  var size: Int { 256 + event.bytes.count + (result?.bytes.count ?? 0) + (failure?.utf8.count ?? 0) + logBytes }
}

public struct RecordedRequest: Sendable {
  /// What filters look at.
  public struct Subject: Sendable {
    public var method: String
    public var path: String
    /// The API's name, its id, and its name in metrics. Empty if no API took the request.
    public var apiNames: [String] = []
    public var stage: String?
    public var route: String?

    public init(method: String, path: String) { (self.method, self.path) = (method, path) }
  }

  struct Step: Sendable {
    let name: String
    /// What the step does on this route.
    let detail: String
    let nanoseconds: UInt64
    var decision: String
    var hasFailed: Bool = false
  }

  /// The method of a function call that no recorded request has caused.
  public static let callMethod: String = "CALL"
  static let callsMax: Int = 32

  public var subject: Subject
  public internal(set) var id: String
  let time: WallTime
  /// `$context.requestId`, which the client and the logs have.
  public var requestID: String = ""
  /// Counts the node's records, in the order in which they were listed.
  var sequence: UInt64 = 0
  var url: String = ""
  var client: String = ""
  /// 0 if the client got no response.
  public var status: Int = 0
  var nanoseconds: UInt64 = 0
  /// Why the gateway refused the request or could not complete it.
  var reason: String = ""
  var caller: JSONValue = .null
  var steps: [Step] = []
  var request: RecordedMessage?
  var response: RecordedMessage?
  var integrationRequest: RecordedMessage?
  var integrationResponse: RecordedMessage?
  /// The call of the route's function as the gateway saw it. A function at AWS, or one that cannot start, has no other record.
  var integrationCall: RecordedCall?
  var calls: [RecordedCall] = []
  var omittedCalls: Int = 0
  /// The values that the request has presented as credentials.
  var credentials: [String] = []

  init(_ subject: Subject, id: String, time: WallTime) { (self.subject, self.id, self.time) = (subject, id, time) }

  public func hasCall(of function: String) -> Bool { integrationCall?.function == function || calls.contains { $0.function == function } }

  /// The ellipsis lets a mask recognize the start of a secret at the cut.
  static func shortened(_ text: String) -> String {
    text.utf8.count <= 1_000 ? text : String(decoding: text.utf8.prefix(1_000), as: UTF8.self) + "…"
  }

  /// An estimate of its memory.
  var size: Int {
    let messages: Int = [request, response, integrationRequest, integrationResponse].reduce(0) { $0 + ($1?.size ?? 0) }
    let texts: Int = ([url, subject.path, reason] + credentials).reduce(0) { $0 + $1.utf8.count }
    return calls.reduce(2_048 + messages + texts + (integrationCall?.size ?? 0)) { $0 + $1.size }
  }
}
