// Compiles one revision of an API: imports its documents and compiles each of its stages. It reports all errors at once, with their places.
import APIModel
import AWSWire
import Auth
import Config
import ControlPlane
import Gateway
import Runtime

struct RevisionCompiler {
  private(set) var faults: [String] = []
  private(set) var warnings: [String] = []
  /// Whether a route that cannot be served responds with 501, instead of refusing its API.
  private let isTolerant: Bool
  private let places: ConfigurationPlaces
  private let catalog: AuthorizerCatalog
  private let shared: ExecuteAPISettings
  private let pools: Set<String>
  private let securePools: [String: StageOptions.PoolTLS]
  private let table: FileFunctions
  private let functionService: FunctionService
  private let services: ServiceDirectory
  /// Set for a stage of the management API.
  private let stageReview: StageReview?

  init(_ key: CompiledAPI.Key, on node: CompiledNode, functions: FunctionService) {
    (isTolerant, places) = (node.isTolerant, node.configuration.places)
    (catalog, shared, pools, securePools, table) = (key.authorizers, key.shared, key.pools, key.securePools, node.functions)
    (functionService, services) = (functions, functions.services(for: key.shared))
    stageReview = key.stageGuard.map(StageReview.init)
  }

  /// - Returns: nil if there are `faults`.
  mutating func compile(_ source: APISource) -> CompiledAPI? {
    guard let (revision, stack, resources) = unpack(source) else { return nil }
    let directory = FunctionDirectory(functionService, table: table, stack: stack, review: stageReview)
    guard let deployed = deploy(revision, source, directory.resolver), faults.isEmpty else { return nil }
    return CompiledAPI(
      api: deployed, warnings: warnings, localFunctions: directory.local, resources: resources,
      reservedNames: source.managed == nil ? directory.reservedNames : [], uses: stageReview?.uses ?? [])
  }

  /// A document's definition, and what names its content.
  private struct Source {
    let definition: APIDefinition
    let document: DefinitionDocument
    let digest: UInt64
  }

  /// A source's revision, with the functions and resources that it has from its stack.
  private mutating func unpack(_ from: APISource) -> (Revision, StackPart?, StackResources)? {
    guard let revision = from.revision() else {
      faults.append("\(from.file(0)): the revision's documents are not here")
      return nil
    }
    guard let text = revision.stack else { return (revision, nil, StackResources()) }
    do throws(CompileFault) {
      guard let part = StackPart(text: text) else { throw CompileFault(description: "this build cannot read the revision's functions") }
      return (revision, part, try StackResources(part))
    } catch {
      faults += error.lines(from.file(0))
      return nil
    }
  }

  private mutating func deploy(_ revision: Revision, _ from: APISource, _ functions: FunctionResolver) -> DeployedAPI? {
    let api: APISettings
    do throws(CompileFault) { api = try APISettings(portable: revision.settings) } catch {
      faults += error.faults.map { "\(from.file(0)): \($0)" }
      return nil
    }
    if api.flavour == .websocket { functionService.prepareCallbacks(for: from.apiID) }
    guard let settings = api.document, let source = read(settings.path, of: revision, from, api) else { return nil }
    if api.flavour == .websocket && source.definition.webSocket == nil {
      faults.append("\(from.file(0)): is not the document of a WebSocket API; remove `openapi` and write `websocket.routes`")
      return nil
    }
    let name = api.name.isEmpty ? source.definition.name : api.name
    let id = from.apiID
    var stages = api.stages
    if stages.isEmpty {
      guard source.definition.kind == .http || source.definition.webSocket != nil else {
        let reason = "a REST API is served in stages; write `stages: { prod: {} }` beside `openapi`"
        faults.append(from.place.map { places.fault($0, lacking: "stages", reason) } ?? "\(from.file(0)): \(reason)")
        return nil
      }
      stages = [StageDefinition(name: "$default")]
    }
    var deployed: [DeployedStage] = []
    for settings in stages {
      func identity(_ source: Source) -> StageIdentity {
        StageIdentity(
          apiID: id, apiName: name, stage: settings.name, accountID: shared.account,
          deploymentID: from.managed?.deploymentID ?? FiledAPI.digits(source.digest, count: 6), region: shared.region)
      }
      let stage = settings
      for entry in settings.methodSettings {
        let method = entry.value
        if case .some(.some) = method.caching, method.httpCache?.isEnabled == true {
          let fault = StageFault(path: "methods/\(entry.name)", reason: "has `cache` and `http_cache`; set only one of them")
          faults.append(told(fault, settings.name, from))
        }
        guard case .some(.some) = method.caching, !["GET", "ANY"].contains(entry.name.prefix { $0 != " " }) else { continue }
        let fault = StageFault(path: "methods/\(entry.name)", reason: "only responses to GET are cached")
        faults.append(told(fault, settings.name, from))
      }
      var checked = stage
      // A stage of the management API has settings for the methods of both its deployment and its canary.
      if from.managed != nil { checked.methodSettings = [:] }
      // A variable without a value is not checked; the routes that use it answer 501.
      for variable in settings.variables where isTolerant && MissingValue.occurs(in: variable.value) {
        checked.variables[variable.name] = "x"
      }
      for fault in checked.faults(for: source.definition) { faults.append(told(fault, settings.name, from)) }
      var options = StageOptions()
      options.services = services
      // AWS deploys routes whose backend does not exist yet.
      (options.isTolerant, options.hidesUnavailableReasons) = (isTolerant || from.managed != nil, from.managed != nil)
      options.revision = from.digest.short
      options.securePools = securePools
      options.remapsHeaders = settings.remapsHeaders
      options.accessLog = settings.accessLog ?? api.accessLog
      (options.execution, options.access) = (settings.execution, api.access)
      options.payloadBytesMax = shared.payloadBytesMax
      (options.catalog, options.authorizer) = (catalog, api.authorizer)
      for entry in settings.methodSettings { options.authorizers[entry.name] = entry.value.authorizer }
      (options.webSocket, options.routeOptions) = (api.webSocket, api.routeDefaults)
      options.limit(settings, of: api, id: id)
      options.cache(settings, of: api, space: "\(id)/\(settings.name)@\(from.digest.short)")
      let plan = compile(source, stage, identity(source), settings.canary == nil ? nil : false, options, functions)
      guard let canary = settings.canary else {
        if let plan { deployed.append(DeployedStage(plan)) }
        continue
      }
      guard let next = canary.document.map({ read($0, of: revision, from, api) }) ?? source else { continue }
      if canary.document != nil, from.managed == nil {
        // An operation that it calls otherwise would go without them.
        var guarded = StageDefinition(name: settings.name)
        for entry in settings.methodSettings
        where entry.value.needsKey == true || entry.value.authorizer != nil || entry.value.throttles?.isEmpty == false {
          guarded.methodSettings[entry.name] = entry.value
        }
        for fault in guarded.faults(for: next.definition) {
          let reason = "requires a key or has a limit, but in the canary's document: \(fault.reason)"
          faults.append(told(StageFault(path: fault.path, reason: reason), settings.name, from))
        }
      }
      guard let other = compile(next, stage, identity(next), true, options, functions), let plan else { continue }
      deployed.append(DeployedStage(plan, canary: other, canaryPercent: canary.percentTraffic, stickyHeader: canary.stickyHeader))
    }
    guard deployed.count == stages.count else { return nil }
    // Whoever closes it has another host for the API, and may ask for more there: a client's certificate, say.
    let own = ["\(id).\(shared.suffix)".lowercased()]
    let isClosed = source.definition.endpoint.disablesOwnHost
    return DeployedAPI(name: name, hosts: (isClosed ? [] : own) + api.hosts, closedHosts: isClosed ? own : [], stages: deployed)
  }

