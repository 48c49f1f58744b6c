// Addresses of Unix domain sockets. A SocketAddress is a plain value, so it refers to a path that is stored once for the process.
import Glibc
import Synchronization

extension SocketAddress {
  /// `sockaddr_un.sun_path` without its NUL.
  public static let unixPathBytesMax: Int = 107
  /// The number of different socket paths that a process can name over all its reloads.
  public static let unixPathsMax: Int = 65_536
  private static let unixPaths: Mutex<[String: UInt]> = Mutex([:])

  /// The port is 80, so that `Host` needs none.
  /// - Returns: nil if the path is empty or too long, or if there are more than `unixPathsMax`.
  public init?(unixPath path: String) {
    guard (1...SocketAddress.unixPathBytesMax).contains(path.utf8.count), !path.utf8.contains(0) else { return nil }
    let stored: UInt? = SocketAddress.unixPaths.withLock { paths in
      if paths[path] == nil && paths.count < SocketAddress.unixPathsMax { paths[path] = strdup(path).map { UInt(bitPattern: $0) } }
      return paths[path]
    }
    guard let stored else { return nil }
    self.init(high: .max, low: UInt64(stored), family: .unix, port: 80, scope: 0)
  }

  // SAFETY: only `init(unixPath:)` makes an address of this family, and the string that `low` points to is never freed.
  private var unixPathBytes: UnsafePointer<CChar>? { family == .unix ? UnsafePointer(bitPattern: UInt(low)) : nil }

  /// Nil for an IP address.
  public var unixPath: String? { unixPathBytes.map { String(cString: $0) } }

  /// Writes a `sockaddr_un` and returns its length.
  // SAFETY: `storage` is a `sockaddr_storage`, which is larger than a `sockaddr_un`.
  func fillUnix(_ storage: UnsafeMutableRawBufferPointer) -> socklen_t {
    guard let path = unixPathBytes, let start = storage.baseAddress else { return 0 }
    let (offset, count) = (MemoryLayout<sa_family_t>.size, strlen(path) + 1)
    storage.storeBytes(of: sa_family_t(AF_UNIX), as: sa_family_t.self)
    memcpy(start + offset, path, count)
    return socklen_t(offset + count)
  }
}
