// Writes function code to a zip file whose bytes depend only on the code, so that nodes with equal files compute equal digests.
import CZip
import Glibc
import Runtime

/// Packs a folder or an inline source.
///
/// SAFETY: libzip owns a source once it is added to the archive; the archive is closed or discarded before `write` returns.
enum CodeArchiveWriter {
  /// Marks a name as UTF-8 only if it is not ASCII. With `ZIP_FL_ENC_UTF_8`, libzip 1.11 also marks ASCII names and 1.7 does not.
  private static let nameEncoding: zip_flags_t = zip_flags_t(ZIP_FL_ENC_GUESS)

  static func write(_ folder: CodeFolder, to path: String) throws(CodeError) {
    try write(to: path, describing: folder.root) { archive in
      folder.entries.allSatisfy { entry in
        switch entry.kind {
        case .folder: finish(zip_dir_add(archive, entry.path, nameEncoding), mode: S_IFDIR | 0o755, in: archive)
        case .link(let target): add(entry.path, source(target, in: archive), mode: S_IFLNK | 0o777, to: archive)
        case .file:
          add(
            entry.path, zip_source_file(archive, folder.root + "/" + entry.path, 0, -1),
            mode: S_IFREG | (entry.isExecutable ? 0o755 : 0o644), to: archive)
        }
      }
    }
  }

  static func write(text: String, named name: String, to path: String) throws(CodeError) {
    try write(to: path, describing: name) { add(name, source(text, in: $0), mode: S_IFREG | 0o644, to: $0) }
  }

  private static func write(to path: String, describing what: String, fill: (OpaquePointer) -> Bool) throws(CodeError) {
    guard let archive = zip_open(path, ZIP_CREATE | ZIP_TRUNCATE, nil) else { throw CodeError(cannot: "create", path) }
    // libzip writes no file for an archive without entries.
    let isFilled: Bool =
      fill(archive) && (zip_get_num_entries(archive, 0) > 0 || finish(zip_dir_add(archive, ".", 0), mode: S_IFDIR | 0o755, in: archive))
    if isFilled && zip_close(archive) == 0 { return }
    let reason = String(cString: zip_strerror(archive))
    zip_discard(archive)
    throw CodeError("cannot pack \(Shown.text(what)) into \(path): \(reason)")
  }

  private static func source(_ text: String, in archive: OpaquePointer) -> OpaquePointer? {
    let bytes = Array(text.utf8)
    guard let copy = malloc(max(bytes.count, 1)) else { return nil }
    copy.copyMemory(from: bytes, byteCount: bytes.count)
    return zip_source_buffer(archive, copy, zip_uint64_t(bytes.count), 1)
  }

  private static func add(_ name: String, _ source: OpaquePointer?, mode: mode_t, to archive: OpaquePointer) -> Bool {
    guard let source else { return false }
    let index: Int64 = zip_file_add(archive, name, source, nameEncoding)
    if index < 0 { zip_source_free(source) }
    return finish(index, mode: mode, in: archive)
  }

  /// Fixes the date (1 January 2020) and turns compression off, because compressed bytes differ between versions of zlib.
  private static func finish(_ index: Int64, mode: mode_t, in archive: OpaquePointer) -> Bool {
    guard index >= 0 else { return false }
    let entry = zip_uint64_t(index)
    return zip_set_file_compression(archive, entry, ZIP_CM_STORE, 0) == 0
      && zip_file_set_dostime(archive, entry, 0, (40 << 9) | (1 << 5) | 1, 0) == 0
      && zip_file_set_external_attributes(archive, entry, 0, zip_uint8_t(ZIP_OPSYS_UNIX), zip_uint32_t(mode) << 16) == 0
  }
}
