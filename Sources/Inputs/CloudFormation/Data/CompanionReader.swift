// Extracts the companion resources from an expansion in which references to them have stayed markers.
import APIModel
import Runtime

/// Turns the markers in one resource back into intrinsic functions.
struct CompanionReader {
  /// A shorter secret is hidden only where it is a whole value.
  private static let embeddedSecretBytesMin: Int = 8

  private let expansion: Expansion
  /// The types of all companion resources, by logical id.
  private let types: [String: String]
  /// The logical ids of the stack's functions and roles, by ARN.
  private let locals: [String: String]
  private let functions: CompanionFunctions
  private var result: CompanionResource
  /// The functions that the resource names, if they may be copied.
  private var called: [Resource] = []

  private init(
    expansion: Expansion, types: [String: String], locals: [String: String], functions: CompanionFunctions, result: CompanionResource
  ) {
    self.expansion = expansion
    self.types = types
    self.locals = locals
    self.functions = functions
    self.result = result
  }

  static func read(_ stack: Stack) -> [CompanionResource] {
    let expansion: Expansion = stack.expansion
    let selected: [Resource] = stack.allResources.filter { expansion.inputs.companionIDs.contains($0.id) }
    let iam: CompanionIAM? = expansion.inputs.companionRoles.map { CompanionIAM(selected, of: stack, terms: $0) }
    var resources: [Resource] = selected.filter { iam?.omits($0) != true }
    var types: [String: String] = Dictionary(
      resources.map { ($0.id, $0.type == CompanionStateMachine.samType ? CompanionStateMachine.type : $0.type) }
    ) { first, _ in first }
    var locals: [String: String] = [:]
    for resource in stack.allResources where resource.isFunction || resource.type == "AWS::IAM::Role" {
      if resource.isFunction { locals[resource.functionARN] = resource.id }
      let role: String = resource.id + (resource.isFunction ? "Role" : "")
      if let arn = expansion[given: role + ".Arn"], expansion.inputs.roleARNs[role] == nil { locals[arn] = role }
    }
    var attributes: [String: [String]] = [:]
    for case (let id, let attribute?)? in expansion.missingNames.sorted().map({ reference($0, among: types) }) {
      attributes[id, default: []].append(attribute)
    }
    let retainedStacks: [String] = stack.allResources
      .filter { Stack.isNesting($0) && StackOutline.Policies($0).deletion?.hasPrefix("Retain") == true }.map { $0.id + "." }
    let functions: CompanionFunctions = CompanionFunctions(stack)
    var results: [CompanionResource] = []
    var awaited: [String: [String]] = [:]
    var seen: Set<String> = Set(types.keys)
    // Each copy joins the list, and may name further ones.
    while results.count < resources.count {
      let resource: Resource = resources[results.count]
      let layers: [Resource] = resource.isFunction ? functions.layers(of: resource) : []
      for layer in layers { types[layer.id] = CompanionFunctions.layerType }
      var reader: CompanionReader = CompanionReader(
        expansion: expansion, types: types, locals: locals, functions: functions,
        result: CompanionResource(logicalID: resource.id, type: resource.type, properties: .null))
      reader.read(resource, iam)
      if !reader.result.isIdentity { reader.result.attributes = attributes[resource.id] ?? [] }
      if retainedStacks.contains(where: resource.id.hasPrefix) { reader.result.deletionPolicy = "Retain" }
      results.append(reader.result)
      awaited[resource.id] = reader.called.map(\.id) + dependencies(of: resource)
      let permissions: [Resource] = resource.isFunction ? functions.permissions(of: resource) : []
      resources += (reader.called + layers + permissions).filter { seen.insert($0.id).inserted }
      guard resource.isFunction, resource["Role"].isNull else { continue }
      // Lambda checks the permission for a dead-letter queue when it creates the function.
      if types[resource.id + "TriggerAccess"] != nil, !resource["DeadLetterQueue"].isNull {
        results[results.count - 1].needs.append(resource.id + "TriggerAccess")
      }
      if let role = results.firstIndex(where: { $0.logicalID == resource.id + "Role" }) {
        CompanionFunctions.addExecutionPolicies(of: resource, to: &results[role])
      }
    }
    CompanionFunctions.order(&results, awaiting: awaited, expansion)
    return results
  }

  private static func dependencies(of resource: Resource) -> [String] {
    resource.written["DependsOn"].items.compactMap(\.text).map { resource.template.prefix + $0 }
  }

  /// Both a nested id and an attribute, such as `Endpoint.Address`, may have dots.
  private static func reference(_ name: String, among types: [String: String]) -> (id: String, attribute: String?)? {
    if types[name] != nil { return (name, nil) }
    return CompanionResource.readings(of: name).first { types[$0.id] != nil }.map { ($0.id, $0.attribute) }
  }

