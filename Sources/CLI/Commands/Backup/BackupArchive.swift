// Writes and reads a backup: a zip file with a manifest, and each listed entry under `data/`.
import CZip
import Config
import Foundation
import Functions

/// SAFETY: each libzip handle is closed or discarded before the function that opened it returns, and reads stay within their buffer.
enum BackupArchive {
  private static let prefix: String = "data/"
  private static let pieceBytes: Int = 1 << 20

  /// Packs the manifest's entries, which are in `folder`.
  static func write(_ manifest: BackupManifest, from folder: String, to path: String) throws {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
    try encoder.encode(manifest).write(to: URL(fileURLWithPath: folder + "/" + BackupManifest.fileName))
    guard let archive = zip_open(path, ZIP_CREATE | ZIP_EXCL, nil) else { throw BackupError("cannot create \(path)") }
    let files: [(name: String, file: String)] =
      [(BackupManifest.fileName, BackupManifest.fileName)] + manifest.entries.map { (prefix + $0.path, $0.path) }
    let isFilled: Bool = files.allSatisfy { name, file in
      guard let source = zip_source_file(archive, folder + "/" + file, 0, -1) else { return false }
      if zip_file_add(archive, name, source, zip_flags_t(ZIP_FL_ENC_UTF_8)) >= 0 { return true }
      zip_source_free(source)
      return false
    }
    if isFilled && zip_close(archive) == 0 { return }
    let reason = String(cString: zip_strerror(archive))
    zip_discard(archive)
    throw BackupError("cannot write the archive in \(PrivateFiles.parent(of: path)): \(reason)")
  }

  /// Unpacks an archive into an empty folder, and verifies every entry against the manifest.
  static func unpack(_ path: String, into folder: String) throws -> BackupManifest {
    guard access(path, R_OK) == 0 else { throw BackupError(String(cString: strerror(errno))) }
    guard let archive = zip_open(path, ZIP_RDONLY | ZIP_CHECKCONS, nil) else { throw BackupError("it is damaged or not a zip file") }
    defer { zip_discard(archive) }
    let manifestFile: String = folder + "/" + BackupManifest.fileName
    try extract(BackupManifest.fileName, of: archive, to: manifestFile, bytesMax: BackupManifest.bytesMax)
    guard let manifest = try? JSONDecoder().decode(BackupManifest.self, from: Data(contentsOf: URL(fileURLWithPath: manifestFile))) else {
      throw BackupError("its \(BackupManifest.fileName) is not the manifest of a Tidegate backup")
    }
    try manifest.validate()
    for entry in manifest.entries {
      let file: String = folder + "/" + entry.path
      try extract(prefix + entry.path, of: archive, to: file, bytesMax: entry.bytes)
      guard try CodeFile.digest(of: file).description == entry.sha256 else {
        throw BackupError("\(entry.path) in it has the wrong checksum")
      }
    }
    return manifest
  }

  private static func extract(_ name: String, of archive: OpaquePointer, to path: String, bytesMax: UInt64) throws {
    guard let source = zip_fopen(archive, name, 0) else { throw BackupError("\(name) is missing from it or unreadable") }
    defer { zip_fclose(source) }
    let file: FileHandle = try PrivateFiles.create(path)
    var piece = [UInt8](repeating: 0, count: pieceBytes)
    var total: UInt64 = 0
    while true {
      let count: Int64 = zip_fread(source, &piece, zip_uint64_t(pieceBytes))
      if count == 0 { return try file.synchronize() }
      guard count > 0 else { throw BackupError("\(name) in it is damaged: \(String(cString: zip_file_strerror(source)))") }
      total += UInt64(count)
      guard total <= bytesMax else { throw BackupError("\(name) in it is longer than \(bytesMax) bytes") }
      try file.write(contentsOf: piece.prefix(Int(count)))
    }
  }
}

/// Creates files and folders that only their owner can read.
public enum PrivateFiles {
  public static func createFolder(_ path: String) throws {
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
  }

  public static func create(_ path: String) throws -> FileHandle {
    try createFolder(parent(of: path))
    let descriptor: Int32 = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { throw DataFile.Fault(cannot: "create", path) }
    return FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
  }

  static func parent(of path: String) -> String { URL(fileURLWithPath: path).deletingLastPathComponent().path }
}
