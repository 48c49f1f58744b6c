// The API keys of one policy resource.
import Runtime

/// The keys are valid only on routes whose `keyScope` names the set. A key with the same value elsewhere is a different key.
public struct APIKeySet: Hashable, Sendable {
  /// The SHA-256 of each key's value, by the key's name.
  public var keys: [String: SHA256Digest]
  /// The limits and the quota of each key. Its name and its APIs are not used.
  public var plan: UsagePlan?

  public init(keys: [String: SHA256Digest], plan: UsagePlan? = nil) { (self.keys, self.plan) = (keys, plan) }
}
