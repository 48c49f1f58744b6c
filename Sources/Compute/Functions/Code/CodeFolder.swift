// Lists the files of a folder of function code.
import Glibc
import Runtime

/// The entries of a code folder, in a stable order.
public struct CodeFolder {
  public struct Entry {
    public enum Kind { case file, folder, link(target: String) }

    /// Relative to the folder.
    public let path: String
    public let kind: Kind
    let status: stat

    var isExecutable: Bool { status.st_mode & 0o111 != 0 }
  }

  /// Version control data, credentials and what tools write next to the code. They are never part of a function.
  private static let ignoredNames: Set<String> = [".git", ".aws", ".aws-sam", ".tidegate", "__pycache__"]

  public let root: String
  public private(set) var entries: [Entry] = []
  private let skips: (_ name: String, _ status: stat) -> Bool
  private let isLayer: Bool
  private var links: CodeLinks?

  /// - Parameters:
  ///   - size: the total so far, which the entries are added to. Nil applies no limit.
  ///   - packagesLinks: follows, omits or refuses links as a node does when it packages the folder.
  ///   - skips: entries to leave out, with everything below them.
  public init(
    _ root: String, size: inout CodeSize?, packagesLinks: Bool = false, skips: @escaping (_ name: String, _ status: stat) -> Bool
  ) throws(CodeError) {
    try self.init(root, isLayer: false, links: packagesLinks ? CodeLinks(root: root, excluded: []) : nil, size: &size, skips: skips)
  }

  /// - Parameters:
  ///   - isLayer: includes the folder `python` even if it is a virtual environment, which has the layout that a layer needs.
  ///   - links: nil lists every link as it is.
  init(
    _ root: String, isLayer: Bool, links: CodeLinks?, size: inout CodeSize?, skips: @escaping (_ name: String, _ status: stat) -> Bool
  ) throws(CodeError) {
    (self.root, self.isLayer, self.links) = (root, isLayer, links)
    self.skips = skips
    try list("", depth: 0, &size)
  }

  /// A hash of the names and of the inode data of all entries. It changes when a file is edited, added or removed.
  public var fingerprint: UInt64 {
    entries.reduce(StableHash.hash(root)) { hash, entry in
      if case .folder = entry.kind { return StableHash.hash(entry.path, seed: hash) }
      return StableHash.hash(entry.path, seed: CodeFolder.fingerprint(entry.status, seed: hash))
    }
  }

  /// A hash of the inode data that changes when a file is written or replaced.
  public static func fingerprint(_ status: stat, seed: UInt64) -> UInt64 {
    let words: [Int] = [
      Int(truncatingIfNeeded: status.st_ino), status.st_size, Int(status.st_mode), status.st_mtim.tv_sec, status.st_mtim.tv_nsec,
      status.st_ctim.tv_sec, status.st_ctim.tv_nsec,
    ]
    return words.withUnsafeBytes { StableHash.hash($0, seed: seed) }
  }

  private mutating func list(_ prefix: String, depth: Int, _ size: inout CodeSize?) throws(CodeError) {
    guard depth < CodeSize.depthMax else { throw CodeError("\(Shown.text(root)) has folders nested more than \(CodeSize.depthMax) deep") }
    for name in try CodeFolder.names(in: root + "/" + prefix) where !CodeFolder.ignoredNames.contains(name) {
      let path: String = prefix + name
      var status = stat()
      guard lstat(root + "/" + path, &status) == 0 else {
        if errno == ENOENT { continue }
        throw CodeError(cannot: "read", root + "/" + path)
      }
      var link: String = ""
      if status.st_mode & S_IFMT == S_IFLNK {
        link = try target(ofLink: path)
        switch try links?.action(for: path, target: link) {
        case nil: break
        case .link(let target)?: link = target
        case .omit?: continue
        case .copy?: guard stat(root + "/" + path, &status) == 0 else { throw CodeError(cannot: "read", root + "/" + path) }
        }
      }
      let isVirtualEnvironment: Bool = status.st_mode & S_IFMT == S_IFDIR && access("\(root)/\(path)/pyvenv.cfg", F_OK) == 0
      if isVirtualEnvironment && !(isLayer && path == "python") || skips(name, status) { continue }
      try size?.add(bytes: status.st_mode & S_IFMT == S_IFREG ? UInt64(status.st_size) : 0, of: root)
      switch status.st_mode & S_IFMT {
      case S_IFREG: entries.append(Entry(path: path, kind: .file, status: status))
      case S_IFLNK: entries.append(Entry(path: path, kind: .link(target: link), status: status))
      case S_IFDIR:
        entries.append(Entry(path: path, kind: .folder, status: status))
        try list(path + "/", depth: depth + 1, &size)
      default: continue  // Sockets, pipes and devices have no content to package.
      }
    }
  }

  private func target(ofLink path: String) throws(CodeError) -> String {
    var buffer = [UInt8](repeating: 0, count: Int(PATH_MAX))
    let count: Int = readlink(root + "/" + path, &buffer, buffer.count)
    guard count >= 0 else { throw CodeError(cannot: "read", root + "/" + path) }
    return String(decoding: buffer[..<count], as: UTF8.self)
  }

  /// The sorted names in a folder.
  static func names(in folder: String) throws(CodeError) -> [String] {
    guard let stream = opendir(folder) else { throw CodeError(cannot: "read", folder) }
    defer { closedir(stream) }
    var names: [String] = []
    while let entry = readdir(stream) {
      // SAFETY: the entry is valid until the next readdir, and its name ends with a NUL inside the record.
      let start = UnsafeRawPointer(entry) + MemoryLayout<dirent>.offset(of: \.d_name)!
      let name = String(cString: start.assumingMemoryBound(to: CChar.self))
      if name != "." && name != ".." { names.append(name) }
    }
    return names.sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
  }
}
