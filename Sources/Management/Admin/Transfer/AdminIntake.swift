// Decides whether the body of a request to the admin API or the metrics API is read, and hands the whole request to the application.
import ControlPlane
import Proxy
import Runtime
import Telemetry

/// Use it on the worker's thread.
struct AdminIntake: Sendable {
  let application: AdminApplication
  let exchange: AdminExchange

  private var head: LocalRequest { exchange.head }
  private var path: AdminPath { AdminPath(rawValue: head.path) ?? .index }

  func start() {
    let admission: AdminGate.Admission = application.gate.admission(head)
    let isStranger: Bool = admission == .refused
    // Health checks never wait for memory.
    if !exchange.hasBody && (isStranger || path.isFree) { return application.handle(head, exchange) }
    let limit: Int = (isStranger || admission.changesNothing ? .index : path).bodyBytesMax
    if isStranger && AWSCall.isCall(head, of: CloudWatchQuestion.service) { return startSignedCall(limit: limit) }
    // The response does not depend on the body.
    if isStranger, let declared = exchange.declaredBytes, declared <= limit { return application.handle(head, exchange) }
    exchange.receive(bytesMax: limit, isAuthenticated: !isStranger) { result in
      switch result {
      case .success(let body): if isStranger { application.handle(head, exchange) } else { admit(body) }
      case .failure(let failure): refuse(failure)
      }
    }
  }

  private func startSignedCall(limit: Int) {
    let now: WallTime = application.time.wall()
    let declared: SHA256Digest? = head.field("x-amz-content-sha256").flatMap { SHA256Digest(hex: $0) }
    let early: AWSFault? = application.gate.refusalToClient(head, now: now, bodyDigest: declared)
    if let early, declared != nil || early.code != "SignatureDoesNotMatch" { return refuse(early) }
    exchange.receive(bytesMax: limit, isAuthenticated: early == nil) { result in
      switch result {
      case .success(let body):
        if let fault = application.gate.refusalToClient(head, now: now, bodyDigest: body.knownDigest) { refuse(fault) } else { admit(body) }
      case .failure(let failure): refuse(failure)
      }
    }
  }

  private func admit(_ body: any ByteSource) {
    exchange.admit(body, memoryBytes: MemoryBudget.bytes(toParse: body.count), loads: true) { result in
      switch result {
      case .success(let admitted):
        var request: LocalRequest = head
        request.body = admitted.bytes
        application.handle(request, exchange)
      case .failure(let failure): refuse(failure)
      }
    }
  }

  private func refuse(_ fault: AWSFault) { application.handle(head, exchange, refusal: application.cloudWatchRefusal(fault, of: head)) }

  private func refuse(_ failure: TransferFailure) {
    let response: LocalResponse =
      failure == .tooLarge ? .message(413, "Content Too Large") : .message(503, "\(failure.reason) Try again.", [("Retry-After", "1")])
    application.handle(head, exchange, refusal: response)
  }
}
