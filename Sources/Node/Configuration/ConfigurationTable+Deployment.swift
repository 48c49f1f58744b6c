// Owns the part of the table about OpenAPI documents: their stages, canaries and domains.

extension ConfigurationTable {
  static let stage = SectionTable(
    name: "stages", doc: "A stage of an OpenAPI document.",
    keys: [
      .init(
        "variables", .map(keys: .nonEmpty, .text(.any)), "{}",
        "Stage variables, which mappings, templates and URIs of integrations may use."),
      .optional("canary", .section(canary), "A share of the requests that another document or other variables answer."),
      .optional(
        "throttle", .some(throttle, atMost: throttlesMax),
        "Limits on the stage's requests, those of operations with limits of their own aside; instead of what the API says."),
      .optional("cache", .section(stageCache), "Keep backends' responses to GET, as AWS's stage cache does; `{}` for five minutes."),
      .init("methods", .map(keys: .routeKey, .section(method)), "{}", "Settings of single operations: `GET /pets/{id}`."),
      .init("remap_headers", .flag, "true", "Give header fields that AWS renames their `x-amzn-Remapped-` names."),
      .optional(
        "access_log", .text(.logFormat),
        "How its requests stand in the access log (`log.access`): text with `$context` variables, or AWS's `json`, `clf`, `xml` or `csv`."),
      .init(
        "execution_log", .choice(["off", "error", "info"]), "off",
        "Write to `log.execution` how requests are carried out, as AWS's execution logs say it: all, or those that end in an error of the "
          + "gateway's own."),
      .optional("detailed_metrics", .flag, "Count its requests by operation too, instead of what `metrics.by_route` says."),
      .init("data_trace", .flag, "false", "Execution logs also say what requests and responses hold; secrets in header fields are masked."),
    ])

  static let method = SectionTable(
    name: "methods", doc: "An operation of a stage.",
    keys: [
      .optional("throttle", .some(throttle, atMost: throttlesMax), "Limits on its requests, instead of what the stage says."),
      .init("cost", .integer(1...1_000_000), "1", "What a request counts for in limits."),
      .optional("cache", .section(stageCache), "What is kept of its responses, instead of what the stage says."),
      .optional("http_cache", .section(routeCache), "Caching by the rules of HTTP, instead of what the API's and the stage's `cache` say."),
      .optional("api_key_required", .flag, "Whether it asks for an API key, instead of what the API says; the document's own wish holds."),
      .init("priority", .choice(["low", "normal", "high"]), "normal", "Who goes first where an upstream with `adaptive` limits is full."),
      .optional("detailed_metrics", .flag, "Count its requests by themselves too, instead of what the stage says."),
      .optional("execution_log", .choice(["off", "error", "info"]), "What `log.execution` gets of it, instead of what the stage says."),
      .optional("data_trace", .flag, "Whether that includes what requests and responses hold, instead of what the stage says."),
    ])

  static let stageCache = SectionTable(
    name: "cache of a stage",
    doc: "What is kept of backends' responses to GET. Requests share a response that agree in the document's `cacheKeyParameters`.",
    keys: [
      .init("enabled", .flag, "true", "`false` keeps nothing."),
      .init("ttl", .duration(zero: "nothing is kept"), "300s", "How long, whatever the response says."),
      .init("error_ttl", .duration(zero: "none is kept"), "0", "The same for statuses from 400 on."),
      .init("status_ttl", .map(keys: .status, .duration(zero: "none is kept")), "{}", "The same by status, `404` or `3xx`, before both."),
      .init(
        "invalidation", .choice(["allow", "fail", "warn", "ignore"]), "warn",
        "What `Cache-Control: max-age=0` of a client does: `allow` fetches anew and keeps that, `fail` is answered with 403, `warn` with "
          + "what is kept and a `Warning`, `ignore` with what is kept."),
    ])

  static let canary = SectionTable(
    name: "canary", doc: "A share of a stage's requests.",
    keys: [
      .required("percent", .number(0...100), "Of the stage's requests."),
      .optional("openapi", .text(.path), "The document that answers them; the stage's own by default."),
      .init("variables", .map(keys: .nonEmpty, .text(.any)), "{}", "In the place of the stage's variables, or beside them."),
      .optional(
        "sticky", .text(.fieldName),
        "A header field by whose value a client stays with its choice, the same on every node. By default each request is drawn anew."),
    ])

  static let domain = SectionTable(
    name: "domains[]", doc: "A domain for stages of OpenAPI documents.",
    keys: [
      .required("name", .text(.hostPattern), "Host, or `*.example.com`."),
      .required(
        "mappings", .map(keys: .any, .text(.nonEmpty)),
        "First parts of paths, empty or `(none)` for all others, and what they lead to: `API/stage`, or `API` where a stage follows."
      ),
    ])

  static let executeAPI = SectionTable(
    name: "execute_api", doc: "What OpenAPI documents have in common.",
    keys: [
      .init(
        "suffix", .text(.hostName), "execute-api.localhost",
        "Every API of a document is served at the host `ID.SUFFIX`, its stage in the path."
      ),
      .init("payload", .size(zero: nil), "10MiB", "The most bytes of a request's body, as AWS has it; 413 beyond. At most 16MiB."),
      .init("account", .text(.name), "\"000000000000\"", "What `$context.accountId` says."),
      .init("region", .text(.name), "us-east-1", "The region that templates, placeholders and local functions see."),
      .init("adaptive", .flag, "false", "Backends that documents name by their address shed load as upstreams with `limits.adaptive` do."),
    ])
}
