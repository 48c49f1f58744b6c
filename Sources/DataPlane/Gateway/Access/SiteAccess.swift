// What applies between a request's host and its stage: `x-apigw-api-id` for private APIs, and the restrictions of hosts.
import Proxy

/// Sites are numbered as in `DeployedSites`: the APIs, then the domains.
struct SiteAccess {
  private let services: AccessServices
  private let privateAPIs: [String: Int]
  /// By site, after those of the APIs with plain routes. Empty if none has any.
  private var restrictions: [HostRestrictions?] = []

  /// Nil if there is nothing to do.
  init?(_ sites: DeployedSites, plain: [HTTPAPI], _ services: AccessServices) {
    self.services = services
    let ids: [(String, Int)] = sites.apis.enumerated().compactMap { index, api in
      // The header stands for the API's own host, which `disableExecuteApiEndpoint` closes.
      api.stages[0].plan.restrictions.exposure == .everywhere || !api.closedHosts.isEmpty ? nil : (api.stages[0].plan.identity.apiID, index)
    }
    privateAPIs = Dictionary(ids) { first, _ in first }
    if privateAPIs.isEmpty && services.hosts.isEmpty { return nil }
    if services.hosts.isEmpty { return }
    restrictions = plain.map { services.hosts[.plainAPI(name: $0.name)] }
    restrictions += sites.apis.map { services.hosts[.deployedAPI(id: $0.stages[0].plan.identity.apiID)] }
    restrictions += sites.domains.map { services.hosts[.domain($0.name)] }
  }

  /// The private API that a request names in its header. Other APIs cannot be reached that way, because it would bypass their hosts.
  // SAFETY: the head is read only during the call.
  func namedAPI(in head: UnsafeRawBufferPointer) -> Int? {
    guard !privateAPIs.isEmpty, let start = head.baseAddress else { return nil }
    var api: Int?
    let text: HeadText = HeadText(UnsafeMutablePointer(mutating: start.assumingMemoryBound(to: UInt8.self)), count: head.count, capacity: 0)
    text.forEachField { name, value in
      if name.count == 14, name.text.lowercased() == "x-apigw-api-id" { api = privateAPIs[value.text] }
    }
    return api
  }

  @inline(never)
  static func refuse(_ request: RequestView) -> Step {
    let fields: [MessageField] = [MessageField("Content-Type", "application/json"), MessageField("x-amzn-ErrorType", "ForbiddenException")]
    request.exchange.reply(on: request.worker).send(
      StageAnswer(status: 403, fields: fields, body: ArraySlice(#"{"message":"Forbidden"}"#.utf8)))
    return .held
  }

  /// - Parameter site: as `Router` numbers it.
  func refusal(of request: RequestView, at site: Int) -> StaticString? {
    restrictions.indices.contains(site) ? restrictions[site]?.refusal(of: request, services) : nil
  }
}
