// Owns the settings of one API and its routes.
import APIModel
import Auth
import Cache
import Gateway
import Proxy
import Runtime

extension Configuration {
  public struct API: Sendable, Equatable {
    public enum Flavour: String, Sendable { case http, rest, websocket }

    /// Empty where a document's title is to name it.
    public var name: String
    /// Nil: a document says it.
    public var flavour: Flavour?
    /// Lower case: `*`, `*.example.com` or a host; unique among all APIs. Of a document beside its own.
    public var hosts: [String]
    /// What is served instead of `routes`.
    public var document: Document?
    /// In the order of the document. The entries of a list follow each other and share a key.
    public var routes: [Route]
    /// The options that its routes inherit. They also apply to requests that match no route.
    public var routeDefaults: RouteOptions = RouteOptions()
    /// For routes and stages that have none of their own.
    public var throttles: [Throttle]
    /// The same.
    public var needsKey: Bool
    /// For routes that do not say their own; nil: none.
    public var cache: RouteCache?
    /// As `AccessLogFormat` reads it, for stages without one of their own too; nil: as all other requests are logged.
    public var accessLog: String?
    public var access: AccessSettings = AccessSettings()
    /// For the operations of a document. Routes have inherited it already.
    public var authorizer: AuthorizerChoice?
    public var webSocket: WebSocketSettings = WebSocketSettings()
  }

  /// An OpenAPI document.
  public struct Document: Sendable, Equatable {
    public enum BasePath: String, Sendable { case ignore, prepend, split }

    /// File path; in a revision the document's number, as in `Canary.path`.
    public var path: String
    public var id: String?
    public var basePath: BasePath
    /// In the order of the configuration; may be empty for an HTTP API.
    public var stages: [Stage]
    /// All that the configuration gives for the API, as other nodes can read it (`API.init(portable:)`).
    public var portable: String
    /// Its files, by the numbers that `portable` has in their place.
    public var files: [String]
    /// For the document's placeholders and intrinsic functions. They are applied before the document is stored in a revision.
    public var values: [String: String] = [:]
    /// The document of a WebSocket API whose routes stand in the configuration. `path` then only names it in messages.
    public var generated: JSONValue?
  }

  public struct Stage: Sendable, Equatable {
    public var name: String
    public var variables: [Field]
    public var canary: Canary?
    public var remapsHeaders: Bool
    /// As `AccessLogFormat` reads it; nil: as all other requests are logged.
    public var accessLog: String?
    /// Nil: nothing is written of how its requests are carried out.
    public var execution: ExecutionLogging?
    /// Nil: what the API says.
    public var throttles: [Throttle]?
    /// Nil: nothing is kept.
    public var caching: StageCaching?
    /// Whether requests are also counted by operation; nil: what `metrics` says.
    public var isDetailed: Bool?
    /// By operation, `GET /pets/{id}`.
    public var methods: [Method]

    public init(
      name: String, variables: [Field], canary: Canary? = nil, remapsHeaders: Bool, accessLog: String? = nil,
      execution: ExecutionLogging? = nil, throttles: [Throttle]? = nil, caching: StageCaching? = nil, isDetailed: Bool? = nil,
      methods: [Method]
    ) {
      (self.name, self.variables, self.canary, self.remapsHeaders) = (name, variables, canary, remapsHeaders)
      (self.accessLog, self.execution, self.throttles, self.caching) = (accessLog, execution, throttles, caching)
      (self.isDetailed, self.methods) = (isDetailed, methods)
    }
  }

  /// Settings of one operation of a stage.
  public struct Method: Sendable, Equatable {
    public var operation: String
    /// Nil: what the stage says.
    public var throttles: [Throttle]?
    public var cost: UInt32
    /// Nil for what the API says.
    public var needsKey: Bool?
    public var priority: RequestPriority
    /// Nil: what the stage says.
    public var isDetailed: Bool?
    /// Nil: what the stage says; `.some(nil)`: nothing is kept.
    public var caching: StageCaching??
    /// Nil: what the API says.
    public var httpCache: RouteCache?
    /// Its own, or the stage's; nil: nothing is written.
    public var execution: ExecutionLogging?
    /// Nil unless the operation sets `authorizer` or `scopes`.
    public var authorizer: AuthorizerChoice?
  }

