// Joins the users, roles and policies of the configuration, the admin API and deployed stacks into one directory.
import APIModel
import Auth
import Config
import Runtime

/// The configuration's entries hide stored ones of the same name. Compiled policies are reused from one directory to the next.
struct DirectoryBuilder: Sendable {
  private struct Source: Hashable {
    let name: String
    let text: String
  }

  private var compiled: [Source: PolicyDocument] = [:]
  /// Why principals were left out of the last directory.
  private(set) var problems: [String] = []

  /// - Parameters:
  ///   - stored: what the admin API has created.
  ///   - roles: those of the stacks' functions.
  mutating func directory(
    _ configured: Configuration.Access, stored: Configuration.Access = .init(), roles: [ExecutionRole], account: String,
    sessions: SessionIssuer = SessionIssuer(keys: [])
  ) -> IdentityDirectory {
    let earlier: [Source: PolicyDocument] = compiled
    (compiled, problems) = ([:], [])
    func compile(_ text: String, _ name: String) -> PolicyDocument? {
      let source: Source = Source(name: name, text: text)
      let policy: PolicyDocument? =
        compiled[source] ?? earlier[source] ?? (try? PolicyDocument(json: .string(text), kind: .identity, name: name))
      compiled[source] = policy
      return policy
    }
    func text(of name: String) -> String? { configured.policies[name] ?? stored.policies[name] }
    func named(_ name: String) -> PolicyDocument? {
      text(of: name).map { compile($0, "the policy \(name)") } ?? PolicyDocument.managed[name]
    }

    let stackRoles: [String: [ExecutionRole]] = Dictionary(grouping: Set(roles), by: \.name)
    let implied: [PrincipalSettings] = stackRoles.keys.sorted().map { PrincipalSettings(kind: .role, name: $0) }
    var (principals, keys, seen): ([IAMPrincipal], [IdentityDirectory.AccessKey], Set<String>) = ([], [], [])
    for settings in configured.principals + stored.principals + implied where seen.insert("\(settings.kind)/\(settings.name)").inserted {
      var policies: [PolicyDocument?] = settings.policies.map(named)
      for role in settings.kind == .role ? stackRoles[settings.name] ?? [] : [] {
        policies += role.documents.enumerated().map { compile($1, "policy \($0 + 1) of the role \(role.name)") }
        policies += role.managedPolicies.filter { text(of: $0) != nil || PolicyDocument.managed[$0] != nil }.map(named)
      }
      // The policy that is missing may have denied something.
      guard !policies.contains(where: { $0 == nil }) else {
        problems.append("the \(settings.kind) \(settings.name) is disabled, because one of its policies is missing or invalid")
        continue
      }
      let principal: IAMPrincipal = IAMPrincipal(
        settings.kind, name: settings.name, account: settings.account ?? account, organization: configured.organization,
        tags: settings.tags, policies: policies.compactMap { $0 })
      principals.append(principal)
      keys += settings.keys.map { IdentityDirectory.AccessKey($0, owner: principal) }
    }
    return IdentityDirectory(principals: principals, keys: keys, sessions: sessions)
  }
}
