// The contents of the zone that the nodes serve, and the answer to each question about it.
import Runtime

/// The zone's name and every name below it resolve to the same addresses.
public struct Zone: Equatable, Sendable {
  /// With more, an AAAA response could exceed 512 bytes. Each response holds a random selection.
  static let addressesMax: Int = 8
  static let nameserverTTL: UInt32 = 300
  private static let challengeLabel: [UInt8] = Array("_acme-challenge".utf8)

  public var name: DomainName
  public var ttl: UInt32
  /// At least one.
  public var nameservers: [DomainName]
  public var addresses: [SocketAddress]
  /// What the names of `nameservers` resolve to, if they lie in the zone.
  public var nameserverAddresses: [SocketAddress]

  public init(name: DomainName, ttl: UInt32, nameservers: [DomainName], addresses: [SocketAddress], nameserverAddresses: [SocketAddress]) {
    (self.name, self.ttl, self.nameservers) = (name, ttl, nameservers)
    (self.addresses, self.nameserverAddresses) = (addresses, nameserverAddresses)
  }

  var startOfAuthority: ResourceRecord {
    ResourceRecord(ttl: ttl, data: .startOfAuthority(zone: name, primary: nameservers.first ?? name, negativeTTL: ttl))
  }

  /// The name of the TXT record that proves control of `domain` (RFC 8555 §8.4). A domain outside the zone points to it with a CNAME.
  public static func challengeName(for domain: DomainName, in zone: DomainName) -> DomainName {
    DomainName("_acme-challenge.\(zone.contains(domain) ? domain : zone)")
  }

  /// Returns nil for a question that must be refused, and no records if the name has none of that type.
  ///
  /// - Parameter challenges: the values of pending DNS-01 challenges, by the domain that they validate.
  func answer(
    _ asked: DomainName, type: UInt16, challenges: [DomainName: [String]], random: inout SeededRandom
  ) -> [ResourceRecord]? {
    guard name.contains(asked) else { return nil }
    switch RecordType(rawValue: type) {
    case .transfer, .incrementalTransfer: return nil
    case .startOfAuthority where asked == name: return [startOfAuthority]
    case .nameserver where asked == name: return nameservers.map { ResourceRecord(ttl: Zone.nameserverTTL, data: .nameserver($0)) }
    case .text where asked.labels.first == Zone.challengeLabel:
      let values: [String] = challenges.filter { Zone.challengeName(for: $0.key, in: name) == asked }.flatMap(\.value)
      // Not cached, because the next challenge may use the same name.
      return values.sorted().map { ResourceRecord(ttl: 0, data: .text($0)) }
    // RFC 8482 §4.1: one record set is a complete answer to ANY.
    case .a, .any: return addressRecords(asked, isIPv4: true, &random)
    case .aaaa: return addressRecords(asked, isIPv4: false, &random)
    case .startOfAuthority, .nameserver, .text, nil: return []
    }
  }

  private func addressRecords(_ asked: DomainName, isIPv4: Bool, _ random: inout SeededRandom) -> [ResourceRecord] {
    let candidates: [SocketAddress] = (nameservers.contains(asked) ? nameserverAddresses : addresses).filter { $0.isIPv4 == isIPv4 }
    return candidates.shuffled(using: &random).prefix(Zone.addressesMax).map { ResourceRecord(ttl: ttl, data: .address($0)) }
  }
}
