// Turns the settings of an authorizer into the checks of one route. Documents, templates and plain routes all come through here.
import APIModel
import AWSWire
import Auth
import Runtime
import VTL

/// Why an authorizer cannot be enforced.
public struct AuthorizerError: Error, Equatable, Sendable {
  /// The member of `x-amazon-apigateway-authorizer` that is at fault.
  let member: String
  public let message: String
}

/// How a route identifies its callers. `StageRestrictions.apply` adds IAM and resource policies to the checks.
public struct CallerChecks {
  public var plans: [any AuthorizerPlan] = []
  public var authentication: StageRestrictions.Authentication
}

public struct AuthorizerCompiler {
  /// The kind of API decides the form of events, context values and errors.
  public enum Style: Sendable {
    case rest, http, plain
  }

  private let style: Style
  private let catalog: AuthorizerCatalog
  private let functions: FunctionResolver
  /// The stage's variables, which a function's address may use.
  var variables: NamedValues<String> = [:]
  var takesUsageKey: Bool = false
  /// Names the deployed documents. A new deployment does not use the cached results of the previous one.
  var revision: String = ""

  public init(style: Style, catalog: AuthorizerCatalog, functions: FunctionResolver) {
    (self.style, self.catalog, self.functions) = (style, catalog, functions)
  }

  /// The checks for an authorizer of the configuration.
  public func checks(for choice: AuthorizerChoice?) throws(AuthorizerError) -> CallerChecks {
    guard let choice, choice.name != AuthorizerChoice.open else { return CallerChecks(authentication: .none) }
    if choice.name == AuthorizerChoice.iam { return CallerChecks(authentication: .iam) }
    guard let settings = catalog.authorizers[choice.name] else {
      throw AuthorizerError(member: "", message: "there is no authorizer \"\(Shown.text(choice.name))\"; add it under `authorizers`")
    }
    switch settings.kind {
    case .jwt, .login, .introspection: break
    case .function, .forward:
      if choice.scopes.isEmpty { break }
      throw AuthorizerError(member: "", message: "the authorizer \"\(Shown.text(choice.name))\" cannot check scopes; remove them")
    }
    return try checks(for: settings, scopes: choice.scopes)
  }

  func checks(for settings: AuthorizerSettings, scopes: [String]) throws(AuthorizerError) -> CallerChecks {
    let plan: any AuthorizerPlan = try plan(for: settings, scopes: scopes)
    guard case .function(let function) = settings.kind, !function.hasSimpleResponses else {
      return CallerChecks(plans: [plan], authentication: .token)
    }
    return CallerChecks(plans: [plan, AuthorizerPolicyCheck.Plan()], authentication: .policy)
  }

  private func plan(for settings: AuthorizerSettings, scopes: [String]) throws(AuthorizerError) -> any AuthorizerPlan {
    let reader = IdentityReader(settings.identity)
    let pattern: JavaPattern? = try pattern(of: settings)
    let route = TokenRoute(scopes: scopes, isREST: style == .rest, isCognito: settings.isCognito)
    let claims: ClaimStyle =
      switch style {
      case .rest: .rest(writesDates: settings.isCognito)
      case .http: .http(listsScopes: !scopes.isEmpty)
      case .plain: .plain(listsScopes: !scopes.isEmpty)
      }
    switch settings.kind {
    case .jwt(let jwt):
      let policy = TokenPolicy(jwt, validation: settings.validation, hasScopes: !scopes.isEmpty, style: claims, catalog: catalog)
      for issuer in policy.issuers {
        if let given = issuer.source.keySet {
          if KeySet(json: Array(given.utf8))?.keys.isEmpty == false { continue }
          throw AuthorizerError(member: "jwtConfiguration", message: "the given keys are not a JWK Set with a usable signing key")
        }
        let location: KeyLocation = issuer.source.location
        guard let reason = KeyLocation.refusal(of: location.keySetURL ?? location.address) else { continue }
        throw AuthorizerError(member: "jwtConfiguration", message: "the issuer \"\(Shown.text(location.issuer))\" \(reason)")
      }
      return JWTAuthorizerPlan(name: settings.name, reader: reader, policy: policy, route: route)
    case .login(let login): return LoginPlan(login, timeout: settings.timeout, route: route, style: claims, catalog: catalog)
    case .introspection(let endpoint):
      let source = IntrospectionSource(endpoint, style: claims)
      return CallingAuthorizerPlan(settings, reader: reader, pattern: nil, source: source, route: route, variant: "\(revision) \(claims)")
    case .forward(let forward):
      return CallingAuthorizerPlan(settings, reader: reader, pattern: nil, source: ForwardSource(forward), route: route, variant: revision)
    case .function(let function):
      let source = FunctionSource(function, target: try target(of: function), style: claims, takesUsageKey: takesUsageKey)
      return CallingAuthorizerPlan(settings, reader: reader, pattern: pattern, source: source, route: route, variant: revision)
    }
  }

  private func pattern(of settings: AuthorizerSettings) throws(AuthorizerError) -> JavaPattern? {
    guard let text = settings.validation else { return nil }
    do { return try JavaPattern(text) } catch {
      throw AuthorizerError(member: "identityValidationExpression", message: "the validation expression is not valid: \(error)")
    }
  }

  /// Nil if stage variables make the address invalid. As at AWS, such a route deploys and responds with 500.
  private func target(of function: AuthorizerSettings.Function) throws(AuthorizerError) -> FunctionSource.Target? {
    let rendered: [UInt8] = IntegrationURI(function.address).render(path: []) { variables[$0].map { Array($0.utf8)[...] } }
    guard let reference = FunctionURI(String(decoding: rendered, as: UTF8.self))?.reference else {
      if function.address.contains("${stageVariables.") { return nil }
      let isEmpty: Bool = function.address.hasSuffix("/functions//invocations")
      let subject: String = isEmpty ? "the authorizer's empty ARN" : "\"\(Shown.text(function.address))\""
      let message: String = "\(subject) is not a valid function; write a function's name or its ARN"
      throw AuthorizerError(member: "authorizerUri", message: message)
    }
    switch functions.resolve(reference) {
    case .failure(let error): throw AuthorizerError(member: "authorizerUri", message: error.message)
    case .success(let invoker): return invoker.map { FunctionSource.Target(invoker: $0, reference: reference) }
    }
  }
}

extension AuthorizerSettings {
  var isCognito: Bool { if case .jwt(let jwt) = kind { jwt.isCognito } else { false } }
}
