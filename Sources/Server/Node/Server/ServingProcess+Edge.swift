// Connects automatic certificates and DNS to the life of the serving process.
import Certificates
import ClusterDNS
import ClusterServices
import Config
import DNS
import MasterProcess
import Proxy
import Runtime

extension ServingProcess {
  /// Loads the stored certificates and binds the DNS sockets. Call it after `prepareCluster` and before the gossip thread starts.
  ///
  /// - Returns: starts the name server.
  func prepareEdge(_ configuration: Configuration) throws -> () -> Void {
    let dns: DNSService = state.dns
    dns.use(configuration)
    let server: NameServer? = try dns.makeServer()
    var (datagramSockets, streamSockets): ([Int32], [Int32]) = ([], [])
    for address in configuration.dns?.listen ?? [] {
      do throws(ControlFailure) {
        datagramSockets += try link.listen(SocketKeeper.datagramPrefix + address.description, count: 1)
        streamSockets += try link.listen(address.description, count: 1)
      } catch { throw CompileFault(description: "dns.listen: \(error)") }
    }
    do throws(DataFile.Fault) {
      try state.automaticCertificates.open(configuration, mirror: state.mirror, log: log, serveDNS: dns.serve)
    } catch { throw CompileFault(description: error.refusal) }
    if let cluster {
      state.mirror.join(
        RegisterMirror.Membership(loop: cluster.loop, id: cluster.identity.id, generation: cluster.identity.generation) {
          cluster.isolation(cluster.loop.status) != nil
        })
    }
    return { server?.start(datagramSockets: datagramSockets, streamSockets: streamSockets) }
  }

  /// Call it when the listeners accept connections.
  func startEdge(_ startNameServer: () -> Void) {
    let state: ServerState = state
    control.sync { ServingProcess.refreshDNS(on: $0, state) }
    startNameServer()
    reloadEdge(current.configuration)
  }

  func reloadEdge(_ configuration: Configuration) {
    state.dns.use(configuration)
    state.automaticCertificates.use(configuration, mirror: state.mirror, log: log) { [state] in state.wish(.certificates) }
  }

  /// Hands pending orders to the other nodes and leaves DNS.
  ///
  /// - Returns: for how long the listeners must stay open.
  func withdrawFromEdge() -> Duration {
    state.automaticCertificates.stopOrdering()
    return state.dns.withdraw()
  }

  func stopEdge() {
    state.automaticCertificates.stopOrdering()
    state.dns.stop()
    state.automaticCertificates.store?.synchronize()
    state.mirror.close()
  }

  /// On the control worker, because readiness is known there.
  private static func refreshDNS(on worker: Worker, _ state: ServerState) {
    let isConfigured: Bool = state.dns.refresh(isReady: state.readiness().isEmpty)
    worker.after(isConfigured ? DNSService.interval : 10 * DNSService.interval) { [unowned worker] in refreshDNS(on: worker, state) }
  }
}

extension ServerState {
  func automaticCertificateStatus() -> [String: JSONValue] { automaticCertificates.status() }
}
