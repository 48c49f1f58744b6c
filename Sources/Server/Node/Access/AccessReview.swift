// Checks deployed APIs and domains against this node's listeners and trust stores.
import APIModel
import Config
import Gateway
import Runtime

struct AccessReview {
  let configuration: Configuration
  /// Under `tidegate dev` every listener is private, and no domain is served.
  let isDevelopment: Bool
  private(set) var faults: [String] = []
  private(set) var warnings: [String] = []

  init(_ node: CompiledNode) { (configuration, isDevelopment) = (node.configuration, node.isTolerant) }

  /// - Parameters:
  ///   - file: where the API is defined.
  ///   - isDocument: whether it is an `openapi:` document, which release 0.1.0 served although it was private.
  mutating func check(_ api: DeployedAPI, file: @autoclosure () -> String, isDocument: Bool) {
    let plans: [StagePlan] = api.stages.flatMap { [$0.plan] + ($0.canary.map { [$0] } ?? []) }
    if let name = plans[0].restrictions.trustStore { requireStore(name, of: "\(file()): the API \(api.name)") }
    guard plans.contains(where: { $0.restrictions.exposure != .everywhere }) else { return }
    let hasListener: Bool = configuration.listeners.contains { $0.endpoint != nil }
    let subject: String = "\(file()): the private API \(api.name)"
    if plans.allSatisfy({ $0.restrictions.exposure == .everywhere || $0.restrictions.hasPolicy }) {
      if hasListener || isDevelopment { return }
      warnings.append("\(subject) answers 403, because no listener is private; add `private: true` to a listener")
    } else if isDevelopment || (isDocument && !hasListener) {
      warnings.append(
        "\(subject) is served to every client, because it has no resource policy; to restrict it, add `x-amazon-apigateway-policy` "
          + "to its document and `private: true` to a listener")
    } else {
      faults.append("\(subject) has no resource policy, so nobody may call it; add `x-amazon-apigateway-policy` or `Policy`")
    }
  }

  /// - Parameter apis: those that the domain leads to. They lose the host `*`.
  mutating func check(_ domain: DomainDefinition, apis: [DeployedAPI]) {
    guard let name = domain.trustStore else { return }
    let subject: String = "\(configuration.file): the domain \(domain.name)"
    requireStore(name, of: subject)
    for api in apis where api.stages[0].plan.restrictions.trustStore == nil {
      let hosts: [String] = api.hosts.filter { $0 != "*" }
      if hosts.isEmpty { continue }
      let warning: String =
        "\(subject) requires client certificates, but \(api.name) also answers without one at \(hosts.joined(separator: ", ")); "
        + "set `mutual_tls` on the API, or disable its default endpoint and give it no other `hosts`"
      if !warnings.contains(warning) { warnings.append(warning) }
    }
  }

  private mutating func requireStore(_ name: String, of subject: String) {
    guard configuration.access.trustStores[name] == nil else { return }
    faults.append(
      "\(subject) requires client certificates, and this node lacks its trust store; "
        + "add `trust_stores: { \(JSONValue.string(name).text()): { certificates: PATH } }`")
  }
}
