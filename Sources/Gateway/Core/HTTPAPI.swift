// Owns the definition of APIs of protocol "http" and their compilation to route and host tables, with every fault at once. Where a
// definition came from (file, line) is Node's; what the engine does with an integration is the RoutePlan's.
import APIModel

/// What answers a route.
public enum Integration: Equatable, Sendable {
  /// Forwards to an upstream pool; without a timeout of its own the pool's holds.
  case upstream(name: String, timeoutNanoseconds: UInt64?, host: String? = nil, caching: RouteCaching? = nil)
  /// Answers by itself.
  case mock(status: Int, fields: [(String, String)], body: [UInt8])
  case redirect(to: PathTemplate, status: Int)
  /// Calls a function, by its name or ARN, as an HTTP API does.
  case function(String, timeoutNanoseconds: UInt64?)
  case aggregate(AggregatePlan)

  public static func == (left: Integration, right: Integration) -> Bool {
    switch (left, right) {
    case (.upstream(let name, let timeout, let host, let caching), .upstream(let other, let otherTimeout, let otherHost, let otherCaching)):
      name == other && timeout == otherTimeout && host == otherHost && caching == otherCaching
    case (.mock(let status, let fields, let body), .mock(let otherStatus, let otherFields, let otherBody)):
      status == otherStatus && body == otherBody && fields.elementsEqual(otherFields) { $0 == $1 }
    case (.redirect(let target, let status), .redirect(let otherTarget, let otherStatus)): target == otherTarget && status == otherStatus
    case (.function(let name, let timeout), .function(let other, let otherTimeout)): name == other && timeout == otherTimeout
    case (.aggregate(let plan), .aggregate(let other)): plan.definition == other.definition
    case (.upstream, _), (.mock, _), (.redirect, _), (.function, _), (.aggregate, _): false
    }
  }
}

/// An API of protocol "http" as a configuration states it.
public struct HTTPAPIDefinition: Sendable {
  /// 1 to 128 characters, unique among the APIs of a node.
  public var name: String
  /// Host patterns (`HostPattern`).
  public var hosts: [String]
  /// Route keys (`RouteKey`) and what answers each. Neighbours with the same key are the entries of one route.
  public var routes: [(key: String, integration: Integration)]
  /// What stands before each route, in the same order; nothing before routes beyond its end.
  public var admissions: [AdmissionRules]
  /// The access checks of each route, in the same order; none for routes beyond its end.
  public var access: [AccessRules] = []
  /// The options of each route, in the same order; none for routes beyond its end.
  public var options: [RouteOptions] = []
  public var unmatchedOptions: RouteOptions = RouteOptions()
  /// As `AccessLogFormat` reads it; nil: its requests are logged as all others are.
  public var accessLog: String?
  /// What `$context.accountId` says there.
  public var account = "000000000000"
  public var region: String = "us-east-1"
  /// The API's resource policy and the like. `StageRestrictions` turns them into the checks in `access`.
  public var restrictions: AccessSettings = AccessSettings()

  /// Of the one stage that the API has.
  public var identity: StageIdentity {
    StageIdentity(apiID: name, apiName: name, stage: "$default", accountID: account, deploymentID: "", region: region)
  }
  /// The largest request body that is passed to a function.
  public var payloadBytesMax: Int = StageOptions().payloadBytesMax

  public init(name: String, hosts: [String], routes: [(key: String, integration: Integration)], admissions: [AdmissionRules] = []) {
    self.name = name
    self.hosts = hosts
    self.routes = routes
    self.admissions = admissions
  }
}

/// The bounds of a set of HTTP APIs.
public struct HTTPAPILimits: Sendable, Equatable {
  /// The most APIs.
  public var apisMax = 1024
  /// The most host patterns of one API; AWS allows 120 custom domains an account.
  public var hostsMax = 1024
  /// The largest body of a mock integration.
  public var mockBodyBytesMax = 1_048_576
  /// The bounds of each API's routes.
  public var routes = RouteLimits()

  public init() {}
}

/// A compiled API.
public struct HTTPAPI: Sendable {
  public let name: String
  public let hosts: [HostPattern]
  /// The routes; a match's payload is the index into `entries`, and `routes.keys` has the key at that index.
  public let routes: RouteTable
  /// For each route, its indexes into `integrations`, `options` and `stage.operations`.
  let entries: [Range<Int>]
  let options: [RouteOptions]
  let unmatchedOptions: RouteOptions
  /// What answers each entry, in the order of the definition.
  public let integrations: [Integration]
  /// What all routes share, and each entry's access checks, limits and function.
  let stage: StagePlan

  /// Whether some route of it has a cache.
  var caches: Bool {
    integrations.contains {
      switch $0 {
      case .upstream(_, _, _, let caching): caching != nil
      case .mock, .redirect, .function, .aggregate: false
      }
    }
  }
}

/// Something wrong with a definition, and where.
public struct HTTPAPIFault: Equatable, Sendable, CustomStringConvertible {
  /// The part at fault. Route and host indices are those of the definition.
  public enum Place: Equatable, Sendable {
    case name
    case hosts
    case host(Int)
    case routes
    case routeKey(Int)
    case upstream(route: Int)
    case timeout(route: Int)
    case mockStatus(route: Int)
    case mockField(route: Int, field: Int)
    case mockBody(route: Int)
  }

  /// The index of the definition.
  public let api: Int
  public let apiName: String
  public let place: Place
  /// What is wrong and what to do.
  public let message: String

  public var description: String { "API \"\(apiName)\": \(message)" }
}

/// All the faults of a set of definitions.
public struct HTTPAPIFaults: Error, Equatable, Sendable {
  public let faults: [HTTPAPIFault]
}

/// Compiled APIs, and the choice among them by host.
public struct HTTPAPISet: Sendable {
  public let apis: [HTTPAPI]
  /// Matches a host to an index into `apis`, and behind their end to the sites that the set was compiled with.
  public let hosts: HostTable

  /// Compiles definitions.
  ///
  /// - Parameters:
  ///   - definitions: the APIs, in the order of the configuration.
  ///   - upstreams: the names of the upstream pools that exist.
  ///   - sites: what else has hosts: deployed APIs and domains.
  ///   - functions: finds the functions that routes name.
  ///   - limits: what to accept.
  /// - Throws: every fault of every definition at once, in the order of the definitions; clashes between hosts last.
  public static func compile(
    _ definitions: [HTTPAPIDefinition], upstreams: Set<String>, sites: [(name: String, hosts: [String])] = [],
    functions: FunctionResolver = .empty, limits: HTTPAPILimits = HTTPAPILimits()
  ) throws(HTTPAPIFaults) -> HTTPAPISet {
    var compiler = HTTPAPICompiler(upstreams: upstreams, functions: functions, limits: limits)
    for definition in definitions { compiler.add(definition) }
    for site in sites { compiler.addSite(site.name, site.hosts) }
    let hosts = compiler.compileHosts()
    guard compiler.faults.isEmpty, let hosts else { throw HTTPAPIFaults(faults: compiler.faults) }
    return HTTPAPISet(apis: compiler.apis, hosts: hosts)
  }
}
