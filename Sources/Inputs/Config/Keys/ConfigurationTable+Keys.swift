// The configuration keys for API keys and usage plans.

extension ConfigurationTable {
  public static let apiKey = SectionTable(
    name: "api_keys",
    doc: "An API key, which clients send in `x-api-key`. Set exactly one of `value` and `sha256` (docs/guides/api-keys.md).",
    keys: [
      .optional("value", .text(.apiKey), secret: true, "The key: 20 to 128 visible ASCII characters. Pass it as `${NAME}`."),
      .optional("sha256", .text(.sha256), "The key's SHA-256 digest, 64 hexadecimal digits: `printf %s KEY | sha256sum`."),
      .init("enabled", .flag, "true", "`false` rejects the key. Its recorded usage is retained."),
      .init(
        "plans", .list(.text(.name), atLeast: 0), "[]", "The key's usage plans. It grants access only to APIs that one of them covers."),
    ])

  public static let usagePlan = SectionTable(
    name: "usage_plans", doc: "A usage plan. Its limits and quota apply to each API key separately.",
    keys: [
      .required(
        "apis", .list(.text(.nonEmpty), atLeast: 1), "The APIs that the plan covers, by name, or individual stages such as `Petstore/prod`."
      ),
      .optional("throttle", .some(throttle, atMost: throttlesMax), "Rate limits per key, checked before those of routes and APIs."),
      .init(
        "methods", .map(keys: .routeKey, .section(planMethod)), "{}",
        "Additional rate limits per key for individual routes, such as `GET /pets/{id}`."),
      .optional("quota", .section(quota), "The number of requests allowed per key in a day, week or month."),
    ])

  static let planMethod = SectionTable(
    name: "methods of a usage plan", doc: "A usage plan's settings for one route.",
    keys: [
      KeyEntry(
        "throttle", .some(throttle, atMost: throttlesMax), required: true,
        "Rate limits per key for this route, checked before those of the plan.")
    ])

  public static let quota = SectionTable(
    name: "quota", doc: "A quota per API key. Usage is counted across all nodes and survives restarts.",
    keys: [
      .required("limit", .integer(1...4_000_000_000), "Requests allowed per period, each weighted by its `cost`."),
      .required("period", .choice(["day", "week", "month"]), "How often the quota resets, at midnight UTC."),
      .init(
        "offset", .integer(0...27), "0", "Shifts the start of the period by this many days from Sunday (week) or from the first (month)."),
    ])
}
