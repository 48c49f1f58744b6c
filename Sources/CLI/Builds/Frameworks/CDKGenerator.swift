// Synthesizes a CDK application as the `cdk` command would, without that command and without Docker.
import APIModel
import Config
import Foundation
import Functions
import Runtime

struct CDKGenerator {
  /// The context that makes assets stay where they are, unbundled, and the templates name them.
  private static let fixedContext: JSONValue = [
    "aws:cdk:bundling-stacks": [], "aws:cdk:disable-asset-staging": true, "aws:cdk:enable-asset-metadata": true,
    "aws:cdk:disable-stack-trace": true,
    // Weak references use Fn::GetStackOutput, and stacks are joined by their exports.
    "@aws-cdk/core:defaultCrossStackReferences": "strong",
  ]

  /// A command that precedes a Python application, as in `make layer && python3 app.py`.
  private static let packagingStep: String = #"^(make|pip3?|poetry|pipenv|uv|docker|(ba)?sh|\S+\.sh)( [^"';|(]*)?$"#
  private static let variablesFile: String = #"^(?!.*(prod|stag))(\w*\.)?env([._-](dev|example|sample|template))?$"#

  let project: FrameworkProject
  let output: String

  /// The files that the application has read.
  private var read: [String] { Set((BuildFiles.text(output + "/files-read") ?? "").split(separator: "\n").map(String.init)).sorted() }

  func run(_ tools: inout FrameworkTools) throws -> GeneratedProject {
    let settings: JSONValue = try BuildFiles.document(project.file)
    guard let written = settings["app"]?.stringValue else { throw FunctionError("\(BuildFiles.shown(project.file)) has no `app` command") }
    guard !ExternalCommand.locate("node").isEmpty else { throw FunctionError("the CDK needs Node.js; install it (apt-get install nodejs)") }
    var steps: [String] = written.components(separatedBy: " && ")
    // `prepare` activates the environment, which a fresh clone lacks.
    if steps.count > 1, steps[0].hasSuffix("activate") { steps.removeFirst() }
    var builds: [String] = [settings["build"]?.stringValue].compactMap { $0 }
    while steps.count > 1, written.contains(".py"), steps[0].range(of: CDKGenerator.packagingStep, options: .regularExpression) != nil {
      builds.append(steps.removeFirst())
    }
    let app: String = try prepare(steps.joined(separator: " && "), &tools)
    for build in builds {
      // It often only packages the functions, with a tool that this machine lacks. A compiler's failure must not serve old output.
      do { try tools.run(["/bin/sh", "-c", build]) } catch  where app.contains("python") {
        tools.context.note("warning: \(error); the application is synthesized without that step")
      }
    }
    var result: GeneratedProject
    do {
      result = try synthesizeAddingSettings(app, context: context(settings), &tools)
    } catch {
      tools.context.inputs.insert(project.folder)
      throw error
    }
    // The hooks cannot see what these languages compile.
    let compiled: [String] = try BuildFiles.list(project.folder, skipping: BuildContext.generatedNames.union(["obj", "target"])).entries
      .map { "\(project.folder)/\($0.path)" }.filter { path in
        [("mvn", ".java"), ("gradle", ".java"), ("dotnet", ".cs"), ("go run", ".go")].contains { app.contains($0) && path.hasSuffix($1) }
      }
    let sources: [String] = read.filter { !$0.hasPrefix(tools.context.cache.folder + "/") } + compiled
    result.inputs = sources + FrameworkTools.variables(in: sources) + [project.folder + "/cdk.context.json", project.folder + "/.env"]
    return result
  }

  private func synthesize(_ app: String, context: JSONValue, _ tools: inout FrameworkTools) throws -> GeneratedProject {
    let environment: [String: String] = tools.environment
    defer { tools.environment = environment }
    try configure(&tools, context: context)
    try tools.run(["/bin/sh", "-c", app])
    return try CDKAssembly(folder: output).project(choice: project.settings["cdk:stack"])
  }

