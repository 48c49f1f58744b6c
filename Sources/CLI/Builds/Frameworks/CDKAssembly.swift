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
    /// By logical id, with those of nested stacks.
    let resources: [String: JSONValue]

    func has(_ prefix: String) -> Bool { resources.values.contains { $0[at: "Type"].stringValue?.hasPrefix(prefix) == true } }
    var rank: Int {
      ["AWS::ApiGateway", "AWS::Serverless::Api", "AWS::Serverless::HttpApi"].contains(where: has) ? 0 : functions.isEmpty ? 2 : 1
    }
    var functions: Set<String> { Set(code.keys) }
    /// The folder and the handler of each function.
    var code: [String: [JSONValue]] {
      resources.filter { ["AWS::Lambda::Function", "AWS::Serverless::Function"].contains($0.value[at: "Type"].stringValue ?? "") }
        .mapValues { [$0[at: "Metadata"][at: "aws:asset:path"], $0[at: "Properties"][at: "Handler"]] }
    }
  }

  private static let depthMax: Int = 8
  static let absenceStep: String =
    "create the stack with your API before `app.synth()`, and its resources in the stack's constructor (`__init__` in Python)"

  let folder: String

  /// The stacks of one stage. The shortest construct path wins, which prefers a stack outside a pipeline to the pipeline's copies.
  /// - Parameter choice: the name of the stack to start from.
  func project(choice: String?) throws -> GeneratedProject {
    guard BuildFiles.exists(folder + "/manifest.json") else {
      throw FunctionError("the CDK application wrote no stacks; make its script reach `app.synth()`, which may be in an uncalled function")
    }
    let all: [Stack] = try stacks(in: "", depth: 0).sorted {
      ($0.rank, $0.name.count { $0 == "/" }) < ($1.rank, $1.name.count { $0 == "/" })
    }
    guard let main = all.first(where: { choice == nil || $0.name == choice }), main.rank < 2 else {
      let step: String = choice == nil ? CDKAssembly.absenceStep : "choose one that has either"
      let names: String = all.isEmpty ? "none" : all.map { Shown.text($0.name) }.joined(separator: ", ")
      throw FunctionError(
        "found no stack \(choice.map { Shown.text($0) + " " } ?? "")with an API or a function; the stacks are: \(names); \(step)")
    }
    var served: [Stack] = [main]
    for stack in all where stack.stage == main.stage && stack.file != main.file && (stack.rank == 0 || !stack.has("AWS::CodePipeline")) {
      // An application often has the same stack once for each environment.
      let isCopy: Bool = !stack.functions.isEmpty && served.contains { $0.code == stack.code }
      let isImported: Bool = try exports(stack, to: served)
      guard !stack.resources.isEmpty, !isCopy || isImported else { continue }
      try nameFunctions(stack.functions.intersection(served.flatMap(\.functions)), of: stack)
      served.append(stack)
    }
    var result: GeneratedProject = GeneratedProject(templates: served.map(\.file), region: main.region)
    result.notices = all.filter { $0.rank == 0 && !result.templates.contains($0.file) }.map {
      "The stack \(Shown.text($0.name)) is not served; to choose it, pass `--value cdk:stack=\(Shown.text($0.name))`"
    }
    for lookUp in try BuildFiles.document(folder + "/manifest.json")["missing"]?.arrayValue ?? [] {
      if let name = lookUp["props"]?["parameterName"]?.stringValue, try resolveParameter(name, in: served) { continue }
      let key: String = ExternalCommand([lookUp["key"]?.stringValue ?? ""]).description
      result.notices.append("warning: the context \(key) is not looked up at AWS, so the CDK uses a dummy; set it in cdk.context.json")
    }
    for path in Set((BuildFiles.text(folder + "/absent-assets") ?? "").split(separator: "\n")).sorted() {
      result.notices.append(
        "warning: the asset \(Shown.text(BuildFiles.shown(String(path)))) was absent at synthesis; build it if a function needs it")
    }
    result.templates = try StackMerger.merge(result.templates, in: folder)
    return result
  }

  /// - Returns: false unless one of the stacks creates the SSM parameter, whose value then replaces the look-up's dummy.
  private func resolveParameter(_ name: String, in stacks: [Stack]) throws -> Bool {
    let parameters: [JSONValue] = stacks.flatMap(\.resources.values).filter { $0[at: "Type"] == "AWS::SSM::Parameter" }
    guard parameters.contains(where: { $0[at: "Properties"][at: "Name"].stringValue == name }) else { return false }
    for file in stacks.map({ "\(folder)/\($0.file)" }) {
      let text: String = BuildFiles.text(file) ?? ""
      try BuildFiles.write(text.replacing("dummy-value-for-\(name)\"", with: "{{resolve:ssm:\(name)}}\""), to: file)
    }
    return true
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

  /// Removes the CDK's own functions that only CloudFormation would call, so that nothing is installed for them.
  /// - Returns: the other resources.
  private func removeProviders(from file: String, depth: Int) throws -> [String: JSONValue] {
    let resources: [JSONMember] = try BuildFiles.document(file)["Resources"]?.objectValue ?? []
    let providers: Set<String> = Set(resources.compactMap { $0.value["Properties"]?["ServiceToken"]?["Fn::GetAtt"]?[0]?.stringValue })
    var kept: [String: JSONValue] = [:]
    var nested: [String] = []
    try FrameworkProject.editResources(of: file) { id, resource in
      let asset: String = resource["Metadata"]?["aws:asset:path"]?.stringValue ?? ""
      let isUnused: Bool = providers.contains(id) && !isProjectCode(id, resource, asset: asset) || asset.contains("/aws-cdk-lib/")
      if resource["Type"] == "AWS::Lambda::Function", isUnused { return .none }
      if resource["Type"] == "AWS::CloudFormation::Stack", !asset.isEmpty {
        nested.append(BuildFiles.absolute(asset, in: BuildFiles.parent(file)))
      }
      kept[id] = resource
      return runnable(resource, among: .object(resources))
    }
    for child in nested where depth < CDKAssembly.depthMax && child.hasPrefix(folder + "/") {
      kept.merge(try removeProviders(from: child, depth: depth + 1)) { $1 }
    }
    return kept
  }

  private func isProjectCode(_ id: String, _ function: JSONValue, asset: String) -> Bool {
    let signs: [String] = ["CustomResourceProviderHandler", "BucketNotificationsHandler", "/node_modules/", folder + "/libraries/"]
    let hasSource: Bool = !asset.isEmpty || function[at: "Properties"][at: "Code"][at: "ZipFile"] != .null
    return hasSource && function[at: "Properties"][at: "Runtime"] != .null && !signs.contains { (id + asset).contains($0) }
  }

  /// Points a custom resource at the project's handler behind a `Provider`, and at the files that it uploads.
  private func runnable(_ resource: JSONValue, among all: JSONValue) -> JSONValue {
    var properties: JSONValue = resource[at: "Properties"]
    guard let provider = properties["ServiceToken"]?["Fn::GetAtt"]?[0]?.stringValue else { return resource }
    let handler: JSONValue = all[at: provider][at: "Properties"][at: "Environment"][at: "Variables"][at: "USER_ON_EVENT_FUNCTION_ARN"]
    if handler != .null { properties[at: "ServiceToken"] = handler }
    if let keys = properties["SourceObjectKeys"]?.arrayValue {
      let hashes: [String] = BuildFiles.names(in: folder + "/uploads")
      properties[at: "SourceObjectKeys"] = .array(
        keys.map { key in hashes.first { key.text().contains($0) }.map { JSONValue.string("\(folder)/uploads/\($0)") } ?? key })
    }
    return resource.setting("Properties", properties)
  }
}
