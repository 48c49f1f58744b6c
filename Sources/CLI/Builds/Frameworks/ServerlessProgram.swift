// Evaluates a configuration of the Serverless Framework that is a program, such as `serverless.ts`.
import CPrograms
import CloudFormation
import Foundation
import Functions
import Node
import Runtime

/// The result is a build folder without functions, from which `TemplateFile.document` reads the configuration.
public struct ServerlessProgram {
  /// What Programs/serverless-loader.cjs has seen.
  private struct Report: Decodable {
    var files: [String]
    let variables: [String]
    let unset: [String]
    let absent: [String]
    let warnings: [String]
    let failure: String?
    let needsPackages: Bool
    /// Whether a variable's program ran, but has no value for the key.
    let lacksKey: Bool

    init(in folder: String) throws {
      guard let text = BuildFiles.text(folder + "/report.json") else { throw FunctionError("it ended without a result") }
      self = try JSONDecoder().decode(Report.self, from: Data(text.utf8))
    }

    var advice: String? {
      let names: String = unset.prefix(20).map { Shown.text($0) }.joined(separator: ", ")
      let offline: String = unset.contains("IS_OFFLINE") ? "; for its serverless-offline settings, pass --value env:IS_OFFLINE=true" : ""
      return unset.isEmpty ? nil : "reads variables that are not set: \(names); set one with --value env:NAME=VALUE" + offline
    }

    /// Task runners such as Nx load a `.env` that the program itself does not read.
    func dotEnvAdvice(above folder: String) -> String? {
      for file in BuildFiles.ancestors(of: folder).map({ $0 + "/.env" }) where !files.contains(file) {
        let text: String = "\n" + (BuildFiles.text(file) ?? "").replacing("\r\n", with: "\n")
        guard let name = unset.last(where: { text.contains("\n\($0)=") }) else { continue }
        return "\(BuildFiles.shown(file)) has \(name), but the program does not load that file, so export its variables in your shell"
      }
      return nil
    }

    /// A file that the failed program looked for, and of which the project has only a sample.
    var sampledFile: (absent: String, sample: String)? {
      guard let failure else { return nil }
      for file in files.reversed() {
        let mayBeCause: Bool = failure.contains(file) || (lacksKey || !unset.isEmpty) && BuildFiles.name(file).contains(".env")
        guard mayBeCause else { continue }
        guard let sample = SampleFiles.sample(of: file), BuildFiles.parent(sample) == BuildFiles.parent(file) else { continue }
        if BuildFiles.isFolder(sample) { continue }
        return (file, sample)
      }
      return nil
    }

    var sampleAdvice: String? {
      guard let (absent, sample) = sampledFile else { return nil }
      let copy: ExternalCommand = ExternalCommand(["cp", BuildFiles.shown(sample), BuildFiles.shown(absent)])
      let hasComments: Bool = absent.hasSuffix(".json") && BuildFiles.text(sample)?.contains(" //") == true
      return "to start from the project's sample, run `\(copy)`" + (hasComments ? " and remove its comments" : "")
    }
  }

  private static let scripts: [String: String] = [
    "serverless-loader.cjs": String(cString: tg_program_serverless_loader),
    "serverless-files.cjs": String(cString: tg_program_serverless_files),
    "serverless-service.cjs": String(cString: tg_program_serverless_service),
    "serverless-variable.cjs": String(cString: tg_program_serverless_variable),
  ]
  private static let timeoutSeconds: Int = 120
  private static let samplesMax: Int = 4

  /// Absolute.
  let file: String
  let options: ProjectOptions
  let context: BuildContext
  /// The arguments of `evaluateVariable` in Programs/serverless-variable.cjs, as JSON. Nil for a whole configuration.
  var request: String?

  private var folder: String { BuildFiles.parent(file) }

