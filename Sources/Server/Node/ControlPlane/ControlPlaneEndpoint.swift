// The admin listener's entry to the management APIs: recognizes their calls, authenticates them, and writes the audit lines.
import AWSWire
import Admin
import Config
import ControlPlane
import Proxy
import Runtime

struct ControlPlaneEndpoint: ManagementEndpoint {
  /// An unsigned call is recognized only to tell the client what it lacks.
  private static let unsignedPaths: [(prefix: String, service: ServiceName)] = [
    ("/restapis", .apigateway), ("/v2/apis", .apigateway), ("/conflicts", .apigateway), ("/apikeys", .apigateway),
    ("/usageplans", .apigateway), ("/domainnames", .apigateway), ("/2015-03-31/", .lambda), ("/2018-10-31/", .lambda),
  ]

  /// A call, from its head until its response.
  private struct Pending: Sendable {
    let exchange: AdminExchange
    let service: ServiceName
    let head: SignedRequest
    /// As claimed, until the whole request has been verified.
    var keyID: String
    let time: WallTime = SystemTime().wall()
    var isVerified: Bool = false
  }

  private let dispatcher: ControlDispatcher
  let access: ControlDispatcher.Access
  let spoolFolder: String
  let deployers: NodeDeployerHost
  private let server: ServerState

  init(_ node: ControlPlaneNode, _ configuration: Configuration, server: ServerState) {
    dispatcher = node.dispatcher
    deployers = node.gatewayHost.deployers
    spoolFolder = configuration.node.data
    self.server = server
    access = ControlDispatcher.Access(
      secrets: Dictionary(configuration.admin.accessKeys.map { ($0.name, $0.value) }) { first, _ in first },
      deployers: Set(configuration.admin.deployers), scope: AccountScope(configuration), isSecure: configuration.admin.tls != nil)
  }

  var budget: TransferBudget { dispatcher.budget }
  var strangerAudit: AuditLimiter { dispatcher.strangerAudit }
  var warnings: [String] { deployers.warnings }

  func isFromRoute(_ request: LocalRequest) -> Bool { deployers.isFromRoute(request) }

  func take(_ exchange: AdminExchange) -> Bool {
    let request: LocalRequest = exchange.head
    let claim: ClaimedCredential? = ClaimedCredential(authorization: request.field("authorization"))
    if claim == nil, request.path == "/" || AdminPath(rawValue: request.path) == nil, let refusal = MissingService.response(to: request) {
      exchange.send(AdminApplication.finished(refusal))
      return true
    }
    guard let service = claim?.service ?? ControlPlaneEndpoint.unsignedPaths.first(where: { request.path.hasPrefix($0.prefix) })?.service
    else { return false }
    let fields: [(name: String, value: String)] = request.fields + (request.field("host") == nil ? [("Host", request.authority)] : [])
    let head = SignedRequest(method: request.method, path: request.path, query: request.query, fields: fields, body: [])
    var call = Pending(exchange: exchange, service: service, head: head, keyID: access.claimedKeyID(of: head))
    do throws(ControlError) {
      call.isVerified = try ControlDispatcher.authenticate(head: head, hasBody: exchange.hasBody, service, access, at: call.time)
      guard server.published.withLock({ $0.isReady }) else { throw .unavailable("This node is starting. Nothing was changed. Try again.") }
    } catch {
      refuse(call, error)
      return true
    }
    let operation = ControlOperation(describe(call, body: []), service)
    exchange.receive(bytesMax: operation.bodyBytesMax, isAuthenticated: call.isVerified) { [call] result in
      switch result {
      case .success(let body): received(body, call, operation)
      case .failure(let failure): refuse(call, failure, operation)
      }
    }
    return true
  }

