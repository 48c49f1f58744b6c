// The admin API's list of client connections.
import Proxy
import Runtime

enum ConnectionViews {
  /// How many may be asked for.
  static let limits = 1...1000

  /// The number that a query asks for; nil for what is none.
  static func limit(_ query: String) -> Int? {
    guard let text = AdminPath.value(of: "limit", in: query) else { return 100 }
    return Int(text).flatMap { limits.contains($0) ? $0 : nil }
  }

  static func connections(_ report: ConnectionsReport) -> JSONValue {
    .object([JSONMember("open", JSONValue(report.open)), JSONMember("connections", .array(report.first.map(connection)))])
  }

  private static func connection(_ connection: ConnectionReport) -> JSONValue {
    .object([
      JSONMember("client", .string(connection.client.description)), JSONMember("listener", .string(connection.listener)),
      JSONMember("protocol", .string(connection.wire)), JSONMember("tls", .bool(connection.isSecure)),
      JSONMember("open_ms", JSONValue(connection.age / 1_000_000)), JSONMember("requests", JSONValue(connection.requests)),
      JSONMember("in_flight", JSONValue(connection.underWay)), JSONMember("oldest", connection.oldest.map(request) ?? .null),
    ])
  }

  private static func request(_ request: RequestReport) -> JSONValue {
    .object([
      JSONMember("method", .string(request.method)), JSONMember("path", .string(request.path)), JSONMember("route", .string(request.route)),
      JSONMember("request_id", .string(request.id)), JSONMember("for_ms", JSONValue(request.age / 1_000_000)),
      JSONMember("upstream", request.upstream.map { .string($0.description) } ?? .null),
    ])
  }
}
