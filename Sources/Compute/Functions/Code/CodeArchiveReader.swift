// Checks and unpacks zip files of function code. No entry can be written outside the target folder.
import CZip
import Glibc
import Runtime

/// An open zip file whose entries have passed the limits and path rules.
///
/// SAFETY: the archive belongs to this object and is discarded with it; reads are bounded by the buffer's size.
final class CodeArchiveReader {
  private struct Entry {
    enum Kind { case file(isExecutable: Bool), folder, link(target: String) }

    let index: zip_uint64_t
    /// Without empty and `.` components.
    let name: String
    let kind: Kind
    let size: UInt64

    var components: [String] { CodePath.components(of: name) ?? [] }
  }

  private struct Folder: Hashable {
    /// The number of the parent in `folders`; 0 is the root.
    let parent: Int
    let name: [UInt8]
  }

  private let archive: OpaquePointer
  private let label: String
  private var entries: [Entry] = []
  /// The folders that have been counted, each with a number.
  private var folders: [Folder: Int] = [:]
  private var buffer = [UInt8](repeating: 0, count: 256 << 10)

  /// - Parameter label: what error messages call the archive.
  init(_ path: String, label: String, size: inout CodeSize) throws(CodeError) {
    try CodeArchiveDirectory.checkSize(path, label: label)
    var code: Int32 = 0
    guard let archive = zip_open(path, ZIP_RDONLY, &code) else {
      var error = zip_error_t()
      zip_error_init_with_code(&error, code)
      defer { zip_error_fini(&error) }
      throw CodeError("cannot read \(Shown.text(label)) as a zip file: \(String(cString: zip_error_strerror(&error)))")
    }
    self.archive = archive
    self.label = Shown.text(label)
    var listedFolders: Set<String> = []
    for index in 0..<zip_uint64_t(max(0, zip_get_num_entries(archive, 0))) {
      var status = zip_stat_t()
      guard zip_stat_index(archive, index, 0, &status) == 0 else { throw damaged(String(cString: zip_strerror(archive))) }
      try size.add(bytes: status.size, of: label)
      guard let entry = try entry(index, status) else { continue }
      entries.append(entry)
      if case .folder = entry.kind { listedFolders.insert(entry.name) }
    }
    for entry in entries { try countFolders(above: entry, unless: listedFolders, in: &size) }
  }

  private func countFolders(above entry: Entry, unless listed: Set<String>, in size: inout CodeSize) throws(CodeError) {
    let components: [String] = entry.components
    var parent: Int = 0
    for (depth, name) in components.dropLast().enumerated() {
      let folder = Folder(parent: parent, name: Array(name.utf8))
      if let known = folders[folder] {
        parent = known
        continue
      }
      parent = folders.count + 1
      folders[folder] = parent
      if listed.isEmpty || !listed.contains(components[...depth].joined(separator: "/")) { try size.addImpliedFolder(of: label) }
    }
  }

  deinit { zip_discard(archive) }

  /// Unpacks into an existing folder. Entries replace files and links of the same name, as a later layer does.
  func unpack(into folder: String) throws(CodeError) {
    let root: Int32 = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard root >= 0 else { throw CodeError(cannot: "open", folder) }
    defer { close(root) }
    for entry in entries {
      let components: [String] = entry.components
      if case .folder = entry.kind {
        close(try openFolder(components[...], below: root))
        continue
      }
      let parent: Int32 = try openFolder(components.dropLast(), below: root)
      defer { close(parent) }
      let name: String = components[components.count - 1]
      unlinkat(parent, name, 0)
      switch entry.kind {
      case .folder: break
      case .link(let target): if symlinkat(target, parent, name) != 0 { throw CodeError(cannot: "unpack", "\(entry.name) of \(label)") }
      case .file(let isExecutable): try write(entry, as: name, in: parent, mode: isExecutable ? 0o755 : 0o644)
      }
    }
  }