  private mutating func read(_ resource: Resource, _ iam: CompanionIAM?) {
    // The other service resolves the dynamic references that have no value here.
    var evaluated: Node = resource.template.evaluator.evaluate(resource.properties).mapStrings { [expansion] text, _ in
      text.replacingSpans("{{resolve:", "}}") { expansion[given: $0] ?? $0.after("ssm:").flatMap(expansion.inputs.storedParameter) }
    }
    if types[resource.id] == CompanionStateMachine.type {
      result.type = CompanionStateMachine.type
      called += evaluated["DefinitionSubstitutions"].members.compactMap { [functions] in functions.function($0.value.text ?? "") }
      evaluated["Definition"].visit { if let function = functions.function($0["FunctionName"].text ?? "") { called.append(function) } }
      evaluated = CompanionStateMachine.properties(of: resource, evaluated)
    }
    if resource.isFunction || types[resource.id] == CompanionFunctions.layerType { evaluated = copy(resource, evaluated) }
    for name in evaluated.allDoubts { reportMissing(name) }
    if let iam, resource.type == "AWS::IAM::Role" {
      evaluated = iam.role(resource, evaluated)
    } else if let iam, result.isIdentity {
      result.type = "AWS::IAM::Policy"
      evaluated = iam.policy(resource, evaluated)
    }
    var properties: JSONValue = evaluated.isNull ? .object([]) : evaluated.json
    if resource.type == "AWS::Serverless::SimpleTable" {
      (result.type, properties) = ("AWS::DynamoDB::Table", DataResourceKind.table(fromSimple: properties))
    }
    result.properties = convert(properties)
    let policies: StackOutline.Policies = StackOutline.Policies(resource)
    (result.deletionPolicy, result.replacePolicy) = (policies.deletion, policies.updateReplace)
    for case let policy? in [policies.deletion, policies.updateReplace]
    where !["Delete", "Retain", "RetainExceptOnCreate"].contains(policy) {
      result.problems.append("\(Shown.text(policy)) is no deletion policy for this type; use Delete or Retain")
    }
    let awaited: [String] = CompanionReader.dependencies(of: resource)
    result.needs = Set(result.needs + awaited.filter { types[$0] != nil }).sorted()
    result.problems = result.problems.distinct
  }

  private mutating func copy(_ resource: Resource, _ given: Node) -> Node {
    result.type = resource.isFunction ? "AWS::Lambda::Function" : CompanionFunctions.layerType
    if ImageReader.isImage(resource) {
      result.problems.append("AWS must call it, and a function with an image is not copied")
    } else {
      result.code = CompanionFunctions.codeAddress(in: given)
    }
    if resource.isFunction { return functions.properties(of: resource, given) }
    return ["LayerName": Node("\(expansion.inputs.stackName.prefix(50))-\(resource.physicalID)")]
  }

  private mutating func noteLocals(in text: String) {
    // A parameter only stores the text, and a policy may name what does not exist.
    guard result.type != "AWS::SSM::Parameter", !result.isIdentity else { return }
    if result.isCopy, let function = functions.function(text) { called.append(function) }
    var isFunctionName: Bool = false
    for word in text.words(allowing: ":/+=.@_-") where word != ":" {
      let parts: [String] = word.parts(separatedBy: ":")
      let length: Int = parts[0] == "arn" ? 7 : 1
      let target: String = parts.prefix(length).joined(separator: ":")
      if length > 1 || isFunctionName, result.type != "AWS::CloudWatch::Dashboard", let function = functions.function(target) {
        called.append(function)
        // The word ends before `$LATEST`.
        if parts.dropFirst(length).first?.isEmpty == false {
          result.problems.append(
            "it refers to a version or an alias of \(Shown.text(function.id)), and the copy at AWS has none; refer to the function itself")
        }
      } else if let id = locals[target] {
        let setting: String = word.includes(":role/") ? "roles" : "code_bucket"
        let advice: String = expansion.inputs.copiesFunctions ? "" : " unless the deployer has `companion.\(setting)`"
        result.problems.append("it refers to \(Shown.text(id)), which exists only on this gateway" + advice)
      }
      isFunctionName = word == "FunctionName" && result.type == CompanionStateMachine.type
    }
  }

  private mutating func convert(_ value: JSONValue) -> JSONValue {
    switch value {
    case .string(let text): return convert(text: text)
    case .array(let items): return .array(items.map { convert($0) })
    case .object(let members): return .object(members.map { JSONMember($0.name, convert($0.value)) })
    case .null, .bool, .number: return value
    }
  }