  private func received(_ body: any ByteSource, _ unverified: Pending, _ operation: ControlOperation) {
    var (call, request): (Pending, SignedRequest) = (unverified, unverified.head)
    request.bodyDigest = body.knownDigest
    do throws(ControlError) { call.keyID = try ControlDispatcher.authenticate(request, call.service, access, at: call.time) } catch {
      return refuse(call, error)
    }
    call.isVerified = true
    call.exchange.admit(body, memoryBytes: operation.memoryBytes(bodyBytes: body.count), loads: !operation.isUpload) { [call] result in
      switch result {
      case .failure(let failure): refuse(call, failure, operation)
      case .success(let admitted):
        var request: SignedRequest = call.head
        request.body = admitted.bytes
        let transfer = CallTransfer(upload: operation.isUpload ? body : nil, folder: spoolFolder, admission: admitted)
        dispatcher.dispatch(request, from: call.keyID, to: call.service, access: access, transfer: transfer) { outcome in
          audit(outcome, of: call)
          call.exchange.worker.post { _ in respond(outcome, to: call) }
        }
      }
    }
  }

  private func respond(_ outcome: ControlDispatcher.Outcome, to call: Pending) {
    var response: LocalResponse = AdminApplication.finished(outcome.response)
    // Clients take an object's Cache-Control for its metadata. Shared caches store no authorized response unless that allows it.
    if call.service == .s3, outcome.download != nil, let added = response.fields.lastIndex(where: { $0.name == "Cache-Control" }) {
      response.fields.remove(at: added)
    }
    guard let download = outcome.download else { return call.exchange.send(response) }
    call.exchange.send(response, body: download) { refuse(call, call.service.throttled(TransferFailure.noMemory.reason)) }
  }

  private func refuse(_ call: Pending, _ failure: TransferFailure, _ operation: ControlOperation) {
    switch failure {
    case .tooLarge: refuse(call, operation.tooLarge)
    case .noMemory, .tooManyBodies: refuse(call, call.service.throttled(failure.reason))
    case .disk: refuse(call, .unavailable(failure.reason))
    }
  }

  private func refuse(_ call: Pending, _ error: ControlError) {
    // The admin listener counts the 401s itself, but AWS's status is 403.
    if ["InvalidClientTokenId", "SignatureDoesNotMatch"].contains(error.code) { server.noteWrongSecret(call.exchange.head.clientAddress) }
    let described: ControlCall = describe(call, body: [])
    let outcome: ControlDispatcher.Outcome = ControlDispatcher.refusal(error, of: described, call.service)
    if call.service.errorStyle == .query {
      // The query protocol names the operation in the body, which may still be arriving.
      call.exchange.whenEnded { excerpt in
        var named: ControlDispatcher.Outcome = outcome
        named.audit = AuditEntry(describe(call, body: excerpt), call.service, requestID: described.requestID)
        audit(named, of: call)
      }
    } else {
      audit(outcome, of: call)
    }
    call.exchange.send(AdminApplication.finished(outcome.response))
  }

  /// The call as it describes itself. It must not be run.
  private func describe(_ call: Pending, body: [UInt8]) -> ControlCall {
    var request: SignedRequest = call.head
    request.body = body
    return ControlCall(request, keyID: call.keyID, scope: access.scope, store: dispatcher.store)
  }

  private func audit(_ outcome: ControlDispatcher.Outcome, of call: Pending) {
    guard let entry = outcome.audit else { return }
    // An unknown key id is the caller's own text, and may be a secret in the wrong place.
    let claim: String = access.secrets[call.keyID] == nil ? "" : ", claims access key \(call.keyID)"
    let line = OperatorRequest(
      target: "\(call.service.rawValue):\(entry.operation)", body: entry.details(isVerified: call.isVerified).text(),
      client: call.exchange.head.clientAddress,
      admission: call.isVerified ? "access key \(call.keyID)" : AdminApplication.stranger + claim, status: outcome.response.status)
    if call.isVerified { server.record(line) } else { server.record(ofStranger: line, strangerAudit) }
  }
}

extension AccountScope {
  init(_ configuration: Configuration) {
    let listener: Configuration.Listener? = configuration.listeners.first { $0.api == nil } ?? configuration.listeners.first
    self.init(
      account: configuration.executeAPI.account, region: configuration.executeAPI.region, hostSuffix: configuration.executeAPI.suffix,
      isSecure: listener?.tls != nil, port: listener?.address.port ?? 80)
  }
}
