// The command-line options that `tidegate dev`, `tidegate invoke` and `tidegate build` share.
import APIModel
import CloudFormation
import Config
import Foundation
import Functions
import Node
import Runtime

/// Values and settings that complete a template or a document when there is no configuration file.
public struct ProjectOptions: Codable, Equatable, Sendable {
  public var parameters: [String: String] = [:]
  public var values: [String: String] = [:]
  /// By a function's logical id.
  public var code: [String: String] = [:]
  /// By a function's logical id: a shell command.
  public var commands: [String: String] = [:]
  /// Set for every function, whatever the template says.
  public var environment: [String: String] = [:]
  /// From the `.env` files beside a Compose file. Its services read them like the shell's variables.
  public var composeVariables: [String: String] = [:]
  public var variablesFile: String?
  public var givenRegion: String?
  /// The environment of samconfig.toml.
  public var configurationEnvironment: String?
  /// Templates besides those that are found.
  public var resourceFiles: [String] = []
  public var awsEndpoint: String?
  public var callsAWS: Bool = false
  /// Whether the section `local_invoke` of samconfig.toml applies.
  public var isInvocation: Bool = false
  /// Whether a `serverless.ts` that fails without a file gets the project's sample of that file.
  public var takesSamples: Bool = false
  /// By the absolute path of a `serverless.ts`: the folder with its result.
  public var evaluations: [String: String] = [:]

  public var region: String { givenRegion ?? "us-east-1" }

  public init() {}

  /// The Serverless Framework's files, in its own order.
  public static let serviceFiles: [String] = ([".yml", ".yaml", ".json"] + TemplateFile.programSuffixes).map { "serverless" + $0 }
  public static let composeFiles: [String] = serviceFiles.map { $0.replacing("serverless", with: "serverless-compose") }
  public static let documentFiles: [String] = ["openapi.yaml", "openapi.yml", "openapi.json", "swagger.yaml", "swagger.json"]

  /// The files that are looked for in the current folder when none is named. A document beside a project only describes it.
  public static let conventionalFiles: [String] = [
    ["template.yaml", "template.yml", "template.json", "cdk.out", ".serverless/cloudformation-template-update-stack.json"],
    serviceFiles.filter { !TemplateFile.isProgram($0) }, FrameworkProject.markers.map(\.name), composeFiles,
    serviceFiles.filter(TemplateFile.isProgram), documentFiles, ["serverless.template"],
  ].flatMap { (names: [String]) in names }

  public static var conventionalFile: String? {
    conventionalFiles.first { isProjectFile($0) && !onlyAccompaniesFramework($0) && !isPartialPackage($0) }
  }

  /// Whether it is saved output of `serverless package` that is malformed or lacks a zip file, beside its source.
  private static func isPartialPackage(_ path: String) -> Bool {
    guard path.hasPrefix(".serverless/"), serviceFiles.contains(where: isProjectFile) else { return false }
    let keys: [Substring] = (BuildFiles.text(path) ?? "").split(separator: "\"").filter {
      $0.hasPrefix("serverless/") && $0.hasSuffix(".zip")
    }
    let isTemplate: Bool = (try? BuildFiles.document(path))?["Resources"] != .none
    return !isTemplate || keys.contains { !BuildFiles.exists(".serverless/" + BuildFiles.name(String($0))) }
  }

  /// Whether a template beside a framework's project has only data resources, or is saved output of the CDK that cannot be served.
  private static func onlyAccompaniesFramework(_ path: String) -> Bool {
    guard path.hasPrefix("template.") || path == "cdk.out", FrameworkProject.markers.contains(where: { BuildFiles.exists($0.name) }) else {
      return false
    }
    if path == "cdk.out", (try? TemplateFile.locate(path)) == nil { return true }
    var isServable: Bool = false
    for file in (try? TemplateFile.all(at: path)) ?? [] {
      guard let resources = try? BuildFiles.document(file)[at: "Resources"].members else { return false }
      let assets: [String] = resources.compactMap { $0.value[at: "Metadata"][at: "aws:asset:path"].stringValue }
      let folder: String = BuildFiles.parent(BuildFiles.absolute(file))
      if assets.contains(where: { UnpackagedSource.isAbsent(BuildFiles.absolute($0, in: folder)) }) { return true }
      if JSONValue.object(resources).text().range(of: "::(Function|Api|HttpApi|Application|Stack)", options: .regularExpression) != nil {
        isServable = true
      }
    }
    return !isServable
  }

  /// Whether a file with a conventional name exists and is what that name suggests.
  public static func isProjectFile(_ path: String) -> Bool {
    TemplateFile.isProgram(path) ? ServerlessProgram.looksLikeConfiguration(path) : BuildFiles.exists(path)
  }

  public func document(_ file: String) throws(DefinitionFileFault) -> DefinitionDocument {
    try TemplateFile.document(file, build: evaluations[BuildFiles.absolute(file)])
  }

  /// For the `--value` options that no stack reads. What a project's own programs read is not known.
  /// - Parameter isReadElsewhere: whether a framework or a Compose file may read a name.
  public func warningsAboutValues(in stacks: [StackDefinition], isReadElsewhere: (String) -> Bool = { _ in false }) -> [String] {
    let runsPrograms: Bool = !evaluations.isEmpty || stacks.contains { !$0.inventory.programVariables.isEmpty }
    let checked: [String: String] = values.filter { name, _ in !(runsPrograms && name.hasPrefix("env:")) && !isReadElsewhere(name) }
    return StackDefinition.warnings(about: checked, in: stacks).map { "warning: " + $0 }
  }

  public func stack(template: String) -> Configuration.Stack {
    let absolute: String = URL(fileURLWithPath: template).standardizedFileURL.path
    var stack = Configuration.Stack(name: Configuration.Stack.defaultName(forTemplate: absolute), template: template)
    (stack.parameters, stack.values) = (parameters, values)
    stack.build = evaluations[BuildFiles.absolute(template)]
    if let service = service(in: template) {
      stack.name = Configuration.Stack.plainName(service.stackName)
      stack.values.merge(service.values) { given, _ in given }
    }
    for (id, path) in code { stack.functions[id, default: .init()].code = path }
    // A function has Lambda's PATH, which lacks the programs of version managers.
    let search: String = ProcessInfo.processInfo.environment["PATH"].map { "PATH=\(ExternalCommand.quoted($0)):$PATH; " } ?? ""
    for (id, command) in commands { stack.functions[id, default: .init()].command = ["/bin/sh", "-c", search + command] }
    return stack
  }
}

extension ProjectOptions {
  /// Nil unless the file is a `serverless.yml`. Its `${env:NAME}` reads this shell's variables and those of `--env`.
  public func service(in file: String) -> ServerlessSummary? {
    let mayBeService: Bool =
      TemplateFile.isProgram(file) || Data((try? DefinitionFile.bytes(of: file)) ?? []).range(of: Data("provider".utf8)) != nil
    guard mayBeService, let document = try? document(file) else { return nil }
    return service(document)
  }

  public func service(_ document: DefinitionDocument) -> ServerlessSummary? {
    var inputs: TemplateInputs = TemplateInputs(stackName: "service")
    (inputs.region, inputs.parameters, inputs.values) = (region, parameters, values)
    inputs.environment = composeVariables.merging(ProcessInfo.processInfo.environment) { $1 }.merging(environment) { $1 }
    return ServerlessSummary(document, inputs: inputs)
  }
}
