// Reads the `spec` of a TidegatePolicy with the configuration's own rules, and serves its authorizer and API keys.
import APIModel
import Auth
import Config
import Proxy
import Runtime

struct PolicyReader {
  /// The fields whose key in `tidegate.yaml` is spelled differently.
  private static let keys: [String: String] = [
    "apiKeys": "api_keys", "userPools": "user_pools", "clientID": "client_id", "contextHeaders": "context_headers",
    "passCookies": "pass_cookies", "cacheBy": "cache_by", "jwksURI": "jwks_uri", "ipv4Prefix": "ipv4_prefix", "ipv6Prefix": "ipv6_prefix",
    "dryRun": "dry_run", "defaultTTL": "default_ttl", "maximumTTL": "maximum_ttl", "negativeTTL": "negative_ttl", "statusTTL": "status_ttl",
    "staleWhileRevalidate": "stale_while_revalidate", "staleIfError": "stale_if_error", "bodyMax": "body_max",
    "purgeMethod": "purge_method", "ignoreCredentials": "ignore_credentials", "clientSecretRef": "client_secret",
  ]
  private static let durations: Set<String> = [
    "leeway", "ttl", "timeout", "defaultTTL", "maximumTTL", "negativeTTL", "statusTTL", "staleWhileRevalidate", "staleIfError",
  ]

  private let spec: JSONValue
  private let context: TranslationContext
  private var policy: TidegatePolicy
  private var trust: String?
  private var clientSecret: String?
  private var apiKeys: [String: SHA256Digest] = [:]

  static func read(_ object: KubernetesObject, in context: TranslationContext) -> TidegatePolicy {
    var reader: PolicyReader = PolicyReader(spec: object.spec, context: context, policy: TidegatePolicy(key: object.key))
    let unresolved: Problem? = Problem.joining(reader.readReferences())
    do throws(Problem) {
      if let unresolved { throw unresolved }
      try reader.readSettings()
      return reader.policy
    } catch { return TidegatePolicy(key: object.key, refusal: error.withReason("Invalid"), unresolved: unresolved) }
  }

  /// It goes on after a problem, so that the source fetches all Secrets at once.
  private mutating func readReferences() -> [Problem] {
    let authorizer: JSONValue = spec[at: "authorizer"]
    let (pem, problem) = context.authorities(authorizer[at: "caCertificateRefs"], from: policy.key, invalidKind: "InvalidKind")
    trust = pem
    var problems: [Problem] = problem.map { [$0.at("authorizer")] } ?? []
    if let reference = authorizer["clientSecretRef"] {
      do {
        let secret: ObjectKey = try context.follow(reference, from: policy.key, kinds: [.secret])
        clientSecret = PolicyReader.line(try context.entry(reference[text: "key"] ?? "", of: secret, reason: "InvalidSecretRef"))
      } catch { problems.append(error.at("authorizer.clientSecretRef")) }
    }
    var owners: [SHA256Digest: String] = [:]
    for reference in spec[at: "apiKeys"][at: "secretRefs"].elements {
      do { try readKeys(context.follow(reference, from: policy.key, kinds: [.secret]), &owners) } catch {
        problems.append(error.at("apiKeys.secretRefs"))
      }
    }
    return problems
  }

  private mutating func readKeys(_ secret: ObjectKey, _ owners: inout [SHA256Digest: String]) throws(Problem) {
    let hasher: SHA256Hasher = SHA256Hasher()
    for (entry, text) in try context.entries(secret, reason: "InvalidSecretRef").sorted(by: { $0.key < $1.key }) {
      let (name, value): (String, String) = ("\(secret.qualifiedName)/\(entry)", PolicyReader.line(text))
      guard TextForm.apiKey.refusal(of: value) == nil else {
        throw Problem("InvalidSecretRef", "`\(entry)` of \(secret) is not a key of 20 to 128 visible ASCII characters")
      }
      let digest: SHA256Digest = hasher.digest(value)
      if let other = owners.updateValue(name, forKey: digest), other != name {
        throw Problem("InvalidSecretRef", "the keys \(other) and \(name) have the same value")
      }
      apiKeys[name] = digest
    }
  }

