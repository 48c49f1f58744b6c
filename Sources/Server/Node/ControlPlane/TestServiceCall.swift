// Signs and sends the AWS service call of a `TestInvokeMethod`, blocking the call's own thread.
import AWSWire
import Dispatch
import Gateway
import Runtime

enum TestServiceCall {
  static func send(_ request: BackendRequest, to service: ServicePlan, timeout: UInt64) throws(AWSFailure) -> StageAnswer {
    let credentials: AWSCredentials = try credentials(of: service.signer, timeout: timeout)
    var signed: BackendRequest = request
    signed.head = service.signer.sign(request.head, body: request.body, at: SystemTime().wall(), with: credentials) ?? request.head
    let text: BackendRequestText = BackendRequestText(signed)
    // The client writes these three itself.
    let fields: [(name: String, value: String)] = TestInvoker.pairs(text.fields).filter {
      !["host", "content-length", "user-agent"].contains($0.name.lowercased())
    }
    let client: HTTPClient = HTTPClient(trustPath: service.endpoint.trustPath)
    defer { client.shutdown() }
    let url: String = (service.endpoint.isSecure ? "https://" : "http://") + service.endpoint.authority + text.target
    let response: HTTPClient.Response = try client.sendAndWait(
      HTTPClient.Request(method: text.method, url: url, fields: fields, body: Array(request.body), timeout: .nanoseconds(timeout)))
    let translated: [UInt8]? = request.translation?.response(
      response.body, status: response.status, requestID: response.field("x-amzn-requestid") ?? "")
    let received: [MessageField] = response.fields.filter { $0.name != "transfer-encoding" }.map { MessageField($0.name, $0.value) }
    return StageAnswer(status: response.status, fields: received, body: (translated ?? response.body)[...])
  }

  private static func credentials(of signer: ServiceSigner, timeout: UInt64) throws(AWSFailure) -> AWSCredentials {
    let outcome: Locked<Result<AWSCredentials, AWSFailure>> = Locked(.failure(AWSFailure("no AWS credentials arrived in time")))
    let done: DispatchSemaphore = DispatchSemaphore(value: 0)
    signer.credentials { result in
      outcome.withLock { $0 = result }
      done.signal()
    }
    _ = done.wait(timeout: .now() + .nanoseconds(Int(timeout)))
    return try outcome.withLock { $0 }.get()
  }
}
