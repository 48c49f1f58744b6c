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
    var renewed: CompiledConfiguration = current
    do throws(CompileFault) { renewed.node = try compiler.node(current.node.configuration, codeOf: current.node) } catch {
      log.error(
        "cannot load the changed TLS files; still using the previous certificates; correct the files",
        ["files": files, "faults": .array(error.faults.map { .string($0) })])
      return
    }
    renewed.upstreams.replaceSubrange(0..<current.node.upstreams.count, with: renewed.node.upstreams)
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
