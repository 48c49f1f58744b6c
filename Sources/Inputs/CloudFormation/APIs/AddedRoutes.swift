// Moves the routes that a template adds to another template's API into that API.
import APIModel
import Runtime

/// What a template must know about another template's API to add routes to it. `tidegate dev` supplies it as a value.
public struct SharedAPI {
  let kind: APISettings.Flavour
  let isSwagger: Bool
  /// By the id of an `AWS::ApiGateway::Resource`.
  let paths: [String: String]

  public static func valueName(of api: String) -> String { api + ".Shared" }

  public static func value(for api: StackDefinition.API, paths: JSONValue) -> String {
    let value: JSONValue = ["kind": .string(api.kind.rawValue), "swagger": .bool(api.document.root["swagger"] != nil), "paths": paths]
    return value.text()
  }

  init?(_ api: String, in inputs: TemplateInputs) {
    guard let text = inputs.values[SharedAPI.valueName(of: api)], let value = try? JSONValue.parse(text),
      let kind = value[text: "kind"].flatMap(APISettings.Flavour.init)
    else { return nil }
    self.kind = kind
    isSwagger = value[at: "swagger"] == true
    paths = Dictionary(value[at: "paths"].members.map { ($0.name, $0.value.stringValue ?? "") }) { $1 }
  }
}

/// One template's part of a `SharedAPI`. `tidegate dev` passes it as a value to the template that creates the API.
public struct AddedRoutes: Sendable {
  public let api: String
  /// The id of the API that the routes form while they are apart.
  public private(set) var separateID: String = ""
  private let file: String
  /// Its routes already carry the markers of whatever is unresolved in their own template.
  private let document: Node
  /// The properties of each stage, by name.
  private let stages: Node

  public static func valueName(of api: String) -> String { api + ".Routes" }

  public var json: JSONValue { ["file": .string(file), "document": document.json, "stages": stages.json] }

  init(_ draft: APIDraft, document: Node) {
    api = draft.id
    separateID = draft.resource.physicalID
    file = draft.resource.template.file
    self.document = document
    stages = Node(members: draft.stages.map { ($0.name, $0.properties) })
  }

  private init(_ value: Node, api: String) {
    self.api = api
    file = value["file"].text ?? ""
    document = value["document"]
    stages = value["stages"]
  }

  /// Adds the routes to the API's own draft, so that its policy, CORS settings and limits apply to them.
  static func attach(to draft: APIDraft) {
    let expansion: Expansion = draft.resource.expansion
    let name: String = valueName(of: draft.id)
    guard !expansion.inputs.isUploaded, let text = expansion[given: name] else { return }
    guard let parts = try? JSONValue.parse(text).arrayValue else { return draft.resource.fail("the value \(name) is not a JSON list") }
    for part in parts.map({ Node($0, at: draft.resource.origin) }) {
      expansion.reportedElsewhere.formUnion(part.unresolved)
      AddedRoutes(part, api: draft.id).add(to: draft)
    }
  }

  private func add(to draft: APIDraft) {
    for (name, properties) in stages.members { draft.deploy(to: name, properties) }
    let responses: String = "x-amazon-apigateway-gateway-responses"
    for (type, response) in document[responses].members { draft.document.root[responses][type] = response }
    let own: APIDocument = draft.document.addComponents(of: APIDocument(body: document, title: "", at: document.origin))
    for (path, member) in own.operations {
      var operation: Node = own[path, member]
      draft.inlinePathItem(path)
      let existing: Node = draft.document[path, member]
      if !existing.isNull, existing.json != operation.json {
        let route: String = Shown.text(APIDocument.routeKey(path, member))
        let message: String = "\(Shown.text(file)) adds \(route), which the API has already; remove one of the two"
        operation.doubts.append(draft.resource.expansion.cause(route, .unsupported, at: document.origin, message))
      }
      draft.document[path, member] = operation
    }
  }
}

extension APIDraft {
  /// Creates the stage, or adds to its variables and settings.
  fileprivate func deploy(to name: String, _ properties: Node) {
    guard let index = stages.lastIndex(where: { $0.name == name }) else { return stages.append(Stage(name: name, properties: properties)) }
    for (key, value) in properties.members {
      var merged: Node = stages[index].properties[key]
      switch value.content {
      case .list(let items): merged.content = .list(merged.items + items)
      case .map(let members): for member in members { merged[member.name] = member.value }
      case .scalar: merged = value
      }
      merged.doubts += stages[index].properties[key].ownDoubts
      stages[index].properties[key] = merged
    }
  }
}

extension APIDocument {
  /// Adds another document's models, security schemes and validators. Each gets a new name if a different one has its own.
  /// - Returns: that document, with those names in its operations.
  fileprivate mutating func addComponents(of other: APIDocument) -> APIDocument {
    var references: [String: String] = [:]
    var modelNames: [String] = []
    // Two models with the same text can refer to different ones, so none is shared.
    for (name, schema) in other.models.entries {
      var free: String = name
      while models[free] != nil { free += "X" }
      models.set(free, schema)
      modelNames.append(free)
      references[modelPrefix + name] = modelPrefix + free
    }
    func renamingModels(in node: Node) -> Node { node.mapStrings { text, _ in references[text] ?? text } }
    for (name, model) in zip(modelNames, other.models.entries) { models.set(name, renamingModels(in: model.value)) }
    let validatorKey: String = "x-amazon-apigateway-request-validator"
    var result: APIDocument = other
    for (path, member) in other.operations {
      var operation: Node = renamingModels(in: other[path, member])
      let required: [Node.Member] = operation["security"].items.flatMap(\.members)
      // The defaults of this document apply only to the routes that are imported with it.
      operation["security"] = []
      for (name, scopes) in required {
        APIDocument.require(addScheme(other.schemes[name] ?? .null, preferring: name), scopes: scopes, in: &operation)
      }
      if !operation[validatorKey].or(root[validatorKey]).isNull {
        let name: String = operation[validatorKey].text ?? "none"
        operation[validatorKey] = Node(validators.add(other.validators[name] ?? [:], preferring: name))
      }
      result[path, member] = operation
    }
    return result
  }
}
