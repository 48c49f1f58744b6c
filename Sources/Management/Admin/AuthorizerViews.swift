// What the admin API and the metrics show of authorizers. No token, identity or secret is among it.
import APIModel
import Gateway
import Proxy
import Runtime

enum AuthorizerViews {
  static func state(_ service: AuthorizerService) -> JSONValue {
    let issuers: [JSONValue] = service.issuerReports.map { report in
      [
        "issuer": .string(report.issuer), "keys": ChangeViews.list(report.keyIDs),
        "fetched": report.fetched.map { .string($0.rfc3339) } ?? .null,
        "error": report.failure.map { .string(SecretMask().text($0)) } ?? .null,
      ]
    }
    let cached = service.cachedResults
    let results: JSONValue = ["count": JSONValue(cached.count), "bytes": JSONValue(cached.bytes), "bytes_max": JSONValue(cached.bytesMax)]
    return [
      "issuers": .array(issuers), "results": results, "calls": JSONValue(service.count(of: .call)),
      "failures": JSONValue(service.count(of: .failure)),
    ]
  }

  static func flushed(_ views: [NodeView]) -> LocalResponse {
    func nodes(confirmed: Bool) -> JSONValue { ChangeViews.list(views.filter { ($0.response?.status == 200) == confirmed }.map(\.node)) }
    return AdminViews.response(["applied": nodes(confirmed: true), "awaited": nodes(confirmed: false)])
  }

  static func families(_ service: AuthorizerService) -> [MetricFamily] {
    AuthorizerService.Counter.allCases.map { counter in
      let (name, help): (String, String) =
        switch counter {
        case .call: ("authorizer_calls", "Calls to Lambda authorizers, introspection endpoints and forward authentication endpoints.")
        case .failure: ("authorizer_failures", "Authorizer calls that failed, timed out or returned an invalid result.")
        case .keyFetch: ("issuer_key_fetches", "Attempts to fetch the keys of a token issuer.")
        case .keyFetchFailure: ("issuer_key_fetch_failures", "Failed attempts to fetch the keys of a token issuer.")
        case .login: ("logins", "OpenID Connect logins that created a session.")
        case .loginFailure: ("login_failures", "OpenID Connect logins that failed or were refused.")
        case .logout: ("logouts", "Sessions that were ended by a logout.")
        case .sessionRefresh: ("session_refreshes", "Attempts to refresh a session at its OpenID provider.")
        case .sessionRefreshFailure: ("session_refresh_failures", "Refreshes that the provider refused or was unavailable for.")
        }
      let series = MetricSeries(labels: [:], value: .counter(service.count(of: counter)))
      return MetricFamily(name: "tidegate_\(name)_total", help: help, kind: .counter, series: [series])
    }
  }
}
