// Walks an evaluated document, resolves its placeholders and gives each value the type that the importer expects.
import APIModel
import Runtime

/// Leaves a document in which every marker and every doubt matters for serving it.
struct DocumentCleaner {
  private enum Zone {
    /// OpenAPI's own structure.
    case plain
    /// Descriptions, examples and other tools' extensions.
    case prose
    /// Within one of AWS's extensions.
    case aws
    case mappingTemplates
  }

  private(set) var placeholders: Placeholders
  /// The top-level members that paths refer to. Such a member is served, even if it is named like another tool's extension.
  private let pathHolders: Set<String>

  private static let proseMembers: Set<String> = [
    "description", "summary", "title", "info", "externalDocs", "example", "examples", "servers", "tags", "host", "basePath", "operationId",
    "x-amazon-apigateway-documentation", "x-amazon-apigateway-tag-value", "vpcEndpointIds", "flows", "tokenUrl", "authorizationUrl",
  ]
  /// Maps whose members have names that the user chose.
  private static let namingMembers: Set<String> = [
    "paths", "properties", "definitions", "schemas", "securitySchemes", "securityDefinitions", "security", "headers", "parameters",
    "responses", "requestBodies", "x-amazon-apigateway-integrations",
  ]
  private static let addressMembers: Set<String> = [
    "uri", "authorizerUri", "credentials", "authorizerCredentials", "providerARNs", "connectionId", "issuer", "openIdConnectUrl",
    "integrationTarget",
  ]
  private static let integerMembers: Set<String> = [
    "timeoutInMillis", "authorizerResultTtlInSeconds", "maxAge", "x-amazon-apigateway-minimum-compression-size",
  ]
  private static let flagMembers: Set<String> = [
    "enableSimpleResponses", "allowCredentials", "insecureSkipVerification", "validateRequestBody", "validateRequestParameters",
    "disableExecuteApiEndpoint", "isDefaultRoute",
  ]
  /// Members that take one of a few words, so that a marker cannot stand in them.
  private static let wordMembers: Set<String> = [
    "httpMethod", "passthroughBehavior", "contentHandling", "connectionType", "payloadFormatVersion", "authorizerPayloadFormatVersion",
    "responseTransferMode", "x-amazon-apigateway-api-key-source", "x-amazon-apigateway-request-validator", "types", "allowOrigins",
    "ipAddressType",
  ]
  private static let structureMembers: Set<String> = Set(
    APIDocument.methods + ["paths", "security", "components", "securitySchemes", "securityDefinitions", "jwtConfiguration"]
      + ["policy", "auth", "integration", "authorizer", "cors", "gateway-responses"].map { "x-amazon-apigateway-" + $0 })

  /// - Parameter isStandAlone: false for a document that CloudFormation has evaluated as part of a template.
  init(for root: Node, expansion: Expansion, isStandAlone: Bool) {
    pathHolders = Set(root["paths"].members.compactMap { $0.value["$ref"].string.flatMap(DocumentPointer.init(fragment:))?.tokens.first })
    var isTemplated: Bool = false
    root.visit { node in
      for (name, value) in node.members where DocumentCleaner.addressMembers.contains(name) && node["type"].string != nil {
        isTemplated = isTemplated || value.items.compactMap(\.string).contains(where: Placeholders.hasToolPlaceholder)
      }
    }
    placeholders = Placeholders(expansion: expansion, isTemplated: isTemplated && isStandAlone, replacesInText: isStandAlone)
  }

  func clean(_ root: Node) -> Node { clean(root, name: "", parent: "", zone: .plain) }

  /// - Parameters:
  ///   - name: of the member that holds the node, or empty if the user chose it.
  ///   - parent: the same for the member around that.
  private func clean(_ node: Node, name: String, parent: String, zone: Zone) -> Node {
    var result: Node = node
    if zone == .prose { result.doubts = [] }
    switch node.content {
    case .scalar: return cleanScalar(result, name: name, parent: parent, zone: zone)
    case .list(let items):
      let cleaned: [Node] = items.map { clean($0, name: name, parent: parent, zone: zone) }
      result.content = .list(cleaned.filter { !$0.isNull || $0.doubts.isEmpty })
      result.doubts += cleaned.filter(\.isNull).flatMap(\.doubts)
    case .map(let members):
      // A list of parameters has objects, where `components.parameters` has names.
      let isNaming: Bool = DocumentCleaner.namingMembers.contains(name) && !(name == "parameters" && !node["in"].isNull)
      var kept: [Node.Member] = []
      for (member, value) in members {
        let key: String = placeholders.resolve(member, in: name == "paths" && zone == .plain ? .setting : .inert, at: value.origin)
        let keepsZone: Bool = isNaming && !(name == "paths" && key.hasPrefix("x-")) || key.hasPrefix("x-") && pathHolders.contains(key)
        let inner: Zone = keepsZone ? zone : DocumentCleaner.zone(of: key, within: zone)
        let child: Node = clean(value, name: isNaming ? "" : key, parent: name, zone: inner)
        if child.isNull, !child.doubts.isEmpty { result.doubts += child.doubts } else { kept.append((key, child)) }
      }
      result.content = .map(kept)
      if zone == .aws { settleFunctionCall(&result) }
    }
    return result
  }

