// Points functions, service integrations and project commands at the server that stands in for AWS.
import APIModel
import AWSWire
import Config
import Foundation
import Functions
import Runtime

/// What `LocalAWS` needs from the options of `tidegate dev` and `tidegate invoke`.
public protocol LocalAWSOptions {
  var project: ProjectOptions { get }
  var stage: String? { get }
  var allowedOrigins: [String] { get }
  var firesSchedules: Bool { get }
  var dataFolder: String { get }
  var projectFolder: String { get }
  var serverFailure: String? { get }

  func willListen(on port: UInt16) -> Bool
}

public final class LocalAWS: Sendable {
  public static let testKeys: [String: String] = ["AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test"]
  /// The services for which a user's own endpoint is looked for.
  private static let services: [String] = [
    "dynamodb", "s3", "sqs", "sns", "kinesis", "firehose", "events", "states", "sts", "lambda", "ssm", "secretsmanager", "appconfig",
    "logs",
  ]

  public let target: AWSTarget
  public let server: LocalServer
  /// The `aws` section of the node's configuration. Nil if the environment already leads all integrations to a server.
  public let configuration: JSONValue?
  /// Whether all integrations call MiniStack, whose STS issues keys for a role that does not exist.
  public let assumesAnyRole: Bool
  private let proxy: RefusingProxy
  /// For Go and custom runtimes, which trust the server through the file `authorities`.
  private let redirectingProxy: RefusingProxy
  private let authorities: String
  private let hooks: String
  private let region: String
  private let lambdaURL: String?

  public var url: String { target.url ?? server.plain.url }

  /// Nil if the user has chosen AWS itself.
  /// - Parameter lambdaURL: where Tidegate takes `Invoke`.
  public init?(_ options: some LocalAWSOptions, lambdaURL: String?, report: @escaping @Sendable (String) -> Void) throws {
    target = AWSTarget(options.project)
    (region, self.lambdaURL, hooks) = (options.project.region, lambdaURL, RedirectHooks.folder(of: options))
    for (name, text) in RedirectHooks.files { try BuildFiles.write(text, to: hooks + "/" + name) }
    guard target != .aws else { return nil }
    func optional(_ text: String?) -> JSONValue { text.map(JSONValue.string) ?? .null }
    let settings: JSONValue = [
      "region": .string(region), "account": .string(ExecuteAPISettings().account), "upstream": optional(target.url), "apis": [:],
      "lambda": optional(lambdaURL), "stage": optional(options.stage), "hosts": .string(AWSTarget.hostPattern),
      "origins": .array(options.allowedOrigins.map(JSONValue.string)), "schedules": .bool(options.firesSchedules),
      "project": .string(options.projectFolder),
    ]
    let data: String = target == .local ? ProjectData.folder(of: options.projectFolder) : options.dataFolder + "/server/data"
    server = try LocalServer(
      settings: settings, programFolder: options.dataFolder + "/server", dataFolder: data, failure: options.serverFailure,
      avoiding: options.willListen, report: report)
    proxy = try RefusingProxy(avoiding: options.willListen, report: report)
    redirectingProxy = try RefusingProxy(localPort: server.secure.port, avoiding: options.willListen, report: report)
    authorities = "\(hooks)/authorities-\(server.secure.port).pem"
    let usersBundle: String = ProcessInfo.processInfo.environment["SSL_CERT_FILE"].flatMap(BuildFiles.text) ?? ""
    try BuildFiles.write(TrustedCertificate.bundle(adding: server.authorityCertificate + usersBundle), to: authorities)
    let own: [String: String] = options.project.awsEndpoint == nil ? AWSTarget.configuredEndpoints(of: LocalAWS.services) : [:]
    assumesAnyRole = target == .local && own.isEmpty
    let section: JSONValue = ["endpoint": .string(target.url ?? server.plain.url), "endpoints": JSONValue(texts: own)]
    configuration = own.count == LocalAWS.services.count ? .none : .some(section)
  }

