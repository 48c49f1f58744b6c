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

  public init() {}
}
