// Owns a stage of an API as requests meet it: everything that its definition says, compiled. StageCompiler makes it; what a request makes
// of it are Invocation's parts.
import APIModel
import AWSWire
import Runtime

/// Where an integration's requests go.
public enum Backend: Hashable, Sendable {
  /// An upstream of the node, by its name.
  case pool(String)
  /// A host that the definition itself names.
  case server(Server)

  public struct Server: Hashable, Sendable {
    public var isSecure: Bool
    /// In lower case, an IPv6 address without brackets.
    public var host: String
    public var port: UInt16
    /// `tlsConfig.insecureSkipVerification`.
    public var skipsVerification = false
    /// `tlsConfig.serverNameToVerify`.
    public var serverName: String?
    /// A PEM file of certificate authorities to use instead of the system's.
    public var trustPath: String?
    /// Gives it an upstream of its own, apart from routes that may reach more addresses under this name.
    public var isRestricted: Bool = false
    /// As `StageDefinition` has it.
    public var clientCertificate: String?
    /// Set if it stands for an upstream of the node. Connections that present a stage's certificate must not serve other routes.
    public var pool: String?

    public init(isSecure: Bool, host: String, port: UInt16) {
      self.isSecure = isSecure
      self.host = host
      self.port = port
    }

    /// `https://example.com:443`, as metrics and logs name it.
    public var name: String {
      let identity: String = clientCertificate.map { " with certificate \($0)" } ?? ""
      if let pool { return pool + identity }
      let host = host.contains(":") ? "[\(host)]" : host
      let tls = (serverName.map { " as \($0)" } ?? "") + (skipsVerification ? " unverified" : trustPath == nil ? "" : " with AWS_CA_BUNDLE")
      return "\(isSecure ? "https" : "http")://\(host):\(port)\(tls)\(identity)\(isRestricted ? " restricted" : "")"
    }
  }

  /// The name of the upstream that serves it.
  public var name: String {
    switch self {
    case .pool(let name): name
    case .server(let server): server.name
    }
  }
}

/// Who an API is to those that it serves, and to its backends.
public struct StageIdentity: Hashable, Sendable {
  public var apiID: String
  public var apiName: String
  public var stage: String
  /// Twelve digits.
  public var accountID: String
  /// Names the definition by its content.
  public var deploymentID: String
  public var region: String

  public init(apiID: String, apiName: String, stage: String, accountID: String, deploymentID: String, region: String = "us-east-1") {
    self.region = region
    self.apiID = apiID
    self.apiName = apiName
    self.stage = stage
    self.accountID = accountID
    self.deploymentID = deploymentID
  }
}

/// A stage, compiled: immutable, read by every worker.
public final class StagePlan: Sendable {
  public let kind: APIDefinition.Kind
  public let identity: StageIdentity
  public let variables: NamedValues<String>
  /// In the order of the payloads of `routes`. A plain route has one for each of its entries.
  public let operations: [OperationPlan]
  public let routes: RouteTable
  /// In the order that integrations refer to.
  public let backends: [Backend]
  let responses: GatewayResponses
  let binaryTypes: BinaryMediaTypes
  /// The definition's own. Nil if `routeOptions` replaces it.
  let cors: CORSPolicy?
  /// CORS, header rules and compression from the configuration. They run as steps of each route, as on plain routes.
  let routeOptions: RouteOptions
  let configuredCORS: CORSPolicy?
  /// The checks of requests that match no operation.
  let unmatchedAccess: AccessRules
  /// Set for a WebSocket API. Its operations are its routes, and no path leads to them.
  public let webSocket: WebSocketPlan?
  /// Set if the stage serves a function URL.
  public let functionURL: FunctionURL?
  /// Reading it copies nothing.
  let isFunctionURL: Bool
  public let restrictions: StageRestrictions
  /// Its MCP endpoint.
  // SAFETY: set before the stage is published, and only read afterwards.
  nonisolated(unsafe) public var tools: (any ToolEndpoint)?
  /// Whether a response field that the gateway writes itself comes back under another name.
  let remapsHeaders: Bool
  /// Whether it is a REST API with a regional endpoint, which has no CloudFront in front of it at AWS.
  let isRegional: Bool
  /// The most bytes of a request's body.
  public let payloadBytesMax: Int
  /// The definition's minimum size of a compressed response. Nil if it has none, or if `routeOptions` replaces it.
  let compressionBytesMin: Int?
  /// Whether compressed requests are decompressed even if nothing reads their bodies.
  let decodesRequests: Bool
  /// Of a stage with a canary: whether this is the canary. Nil where the stage has none.
  let isCanary: Bool?
  /// Nil: its requests are logged as all others are.
  let accessLog: AccessLogFormat?
  /// Nil: nothing is written of how its requests were carried out.
  public let execution: ExecutionLogging?
  /// Whether it has an access log of its own format.
  public var hasAccessLog: Bool { accessLog != nil }
  /// The functions that its routes call, once per route.
  public var functions: [FunctionReference] { operations.compactMap { $0.integration?.function?.reference } }
  // As bytes, for requests.
  let apiID: [UInt8]
  let stageName: [UInt8]
  /// Without a trace, which each request brings.
  let gateway: GatewayIdentity
  let variableGroups: FieldGroups
  /// The values of variables whose names say that nobody is to read them, also as a query has them. What is shorter than four bytes
  /// stands everywhere by chance.
  let secrets: [[UInt8]]

