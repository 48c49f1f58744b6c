// The files of constraints that a list of Python requirements names. A lock file's versions reach the installer as such a file.
import Foundation

struct PythonConstraints {
  let list: PythonRequirements

  func pins(_ package: String) -> Bool { pin(of: package) != nil }

  /// The list's lines, with a copy of the constraints that accepts any release of the package's major version. Nil unless it is pinned.
  func loosening(_ package: String) throws -> [String]? {
    guard let (line, pinned, entry) = pin(of: package), !pinned.contains(where: { $0.contains("--hash") }) else { return nil }
    var entries: [String] = pinned
    entries[entry] = entries[entry].replacingOccurrences(of: #"^([^=]+==\d+)[^ ;]*"#, with: "$1.*", options: .regularExpression)
    let text: String = entries.joined(separator: "\n")
    let folder: String = try list.builder.context.cache.entry("python", key: ["constraints", text]) {
      try BuildFiles.write(text, to: $0 + "/constraints.txt")
    }
    var lines: [String] = list.lines
    lines[line] = "-c " + URL(fileURLWithPath: folder + "/constraints.txt").absoluteString
    return lines
  }

  /// The index of the list's line that names the file, the file's entries, and the index of the package among them.
  private func pin(of package: String) -> (line: Int, entries: [String], entry: Int)? {
    for (index, line) in list.lines.enumerated() where line.hasPrefix("-c ") {
      let place: String = String(line.dropFirst(3))
      let entries: [String] = (BuildFiles.text(place.hasPrefix("file:") ? URL(string: place)?.path ?? "" : place) ?? "")
        .components(separatedBy: "\n")
      let found: Int? = entries.firstIndex { PythonRequirements.name(in: $0) == package && PythonRequirements.isPinned($0) }
      if let found { return (index, entries, found) }
    }
    return nil
  }
}
