// Gets the API and the handler's settings of a Zappa application from Zappa itself.
import APIModel
import CPrograms
import CloudFormation
import Config
import Foundation
import Runtime

struct ZappaGenerator {
  let project: FrameworkProject
  let output: String

  func run(_ tools: inout FrameworkTools) throws -> GeneratedProject {
    try tools.usePython(with: "zappa", from: "zappa", script: applicationFile)
    // The function uses these packages too, and would otherwise compile them at every start.
    if tools.attempts != nil { tools.environment["PYTHONDONTWRITEBYTECODE"] = nil }
    let isAlone: Bool = tools.attempts?.first?.ignoresManifest == true
    let packages: String = tools.hasOnlyTool ? "manifest" : "environment"
    // Zappa tells the format by the extension, which a sample may lack.
    let file: String = project.file == project.marker ? project.file : "\(output)/\(BuildFiles.name(project.marker))"
    if file != project.marker { try BuildFiles.write(BuildFiles.text(project.file) ?? "", to: file) }
    let arguments: [String] = [file, project.settings["zappa:stage"] ?? "", output, ExecuteAPISettings().account, packages]
    try tools.run(
      ["python", "-c", ZappaGenerator.script] + arguments + [tools.isPython2 ? "2" : "3"],
      title: "Running Zappa on \(BuildFiles.shown(project.file))")
    if isAlone {
      tools.context.note("warning: \(BuildFiles.shown(project.file)) runs with a Zappa that Tidegate chose; test yours before you deploy")
    }
    return try JSONDecoder().decode(GeneratedProject.self, from: Data((BuildFiles.text(output + "/project.json") ?? "").utf8))
  }

  /// Another tool can deploy the output of `zappa package`. If that is absent, the project's only Zappa application takes its place.
  static func recipe(replacing given: BuildRecipe, in context: BuildContext) throws -> BuildRecipe? {
    guard given.handler == "handler.lambda_handler" else { return nil }
    let files: [String] = ProjectCommands.of(context).files
    let projects: [FrameworkProject] = files.filter { $0.contains("/zappa_settings.") }.compactMap {
      FrameworkProject(marker: $0, options: ProjectOptions())
    }
    guard projects.count == 1, !files.contains(where: { $0.hasSuffix("/handler.py") }), var project = projects.first else { return nil }
    project.hasSiblings = true
    let own: BuildContext = BuildContext(root: context.root, sessionFolder: context.sessionFolder, progress: context.progress)
    defer { context.inputs.formUnion(own.inputs) }
    let generated: GeneratedProject = try project.generate(in: own, aws: LocalAWS.testKeys)
    generated.notices.forEach(context.note)
    let archive: String = Shown.text(BuildFiles.shown(given.code?.path ?? ""))
    context.note("warning: \(archive) has not been built, so its functions run the application of \(BuildFiles.shown(project.file))")
    let function: JSONValue = try BuildFiles.document(generated.templates[0])[at: "Resources"][at: "Function"]
    var recipe: BuildRecipe = given
    recipe.handler = "zappa." + given.handler
    recipe.runtime = function[at: "Properties"][at: "Runtime"].stringValue ?? given.runtime
    recipe.code?.path = project.folder
    recipe.code?.metadata = function[at: "Metadata"]
    return recipe
  }

  /// Nil unless the only requirements may be those beside the application's module. The settings can be Hjson, YAML or TOML.
  private var applicationFile: String? {
    let hasManifest: Bool = ["requirements.txt", "pyproject.toml", "Pipfile"].contains { BuildFiles.exists("\(project.folder)/\($0)") }
    let settings: String = BuildFiles.text(project.file) ?? ""
    guard !hasManifest, let match = settings.range(of: #"app_function\W+[\w.]+"#, options: .regularExpression) else { return nil }
    return settings[match].split { !$0.isLetter && !$0.isNumber && $0 != "_" }.dropFirst().dropLast().joined(separator: "/") + ".py"
  }

  /// It does what `zappa template` and `zappa save-python-settings-file` do, without an AWS profile. Zappa creates the function and the
  /// stage outside its template, so they are added. As in Zappa's package, the function gets the packages of the virtual environment.
  static let script: String = String(cString: tg_program_zappa_template)
}