  /// After each failure, adds the settings that the project documents, and local values for those that the failure names.
  private func synthesizeAddingSettings(_ app: String, context: JSONValue, _ tools: inout FrameworkTools) throws -> GeneratedProject {
    var values: JSONValue = context
    var assumed: [String] = []
    var list: String { assumed.sorted().joined(separator: ", ") }
    while true {
      do {
        var result: GeneratedProject = try synthesize(app, context: values, &tools)
        if assumed.isEmpty { return result }
        result.notices.append("warning: the application lacks settings, so it gets \(list); pass or export other values to change that")
        return result
      } catch  where tools.lastFailure?.absentModule == nil {
        if tools.lastFailure?.exception?.contains("got an unexpected keyword argument") == true { throw error }
        if "\(error)".contains("dummy-value-for-"), tools.environment.updateValue("1", forKey: "TIDEGATE_DEFERS_LOOKUPS") == nil {
          tools.context.progress("Trying again, with SSM parameters read after the synthesis")
          continue
        }
        let stored: [String: String] = project.takesSamples ? storedVariables(readBy: read, tools) : [:]
        // An application may create the stack with its API only for a stage that the context names.
        let lacksStack: Bool = "\(error)".hasSuffix(CDKAssembly.absenceStep)
        let keys: [String] = lacksStack ? ToolFailure.contextKeys(in: read) : tools.lastFailure?.contextKeys ?? []
        // An unset variable is no reason to replace the application's default stage with production.
        let keepsDefault: Bool = tools.lastFailure?.lacksVariable == true
        let documented: [(String, String)] = (documentedContext(in: tools.context) + sampledContext).filter { key, value in
          !(keepsDefault && ["prod", "production"].contains(value.lowercased()) && ToolFailure.hasDefault(forContext: key, in: read))
        }
        var added: [String: String] = [:]
        var variables: [String: String] = [:]
        // Placeholders come last, because one for an optional setting changes the application.
        let mayInvent: Bool = project.takesSamples && stored.isEmpty
        let named: [String] = keys.filter { tools.lastFailure?.exception?.contains($0) == true }
        let attempts: [(hasPlaceholders: Bool, keys: [String])] = [
          (false, keys), (mayInvent, named.isEmpty ? keys : named), (mayInvent, keys),
        ]
        for (hasPlaceholders, keys) in attempts where added.isEmpty && variables.isEmpty {
          let local: DeploymentSettings = DeploymentSettings(project: project, hasPlaceholders: hasPlaceholders)
          added = local.values(for: keys).merging(documented) { $1 }.filter { values[at: $0.key] == .null }
          variables = local.values(for: tools.lastFailure?.suspectedVariables ?? []).filter { tools.environment[$0.key] == nil }
        }
        if added.isEmpty, variables.isEmpty, stored.isEmpty {
          let options: String = keys.map { " --value context:\($0)=..." }.joined()
          throw lacksStack && !options.isEmpty ? FunctionError("\(error); if the stacks depend on context, pass\(options)") : error
        }
        assumed += added.map { "--value context:\($0)=\($1)" } + variables.map { "\($0)=\($1)" }
        assumed += stored.keys.filter { variables[$0] == nil }.map { $0 + " from its env file" }
        tools.context.progress("Trying again with \(list)")
        tools.environment.merge(stored.merging(variables) { $1 }) { $1 }
        values = .object(values.members.filter { added[$0.name] == nil } + JSONValue(texts: added).members)
      }
    }
  }

