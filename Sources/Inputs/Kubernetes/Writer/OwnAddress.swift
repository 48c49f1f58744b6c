// Finds an IP address of this machine, for nodes whose settings name neither a Service nor addresses.
import Glibc
import Runtime

enum OwnAddress {
  private static let linkLocal: [AddressRange] = ["169.254.0.0/16", "fe80::/10"].compactMap { AddressRange($0) }

  /// The bound address, else the first that other machines could use, else loopback.
  static func find(bind: String) -> String {
    guard let bound = SocketAddress(host: bind, port: 0), bound.isUnspecified else { return bind }
    var first: UnsafeMutablePointer<ifaddrs>?
    guard getifaddrs(&first) == 0, let first else { return "127.0.0.1" }
    defer { freeifaddrs(first) }
    // SAFETY: the list lives until it is freed above, and each address has the length of its family.
    for entry in sequence(first: first, next: { $0.pointee.ifa_next }) where entry.pointee.ifa_flags & UInt32(IFF_UP) != 0 {
      guard let raw = entry.pointee.ifa_addr else { continue }
      let family: Int32 = Int32(raw.pointee.sa_family)
      let length: Int = family == AF_INET ? MemoryLayout<sockaddr_in>.size : MemoryLayout<sockaddr_in6>.size
      guard family == AF_INET || family == bound.domain, let address = SocketAddress(raw, length: socklen_t(length)) else { continue }
      if !address.isLoopback && !linkLocal.contains(where: { $0.contains(address) }) { return address.hostText }
    }
    return "127.0.0.1"
  }
}
