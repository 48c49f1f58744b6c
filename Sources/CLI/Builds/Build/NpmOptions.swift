// The options that keep npm from waiting for an unreachable registry under `dev`.
import Foundation
import Functions

struct NpmOptions {
  private static let quiet: [String] = ["--no-audit", "--no-fund", "--no-update-notifier", "--loglevel=error"]
  private static let quickRetries: [String] = ["--fetch-retry-mintimeout=100", "--fetch-retry-maxtimeout=1000"]
  private static let probesMax: Int = 4
  private static let scopedRegistry: String = #"@[\w.-]+:registry"#

  /// The project's files with registry settings.
  let settings: [String]
  let context: BuildContext

  /// Without its registry, npm silently tries each package in turn, for minutes. It then gets only what its cache has.
  /// - Parameter versions: by name, the packages that the installation downloads.
  /// - Parameter lock: npm's own lock file, which names the URL of each package.
  func arguments(in folder: String, versions: [String: String], lock: NodeLock? = nil) -> [String] {
    guard !context.isProduction, !isConfigured("fetch[-_]retr") else { return NpmOptions.quiet }
    let usual: [String] = NpmOptions.quiet + NpmOptions.quickRetries
    let hasScopedRegistry: Bool = isConfigured(NpmOptions.scopedRegistry)
    let fromURLs: [String: String] = versions.filter { $0.value.contains("/") && !$0.value.hasPrefix("npm:") }
    guard versions.keys.contains(where: { fromURLs[$0] == nil && !(hasScopedRegistry && $0.hasPrefix("@")) }) else { return usual }
    guard let registry = context.once(["npm ping"] + settings, { unreachableRegistry(from: folder) }) else { return usual }
    // The option would also keep npm from the servers that it can reach.
    let otherRegistry: String = NpmOptions.scopedRegistry + "(?! ?= ?\(NSRegularExpression.escapedPattern(for: registry))/?(\\s|$))"
    let usesOtherServers: Bool = isConfigured(otherRegistry) || !fromURLs.isEmpty
    return usesOtherServers || mayReach(lock?.servers ?? [], besides: registry, from: folder) ? usual : usual + ["--offline"]
  }

  /// Whether one of a lock file's servers may respond. npm replaces its public registry there with the configured one.
  private func mayReach(_ servers: Set<String>, besides registry: String, from folder: String) -> Bool {
    let others: [String] = servers.filter { $0.hasPrefix("http") && !(registry + "/").hasPrefix($0 + "/") && !$0.contains(".npmjs.") }
      .sorted()
    guard others.count <= NpmOptions.probesMax, !isConfigured("replace[-_]registry") else { return true }
    return others.contains { server in
      context.once(["npm ping", server]) { unreachableRegistry(from: folder, server: server) } == nil
    }
  }

  /// Whether the project, the user's file or the environment has a setting with this pattern.
  private func isConfigured(_ pattern: String) -> Bool {
    let environment: [String: String] = ProcessInfo.processInfo.environment
    let files: [String] = settings + [environment["npm_config_userconfig"] ?? (environment["HOME"] ?? "") + "/.npmrc"]
    return (files.compactMap(BuildFiles.text) + environment.keys).contains {
      $0.range(of: pattern, options: [.regularExpression, .caseInsensitive]) != nil
    }
  }

  private func unreachableRegistry(from folder: String, server: String? = nil) -> String? {
    let options: [String] = NpmOptions.quiet + NpmOptions.quickRetries + (server.map { ["--registry=" + $0] } ?? [])
    var ping: ExternalCommand = ExternalCommand(["npm", "ping"] + options, in: folder)
    ping.timeoutSeconds = 30
    var registry: String?
    _ = try? ping.run { line in
      guard let start = line.range(of: "request to "), let end = line[start.upperBound...].range(of: "/-/ping") else { return }
      registry = String(line[start.upperBound..<end.lowerBound])
    }
    guard let registry else { return nil }
    let source: String = server == nil ? "npm's `registry` setting" : "the addresses in the lock file"
    context.progress("warning: npm cannot reach \(registry); check the network or \(source), and start again")
    return registry
  }
}
