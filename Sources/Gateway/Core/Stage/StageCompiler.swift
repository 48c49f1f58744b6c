// Owns the compilation of a definition and a stage to a StagePlan, with every fault at its place. It goes on after a fault, so that one run
// reports all of them. Integrations are StageCompiler+Integration.swift's, the way to places StageCompileFault.swift's.
import APIModel
import AWSWire
import Auth
import JSONSchema
import Runtime
import VTL

/// What an operator chose for an API beside its definition.
public struct StageOptions: Equatable, Sendable {
  public var accountID = "000000000000"
  /// Names the documents together with their settings: another revision may ask another backend for the same.
  public var revision = ""
  /// The upstreams that speak TLS; nil: not known.
  public var securePools: [String: PoolTLS]?
  /// False leaves headers their names that AWS gives others (`x-amzn-Remapped-…`).
  public var remapsHeaders = true
  /// The service's bound is 10 MiB (API Gateway developer guide, "Amazon API Gateway quotas").
  public var payloadBytesMax = 10 << 20

  /// What stands before operations without any of their own, counted together, as AWS does with a stage's settings.
  public var admission = AdmissionRules()
  /// By operation, `GET /pets/{id}`: in the place of the stage's.
  public var admissions: [String: AdmissionRules] = [:]

  /// What is kept of the responses to GET; nil: nothing.
  public var caching: StageCaching?
  /// By operation, in the place of the stage's.
  public var cachings: [String: StageCaching?] = [:]

  /// The response cache before the backends of operations that the stage's own does not serve; nil: none.
  public var backendCaching: RouteCaching?
  /// By operation, in its place.
  public var backendCachings: [String: RouteCaching?] = [:]

  /// As `AccessLogFormat` reads it; nil: as all others.
  public var accessLog: String?
  public var access: AccessSettings = AccessSettings()
  /// Nil: off.
  public var execution: ExecutionLogging?
  /// By operation, in the place of the stage's.
  public var executions: [String: ExecutionLogging?] = [:]

  /// Whether requests are also counted by operation; nil: as the node counts others.
  public var isDetailed: Bool?
  /// By operation, in the place of the stage's.
  public var details: [String: Bool] = [:]

  /// The configuration's authorizers and issuers.
  public var catalog: AuthorizerCatalog = AuthorizerCatalog()
  /// Protects the operations that have no authorization in their document.
  public var authorizer: AuthorizerChoice?
  /// By operation, instead of `authorizer`.
  public var authorizers: [String: AuthorizerChoice] = [:]

  /// A route that cannot be served or protected responds with 501 and the reason, instead of failing the compilation.
  public var isTolerant: Bool = false
  /// Such a route responds with AWS's 500 instead, because clients are not to see the reason.
  public var hidesUnavailableReasons: Bool = false
  /// Further reasons why routes cannot be served, by operation. The empty key applies to all operations.
  public var blockedOperations: [String: String] = [:]

  public var webSocket: WebSocketSettings = WebSocketSettings()
  public var routeOptions: RouteOptions = RouteOptions()

  /// Finds the endpoints and credentials of AWS services.
  public var services: ServiceDirectory = .offline

  public init() {}

  /// Whether browsers ask by an operation what they may send.
  public static func isPreflight(_ operation: String) -> Bool { operation.hasPrefix("OPTIONS ") }

  /// - Parameter needsKey: whether the definition asks for an API key.
  func admission(of operation: String, needsKey: Bool) -> AdmissionRules {
    var rules = admissions[operation] ?? admission
    // What holds for all of an API does not for what browsers ask before they may send a key.
    if admissions[operation] == nil && StageOptions.isPreflight(operation) { rules.needsKey = false }
    rules.needsKey = rules.needsKey || needsKey
    return rules
  }
}

struct StageCompiler {
  let definition: APIDefinition
  let stage: StageDefinition
  let variables: NamedValues<String>
  let pools: Set<String>?
  let options: StageOptions
  let functions: FunctionResolver
  /// In a tolerant stage, the errors in settings that all routes share.
  var sharedReasons: [String] = []
  var restrictions: StageRestrictions = StageRestrictions()
  private let inCanary: Bool
  var backends: [Backend] = []
  private var places: [Backend: Int] = [:]
  var faults: [StageCompileFault] = []
  private var models: [String: CompiledSchema] = [:]
  private var registry = SchemaRegistry()

  init(
    _ definition: APIDefinition, _ stage: StageDefinition, inCanary: Bool, pools: Set<String>?, _ options: StageOptions,
    _ functions: FunctionResolver
  ) {
    self.options = options
    self.functions = functions
    self.inCanary = inCanary
    self.definition = definition
    self.stage = stage
    self.pools = pools
    variables = stage.variables(inCanary: inCanary)
    for model in definition.models { registry.add(model.value.schema, named: model.name) }
  }

