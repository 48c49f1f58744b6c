// Warnings about settings of plain routes that cancel each other.

extension ConfigurationRules {
  func routeWarnings(_ api: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    var reported: Set<String> = []
    /// A setting of the API is reported once, not for each of its routes.
    func warn(_ mark: YAMLMark, _ path: String, _ reason: String) {
      if reported.insert(path).inserted { checker.warn(mark, path, reason) }
    }
    if let document = api.text("openapi") { corsWarnings(api.text("name") ?? document, api, api, warn) }
    for member in api["routes"]?.map ?? [] {
      let entries = (member.value.list ?? []).compactMap(\.section)
      for (index, entry) in entries.enumerated() {
        let shadowing = entries[..<index].first { earlier in earlier.condition.map { entry.condition.map($0.includes) ?? false } ?? true }
        if let shadowing { warn(entry.mark, entry.path, "is never used, because `\(shadowing.path)` matches its requests first") }
        cacheWarnings(member.key, entry, api, warn)
        corsWarnings(member.key, entry, api, warn)
        if let mirror = entry["mirror"], let upstream = entry.text("upstream"),
          (mirror.text ?? mirror.section?.text("upstream")) == upstream
        {
          warn(mirror.mark, mirror.path, "is the route's own upstream, which then gets each request twice")
        }
      }
    }
  }

  private typealias Warn = (YAMLMark, String, String) -> Void

  private func cacheWarnings(_ key: String, _ entry: ConfigurationSection, _ api: ConfigurationSection, _ warn: Warn) {
    guard let cache = entry.section("cache") ?? api.section("cache"), cache["enabled"]?.flag == true else { return }
    let isProxied = entry["upstream"] != nil || entry["split"] != nil
    guard isProxied, ["GET ", "HEAD ", "ANY ", "$default"].contains(where: key.hasPrefix) else {
      if entry["cache"] != nil { warn(cache.mark, cache.path, "has no effect: only an upstream's responses to GET and HEAD are cached") }
      return
    }
    if entry["api_key_required"]?.flag ?? api["api_key_required"]?.flag ?? false {
      warn(
        cache.mark, cache.path,
        "stays empty for `\(key)`, which requires an API key, unless the backend sends `Cache-Control: public` or `s-maxage`")
    }
    if let split = entry["split"] {
      warn(split.mark, split.path, "applies only to cache misses: a cached response of one upstream is served to all clients")
    }
  }

  private func corsWarnings(_ key: String, _ entry: ConfigurationSection, _ api: ConfigurationSection, _ warn: Warn) {
    guard let cors = entry.section("cors") ?? api.section("cors") else { return }
    let headers = cors.texts("allow_headers").map { $0.lowercased() }
    if entry["api_key_required"]?.flag ?? api["api_key_required"]?.flag ?? false, !headers.contains("x-api-key"), !headers.contains("*") {
      warn(cors.mark, cors.path + ".allow_headers", "lacks `x-api-key`, so browsers cannot send the API key that `\(key)` requires")
    }
    let (method, methods) = (String(key.prefix { $0 != " " }), cors.texts("allow_methods").map { $0.uppercased() })
    if entry["cors"] != nil, ["PUT", "PATCH", "DELETE"].contains(method), !methods.contains(method), !methods.contains("*") {
      warn(cors.mark, cors.path + ".allow_methods", "lacks `\(method)`, so browsers cannot call this route")
    }
    for rules in [api, entry].compactMap({ $0.section("response_headers") }) {
      for member in (rules["set"]?.map ?? []) + (rules["add"]?.map ?? []) where member.key.lowercased() == "access-control-allow-origin" {
        warn(member.mark, member.value.path, "is also sent by `cors`, and browsers reject a response with two; remove this rule")
      }
    }
  }
}
