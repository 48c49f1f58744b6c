// Runs the real operations of one stack on a store in memory, and lets their transactions fail.
import APIModel
import AWSWire
import Catalog
import Dispatch
import RecordSimulation
import Runtime
import Testing

@testable import ControlPlane

final class SimulatedStack {
  private struct Runner: FunctionRunner {
    func check(_ function: PackagedFunction, architecture: String, zip: (any ByteSource)?) -> String? { nil }
    func check(layer zip: any ByteSource, digest: String) {}
    func discard(_ function: PackagedFunction) {}
    func invoke(
      _ name: String, from origin: ResourceOrigin, _ request: FunctionRequest, completion: @escaping @Sendable (FunctionEvent) -> Void
    ) { completion(.rejected(.throttled)) }
    func warmCapacity(of name: String, qualifier: String) -> (calls: Int, failure: String?) { (0, nil) }
    func zip(source: String, of definition: FunctionDefinition) -> [UInt8] { Array("PK\(source)".utf8) }
  }

  private struct Host: GatewayHost {
    let catalog: SharedCatalog = SharedCatalog()

    func parseDocument(_ bytes: [UInt8]) throws -> DefinitionDocument { try DefinitionDocument(file: "", json: bytes) }
    func yaml(_ value: JSONValue) -> [UInt8] { value.serialized() }
    func configuredAPI(_ id: String) -> ConfiguredAPI? { nil }
    func hasTrustStore(_ name: String) -> Bool { true }
    func fault(inPolicy text: String) -> String? { nil }
    func faults(in stage: ServedStage) -> [String] { [] }
    func faults(in plan: UsagePlan) -> [String] { [] }
    func refusal(ofStage key: String) -> String? { nil }
    func parseKeys(_ csv: [UInt8], warnings: inout [String]) -> [ImportedKey] { [] }
    func usage(key: String, plan: String) -> QuotaUsage? { QuotaUsage(used: 1, remaining: 2) }
    func extendQuota(key: String, plan: String, by units: UInt64) {}
    func generateClientCertificate(id: String, seconds: Int) -> (certificate: String, key: String) { ("certificate", "key") }
    func isSecret(value: String) -> Bool { false }
    func invoke(_ test: TestInvocation, by deployer: Deployer) -> TestInvocation.Outcome { TestInvocation.Outcome() }
  }

  let store: RecordStore
  private let environment: StackEnvironment
  private let service: CloudFormationService
  /// While the test holds it, the service's own runner leaves the operations alone.
  private let lease: HeldLease

  init() throws {
    let store = RecordStore(try .inMemory())
    self.store = store
    lease = try #require(try store.acquireLease(StackRecord.prefix + "s"))
    let lambda = LambdaService(runner: Runner(), catalog: SharedCatalog())
    environment = StackEnvironment(dispatcher: ControlDispatcher(store: store), lambda: lambda, operations: DispatchGroup()) {
      try DefinitionDocument(file: $1, json: $0)
    }
    service = CloudFormationService(environment)
    environment.dispatcher.register(APIGatewayService(host: Host()), as: .apigateway)
  }

  deinit {
    environment.dispatcher.close()
    store.replica.close()
  }

  /// - Parameter errors: by the number of the change to a resource, counted from 0 over all attempts. That change is not stored.
  /// - Returns: the stack, unless it was deleted.
  func run(_ action: String, _ template: JSONValue = .null, errors: [Int: ControlError]) throws -> StackRecord? {
    let form = "Action=\(action)&StackName=s&TemplateBody=\(StackClient.segment(template.text()))"
    let scope = AccountScope(account: "000000000000", region: "us-east-1", hostSuffix: "localhost", isSecure: false, port: 80)
    let request = SignedRequest(method: "POST", path: "/", query: "", fields: [], body: Array(form.utf8))
    _ = try service.handle(ControlCall(request, keyID: "test", scope: scope, store: store))
    environment.operations.wait()
    let changes = Locked(0)
    let failing = store.fenced(by: lease) { transaction in
      let number = changes.withLock { exchange(&$0, with: $0 + 1) }
      guard let error = errors[number] else { return }
      let isCommitted = try StackRecord("s", in: transaction)?.steps?.obsolete != nil
      if error.isTransient || !isCommitted { throw error }
    }
    while let order = try store.read(StackOrder.prefix + "s"), let stack = try StackRecord("s", in: store) {
      do {
        try StackOperation(StackOrder(json: order), StackJournal(stack, store: failing, lease: lease), environment).run()
      } catch let error as ControlError where error.isTransient {}
    }
    return try StackRecord("s", in: store)
  }
}
