// Finds out which user opened a TCP connection from this machine, from the kernel's table of sockets (proc_net(5)).
import Glibc
import MasterProcess
import Runtime

public enum ConnectionOwner {
  /// False for a connection from another machine or network namespace, and if the table cannot be read.
  public static func isThisUser(client: SocketAddress, serverPort: UInt16) -> Bool {
    let tables: [String] = ["/proc/net/tcp", "/proc/net/tcp6"].compactMap(ProcFile.read).map { String(decoding: $0, as: UTF8.self) }
    return Set(tables.flatMap { users(in: $0, client: client, serverPort: serverPort) }) == [geteuid()]
  }

  /// The owners of the sockets at the client's end. A closed socket has no inode, and the table shows it as root's.
  private static func users(in table: String, client: SocketAddress, serverPort: UInt16) -> [uid_t] {
    table.utf8.split(separator: UInt8(ascii: "\n")).dropFirst().compactMap { line in
      let fields: [String] = line.split(separator: UInt8(ascii: " ")).map { String(decoding: $0, as: UTF8.self) }
      guard fields.count > 9, fields[9] != "0", ListeningSockets.local(fields[1])?.unmapped == client.unmapped,
        ListeningSockets.local(fields[2])?.port == serverPort
      else { return nil }
      return uid_t(fields[7])
    }
  }
}
