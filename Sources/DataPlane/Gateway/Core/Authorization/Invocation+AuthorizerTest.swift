// The event with which `TestInvokeAuthorizer` calls a REST API's Lambda authorizer.
import APIModel
import AWSWire
import Auth
import Runtime
import VTL

extension Invocation {
  /// Nil if the request would get 401 without a call: it lacks an identity source, or its token fails the validation expression.
  public func testEvent(for authorizer: APIDefinition.Authorizer, function: FunctionReference, methodARN: String) -> [UInt8]? {
    guard let settings = try? AuthorizerSettings(authorizer, name: "test", in: .rest) else { return nil }
    var identity: [String] = []
    for source in settings.identity {
      let value: ArraySlice<UInt8>? =
        switch source {
        case .header(let name): field(bytes(name))
        case .query(let name): parameter(bytes(name), in: .querystring)
        case .stageVariable(let name): stageVariable(name)
        case .context(let name): ContextVariable(name).flatMap { context($0) }
        case .cookie: nil
        }
      guard let value, !value.isEmpty else { return nil }
      if let expression = settings.validation, (try? JavaPattern(expression))?.matches(value) != true { return nil }
      identity.append(String(decoding: value, as: UTF8.self))
    }
    return AuthorizerEvent(
      format: authorizer.kind == .token ? .token : .request, function: function, methodARN: methodARN, identity: identity
    )
    .serialized(for: self)
  }
}
