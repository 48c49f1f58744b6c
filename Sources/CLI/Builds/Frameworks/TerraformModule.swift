// Recognizes the root modules of Terraform and OpenTofu projects, without running either program.
import Foundation
import Runtime

public struct TerraformModule {
  private static let modulesMax: Int = 500
  private static let servedSigns: [String] = ["aws_lambda_function", "aws_api_gateway_rest_api", "aws_apigatewayv2_api"]
  private static let apiPrefixes: [String] = ["aws_api_gateway_", "aws_apigatewayv2_", "aws_lambda_function_url"]
  private static let dataSigns: [String] = ["aws_dynamodb_table", "aws_s3_bucket", "aws_sqs_queue", "aws_sns_topic"]
  /// The usual folders of environments other than development, in order of preference.
  private static let environments: [String] = ["sandbox", "test", "qa", "uat", "stage", "staging", "stg", "prod", "production", "prd"]

  /// The absolute paths of this module and of the local modules that it calls, directly or not.
  private var folders: [String]
  private var hasFunctionsOrAPIs: Bool = false
  private var hasAPI: Bool = false
  private var hasFunction: Bool = false
  private var callsRemoteModule: Bool = false
  private var hasData: Bool = false
  private var configuresProvider: Bool = false

  init(folder: String) {
    folders = [BuildFiles.absolute(folder)]
    var next: Int = 0
    while next < min(folders.count, TerraformModule.modulesMax) {
      read(folders[next])
      next += 1
    }
  }

  private mutating func read(_ folder: String) {
    let texts: [String] = BuildFiles.names(in: folder).filter(TerraformModule.isSource).compactMap { name in
      guard name.hasSuffix(".json") else { return BuildFiles.text("\(folder)/\(name)") }
      return (try? BuildFiles.document("\(folder)/\(name)")).map(TerraformModule.outline)
    }
    for line in texts.flatMap({ $0.utf8.split(separator: UInt8(ascii: "\n")) }) {
      let words: [String] = line.split { " \t\r\"={".utf8.contains($0) }.prefix(4).map {
        String(decoding: $0, as: UTF8.self)
      }
      // A module call can be written on one line.
      let item: [String] = Array(words.dropFirst(words.first == "module" ? 2 : 0))
      guard item.count > 1 else { continue }
      if item[0] == "resource", TerraformModule.apiPrefixes.contains(where: item[1].hasPrefix) { hasAPI = true }
      if item[0] == "resource", item[1] == "aws_lambda_function" { hasFunction = true }
      switch item[0] {
      case "resource" where TerraformModule.servedSigns.contains(item[1]): hasFunctionsOrAPIs = true
      case "resource" where TerraformModule.dataSigns.contains(item[1]): hasData = true
      case "provider" where item[1] == "aws" && folder == folders[0]: configuresProvider = true
      case "source" where item[1].hasPrefix("."):
        let called: String = BuildFiles.absolute(item[1], in: folder)
        if !folders.contains(called), BuildFiles.isFolder(called) { folders.append(called) }
      // An S3 object has a `source` too, which is often an expression such as `data.archive_file.lambda.output_path`.
      case "source" where item[1].contains("/") && (item[1].contains("lambda") || item[1].contains("api")):
        hasFunctionsOrAPIs = true
        callsRemoteModule = true
      case _: break
      }
    }
  }

  /// The lines that `read` looks for, from a file in the JSON syntax.
  private static func outline(_ file: JSONValue) -> String {
    func members(_ value: JSONValue?) -> [JSONMember] { value?.objectValue ?? (value?.arrayValue ?? []).flatMap(\.members) }
    let blocks: [String] = ["resource", "provider"].flatMap { kind in members(file[kind]).map { "\(kind) \($0.name)" } }
    let sources: [JSONMember] = members(file["module"]).flatMap { members($0.value) }.filter { $0.name == "source" }
    return (blocks + sources.map { "source \($0.value.stringValue ?? "")" }).joined(separator: "\n")
  }

  static func isSource(_ file: String) -> Bool { [".tf", ".tofu", ".tf.json", ".tofu.json"].contains(where: file.hasSuffix) }

