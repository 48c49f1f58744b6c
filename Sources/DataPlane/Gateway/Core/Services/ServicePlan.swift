// The part of a compiled integration that says which AWS service is called, where, and as whom.
import AWSWire

public final class ServicePlan: Sendable {
  enum Operation: Sendable {
    /// A REST API's `action/` or `path/`.
    case uri(ServiceLocation)
    /// An HTTP API's `integrationSubtype`.
    case subtype(SubtypeMapping)
  }

  public let service: ServiceDescription
  public let region: String
  /// The role that is assumed. Nil for the node's own credentials.
  public let role: String?
  public let endpoint: ServiceDirectory.Endpoint
  /// The tables, queues, buckets and the like that the definition names, such as `table orders`.
  public let resources: [String]
  let operation: Operation
  public let signer: ServiceSigner
  let authority: [UInt8]
  let isAWS: Bool

  convenience init(_ uri: ServiceURI, role: String?, resources: [String], directory: ServiceDirectory) throws(AWSFailure) {
    try self.init(uri.service, region: uri.region, role: role, resources: resources, directory: directory) {
      .uri(ServiceLocation(uri, prefix: $0.pathPrefix))
    }
  }

  init(
    _ service: ServiceDescription, region: String, role: String?, resources: [String], directory: ServiceDirectory,
    operation: (ServiceDirectory.Endpoint) -> Operation
  ) throws(AWSFailure) {
    (self.service, self.region, self.role, self.resources) = (service, region, role, resources)
    endpoint = try directory.endpoint(of: service, region: region)
    signer = try directory.signer(for: service, region: region, role: role)
    self.operation = operation(endpoint)
    (authority, isAWS) = (Array(endpoint.authority.utf8), endpoint.isAWS)
  }

  static func isRole(_ text: String) -> Bool {
    let parts: [Substring] = text.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false)
    return parts.count == 6 && parts[0] == "arn" && parts[5].hasPrefix("role/") && !text.contains("${")
  }

  var server: Backend.Server {
    var server: Backend.Server = Backend.Server(isSecure: endpoint.isSecure, host: endpoint.host, port: endpoint.port)
    server.trustPath = endpoint.trustPath
    return server
  }

  /// `dynamodb in eu-west-1 as arn:aws:iam::123456789012:role/api`.
  public var summary: String { "\(service.name) in \(region) " + (role.map { "as \($0)" } ?? "with the node's credentials") }
}
