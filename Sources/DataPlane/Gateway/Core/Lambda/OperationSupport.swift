// Checks that need no compilation: which features of an operation this build lacks, and which values it still needs.
import APIModel
import Runtime

extension APIDefinition {
  /// Why this build cannot serve or protect an operation. Empty if it can.
  public func unsupportedFeatures(of operation: Operation) -> [String] {
    policyError.flatMap { $0.isUnsupported ? ["the resource policy cannot be enforced: \($0)"] : nil } ?? []
  }

  /// The names of the `MissingValue` markers in everything that an operation uses, each once.
  public func missingValues(of operation: Operation) -> [String] {
    let texts: [String] = (operation.integration?.texts ?? []) + (authorizer(of: operation)?.texts ?? []) + operation.authorization.scopes
    return MissingValue.names(inAny: texts + operation.missingValues.map(MissingValue.marker))
  }

  public func authorizer(of operation: Operation) -> Authorizer? { operation.authorization.authorizer.flatMap { authorizers[$0] } }

  /// The same for the settings that all routes share.
  public var missingSharedValues: [String] {
    var texts: [String] = binaryMediaTypes
    if let cors { texts += cors.allowOrigins + cors.allowMethods + cors.allowHeaders + cors.exposeHeaders }
    for response in gatewayResponses { texts += response.value.parameters.texts + response.value.templates.texts }
    return MissingValue.names(inAny: texts)
  }
}

extension APIDefinition.Authorizer {
  /// The name or ARN of a Lambda authorizer's function.
  public var functionName: String? { configuredName == nil ? uri.flatMap(FunctionURI.init)?.function : nil }

  /// Every text that can affect a decision.
  fileprivate var texts: [String] {
    let listed: [String] = issuers.flatMap { [$0.url] + $0.audiences + $0.claims.flatMap { [$0.name] + $0.values } }
    return [uri, issuer, identityValidationExpression].compactMap { $0 } + identitySources + audience + providerARNs + algorithms + listed
  }
}

extension APIDefinition.Integration {
  /// The name or ARN of the function that is called, as the URI has it. Nil if the integration calls no function.
  public var functionName: String? {
    guard kind == .aws || kind == .awsProxy, subtype == nil else { return nil }
    // The template engine blocks a route by appending markers to its URI.
    let written = uri.map { uri in uri.firstRange(of: "invocations<missing:").map { uri[..<$0.lowerBound] + "invocations" } ?? uri[...] }
    return written.flatMap { FunctionURI(String($0)) }?.function
  }

  /// The type and the target in one line, for example `aws_proxy hello`.
  public var summary: String {
    guard kind != .mock else { return kind.rawValue }
    let function = functionName.map { $0.split(separator: ":function:").last.map(String.init) ?? $0 }
    return [kind.rawValue, function ?? subtype ?? uri].compactMap { $0 }.joined(separator: " ")
  }

  /// Whether the integration calls an AWS service other than Lambda's Invoke API.
  var callsService: Bool { (kind == .aws || kind == .awsProxy) && functionName == nil }

  /// Every text that can affect a request or a response. A role is assumed only for a service.
  var texts: [String] {
    var texts: [String] =
      [uri, httpMethod, tls?.serverNameToVerify, callsService ? credentials : nil].compactMap { $0 } + cacheKeyParameters
    if case .vpcLink(let link) = connection { texts.append(link) }
    texts += requestParameters.texts + requestTemplates.texts
    for response in responses { texts += [response.selectionPattern ?? ""] + response.parameters.texts + response.templates.texts }
    for entry in responseParameters { texts += entry.value.texts }
    return texts
  }

  /// Whether a stage variable can reach a backend or a client through this integration.
  func uses(stageVariable name: String) -> Bool {
    // Proxy events carry all variables, and a template can iterate over them.
    if kind == .awsProxy { return true }
    let templates = requestTemplates.texts + responses.flatMap(\.templates.texts)
    return templates.contains { $0.contains("stageVariables") } || texts.contains { $0.contains("stageVariables.\(name)") }
  }
}

extension NamedValues<String> {
  fileprivate var texts: [String] { flatMap { [$0.name, $0.value] } }
}

extension MissingValue {
  static func names(inAny texts: [String]) -> [String] {
    var seen: Set<String> = []
    return texts.flatMap { names(in: $0) }.filter { seen.insert($0).inserted }
  }
}
