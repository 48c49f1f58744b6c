// An API while its resources are being collected.
import Runtime

/// The document, stages and routes of one API, before they are checked and frozen.
final class APIDraft {
  /// A stage, with the properties of `AWS::ApiGateway::Stage` or `AWS::ApiGatewayV2::Stage`.
  struct Stage {
    var name: String
    var properties: Node
  }

  let resource: Resource
  let kind: StackDefinition.API.Kind
  var logicalID: String
  var id: String
  var document: APIDocument
  var stages: [Stage] = []
  var webSocketRoutes: [StackDefinition.API.WebSocketRoute] = []
  /// Whether the document is a file that API Gateway would import as it is, without CloudFormation evaluating it.
  var isStandAlone: Bool = false

  /// - Parameters:
  ///   - body: the property with an inline document.
  ///   - location: the property with the location of a document.
  init(_ resource: Resource, kind: StackDefinition.API.Kind, body: String = "", location: String = "") {
    self.resource = resource
    self.kind = kind
    logicalID = resource.id
    id = resource.physicalID
    var tree: Node = resource[body]
    var doubts: [String] = resource.doubts
    if !resource[location].isNull {
      if !tree.isNull { doubts.append(resource.mistake("give either \(body) or \(location), not both")) }
      let file: Node = resource.expansion.document(at: resource[location], besides: resource.template.file, what: "the OpenAPI document")
      tree = resource.template.evaluator.resolve(file)
      isStandAlone = true
    }
    if let variable = tree.knownText?.after("${"), variable.hasSuffix("}") {
      // A variable of a deployment tool, such as the Serverless Framework's `${file(api.yaml)}`.
      let path: String = variable.after("file(").map { String($0.prefix { $0 != ")" }) } ?? String(variable.dropLast())
      let file: Node = resource.expansion.document(
        at: Node(path, at: tree.origin), besides: resource.template.file, what: "the OpenAPI document")
      tree = resource.template.evaluator.resolve(file)
    }
    if let text = tree.knownText, let parsed = try? JSONValue.parse(text) { tree = Node(parsed, at: tree.origin) }
    if !tree.isMap, !tree.isNull, tree.unresolved.isEmpty {
      doubts.append(resource.mistake(at: tree, "\(body) must be an OpenAPI document"))
    }
    document = APIDocument(body: tree, title: resource["Name"].knownText ?? resource.id, at: resource.origin)
    document.root.doubts += doubts
  }

  /// Keeps all routes from being served while any of these names is unresolved.
  func block(_ doubts: [String]) { document.root.doubts += doubts }

  /// Applies the properties that `AWS::ApiGateway::RestApi` and SAM's APIs share.
  func applySharedProperties() {
    let endpoint: Node = resource["EndpointConfiguration"]
    let types: Node = endpoint.isMap ? endpoint["Types"].or(endpoint["Type"]) : endpoint
    var configuration: Node = document.root["x-amazon-apigateway-endpoint-configuration"]
    let known: [Node] = types.items.filter { ["EDGE", "REGIONAL", "PRIVATE"].contains($0.text) }
    if !known.isEmpty { configuration["types"] = Node(known) }
    if !resource["DisableExecuteApiEndpoint"].isNull { configuration["disableExecuteApiEndpoint"] = resource["DisableExecuteApiEndpoint"] }
    document.set("endpoint-configuration", configuration)
    document.set("api-key-source", resource["ApiKeySourceType"])
    document.set("minimum-compression-size", resource["MinimumCompressionSize"])
    document.set("policy", resource["Policy"])
    let binary: Node = resource["BinaryMediaTypes"].mapStrings { text, _ in text.replacingAll("~1", with: "/") }
    if !binary.isNull {
      document.set("binary-media-types", Node(document.root["x-amazon-apigateway-binary-media-types"].items + binary.items))
    }
    block(binary.doubts + ProtectionSpelling.doubts(in: resource, among: ["Auth", "Policy", "DefinitionBody"]))
  }

  /// Applies `CorsConfiguration` of an HTTP API.
  func applyCORSConfiguration() {
    var given: Node = resource["CorsConfiguration"]
    if let flag = given.flag { given = flag ? ["AllowOrigins": ["*"]] : .null }
    guard !given.isNull else { return }
    guard given.isMap else {
      return block(given.unresolved.isEmpty ? [resource.mistake(at: given, "CorsConfiguration must be a map or true")] : given.unresolved)
    }
    var cors: Node = document.root["x-amazon-apigateway-cors"]
    for (name, value) in given.members {
      let isList: Bool = name.hasSuffix("s") && name != "AllowCredentials"
      cors[name.prefix(1).lowercased() + name.dropFirst()] = isList && !value.isList ? Node(value.items) : value
    }
    cors.origin = given.origin
    cors.doubts += given.doubts
    document.set("cors", cors)
  }
}

/// Finds properties that nearly spell a protection. Ignoring one would leave a route open.
enum ProtectionSpelling {
  static func doubts(in resource: Resource, among names: [String]) -> [String] {
    misspelled(in: resource.properties, among: names).map { resource.mistake(at: $0.node, $0.message) }
  }

  static func misspelled(in properties: Node, among names: [String]) -> [(node: Node, message: String)] {
    properties.members.compactMap { name, value in
      let near: String? = names.first { $0.lowercased() == name.lowercased() } ?? NearMiss.nearest(to: name, among: names)
      guard !names.contains(name), name != "Path", name != "DefinitionUri", let near else { return nil }
      return (value, "there is no property \(Shown.text(name)); did you mean \(near)?")
    }
  }
}
