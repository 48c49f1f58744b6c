// Unpacks one revision of an API, imports its documents, passes them to `APICompiler`, and gives its errors their files and lines.
import APIModel
import AWSWire
import Auth
import Config
import ControlPlane
import Gateway
import MCP
import Runtime

struct RevisionCompiler {
  private(set) var faults: [String] = []
  private(set) var warnings: [String] = []
  /// The URIs of the Lambda authorizers in the documents that were read.
  private var authorizerURIs: [String] = []
  private let places: ConfigurationPlaces
  private var compiler: APICompiler
  private let table: FileFunctions
  private let functionService: FunctionService
  /// Set for a stage of the management API.
  private let stageReview: StageReview?

  init(_ key: CompiledAPI.Key, on node: CompiledNode, functions: FunctionService) {
    (places, table, functionService) = (node.configuration.places, node.functions, functions)
    stageReview = key.stageGuard.map(StageReview.init)
    compiler = APICompiler(shared: key.shared, pools: key.pools)
    (compiler.securePools, compiler.authorizers) = (key.securePools, key.authorizers)
    (compiler.services, compiler.isTolerant) = (functions.exclusively { functions.services(for: key.shared) }, node.isTolerant)
    compiler.restrictedPorts = key.stageGuard?.restrictedPorts ?? []
    compiler.review = stageReview?.blockedOperations
  }

