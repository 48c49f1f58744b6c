// Asks the kernel whether it has a route to an address (RFC 6724 §6, rule 1).
import CEpoll
import Glibc
import Runtime

enum RouteProbe {
  /// Connecting a UDP socket selects a route and a source address, and sends nothing. If the probe itself fails, for example for lack
  /// of descriptors, the address counts as routable.
  static func hasRoute(to address: SocketAddress) -> Bool {
    let descriptor = tg_socket(address.domain, Int32(SOCK_DGRAM.rawValue))
    if descriptor < 0 { return errno != EAFNOSUPPORT }
    defer { close(descriptor) }
    if address.withSockaddr({ connect(descriptor, $0, $1) }) == 0 { return true }
    let code = errno
    // EINVAL: a blackhole route, or a link-local address without an interface.
    return ![ENETUNREACH, EHOSTUNREACH, EADDRNOTAVAIL, EINVAL].contains(code)
  }
}
