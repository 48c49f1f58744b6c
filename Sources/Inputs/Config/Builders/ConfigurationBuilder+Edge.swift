// Builds the settings of `acme` and `dns` from a checked document.
import ACME
import APIModel
import DNS
import Runtime

extension ConfigurationBuilder {
  public func acme(_ section: ConfigurationSection) -> Configuration.ACMESettings {
    Configuration.ACMESettings(
      directory: section.needText("directory"), email: section.text("email"), trust: section.text("trust"),
      challenges: section.texts("challenges").compactMap(Challenge.Kind.init), profile: section.text("profile"),
      externalAccount: section.section("external_account").map {
        ACMESession.ExternalAccount(keyID: $0.needText("key_id"), key: Base64Text.decodeURL($0.needText("key")) ?? [])
      }, retrySeconds: section.needDuration("retry").components.seconds)
  }

  public func dns(_ section: ConfigurationSection) -> Configuration.DNSSettings {
    let name = DomainName(section.needText("name"))
    let nameservers: [DomainName] = section.texts("nameservers").map(DomainName.init)
    return Configuration.DNSSettings(
      name: name, listen: section.texts("listen").compactMap { try? HostPort.parse($0) },
      addresses: section.texts("addresses").compactMap { SocketAddress(host: $0, port: 0) },
      nameservers: nameservers.isEmpty ? [DomainName("ns.\(name)")] : nameservers,
      ttl: UInt32(clamping: section.needDuration("ttl").components.seconds), rateLimit: section.needInteger("rate_limit"),
      update: section.section("update").flatMap(update))
  }

  private func update(_ section: ConfigurationSection) -> Configuration.DNSSettings.Update? {
    SocketAddress(section.needText("server")).map { server in
      let updater = ZoneUpdater(
        server: server, zone: DomainName(section.needText("zone")), keyName: section.needText("key_name"),
        secret: Base64Text.string(Base64Text.decode(section.needText("key")) ?? []), algorithm: section.needText("algorithm"))
      return Configuration.DNSSettings.Update(updater: updater, propagation: section.needDuration("propagation"))
    }
  }
}

extension ConfigurationSection {
  /// The names in `acme` of a listener's `tls`, in lower case and without a final dot.
  public var acmeNames: [String] { texts("acme").map { ($0.hasSuffix(".") ? String($0.dropLast()) : $0).lowercased() } }
}
