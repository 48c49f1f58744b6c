// Issues test tokens under `tidegate dev`. The key is made for the first token and is lost when the process ends.
import APIModel
import Admin
import Auth
import Builds
import Foundation
import Functions
import Gateway
import Proxy
import Runtime

final class TestTokenIssuer: Sendable {
  /// On the listeners of `tidegate dev`. A POST with JSON gets a token.
  static let path: String = "/.tidegate/token"
  /// For the standard attributes that have a format.
  private static let sampleAttributes: [String: JSONValue] = ["phone_number": "+15555550100", "birthdate": "2000-01-01", "updated_at": 0]

  private struct State: Sendable {
    var signer: TokenSigner?
    var stages: [StagePlan] = []
    /// The ids of the local user pools, by logical id.
    var pools: [String: String] = [:]
    /// The attributes that each of those pools requires, by its issuer.
    var requiredAttributes: [String: [String]] = [:]
  }

  private let service: AuthorizerService
  private let state: Locked<State> = Locked(State())
  private let server: LocalServer?
  /// A sign-up waits for triggers, which need the worker.
  private let queue: DispatchQueue = DispatchQueue(label: "pool-users")

  init(service: AuthorizerService, server: LocalServer?) { (self.service, self.server) = (service, server) }

  func serve(_ stages: [StagePlan], of project: DevProject?) {
    state.withLock {
      $0.stages = stages
      $0.pools = project?.pools ?? [:]
      $0.requiredAttributes = project?.requiredAttributes ?? [:]
    }
  }

  /// Only programs on this machine get tokens. A browser sends `Origin` with every POST, so web pages do not.
  func respond(to request: LocalRequest, _ reply: LocalReply) {
    guard request.clientAddress.unmapped.isLoopback, request.field("origin") == nil, request.field("x-forwarded-for") == nil else {
      // `local_only` tells this from the 403 of a node that issues no tokens.
      let refusal: JSONValue = ["message": "Test tokens are issued only to programs on this machine.", "local_only": .bool(true)]
      return reply.send(LocalResponse(status: 403, json: refusal.text() + "\n"))
    }
    guard request.method == "POST", let body = try? JSONValue.parse(request.body.isEmpty ? Array("{}".utf8) : request.body),
      body.objectValue != nil
    else { return reply.send(.message(400, "Send a POST with a JSON object, or run `tidegate token`.")) }
    guard body["user"]?.stringValue != nil else { return reply.send(testToken(body)) }
    // SAFETY: the reply is used only on its worker's thread.
    nonisolated(unsafe) let pending: LocalReply = reply
    queue.async { [self, worker = reply.worker] in
      let response: LocalResponse = userToken(body)
      worker.post { _ in pending.send(response) }
    }
  }

  /// The authorizer's issuer and audience choose the pool and its client.
  private func userToken(_ body: JSONValue) -> LocalResponse {
    let current: State = state.withLock { $0 }
    guard let server, !current.pools.isEmpty else {
      let step: String = "if your code checks tokens itself, declare a pool and its client in a template for `dev --resources`"
      return .message(400, "the application has no local user pool; leave out --user to get a test token, or \(step)")
    }
    var (token, wanted): (TestToken, JSONValue) = (TestToken(), .null)
    token.authorizer = body["authorizer"]?.stringValue
    do throws(TestToken.Failure) { wanted = try token.claims(for: current.stages, now: SystemTime().wall()) } catch {
      if token.authorizer != nil { return refusal(of: token, error) }
    }
    let implied: String? = current.pools.values.first { current.pools.count == 1 || wanted["iss"]?.stringValue?.hasSuffix($0) == true }
    guard let pool = (body["pool"]?.stringValue).map({ current.pools[$0] }) ?? implied else {
      return .message(400, "choose a user pool with --pool: \(current.pools.keys.sorted().joined(separator: ", "))")
    }
    do throws(FunctionError) {
      return AdminViews.response(try server.call("token", body.setting("pool", .string(pool)).setting("client", wanted["aud"] ?? "")))
    } catch { return .message(400, error.description) }
  }

  private func testToken(_ body: JSONValue) -> LocalResponse {
    var token = TestToken()
    token.authorizer = body["authorizer"]?.stringValue
    token.scopes = body["scopes"]?.arrayValue?.compactMap(\.stringValue) ?? []
    token.claims = body["claims"]?.objectValue ?? []
    if let seconds = body["expires_in"]?.intValue { token.lifetimeSeconds = min(max(seconds, -1_000_000_000), 1_000_000_000) }
    do throws(TestToken.Failure) {
      let current: State = state.withLock { $0 }
      var claims: JSONValue = try token.claims(for: current.stages, now: SystemTime().wall())
      let required: [String] = claims["token_use"] == "id" ? current.requiredAttributes[claims["iss"]?.stringValue ?? ""] ?? [] : []
      for name in required where claims[name] == .none {
        claims = claims.setting(name, TestTokenIssuer.sampleAttributes[name] ?? "test-user")
      }
      guard let text = signer?.token(claims: claims) else { return .message(500, "OpenSSL cannot sign the token.") }
      return AdminViews.response(["token": .string(text)])
    } catch { return refusal(of: token, error) }
  }

  /// A served authorizer lacks claims only if it has no issuer.
  private func refusal(of token: TestToken, _ failure: TestToken.Failure) -> LocalResponse {
    let names: [String] = TestToken.authorizers(in: state.withLock { $0.stages })
    if names.isEmpty {
      let step: String = "if `dev` lists a protected route with 501, correct that first"
      return .message(400, "\(failure.message); a Lambda authorizer needs the application's own credentials; \(step)")
    }
    guard let name = token.authorizer ?? (names.count == 1 ? names.first : nil), names.contains(name) else {
      return .message(400, failure.message)
    }
    let example: String = "arn:aws:cognito-idp:us-east-1:000000000000:userpool/us-east-1_example"
    return .message(400, "the authorizer \(name) has no valid user pool, so it accepts no token; give it an ARN such as \(example)")
  }

  private var signer: TokenSigner? {
    state.withLock { state in
      if state.signer == nil, let made = TokenSigner(keyID: TestToken.keyID), let keys = KeySet(json: made.keySet.serialized()) {
        service.trustTestKeys(keys)
        state.signer = made
      }
      return state.signer
    }
  }
}
