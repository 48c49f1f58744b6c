// The next step for a folder in which the search has found nothing to serve.
import Builds
import Foundation
import Functions
import Runtime

struct UnreadProjectAdvice {
  /// What the user types before a file's name.
  let command: String

  /// Names the tool of a project that `dev` cannot read, from the files in the folder and directly below it, or else deeper.
  func text(for folder: String, searched: [String]) -> String? {
    let tools: [(ending: String, name: String)] = [
      (".tf", "Terraform"), ("cdktf.json", "CDKTF"), (".tf.json", "Terraform"), ("Pulumi.yaml", "Pulumi"), ("sst.config.ts", "SST"),
      ("sst.json", "SST"),
      ("s-project.json", "Serverless 0.5"), (".arc", "Architect"), ("claudia.json", "Claudia"), ("amplify/backend.ts", "Amplify"),
    ]
    let files: [String] = BuildFiles.names(in: folder).prefix(ProjectTree.foldersMax).flatMap { name in
      [name] + BuildFiles.names(in: "\(folder)/\(name)").map { "\(name)/\($0)" }
    }
    let near = tools.first { tool in files.contains { $0.hasSuffix(tool.ending) } }
    if near == nil, let advice = UnreadProjectAdvice.absentSettings(among: files.map { "\(folder)/\($0)" }) { return advice }
    let deeper: [String] = searched.flatMap { path in BuildFiles.names(in: path + ".").map { path + $0 } }
    guard let tool = near ?? tools.first(where: { tool in deeper.contains { $0.hasSuffix(tool.ending) } }) else {
      let program: String? = deeper.first { ProjectOptions.serviceFiles.contains(BuildFiles.name($0)) && !ProjectOptions.isProjectFile($0) }
      return program.map {
        "\(Shown.text($0)) does not look like a service's configuration; if it is one, run `\(command) \(ExternalCommand([$0]))`"
      }
    }
    if tool.name == "Terraform" { return "its Terraform files declare no function and no API; name a root module's main.tf" }
    if tool.name == "SST" {
      return "SST needs an AWS account to evaluate a project, so `dev` cannot run it; with SST 2, run `npx sst build` and then "
        + "`\(command) .sst/dist`; SST 3 makes no template, so list its routes and handlers in a serverless.yml"
    }
    return "\(tool.name) projects are not supported by `dev`; "
      + (tool.ending.hasSuffix("tf.json") ? "apply it to a node (docs/guides/terraform.md)" : "describe its API in a SAM template")
  }

  /// Many repositories leave out their tool's settings, which can hold secrets.
  private static func absentSettings(among files: [String]) -> String? {
    let all: [String] =
      files + files.filter { $0.hasSuffix("/.chalice") }.flatMap { path in BuildFiles.names(in: path).map { "\(path)/\($0)" } }
    for file in all {
      if file.hasSuffix("/.chalice/config.json") { return "the search skips environments and build output; name \(Shown.text(file))" }
      let target: String = file.dropLast(BuildFiles.name(file).count + 1) + SampleFiles.target(of: "/" + BuildFiles.name(file))
      guard target != file, ProjectOptions.conventionalFiles.contains(where: { target.hasSuffix("/" + $0) }) else { continue }
      return "the project has only a sample of its settings; run `\(ExternalCommand(["cp", file, target]))`, and fill in its values"
    }
    let tools: [(sign: String, advice: String)] = [
      ("chalice", #"Chalice needs .chalice/config.json; create it with {"version": "2.0", "app_name": "app"}"#),
      ("zappa", "Zappa needs zappa_settings.json; create it with `zappa init`"),
      ("aws_cdk", #"the CDK needs cdk.json; create it with {"app": "python3 app.py"}"#),
      ("mangum", "add a serverless.yml whose function has the Mangum object as its `handler`, and the event `httpApi: '*'`"),
      ("flask", "a Flask application needs a tool that deploys it to Lambda; create its settings with `zappa init`"),
    ]
    let sources: [String] = files.filter { ["app.py", "requirements.txt", "Pipfile"].contains(BuildFiles.name($0)) }
    let texts: [String] = sources.prefix(ProjectTree.templatesMax).map { BuildFiles.text($0) ?? "" }
    guard let tool = tools.first(where: { tool in texts.contains { $0.contains(tool.sign) } }) else { return nil }
    let application: String? = zip(sources, texts).first { $0.hasSuffix("/app.py") && $1.contains(tool.sign) }?.0
    return tool.advice + (application.map { ", beside \(Shown.text(BuildFiles.shown(BuildFiles.absolute($0))))" } ?? "")
  }
}
