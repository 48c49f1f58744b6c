// Owns the compilation of a definition and a stage to a StagePlan, with every fault at its place. It goes on after a fault, so that one run
// reports all of them. Integrations are StageCompiler+Integration.swift's, the way to places StageCompileFault.swift's.
import APIModel
import AWSWire
import Auth
import JSONSchema
import Runtime
import VTL

struct StageCompiler {
  @Boxed var definition: APIDefinition
  @Boxed var stage: StageDefinition
  @Boxed var api: APISettings
  let identity: StageIdentity
  /// Names the documents together with their settings: another revision may send the same request to another backend.
  let revision: String
  let variables: NamedValues<String>
  @Boxed var environment: APICompiler
  /// Further reasons why routes cannot be served, by operation. The empty key applies to all operations.
  var blockedOperations: [String: String] = [:]
  /// In a tolerant stage, the errors in settings that all routes share.
  var sharedReasons: [String] = []
  var restrictions: StageRestrictions = StageRestrictions()
  private let isCanary: Bool?
  var backends: [Backend] = []
  private var places: [Backend: Int] = [:]
  var faults: [StageCompileFault] = []
  private var models: [String: CompiledSchema] = [:]
  private var registry = SchemaRegistry()

  var pools: Set<String>? { environment.pools }
  var functions: FunctionResolver { environment.functions }

  init(
    _ definition: APIDefinition, _ stage: StageDefinition, of api: APISettings, _ identity: StageIdentity, revision: String,
    isCanary: Bool?, _ environment: APICompiler
  ) {
    _definition = Boxed(wrappedValue: definition)
    _stage = Boxed(wrappedValue: stage)
    _api = Boxed(wrappedValue: api)
    self.identity = identity
    self.revision = revision
    self.isCanary = isCanary
    _environment = Boxed(wrappedValue: environment)
    variables = stage.variables(inCanary: isCanary == true)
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

  func settings(of operation: String) -> OperationSettings { OperationSettings(operation, in: stage, of: api, id: identity.apiID) }

  /// The operations with their route keys.
  mutating func operations() -> [(key: RouteKey, plan: OperationPlan)] {
    let view = ControlPlaneView(definition, apiID: identity.apiID)
    var result: [(key: RouteKey, plan: OperationPlan)] = []
    for resource in definition.resources {
      for method in resource.methods {
        let text = "\(method.method.text) \(resource.path)"
        let word = method.method == .any ? "x-amazon-apigateway-any-method" : method.method.text.lowercased()
        guard
          let plan = operation(
            method.operation, text, path: resource.path, id: view.resourceID(resource), at: DocumentPointer(["paths", resource.path, word]))
        else { continue }
        result.append((RouteKey(text: text, method: method.method, segments: resource.segments, isDefault: false), plan))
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
    let settings = settings(of: name)
    var admission = settings.admission
    admission.needsKey = admission.needsKey || operation.apiKeyRequired
    let caching = caching(settings.caching, integration, plan, of: name, id: id, at: pointer.appending("x-amazon-apigateway-integration"))
    let httpCache = caching == nil && plan.backend != nil && plan.service == nil ? settings.httpCache : nil
    let shared = RouteCaching(httpCache, space: "\(identity.apiID)/\(stage.name)@\(revision)", needsKey: api.needsKey)
    let access = access(of: operation, name: name, at: pointer)
    return OperationPlan(
      name: name, summary: summary, resourcePath: path, resourceID: id, validator: validator, integration: plan, admission: admission,
      isDetailed: settings.isDetailed, execution: settings.execution, caching: caching,
      backendCaching: shared.map {
        BackendCaching($0, of: isCanary == true ? "canary \(name)" : name, plan, needsKey: admission.needsKey, access: access)
      },
      access: access, handler: handler(of: operation, plan, name: name, at: pointer))
  }

  /// What is kept of an operation: of those that GET reaches, and that have a backend.
  private mutating func caching(
    _ settings: StageCaching?, _ integration: APIDefinition.Integration, _ plan: IntegrationPlan, of name: String, id: String,
    at pointer: DocumentPointer
  ) -> StageCachingPlan? {
    guard let settings, settings.seconds > 0, integration.kind != .mock,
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
      mappedFields: plan.changes.fieldsRead, mappedContext: plan.changes.contextRead, revision: revision)
  }

  private mutating func validator(_ operation: APIDefinition.Operation, at pointer: DocumentPointer) -> RequestValidator? {
    guard let name = operation.requestValidator, let rules = definition.requestValidators[name] else { return nil }
    var required: [RequestParameter] = []
    if rules.validatesParameters {
      for parameter in operation.requestParameters where parameter.isRequired {
        required.append(RequestParameter(place: parameter.location, name: parameter.name))
      }
    }
    var schemas: [String: CompiledSchema] = [:]
    if rules.validatesBody {
      for entry in operation.requestModels { schemas[entry.name] = model(entry.value, usedBy: pointer) }
    }
    // Every body that the stage accepts can be validated. A value takes at least two bytes.
    let limits = JSONLimits(bytesMax: environment.shared.payloadBytesMax, valuesMax: environment.shared.payloadBytesMax / 2 + 1)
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

  /// - Throws: every error at once.
  mutating func plan() throws(StageCompileFaults) -> StagePlan {
    let (responses, cors) = sharedSettings()
    let operations = operations()
    let unmatchedAccess = access(of: nil, name: "", at: DocumentPointer())
    let webSocket = webSocketPlan()
    var table: RouteTable?
    do throws(RouteSetFaults) {
      table = try RouteTable.compile(
        definition.webSocket != nil ? [] : operations.enumerated().map { ($1.key, Int32($0)) },
        rules: definition.kind == .rest ? .rest : .http,
        limits: RouteLimits())
    } catch {
      for fault in error.faults { fail(DocumentPointer(["paths"]), fault.description) }
    }
    guard faults.isEmpty, let table, let responses else { throw StageCompileFaults(faults: faults) }
    return StagePlan(
      kind: definition.kind, identity: identity, variables: variables, operations: operations.map(\.plan), routes: table,
      backends: backends, responses: responses, binaryTypes: BinaryMediaTypes(definition.binaryMediaTypes),
      cors: cors, remapsHeaders: stage.remapsHeaders,
      payloadBytesMax: environment.shared.payloadBytesMax, compressionBytesMin: definition.minimumCompressionSize, isCanary: isCanary,
      accessLog: (stage.accessLog ?? api.accessLog).flatMap { try? AccessLogFormat($0, definition.kind) }, execution: stage.execution,
      unmatchedAccess: unmatchedAccess, restrictions: restrictions, webSocket: webSocket,
      isRegional: definition.kind == .rest && definition.endpoint.scopes == [.regional], routeOptions: api.routeDefaults,
      functionURL: definition.functionURL)
  }
}