  private static func zone(of member: String, within zone: Zone) -> Zone {
    let isAWS: Bool = member.lowercased().hasPrefix("x-amazon-")
    switch zone {
    case .prose, .mappingTemplates: return zone
    case .aws:
      return member == "requestTemplates" || member == "responseTemplates" ? .mappingTemplates : member == "vpcEndpointIds" ? .prose : zone
    case .plain:
      return proseMembers.contains(member) || member.hasPrefix("x-") && !isAWS
        ? .prose : isAWS && member != APIDocument.anyMethod ? .aws : zone
    }
  }

  /// - Returns: null in doubt for a value that is unresolved and cannot carry a marker.
  private func cleanScalar(_ node: Node, name: String, parent: String, zone: Zone) -> Node {
    guard let written = node.string else { return node }
    let isStructure: Bool = zone != .prose && (DocumentCleaner.structureMembers.contains(name) || parent == "paths")
    let isAddress: Bool = DocumentCleaner.addressMembers.contains(name) && parent != "requestParameters"
    let context: Placeholders.Context =
      switch zone {
      case .prose: .inert
      case .mappingTemplates: .mappingTemplate
      case .aws: isAddress ? .address : .setting
      case .plain: isStructure || name == "openIdConnectUrl" ? .setting : .inert
      }
    var text: String = placeholders.resolve(written, in: context, at: node.origin)
    if zone == .prose { text = text.replacingSpans("<missing:", ">") { "${\($0)}" } }
    var result: Node = node
    result.content = .scalar(.string(text))
    let isTyped: Bool = zone == .aws && (DocumentCleaner.integerMembers.contains(name) || DocumentCleaner.flagMembers.contains(name))
    let unresolved: [String] = MissingValue.names(in: text)
    guard unresolved.isEmpty else {
      guard isStructure || isTyped || zone == .aws && DocumentCleaner.wordMembers.contains(name) else { return result }
      result.content = isStructure && (parent == "paths" || APIDocument.methods.contains(name)) ? .map([]) : .scalar(.null)
      result.doubts += unresolved
      return result
    }
    if isStructure, text != written, let value = try? JSONValue.parse(text) { return Node(value, at: node.origin) }
    if isTyped, DocumentCleaner.flagMembers.contains(name), let flag = result.flag { result.content = .scalar(.bool(flag)) }
    if isTyped, DocumentCleaner.integerMembers.contains(name), let value = result.integer { result.content = .scalar(JSONValue(value)) }
    return result
  }

  /// Completes the URI of an integration or authorizer that names only a function, and drops a role that only serves to invoke it.
  private func settleFunctionCall(_ node: inout Node) {
    let isAuthorizer: Bool = !node["authorizerUri"].isNull
    let (address, role): (String, String) = isAuthorizer ? ("authorizerUri", "authorizerCredentials") : ("uri", "credentials")
    let type: String = node["type"].text?.lowercased() ?? ""
    guard isAuthorizer || type == "aws" || type == "aws_proxy", var uri = node[address].string else { return }
    let expansion: Expansion = placeholders.expansion
    if uri.isWord(allowing: "_-.") {
      let isGiven: Bool = expansion[given: uri] == nil && expansion.inputs.values.values.contains(uri)
      if !isGiven {
        uri = expansion.value(uri, at: node[address].origin, "\(Shown.text(uri)) stands in the place of a function's ARN").text ?? ""
      }
    }
    if uri.isWord(allowing: "_-.") || uri.hasPrefix("arn:") && uri.parts(separatedBy: ":").dropFirst(2).first == "lambda" {
      uri = expansion.invocationURI(of: uri, streams: node["responseTransferMode"].text == "STREAM")
    }
    node[address] = Node(uri, at: node[address].origin)
    if isAuthorizer || type == "aws_proxy" || uri.includes(":lambda:path/"), !node[role].unresolved.isEmpty { node[role] = .null }
  }
}
