// Owns the reading of security schemes, and of what each operation requires: an authorizer, IAM, an API key. What is required is also
// listed as a protection, so that nobody serves it open who cannot enforce it.
import APIModel
import Runtime

extension DefinitionImporter {
  /// What a security scheme comes to at API Gateway.
  enum SecurityScheme {
    case authorizer(APIDefinition.Authorizer.Kind)
    /// Signature Version 4.
    case iam
    /// A key in the header `x-api-key`.
    case apiKey
    /// A scheme that API Gateway does not enforce.
    case none
    /// One that looks like an API key and is not a valid scheme.
    case malformedKey
  }

  /// What messages call an entry of `security`.
  static let requirement: String = "a security requirement"

  mutating func readSecuritySchemes(_ node: DocumentNode?) {
    guard let node else { return }
    var entries: [(name: String, node: DocumentNode)] = []
    let unknown = collectingMissing { entries = $0.members(node, "the security schemes") }
    missingSchemes += unknown
    // An operation that names a scheme without content gets an error of its own.
    for (name, element) in entries { tolerating(if: element.value.objectValue == nil) { $0.readSecurityScheme(name, element) } }
  }

  private mutating func readSecurityScheme(_ name: String, _ element: DocumentNode) {
    let names = collectingMissing {
      guard let scheme = $0.resolved(element, "security scheme"), let fields = $0.fields(scheme, .securityScheme) else { return }
      if AWSExtension.protecting.contains(where: { element.value[$0] != nil }) { $0.ignoreSiblings(ofReference: element) }
      $0.schemes[name] = $0.readScheme(name, fields)
    }
    missingByScheme[name] = names
  }

  /// Finds the schemes that stand where the other specification has them, or one level off. Each is read when an operation needs it.
  mutating func readMisplacedSecuritySchemes() {
    let locations = [
      ["securityDefinitions"], ["components", "securitySchemes"], ["securitySchemes"], ["components", "securityDefinitions"],
      ["components", "schemas", "securitySchemes"],
    ]
    for location in locations where location != locations[format.isSwagger ? 0 : 1] {
      let pointer = DocumentPointer(location)
      for member in references.value(at: pointer, in: document.root)?.objectValue ?? [] {
        misplacedSchemes[member.name, default: []].append(DocumentNode(value: member.value, pointer: pointer.appending(member.name)))
      }
    }
  }

  private mutating func readScheme(_ name: String, _ fields: Fields) -> SecurityScheme {
    // These decide whether the scheme is an API key.
    for key in ["type", "name", "in"] { if let node = fields[key] { recordMissing(node) } }
    let type = string(fields["type"], "the type of a security scheme")
    let authType = string(fields[AWSExtension.authType], "the authorization type")
    if let node = fields[AWSExtension.authorizer] {
      guard let authorizer = readAuthorizer(node, fields, authType) else { return .none }
      definition.authorizers[name] = authorizer
      return .authorizer(authorizer.kind)
    }
    // "awsSigv4" is reserved for IAM, in any spelling of case (API Gateway developer guide, "x-amazon-apigateway-authtype property").
    if authType?.lowercased() == "awssigv4" { return .iam }
    if let authType, authType.lowercased().hasPrefix("aws"), let node = fields[AWSExtension.authType] {
      fail(node, "words that begin with aws are reserved, and \"\(Shown.text(authType))\" is not one of them", suggestion: "awsSigv4")
    } else if let authType, let node = fields[AWSExtension.authType] {
      fail(node, "\"\(Shown.text(authType))\" is decided by an authorizer, and the scheme has no \(AWSExtension.authorizer)")
    }
    let header = string(fields["name"], "the name of a header")?.lowercased()
    if type == "apiKey", header == "x-api-key", string(fields["in"], "the place of a key") == "header" { return .apiKey }
    let hasPlace: Bool = ["header", "query", "cookie"].contains(fields["in"]?.value.stringValue ?? "")
    let isValid: Bool = type == "apiKey" ? header != nil && hasPlace : ["http", "basic", "oauth2", "openIdConnect"].contains(type ?? "")
    let isKey: Bool = header.map { $0 == "x-api-key" } ?? (type == "apiKey")
    return isKey && !isValid && missing.isEmpty && !options.isStored ? .malformedKey : .none
  }

