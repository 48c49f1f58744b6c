// Loads the trust stores of a configuration, and hands them to the listeners and the gateway.
import APIModel
import Auth
import Catalog
import Config
import Gateway
import Proxy
import Runtime

extension Configuration {
  func loadTrustStores() throws(CompileFault) -> [String: TLSTrustStore] {
    var stores: [String: TLSTrustStore] = [:]
    for (name, files) in access.trustStores.sorted(by: { $0.key < $1.key }) {
      do { stores[name] = try TLSTrustStore(certificates: files.certificates, revocationLists: files.revocationLists) } catch {
        throw CompileFault(faults: [places.fault(ConfigurationChecker.join("trust_stores", name), "\(error)")])
      }
    }
    return stores
  }
}

extension CompiledConfiguration {
  /// For each host pattern that is served, the store whose certificates its handshakes ask for.
  var clientRequirements: [String: TLSTrustStore?] {
    guard !node.trustStores.isEmpty else { return [:] }
    let plain: [(hosts: [String], store: String?)] = configuration.apis.filter { $0.document == nil }.map {
      ($0.hosts, $0.access.trustStore)
    }
    let deployed: [(hosts: [String], store: String?)] = zip(deployments.apiHosts, deployments.apis).map {
      ($0, $1.stages[0].plan.restrictions.trustStore)
    }
    var requirements: [String: TLSTrustStore?] = [:]
    for (hosts, store) in plain + deployed + deployments.catalog.orderedDomains.map({ ([$0.value.name], $0.value.trustStore) }) {
      for host in hosts { requirements.updateValue(store.flatMap { node.trustStores[$0] }, forKey: host) }
    }
    return requirements
  }
}

extension CompiledConfiguration {
  func accessServices(identities: IdentityStore) -> AccessServices {
    let local: PrivateEndpoint? = node.isTolerant ? PrivateEndpoint(id: nil, vpc: nil) : nil
    return AccessServices(
      identities: identities, trustStores: node.trustStores, listeners: configuration.listeners.map { $0.endpoint ?? local },
      hosts: deployments.restrictedHosts.all)
  }
}
