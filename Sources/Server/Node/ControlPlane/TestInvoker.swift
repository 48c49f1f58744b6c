// Carries out `TestInvokeMethod` and `TestInvokeAuthorizer`: compiles one method on the main thread, then maps the request, calls the
// backend and maps the response.
import APIModel
import AWSWire
import Auth
import Catalog
import Config
import ControlPlane
import Dispatch
import Gateway
import Proxy
import Runtime

final class TestInvoker: Sendable {
  private typealias Compilation = @Sendable (ServingProcess) -> Void

  private static let compileTimeout: DispatchTimeInterval = .seconds(10)
  /// AWS's test leaves out the headers that its front end adds.
  private static let frontEndHeaders: Set<String> = ["x-amzn-requestid", "x-amz-apigw-id", "apigw-requestid"]

  private let compilations: Locked<[Compilation]> = Locked([])

  /// On the main thread, which owns the functions.
  func compileWaiting(_ process: ServingProcess) {
    let waiting: [Compilation] = compilations.withLock { waiting in
      defer { waiting = [] }
      return waiting
    }
    for compile in waiting { compile(process) }
  }

  func invoke(
    _ test: TestInvocation, under stageGuard: StageGuard, _ configuration: Configuration, server: ServerState
  ) throws -> TestInvocation.Outcome {
    let plan: StagePlan = try compile(test, stageGuard, server)
    let sites = DeployedSites(apis: [DeployedAPI(name: plan.identity.apiName, hosts: [], stages: [DeployedStage(plan)])])
    guard
      let request = try? RequestText(
        method: test.method, target: "/" + test.stage.name + test.target, host: "testPrefix.testDomainName",
        fields: test.request.fields.map { MessageField($0.name, $0.value) }), case .stage(let match) = sites.match(request, at: 0, draw: 0)
    else { throw ControlError.badRequest("The method, the path or the headers do not make a valid HTTP request") }
    var random = SeededRandom.fromSystem()
    let origin = RequestOrigin(
      id: (random.next(), random.next()), trace: (random.next(), random.next()), time: SystemTime().wall(), client: "test-invoke-source-ip",
      port: 443, isSecure: true)
    let invocation: Invocation = match.invocation(request, origin)
    invocation.body = test.request.body[...]
    if let authorizer = test.authorizer { return authorize(invocation, by: authorizer, server) }
    var outcome = TestInvocation.Outcome()
    (outcome.pathParameters, outcome.query) = (TestInvoker.pairs(invocation.pathParameters), TestInvoker.pairs(invocation.query))
    let answer: StageAnswer
    switch invocation.begin() {
    case .answer(let own): answer = own
    case .send(let sent):
      let start: MonotonicTime = SystemTime().monotonic()
      do throws(BackendFailure) {
        let response: StageAnswer = try call(
          sent, invocation, presenting: test.clientCertificate, stageGuard, configuration, server, &outcome)
        let message = TestInvocation.Message(fields: TestInvoker.pairs(response.fields), body: Array(response.body))
        outcome.received = (response.status, SystemTime().monotonic().nanoseconds(since: start) / 1_000_000, message)
        answer = invocation.answer(toWhole: response)
      } catch { answer = invocation.answer(toFailure: error.reason) }
    }
    let fields: [(name: String, value: String)] = TestInvoker.pairs(answer.fields)
    outcome.requestID = fields.first { $0.name.lowercased() == "x-amzn-requestid" }?.value ?? ControlCall.randomUUID()
    outcome.failure =
      invocation.operation?.summary.unavailableReason.map { "Execution failed due to configuration error: \($0)" }
      ?? invocation.failureDescription
    let hidden: Set<String> = TestInvoker.frontEndHeaders.union(outcome.failure == nil ? [] : ["content-type"])
    (outcome.status, outcome.response) = (
      answer.status, .init(fields: fields.filter { !hidden.contains($0.name.lowercased()) }, body: Array(answer.body))
    )
    return outcome
  }

