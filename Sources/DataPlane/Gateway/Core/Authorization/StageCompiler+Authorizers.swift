// Compiles the authorizer of an operation: the one that its document names, or else the one that the configuration gives its API.
import APIModel
import Auth
import Runtime

extension StageCompiler {
  mutating func callerChecks(of operation: APIDefinition.Operation, name: String, at pointer: DocumentPointer) -> CallerChecks {
    var compiler = AuthorizerCompiler(
      style: definition.kind == .rest ? .rest : .http, catalog: environment.authorizers, functions: functions)
    (compiler.variables, compiler.takesUsageKey, compiler.revision) = (variables, definition.apiKeySource == .authorizer, revision)
    let authorization: APIDefinition.Authorization = operation.authorization
    let scheme: String = authorization.authorizer ?? ""
    do throws(AuthorizerError) {
      if authorization.kind != .none, stage.methodSettings[name]?.authorizer != nil {
        throw AuthorizerError(
          member: "", message: "the operation has authorization here; remove `authorizer` and `scopes` from its `methods` entry")
      }
      switch authorization.kind {
      case .none: return try compiler.checks(for: settings(of: name).authorizer)
      case .iam: return CallerChecks(authentication: .iam)
      case .custom, .cognitoUserPools, .jwt:
        guard let authorizer = definition.authorizers[scheme] else {
          throw AuthorizerError(member: "", message: "there is no authorizer \"\(Shown.text(scheme))\"")
        }
        if let name = authorizer.configuredName {
          guard name != AuthorizerChoice.open else { throw AuthorizerError(member: "", message: "`none` cannot replace an authorizer") }
          return try compiler.checks(for: AuthorizerChoice(name: name, scopes: authorization.scopes))
        }
        return try compiler.checks(for: try AuthorizerSettings(authorizer, name: scheme, in: definition.kind), scopes: authorization.scopes)
      }
    } catch {
      let place = DocumentPointer(["components", "securitySchemes", scheme, "x-amazon-apigateway-authorizer", error.member])
      fail(authorization.kind == .none || error.member.isEmpty ? pointer : place, usedBy: pointer, error.message)
      // The error keeps the route from being served.
      return CallerChecks(authentication: .unmatched)
    }
  }
}

extension AuthorizerSettings {
  /// API Gateway developer guide, "x-amazon-apigateway-authorizer object", with the defaults of each kind of API.
  init(_ given: APIDefinition.Authorizer, name: String, in api: APIDefinition.Kind) throws(AuthorizerError) {
    var identity: [IdentitySource] = []
    for text in given.identitySources {
      guard let source = IdentitySource(text) else {
        throw AuthorizerError(member: "identitySource", message: "\"\(Shown.text(text))\" is not an identity source")
      }
      identity.append(source)
    }
    if identity.isEmpty && given.kind != .request { identity = [.header("authorization")] }
    let kind: Kind =
      switch given.kind {
      case .jwt: .jwt(try JWT(given, sourceCount: identity.count))
      case .cognitoUserPools: .jwt(JWT(userPools: given.providerARNs))
      case .token, .request: .function(Function(given, in: api))
      }
    self.init(name: name, kind: kind, identity: identity)
    if given.kind == .token || given.kind == .cognitoUserPools, given.identityValidationExpression != "" {
      validation = given.identityValidationExpression
    }
    ttl = .seconds(given.resultTTLSeconds ?? (api == .rest ? 300 : 0))
    timeout = .seconds(api == .rest ? 29 : 10)
  }
}

extension AuthorizerSettings.JWT {
  fileprivate init(_ given: APIDefinition.Authorizer, sourceCount: Int) throws(AuthorizerError) {
    guard sourceCount == 1 else { throw AuthorizerError(member: "identitySource", message: "a JWT authorizer has one identity source") }
    self.init(issuers: (given.issuer.map { [TokenIssuer(url: $0, audiences: given.audience)] } ?? []) + given.issuers)
    if let open = issuers.first(where: \.audiences.isEmpty) {
      let message: String = "the issuer \"\(Shown.text(open.url))\" has no audience, so tokens for any application would pass; list one"
      throw AuthorizerError(member: "jwtConfiguration", message: message)
    }
    if !given.algorithms.isEmpty { algorithms = [] }
    for name in given.algorithms {
      guard let algorithm = TokenAlgorithm(rawValue: name) else {
        let known: String = TokenAlgorithm.allCases.map(\.rawValue).joined(separator: ", ")
        throw AuthorizerError(member: "jwtConfiguration", message: "\"\(Shown.text(name))\" is not an accepted algorithm; use \(known)")
      }
      algorithms.append(algorithm)
    }
  }

  /// The importer has warned about a text that names no pool. It is left out, so no token passes for it.
  fileprivate init(userPools: [String]) {
    self.init(issuers: userPools.compactMap { TokenIssuer(userPool: $0) })
    isCognito = true
  }
}

extension AuthorizerSettings.Function {
  fileprivate init(_ given: APIDefinition.Authorizer, in api: APIDefinition.Kind) {
    let isVersion2: Bool = given.payloadFormatVersion?.hasPrefix("2") ?? (given.enablesSimpleResponses == true)
    self.init(address: given.uri ?? "", event: given.kind == .token ? .token : api == .rest ? .request : isVersion2 ? .version2 : .version1)
    hasSimpleResponses = event == .version2 && given.enablesSimpleResponses == true
  }
}