  /// The files whose edits change the project, and patterns for those that may be added.
  var inputs: [String] {
    folders.flatMap { folder -> [String] in
      let names: [String] = BuildFiles.names(in: folder).filter { TerraformModule.isSource($0) || $0.contains(".tfvars") }
      let patterns: [String] = ["*.tf", "*.tofu", "*.tfvars"].flatMap { [$0, $0 + ".json"] }
      return (names.filter { !$0.hasPrefix(".") } + patterns).map { "\(folder)/\($0)" }
    }
  }

  /// A remark for the list of applications. Empty unless one of the folders is a unit of Terragrunt.
  public static func terragruntAdvice(among folders: [String]) -> String {
    guard folders.contains(where: { BuildFiles.exists($0 + "terragrunt.hcl") }) else { return "" }
    return " (Terragrunt's files are not read; if its units need each other, write a main.tf that calls them as modules with their inputs)"
  }

  /// Whether Terragrunt joins these results of `roots` into an API, which none of them could serve alone.
  public static func areTerragruntParts(_ files: [String], among folders: [String]) -> Bool {
    guard !terragruntAdvice(among: folders).isEmpty else { return false }
    let modules: [TerraformModule] = files.map { TerraformModule(folder: BuildFiles.parent(BuildFiles.absolute($0))) }
    return modules.contains(where: \.hasAPI) && !modules.contains { $0.callsRemoteModule || $0.hasAPI && $0.hasFunction }
  }

  /// The result of `roots` that has an API, if no other can have one. What a remote module declares is not known.
  /// An API without a function of its own probably needs those of another root, so it is not chosen.
  public static func onlyAPI(among files: [String]) -> String? {
    let modules: [TerraformModule] = files.map { TerraformModule(folder: BuildFiles.parent(BuildFiles.absolute($0))) }
    let possible = zip(files, modules).filter { $0.1.hasAPI || $0.1.callsRemoteModule }
    guard possible.count == 1, let (file, module) = possible.first else { return nil }
    return module.hasAPI && module.hasFunction ? file : nil
  }

  /// Those results of `roots` that declare an API.
  public static func rootsWithAPI(among folders: [String]) -> [String] {
    roots(among: folders).filter { TerraformModule(folder: BuildFiles.parent(BuildFiles.absolute($0))).hasAPI }
  }

  /// One file of each root module with functions or APIs. Of several environments, only the nearest to development is returned.
  /// - Parameter folders: each is empty for the current folder, or ends with a slash.
  /// - Parameter withData: looks for tables, buckets, queues and topics instead.
  public static func roots(among folders: [String], withData: Bool = false) -> [String] {
    let all: [(file: String, module: TerraformModule)] = folders.compactMap { folder in
      let names: [String] = BuildFiles.names(in: folder + ".").filter(isSource)
      return names.first.map { (folder + (names.contains("main.tf") ? "main.tf" : $0), TerraformModule(folder: folder + ".")) }
    }
    let called: Set<String> = Set(all.flatMap { $0.module.folders.dropFirst() })
    var roots = all.filter { (withData ? $0.module.hasData : $0.module.hasFunctionsOrAPIs) && !called.contains($0.module.folders[0]) }
    if roots.contains(where: \.module.configuresProvider) { roots.removeAll { !$0.module.configuresProvider } }
    let top: String = BuildFiles.absolute((folders.first ?? "") + ".")
    if let first = roots.first, first.module.folders[0] == top { return [first.file] }
    let development = roots.filter { ["dev", "development", "local"].contains(BuildFiles.name($0.module.folders[0])) }
    if development.count == 1 { return development.map(\.file) }
    let ranks: [Int] = roots.compactMap { environments.firstIndex(of: BuildFiles.name($0.module.folders[0])) }
    let areEnvironments: Bool = ranks.count == roots.count && Set(roots.map { BuildFiles.parent($0.module.folders[0]) }).count == 1
    return areEnvironments ? zip(roots, ranks).filter { $0.1 == ranks.min() }.map(\.0.file) : roots.map(\.file)
  }
}
