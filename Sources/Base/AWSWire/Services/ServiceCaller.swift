// Signed calls that the node itself makes to an AWS service or a compatible server.
import Dispatch
import Proxy
import Runtime

/// Calls one service in one region as one identity. Any thread may use it. Only `retryWindow` repeats a call that may have arrived.
public struct ServiceCaller: Sendable {
  public struct Request: Sendable {
    public var method: String
    /// Percent-encoded, like `query`.
    public var path: String
    public var query: String
    public var fields: [(name: String, value: String)]
    public var body: [UInt8]
    public var timeout: Duration
    public var bodyBytesMax: Int
    /// For `sendAndWait`: how long after the first attempt another one may begin. Set it only if the call is safe to repeat.
    public var retryWindow: Duration = .zero

    public init(
      method: String = "POST", path: String = "/", query: String = "", fields: [(name: String, value: String)] = [], body: [UInt8] = [],
      timeout: Duration = .seconds(30), bodyBytesMax: Int = 16 << 20
    ) {
      (self.method, self.path, self.query, self.fields, self.body) = (method, path, query, fields, body)
      (self.timeout, self.bodyBytesMax) = (timeout, bodyBytesMax)
    }

    /// - Parameter target: such as `AmazonSQS.ReceiveMessage`.
    public static func json(target: String, _ body: JSONValue, version: String = "1.0") -> Request {
      Request(fields: [("Content-Type", "application/x-amz-json-\(version)"), ("X-Amz-Target", target)], body: body.serialized())
    }

    public static func query(action: String, version: String, _ parameters: [(String, String)]) -> Request {
      let all: [(String, String)] = [("Action", action), ("Version", version)] + parameters
      let form: String = all.map { "\(AWSText.uriEncoded($0))=\(AWSText.uriEncoded($1))" }.joined(separator: "&")
      return Request(fields: [("Content-Type", "application/x-www-form-urlencoded; charset=utf-8")], body: Array(form.utf8))
    }
  }

  /// The description can be logged.
  public struct Failure: Error, Sendable, CustomStringConvertible {
    public let description: String
    /// Set if the service responded with a status other than 2xx.
    public let response: ServiceError?
    /// Whether the same call may succeed a moment later.
    public let isTransient: Bool
    /// The delay that the service has asked for.
    public var retryAfter: Duration?

    public init(_ description: String, response: ServiceError? = nil, isTransient: Bool = false) {
      (self.description, self.response, self.isTransient) = (description, response, isTransient)
    }

    /// Whether the service has turned the call down for now, without acting on it.
    public var isThrottling: Bool { isTransient && response.map { $0.status < 500 } == true }

    /// Exponential backoff with jitter, as in AWS's SDKs. Nil if the call should not be repeated.
    /// - Parameter attempt: counts from 1.
    public func retryDelay(after attempt: Int) -> Duration? {
      guard isTransient, attempt < (isThrottling ? 10 : 5) else { return nil }
      let longest: Duration = .milliseconds(min(100 << attempt, 20_000))
      return max(longest * Double.random(in: 0.5...1), retryAfter ?? .zero)
    }
  }

  public typealias Outcome = Result<HTTPClient.Response, Failure>

  public let url: String
  /// False for a compatible server or an emulator.
  public let isAWS: Bool
  let endpoint: ServiceEndpoint
  let service: String
  let region: String
  let provider: CredentialProvider

  /// Does not block. `completion` is called once, on any thread, and must not block.
  public func send(_ request: Request, completion: @escaping @Sendable (Outcome) -> Void) { send(request, until: nil, completion) }

  /// Blocks for about the request's timeout and retry window at most, including the wait for credentials. Never call it on a worker.
  public func sendAndWait(_ request: Request) throws(Failure) -> HTTPClient.Response {
    let end: MonotonicTime = SystemTime().monotonic() + request.retryWindow
    var attempt: Int = 1
    while true {
      do throws(Failure) { return try sendOnce(request) } catch {
        guard let delay = error.retryDelay(after: attempt), SystemTime().monotonic() + delay < end else { throw error }
        _ = DispatchSemaphore(value: 0).wait(timeout: .now() + .nanoseconds(Int(delay.wholeNanoseconds)))
      }
      attempt += 1
    }
  }

  private func sendOnce(_ request: Request) throws(Failure) -> HTTPClient.Response {
    let done: DispatchSemaphore = DispatchSemaphore(value: 0)
    let outcome: Locked<Outcome> = Locked(.failure(timedOut))
    let deadline: DispatchTime = .now() + .nanoseconds(Int(request.timeout.wholeNanoseconds))
    send(request, until: deadline) { result in
      outcome.withLock { $0 = result }
      done.signal()
    }
    _ = done.wait(timeout: deadline + .seconds(1))
    return try outcome.withLock { $0 }.get()
  }

  private var timedOut: Failure { Failure("\(url), or the source of the credentials, did not respond in time", isTransient: true) }

  /// - Parameter deadline: the request is not sent if the credentials arrive later.
  private func send(_ request: Request, until deadline: DispatchTime?, _ completion: @escaping @Sendable (Outcome) -> Void) {
    provider.credentials { result in
      switch result {
      case .failure(let error): completion(.failure(Failure(error.description, isTransient: true)))
      case .success(let credentials):
        if let deadline, deadline < .now() { return completion(.failure(timedOut)) }
        HTTPClient(sharing: provider.http).send(signed(request, with: credentials)) { completion(outcome(of: $0, credentials)) }
      }
    }
  }

  private func signed(_ request: Request, with credentials: AWSCredentials) -> HTTPClient.Request {
    let path: String = endpoint.path(request.path)
    var fields: [(name: String, value: String)] = request.fields
    if service == "s3", !fields.contains(where: { $0.name.lowercased() == "x-amz-content-sha256" }) {
      fields.append(("X-Amz-Content-Sha256", SHA256Hasher().digest(request.body).description))
    }
    let covered: SignedRequest = SignedRequest(
      method: request.method, path: path, query: request.query, fields: [("Host", endpoint.authority)] + fields, body: request.body)
    fields += SignatureV4(normalizesPath: service != "s3")
      .sign(covered, with: credentials, region: region, service: service, at: SystemTime().wall())
    return HTTPClient.Request(
      method: request.method, url: endpoint.origin + path + (request.query.isEmpty ? "" : "?" + request.query), fields: fields,
      body: request.body, timeout: request.timeout, bodyBytesMax: request.bodyBytesMax)
  }

  private func outcome(of result: Result<HTTPClient.Response, AWSFailure>, _ credentials: AWSCredentials) -> Outcome {
    result.mapError { Failure($0.description, isTransient: true) }.flatMap { response in
      if (200..<300).contains(response.status) { return .success(response) }
      let error: ServiceError = ServiceError(
        status: response.status, type: response.field("x-amzn-errortype"), body: response.body, hiding: [credentials.sessionToken])
      if error.rejectsCredentials { provider.reportRejection() }
      let isTransient: Bool =
        CredentialRetry.isTransient(error) || error.status == 429 || error.code.hasPrefix("ExpiredToken")
        || error.code == "ProvisionedThroughputExceededException" || service == "kinesis" && error.code == "LimitExceededException"
      var failure: Failure = Failure("\(url) returned \(error)", response: error, isTransient: isTransient)
      failure.retryAfter = response.retryAfter
      return .failure(failure)
    }
  }
}