  public struct Canary: Sendable, Equatable {
    /// 0...100
    public var percent: Double
    /// File path; nil for the stage's own document.
    public var path: String?
    public var variables: [Field]
    public var stickyHeader: String?
  }

  /// A domain whose paths lead to stages of documents.
  public struct Domain: Sendable, Equatable {
    public var name: String
    /// Paths without slashes around them, and `API/stage` or `API`.
    public var mappings: [Field]
    public var rules: [RoutingRule] = []
    /// The name of the trust store for mutual TLS.
    public var trustStore: String?

    public init(name: String, mappings: [Field], rules: [RoutingRule] = [], trustStore: String? = nil) {
      (self.name, self.mappings, self.rules, self.trustStore) = (name, mappings, rules, trustStore)
    }
  }

  public struct RoutingRule: Sendable, Equatable {
    public var priority: Int
    public var condition: RouteCondition
    /// Without slashes around it; empty for any path.
    public var basePath: String
    public var stripsBasePath: Bool
    /// `API/stage` or `API`.
    public var target: String
  }

  public struct ExecuteAPI: Sendable, Hashable {
    public var suffix: String
    public var account: String
    public var payloadBytesMax: Int
    /// Whether the backends that documents name by their address have adaptive limits.
    public var isAdaptive = false
    public var region: String = "us-east-1"
    /// The section `aws`: URLs by service, and under the empty name the one for all services.
    public var endpoints: [String: String] = [:]
  }

  public struct Route: Sendable, Equatable {
    /// `GET /pets/{id}`, `ANY /files/{proxy+}` or `$default`.
    public var key: String
    public var integration: Integration
    /// The whole request; nil for the upstream's own.
    public var timeout: Duration?
    /// `Host` that the upstream sees; nil for what the upstream says.
    public var host: String?
    /// nil: what the API says.
    public var cache: RouteCache?
    /// Nil: what the API says.
    public var throttles: [Throttle]?
    /// What a request counts for in limits.
    public var cost: UInt32
    /// Nil: what the API says.
    public var needsKey: Bool?
    public var priority: RequestPriority
    public var addresses: AddressFilter?
    /// Its own, or the API's.
    public var authorizer: AuthorizerChoice?
    /// As `PathTemplate` reads it.
    public var rewrite: String?
    /// Including what it inherits from the API.
    public var options: RouteOptions = RouteOptions()
  }

  public struct SplitTarget: Sendable, Equatable {
    public var upstream: String
    public var weight: Int
  }

  public enum Integration: Sendable, Equatable {
    /// The name of an upstream of this configuration.
    case upstream(String)
    case split([SplitTarget])
    case redirect(to: String, status: Int)
    /// A name or an ARN.
    case function(String)
    case aggregate(AggregateDefinition)
    case mock(Mock)
  }

  public struct Mock: Sendable, Equatable {
    /// 200...599
    public var status: Int
    /// In the order of the document.
    public var headers: [Field]
    public var body: String
  }

  public struct Field: Sendable, Equatable {
    public var name: String
    public var value: String

    public init(name: String, value: String) {
      (self.name, self.value) = (name, value)
    }
  }

  /// Caching of a route or an API.
  public struct RouteCache: Sendable, Equatable {
    public var isEnabled: Bool
    public var defaultTTL: Duration?
    public var maximumTTL: Duration?
    public var negativeTTL: Duration?
    /// The narrower ones first.
    public var statusTTLs: [StatusTTL]
    public var heuristics: Bool
    public var staleWhileRevalidate: Duration
    public var staleIfError: Duration
    public var bodyBytesMax: Int
    /// Whether the method is part of the key.
    public var keyMethod: Bool
    /// Whether the host is part of the key.
    public var keyHost: Bool
    /// Query parameters of the key; nil: the whole query.
    public var keyQuery: [String]?
    /// Header fields of the key.
    public var keyHeaders: [String]
    /// Header fields of requests that go past the cache.
    public var bypass: [String]
    /// Whether clients may purge by the method PURGE.
    public var allowsPurgeMethod: Bool
    /// Of `cookie`, `x-api-key` and `certificate`, those that do not prevent storing.
    public var ignoredCredentials: [String] = []
  }
}
