// Runs the translator on the source's queue, and passes its changes to the main thread.
import APIModel
import Config
import Foundation
import Kubernetes
import MasterProcess
import Observability
import Runtime

/// SAFETY: (@unchecked Sendable) the translators and all variables are used only on the source's serial queue.
final class KubernetesFeed: ObjectConsumer, @unchecked Sendable {
  private let translator: Translator
  private let wake: @Sendable () -> Void
  private let pending: Locked<ServingDelta?> = Locked(nil)
  private var hasPublished: Bool = false
  /// Deltas that are pending, or taken and not yet applied.
  private var unserved: Int = 0
  private let makeTranslator: () -> Translator
  private let file: SavedStateFile?
  private let log: NodeLog
  /// Set before the source starts.
  private weak var source: KubernetesSource?
  private var hasNewDataFolder: Bool = false
  /// Removes what the saved state has added.
  private var withdrawal: ServingDelta?
  private var needsSaving: Bool = false
  private var isSavingDue: Bool = false

  private init(_ makeTranslator: @escaping () -> Translator, file: SavedStateFile?, log: NodeLog, wake: @escaping @Sendable () -> Void) {
    translator = makeTranslator()
    self.makeTranslator = makeTranslator
    self.file = file
    self.log = log
    self.wake = wake
    SavedState.restoreFallbacks(from: file?.read() ?? [], into: translator)
  }

  /// - Parameter wake: is called when `take` has a delta.
  static func connect(
    _ settings: KubernetesSettings, _ configuration: Configuration, status: KubernetesStatus, log: NodeLog, inherited: [UInt16],
    wake: @escaping @Sendable () -> Void
  ) throws(KubernetesError) -> (KubernetesFeed, KubernetesSource) {
    let (environment, hosts): ([String: String], [String]) = (ProcessInfo.processInfo.environment, GatewayPorts.hosts(settings.bind))
    // The node may not have opened these yet.
    let own: [HostPort?] = [configuration.admin.listen, configuration.cluster?.listen] + (configuration.dns?.listen ?? [])
    let resolved: KubernetesSettings = try settings.resolved(environment: environment)
    func makeTranslator() -> Translator {
      Translator(
        settings: resolved,
        canBind: { port in
          if !status.isSynchronized && inherited.contains(port) { return true }
          return !own.contains { $0?.port == port }
            && (GatewayPorts.isFree(port, on: hosts) || status.sockets.contains { $0.socket.address.port == port })
        },
        isOwnAddress: { text in
          guard let address = SocketAddress(host: text, port: 0), !address.isUnspecified, SocketKeeper.isFree(address) else { return false }
          return hosts.compactMap { SocketAddress(host: $0, port: 0) }.contains {
            $0 == address || $0.isUnspecified && $0.isIPv4 == address.isIPv4
          }
        })
    }
    let feed: KubernetesFeed = KubernetesFeed(makeTranslator, file: SavedStateFile(configuration, log: log), log: log, wake: wake)
    let source: KubernetesSource = try KubernetesSource(
      settings: settings, nodeName: configuration.node.name, environment: environment, consumer: feed
    ) { log.write($0.isWarning ? .warning : .info, $0.message, $0.fields) }
    feed.source = source
    feed.hasNewDataFolder = MachineDefaults.sendsHSTS(data: configuration.node.data)
    return (feed, source)
  }

  func update(_ changes: [ObjectChange]) { translator.update(changes) }

  func useNewDefaults() { if hasNewDataFolder { translator.sendHSTSByDefault() } }

  func translate() -> SourceRequests { translator.translate() }

  /// The first delta makes the node ready, so it is passed on even if it is empty.
  func publish() {
    var delta: ServingDelta = withdrawal.take() ?? ServingDelta()
    delta.merge(translator.takeDelta())
    // Only here is the state complete: after a change, the Secrets that it names may still be missing.
    defer { if isSavingDue { save() } }
    if exchange(&hasPublished, with: true) && delta.isEmpty { return }
    pass(delta)
    guard !exchange(&needsSaving, with: true) else { return }
    file?.afterPause { [self, weak source] in source?.perform { self.isSavingDue = true } }
  }

  func publishSavedState() {
    guard let pages = file?.read() else { return }
    log.warning("cannot list the Kubernetes objects; serving the saved ones until the API server responds", [:])
    let delta: ServingDelta = SavedState.translate(pages, with: makeTranslator())
    withdrawal = delta.withdrawal
    pass(delta)
  }

  /// Stops the source, and saves the last changes.
  func stop() {
    source?.perform { self.isSavingDue = true }
    source?.stop()
    file?.awaitWrites()
  }

  private func save() {
    isSavingDue = false
    if exchange(&needsSaving, with: false) { file?.save(SavedState(of: translator)) }
  }

  private func pass(_ delta: ServingDelta) {
    pending.withLock { if $0 == nil { ($0, unserved) = (delta, unserved + 1) } else { $0?.merge(delta) } }
    wake()
  }

  /// Call it on the source's queue.
  func report(_ errors: ServingErrors) { translator.report(errors) }

  var isServed: Bool { unserved == 0 }

  /// Call it on the source's queue, once for each delta from `take`.
  func didServe() { unserved -= 1 }

  /// All changes since the last call.
  func take() -> ServingDelta? { pending.withLock { $0.take() } }
}

extension KubernetesSettings {
  /// Fails as the start of a node would, but runs no plugin and opens no connection.
  public func checkKubeconfig() throws(CompileFault) {
    guard kubeconfig != nil else { return }
    do { _ = try resolved(environment: [:]) } catch { throw CompileFault(description: "kubernetes.kubeconfig: \(error)") }
  }
}
