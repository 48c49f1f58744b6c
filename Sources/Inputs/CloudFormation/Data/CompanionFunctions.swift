// Finds the functions that a companion's resources call, and gives them the form in which the companion can create copies.
import APIModel
import Runtime

/// A copy has the name and the role of its original, so each ARN in the template is right both on the gateway and at AWS.
struct CompanionFunctions {
  static let layerType: String = "AWS::Lambda::LayerVersion"
  private static let sharedProperties: Set<String> = [
    "Runtime", "Handler", "Timeout", "MemorySize", "Description", "Architectures", "EphemeralStorage", "VpcConfig", "KmsKeyArn",
    "FileSystemConfigs", "ReservedConcurrentExecutions", "DeadLetterConfig", "LoggingConfig", "TenancyConfig", "CodeSigningConfigArn",
  ]

  /// By name and by ARN.
  private var functions: [String: Resource] = [:]
  /// By ARN.
  private var layers: [String: Resource] = [:]
  /// Those for AWS's services, by the function's name or ARN.
  private var permissions: [String: [Resource]] = [:]

  init(_ stack: Stack) {
    guard stack.expansion.inputs.copiesFunctions else { return }
    for resource in stack.allResources where !resource.existence.isFalse && !resource.isBound {
      if resource.isFunction {
        for key in [resource.functionName, resource.functionARN] { functions[key] = resource }
      } else if resource.type.hasSuffix("::LayerVersion") {
        layers[stack.expansion[given: resource.id] ?? resource.layerARN] = resource
      } else if resource.type == "AWS::Lambda::Permission", let principal = resource["Principal"].knownText {
        guard principal.hasSuffix(".amazonaws.com"), principal.isWord(allowing: ".-"), !principal.hasPrefix("apigateway.") else { continue }
        permissions[resource["FunctionName"].text ?? "", default: []].append(resource)
      }
    }
  }

  func function(_ nameOrARN: String) -> Resource? { functions[nameOrARN] }
  func layers(of function: Resource) -> [Resource] { function["Layers"].items.compactMap { layers[$0.text ?? ""] } }
  func permissions(of function: Resource) -> [Resource] { [function.functionName, function.functionARN].flatMap { permissions[$0] ?? [] } }

  /// - Parameter given: the evaluated properties of a function or a layer.
  static func codeAddress(in given: Node) -> String? {
    guard given["InlineCode"].or(given["Code"]["ZipFile"]).isNull else { return nil }
    return FunctionReader.uploadAddress(given["CodeUri"].or(given["Code"]).or(given["ContentUri"]).or(given["Content"]))
  }

  /// Without the location of uploaded code.
  func properties(of function: Resource, _ given: Node) -> Node {
    var result: Node = Node(members: given.members.filter { CompanionFunctions.sharedProperties.contains($0.name) })
    result["FunctionName"] = Node(function.functionName)
    result["Role"] = SAMRoles(owner: function).role
    // The template's log groups are on the gateway.
    result["LoggingConfig"]["LogGroup"] = .null
    let variables: Node = given["Environment"]["Variables"].mapChildren { _, value in value.text.map { Node($0) } ?? value }
    if !variables.isNull { result["Environment"] = ["Variables": variables] }
    if let source = given["InlineCode"].or(given["Code"]["ZipFile"]).text { result["Code"] = ["ZipFile": Node(source)] }
    if let target = given["DeadLetterQueue"]["TargetArn"].text { result["DeadLetterConfig"] = ["TargetArn": Node(target)] }
    result["Layers"] = given["Layers"].mapStrings { text, _ in
      layers[text].map { MissingValue.marker($0.id) } ?? (text.hasPrefix("/aws/service/") ? "{{resolve:ssm:\(text)}}" : text)
    }
    return result
  }

  /// Adds what SAM gives to the role of a function at AWS.
  static func addExecutionPolicies(of function: Resource, to role: inout CompanionResource) {
    let name: String = function["VpcConfig"].isNull ? "AWSLambdaBasicExecutionRole" : "AWSLambdaVPCAccessExecutionRole"
    let arn: JSONValue = .string("arn:\(function.expansion.partition):iam::aws:policy/service-role/\(name)")
    let others: [JSONValue] = role.properties[at: "ManagedPolicyArns"].elements.filter { $0 != arn }
    role.properties[at: "ManagedPolicyArns"] = .array(others + [arn])
  }

  /// Makes each resource wait for the copies that it names, unless they wait for it. Templates spell out an ARN to avoid such a cycle.
  static func order(_ resources: inout [CompanionResource], awaiting named: [String: [String]], _ expansion: Expansion) {
    let copies: Set<String> = Set(resources.filter(\.isCopy).map(\.logicalID))
    var dependents: [String: [String]] = [:]
    for resource in resources { for id in resource.needs { dependents[id, default: []].append(resource.logicalID) } }
    for (index, resource) in resources.enumerated() {
      let wanted: Set<String> = copies.intersection(named[resource.logicalID] ?? [])
      var pending: [String] = wanted.isEmpty ? [] : [resource.logicalID]
      var later: Set<String> = []
      while let id = pending.popLast(), expansion.charge(Limits.nodeWeight, at: nil) {
        if later.insert(id).inserted { pending += dependents[id] ?? [] }
      }
      for id in wanted.subtracting(later) { dependents[id, default: []].append(resource.logicalID) }
      resources[index].needs = wanted.subtracting(later).union(resource.needs).sorted()
    }
  }
}