  /// API Gateway developer guide, "x-amazon-apigateway-authorizer object".
  private mutating func readAuthorizer(_ node: DocumentNode, _ scheme: Fields, _ authType: String?) -> APIDefinition.Authorizer? {
    guard let fields = fields(node, .authorizer) else { return nil }
    guard let kind = word(fields["type"], "the type of an authorizer", as: APIDefinition.Authorizer.Kind.self) else {
      if fields["type"] == nil { fail(node, "the authorizer has no type: token, request, cognito_user_pools or jwt") }
      return nil
    }
    var authorizer = APIDefinition.Authorizer(kind: kind)
    authorizer.authType = authType
    authorizer.uri = string(fields["authorizerUri"], "authorizerUri")
    authorizer.credentials = string(fields["authorizerCredentials"], "authorizerCredentials")
    authorizer.identityValidationExpression = string(fields["identityValidationExpression"], "identityValidationExpression")
    authorizer.resultTTLSeconds = integer(fields["authorizerResultTtlInSeconds"], "authorizerResultTtlInSeconds", 0...3600)
    if let version = fields["authorizerPayloadFormatVersion"] { recordMissing(version) }
    authorizer.payloadFormatVersion = text(fields["authorizerPayloadFormatVersion"], "authorizerPayloadFormatVersion")
    authorizer.enablesSimpleResponses = flag(fields["enableSimpleResponses"], "enableSimpleResponses")
    authorizer.providerARNs = strings(fields["providerARNs"], "providerARNs")
    if let jwt = fields["jwtConfiguration"], let parts = self.fields(jwt, .jwt) {
      authorizer.issuer = string(parts["issuer"], "the issuer")
      authorizer.audience = strings(parts["audience"], "the audience")
      authorizer.issuers = readIssuers(parts["issuers"])
      authorizer.algorithms = strings(parts["defaultAlgorithms"], "defaultAlgorithms")
    }
    readIdentity(fields, scheme, &authorizer)
    warnIfUnusable(authorizer, fields)
    // What looks absent may be among the missing values.
    if missing.isEmpty { check(authorizer, node, scheme) }
    return authorizer
  }

  /// A token stands in one header; the others say what they look at.
  private mutating func readIdentity(_ fields: Fields, _ scheme: Fields, _ authorizer: inout APIDefinition.Authorizer) {
    let name = string(scheme["name"], "the name of a header")
    // SAM writes a list for HTTP APIs.
    let given = fields["identitySource"]
    let lists = given?.value.arrayValue != nil ? strings(given, "identitySource") : string(given, "identitySource").map { [$0] } ?? []
    let sources = lists.flatMap { $0.split(separator: ",") }.map(DefinitionImporter.trimmed)
    switch authorizer.kind {
    case .token, .cognitoUserPools:
      if let place = string(scheme["in"], "the place of a token"), place != "header" {
        fail(scheme.node, "a token is in a header, not in \(Shown.text(place))")
      }
      if let name, !MappingAction.isToken(name), !MissingValue.occurs(in: name) {
        fail(scheme.node, "\"\(Shown.text(name))\" is not a header name")
      }
      authorizer.identitySources = name.map { ["method.request.header.\($0)"] } ?? sources
    case .request, .jwt:
      authorizer.identitySources = sources
      if authorizer.kind == .jwt, sources.isEmpty, definition.kind == .rest, let name, name != "Unused" {
        authorizer.identitySources = ["method.request.header.\(name)"]
      }
      let hasIssuer = authorizer.issuer != nil || !authorizer.issuers.isEmpty
      if let url = scheme["openIdConnectUrl"], let text = string(url, "openIdConnectUrl"), !hasIssuer {
        let tail = "/.well-known/openid-configuration"
        authorizer.issuer = text.hasSuffix(tail) ? String(text.dropLast(tail.count)) : text
      }
    }
    guard let node = fields["identitySource"] else { return }
    for source in sources where !isIdentity(source) {
      let node = DocumentNode(value: .string(source), pointer: node.pointer)
      fail(node, "\"\(Shown.text(source))\" is not an identity source of \(definition.kind == .rest ? "a REST" : "an HTTP") API")
    }
  }

