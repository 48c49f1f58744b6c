// The automatic certificates of a node: which one each name is served with, and their state for operators.
import ACME
import ClusterServices
import Config
import Observability
import Proxy
import Runtime

/// The main thread calls everything except `families` and `status`.
public final class CertificateService: Sendable {
  private struct State {
    var configuration: Configuration?
    var store: CertificateStore?
    var claims: OrderClaims?
    var issuer: CertificateIssuer?
    /// By name: the issued certificate that `changedNames` saw last, and the temporary one.
    var seen: [String: String] = [:]
    var temporary: [String: String] = [:]
  }

  private let state: Locked<State> = Locked(State())

  public init() {}

  /// Nil until `open`.
  public var store: CertificateStore? { state.withLock { $0.store } }

  /// Loads the stored certificates. From now on the node responds to the cluster's challenges, whether or not it orders anything.
  public func open(
    _ configuration: Configuration, mirror: RegisterMirror, log: NodeLog, serveDNS: @escaping @Sendable ([Challenge]) -> Void
  ) throws(DataFile.Fault) {
    let store = try CertificateStore(configuration, mirror: mirror, log: log)
    let claims = OrderClaims(mirror, serveDNS: serveDNS)
    state.withLock { ($0.configuration, $0.store, $0.claims) = (configuration, store, claims) }
  }

  /// Starts ordering, or takes over a reloaded configuration. Call it when the listeners accept connections.
  public func use(_ configuration: Configuration, mirror: RegisterMirror, log: NodeLog, onIssued: @escaping @Sendable () -> Void) {
    let before: State = state.withLock { state in
      defer { state.configuration = configuration }
      state.temporary = state.temporary.filter { configuration.acmeNames.contains($0.key) }
      return state
    }
    before.store?.use(configuration)
    if let issuer = before.issuer { return issuer.use(configuration) }
    guard !configuration.acmeNames.isEmpty, let store = before.store, let claims = before.claims else { return }
    let issuer = CertificateIssuer(configuration, store: store, claims: claims, mirror: mirror, log: log, onIssued: onIssued)
    state.withLock { $0.issuer = issuer }
  }

  public func stopOrdering() { state.withLock { $0.issuer.take() }?.stop() }

  /// The issued certificate, else a self-signed one.
  public func files(for name: String, directory: String) throws(CompileFault) -> TLSCertificateFiles {
    if let pem = issued(name, directory: directory) ?? state.withLock({ $0.temporary[name] }) {
      return TLSCertificateFiles(name: name, pem: pem)
    }
    do {
      let pem: String = try X509Documents.temporaryCertificate(for: name)
      state.withLock { $0.temporary[name] = pem }
      return TLSCertificateFiles(name: name, pem: pem)
    } catch { throw CompileFault(description: "tls.acme: \(error)") }
  }

  /// The configured names whose certificate has changed since the last call.
  public func changedNames() -> [String] {
    guard let configuration = state.withLock({ $0.configuration }) else { return [] }
    store?.synchronize()
    var current: [String: String] = [:]
    for name in configuration.acmeNames { current[name] = issued(name, directory: configuration.acme.directory) }
    let seen: [String: String] = state.withLock { exchange(&$0.seen, with: current) }
    return current.keys.filter { seen[$0] != current[$0] }.sorted()
  }

  /// After a change of authority, the previous one's certificate is served until the new one arrives.
  private func issued(_ name: String, directory: String) -> String? {
    guard let store else { return nil }
    if let own = store.certificate(directory: directory, name: name).issued { return own.pem }
    return store.certificates.filter { $0.name == name }.compactMap(\.issued).max { $0.notAfter < $1.notAfter }?.pem
  }

  // MARK: for operators

  private var records: [CertificateRecord] {
    guard let store, let configuration = state.withLock({ $0.configuration }) else { return [] }
    return configuration.acmeNames.map { store.certificate(directory: configuration.acme.directory, name: $0) }
  }

  static func date(_ seconds: Int64?) -> JSONValue {
    seconds.map { .string(WallTime(secondsSinceEpoch: UInt64(max(0, $0))).rfc3339) } ?? .null
  }

  /// The `acme` member of a certificate in `/certs`, by name.
  public func status() -> [String: JSONValue] {
    func describe(_ record: CertificateRecord) -> JSONValue {
      [
        "issued": .bool(record.issued != nil), "renew_at": CertificateService.date(record.renewAt),
        "failures": JSONValue(record.failure?.count ?? 0), "error": record.failure.map { .string($0.message) } ?? .null,
        "retry_at": CertificateService.date(record.failure?.retryAt),
      ]
    }
    return Dictionary(uniqueKeysWithValues: records.map { ($0.name, describe($0)) })
  }

  @Sendable public func families() -> [MetricFamily] {
    let records: [CertificateRecord] = records
    func gauge(_ name: String, _ help: String, _ value: (CertificateRecord) -> Int64?) -> MetricFamily {
      let series = records.compactMap { record in value(record).map { MetricSeries(labels: ["name": record.name], value: .gauge($0)) } }
      return MetricFamily(name: name, help: help, kind: .gauge(.max), series: series)
    }
    let orders: [(String, UInt64)] = (state.withLock { $0.issuer }?.orders).map { [("issued", $0.issued), ("failed", $0.failed)] } ?? []
    return [
      gauge("tidegate_acme_certificate_issued", "1 if the authority has issued a certificate for the name, otherwise 0.") {
        $0.issued == nil ? 0 : 1
      },
      gauge("tidegate_acme_renewal_time_seconds", "When the name's certificate is due for renewal, in seconds since 1970.", \.renewAt),
      gauge("tidegate_acme_consecutive_failures", "Failed attempts by any node to obtain the name's certificate since the last success.") {
        Int64($0.failure?.count ?? 0)
      },
      MetricFamily(
        name: "tidegate_acme_orders_total", help: "Attempts by this node to obtain a certificate, by result.", kind: .counter,
        series: orders.map { MetricSeries(labels: ["result": $0.0], value: .counter($0.1)) }),
    ]
  }
}
