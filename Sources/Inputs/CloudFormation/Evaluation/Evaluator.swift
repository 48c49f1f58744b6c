// Evaluates CloudFormation's intrinsic functions in a tree.
import APIModel
import Runtime

/// What names mean: a template's parameters and resources, or the user's values for a stand-alone document.
protocol Namespace: AnyObject {
  var expansion: Expansion { get }
  /// The file against whose folder includes are resolved.
  var file: String { get }
  /// `Ref`, or `Fn::GetAtt` if there is an attribute.
  func reference(_ name: String, attribute: String?, at origin: Origin?) -> Node
  func condition(_ name: String, at origin: Origin?) -> Truth
  /// The unevaluated mapping of that name.
  func mapping(_ name: String) -> Node?
  func importedValue(_ name: String, at origin: Origin?) -> Node
}

/// The value of a condition.
enum Truth {
  case known(Bool)
  /// It depends on these unresolved names.
  case unknown([String])

  var doubts: [String] { if case .unknown(let names) = self { names } else { [] } }
  var isFalse: Bool { if case .known(false) = self { true } else { false } }
}

/// Replaces intrinsic functions by their values.
struct Evaluator {
  let names: any Namespace
  /// Members that hold a user's sample data. They stay as written unless everything in them resolves.
  var dataMembers: Set<String> = []
  /// The logical id of the function whose variables are evaluated. Secrets are read only for those, so no output shows one.
  var secretReader: String?

  var expansion: Expansion { names.expansion }

  /// The value with its functions and dynamic references resolved.
  func resolve(_ node: Node) -> Node { evaluate(node).mapStrings(resolveDynamicReferences) }

  /// The function that `node` calls, if it is a call.
  static func call(in node: Node) -> Node.Member? {
    guard node.members.count == 1, let member = node.members.first else { return nil }
    // A schema may have a property called Ref.
    if member.name == "Ref" { return member.value.string != nil || call(in: member.value) != nil ? member : nil }
    return member.name.hasPrefix("Fn::") && !MacroExpander.isMacro(member.name) ? member : nil
  }

  func evaluate(_ node: Node) -> Node { expansion.descend(at: node.origin) { evaluateLevel(node) } ?? .null }

  private func evaluateLevel(_ written: Node) -> Node {
    let node: Node = MacroExpander(evaluator: self).expand(written)
    if let call = Evaluator.call(in: node) {
      var result: Node = call.name == "Fn::If" ? choose(call.value) : apply(call.name, to: call.value, at: node.origin)
      result.doubts += node.doubts
      return result
    }
    var result: Node = node
    switch node.content {
    case .scalar: expansion.charge(node.string?.utf8.count ?? 0, at: node.origin)
    case .list(let items): result.content = .list(items.compactMap(evaluateChild))
    case .map(let members):
      result.content = .map(
        members.compactMap { name, value in
          expansion.charge(name.utf8.count, at: node.origin)
          let child: Node? = evaluateChild(value)
          return isData(name, at: value.origin) && child?.unresolved.isEmpty == false ? (name, value) : child.map { (name, $0) }
        })
    }
    return result
  }

  /// An integration response or a security scheme may be called `default` too.
  private func isData(_ name: String, at origin: Origin?) -> Bool {
    guard dataMembers.contains(name) else { return false }
    let way: [String] = origin?.pointer.tokens.map { $0.lowercased() } ?? []
    return !way.contains { $0.hasPrefix("security") || $0.hasPrefix("x-amazon-") && $0 != APIDocument.anyMethod }
  }

  /// Nil for `AWS::NoValue`. A null that the file has stays.
  private func evaluateChild(_ node: Node) -> Node? {
    let value: Node = evaluate(node)
    return value.isNull && !node.isNull ? nil : value
  }

  /// `Fn::If`. Under an unknown condition a structure is kept in doubt, so that the routes in it can be listed.
  private func choose(_ argument: Node) -> Node {
    let items: [Node] = argument.items
    guard items.count == 3, let name = evaluate(items[0]).text else {
      return expansion.invalid(at: argument.origin, "Fn::If takes the name of a condition and two values")
    }
    switch names.condition(name, at: argument.origin) {
    case .known(let holds): return evaluate(items[holds ? 1 : 2])
    case .unknown(let doubts):
      let branches: [Node] = [evaluate(items[1]), evaluate(items[2])]
      guard expansion.charge(branches[0].weight + branches[1].weight, at: argument.origin) else { return .null }
      if branches[0].json == branches[1].json, branches[1].allDoubts.isEmpty { return branches[0] }
      guard var structure = branches.first(where: { $0.isMap || $0.isList }) else { return .markers(doubts, at: argument.origin) }
      structure.doubts += doubts
      return structure
    }
  }

