// Owns the keys of limits on requests.

extension ConfigurationTable {
  /// The most limits that stand at one place.
  static let throttlesMax = 4

  static let throttle = SectionTable(
    name: "throttle", doc: "A limit on requests. All nodes of a cluster count together (docs/guides/rate-limits.md).",
    keys: [
      .optional(
        "rate", .text(.requestRate), "Requests in the long run: `1000` a second, `30/m` a minute, also `/h` and `/d`. This or `concurrent`."
      ),
      .optional("concurrent", .integer(1...1_000_000_000), "Requests at once, instead of `rate`: each counts until it is answered."),
      .optional(
        "burst", .integer(1...1_000_000_000),
        "The most at once: what the bucket holds. By default the rate's number: 1000 of `1000`, 30 of `30/m`."),
      .init(
        "algorithm", .choice(["token_bucket", "gcra", "sliding_window"]), "token_bucket",
        "`token_bucket`, and `gcra`, which decides the same, let `burst` through at once and `rate` in the long run; `sliding_window` lets "
          + "through what the rate says in any of its times, such as 30 in any minute."),
      .init(
        "by", .list(.text(.limitSubject), atLeast: 0), "[]",
        "Whose requests are counted together: `client` (its address), `header:NAME`, `query:NAME`, `claim:NAME` (of a bearer JWT, "
          + "not verified), `api_key`, or several. By default all are."
      ),
      .init("ipv4_prefix", .integer(8...32), "32", "Leading bits of an IPv4 address that make a client."),
      .init("ipv6_prefix", .integer(16...128), "64", "Leading bits of an IPv6 address that make a client."),
      .init("except", .list(.text(.network), atLeast: 0), "[]", "Networks whose requests are neither counted nor refused."),
      .init(
        "scope", .choice(["cluster", "node"]), "cluster", "`node` lets each node count for itself, so that the limit grows with them."),
      .init("dry_run", .flag, "false", "Count what would be refused, and refuse nothing."),
      .init("fields", .flag, "true", "Tell clients what is left, by the fields `RateLimit` and `RateLimit-Policy`."),
    ])
}
