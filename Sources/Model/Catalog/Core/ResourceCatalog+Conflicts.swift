// Describes the conflicts that the catalog has decided, for the warnings of a reload and of `tidegate status`.
import APIModel
import Runtime

extension ResourceCatalog {
  /// One line for each function, key or plan of a file or a stack that collides with one of another origin.
  public var conflicts: [String] {
    let names: [String] =
      functions.conflicts("function") { "the Lambda API calls that of \((functions.inLambdaAPI($0.id) ?? $0).origin.label)" }
      + access.keys.conflicts("API key") { "the name belongs to that of \($0.origin.label)" }
      + access.plans.conflicts("usage plan") { "the limits of \($0.origin.label) apply" }
    return names + access.keys.claims(from: \.isConfigured).flatMap(sharedValues)
  }

  private func sharedValues(of key: KeyCatalog.Key) -> [String] {
    func label(_ key: KeyCatalog.Key) -> String { "\(Shown.text(key.value.displayName)) (\(key.origin.label))" }
    let claims: [KeyCatalog.Key] = access.claims(to: key.value.key.digest)
    guard claims.first == key else { return [] }
    return claims.dropFirst().map { other in
      let outcome: String = other.origin == .adminAPI ? "is not served" : "is served as that key"
      return "the API key \(label(other)) has the value of \(label(key)) and \(outcome); change or remove one of them"
    }
  }
}

extension SiteCatalog {
  /// One line for each domain of the AWS API that has to yield.
  public var conflicts: [String] { unservedDomains.claims { $0 == .awsAPI }.compactMap { conflict(at: $0.id) } }
}

extension CatalogTable {
  /// - Parameter outcome: gets the claim that has precedence.
  fileprivate func conflicts(_ kind: String, outcome: (Entry) -> String) -> [String] {
    claims(from: \.isConfigured).compactMap { entry in
      let origins: [ResourceOrigin] = claims(entry.id).map(\.origin)
      guard origins.count > 1, origins[0] == entry.origin else { return nil }
      let labels: String = origins.map(\.label).joined(separator: ", ")
      return "the \(kind) \(Shown.text(entry.id)) has several origins (\(labels)), and \(outcome(entry)); rename or remove one of them"
    }
  }
}
