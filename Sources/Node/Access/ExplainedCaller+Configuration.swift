// Finds the user or role that `tidegate explain --caller` names.
import Auth
import Config
import Gateway
import Runtime

extension CompiledConfiguration {
  /// - Parameter name: of a user or a role in the configuration or a stack. Nil for an unsigned request.
  func explainedCaller(_ name: String?, listener: Int) throws(Quantities.Refusal) -> ExplainedCaller {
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
}
