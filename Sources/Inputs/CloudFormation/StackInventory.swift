// What a template declares and imports besides its APIs and functions. `tidegate dev` creates and supplies it.
import APIModel
import Runtime

/// Text may contain `MissingValue` markers. Taking the inventory reports no finding.
public struct StackInventory: Sendable {
  public struct Entry: Sendable {
    public let logicalID: String
    public let type: String
    /// Evaluated. For a function, only its variables. Null for the parts of an API and for IAM.
    public var properties: JSONValue
    /// The unresolved names that decide whether it exists and which properties it has.
    public let doubts: [String]
    /// Set for a function.
    public let functionName: String?
    public let runtime: String?
  }

  /// Code that the template expects in a bucket. The value `ID.Source` replaces it with a folder, a zip file or a Python module.
  public struct RemoteCode: Sendable {
    public let key: String
    public let runtime: String
    /// Nil for a layer.
    public let handler: String?
    /// Whether the template has inline code that a script replaces after the deployment. The key is then the function's name.
    public var isStub: Bool = false
  }

  /// Events that a function needs from a bucket which its template does not declare.
  public struct OutsideNotification: Sendable {
    public let bucket: JSONValue
    public let events: [JSONValue]
    public let filter: JSONValue
    /// The logical id that the queue of a declared bucket would have.
    public let queue: String

    /// The name of the value that starts the trigger.
    public var valueName: String { queue + ".Arn" }
  }

  public private(set) var outsideNotifications: [OutsideNotification] = []
  /// Whether a trigger was left out because `TemplateInputs.startsTriggers` is off.
  public private(set) var withholdsTriggers: Bool = false
  /// By logical id.
  public private(set) var remoteCode: [String: RemoteCode] = [:]
  /// The addresses of included files, definitions and nested templates in a bucket.
  public private(set) var remoteDocuments: Set<String> = []
  /// The variables of the form `file(settings.js):key` that have no value.
  public private(set) var programVariables: Set<String> = []
  public private(set) var importNames: Set<String> = []
  /// The layers whose content is on this machine, by ARN and by `layerKey`.
  public private(set) var layers: [String: BuildRecipe.Source] = [:]
  /// Without those whose condition is false.
  public private(set) var resources: [Entry] = []
  /// The `Parameters` of the outermost template.
  public private(set) var parameters: [JSONMember] = []
  /// Those of them that no condition, no included file and no access rule or integration of an API mentions.
  public private(set) var plainParameters: Set<String> = []
  public private(set) var exports: [String: String] = [:]
  public private(set) var outputs: [String: String] = [:]
  /// The security schemes of the authorizers that lack no value, by physical id.
  public private(set) var authorizers: [String: JSONValue] = [:]
  /// The `AWS::ApiGateway::Resource`s, by physical id.
  public private(set) var pathParts: [String: (parent: String, part: String)] = [:]
  /// The ARNs of roles and log groups, the names of users and the addresses of APIs, by the name under which they would be missing.
  public private(set) var derivedValues: [String: String] = [:]
  /// Usual values for the missing names that set one of the `limits`.
  public private(set) var usualLimits: [String: String] = [:]
  /// What is wrong in the resources' properties, by the names of the markers.
  public private(set) var mistakes: [String: String] = [:]
  /// The `opt:NAME` and `param:NAME` variables of a `serverless.yml` that have no value, by NAME.
  public private(set) var unsetOptions: [String: String] = [:]

  /// By resource type: the properties for which the placeholder 1 is invalid or too small.
  private static let limits: [String: KeyValuePairs<String, Int>] = [
    "AWS::Lambda::Function": ["Timeout": 30, "MemorySize": 512], "AWS::Kinesis::Stream": ["RetentionPeriodHours": 24],
    "AWS::SQS::Queue": [
      "VisibilityTimeout": 30, "MessageRetentionPeriod": 345_600, "MaximumMessageSize": 262_144, "KmsDataKeyReusePeriodSeconds": 300,
    ],
  ]

  public init() {}

  /// The name of the value that replaces a remote document, whatever its bucket and folder are.
  public static func anyAddress(like address: String) -> String { "s3://*/" + (address.parts(separatedBy: "/").last ?? "") }

  /// `layer:NAME`, whatever account and version the ARN has.
  public static func layerKey(_ arn: String) -> String {
    "layer:" + (arn.parts(separatedBy: ":layer:").last ?? "").parts(separatedBy: ":")[0]
  }

