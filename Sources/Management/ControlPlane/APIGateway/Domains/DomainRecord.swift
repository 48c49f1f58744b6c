// A stored custom domain with its mappings, routing rules and access associations. Both versions of the API show the same record.
import APIModel
import Runtime

struct DomainRecord: JSONRecord {
  struct Mapping: JSONRecord {
    var id: String = ""
    var path: String = ""
    var apiID: String = ""
    /// Without one, the next part of the path names the stage.
    var stage: String?
    var source = JSONSource()

    var definition: DomainDefinition.Mapping { .init(path: path, target: StageReference(api: apiID, stage: stage)) }

    mutating func members(_ map: inout MemberMap) {
      map("apiMappingId", &id)
      map("apiMappingKey", &path)
      map("apiId", &apiID)
      map("stage", &stage)
    }
  }

  /// Its other members are those of `RoutingRuleProperties`.
  struct Rule: JSONRecord {
    var id: String = ""
    var priority: Int = 0
    var source = JSONSource()

    /// Empty if this build cannot read it.
    var definitions: [DomainDefinition.Rule] { (try? RoutingRuleProperties(json: json))?.rules ?? [] }

    mutating func members(_ map: inout MemberMap) {
      map("routingRuleId", &id)
      map("priority", &priority)
    }
  }

  var name: String = ""
  var securityPolicy: String?
  var accessMode: String?
  var endpointTypes: [String] = []
  var addressType: String?
  var trustStore: String?
  var trustStoreVersion: String?
  var policy: String?
  /// In the words of version 1.
  var routingModeName: String?
  var tags: JSONValue = .null
  /// By id.
  var mappings: NamedValues<Mapping> = [:]
  var rules: NamedValues<Rule> = [:]
  /// By VPC endpoint: an object with the association's tags.
  var associations: NamedValues<JSONValue> = [:]
  /// Several teams can share a domain, so each mapping and rule has its own `Deployer.stamp`.
  var mappingAuthors: NamedValues<JSONValue> = [:]
  var ruleAuthors: NamedValues<JSONValue> = [:]
  var source = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("domainName", &name)
    map("securityPolicy", &securityPolicy)
    map("endpointAccessMode", &accessMode)
    map(["endpointConfiguration", "types"], &endpointTypes)
    map(["endpointConfiguration", "ipAddressType"], &addressType)
    map(["mutualTlsAuthentication", "truststoreUri"], &trustStore)
    map(["mutualTlsAuthentication", "truststoreVersion"], &trustStoreVersion)
    map("policy", &policy)
    map("routingMode", &routingModeName)
    map("tags", &tags)
    map("_mappings", &mappings, omitEmpty: true)
    map("_rules", &rules, omitEmpty: true)
    map("_associations", &associations, omitEmpty: true)
    map("_mapping_deployers", &mappingAuthors, omitEmpty: true)
    map("_rule_deployers", &ruleAuthors, omitEmpty: true)
  }
}

extension DomainRecord {
  static func key(_ name: String) -> String { RecordKey.domains + name.lowercased() }

  var isPrivate: Bool { endpointTypes.contains("PRIVATE") }
  var arn: DomainARN { DomainARN(host: name, isPrivate: isPrivate) }

  var routingMode: DomainDefinition.RoutingMode {
    get { routingModeName.flatMap { DomainDefinition.RoutingMode(awsName: $0) } ?? .mappingsOnly }
    set { routingModeName = newValue == .mappingsOnly ? nil : newValue.awsName(isV2: false) }
  }

  /// The domain without its mappings and rules.
  var settings: DomainDefinition {
    var domain = DomainDefinition(name: name.lowercased(), trustStore: trustStore == "" ? nil : trustStore)
    domain.routingMode = routingMode
    domain.security = EndpointSecurity(policy: securityPolicy, mode: accessMode).restrictions
    if isPrivate { domain.privateAccess = DomainDefinition.PrivateAccess(endpoints: associations.names, policy: policy) }
    return domain
  }

  /// With the settings of a template or of the configuration, and no mappings, rules or associations.
  init(settings domain: DomainDefinition) {
    self.init()
    name = domain.name
    securityPolicy = domain.security.policy?.rawValue
    accessMode = domain.security.mode?.rawValue
    endpointTypes = [domain.privateAccess == nil ? "REGIONAL" : "PRIVATE"]
    trustStore = domain.trustStore
    policy = domain.privateAccess?.policy
    routingMode = domain.routingMode ?? .mappingsOnly
  }
}

extension DomainRecord.Rule {
  /// A rule of the configuration, which may exceed AWS's limits.
  init(showing rule: DomainDefinition.Rule, id: String, apiID: String) {
    var conditions: [JSONValue] = rule.condition.headers.map {
      ["matchHeaders": ["anyOf": [["header": .string($0.name), "valueGlob": .string($0.pattern.text)]]]]
    }
    if !rule.basePath.isEmpty { conditions.append(["matchBasePaths": ["anyOf": [.string(rule.basePath)]]]) }
    let action: JSONValue = [
      "apiId": .string(apiID), "stage": .string(rule.target.stage ?? ""), "stripBasePath": .bool(rule.stripsBasePath),
    ]
    self.init(json: ["actions": [["invokeApi": action]], "conditions": .array(conditions)])
    self.id = id
    priority = rule.priority
  }
}
