// Finds the credentials of a request to the HTTP cache that its headers do not show. `Storing` decides what follows from them.
import Cache
import Proxy

extension RouteCaching {
  /// The rules for one client's request, or for a fetch that a stage makes for it.
  func rules(for exchange: ExchangeRef) -> CacheRules {
    var rules: CacheRules = self.rules
    if !ignoresCertificates && (exchange.requester ?? exchange).clientCertificate != nil { rules.isProtected = true }
    return rules
  }
}

extension CacheRequest {
  /// The plan's rules, protected if the client has a certificate or a credential header that its stage has changed or left out.
  ///
  /// - Parameter client: the client's own head, where a stage has made this request of it.
  func rulesForClient(_ client: HeadFields?) -> CacheRules {
    var rules: CacheRules = plan.caching.rules
    if let question {
      if question.credentials == .hidden { rules.isProtected = true }
      return rules
    }
    if let request = reply.request { rules = plan.caching.rules(for: request) }
    if let client, rules.credentialHeaders(in: client).contains(where: { client.all(named: $0[...]) != fields.all(named: $0[...]) }) {
      rules.isProtected = true
    }
    return rules
  }

  /// What the key's owner has to know beyond the route's own rules.
  var credentialsForOwner: PeerQuestion.Credentials? {
    if plan.caching.rules.isProtected { return nil }
    return rules.isProtected ? .hidden : rules.credentialHeaders(in: fields).isEmpty ? nil : .inHeaders
  }
}
