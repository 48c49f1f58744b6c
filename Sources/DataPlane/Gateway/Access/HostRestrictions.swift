// What a domain, or the hosts of an API, require of a request before it is routed.
import APIModel
import Auth
import Proxy

public final class HostRestrictions: Sendable {
  public enum Owner: Hashable, Sendable {
    case domain(String)
    case deployedAPI(id: String)
    case plainAPI(name: String)
  }

  public let tls: TLSHostPolicy?
  private let isStrict: Bool
  private let trustStore: String?
  /// By listener, whether it serves the host.
  private let listeners: [Bool]
  /// Set for a private domain. Without a valid policy, it refuses every request.
  private let privateDomain: (resource: String, policy: PolicyDocument?)?

  /// - Parameters:
  ///   - domain: nil for an API.
  ///   - listeners: those of the configuration.
  public init(
    _ security: EndpointSecurity, domain: DomainDefinition? = nil, isPrivate: Bool, listeners: [(hasTLS: Bool, endpoint: PrivateEndpoint?)]
  ) {
    tls = security.restrictions.policy.map { policy in
      TLSHostPolicy(
        minVersion: policy.requiresTLS13 ? .tls13 : .tls12, chaChaVersion: policy.isFIPS ? nil : policy.isEdge ? .tls12 : .tls13)
    }
    // A node without TLS is behind a proxy that ends it, and sees no server name.
    isStrict = security.mode == .strict && listeners.contains { $0.hasTLS }
    trustStore = domain?.trustStore
    guard let domain, let access = domain.privateAccess else {
      let needsPublicListener: Bool = isStrict && !isPrivate && listeners.contains { $0.hasTLS && $0.endpoint == nil }
      self.listeners = listeners.map { !needsPublicListener || $0.endpoint == nil }
      privateDomain = nil
      return
    }
    self.listeners = listeners.map { $0.endpoint != nil && access.endpoints?.contains($0.endpoint?.id ?? "") != false }
    let policy: PolicyDocument? = access.policy.flatMap { try? PolicyDocument.ofDomain(domain.name, text: $0) }
    privateDomain = ("arn:aws:execute-api:::/domainnames/\(domain.name)", policy)
  }

  /// Why the request is refused. Nil if it may proceed.
  func refusal(of request: RequestView, _ services: AccessServices) -> StaticString? {
    if let trustStore, !services.hasTrustedCertificate(request, store: trustStore) { return "the domain requires a client certificate" }
    // The other listeners are the loopback ports on which local functions manage WebSocket connections.
    guard listeners.indices.contains(request.listener) else { return privateDomain == nil ? nil : "the domain is private" }
    if !listeners[request.listener] {
      if privateDomain != nil { return "the domain is private, and is not associated with this listener" }
      return "the endpoint access mode is strict, and the listener is private"
    }
    if tls?.isViolated(by: request) == true { return "the connection's TLS version or cipher is outside the host's security policy" }
    if isStrict, !request.matchesServerName { return "the endpoint access mode is strict, and the TLS server name is not the host" }
    guard let privateDomain else { return nil }
    guard let policy = privateDomain.policy else { return "the domain is private, and has no valid policy" }
    let context: PolicyContext = services.context(request, readsHeaders: policy.readsHeaders)
    let asked = PolicyRequest(action: PolicyRequest.invoke, resource: privateDomain.resource, context: context)
    if AccessDecision(asked, caller: .anonymous, resourcePolicy: policy).isAllowed { return nil }
    return "the domain's policy does not allow the request"
  }
}
