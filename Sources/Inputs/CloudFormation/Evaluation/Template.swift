// One template of a stack: its parameters, conditions, mappings, outputs and resources.
import APIModel
import Runtime

/// The names that one template defines. Everything is evaluated on first use.
final class Template: Namespace {
  unowned let stack: Stack
  let expansion: Expansion
  let file: String
  /// Empty for the outermost template. Otherwise the id of the nested stack and a dot.
  let prefix: String
  /// The resource that nests this template.
  private weak var owner: Resource?
  /// The unresolved names that decide whether this template is deployed and which resources it has.
  private(set) var doubts: [String] = []
  private(set) var resources: OrderedMap<Resource> = OrderedMap()
  private(set) var outputs: OrderedMap<Node> = OrderedMap()
  private var parameters: OrderedMap<Node> = OrderedMap()
  private var conditions: OrderedMap<Node> = OrderedMap()
  private var mappings: OrderedMap<Node> = OrderedMap()
  private var absentImports: Set<String> = []
  private var truths: [String: Truth] = [:]
  /// The template and its `Globals` with their macros expanded.
  private(set) var root: Node = .null
  private(set) var globals: Node = .null
  /// The templates of the nested stacks, by logical id.
  var children: [String: Template] = [:]

  var evaluator: Evaluator { Evaluator(names: self) }

  init(_ written: Node, file: String, owner: Resource?, in stack: Stack) {
    self.stack = stack
    self.expansion = stack.expansion
    self.file = file
    self.owner = owner
    self.prefix = owner.map { $0.id + "." } ?? ""
    doubts = owner?.doubts ?? []
    parameters = OrderedMap(written["Parameters"].members)
    root = expanded(written)
    parameters = OrderedMap(expanded(root["Parameters"]).members)
    mappings = OrderedMap(expanded(root["Mappings"]).members)
    conditions = OrderedMap(expanded(root["Conditions"]).members)
    globals = expanded(root["Globals"])
    outputs = OrderedMap(MacroExpander(evaluator: evaluator).expand(root["Outputs"]).members)
    for transform in root["Transform"].items { check(transform: transform) }
    let section: Node = expanded(root["Resources"])
    if !section.isMap, doubts.isEmpty {
      doubts.append(expansion.mistake(at: root.origin, "the template has no map called Resources; add one, or name another file"))
    }
    var entries: [String: Node] = [:]
    for (id, entry) in section.members {
      if let earlier = entries.updateValue(entry, forKey: id) {
        reject(entry, "the resource \(Shown.text(id)) is defined twice; rename one", isHarmless: earlier.json == entry.json)
      }
      add(id, entry)
    }
  }

  /// Blocks all routes of the stack because of a mistake that belongs to no single resource.
  func distrust(_ mistakes: [String]) { doubts += mistakes }

  private func expanded(_ section: Node) -> Node {
    let result: Node = MacroExpander(evaluator: evaluator).expand(section)
    doubts += result.doubts
    return result
  }

  private func check(transform: Node) {
    let name: String = transform.text ?? transform["Name"].text ?? "Transform"
    let harmless: [String] = ["AWS::Serverless", "AWS::LanguageExtensions", "AWS::SecretsManager", "AWS::CodeDeploy", "AWS::CodeStar"]
    guard !harmless.contains(where: name.hasPrefix) else { return }
    doubts += expansion.unenforced(name, at: transform.origin, "the macro \(Shown.text(name)) runs only at AWS")
  }

  private func reject(_ entry: Node, _ message: String, isHarmless: Bool) {
    let cause: String = expansion.mistake(at: entry.origin, message)
    if isHarmless { expansion.besideRoutes(if: true) { expansion.demand([cause]) } } else { doubts.append(cause) }
  }

