// Connects the node to the function registry: gives it the configured functions, and gives routes their handles.
import APIModel
import AWSWire
import Catalog
import Config
import ControlPlane
import Foundation
import Functions
import Gateway
import Instrumentation
import Logs
import MasterProcess
import Observability
import Proxy
import Runtime

/// Creates the invokers of functions. Confined to the main thread, except for calls within `exclusively`.
///
/// Until `start` is called it only checks functions, which is what `validate` and `explain` need.
public final class FunctionService {
  /// The differences between `tidegate dev` and `tidegate run`.
  public struct Development {
    /// Added to the environment of every function.
    var environment: [String: String] = [:]
    /// Whether an ARN that names no local function is called at AWS.
    var callsAWS: Bool = false
    var debugger: FunctionDebugger?
    /// Whether schedules fire at their times, and not only on request.
    public var firesSchedules: Bool = false
    /// A layer of `MCPSettings` for every stage.
    public var mcp: JSONValue = .null
    /// Returns where the local AWS server stores its data.
    public var localDataFolder: @Sendable () -> String? = { nil }
    /// Called from any thread when a package index works again.
    public var forgetFailedBuilds: @Sendable () -> Void = {}

    public init(environment: [String: String] = [:], callsAWS: Bool = false, debugger: FunctionDebugger? = nil) {
      (self.environment, self.callsAWS, self.debugger) = (environment, callsAWS, debugger)
    }
  }

  private struct ContextSource: Equatable {
    let credentials: UInt64
    let account: String
    let codeDiskBytes: Int
    let mayRunFunctions: Bool
    let callbacks: CallbackAddresses
  }

  let log = FunctionLog()
  let recorder: RequestRecorder
  /// Also gets the functions' output, for CloudWatch Logs. Set it before `start`.
  var collector: LogCollector?
  private var deploymentRetries: DeploymentRetries?
  private var requestedRuntimes: Set<String> = []
  let observer = DeferredFunctionObserver()
  let callbacks: CallbackEndpoints = CallbackEndpoints()
  let identities: IdentityService = IdentityService()
  /// The configuration that is being compiled. The credentials of functions depend on it.
  var compiling: Configuration?
  private let development: Development?
  private let compilationLock: NSLock = NSLock()
  let catalog: SharedCatalog = SharedCatalog()
  let aws: FunctionAWS
  let uploaded: UploadedFunctions
  private(set) var registry: FunctionRegistry?
  private var options: FunctionHostOptions?
  /// The functions of the file that routes have called, as they were checked last, and why they cannot run.
  private var checked: [String: (function: PackagedFunction, failure: UnavailableFunction?)] = [:]
  /// One for each of those, so that an API that is compiled again calls the same objects and need not be linked again.
  private var handles: [String: FunctionHandle] = [:]
  /// As `FunctionNames` has it.
  private var availability: Int = 0
  /// What the context of the served functions was made from.
  private var contextSource: ContextSource?
  /// By region and endpoints. A reload that changes neither keeps its credentials and assumed roles.
  private var directories: [[String: String]: ServiceDirectory] = [:]
  private var endpoints: [String: String] = [:]
  private var warn: @Sendable (String) -> Void = { _ in }
  /// Where the log goes now.
  private var logPlace: String?

  public init(development: Development? = nil) {
    self.development = development
    recorder = RequestRecorder(recordsEverything: development != nil)
    aws = FunctionAWS(catalog: catalog, identities: identities)
    uploaded = UploadedFunctions(catalog: catalog, identities: identities, aws: aws)
  }

  var isDevelopment: Bool { development != nil }
  var firesSchedules: Bool { development?.firesSchedules ?? true }
  var developmentMCP: JSONValue { development?.mcp ?? JSONValue.null }
  var localDataFolder: (@Sendable () -> String?)? { development?.localDataFolder }
  var callsUndeclaredFunctions: Bool { development?.callsAWS ?? true }

