// File operations of the code store.
import COpenSSL
import Glibc
import Runtime

/// SAFETY: every buffer is an array that outlives the call it is passed to, with its own count as the bound.
public enum CodeFile {
  /// Writes all bytes. On failure, `errno` holds the cause.
  static func write(_ bytes: ArraySlice<UInt8>, to file: Int32) -> Bool {
    var rest: ArraySlice<UInt8> = bytes
    while !rest.isEmpty {
      let count: Int = rest.withUnsafeBytes { Glibc.write(file, $0.baseAddress, $0.count) }
      if count < 0 && errno == EINTR { continue }
      if count <= 0 { return false }
      rest = rest.dropFirst(count)
    }
    return true
  }

  /// Passes the content of a file to `take`, piece by piece.
  static func read(_ path: String, _ take: (ArraySlice<UInt8>) throws(CodeError) -> Void) throws(CodeError) {
    let file: Int32 = open(path, O_RDONLY | O_CLOEXEC)
    guard file >= 0 else { throw CodeError(cannot: "read", path) }
    defer { close(file) }
    var buffer = [UInt8](repeating: 0, count: 1 << 20)
    while true {
      let count: Int = buffer.withUnsafeMutableBytes { Glibc.read(file, $0.baseAddress, $0.count) }
      if count == 0 { return }
      if count < 0 && errno == EINTR { continue }
      guard count > 0 else { throw CodeError(cannot: "read", path) }
      try take(buffer[..<count])
    }
  }

  static func append(_ bytes: ArraySlice<UInt8>, to path: String) throws(CodeError) {
    let file: Int32 = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
    guard file >= 0 else { throw CodeError(cannot: "write", path) }
    defer { close(file) }
    guard write(bytes, to: file) else { throw CodeError(cannot: "write", path) }
  }

  public static func digest(of path: String) throws(CodeError) -> SHA256Digest {
    let context: OpaquePointer? = EVP_MD_CTX_new()
    defer { EVP_MD_CTX_free(context) }
    precondition(EVP_DigestInit_ex(context, EVP_sha256(), nil) == 1, "OpenSSL has no SHA-256")
    try read(path) { piece in piece.withUnsafeBytes { _ = EVP_DigestUpdate(context, $0.baseAddress, $0.count) } }
    var digest = [UInt8](repeating: 0, count: SHA256Digest.byteCount)
    EVP_DigestFinal_ex(context, &digest, nil)
    return SHA256Digest(digest)
  }

  /// Flushes a file or a folder to the device.
  public static func sync(_ path: String) throws(CodeError) {
    let file: Int32 = open(path, O_RDONLY | O_CLOEXEC)
    guard file >= 0 else { throw CodeError(cannot: "open", path) }
    defer { close(file) }
    guard fsync(file) == 0 else { throw CodeError(cannot: "write", path) }
  }
}
