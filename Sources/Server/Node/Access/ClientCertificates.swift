// Finds the certificates that stages present to their backends: those of the configuration, and those that the cluster has generated.
import APIModel
import Config
import Gateway
import Proxy
import Runtime

extension Configuration {
  func loadClientCertificates() throws(CompileFault) -> [String: PEMCertificate] {
    func text(_ path: String) throws -> String { String(decoding: try NamedFile.read(path, bytesMax: 1 << 20).get(), as: UTF8.self) }
    var certificates: [String: PEMCertificate] = [:]
    for (name, files) in access.clientCertificates.sorted(by: { $0.key < $1.key }) {
      do {
        let certificate = PEMCertificate(name: name, chain: try text(files.certificate), key: try text(files.key))
        _ = try TLSKeyPair(name: name, pem: certificate.pem)
        certificates[name] = certificate
      } catch { throw CompileFault(faults: [places.fault(ConfigurationChecker.join("client_certificates", name), "\(error)")]) }
    }
    return certificates
  }
}

extension CompiledNode {
  func clientCertificate(_ name: String) -> PEMCertificate? { managed.clientCertificates[name] ?? clientCertificates[name] }

  func hasClientCertificate(_ certificate: PEMCertificate) -> Bool { clientCertificate(certificate.name) == certificate }

  /// A missing certificate is no error, because a backend that needs it refuses the connection.
  func warnings(aboutCertificatesFor servers: [Backend.Server]) -> [String] {
    Set(servers.compactMap(\.clientCertificate)).filter { clientCertificate($0) == nil }.sorted().map { name in
      "\(configuration.file): a stage calls its backends without its client certificate, which this node lacks; "
        + "add `client_certificates: { \(JSONValue.string(name).text()): { certificate: PATH, key: PATH } }`"
    }
  }
}
