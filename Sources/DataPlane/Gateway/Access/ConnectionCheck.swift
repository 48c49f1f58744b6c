// Checks where a request comes from: its listener, its client certificate and its address.
import APIModel
import Proxy
import Runtime

final class ConnectionCheck: Authorizer {
  struct Plan: AuthorizerPlan {
    let exposure: StageRestrictions.Exposure
    let trustStore: String?
    let filters: [AddressFilter]

    var summary: String {
      [exposure == .everywhere ? nil : "private", trustStore.map { "mutual TLS \($0)" }, filters.isEmpty ? nil : "address lists"]
        .compactMap { $0 }.joined(separator: ", ")
    }

    /// The listener and the trust store are the same for all routes of an API.
    var requirements: [AccessRequirement] { filters.map { .addresses($0) } }

    func makeAuthorizer(for site: RouteSite) -> any Authorizer { ConnectionCheck(self, services: site.services.access) }

    func explain(_ request: Invocation) -> [String] {
      let caller: ExplainedCaller? = request.origin.explained
      if needsPrivateListener(onNodeWithOne: caller?.hasPrivateListener == true), caller?.endpoint == nil {
        return ["denied, because the listener is not private"]
      }
      if trustStore != nil, !request.origin.isSecure { return ["denied, because the request does not use TLS"] }
      guard !filters.isEmpty else { return [] }
      let client: String = request.origin.client
      return ["\(filters.allSatisfy { $0.admits(SocketAddress(host: client, port: 0)) } ? "allowed" : "denied") for \(client)"]
    }

    func needsPrivateListener(onNodeWithOne hasOne: Bool) -> Bool {
      exposure == .privateListeners || (exposure == .privateListenersIfAny && hasOne)
    }
  }

  private let plan: Plan
  private let services: AccessServices
  private let needsPrivateListener: Bool

  private init(_ plan: Plan, services: AccessServices) {
    (self.plan, self.services) = (plan, services)
    needsPrivateListener = plan.needsPrivateListener(onNodeWithOne: services.hasPrivateListener)
  }

  private func deny(_ cause: String) -> Authorization {
    var error: GatewayError = .forbidden
    error.cause = cause
    return .deny(error)
  }

  func authorize(_ request: RoutedRequest) -> Authorization {
    let view: RequestView = request.view
    if needsPrivateListener, services.endpoint(ofListener: view.listener) == nil {
      return deny("the API is private, and the listener is not")
    }
    if let name = plan.trustStore, !services.hasTrustedCertificate(view, store: name) {
      return deny("the request has no trusted client certificate")
    }
    return plan.filters.allSatisfy { $0.admits(view.exchange.clientAddress) } ? .allow(nil) : deny("an address list excludes the client")
  }
}
