// The body of a subscription to Lambda's Telemetry API, or to the older Logs API.
import Runtime

struct TelemetrySubscription: Equatable {
  enum API: String {
    case telemetry = "Telemetry"
    case logs = "Logs"
  }

  enum Category: String { case platform, function, `extension` }

  enum Transport: Equatable {
    case http(method: String, target: String)
    /// One event on each line.
    case tcp
  }

  private static let hosts: Set<Substring> = ["sandbox.localdomain", "sandbox", "localhost", "127.0.0.1", "0.0.0.0"]

  let api: API
  /// A date, so versions compare as text.
  let schemaVersion: String
  let categories: [Category]
  let transport: Transport
  let port: UInt16
  let itemsMax: Int
  let bytesMax: Int
  let timeoutMilliseconds: Int

  /// Errors never quote the body.
  init(_ body: [UInt8], api: API) throws(FunctionError) {
    guard let document = try? JSONValue.parse(body), document.objectValue != nil else {
      throw FunctionError("The body is not a JSON object")
    }
    // Lambda ignores the case of names, and extensions write both `URI` and `uri`.
    func member(_ path: String...) -> JSONValue? {
      path.reduce(document) { (value: JSONValue?, name: String) in
        value?.objectValue?.first { $0.name.lowercased() == name.lowercased() && !$0.value.isNull }?.value
      }
    }
    func buffering(_ name: String, _ range: ClosedRange<Int>, otherwise: Int) throws(FunctionError) -> Int {
      guard let given = member("buffering", name) else { return otherwise }
      if let number = given.intValue, range.contains(Int(number)) { return Int(number) }
      throw FunctionError("buffering.\(name) must be a whole number from \(range.lowerBound) to \(range.upperBound)")
    }
    self.api = api
    let versions: [String] = api == .logs ? ["2020-08-15", "2021-03-18"] : ["2022-07-01", "2022-12-13", "2025-01-29"]
    schemaVersion = member("schemaVersion")?.stringValue ?? (api == .logs ? versions[0] : "")
    guard versions.contains(schemaVersion) else { throw FunctionError("schemaVersion must be one of \(versions.joined(separator: ", "))") }
    let types: [JSONValue] = member("types")?.arrayValue ?? []
    categories = types.compactMap { Category(rawValue: $0.stringValue ?? "") }
    guard !types.isEmpty, categories.count == types.count else { throw FunctionError("types must list platform, function or extension") }
    itemsMax = try buffering("maxItems", 1_000...10_000, otherwise: 10_000)
    bytesMax = try buffering("maxBytes", 262_144...1_048_576, otherwise: 262_144)
    timeoutMilliseconds = try buffering("timeoutMs", 25...30_000, otherwise: 1_000)

    let uri: String = member("destination", "URI")?.stringValue ?? "sandbox:\(member("destination", "port")?.intValue ?? 0)"
    let rest: Substring = uri.dropFirst(["http://", "tcp://"].first(where: uri.hasPrefix)?.count ?? 0)
    let authority: [Substring] = rest.prefix { $0 != "/" }.split(separator: ":")
    guard authority.count == 2, TelemetrySubscription.hosts.contains(authority[0]), let number = UInt16(authority[1]), number > 0,
      uri.utf8.count <= 2048, uri.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f })
    else { throw FunctionError("destination.URI must have the form http://sandbox.localdomain:PORT/PATH") }
    port = number
    let method: String = member("destination", "method")?.stringValue ?? "POST"
    guard ["POST", "PUT"].contains(method) else { throw FunctionError("destination.method must be POST or PUT") }
    let name: String? = member("destination", "protocol")?.stringValue
    guard name == "HTTP" || name == "TCP" else { throw FunctionError("destination.protocol must be HTTP or TCP") }
    transport = name == "TCP" ? .tcp : .http(method: method, target: "/" + rest.drop { $0 != "/" }.dropFirst())
  }
}
