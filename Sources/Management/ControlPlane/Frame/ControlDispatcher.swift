// Authenticates a call, hands it to the service that its signature names, and reports changes for the audit log.
import AWSWire
import Dispatch
import Proxy
import Runtime

public final class ControlDispatcher: Sendable {
  /// The settings that a reload can change.
  public struct Access: Sendable {
    /// The secrets of `admin.access_keys`, by id.
    public var secrets: [String: String]
    public var deployers: Set<String>
    public var scope: AccountScope
    /// Whether the admin listener uses TLS.
    public var isSecure: Bool

    public init(secrets: [String: String], deployers: Set<String>, scope: AccountScope, isSecure: Bool = false) {
      self.isSecure = isSecure
      self.secrets = secrets
      self.deployers = deployers
      self.scope = scope
    }

    /// The key that a request claims, itself or through a session. The signature is not verified.
    public func claimedKeyID(of request: SignedRequest) -> String {
      DeployerSessions(self).session(of: request)?.deployer ?? ClaimedCredential(authorization: request.header("authorization"))?.keyID
        ?? ""
    }
  }

  public struct Outcome: Sendable {
    public var response: LocalResponse
    /// If set, it is the response's body.
    public var download: Download?
    public var audit: AuditEntry?
  }

  /// The calls that run or wait for a thread, other than `Invoke`.
  public static let concurrentCallsMax: Int = 128
  private static let invocationsMax: Int = 1_024

  public let store: RecordStore
  /// Shared with the rest of the admin listener. It outlasts reloads.
  public let budget: TransferBudget = TransferBudget()
  public let strangerAudit: AuditLimiter = AuditLimiter()
  private let services: Locked<[ServiceName: any ControlService]> = Locked([:])
  private let threads: CallThreads = CallThreads()
  private let calls: CallLimit = CallLimit(ControlDispatcher.concurrentCallsMax)
  private let invocations: CallLimit = CallLimit(ControlDispatcher.invocationsMax)

  public init(store: RecordStore) { self.store = store }

  public func register(_ service: any ControlService, as name: ServiceName) { services.withLock { $0[name] = service } }

  public func service(_ name: ServiceName) -> (any ControlService)? { services.withLock { $0[name] } }

  /// Releases the services, which may refer to this dispatcher.
  public func close() {
    services.withLock { $0 = [:] }
    threads.close()
  }

  /// Runs a call that `authenticate` has accepted. Does not block.
  /// - Parameter completion: called once, on any thread.
  public func dispatch(
    _ request: SignedRequest, from keyID: String, to name: ServiceName, access: Access, transfer: CallTransfer,
    completion: @escaping @Sendable (Outcome) -> Void
  ) {
    let limit: CallLimit = CallThreads.isInvocation(request, name) ? invocations : calls
    guard limit.enter() else {
      let error: ControlError = name.throttled("\(limit.maximum) calls are in progress on this node.")
      return completion(ControlDispatcher.refusal(error, of: ControlCall(request, keyID: keyID, scope: access.scope, store: store), name))
    }
    threads.run(request, name) { [self] in
      // SAFETY: the call passes from one thread to the next, and only one uses it at a time.
      nonisolated(unsafe) let call = ControlCall(request, keyID: keyID, scope: access.scope, store: store)
      (call.transfer, call.sessions) = (transfer, DeployerSessions(access))
      call.access = access
      let finish: @Sendable (Result<LocalResponse, any Error>) -> Void = { result in
        let outcome: Outcome = ControlDispatcher.conclude(call, name, with: result)
        limit.leave()
        completion(outcome)
      }
      let handled: Result<LocalResponse, any Error> = Result { try run(call, name) }
      guard let invocation = call.invocation.take() else { return finish(handled) }
      invocation.start { [threads] result in threads.invocations.run { finish(result) } }
    }
  }

  private func run(_ call: ControlCall, _ name: ServiceName) throws -> LocalResponse {
    guard let service = service(name) else { throw ControlError(501, "NotImplemented", "This node does not provide \(name.rawValue).") }
    try call.requireDistinctParameters(of: name)
    if ControlDispatcher.needsCurrentRecords(call, name) { try store.requireCurrent() }
    return try service.handle(call)
  }

  private static func conclude(_ call: ControlCall, _ name: ServiceName, with result: Result<LocalResponse, any Error>) -> Outcome {
    do {
      var response: LocalResponse = try result.get()
      // A client that reads slowly must not hold a large response in memory. If the disk is full, it has to.
      if response.body.count > Download.inMemoryBytesMax, let file = try? call.makeSpoolFile(), (try? file.append(response.body)) != nil {
        (response.body, call.download) = ([], Download(file))
      }
      return ControlDispatcher.outcome(response, of: call, name, download: call.download)
    } catch {
      return ControlDispatcher.refusal(error as? ControlError ?? ControlError(500, "InternalFailure", "\(error)"), of: call, name)
    }
  }

