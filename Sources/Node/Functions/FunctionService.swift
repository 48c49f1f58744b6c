// Connects the node to the processes of local functions and to the Lambda service. Both start only when a definition needs them.
import APIModel
import AWSWire
import ControlPlane
import Foundation
import Functions
import Proxy
import Runtime

/// Creates the invokers of functions. Confined to the main thread.
///
/// Until `start` is called it only checks functions, which is what `validate` and `explain` need.
final class FunctionService {
  /// The differences between `tidegate dev` and `tidegate run`.
  struct Development {
    /// Added to the environment of every function.
    var environment: [String: String] = [:]
    /// Whether an ARN that names no local function is called at AWS.
    var callsAWS: Bool = false
  }

  let log = FunctionLog()
  /// Also gets the functions' output, for CloudWatch Logs. Set it before `start`.
  var collector: LogCollector?
  let observer = DeferredFunctionObserver()
  let callbacks: CallbackEndpoints = CallbackEndpoints()
  let identities: IdentityService = IdentityService()
  /// The configuration that is being compiled. The credentials of functions depend on it.
  var compiling: Configuration?
  private let development: Development?
  private var store: CodeStore?
  private var options: FunctionHostOptions?
  private let host: SharedFunctionHost = SharedFunctionHost()
  let uploaded: UploadedFunctions
  private var client: LambdaClient?
  /// By region and endpoints. A reload that changes neither keeps its credentials and assumed roles.
  private var directories: [[String: String]: ServiceDirectory] = [:]
  private var endpoints: [String: String] = [:]
  private var warn: @Sendable (String) -> Void = { _ in }
  /// Where the log goes now.
  private var logPlace: String?

  init(development: Development? = nil) {
    self.development = development
    uploaded = UploadedFunctions(host: host, identities: identities)
  }

  var isDevelopment: Bool { development != nil }
  var callsUndeclaredFunctions: Bool { development?.callsAWS ?? true }

  /// Makes the service run functions. The isolation, the region and the data folder of this configuration hold until a restart.
  func start(_ configuration: Configuration, store: CodeStore, warn: @escaping @Sendable (String) -> Void) {
    endpoints = configuration.executeAPI.endpoints
    let data: String = URL(fileURLWithPath: configuration.node.data).standardizedFileURL.path
    var options = FunctionHostOptions(
      isolation: configuration.functions.isolation == .none ? .none : .bubblewrap, stateFolder: data + "/functions/host")
    (options.region, options.account) = (configuration.executeAPI.region, configuration.executeAPI.account)
    options.hiddenPaths = [data, URL(fileURLWithPath: configuration.file).standardizedFileURL.deletingLastPathComponent().path]
    options.log = { [log, collector] function, line in
      log.write(function: function, line)
      collector?.add(function: function, line)
    }
    start(options, store: store, warn: warn)
  }

  func start(_ options: FunctionHostOptions, store: CodeStore, warn: @escaping @Sendable (String) -> Void) {
    var options: FunctionHostOptions = options
    options.environment = development?.environment ?? [:]
    if isDevelopment { options.toolsFolder = FunctionService.userCacheFolder }
    (options.warn, options.observer) = (warn, observer)
    (self.options, self.store, self.warn, directories) = (options, store, warn, [:])
  }

  func startUploaded(_ configuration: Configuration, records: RecordStore, log: NodeLog) {
    if let options, let store { uploaded.start(configuration, options: options, usage: store.usage, records: records, log: log) }
  }

  /// Whether the Lambda API may provide this function, now or later.
  func mayBeUploaded(_ reference: FunctionReference) -> Bool {
    compiling.map { !$0.admin.deployers.isEmpty && reference.account == $0.executeAPI.account } ?? false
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
    return FunctionPackager(
      store: store, usesWorkingCopies: isDevelopment,
      excluded: [configuration.file, configuration.node.data] + logs + rotated + output + configuration.privateKeyFiles)
  }

  // MARK: Invokers

