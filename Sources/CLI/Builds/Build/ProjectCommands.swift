// Reads the commands with which a project says it is installed and deployed, without running them.
import Foundation
import Functions

/// They come from its scripts and pipelines, the code in its READMEs, and the bundling options of a CDK application.
struct ProjectCommands {
  struct Command {
    let file: String
    let arguments: [String]

    func values(of options: String...) -> [String] {
      let words: [String] = arguments.flatMap { $0.hasPrefix("--") ? $0.split(separator: "=", maxSplits: 1).map { String($0) } : [$0] }
      return zip(words, words.dropFirst()).filter { options.contains($0.0) }.map { $0.1 }
    }
  }

  private static let filesMax: Int = 300
  private static let lineBytesMax: Int = 2_000
  private static let plainWords: String = #"^(?:"[^"\s,][^"\s]*"|'[^'\s,][^'\s]*'|\$\(\w+\)|\{\w+\}|\s(?![<>\[]|//)|[^\s"'({])*+"#
  private static let scriptPath: String = #"(?i)/(readme|makefile|dockerfile|buildspec)[^/]*$|\.(sh|bat|ps1)$|/workflows/[^/]+$"#
  private static let settingsPath: String =
    #"\.(md|rst|toml|conf|cfg|ini|ya?ml|tf)$|/(setup\.py|pipfile|jenkinsfile|\.env[^/]*)$|requirement.*\.(txt|in)$"#
  private static let otherIndex: String =
    #"(?im)index[-_]url|(find|dependency)[-_]links|--no-index|uv_(default_)?index|codeartifact|pip\.conf|"#
    + #"\bpip[^;&|\n]{0,500} -[if] |^-[if] |^url *= *["']http.?://(?!pypi\.(python\.)?org)"#
  /// These continue a sentence that a README has put into a block of code.
  private static let conjunctions: Set<Substring> = [
    "and", "or", "then", "to", "in", "into", "on", "for", "from", "if", "with", "before", "after", "the", "is", "will", "-",
  ]

  /// The absolute paths of the project's own files, from the root down.
  let files: [String]
  private var lines: [(file: String, text: String)] = []

  static func of(_ context: BuildContext) -> ProjectCommands { context.once(["commands"]) { ProjectCommands(root: context.root) } }

  private init(root: String) {
    let skipped: Set<String> = BuildContext.generatedNames.union(["site-packages", "vendor", "tests", "test", ".terraform", ".aws-sam"])
    files = ((try? BuildFiles.list(root, skipping: skipped))?.entries ?? []).map { "\(root)/\($0.path)" }
      .sorted { ($0.utf8.count, $0) < ($1.utf8.count, $1) }
    let hasCDK: Bool = files.contains { $0.hasSuffix("/cdk.json") }
    let pattern: String = ProjectCommands.scriptPath + (hasCDK ? #"|\.(py|ts)$"# : "")
    for file in files.filter({ $0.range(of: pattern, options: .regularExpression) != nil }).prefix(ProjectCommands.filesMax) {
      let text: String = (BuildFiles.text(file) ?? "").replacingOccurrences(of: #"\\\r?\n"#, with: " ", options: .regularExpression)
      var all: [String] = text.components(separatedBy: .newlines).filter { $0.utf8.count < ProjectCommands.lineBytesMax }
      if file.hasSuffix(".py") || file.hasSuffix(".ts") { all = all.filter { $0.contains("/asset-output") } }
      if ProjectCommands.isReadme(file) { all = ProjectCommands.code(in: all) }
      lines += all.map { (file, $0) }
    }
  }

  static func isReadme(_ file: String) -> Bool { BuildFiles.name(file).lowercased().hasPrefix("readme") }

  /// Outside code, the rest of a sentence would look like arguments.
  private static func code(in lines: [String]) -> [String] {
    var isFenced: Bool = false
    return lines.flatMap { line -> [String] in
      if line.components(separatedBy: "```").count == 2 { isFenced.toggle() }
      if isFenced || line.range(of: #"^\s*\$ |^(    |\t)\s*(pip|cdk|chalice)|^pip3? install \S+\s*$"#, options: .regularExpression) != nil {
        return [line]
      }
      return line.components(separatedBy: "`").enumerated().filter { $0.offset % 2 == 1 }.map(\.element)
    }
  }

  /// A file that points to a package index other than PyPI. With one, a name outside a manifest may be private.
  static func fileNamingIndex(in context: BuildContext) -> String? {
    let found: [String] = context.once(["index"]) {
      let files: [String] = of(context).files
      let targets: Set<String> = Set(files.filter { $0.hasSuffix(".dist-info") }.map(BuildFiles.parent))
      // The documents of installed packages are not about this project.
      let installed: [String] = targets.filter { $0.hasSuffix("/python") }.map { $0 + "/" }
      return files.filter { file in
        guard !installed.contains(where: BuildFiles.parent(file).hasPrefix) else { return false }
        guard file.range(of: scriptPath + "|" + settingsPath, options: .regularExpression) != nil else { return false }
        let text: String = (BuildFiles.text(file) ?? "").replacingOccurrences(of: #"\\\r?\n"#, with: " ", options: .regularExpression)
        return text.range(of: otherIndex, options: .regularExpression) != nil
      } + of(context).lines.filter { $0.text.range(of: otherIndex, options: .regularExpression) != nil }.map(\.file)
    }
    return found.first
  }

  /// - Parameter verb: a regular expression for what follows the program's name.
  func calls(of program: String, _ verb: String) -> [Command] {
    lines.filter { $0.text.contains(program) }.flatMap { file, text -> [Command] in
      text.prefix { $0 != "#" }.split { ";&|`".contains($0) }.compactMap { command in
        guard !command.contains("echo "), let start = command.range(of: "\\b\(program)[\\d.]* +\(verb) ", options: .regularExpression)
        else { return nil }
        // A lone quote ends the string that holds the command. Other brackets start a remark or a placeholder.
        let rest: Substring = command[start.upperBound...]
        let words: ArraySlice<Substring> = (rest.range(of: ProjectCommands.plainWords, options: .regularExpression).map { rest[$0] } ?? "")
          .split(whereSeparator: \.isWhitespace).prefix { !ProjectCommands.conjunctions.contains($0) }
        return Command(file: file, arguments: words.map { $0.trimmingCharacters(in: ["\"", "'", ","]) })
      }
    }
  }
}

extension BuildContext {
  /// By a function's name: the file that replaces its code with `aws lambda update-function-code`.
  public var scriptsByUpdatedFunction: [String: String] {
    once(["updated functions"]) {
      let commands: [ProjectCommands.Command] = ProjectCommands.of(self).calls(of: "lambda", "update-function-code")
      return Dictionary(commands.flatMap { each in each.values(of: "--function-name").map { ($0, each.file) } }) { first, _ in first }
    }
  }
}
