// JSON calls, watches and timers for the parts of the source, all of which run on one serial queue.
import APIModel
import AWSWire
import Dispatch
import Runtime

struct APIResponse: Sendable {
  static let bytesMax: Int = 64 << 20
  static let limits: JSONLimits = JSONLimits(bytesMax: bytesMax, valuesMax: 8 << 20)

  /// 0 if no usable response arrived.
  let status: Int
  let json: JSONValue
  /// How long an overloaded API server wants the client to wait.
  private(set) var retryAfter: Duration?

  init(status: Int, json: JSONValue) { (self.status, self.json) = (status, json) }

  init(failure: String) { self.init(status: 0, json: ["message": .string(failure)]) }

  init(_ result: Result<HTTPClient.Response, AWSFailure>) {
    switch result {
    case .failure(let failure): self.init(failure: failure.description)
    case .success(let response):
      let json: JSONValue = (try? JSONValue.parse(response.body, limits: Self.limits)) ?? JSONValue.null
      self.init(status: response.status, json: json)
      if status == 429 || status >= 500 && response.retryAfter != nil { retryAfter = max(response.retryAfter ?? .zero, .seconds(1)) }
      if isSuccess && json.objectValue == nil { self = APIResponse(failure: "the response is not a JSON object") }
    }
  }

  var isSuccess: Bool { (200..<300).contains(status) }

  var error: String { (status == 0 ? "" : "status \(status): ") + (json[text: "message"] ?? "no message").prefix(800) }
}

/// SAFETY: (@unchecked Sendable) methods are called on `queue`, and call their closures there. So are those of all classes that use it.
final class APIClient: @unchecked Sendable {
  typealias Completion = @Sendable (APIResponse) -> Void

  let queue: DispatchQueue = DispatchQueue(label: "kubernetes")
  let monitor: SourceMonitor
  /// The version at which each kind was last listed.
  var versions: [ObjectKind: String] = [:]
  private let connection: APIConnection
  private var isClosed: Bool = false

  init(_ credentials: ClusterCredentials, monitor: SourceMonitor) {
    (connection, self.monitor) = (APIConnection(credentials, monitor: monitor), monitor)
  }

  static func root(of kind: ObjectKind, version: String) -> String { (kind.group.isEmpty ? "/api/" : "/apis/\(kind.group)/") + version }

  /// The path of the collection that holds an object.
  func collection(of key: ObjectKey) -> String {
    Self.root(of: key.kind, version: versions[key.kind] ?? key.kind.versions[0])
      + (key.namespace.isEmpty ? "" : "/namespaces/" + PercentEncoding.encoded(key.namespace.utf8)) + "/" + key.kind.resource
  }

  func path(of key: ObjectKey) -> String { collection(of: key) + "/" + PercentEncoding.encoded(key.name.utf8) }

  func call(
    _ method: String, _ path: String, _ body: JSONValue = .null, accept: String = "application/json", timeout: Duration = .seconds(15),
    completion: @escaping Completion
  ) {
    let request = HTTPClient.Request(
      method: method, url: path, fields: [("Accept", accept)] + (body.isNull ? [] : [("Content-Type", "application/json")]),
      body: body.isNull ? [] : body.serialized(), timeout: timeout, bodyBytesMax: APIResponse.bytesMax)
    send(request, retryUntil: SystemTime().monotonic() + timeout, completion: completion)
  }

  /// Waits for `Retry-After`, so that no caller can come back early. A read is then repeated, which lets a list keep its position.
  /// A write is left to its caller, because the object or the Lease may have changed.
  private func send(_ request: HTTPClient.Request, retryUntil end: MonotonicTime, completion: @escaping Completion) {
    connection.send(request) { [self] result in
      soon { [self] in
        let response: APIResponse = APIResponse(result)
        guard let delay = response.retryAfter else { return completion(response) }
        after(delay * Double.random(in: 1...1.2)) { [self] in
          guard request.method == "GET", SystemTime().monotonic() < end else { return completion(response) }
          send(request, retryUntil: end, completion: completion)
        }
      }
    }
  }

  /// - Parameter receive: gets the complete lines that have arrived, and none when the response begins. False ends the watch.
  func watch(
    _ path: String, accept: String, timeout: Duration, receive: @escaping @Sendable ([ArraySlice<UInt8>]) -> Bool,
    completion: @escaping Completion
  ) {
    let stream = WatchStream()
    var request = HTTPClient.Request(url: path, fields: [("Accept", accept)], timeout: timeout)
    request.stream = { [self] bytes in
      guard stream.append(bytes) else { return false }
      soon { if !receive(stream.takeLines()) { stream.close() } }
      return true
    }
    connection.send(request) { [self] result in
      soon { completion((try? result.get().status) == 200 ? APIResponse(status: 200, json: .null) : APIResponse(result)) }
    }
  }

  /// May be called from any thread.
  func soon(_ work: @escaping @Sendable () -> Void) { queue.async { [self] in if !isClosed { work() } } }

  func after(_ delay: Duration, _ work: @escaping @Sendable () -> Void) {
    queue.asyncAfter(deadline: .now() + .nanoseconds(Int(delay.wholeNanoseconds))) { [self] in if !isClosed { work() } }
  }

  /// Exponential from 200 ms, with jitter.
  static func backoff(failures: Int, limit: Duration = .seconds(5)) -> Duration {
    min(limit, .milliseconds(100 << min(failures, 12))) * Double.random(in: 0.6...1)
  }

  /// No closure is called afterwards.
  func close() {
    isClosed = true
    connection.close()
  }
}
