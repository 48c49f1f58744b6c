// Issues test tokens under `tidegate dev`. The key is made for the first token and is lost when the process ends.
import Admin
import Auth
import Gateway
import Proxy
import Runtime

final class TestTokenIssuer: Sendable {
  /// On the listeners of `tidegate dev`. A POST with JSON gets a token.
  static let path: String = "/.tidegate/token"

  private struct State: Sendable {
    var signer: TokenSigner?
    var stages: [StagePlan] = []
  }

  private let service: AuthorizerService
  private let state: Locked<State> = Locked(State())

  init(service: AuthorizerService) { self.service = service }

  func serve(_ stages: [StagePlan]) { state.withLock { $0.stages = stages } }

  /// Only programs on this machine get tokens. A browser sends `Origin` with every POST, so web pages do not.
  func respond(to request: LocalRequest) -> LocalResponse {
    guard request.clientAddress.unmapped.isLoopback, request.field("origin") == nil, request.field("x-forwarded-for") == nil else {
      return .message(403, "Test tokens are issued only to programs on this machine.")
    }
    guard request.method == "POST", let body = try? JSONValue.parse(request.body.isEmpty ? Array("{}".utf8) : request.body),
      body.objectValue != nil
    else { return .message(400, "Send a POST with a JSON object, or run `tidegate token`.") }
    var token = TestToken()
    token.authorizer = body["authorizer"]?.stringValue
    token.scopes = body["scopes"]?.arrayValue?.compactMap(\.stringValue) ?? []
    token.claims = body["claims"]?.objectValue ?? []
    if let seconds = body["expires_in"]?.intValue { token.lifetimeSeconds = min(max(seconds, -1_000_000_000), 1_000_000_000) }
    do throws(TestToken.Failure) {
      let claims: JSONValue = try token.claims(for: state.withLock { $0.stages }, now: SystemTime().wall())
      guard let text = signer?.token(claims: claims) else { return .message(500, "OpenSSL cannot sign the token.") }
      return AdminViews.response(["token": .string(text)])
    } catch { return .message(400, error.message) }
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
