// Small blocking file operations that the launch code shares.
import Foundation

enum Files {
  /// The absolute path without symbolic links, or nil if nothing is there.
  static func realPath(_ path: String) -> String? {
    guard let resolved = realpath(path, nil) else { return nil }
    defer { free(resolved) }
    return String(cString: resolved)
  }

  static func parent(_ path: String) -> String { "/" + path.split(separator: "/").dropLast().joined(separator: "/") }

  static func name(_ path: String) -> String { String(path.split(separator: "/").last ?? "") }

  /// Whether `path` is `folder` or is inside it.
  static func isWithin(_ path: String, _ folder: String) -> Bool { folder == "/" || (path + "/").utf8.starts(with: (folder + "/").utf8) }

  /// The type and permission bits, after following links.
  static func mode(_ path: String) -> mode_t? {
    var status: stat = stat()
    return stat(path, &status) == 0 ? status.st_mode : nil
  }

  static func isFolder(_ path: String) -> Bool { (mode(path) ?? 0) & S_IFMT == S_IFDIR }

  static func isExecutable(_ path: String) -> Bool { (mode(path) ?? 0) & S_IFMT == S_IFREG && access(path, X_OK) == 0 }

  static func linkTarget(_ path: String) -> String? { try? FileManager.default.destinationOfSymbolicLink(atPath: path) }

  /// The executables of this name in the absolute folders of a `PATH` value, in order.
  static func executables(named name: String, in searchPath: String) -> [String] {
    searchPath.split(separator: ":").filter { $0.hasPrefix("/") }.map { "\($0)/\(name)" }.filter(isExecutable)
  }

  /// The names in a folder. Empty if it cannot be read.
  static func names(in folder: String) -> [String] { (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? [] }

  /// The whole text of a file, also of one in /proc that reports no size. Empty if it cannot be read.
  static func text(_ path: String) -> String {
    let descriptor: Int32 = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { return "" }
    defer { close(descriptor) }
    var bytes: [UInt8] = []
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 1024) { buffer in
      while case let count = read(descriptor, buffer.baseAddress, buffer.count), count > 0 { bytes += buffer[..<count] }
    }
    return String(decoding: bytes, as: UTF8.self)
  }

  /// Writes `text` with one system call. With a `mode`, the file is created with exactly these permissions.
  @discardableResult
  static func write(_ text: String, to path: String, mode: mode_t? = nil) -> Bool {
    let descriptor: Int32 = open(path, O_WRONLY | O_CLOEXEC | (mode == nil ? 0 : O_CREAT | O_TRUNC), mode ?? 0)
    guard descriptor >= 0 else { return false }
    defer { close(descriptor) }
    if let mode { fchmod(descriptor, mode) }
    return Glibc.write(descriptor, text, text.utf8.count) == text.utf8.count
  }

  /// Creates a folder and its parents, and returns its real path.
  static func makeFolder(_ path: String) throws(FunctionError) -> String {
    do {
      try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    } catch {
      throw FunctionError("cannot create the folder \(path), which functions need: \(error.localizedDescription)")
    }
    return realPath(path) ?? path
  }

  /// Creates a private folder whose name is `prefix` and a random suffix.
  static func makeUniqueFolder(prefix: String) throws(FunctionError) -> String {
    let path: String = prefix + String(UInt64.random(in: .min ... .max), radix: 36)
    guard mkdir(path, 0o700) == 0 else {
      throw FunctionError("cannot create a folder in \(parent(path)), which functions need: \(String(cString: strerror(errno)))")
    }
    return path
  }

  /// Creates a temporary folder for an installation, and deletes those that stopped processes left more than a day ago.
  static func makeWorkFolder(in parent: String) throws(FunctionError) -> String {
    let prefix: String = "installing-"
    for name in names(in: parent) where name.hasPrefix(prefix) {
      var status: stat = stat()
      if stat("\(parent)/\(name)", &status) == 0, time(nil) - status.st_mtim.tv_sec > 86_400 { remove("\(parent)/\(name)") }
    }
    return try makeUniqueFolder(prefix: "\(parent)/\(prefix)")
  }

  static func remove(_ path: String) { try? FileManager.default.removeItem(atPath: path) }
}