  private mutating func convert(text: String) -> JSONValue {
    guard expansion.charge(text.utf8.count * (1 + expansion.inputs.secrets.count) + Limits.nodeWeight, at: nil) else { return .null }
    noteLocals(in: text)
    // Step Functions accepts only AWS's host names for `apigateway:invoke`.
    let keepsHosts: Bool = result.type == CompanionStateMachine.type && !text.includes("https://") || text.includes(":apigateway:invoke")
    let pieces: [String] = (keepsHosts ? text : expansion.inputs.servedText(text, false)).parts(separatedBy: "<missing:")
    var parts: [JSONValue] = hidingSecrets(in: pieces[0])
    for piece in pieces.dropFirst() {
      let name: String = piece.parts(separatedBy: ">")[0]
      parts.append(expression(for: name))
      parts += hidingSecrets(in: piece.after(name + ">") ?? "")
    }
    return parts.count > 1 ? ["Fn::Join": ["", .array(parts)]] : parts.first ?? ""
  }

  private mutating func expression(for name: String) -> JSONValue {
    if let call = expansion.deferredCalls[name] {
      let expansion: Expansion = expansion
      return expansion.descend(at: nil) { convert(call) } ?? JSONValue.null
    }
    guard let (id, attribute) = CompanionReader.reference(name, among: types) else {
      reportMissing(name)
      return .null
    }
    result.needs.append(id)
    // Both give the ARN at AWS. MiniStack's `Ref` gives the name, which no policy matches.
    if result.isIdentity, types[id] == "AWS::SecretsManager::Secret", attribute == nil || attribute == "Id" {
      return ["Fn::GetAtt": [.string(CompanionResource.remoteName(id)), "Id"]]
    }
    return CompanionResource.expression(id, type: types[id] ?? "", attribute: attribute)
  }

  private mutating func reportMissing(_ name: String) {
    result.problems.append(expansion.explanationWithoutAdvice(of: name))
  }

  private mutating func hidingSecrets(in text: String) -> [JSONValue] {
    var parts: [JSONValue] = text.isEmpty ? [] : [.string(text)]
    for secret in expansion.inputs.secrets where text.includes(secret) {
      guard secret == text || secret.utf8.count >= CompanionReader.embeddedSecretBytesMin else { continue }
      let name: String =
        result.secrets.first { $0.value == secret }?.key
        ?? CompanionResource.remoteName("\(result.logicalID).Secret\(result.secrets.count)")
      result.secrets[name] = secret
      let reference: JSONValue = ["Ref": .string(name)]
      parts = parts.flatMap { (part: JSONValue) -> [JSONValue] in
        guard let literal = part.stringValue else { return [part] }
        return literal.parts(separatedBy: secret).flatMap { [reference, JSONValue.string($0)] }.dropFirst().filter { $0 != "" }
      }
    }
    return parts
  }
}

extension CompanionResource {
  /// The ways to split a name such as `Nested.Database.Endpoint.Address`.
  public static func readings(of name: String) -> [(id: String, attribute: String)] {
    name.indices.filter { name[$0] == "." }.suffix(4).map { (String(name[..<$0]), String(name[$0...].dropFirst())) }
  }

  /// `Ref` is preferred, because compatible servers lack some attributes.
  public static func expression(_ id: String, type: String, attribute: String?) -> JSONValue {
    if type == "AWS::Cognito::UserPool", attribute == "ProviderURL" {
      return ["Fn::Join": ["", ["https://", expression(id, type: type, attribute: "ProviderName")]]]
    }
    guard let attribute, !PhysicalResource.isSynonymOfRef(attribute, type: type) else { return ["Ref": .string(remoteName(id))] }
    return ["Fn::GetAtt": [.string(remoteName(id)), .string(attribute)]]
  }
}

extension Expansion {
  /// The marker for a call that only the companion stack can evaluate. Nil if the function carries markers through.
  func deferring(_ function: String, _ argument: Node) -> Node? {
    guard !inputs.companionIDs.isEmpty, !argument.unresolved.isEmpty else { return nil }
    let lacksList: Bool = ["Fn::Join", "Fn::Select"].contains(function) && argument.items.last?.isList != true
    let lacksIndex: Bool = function == "Fn::Select" && argument.items.first?.integer == nil
    guard lacksList || lacksIndex || ["Fn::Split", "Fn::Base64", "Fn::Length", "Fn::Cidr", "Fn::GetAZs"].contains(function) else {
      return nil
    }
    let name: String = "call \(deferredCalls.count)"
    deferredCalls[name] = .object([JSONMember(function, argument.json)])
    return .markers([name], at: argument.origin)
  }
}
