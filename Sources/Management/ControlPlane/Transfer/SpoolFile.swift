// A temporary file for a body. It has no name, so its space is freed with its last reference or with the process.
import Dispatch
import Glibc
import Proxy
import Runtime

/// Creating, appending and reading block. Append from one thread at a time.
///
/// SAFETY: every buffer is an array that outlives the call it is passed to, with its own count as the bound.
public final class SpoolFile: ByteSource {
  private struct State {
    var count: Int = 0
    var digest: SHA256Digest?
  }

  private static let closing: DispatchQueue = DispatchQueue(label: "spool-close")

  private let descriptor: Int32
  private let state: Locked<State> = Locked(State())
  private let hasher: Locked<SHA256Hasher> = Locked(SHA256Hasher())

  /// - Parameter folder: is created if it is missing.
  public init(in folder: String) throws(ControlError) {
    if access(folder, F_OK) != 0 {
      for end in folder.indices where folder[end] == "/" { mkdir(String(folder[..<end]), 0o777) }
      mkdir(folder, 0o777)
    }
    let path: String = "\(folder)/.spool-\(ControlCall.randomID(16))"
    let file: Int32 = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
    guard file >= 0 else { throw SpoolFile.failure("create") }
    unlink(path)
    descriptor = file
    hasher.withLock { $0.begin() }
  }

  /// Freeing a large file takes time, and a worker may hold the last reference.
  deinit { SpoolFile.closing.async { [descriptor] in close(descriptor) } }

  public var count: Int { state.withLock { $0.count } }

  /// Nothing may be appended after the first use.
  public var knownDigest: SHA256Digest? {
    if let known = state.withLock({ $0.digest }) { return known }
    let digest: SHA256Digest = hasher.withLock { $0.finish() }
    state.withLock { $0.digest = digest }
    return digest
  }

  public func append(_ bytes: [UInt8]) throws(ControlError) {
    var written: Int = 0
    while written < bytes.count {
      let count: Int = bytes[written...].withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
      if count < 0 && errno == EINTR { continue }
      guard count > 0 else { throw SpoolFile.failure("write") }
      written += count
    }
    hasher.withLock { $0.update(bytes) }
    state.withLock { $0.count += bytes.count }
  }

  public func read(at offset: Int, upTo limit: Int) throws -> [UInt8] {
    let wanted: Int = min(limit, count - offset)
    return try [UInt8](unsafeUninitializedCapacity: wanted) { buffer, initialized in
      var received: Int
      repeat { received = pread(descriptor, buffer.baseAddress, wanted, offset) } while received < 0 && errno == EINTR
      guard received > 0 else { throw SpoolFile.failure("read") }
      initialized = received
    }
  }

  private static func failure(_ action: String, errno code: Int32 = errno) -> ControlError {
    .unavailable("This node cannot \(action) a temporary file in `node.data`: \(String(cString: strerror(code))).")
  }
}
