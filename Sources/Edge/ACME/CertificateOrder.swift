// Takes an order from its creation to the certificate (RFC 8555 §7.4). Each step follows the order's status at the authority, so a node
// can finish an order that another node has begun.
import Runtime

/// What an order needs from the node that runs it. A method throws to abandon the work.
public protocol OrderHost {
  /// Stores the order, or forgets it, where another node will find it.
  func save(_ order: CertificateRecord.Order?) throws(ACMEError)
  /// Returns once every node responds to the challenge.
  func present(_ challenge: Challenge) throws(ACMEError)
  func pause(_ duration: Duration) throws(ACMEError)
}

public struct CertificateOrder {
  private static let secondsMax: Int64 = 180
  private static let firstPause: Duration = .milliseconds(250)
  private static let pauseMax: Duration = .seconds(5)

  private let session: ACMESession
  private let record: CertificateRecord
  private let kinds: [Challenge.Kind]
  private let profile: String?
  private let host: any OrderHost

  /// - Parameters:
  ///   - session: with a registered account.
  ///   - kinds: in order of preference.
  public init(_ session: ACMESession, _ record: CertificateRecord, kinds: [Challenge.Kind], profile: String?, host: any OrderHost) {
    (self.session, self.record, self.kinds, self.profile, self.host) = (session, record, kinds, profile, host)
  }

  /// Blocks until the certificate has been issued. After a temporary error the order stays saved for the next attempt.
  public func run() throws(ACMEError) -> CertificateRecord.Issued {
    let order: CertificateRecord.Order = if let saved = record.order { saved } else { try create() }
    do { return try finish(order) } catch {
      if error.isPermanent { try host.save(nil) }
      throw error
    }
  }

  private func create() throws(ACMEError) -> CertificateRecord.Order {
    let key = try PrivateKey()
    var request: [JSONMember] = [JSONMember("identifiers", [["type": "dns", "value": .string(record.name)]])]
    if let profile { request.append(JSONMember("profile", .string(profile))) }
    let replaces: [JSONMember] = session.offersAdvice ? record.issued?.renewalID.map { [JSONMember("replaces", .string($0))] } ?? [] : []
    let (action, url): (String, String) = ("the authority rejected the order", try session.resource("newOrder"))
    let response: ACMESession.Response
    do { response = try session.post(action, url, .object(request + replaces)) } catch {
      // The certificate may count as replaced by an order that was lost, or belong to another account.
      guard error.isPermanent, !replaces.isEmpty else { throw error }
      response = try session.post(action, url, .object(request))
    }
    guard let location = response.location else { throw ACMEError("the authority did not name the order") }
    let order = CertificateRecord.Order(url: location, keyPEM: key.pem)
    try host.save(order)
    return order
  }

  private func finish(_ order: CertificateRecord.Order) throws(ACMEError) -> CertificateRecord.Issued {
    let key = try PrivateKey(pem: order.keyPEM)
    let deadline: MonotonicTime = SystemTime().monotonic() + .seconds(CertificateOrder.secondsMax)
    var (pause, hasPresented): (Duration, Bool) = (CertificateOrder.firstPause, false)
    while SystemTime().monotonic() < deadline {
      let response: ACMESession.Response = try session.post("cannot read the order", order.url)
      let state: JSONValue = response.json
      switch state["status"]?.stringValue {
      case "pending" where !hasPresented:
        for url in authorizations(state) { try authorize(url) }
        hasPresented = true
      case "pending", "processing": break
      case "ready":
        let request: String = Base64Text.urlString(try X509Documents.signingRequest(for: record.name, key: key))
        _ = try session.post("the authority rejected the signing request", state["finalize"]?.stringValue ?? "", ["csr": .string(request)])
        pause = CertificateOrder.firstPause
      case "valid":
        let chain: [UInt8] = try session.post("cannot download the certificate", state["certificate"]?.stringValue ?? "").body
        do {
          return try X509Documents.issued(
            chain: String(decoding: chain, as: UTF8.self), name: record.name, key: key, now: SystemTime().seconds)
        } catch { throw try abandon(error) }
      case _: throw try abandon(reason(forInvalid: state))
      }
      try host.pause(response.retryAfter.map { .seconds(min(max($0, 1), 30)) } ?? pause)
      pause = min(pause * 2, CertificateOrder.pauseMax)
    }
    throw ACMEError("the authority did not finish the order within \(CertificateOrder.secondsMax) s")
  }

  private func abandon(_ error: ACMEError) throws(ACMEError) -> ACMEError {
    try host.save(nil)
    return error
  }

  /// An order for one name has one authorization.
  private func authorizations(_ order: JSONValue) -> [String] {
    (order["authorizations"]?.arrayValue ?? []).prefix(4).compactMap(\.stringValue)
  }

  private func authorize(_ url: String) throws(ACMEError) {
    let authorization: JSONValue = try session.post("cannot read the authorization", url).json
    guard authorization["status"] == "pending" else { return }
    let offered: [JSONValue] = authorization["challenges"]?.arrayValue ?? []
    let preferred: [JSONValue] = kinds.compactMap { kind in offered.first { $0["type"]?.stringValue == kind.rawValue } }
    guard let chosen = offered.first(where: { $0["status"] == "processing" }) ?? preferred.first,
      let kind = chosen["type"]?.stringValue.flatMap(Challenge.Kind.init), let token = chosen["token"]?.stringValue,
      let challengeURL = chosen["url"]?.stringValue
    else {
      throw try abandon(ACMEError("the authority offers none of the challenges \(kinds.map(\.rawValue).joined(separator: ", "))"))
    }
    guard (1...256).contains(token.utf8.count), token.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) }) else {
      throw try abandon(ACMEError("the authority's challenge token is malformed"))
    }
    let domain: String = String(record.name.trimmingPrefix("*."))
    try host.present(Challenge(kind: kind, domain: domain, keyAuthorization: "\(token).\(session.accountKey.thumbprint)"))
    if chosen["status"] != "processing" { _ = try session.post("cannot start the \(kind.rawValue) challenge", challengeURL, .object([])) }
  }

  /// The failed challenge says more than the order does.
  private func reason(forInvalid order: JSONValue) -> ACMEError {
    for url in authorizations(order) {
      let challenges: [JSONValue] = (try? session.post("cannot read the authorization", url))?.json["challenges"]?.arrayValue ?? []
      guard let failed = challenges.first(where: { $0["error"] != nil }) else { continue }
      return ACMEError("the \(failed["type"]?.stringValue?.prefix(32) ?? "") challenge failed", problem: failed["error"])
    }
    return ACMEError("the order has become invalid", problem: order["error"])
  }
}
