// A folder for files that are needed only while a command runs.
import Foundation

/// A private folder that is deleted with this object.
public final class TemporaryFolder {
  public let path: String

  public init?(prefix: String) {
    var name: [CChar] = Array((NSTemporaryDirectory() + prefix + "-XXXXXX").utf8CString)
    guard mkdtemp(&name) != nil else { return nil }
    path = String(decoding: name.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }

  deinit { try? FileManager.default.removeItem(atPath: path) }
}
