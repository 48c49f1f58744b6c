// Suggests the next step for an error, from the rules in Programs/redirect/advice.txt.
import CPrograms
import Foundation
import Runtime

public enum FailureAdvice {
  private typealias Rule = (pattern: NSRegularExpression, step: String)

  static let source: String = String(cString: tg_program_advice)
  static let fullDisk: String = "No space left on device"
  private static let charactersMax: Int = 700
  private static let rules: [Rule] = parse(source)
  private static let specificRules: [Rule] = parse(source.components(separatedBy: "\n# Kinds")[0])

  private static func parse(_ text: String) -> [Rule] {
    let lines: [String] = text.components(separatedBy: "\n")
    return zip(lines, lines.dropFirst()).compactMap { pattern, step in
      guard step.hasPrefix("  "), let expression = try? NSRegularExpression(pattern: pattern) else { return nil }
      return (expression, String(step.dropFirst(2)))
    }
  }

  /// - Parameter error: the last line of a traceback, or a text that ends with an exception's message.
  public static func text(for error: String) -> String? { text(for: error, among: rules) }

  /// Without the rules that blame the project's data for a whole kind of error, wherever it arose.
  static func specificText(for error: String) -> String? { text(for: error, among: specificRules) }

  private static func text(for error: String, among rules: [Rule]) -> String? {
    let subject: String = String(error.prefix(charactersMax))
    for (pattern, step) in rules {
      guard let match = pattern.firstMatch(in: subject, range: NSRange(location: 0, length: subject.utf16.count)) else { continue }
      return TerminalText.singleLine(pattern.replacementString(for: match, in: subject, offset: 0, template: step))
    }
    return nil
  }

  static func text(forFullDisk error: String) -> String? {
    error.contains(fullDisk) ? "free space for \(BuildCache().folder) and \(NSTemporaryDirectory()), and start again" : nil
  }

  /// The step to add to a build's error. A tool's own output has none.
  static func text(forBuild error: String) -> String? {
    if let step = text(forFullDisk: error) { return error.hasSuffix(step) ? nil : step }
    // Maven Central has the plug-in `dependency`, and in quiet mode Maven does not say why it was not found.
    if ["No plugin found for prefix 'dependency'", "Could not transfer "].contains(where: error.contains) {
      return "Maven's repository may be out of reach; check the network and any mirror or proxy in ~/.m2/settings.xml, and start again"
    }
    if error.contains("org.gradle.wrapper.Install") {
      return "the wrapper cannot download Gradle; check the network and distributionUrl in gradle-wrapper.properties, and start again"
    }
    if error.contains("/@v/"), error.contains("dial tcp") {
      return "Go cannot reach its module proxy; check the network or GOPROXY, and start again"
    }
    guard error.range(of: #"exit code \d+[^;]*$"#, options: .regularExpression) != nil else { return nil }
    return text(for: error) ?? "correct what the build reports above"
  }

  /// What to append to the error of a makefile that has stopped at a command which does not exist. Empty for any other error.
  static func suffix(forAbsentTool error: String) -> String {
    error.hasSuffix("Error 127") ? specificText(for: error).map { "; " + $0 } ?? "" : ""
  }

  static func isConnectionError(_ error: String) -> Bool { text(for: error) == rules.first?.step }
}