  /// Many projects have a `serverless.ts` that is a function's handler. Such a file is run only if the user names it.
  public static func looksLikeConfiguration(_ file: String) -> Bool {
    guard let text = BuildFiles.text(file) else { return false }
    func has(_ pattern: String) -> Bool { text.range(of: pattern, options: .regularExpression) != nil }
    let exportsOnlyTypes: Bool = has("export (type|interface) ") && !has("export(?! (type|interface) )")
    let exportsOnlyHandler: Bool = has(#"export (const|(async )?function) handler\b"#) && !has(#"export default|export ?=|exports ?="#)
    if exportsOnlyTypes || exportsOnlyHandler { return false }
    if BuildFiles.name(file).hasPrefix("serverless-compose.") || has("@serverless/typescript|serverless/aws") { return true }
    // The configuration itself may be in another file.
    if has(#"(?i)(module\.exports ?=|export default|export ?\{) ?serverless_?config(uration)?\b"#) { return true }
    let hasOneImport: Bool = text.ranges(of: "from ").count + text.ranges(of: "(").count == 1
    if hasOneImport, has(#"(from |require\()["']\.[^"']*(?i:config|serverless)"#), has("export"), !has("handler") { return true }
    if has(#"export (\*|\{ ?default ?\}) from ["']\.[^"']*(?i:config|serverless)"#), !has("handler") { return true }
    return ["service", "provider", "functions", "resources"].count { has(#"\b\#($0)["']?\s*[:,}]"#) } >= 2
  }

  /// Runs the program, unless no file or variable that it read the last time has changed.
  func evaluate() throws(FunctionError) -> String {
    let identity: [String] =
      [file, JSONValue(texts: variables).text(), request ?? ""] + ServerlessProgram.scripts.values.sorted() + arguments
      + (options.takesSamples ? ["samples"] : [])
    do {
      let output: String = try context.result(
        of: identity, inputs: [file, folder + "/tsconfig.json", folder + "/package.json"], build: fill)
      for warning in try Report(in: output).warnings {
        context.noteAtOnce(TerminalText.singleLine("warning: \(BuildFiles.shown(file)): \(warning.prefix(1_000))"))
      }
      return output
    } catch { throw FunctionError("cannot evaluate \(BuildFiles.shown(file)): \(error)") }
  }

  /// - Returns: the inputs of the result.
  private func fill(_ output: String) throws -> [String] {
    guard !ExternalCommand.locate("node").isEmpty else { throw FunctionError("`node` is not on PATH; install Node.js") }
    guard BuildFiles.exists(file) else { throw FunctionError("it does not exist; restore it, or start again to do without it") }
    // The result may have secrets from the environment.
    chmod(output, 0o700)
    if let request { try BuildFiles.write(request, to: output + "/variable.json") }
    context.progress("Evaluating \(BuildFiles.shown(file)) with Node.js")
    var report: Report = try runWithPackages(into: output, samples: [:])
    context.inputs.formUnion(report.files)
    if options.takesSamples { report = try runWithSamples(into: output, after: report) ?? report }
    if let failure = report.failure {
      // The fix may be a file that does not exist yet.
      context.inputs.insert(folder)
      if report.needsPackages { context.notices.forEach(context.progress) }
      let steps: [String?] =
        report.needsPackages ? [] : [report.advice.map { "it " + $0 }, report.dotEnvAdvice(above: folder), report.sampleAdvice]
      let parts: [String] = [String(failure.prefix(1_000))] + steps.compactMap { $0 }
      throw FunctionError(TerminalText.singleLine(parts.joined(separator: "; ")))
    }
    if let advice = report.advice {
      context.progress("  It " + advice + (report.dotEnvAdvice(above: folder).map { "; " + $0 } ?? ""))
    }
    try BuildFiles.write(BuildManifest().text, to: output + "/" + BuildManifest.fileName)
    let inputs: [String] = report.files + report.variables.map { BuildContext.variablePrefix + $0 }
    guard !report.absent.isEmpty, let session = context.sessionFolder else { return inputs }
    let absent: String = Shown.text(report.absent.joined(separator: ", "))
    context.progress("warning: \(BuildFiles.shown(file)) was evaluated without the packages \(absent)")
    // This folder ends with the command, so the next one tries the installation again.
    return inputs + [session + "/failures"]
  }

  /// Nil unless the program succeeds with samples in place of the files that it lacks.
  private func runWithSamples(into output: String, after failed: Report) throws -> Report? {
    var report: Report = failed
    var samples: [String: String] = [:]
    while let (absent, sample) = report.sampledFile, samples[absent] == nil, samples.count < ServerlessProgram.samplesMax {
      samples[absent] = sample
      report = try runWithPackages(into: output, samples: samples)
      context.inputs.formUnion(report.files)
    }
    guard let failure = report.failure else { return report }
    if !samples.isEmpty { context.progress(TerminalText.singleLine("warning: it also fails with samples: \(failure.prefix(1_000))")) }
    return nil
  }

  /// Packages are installed only if the program fails without them.
  private func runWithPackages(into output: String, samples: [String: String]) throws -> Report {
    try BuildFiles.write(JSONValue(texts: samples).text(), to: output + "/samples.json")
    let report: Report = try run(into: output, modules: [])
    guard report.needsPackages else { return report }
    let modules: [String] = try installPackages()
    let allowsAbsent: Bool = modules.isEmpty && !context.isProduction && !context.notices.isEmpty
    return try run(into: output, modules: modules, members: workspaceMembers, allowsAbsent: allowsAbsent)
  }

  /// The folders of the packages in the nearest workspace, by name.
  private var workspaceMembers: [String: String] {
    for root in BuildFiles.ancestors(of: folder) {
      if let workspace = try? NodeWorkspace(root: root) { return workspace.folders.mapValues { root + $0 } }
    }
    return [:]
  }

  private func run(into output: String, modules: [String], members: [String: String]? = nil, allowsAbsent: Bool = false) throws -> Report {
    let script: String = output + "/serverless-loader.cjs"
    for (name, text) in ServerlessProgram.scripts { try BuildFiles.write(text, to: "\(output)/\(name)") }
    var command: ExternalCommand = ExternalCommand(
      ["node", "--enable-source-maps", script, file, output, esbuild(in: modules) ?? ""] + arguments, in: folder, adding: variables)
    if !modules.isEmpty { command.environment["NODE_PATH"] = modules.joined(separator: ":") }
    if withholdsCredentials { for name in ["AWS_PROFILE", "AWS_SESSION_TOKEN"] { command.environment[name] = nil } }
    command.environment["TIDEGATE_PACKAGES_FAILED"] = allowsAbsent ? "1" : nil
    command.environment["TIDEGATE_WORKSPACE"] = members.map { JSONValue(texts: $0).text() }
    command.timeoutSeconds = ServerlessProgram.timeoutSeconds
    try command.run { context.progress("  " + $0) }
    var report: Report = try Report(in: output)
    // Packages such as yargs list each folder up to the root. As inputs, those would be searched and watched with all their content.
    report.files.removeAll { path in path == "/" || [script, context.root].contains { $0.hasPrefix(path + "/") } }
    return report
  }

  private func esbuild(in modules: [String]) -> String? {
    ExternalCommand.locate("esbuild").first
      ?? (modules + NodePackage.searchPath(from: folder)).map { $0 + "/.bin/esbuild" }.first(where: BuildFiles.exists)
  }

  /// - Returns: `node_modules` folders.
  private func installPackages() throws -> [String] {
    let builder: NodeBuilder = NodeBuilder(recipe: BuildRecipe(logicalID: "", file: file), context: context)
    let modules: [String] = try builder.packages(in: BuildFiles.folders(from: folder, upTo: context.root), withDevelopment: true)
    guard esbuild(in: modules) == nil else { return modules }
    return try modules + (context.tolerating { [try builder.install(["esbuild@0"])] } ?? [])
  }

  /// Programs look for the framework's options in `process.argv`.
  private var arguments: [String] { options.parameters.sorted(by: <).flatMap { ["--" + $0.key, $0.value] } }

  private var withholdsCredentials: Bool { !context.isProduction && AWSTarget(options) != .aws }

  private var variables: [String: String] {
    var result: [String: String] = withholdsCredentials ? LocalAWS.testKeys : [:]
    result.merge(ServerlessProgram.withoutCredentials(options.composeVariables)) { $1 }
    result.merge(options.environment) { $1 }
    result["TIDEGATE_DEVELOPMENT"] = context.isProduction ? "" : "1"
    for (name, value) in options.values where name.hasPrefix("env:") { result[String(name.trimmingPrefix("env:"))] = value }
    return result
  }

  fileprivate static func withoutCredentials(_ variables: [String: String]) -> [String: String] {
    variables.filter { !$0.key.hasPrefix("AWS_") || $0.key.hasSuffix("REGION") }
  }
}

extension ProjectOptions {
  /// Evaluates those of the files that are programs. Call it before they are read.
  public mutating func evaluatePrograms(_ files: [String], in context: BuildContext) throws(FunctionError) {
    for file in files.filter(TemplateFile.isProgram).map({ BuildFiles.absolute($0) }) {
      let output: String = try ServerlessProgram(file: file, options: self, context: context).evaluate()
      evaluations[file] = output
    }
  }

  /// The JSON value of a variable such as `file(settings.js):key`. Nil for any other variable, and for an absent file.
  public func evaluate(variable: String, of service: String, in context: BuildContext) throws(FunctionError) -> String? {
    let parts: [String] = variable.components(separatedBy: ["(", ")"])
    guard parts.count == 3, parts[0] == "file", TemplateFile.isProgram(parts[1]) else { return nil }
    let folder: String = BuildFiles.parent(BuildFiles.absolute(service))
    let file: String = BuildFiles.absolute(parts[1], in: folder)
    context.inputs.insert(file)
    guard BuildFiles.exists(file) else { return nil }
    var options: ProjectOptions = self
    let summary: ServerlessSummary? = self.service(in: service)
    // Credentials in `environment` would count as the user's choice to call AWS.
    options.environment.merge(ServerlessProgram.withoutCredentials(summary?.dotEnv ?? [:])) { given, _ in given }
    let settings: [JSONMember] = (summary?.resolved.members ?? []).filter { ["service", "provider", "custom"].contains($0.name) }
    let request: JSONValue = [.string(folder), .string(parts[2]), JSONValue(texts: parameters), .object(settings)]
    let program: ServerlessProgram = ServerlessProgram(file: file, options: options, context: context, request: request.text())
    return BuildFiles.text(try program.evaluate() + "/" + TemplateFile.evaluatedName)
  }

  /// Copies the result of a program into the build folder of its stack. Does nothing for another template.
  public func copyEvaluation(of file: String, to build: String) throws(FunctionError) {
    let name: String = "/" + TemplateFile.evaluatedName
    guard let folder = evaluations[BuildFiles.absolute(file)], let text = BuildFiles.text(folder + name) else { return }
    try BuildFiles.write(text, to: build + name)
  }
}