  /// - Parameter earlier: another revision of the API, compiled against the same configuration. Its routes are kept if they are the same.
  /// - Returns: nil if there are `faults`.
  mutating func compile(_ source: APISource, after earlier: CompiledAPI? = nil) -> CompiledAPI? {
    var source: APISource = source
    if let read = source.readDocuments { source.documents = read() }
    guard let (revision, stack, resources) = unpack(source) else { return nil }
    let directory = FunctionDirectory(functionService, table: table, stack: stack, review: stageReview)
    func digest(with functions: [PackagedFunction]) -> RevisionDigest {
      guard let stack else { return source.digest }
      let part: StackPart = StackPart(stack: stack.stack, functions: functions, settings: "")
      return RevisionDigest(of: Revision(settings: revision.settings, documents: revision.documents, stack: part.text).bytes)
    }
    let (routes, withFunctions): (RevisionDigest, RevisionDigest) = (digest(with: []), digest(with: stack?.functions ?? []))
    if var kept = earlier, [routes, withFunctions].contains(kept.routes),
      let bindings = directory.rebinding(kept.functions, cached: kept.cachedFunctions)
    {
      (kept.functions, kept.resources) = (bindings, resources)
      return kept
    }
    // Nodes must agree on the name of cached responses, whether they have kept the routes or not.
    guard let deployed = deploy(revision, source, directory.resolver, cacheName: withFunctions.short), faults.isEmpty else { return nil }
    let hasCache: Bool = deployed.plans.contains { $0.operations.contains { $0.cacheSeconds > 0 } }
    let cached: Set<String> = directory.bindings.stackNames.filter { name in
      authorizerURIs.contains { $0.contains(name) || $0.contains("${") }
    }
    return CompiledAPI(
      api: deployed, warnings: warnings, functions: directory.bindings, resources: resources,
      routes: hasCache ? withFunctions : routes, cachedFunctions: cached, uses: stageReview?.uses ?? [])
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

  private mutating func deploy(_ revision: Revision, _ from: APISource, _ functions: FunctionResolver, cacheName: String) -> DeployedAPI? {
    let api: APISettings
    do throws(CompileFault) {
      if let managed = from.managed { api = managed.api } else { api = try APISettings(portable: revision.settings) }
    } catch {
      faults += error.faults.map { "\(from.file(0)): \($0)" }
      return nil
    }
    if api.flavour == .websocket { functionService.exclusively { functionService.prepareCallbacks(for: from.apiID) } }
    guard let settings = api.document, let source = read(settings.path, of: revision, from, api) else { return nil }
    if api.flavour == .websocket && source.definition.webSocket == nil {
      faults.append("\(from.file(0)): is not the document of a WebSocket API; remove `openapi` and write `websocket.routes`")
      return nil
    }
    var sources: [String: Source] = [settings.path: source]
    for path in api.documentPaths.dropFirst() { sources[path] = read(path, of: revision, from, api) }
    guard sources.count == api.documentPaths.count else { return nil }
    let documents: [String: APICompiler.Document] = sources.mapValues {
      APICompiler.Document($0.definition, deploymentID: from.managed?.deploymentID ?? FiledAPI.digits($0.digest, count: 6))
    }
    (compiler.functions, compiler.isManaged) = (functions, from.managed != nil)
    do throws(APIFaults) {
      let deployed: DeployedAPI = try compiler.compile(api, id: from.apiID, documents: documents, revision: cacheName)
      for stage in deployed.stages {
        let own: StageDefinition? = api.stages.first { $0.name == stage.plan.identity.stage }
        let main: Source = sources[own?.document ?? ""] ?? source
        let layers: [JSONValue] = [api.mcp, own?.mcp ?? JSONValue.null]
        addTools(to: stage.plan, main.definition, layers, from, isStrict: !compiler.isTolerant && !compiler.isManaged)
        guard let canary = stage.canary else { continue }
        addTools(to: canary, (sources[own?.canary?.document ?? ""] ?? main).definition, layers, from, isStrict: false)
      }
      for warning in Set(deployed.plans.flatMap(\.restrictions.policyWarnings)).sorted() {
        let place: String? = api.access.policy == nil ? nil : from.place
        warnings.append(place.map { places.fault("\($0).policy", warning) } ?? "\(from.file(0)): \(warning)")
      }
      return deployed
    } catch {
      note(error.faults, from, documents: api.documentPaths.compactMap { path in sources[path].map { (path, $0.document) } })
      return nil
    }
  }

  /// - Parameter isStrict: whether MCP settings that cannot be honoured refuse the revision.
  private mutating func addTools(to plan: StagePlan, _ definition: APIDefinition, _ layers: [JSONValue], _ from: APISource, isStrict: Bool)
  {
    let development: JSONValue = plan.webSocket == nil && plan.functionURL == nil ? functionService.developmentMCP : .null
    for problem in plan.addTools(definition, layers + [development], isDevelopment: compiler.isTolerant) {
      let message: String = "MCP of stage \(plan.identity.stage): \(problem.message)"
      let placed: String = from.place.map { places.fault($0, message) } ?? "\(from.file(0)): \(message)"
      if problem.isError && isStrict { faults.append(placed) } else { warnings.append("\(from.file(0)): \(message)") }
    }
  }

  /// Gives the compiler's errors their places in the configuration and in the documents.
  private mutating func note(_ found: [APIFault], _ from: APISource, documents: [(path: String, document: DefinitionDocument)]) {
    var inDocuments: [String: [StageCompileFault]] = [:]
    for fault in found {
      switch fault.place {
      case .document(let path, let inner):
        // An error in one stage recurs in the others.
        if inDocuments[path]?.contains(inner) != true { inDocuments[path, default: []].append(inner) }
      case .stage(let name, let path): faults.append(told(StageFault(path: path, reason: fault.message), name, from))
      case .stages:
        faults.append(from.place.map { places.fault($0, lacking: "stages", fault.message) } ?? "\(from.file(0)): \(fault.message)")
      case .api: faults.append(from.place.map { places.fault($0, fault.message) } ?? "\(from.file(0)): \(fault.message)")
      case .host, .route, .authorizer: faults.append("\(from.file(0)): \(fault.message)")
      }
    }
    for (path, document) in documents {
      for finding in StageCompileFaults(faults: inDocuments[path] ?? []).placed(in: document) where !faults.contains(finding.description) {
        faults.append(finding.description)
      }
    }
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
    if let fallback = api.fallback, fallback.host == nil,
      imported.definition?.namedOperations.contains(where: { $0.operation.authorization.kind == .iam }) == true
    {
      warnings.append("\(from.file(number)): routes with IAM authorization never use the fallback, unless you set `fallback.host`")
    }
    authorizerURIs += imported.definition?.authorizers.compactMap(\.value.uri) ?? []
    faults += imported.errors.map(\.description)
    return imported.definition.map { Source(definition: $0, document: read.document, digest: read.digest) }
  }
}
