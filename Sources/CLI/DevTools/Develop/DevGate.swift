// Keeps other sites' pages in the developer's browser away from `tidegate dev`. `Host` reveals DNS rebinding, and `Origin` reveals a
// cross-site request.
import APIModel
import Admin
import Builds
import Gateway
import Runtime

struct DevGate: Sendable {
  struct Refusal: Equatable {
    let status: Int
    let message: String
  }

  /// In lower case: a name, `*.SUFFIX` or `*`.
  private let hosts: [String]
  private let origins: AllowedOrigins
  /// The stages that each listener serves.
  private let stages: [[StagePlan]]

  init(_ options: DevOptions, stages: [[StagePlan]]) {
    // The local AWS server passes on functions' calls to these names.
    let own: [String] = stages.joined().map { "\($0.identity.apiID).execute-api.\(options.project.region).amazonaws.com" }
    hosts = options.allowedHosts.map(DevGate.name(in:)) + own
    origins = AllowedOrigins(options.allowedOrigins.map { $0.hasSuffix("/") ? String($0.dropLast()) : $0 })
    self.stages = stages
  }

  /// Why a value of `--allow-host` or `--allow-origin` could never match.
  static func problem(in options: DevOptions) -> String? {
    for host in options.allowedHosts where host != "*" {
      let name: Substring = host.trimmingPrefix("*.")
      guard name.isEmpty || !name.utf8.allSatisfy(PercentEncoding.isUnreserved) else { continue }
      return "--allow-host \(Shown.text(host)): write an ASCII host name without a scheme or a port, such as app.test or *.app.test"
    }
    for origin in options.allowedOrigins where origin != "*" && origin != "null" {
      let authority: Substring = authority(ofOrigin: origin.hasSuffix("/") ? String(origin.dropLast()) : origin) ?? ""
      let isPlain: Bool = authority.utf8.allSatisfy { PercentEncoding.isUnreserved($0) || ":[]*".utf8.contains($0) }
      guard authority.isEmpty || !isPlain || AllowedOrigins.hasMisplacedWildcard(String(origin.dropLast(origin.hasSuffix("/") ? 1 : 0)))
      else { continue }
      return "--allow-origin \(Shown.text(origin)): write one origin with its scheme and without a path, such as https://app.example.com"
    }
    return nil
  }

  /// - Parameter host: the request's authority. It is empty only in HTTP/1.0, which no browser sends.
  func refusal(host: String, origin: String?, listener: Int) -> Refusal? {
    let name: String = DevGate.name(in: host)
    guard host.isEmpty || SocketAddress(host: name, port: 0) != nil || DevGate.isLoopback(name) || isAllowed(name) else {
      return Refusal(status: 421, message: "tidegate dev does not answer to this host name; " + DevGate.advice("--allow-host", name))
    }
    guard let origin, !origins.allows(origin) else { return nil }
    if let page = DevGate.authority(ofOrigin: origin).map({ $0.lowercased() }) {
      if page == host.lowercased() || DevGate.isLoopback(DevGate.name(in: page)) { return nil }
    }
    if stages.indices.contains(listener), stages[listener].contains(where: { $0.corsAllows(origin) }) { return nil }
    return Refusal(
      status: 403, message: "the API's CORS settings do not allow this page's origin; " + DevGate.advice("--allow-origin", origin))
  }

  /// The client chose the value, so it is printed as part of a command only if a shell would take it literally.
  private static func advice(_ option: String, _ value: String) -> String {
    let isPlain: Bool = value.utf8.count <= 300 && value.utf8.allSatisfy { PercentEncoding.isUnreserved($0) || ":/".utf8.contains($0) }
    return "to allow it, pass `\(option) \(isPlain ? value : "...")`"
  }

  private func isAllowed(_ name: String) -> Bool { hosts.contains { $0.hasPrefix("*") ? name.hasSuffix($0.dropFirst()) : $0 == name } }

  /// RFC 6761 §6.3 reserves the names below `localhost` for loopback, and browsers resolve them without DNS.
  private static func isLoopback(_ name: String) -> Bool {
    name == "localhost" || name.hasSuffix(".localhost") || SocketAddress(host: name, port: 0)?.unmapped.isLoopback == true
  }

  /// The host in lower case, without port, brackets and final dot.
  private static func name(in authority: String) -> String {
    let name: String = AdminGate.split(authority)?.0 ?? authority.lowercased()
    return name.hasSuffix(".") ? String(name.dropLast()) : name
  }

  private static func authority(ofOrigin origin: String) -> Substring? {
    let parts: [Substring] = origin.split(separator: "://", maxSplits: 1, omittingEmptySubsequences: false)
    return parts.count == 2 && !parts[0].isEmpty ? parts[1] : nil
  }
}