  private func apply(_ function: String, to argument: Node, at origin: Origin?) -> Node {
    var result: Node
    switch function {
    case "Fn::Sub": result = substitute(argument)
    case "Fn::And", "Fn::Or", "Fn::Not", "Fn::Equals":
      let truth: Truth = ConditionEvaluator(evaluator: self).truth(of: Node(.map([(function, argument)]), at: origin))
      result = truth.doubts.isEmpty ? Node(flag: !truth.isFalse) : .markers(truth.doubts, at: origin)
    default:
      let value: Node = evaluate(argument)
      result = lookUp(function, value, at: origin) ?? ValueFunctions(expansion: expansion, origin: origin).apply(function, to: value)
      let doubts: [String] = value.allDoubts
      if !doubts.isEmpty { result = .markers(doubts, at: origin) }
    }
    result.origin = origin
    return expansion.charge(result.weight, at: origin) ? result : .null
  }

  /// The functions that look a name up. Nil for any other.
  private func lookUp(_ function: String, _ argument: Node, at origin: Origin?) -> Node? {
    if function == "Fn::FindInMap" { return findInMap(argument.items, at: origin) }
    if function == "Fn::GetStackOutput" { return stackOutput(argument, at: origin) }
    guard ["Ref", "Fn::GetAtt", "Fn::ImportValue"].contains(function) else { return nil }
    guard argument.unresolved.isEmpty else { return .markers(argument.unresolved, at: origin) }
    let parts: [String] = argument.items.compactMap(\.text)
    guard !parts.isEmpty, parts.count == argument.items.count, function == "Fn::GetAtt" || !argument.isList else {
      return expansion.invalid(at: origin, "\(function) takes a name")
    }
    let name: String = parts.joined(separator: ".")
    if function == "Fn::ImportValue" { return names.importedValue(name, at: origin) }
    if function == "Fn::GetAtt", !name.includes(".") {
      return expansion.invalid(at: origin, "Fn::GetAtt takes a resource and an attribute")
    }
    return variable(name, at: origin)
  }

  /// Unlike an import, this reference does not keep the other stack from changing.
  private func stackOutput(_ argument: Node, at origin: Origin?) -> Node {
    guard argument.unresolved.isEmpty else { return .markers(argument.unresolved, at: origin) }
    let keys: Set<String> = ["StackName", "OutputName", "Region", "RoleArn"]
    let isWellFormed: Bool = argument.members.allSatisfy { keys.contains($0.name) && $0.value.text != nil }
    guard isWellFormed, let stack = argument["StackName"].text, let output = argument["OutputName"].text else {
      return expansion.invalid(at: origin, "Fn::GetStackOutput takes StackName and OutputName, and optionally Region and RoleArn")
    }
    let region: String? = argument["Region"].text.flatMap { $0 == expansion.region ? nil : $0 }
    let location: [String] = [region, argument["RoleArn"].text].compactMap(\.self)
    let name: String = (["cf"] + location).joined(separator: ".") + ":\(stack).\(output)"
    let known: String? = location.isEmpty ? expansion.inputs.stackOutputs["\(stack).\(output)"] : nil
    if let value = expansion[given: name] ?? known { return Node(value) }
    let reason: String = location.isEmpty ? "was not found" : "is not looked up in another region or through a role"
    let message: String = "the output \(Shown.text(output)) of the stack \(Shown.text(stack)) \(reason)"
    // As with an import, the stack is refused only if it needs the value.
    if expansion.inputs.isUploaded, !expansion.missingNames.contains(name) { expansion.warn(at: origin, message) }
    return expansion.value(name, at: origin, message)
  }

  /// `NAME` or `NAME.ATTRIBUTE`.
  private func variable(_ name: String, at origin: Origin?) -> Node {
    if name == "AWS::NoValue" { return .null }
    if let value = PseudoParameters.value(name, in: expansion) { return value }
    let parts: [String] = name.parts(separatedBy: ".")
    return names.reference(parts[0], attribute: parts.count > 1 ? parts.dropFirst().joined(separator: ".") : nil, at: origin)
  }

