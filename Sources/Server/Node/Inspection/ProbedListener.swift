// A listener as `explain` and test requests choose it: one of the configuration, or a port of a Gateway or an Ingress.
import APIModel
import Config

struct ProbedListener {
  /// Among the snapshot's listeners.
  let index: Int
  let address: HostPort
  /// The port that a Service maps to it. Nil for a listener of the configuration.
  let servicePort: UInt16?
  let isSecure: Bool
  let isBoundToAPI: Bool
  let proxyProtocol: Bool

  static func all(_ configuration: Configuration, kubernetes: KubernetesStatus? = nil) -> [ProbedListener] {
    let configured: [ProbedListener] = configuration.listeners.enumerated().map { index, listener in
      ProbedListener(
        index: index, address: listener.address, servicePort: nil, isSecure: listener.tls != nil, isBoundToAPI: listener.api != nil,
        proxyProtocol: listener.proxyProtocol)
    }
    return configured
      + (kubernetes?.sockets ?? []).map { index, socket in
        ProbedListener(
          index: index, address: socket.address, servicePort: socket.options.port, isSecure: socket.options.tls != nil, isBoundToAPI: false,
          proxyProtocol: socket.options.proxyProtocol)
      }
  }
}

extension [ProbedListener] {
  /// The listener that has bound a port, or else the first to which a Service maps it.
  func first(atPort port: UInt16) -> ProbedListener? { first { $0.address.port == port } ?? first { $0.servicePort == port } }
}