  /// Makes the service run functions. The isolation, the region and the data folder of this configuration hold until a restart.
  func start(_ configuration: Configuration, in process: ServingProcess, warn: @escaping @Sendable (String) -> Void) {
    let retries: DeploymentRetries = DeploymentRetries(process.deployments, process.state, development: development)
    process.state.controlPlane.deploymentRetries.withLock { $0 = retries }
    deploymentRetries = retries
    endpoints = configuration.executeAPI.endpoints
    // `tidegate dev` prints warnings through this log, and the first ones precede `activate`.
    if isDevelopment { openLog(configuration.functions.log) }
    let data: String = URL(fileURLWithPath: configuration.node.data).standardizedFileURL.path
    // A Unix socket's path has at most 107 bytes, and Python's multiprocessing adds 32 to a function's TMPDIR.
    let stateFolder: String = data + (isDevelopment ? "/host" : "/functions/host")
    var options = FunctionHostOptions(
      isolation: configuration.functions.isolation == .none ? .none : .bubblewrap, stateFolder: stateFolder)
    (options.region, options.account) = (configuration.executeAPI.region, configuration.executeAPI.account)
    options.hiddenPaths = [data, URL(fileURLWithPath: configuration.file).standardizedFileURL.deletingLastPathComponent().path]
    options.startsExtensions = configuration.functions.startsExtensions
    options.retryLater = { retries.note($0) }
    options.isStopping = process.link.stopCheck
    options.tracer = CallRecording(recorder)
    options.log = { [log, collector] function, line in
      log.write(function: function, line)
      collector?.add(function: function, line)
    }
    let nodeLog: NodeLog = process.log
    start(options, store: process.deployments.code, uploads: data + "/functions/uploaded", warn: warn) { id, version, error in
      nodeLog.error(
        "a function cannot run on this node; its calls fail",
        ["function": .string("\(id.name):\(version)"), "origin": .string(id.origin.label), "reason": .string(error.description)])
    }
    aws.use(awsSettings(configuration))
  }

  /// - Parameter uploads: the folder for the code of uploaded functions.
  public func start(
    _ options: FunctionHostOptions, store: CodeStore, uploads: String, warn: @escaping @Sendable (String) -> Void,
    onFailure: @escaping @Sendable (FunctionID, String, UnavailableFunction) -> Void = { _, _, _ in }
  ) {
    var options: FunctionHostOptions = options
    options.environment = development?.environment ?? [:]
    if isDevelopment { options.toolsFolder = FunctionService.userCacheFolder }
    (options.showsLambdaPaths, options.debugger) = (isDevelopment, development?.debugger)
    (options.warn, options.observer) = (warn, observer)
    (self.options, self.warn, directories) = (options, warn, [:])
    registry = FunctionRegistry(
      catalog, options: options, code: store, uploadedCode: CodeStore(folder: uploads, usage: store.usage),
      usesWorkingCopies: isDevelopment,
      makeClient: { [endpoints, region = options.region] in
        LambdaClient(environment: ProcessInfo.processInfo.environment, defaultRegion: region, endpoints: endpoints, warn: warn)
      },
      onFailure: { [weak uploaded] id, version, error in
        uploaded?.noteFailure(of: id, error)
        onFailure(id, version, error)
      })
  }

  /// Whether the Lambda API may provide this function, now or later.
  func mayBeUploaded(_ reference: FunctionReference) -> Bool {
    !isDevelopment && compiling.map { !$0.admin.deployers.isEmpty && reference.account == $0.executeAPI.account } ?? false
  }

  private static var userCacheFolder: String? {
    let environment: [String: String] = ProcessInfo.processInfo.environment
    let cache: String? = environment["XDG_CACHE_HOME"] ?? environment["HOME"].map { $0 + "/.cache" }
    return cache.flatMap { $0.hasPrefix("/") ? $0 + "/tidegate" : nil }
  }

  func packager(for configuration: Configuration) -> FunctionPackager {
    let logs: [String] = [configuration.log.access, configuration.log.execution, configuration.functions.log].compactMap { $0 }
      .filter(TextForm.accessLog.isFile)
    let rotated: [String] = logs.flatMap { log -> [String] in
      let url: URL = URL(fileURLWithPath: log)
      let (folder, name): (String, String) = (url.deletingLastPathComponent().path, url.lastPathComponent)
      let names: [String] = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
      return names.filter { $0.hasPrefix(name + ".") || $0.hasPrefix(name + "-") }.map { folder + "/" + $0 }
    }
    let output: [String] = ["/proc/self/fd/1", "/proc/self/fd/2"]
    let secrets: [String] = configuration.privateKeyFiles + configuration.functions.registries.compactMap(\.authFile)
    var packager: FunctionPackager = FunctionPackager(
      store: registry?.configured.code, usesWorkingCopies: isDevelopment,
      excluded: [configuration.file, configuration.node.data] + logs + rotated + output + secrets)
    packager.registries = configuration.functions.registries
    return packager
  }

  /// Packages the functions of the file, and checks again those that routes call.
  func fileFunctions(_ configuration: Configuration, packager: FunctionPackager) throws(CompileFault) -> FileFunctions {
    var functions: FileFunctions = try FileFunctions(configuration, packager: packager)
    for (name, before) in exchange(&checked, with: [:]) {
      guard let function = functions.local[name] else { continue }
      if check(function, in: configuration) != before.failure { availability += 1 }
    }
    handles = handles.filter { functions.local[$0.key] != nil }
    functions.names.availability = availability + (deploymentRetries?.resolvedCount.withLock { $0 } ?? 0)
    return functions
  }

