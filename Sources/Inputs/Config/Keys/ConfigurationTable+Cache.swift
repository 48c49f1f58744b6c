// The configuration keys of the response cache: the node's tiers, and the settings of routes and APIs.

extension ConfigurationTable {
  public static let cache = SectionTable(
    name: "cache", doc: "This node's response cache. The `cache` settings of APIs and routes decide which responses are stored.",
    keys: [
      .init(
        "ram", .size(zero: nil), "256MiB",
        "Memory for cached responses, including overhead; at least 1MiB. The default is capped at a quarter of the cgroup's memory "
          + "limit. A change needs a restart."),
      .optional(
        "disk", .size(zero: "no cache on disk"),
        "Disk space for cached responses under `node.data`, including log files; at least 32MiB. A change needs a restart."),
      .optional(
        "disk_key", .text(.base64Key), secret: true,
        "Key that encrypts the disk cache; create one with `tidegate keys generate`. Changing or removing it empties the disk cache. "
          + "Pass it as `${NAME}`. A change needs a restart."),
      .init(
        "replicas", .integer(0...2), "1",
        "Number of nodes, besides a key's owner, that store a replica of each entry. Use the same value on all nodes."),
      .init(
        "hot_copies", .flag, "true",
        "Serve frequently requested entries of other nodes from local replicas that last 200 ms."),
      .init(
        "fills", .integer(1...65536), "1024",
        "Maximum concurrent cache fills per upstream. Further fills, and requests for the same entry, wait up to 10 s and then get 503."),
    ])

  static let routeCache = SectionTable(
    name: "cache of a route", doc: "Caching of one route or API (RFC 9111, as a shared cache).",
    keys: [
      .init("enabled", .flag, "true", "`false` turns caching off for a route whose API has it on."),
      .optional("default_ttl", .duration(zero: "revalidate every time"), "TTL of responses that do not specify their own freshness."),
      .optional(
        "maximum_ttl", .duration(zero: "revalidate every time"), "Upper limit on the TTL of any response, whatever its headers specify."),
      .optional(
        "negative_ttl", .duration(zero: "revalidate every time"),
        "TTL of 404, 405, 410, 414 and 501 responses that do not specify their own freshness."),
      .init(
        "status_ttl", .map(keys: .status, .duration(zero: "revalidate every time")), "{}",
        "Default TTL for any status (`404`) or class (`3xx`). Overrides `default_ttl` and `negative_ttl`. 428, 429, 431 and 511 are "
          + "never stored."),
      .init("heuristics", .flag, "true", "If no other TTL applies, use a tenth of the time since `Last-Modified`, at most one day."),
      .init(
        "stale_while_revalidate", .duration(zero: "never"), "0",
        "How long a stale response is served during a background refresh, unless the response specifies it (RFC 5861)."),
      .init(
        "stale_if_error", .duration(zero: "never"), "0",
        "How long a stale response is served when the origin fails, unless the response specifies it (RFC 5861)."),
      .init(
        "body_max", .size(zero: nil), "8MiB",
        "Largest body that is cached. Bodies larger than both 1/256 of `cache.ram` and 1/32 of `cache.disk` are not cached either."),
      .init("key", .section(cacheKey), "{}", "Which requests share a stored response."),
      .init(
        "purge_method", .flag, "false",
        "Let any client that reaches this route purge a URL on all nodes with the `PURGE` method. `Soft-Purge: 1` marks it stale instead."),
      .init("bypass", .list(.text(.fieldName), atLeast: 0), "[]", "Requests with any of these headers bypass the cache."),
      .optional(
        "ignore_credentials", .list(.choice(["cookie", "x-api-key", "certificate"]), atLeast: 0),
        "Credentials that responses do not depend on. Responses to requests with any others need `public` or `s-maxage` to be stored. "
          + "No effect on a route with an authorizer, a required API key or its API's `mutual_tls`."),
    ])

  static let cacheKey = SectionTable(
    name: "key of a cached response", doc: "The parts of the cache key besides the scheme and path.",
    keys: [
      .init("host", .flag, "true", "Include the host. With `false`, all hosts of the API share cache entries."),
      .optional(
        "query", .list(.text(.nonEmpty), atLeast: 0),
        "Include only these query parameters; `[]` for none. By default the whole query string is included, byte for byte."),
      .init(
        "method", .flag, "false", "Include the method. With `true`, HEAD requests go to the origin instead of using a cached GET."),
      .init("headers", .list(.text(.fieldName), atLeast: 0), "[]", "Request headers whose values are included."),
    ])
}
