// Connects TLS to the serving process: logs failed handshakes, and takes renewed certificate files into use without a reload.
import Certificates
import ClusterServices
import Config
import Proxy
import Runtime

extension ServerState.Wishes {
  /// It is time to poll the certificate files.
  static let certificates: ServerState.Wishes = ServerState.Wishes(rawValue: 128)
}

extension ServingProcess {
  private static let certificatePollInterval: UInt64 = 1_000_000_000

  /// Call this before the workers start.
  func observeTLS() {
    let (handshakes, state) = (HandshakeLog(log), state)
    for thread in workers + [control!] { thread.worker.onHandshakeFailure = { handshakes.write($0) } }
    control.worker.post { ServingProcess.schedulePoll(on: $0, state) }
  }

  /// The control worker only keeps the time. The main thread looks at the files, because that may block.
  private static func schedulePoll(on worker: Worker, _ state: ServerState) {
    worker.after(certificatePollInterval) { [unowned worker] in
      state.wish(.certificates)
      schedulePoll(on: worker, state)
    }
  }

  /// Loads the TLS files again if they have changed. The configuration file is not read, so an edit in progress does not take effect.
  func renewCertificates() {
    let changed = compiler.pollCertificates() + state.automaticCertificates.changedNames().map { "acme:\($0)" }
    if changed.isEmpty { return }
    let files = JSONValue.array(changed.map { .string($0) })
    let renewed: CompiledConfiguration
    do throws(CompileFault) { renewed = try compiler.reloadingTLSFiles(of: current) } catch {
      log.error(
        "cannot load the changed TLS files; still using the previous certificates; correct the files",
        ["files": files, "faults": .array(error.faults.map { .string($0) })])
      return
    }
    publish(renewed)
    let (state, compiled) = (state, renewed)
    // As in a reload, settings for another admin address must not apply to this one.
    if compiled.configuration.admin.listen == first.admin.listen {
      control.worker.post { $0.adopt(state.adminSnapshot(compiled), listings: []) }
    } else {
      state.show(certificatesOf: compiled)
    }
    link.status("serving, revision \(revision)")
    log.info("loaded the changed TLS files", ["files": files, "revision": JSONValue(revision)])
  }
}

extension SnapshotCompiler {
  fileprivate func reloadingTLSFiles(of current: CompiledConfiguration) throws(CompileFault) -> CompiledConfiguration {
    var renewed: CompiledConfiguration = current
    renewed.node = try node(current.configuration, codeOf: current.node)
    renewed.node.managed = current.node.managed
    // Linking makes the upstreams that present a stage's certificate.
    if current.deployments.servers.contains(where: { $0.clientCertificate != nil }) {
      return try compile(renewed.node, current.deployments.entries.flatMap(\.sources))
    }
    renewed.upstreams.replaceSubrange(0..<current.node.upstreams.count, with: renewed.node.upstreams)
    return renewed
  }
}