  /// Adds a resource that the template has or that SAM generates.
  @discardableResult
  func add(_ id: String, _ entry: Node) -> Resource? {
    let macros: MacroExpander = MacroExpander(evaluator: evaluator)
    let written: Node = macros.expand(entry)
    guard stack.admitResource(at: entry.origin) else { return nil }
    guard let type = written["Type"].string else {
      let isOutput: Bool = (id == "Outputs" ? written.members.map(\.value) : [written]).allSatisfy { !$0["Value"].isNull }
      let message: String = "the resource \(Shown.text(id)) has no Type; add one, or correct its indentation"
      let mayProtect: Bool = ([id] + written.json.text().words()).contains(where: ProtectionSigns.suggestsProtection)
      if written.doubts.isEmpty {
        reject(entry, message, isHarmless: isOutput || !mayProtect && !ProtectionSigns.holdsProtection(written))
      } else {
        doubts += written.doubts
      }
      return nil
    }
    var properties: Node = macros.expand(written["Properties"])
    if Evaluator.call(in: properties) != nil { properties = evaluator.evaluate(properties) }
    if !properties.isMap, !properties.isNull {
      properties.doubts.append(expansion.mistake(at: properties.origin, "the Properties of \(Shown.text(id)) must be a map"))
    }
    if let kind = type.after("AWS::Serverless::"), globals[kind].isMap {
      expansion.charge(globals[kind].weight, at: entry.origin)
      properties = SAMGlobals.merge(macros.expand(globals[kind]), into: properties, ignoring: written["IgnoreGlobals"])
    }
    for name in Resource.optionalProperties where properties[name].string == "" { properties[name] = .null }
    let resource: Resource = Resource(id, type: type, written: written, properties: properties, in: self)
    resources.set(id, resource)
    return resource
  }

  func declares(parameter name: String) -> Bool { parameters[name] != nil }

  func mapping(_ name: String) -> Node? { mappings[name] }

  func condition(_ name: String, at origin: Origin?) -> Truth {
    if let truth = truths[name] { return truth }
    guard let written = conditions[name] else {
      if let holds = expansion[given: prefix + name].flatMap({ Node($0).flag }) { return .known(holds) }
      let reason: String = "the condition \(Shown.text(name)) is not defined under Conditions; add it there"
      return .unknown([expansion.missing(prefix + name, example: .yaml("true"), at: origin, reason)])
    }
    truths[name] = .unknown([expansion.mistake(at: written.origin, "the condition \(Shown.text(name)) depends on itself")])
    let truth: Truth = ConditionEvaluator(evaluator: evaluator).truth(of: written)
    truths[name] = truth
    return truth
  }

  func reference(_ name: String, attribute: String?, at origin: Origin?) -> Node {
    if attribute == nil, let declaration = parameters[name] { return parameter(name, declaration) }
    if let resource = resources[name] { return ResourceAttributes(resource: resource, origin: origin).value(attribute) }
    let full: String = prefix + name + (attribute.map { "." + $0 } ?? "")
    if let given = expansion[given: full] { return Node(given) }
    if let value = SAMGeneratedNames(template: self).reference(name, attribute: attribute, at: origin) { return value }
    guard doubts.isEmpty else { return .markers(doubts, at: origin) }
    // Some teams keep a template in several files and join them before they deploy, so the user may supply the name.
    return required(expansion.value(full, at: origin, explanation(ofUndeclared: name)))
  }

  /// It looks for a similar name only in a developer's own project, because an uploaded template could make that search slow.
  private func explanation(ofUndeclared name: String) -> String {
    let declared: [String] = expansion.inputs.takesInventory ? resources.entries.map { $0.0 } : []
    let longer: [String] = declared.filter { $0.hasPrefix(name) || $0.hasSuffix(name) }
    let near: String? = NearMiss.nearest(to: name, among: declared) ?? (longer.count == 1 ? longer[0] : nil)
    let step: String = near.map { "write \(Shown.text($0)) if that is meant" } ?? "correct the name"
    return "\(Shown.text(name)) is neither a parameter nor a resource of the template; declare it, or \(step)"
  }

  func importedValue(_ name: String, at origin: Origin?) -> Node {
    if expansion[given: name] == nil, let value = stack.export(name) { return value }
    if expansion[given: name] == nil, let value = expansion.inputs.exports[name] {
      expansion.imports.insert(name)
      return Node(value)
    }
    // Unlike an undefined name, an import that nothing needs is no mistake: a network's stack, for example, exists only at AWS.
    if expansion.inputs.isUploaded, stack.isLoaded, expansion[given: name] == nil, absentImports.insert(name).inserted {
      expansion.warn(at: origin, "\(Shown.text(name)) is imported, but no stack exports it")
    }
    expansion.importNames.insert(name)
    return expansion.value(name, at: origin, "\(Shown.text(name)) is imported from another stack")
  }

  /// CloudFormation refuses an undefined name wherever it is in a template. A file may have one in a part that nothing needs.
  private func required(_ value: Node) -> Node {
    if expansion.inputs.isUploaded, stack.isLoaded, value.origin?.document.file == file { expansion.demand(value.unresolved) }
    return value
  }

