// The file operations that the builders share.
import Config
import Foundation
import Functions
import Runtime

public enum BuildFiles {
  private static let manifestBytesMax: Int = 64 << 20

  public static func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }
  public static func isFolder(_ path: String) -> Bool { FunctionPackager.isFolder(path) }
  public static func isFile(_ path: String) -> Bool { exists(path) && !isFolder(path) }
  public static func name(_ path: String) -> String { String(path.split(separator: "/").last ?? "") }
  public static func names(in folder: String) -> [String] {
    ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []).sorted()
  }
  public static func remove(_ path: String) { try? FileManager.default.removeItem(atPath: path) }

  /// - Parameter path: absolute.
  public static func parent(_ path: String) -> String { "/" + path.split(separator: "/").dropLast().joined(separator: "/") }

  public static func absolute(_ path: String, in folder: String = FileManager.default.currentDirectoryPath) -> String {
    URL(fileURLWithPath: path.hasPrefix("/") ? path : folder + "/" + path).standardizedFileURL.path
  }

  /// The path for a message: relative to the current folder if it is inside it.
  public static func shown(_ path: String) -> String {
    let current: String = FileManager.default.currentDirectoryPath
    return path == current ? "." : path.hasPrefix(current + "/") ? String(path.dropFirst(current.count + 1)) : path
  }

  /// `folder` and its parents up to `top`, or `folder` alone if it is outside `top`.
  public static func folders(from folder: String, upTo top: String) -> [String] {
    Array(sequence(first: folder) { $0.hasPrefix(top + "/") ? parent($0) : nil })
  }

  /// Whether a build or a framework's tool has written this file into the cache.
  public static func isGenerated(_ path: String) -> Bool {
    let real: [String] = [path, BuildCache().folder].map { URL(fileURLWithPath: $0).resolvingSymlinksInPath().path }
    return real[0].hasPrefix(real[1] + "/")
  }

  /// The root of the Git repository that has this folder.
  public static func repository(of folder: String) -> String? {
    sequence(first: folder) { $0 == "/" ? nil : parent($0) }.first { exists($0 + "/.git") }
  }

  /// `folder` and its parents, up to the root of its Git repository if it has one.
  static func ancestors(of folder: String) -> [String] {
    Array(sequence(first: folder) { $0 == "/" || exists($0 + "/.git") ? nil : parent($0) })
  }

  /// PowerShell writes `pip freeze > requirements.txt` as UTF-16, so a byte order mark is honoured.
  public static func text(_ path: String) -> String? {
    guard let bytes = try? NamedFile.read(path, bytesMax: manifestBytesMax).get() else { return nil }
    if bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF]) { return String(data: Data(bytes), encoding: .utf16) }
    return String(decoding: bytes.dropFirst(bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0), as: UTF8.self)
  }

  /// A JSON or YAML file.
  public static func document(_ path: String) throws(FunctionError) -> JSONValue {
    do throws(DefinitionFileFault) { return try DefinitionFile.document(try DefinitionFile.bytes(of: path), file: shown(path)).root } catch
    { throw FunctionError(error.description) }
  }

  public static func isListing(_ input: String) -> Bool { input.hasSuffix("/*") || input.hasSuffix("/**") }

  /// Changes when the file, or a file in the folder, is written, added or removed.
  /// For `FOLDER/*`, it changes only with the names in that folder, and for `FOLDER/**` with those of its subfolders.
  /// - Parameter skipped: the names of files and folders that do not count.
  public static func fingerprint(_ path: String, skipping skipped: Set<String> = []) -> String {
    if isListing(path) {
      let entries: [String] = names(in: parent(path)).filter { !skipped.contains($0) && !WorkingTree.isNoise($0) }
        .filter { path.hasSuffix("/*") || isFolder("\(parent(path))/\($0)") }
      return String(StableHash.hash(entries.sorted().joined(separator: "/")), radix: 36)
    }
    var status: stat = stat()
    guard stat(path, &status) == 0 else { return "absent" }
    return String((try? list(path, skipping: skipped))?.fingerprint ?? CodeFolder.fingerprint(status, seed: 0), radix: 36)
  }

  /// The entries of a folder, without logs, caches, virtual environments and this process's output.
  static func list(_ folder: String, skipping skipped: Set<String> = [], packagesLinks: Bool = false) throws(CodeError) -> CodeFolder {
    var unlimited: CodeSize?
    let own: [stat] = ["/proc/self/fd/1", "/proc/self/fd/2", BuildCache().folder].compactMap { path in
      var status: stat = stat()
      return stat(path, &status) == 0 ? status : nil
    }
    return try CodeFolder(folder, size: &unlimited, packagesLinks: packagesLinks) { name, status in
      skipped.contains(name) || WorkingTree.isNoise(name) || own.contains { $0.st_ino == status.st_ino && $0.st_dev == status.st_dev }
    }
  }

  public static func makeFolder(_ path: String) throws(FunctionError) {
    try attempt("create \(path)") { try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true) }
  }

  /// Replaces the file in one step, and leaves it alone if it has this content already.
  public static func write(_ content: String, to path: String) throws(FunctionError) {
    guard text(path) != content else { return }
    try makeFolder(parent(path))
    try attempt("write \(path)") { try Data(content.utf8).write(to: URL(fileURLWithPath: path), options: .atomic) }
  }

  static func link(_ path: String, to target: String) throws(FunctionError) {
    try makeFolder(parent(path))
    remove(path)
    try attempt("create \(path)") { try FileManager.default.createSymbolicLink(atPath: path, withDestinationPath: target) }
  }

  /// Copies a source folder as `list` sees it. Links are pointed at their original targets.
  /// - Parameter packagesLinks: for a copy that is deployed. Outside code that a link leads to is copied, and other such links are errors.
  static func copySource(
    _ folder: String, to target: String, skipping skipped: Set<String> = [], packagesLinks: Bool = false
  ) throws(FunctionError) {
    try attempt("copy \(shown(folder))") {
      try copy(try list(folder, skipping: skipped, packagesLinks: packagesLinks), to: target, packagesLinks: packagesLinks)
    }
  }

  static func copy(_ listing: CodeFolder, to target: String, packagesLinks: Bool) throws(FunctionError) {
    try makeFolder(target)
    for entry in listing.entries {
      let (from, to): (String, String) = ("\(listing.root)/\(entry.path)", "\(target)/\(entry.path)")
      switch entry.kind {
      case .folder: try makeFolder(to)
      case .file: try copy(packagesLinks ? URL(fileURLWithPath: from).resolvingSymlinksInPath().path : from, to: to)
      case .link(let text):
        let original: String = absolute(text, in: parent(from))
        try link(to, to: packagesLinks || original.hasPrefix(listing.root + "/") ? text : original)
      }
    }
  }

  public static func copy(_ path: String, to target: String) throws(FunctionError) {
    try makeFolder(parent(target))
    try attempt("copy \(shown(path))") { try FileManager.default.copyItem(atPath: path, toPath: target) }
  }

  /// The time at which a file in the folder was last written or added.
  /// - Parameter countsRemovals: whether the times of folders count. Temporary files change them too.
  static func lastEdit(in folder: String, countsRemovals: Bool = false) -> Double {
    let skipped: Set<String> = BuildContext.generatedNames.union([".tidegate"])
    return ([""] + ((try? list(folder, skipping: skipped))?.entries ?? []).map(\.path)).reduce(0) { latest, path in
      var status: stat = stat()
      guard stat("\(folder)/\(path)", &status) == 0, countsRemovals || status.st_mode & S_IFMT != S_IFDIR else { return latest }
      return max(latest, Double(status.st_ctim.tv_sec) + Double(status.st_ctim.tv_nsec) / 1e9)
    }
  }

  public static func attempt(_ action: String, _ body: () throws -> Void) throws(FunctionError) {
    do { try body() } catch {
      throw error as? FunctionError
        ?? FunctionError("cannot \(action): \((error as? CodeError)?.description ?? error.localizedDescription)")
    }
  }
}
