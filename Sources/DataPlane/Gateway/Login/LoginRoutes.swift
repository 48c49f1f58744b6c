// What an API with an `oidc` authorizer has besides its own routes: the login's paths, and the headers that clients must not send.
import APIModel
import Auth
import Proxy

/// SAFETY: (@unchecked Sendable) written by `init` and only read afterwards. The compiler owns it and its plans.
final class LoginRoutes: @unchecked Sendable {
  private let headers: IdentityHeaders
  private var paths: [(text: ByteView, plan: RoutePlanRef)] = []

  /// The paths have the address lists, firewall, CORS and response headers of requests that match no route.
  fileprivate init(_ logins: [LoginPlan], unmatched: RouteBlueprint, meter: Int32, _ compiler: RoutePlanCompiler) {
    // Other routes may have their own use for `Authorization`.
    headers = IdentityHeaders(logins.flatMap(\.settings.headerNames).filter { $0.lowercased() != "authorization" })
    for kind in LoginSettings.Path.allCases {
      for (path, sharing) in Dictionary(grouping: logins, by: { $0.settings.path(kind) }) {
        var blueprint: RouteBlueprint = unmatched
        blueprint.name = (unmatched.name.split(separator: " ") + ["ANY", path[...]]).joined(separator: " ")
        blueprint.access.authorizers = [LoginEndpoint.Plan(kind: kind, logins: sharing)]
        // The endpoint always responds in the authorize step.
        blueprint.target = .ready(head: Array("HTTP/1.1 404 Not Found\r\n".utf8), body: [])
        let plan: RoutePlanRef = compiler.add(blueprint, meter: meter)
        plan.pointee.withRoute { $0.listedSeries = nil }
        // A front proxy may leave the path of `public_url` in place.
        for base in Set(sharing.compactMap(\.settings.publicPath) + [""]) {
          paths.append((compiler.store(text: Array((base + path).utf8)), plan))
        }
      }
    }
  }

  @inline(never)
  func plan(for path: ByteView) -> RoutePlanRef? {
    paths.first { $0.text.count == path.count && $0.text.bytes.elementsEqual(path.bytes) }?.plan
  }

  /// Cookies also reach the other APIs of a host or domain, so they are removed from requests to all APIs.
  @inline(never)
  static func screen(_ view: RequestView, for routes: RouteSet) -> Bool {
    routes.login?._withUnsafeGuaranteedRef { $0.headers.screen(view) } ?? IdentityHeaders([]).screen(view)
  }
}

extension RoutePlanCompiler {
  /// - Parameter series: where requests to the login's paths are counted.
  func addingLogin(to routes: RouteSet, unmatched: RouteBlueprint, series: TrafficSeries) -> RouteSet {
    let plans: [LoginPlan] = unmatched.stage.logins
    guard !plans.isEmpty else { return routes }
    let login: LoginRoutes = LoginRoutes(plans, unmatched: unmatched, meter: meters.place(series), self)
    logins.append(login)
    var routes: RouteSet = routes
    routes.login = .passUnretained(login)
    return routes
  }
}
