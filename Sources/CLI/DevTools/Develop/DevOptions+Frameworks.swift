// What `dev` and `invoke` do for a framework's project before they read its templates.
import Builds
import CloudFormation
import Commands
import Config
import Foundation
import Functions
import Node
import Runtime

extension DevOptions {
  /// A sample's secrets are public, and its resources may be a stranger's.
  var takesSamples: Bool { isLoopback && AWSTarget(project).createsResources }

  /// Replaces the marker of a CDK, Chalice, Zappa or Terraform project with its templates.
  ///
  /// The tool runs in a child process: it needs the local AWS server, which has threads, and the master process must have none.
  mutating func resolveFramework(isSearched: Bool) throws(FunctionError) {
    guard let found = FrameworkProject(marker: file ?? "", options: project) else { return }
    frameworks = [found] + siblings.compactMap { FrameworkProject(marker: $0, options: project) }.filter { $0.siblingName != nil }
    for index in frameworks.indices where frameworks.count > 1 { frameworks[index].hasSiblings = true }
    frameworks[0].takesSamples = found.kind == .cdk && takesSamples
    if isSearched, !BuildFiles.exists(found.file) { frameworks[0].sample = try DevOptions.settings(replacingThoseOf: found) }
    projectFolder = found.folder
    // They are the module's variables, and the template has none.
    if found.kind == .terraform { project.parameters = [:] }
    guard let folder = TemporaryFolder(prefix: "tidegate-generate") else { throw FunctionError("cannot create a temporary folder") }
    defer { withExtendedLifetime(folder) {} }
    try BuildFiles.attempt("read what was generated for \(BuildFiles.shown(found.file))") {
      var child: DevOptions = self
      (child.dataFolder, child.onlyGenerates) = (folder.path, true)
      if !frameworks.allSatisfy({ $0.isCurrent(in: child.frameworkContext) }) {
        let encoded: String = String(decoding: try JSONEncoder().encode(child), as: UTF8.self)
        let program: String = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        let command: ExternalCommand = ExternalCommand([program, "serve", "--development"], adding: [DevCommand.variable: encoded])
        do { try command.run { NodeCommands.complain($0) } } catch { throw FunctionError(BuildFiles.text(child.failureFile) ?? "\(error)") }
        let failures: [String?] = frameworks.indices.map { BuildFiles.text("\(child.failureFile)-\($0)") }
        for case let failure? in failures { NodeCommands.complain("warning: one application is not served: \(failure)") }
        frameworks = zip(frameworks, failures).filter { $1 == nil }.map { $0.0 }
      }
      let generated: [GeneratedProject] = try frameworks.map { try $0.lastResult() }
      if found.declaresNoData, project.resourceFiles.isEmpty, setupCommands.isEmpty, AWSTarget(project) == .local {
        project.resourceFiles = ProjectSearch(options: project, command: "").dataTemplates(for: frameworks)
        for file in project.resourceFiles { NodeCommands.complain("Creating the resources of \(ExternalCommand([file]))") }
      }
      use(generated)
      project.code = project.code.filter { generated[0].appliedCode?.contains($0.key) != true }.mapValues { BuildFiles.absolute($0) }
      // A relative path would start beside the generated template, in the cache.
      for (name, path) in project.values where name.hasPrefix("s3://") { project.values[name] = BuildFiles.absolute(path) }
      project.givenRegion = project.givenRegion ?? generated[0].region
    }
  }

  /// The file that stands for a project's absent settings.
  private static func settings(replacingThoseOf project: FrameworkProject) throws(FunctionError) -> String? {
    let absent: String = BuildFiles.shown(project.file)
    if let sample = SampleFiles.sample(of: project.file) {
      let copy: ExternalCommand = ExternalCommand(["cp", BuildFiles.shown(sample), absent])
      NodeCommands.complain("warning: the project has only a sample of its settings, so that is used; for your own values, run `\(copy)`")
      return sample
    }
    guard let defaults = DefaultSettings(in: project.folder + "/") else { return nil }
    NodeCommands.complain(
      "warning: \(Shown.text(absent)) does not exist, so it is taken to be \(defaults.text); create it before you deploy")
    return try defaults.write()
  }

  /// The work of that child process.
  /// - Returns: its exit code, which is 0 if any of the projects can be served.
  func generate(aws: LocalAWS?) -> Int32 {
    // GetParameters returns an empty list for an absent parameter.
    func mayLackData(_ error: any Error) -> Bool { !"\(error)".hasPrefix("cannot install") }
    func runTool(_ framework: FrameworkProject) throws {
      let context: BuildContext = frameworkContext
      do { _ = try framework.generate(in: context, aws: aws?.commandEnvironment ?? [:]) } catch {
        // A package that was left out or replaced may be the cause.
        context.notices.filter { $0.contains(" is installed with") }.forEach(DevCommand.report)
        throw error
      }
    }
    // Code that the tool loads may read a secret or a table. Only the built-in server's data is safe to set up twice.
    var canSetUp: Bool = !setupCommands.isEmpty && aws?.target == .local
    var failures: [String] = []
    for (index, framework) in frameworks.enumerated() {
      do {
        do { try runTool(framework) } catch  where canSetUp && mayLackData(error) {
          canSetUp = false
          DevCommand.report("The project may need data to load, so --setup runs now, and again when its resources exist")
          ProjectStacks(self, aws: aws, report: DevCommand.report).runSetup()
          try runTool(framework)
        }
      } catch {
        var failure: String = "\(error)"
        if failure.hasPrefix("cannot install"), !failure.contains("; check that ") {
          failure += "; check that the registry can be reached, or correct the entry that the installer names"
        }
        failures.append(failure)
        try? BuildFiles.write(failure, to: "\(failureFile)-\(index)")
      }
    }
    guard failures.count == frameworks.count else { return 0 }
    try? BuildFiles.write(failures.joined(separator: "\n"), to: failureFile)
    return 1
  }

  mutating func use(_ generated: [GeneratedProject]) {
    let templates: [String] = generated.flatMap(\.templates)
    file = templates.first
    siblings = templates.dropFirst() + optionalPrograms + project.resourceFiles
  }

  /// Rewords messages for the template that was generated last.
  var rewording: @Sendable (String) -> String {
    let generated: GeneratedProject? = try? frameworks.first?.lastResult()
    return { generated?.reworded($0) ?? $0 }
  }

  var frameworkContext: BuildContext {
    BuildContext(root: BuildFiles.absolute("."), sessionFolder: dataFolder, progress: DevCommand.report)
  }

  private var failureFile: String { dataFolder + "/failure" }

  /// Takes the region of a `serverless.yml`, and lets `--stage` choose its stage as the framework's option does.
  mutating func resolveService() {
    guard let file, project.service(in: file) != nil else { return }
    project.parameters["stage"] = project.parameters["stage"] ?? stage
    project.givenRegion = project.givenRegion ?? project.service(in: file)?.region.flatMap { SAMConfiguration.isRegion($0) ? $0 : nil }
    // An HTTP API has no stage in its paths.
    if stage != nil, (try? ProjectStack(file, options: project))?.definition.apis.allSatisfy({ $0.kind == .http }) == true { stage = nil }
  }
}
