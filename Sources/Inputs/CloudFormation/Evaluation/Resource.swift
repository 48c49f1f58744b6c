// One resource of a template, whose properties are evaluated when they are first needed.
import Runtime

/// A resource, with SAM's `Globals` merged into its properties.
final class Resource {
  /// Generated templates write an empty string for these where they mean none.
  static let optionalProperties: Set<String> = [
    "Policy", "CloneFrom", "AuthorizerId", "RequestValidatorId", "ApiKeySourceType", "MinimumCompressionSize", "AuthorizerCredentials",
    "AuthorizerCredentialsArn", "CredentialsArn", "IdentityValidationExpression", "ClientCertificateId", "PermissionsBoundary", "KmsKeyArn",
  ]

  unowned let template: Template
  /// The logical id within its own template.
  let localID: String
  let type: String
  /// The unevaluated entry under `Resources`.
  let written: Node
  /// The unevaluated properties.
  let properties: Node
  /// Whether the expansion has a use for it. Other resources are listed as skipped.
  var isUsed: Bool = false
  /// The mistakes in its properties that could hide a protection.
  var flaws: [String] = []
  private var values: [String: Node] = [:]
  private var pending: Set<String> = []

  init(_ localID: String, type: String, written: Node, properties: Node, in template: Template) {
    self.template = template
    self.localID = localID
    self.type = type
    self.written = written
    self.properties = properties
  }

  /// The logical id, prefixed with those of the stacks that it is nested in.
  var id: String { template.prefix + localID }
  var origin: Origin? { written.origin }
  var expansion: Expansion { template.expansion }
  var isFunction: Bool { type == "AWS::Serverless::Function" || type == "AWS::Lambda::Function" }

  /// Ten characters that stand for the id which AWS would assign.
  lazy var physicalID: String = expansion.inputs.physicalIDs[id] ?? Resource.physicalID(of: expansion.inputs.stackName + "/" + id)

  var rootResourceID: String { expansion.inputs.physicalIDs[id + ".RootResourceId"] ?? physicalID + "root" }

  static func physicalID(of name: String) -> String { String(String(StableHash.hash(name) | 1 << 63, radix: 36).suffix(10)) }

  /// Whether the resource is created.
  var existence: Truth {
    guard !written["Condition"].isNull else { return .known(true) }
    guard let name = template.evaluator.evaluate(written["Condition"]).text else {
      return .unknown([expansion.mistake(at: origin, "the Condition of \(Shown.text(id)) must be the name of a condition")])
    }
    return template.condition(name, at: written["Condition"].origin)
  }

  /// The unresolved names that decide whether the resource exists and which properties it has.
  var doubts: [String] { existence.doubts + written.doubts + properties.doubts + flaws + template.doubts }

  /// The evaluated property, or null.
  subscript(name: String) -> Node {
    if let value = values[name] { return value }
    guard pending.insert(name).inserted else {
      return expansion.invalid(
        at: properties[name].origin,
        "\(Shown.text(id)).\(name) refers to itself through a cycle of references; replace one reference with its value")
    }
    defer { pending.remove(name) }
    var value: Node = resolve(properties[name], areVariables: isFunction && name == "Environment")
    if value.string == "", value.doubts.isEmpty, Resource.optionalProperties.contains(name) { value = .null }
    // No stage can have such a name, so it is a variable of a deployment tool, such as `${self:provider.stage}`.
    if name == "StageName", let text = value.string {
      let origin: Origin? = value.origin
      let filled: String = text.replacingSpans("${", "}") {
        expansion.value($0, at: origin, "the placeholder \(Shown.text($0)) has no value").text
      }
      value = Node(filled, at: origin)
    }
    // Placeholders are filled in an integration's address, so the function must get the same name.
    if name == "FunctionName", !expansion.inputs.isUploaded, let text = value.knownText, text.includes("${") {
      value = Node(Placeholders(expansion: expansion).resolve(text, in: .inert, at: value.origin), at: value.origin)
    }
    values[name] = value
    return value
  }

  /// Evaluates a property or a document of this resource.
  func resolve(_ node: Node, areVariables: Bool = false) -> Node {
    var evaluator: Evaluator = template.evaluator
    guard expansion.inputs.isUploaded else { return evaluator.resolve(node) }
    if areVariables, expansion.inputs.boundIDs.isDisjoint(with: [id, id + ".Environment"]) { evaluator.secretReader = id }
    return evaluator.resolve(node).mapStrings { text, _ in
      text.includes(".execute-api.") ? expansion.inputs.servedText(text, areVariables) : text
    }
  }

  /// The evaluated properties of these names, as one map.
  func select(_ names: String...) -> Node { Node(members: names.map { ($0, self[$0]) }, at: origin) }

  /// A property that has properties of its own, as a resource that the readers of such properties take.
  func part(_ name: String) -> Resource { Resource(localID, type: type, written: written, properties: self[name], in: template) }

  func metadata(_ name: String) -> Node { template.evaluator.resolve(written["Metadata"][name]) }

  /// Records a mistake in this resource.
  func mistake(at node: Node = .null, _ message: String) -> String {
    expansion.mistake(at: node.origin ?? origin, "\(Shown.text(id)): \(message)")
  }

  /// Reports a mistake in this resource.
  func fail(at node: Node = .null, _ message: String) { expansion.demand([mistake(at: node, message)]) }

  func warn(at node: Node = .null, _ message: String, topic: TemplateFinding.Topic? = nil) {
    expansion.warn(at: node.origin ?? origin, "\(Shown.text(id)): \(message)", topic: topic)
  }

  /// Reports what CloudFormation refuses, and what a file is served without.
  func omit(at node: Node = .null, unresolved: [String] = [], _ message: String) {
    guard expansion.inputs.isUploaded else { return warn(at: node, message) }
    if unresolved.isEmpty { fail(at: node, message) } else { expansion.demand(unresolved) }
  }

  /// Whether a stack tag has replaced it by something that exists.
  var isBound: Bool { !expansion.inputs.boundIDs.isDisjoint(with: [id, id + ".Arn"]) }

  /// The name of a function: `FunctionName`, or else the logical id.
  var functionName: String {
    let plain: String = id.replacingAll(".", with: "-")
    let suffix: String = expansion[given: id + ".NameSuffix"] ?? physicalID
    // `dev` sets a suffix if another template has a function with this logical id.
    let local: String = expansion[given: id + ".NameSuffix"].map { "\(plain.prefix(40))-\($0)" } ?? plain
    // The placeholder of a deployment tool is a valid name, and so is an ARN.
    return self["FunctionName"].knownText.flatMap {
      $0.includes("${") || $0.isWord(allowing: $0.hasPrefix("arn:") ? "_-:" : "_-") ? $0 : nil
    }
      ?? (expansion.inputs.isUploaded ? "\(expansion.inputs.stackName.prefix(25))-\(plain.prefix(27))-\(suffix)" : local)
  }
  var functionARN: String { "arn:\(expansion.partition):lambda:\(expansion.region):\(expansion.account):function:\(functionName)" }
  var layerARN: String { "arn:\(expansion.partition):lambda:\(expansion.region):\(expansion.account):layer:\(physicalID):1" }

  /// The name of a stage, or of the stage of a SAM API. A name that is missing is replaced, so that the routes can be listed.
  var stageName: String {
    let isHTTP: Bool = type == "AWS::Serverless::HttpApi" || type == "AWS::ApiGatewayV2::Stage"
    return self["StageName"].knownText ?? (isHTTP ? "$default" : "default")
  }
}
