// The limits and path rules that apply to function code, whether it comes from a folder, a zip file or another node.
import Glibc
import Runtime

/// Why function code cannot be read, stored or unpacked.
public struct CodeError: Error, Equatable, Sendable, CustomStringConvertible {
  public let description: String

  public init(_ description: String) { self.description = description }

  /// Describes a failed system call. Create it before anything else can change `errno`.
  init(cannot action: StaticString, _ path: String, errno code: Int32 = errno) {
    description = "cannot \(action) \(Shown.text(path)): \(String(cString: strerror(code)))"
  }
}

/// The running total of a function's code and layers.
public struct CodeSize: Sendable {
  /// Lambda's quota for a function's unpacked code, including its layers.
  public static let bytesMax: Int = 250 << 20
  public static let entriesMax: Int = 200_000
  public static let depthMax: Int = 100
  /// The largest archive: `bytesMax` of content and the headers of `entriesMax` entries.
  public static let archiveBytesMax: Int = 400 << 20

  private var bytes: Int = 0
  private var entries: Int = 0

  public init() {}

  /// Counts one file, folder or link of `source`.
  mutating func add(bytes count: UInt64, of source: String) throws(CodeError) {
    entries += 1
    bytes += Int(min(count, UInt64(CodeSize.bytesMax) + 1))
    if bytes > CodeSize.bytesMax {
      throw CodeError("\(Shown.text(source)) is too large: a function's code and layers may have at most 250 MiB unpacked")
    }
    if entries > CodeSize.entriesMax {
      throw CodeError("\(Shown.text(source)) has too many files: a function's code and layers may have at most \(CodeSize.entriesMax)")
    }
  }
}

/// Rules that keep every entry of a package inside its folder.
enum CodePath {
  /// The components of an entry's name, or nil if the name leaves the folder or is nested too deeply.
  static func components(of name: String) -> [String]? {
    let parts: [String] = split(name)
    return name.utf8.first == UInt8(ascii: "/") || parts.contains("..") || parts.count > CodeSize.depthMax ? nil : parts
  }

  /// Whether a symbolic link that is `depth` real folders below the root stays inside the root.
  ///
  /// `..` is allowed only at the start of the target. Later in the path it could follow another link, and so leave the root unnoticed.
  static func staysInside(linkTarget target: String, depth: Int) -> Bool {
    let parts: [String] = split(target)
    let ups: Int = parts.prefix { $0 == ".." }.count
    return !target.isEmpty && target.utf8.first != UInt8(ascii: "/") && !target.utf8.contains(0) && ups <= depth
      && !parts[ups...].contains("..")
  }

  /// Splits by bytes, because a combining character after a slash would hide that slash from a split by characters.
  private static func split(_ path: String) -> [String] {
    path.utf8.split(separator: UInt8(ascii: "/")).map { String(decoding: $0, as: UTF8.self) }.filter { $0 != "." }
  }
}
