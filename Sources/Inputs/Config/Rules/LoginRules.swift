// The rules between the keys of one `oidc` authorizer, and for the APIs that use it.
import APIModel
import AWSWire
import Auth
import Runtime

struct LoginRules {
  private static let managedHeaders: Set<String> = HeaderChanges.ownFields.union([
    "host", "cookie", "expect", "origin", "forwarded", "via", "x-request-id", "traceparent", "tracestate", "x-forwarded-for",
    "x-forwarded-host", "x-forwarded-port", "x-forwarded-proto", "http2-settings", "tidegate-peer", "tidegate-client", "tidegate-key",
  ])

  private let section: ConfigurationSection
  private let settings: LoginSettings

  init(name: String, _ section: ConfigurationSection) {
    (self.section, settings) = (section, LoginSettings(name: name, section, claims: []))
  }

  func check(in root: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    provider(&checker)
    addresses(&checker)
    headers(&checker)
    for key in ["lifetime", "idle", "refresh", "grace"] {
      guard let value = section.section("session")?[key], let duration = value.duration else { continue }
      // Browsers keep no cookie for more than 400 days.
      if duration > .seconds(400 * 86_400) || duration < .seconds(2) && key != "grace" {
        checker.fault(value.mark, value.path, "must be between 2s and 9600h")
      }
    }
    for api in root.sections("apis") { conflicts(in: api, root: root, &checker) }
  }

  private func provider(_ checker: inout ConfigurationChecker) {
    if let value = section["identity"] { checker.fault(value.mark, value.path, "has no effect on an authorizer of type `oidc`; remove it") }
    if let value = section["client_authentication"], section["client_secret"] == nil {
      checker.fault(value.mark, value.path, "needs `client_secret`")
    }
    if let value = section["issuer"], settings.issuer.hasSuffix("/.well-known/openid-configuration") {
      checker.fault(value.mark, value.path, "is the URL of the discovery document; use the `issuer` that the document names")
    }
    if let value = section.section("endpoints")?["userinfo"], !settings.fetchesUserinfo {
      checker.fault(value.mark, value.path, "needs `userinfo: true`")
    }
    for value in LoginProvider.Endpoint.allCases.compactMap({ section.section("endpoints")?[$0.rawValue] }) {
      if let reason = value.text.flatMap(LoginProvider.refusal) { checker.fault(value.mark, value.path, reason) }
    }
    for member in section["parameters"]?.map ?? [] where LoginProvider.reservedParameters.contains(member.key) {
      checker.fault(member.mark, member.value.path, "is set by the gateway; remove it")
    }
    for member in section["parameters"]?.map ?? [] where member.key == "max_age" && UInt32(member.value.text ?? "") == nil {
      checker.fault(member.value.mark, member.value.path, "must be a number of seconds, such as 300")
    }
    for value in ["scopes", "refresh_scopes"].flatMap({ section[$0]?.list ?? [] }) where value.text?.contains(" ") == true {
      checker.fault(value.mark, value.path, "contains a space; list each scope separately")
    }
  }

