// The entry to compilation: it turns APIModel values into what requests are served by. The server, `check`, `explain`, `test` and the
// management APIs all compile through it. Plain routes are in APICompiler+Routes.swift, documents in APICompiler+Stages.swift.
import APIModel
import AWSWire
import Auth
import Runtime

/// Holds what APIs refer to by name. The defaults compile an API without a node.
public struct APICompiler {
  /// What an upstream requires of its endpoints' certificates.
  public enum PoolTLS: Hashable, Sendable {
    case unverified
    /// - Parameter name: in lower case; nil for each endpoint's own.
    case verified(name: String?)
  }

  public var shared: ExecuteAPISettings
  /// The names of the upstreams. Nil accepts every name.
  public var pools: Set<String>?
  /// The upstreams that use TLS. Nil if that is not known.
  public var securePools: [String: PoolTLS]?
  /// By upstream: the names under which it may refer to itself in `Location`.
  public var authorities: [String: Set<String>] = [:]
  public var authorizers: AuthorizerCatalog = AuthorizerCatalog()
  public var functions: FunctionResolver
  /// Finds the endpoints and credentials of AWS services.
  public var services: ServiceDirectory = .offline
  /// Under `tidegate dev`: an operation that cannot be served or protected responds with 501 and the reason.
  public var isTolerant: Bool = false
  /// For stages of the management APIs: such an operation responds with 500, because AWS deploys routes whose backend does not exist yet.
  public var isManaged: Bool = false
  /// The ports at which the API must not reach the node itself. See `Backend.Server.isRestricted`.
  public var restrictedPorts: Set<UInt16> = []
  /// Inspects a compiled stage and returns why operations must not be served, by their names. The empty name stands for all.
  public var review: ((StagePlan, APIDefinition) -> [String: String])?

  public init(shared: ExecuteAPISettings = ExecuteAPISettings(), pools: Set<String>? = nil, functions: FunctionResolver = .empty) {
    (self.shared, self.pools, self.functions) = (shared, pools, functions)
  }

  /// Whether an error in an operation leaves the rest of its stage served.
  var toleratesErrors: Bool { isTolerant || isManaged }

  public func identity(apiID: String, apiName: String, stage: String, deploymentID: String) -> StageIdentity {
    StageIdentity(
      apiID: apiID, apiName: apiName, stage: stage, accountID: shared.account, deploymentID: deploymentID, region: shared.region)
  }
}

/// An error in an API. The source of the API knows the file and the line of its place.
public struct APIFault: Equatable, Sendable, CustomStringConvertible {
  public enum Place: Equatable, Sendable {
    case api
    /// An index into `APISettings.hosts`.
    case host(Int)
    /// An index into `APISettings.routes`.
    case route(Int)
    /// The name of a configured authorizer.
    case authorizer(String)
    case stages
    /// The path is as in `StageFault`.
    case stage(String, path: String)
    /// The path is as in `APISettings.Document`.
    case document(path: String, StageCompileFault)
  }

  public let api: String
  public let place: Place
  public let message: String

  public var description: String { "API \"\(api)\": \(message)" }
}

/// All errors of an API, or of the hosts of several.
public struct APIFaults: Error, Equatable, Sendable {
  public private(set) var faults: [APIFault] = []
  /// The API that further errors belong to.
  var api: String

  init(of api: String) { self.api = api }

  mutating func add(_ place: APIFault.Place, _ message: String) { faults.append(APIFault(api: api, place: place, message: message)) }

  func throwIfAny() throws(APIFaults) { if !faults.isEmpty { throw self } }
}
