// Reads the node's credentials, and reads them again so that rotated tokens and certificates take effect.
import AWSWire
import Config
import Runtime

/// Its methods block on files and on the exec plugin.
struct ClusterCredentials {
  private static let rereadInterval: Duration = .seconds(30)
  private static let fileBytesMax: Int = 4 << 20

  private let settings: KubernetesSettings
  private let environment: [String: String]
  private var stored: ClusterAccess
  private var readAt: MonotonicTime = .zero
  private var issued: ExecPlugin.Credential?
  private var failure: KubernetesError?
  private var isRejected: Bool = false

  init(_ settings: KubernetesSettings, environment: [String: String]) throws(KubernetesError) {
    (self.settings, self.environment, stored) = (settings, environment, try Self.read(settings, environment: environment))
  }

  /// The API server responded with 401.
  mutating func reject() { isRejected = true }

  mutating func current(report: (KubernetesError) -> Void) throws(KubernetesError) -> ClusterAccess {
    let isExpiring: Bool = issued?.expiry.map { $0 < SystemTime().wall() + .seconds(10) } ?? false
    // All watches fail together. The pause keeps them from each starting the plugin.
    let interval: Duration = isRejected || isExpiring || failure != nil ? .seconds(1) : Self.rereadInterval
    if readAt == .zero || SystemTime().monotonic() >= readAt + interval {
      do {
        try refresh(runsPlugin: isRejected || isExpiring)
        (failure, isRejected) = (nil, false)
      } catch {
        if failure != error { report(error) }
        failure = error
      }
      readAt = SystemTime().monotonic()
    }
    if let failure, stored.plugin != nil, issued == nil { throw failure }
    var access: ClusterAccess = stored
    if let token = issued?.token { access.authorization = ClusterAccess.bearer(token) }
    if let certificate = issued?.certificate { (access.tls.certificate, access.tls.key) = (certificate, issued?.key) }
    return access
  }

  private mutating func refresh(runsPlugin: Bool) throws(KubernetesError) {
    let fresh: ClusterAccess = try Self.read(settings, environment: environment)
    if fresh.plugin != stored.plugin || fresh.server != stored.server { issued = nil }
    stored = fresh
    guard let plugin = fresh.plugin, runsPlugin || issued == nil else { return }
    let program: String =
      plugin.command.contains("/") ? NamedFile.resolve(plugin.command, besides: settings.kubeconfig ?? "") : plugin.command
    let output: [UInt8]
    do {
      output = try CredentialProcess.output(
        of: "exec \"$0\" \"$@\"", arguments: [program] + plugin.arguments, named: "the exec plugin `\(Shown.text(program))`",
        environment: environment.merging(plugin.environment) { _, own in own })
    } catch { throw KubernetesError(error.description) }
    issued = try ExecPlugin.Credential(output: output)
  }

  static func read(_ settings: KubernetesSettings, environment: [String: String]) throws(KubernetesError) -> ClusterAccess {
    guard let path = settings.kubeconfig else { return try ClusterAccess(podEnvironment: environment, read: text) }
    let source: String = try text(path)
    let document: JSONValue
    do { document = try YAMLTree.compose(source.utf8).map(YAMLValue.json) ?? JSONValue.null } catch {
      throw KubernetesError("\(path):\(error.mark.line):\(error.mark.column): \(error.reason)")
    }
    do throws(KubernetesError) {
      let access = try ClusterAccess(kubeconfig: document, context: settings.context) { name throws(KubernetesError) in
        try text(NamedFile.resolve(name, besides: path))
      }
      guard HTTPClient.host(of: access.server) != nil else { throw KubernetesError("`server` is not a URL such as https://host:6443") }
      try access.tls.validate()
      return access
    } catch { throw KubernetesError("\(path): \(error)") }
  }

  private static func text(_ path: String) throws(KubernetesError) -> String {
    let bytes: [UInt8] = try NamedFile.read(path, bytesMax: fileBytesMax).mapError { KubernetesError("\(path) \($0.reason)") }.get()
    do { return String(decoding: try SourceText.utf8(bytes), as: UTF8.self) } catch { throw KubernetesError("\(path) \(error.reason)") }
  }
}

extension KubernetesSettings {
  /// These settings with `namespace` filled in. Throws if the kubeconfig or the pod's service account cannot be used.
  public func resolved(environment: [String: String]) throws(KubernetesError) -> KubernetesSettings {
    let access: ClusterAccess = try ClusterCredentials.read(self, environment: environment)
    var settings: KubernetesSettings = self
    settings.namespace = namespace ?? access.namespace
    return settings
  }
}