  init(
    kind: APIDefinition.Kind, identity: StageIdentity, variables: NamedValues<String>, operations: [OperationPlan], routes: RouteTable,
    backends: [Backend], responses: GatewayResponses, binaryTypes: BinaryMediaTypes, cors: CORSPolicy?, remapsHeaders: Bool,
    payloadBytesMax: Int, compressionBytesMin: Int?, isCanary: Bool?, accessLog: AccessLogFormat?,
    execution: ExecutionLogging?, unmatchedAccess: AccessRules, restrictions: StageRestrictions, webSocket: WebSocketPlan? = nil,
    isRegional: Bool = false, routeOptions: RouteOptions = RouteOptions(), functionURL: FunctionURL? = nil
  ) {
    (self.functionURL, isFunctionURL) = (functionURL, functionURL != nil)
    self.isRegional = isRegional
    self.webSocket = webSocket
    self.restrictions = restrictions
    self.unmatchedAccess = unmatchedAccess
    self.kind = kind
    self.identity = identity
    self.variables = variables
    self.operations = operations
    self.routes = routes
    self.backends = backends
    self.responses = responses
    self.binaryTypes = binaryTypes
    self.cors = routeOptions.cors == nil ? cors : nil
    self.routeOptions = routeOptions
    configuredCORS = routeOptions.cors.map { CORSPolicy($0) }
    self.remapsHeaders = remapsHeaders
    self.payloadBytesMax = payloadBytesMax
    self.compressionBytesMin = routeOptions.compression == nil ? compressionBytesMin : nil
    decodesRequests = compressionBytesMin != nil
    self.isCanary = isCanary
    self.accessLog = accessLog
    self.execution = execution
    apiID = Array(identity.apiID.utf8)
    gateway = GatewayIdentity(apiID: apiID[...], traceID: [])
    stageName = Array(identity.stage.utf8)
    variableGroups = FieldGroups(variables.map { MessageField($0.name, $0.value) })
    secrets = variables.filter { SecretName.matches($0.name) && $0.value.utf8.count >= 4 }.flatMap { variable -> [[UInt8]] in
      let inURI: [[UInt8]] = variable.value.contains(" ") ? [Array(variable.value.replacing(" ", with: "%20").utf8)] : []
      return [Array(variable.value.utf8), Array(QueryText.write([MessageField("", variable.value)]).dropFirst())] + inURI
    }
  }

  func variable(_ name: String) -> ArraySlice<UInt8>? { variables[name].map { Array($0.utf8)[...] } }

  func variable(_ name: ArraySlice<UInt8>) -> ArraySlice<UInt8>? { variableGroups.fields.first { $0.name == name }?.value }
}
