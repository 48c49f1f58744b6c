// The keys of plain routes.
import APIModel

extension ConfigurationTable {
  static let routeEntriesMax: Int = 64

  public static let route: SectionTable = SectionTable(
    name: "routes",
    doc:
      "A route. Set exactly one of `upstream`, `split`, `redirect`, `function`, `aggregate` and `mock`. In a list, the first match wins.",
    keys: [
      .optional("when", .section(routeCondition), "Use this entry only for matching requests. If no entry matches, the response is 404."),
      .optional(
        "upstream", .text(.nonEmpty),
        "The upstream that receives the requests: its name, a URL such as `http://127.0.0.1:3000`, or `unix:PATH`."),
      .optional("split", .map(keys: .nonEmpty, .integer(0...10_000)), "Upstreams and their weights. Each request goes to one, at random."),
      .optional("redirect", .either(.text(.nonEmpty), redirect), "Respond with a redirect: the target, or the long form."),
      .optional("function", .text(.nonEmpty), "The function to call with an HTTP API event (payload format 2.0): its name or ARN."),
      .optional("aggregate", .section(aggregate), "Call several upstreams, functions or AWS services, and merge their JSON."),
      .optional("mock", .either(.integer(200...599), mock), "A fixed response from the gateway: a status code, or the long form."),
      .optional(
        "rewrite", .text(.nonEmpty),
        "The path sent to the upstream, with the route's parameters: `/v1/{rest}`. The query is kept, and `Location` is mapped back."),
      .optional("request_headers", .section(headerRules), "Changes to request headers, applied after the API's."),
      .optional("response_headers", .section(headerRules), "Changes to response headers, applied after the API's."),
      .optional("cors", .section(cors), "CORS for this route. Overrides the API's setting."),
      .optional("compression", .either(.flag, compression), "Compress responses. Overrides the API's setting."),
      .optional(
        "mirror", .either(.text(.nonEmpty), mirror), "An upstream that gets a copy of each request. Its responses are discarded."),
      .optional("timeout", .duration(zero: nil), "Timeout for the whole request. By default, the upstream's `timeouts.request`."),
      .optional("host", .text(.authority), "The `Host` header sent to the upstream. Overrides the upstream's `host`."),
      .optional("cache", .section(routeCache), "Caching for this route; only with `upstream` or `split`. Overrides the API's setting."),
      .optional("throttle", .some(throttle, atMost: throttlesMax), "Rate limits for this route. Overrides the API's setting."),
      .init("cost", .integer(1...1_000_000), "1", "How many units one request uses of rate limits and quotas."),
      .optional("api_key_required", .flag, "Require an API key for this route. Overrides the API's setting."),
      .init(
        "priority", .choice(["low", "normal", "high"]), "normal",
        "Priority of these requests when an upstream with `adaptive` limits is at capacity."),
    ] + [addressFilterKey, webACLKey] + authorizerKeys("A name from `authorizers`, `aws_iam`, or `none`. Overrides the API's setting."))

  public static let mock: SectionTable = SectionTable(
    name: "mock", doc: "A fixed response from the gateway itself.",
    keys: [
      .init("status", .integer(200...599), "200", "Status code."),
      .init(
        "headers", .map(keys: .fieldName, .text(.fieldValue)), "{}",
        "Response headers. `Content-Length` and hop-by-hop headers are set by the gateway."),
      .init("body", .text(.any), "\"\"", "Body, sent as it stands here."),
    ])

  static let routeCondition: SectionTable = SectionTable(
    name: "when",
    doc: "Conditions that must all hold. Values are case-sensitive and may start or end with `*`; `*` alone matches any value.",
    keys: [
      .optional("headers", .map(keys: .fieldName, .text(.fieldValue)), "Request headers and their values."),
      .optional("query", .map(keys: .nonEmpty, .text(.any)), "Query parameters and their decoded values."),
    ])

  static let redirectStatuses: [String] = ["301", "302", "303", "307", "308"]

  public static let redirect: SectionTable = SectionTable(
    name: "redirect", doc: "A redirect from the gateway itself.",
    keys: [
      .required("to", .text(.nonEmpty), "A path or URL, with the route's parameters: `/new/{id}`. The request's query is appended."),
      .init("status", .choice(redirectStatuses), "302", "Status code. 307 and 308 keep the method and the body."),
    ])

