// Gets the SAM template of a Chalice application from `chalice package`.
import APIModel
import CPrograms
import Config
import Foundation
import Functions
import Runtime

struct ChaliceGenerator {
  static let script: String = String(cString: tg_program_chalice_events)

  let project: FrameworkProject
  let output: String

  static func applicationName(in file: String) throws -> String {
    Configuration.Stack.plainName(try BuildFiles.document(file)["app_name"]?.stringValue ?? "app")
  }

  /// Chalice packages a copy without dependencies, because it would download them for Lambda's platform. The functions run from the source.
  func run(_ tools: inout FrameworkTools) throws -> GeneratedProject {
    tools.context.inputs.formUnion(["app.py", "chalicelib", ".chalice"].map { "\(project.folder)/\($0)" })
    let name: String = try ChaliceGenerator.applicationName(in: project.file)
    guard ["/app.py", "/app/__init__.py"].contains(where: { BuildFiles.exists(project.folder + $0) }) else {
      throw FunctionError("Chalice needs \(BuildFiles.shown(project.folder + "/app.py")); create it, and define or import `app` there")
    }
    try tools.usePython(with: "chalice", from: "chalice")
    tools.prepend([project.folder + "/vendor"], to: "PYTHONPATH")
    let (copy, template): (String, String) = (output + "/source", name + ".template.json")
    defer { BuildFiles.remove(copy) }
    try BuildFiles.copySource(project.folder, to: copy, skipping: BuildContext.generatedNames)
    for name in ["requirements.txt", "vendor", ".chalice/deployments"] { BuildFiles.remove("\(copy)/\(name)") }
    if !BuildFiles.exists(copy + "/app.py") {
      // Python prefers the package `app`, but Chalice also reads this file.
      try BuildFiles.write("", to: copy + "/app.py")
      tools.context.note("warning: Chalice does not deploy the package app; move its code into app.py and chalicelib before you deploy")
    }
    if project.file != project.marker { try BuildFiles.write(BuildFiles.text(project.file) ?? "", to: copy + "/.chalice/config.json") }
    let isPython2: Bool = tools.isPython2
    if isPython2 { _ = try? ExternalCommand(["python", "-m", "lib2to3", "-wn", "."], in: copy, adding: tools.environment).run() }
    let stage: String = project.settings["chalice:stage"] ?? "dev"
    let stageProblem: String? = try problem(withStage: stage)
    if let stageProblem { tools.context.note("warning: " + stageProblem) }
    let merging: [String] = mergedTemplate(in: tools.context).map { ["--merge-template", $0] } ?? []
    let arguments: [String] = ["package", "--stage=" + stage] + merging + [".packaged"]
    do {
      try tools.run(["python", "-c", ChaliceGenerator.script] + arguments, in: copy, title: "$ chalice \(ExternalCommand(arguments))")
    } catch {
      throw FunctionError("\(error)".replacing(copy + "/", with: "") + (stageProblem.map { "; " + $0 } ?? ""))
    }
    let packaged: String = copy + "/.packaged/sam." + (BuildFiles.exists(copy + "/.packaged/sam.yaml") ? "yaml" : "json")
    try BuildFiles.write(BuildFiles.document(packaged).text(), to: "\(output)/\(template)")
    guard BuildFiles.exists(copy + "/.packaged/deployment.zip") else {
      let file: String = BuildFiles.shown(project.folder + "/app.py")
      throw FunctionError("\(file) registers no route and no function; add one with `@app.route`, or call `app.register_blueprint`")
    }
    // Chalice adds the part of itself that a function needs to the zip file.
    let extract: String =
      "import sys, zipfile; z = zipfile.ZipFile(sys.argv[1]); z.extractall('.', [n for n in z.namelist() if n[:8] == 'chalice/'])"
    try BuildFiles.makeFolder(output + "/runtime")
    try ExternalCommand(["python", "-c", extract, copy + "/.packaged/deployment.zip"], in: output + "/runtime", adding: tools.environment)
      .run()
    try FrameworkProject.editResources(of: "\(output)/\(template)") { id, resource in
      guard resource["Type"] == "AWS::Serverless::Function" else { return resource }
      var properties: JSONValue = resource[at: "Properties"].setting("CodeUri", .string(project.folder))
      if isPython2 { properties = properties.setting("Runtime", "python2.7") }
      if project.hasSiblings, properties[at: "FunctionName"] == .null {
        properties = properties.setting("FunctionName", .string(String("\(name)-\(id)".suffix(64))))
      }
      return resource.setting("Properties", properties)
        .setting("Metadata", ["BuildProperties": ["PackageFolders": [.string(output + "/runtime"), "vendor"]]])
    }
    return GeneratedProject(templates: [template], inputs: FrameworkTools.variables(in: [project.folder + "/app.py"]))
  }

  /// The file that the project's own commands pass to `--merge-template`, if they agree.
  private func mergedTemplate(in context: BuildContext) -> String? {
    let names: [String] = ProjectCommands.of(context).calls(of: "chalice", "package").flatMap { $0.values(of: "--merge-template") }
    let files: Set<String> = Set(names.map { BuildFiles.absolute($0, in: project.folder) }.filter(BuildFiles.isFile))
    context.inputs.formUnion(files)
    return files.count == 1 ? files.first : nil
  }

  /// Chalice accepts a stage that its configuration lacks, and then sets none of the stages' variables.
  private func problem(withStage name: String) throws -> String? {
    let stages: [JSONMember] = try BuildFiles.document(project.file)[at: "stages"].members
    let others: [String] = stages.filter { !$0.value[at: "environment_variables"].members.isEmpty }.map { Shown.text($0.name) }
    guard !others.isEmpty, !stages.contains(where: { $0.name == name }) else { return nil }
    let problem: String = "\(BuildFiles.shown(project.file)) has no stage \(Shown.text(name)), so variables may be missing"
    return "\(problem); pass --value chalice:stage=NAME with one of \(others.joined(separator: ", "))"
  }
}