  private func isIdentity(_ source: String) -> Bool {
    switch definition.kind {
    case .rest:
      switch MappingSource(source) {
      case .methodRequest(let location, _, _)?: location != .path
      case .context?, .stageVariable?: true
      case .methodRequestBody?, .integrationResponseHeader?, .integrationResponseBody?, .constant?, nil: false
      }
    case .http: source.hasPrefix("$") && (try? MappingValue(source, on: .request))?.pieces.count == 1
    }
  }

  private mutating func check(_ authorizer: APIDefinition.Authorizer, _ node: DocumentNode, _ scheme: Fields) {
    switch authorizer.kind {
    case .token, .request:
      if authorizer.uri == nil {
        fail(node, "an authorizer of type \(authorizer.kind.rawValue) names its function in authorizerUri; add that key")
      }
      if authorizer.kind == .token, definition.kind == .http { fail(node, "HTTP APIs have authorizers of type request and jwt") }
      // Same page: results are kept under the identity; without one all callers would be the same.
      if authorizer.kind == .request, authorizer.identitySources.isEmpty, authorizer.resultTTLSeconds != 0, definition.kind == .rest {
        fail(
          node, "a request authorizer with a cache needs an identitySource; add one, or set authorizerResultTtlInSeconds to 0")
      }
    case .cognitoUserPools:
      if authorizer.providerARNs.isEmpty {
        fail(node, "an authorizer of type cognito_user_pools lists its pools in providerARNs; add that key")
      }
      if definition.kind == .http { fail(node, "HTTP APIs have authorizers of type request and jwt") }
    case .jwt:
      if authorizer.issuer == nil, authorizer.issuers.isEmpty {
        fail(node, "an authorizer of type jwt names its issuer in jwtConfiguration; add that key")
      }
    }
    if let version = authorizer.payloadFormatVersion, !["1", "1.0", "2", "2.0"].contains(version) {
      fail(node, "authorizerPayloadFormatVersion is 1.0 or 2.0, not \(Shown.text(version))")
    }
    if authorizer.kind == .token || authorizer.kind == .cognitoUserPools {
      let isHeader = authorizer.identitySources.count == 1 && authorizer.identitySources[0].hasPrefix("method.request.header.")
      if !isHeader { fail(scheme.node, "the scheme does not name the one header that holds the token; add `in: header` and `name`") }
    }
  }

  static func trimmed(_ text: Substring) -> String {
    var text = text
    while text.first?.isWhitespace == true { text.removeFirst() }
    while text.last?.isWhitespace == true { text.removeLast() }
    return String(text)
  }

  // MARK: Operations

