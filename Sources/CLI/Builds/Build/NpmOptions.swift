// The options that keep npm from waiting for an unreachable registry under `dev`.
import Foundation
import Functions

struct NpmOptions {
  private static let quiet: [String] = ["--no-audit", "--no-fund", "--no-update-notifier", "--loglevel=error"]
  private static let quickRetries: [String] = ["--fetch-retry-mintimeout=100", "--fetch-retry-maxtimeout=1000"]

  /// The project's files with registry settings.
  let settings: [String]
  let context: BuildContext

  /// Without its registry, npm silently tries each package in turn, for minutes. It then gets only what its cache has.
  /// - Parameter needsRegistry: whether the installation uses the default registry, which has this URL.
  func arguments(in folder: String, needsRegistry: (String) -> Bool = { _ in true }) -> [String] {
    guard !context.isProduction, !hasConfiguredRetries else { return NpmOptions.quiet }
    let registry: String? = context.once(["npm ping"] + settings) { unreachableRegistry(from: folder) }
    return NpmOptions.quiet + NpmOptions.quickRetries + (registry.map(needsRegistry) == true ? ["--offline"] : [])
  }

  private var hasConfiguredRetries: Bool {
    let environment: [String: String] = ProcessInfo.processInfo.environment
    let files: [String] = settings + [environment["npm_config_userconfig"] ?? (environment["HOME"] ?? "") + "/.npmrc"]
    return files.contains { BuildFiles.text($0)?.contains("fetch-retr") == true }
      || environment.keys.contains { $0.lowercased().contains("fetch_retr") }
  }

  private func unreachableRegistry(from folder: String) -> String? {
    var ping: ExternalCommand = ExternalCommand(["npm", "ping"] + NpmOptions.quiet + NpmOptions.quickRetries, in: folder)
    ping.timeoutSeconds = 30
    var registry: String?
    _ = try? ping.run { line in
      guard let start = line.range(of: "request to "), let end = line[start.upperBound...].range(of: "/-/ping") else { return }
      registry = String(line[start.upperBound..<end.lowerBound])
    }
    guard let registry else { return nil }
    context.progress("warning: npm cannot reach \(registry); check the network or npm's `registry` setting, and start again")
    return registry
  }
}