  private mutating func readSettings() throws(Problem) {
    try spec.requireOnly(["targetRefs", "authorizer", "apiKeys", "throttle", "cache"])
    var sections: JSONValue = spec.picking(["throttle", "cache"])
    if let keys = spec["apiKeys"] { sections[at: "apiKeys"] = keys.omitting(["secretRefs"]) }
    if let given = spec["authorizer"] {
      try readChoice(given)
      if policy.authorizer?.name != AuthorizerChoice.open {
        sections[at: "authorizer"] = given.omitting(["scopes", "backendHeaders", "caCertificateRefs"])
        sections[at: "authorizer"][text: "clientSecretRef"] = clientSecret
      }
    }
    let settings: TenantPolicy
    do { settings = try TenantPolicy(PolicyReader.respelled(sections), name: policy.name, trustPEM: trust) } catch {
      let message: String = "\(error.path.isEmpty ? "spec" : error.path): \(error.reason.replacing("$$context", with: "$context"))"
      throw .unsupported(PolicyReader.keys.reduce(message) { $0.replacing($1.value, with: $1.key) })
    }
    (policy.cache, policy.needsKey) = (settings.cache, settings.plan != nil)
    policy.limits = RateLimit.all(settings.throttles, scope: policy.name, name: "policy")
    if let authorizer = settings.authorizer { context.serve(PolicyAuthorizer(authorizer, issuers: settings.issuers)) }
    if policy.needsKey { context.serve(APIKeySet(keys: apiKeys, plan: settings.plan), name: policy.name) }
  }

  /// The fields of `authorizer` that are settings of the routes.
  private mutating func readChoice(_ given: JSONValue) throws(Problem) {
    let (type, scopes): (String?, [String]) = (given[text: "type"], given[at: "scopes"].strings)
    if type == AuthorizerChoice.open, given.members.count > 1 { throw .unsupported("authorizer: the type none takes no other field") }
    if type == "http", !scopes.isEmpty { throw .unsupported("authorizer.scopes: an authorizer of type http cannot check scopes") }
    policy.authorizer = AuthorizerChoice(name: type == AuthorizerChoice.open ? AuthorizerChoice.open : policy.name, scopes: scopes)
    var sample: PlainRoute = PlainRoute(key: "", target: .upstream(""))
    for header in given[at: "backendHeaders"].members {
      let (place, text): (String, String) = ("authorizer.backendHeaders.\(Shown.text(header.name))", header.value.stringValue ?? "")
      if let refusal = TextForm.fieldValue.refusal(of: text) { throw .unsupported("\(place): \(refusal.reason)") }
      do { sample.options.requestHeaders.set.append(.init(name: header.name, value: try HeaderValue(text))) } catch {
        throw .unsupported("\(place): \(error.message)")
      }
    }
    if let error = sample.errors.first { throw .unsupported("authorizer.backendHeaders: \(error)") }
    policy.backendHeaders = sample.options.requestHeaders
  }

  /// Converts the spellings of Kubernetes to those of the configuration: names, durations such as `1h30m`, and sizes such as `1Mi`.
  private static func respelled(_ json: JSONValue, field: String = "") -> JSONValue {
    if let elements = json.arrayValue { return .array(elements.map { respelled($0) }) }
    if let members = json.objectValue, field != "claims" {
      return .object(
        members.map { JSONMember(keys[$0.name] ?? $0.name, respelled($0.value, field: field == "statusTTL" ? field : $0.name)) })
    }
    guard let text = json.stringValue else { return json }
    if durations.contains(field), let milliseconds = RuleFilters.milliseconds(text) { return .string("\(milliseconds)ms") }
    return field == "bodyMax" && text.hasSuffix("i") ? .string(text + "B") : json
  }

  /// A Secret that was made from a file usually ends with a line break.
  private static func line(_ text: String) -> String { text.last?.isNewline == true ? String(text.dropLast()) : text }
}
