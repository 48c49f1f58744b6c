// Adjusts the hosts of deployed APIs for private listeners and mutual TLS.
import Catalog
import Config
import Gateway

extension Deployments {
  /// The hosts at which each API is served.
  ///
  /// A private API is also reached as `ID-VPCE.SUFFIX`. An API behind a domain with mutual TLS does not take `*`, which the only API of
  /// a configuration has by default, because any other host name would then lead around the certificate check.
  func hosts(in configuration: Configuration) -> [[String]] {
    let guardedNames: Set<String> = Set(catalog.orderedDomains.map(\.value).filter { $0.trustStore != nil }.map(\.name))
    let guarded: Set<Int> = Set(domains.filter { guardedNames.contains($0.name) }.flatMap(\.targets))
    return apis.enumerated().map { index, api in
      let plan: StagePlan = api.stages[0].plan
      let keepsAnyHost: Bool = !guarded.contains(index) || plan.restrictions.trustStore != nil
      // Deployment tools print AWS's own form of the address.
      let regions: [String] = clientRegions[plan.identity.apiID, default: []].union([configuration.executeAPI.region]).sorted()
      // The ids of managed APIs, and their clients' regions, are known to be valid labels.
      let isPlain: Bool = clientRegions[plan.identity.apiID] == Set(regions)
      let (service, zone): (String, String) = plan.functionURL == nil ? ("execute-api", "amazonaws.com") : ("lambda-url", "on.aws")
      let printed: [String] = regions.map { "\(plan.identity.apiID).\(service).\($0).\(zone)".lowercased() }
        .filter { api.closedHosts.isEmpty && !catalog.isTaken($0) && (isPlain || (try? HostPattern($0)) != nil) }
      return api.hosts.filter { $0 != "*" || keepsAnyHost } + printed + api.privateAliases(in: configuration)
    }
  }
}

extension DeployedAPI {
  func privateAliases(in configuration: Configuration) -> [String] {
    let plan: StagePlan = stages[0].plan
    guard plan.restrictions.exposure != .everywhere && closedHosts.isEmpty else { return [] }
    let endpoints: [String] = Set(configuration.listeners.compactMap { $0.endpoint?.id?.lowercased() }).sorted()
    return endpoints.map { "\(plan.identity.apiID.lowercased())-\($0).\(configuration.executeAPI.suffix)" }
  }
}