  public static let httpsRedirect: SectionTable = SectionTable(
    name: "redirect_to_https", doc: "Redirects every request of a listener to the same URL with `https`.",
    keys: [
      .optional("port", .integer(1...65_535), "The port in the new URL. By default, that of the first listener with `tls`, or 443."),
      .init("status", .choice(redirectStatuses), "308", "Status code. 307 and 308 keep the method and the body."),
    ])

  static let headerRules: SectionTable = SectionTable(
    name: "request_headers and response_headers",
    doc: "Headers are removed, then set, then added; at most \(HeaderChanges.rulesMax) rules. Values may contain `$context` variables.",
    keys: [
      .optional("set", .map(keys: .fieldName, .text(.fieldValue)), "Headers that replace all others of their name."),
      .optional("add", .map(keys: .fieldName, .text(.fieldValue)), "Headers that are sent in addition to others of their name."),
      .optional("remove", .list(.text(.fieldName), atLeast: 0), "Names of headers to remove. `X-Debug-*` removes all with that prefix."),
    ])

  static let cors: SectionTable = SectionTable(
    name: "cors", doc: "The gateway answers preflight requests, and replaces the backend's CORS headers with these.",
    keys: [
      .required(
        "allow_origins", .list(.text(.fieldValue), atLeast: 1),
        "Origins such as `https://app.example.com`. `*` allows any, `https://*` any with that scheme, `https://*.example.com` any "
          + "subdomain, and `http://localhost:*` any port."),
      .optional("allow_methods", .list(.text(.fieldName), atLeast: 0), "Methods that browsers may use besides GET, HEAD and POST, or `*`."),
      .optional("allow_headers", .list(.text(.fieldName), atLeast: 0), "Request headers that browsers may send, or `*`."),
      .optional("expose_headers", .list(.text(.fieldName), atLeast: 0), "Response headers that scripts may read, or `*`."),
      .init("allow_credentials", .flag, "false", "Allow requests with cookies. `allow_origins` then cannot be `*`."),
      .optional("max_age", .integer(-1...86_400), "Seconds for which browsers may cache a preflight response."),
    ])

  static let compressedTypes: [String] = [
    "text/*", "application/json", "application/x-ndjson", "application/javascript", "application/xml", "application/wasm", "*+json",
    "*+xml",
  ]

  static let compression: SectionTable = SectionTable(
    name: "compression", doc: "Compression with gzip, deflate or Brotli, for clients that accept it.",
    keys: [
      .init("min_size", .size(zero: "any size"), "1KiB", "Smaller responses are not compressed. Those of unknown length always are."),
      .init(
        "types", .list(.text(.nonEmpty), atLeast: 1), "[\(compressedTypes.map { "\"\($0)\"" }.joined(separator: ", "))]",
        "Media types to compress. They may start or end with `*`."),
    ])

  public static let mirror: SectionTable = SectionTable(
    name: "mirror", doc: "Copies of requests for another upstream. Clients never wait for them.",
    keys: [
      .required("upstream", .text(.nonEmpty), "The upstream's name or URL."),
      .init("percent", .number(0...100), "100", "Share of the requests that are copied."),
      .init("body_max", .size(zero: "only requests without a body"), "1MiB", "Requests with larger bodies are not copied. At most 16MiB."),
    ])

  static let routingRule: SectionTable = SectionTable(
    name: "rules[]", doc: "A routing rule of a domain. All its conditions must hold; one without conditions takes every request.",
    keys: [
      .optional(
        "priority", .integer(1...1_000_000), "Lower numbers are evaluated first. Without priorities, rules are evaluated in order."),
      .optional(
        "headers", .map(keys: .fieldName, .text(.fieldValue)), "Request headers and their values, which may start or end with `*`."),
      .optional("base_path", .text(.nonEmpty), "The first segments of the path, such as `orders` or `orders/v2`."),
      .init("strip_base_path", .flag, "false", "Remove `base_path` before the API matches its routes."),
      .required("to", .text(.nonEmpty), "`API/stage`, or `API` if the stage follows in the path."),
    ])
}
