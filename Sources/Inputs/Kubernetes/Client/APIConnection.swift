// Sends authenticated HTTP requests to the API server.
import AWSWire
import Config
import Dispatch
import Proxy
import Runtime

/// SAFETY: (@unchecked Sendable) the mutable state is confined to `queue`, where a slow exec plugin delays no translation.
final class APIConnection: @unchecked Sendable {
  private let queue: DispatchQueue = DispatchQueue(label: "kubernetes-credentials")
  private let monitor: SourceMonitor
  private var credentials: ClusterCredentials
  private var current: (client: HTTPClient, tls: ClusterAccess.TLS)?
  private var isClosed: Bool = false

  init(_ credentials: ClusterCredentials, monitor: SourceMonitor) { (self.credentials, self.monitor) = (credentials, monitor) }

  /// - Parameter request: has a path in place of its URL. After a 401 it is sent once more, with credentials that were read again.
  func send(
    _ request: HTTPClient.Request, isRetry: Bool = false, completion: @escaping @Sendable (Result<HTTPClient.Response, AWSFailure>) -> Void
  ) {
    queue.async { [self] in
      guard !isClosed else { return }
      if isRetry { credentials.reject() }
      let access: ClusterAccess
      do throws(KubernetesError) {
        access = try credentials.current { monitor.warn("cannot renew the Kubernetes credentials", ["error": "\($0)"]) }
      } catch { return completion(.failure(AWSFailure(error.description))) }
      var sent: HTTPClient.Request = request
      sent.url = access.server + request.url
      if let authorization = access.authorization { sent.fields.append(("Authorization", authorization)) }
      for (name, values) in access.impersonation { sent.fields += values.map { (name, $0) } }
      client(for: access.tls).send(sent) { [self] result in
        let status: Int? = try? result.get().status
        monitor.add(.requests, status.map { String($0) } ?? "none")
        if status == 401 && !isRetry { send(request, isRetry: true, completion: completion) } else { completion(result) }
      }
    }
  }

  func close() {
    queue.async { [self] in
      isClosed = true
      current.take()?.client.shutdown()
    }
  }

  private func client(for tls: ClusterAccess.TLS) -> HTTPClient {
    if let current, current.tls == tls { return current.client }
    // This ends the watches, which resume with the new certificate.
    current?.client.shutdown()
    let client = HTTPClient(tls: tls.options, serverName: tls.serverName)
    current = (client, tls)
    return client
  }
}

extension ClusterAccess.TLS {
  fileprivate var options: TLSClientOptions {
    var options = TLSClientOptions(verify: verifies)
    options.trustPEM = authorities
    if let certificate, let key { options.certificate = TLSCertificateFiles(name: "the client certificate", pem: certificate + "\n" + key) }
    return options
  }

  func validate() throws(KubernetesError) {
    guard authorities != nil || certificate != nil else { return }
    do { _ = try TLSClientContext(options) } catch { throw KubernetesError("cannot load its certificates: \(error)") }
  }
}
