// Serves an application to this node's functions, on a loopback port and a thread of its own.
import ClusterServices
import Proxy
import Runtime

final class LoopbackServer: Sendable {
  private let thread: WorkerThread
  private let socket: (descriptor: Int32, port: UInt16)

  var url: String { "http://127.0.0.1:\(socket.port)" }

  init(name: String) throws {
    let options: WorkerOptions = WorkerOptions(
      index: 0, count: 1, seed: .random(in: 0 ... .max), cells: MetricCells(), metrics: EngineMetrics(MetricRegistry()))
    (thread, socket) = (WorkerThread(try Worker(options), name: name), try CallbackEndpoints.listen(on: 0))
  }

  func start(_ application: Application) {
    let snapshot: Snapshot = Snapshot(
      application: application, upstreams: [], listeners: [ListenerOptions(address: "127.0.0.1", port: socket.port, http2: false)],
      limits: Limits(), forwarding: ForwardingOptions(via: ""), revision: 1)
    thread.worker.post { [socket] in
      $0.adopt(snapshot, listings: [])
      $0.listen(socket.descriptor, listener: 0)
    }
    thread.start()
  }

  /// Call it after `start`. Draining closes the port.
  func stop() {
    thread.worker.post { $0.drain(within: 0) { _ in } }
    thread.stop()
  }
}
