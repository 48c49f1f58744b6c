// Lets one node at a time work on a certificate, and brings that node's challenge to all others.
import ACME
import ClusterServices
import Gossip
import Proxy
import Runtime

/// A claim is a register entry that names a process and, during validation, its challenge. Every node acknowledges the claims that it
/// sees, and the claimant goes on when all have. Of two simultaneous claims only the register's winner is acknowledged by both claimants.
/// A claim lasts as long as its process is a member, so the holder's results always arrive before anybody else starts.
final class OrderClaims: Sendable {
  private struct Claim: Equatable {
    /// The member and its generation.
    var holder: String
    var challenge: Challenge?
  }

  private static let claimPrefix: String = "claim/"
  private static let receiptPrefix: String = "receipt/"
  private static let digestBytes: Int = 8
  /// A receipt lists the newest claims only.
  private static let receiptClaimsMax: Int = 64
  private static let receiptAgeMax: Duration = .seconds(60)
  /// Nodes of release 0.1.0 never acknowledge.
  private static let acknowledgementTimeout: Duration = .seconds(5)

  private let mirror: RegisterMirror
  private let presented: Locked<[Challenge: ACMEChallenges.Certificate?]> = Locked([:])
  private let serveDNS: @Sendable ([Challenge]) -> Void

  /// - Parameter serveDNS: gets all pending DNS-01 challenges whenever they change.
  init(_ mirror: RegisterMirror, serveDNS: @escaping @Sendable ([Challenge]) -> Void) {
    (self.mirror, self.serveDNS) = (mirror, serveDNS)
    mirror.observe { [self] name in if name.hasPrefix(OrderClaims.claimPrefix) { claimsChanged() } }
  }

  func holds(_ id: String) -> Bool { OrderClaims.claim(mirror[OrderClaims.claimPrefix + id])?.holder == me }

  /// The members other than this node that can take over a claim.
  var peers: [MemberStatus] { mirror.cluster?.loop.status.members.filter { !$0.isSelf && [.alive, .suspect].contains($0.state) } ?? [] }

  /// Returns false if another running node has the claim.
  ///
  /// - Parameter failedHolder: a process whose claim may be taken although it runs, because its last attempt failed.
  func acquire(_ id: String, takingFrom failedHolder: String?, pause: (Duration) throws(ACMEError) -> Void) throws(ACMEError) -> Bool {
    if holds(id) { return true }
    let name: String = OrderClaims.claimPrefix + id
    func isFree(_ value: [UInt8]?) -> Bool {
      guard let claim = OrderClaims.claim(value), claim.holder != failedHolder else { return true }
      return !peers.contains { OrderClaims.holder($0.id, $0.version.generation) == claim.holder }
    }
    guard isFree(mirror[name]), mirror.waitUntilCurrent(), case let seen = mirror[name], isFree(seen) else { return false }
    removeOrphanedReceipts()
    // The authority may be validating the previous holder's challenge right now.
    let claim = Claim(holder: me, challenge: OrderClaims.claim(seen)?.challenge)
    return try announce(claim, as: name, if: { $0 == seen }, pause: pause)
  }

  /// Returns when all nodes respond to the challenge, or with false if the claim has been lost.
  func present(_ challenge: Challenge, for id: String, pause: (Duration) throws(ACMEError) -> Void) throws(ACMEError) -> Bool {
    try announce(Claim(holder: me, challenge: challenge), as: OrderClaims.claimPrefix + id, if: isOwn, pause: pause)
  }

  func withdrawChallenge(for id: String) {
    mirror.write(OrderClaims.claimPrefix + id, OrderClaims.bytes(Claim(holder: me)), if: isOwn)
  }

  /// Gives up this node's claims on everything that it no longer has in its configuration.
  func release(except wanted: Set<String>) {
    for (name, entry) in mirror.entries(prefix: OrderClaims.claimPrefix) where isOwn(entry.value) {
      if !wanted.contains(String(name.dropFirst(OrderClaims.claimPrefix.count))) { mirror.write(name, nil, if: isOwn) }
    }
  }

  /// How claims name this process.
  var me: String { mirror.cluster.map { OrderClaims.holder($0.id, $0.generation) } ?? "standalone" }

