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

  public var definition: DomainDefinition {
    let targets: [DomainDefinition.Mapping] = mappings.map { .init(path: $0.path, target: .init(api: $0.apiID, stage: $0.stage)) }
    return DomainDefinition(name: name, mappings: targets, trustStore: trustStore)
  }
}
