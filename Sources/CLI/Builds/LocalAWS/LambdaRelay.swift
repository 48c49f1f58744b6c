// Takes Lambda calls and reads of APIs from the user's own processes, and passes them to the node with a deployer's key.
import AWSWire
import Admin
import Foundation
import Proxy
import Runtime

/// Functions sign with their roles' keys, which the management APIs do not accept.
public final class LambdaRelay: Sendable {
  /// On the listeners of `tidegate dev`.
  public static let path: String = "/.tidegate/lambda"

  private let client: HTTPClient = HTTPClient()
  private let authority: String
  private let secret: String
  private let region: String

  public init(adminPort: UInt16, secret: String, region: String) {
    (authority, self.secret, self.region) = ("127.0.0.1:\(adminPort)", secret, region)
  }

  public func relay(_ request: LocalRequest, _ reply: LocalReply) {
    guard request.field("origin") == nil, request.field("x-forwarded-for") == nil else {
      return reply.send(.message(403, "Only programs on this machine can call functions directly."))
    }
    // The functions of files have no versions, so every qualifier means the current code.
    let qualified: String = #"^(.*/functions/(?:arn.*(?::|%3A)function(?::|%3A))?+[\w-]+)(?::|%3A)(?:%24)?[\w$-]+(?=/invocations$)"#
    let path: String = request.path.dropFirst(LambdaRelay.path.count).replacingOccurrences(
      of: qualified, with: "$1", options: .regularExpression)
    let isInvocation: Bool = path.hasSuffix("/invocations")
    let service: String = ["/restapis/", "/v2/apis/"].contains(where: path.hasPrefix) ? "apigateway" : "lambda"
    guard request.method == "GET" || service == "lambda" && isInvocation else {
      return reply.send(.message(403, "Under `tidegate dev`, functions and APIs can be called and read, but not changed."))
    }
    var fields: [(name: String, value: String)] = request.fields.filter {
      ["accept", "x-amz-invocation-type", "x-amz-client-context", "x-amz-log-type", "x-amzn-trace-id"].contains($0.name.lowercased())
    }
    let signed = SignedRequest(
      method: request.method, path: path, query: isInvocation ? "" : request.query, fields: fields + [("Host", authority)],
      body: request.body)
    fields += SignatureV4().sign(signed, keyID: "dev", secret: secret, region: region, service: service, at: SystemTime().wall())
    let url: String = "http://" + authority + (isInvocation ? path[...] : request.target.dropFirst(LambdaRelay.path.count))
    let call = HTTPClient.Request(
      method: request.method, url: url, fields: fields, body: request.body, timeout: .seconds(910), bodyBytesMax: 8 << 20)
    // SAFETY: the reply is used only on its worker's thread.
    nonisolated(unsafe) let pending: LocalReply = reply
    client.send(call) { [worker = reply.worker] result in
      let response: LocalResponse
      switch result {
      case .success(let given):
        let kept = given.fields.filter { $0.name.hasPrefix("x-amz") || $0.name == "content-type" }
        response = LocalResponse(status: given.status, fields: kept, body: given.body)
      case .failure(let error): response = .message(502, error.description)
      }
      worker.post { _ in pending.send(response) }
    }
  }
}