  /// - Parameter user: where the part is used, if that is elsewhere.
  mutating func fail(_ pointer: DocumentPointer, usedBy user: DocumentPointer? = nil, _ message: String) {
    // What several operations use is compiled anew for each until it compiles.
    if faults.contains(where: { $0.pointer == pointer && $0.message == message }) { return }
    faults.append(StageCompileFault(pointer: pointer, user: user ?? pointer, message: message))
  }

  mutating func place(_ backend: Backend) -> Int {
    if let known = places[backend] { return known }
    places[backend] = backends.count
    backends.append(backend)
    return backends.count - 1
  }

  // MARK: operations

  /// The operations with their route keys.
  mutating func operations(_ identity: StageIdentity) -> [(key: RouteKey, plan: OperationPlan)] {
    let view = ControlPlaneView(definition, apiID: identity.apiID)
    var result: [(key: RouteKey, plan: OperationPlan)] = []
    for resource in definition.resources {
      let segments = resource.segments.map { part -> RouteKey.Segment in
        switch part {
        case .literal(let text): .literal(text)
        case .parameter(let name): .parameter(name)
        case .greedy(let name): .greedy(name)
        }
      }
      for method in resource.methods {
        let text = "\(method.method.text) \(resource.path)"
        let word = method.method == .any ? "x-amazon-apigateway-any-method" : method.method.text.lowercased()
        guard
          let plan = operation(
            method.operation, text, path: resource.path, id: view.resourceID(resource), at: DocumentPointer(["paths", resource.path, word]))
        else { continue }
        result.append((RouteKey(text: text, method: method.method, segments: segments, isDefault: false), plan))
      }
    }
    for route in definition.routes {
      let path =
        route.key.isDefault
        ? "" : "/" + route.key.text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false).dropFirst().joined()
      let word = route.key.method == .any ? "x-amazon-apigateway-any-method" : route.key.method.text.lowercased()
      var pointer = DocumentPointer(["paths", route.key.isDefault ? "/$default" : path, word])
      if definition.webSocket != nil { pointer = StageCompiler.pointer(ofWebSocketRoute: route.key.text) }
      if let plan = operation(route.operation, route.key.text, path: path, id: "", at: pointer) { result.append((route.key, plan)) }
    }
    return result
  }

  mutating func servedOperation(
    _ operation: APIDefinition.Operation, _ name: String, path: String, id: String, at pointer: DocumentPointer
  ) -> OperationPlan? {
    guard let integration = operation.integration else {
      fail(pointer, "the operation has no x-amazon-apigateway-integration; without one an API cannot be deployed")
      return nil
    }
    let validator = validator(operation, at: pointer)
    let summary = RouteSummary(name: name, integration: integration.summary, unavailableReason: nil)
    guard let plan = self.integration(integration, operationName: operation.name, at: pointer.appending("x-amazon-apigateway-integration"))
    else { return nil }
    let admission = options.admission(of: name, needsKey: operation.apiKeyRequired)
    let caching = caching(integration, plan, of: name, id: id, at: pointer.appending("x-amazon-apigateway-integration"))
    let shared =
      caching == nil && plan.backend != nil && plan.service == nil ? options.backendCachings[name] ?? options.backendCaching : nil
    let access = access(of: operation, name: name, at: pointer)
    return OperationPlan(
      name: name, summary: summary, resourcePath: path, resourceID: id, validator: validator, integration: plan, admission: admission,
      isDetailed: options.details[name] ?? options.isDetailed, execution: options.executions[name] ?? options.execution, caching: caching,
      backendCaching: shared.map {
        BackendCaching($0, of: inCanary ? "canary \(name)" : name, plan, needsKey: admission.needsKey, access: access)
      },
      access: access, handler: handler(of: operation, plan, name: name, at: pointer))
  }

  /// What is kept of an operation: of those that GET reaches, and that have a backend.
  private mutating func caching(
    _ integration: APIDefinition.Integration, _ plan: IntegrationPlan, of name: String, id: String, at pointer: DocumentPointer
  ) -> StageCachingPlan? {
    guard let settings = options.cachings[name] ?? options.caching, settings.seconds > 0, integration.kind != .mock,
      integration.transferMode != .stream,
      // Its templates may read anything, and no document of an HTTP API can say what.
      !plan.isMapped,
      name.hasPrefix("GET ") || name.hasPrefix("ANY ") || name == "$default"
    else { return nil }
    var parameters: [(name: String, source: ParameterSource)] = []
    for parameter in integration.cacheKeyParameters {
      // What an integration is sent comes from somewhere in the request.
      let text = integration.requestParameters.first { $0.name == parameter }?.value ?? parameter
      var paths: [String] = []
      do throws(SourceRefusal) {
        parameters.append((parameter, try ParameterSource(text, .integrationRequest(.http), paths: &paths).asKey))
      } catch { fail(pointer.appending("cacheKeyParameters"), "\(parameter): \(error.message)") }
      if !paths.isEmpty { fail(pointer.appending("cacheKeyParameters"), "\(parameter): a body cannot be part of a cache key") }
    }
    return StageCachingPlan(
      settings: settings, namespace: integration.cacheNamespace ?? id, parameters: parameters, isByTarget: definition.kind == .http,
      mappedFields: plan.changes.fieldsRead, mappedContext: plan.changes.contextRead, revision: options.revision)
  }

  private mutating func validator(_ operation: APIDefinition.Operation, at pointer: DocumentPointer) -> RequestValidator? {
    guard let name = operation.requestValidator, let rules = definition.requestValidators[name] else { return nil }
    var required: [RequestParameter] = []
    if rules.validatesParameters {
      for parameter in operation.requestParameters where parameter.isRequired {
        let place: RequestParameter.Place =
          switch parameter.location {
          case .path: .path
          case .querystring: .querystring
          case .header: .header
          }
        required.append(RequestParameter(place: place, name: parameter.name))
      }
    }
    var schemas: [String: CompiledSchema] = [:]
    if rules.validatesBody {
      for entry in operation.requestModels { schemas[entry.name] = model(entry.value, usedBy: pointer) }
    }
    // Every body that the stage accepts can be validated. A value takes at least two bytes.
    let limits = JSONLimits(bytesMax: options.payloadBytesMax, valuesMax: options.payloadBytesMax / 2 + 1)
    return required.isEmpty && schemas.isEmpty ? nil : RequestValidator(required: required, models: schemas, limits: limits)
  }

  /// A model, compiled once for all who use it.
  private mutating func model(_ name: String, usedBy user: DocumentPointer) -> CompiledSchema? {
    if let known = models[name] { return known }
    do throws(SchemaError) {
      let compiled = try CompiledSchema(model: name, registry: registry, options: .restModels)
      models[name] = compiled
      return compiled
    } catch {
      // The fault may be one of another model, to which this one refers.
      let owner = SchemaRegistry.modelName(inAddress: error.document) ?? name
      fail(DocumentPointer(["components", "schemas", owner] + error.way), usedBy: user, error.reason)
      return nil
    }
  }
}

