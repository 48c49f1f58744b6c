// Translates the stored settings of hosts into what a node serves.
import APIModel
import Glibc
import Runtime

public struct ServedDomain: Sendable {
  /// Without mappings and rules.
  public let settings: DomainDefinition
  public var mappings: [(value: DomainDefinition.Mapping, author: Deployer?)]
  /// In the order of their priorities.
  public var rules: [(value: DomainDefinition.Rule, author: Deployer?)] = []
  public let author: Deployer?

  public init(record json: JSONValue) {
    let record = DomainRecord(json: json)
    settings = record.settings
    author = Deployer(authorOf: json)
    mappings = record.mappings.map { ($0.value.definition, record.mappingAuthors[$0.name].flatMap { Deployer(stamp: $0) }) }
    for rule in record.rules.sorted(by: { $0.value.priority < $1.value.priority }) {
      let author: Deployer? = record.ruleAuthors[rule.name].flatMap { Deployer(stamp: $0) }
      for definition in rule.value.definitions { rules.append((definition, author)) }
    }
  }

  public var name: String { settings.name }

  public var definition: DomainDefinition {
    var domain: DomainDefinition = settings
    domain.mappings = mappings.map(\.value)
    domain.rules = rules.map(\.value)
    return domain
  }
}

extension EndpointSecurity {
  /// Of a stored API; nil unless it restricts clients. A node reads this after each edit of an API, so most records are not parsed.
  // SAFETY: the text ends with a zero byte, and is read only during the call.
  public init?(ofAPIRecord bytes: [UInt8]) throws {
    let mayRestrict: Bool = (bytes + [0]).withUnsafeBytes { raw in
      let text: UnsafePointer<CChar> = raw.baseAddress!.assumingMemoryBound(to: CChar.self)
      return strstr(text, "\"SecurityPolicy_") != nil || strstr(text, "\"STRICT\"") != nil
    }
    guard mayRestrict else { return nil }
    self = RestAPIRecord(json: try RecordGuard.parse(bytes).shown).security
    if !isRestricting { return nil }
  }
}
