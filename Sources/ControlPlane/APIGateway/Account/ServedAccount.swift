// Translates stored API keys, usage plans and domain names into what a node serves.
import APIModel
import Catalog
import Proxy
import Runtime

extension CatalogKey {
  public init(record: JSONValue) {
    let key: APIKey = APIKey(
      name: record.string("id"), digest: SHA256Hasher().digest(record.string("value")), isEnabled: record.isTrue("enabled"),
      plans: record[at: "_plans"].strings.map(CatalogPlan.name(awsID:)))
    self.init(key, displayName: record[text: "name"])
  }
}

public struct ServedPlan: Sendable {
  public let id: String
  /// An entry of `usage_plans` in a configuration file; null for a plan without stages.
  public let settings: JSONValue

  public init(record: JSONValue) {
    id = record.string("id")
    let stages: [JSONValue] = record[at: "apiStages"].elements
    var settings: JSONValue = ["apis": JSONValue(strings: stages.map { "\($0.string("apiId"))/\($0.string("stage"))" })]
    settings[at: "throttle"] = ServedPlan.throttle(record[at: "throttle"])
    for method in stages.flatMap({ $0[at: "throttle"].members }) {
      settings[at: "methods"][at: ServedStage.operation(method.name)][at: "throttle"] = ServedPlan.throttle(method.value)
    }
    if let quota = record["quota"] {
      settings[at: "quota"] = quota.merging(["period": .string(quota.string("period").lowercased())])
    }
    self.settings = stages.isEmpty ? JSONValue.null : settings
  }

  private static func throttle(_ limits: JSONValue) -> JSONValue {
    // A burst that was left out is stored as 0.
    ServedStage.throttle(
      rate: limits[at: "rateLimit"], burst: limits.integer("burstLimit") == 0 ? JSONValue.null : limits[at: "burstLimit"])
  }
}

public struct ServedDomain: Sendable {
  public let name: String
  /// The name of the trust store for mutual TLS.
  public let trustStore: String?
  /// Without a stage, the next part of the path names it.
  public var mappings: [(path: String, apiID: String, stage: String?, author: Deployer?)]
  public let author: Deployer?

  public init(record: JSONValue) {
    name = record.string("domainName").lowercased()
    trustStore = record[at: "mutualTlsAuthentication"][at: "truststoreUri"].unlessEmpty.stringValue
    mappings = record[at: "_mappings"].members.map { mapping in
      let author: Deployer? = Deployer(stamp: record[at: RecordWriteCheck.mappingAuthors][at: mapping.name])
      return (mapping.value.string("apiMappingKey"), mapping.value.string("apiId"), mapping.value[text: "stage"], author)
    }
    author = Deployer(authorOf: record)
  }
}