  private func addresses(_ checker: inout ConfigurationChecker) {
    func isURL(_ text: String) -> Bool { HTTPClient.host(of: text) != nil && text.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F } }
    func isOrigin(_ text: String) -> Bool { isURL(text) && text.count(where: "/?#@*".contains) == 2 }
    func isPlain(_ path: String) -> Bool {
      !path.contains("//") && !path.contains(where: "?#{}\\\"<>".contains)
        && !path.split(separator: "/").contains { $0 == "." || $0 == ".." }
    }
    if let value = section["public_url"], let text = value.text {
      let isValid: Bool = isURL(text) && isOrigin(settings.publicOrigin ?? "") && isPlain((settings.publicPath ?? "") + "/")
      if !isValid { checker.fault(value.mark, value.path, "must be a URL with at most a plain path, such as `https://example.com/wiki`") }
    }
    for value in section["trusted_origins"]?.list ?? [] {
      guard let text = value.text.map(KeyLocation.withoutSlash), !isOrigin(text) else { continue }
      checker.fault(value.mark, value.path, "must be a scheme and a host without a path, such as `https://app.example.com`")
    }
    if let value = section["after_logout"], let text = value.text {
      if !isURL(text), TextForm.urlPath.refusal(of: text) != nil { checker.fault(value.mark, value.path, "must be a path or a URL") }
      if text == settings.path(.logout) { checker.fault(value.mark, value.path, "is the logout path, so browsers would loop") }
    }
    for path in LoginSettings.Path.allCases {
      guard let value = section[path.configurationKey], let text = value.text else { continue }
      if !isPlain(text) {
        checker.fault(value.mark, value.path, "must be a plain path, such as `\(path.standard)`")
      } else if let other = LoginSettings.Path.allCases.first(where: { $0 != path && settings.path($0) == text }) {
        checker.fault(value.mark, value.path, "is also the `\(other.configurationKey)`; choose another")
      }
    }
  }

  private func headers(_ checker: inout ConfigurationChecker) {
    var named: [(name: String, value: CheckedValue)] = (section["headers"]?.map ?? []).map { ($0.key, $0.value) }
    if named.count > HeaderChanges.rulesMax, let value = section["headers"] {
      return checker.fault(value.mark, value.path, "has more than \(HeaderChanges.rulesMax) headers")
    }
    for (name, value) in named where name.lowercased() == "authorization" {
      checker.fault(value.mark, value.path, "cannot hold a claim; use `access_token_header` or `id_token_header`")
    }
    for value in [section["access_token_header"], section["id_token_header"]].compactMap({ $0 }) {
      guard let name = value.text else { continue }
      named.append((name, value))
      if !SecretName.matches(name) { checker.fault(value.mark, value.path, "would not be masked in logs; use a name with `Token` in it") }
    }
    var seen: Set<String> = []
    for (name, value) in named {
      let folded: String = String(name.lowercased().map { $0.isLetter || $0.isNumber ? $0 : "-" })
      if LoginRules.managedHeaders.contains(folded) { checker.fault(value.mark, value.path, "is a header that the gateway manages") }
      if !seen.insert(folded).inserted { checker.fault(value.mark, value.path, "is set twice; header names are not case-sensitive") }
    }
  }

  private func conflicts(in api: ConfigurationSection, root: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    let methods: [ConfigurationSection] = (api["stages"]?.map ?? []).flatMap { $0.value.section?["methods"]?.map ?? [] }
      .compactMap(\.value.section)
    let used: Set<String> = Set(([api] + api.routeEntries.map(\.section) + methods).compactMap { $0.text("authorizer") })
    guard used.contains(settings.name) else { return }
    for route in api["routes"]?.map ?? [] {
      guard let path = LoginSettings.Path.allCases.first(where: { route.key.hasSuffix(" " + settings.path($0)) }) else { continue }
      checker.warn(route.mark, route.value.path, "is never used, because it is the `\(path.configurationKey)` of `\(settings.name)`")
    }
    for other in root["authorizers"]?.map ?? [] where used.contains(other.key) && other.key < settings.name {
      guard let given = other.value.section, given.text("type") == "oidc" else { continue }
      let theirs: LoginSettings = LoginSettings(name: other.key, given, claims: [])
      // RFC 9700 §4.4.2.2: with one redirect URI, a provider could obtain the codes of the other.
      if theirs.issuer != settings.issuer, theirs.path(.callback) == settings.path(.callback) {
        checker.warn(section.mark, section.path, "shares its redirect URI with `\(other.key)`, of another issuer; set `callback_path`")
      }
      for path in LoginSettings.Path.allCases {
        guard let clash = LoginSettings.Path.allCases.first(where: { $0 != path && theirs.path($0) == settings.path(path) }) else {
          continue
        }
        checker.fault(section.mark, "\(section.path).\(path.configurationKey)", "is also the `\(clash.configurationKey)` of `\(other.key)`")
      }
    }
  }
}
