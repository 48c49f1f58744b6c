// What the operator supplies for web ACLs: databases, lists and waivers.
import Runtime

public struct WAFEnvironment: Sendable {
  public var countries: GeoDatabase?
  /// Autonomous systems.
  public var networks: GeoDatabase?
  /// Managed rule groups that are skipped, and the actions Captcha, Challenge and Monetize, which then only count.
  public var waived: Set<String>
  /// By the name of the managed rule group that each replaces.
  public var lists: [String: OperatorList]
  /// Turns every Block into Count.
  public var countsOnly: Bool

  public init(
    countries: GeoDatabase? = nil, networks: GeoDatabase? = nil, waived: Set<String> = [], lists: [String: OperatorList] = [:],
    countsOnly: Bool = false
  ) {
    (self.countries, self.networks, self.waived, self.lists, self.countsOnly) = (countries, networks, waived, lists, countsOnly)
  }
}

/// The clients that a reputation or bot group blocks.
public struct OperatorList: Hashable, Sendable {
  public var addresses: [AddressRange]
  /// Patterns, which ignore case.
  public var userAgents: [String]

  public init(addresses: [AddressRange] = [], userAgents: [String] = []) { (self.addresses, self.userAgents) = (addresses, userAgents) }
}
