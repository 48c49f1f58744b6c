// The keys of routes that aggregate several backends.
import APIModel

extension ConfigurationTable {
  public static let aggregate: SectionTable = SectionTable(
    name: "aggregate", doc: "Calls several backends and merges their JSON. The route's `timeout`, 30s by default, is the deadline for all.",
    keys: [
      .required("parts", .map(keys: .nonEmpty, .section(aggregatePart)), "The calls, by name; at most \(AggregateDefinition.partsMax)."),
      .optional("template", .text(.nonEmpty), "A mapping template that makes the response from the merged JSON, which is its `$input`."),
      .init("cache", .duration(zero: "not cached"), "0", "How long a complete result of a GET is cached."),
    ])

  static let aggregatePart: SectionTable = SectionTable(
    name: "parts",
    doc: "One call. Set exactly one of `upstream`, `function` and `service`. `path`, `service`, `headers` and `body` may contain "
      + "`{PARAMETER}`, `{query.NAME}`, `{header.NAME}`, `{context.NAME}`, `{body.MEMBER}` and `{PART.MEMBER}`.",
    keys: [
      .optional("upstream", .text(.nonEmpty), "An upstream's name or URL."),
      .optional("function", .text(.nonEmpty), "A function's name or ARN. Its event is `body`, or else the request in payload format 2.0."),
      .optional("service", .text(.nonEmpty), "An AWS service: `dynamodb:action/GetItem`, `s3:path/BUCKET/KEY`, or an integration's ARN."),
      .optional("role", .text(.nonEmpty), "The ARN of the role that calls `service`. By default, the node's own credentials are used."),
      .optional("method", .choice(["GET", "POST", "PUT", "PATCH", "DELETE"]), "By default POST if there is a `body`, and otherwise GET."),
      .optional("path", .text(.nonEmpty), "The path and query sent to `upstream`. By default `/`."),
      .optional("headers", .map(keys: .fieldName, .text(.fieldValue)), "Request headers. None of the client's is passed on by itself."),
      .optional("body", .text(.nonEmpty), "The request's body, as JSON text."),
      .optional("after", .list(.text(.nonEmpty), atLeast: 1), "Parts that must succeed first, besides those that placeholders name."),
      .optional("select", .text(.nonEmpty), "A JSONPath that picks the part's result from the response, such as `data.items[0]`."),
      .init("merge", .flag, "false", "Put the result's members at the top level of the response, instead of under the part's name."),
      .init("optional", .flag, "false", "If this part fails, respond without it and name it in `_errors`."),
      .optional("timeout", .duration(zero: nil), "Timeout for this call, within the route's."),
      .init("cache", .duration(zero: "not cached"), "0", "How long the result is reused for identical calls."),
    ])
}