  func invoker(for function: PackagedFunction) throws(UnavailableFunction) -> any FunctionInvoker {
    if !function.blockers.isEmpty { throw UnavailableFunction(description: function.blockers.joined(separator: "; ")) }
    guard let store, let options else { return CheckedFunction() }
    let copy: PackagedFunction.WorkingCopy? = isDevelopment ? function.workingCopy : nil
    do {
      let host: FunctionHost = try self.host.start(options)
      let limit: Int = compiling?.functions.codeDiskBytes ?? .max
      let code: String? = try copy?.folder ?? function.code.map { try store.unpacked([$0], diskBytesMax: limit) }
      let layers: String? = function.layers.isEmpty ? nil : try store.unpacked(function.layers, diskBytesMax: limit)
      var definition = try identities.withCredentials(function.definition, shared: options.environment, in: compiling)
      definition.environment = definition.environment.mapValues(callbacks.redirecting)
      var deployment = FunctionDeployment(definition: definition, codeFolder: code, layersFolder: layers, version: copy?.fingerprint ?? "")
      deployment.trustedCertificate = callbacks.certificate
      return try host.function(deployment)
    } catch { throw UnavailableFunction(description: "\(error)") }
  }

  /// Opens the endpoint at which functions reach a WebSocket API's `@connections`. Call it before those functions are resolved.
  func prepareCallbacks(for apiID: String) {
    guard options != nil else { return }
    do { try callbacks.open(for: apiID) } catch { warn("functions cannot reach @connections of \(apiID) over HTTPS: \(error)") }
  }

  func invoker(atAWS reference: FunctionReference) -> any FunctionInvoker {
    guard let options else { return CheckedFunction() }
    let client: LambdaClient =
      self.client
      ?? LambdaClient(environment: ProcessInfo.processInfo.environment, defaultRegion: options.region, endpoints: endpoints, warn: warn)
    self.client = client
    return client.function(reference)
  }

  /// The endpoints and credentials of AWS's other services.
  func services(for settings: Configuration.ExecuteAPI) -> ServiceDirectory {
    let key: [String: String] = settings.endpoints.merging([":region": settings.region]) { first, _ in first }
    if let known = directories[key] { return known }
    let directory: ServiceDirectory = ServiceDirectory(
      environment: ProcessInfo.processInfo.environment, defaultRegion: settings.region, endpoints: settings.endpoints, warn: warn)
    directories[key] = directory
    return directory
  }

  // MARK: Serving

  /// Applies a published configuration: its functions get their minimum processes, and replaced ones stop when their calls have ended.
  func activate(_ compiled: CompiledConfiguration) {
    let place: String? = compiled.configuration.functions.log
    if place != logPlace && (host.running != nil || isDevelopment || !compiled.configuration.admin.deployers.isEmpty) {
      do throws(AccessLogFault) {
        log.use(try place.map { place throws(AccessLogFault) in try AccessLog.sink(place, .function) })
        logPlace = place
      } catch { warn("\(error); function logs are not written to it") }
    }
    identities.publish(compiled.configuration, roles: compiled.deployments.resources.roles)
    host.activate(compiled.deployments.localFunctions.compactMap { $0 as? LocalFunction }, from: .deployed)
    uploaded.use(compiled)
  }

  /// Deletes code that nothing needs any more.
  ///
  /// - Parameter archives: those of stored revisions and of the configuration. Nil if they are not known right now.
  func prune(keeping archives: Set<SHA256Digest>?) { store?.prune(archives: archives, folders: host.running?.foldersInUse() ?? []) }

  /// Stops all function processes. Call it when no worker serves any more.
  func stop() {
    host.shutdown()
    uploaded.stop()
    client?.shutdown()
    for directory in directories.values { directory.shutdown() }
    client = nil
    store?.close()
    log.close()
  }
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
    let clients: [Certificate] = (upstreams.map { $0.tls?.clientCertificate } + [admin.client]).compactMap { $0 }
    return servers.flatMap { $0.certificates.map(\.key) + $0.ticketKeys } + clients.map(\.key)
  }
}
