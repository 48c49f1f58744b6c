// The `canary` annotations: which requests for another Ingress's path go to this Ingress's Service.
import APIModel

struct IngressCanary {
  /// In order of precedence.
  private var tests: [(condition: RouteCondition, selectsCanary: Bool)] = []
  private let weight: Int
  private let total: Int

  init?(_ annotations: inout IngressAnnotations) {
    guard annotations.flag("canary") == true else { return nil }
    total = annotations.integer("canary-weight-total", 1...1_000_000) ?? 100
    weight = min(annotations.integer("canary-weight") ?? 0, total)
    let words: [(ValuePattern, Bool)] = [(ValuePattern(exactly: "always"), true), (ValuePattern(exactly: "never"), false)]
    if let header = annotations.token("canary-by-header") {
      var custom: ValuePattern? = annotations.text("canary-by-header-value").map { ValuePattern(exactly: $0) }
      if custom == nil {
        custom = annotations.value("canary-by-header-pattern", expecting: "a regular expression") {
          !$0.isEmpty && IngressPath.isRegex($0) ? ValuePattern(matching: RoutePattern($0, extent: .anywhere)) : nil
        }
      }
      tests += (custom.map { [($0, true)] } ?? words).map { (RouteCondition(headerTests: [.init(header, $0.0)]), $0.1) }
    }
    if let cookie = annotations.token("canary-by-cookie") {
      tests += words.map { (RouteCondition(cookieTests: [.init(cookie, $0.0)]), $0.1) }
    }
  }

  /// The rules that take the place of the main Ingress's rule.
  func rules(hosts: [RouteGroup.Host], match: RequestMatch, main: PlainRoute, canary: PlainRoute) -> [RouteGroup.Rule] {
    let shares: [RouteGroup.Backend] = [.init(main, weight: total - weight), .init(canary, weight: weight)]
    let conditional: [RouteGroup.Rule] = tests.map { test in
      var narrowed: RequestMatch = match
      narrowed.condition = test.condition
      return RouteGroup.Rule(hosts: hosts, matches: [narrowed], backends: [.init(test.selectsCanary ? canary : main)])
    }
    return conditional + [RouteGroup.Rule(hosts: hosts, matches: [match], backends: shares.filter { $0.weight > 0 })]
  }
}
