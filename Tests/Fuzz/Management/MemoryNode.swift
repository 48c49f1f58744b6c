// The management services of one node over a store in memory. It serves no API and runs no function.
import APIModel
import AWSWire
import Catalog
import ControlPlane
import Dispatch  // tidy: allow arrow: the services run on threads of their own, and StackEnvironment takes a DispatchGroup
import Proxy
import RecordSimulation  // tidy: allow arrow: it has the disk in memory
import Runtime

struct MemoryNode {
  private struct Runner: FunctionRunner {
    func check(_ function: PackagedFunction, architecture: String, zip: (any ByteSource)?) -> String? { nil }
    func check(layer zip: any ByteSource, digest: String) {}
    func discard(_ function: PackagedFunction) {}
    func invoke(
      _ name: String, from origin: ResourceOrigin, _ request: FunctionRequest, completion: @escaping @Sendable (FunctionEvent) -> Void
    ) { completion(.rejected(.throttled)) }
    func warmCapacity(of name: String, qualifier: String) -> (calls: Int, failure: String?) { (0, nil) }
    func zip(source: String, of definition: FunctionDefinition) -> [UInt8] { Array(source.utf8) }
  }

  private struct Host: GatewayHost {
    let catalog: SharedCatalog = SharedCatalog()

    func parseDocument(_ bytes: [UInt8]) throws -> DefinitionDocument { try DefinitionDocument(file: "", json: bytes) }
    func yaml(_ value: JSONValue) -> [UInt8] { value.serialized() }
    func configuredAPI(_ id: String) -> ConfiguredAPI? { nil }
    func hasTrustStore(_ name: String) -> Bool { true }
    func generateClientCertificate(id: String, seconds: Int) -> (certificate: String, key: String) { ("certificate", "key") }
    func fault(inPolicy text: String) -> String? { nil }
    func faults(in stage: ServedStage) -> [String] { [] }
    func faults(in plan: UsagePlan) -> [String] { [] }
    func refusal(ofStage key: String) -> String? { nil }
    func parseKeys(_ csv: [UInt8], warnings: inout [String]) -> [ImportedKey] {
      [ImportedKey(line: 2, name: "imported", value: String(decoding: csv, as: UTF8.self), isEnabled: true, plans: [])]
    }
    func usage(key: String, plan: String) -> QuotaUsage? { QuotaUsage(used: 1, remaining: 2) }
    func extendQuota(key: String, plan: String, by units: UInt64) {}
    func isSecret(value: String) -> Bool { false }
    func invoke(_ test: TestInvocation, by deployer: Deployer) -> TestInvocation.Outcome { TestInvocation.Outcome() }
  }

  let store: RecordStore
  private let dispatcher: ControlDispatcher
  private let stackOperations: DispatchGroup = DispatchGroup()

  init() {
    do { store = RecordStore(try .inMemory()) } catch { fatalError("the empty store does not open: \(error)") }
    dispatcher = ControlDispatcher(store: store)
    let lambda = LambdaService(runner: Runner(), catalog: SharedCatalog())
    let environment = StackEnvironment(dispatcher: dispatcher, lambda: lambda, operations: stackOperations) { bytes, name in
      try DefinitionDocument(file: name, json: bytes)
    }
    dispatcher.register(APIGatewayService(host: Host()), as: .apigateway)
    dispatcher.register(lambda, as: .lambda)
    dispatcher.register(CloudFormationService(environment), as: .cloudformation)
    dispatcher.register(CodeDeployService(), as: .codedeploy)
    dispatcher.register(S3Service(), as: .s3)
    dispatcher.register(IAMService(), as: .iam)
    dispatcher.register(ParameterService(), as: .ssm)
    dispatcher.register(SchedulerService(catalog: SharedCatalog()), as: .scheduler)
    dispatcher.register(CloudControlService(), as: .cloudcontrolapi)
    dispatcher.register(STSService(), as: .sts)
    dispatcher.register(EventsService(catalog: SharedCatalog()), as: .events)
  }

  /// Returns when the stack operation that the call may have started has ended.
  func call(
    _ service: ServiceName, _ method: String, _ target: String, fields: [(name: String, value: String)], body: [UInt8]
  ) -> LocalResponse {
    var request = SignedRequest(
      method: method, path: String(target.prefix { $0 != "?" }), query: String(target.drop { $0 != "?" }.dropFirst()), fields: fields,
      body: [])
    let scope = AccountScope(account: "000000000000", region: "us-east-1", hostSuffix: "localhost", isSecure: false, port: 80)
    let isUpload: Bool = ControlOperation(ControlCall(request, keyID: "fuzz", scope: scope, store: store), service).isUpload
    request.body = isUpload ? [] : body
    guard let memory = dispatcher.budget.memory.reserveNow(MemoryBudget.baseBytes) else { fatalError("earlier calls hold the budget") }
    let transfer = CallTransfer(
      upload: isUpload ? MemoryBytes(body) : nil, folder: "/tmp", admission: AdmittedBody(bytes: request.body, memory: memory, disk: nil))
    let response = Locked<LocalResponse>(LocalResponse(status: 500))
    let done = DispatchSemaphore(value: 0)
    dispatcher.dispatch(
      request, from: "fuzz", to: service, access: .init(secrets: [:], deployers: ["fuzz"], scope: scope), transfer: transfer
    ) {
      outcome in
      response.withLock { $0 = outcome.response }
      done.signal()
    }
    done.wait()
    stackOperations.wait()
    return response.withLock { $0 }
  }

  func close() {
    dispatcher.close()
    store.replica.close()
  }
}
