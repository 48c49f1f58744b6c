// Gives the API Gateway service what it needs of this node: its parsers, the APIs of its configuration, quotas and backends.
import ACME
import APIKeys
import APIModel
import Admin
import Auth
import Catalog
import Config
import ControlPlane
import Dispatch
import Foundation
import Gateway
import Runtime

final class NodeGatewayHost: GatewayHost {
  private static let environmentSecrets: [String] = ProcessInfo.processInfo.environment.filter { SecretName.matches($0.key) }.map(\.value)

  let deployers: NodeDeployerHost
  private let server: ServerState
  private let managed: ManagedAPIs
  private let invoker: TestInvoker
  private let configuration: Locked<Configuration?> = Locked(nil)
  private let started: WallTime = SystemTime().wall()

  init(server: ServerState, managed: ManagedAPIs, invoker: TestInvoker) {
    self.server = server
    self.managed = managed
    self.invoker = invoker
    deployers = NodeDeployerHost(server: server)
  }

  func serves(_ compiled: CompiledConfiguration) {
    deployers.serves(compiled)
    configuration.withLock { [next = compiled.node.configuration] in $0 = next }
  }

  func parseDocument(_ bytes: [UInt8]) throws -> DefinitionDocument { try DefinitionFile.document(bytes, file: "") }

  func yaml(_ value: JSONValue) throws -> [UInt8] { Array(try YAMLOutput.text(value).utf8) }

  var catalog: SharedCatalog { server.catalog }

  func configuredAPI(_ id: String) -> ConfiguredAPI? {
    let deployments: DeploymentService = server.deploymentService
    guard let digest = deployments.state.withLock({ $0.published[id] }) else {
      return catalog.read { $0.sites.apis[id]?.value }.flatMap(plain)
    }
    guard let revision = deployments.store.revision(digest), let api = try? APISettings(portable: revision.settings),
      let settings = api.document, let bytes = revision.documents.first,
      let source = try? DefinitionFile.read(bytes, file: id, api.flavour, settings.basePath)
    else { return nil }
    var definition: APIDefinition = source.imported.partialDefinition
    if !api.name.isEmpty { definition.name = api.name }
    let protected: [(api: String, stage: String, webACL: String)] = server.controlPlane.firewall.configuredStages
    let stages: [StageDefinition] = api.stages.map { given in
      var stage = StageDefinition(name: given.name)
      stage.webACL = protected.first { $0.api == id && $0.stage == given.name }.map { .arn($0.webACL) }
      for variable in given.variables { stage.variables[variable.name] = variable.value }
      return stage
    }
    let milliseconds: UInt64? = deployments.state.withLock { $0.ledger[id].ruling?.milliseconds }
    return ConfiguredAPI(
      definition: definition, deploymentID: FiledAPI.digits(source.digest, count: 6),
      deployedAt: milliseconds.map { WallTime(nanoseconds: $0 * 1_000_000) } ?? started,
      stages: stages.isEmpty ? [StageDefinition(name: "$default")] : stages)
  }

  /// Only the route keys: upstreams have no form in AWS's API.
  private func plain(_ api: CatalogAPI) -> ConfiguredAPI? {
    guard let keys = api.routeKeys else { return nil }
    var definition = APIDefinition(kind: .http, name: api.name)
    definition.routes = Set(keys).sorted().compactMap { try? RouteKey($0) }.map { .init(key: $0, operation: .init()) }
    return ConfiguredAPI(definition: definition, deploymentID: "config", deployedAt: started, stages: [StageDefinition(name: "$default")])
  }

  func isSecret(value: String) -> Bool {
    let secrets: [String] = NodeGatewayHost.environmentSecrets + (configuration.withLock { $0 }?.secrets ?? [])
    // Shorter values would match by chance.
    return secrets.contains { $0.count >= 8 && value.contains($0) }
  }

  /// The stages and APIs whose deployed state this node does not serve.
  var refusedDeployments: [String] {
    server.deploymentService.state.withLock { $0.refused }.map { id, refusal in
      id.contains("/")
        ? "the stage \(id) is not served as it is stored: \(refusal.reason)"
        : "the API \(id) is not served as it is deployed; `tidegate deployments` shows why"
    }.sorted()
  }

  func hasTrustStore(_ name: String) -> Bool { configuration.withLock { $0 }?.access.trustStores[name] != nil }

  func generateClientCertificate(id: String, seconds: Int) throws -> (certificate: String, key: String) {
    let pem: String = try X509Documents.clientCertificate(id: id, seconds: seconds)
    let end: String.Index = pem.firstRange(of: "-----END CERTIFICATE-----\n")?.upperBound ?? pem.startIndex
    return (String(pem[..<end]), String(pem[end...]))
  }

  func fault(inPolicy text: String) -> String? {
    do throws(PolicyError) {
      _ = try PolicyDocument(json: .string(text), kind: .resource, name: "policy", apiARN: "arn:aws:execute-api:*:*:*")
    } catch { return error.message }
    return nil
  }

  func faults(in stage: ServedStage) -> [String] { stage.faults }

  func faults(in plan: UsagePlan) -> [String] { plan.faults }

  func refusal(ofStage key: String) -> String? {
    let id: String = String(key.dropFirst(RecordKey.stages.count))
    let refusal: DeploymentService.Refusal? = server.deploymentService.state.withLock { $0.refused[id] }
    return refusal?.digest == managed.digest(ofStage: id) ? refusal?.reason : nil
  }

  func parseKeys(_ csv: [UInt8], warnings: inout [String]) throws -> [ImportedKey] {
    do throws(KeyRefusal) {
      let file: (rows: [ImportedKey], warnings: [String]) = try KeyCSV.read(csv, storesDescriptions: true)
      warnings += file.warnings
      return file.rows
    } catch { throw ControlError.badRequest(error.message) }
  }

  func usage(key: String, plan: String) -> QuotaUsage? {
    server.usage(ofKey: key)?.first { $0.quota.plan == plan }.map { QuotaUsage(used: $0.used, remaining: $0.left) }
  }

  func extendQuota(key: String, plan: String, by units: UInt64) throws {
    guard let usage = server.addUsage(units, key: key, plan: plan) else {
      throw ControlError.badRequest("The Usage Plan has no quota")
    }
    let isDurable = Locked<Bool>(false)
    let confirmed = DispatchSemaphore(value: 0)
    server.confirmUsage(of: usage.quota) { receipt in
      isDurable.withLock { $0 = receipt.isDurable }
      confirmed.signal()
    }
    _ = confirmed.wait(timeout: .now() + .seconds(15))
    guard isDurable.withLock({ $0 }) else { throw ControlError.unavailable("The quota is extended, but a restart would undo it.") }
  }

  func invoke(_ test: TestInvocation, by deployer: Deployer) throws -> TestInvocation.Outcome {
    guard let configuration = configuration.withLock({ $0 }) else { throw ControlError.unavailable("The node is starting.") }
    // A test skips the method's authorization.
    if let use = deployers.review?.reserved.missingGrant(forAPI: test.apiID, of: deployer) {
      throw deployer.refusal(to: "test the API \(test.apiID) of the configuration", needs: [use])
    }
    return try invoker.invoke(test, under: deployers.stageGuard(for: deployer), configuration, server: server)
  }
}
