// Searches the source of a project without running it. By default, that is its Python source.
import Foundation
import Functions

public struct SourceText {
  private static let filesMax: Int = 200
  /// Statements that only Python 2 accepts. An indented import may be one of two alternatives.
  private static let python2: String =
    #"^[ \t]*print +(["']|[\w.]+\r?$)|^[ \t]*except [\w.]+, *\w+:|^(import|from) (urllib2|urlparse|httplib|c?StringIO|ConfigParser)\b"#

  private let files: [String]

  public init(below folder: String, endings: [String] = [".py"]) {
    let skipped: Set<String> = BuildContext.generatedNames.union(["site-packages", "vendor", "tests", "test"])
    let paths: [String] = ((try? BuildFiles.list(folder, skipping: skipped))?.entries ?? []).map(\.path)
    let sources: [String] = paths.filter { endings.contains(where: $0.hasSuffix) && !SourceText.isTest(BuildFiles.name($0)) }
    files = sources.prefix(SourceText.filesMax).map { "\(folder)/\($0)" }
  }

  private static func isTest(_ name: String) -> Bool {
    name.hasPrefix("test_") || name.hasSuffix("_test.py") || ["conftest.py", "locustfile.py"].contains(name)
  }

  /// Whether there is source, and all of it is searched.
  var isComplete: Bool { (1..<SourceText.filesMax).contains(files.count) }
  var isPython2: Bool { contains(SourceText.python2) }

  /// The top-level names of the modules that are imported unconditionally.
  var imports: Set<String> {
    let lines: [Substring] = files.flatMap { (BuildFiles.text($0) ?? "").split(whereSeparator: \.isNewline) }
    let names: [Substring] = lines.flatMap { line -> [Substring] in
      line.hasPrefix("import ") ? line.dropFirst(7).split(separator: ",") : line.hasPrefix("from ") ? [line.dropFirst(5)] : []
    }
    return Set(names.map { name in String(name.drop { $0 == " " }.prefix { $0.isLetter || $0.isNumber || $0 == "_" }) }).subtracting([""])
  }

  public func contains(_ pattern: String) -> Bool {
    let expression: NSRegularExpression? = try? NSRegularExpression(pattern: pattern, options: .anchorsMatchLines)
    return files.contains { file in
      let text: String = BuildFiles.text(file) ?? ""
      return expression?.firstMatch(in: text, range: NSRange(location: 0, length: text.utf16.count)) != nil
    }
  }
}
