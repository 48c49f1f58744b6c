// The dead members that an operator has removed. Their names are in the register, so all nodes learn and store them.
import Gossip

public struct ForgottenMembers: Sendable {
  private static let prefix: String = "forgotten/"
  /// Far longer than gossip remembers a dead member.
  private static let ageMax: Duration = .seconds(30 * 86_400)

  private let mirror: RegisterMirror

  /// A node that runs under a forgotten name takes it off the list, so that its next failure is reported.
  init(_ mirror: RegisterMirror, ownName: String) {
    self.mirror = mirror
    mirror.observe { [weak mirror] name in if name == ForgottenMembers.prefix + ownName { mirror?.write(name, nil) } }
  }

  public func contains(_ name: String) -> Bool { mirror[ForgottenMembers.prefix + name] != nil }

  /// Blocks until other nodes have been sent the name.
  /// - Returns: false if the register has not taken it.
  public func insert(_ name: String) -> Bool {
    for (old, entry) in mirror.entries(prefix: ForgottenMembers.prefix) where entry.isOlder(than: ForgottenMembers.ageMax) {
      mirror.write(old, nil)
    }
    mirror.write(ForgottenMembers.prefix + name, [1])
    mirror.waitUntilSent()
    return contains(name)
  }

  public func removed(from status: GossipStatus) -> GossipStatus {
    var result: GossipStatus = status
    result.members.removeAll { !$0.isPresent && !$0.isSelf && contains($0.record.name) }
    return result
  }
}