extension StagePlan {
  /// Compiles a stage of a definition.
  ///
  /// - Parameters:
  ///   - pools: the upstreams that private integrations may name; nil: whatever they name is one.
  ///   - isCanary: whether it is the canary of its stage; nil where the stage has none.
  ///   - functions: finds the functions that integrations name.
  /// - Throws: every fault at once.
  public static func compile(
    _ definition: APIDefinition, _ stage: StageDefinition, _ identity: StageIdentity, pools: Set<String>?, isCanary: Bool? = nil,
    options: StageOptions = StageOptions(), functions: FunctionResolver = .empty
  ) throws(StageCompileFaults) -> StagePlan {
    var compiler = StageCompiler(definition, stage, inCanary: isCanary ?? false, pools: pools, options, functions)
    let (responses, cors) = compiler.sharedSettings(identity)
    let operations = compiler.operations(identity)
    let unmatchedAccess = compiler.access(of: nil, name: "", at: DocumentPointer())
    let webSocket = compiler.webSocketPlan()
    var table: RouteTable?
    do throws(RouteSetFaults) {
      table = try RouteTable.compile(
        definition.webSocket != nil ? [] : operations.enumerated().map { ($1.key, Int32($0)) },
        rules: definition.kind == .rest ? .rest : .http,
        limits: RouteLimits())
    } catch {
      for fault in error.faults { compiler.fail(DocumentPointer(["paths"]), fault.description) }
    }
    guard compiler.faults.isEmpty, let table, let responses else { throw StageCompileFaults(faults: compiler.faults) }
    return StagePlan(
      kind: definition.kind, identity: identity, variables: compiler.variables, operations: operations.map(\.plan), routes: table,
      backends: compiler.backends, responses: responses, binaryTypes: BinaryMediaTypes(definition.binaryMediaTypes),
      cors: cors, remapsHeaders: options.remapsHeaders,
      payloadBytesMax: options.payloadBytesMax, compressionBytesMin: definition.minimumCompressionSize, isCanary: isCanary,
      accessLog: options.accessLog.flatMap { try? AccessLogFormat($0, definition.kind) }, execution: options.execution,
      unmatchedAccess: unmatchedAccess, restrictions: compiler.restrictions, webSocket: webSocket, routeOptions: options.routeOptions)
  }
}

extension StageOptions {
  /// What an upstream asks of its endpoints' certificates.
  public enum PoolTLS: Hashable, Sendable {
    case unverified
    /// - Parameter name: in lower case; nil for each endpoint's own.
    case verified(name: String?)
  }
}
