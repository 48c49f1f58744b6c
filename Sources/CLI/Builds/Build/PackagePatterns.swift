// Adds the files that `package.patterns` of a Serverless service selects to a bundle or a Go program.
import Foundation
import Functions
import Runtime

/// The last pattern that matches a file or one of its folders decides. One that starts with `!` excludes.
struct PackagePatterns {
  private static let patternsMax: Int = 1_000

  private let folder: String
  private(set) var rules: [(includes: Bool, parts: [String])] = []

  init(_ patterns: [String], in folder: String) throws {
    self.folder = folder
    var pending: [String] = patterns.reversed()
    while let pattern = pending.popLast() {
      guard rules.count + pending.count < PackagePatterns.patternsMax else {
        throw FunctionError("the patterns in \(BuildFiles.shown(folder)) expand to more than \(PackagePatterns.patternsMax) patterns")
      }
      if let close = pattern.firstIndex(of: "}"), let open = pattern[..<close].lastIndex(of: "{") {
        let choices: [String] = pattern[open..<close].dropFirst().components(separatedBy: ",")
        pending += choices.map { pattern.replacingCharacters(in: open...close, with: $0) }
      } else {
        rules.append((!pattern.hasPrefix("!"), pattern.trimmingPrefix("!").split(separator: "/").map(String.init).filter { $0 != "." }))
      }
    }
  }

  /// The files and folders in which a pattern can match.
  var inputs: [String] { bases.map { BuildFiles.absolute($0.joined(separator: "/"), in: folder) } }

  private var bases: [[String]] { rules.filter(\.includes).map { Array($0.parts.prefix { !$0.contains { "*?[".contains($0) } }) } }

  /// - Parameter modules: stand in for the project's `node_modules`.
  func copy(to output: String, modules: [String], report: (String) -> Void) throws {
    for part in rules.flatMap(\.parts) where ["|", "!(", "@(", "+(", "?(", "*("].contains(where: { part.contains($0) }) {
      report("warning: the group in the package pattern \(Shown.text(part)) matches nothing here; write alternatives as {a,b}")
    }
    let secrets: [String] = NodeInstaller.settingsNames.filter { name in !rules.contains { $0.includes && $0.parts.last == name } }
    for base in Set(bases) {
      let homes: [String] = [folder] + (base.first == "node_modules" ? modules.map(BuildFiles.parent) : [])
      guard let start = homes.map({ ([$0] + base).joined(separator: "/") }).first(where: BuildFiles.exists) else { continue }
      let entries = BuildFiles.isFolder(start) ? try BuildFiles.list(start, skipping: BuildContext.generatedNames).entries : nil
      for entry in entries ?? [] where base.first != "node_modules" {
        guard case .link = entry.kind, BuildFiles.isFolder("\(start)/\(entry.path)") else { continue }
        let parts: [String] = base + entry.path.components(separatedBy: "/")
        guard includes(parts), !bases.contains(where: { $0.starts(with: parts) }) else { continue }
        let name: String = Shown.text(parts.joined(separator: "/"))
        report("warning: wildcards do not follow the link \(name), so its files are left out; add the pattern \(name)/**")
      }
      let below: [String] = entries?.map { "/" + $0.path } ?? [""]
      for path in below where BuildFiles.isFile(start + path) {
        let parts: [String] = base + path.split(separator: "/").map(String.init)
        // As in the framework's archives, a file from above the service loses its `../`.
        let target: String = ([output] + parts.filter { $0 != ".." }).joined(separator: "/")
        guard includes(parts), !BuildFiles.exists(target) else { continue }
        if let name = parts.last, secrets.contains(name) {
          report("warning: \(name) can hold tokens, so it is left out; `serverless deploy` may ship it unless you add '!**/\(name)'")
          continue
        }
        try BuildFiles.copy(URL(fileURLWithPath: start + path).resolvingSymlinksInPath().path, to: target)
      }
    }
  }

  var selectsNothing: Bool {
    zip(bases, inputs).allSatisfy { base, start in
      guard BuildFiles.isFolder(start) else { return !BuildFiles.exists(start) }
      let entries = try? BuildFiles.list(start, skipping: BuildContext.generatedNames).entries
      return entries?.contains { includes(base + $0.path.split(separator: "/").map(String.init)) } == false
    }
  }

  func includes(_ path: [String]) -> Bool {
    bases.contains { path.starts(with: $0) && !path.dropFirst($0.count).contains("..") }
      && rules.last { PackagePatterns.matches($0.parts, path) }?.includes == true
  }

  static func matches(_ pattern: [String], _ path: [String]) -> Bool {
    var positions: [Int] = [0]
    for part in pattern {
      guard let first = positions.first else { return false }
      positions =
        part == "**" ? Array(first...path.count) : positions.filter { $0 < path.count && fnmatch(part, path[$0], 0) == 0 }.map { $0 + 1 }
    }
    let namesFolder: Bool = pattern.last?.contains("*") != true
    return namesFolder ? !positions.isEmpty : positions.last == path.count
  }
}
