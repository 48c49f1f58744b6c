// Searches the Python source of a project without running it.
import Foundation
import Functions

public struct SourceText {
  private static let filesMax: Int = 200
  /// Statements that only Python 2 accepts. An indented import may be one of two alternatives.
  private static let python2: String =
    #"^[ \t]*print +(["']|[\w.]+\r?$)|^[ \t]*except [\w.]+, *\w+:|^(import|from) (urllib2|urlparse|httplib|c?StringIO|ConfigParser)\b"#

  private let files: [String]

  public init(below folder: String) {
    let skipped: Set<String> = BuildContext.generatedNames.union(["site-packages", "vendor", "tests", "test"])
    let paths: [String] = ((try? BuildFiles.list(folder, skipping: skipped))?.entries ?? []).map(\.path)
    files = paths.filter { $0.hasSuffix(".py") }.prefix(SourceText.filesMax).map { "\(folder)/\($0)" }
  }

  /// Whether there is source, and all of it is searched.
  var isComplete: Bool { (1..<SourceText.filesMax).contains(files.count) }
  var isPython2: Bool { contains(SourceText.python2) }

  /// The name alone does not tell, because a handler may be in `test_api.py`.
  private static func isTest(_ file: String) -> Bool {
    guard file.range(of: #"(/test_\w+|[/_]tests?|/conftest|/locustfile)\.py$"#, options: .regularExpression) != nil,
      let text = BuildFiles.text(file), !text.contains("context):")
    else { return false }
    let framework: String = #"(?m)^(import|from) (pytest|unittest|locust|moto)\b"#
    return text.range(of: framework, options: .regularExpression) != nil || text.contains("def test_") && text.contains(" assert ")
  }

  /// The tests that neither a handler's name nor other code refers to.
  private func unusedTests(handlers: [String]) -> Set<String> {
    func module(_ file: String) -> Substring { BuildFiles.name(file).dropLast(".py".count) }
    let entries: Set<Substring> = Set(handlers.flatMap { $0.split { "./".contains($0) }.dropLast() })
    var tests: Set<String> = Set(files.filter { !entries.contains(module($0)) && SourceText.isTest($0) })
    var pending: [String] = files.filter { !tests.contains($0) }
    while !tests.isEmpty, let file = pending.popLast() {
      let text: Data = Data((BuildFiles.text(file) ?? "").utf8)
      // A plain `test` is too common a word to count outside an import.
      let used: Set<String> = tests.filter { test in
        let name: String = String(module(test))
        let signs: [String] = name.contains("_") ? [name] : ["import \(name)", "\(name) import"]
        return signs.contains { text.range(of: Data($0.utf8)) != nil }
      }
      tests.subtract(used)
      pending += used
    }
    return tests
  }

  /// The top-level names of the modules that are imported unconditionally, except by tests.
  func imports(handlers: [String]) -> Set<String> {
    let tests: Set<String> = unusedTests(handlers: handlers)
    let lines: [Substring] = files.filter { !tests.contains($0) }.flatMap { (BuildFiles.text($0) ?? "").split(whereSeparator: \.isNewline) }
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