  init(_ stack: Stack) {
    remoteDocuments = stack.expansion.remoteDocuments
    programVariables = stack.expansion.programVariables
    remoteCode = stack.expansion.remoteCode
    withholdsTriggers = stack.expansion.withholdsTriggers
    for resource in stack.allResources where !resource.existence.isFalse {
      let properties: Node = StackInventory.properties(of: resource)
      resources.append(
        Entry(
          logicalID: resource.id, type: resource.type, properties: properties.json,
          doubts: resource.existence.doubts + properties.allDoubts + StackInventory.needs(ofPart: resource),
          functionName: resource.isFunction ? resource.functionName : nil, runtime: resource["Runtime"].text))
      derive(from: resource)
    }
    importNames = stack.expansion.importNames
    mistakes = stack.expansion.mistakes
    unsetOptions = stack.expansion.unsetOptions
    for (route, events, filter) in stack.outsideNotifications {
      let owner: Template = route.owner.template
      outsideNotifications.append(
        OutsideNotification(
          bucket: owner.evaluator.resolve(route.source).json, events: owner.evaluator.resolve(events).items.map(\.json),
          filter: owner.evaluator.resolve(filter).json, queue: owner.prefix + route.queue))
    }
    guard let template = stack.templates.first else { return }
    parameters = template.root["Parameters"].json.objectValue ?? []
    let templateFiles: Set<String> = Set(stack.templates.map(\.file))
    let included: [Node] = stack.expansion.files.filter { !templateFiles.contains($0) }.compactMap { stack.expansion.read($0, at: nil) }
    let deciding: Set<String> = StackInventory.decidingNames(of: template, included: Set(included.flatMap(StackInventory.decidingWords)))
    plainParameters = Set(parameters.map(\.name)).subtracting(deciding)
    for nested in stack.templates.dropFirst() { readOutputs(of: nested, isNested: true) }
    readOutputs(of: template, isNested: false)
  }

  /// Other stacks can read only the exports of a nested stack.
  private mutating func readOutputs(of template: Template, isNested: Bool) {
    for (id, entry) in template.outputs.entries where !isNested || !entry["Export"].isNull {
      if let condition = entry["Condition"].text, template.condition(condition, at: entry.origin).isFalse { continue }
      let output: Node = template.evaluator.resolve(entry)
      // A Serverless service can add an export to an output that the framework generates.
      let value: String? = output["Value"].isNull ? outputs[id] : output["Value"].text
      if !isNested { outputs[id] = value }
      if let name = output["Export"]["Name"].knownText { exports[name] = value }
    }
  }

  /// What a part of an API lacks, and what matters only if that API is shared between stacks.
  private static func needs(ofPart resource: Resource) -> [String] {
    switch resource.type {
    case "AWS::ApiGateway::Authorizer", "AWS::ApiGatewayV2::Authorizer": RouteAuthorization.scheme(of: resource).unresolved
    case "AWS::ApiGateway::Resource": resource["ParentId"].unresolved
    case "AWS::ApiGateway::Method": resource["ResourceId"].unresolved
    case _: []
    }
  }

  private static func isRouting(_ resource: Resource) -> Bool {
    resource.type.hasPrefix("AWS::ApiGateway") || resource.type.hasSuffix("Api") || Stack.isNesting(resource)
  }

  /// What a template passes to a nested one decides if it does so there, or if an output hands it back.
  private static func decidingNames(of template: Template, included: Set<String>) -> Set<String> {
    var parts: [Node] = [template.root["Conditions"]]
    for (id, resource) in template.resources.entries {
      if resource.isFunction {
        parts += ["Events", "Layers", "CodeUri", "Runtime", "Handler"].map { resource.properties[$0] }
      } else if let child = template.children[id] {
        let returned: [String] = child.outputs.entries.compactMap { $0.value["Value"]["Ref"].text }
        let inner: Set<String> = decidingNames(of: child, included: included).union(returned)
        parts += resource.properties["Parameters"].members.filter { inner.contains($0.name) || !child.declares(parameter: $0.name) }.map(
          \.value)
      } else if isRouting(resource) {
        parts.append(resource.properties)
      }
    }
    return included.union(parts.flatMap(decidingWords))
  }

  private static func decidingWords(in node: Node) -> [String] {
    let labels: Set<String> = ["Cors", "CorsConfiguration", "GatewayResponses", "Name", "StageName", "Stage", "Description", "Tags"]
    if node.isList { return node.items.flatMap(decidingWords) }
    func decides(_ member: Node.Member) -> Bool {
      // A file in a bucket is looked for by its name, whatever the bucket is.
      let isUpload: Bool =
        ["Location", "DefinitionUri", "TemplateURL"].contains(member.name) && member.value.json.text().words().contains("s3")
      let isCORS: Bool = member.name == "x-amazon-apigateway-cors" || member.name.includes(".header.Access-Control-")
      return !labels.contains(member.name) && !isUpload && !isCORS
    }
    return node.string?.words() ?? node.members.filter(decides).flatMap { decidingWords(in: $0.value) }
  }