  /// Evaluated, without those whose condition is false.
  var activeOutputs: [Node.Member] {
    outputs.entries.filter { _, entry in entry["Condition"].text.map { condition($0, at: entry.origin).isFalse } != true }
      .map { ($0.name, evaluator.resolve($0.value)) }
  }

  func output(_ name: String) -> Node? { outputs[name].map { evaluator.evaluate($0["Value"]) } }

  // MARK: Parameters

  private func parameter(_ name: String, _ declaration: Node) -> Node {
    let type: String = declaration["Type"].text ?? "String"
    let isStored: Bool = type.hasPrefix("AWS::SSM::Parameter::Value")
    let id: String = prefix + name
    var value: Node = (expansion.inputs.parameters[id] ?? expansion[given: id]).map { Node($0) } ?? .null
    // What a template gives for a parameter of an SSM type is the name of the value, not the value.
    if !isStored { value = value.or(passed(name)).or(declaration["Default"]) }
    if isStored, expansion.inputs.isUploaded { value = stored(name, declaration, given: value) }
    if value.isNull {
      let allowed: String = declaration["AllowedValues"].items.prefix(10).compactMap(\.text).joined(separator: ", ")
      let absence: String = "has no default" + (allowed.isEmpty ? "" : " (it allows \(Shown.text(allowed)))")
      let reason: String = "the parameter \(Shown.text(id)) " + (isStored ? "is read from Parameter Store at AWS" : absence)
      value = .markers([expansion.missing(id, section: .parameters, at: declaration.origin, reason)], at: nil)
    }
    guard let text = value.text else { return evaluator.evaluate(value) }
    if type.includes("List") { return Node(text.parts(separatedBy: ",").map { Node($0.trimmed) }) }
    return Node(text)
  }

  /// The value of an uploaded template's parameter of an SSM type. Release 0.2.0 took what the caller gave for the value itself.
  private func stored(_ name: String, _ declaration: Node, given: Node) -> Node {
    guard let key = given.or(passed(name)).or(declaration["Default"]).knownText else { return given }
    if let value = expansion.inputs.storedParameter(key) { return Node(value) }
    let (id, store): (String, String) = (Shown.text(prefix + name), "this cluster's Parameter Store")
    guard given.isNull || key == declaration["Default"].text else {
      if key.hasPrefix("/") {
        expansion.warn(at: declaration.origin, "the parameter \(id) names nothing in \(store), and is used as it is")
      }
      return given
    }
    let reason: String = "the parameter \(id) names \(Shown.text(key)), which is no readable string in \(store)"
    return .markers([expansion.missing(prefix + name, section: .parameters, at: declaration.origin, reason)], at: nil)
  }

  /// The value that the outer template passes.
  private func passed(_ name: String) -> Node {
    guard let owner else { return .null }
    let written: Node = owner.properties["Parameters"]
    guard Evaluator.call(in: written) != nil else { return owner.template.evaluator.evaluate(written[name]) }
    let all: Node = owner["Parameters"]
    return all.isMap && all.doubts.isEmpty || all.isNull ? all[name] : .markers(all.unresolved, at: nil)
  }

  /// Reports the user's parameters that the template does not allow. Values are not shown, because they may be secret.
  func checkGivenParameters() {
    for (name, declaration) in parameters.entries {
      guard let given = expansion.inputs.parameters[prefix + name] else { continue }
      let type: String = declaration["Type"].text ?? "String"
      let values: [String] = type.includes("List") ? given.parts(separatedBy: ",").map(\.trimmed) : [given]
      let allowed: [String] = declaration["AllowedValues"].items.compactMap(\.text)
      var demands: [String] = []
      if !allowed.isEmpty, !type.hasPrefix("AWS::SSM"), !values.allSatisfy(allowed.contains) {
        demands.append("be one of \(Shown.text(allowed.joined(separator: ", ")))")
      }
      if type == "Number", Node(given).number == nil { demands.append("be a number") }
      for (suffix, actual) in [("Value", Node(given).number), ("Length", Double(given.count))] {
        guard let actual else { continue }
        let (least, most): (Node, Node) = (declaration["Min" + suffix], declaration["Max" + suffix])
        if actual < least.number ?? actual { demands.append("have a \(suffix.lowercased()) of at least \(least.text ?? "")") }
        if actual > most.number ?? actual { demands.append("have a \(suffix.lowercased()) of at most \(most.text ?? "")") }
      }
      for demand in demands {
        expansion.report(.error, at: declaration.origin, "the parameter \(Shown.text(prefix + name)) must \(demand)")
      }
    }
  }
}
