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
    guard !context.isProduction, values(of: "fetch[-_]retr").isEmpty else { return NpmOptions.quiet }
    let usual: [String] = NpmOptions.quiet + NpmOptions.quickRetries
    let scopedRegistries: [String] = values(of: NpmOptions.scopedRegistry)
    let hasScopedRegistry: Bool = !scopedRegistries.isEmpty
    let fromURLs: [String: String] = versions.filter { $0.value.contains("/") && !$0.value.hasPrefix("npm:") }
    guard versions.keys.contains(where: { fromURLs[$0] == nil && !(hasScopedRegistry && $0.hasPrefix("@")) }) else { return usual }
    guard let registry = context.once(["npm ping"] + settings, { unreachableRegistry(from: folder) }) else { return usual }
    // npm replaces its public registry in a lock file with the configured one. With `always`, it replaces every server.
    let locked: Set<String> = replacedHosts.contains("always") ? [] : lock?.servers ?? []
    let servers: Set<String> = locked.filter { $0.hasPrefix("http") && !$0.contains(".npmjs.") }.union(scopedRegistries)
    // The option would also keep npm from the servers that it can reach.
    return !fromURLs.isEmpty || mayReach(servers, besides: registry, from: folder) ? usual : usual + ["--offline"]
  }

  private var replacedHosts: [String] { values(of: "replace[-_]registry") }

  private func mayReach(_ servers: Set<String>, besides registry: String, from folder: String) -> Bool {
    let others: [String] = servers.filter { !(registry + "/").hasPrefix($0.hasSuffix("/") ? $0 : $0 + "/") }.sorted()
    guard others.count <= NpmOptions.probesMax, replacedHosts.allSatisfy({ $0 == "always" }) else { return true }
    return others.contains { server in
      context.once(["npm ping", server]) { unreachableRegistry(from: folder, server: server) } == nil
    }
  }

  /// The settings of the project, the user's file and the environment, as `NAME=VALUE`.
  private var lines: [String] {
    let environment: [String: String] = ProcessInfo.processInfo.environment
    let files: [String] = settings + [environment["npm_config_userconfig"] ?? (environment["HOME"] ?? "") + "/.npmrc"]
    let written: [String] = files.compactMap(BuildFiles.text).flatMap { $0.components(separatedBy: .newlines) }
    return written.filter { !$0.hasPrefix("#") && !$0.hasPrefix(";") } + environment.map { "\($0)=\($1)" }
  }

  /// The values of the settings whose names have this pattern.
  private func values(of pattern: String) -> [String] {
    lines.filter { $0.range(of: "^[^=]*" + pattern, options: [.regularExpression, .caseInsensitive]) != nil }
      .map { line in line.drop { $0 != "=" }.trimmingCharacters(in: CharacterSet(charactersIn: "= \t\"'")) }
  }

  private func unreachableRegistry(from folder: String, server: String? = nil) -> String? {
    var ping: ExternalCommand = ExternalCommand(["npm", "ping"] + NpmOptions.quiet + NpmOptions.quickRetries, in: folder)
    // An address can have credentials, and other users can read a command line.
    if let server { for name in ["npm_config_registry", "NPM_CONFIG_REGISTRY"] { ping.environment[name] = server } }
    ping.timeoutSeconds = 30
    var registry: String?
    _ = try? ping.run { line in
      guard let start = line.range(of: "request to "), let end = line[start.upperBound...].range(of: "/-/ping") else { return }
      registry = String(line[start.upperBound..<end.lowerBound])
    }
    guard let registry else { return nil }
    let source: String = server == nil ? "npm's `registry` setting" : "that address in the lock file or .npmrc"
    context.progress("warning: npm cannot reach \(registry); check the network or \(source), and start again")
    return registry
  }
}
