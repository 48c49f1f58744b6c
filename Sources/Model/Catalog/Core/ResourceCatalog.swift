// Everything that a node serves, by kind. Sources write it; the compiler, the admin API and AWS's Get and List calls read it.
import APIModel

public struct ResourceCatalog: Sendable {
  /// APIs, domains and upstreams. They are replaced together when a configuration is published.
  public var sites: SiteCatalog = SiteCatalog()
  public var gateways: GatewayCatalog = GatewayCatalog()
  /// API keys and usage plans.
  public var access: KeyCatalog = KeyCatalog()
  /// By name.
  public var functions: CatalogTable<CatalogFunction> = CatalogTable()
  /// By id. A trigger's function is the one of the same origin.
  public var triggers: CatalogTable<FunctionTrigger> = CatalogTable()
  /// Web ACLs and what they refer to, by `WebACLBundle.key` of their ARNs.
  public var firewall: CatalogTable<WAFResource> = CatalogTable()
  /// While it is true, no queue or stream is polled and no schedule fires.
  public private(set) var areTriggersPaused: Bool = false

  public static let pauseReason: String = "paused by a restore; run `tidegate resume`"

  public init() {}

  public mutating func setTriggersPaused(_ isPaused: Bool) {
    areTriggersPaused = isPaused
    replaceTriggers(from: { _ in true }, with: triggers.claims { _ in true })
  }

  public mutating func setTrigger(_ trigger: FunctionTrigger?, id: String, from origin: ResourceOrigin) {
    let value: FunctionTrigger? = trigger.map { applyingPause(to: $0) }
    triggers.set(value, id: id, from: origin)
  }

  public mutating func replaceTriggers(from isReplaced: (ResourceOrigin) -> Bool, with entries: [CatalogEntry<FunctionTrigger>]) {
    let new: [CatalogEntry<FunctionTrigger>] = entries.map {
      CatalogEntry(id: $0.id, origin: $0.origin, value: applyingPause(to: $0.value))
    }
    triggers.replace(from: isReplaced, with: new)
  }

  private func applyingPause(to trigger: FunctionTrigger) -> FunctionTrigger {
    var result: FunctionTrigger = trigger
    if result.blocker == ResourceCatalog.pauseReason { result.blocker = nil }
    if areTriggersPaused && result.isActive && result.asyncSettings == nil { result.blocker = ResourceCatalog.pauseReason }
    return result
  }
}