  /// Calls of functions, log events and the caller's identity belong to serving, so they work without a leader.
  private static func needsCurrentRecords(_ call: ControlCall, _ name: ServiceName) -> Bool {
    switch name {
    case .serverlessrepo: false
    case .sts: ControlOperation(call, name).name == "AssumeRole"
    case .lambda: ControlOperation(call, name).name != "Invoke"
    case .logs: !["LogEvents", "LogStream", "LogStreams"].contains(where: ControlOperation(call, name).name.hasSuffix)
    case .apigateway, .cloudformation, .cloudcontrolapi, .codedeploy, .ecr, .s3, .iam, .ssm, .events, .scheduler, .wafv2: true
    }
  }

  /// The response and the audit entry of a call that is refused, for whatever reason.
  public static func refusal(_ error: ControlError, of call: ControlCall, _ name: ServiceName) -> Outcome {
    let style: ControlError.Style = name == .s3 && S3Tagging.isControl(call) ? .query : name.errorStyle
    return outcome(error.response(style, requestID: call.requestID), of: call, name, download: nil)
  }

  private static func outcome(_ response: LocalResponse, of call: ControlCall, _ name: ServiceName, download: Download?) -> Outcome {
    var response: LocalResponse = response
    let header: String = name == .s3 ? "x-amz-request-id" : "x-amzn-RequestId"
    // An asynchronous call responds with the id of its event.
    if !response.fields.contains(where: { $0.name == header }) { response.fields.append((header, call.requestID)) }
    return Outcome(response: response, download: download, audit: AuditEntry(call, name))
  }

  /// Checks as much of the signature as the request's head allows.
  /// - Parameter hasBody: if the request has a body, whose hash the signature covers.
  /// - Returns: whether the signature has been verified. The body must still be checked with `authenticate`.
  public static func authenticate(
    head: SignedRequest, hasBody: Bool, _ name: ServiceName, _ access: Access, at time: WallTime
  ) throws(ControlError) -> Bool {
    let declared: String = head.fields.first { $0.name.lowercased() == "x-amz-content-sha256" }?.value ?? ""
    var request: SignedRequest = head
    request.bodyDigest = hasBody ? SHA256Digest(hex: declared) : nil
    do throws(ControlError) {
      _ = try authenticate(request, name, access, at: time)
      return true
    } catch {
      let isUnsigned: Bool = name == .s3 && ["UNSIGNED-PAYLOAD", "STREAMING-UNSIGNED-PAYLOAD-TRAILER"].contains(declared)
      guard error.code == "SignatureDoesNotMatch", hasBody, request.bodyDigest == nil, !isUnsigned else { throw error }
    }
    try requireDeployer(access.claimedKeyID(of: head), access)
    return false
  }

  /// - Parameter time: when the request's head arrived. An upload may take longer than a signature is valid.
  /// - Returns: the id of the deployer's key.
  public static func authenticate(
    _ request: SignedRequest, _ name: ServiceName, _ access: Access, at time: WallTime
  ) throws(ControlError) -> String {
    guard !access.deployers.isEmpty else {
      throw ControlError(
        403, "AccessDeniedException", "The management APIs are off. List an id of `admin.access_keys` in `admin.deployers`.")
    }
    let session: DeployerSessions.Session? = DeployerSessions(access).session(of: request)
    let keyID: String
    do throws(SignatureV4.Refusal) {
      keyID = try SignatureV4(normalizesPath: name != .s3).verify(request, for: name.rawValue, at: time) {
        session.map(\.credentials.secret) ?? access.secrets[$0]
      }
    } catch {
      if case .malformed(let reason) = error { throw ControlError(400, "IncompleteSignature", "\(reason).") }
      if error == .missing { throw ControlError(403, "MissingAuthenticationToken", "The request must be signed by a deployer's key.") }
      if error == .unknownKey { throw ControlError(403, "InvalidClientTokenId", "The access key is not in `admin.access_keys`.") }
      if error == .expired {
        throw ControlError(400, "RequestExpired", "The signature's time differs from this node's clock by more than five minutes.")
      }
      throw ControlError(403, "SignatureDoesNotMatch", "The signature does not match the key's secret.")
    }
    if let session, session.expiration <= time {
      throw ControlError(403, "ExpiredToken", "The session has expired. Assume the role again.")
    }
    try requireDeployer(session?.deployer ?? keyID, access)
    return session?.deployer ?? keyID
  }

  private static func requireDeployer(_ keyID: String, _ access: Access) throws(ControlError) {
    guard access.deployers.contains(keyID) else {
      throw ControlError(403, "AccessDeniedException", "The access key \(keyID) is not listed in `admin.deployers`.")
    }
  }
}
