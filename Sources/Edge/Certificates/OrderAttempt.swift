// Connects one order to the cluster: it shares the order's state and publishes its challenge.
import ACME
import Config
import DNS
import Runtime

/// Confined to the issuer's thread.
final class OrderAttempt: OrderHost {
  private static let lostClaim: ACMEError = ACMEError("another node has taken over the order")

  var record: CertificateRecord
  private let id: String
  private let dns: Configuration.DNSSettings?
  private let store: CertificateStore
  private let claims: OrderClaims
  private let issuer: CertificateIssuer
  /// The TXT records that were added to a zone on another server.
  private var added: [(name: DomainName, data: RecordData)] = []

  init(
    _ record: CertificateRecord, id: String, dns: Configuration.DNSSettings?, store: CertificateStore, claims: OrderClaims,
    issuer: CertificateIssuer
  ) {
    (self.record, self.id, self.dns, self.store, self.claims, self.issuer) = (record, id, dns, store, claims, issuer)
  }

  func save(_ order: CertificateRecord.Order?) throws(ACMEError) {
    guard claims.holds(id) else { throw OrderAttempt.lostClaim }
    record.order = order
    store.save(record)
  }

  func present(_ challenge: Challenge) throws(ACMEError) {
    guard try claims.present(challenge, for: id, pause: issuer.pause) else { throw OrderAttempt.lostClaim }
    guard challenge.kind == .dns, let dns, let update = dns.update else { return }
    let domain = DomainName(challenge.domain)
    let name: DomainName = Zone.challengeName(for: domain, in: dns.name)
    do { try update.updater.apply([.add(name, .text(challenge.recordValue), ttl: 0)]) } catch {
      throw ACMEError("cannot add the TXT record \(name): \(error)")
    }
    added.append((name, .text(challenge.recordValue)))
    // A name elsewhere in the updated zone needs no CNAME if the key may write its own record. Otherwise the server refuses this
    // record, or ignores it beside the CNAME (RFC 2136 §3.4.2.2).
    let own: DomainName = Zone.challengeName(for: domain, in: domain)
    if own != name, update.updater.zone.contains(domain),
      (try? update.updater.apply([.add(own, .text(challenge.recordValue), ttl: 0)])) != nil
    {
      added.append((own, .text(challenge.recordValue)))
    }
    try pause(update.propagation)
  }

  func pause(_ duration: Duration) throws(ACMEError) {
    try issuer.pause(duration)
    guard claims.holds(id) else { throw OrderAttempt.lostClaim }
  }

  func withdrawChallenge() {
    claims.withdrawChallenge(for: id)
    for (name, data) in added { try? dns?.update?.updater.apply([.remove(name, data)]) }
  }
}
