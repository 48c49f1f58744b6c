// Lets `tidegate dev` say why the gateway refused a request.
import Proxy

extension UnsafeMutablePointer where Pointee == Exchange {
  /// The error that the gateway responded with. Nil if the response came from an integration.
  public var gatewayError: (error: GatewayError, reason: String)? {
    invocation?.error.map { ($0, $0.authorizerError ?? $0.message ?? $0.type.message) }
  }
}
