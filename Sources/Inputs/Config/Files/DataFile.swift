// Reads and writes the plain files in the data folder. A missing file, an unreadable file and a damaged file are three different things:
// only the caller can tell damage, and an error here never means that the contents are lost.
import Glibc

public enum DataFile {
  public struct Fault: Error, Equatable, CustomStringConvertible {
    public let description: String

    public init(_ description: String) { self.description = description }

    /// - Parameter action: for example `read`.
    public init(cannot action: String, _ path: String, code: Int32 = errno) {
      description = "cannot \(action) \(path): \(String(cString: strerror(code)))"
    }

    /// The message for an error that stops the start.
    public var refusal: String {
      "\(description). The node was not started, because it would run without what is stored there; the file was not changed. "
        + "Check its owner and mode, the device, and the limit on open files."
    }
  }

  /// - Returns: nil if there is no such file.
  public static func read(_ path: String, bytesMax: Int) throws(Fault) -> [UInt8]? {
    guard try status(path) != nil else { return nil }
    switch NamedFile.read(path, bytesMax: bytesMax) {
    case .success(let bytes): return bytes
    case .failure(let refusal): throw Fault("\(path) \(refusal.reason)")
    }
  }

  /// Does not follow a symbolic link, so a link to a volume that is not mounted does not count as missing.
  /// - Returns: nil if there is no such file.
  public static func status(_ path: String) throws(Fault) -> stat? {
    var status = stat()
    if lstat(path, &status) == 0 { return status }
    if errno == ENOENT || errno == ENOTDIR { return nil }
    throw Fault(cannot: "read", path)
  }

  /// The lines of a text file that consist of a name and a value.
  public static func values(in bytes: [UInt8]) -> [Substring: Substring] {
    var values: [Substring: Substring] = [:]
    for line in String(decoding: bytes, as: UTF8.self).split(separator: "\n") {
      let words = line.split(separator: " ")
      if words.count == 2 { values[words[0]] = words[1] }
    }
    return values
  }

  /// Replaces a file atomically. The new contents survive a power loss once this returns.
  public static func replace(_ path: String, _ bytes: [UInt8]) throws(Fault) {
    guard NamedFile.replace(path, bytes) else {
      let fault = Fault(cannot: "write", path)
      // A partial file would hold on to space on a disk that is full already.
      unlink(path + ".new")
      throw fault
    }
    try syncFolder(of: path)
  }

  /// Makes `bytes` the contents of a file from `offset` on, which also removes what an earlier failed attempt left there.
  public static func write(_ path: String, _ bytes: [UInt8], at offset: Int) throws(Fault) {
    let file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
    guard file >= 0 else { throw Fault(cannot: "write", path) }
    defer { close(file) }
    guard ftruncate(file, offset) == 0 else { throw Fault(cannot: "write", path) }
    var done = 0
    while done < bytes.count {
      // SAFETY: the array outlives the call, and its rest begins at `done`.
      let count = bytes.withUnsafeBytes { pwrite(file, $0.baseAddress! + done, $0.count - done, offset + done) }
      if count < 0 && errno == EINTR { continue }
      guard count > 0 else { throw Fault(cannot: "write", path) }
      done += count
    }
    guard fdatasync(file) == 0 else { throw Fault(cannot: "write", path) }
    if offset == 0 { try syncFolder(of: path) }
  }

  private static func syncFolder(of path: String) throws(Fault) {
    let folder = open(path.lastIndex(of: "/").map { String(path[...$0]) } ?? ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard folder >= 0 else { throw Fault(cannot: "sync the folder of", path) }
    defer { close(folder) }
    // EINVAL: the file system cannot sync folders.
    guard fsync(folder) == 0 || errno == EINVAL else { throw Fault(cannot: "sync the folder of", path) }
  }
}
