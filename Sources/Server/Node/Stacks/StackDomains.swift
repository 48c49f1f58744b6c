// Gives a domain the settings that one stack declares, also where another stack or the configuration maps an API onto it.
import APIModel
import Catalog
import CloudFormation
import Config
import Runtime

/// The settings of the domains that the stacks of a configuration declare.
struct StackDomains {
  /// By host name.
  private var restricted: [String: DomainDefinition] = [:]
  private var routingModes: [String: DomainDefinition.RoutingMode] = [:]
  private var conflicts: Set<String> = []
  /// The first stack that has errors. It may declare any domain.
  private var unreadable: String?

  /// - Parameter definition: nil if the template cannot be read.
  mutating func add(_ stack: String, _ definition: StackDefinition?, isTolerant: Bool) {
    if definition?.findings.contains(where: { $0.refusesDeployment(isTolerant: isTolerant) }) != false { unreadable = unreadable ?? stack }
    guard let definition else { return }
    for domain in definition.domains {
      if let mode = domain.routingMode {
        routingModes[domain.name] = mode
      } else if routingModes[domain.name] == nil, !definition.borrowedHosts.contains(domain.name) {
        routingModes[domain.name] = .mappingsOnly
      }
      guard domain.isRestricted else { continue }
      restricted[domain.name, default: DomainDefinition(name: domain.name)].inheritRestrictions(of: domain)
      if let store = domain.trustStore, store != restricted[domain.name]?.trustStore { conflicts.insert(domain.name) }
    }
  }

  /// A revision from another node can be newer than this node's templates, so they must not bring back an association that it lacks.
  func restrictions(for catalog: SiteCatalog) -> [String: DomainDefinition] {
    var result: [String: DomainDefinition] = restricted
    for host in restricted.keys {
      guard let served = catalog.domains[host], served.origin != .file, served.value.privateAccess != nil else { continue }
      result[host]?.privateAccess?.endpoints = []
    }
    return result
  }

  /// Whether a domain with mutual TLS leads to none of the stack's APIs. An API at the host `*` would answer there without a certificate.
  static func hasUnmappedDomain(_ definition: StackDefinition) -> Bool {
    let own: Set<String> = Set(definition.apis.map(\.id))
    return definition.domains.contains { $0.trustStore != nil && !$0.targets.contains { own.contains($0.api) } }
  }

  /// The stack's domains with the settings of other stacks filled in, so that its revisions carry them to every node.
  func domains(of definition: StackDefinition, file: String) throws(CompileFault) -> [DomainDefinition] {
    var domains: [DomainDefinition] = definition.domains
    for (index, host) in domains.map(\.name).enumerated() {
      if conflicts.contains(host) { throw CompileFault(faults: ["\(file): two stacks give the domain \(host) different trust stores"]) }
      // AWS's default is left unstated where it changes nothing, so that rules of the configuration still apply.
      if routingModes[host] != .mappingsOnly || !domains[index].rules.isEmpty { domains[index].routingMode = routingModes[host] }
      if let declared = restricted[host] { domains[index].inheritRestrictions(of: declared) }
      if let unreadable, domains[index].trustStore == nil, definition.borrowedHosts.contains(host) {
        throw CompileFault(faults: ["\(file): the domain \(host) may get mutual TLS from the stack \(unreadable); correct that stack first"]
        )
      }
    }
    return domains
  }
}
