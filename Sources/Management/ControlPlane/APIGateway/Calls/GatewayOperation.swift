// One operation of API Gateway's management API: its method, its path and its handler.
import Runtime

struct GatewayOperation: Sendable {
  struct Traits: OptionSet, Sendable {
    let rawValue: UInt8
    /// The request gets a new API id.
    static let createsAPI: Traits = Traits(rawValue: 1)
    /// The body is a document or a file, not the JSON of the call.
    static let rawBody: Traits = Traits(rawValue: 2)
    /// It needs no transaction although its method is not GET.
    static let writesNoRecord: Traits = Traits(rawValue: 4)
    /// It matches only with `?mode=import`.
    static let isImport: Traits = Traits(rawValue: 8)
  }

  let name: String
  let method: String
  private let pattern: [String]
  let status: Int
  let traits: Traits
  /// Returns the response body, or null for none.
  let handler: @Sendable (GatewayRequest) throws -> JSONValue

  /// - Parameter route: such as `GET /restapis/{api}`.
  init(
    _ name: String, _ route: String, _ status: Int = 200, _ traits: Traits = [],
    _ handler: @escaping @Sendable (GatewayRequest) throws -> JSONValue
  ) {
    self.name = name
    method = String(route.prefix { $0 != " " })
    pattern = route.drop { $0 != "/" }.split(separator: "/").map(String.init)
    self.status = status
    self.traits = traits
    self.handler = handler
  }

  var isV2: Bool { pattern.first == "v2" }

  /// The values of the path's variables; nil if the call is for another operation.
  func match(_ call: ControlCall) -> [String: String]? {
    guard pattern.count == call.segments.count, method == call.request.method,
      traits.contains(.isImport) == (method == "POST" && call.parameter("mode") == "import")
    else { return nil }
    var names: [String: String] = [:]
    for (part, segment) in zip(pattern, call.segments) {
      if part.hasPrefix("{") { names[String(part.dropFirst().dropLast())] = segment } else if part != segment { return nil }
    }
    return names
  }
}
