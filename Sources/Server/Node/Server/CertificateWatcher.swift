// Decides when the certificate, key and trust files of a configuration have been renewed and should be loaded again.
import Config
import Proxy

/// The state of a configuration's TLS files. The main thread polls it.
struct CertificateWatcher {
  private typealias Signatures = [String: FileSignature]

  /// The files at the last attempt to load them.
  private var loaded: Signatures = [:]
  /// The files at the previous poll.
  private var polled: Signatures = [:]

  /// Watches nothing.
  init() {}

  /// Create it before the files are read, so that no change is missed.
  init(_ configuration: Configuration) {
    var paths: [String?] = []
    for tls in (configuration.listeners.map(\.tls) + [configuration.admin.tls]).compactMap({ $0 }) {
      paths.append(tls.clientTrust)
      for certificate in tls.certificates { paths += [certificate.certificate, certificate.key] }
      for key in tls.ticketKeys { paths.append(key) }
    }
    for tls in configuration.upstreams.compactMap(\.tls) {
      paths += [tls.trust, tls.clientCertificate?.certificate, tls.clientCertificate?.key]
    }
    for store in configuration.access.trustStores.values { paths += [store.certificates] + store.revocationLists }
    for files in configuration.access.clientCertificates.values { paths += [files.certificate, files.key] }
    for case let path? in paths { loaded[path] = FileSignature(path: path) }
    polled = loaded
  }

  /// Returns the paths that have changed, once for each change. It waits until two polls in a row see the same files, because a
  /// certificate and its key are written one after the other.
  mutating func poll() -> [String] {
    var current: Signatures = [:]
    for path in loaded.keys { current[path] = FileSignature(path: path) }
    defer { polled = current }
    guard current == polled else { return [] }
    defer { loaded = current }
    return current.keys.filter { current[$0] != loaded[$0] }.sorted()
  }
}
