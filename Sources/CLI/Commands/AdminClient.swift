// The commands' client for the admin API of a running node. The address and the token come from the node's configuration file.
import APIModel
import AWSWire
import Admin
import Config
import Proxy
import Runtime

/// Each request blocks until its response has arrived or the timeout has passed.
public struct AdminClient {
  public struct Answer {
    public let status: Int
    let body: String
  }

  public struct Failure: Error, CustomStringConvertible {
    public let description: String
  }

  private static let responseBytesMax: Int = 64 << 20

  private let configuration: Configuration
  private let timeoutSeconds: Int

  public init(_ configuration: Configuration, timeoutSeconds: Int = 10) {
    (self.configuration, self.timeoutSeconds) = (configuration, timeoutSeconds)
  }

  /// A node that listens on all addresses is reached over loopback.
  var address: String {
    let listen: HostPort = configuration.admin.listen
    let host: String = listen.host == "0.0.0.0" ? "127.0.0.1" : listen.host == "::" ? "::1" : listen.host
    return HostPort(host: host, port: listen.port).description
  }

  public func get(_ path: String) throws(Failure) -> Answer { try send("GET", path, json: nil) }
  func post(_ path: String, json: String = "{}") throws(Failure) -> Answer { try send("POST", path, json: json) }

  /// The body of a successful response to a GET, or to a POST of `body`.
  public func json(_ path: String, posting body: JSONValue? = nil) throws(Failure) -> JSONValue {
    let answer: Answer = try send(body == nil ? "GET" : "POST", path, json: body?.text())
    let value: JSONValue? = try? JSONValue.parse(Array(answer.body.utf8), limits: JSONLimits(bytesMax: AdminClient.responseBytesMax))
    guard answer.status == 200, let value else {
      throw Failure(description: "refused (\(answer.status)): \(value?[text: "message"] ?? answer.body)")
    }
    return value
  }

  private func send(_ method: String, _ path: String, json: String?) throws(Failure) -> Answer {
    let certificate: String? = configuration.admin.tls?.certificates.first?.certificate
    var request = HTTPClient.Request(
      method: method, url: (certificate == nil ? "http://" : "https://") + address + path, body: Array((json ?? "").utf8),
      timeout: .seconds(timeoutSeconds), bodyBytesMax: AdminClient.responseBytesMax)
    if let token = configuration.admin.token { request.fields.append(("Authorization", "Bearer \(token)")) }
    if json != nil { request.fields.append(("Content-Type", "application/json")) }
    let client = HTTPClient(tls: certificate.map(tlsOptions) ?? TLSClientOptions())
    defer { client.shutdown() }
    do {
      let response: HTTPClient.Response = try client.sendAndWait(request)
      return Answer(status: response.status, body: String(decoding: response.body, as: UTF8.self))
    } catch {
      guard let certificate, error.description.contains("certificate verification failed") else {
        throw Failure(description: "no answer from the admin address: \(error)")
      }
      throw Failure(description: "\(address) presents a different certificate than \(certificate); send the node SIGHUP to reload it")
    }
  }

  /// Trusts only the node's own certificate: the configured file, or the copy of the certificate that the node has loaded.
  private func tlsOptions(certificate: String) -> TLSClientOptions {
    let files: [[UInt8]] = [certificate, AdminCertificateFile.path(configuration)].compactMap {
      try? NamedFile.read($0, bytesMax: 1 << 20).get()
    }
    var options = TLSClientOptions(verify: false)
    options.certificate = configuration.admin.client.map { TLSCertificateFiles(certificatePath: $0.certificate, keyPath: $0.key) }
    options.pinnedCertificates = String(decoding: Array(files.joined()), as: UTF8.self)
    return options
  }
}
