// The rules within and between `tls.acme`, `acme` and `dns`.
import APIModel
import DNS
import Runtime

extension ConfigurationRules {
  /// Leaves room for `_acme-challenge.` within the 253 characters of a name.
  private static let nameCharactersMax: Int = 237

  func edge(_ checker: inout ConfigurationChecker) {
    automaticCertificates(&checker)
    if let acme = root.section("acme") { authority(acme, &checker) }
    if let dns = root.section("dns") { zone(dns, &checker) }
    if let update = root.section("dns")?.section("update") { self.update(update, &checker) }
  }

  private func automaticCertificates(_ checker: inout ConfigurationChecker) {
    let listeners: [ConfigurationSection] = root.sections("listeners").compactMap { $0.section("tls") }
    for tls in listeners where tls["certificates"] == nil && tls["acme"] == nil {
      checker.fault(tls.mark, tls.path + ".certificates", "is required, unless `acme` lists names for automatic certificates")
    }
    if let tls = root.section("admin")?.section("tls") {
      checker.refuse(tls["acme"], "is not available on the admin listener; use `certificates`")
      if tls["certificates"] == nil && tls["acme"] == nil { checker.fault(tls.mark, tls.path + ".certificates", "is required") }
    }
    let hasDNS: Bool = root["dns"] != nil
    for value in listeners.flatMap({ $0["acme"]?.list ?? [] }) {
      guard let name = value.text else { continue }
      if name == "*" || HostPort.addressBytes(name) != nil || name.contains("_") || name.count > Self.nameCharactersMax {
        checker.refuse(value, "a certificate needs a host name of up to 237 characters without `_`, such as `api.example.com`")
      } else if name.hasPrefix("*.") && !hasDNS {
        checker.refuse(value, "a wildcard is validated through DNS; add a `dns` section, or list each name")
      }
    }
    if Set(listeners.flatMap(\.acmeNames)).count > Configuration.ACMESettings.namesMax {
      checker.refuse(
        listeners.compactMap { $0["acme"] }.last, "at most \(Configuration.ACMESettings.namesMax) names get automatic certificates")
    }
    if root.section("acme")?.texts("challenges").contains("dns-01") == true && !hasDNS {
      checker.refuse(root.section("acme")?["challenges"], "`dns-01` needs a `dns` section")
    }
  }

  private func authority(_ acme: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    if let text = acme.text("directory") {
      do throws(Quantities.Refusal) {
        let url: ServiceURL = try ServiceURL.parse(text, takesPath: true)
        if !url.isSecure && !HostPort(host: url.host, port: url.port).isLoopback { throw .init("must be an `https://` URL") }
      } catch { checker.refuse(acme["directory"], error.reason) }
    }
    if let email = acme.text("email"), email.split(separator: "@").count != 2 || email.contains(where: { $0.isWhitespace || $0 == "," }) {
      checker.refuse(acme["email"], "must be one e-mail address")
    }
    checker.require(acme["retry"], in: .seconds(1) ... .seconds(6 * 3_600), "must be between 1s and 6h")
    if let key = acme.section("external_account")?["key"], let text = key.text, Base64Text.decodeURL(text) == nil {
      checker.refuse(key, "is not base64url; copy the HMAC key as the authority shows it")
    }
  }

  private func zone(_ dns: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    if dns["listen"] == nil && dns["update"] == nil {
      checker.fault(dns.mark, dns.path, "needs `listen` to answer queries, or `update` to change a zone on another server")
    }
    for value in [dns["name"]].compactMap({ $0 }) + (dns["nameservers"]?.list ?? []) {
      guard let name = value.text, HostPort.addressBytes(name) != nil || name.count > Self.nameCharactersMax else { continue }
      checker.refuse(value, "must be a host name of up to 237 characters, not an address")
    }
    var taken: Set<String> = Set(root.sections("listeners").compactMap { $0.text("address") })
    for value in dns["listen"]?.list ?? [] {
      guard let text = value.text else { continue }
      if SocketAddress(text)?.port ?? 0 == 0 { checker.refuse(value, "needs an IP address and a port other than 0") }
      if !taken.insert(text).inserted { checker.refuse(value, "`\(text)` is in use by another listener") }
    }
    for value in dns["addresses"]?.list ?? [] {
      guard let text = value.text, SocketAddress(host: text, port: 0)?.isUnspecified ?? true else { continue }
      checker.refuse(
        value, "`\(Shown.text(text))` is not an address that clients can connect to; write it like `203.0.113.10`, without a port")
    }
    for key in ["listen", "addresses", "nameservers"] where dns[key]?.list?.count ?? 0 > Configuration.DNSSettings.addressesMax {
      checker.refuse(dns[key], "may have at most \(Configuration.DNSSettings.addressesMax) entries")
    }
    checker.require(dns["ttl"], in: .seconds(1) ... .seconds(3_600), "must be between 1s and 1h")
  }

  private func update(_ update: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    if let server = update.text("server"), SocketAddress(server) == nil {
      checker.refuse(update["server"], "must be an IP address and a port, such as `192.0.2.53:53`")
    }
    if let zone = update.text("zone"), let name = root.section("dns")?.text("name"), !DomainName(zone).contains(DomainName(name)) {
      checker.refuse(update["zone"], "does not contain `\(name)`")
    }
    if let key = update.text("key"), Base64Text.decode(key) == nil {
      checker.refuse(update["key"], "is not base64; `tsig-keygen` makes a key")
    }
    checker.require(update["propagation"], in: .zero ... .seconds(120), "must be at most 2m")
  }
}

extension ConfigurationChecker {
  mutating func refuse(_ value: CheckedValue?, _ reason: String) { if let value { fault(value.mark, value.path, reason) } }

  fileprivate mutating func require(_ value: CheckedValue?, in range: ClosedRange<Duration>, _ reason: String) {
    if let duration = value?.duration, !range.contains(duration) { refuse(value, reason) }
  }
}
