// Keeps the API keys of one policy apart from all others in the node's key table.
import Proxy
import Runtime

public struct KeyScope: Sendable {
  private let name: SHA256Digest

  public init(_ name: String) { self.name = SHA256Hasher().digest(name) }

  /// The digest under which the table has a key of this scope.
  /// - Parameter value: the digest of the key's value.
  // SAFETY: the bytes are only hashed during the call. The NUL, which no header value has, keeps a client from sending them as a key.
  public func digest(of value: SHA256Digest, hasher: SHA256Hasher = SHA256Hasher()) -> SHA256Digest {
    withUnsafeBytes(of: (name, value, UInt8(0))) { hasher.digest($0) }
  }
}
