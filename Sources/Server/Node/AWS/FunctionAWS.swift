// Decides as whom a function, and the node on its behalf, calls AWS.
import APIModel
import AWSWire
import Catalog
import Config
import ControlPlane
import Functions
import Runtime

/// Any thread may use it, except the workers that serve APIs.
final class FunctionAWS: Sendable {
  struct Settings: Sendable {
    let configuration: Configuration
    let directory: ServiceDirectory
    let registry: FunctionRegistry?
    let warn: @Sendable (String) -> Void
  }

  let sessions: RoleSessions
  let hasWarnedOfLogTail: Locked<Bool> = Locked(false)
  private let catalog: SharedCatalog
  private let identities: IdentityService
  private let settings: Locked<Settings?> = Locked(nil)
  /// By the name of an uploaded function: its deployer's key. A function of release 0.2.0 has none.
  private let deployers: Locked<[String: String]> = Locked([:])
  /// Opened for the first function that has a role at AWS.
  private let endpoint: Locked<FunctionEndpoint?> = Locked(nil)

  init(catalog: SharedCatalog, identities: IdentityService) {
    (self.catalog, self.identities, sessions) = (catalog, identities, RoleSessions(identities))
  }

  func use(_ served: Settings) {
    settings.withLock { $0 = served }
    sessions.use(served.directory) { [catalog, configuration = served.configuration] subject in
      subject.isAllowed(by: configuration) && catalog.read { $0.functions[subject.function, from: subject.id.origin] != nil }
    }
  }

  func note(function name: String, author: Deployer?) { deployers.withLock { $0[name] = author?.keyID } }

  func stop() {
    settings.withLock { $0 = nil }
    sessions.stop()
    endpoint.withLock { $0.take() }?.stop()
  }

  func current() throws(AWSFailure) -> Settings {
    guard let served = settings.withLock({ $0 }) else { throw AWSFailure("the node is starting or stopping") }
    return served
  }

  /// Calls a service for a function, for example to poll its queue. Request it for each use, so that a revoked grant takes effect.
  /// - Parameter region: nil for `execute_api.region`.
  func caller(for id: FunctionID, service: String, region: String?) throws(AWSFailure) -> ServiceCaller {
    let served: Settings = try current()
    let region: String = region ?? served.configuration.executeAPI.region
    let key: String? = id.origin.isConfigured ? nil : deployers.withLock { $0[id.name] }
    guard id.origin.isConfigured || key != nil else {
      throw AWSFailure("the function \(id.name) does not exist, or must be deployed again before the node calls AWS for it")
    }
    let function: FunctionDefinition? = catalog.read { $0.functions[id.name, from: id.origin]?.current.definition }
    if let function, let subject = RoleSubject(function, deployer: key, in: served.configuration) {
      return try served.directory.caller(of: service, region: region, as: sessions.provider(for: subject))
    }
    if let key, served.configuration.access.deployers[key]?.allows(GrantUse(.awsCredentials)) != true {
      throw AWSFailure(
        "the function \(id.name) may not call AWS; grant `aws_roles` or `aws_credentials: true` under `admin.permissions.\(key)`")
    }
    return try served.directory.caller(of: service, region: region, role: nil)
  }

  /// The function with the variables through which its SDK finds credentials and endpoints.
  /// - Parameters:
  ///   - shared: the variables that every function gets.
  ///   - compiled: the settings of the configuration that the function is prepared for.
  func equipped(
    _ function: FunctionDefinition, isUploaded: Bool, shared: [String: String], in compiled: Settings?
  ) throws -> FunctionDefinition {
    let key: String? = isUploaded ? deployers.withLock { $0[function.name] } : nil
    var result: FunctionDefinition = function
    if let compiled, !isUploaded || key != nil {
      let configuration: Configuration = compiled.configuration
      let subject: RoleSubject? =
        IdentityService.hasOwnCredentials(function, shared: shared) ? nil : RoleSubject(function, deployer: key, in: configuration)
      if subject != nil || key.flatMap({ configuration.access.deployers[$0]?.companion }) != nil {
        result.add(endpoints: compiled.directory.endpointVariables(configuration.executeAPI))
      }
      if let subject {
        result.environment.merge(try openEndpoint().variables(for: subject)) { own, _ in own }
        sessions.expect(subject)
      }
    }
    return try identities.withCredentials(result, isUploaded: isUploaded, shared: shared, in: compiled?.configuration)
  }

  /// The function that the subject reaches with `Invoke` on this node: one of the same stack, file or deployer.
  func sibling(of subject: RoleSubject, named name: String) -> CatalogFunction? {
    guard subject.deployer == nil || deployers.withLock({ $0[name] }) == subject.deployer else { return nil }
    return catalog.read { $0.functions[name, from: subject.id.origin] }.flatMap { $0.remote == nil ? $0 : nil }
  }

  private func openEndpoint() throws -> FunctionEndpoint {
    try endpoint.withLock { stored in
      let running: FunctionEndpoint = try stored ?? FunctionEndpoint(self)
      stored = running
      return running
    }
  }
}

extension ServiceDirectory {
  /// The variables that lead an SDK to the node's endpoints. Empty if those are AWS's own.
  func endpointVariables(_ settings: ExecuteAPISettings) -> [String: String] {
    func url(_ service: ServiceDescription) -> String? {
      (try? endpoint(of: service, region: settings.region)).flatMap { $0.setting == nil ? nil : $0.url }
    }
    let general: String? = url(ServiceDescription(named: "any"))
    var variables: [String: String] = general.map { ["AWS_ENDPOINT_URL": $0] } ?? [:]
    for name in Set(settings.endpoints.keys).union(["dynamodb", "s3", "sqs", "sns", "kinesis", "events"]).subtracting(["", "lambda"]) {
      let service: ServiceDescription = ServiceDescription(named: name)
      if let own = url(service), own != general { variables["AWS_ENDPOINT_URL_" + service.id.uppercased()] = own }
    }
    return variables
  }
}

extension FunctionDefinition {
  /// The endpoints that the function sets itself stay in effect.
  mutating func add(endpoints: [String: String]) {
    if environment["AWS_ENDPOINT_URL"] == nil { environment.merge(endpoints) { own, _ in own } }
  }
}
