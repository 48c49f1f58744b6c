// The keys of `acme` and `dns`.

extension ConfigurationTable {
  public static let acme: SectionTable = SectionTable(
    name: "acme", doc: "How certificates are obtained for the names in a listener's `tls.acme`.",
    keys: [
      .init("directory", .text(.nonEmpty), "https://acme-v02.api.letsencrypt.org/directory", "URL of the authority's ACME directory."),
      .optional("email", .text(.nonEmpty), "Contact address of the account. It is sent when the account is created."),
      .optional("trust", .text(.certificate), "PEM file: the CAs of the directory's own HTTPS certificate. Defaults to the system's."),
      .optional(
        "challenges", .list(.choice(["http-01", "tls-alpn-01", "dns-01"]), atLeast: 1),
        "Challenges to use; each failure moves on to the next. By default `http-01` if a listener has no TLS, then `tls-alpn-01`, then "
          + "`dns-01` for names at or below `dns.name`. Wildcards always use `dns-01`."),
      .optional("profile", .text(.name), "The authority's certificate profile, such as `shortlived`."),
      .optional("external_account", .section(externalAccount), "Credentials for authorities that require external account binding."),
      .init(
        "retry", .duration(zero: nil), "15s",
        "Delay after a failed attempt, at least 1 s. It grows fourfold with each further failure, up to 6 hours."),
    ])

  public static let externalAccount: SectionTable = SectionTable(
    name: "acme.external_account", doc: "External account binding (RFC 8555 §7.3.4).",
    keys: [
      .required("key_id", .text(.nonEmpty), "The key id that the authority has given you."),
      KeyEntry("key", .text(.nonEmpty), required: true, secret: true, "Its HMAC key in base64url. Pass it as `${NAME}`."),
    ])

  public static let dns: SectionTable = SectionTable(
    name: "dns", doc: "A DNS name that resolves to the ready nodes. Set `listen`, `update` or both.",
    keys: [
      .required(
        "name", .text(.hostName),
        "The name. With `listen`, it is a zone that is delegated to the nodes, and all names below it resolve too."),
      .optional(
        "listen", .list(.text(.listenAddress), atLeast: 1),
        "Addresses on which this node answers queries over UDP and TCP, such as `0.0.0.0:53`. A change needs a restart."),
      .optional(
        "addresses", .list(.text(.nonEmpty), atLeast: 1),
        "Up to 8 public IP addresses of this node. Defaults to those of its listeners, or of the default route. Set it behind NAT."),
      .optional(
        "nameservers", .list(.text(.hostName), atLeast: 1),
        "The names in the parent zone's NS records, at most 8. Defaults to `ns.NAME`. Names within the zone resolve to the ready nodes."),
      .init("ttl", .duration(zero: nil), "5s", "TTL of the addresses, 1 s to 1 h. A draining node keeps its listeners open that long."),
      .init(
        "rate_limit", .integer(0...1_000_000), "200",
        "UDP responses per second for each IPv4 /24 and IPv6 /56. Half of the excess is dropped, and half is sent to TCP. 0 is no limit."),
      .optional("update", .section(dnsUpdate), "Maintain the name's A and AAAA records, and DNS-01 challenges, on another server."),
    ])

  static let dnsUpdate: SectionTable = SectionTable(
    name: "dns.update", doc: "Dynamic updates (RFC 2136) over TCP, signed with TSIG.",
    keys: [
      .required("server", .text(.peerAddress), "IP address and port of the zone's primary server."),
      .required("zone", .text(.hostName), "The zone that contains `dns.name`."),
      .required("key_name", .text(.hostName), "Name of the TSIG key."),
      KeyEntry("key", .text(.nonEmpty), required: true, secret: true, "The key's secret in base64. Pass it as `${NAME}`."),
      .init("algorithm", .choice(["hmac-sha256", "hmac-sha512"]), "hmac-sha256", "The key's algorithm."),
      .init(
        "propagation", .duration(zero: "do not wait"), "10s",
        "How long a DNS-01 record needs to reach the zone's secondary servers, at most 2 minutes."),
    ])
}
