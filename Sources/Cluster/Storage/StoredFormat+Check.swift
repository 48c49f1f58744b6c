// The check that stops a build from opening a store that a newer build wrote.
import Cache
import Config
import Glibc

extension StoredFormat {
  /// How much of a file is searched for its marker.
  private static let headerBytesMax: Int = 4_096

  /// One error message for each store in `folder` that has a newer format. Writes nothing; call it before any store is opened.
  public static func refusals(in folder: String) -> [String] {
    all.compactMap { format in
      let path = folder + "/" + format.name
      guard let found = format.storedVersion(at: path), found > format.version else { return nil }
      return "\(path) has format version \(found), but this build reads only up to version \(format.version). "
        + "The data folder was not changed. Run the newer Tidegate that wrote it, or set node.data to another folder."
    }
  }

  /// Nil if the store is missing, has no marker or cannot be read. Each store handles its own damage when it is opened.
  private func storedVersion(at path: String) -> Int? {
    switch marker {
    case .line:
      let lines = String(decoding: StoredFormat.header(of: path), as: UTF8.self).split(separator: "\n").map { $0.split(separator: " ") }
      return lines.compactMap { $0.count == 2 && $0[0] == "format" ? Int($0[1]) : nil }.max()
    case .magic(let text):
      let header = StoredFormat.header(of: path)
      guard header.starts(with: text.utf8), let digit = header.dropFirst(text.utf8.count).first else { return nil }
      return Int(String(UnicodeScalar(digit)))
    case .record(let key):
      return (try? StoredFormat.database(at: path)?.record(key))?.first.map { Int($0) }
    case .everyRecord:
      guard let database = StoredFormat.database(at: path), let keys = try? database.keys() else { return nil }
      return keys.lazy.compactMap { (try? database.record($0))?.first }.max().map { Int($0) }
    }
  }

  private static func database(at path: String) -> RecordDatabase? {
    DiskFolder.hasDatabase(path) ? try? RecordDatabase(folder: path, .readOnly) : nil
  }

  private static func header(of path: String) -> [UInt8] {
    let file = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
    guard file >= 0 else { return [] }
    defer { close(file) }
    var bytes = [UInt8](repeating: 0, count: headerBytesMax)
    let count = read(file, &bytes, headerBytesMax)
    return Array(bytes.prefix(max(count, 0)))
  }
}