  private func authorize(_ invocation: Invocation, by authorizer: APIDefinition.Authorizer, _ server: ServerState) -> TestInvocation.Outcome
  {
    var outcome: TestInvocation.Outcome = TestInvocation.Outcome()
    outcome.requestID = ControlCall.randomUUID()
    guard let integration = invocation.operation?.integration, let function = integration.function, let invoker = function.invoker else {
      outcome.failure = invocation.operation?.summary.unavailableReason ?? "the stage variables do not give a valid function name"
      return outcome
    }
    let identity: StageIdentity = invocation.stage.identity
    let arn: String = "arn:aws:execute-api:\(identity.region):\(identity.accountID):\(identity.apiID)/\(identity.stage)/GET/"
    guard let event = invocation.testEvent(for: authorizer, function: function.reference, methodARN: arn) else {
      (outcome.status, outcome.failure) = (401, "Unauthorized request: an identity source is missing or not valid")
      return outcome
    }
    var request: FunctionRequest = FunctionRequest(payload: event)
    request.qualifier = function.reference.qualifier
    let response: StageAnswer
    do throws(BackendFailure) { response = try call(invoker, request, timeout: integration.timeout, server) } catch {
      outcome.failure = error.reason
      return outcome
    }
    outcome.response.body = Array(response.body)
    let isFunctionError: Bool = TestInvoker.pairs(response.fields).contains { $0.name == "X-Amz-Function-Error" }
    do throws(AuthorizerOutput.Failure) {
      _ = try AuthorizerOutput(payload: outcome.response.body, isFunctionError: isFunctionError, isSimple: false, isFlat: true)
      outcome.status = 0
    } catch {
      (outcome.status, outcome.failure) = if case .invalid(let reason) = error { (500, reason) } else { (401, "Unauthorized request") }
    }
    return outcome
  }

  static func pairs(_ fields: [MessageField]) -> [(name: String, value: String)] {
    fields.map { (String(decoding: $0.name, as: UTF8.self), String(decoding: $0.value, as: UTF8.self)) }
  }

  private func compile(_ test: TestInvocation, _ stageGuard: StageGuard, _ server: ServerState) throws -> StagePlan {
    let result = Locked<Result<StagePlan, ControlError>>(.failure(.unavailable("The node is busy. Try again.")))
    let done = DispatchSemaphore(value: 0)
    compilations.withLock { waiting in
      waiting.append { process in
        let compiled: Result<StagePlan, ControlError> = TestInvoker.compile(test, stageGuard, in: process)
        result.withLock { $0 = compiled }
        done.signal()
      }
    }
    server.wish(.deployments)
    _ = done.wait(timeout: .now() + TestInvoker.compileTimeout)
    return try result.withLock { $0 }.get()
  }

  private static func compile(
    _ test: TestInvocation, _ stageGuard: StageGuard, in process: ServingProcess
  ) -> Result<StagePlan, ControlError> {
    let node: CompiledNode = process.current.node
    let shared: ExecuteAPISettings = node.configuration.executeAPI
    let review: StageReview = StageReview(stageGuard)
    let directory = FunctionDirectory(process.compiler.functions, table: node.functions, review: review)
    var compiler = APICompiler(shared: shared, pools: Set(node.catalog.orderedUpstreams.map(\.name)), functions: directory.resolver)
    (compiler.isManaged, compiler.review) = (true, review.blockedOperations)
    compiler.services = process.compiler.functions.services(for: shared)
    let identity = compiler.identity(apiID: test.apiID, apiName: test.definition.name, stage: test.stage.name, deploymentID: "test")
    do throws(StageCompileFaults) {
      let plan: StagePlan = try compiler.compile(test.stage, of: test.definition, identity)
      guard let deployer = stageGuard.deployer, !review.missing.isEmpty else { return .success(plan) }
      return .failure(deployer.refusal(to: "call this backend", needs: review.missing))
    } catch { return .failure(.badRequest(error.faults.map(\.message).joined(separator: "; "))) }
  }