  /// Gives service integrations keys to sign with, so that none are fetched from AWS. Call it before threads exist.
  public static func provideKeys(for options: ProjectOptions) {
    let target: AWSTarget = AWSTarget(options)
    guard target.createsResources, getenv("AWS_ACCESS_KEY_ID") == nil else { return }
    guard target == .local ? AWSTarget.configuredEndpoints(of: services).isEmpty : getenv("AWS_PROFILE") == nil else { return }
    for (name, value) in testKeys { setenv(name, value, 1) }
  }

  /// The variables for a command of the project. The server starts when the command connects to it.
  public var commandEnvironment: [String: String] {
    var variables: [String: String] = environment(for: FunctionDefinition(name: ""), usesProxy: false)
    let paths: [String?] = [variables.removeValue(forKey: "TIDEGATE_PYTHON_PATH"), ProcessInfo.processInfo.environment["PYTHONPATH"]]
    variables["PYTHONPATH"] = paths.compactMap { $0 }.joined(separator: ":")
    (variables["AWS_REGION"], variables["AWS_DEFAULT_REGION"], variables["AWS_EC2_METADATA_DISABLED"]) = (region, region, "true")
    return target == .local ? variables.merging(LocalAWS.testKeys) { $1 } : variables
  }

  /// The variables to add to a function. An endpoint or a proxy that it already has stays.
  public func environment(for function: FunctionDefinition, usesProxy: Bool = true) -> [String: String] {
    var variables: [String: String] = RedirectHooks.hintVariables(in: hooks)
    variables["AWS_ENDPOINT_URL"] = url
    // The hooks replace a template's own endpoint if nothing listens there, but never this one.
    variables["TIDEGATE_AWS_ENDPOINT"] = url
    // Otherwise boto3 sends StartSyncExecution to `sync-127.0.0.1`.
    if target == .local { variables["AWS_DISABLE_HOST_PREFIX_INJECTION"] = "true" }
    variables["AWS_ENDPOINT_URL_LAMBDA"] = lambdaURL
    variables["TIDEGATE_AWS_REDIRECT"] = "\(server.plain.port) \(server.secure.port) \(AWSTarget.hostPattern)"
    // Some HTTP libraries of Node.js misuse a proxy, so only the functions without a hook get one.
    let hasHook: Bool = ["nodejs", "python"].contains { function.runtime?.hasPrefix($0) == true }
    if usesProxy, !hasHook, function.environment["https_proxy"] == nil {
      let isProgram: Bool = [.go, .custom].contains(LambdaRuntime(function.runtime)?.family)
      let trustsServer: Bool = isProgram && function.environment["SSL_CERT_FILE"] == nil && function.environment["AWS_CA_BUNDLE"] == nil
      // The variable AWS_CA_BUNDLE would make the SDKs for Go reject a custom HTTP client.
      if trustsServer { variables["SSL_CERT_FILE"] = authorities }
      variables["HTTPS_PROXY"] = (trustsServer ? redirectingProxy : proxy).listener.url
      variables["NO_PROXY"] = "127.0.0.1,localhost"
      // An image has no runtime. It may have Python or Node.js, whose hook then removes the proxy and redirects the calls.
      if function.runtime == nil { variables["TIDEGATE_AWS_PROXY"] = proxy.listener.url }
    } else if usesProxy, function.environment["https_proxy"] == nil, function.environment["HTTPS_PROXY"] == nil {
      variables["TIDEGATE_AWS_PROXY"] = proxy.listener.url
    }
    // The variable would win over an endpoint in that file.
    if function.environment["AWS_CONFIG_FILE"].flatMap(BuildFiles.text)?.contains("endpoint_url") == true {
      variables["AWS_ENDPOINT_URL"] = nil
    }
    variables = variables.filter { function.environment[$0.key, default: ""].isEmpty }
    let preload: String = "--require \"\(hooks)/redirect.cjs\""
    variables["NODE_OPTIONS"] = function.environment["NODE_OPTIONS"].map { "\(preload) \($0)" } ?? preload
    return variables
  }
}
