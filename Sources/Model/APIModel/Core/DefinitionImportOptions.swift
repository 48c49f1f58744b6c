// The options of an OpenAPI import. They are part of an API's settings.

/// How a document is read.
public struct DefinitionImportOptions: Sendable {
  /// What to make of the base path of a document (API Gateway developer guide, "Set the OpenAPI basePath property").
  public enum BasePath: String, Sendable, CaseIterable {
    /// Paths are as written.
    case ignore
    /// The base path stands before each.
    case prepend
    /// As `prepend`, without the base path's first part.
    case split
  }

  /// What to make of an API that exists (same guide, "Import an OpenAPI file to update an existing API definition").
  public enum Mode: Sendable {
    case overwrite
    /// The document's methods, models and so on replace those of the same name; all others stay.
    indirect case merge(into: APIDefinition)
  }

  public var kind: APIDefinition.Kind
  public var basePath = BasePath.ignore
  public var mode = Mode.overwrite
  public var failsOnWarnings = false
  /// The document belongs to a revision that was accepted earlier. It keeps serving, so a protection that an earlier release ignored
  /// with a warning is still a warning.
  public var isStored: Bool = false
  public var limits = DefinitionLimits()

  public init(kind: APIDefinition.Kind) { self.kind = kind }
}
