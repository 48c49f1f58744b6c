// Everything that a node serves, by kind. Sources write it; the compiler, the admin API and AWS's Get and List calls read it.

public struct ResourceCatalog: Sendable {
  public init() {}
}
