// Applies SAM's `Auth` of an API and of its events: authorizers, IAM, API keys and resource policies.
import Runtime

/// Writes the `security` of a SAM API's operations. Anything in `Auth` that it cannot read blocks what it may protect.
final class SAMAuth {
  private let draft: APIDraft
  private let auth: Node
  private let authorizers: OrderedMap<Node>
  private var policy: SAMResourcePolicy
  /// The paths whose events have resource policies. A policy covers all methods of its path, so it is applied last.
  private var eventPolicies: [(path: String, policy: Node)] = []
  /// The first event that opts out of the default authorizer.
  private var exemption: SAMEvent?
  /// Stands in `security` for `ApiKeyRequired: false` until the defaults are applied.
  private static let keyWaiver: String = "api_key_false"

  private var api: Resource { draft.resource }
  private var isREST: Bool { draft.kind == .rest }

  init(_ draft: APIDraft) {
    self.draft = draft
    auth = draft.resource["Auth"]
    authorizers = OrderedMap(auth["Authorizers"].members)
    policy = SAMResourcePolicy(api: draft.resource)
    guard !auth.isNull else { return }
    draft.block(auth.ownDoubts + auth["Authorizers"].ownDoubts)
    for name in ["DefaultAuthorizer", "ApiKeyRequired"] { draft.block(auth[name].unresolved) }
    if draft.isStandAlone { draft.block([api.mistake(at: auth, "Auth needs an inline DefinitionBody, not a DefinitionUri")]) }
    if auth["EnableIamAuthorizer"].flag == true { draft.document.schemes.set("AWS_IAM", APIDocument.iamScheme) }
    for (name, given) in authorizers.entries {
      draft.block(given.isMap ? given.allDoubts : given.unresolved)
      if given.isNull { draft.block([api.mistake(at: given, "the authorizer \(Shown.text(name)) must be a map")]) }
      if given.isMap { draft.document.schemes.set(name, SAMAuthorizer(given: given, api: api).scheme(isREST: isREST)) }
    }
  }

  /// Makes the operation require an authorizer, IAM, or explicitly none.
  private func require(_ name: Node, scopes: Node, in operation: inout Node) {
    guard let text = name.knownText, ["NONE", "AWS_IAM"].contains(text) || authorizers[text] != nil else {
      let known: String = authorizers.entries.prefix(5).map { ", or name " + Shown.text($0.name) }.joined()
      let message: String =
        "the authorizer \(Shown.text(name.text ?? name.json.text())) is not defined under Auth.Authorizers; add it" + known
      // The authorizer may be defined in a part of the API that is absent.
      let unresolved: [String] = name.unresolved + draft.document.root.doubts
      if let text = name.knownText, !unresolved.isEmpty {
        let scheme: Node = APIDocument.unknownAuthorizer(unresolved, at: name.origin)
        APIDocument.require(draft.document.addScheme(scheme, preferring: text), in: &operation)
      }
      return operation.doubts += unresolved.isEmpty ? [api.mistake(at: name, message)] : unresolved
    }
    if text == "AWS_IAM", draft.document.schemes[text] == nil { draft.document.schemes.set(text, APIDocument.iamScheme) }
    let own: Node = isREST || !scopes.items.isEmpty ? scopes : .null
    let granted: Node = authorizers[text].map { own.or($0["AuthorizationScopes"]) } ?? .null
    api.expansion.charge(granted.weight, at: name.origin)
    APIDocument.require(text, scopes: granted, in: &operation)
  }

  private func requireKey(in operation: inout Node) {
    // A scheme of the user's that has this name stays only if it is the same key.
    let existing: Node? = draft.document.schemes["api_key"]
    let isKey: Bool = existing?["name"].text?.lowercased() == "x-api-key" && existing?["in"].text == "header"
    APIDocument.require(isKey ? "api_key" : draft.document.addScheme(APIDocument.keyScheme, preferring: "api_key"), in: &operation)
  }

