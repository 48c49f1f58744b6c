// Finds the samples that a project commits in place of its settings, such as `config.example.yml` and `.env.sample`.
import Builds
import Foundation

enum SampleFiles {
  /// The path to which the user would copy a sample.
  static func target(of path: String) -> String {
    let word: String = "(example|sample|template|dist|tpl)"
    return path.replacingOccurrences(of: "(?i)[._-]\(word)(?=[./]|$)|(?<=/)\(word)[._-]", with: "", options: .regularExpression)
  }

  /// The sample of an absent file, beside it or in a sample of its folder.
  static func sample(of file: String) -> String? {
    guard case let path = BuildFiles.absolute(file), !BuildFiles.exists(path) else { return nil }
    let folder: String = sample(of: BuildFiles.parent(path)) ?? BuildFiles.parent(path)
    return BuildFiles.names(in: folder).first { target(of: "/" + $0) == "/" + BuildFiles.name(path) }.map { "\(folder)/\($0)" }
  }

  /// The variable's value in the sample of the `.env` beside a template, unless it only asks for one.
  static func value(ofVariable name: Substring, besides template: String) -> String? {
    let text: String = sample(of: BuildFiles.parent(BuildFiles.absolute(template)) + "/.env").flatMap { BuildFiles.text($0) } ?? ""
    let line: Substring = text.split(whereSeparator: \.isNewline).first { $0.hasPrefix(name + "=") } ?? ""
    let value: String = line.dropFirst(name.count + 1).trimmingCharacters(in: ["\"", "'", " "])
    return value.range(of: #"(?i)^(?!.*(your|xxx))\w[\w.,-]*$"#, options: .regularExpression) == nil ? nil : value
  }
}
