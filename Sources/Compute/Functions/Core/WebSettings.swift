// The settings of a function that is a web server, from the environment variables of AWS's Lambda Web Adapter.
import Runtime

struct WebSettings: Sendable {
  /// The adapter's extension and its wrapper script. Neither is run.
  static let adapterName: String = "lambda-adapter"
  static let adapterWrapper: String = "/opt/bootstrap"

  private static let prefix: String = "AWS_LWA_"
  /// The last three need nothing here: the route chooses the mode, the socket shows the host, and a slow start gets the timeout too.
  private static let supported: Set<String> = [
    "PORT", "READINESS_CHECK_PATH", "READINESS_CHECK_PROTOCOL", "READINESS_CHECK_HEALTHY_STATUS", "READINESS_CHECK_MIN_UNHEALTHY_STATUS",
    "REMOVE_BASE_PATH", "PASS_THROUGH_PATH", "AUTHORIZATION_SOURCE", "ERROR_STATUS_CODES", "INVOKE_MODE", "HOST", "ASYNC_INIT",
  ]

  /// The variables that get the port of each process.
  let portVariables: [String] = ["PORT", "AWS_LWA_PORT"]
  /// The port at AWS. A server that ignores the variables listens there.
  let declaredPort: UInt16
  /// Nil if the server is ready as soon as it listens.
  let readinessPath: String?
  let healthyStatuses: Set<Int>
  let errorStatuses: Set<Int>
  let basePath: String
  /// Receives the events that are not HTTP requests.
  let eventPath: String
  /// The header that replaces `Authorization`, in lower case.
  let authorizationSource: String?
  let ignoredNames: [String]

  init(_ variables: [String: String]) throws(FunctionError) {
    let prefix: String = WebSettings.prefix
    /// The adapter's first settings also have a name without the prefix.
    func either(_ name: String) -> String? { variables[prefix + name] ?? variables[name] }
    func statuses(_ name: String) throws(FunctionError) -> Set<Int>? {
      guard let text = variables[prefix + name] else { return nil }
      var all: Set<Int> = []
      for part in text.filter({ $0 != " " }).split(separator: ",") {
        let ends: [Int] = part.split(separator: "-", omittingEmptySubsequences: false).map { Int($0) ?? 0 }
        guard ends.count <= 2, let last = ends.last, ends[0] >= 100, ends[0] <= last, last <= 999 else {
          throw FunctionError("\(prefix + name) has \(Shown.text(String(part))); write status codes or ranges, such as 500,502-504")
        }
        all.formUnion(ends[0]...last)
      }
      return all
    }
    guard let port = UInt16(either("PORT") ?? "8080") else { throw FunctionError("AWS_LWA_PORT or PORT is not a port number") }
    declaredPort = port
    readinessPath = either("READINESS_CHECK_PROTOCOL")?.lowercased() == "tcp" ? nil : either("READINESS_CHECK_PATH") ?? "/"
    let firstUnhealthy: Int = try statuses("READINESS_CHECK_MIN_UNHEALTHY_STATUS")?.min() ?? 500
    healthyStatuses = try statuses("READINESS_CHECK_HEALTHY_STATUS") ?? Set(100..<firstUnhealthy)
    errorStatuses = try statuses("ERROR_STATUS_CODES") ?? []
    basePath = either("REMOVE_BASE_PATH") ?? ""
    eventPath = variables[prefix + "PASS_THROUGH_PATH"] ?? "/events"
    authorizationSource = variables[prefix + "AUTHORIZATION_SOURCE"]?.lowercased()
    ignoredNames = variables.keys.filter { $0.hasPrefix(prefix) && !WebSettings.supported.contains(String($0.dropFirst(prefix.count))) }
      .sorted()
  }
}
