// The template, parameters and tags that a call asks a stack to have.
import APIModel
import Runtime

struct StackRequest: JSONRecord {
  var template: String = ""
  var parameters: [String: String] = [:]
  var tags: [String: String] = [:]
  /// Nil in a change set of release 0.2.0.
  var capabilities: [String]?
  /// Whether it came without a change set.
  var isDirect: Bool = false
  var ignoredOptions: [String] = []
  /// The call's `RetainExceptOnCreate`.
  var deletesCreated: Bool = false
  /// Once it has been applied: the text of each API's document, by logical id.
  var documents: [String: String]?
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("template", &template)
    map("parameters", &parameters)
    map("tags", &tags)
    map(["options", "capabilities"], &capabilities)
    map(["options", "is_direct"], &isDirect)
    map(["options", "ignored"], &ignoredOptions)
    map(["options", "deletes_created"], &deletesCreated)
    map("documents", &documents)
  }
}

extension StackRequest {
  /// - Parameter previous: what the stack has now.
  init(_ query: QueryCall, previous: StackRequest?, store: RecordStore) throws {
    self.init()
    if let address = query["TemplateURL"] {
      guard let bytes = try StackRequest.download(address, from: store) else {
        throw ControlError.validation("TemplateURL names no object that was uploaded to this endpoint. It is never downloaded.")
      }
      template = String(decoding: bytes, as: UTF8.self)
    } else {
      template = try (query["UsePreviousTemplate"] == "true" ? previous?.template : nil) ?? query.required("TemplateBody")
    }
    for given in query.structures("Parameters", ["ParameterKey", "ParameterValue", "UsePreviousValue"]).map(GivenParameter.init(json:)) {
      parameters[given.name] = given.usesPrevious == "true" ? previous?.parameters[given.name] : given.value
    }
    let given: [(String, String)] = query.structures("Tags", ["Key", "Value"]).map(ResourceTag.init(json:)).map { ($0.key, $0.value) }
    // Without the member the tags stay; an empty list removes them.
    tags = given.isEmpty && query["Tags"] == nil ? previous?.tags ?? [:] : Dictionary(given) { $1 }
    capabilities = query.strings("Capabilities")
    isDirect = query.action != "CreateChangeSet"
    addOptions(of: query)
  }

  /// Also for the call that executes a change set.
  mutating func addOptions(of query: QueryCall) {
    ignoredOptions += StackWarnings.ignoredOptions(of: query)
    deletesCreated = query["RetainExceptOnCreate"] == "true"
  }

  /// The template with `s3://` addresses for its nested templates. SAM writes this endpoint's URL there, which `sam delete` cannot read.
  func shownTemplate(_ environment: StackEnvironment) -> String {
    let types: [String] = ["AWS::Serverless::Application", "AWS::CloudFormation::Stack"]
    guard types.contains(where: { template.contains($0) }), let root = try? document(environment).root else { return template }
    let resources: [TemplateSections.Resource] = TemplateSections(json: root).resources.members.map { .init(json: $0.value) }
    return resources.filter { types.contains($0.type) }.compactMap(\.nestedTemplate).reduce(template) { text, address in
      guard address.hasPrefix("http"), !address.hasPrefix("https://s3"), let (bucket, key) = S3Service.location(address) else {
        return text
      }
      return text.replacing(address, with: "s3://\(bucket)/\(key)")
    }
  }

  /// Nil if the cluster's S3 store has no such object.
  static func download(_ address: String, from store: RecordStore) throws -> [UInt8]? {
    guard let key = S3Service.location(address)?.key, let object = try S3Service.object(at: address, in: store) else {
      return nil
    }
    guard object.bytes <= DefinitionDocument.bytesMax else {
      throw ControlError.validation("\(key) is larger than the limit of \(DefinitionDocument.bytesMax) bytes.")
    }
    return try BlobStore(store).read(object.blob ?? "")
  }

  func document(_ environment: StackEnvironment) throws -> DefinitionDocument {
    let document: DefinitionDocument
    do { document = try environment.parse(Array(template.utf8), "template") } catch {
      throw ControlError.validation("Template format error: \(error)")
    }
    guard TemplateSections(json: document.root).hasResources else {
      throw ControlError.validation("Template format error: At least one Resources member must be defined.")
    }
    return document
  }

  /// `Description`, `Parameters` and `Tags` as a stack or a change set shows them.
  func view(_ environment: StackEnvironment) throws -> JSONValue { view(of: try document(environment)) }

  func view(of template: DefinitionDocument) -> JSONValue {
    let sections: TemplateSections = TemplateSections(json: template.root)
    let shown: [JSONValue] = sections.parameters.map { name, parameter in
      let value: String = parameters[name] ?? parameter.defaultValue ?? ""
      return ["ParameterKey": .string(name), "ParameterValue": .string(parameter.isSecret ? "****" : value)]
    }
    let tags: [JSONValue] = tags.sorted { $0.key < $1.key }.map { ["Key": .string($0.key), "Value": .string($0.value)] }
    return ["Description": sections.description.json, "Parameters": .array(shown), "Tags": .array(tags)]
  }
}

extension JSONValue {
  init(textMap: [String: String]) { self = .object(textMap.sorted { $0.key < $1.key }.map { JSONMember($0.key, .string($0.value)) }) }

  /// Templates write numbers and flags both with and without quotes.
  var scalarText: String? { stringValue ?? numberText ?? boolValue.map(String.init) }

  var textMap: [String: String] { Dictionary(members.compactMap { member in member.value.scalarText.map { (member.name, $0) } }) { $1 } }
}

private struct GivenParameter {
  let name: String
  let value: String
  let usesPrevious: String

  init(json: JSONValue) {
    name = json.string("ParameterKey")
    value = json.string("ParameterValue")
    usesPrevious = json.string("UsePreviousValue")
  }
}