  /// - Returns: why a function of the file cannot run.
  private func check(_ function: PackagedFunction, in configuration: Configuration?) -> UnavailableFunction? {
    if let known = checked[function.definition.name], known.function == function {
      let mayHaveRecovered: Bool = known.failure != nil && deploymentRetries != nil && !isDevelopment
      if !mayHaveRecovered { return known.failure }
    }
    guard let registry else { return nil }
    let context: FunctionContext = context(configuration)
    let failure: UnavailableFunction? = registry.configured.queue.sync {
      do throws(UnavailableFunction) { try registry.check(function, by: registry.configured, in: context) } catch { return error }
      return nil
    }
    checked[function.definition.name] = (function, failure)
    return failure
  }

  private func context(_ configuration: Configuration?) -> FunctionContext {
    var context = FunctionContext()
    context.codeDiskBytes = configuration?.functions.codeDiskBytes ?? .max
    let settings: FunctionAWS.Settings? = configuration.map(awsSettings)
    context.complete = { [aws, shared = options?.environment ?? [:], callbacks = callbacks.addresses] deployment in
      deployment.definition = try aws.equipped(deployment.definition, isUploaded: false, shared: shared, in: settings)
      deployment.definition.environment = deployment.definition.environment.mapValues(callbacks.redirecting)
      deployment.trustedCertificate = callbacks.certificate
    }
    return context
  }

  // MARK: Invokers

  /// For the threads that compile revisions while the main thread waits for them.
  func exclusively<Result>(_ body: () -> Result) -> Result { compilationLock.withLock(body) }

  /// - Parameter origin: the file or a stack.
  public func invoker(for function: PackagedFunction, from origin: ResourceOrigin) throws(UnavailableFunction) -> any FunctionInvoker {
    guard let registry else {
      if function.blockers.isEmpty { return CheckedFunction() }
      throw UnavailableFunction(description: function.blockers.joined(separator: "; "))
    }
    do throws(UnavailableFunction) {
      guard origin == .file else { return try registry.handle(pinning: function, from: origin, in: context(compiling)) }
      if let failure = check(function, in: compiling) { throw failure }
    } catch {
      if !isDevelopment { deploymentRetries?.note(error, of: function.definition.name) }
      throw error
    }
    let name: String = function.definition.name
    let handle: FunctionHandle = handles[name] ?? registry.handle(FunctionID(name, from: .file))
    handles[name] = handle
    return handle
  }

  /// - Parameter fallback: is called while nothing has been uploaded under the name.
  func invoker(uploaded reference: FunctionReference, fallback: (any FunctionInvoker)?) -> any FunctionInvoker {
    registry?.handle(FunctionID(reference.name, from: .awsAPI), qualifier: reference.qualifier, fallback: fallback) ?? CheckedFunction()
  }

  public func invoker(atAWS reference: FunctionReference) -> any FunctionInvoker {
    registry?.function(atAWS: reference) ?? CheckedFunction()
  }

  /// Opens the endpoint at which functions reach a WebSocket API's `@connections`. Call it before those functions are resolved.
  func prepareCallbacks(for apiID: String) {
    guard options != nil else { return }
    do { try callbacks.open(for: apiID) } catch { warn("functions cannot reach @connections of \(apiID) over HTTPS: \(error)") }
  }

  /// The endpoints and credentials of AWS's other services.
  func services(for settings: ExecuteAPISettings) -> ServiceDirectory {
    let key: [String: String] = settings.endpoints.merging([":region": settings.region]) { first, _ in first }
    if let known = directories[key] { return known }
    let directory: ServiceDirectory = ServiceDirectory(
      environment: ProcessInfo.processInfo.environment, defaultRegion: settings.region, endpoints: settings.endpoints, warn: warn)
    directories[key] = directory
    return directory
  }

  private func awsSettings(_ configuration: Configuration) -> FunctionAWS.Settings {
    FunctionAWS.Settings(configuration: configuration, directory: services(for: configuration.executeAPI), registry: registry, warn: warn)
  }

  // MARK: Serving