  private static func properties(of resource: Resource) -> Node {
    if resource.isFunction { return resource["Environment"]["Variables"] }
    if isRouting(resource) || resource.type.hasPrefix("AWS::IAM") { return .null }
    var result: Node = Node(members: resource.properties.members.map { ($0.name, resource[$0.name]) })
    if resource.type == "AWS::Serverless::StateMachine", !result["DefinitionUri"].isNull {
      result["Definition"] = resource.expansion.document(
        at: result["DefinitionUri"], besides: resource.template.file, what: "the definition")
    } else if case let stored = result["DefinitionS3Location"], !stored.isNull, let path = CDKAssets.path(for: stored, of: resource) {
      result["Definition"] = resource.expansion.document(at: Node(path), besides: resource.template.file, what: "the definition")
      result["DefinitionS3Location"] = .null
    }
    return result
  }

  private mutating func derive(from resource: Resource) {
    let (expansion, id): (Expansion, String) = (resource.expansion, resource.id)
    let generated: String = "\(expansion.inputs.stackName)-\(id)"
    let roles: String = "arn:aws:iam::\(expansion.account):role/"
    for (property, value) in StackInventory.limits[resource.isFunction ? "AWS::Lambda::Function" : resource.type] ?? [:] {
      for name in resource[property].unresolved { usualLimits[name] = String(value) }
    }
    switch resource.type {
    case "AWS::IAM::Role":
      derivedValues[id] = generated
      derivedValues[id + ".Arn"] = roles + (resource["RoleName"].knownText ?? generated)
    case "AWS::Lambda::Function" where id.hasSuffix("LambdaFunction"):
      // The Serverless Framework adds this output. At AWS, it names the latest version.
      outputs[id + "QualifiedArn"] = resource.functionARN
    case "AWS::Serverless::Function": derivedValues[id + "Role.Arn"] = roles + generated + "Role"
    case "AWS::Serverless::LayerVersion", "AWS::Lambda::LayerVersion":
      let location: Node = resource["ContentUri"].or(resource["Content"])
      let written: String? = location.knownText ?? resource.metadata("aws:asset:path").knownText
      guard let path = written ?? CDKAssets.path(for: location, of: resource), !path.includes("://") else { break }
      layers[resource.layerARN] = BuildRecipe.Source(resource, path: Expansion.path(path, besides: resource.template.file))
      if let name = resource["LayerName"].knownText { layers["layer:" + name] = layers[resource.layerARN] }
      // The Serverless Framework adds this output.
      if id.hasSuffix("LambdaLayer") { outputs[id + "QualifiedArn"] = resource.layerARN }
    case "AWS::ApiGateway::Authorizer", "AWS::ApiGatewayV2::Authorizer":
      let scheme: Node = RouteAuthorization.scheme(of: resource)
      if (scheme.unresolved + resource.doubts).isEmpty { authorizers[resource.physicalID] = scheme.json }
    case "AWS::ApiGateway::Resource":
      pathParts[resource.physicalID] = resource["PathPart"].knownText.map { (resource["ParentId"].text ?? "", $0) }
    case "AWS::Cognito::UserPoolUser": derivedValues[id] = resource["Username"].isNull ? id : resource["Username"].knownText
    case "AWS::Logs::LogGroup":
      let name: String = resource["LogGroupName"].knownText ?? generated
      derivedValues[id] = name
      derivedValues[id + ".Arn"] = "arn:aws:logs:\(expansion.region):\(expansion.account):log-group:\(name):*"
    case "AWS::ApiGatewayV2::Api", "AWS::Serverless::HttpApi", "AWS::Serverless::WebSocketApi":
      let isSocket: Bool = resource["ProtocolType"].text == "WEBSOCKET" || resource.type.hasSuffix("WebSocketApi")
      derivedValues[id + ".ApiEndpoint"] =
        "\(isSocket ? "wss" : "https")://\(resource.physicalID).execute-api.\(expansion.region).amazonaws.com"
    case _: break
    }
  }
}

extension StackInventory.Entry {
  /// A data resource that no template has.
  public init(logicalID: String, type: String, properties: JSONValue) {
    self.init(logicalID: logicalID, type: type, properties: properties, doubts: [], functionName: nil, runtime: nil)
  }
}
