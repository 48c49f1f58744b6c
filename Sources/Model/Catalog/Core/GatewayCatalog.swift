// The listeners, routes and backends that Kubernetes defines. They change one by one, and never share a name with other origins.
import APIModel

public struct CatalogBackend: Equatable, Sendable {
  public let endpoints: [UpstreamDefinition.Endpoint]
  public let `protocol`: UpstreamDefinition.`Protocol`
  public let usesTLS: Bool

  public init(_ upstream: UpstreamDefinition) {
    (endpoints, self.protocol, usesTLS) = (upstream.endpoints, upstream.protocol, upstream.tls != nil)
  }
}

public struct GatewayCatalog: Sendable {
  /// By the port that is bound.
  public var listeners: CatalogTable<ListenerDefinition> = CatalogTable()
  public var routes: CatalogTable<RouteGroup> = CatalogTable()
  public var backends: CatalogTable<CatalogBackend> = CatalogTable()

  public init() {}
}