  private var isOwn: @Sendable ([UInt8]?) -> Bool { { [me] in OrderClaims.claim($0)?.holder == me } }

  private func announce(
    _ claim: Claim, as name: String, if condition: @escaping @Sendable ([UInt8]?) -> Bool, pause: (Duration) throws(ACMEError) -> Void
  ) throws(ACMEError) -> Bool {
    let value: [UInt8] = OrderClaims.bytes(claim)
    mirror.write(name, value, if: condition)
    mirror.flush()
    let (digest, deadline): ([UInt8], MonotonicTime) = (
      OrderClaims.digest(name, value), SystemTime().monotonic() + OrderClaims.acknowledgementTimeout
    )
    while mirror[name] == value, SystemTime().monotonic() < deadline,
      !peers.allSatisfy({ mirror[OrderClaims.receiptPrefix + $0.id.description]?.contains(digest) ?? false })
    { try pause(.milliseconds(20)) }
    return mirror[name] == value
  }

  /// Serves the challenges first, and then says so.
  private func claimsChanged() {
    let entries: [String: RegisterMirror.Entry] = mirror.entries(prefix: OrderClaims.claimPrefix)
    serve(Set(entries.values.compactMap { OrderClaims.claim($0.value)?.challenge }))
    guard let member = mirror.cluster?.id else { return }
    let recent = entries.filter { !$0.value.isOlder(than: OrderClaims.receiptAgeMax) }.sorted { $0.value.writtenAt > $1.value.writtenAt }
    if recent.isEmpty { return }
    let receipt: [UInt8] = recent.prefix(OrderClaims.receiptClaimsMax).flatMap { OrderClaims.digest($0.key, $0.value.value) }
    mirror.write(OrderClaims.receiptPrefix + member.description, receipt)
  }

  private func serve(_ challenges: Set<Challenge>) {
    presented.withLock { presented in
      guard challenges != Set(presented.keys) else { return }
      presented = Dictionary(uniqueKeysWithValues: challenges.map { ($0, presented[$0] ?? OrderClaims.certificate(for: $0)) })
      var (http, tls): ([String: String], [String: ACMEChallenges.Certificate]) = ([:], [:])
      for (challenge, certificate) in presented {
        if challenge.kind == .http { http[challenge.token] = challenge.keyAuthorization }
        if let certificate { tls[challenge.domain] = certificate }
      }
      ACMEChallenges.replace(http: http, tls: tls)
      serveDNS(challenges.filter { $0.kind == .dns })
    }
  }

  private func removeOrphanedReceipts() {
    let known: Set<String> = Set(mirror.cluster?.loop.status.members.map { OrderClaims.receiptPrefix + $0.id.description } ?? [])
    for (name, entry) in mirror.entries(prefix: OrderClaims.receiptPrefix) where !known.contains(name) {
      if entry.isOlder(than: OrderClaims.receiptAgeMax) { mirror.write(name, nil) }
    }
  }

  private static func certificate(for challenge: Challenge) -> ACMEChallenges.Certificate? {
    guard challenge.kind == .tlsALPN, let pem = try? X509Documents.certificate(for: challenge) else { return nil }
    return try? ACMEChallenges.Certificate(TLSCertificateFiles(name: challenge.domain, pem: pem))
  }

  private static func holder(_ member: MemberID, _ generation: UInt64) -> String { "\(member):\(generation)" }

  private static func digest(_ name: String, _ value: [UInt8]) -> [UInt8] {
    Array(SHA256Hasher().digest(name.utf8 + value).bytes.prefix(digestBytes))
  }

  private static func bytes(_ claim: Claim) -> [UInt8] {
    let challenge: [String] = claim.challenge.map { [$0.kind.rawValue, $0.domain, $0.keyAuthorization] } ?? []
    return Array(([claim.holder] + challenge).joined(separator: " ").utf8)
  }

  private static func claim(_ value: [UInt8]?) -> Claim? {
    let words: [String] = String(decoding: value ?? [], as: UTF8.self).split(separator: " ").map(String.init)
    guard words.count >= 1 else { return nil }
    guard words.count >= 4, let kind = Challenge.Kind(rawValue: words[1]) else { return Claim(holder: words[0]) }
    return Claim(holder: words[0], challenge: Challenge(kind: kind, domain: words[2], keyAuthorization: words[3]))
  }
}
