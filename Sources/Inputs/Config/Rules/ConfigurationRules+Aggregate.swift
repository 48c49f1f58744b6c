// Reads a route's `aggregate`, and checks it by compiling it.
import APIModel
import Runtime

extension ConfigurationSection {
  /// Of a route entry: the parts of its aggregate.
  var aggregateParts: [(name: String, section: ConfigurationSection)] {
    (section("aggregate")?["parts"]?.map ?? []).compactMap { member in member.value.section.map { (member.key, $0) } }
  }

  /// Of a route entry. Nil without `aggregate`.
  /// - Parameter upstreamName: the name of the upstream that a reference stands for.
  public func aggregate(upstreamName: (String) -> String) -> AggregateDefinition? {
    guard let aggregate = section("aggregate") else { return nil }
    var definition: AggregateDefinition = AggregateDefinition()
    (definition.template, definition.cacheNanoseconds) = (aggregate.text("template"), aggregate.nanoseconds("cache") ?? 0)
    if let timeout = nanoseconds("timeout") { definition.timeoutNanoseconds = timeout }
    definition.parts = aggregateParts.map { name, section in
      let backend: AggregateDefinition.Part.Backend =
        section.text("upstream").map { .upstream(upstreamName($0)) } ?? section.text("function").map { .function($0) }
        ?? .service(section.text("service") ?? "", role: section.text("role"))
      var part = AggregateDefinition.Part(name: name, backend: backend)
      (part.method, part.path, part.body) = (section.text("method"), section.text("path"), section.text("body"))
      for header in section.pairs("headers") { part.headers[header.name] = header.value }
      (part.after, part.select) = ((section["after"]?.list ?? []).compactMap(\.text), section.text("select"))
      (part.isMerged, part.isOptional) = (section["merge"]?.flag ?? false, section["optional"]?.flag ?? false)
      (part.timeoutNanoseconds, part.cacheNanoseconds) = (section.nanoseconds("timeout"), section.nanoseconds("cache") ?? 0)
      return part
    }
    return definition
  }

  private func nanoseconds(_ key: String) -> UInt64? { self[key]?.duration.map { UInt64($0.wholeNanoseconds) } }
}

extension ConfigurationRules {
  private static let partKeys: [(key: String, backends: [String])] = [
    ("path", ["upstream"]), ("role", ["service"]), ("method", ["upstream", "service"]), ("headers", ["upstream", "service"]),
  ]

  public func aggregate(of entry: ConfigurationSection, key: String, _ checker: inout ConfigurationChecker) {
    guard let value = entry["aggregate"], let definition = entry.aggregate(upstreamName: { $0 }), let route = try? RouteKey(key) else {
      return
    }
    let before: Int = checker.faults.count
    for (_, part) in entry.aggregateParts { check(part: part, &checker) }
    for cache in ([value.section] + entry.aggregateParts.map(\.section)).compactMap({ $0?["cache"] }) {
      if cache.duration?.components.attoseconds ?? 0 != 0 { checker.fault(cache.mark, cache.path, "must be whole seconds") }
    }
    guard checker.faults.count == before else { return }
    guard let error = checker.compiler?.aggregate(definition, route) else { return }
    let place: CheckedValue = error.place.reduce(value) { found, key in
      found.section?[key] ?? found.map?.first { $0.key == key }?.value ?? found
    }
    checker.fault(place.mark, place.path, error.reason)
  }

  private func check(part: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    let given: [String] = ["upstream", "function", "service"].filter { part[$0] != nil }
    guard given.count == 1 else { return checker.fault(part.mark, part.path, "needs exactly one of `upstream`, `function` and `service`") }
    for (key, backends) in Self.partKeys where !backends.contains(given[0]) {
      if let value = part[key] { checker.fault(value.mark, value.path, "has no effect with `\(given[0])`") }
    }
    let signed: [String] = given[0] == "service" ? ["authorization", "x-amz-date", "x-amz-security-token", "x-amz-content-sha256"] : []
    for member in part["headers"]?.map ?? []
    where (["host", "expect"] + signed + HeaderChanges.ownFields).contains(member.key.lowercased()) {
      checker.fault(member.mark, member.value.path, "is set by the gateway; remove it")
    }
    let known: [String] = (root["functions"]?.map ?? []).map(\.key)
    guard let function = part["function"], let name = function.text, !name.hasPrefix("arn:"), !known.contains(name) else { return }
    let reason: String = "`\(Shown.text(name))` is not defined under `functions`"
    checker.fault(function.mark, function.path, reason, suggestion: NearMiss.nearest(to: name, among: known))
  }
}
