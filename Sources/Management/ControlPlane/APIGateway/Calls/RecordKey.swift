// The keys of API Gateway's records, and the limits on what they hold.
import Runtime

/// A record is the resource as AWS returns it. Members whose names start with `_` are ours and are never returned.
public enum RecordKey {
  public static let apis: String = "api/"
  public static let stages: String = "stage/"
  public static let keys: String = "apikey/"
  public static let plans: String = "usageplan/"
  public static let domains: String = "domain/"
  public static let clientCertificates: String = "gateway/clientcertificate/"
  public static let documents: String = "gateway/document/"
  static let account: String = "gateway/account"

  /// An API with its resources or routes, as edited so far.
  public static func api(_ id: String) -> String { apis + id }
  public static func stage(_ api: String, _ name: String) -> String { "\(stages)\(api)/\(name)" }
  static func deployment(_ api: String, _ id: String) -> String { "deployment/\(api)/\(id)" }
  /// The OpenAPI document of a deployment, which never changes.
  static func document(_ api: String, _ id: String) -> String { "\(documents)\(api)/\(id)" }
  static func documentation(_ api: String, _ version: String) -> String { "gateway/documentation/\(api)/\(version)" }
  /// A name can be longer than a key.
  public static func logGroup(_ name: String) -> String {
    "loggroup/" + (name.utf8.count <= 200 ? name : "\(name.prefix(180)) \(StableHash.hash(name))")
  }
  /// Reserves the value of an API key.
  static func keyValue(digest: String) -> String { "gateway/keyvalue/\(digest)" }
  static func vpcLink(_ id: String, isV2: Bool) -> String { "gateway/vpclink\(isV2 ? "2" : "")/\(id)" }
}

struct GatewayLimit: Sendable {
  let what: String
  let count: Int

  static let apis: GatewayLimit = GatewayLimit(what: "APIs", count: 2_000)
  static let parts: GatewayLimit = GatewayLimit(what: "resources, routes or other parts of one kind in an API", count: 2_000)
  static let stages: GatewayLimit = GatewayLimit(what: "stages of an API", count: 100)
  static let deployments: GatewayLimit = GatewayLimit(what: "deployments of an API", count: 2_000)
  static let keys: GatewayLimit = GatewayLimit(what: "API keys", count: 10_000)
  static let plans: GatewayLimit = GatewayLimit(what: "usage plans", count: 1_000)
  static let domains: GatewayLimit = GatewayLimit(what: "domain names", count: 1_000)
  static let mappings: GatewayLimit = GatewayLimit(what: "mappings of a domain name", count: 300)
  static let rules: GatewayLimit = GatewayLimit(what: "routing rules of a domain name", count: 300)
  static let associations: GatewayLimit = GatewayLimit(what: "access associations of a domain name", count: 100)
  static let clientCertificates: GatewayLimit = GatewayLimit(what: "client certificates", count: 1_000)
  static let vpcLinks: GatewayLimit = GatewayLimit(what: "VPC links", count: 1_000)
  static let tags: GatewayLimit = GatewayLimit(what: "tags of a resource", count: 50)
  static let patches: GatewayLimit = GatewayLimit(what: "patch operations in a call", count: 1_000)

  func check(_ total: Int) throws {
    if total > count { throw ControlError.limitExceeded("There can be at most \(count) \(what).") }
  }
}
