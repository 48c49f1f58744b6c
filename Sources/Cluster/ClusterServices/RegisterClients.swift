// What the cluster service needs from the services that store their state in the cluster's register.
import Gossip

/// The users of the register, such as deployments and API keys.
public protocol RegisterClients: Sendable {
  /// The prefix of the entries that their owner stores on disk by itself.
  var separatelyStoredPrefix: [UInt8] { get }
  /// Whether those entries were lost at this start.
  var hasLostEntries: Bool { get }

  /// Called once, before the loop runs.
  func join(_ loop: GossipLoop, as member: MemberID)
  /// Called on the loop's thread for each entry that another node wrote, or this one before a restart.
  func hear(_ entry: RegisterEntry)
  /// Whether the writer of this entry handles being superseded, so that no warning is needed.
  func handlesLostWrite(of entry: RegisterEntry) -> Bool
}