  private func substitute(_ argument: Node) -> Node {
    let items: [Node] = argument.items
    guard (1...2).contains(items.count), let text = evaluate(items[0]).text, items.count == 1 || items[1].isMap else {
      return expansion.invalid(at: argument.origin, "Fn::Sub takes a string, or a string and a map of variables")
    }
    let variables: OrderedMap<Node> = OrderedMap(items.count == 2 ? items[1].members : [])
    var values: [String: String] = [:]
    let result: String = text.replacingSpans("${", "}") { written in
      if let literal = written.after("!") { return "${\(literal)}" }
      let name: String = written.trimmed
      if variables[name] == nil, name.hasPrefix("stageVariables.") { return nil }
      if values[name] == nil {
        let value: Node = variables[name].map(evaluate) ?? variable(name, at: argument.origin)
        let text: String? = value.isNull ? "" : value.doubts.isEmpty ? value.text : nil
        values[name] = text ?? (value.unresolved.isEmpty ? notText(name, at: argument.origin) : .markers(value.unresolved, at: nil)).text
      }
      return expansion.charge(values[name]?.utf8.count ?? 0, at: argument.origin) ? values[name] : ""
    }
    return Node(result)
  }

  private func notText(_ name: String, at origin: Origin?) -> Node {
    expansion.invalid(at: origin, "the variable \(Shown.text(name)) of Fn::Sub is a list or a map; it must be a string")
  }

  private func findInMap(_ items: [Node], at origin: Origin?) -> Node {
    let keys: [String] = items.prefix(3).compactMap(\.text)
    let unresolved: [String] = items.prefix(3).flatMap(\.unresolved)
    guard unresolved.isEmpty else { return .markers(unresolved, at: origin) }
    guard keys.count == 3, items.count <= 4 else { return expansion.invalid(at: origin, "Fn::FindInMap takes a mapping and two keys") }
    let name: String = keys.joined(separator: ".")
    if let given = expansion[given: name] { return Node(given) }
    var node: Node = names.mapping(keys[0]) ?? .null
    var doubts: [String] = []
    for key in keys.dropFirst() {
      expansion.charge(node.members.count * 8, at: origin)
      node = MacroExpander(evaluator: self).expand(node)
      doubts += node.doubts
      node = node[key]
    }
    if !node.isNull { return evaluate(node) }
    guard doubts.isEmpty else { return .markers(doubts, at: origin) }
    if items.count == 4 { return items[3]["DefaultValue"] }
    // The keys usually come from a parameter, the region or the account, so the file itself need not be wrong.
    let present: [String] = names.mapping(keys[0])?.members.map(\.name) ?? []
    var reason: String = "the mapping \(Shown.text(keys[0])) has no entry for \(Shown.text(keys[1] + "." + keys[2])); add it"
    if !present.isEmpty, !present.contains(keys[1]) {
      reason += ", or choose \(Shown.text(present.prefix(6).joined(separator: " or "))) with the parameter or region that selects it"
    }
    return expansion.value(name, at: origin, reason)
  }

  private func secret(_ reference: String) -> String? {
    guard let secretReader, let read = expansion.inputs.secretValue, reference.hasPrefix("secretsmanager:") else { return nil }
    expansion.secretReaders[reference] = secretReader
    return read(reference)
  }

  /// `{{resolve:ssm:NAME}}` and its like. They are resolved last, because functions may build their names.
  private func resolveDynamicReferences(in text: String, at origin: Origin?) -> String {
    text.replacingSpans("{{resolve:", "}}") { name in
      let unresolved: [String] = MissingValue.names(in: name)
      guard unresolved.isEmpty else { return Node.markers(unresolved, at: origin).text }
      let value: String? =
        expansion[given: "{{resolve:\(name)}}"] ?? expansion[given: name] ?? name.after("ssm:").flatMap(
          expansion.inputs.storedParameter)
        ?? secret(name) ?? expansion.value(name, at: origin, "the dynamic reference \(Shown.text(name)) is not looked up at AWS").text
      return expansion.charge(value?.utf8.count ?? 0, at: origin) ? value : ""
    }
  }
}

/// The `AWS::` names that every template can refer to.
enum PseudoParameters {
  static func value(_ name: String, in expansion: Expansion) -> Node? {
    guard name.hasPrefix("AWS::") else { return nil }
    if let given = expansion[given: name] { return Node(given) }
    let stack: String = expansion.inputs.stackName
    switch name {
    case "AWS::Region": return Node(expansion.region)
    case "AWS::AccountId": return Node(expansion.account)
    case "AWS::Partition": return Node(expansion.partition)
    case "AWS::URLSuffix": return expansion.partition == "aws-cn" ? "amazonaws.com.cn" : "amazonaws.com"
    case "AWS::StackName": return Node(stack)
    case "AWS::NotificationARNs": return []
    case "AWS::StackId":
      let digits: String = String(StableHash.hash(stack) | 1 << 63, radix: 16)
      let id: String = "00000000-0000-4000-\(digits.prefix(4))-\(digits.suffix(12))"
      return Node("arn:\(expansion.partition):cloudformation:\(expansion.region):\(expansion.account):stack/\(stack)/\(id)")
    default: return nil
    }
  }
}
