// Reads the format markers of the stores in a data folder, so that a build never opens a store that it would misread.
import Cache
import Config
import Glibc

/// Opening a database replays its write-ahead log, so the checks of a data folder share one survey. It writes nothing.
public struct StoreSurvey {
  /// How much of a file is searched for its marker.
  private static let headerBytesMax: Int = 4_096

  public let folder: String
  private let formats: [StoredFormat]
  /// The marker record of each readable database, by the store's name. It is empty if the database has none.
  private(set) var markers: [String: [UInt8]] = [:]
  /// Why a database could not be opened, by the store's name.
  private(set) var faults: [String: DiskFault] = [:]

  /// - Parameter names: the stores to read; by default all.
  public init(of folder: String, only names: [String]? = nil) {
    self.folder = folder
    formats = StoredFormat.all.filter { names?.contains($0.name) ?? true }
    for format in formats {
      switch format.marker {
      case .line, .magic: continue
      case .record(let key): readMarker(of: format.name) { try $0.record(key) ?? [] }
      case .everyRecord: readMarker(of: format.name, StoreSurvey.highestFirstByte)
      }
    }
  }

  /// One error message for each store that has a newer format.
  public var refusals: [String] {
    formats.compactMap { format in
      guard let found = version(of: format), found > format.version else { return nil }
      return "\(folder)/\(format.name) has format version \(found), but this build reads only up to version \(format.version). "
        + "The data folder was not changed. Run the newer Tidegate that wrote it, or set node.data to another folder."
    }
  }

  private mutating func readMarker(of name: String, _ read: (RecordDatabase) throws -> [UInt8]) {
    let path: String = folder + "/" + name
    guard RecordDatabase.exists(in: path) else { return }
    do throws(DiskFault) {
      let database = try RecordDatabase(folder: path, .readOnly)
      if let loss = database.loss { throw loss }
      markers[name] = try? read(database)
    } catch { faults[name] = error }
  }

  private static func highestFirstByte(in database: RecordDatabase) throws -> [UInt8] {
    try database.keys().lazy.compactMap { (try? database.record($0))?.first }.max().map { [$0] } ?? []
  }

  /// Nil if the store is missing, has no marker or cannot be read. Each store handles its own damage when it is opened.
  private func version(of format: StoredFormat) -> Int? {
    switch format.marker {
    case .line:
      let lines = String(decoding: header(of: format.name), as: UTF8.self).split(separator: "\n").map { $0.split(separator: " ") }
      return lines.compactMap { $0.count == 2 && $0[0] == "format" ? Int($0[1]) : nil }.max()
    case .magic(let text):
      let start: [UInt8] = header(of: format.name)
      guard start.starts(with: text.utf8), let digit = start.dropFirst(text.utf8.count).first else { return nil }
      return Int(String(UnicodeScalar(digit)))
    case .record, .everyRecord: return markers[format.name]?.first.map { Int($0) }
    }
  }

  private func header(of name: String) -> [UInt8] {
    let file = open(folder + "/" + name, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
    guard file >= 0 else { return [] }
    defer { close(file) }
    var bytes = [UInt8](repeating: 0, count: StoreSurvey.headerBytesMax)
    let count = read(file, &bytes, StoreSurvey.headerBytesMax)
    return Array(bytes.prefix(max(count, 0)))
  }
}