  /// What an operation says, else what the document says. Of the latter AWS takes authorizers over; a key it demands only where the
  /// operation itself does.
  mutating func readSecurity(_ fields: Fields, _ place: OperationPlace, _ operation: inout APIDefinition.Operation) {
    enum Kind: String, CaseIterable { case none = "NONE", iam = "AWS_IAM" }
    var kind: Kind?
    if let node = fields[AWSExtension.auth], let auth = self.fields(node, .auth) {
      kind = word(auth["type"], "the authorization type", as: Kind.self)
      if auth["type"] == nil { fail(node, "the authorization type is missing: NONE or AWS_IAM") }
      if kind == .iam { demand(.iam, nil, [], node, place, &operation) }
    }
    // NONE opens the operation, whatever the document says as a whole.
    let isOwn = fields["security"] != nil
    guard let node = fields["security"] ?? (kind == Kind.none ? nil : rootSecurity) else { return }
    let isSingle = node.value.objectValue?.isEmpty == false
    if isSingle { warn(node, "security should be an array; the object is read as its only entry") }
    for element in isSingle ? [node] : elements(node, "security") {
      if let name = element.value.stringValue, !recordMissing(element) {
        warn(element, "\(Self.requirement) should be an object, such as {\(Shown.text(name)): []}")
        require(name, DocumentNode(value: .null, pointer: element.pointer), isOwn: isOwn, place, &operation)
        continue
      }
      if element.value == .null { refuse(element, "\(Self.requirement) is empty; name a scheme, or write {} for an open operation") }
      for (name, scopes) in element.value == .null ? [] : members(element, Self.requirement) {
        require(name, scopes, isOwn: isOwn, place, &operation)
      }
    }
  }

  private mutating func require(
    _ name: String, _ node: DocumentNode, isOwn: Bool, _ place: OperationPlace, _ operation: inout APIDefinition.Operation
  ) {
    let scopes = node.value == .null || node.value == .object([]) ? [] : strings(node, "the scopes")
    if missingByScheme[name] == nil, let misplaced = misplacedSchemes[name], misplaced.count == 1 {
      let home = format.isSwagger ? "securityDefinitions" : "components/securitySchemes"
      warn(misplaced[0], "the security scheme \"\(Shown.text(name))\" belongs in \(home); it is used all the same")
      readSecurityScheme(name, misplaced[0])
    }
    let unknown = missingByScheme[name] ?? missingSchemes
    missing += unknown + MissingValue.names(in: name)
    guard let scheme = schemes[name] else {
      if !unknown.isEmpty { return }
      // AWS SAM writes it where an operation shall be open although the API has an authorizer.
      if name == "NONE", isOwn { return note(node, "the operation requires no authorization") }
      let near = nearest(name) { $0.schemes.keys.sorted() }
      return fail(node, "there is no security scheme \"\(Shown.text(name))\"", suggestion: near)
    }
    switch scheme {
    case .authorizer(let kind):
      let authorization: APIDefinition.Authorization.Kind =
        switch kind {
        case .token, .request: .custom
        case .cognitoUserPools: .cognitoUserPools
        case .jwt: .jwt
        }
      demand(authorization, name, scopes, node, place, &operation)
    case .iam: demand(.iam, nil, [], node, place, &operation)
    case .apiKey:
      guard isOwn || definition.kind == .http else {
        return warn(node, "AWS ignores an API key in the document's top-level security; require it in each operation")
      }
      operation.apiKeyRequired = true
      protections.append((.apiKey, place.text, node.pointer))
    case .malformedKey:
      refuse(node, "the scheme \"\(Shown.text(name))\" is not valid; an API key has type: apiKey, name: x-api-key and in: header")
    case .none:
      warn(node, "API Gateway enforces no scheme as \"\(Shown.text(name))\"; the operation is open unless its backend protects it")
    }
  }

  private mutating func demand(
    _ kind: APIDefinition.Authorization.Kind, _ authorizer: String?, _ scopes: [String], _ node: DocumentNode, _ place: OperationPlace,
    _ operation: inout APIDefinition.Operation
  ) {
    let current = operation.authorization
    guard current.kind == .none || (current.kind == kind && current.authorizer == authorizer) else {
      return fail(node, "an operation has one authorization; \(place.text) names two; remove one, which can also be a default of the API")
    }
    operation.authorization.kind = kind
    operation.authorization.authorizer = authorizer
    for scope in scopes where !operation.authorization.scopes.contains(scope) { operation.authorization.scopes.append(scope) }
    if let authorizer, let found = definition.authorizers[authorizer] {
      protections.append((.authorizer(authorizer, found.kind), place.text, node.pointer))
    } else {
      protections.append((.iam, place.text, node.pointer))
    }
  }
}
