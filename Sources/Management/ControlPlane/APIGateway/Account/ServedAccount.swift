// Translates stored API keys into what a node serves.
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
