// An API while its resources are being collected.
import APIModel
import Runtime

/// The document, stages and routes of one API, before they are checked and frozen.
final class APIDraft {
  /// A stage, with the properties of `AWS::ApiGateway::Stage` or `AWS::ApiGatewayV2::Stage`.
  struct Stage {
    var name: String
    var properties: Node
    /// The stage or deployment that declares it. Nil if the API does.
    var resource: Resource?
  }

  let resource: Resource
  let kind: APISettings.Flavour
  var logicalID: String
  var id: String
  var document: APIDocument
  var stages: [Stage] = []
  var deployments: [Resource] = []
  var webSocketRoutes: [StackDefinition.API.WebSocketRoute] = []
  /// Whether the document is a file that API Gateway would import as it is, without CloudFormation evaluating it.
  var isStandAlone: Bool = false
  /// Set if another template creates the API and serves these routes.
  var shared: SharedAPI?

  /// The local file that the CDK would upload to this location. Nil if the user has named another file for it.
  private static func asset(for location: String, of resource: Resource) -> Node? {
    let expansion: Expansion = resource.expansion
    guard !expansion.inputs.isUploaded, resource.metadata("aws:asset:property").text == location else { return nil }
    let address: String = "s3://\(resource[location]["Bucket"].text ?? "")/\(resource[location]["Key"].text ?? "")"
    let path: Node = resource.metadata("aws:asset:path")
    guard expansion[given: address] == nil, let text = path.knownText else { return nil }
    return expansion.exists(Expansion.path(text, besides: resource.template.file)) ? path : nil
  }

  /// - Parameters:
  ///   - body: the property with an inline document.
  ///   - location: the property with the location of a document.
  init(_ resource: Resource, kind: APISettings.Flavour, body: String = "", location: String = "") {
    self.resource = resource
    self.kind = kind
    logicalID = resource.id
    id = resource.physicalID
    var tree: Node = resource[body]
    var doubts: [String] = resource.doubts
    if !resource[location].isNull {
      if !tree.isNull { doubts.append(resource.mistake("give either \(body) or \(location), not both")) }
      let place: Node = APIDraft.asset(for: location, of: resource) ?? resource[location]
      let file: Node = resource.expansion.document(at: place, besides: resource.template.file, what: "the OpenAPI document")
      tree = resource.resolve(file)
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
    var configuration: Node = document.root["x-amazon-apigateway-endpoint-configuration"]
    let types: [String] = endpointTypes(hasOwn: !configuration["types"].isNull)
    if !types.isEmpty { configuration["types"] = Node(types.map { Node($0) }) }
    if !resource["DisableExecuteApiEndpoint"].isNull { configuration["disableExecuteApiEndpoint"] = resource["DisableExecuteApiEndpoint"] }
    document.set("endpoint-configuration", configuration)
    let security: EndpointSecurity = kind == .rest ? DomainProperties.security(of: resource) : EndpointSecurity()
    if let policy = security.policy { document.set("security-policy", Node(policy.rawValue)) }
    if let mode = security.mode { document.set("endpoint-access-mode", Node(mode.rawValue)) }
    document.set("api-key-source", resource["ApiKeySourceType"])
    document.set("minimum-compression-size", resource["MinimumCompressionSize"])
    document.set("policy", resource["Policy"])
    let binary: Node = resource["BinaryMediaTypes"].mapStrings { text, _ in text.replacingAll("~1", with: "/") }
    if !binary.isNull {
      document.set("binary-media-types", Node(document.root["x-amazon-apigateway-binary-media-types"].items + binary.items))
    }
    block(binary.doubts)
  }

  /// The valid endpoint types among the properties. While one is unknown the API may be private, so its routes are blocked.
  /// - Parameter hasOwn: whether the API's document states its types.
  private func endpointTypes(hasOwn: Bool) -> [String] {
    let (endpoint, parameters): (Node, Node) = (resource["EndpointConfiguration"], resource["Parameters"])
    let given: Node = Node(
      (endpoint.isMap ? [endpoint["Types"], endpoint["Type"]] : [endpoint]) + [parameters["endpointConfigurationTypes"]])
    block(endpoint.doubts + parameters.ownDoubts + given.unresolved)
    var words: [String] = []
    given.visit { if let text = $0.text { words.append(text.uppercased()) } }
    let hasEndpoints: Bool = !endpoint["VpcEndpointIds"].or(endpoint["VPCEndpointIds"]).items.isEmpty
    if words.isEmpty, !hasOwn, hasEndpoints || endpoint.members.contains(where: { $0.name.hasPrefix("Type") && $0.value.isNull }) {
      block([resource.mistake(at: endpoint, "EndpointConfiguration needs a type: EDGE, REGIONAL or PRIVATE")])
    }
    if kind == .http, words.contains("PRIVATE") { block([resource.mistake(at: endpoint, "only a REST API can be PRIVATE")]) }
    return words.distinct.filter(["EDGE", "REGIONAL", "PRIVATE"].contains)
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
