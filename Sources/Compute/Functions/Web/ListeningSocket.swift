// Finds the TCP ports on which the processes of a function listen.
import Glibc
import Runtime

struct ListeningSocket {
  let address: SocketAddress
  let holder: ProcessTree.Socket

  /// Where the node connects to. A server on `::` may not accept IPv4, and a host may have no `::1`.
  var destination: SocketAddress {
    guard address.isUnspecified else { return address }
    if !address.isIPv4 && ListeningSocket.hasIPv6Loopback { return SocketAddress(ipv6High: 0, low: 1, port: address.port) }
    return SocketAddress(ipv4: 0x7f00_0001, port: address.port)
  }

  private static var hasIPv6Loopback: Bool { Files.text("/proc/net/if_inet6").split(separator: "\n").contains { $0.hasSuffix(" lo") } }

  static func all(in tree: ProcessTree) -> [ListeningSocket] {
    let held: [Int64: ProcessTree.Socket] = Dictionary(tree.sockets().map { ($0.inode, $0) }) { $1 }
    // Reading the kernel's tables takes milliseconds, and a server has no socket for most of its start.
    if held.isEmpty { return [] }
    var found: [ListeningSocket] = []
    var line: [CChar] = [CChar](repeating: 0, count: 512)
    for table in ["/proc/net/tcp", "/proc/net/tcp6"] {
      guard let file = fopen(table, "re") else { continue }
      defer { fclose(file) }
      _ = fgets(&line, 512, file)
      while fgets(&line, 512, file) != nil {
        let fields: [Substring] = line.withUnsafeBytes { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }.split(separator: " ")
        // Listening sockets come first, so a node's many connections are never read.
        guard fields.count > 9, fields[3] == "0A" else { break }
        guard let holder = Int64(fields[9]).flatMap({ held[$0] }), let address = address(fields[1]) else { continue }
        found.append(ListeningSocket(address: address, holder: holder))
      }
    }
    return found
  }

  /// The kernel prints an address as 32-bit words in the machine's byte order.
  private static func address(_ field: Substring) -> SocketAddress? {
    let parts: [Substring] = field.split(separator: ":")
    guard parts.count == 2, let port = UInt16(parts[1], radix: 16) else { return nil }
    func word(_ index: Int) -> UInt32 { UInt32(parts[0].dropFirst(index * 8).prefix(8), radix: 16)?.bigEndian ?? 0 }
    func half(_ index: Int) -> UInt64 { UInt64(word(index)) << 32 | UInt64(word(index + 1)) }
    return parts[0].count == 8
      ? SocketAddress(ipv4: word(0), port: port) : SocketAddress(ipv6High: half(0), low: half(2), port: port).unmapped
  }
}