  /// What is wrong with a stage, where this node's configuration says it.
  private func told(_ fault: StageFault, _ stage: String, _ from: APISource) -> String {
    guard let api = from.place else { return "\(from.file(0)): stage \(stage): \(fault)" }
    let place = ConfigurationChecker.join("\(api).stages", stage)
    if fault.path.hasPrefix("methods/") {
      return places.fault(ConfigurationChecker.join("\(place).methods", String(fault.path.dropFirst(8))), fault.reason)
    }
    let parts = fault.path.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
    guard let index = parts.firstIndex(of: "variables") else { return places.fault(place, fault.reason) }
    let section = ([place] + parts[...index]).joined(separator: ".")
    let name = parts[(index + 1)...].joined(separator: "/")
    return places.fault(name.isEmpty ? section : ConfigurationChecker.join(section, name), fault.reason)
  }

  /// - Parameter path: the document's number.
  private mutating func read(_ path: String, of revision: Revision, _ from: APISource, _ api: APISettings) -> Source? {
    guard let number = Int(path), revision.documents.indices.contains(number) else {
      faults.append("\(from.file(0)): its settings name a document that it does not have")
      return nil
    }
    let read: DefinitionSource
    if number == 0, let first = from.first {
      read = first
    } else if from.documents.indices.contains(number) {
      read = DefinitionFile.imported(
        from.documents[number], bytes: revision.documents[number], api.flavour, api.document?.basePath ?? .ignore,
        isStored: from.isStored)
    } else {
      do throws(DefinitionFileFault) {
        let basePath = api.document?.basePath ?? .ignore
        read = try DefinitionFile.read(revision.documents[number], file: from.file(number), api.flavour, basePath)
      } catch {
        let place = from.place.map { api.place(of: path, in: $0) }
        faults.append(place.map { places.fault(error, $0) } ?? error.description)
        return nil
      }
    }
    let imported = read.imported
    warnings += imported.warnings.map(\.description)
    warnings += imported.definition.map(api.routeDefaults.replacedSettings)?.map { "\(from.file(number)): \($0)" } ?? []
    faults += imported.errors.map(\.description)
    return imported.definition.map { Source(definition: $0, document: read.document, digest: read.digest) }
  }

  private mutating func compile(
    _ source: Source, _ stage: StageDefinition, _ identity: StageIdentity, _ isCanary: Bool?, _ options: StageOptions,
    _ functions: FunctionResolver
  ) -> StagePlan? {
    func plan(_ options: StageOptions) throws(StageCompileFaults) -> StagePlan {
      try StagePlan.compile(source.definition, stage, identity, pools: pools, isCanary: isCanary, options: options, functions: functions)
    }
    do throws(StageCompileFaults) {
      guard let stageReview else { return try plan(options) }
      return try stageReview.plan(of: source.definition, options, compile: plan)
    } catch {
      for finding in error.placed(in: source.document) {
        // What is wrong in one stage is wrong in the others.
        if !faults.contains(finding.description) { faults.append(finding.description) }
      }
      return nil
    }
  }
}