  /// The plain values of unset variables in the files that a deployment script would export, or in their samples.
  private func storedVariables(readBy sources: [String], _ tools: FrameworkTools) -> [String: String] {
    let code: String = sources.filter { $0.hasSuffix(".py") }.compactMap(BuildFiles.text).joined().replacing("'", with: "\"")
    let files: [String] = BuildFiles.folders(from: project.folder, upTo: tools.context.root).flatMap { folder in
      BuildFiles.names(in: folder).filter { $0.range(of: CDKGenerator.variablesFile, options: .regularExpression) != nil }.sorted()
        .map { "\(folder)/\($0)" }.filter(BuildFiles.isFile)
    }
    tools.context.inputs.formUnion(files)
    var values: [String: String] = [:]
    for line in files.compactMap(BuildFiles.text).flatMap({ $0.components(separatedBy: .newlines) }) {
      let plain: String = String(line.components(separatedBy: " #")[0].trimmingPrefix("export ").filter { !"\"'".contains($0) })
      guard plain.range(of: #"^(?!AWS_|CDK_DEFAULT_)\w+=[^\s$=]+\s*$"#, options: .regularExpression) != nil else { continue }
      let pair: [String] = plain.trimmingCharacters(in: .whitespaces).components(separatedBy: "=")
      // The code's own default may be what turns a protection on.
      guard code.range(of: #"(getenv|environ\.get)\(\s*"\#(pair[0])",\s*"[^"]"#, options: .regularExpression) == nil else { continue }
      if code.contains("\"\(pair[0])\""), tools.environment[pair[0]] == nil, values[pair[0]] == nil { values[pair[0]] = pair[1] }
    }
    return values
  }

  /// The texts in the sample of an absent `cdk.context.json`.
  private var sampledContext: [(String, String)] {
    guard project.takesSamples, let sample = SampleFiles.sample(of: project.folder + "/cdk.context.json") else { return [] }
    return ((try? BuildFiles.document(sample))?.members ?? []).compactMap { member in member.value.stringValue.map { (member.name, $0) } }
  }

  /// What the project passes to `cdk --context`. Of several values, only one for development is taken.
  private func documentedContext(in context: BuildContext) -> [(String, String)] {
    let pairs: [String] = ProjectCommands.of(context).calls(of: "cdk", "(deploy|synth)").flatMap { $0.values(of: "-c", "--context") }
      .map { $0.filter { !"\"'".contains($0) } }.filter { $0.range(of: #"^[\w:.-]+=[\w@.-]+$"#, options: .regularExpression) != nil }
    let all: [[String]] = Set(pairs).sorted().map { $0.components(separatedBy: "=") }
    return all.filter { pair in ["dev", "development"].contains(pair[1].lowercased()) || all.count(where: { $0[0] == pair[0] }) == 1 }
      .map { ($0[0], $0[1]) }
  }

  /// Installs what the application imports.
  /// - Returns: its command without the launchers that would install those packages again, inside the project.
  private func prepare(_ app: String, _ tools: inout FrameworkTools) throws -> String {
    guard app.contains("python") || app.contains(".py") else {
      let folders: [String] = BuildFiles.folders(from: project.folder, upTo: tools.context.root)
      let package: NodePackage? = try NodePackage(firstOf: folders, context: tools.context)
      let modules: [String]
      do { modules = try package?.modules(withDevelopment: true) ?? [] } catch {
        throw FunctionError("\(error); check that the registry can be reached, or install the packages into node_modules yourself")
      }
      tools.prepend(modules, to: "NODE_PATH")
      tools.prepend(modules.map { $0 + "/.bin" }, to: "PATH")
      // TypeScript's checker does not look in NODE_PATH.
      tools.environment["TS_NODE_TRANSPILE_ONLY"] = "1"
      let command: String = modules.flatMap { BuildFiles.names(in: $0 + "/.bin") }.reduce(app) {
        $0.replacingOccurrences(of: "npx \($1) ", with: $1 + " ")
      }
      return command.hasPrefix("tsc && tsx ") ? String(command.dropFirst("tsc && ".count)) : command
    }
    var words: [String] = app.components(separatedBy: " ")
    try tools.usePython(with: "aws_cdk", from: "aws-cdk-lib", script: words.first { $0.hasSuffix(".py") })
    if words.count > 2, words[1] == "run",
      let start = words.firstIndex(where: { $0.hasPrefix("python") || $0.hasSuffix(".py") || $0 == "-m" })
    {
      words.removeFirst(start)
    }
    if words[0].hasSuffix(".py") || words[0] == "-m" {
      words.insert("python", at: 0)
    } else if words[0] == "py" || words[0].contains("python") && words[0] != "python3" && !words[0].contains("=") {
      words[0] = "python"
    }
    return words.joined(separator: " ")
  }

  private func context(_ settings: JSONValue) throws -> JSONValue {
    let stored: String = project.folder + "/cdk.context.json"
    let given: [JSONMember] = project.settings.filter { $0.key.hasPrefix("context:") }.map {
      JSONMember(String($0.dropFirst("context:".count)), .string($1))
    }
    let layers: [JSONValue?] = [
      BuildFiles.exists(stored) ? try BuildFiles.document(stored) : .none, settings["context"], .object(given), CDKGenerator.fixedContext,
    ]
    // Of members with the same name, JavaScript takes the last.
    return .object(layers.flatMap { $0?.objectValue ?? [] })
  }

  private func configure(_ tools: inout FrameworkTools, context: JSONValue) throws {
    try BuildFiles.write(CDKHooks.node, to: output + "/hooks/cdk.cjs")
    try BuildFiles.write(CDKHooks.python, to: output + "/hooks/sitecustomize.py")
    try BuildFiles.write(context.text(), to: output + "/context.json")
    tools.prepend([output + "/hooks"], to: "PYTHONPATH")
    if project.wrapsChalice { tools.environment["TIDEGATE_WRAPS_CHALICE"] = "1" }
    let repository: String? = BuildFiles.repository(of: project.folder)
    let variables: [String: String] = [
      "CDK_OUTDIR": output, "CDK_DEFAULT_ACCOUNT": ExecuteAPISettings().account, "CDK_DEFAULT_REGION": project.defaultRegion,
      // Linux limits one variable to 128 KiB.
      "CDK_CONTEXT_JSON": context.text().utf8.count < 100_000 ? context.text() : "{}",
      "CONTEXT_OVERFLOW_LOCATION_ENV": output + "/context.json",
      // Some constructs build their bundling image although bundling is off.
      "CDK_DOCKER": "true", "JSII_SILENCE_WARNING_DEPRECATED_NODE_VERSION": "1", "JSII_SILENCE_WARNING_UNTESTED_NODE_VERSION": "1",
      "JSII_SILENCE_WARNING_END_OF_LIFE_NODE_VERSION": "1", "JSII_DEPRECATED": "quiet",
      // Compiling the CDK's Python modules takes longer than running them.
      "PYTHONDONTWRITEBYTECODE": "", "PYTHONPYCACHEPREFIX": tools.context.cache.folder + "/bytecode",
      "TIDEGATE_PROJECT": repository ?? (project.folder.hasPrefix(tools.context.root + "/") ? tools.context.root : project.folder),
      "NODE_OPTIONS": "--require \(JSONValue.string(output + "/hooks/cdk.cjs").text()) " + (tools.environment["NODE_OPTIONS"] ?? ""),
    ]
    tools.environment.merge(variables) { $1 }
  }
}
