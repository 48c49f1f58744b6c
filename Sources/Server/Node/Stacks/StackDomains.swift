// Gives a domain the mutual TLS that one stack declares, also where another stack or the configuration maps an API onto it.
import APIModel
import CloudFormation
import Config
import Runtime

/// The domains with mutual TLS that the stacks of a configuration declare.
struct StackDomains {
  /// By host name.
  private(set) var trustStores: [String: String] = [:]
  private var conflicts: Set<String> = []
  /// The first stack that has errors. It may declare any domain.
  private var unreadable: String?

  /// - Parameter definition: nil if the template cannot be read.
  mutating func add(_ stack: String, _ definition: StackDefinition?, isTolerant: Bool) {
    if definition?.findings.contains(where: { $0.refusesDeployment(isTolerant: isTolerant) }) != false { unreadable = unreadable ?? stack }
    guard let definition else { return }
    for domain in StackDomains.declared(in: definition) {
      let earlier: String? = trustStores.updateValue(domain.store, forKey: domain.host)
      if let earlier, earlier != domain.store { conflicts.insert(domain.host) }
    }
  }

  private static func declared(in definition: StackDefinition) -> [(host: String, store: String)] {
    definition.domains.compactMap { domain in domain.trustStore.map { (host: domain.name, store: $0) } }
  }

  /// Whether a domain with mutual TLS leads to none of the stack's APIs. An API at the host `*` would answer there without a certificate.
  static func hasUnmappedDomain(_ definition: StackDefinition) -> Bool {
    let own: Set<String> = Set(definition.apis.map(\.id))
    return definition.domains.contains { $0.trustStore != nil && !$0.mappings.contains { own.contains($0.target.api) } }
  }

  /// The stack's domains with the trust stores of other stacks filled in, so that its revisions carry them to every node.
  func domains(of definition: StackDefinition, file: String) throws(CompileFault) -> [DomainDefinition] {
    var domains: [DomainDefinition] = definition.domains
    for (index, host) in domains.map(\.name).enumerated() {
      if conflicts.contains(host) { throw CompileFault(faults: ["\(file): two stacks give the domain \(host) different trust stores"]) }
      if let store = trustStores[host] {
        domains[index].trustStore = store
      } else if let unreadable, definition.borrowedHosts.contains(host) {
        throw CompileFault(faults: ["\(file): the domain \(host) may get mutual TLS from the stack \(unreadable); correct that stack first"]
        )
      }
    }
    return domains
  }
}
