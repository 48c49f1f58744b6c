// Decides which functions of a stack are needed, and reports what those lack.
import APIModel
import Runtime

/// The functions of a stack.
enum StackFunctions {
  private static let aliasLengthMax: Int = 128

  /// A function is needed if its name occurs in an API, in a stage variable or in the environment of a needed function. Any other
  /// function is kept if it can run, so that it can be invoked directly, and is skipped if it cannot.
  /// - Parameter mentions: the documents of the APIs. If there are none, every function is needed.
  /// - Parameter variables: the values of all stage variables.
  /// - Parameter triggered: the names of the functions that triggers call. They are needed too.
  static func read(
    _ stack: Stack, mentions: [Node], variables: [String], triggered: [String], roles: StackRoles
  ) -> [StackDefinition.Function] {
    let expansion: Expansion = stack.expansion
    let layers: [String: Resource] = Dictionary(
      stack.take("AWS::Serverless::LayerVersion", "AWS::Lambda::LayerVersion").map { ($0.layerARN, $0) }, uniquingKeysWith: { $1 })
    _ = stack.take("AWS::Lambda::Alias", "AWS::Lambda::Version", "AWS::Lambda::Permission")
    let readers: [FunctionReader] = stack.take("AWS::Serverless::Function", "AWS::Lambda::Function").map {
      FunctionReader($0, layers: layers)
    }
    expansion.recipes = readers.map(\.recipe)
    let routed: Set<String> = mentions.isEmpty ? Set(readers.map(\.definition.name)) : neededNames(readers, mentions, variables)
    let needed: Set<String> = routed.union(neededNames(readers, [], triggered))
    var owners: [String: String] = [:]
    // One parameter is often in every function's name, and gets one warning.
    var unknownInNames: Set<String> = []
    var functions: [StackDefinition.Function] = []
    for reader in readers {
      let (resource, name): (Resource, String) = (reader.resource, reader.definition.name)
      warnWithoutVersions(of: "DeploymentPreference", in: resource)
      checkAliasName("AutoPublishAlias", in: resource)
      if resource.properties["FunctionName"].string?.includes("${") == true {
        resource.warn("CloudFormation does not fill in the placeholder in its FunctionName; use !Sub with a parameter before you deploy")
      }
      for unknown in resource["FunctionName"].unresolved where unknownInNames.insert(unknown).inserted {
        let effect: String = "; until then, each function whose FunctionName uses it is named after its logical id"
        expansion.report(
          .warning, at: resource.properties["FunctionName"].origin ?? resource.origin, expansion.explanation(of: unknown) + effect,
          commandLine: expansion.commandLineExplanation(of: unknown) + effect)
      }
      if let given = resource["FunctionName"].knownText, given != resource.functionName {
        let message: String = "the FunctionName \(Shown.text(given)) may have only letters, digits, _ and -; rename it"
        expansion.besideRoutes(if: true) { resource.fail(at: resource["FunctionName"], message) }
      }
      guard needed.contains(name) || reader.unresolved.isEmpty else {
        let causes: [String] =
          expansion.inputs.isUploaded
          ? reader.unresolved.map { explanationWithTag(of: $0, expansion) } : [expansion.explanation(of: reader.unresolved[0])]
        resource.warn(
          "skipped, because no API calls the function and it cannot run: \(causes.joined(separator: ", and "))",
          topic: .skippedFunction(logicalID: resource.id))
        continue
      }
      expansion.besideRoutes(if: !routed.contains(name)) { expansion.demand(reader.unresolved) }
      reader.reportWarnings()
      if let other = owners.updateValue(resource.id, forKey: name) {
        if resource.existence.doubts.isEmpty {
          resource.fail("\(Shown.text(other)) has the function name \(Shown.text(name)) too; rename one")
        }
        continue
      }
      var definition: FunctionDefinition = reader.definition
      let (role, mistakes): (ExecutionRole, [String]) = roles.role(of: resource)
      definition.role = role
      expansion.besideRoutes(if: !routed.contains(name)) { expansion.demand(mistakes) }
      let unresolved: [String] = reader.unresolved + mistakes
      let failures: [String] = [reader.built?.failure].compactMap { $0 }
      // A route shows the failure itself.
      for failure in failures where !routed.contains(name) { expansion.warn(at: resource.origin, failure) }
      functions.append(
        .init(
          logicalID: resource.id, definition: definition, blockers: unresolved.map(expansion.explanation) + failures,
          commandLineBlockers: unresolved.map(expansion.commandLineExplanation) + failures))
    }
    for alias in stack.take("AWS::Lambda::Alias") {
      warnWithoutVersions(of: "RoutingConfig", in: alias)
      checkAliasName("Name", in: alias)
    }
    return functions
  }

  private static func explanationWithTag(of name: String, _ expansion: Expansion) -> String {
    let advice: String = expansion.missingNames.contains(name) ? "; give it with the stack tag existing:\(name)=VALUE" : ""
    return expansion.explanationWithoutAdvice(of: name) + advice
  }

  /// A file is served without aliases. In a deployed stack, Lambda refuses the name.
  private static func checkAliasName(_ property: String, in resource: Resource) {
    guard !resource.expansion.inputs.isUploaded, let name = resource[property].knownText, !name.includes("${") else { return }
    if name.isWord(allowing: "_-"), name.count <= aliasLengthMax, !name.allSatisfy(\.isNumber) { return }
    resource.warn(
      at: resource[property],
      "the alias name \(Shown.text(name)) cannot be deployed; use 1 to \(aliasLengthMax) letters, digits, _ and -, and not only digits")
  }

  private static func warnWithoutVersions(of property: String, in resource: Resource) {
    guard !resource.expansion.inputs.isUploaded, !resource[property].isNull, resource[property]["Enabled"].flag != false else { return }
    resource.warn(at: resource[property], "\(property) applies only to a deployed stack; here every call runs the current code")
  }

  private static func neededNames(_ readers: [FunctionReader], _ mentions: [Node], _ variables: [String]) -> Set<String> {
    var texts: [String] = variables
    for tree in mentions {
      tree.visit { node in
        for (name, value) in node.members {
          let found: [Node] = name == "variables" ? value.members.map(\.value) : name == "uri" || name == "authorizerUri" ? [value] : []
          texts += found.compactMap(\.string)
        }
      }
    }
    var pending: [String] = []
    var patterns: Set<String> = []
    for text in texts {
      pending += text.words(allowing: "_-")
      let function: String = text.parts(separatedBy: ":function:").dropFirst().first?.parts(separatedBy: ":")[0] ?? ""
      if function.includes("${") { patterns.insert(function.replacingAll("/invocations", with: "")) }
    }
    // A name such as `orders-${stageVariables.env}` may be any function that starts and ends alike.
    for pattern in patterns where readers.first?.resource.expansion.charge(readers.count * 8, at: nil) == true {
      let (start, end): (String, String) = (pattern.parts(separatedBy: "${")[0], pattern.parts(separatedBy: "}").last ?? "")
      if !(start + end).isEmpty { pending += readers.map(\.definition.name).filter { $0.hasPrefix(start) && $0.hasSuffix(end) } }
    }
    let byName: [String: [FunctionReader]] = Dictionary(grouping: readers, by: \.definition.name)
    var needed: Set<String> = []
    while let name = pending.popLast() {
      guard let called = byName[name], needed.insert(name).inserted else { continue }
      pending += called.flatMap { $0.definition.environment.values.flatMap { $0.words(allowing: "_-") } }
    }
    return needed
  }
}
