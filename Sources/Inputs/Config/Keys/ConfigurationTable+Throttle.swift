// The configuration keys for rate limits.

extension ConfigurationTable {
  /// The most limits that stand at one place.
  static let throttlesMax = 4

  static let throttle = SectionTable(
    name: "throttle", doc: "A rate or concurrency limit, counted across all nodes of the cluster (docs/guides/api-keys.md).",
    keys: [
      .optional(
        "rate", .text(.requestRate),
        "Sustained request rate: `1000` per second, `30/m` per minute, also `/h` and `/d`. Set this or `concurrent`."
      ),
      .optional(
        "concurrent", .integer(1...1_000_000_000),
        "Maximum concurrent requests, instead of `rate`. A request counts until it has its response."),
      .optional(
        "burst", .integer(1...1_000_000_000),
        "Largest burst (the bucket size). Defaults to the number in `rate`: 1000 for `1000`, 30 for `30/m`."),
      .init(
        "algorithm", .choice(["token_bucket", "gcra", "sliding_window"]), "token_bucket",
        "`token_bucket` and `gcra` are equivalent: they allow `burst` requests at once and `rate` on average. `sliding_window` "
          + "allows the rate's number in any window of its length, such as 30 in any minute."),
      .init(
        "by", .list(.text(.limitSubject), atLeast: 0), "[]",
        "Count separately for each value of `client` (IP address), `header:NAME`, `query:NAME`, `claim:NAME` (a verified claim or a "
          + "value of the authorizer's context; without an authorizer, unverified), `api_key`, or a combination. "
          + "By default all requests share one counter."
      ),
      .init("ipv4_prefix", .integer(8...32), "32", "IPv4 addresses that share a prefix of this length count as one client."),
      .init("ipv6_prefix", .integer(16...128), "64", "IPv6 addresses that share a prefix of this length count as one client."),
      .init("except", .list(.text(.network), atLeast: 0), "[]", "Networks whose requests are neither counted nor rejected."),
      .init(
        "scope", .choice(["cluster", "node"]), "cluster",
        "With `node`, each node counts separately, so the total limit grows with the number of nodes."),
      .init("dry_run", .flag, "false", "Count the requests that would be rejected, but allow them."),
      .init("fields", .flag, "true", "Report the remaining allowance in the `RateLimit` and `RateLimit-Policy` response headers."),
    ])
}
