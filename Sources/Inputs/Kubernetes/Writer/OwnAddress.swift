// Finds an IP address of this machine, for nodes whose settings name neither a Service nor addresses.
import Glibc
import Runtime

public enum OwnAddress {
  private static let linkLocal: [AddressRange] = ["169.254.0.0/16", "fe80::/10"].compactMap { AddressRange($0) }

  /// The bound address, else the first that other machines could use, else loopback.
  static func find(bind: String) -> String {
    guard let bound = SocketAddress(host: bind, port: 0), bound.isUnspecified else { return bind }
    let usable: SocketAddress? = all().first { address in
      (address.isIPv4 || !bound.isIPv4) && !address.isLoopback && !linkLocal.contains { $0.contains(address) }
    }
    return usable?.hostText ?? "127.0.0.1"
  }

  /// The addresses of the interfaces that are up.
  public static func all() -> [SocketAddress] {
    var addresses: [SocketAddress] = []
    var first: UnsafeMutablePointer<ifaddrs>?
    guard getifaddrs(&first) == 0, let first else { return [] }
    defer { freeifaddrs(first) }
    // SAFETY: the list lives until it is freed above, and each address has the length of its family.
    for entry in sequence(first: first, next: { $0.pointee.ifa_next }) where entry.pointee.ifa_flags & UInt32(IFF_UP) != 0 {
      guard let raw = entry.pointee.ifa_addr else { continue }
      let family: Int32 = Int32(raw.pointee.sa_family)
      let length: Int = family == AF_INET ? MemoryLayout<sockaddr_in>.size : MemoryLayout<sockaddr_in6>.size
      guard family == AF_INET || family == AF_INET6, let address = SocketAddress(raw, length: socklen_t(length)) else { continue }
      addresses.append(address)
    }
    return addresses
  }
}
