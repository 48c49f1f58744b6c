// Keeps the workers' table of API keys and usage plans equal to the catalog. On the main thread.
import APIModel
import Catalog
import Gateway
import RateLimits

extension ServingProcess {
  /// Puts a configuration into the catalog.
  /// - Returns: the key table for its snapshot. Changed keys get a new one, so that they take effect together with the routes.
  func publishCatalog(_ compiled: CompiledConfiguration) -> KeyTable {
    state.controlPlane.keys.use(compiled.deployments.managedReview)
    let (declarations, isMissing): ([Declarations], Bool) = (compiled.deployments.declarations, keyTable == nil)
    let sites: SiteCatalog = compiled.deployments.catalog
    let changed: KeyCatalog? = state.catalog.update { catalog in
      catalog.sites = sites
      catalog.access.configure(declarations)
      return !catalog.access.takeUpdates().isEmpty || isMissing ? catalog.access : nil
    }
    // The first snapshot is published before the node has the cluster's counters.
    if revision > 1 { keepQuotas() }
    if let changed { keyTable = KeyTable(keys: changed.servedKeys, plans: changed.servedPlans, limiters: limiters) }
    return keyTable
  }

  /// Applies the catalog's changes to the table that is served. A new snapshot is needed only when that table is full.
  func publishKeys() {
    let waiting: [@Sendable () -> Void] = state.published.withLock { exchange(&$0.awaitingKeys, with: []) }
    let (updates, version): ([KeyUpdate], Int) = state.catalog.update { ($0.access.takeUpdates(), $0.access.version) }
    keepQuotas()
    if !keyTable.apply(updates) {
      keyTable = nil
      publish(current)
    }
    state.published.withLock { $0.keysVersion = version }
    for work in waiting { state.offload(work) }
  }

  func keepQuotas() {
    if state.catalog.read({ $0.access.needsQuotas }) { limiters.keepQuotas(in: first.node.data, log: log) }
  }
}
