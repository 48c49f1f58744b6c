// The preflight method that `cors` of an `http` event adds to its path.

struct ServerlessCORS {
  static let keys: ServerlessKeys.Section = .init("origin origins headers methods allowCredentials maxAge cacheControl")
  static let usualHeaders: Node = [
    "Content-Type", "X-Amz-Date", "Authorization", "X-Api-Key", "X-Amz-Security-Token", "X-Amz-User-Agent", "X-Amzn-Trace-Id",
  ]

  let source: Node
  let origins: [String]
  private let headers: [String]
  private let methods: [String]
  /// The other response headers.
  private var extra: Node

  /// - Parameter earlier: the settings of other methods of the path, which share the preflight.
  init(_ settings: Node, method: String, after earlier: ServerlessCORS?) {
    func texts(_ node: Node) -> [String] { node.items.compactMap(\.text).flatMap { $0.parts(separatedBy: ",") }.map(\.trimmed) }
    source = settings
    let listed: [String] = (texts(settings["origins"].or(settings["origin"])) + (earlier?.origins.filter { $0 != "*" } ?? [])).distinct
    origins = listed.isEmpty && settings["origins"].or(settings["origin"]).isNull && settings.ownDoubts.isEmpty ? ["*"] : listed
    headers = (texts(settings["headers"].or(ServerlessCORS.usualHeaders)) + (earlier?.headers ?? [])).distinct
    methods = (texts(settings["methods"]) + ["OPTIONS", method] + (earlier?.methods ?? [])).flatMap(ServerlessCORS.methods).distinct
    extra = earlier?.extra ?? [:]
    if settings["allowCredentials"].flag == true { extra["Access-Control-Allow-Credentials"] = "true" }
    for (header, key) in [("Access-Control-Max-Age", "maxAge"), ("Cache-Control", "cacheControl")] {
      extra[header] = settings[key].or(extra[header])
    }
  }

  static func methods(for method: String) -> [String] { method == "ANY" ? ["DELETE", "GET", "HEAD", "PATCH", "POST", "PUT"] : [method] }

  /// The properties of an `AWS::ApiGateway::Method`, without its place.
  var preflightMethod: Node {
    var all: Node = extra
    for (name, values) in [("Origin", Array(origins.prefix(1))), ("Headers", headers), ("Methods", methods)] {
      all["Access-Control-Allow-" + name] = Node(values.joined(separator: ","))
    }
    let values: Node = Node(members: all.members.map { ("method.response.header." + $0.name, Node("'\($0.value.text ?? "")'")) })
    let response: Node = [
      "StatusCode": "200", "ResponseParameters": values, "ResponseTemplates": ["application/json": Node(originTemplate)],
    ]
    return [
      "HttpMethod": "OPTIONS", "AuthorizationType": "NONE",
      "MethodResponses": [["StatusCode": "200", "ResponseParameters": values.mapChildren { _, _ in Node(flag: true) }]],
      "Integration": [
        "Type": "MOCK", "ContentHandling": "CONVERT_TO_TEXT", "RequestTemplates": ["application/json": #"{"statusCode": 200}"#],
        "IntegrationResponses": [response],
      ],
    ]
  }

  /// A header can name only one origin, so the request's is repeated if it is allowed.
  private var originTemplate: String {
    guard origins.count > 1 || origins.contains(where: { $0 != "*" && $0.includes("*") }) else { return "" }
    let patterns: [String] = origins.map { origin in
      origin.unicodeScalars.map { $0 == "*" ? ".+" : String($0).isWord() ? String($0) : "\\x{\(String($0.value, radix: 16))}" }.joined()
    }
    return
      "#set($from = $input.params('Origin'))#if($from.matches('\(patterns.joined(separator: "|"))'))"
      + "#set($context.responseOverride.header.Access-Control-Allow-Origin = $from)#end"
  }
}
