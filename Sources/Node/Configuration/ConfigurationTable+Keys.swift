// Owns the keys about API keys and usage plans.

extension ConfigurationTable {
  static let apiKey = SectionTable(
    name: "api_keys",
    doc: "A key that clients send in `x-api-key`: exactly one of `value` and `sha256` says which (docs/guides/api-keys.md).",
    keys: [
      .optional("value", .text(.apiKey), secret: true, "The key: 20 to 128 visible ASCII characters; best given as `${NAME}`."),
      .optional("sha256", .text(.sha256), "Its SHA-256 instead, 64 hexadecimal digits: `printf %s KEY | sha256sum`."),
      .init("enabled", .flag, "true", "`false` refuses it; what it has used is kept."),
      .init(
        "plans", .list(.text(.name), atLeast: 0), "[]", "Usage plans that it belongs to. Without one that covers an API it opens nothing."),
    ])

  static let usagePlan = SectionTable(
    name: "usage_plans", doc: "What the API keys of a plan may ask for, each for itself.",
    keys: [
      .required("apis", .list(.text(.nonEmpty), atLeast: 1), "APIs by name, or single stages of documents: `Petstore/prod`."),
      .optional("throttle", .some(throttle, atMost: throttlesMax), "Limits on a key's requests, asked before those of routes and APIs."),
      .init(
        "methods", .map(keys: .routeKey, .section(planMethod)), "{}", "More limits on a key's requests to one route: `GET /pets/{id}`."),
      .optional("quota", .section(quota), "How much a key may ask for in a day, a week or a month."),
    ])

  static let planMethod = SectionTable(
    name: "methods of a usage plan", doc: "A route, as a usage plan limits it.",
    keys: [
      KeyEntry(
        "throttle", .some(throttle, atMost: throttlesMax), required: true,
        "Limits on a key's requests to it, asked before those of the plan.")
    ])

  static let quota = SectionTable(
    name: "quota", doc: "How much a key may ask for. What it has used outlives restarts and is counted over all nodes.",
    keys: [
      .required("limit", .integer(1...4_000_000_000), "Requests, or what they count for (`cost`)."),
      .required("period", .choice(["day", "week", "month"]), "When it begins anew, at midnight UTC."),
      .init(
        "offset", .integer(0...27), "0", "Days by which a week begins later than on Sunday, and a month later than on its first."),
    ])
}
