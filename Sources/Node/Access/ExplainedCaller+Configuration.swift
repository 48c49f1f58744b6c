// Finds the user or role that `tidegate explain --caller` names, and the API key that the request has.
import APIModel
import Auth
import Catalog
import Config
import Gateway
import Proxy
import Runtime

extension CompiledConfiguration {
  /// - Parameter name: of a user or a role in the configuration or a stack. Nil for an unsigned request.
  public func explainedCaller(_ name: String?, listener: Int) throws(Quantities.Refusal) -> ExplainedCaller {
    var builder: DirectoryBuilder = DirectoryBuilder()
    let principals: [IAMPrincipal] = builder.directory(
      configuration.access, roles: deployments.resources.roles, account: configuration.executeAPI.account
    ).principals.values.sorted { $0.arn > $1.arn }
    let principal: IAMPrincipal? = principals.first { $0.name == name || $0.arn == name }
    if let name, principal == nil {
      let near: String = NearMiss.nearest(to: name, among: principals.map(\.name)).map { "; did you mean \($0)?" } ?? ""
      throw .init("--caller: the configuration and its stacks have no user or role \"\(Shown.text(name))\"\(near)")
    }
    return ExplainedCaller(
      identity: principal.map { IAMIdentity($0, accessKeyID: "") }, endpoint: configuration.listeners[listener].endpoint,
      hasPrivateListener: configuration.listeners.contains { $0.endpoint != nil })
  }

  /// - Parameter value: of the header `x-api-key`.
  public func explainedKey(_ value: String) -> (value: JSONValue, text: String) {
    var catalog: KeyCatalog = KeyCatalog()
    catalog.configure(deployments.declarations)
    let digest: SHA256Digest = SHA256Hasher().digest(value)
    guard let key = catalog.key(with: digest), let first = catalog.claims(to: digest).first else {
      return (.null, "none in the configuration or its stacks")
    }
    let (origin, displayName): (String, String) = (first.origin.label, first.value.displayName)
    let label: String = displayName == key.name ? "\(key.name) (\(origin))" : "\(Shown.text(displayName)) (\(key.name), \(origin))"
    let shown: JSONValue = [
      "name": .string(key.name), "display_name": .string(displayName), "origin": .string(origin), "enabled": .bool(key.isEnabled),
      "plans": .array(key.plans.map { .string($0) }),
    ]
    return (shown, "\(label), \(key.isEnabled ? "enabled" : "disabled"), plans: \(key.plans.joined(separator: ", "))")
  }
}