  func apply(_ event: SAMEvent, to operation: inout Node, path: String) {
    let given: Node = event.auth
    guard !given.isNull else { return }
    operation.doubts += given.ownDoubts
    let name: Node = isREST ? given["Authorizer"] : given["Authorizer"].or(auth["DefaultAuthorizer"])
    if name.text == "NONE", given.doubts.isEmpty, exemption == nil { exemption = event }
    if !name.isNull {
      require(name, scopes: given["AuthorizationScopes"], in: &operation)
    } else if !given["AuthorizationScopes"].items.isEmpty {
      operation.doubts.append(event.mistake(at: given, "AuthorizationScopes needs an Authorizer"))
    }
    let key: Node = given["ApiKeyRequired"]
    operation.doubts += key.unresolved
    if key.flag == false { APIDocument.require(SAMAuth.keyWaiver, in: &operation) } else if !key.isNull { requireKey(in: &operation) }
    if !given["ResourcePolicy"].isNull { eventPolicies.append((path, given["ResourcePolicy"])) }
  }

  /// Applies the default authorizer, the API's key requirement and the resource policies to all operations.
  func applyDefaults() {
    let name: Node = auth["DefaultAuthorizer"]
    var probe: Node = [:]
    if !name.isNull { require(name, scopes: .null, in: &probe) }
    draft.block(probe.doubts)
    for (path, member) in draft.document.operations {
      var operation: Node = draft.document[path, member]
      guard !operation[APIDocument.integration].isNull else { continue }
      let required: [String] = operation["security"].items.flatMap { $0.members.map(\.name) }
      let isPreflight: Bool = member == "options"
      let hasOwn: Bool = required.contains {
        !isREST && $0 != SAMAuth.keyWaiver || $0 == "NONE" || $0 == "AWS_IAM" || authorizers[$0] != nil
      }
      let isExempt: Bool = isPreflight && (!isREST || auth["AddDefaultAuthorizerToCorsPreflight"].flag == false)
      if !name.isNull, !hasOwn, !isExempt { require(name, scopes: .null, in: &operation) }
      if required.contains("AWS_IAM"), draft.document.schemes["AWS_IAM"] == nil {
        draft.document.schemes.set("AWS_IAM", APIDocument.iamScheme)
      }
      let isWaived: Bool = required.contains(SAMAuth.keyWaiver) || isPreflight && auth["AddApiKeyRequiredToCorsPreflight"].flag == false
      if !auth["ApiKeyRequired"].isNull, auth["ApiKeyRequired"].flag != false, !isWaived { requireKey(in: &operation) }
      if required.contains(SAMAuth.keyWaiver) {
        let rest: [Node] = operation["security"].items.filter { $0[SAMAuth.keyWaiver].isNull }
        operation.doubts += operation["security"].doubts
        operation["security"] = rest.isEmpty ? .null : Node(rest)
      }
      if name.isNull, !isPreflight, operation["security"].or(draft.document.root["security"]).isNull { operation.doubts += lostDefault() }
      draft.document[path, member] = operation
    }
    for (path, given) in eventPolicies { addPolicy(given, paths: [path]) }
    if !auth["ResourcePolicy"].isNull { addPolicy(auth["ResourcePolicy"], paths: draft.document.paths.entries.map(\.name)) }
    draft.document.set("policy", policy.merged(into: draft.document.root["x-amazon-apigateway-policy"]))
  }

  /// SAM refuses `Authorizer: NONE` in an API without a default authorizer. Its author expects the other routes to have one.
  private func lostDefault() -> [String] {
    guard let exemption, draft.document.root.doubts.isEmpty else { return [] }
    let message: String = "Authorizer NONE opts out of a DefaultAuthorizer, but \(Shown.text(api.id)) has none; add one, or remove NONE"
    return [exemption.mistake(at: exemption.auth["Authorizer"], message)]
  }

  private func addPolicy(_ given: Node, paths: [String]) {
    draft.block(given.ownDoubts + given.allDoubts)
    policy.add(given, paths: paths, of: draft.document)
  }
}
