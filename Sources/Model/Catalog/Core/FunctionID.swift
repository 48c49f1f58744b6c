// Names one function of the catalog. Several origins can have a function of the same name.

public struct FunctionID: Hashable, Sendable {
  public let name: String
  public let origin: ResourceOrigin

  public init(_ name: String, from origin: ResourceOrigin) { (self.name, self.origin) = (name, origin) }
}
