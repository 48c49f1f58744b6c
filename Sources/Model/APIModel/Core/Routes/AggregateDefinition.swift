// A route that calls several backends and merges their JSON, as the configuration describes it.

public struct AggregateDefinition: Hashable, Sendable {
  public static let partsMax: Int = 32

  public struct Part: Hashable, Sendable {
    public enum Backend: Hashable, Sendable {
      case upstream(String)
      /// A name or an ARN.
      case function(String)
      /// `SERVICE:action/NAME`, `SERVICE:path/PATH`, or an integration's whole ARN.
      case service(String, role: String?)
    }

    public var name: String
    public var backend: Backend
    /// Nil: POST with a body, otherwise GET.
    public var method: String?
    /// With the query. Like the headers and the body, it may contain placeholders.
    public var path: String?
    public var headers: NamedValues<String> = [:]
    public var body: String?
    /// Parts to wait for, besides those that placeholders name.
    public var after: [String] = []
    /// A JSONPath into the response.
    public var select: String?
    /// Whether the result's members go to the top level of the response.
    public var isMerged: Bool = false
    public var isOptional: Bool = false
    public var timeoutNanoseconds: UInt64?
    public var cacheNanoseconds: UInt64 = 0

    public init(name: String, backend: Backend) { (self.name, self.backend) = (name, backend) }
  }

  public var parts: [Part] = []
  /// A mapping template over the merged JSON.
  public var template: String?
  /// The deadline for all parts together.
  public var timeoutNanoseconds: UInt64 = 30_000_000_000
  /// How long a complete result is cached.
  public var cacheNanoseconds: UInt64 = 0

  public init() {}
}

/// Why an aggregate cannot be compiled.
public struct AggregateError: Error, Equatable, Sendable {
  /// The keys that lead to the place, such as `parts`, `reviews`, `path`.
  public var place: [String]
  public let message: String

  public init(_ message: String, at place: [String] = []) { (self.message, self.place) = (message, place) }
}