  private struct BackendFailure: Error {
    let reason: String
  }

  private func call(
    _ sent: BackendRequest, _ invocation: Invocation, presenting certificate: PEMCertificate?, _ stageGuard: StageGuard,
    _ configuration: Configuration, _ server: ServerState,
    _ outcome: inout TestInvocation.Outcome
  ) throws(BackendFailure) -> StageAnswer {
    guard let integration = invocation.operation?.integration else { throw BackendFailure(reason: "the path matches no method") }
    if let request = sent.function, let invoker = integration.function?.invoker {
      outcome.sent = ("function \(integration.function?.reference.name ?? "")", .init(fields: [], body: request.payload))
      if request.mode == .streamed {
        throw BackendFailure(reason: "a test cannot stream a function's response; deploy the API and call its stage")
      }
      return try call(invoker, request, timeout: integration.timeout, server)
    }
    guard let backend = integration.backend.map({ invocation.stage.backends[$0] }) else {
      throw BackendFailure(reason: "the integration has no backend that can be called")
    }
    let text = BackendRequestText(sent)
    let fields: [(name: String, value: String)] = TestInvoker.pairs(text.fields).filter {
      !["host", "content-length"].contains($0.name.lowercased())
    }
    var url: String = text.url(of: backend)
    outcome.sent = (url, .init(fields: fields, body: Array(sent.body)))
    if let service = integration.service {
      do throws(AWSFailure) { return try TestServiceCall.send(sent, to: service, timeout: integration.timeout) } catch {
        throw BackendFailure(reason: error.description)
      }
    }
    if case .pool(let name) = backend {
      guard let upstream = configuration.upstreams.first(where: { $0.name == name }),
        case .host(let address)? = upstream.endpoints.first?.address
      else {
        throw BackendFailure(reason: "a test needs the upstream \(name) to list an endpoint by its address")
      }
      url = "\(upstream.tls == nil ? "http" : "https")://\(address)\(text.target)"
    }
    let denied: [AddressRange] = if case .server(let target) = backend { stageGuard.deniedAddresses(port: target.port) } else { [] }
    var tls = TLSClientOptions(certificate: certificate.map { TLSCertificateFiles(name: $0.name, pem: $0.pem) })
    if case .server(let target) = backend { tls.verify = !target.skipsVerification }
    let client = HTTPClient(tls: tls, denying: denied)
    defer { client.shutdown() }
    do throws(AWSFailure) {
      let response: HTTPClient.Response = try client.sendAndWait(
        HTTPClient.Request(
          method: text.method, url: url, fields: fields, body: Array(sent.body), timeout: .nanoseconds(integration.timeout),
          bodyBytesMax: configuration.executeAPI.payloadBytesMax))
      let received: [MessageField] = response.fields.filter { $0.name != "transfer-encoding" }.map { MessageField($0.name, $0.value) }
      return StageAnswer(status: response.status, fields: received, body: response.body[...])
    } catch { throw BackendFailure(reason: "\(error)") }
  }

  private func call(
    _ invoker: any FunctionInvoker, _ request: FunctionRequest, timeout: UInt64, _ server: ServerState
  ) throws(BackendFailure) -> StageAnswer {
    let last = Locked<FunctionEvent?>(nil)
    let done = DispatchSemaphore(value: 0)
    server.control.post { worker in
      let call: any FunctionCall = invoker.invoke(request, on: worker) { event in
        last.withLock { $0 = event }
        done.signal()
      }
      _ = worker.after(timeout) { call.cancel() }
    }
    _ = done.wait(timeout: .now() + .nanoseconds(Int(timeout)))
    switch last.withLock({ $0 }) {
    case .completed(let result): return StageAnswer(result)
    case .rejected(let rejection): throw BackendFailure(reason: "the function was not called: \(rejection)")
    case nil, .streamBegan, .streamData, .streamEnded: throw BackendFailure(reason: "the function did not respond in time")
    }
  }
}
