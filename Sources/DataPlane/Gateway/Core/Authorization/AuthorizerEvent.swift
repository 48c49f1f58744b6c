// The events of Lambda authorizers (API Gateway developer guide, "Input to an API Gateway Lambda authorizer" and "Payload format version").
// A REQUEST event is the proxy event of the same format, without the body and with a few more members.
import AWSWire
import Auth
import Runtime

struct AuthorizerEvent {
  let format: AuthorizerSettings.Function.Event
  let function: FunctionReference
  let methodARN: String
  /// The values of the identity sources.
  let identity: [String]

  /// Format 1.0 has empty maps here, where a proxy event has null.
  private static let maps: Set<String> = [
    "headers", "multiValueHeaders", "queryStringParameters", "multiValueQueryStringParameters", "pathParameters", "stageVariables",
  ]

  func serialized(for invocation: Invocation) -> [UInt8] {
    if let socket = invocation.socket, format != .token { return socket.authorizerEvent(invocation, methodARN: methodARN) }
    let (arn, joined): (JSONValue, JSONValue) = (.string(methodARN), .string(identity.joined(separator: ",")))
    let members: [JSONMember]
    switch format {
    case .token: members = [JSONMember("type", "TOKEN"), JSONMember("methodArn", arn), JSONMember("authorizationToken", joined)]
    case .request: members = [JSONMember("type", "REQUEST"), JSONMember("methodArn", arn)] + request(invocation, .rest)
    case .version1:
      members =
        [
          JSONMember("type", "REQUEST"), JSONMember("methodArn", arn), JSONMember("identitySource", joined),
          JSONMember("authorizationToken", joined),
        ]
        + request(invocation, .version1).filter { !$0.name.hasPrefix("multiValue") }
    case .version2:
      let sources: JSONValue = identity.isEmpty ? .null : .array(identity.map { .string($0) })
      members =
        [JSONMember("type", "REQUEST"), JSONMember("routeArn", arn), JSONMember("identitySource", sources)] + request(invocation, .version2)
    }
    return JSONValue.object(members).serialized()
  }

  private func request(_ invocation: Invocation, _ format: FunctionPlan.Format) -> [JSONMember] {
    let plan = FunctionPlan(reference: function, invoker: nil, format: format, mode: .buffered, operationName: nil)
    let event: JSONValue? = try? JSONValue.parse(ProxyEvent(invocation, plan, changes: []).serialized())
    return (event?.objectValue ?? []).filter { $0.name != "body" && $0.name != "isBase64Encoded" }.map { member in
      if member.value.isNull && AuthorizerEvent.maps.contains(member.name) { return JSONMember(member.name, .object([])) }
      // Unlike the proxy event of an HTTP API, its authorizer event has the API key.
      if format == .version1, member.name == "requestContext", let key = invocation.field("x-api-key") {
        return JSONMember(member.name, AuthorizerEvent.context(member.value, withAPIKey: String(decoding: key, as: UTF8.self)))
      }
      guard member.name == "headers", let length = invocation.field("content-length") else { return member }
      // The body has not been read yet, so the proxy event of an HTTP API would give its length as 0.
      let headers: [JSONMember] = (member.value.objectValue ?? []).map { header in
        header.name.lowercased() == "content-length" ? JSONMember(header.name, .string(String(decoding: length, as: UTF8.self))) : header
      }
      return JSONMember(member.name, .object(headers))
    }
  }

  private static func context(_ context: JSONValue, withAPIKey key: String) -> JSONValue {
    let identity: [JSONMember] = (context["identity"]?.objectValue ?? []) + [JSONMember("apiKey", .string(key))]
    return .object((context.objectValue ?? []).filter { $0.name != "identity" } + [JSONMember("identity", .object(identity))])
  }
}
