// The region, stack name, parameters and variables that the SAM CLI's configuration file gives a template.
import Builds
import Foundation
import Functions
import Runtime

/// What cannot be read is a warning, because the template may run without it.
struct SAMConfiguration {
  /// Each setting comes from the first of these sections that has it.
  private let commands: [String]

  let file: String?
  private(set) var region: String?
  private(set) var stackName: String?
  /// `env_vars`. The file may not exist, because it is rarely committed.
  private(set) var variablesFile: String?
  private(set) var parameters: [String: String] = [:]
  private(set) var warnings: [String] = []

  /// Takes the nearest file from the template's folder up to the current one.
  init(for template: String, options: ProjectOptions) {
    let environment: String? = options.configurationEnvironment
    commands = (options.isInvocation ? ["local_invoke"] : []) + ["local_start_api", "global", "deploy"]
    let folders: [String] = BuildFiles.folders(from: BuildFiles.parent(BuildFiles.absolute(template)), upTo: BuildFiles.absolute("."))
    file = folders.flatMap { folder in ["toml", "yaml", "yml"].map { "\(folder)/samconfig.\($0)" } }.first(where: BuildFiles.exists)
    guard let file else {
      if environment != nil { warnings.append("--config-env has no effect, because \(template) has no samconfig.toml") }
      return
    }
    do throws(FunctionError) {
      read(file.hasSuffix(".toml") ? try TOMLFile.read(file) : try BuildFiles.document(file), environment: environment)
      variablesFile = variablesFile.map { BuildFiles.shown(BuildFiles.absolute($0, in: BuildFiles.parent(file))) }
      warnings = warnings.map { "\(BuildFiles.shown(file)): \($0)" }
    } catch { warnings.append("\(error); the file is ignored") }
  }

  static func isRegion(_ text: String) -> Bool { text.range(of: #"^[a-z0-9-]*[0-9]\z"#, options: .regularExpression) != nil }

  /// Only a name that resembles a parameter is reported, since the file may serve several templates.
  mutating func checkParameters(against declared: [String]) {
    let unset: [String] = declared.filter { parameters[$0] == nil }
    for name in parameters.keys.sorted() where !declared.contains(name) {
      guard let file, let meant = NearMiss.nearest(to: name, among: unset) else { continue }
      warnings.append("\(BuildFiles.shown(file)): the parameter \(Shown.text(name)) is ignored; did you mean \(Shown.text(meant))?")
    }
  }

  private mutating func read(_ root: JSONValue, environment: String?) {
    guard let chosen = root[environment ?? "default"] else {
      let names: [String] = (root.objectValue ?? []).filter { $0.value.objectValue != nil }.map { Shown.text($0.name) }
      guard environment != nil || !names.isEmpty else { return }
      let list: String = names.joined(separator: ", ")
      return warnings.append("it has no environment \(Shown.text(environment ?? "default")); choose one with --config-env: \(list)")
    }
    for command in commands where chosen[command]?["parameters"]?.stringValue != nil {
      warnings.append("\(command).parameters is not a map and is ignored")
    }
    let keys: [String] = commands.flatMap { chosen[$0]?["parameters"]?.objectValue ?? [] }.map(\.name)
    func setting(_ name: String) -> JSONValue? {
      if let slip = NearMiss.nearest(to: name, among: keys) { warnings.append("\(Shown.text(slip)) is ignored; did you mean \(name)?") }
      return commands.compactMap { chosen[$0]?["parameters"]?[name] }.first { $0 != "" }
    }
    (region, stackName) = (setting("region")?.stringValue, setting("stack_name")?.stringValue)
    if let given = region, !SAMConfiguration.isRegion(given) {
      warnings.append("\(Shown.text(given)) is not a region and is ignored")
      region = nil
    }
    variablesFile = setting("env_vars").map { $0.stringValue ?? $0.text() }
    if let overrides = setting("parameter_overrides") { add(overrides) }
  }

  private mutating func add(_ overrides: JSONValue) {
    // The TOML library writes 1.1 as 1.1000000000000001.
    func text(of value: JSONValue) -> String {
      let isFraction: Bool = file?.hasSuffix(".toml") == true && value.text().contains(".")
      return value.stringValue ?? (isFraction ? Double(value.text())?.description : nil) ?? value.text()
    }
    for item in overrides.arrayValue ?? [] { add(item) }
    for member in overrides.objectValue ?? [] {
      parameters[member.name] = (member.value.arrayValue ?? [member.value]).map(text).joined(separator: ",")
    }
    for word in words(overrides.stringValue ?? "") {
      let parts: [String] = word.trimmingPrefix("ParameterKey=").components(
        separatedBy: word.hasPrefix("ParameterKey=") ? ",ParameterValue=" : "=")
      if parts.count > 1 {
        parameters[parts[0]] = parts.dropFirst().joined(separator: "=")
      } else {
        warnings.append("a part of parameter_overrides is not NAME=VALUE and is ignored")
      }
    }
  }

  /// Splits at white space that is neither quoted nor escaped. A quote counts only at the start of a name or a value.
  private mutating func words(_ text: String) -> [String] {
    var (words, word, rest): ([String], String, Substring) = ([], "", text[...])
    var quote: Character?
    var quotesValue: Bool = false
    while let character = rest.popFirst() {
      if character == "\\", let next = rest.first, "\"' ".contains(next) {
        word.append(rest.removeFirst())
      } else if character == quote {
        quote = nil
        guard quotesValue else { continue }
        words.append(exchange(&word, with: ""))
        skipSeparator(in: &rest)
      } else if quote == nil, "\"'".contains(character), word.isEmpty || word.hasSuffix("=") {
        quote = character
        quotesValue = word.hasPrefix("ParameterKey=") ? word.hasSuffix(",ParameterValue=") : word.drop { $0 != "=" } == "="
      } else if quote == nil, character.isWhitespace {
        if word.hasSuffix(","), word.contains("=") {
          warnings.append("a value in parameter_overrides keeps its last comma, as in the SAM CLI; separate parameters with spaces only")
        }
        words.append(exchange(&word, with: ""))
      } else {
        word.append(character)
      }
    }
    if quote != nil { warnings.append("a quote in parameter_overrides is not closed, so all that follows it is one value; close it") }
    return (words + [word]).filter { !$0.isEmpty }
  }

  /// The SAM CLI ends a value at its closing quote, and goes on at the next space or `ParameterKey`.
  private mutating func skipSeparator(in rest: inout Substring) {
    rest = rest.drop { $0 == "," }
    guard rest.first?.isWhitespace == false, !rest.hasPrefix("ParameterKey=") else { return }
    rest = rest.drop { !$0.isWhitespace }
    warnings.append("text after a closing quote in parameter_overrides is ignored, as in the SAM CLI; separate parameters with spaces")
  }
}
