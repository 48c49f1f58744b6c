// Chooses the stacks to serve from the output of a CDK application.
import Foundation
import Functions
import Runtime

struct CDKAssembly {
  private struct Stack {
    /// Its path in the construct tree, such as `Pipeline/Prod/Api`.
    let name: String
    /// The folder of its stage, and its template, relative to the assembly.
    let stage: String
    let file: String
    let region: String?
    /// Types by logical id, with those of nested stacks.
    let resources: [String: String]

    func has(_ prefix: String) -> Bool { resources.values.contains { $0.hasPrefix(prefix) } }
    var rank: Int {
      ["AWS::ApiGateway", "AWS::Serverless::Api", "AWS::Serverless::HttpApi"].contains(where: has) ? 0 : functions.isEmpty ? 2 : 1
    }
    var functions: Set<String> { Set(resources.filter { ["AWS::Lambda::Function", "AWS::Serverless::Function"].contains($0.value) }.keys) }
  }

  private static let depthMax: Int = 8
  private static let loadingTypes: [String] = ["Custom::AWS", "Custom::CDKBucketDeployment", "AWS::CloudFormation::CustomResource"]

  let folder: String

  /// The stacks of one stage. The shortest construct path wins, which prefers a stack outside a pipeline to the pipeline's copies.
  /// - Parameter choice: the name of the stack to start from.
  func project(choice: String?) throws -> GeneratedProject {
    guard BuildFiles.exists(folder + "/manifest.json") else {
      throw FunctionError("the CDK application wrote no stacks; call `app.synth()`")
    }
    let all: [Stack] = try stacks(in: "", depth: 0).sorted {
      ($0.rank, $0.name.count { $0 == "/" }) < ($1.rank, $1.name.count { $0 == "/" })
    }
    guard let main = all.first(where: { choice == nil || $0.name == choice }), main.rank < 2 else {
      let step: String = choice == nil ? "check that the application creates the stack with your API" : "choose one that has either"
      let names: String = all.map { Shown.text($0.name) }.joined(separator: ", ")
      throw FunctionError(
        "found no stack \(choice.map { Shown.text($0) + " " } ?? "")with an API or a function; the stacks are: \(names); \(step)")
    }
    var served: [Stack] = [main]
    for stack in all where stack.stage == main.stage && stack.file != main.file && (stack.rank == 0 || !stack.has("AWS::CodePipeline")) {
      // An application often has the same stack once for each environment.
      let isCopy: Bool = !stack.functions.isEmpty && served.contains { $0.functions == stack.functions }
      let isImported: Bool = try exports(stack, to: served)
      guard !stack.resources.isEmpty, !isCopy || isImported else { continue }
      if isImported { try nameFunctions(stack.functions.intersection(served.flatMap(\.functions)), of: stack) }
      served.append(stack)
    }
    var result: GeneratedProject = GeneratedProject(templates: served.map(\.file), region: main.region)
    result.notices = all.filter { $0.rank == 0 && !result.templates.contains($0.file) }.map {
      "The stack \(Shown.text($0.name)) is not served; to choose it, pass `--value cdk:stack=\(Shown.text($0.name))`"
    }
    for (id, type) in served.flatMap(\.resources).sorted(by: <) where CDKAssembly.loadingTypes.contains(type) {
      result.notices.append("warning: the custom resource \(Shown.text(id)) does not run; if it loads data, do that with --setup")
    }
    for lookUp in try BuildFiles.document(folder + "/manifest.json")["missing"]?.arrayValue ?? [] {
      let key: String = ExternalCommand([lookUp["key"]?.stringValue ?? ""]).description
      result.notices.append("warning: the context \(key) is not looked up at AWS, so the CDK uses a dummy; set it in cdk.context.json")
    }
    for path in Set((BuildFiles.text(folder + "/absent-assets") ?? "").split(separator: "\n")).sorted() {
      result.notices.append(
        "warning: the asset \(Shown.text(BuildFiles.shown(String(path)))) was absent at synthesis; build it if a function needs it")
    }
    return result
  }

  private func exports(_ stack: Stack, to others: [Stack]) throws -> Bool {
    let outputs: [JSONMember] = try BuildFiles.document("\(folder)/\(stack.file)")[at: "Outputs"].members
    let imports: [String] = outputs.compactMap { $0.value["Export"]?["Name"] }.map { "\"Fn::ImportValue\": " + $0.text() }
    guard !imports.isEmpty else { return false }
    return others.compactMap { BuildFiles.text("\(folder)/\($0.file)") }.contains { text in imports.contains { text.contains($0) } }
  }

  /// A function is named after its logical id, which another stack may use too.
  private func nameFunctions(_ ids: Set<String>, of stack: Stack) throws {
    try FrameworkProject.editResources(of: "\(folder)/\(stack.file)") { id, resource in
      guard ids.contains(id), resource[at: "Properties"][at: "FunctionName"] == .null else { return resource }
      let name: String = "\(stack.name.filter { $0.isASCII && ($0.isLetter || $0.isNumber) }.suffix(23))-\(id.suffix(40))"
      return resource.setting("Properties", resource[at: "Properties"].setting("FunctionName", .string(name)))
    }
  }

  private func stacks(in stage: String, depth: Int) throws -> [Stack] {
    try (BuildFiles.document("\(folder)/\(stage)manifest.json")["artifacts"]?.objectValue ?? []).flatMap { artifact -> [Stack] in
      let properties: JSONValue? = artifact.value["properties"]
      if depth < CDKAssembly.depthMax, let inner = properties?["directoryName"]?.stringValue {
        return try stacks(in: stage + inner + "/", depth: depth + 1)
      }
      guard let file = properties?["templateFile"]?.stringValue else { return [] }
      let region: String? = artifact.value["environment"]?.stringValue.map(BuildFiles.name)
      return [
        Stack(
          name: artifact.value["displayName"]?.stringValue ?? artifact.name, stage: stage, file: stage + file,
          region: region == "unknown-region" ? nil : region, resources: try removeProviders(from: "\(folder)/\(stage)\(file)", depth: 0))
      ]
    }
  }

  /// Removes the functions that only CloudFormation would call, so that nothing is installed for them.
  /// - Returns: the types of the other resources.
  private func removeProviders(from file: String, depth: Int) throws -> [String: String] {
    let resources: [JSONMember] = try BuildFiles.document(file)["Resources"]?.objectValue ?? []
    let providers: Set<String> = Set(resources.compactMap { $0.value["Properties"]?["ServiceToken"]?["Fn::GetAtt"]?[0]?.stringValue })
    var (types, nested): ([String: String], [String]) = ([:], [])
    try FrameworkProject.editResources(of: file) { id, resource in
      let asset: String = resource["Metadata"]?["aws:asset:path"]?.stringValue ?? ""
      if resource["Type"] == "AWS::Lambda::Function", providers.contains(id) || asset.contains("/aws-cdk-lib/") { return .none }
      if resource["Type"] == "AWS::CloudFormation::Stack", !asset.isEmpty {
        nested.append(BuildFiles.absolute(asset, in: BuildFiles.parent(file)))
      }
      types[id] = resource["Type"]?.stringValue
      return resource
    }
    for child in nested where depth < CDKAssembly.depthMax && child.hasPrefix(folder + "/") {
      types.merge(try removeProviders(from: child, depth: depth + 1)) { $1 }
    }
    return types
  }
}
