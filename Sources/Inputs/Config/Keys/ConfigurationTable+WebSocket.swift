// The configuration keys of WebSocket APIs.

extension ConfigurationTable {
  private static let connectionKeys: [KeyEntry] = [
    .init("binary", .flag, "false", "Accept and send binary messages. Otherwise a binary frame closes its connection with 1003."),
    .init("compression", .flag, "false", "Accept the permessage-deflate extension."),
    .init("max_message", .size(zero: nil), "128KiB", "The largest message in either direction, up to 32MiB."),
    .optional("max_frame", .size(zero: nil), "The largest frame from a client. The default is 32KiB, or `max_message` if that is set."),
    .init("idle_timeout", .duration(zero: "no limit"), "10m", "Close a connection without traffic for this long."),
    .init("max_duration", .duration(zero: "no limit"), "2h", "Close a connection that has been open for this long."),
    .init(
      "queue", .size(zero: nil), "1MiB",
      "Close a connection with 1008 if it has more unsent bytes. Unless set, at least twice `max_message`."),
  ]

  static let webSocketConnections: SectionTable = SectionTable(
    name: "websocket of a stack", doc: "The connections of a WebSocket API from a template. The defaults are AWS's.", keys: connectionKeys)

  public static let webSocket: SectionTable = SectionTable(
    name: "websocket", doc: "The routes and connections of an API with `protocol: websocket`. The defaults are AWS's.",
    keys: [
      .init("route_selection", .text(.nonEmpty), "$request.body.action", "The expression that gives the route key of a message."),
      .init(
        "routes", .map(keys: .nonEmpty, .section(webSocketRoute)), "{}", "Routes by key: `$connect`, `$disconnect`, `$default` or your own."
      ),
    ] + connectionKeys)

  static let webSocketRoute: SectionTable = SectionTable(
    name: "websocket routes", doc: "A WebSocket route. Set exactly one of `function`, `url`, `mock` and `echo`.",
    keys: [
      .optional("function", .text(.nonEmpty), "The name or ARN of the function that gets the route's events."),
      .optional("url", .text(.nonEmpty), "The URL to which messages are posted, with `X-Connection-Id` and `X-Event-Type`."),
      .optional("upstream", .text(.name), "With `url`: the upstream that takes the requests, instead of the URL's host."),
      .optional("mock", .integer(200...599), "A fixed status from the gateway."),
      .optional("echo", .flag, "Send each message back to its client."),
      .init("two_way", .flag, "false", "Send the integration's response to the client."),
      .optional("timeout", .duration(zero: nil), "Timeout of the integration. The default is 29s."),
      .optional(
        "headers", .map(keys: .fieldName, .text(.nonEmpty)),
        "With `url`: more request headers, each from a source such as `context.authorizer.principalId` or `'text'`."),
      .optional("model", .text(.nonEmpty), "A JSON Schema, as JSON text, that messages must match."),
      .optional("request_template", .text(.any), "A mapping template that makes the integration's request."),
      .optional("response_template", .text(.any), "A mapping template that makes the reply of a two-way route."),
    ])
}