  /// Applies a published configuration: its functions get their minimum processes, and replaced ones stop when their calls have ended.
  func activate(_ compiled: CompiledConfiguration) {
    let hasTriggers: Bool = !compiled.configuration.functions.triggers.isEmpty || !compiled.node.stacks.triggers.isEmpty
    if registry?.hasHost == true || hasTriggers || isDevelopment || !compiled.configuration.admin.deployers.isEmpty {
      openLog(compiled.configuration.functions.log)
    }
    let (node, roles): (CompiledNode, [ExecutionRole]) = (compiled.node, compiled.deployments.resources.roles)
    let served: Set<String> = Set(roles.map(\.name))
    // A stack whose new template is refused goes on serving its APIs, so its workers go on too.
    let kept: Set<ResourceOrigin> = node.stacks.refusedWithTriggers
    let workers: [CatalogEntry<CatalogFunction>] = catalog.read { $0.functions.claims(from: kept.contains) }
    let others: [ExecutionRole] = node.stacks.roles + workers.compactMap(\.value.current.definition.role)
    identities.publish(compiled.configuration, roles: roles + others.filter { !served.contains($0.name) })
    aws.use(awsSettings(node.configuration))
    let source = ContextSource(
      credentials: node.functions.names.credentialSource, account: node.configuration.executeAPI.account,
      codeDiskBytes: node.configuration.functions.codeDiskBytes,
      mayRunFunctions: node.configuration.admin.requiresCredentials || node.configuration.functions.allowsOpenAdmin,
      callbacks: callbacks.addresses)
    var context: FunctionContext? = exchange(&contextSource, with: source) == source ? nil : context(node.configuration)
    if context != nil { aws.sessions.issued.loadAll() }
    if !source.mayRunFunctions { context?.admit = { _ in throw UnavailableFunction.openAdminListener } }
    registry?.serve(
      node.functions.entries + node.stacks.functions + workers,
      calledThrough: compiled.deployments.localFunctions.compactMap { $0 as? FunctionHandle }, context: context)
    uploaded.use(compiled, callbacks: source.callbacks)
    let filed: [CatalogEntry<FunctionTrigger>] = node.configuration.functions.triggers.map { .init(id: $0.id, origin: .file, value: $0) }
    catalog.update { $0.replaceTriggers(from: { $0.isConfigured && !kept.contains($0) }, with: filed + node.stacks.triggers) }
    if source.mayRunFunctions { installRuntimes(of: node, triggers: filed + node.stacks.triggers) }
  }

  /// A function without a route is prepared at its first call. If a trigger or a deployer can make that call, pip runs ahead of it.
  private func installRuntimes(of node: CompiledNode, triggers: [CatalogEntry<FunctionTrigger>]) {
    let triggered: Set<String> = Set(triggers.filter { $0.value.isActive }.map { $0.value.function })
    for entry in node.functions.entries + node.stacks.functions {
      guard let runtime = entry.value.current.definition.runtime, !requestedRuntimes.contains(runtime) else { continue }
      let isGranted: Bool =
        !isDevelopment && node.configuration.access.deployers.values.contains { $0.allows(GrantUse(.functions, entry.id)) }
      guard entry.value.current.blockers.isEmpty, isGranted || triggered.contains(entry.id) else { continue }
      requestedRuntimes.insert(runtime)
      registry?.installRuntime(of: entry.value.current)
    }
  }

  /// The code of the configuration's functions, including the workers that a refused stack keeps.
  func configuredArchives(of node: CompiledNode) -> Set<SHA256Digest> {
    let kept: [CatalogEntry<CatalogFunction>] = catalog.read(\.functions).claims(from: node.stacks.refusedWithTriggers.contains)
    return node.stacks.archives.union((kept + node.functions.entries).flatMap(\.value.current.archives))
  }

  private func openLog(_ place: String?) {
    guard place != logPlace else { return }
    do throws(AccessLogFault) {
      log.use(try place.map { place throws(AccessLogFault) in try AccessLog.sink(place, .function) })
      logPlace = place
    } catch { warn("\(error); function logs are not written to it") }
  }

  /// Stops all function processes. Call it when no worker serves any more.
  public func stop() {
    uploaded.stop()
    registry?.stop()
    aws.stop()
    for directory in directories.values { directory.shutdown() }
    log.close()
  }
}

extension UnavailableFunction {
  static let openAdminListener: UnavailableFunction = UnavailableFunction(
    description: "admin.token is required on a node that runs functions, because they can reach the admin listener")
}

/// Stands for a function in a configuration that is only checked.
private final class CheckedFunction: FunctionInvoker {
  func invoke(_ request: FunctionRequest, on worker: Worker, handler: @escaping (FunctionEvent) -> Void) -> any FunctionCall {
    preconditionFailure("a configuration that was compiled only to be checked is being served")
  }
}

extension Configuration {
  /// The files that hold TLS private keys and session ticket keys.
  fileprivate var privateKeyFiles: [String] {
    let servers: [ServerTLS] = (listeners.map(\.tls) + [admin.tls]).compactMap { $0 }
    let clients: [CertificateFiles] = (upstreams.map { $0.tls?.clientCertificate } + [admin.client]).compactMap { $0 }
    return servers.flatMap { $0.certificates.map(\.key) + $0.ticketKeys } + clients.map(\.key)
  }
}
