// The ways in which `tidegate dev` changes the serving process. The command itself is in the module DevTools.
import Admin
import CloudFormation
import Config
import Functions
import Gateway
import Logs
import Proxy
import Runtime

/// The settings of a serving process that runs under `tidegate dev`.
public struct DevelopmentMode {
  public static let portalPath: String = "/.tidegate/portal"

  /// The user's template or document, for messages.
  public let file: String?
  /// The stage that is served at the root.
  let rootStage: String?
  public let functions: FunctionService.Development
  /// Makes the session. Calling `reload` from any thread makes the process ask the session for its configuration again.
  let makeSession: (_ output: FunctionLog, AuthorizerService, _ reload: @escaping @Sendable () -> Void) -> any DevelopmentSession

  public init(
    file: String?, rootStage: String?, functions: FunctionService.Development,
    makeSession: @escaping (FunctionLog, AuthorizerService, @escaping @Sendable () -> Void) -> any DevelopmentSession
  ) {
    (self.file, self.rootStage, self.functions, self.makeSession) = (file, rootStage, functions, makeSession)
  }
}

/// The data resources that `tidegate dev` has created, for the admin API. Any thread may call it.
public protocol DevelopmentData: Sendable {
  /// False unless they are in the built-in server. Another server may hold data that the page must not purge.
  var isBrowsable: Bool { get }
  /// Their names, ARNs and URLs. They reach the node as a stack's `values`, but are not secret.
  var identifiers: Set<String> { get }

  /// Whether a finding only says that the node has skipped resources which do exist locally.
  func resolves(_ finding: TemplateFinding) -> Bool
  /// Responds to `/local-data` and the paths below it. It blocks.
  func respond(to path: AdminPath, _ body: JSONValue) -> LocalResponse
}

/// Supplies the configuration and reports on the console. The serving process calls it on the main thread.
public protocol DevelopmentSession: AnyObject {
  var data: any DevelopmentData { get }
  /// What the last call of `configuration` could not install, but a retry may.
  var failedInstallations: [FailedInstallation] { get }

  func configuration() throws(CompileFault) -> [UInt8]
  /// Call it before a reload, and call the result when the reload has ended.
  func beginReload() -> () -> Void
  /// The snapshot that the workers get instead of `snapshot`.
  func wrapping(_ snapshot: Snapshot, of compiled: CompiledConfiguration) -> Snapshot
  func reportServing(_ compiled: CompiledConfiguration)
  /// The errors, one on each line, so that each ends with a next step.
  func addingSteps(to faults: String) -> String
  /// What the last reading ignored or assumed. It may explain why the project was refused.
  var inputWarnings: [String] { get }
  func reportRefused(_ faults: [String])
}

extension DevelopmentSession {
  /// Prints what is served, and retries what could not be installed.
  func beginServing(_ compiled: CompiledConfiguration, _ state: ServerState) {
    reportServing(compiled)
    for failed in failedInstallations { state.controlPlane.deploymentRetries.withLock { $0 }?.note(failed) }
  }
}
