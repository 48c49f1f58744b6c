// Owns an error of the gateway as a value, from its cause to the response table.
import APIModel
import Runtime

/// What went wrong with a request to a REST API.
public struct GatewayError: Error, Equatable, Sendable {
  public var type: GatewayResponseType
  /// Nil for the type's own message.
  public var message: String?
  /// What request validation found, for `$context.error.validationErrorString`.
  public var validationErrors: String?
  /// The status where the service deviates from the type's, as for an integration that cannot be called: 500 and not 504.
  public var status: Int?
  /// The value of `x-amzn-ErrorType`, if it is not the type's.
  public var errorType: String?
  /// Whether an HTTP API responds with `403 Forbidden`, whatever the type.
  public var isForbidden: Bool = false
  /// Whether a valid token was refused for its scopes.
  public var lacksScope: Bool = false
  /// Headers for the response, such as `WWW-Authenticate`. A gateway response's own headers take precedence.
  public var headers: [MessageField]
  /// Why an authorizer refused the request, for `$context.authorizer.error`.
  var authorizerError: String?
  /// Why another check refused the request, or a mapping failed. It is for operators, never for the client.
  var cause: String?

  public init(
    _ type: GatewayResponseType, message: String? = nil, validationErrors: String? = nil, status: Int? = nil, headers: [MessageField] = []
  ) {
    self.headers = headers
    self.type = type
    self.message = message
    self.validationErrors = validationErrors
    self.status = status
  }

  /// The error of a mapping that failed; `inRequest` where the client's message was at fault and not the backend's.
  public init(_ failure: MappingFailure, inRequest: Bool) {
    switch failure {
    case .invalidJSON where inRequest: self.init(.default4XX, message: "Invalid JSON in request body", status: 400)
    case .invalidJSON: self.init(.default5XX, status: 500)
    case .refusedHeader(let name): self = .refusedHeader(name)
    case .tooLong: self = .mappedValuesTooLong
    case .invalidStatus: self = .invalidMappedStatus
    }
  }
}

/// A request and what went wrong with it: the scope of gateway responses.
struct ErrorScope<Base: MappingScope>: MappingScope {
  let base: Base
  let error: GatewayError

  var fields: [MessageField] { base.fields }
  var query: [MessageField] { base.query }
  var pathParameters: [MessageField] { base.pathParameters }
  var path: ArraySlice<UInt8> { base.path }
  var body: ArraySlice<UInt8> { base.body }

  /// `error.messageString` is the message in the quotes and escapes of JSON.
  func context(_ variable: ContextVariable) -> ArraySlice<UInt8>? {
    switch variable.name {
    case "error.message": Array((error.message ?? error.type.message).utf8)[...]
    // AWS gives no message when an authorizer fails.
    case "error.messageString" where error.type == .authorizerConfigurationError && error.message == nil: Array("null".utf8)[...]
    case "error.messageString": JSONValue.string(error.message ?? error.type.message).serialized()[...]
    case "error.responseType": Array(error.type.rawValue.utf8)[...]
    case "error.validationErrorString": error.validationErrors.map { Array($0.utf8)[...] }
    default: base.context(variable)
    }
  }

  func requires(header name: ArraySlice<UInt8>) -> Bool { base.requires(header: name) }
  func stageVariable(_ name: String) -> ArraySlice<UInt8>? { base.stageVariable(name) }
}