  private func entry(_ index: zip_uint64_t, _ status: zip_stat_t) throws(CodeError) -> Entry? {
    var (system, attributes): (zip_uint8_t, zip_uint32_t) = (0, 0)
    zip_file_get_external_attributes(archive, index, 0, &system, &attributes)
    let isUnix: Bool = system == zip_uint8_t(ZIP_OPSYS_UNIX)
    let mode: mode_t = isUnix ? mode_t(attributes >> 16) : 0
    var name = String(cString: status.name!)
    // Some Windows tools separate folders with backslashes.
    if !isUnix { name = String(decoding: name.utf8.map { $0 == UInt8(ascii: "\\") ? UInt8(ascii: "/") : $0 }, as: UTF8.self) }
    guard let components = CodePath.components(of: name) else {
      throw CodeError("the entry \(Shown.text(name)) of \(label) leaves the function's folder or is nested too deeply; remove it")
    }
    if components.isEmpty { return nil }
    var kind: Entry.Kind = .file(isExecutable: !isUnix || mode & 0o111 != 0)
    if name.utf8.last == UInt8(ascii: "/") || mode & S_IFMT == S_IFDIR {
      kind = .folder
    } else if mode & S_IFMT == S_IFLNK {
      var bytes: [UInt8] = []
      try read(index, size: min(status.size, UInt64(PATH_MAX))) { bytes += $0 }
      let target = String(decoding: bytes, as: UTF8.self)
      guard CodePath.staysInside(linkTarget: target, depth: components.count - 1) else {
        throw CodeError(leavingLink: name, target: target, of: label)
      }
      kind = .link(target: target)
    }
    return Entry(index: index, name: components.joined(separator: "/"), kind: kind, size: status.size)
  }

  /// Opens a folder and creates missing ones on the way. It follows no symbolic link. The caller closes the result.
  private func openFolder(_ components: ArraySlice<String>, below root: Int32) throws(CodeError) -> Int32 {
    var current: Int32 = fcntl(root, F_DUPFD_CLOEXEC, 0)
    for name in components {
      if mkdirat(current, name, 0o755) == 0 { fchmodat(current, name, 0o755, 0) }
      let next: Int32 = openat(current, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
      let cause: Int32 = errno
      close(current)
      guard next >= 0 else { throw CodeError(cannot: "unpack into", "\(components.joined(separator: "/")) of \(label)", errno: cause) }
      current = next
    }
    return current
  }

  private func write(_ entry: Entry, as name: String, in parent: Int32, mode: mode_t) throws(CodeError) {
    let file: Int32 = openat(parent, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
    guard file >= 0 else { throw CodeError(cannot: "unpack", "\(entry.name) of \(label)") }
    defer { close(file) }
    fchmod(file, mode)
    try read(entry.index, size: entry.size) { piece throws(CodeError) in
      if !CodeFile.write(piece, to: file) { throw CodeError(cannot: "unpack", "\(entry.name) of \(label)") }
    }
  }

  /// Reads an entry, and stops as soon as it is longer than the size that was counted against the limit.
  private func read(_ index: zip_uint64_t, size: UInt64, _ take: (ArraySlice<UInt8>) throws(CodeError) -> Void) throws(CodeError) {
    guard let file = zip_fopen_index(archive, index, 0) else { throw damaged(String(cString: zip_strerror(archive))) }
    defer { zip_fclose(file) }
    var total: UInt64 = 0
    while true {
      let count: Int64 = buffer.withUnsafeMutableBytes { zip_fread(file, $0.baseAddress!, zip_uint64_t($0.count)) }
      if count == 0 { return }
      guard count > 0 else { throw damaged(String(cString: zip_file_strerror(file))) }
      total += UInt64(count)
      guard total <= size else { throw damaged("an entry is longer than its header declares") }
      try take(buffer[..<Int(count)])
    }
  }

  private func damaged(_ reason: String) -> CodeError { CodeError("cannot unpack \(label): \(reason)") }
}

extension CodeError {
  init(leavingLink name: String, target: String, of source: String) {
    self.init(
      "the link \(Shown.text(name)) of \(source) points to \(Shown.text(target)), outside the function's folder; "
        + "replace the link with a copy, or remove it")
  }
}
