// The port on which one process reaches the Runtime API. Connections from any other process are closed.
import CEpoll
import Glibc
import Proxy
import Runtime

/// A listening socket on loopback. Lives on the supervisor's thread.
final class RuntimeListener {
  /// Each check reads files in /proc, so a flood of connections must leave time for other work.
  private static let acceptsPerTurn: Int = 4
  /// How long accepting pauses when the node is out of descriptors, in nanoseconds.
  private static let retryDelay: UInt64 = 100_000_000

  let address: SocketAddress
  /// The process that connected first.
  private(set) var firstClient: pid_t?
  private let descriptor: Int32
  /// Stands for the process in the engine. Nil unless the listener is serving.
  private var identity: SocketAddress?
  private var hasWarned: Bool = false

  init() throws(SystemFault) {
    let socket: Int32 = tg_socket(AF_INET, Int32(SOCK_STREAM.rawValue))
    guard socket >= 0 else { throw SystemFault(call: "socket") }
    let loopback: SocketAddress = SocketAddress(ipv4: 0x7f00_0001, port: 0)
    StreamOptions.set(socket, loopback)
    var storage: sockaddr_storage = sockaddr_storage()
    var length: socklen_t = socklen_t(MemoryLayout<sockaddr_storage>.size)
    let isListening: Bool =
      loopback.withSockaddr { bind(socket, $0, $1) } == 0 && listen(socket, 64) == 0
      && withUnsafeMutablePointer(to: &storage) {
        $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { getsockname(socket, $0, &length) }
      }
        == 0
    guard isListening, let bound = SocketAddress(storage) else {
      let fault: SystemFault = SystemFault(call: "listen on 127.0.0.1")
      close(socket)
      throw fault
    }
    (address, descriptor) = (bound, socket)
  }

  deinit { close(descriptor) }

  /// Accepts connections from the descendants of `root` until `stop`.
  func serve(_ process: FunctionProcess, root: pid_t) {
    identity = process.supervisor.api.register(process)
    watch(process, ProcessTree(root: root))
  }

  func stop(_ process: FunctionProcess) {
    process.supervisor.worker.unwatch(descriptor)
    if let identity { process.supervisor.api.unregister(identity) }
    identity = nil
  }

  private func watch(_ process: FunctionProcess, _ tree: ProcessTree) {
    guard identity != nil else { return }
    process.supervisor.worker.watch(descriptor, readable: true, writable: false) { [self] _ in accept(process, tree) }
  }

  private func accept(_ process: FunctionProcess, _ tree: ProcessTree) {
    let worker: Worker = process.supervisor.worker
    for _ in 0..<RuntimeListener.acceptsPerTurn {
      var (storage, length): (sockaddr_storage, socklen_t) = (sockaddr_storage(), 0)
      let connection: Int32 = tg_accept(descriptor, &storage, &length)
      if connection < 0 {
        guard [EMFILE, ENFILE, ENOBUFS, ENOMEM].contains(errno) else { return }
        worker.unwatch(descriptor)
        worker.after(RuntimeListener.retryDelay) { [self] in watch(process, tree) }
        return
      }
      if let identity, let peer = SocketAddress(storage), let client = tree.owner(from: peer, to: address) {
        firstClient = firstClient ?? client
        worker.serve(connection, from: identity, listener: RuntimeAPI.listenerName)
        continue
      }
      close(connection)
      if hasWarned || process.state == .stopping { continue }
      hasWarned = true
      process.supervisor.options.warn(
        "function \(process.pool.name): refused a connection to its Runtime API at \(address) that none of its processes holds")
    }
  }
}
