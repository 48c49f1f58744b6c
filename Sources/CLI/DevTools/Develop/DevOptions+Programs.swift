// Evaluates the configurations that are programs, such as `serverless.ts`, and decides which of them are served.
import Builds
import CloudFormation
import Commands
import Config
import Foundation
import Functions
import Node
import Runtime

extension DevOptions {
  /// Replaces a Compose file with its services, and evaluates each configuration that is a program.
  mutating func resolvePrograms() throws(FunctionError) {
    let main: String = file ?? ""
    let isCompose: Bool = ProjectOptions.composeFiles.contains(BuildFiles.name(main))
    guard isCompose || ([main] + siblings).contains(where: TemplateFile.isProgram) else { return }
    guard let folder = TemporaryFolder(prefix: "tidegate-evaluate") else { throw FunctionError("cannot create a temporary folder") }
    defer { withExtendedLifetime(folder) {} }
    let context: BuildContext = BuildContext(root: BuildFiles.absolute("."), sessionFolder: folder.path) { NodeCommands.complain($0) }
    // `--stage` is meant for the other application, which may have no such parameter.
    if !hasAddedPrograms { project.parameters["stage"] = project.parameters["stage"] ?? stage }
    if isCompose {
      let own: BuildContext = BuildContext(root: BuildFiles.absolute("."), sessionFolder: folder.path) { NodeCommands.complain($0) }
      // A misspelled key may explain a failed start.
      defer { own.notices.forEach { NodeCommands.complain($0) } }
      try readServices(of: main, in: own)
      printedComposeWarnings = own.notices
    }
    var usable: [String] = []
    var failures: [String] = []
    for each in [file ?? ""] + siblings {
      do {
        try project.evaluatePrograms([each], in: context)
        usable.append(each)
      } catch {
        if isCompose || project.resourceFiles.contains(each) { throw error }
        failures.append(error.description)
      }
    }
    failures += removeUnfitPrograms(from: &usable)
    optionalPrograms.removeAll { !usable.contains($0) }
    if failures.isEmpty && context.notices.isEmpty { return }
    // A service with only tables or queues would be refused, and that error would hide the cause.
    let servesNothing: Bool = usable.filter { !project.resourceFiles.contains($0) }.allSatisfy {
      (try? ProjectStack($0, options: project)).map { $0.definition.apis.isEmpty && $0.definition.functions.isEmpty } ?? false
    }
    // Otherwise, `dev` prints these with its routes.
    if project.isInvocation || servesNothing && failures.isEmpty { context.notices.forEach { NodeCommands.complain($0) } }
    guard !failures.isEmpty else { return }
    if servesNothing { throw FunctionError(failures.joined(separator: "\n")) }
    for failure in failures { NodeCommands.complain("warning: one application is not served until you start again: \(failure)") }
    file = usable.first
    siblings = Array(usable.dropFirst())
  }

  /// Sets `services`, `file` and `siblings` from the current contents of a Compose file and of the `.env` files beside it.
  mutating func readServices(of composeFile: String, in context: BuildContext) throws(FunctionError) {
    let path: String = BuildFiles.absolute(composeFile)
    let variableFiles: [String] = [".env", ".env." + (project.parameters["stage"] ?? "dev")].map { BuildFiles.parent(path) + "/" + $0 }
    context.inputs.formUnion([path] + variableFiles)
    // Earlier values would win over those in the files.
    project.composeVariables = [:]
    try project.evaluatePrograms([composeFile], in: context)
    do { services = try ComposedService.all(in: composeFile, options: project, context: context) } catch { throw FunctionError("\(error)") }
    project.composeVariables = ComposedService.variables(besides: composeFile, options: project)
    file = services[0].file
    siblings = services.dropFirst().map(\.file) + project.resourceFiles
  }

  /// Whether the files that were read again would give the stacks the same settings.
  func hasSameReadings(as other: DevOptions) -> Bool {
    project.evaluations == other.project.evaluations && project.composeVariables == other.project.composeVariables
      && services == other.services
  }

  /// Whether programs were added to an application that the user has not asked to combine with them.
  var hasAddedPrograms: Bool { !servesAll && !optionalPrograms.isEmpty && !TemplateFile.isProgram(file ?? "") }

  mutating func removeAddedPrograms() {
    for program in optionalPrograms {
      NodeCommands.complain("warning: starting again without \(Shown.text(program)); \(DevOptions.stepToServe(program))")
    }
    siblings.removeAll(where: optionalPrograms.contains)
    optionalPrograms = []
  }

  /// - Parameter failure: why the framework's project beside the programs cannot be served.
  mutating func serveOnlyPrograms(after failure: FunctionError) {
    NodeCommands.complain("warning: one application is not served until you start again: \(failure)")
    file = optionalPrograms[0]
    siblings = optionalPrograms.dropFirst() + project.resourceFiles
  }

  /// - Returns: the reason for each optional program that was removed.
  private func removeUnfitPrograms(from files: inout [String]) -> [String] {
    let others: [String] = hasAddedPrograms ? files.filter { !optionalPrograms.contains($0) } : []
    // An option may be meant for another application.
    var common: ProjectOptions = project
    common.values.merge(project.parameters) { $1 }
    common.parameters = project.parameters.filter { $0.key == "stage" }
    common.code = [:]
    common.commands = [:]
    let first: [ProjectStack] = others.compactMap { try? ProjectStack($0, options: common) }
    var reasons: [String] = []
    for program in files.filter(optionalPrograms.contains) {
      guard let stack = try? ProjectStack(program, options: common) else { continue }
      var obstacles: [String] = stack.definition.findings.filter(\.stopsDevelopment).map(\.commandLineDescription)
      if obstacles.isEmpty, let shared = DevOptions.ambiguity(of: stack, besides: first) {
        obstacles = ["\(Shown.text(program)): another application also has \(shared); \(DevOptions.stepToServe(program))"]
      }
      if !obstacles.isEmpty { files.removeAll { $0 == program } }
      reasons += obstacles
    }
    return reasons
  }

  /// What would make a command that works with these stacks alone, such as `tidegate token`, ambiguous.
  private static func ambiguity(of added: ProjectStack, besides stacks: [ProjectStack]) -> String? {
    let names: Set<String> = Set(stacks.flatMap(\.functionNames))
    if let name = added.functionNames.first(where: names.contains) { return "the function \(Shown.text(name))" }
    return stacks.contains(where: \.takesTokens) && added.takesTokens ? "a user pool or a JWT authorizer" : nil
  }

  private static func stepToServe(_ program: String) -> String { "`tidegate dev \(ExternalCommand([program]))` serves it" }
}
