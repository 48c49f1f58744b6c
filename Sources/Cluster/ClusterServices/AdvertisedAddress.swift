// Chooses the address under which other nodes reach a node that listens on all interfaces. It asks the routing table and sends nothing.
import CEpoll
import Glibc
import Gossip
import Runtime

public enum AdvertisedAddress {
  /// Documentation addresses (RFC 5737, RFC 3849), which only the default route leads to.
  private static let elsewhere: [SocketAddress] = ["192.0.2.1", "2001:db8::1"].compactMap { SocketAddress(host: $0, port: 9) }

  /// The address on the route to a seed, else on the default route, else loopback.
  public static func choose(listening bind: SocketAddress, seeds: [SocketAddress]) -> SocketAddress {
    let host = route(from: bind, to: seeds) ?? route(from: bind, to: elsewhere) ?? SocketAddress(ipv4: 0x7f00_0001, port: 0)
    return host.withPort(bind.port)
  }

  /// This machine's address on the route to the first seed that has one. Loopback comes last, because many systems resolve their own host
  /// name to it.
  static func route(from bind: SocketAddress, to seeds: [SocketAddress]) -> SocketAddress? {
    let sources = seeds.filter { $0.isIPv4 || !bind.isIPv4 }.compactMap { source(towards: $0) }
    return sources.first { !$0.isLoopback } ?? sources.first
  }

  /// Whether `seed` is the socket that listens at `bind`.
  static func isOwn(_ seed: SocketAddress, listening bind: SocketAddress) -> Bool {
    guard bind.isUnspecified, seed.port == bind.port else { return seed == bind }
    return seed.isLoopback || source(towards: seed)?.withPort(seed.port) == seed
  }

  private static func source(towards peer: SocketAddress) -> SocketAddress? {
    let probe = socket(peer.domain, Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
    guard probe >= 0 else { return nil }
    defer { close(probe) }
    return peer.withSockaddr { connect(probe, $0, $1) } == 0 ? SocketAddress(localOf: probe) : nil
  }
}
