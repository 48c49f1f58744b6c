// Gets a template from a Terraform or OpenTofu project, with the program in Programs/terraform.
import APIModel
import CPrograms
import Config
import Foundation
import Functions
import Runtime

struct TerraformGenerator {
  /// The files of Programs/terraform, by name.
  static let files: [String: String] = [
    "guest.py": String(cString: tg_program_terraform_guest),
    "hcl.py": String(cString: tg_program_terraform_hcl),
    "hcl_json.py": String(cString: tg_program_terraform_hcl_json),
    "main.py": String(cString: tg_program_terraform_main),
    "project.py": String(cString: tg_program_terraform_project),
    "properties.py": String(cString: tg_program_terraform_properties),
    "rewrite.py": String(cString: tg_program_terraform_rewrite),
    "sources.py": String(cString: tg_program_terraform_sources),
    "standins.py": String(cString: tg_program_terraform_standins),
    "template.py": String(cString: tg_program_terraform_template),
    "variables.py": String(cString: tg_program_terraform_variables),
  ]

  let project: FrameworkProject
  let output: String

  /// Adds the data resources of the project's only Terraform module to a Chalice or Zappa application, which may work without them.
  func addResources(to result: inout GeneratedProject, in context: BuildContext) {
    let folders: Set<String> = Set(ProjectCommands.of(context).files.filter(TerraformModule.isSource).map { BuildFiles.parent($0) + "/" })
    let roots: [String] = TerraformModule.roots(among: folders.union([context.root + "/"]).sorted(), withData: true)
    var options: ProjectOptions = ProjectOptions()
    options.values = project.settings
    let template: String = "\(output)/\(result.templates[0])"
    if roots.count == 1, !project.hasSiblings, let module = FrameworkProject(marker: roots[0], options: options) {
      result.inputs += TerraformModule(folder: module.folder).inputs
      do {
        chmod(output, 0o700)
        let added: GeneratedProject = try TerraformGenerator(project: module, output: output + "/module").run(in: context, guest: template)
        result.inputs += added.inputs
        result.notices += added.notices.map { $0.replacing("--parameter ", with: "--value terraform:var.") }
      } catch {
        result.inputs.append(BuildContext.variablePrefix + "PATH")
        context.note("warning: the resources of \(BuildFiles.shown(module.file)) are not created: \(error)")
      }
    }
    for resource in (try? BuildFiles.document(template))?[at: "Resources"].members ?? [] {
      warnOfExpressions(in: resource.value[at: "Properties"][at: "Environment"][at: "Variables"], context: context)
    }
  }

  private func warnOfExpressions(in variables: JSONValue, context: BuildContext) {
    let expression: String = #"\$\{(var|local|module|data|aws_\w+)\."#
    let found: [JSONMember] = variables.members.filter { $0.value.stringValue?.range(of: expression, options: .regularExpression) != nil }
    guard !found.isEmpty else { return }
    let options: String = found.map { "--env \(Shown.text($0.name))=..." }.joined(separator: " ")
    let problem: String = "\(BuildFiles.shown(project.file)) has Terraform expressions that were not evaluated"
    let step: String = "create their resources with --setup and pass \(options)"
    context.note("warning: \(problem); \(step), or choose a stage without them with --value \(project.kind.rawValue):stage=NAME")
  }

  /// - Parameter guest: a template that gets the data resources, in place of a new one.
  func run(in context: BuildContext, guest: String? = nil) throws -> GeneratedProject {
    let settings: [JSONMember] = project.settings.filter { $0.key.hasPrefix("terraform:") && $0.key != "terraform:program" }.map {
      JSONMember(String($0.key.trimmingPrefix("terraform:")), .string($0.value))
    }
    let top: String = BuildFiles.folders(from: project.folder, upTo: context.root).last ?? project.folder
    let request: JSONValue = [
      "program": .string(try program()), "folder": .string(project.folder), "settings": .object(settings),
      "repository": .string(BuildFiles.repository(of: project.folder) ?? top), "account": .string(ExecuteAPISettings().account),
      "cache": .string(context.cache.path("terraform", key: [project.folder])), "guest": .string(guest ?? ""),
    ]
    let usual: PythonInterpreter? = PythonInterpreter.standard.flatMap { $0.minor >= 10 ? $0 : nil }
    guard let python = usual ?? PythonInterpreter.nearest(minor: 12, progress: context.progress), python.minor >= 10 else {
      throw FunctionError("a Terraform project needs Python 3.10 or newer; install it (apt-get install python3)")
    }
    // The state and the template can hold secrets.
    chmod(output, 0o700)
    try BuildFiles.write(request.text(), to: output + "/request.json")
    for (name, text) in TerraformGenerator.files { try BuildFiles.write(text, to: "\(output)/program/\(name)") }
    context.progress("Reading the Terraform project in \(BuildFiles.shown(project.folder))")
    try ExternalCommand([python.executable, "-BES", "-Xutf8", output + "/program/main.py", output]).run { context.progress($0) }
    if let failure = BuildFiles.text(output + "/failure") {
      context.inputs.formUnion((BuildFiles.text(output + "/suspects") ?? "").split(separator: "\n").map(String.init))
      throw FunctionError(failure)
    }
    return try JSONDecoder().decode(GeneratedProject.self, from: Data((BuildFiles.text(output + "/project.json") ?? "").utf8))
  }

  private func program() throws(FunctionError) -> String {
    let usesTofu: Bool =
      BuildFiles.names(in: project.folder).contains { $0.hasSuffix(".tofu") || $0 == ".opentofu-version" }
      || BuildFiles.text(project.folder + "/.terraform.lock.hcl")?.contains("opentofu") == true
    let names: [String] = project.settings["terraform:program"].map { [$0] } ?? (usesTofu ? ["tofu", "terraform"] : ["terraform", "tofu"])
    guard let path = names.flatMap({ $0.contains("/") ? [$0] : ExternalCommand.locate($0) }).first else {
      let needed: String = names.map { "`\(Shown.text($0))`" }.joined(separator: " or ")
      throw FunctionError("\(BuildFiles.shown(project.file)) needs \(needed) on PATH; install it (https://opentofu.org/docs/intro/install)")
    }
    return BuildFiles.absolute(path)
  }
}
