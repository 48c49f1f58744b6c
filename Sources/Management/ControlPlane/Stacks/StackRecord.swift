// A stack as it is stored, and the template, parameters and tags that a call asks it to have.
import APIModel
import Runtime

/// The members with capital letters are those of `DescribeStacks`.
struct StackRecord {
  static let prefix: String = "stack/"
  /// Holds the `StackRequest` that was applied last, and the documents of its APIs.
  static let templatePrefix: String = "stack-template/"
  static let countMax: Int = 2_000
  private static let eventsMax: Int = 1_000
  /// An operation of release 0.2.0 cannot be continued. After this long without progress, its node is taken to have stopped.
  private static let stallSeconds: Int64 = 300

  var json: JSONValue

  init(json: JSONValue) { self.json = json }

  init(name: String, _ call: ControlCall) throws {
    guard name.isResourceName(length: 128, punctuation: "-"), name.first?.isLetter == true else {
      throw ControlError.validation("A stack's name begins with a letter and has up to 128 letters, digits and hyphens.")
    }
    let id: String = "arn:aws:cloudformation:\(call.scope.region):\(call.scope.account):stack/\(name)/\(ControlCall.randomUUID())"
    json = [
      "StackName": .string(name), "StackId": .string(id), "CreationTime": .string(call.time.rfc3339), "StackStatus": "REVIEW_IN_PROGRESS",
      "EnableTerminationProtection": false, "DisableRollback": false,
    ]
  }

  /// - Parameter reference: a stack's name or id.
  init?(_ reference: String, in reader: any RecordReader) throws {
    guard let json = try reader.read(StackRecord.prefix + StackRecord.name(in: reference)),
      !reference.hasPrefix("arn:") || json[text: "StackId"] == reference
    else { return nil }
    self.json = json
    guard isBusy, steps.isNull, (json["progress"]?.intValue ?? 0) + StackRecord.stallSeconds < SystemTime().wall().secondsSinceEpoch else {
      return
    }
    self.json[text: "StackStatus"] = failedStatus
    self.json[text: "StackStatusReason"] = "The node that carried out the operation has stopped. Deploy or delete the stack again."
  }

  static func name(in reference: String) -> String {
    reference.hasPrefix("arn:") ? String(reference.split(separator: "/").dropFirst().first ?? "") : reference
  }

  /// What a stack can import.
  static func exports(in store: RecordStore, besides name: String) throws -> [String: String] {
    let stacks: [StackRecord] = try store.readAll(prefix: prefix).map(StackRecord.init(json:))
    return stacks.filter { $0.name != name && $0.status != "DELETE_IN_PROGRESS" }.reduce(into: [:]) { $0.merge($1.exports) { $1 } }
  }

  /// Release 0.2.0 stored them only in the outputs.
  var exports: [String: String] {
    let outputs: [JSONValue] = json[at: "Outputs"].elements.filter { $0["ExportName"] != nil }
    return json["exports"]?.textMap ?? Dictionary(outputs.map { ($0.string("ExportName"), $0.string("OutputValue")) }) { $1 }
  }

  var name: String { json[text: "StackName"] ?? "" }
  var id: String { json[text: "StackId"] ?? "" }
  var key: String { StackRecord.prefix + name }
  var status: String { json[text: "StackStatus"] ?? "" }
  var isInReview: Bool { status == "REVIEW_IN_PROGRESS" }
  var isBusy: Bool { status.hasSuffix("_IN_PROGRESS") && !isInReview }
  /// For an operation that stops halfway. The stack can then be deployed or deleted again.
  var failedStatus: String { (["UPDATE", "DELETE"].first { status.hasPrefix($0) } ?? "CREATE") + "_FAILED" }
  var view: JSONValue { .object(json.members.filter { $0.name.first?.isUppercase == true }) }

  /// What `Ref` and `Fn::GetAtt` give for things that exist.
  var values: [String: String] {
    get { json[at: "values"].textMap }
    set { json[at: "values"] = JSONValue(textMap: newValue) }
  }

  /// The ids that API Gateway has assigned, by logical id.
  var physicalIDs: [String: String] {
    get { json[at: "ids"].textMap }
    set { json[at: "ids"] = JSONValue(textMap: newValue) }
  }

  /// What goes when the stack is deleted, in the order of creation.
  var owned: [OwnedResource] { json[at: "owned"].strings.compactMap(OwnedResource.init) }

  /// What the current phase of an operation has done, for its next attempt. Null unless the stack has a `StackOrder`.
  var steps: JSONValue {
    get { json[at: "steps"] }
    set { json[at: "steps"] = newValue }
  }

  var attempts: Int {
    get { Int(steps["attempts"]?.intValue ?? 1) }
    set { steps[at: "attempts"] = JSONValue(newValue) }
  }

  mutating func add(_ resource: OwnedResource) {
    let (all, added): ([JSONValue], JSONValue) = (json[at: "owned"].elements, .string(resource.text))
    if !all.contains(added) { json[at: "owned"] = .array(all + [added]) }
  }

  mutating func remove(_ resource: OwnedResource) {
    let removed: JSONValue = .string(resource.text)
    json[at: "owned"] = .array(json[at: "owned"].elements.filter { $0 != removed })
  }

  mutating func setStatus(_ status: String, reason: String? = nil) {
    (json[text: "StackStatus"], json[text: "StackStatusReason"]) = (status, reason)
    addEvent(name, type: "AWS::CloudFormation::Stack", physicalID: id, status: status, reason: reason)
  }

  mutating func addEvent(_ logicalID: String, type: String, physicalID: String, status: String, reason: String? = nil) {
    // Clients ask for the events after a time, so no two may have the same one.
    let now: WallTime = SystemTime().wall()
    let milliseconds: Int64 = max(Int64(now.nanoseconds / 1_000_000), (json["last_event"]?.intValue ?? 0) + 1)
    var event: JSONValue = [
      "EventId": .string(ControlCall.randomUUID()), "LogicalResourceId": .string(logicalID), "PhysicalResourceId": .string(physicalID),
      "ResourceType": .string(type), "ResourceStatus": .string(status),
      "Timestamp": .string(WallTime(nanoseconds: UInt64(milliseconds) * 1_000_000).rfc3339),
    ]
    event[text: "ResourceStatusReason"] = reason
    json[at: "events"] = .array([event] + json[at: "events"].elements.prefix(StackRecord.eventsMax - 1))
    (json[at: "last_event"], json[at: "progress"]) = (JSONValue(milliseconds), JSONValue(now.secondsSinceEpoch))
  }
}

struct StackRequest: Sendable {
  let template: String
  let parameters: [String: String]
  let tags: [String: String]
  /// The call's `capabilities`, the names of its `ignored` options, `is_direct` without a change set, and `deletes_created`.
  private(set) var options: JSONValue

  var json: JSONValue {
    ["template": .string(template), "parameters": JSONValue(textMap: parameters), "tags": JSONValue(textMap: tags), "options": options]
  }

  init(json: JSONValue) {
    (template, parameters, tags) = (json[text: "template"] ?? "", json[at: "parameters"].textMap, json[at: "tags"].textMap)
    options = json[at: "options"]
  }

  /// - Parameter previous: what the stack has now.
  init(_ query: QueryCall, previous: StackRequest?, store: RecordStore) throws {
    if let address = query["TemplateURL"] {
      guard let bytes = try StackRequest.download(address, from: store) else {
        throw ControlError.validation("TemplateURL names no object that was uploaded to this endpoint. It is never downloaded.")
      }
      template = String(decoding: bytes, as: UTF8.self)
    } else {
      template = try (query["UsePreviousTemplate"] == "true" ? previous?.template : nil) ?? query.required("TemplateBody")
    }
    var parameters: [String: String] = [:]
    for given in query.structures("Parameters", ["ParameterKey", "ParameterValue", "UsePreviousValue"]) {
      let name: String = given[text: "ParameterKey"] ?? ""
      parameters[name] = given[text: "UsePreviousValue"] == "true" ? previous?.parameters[name] : given[text: "ParameterValue"] ?? ""
    }
    self.parameters = parameters
    let given: [(String, String)] = query.structures("Tags", ["Key", "Value"]).map { ($0[text: "Key"] ?? "", $0[text: "Value"] ?? "") }
    // Without the member the tags stay; an empty list removes them.
    tags = given.isEmpty && query["Tags"] == nil ? previous?.tags ?? [:] : Dictionary(given) { $1 }
    options = ["capabilities": JSONValue(strings: query.strings("Capabilities")), "is_direct": .bool(query.action != "CreateChangeSet")]
    addOptions(of: query)
  }

  /// Also for the call that executes a change set.
  mutating func addOptions(of query: QueryCall) {
    options[at: "ignored"] = JSONValue(strings: options[at: "ignored"].strings + StackWarnings.ignoredOptions(of: query))
    options[at: "deletes_created"] = .bool(query["RetainExceptOnCreate"] == "true")
  }

  /// The template with `s3://` addresses for its nested templates. SAM writes this endpoint's URL there, which `sam delete` cannot read.
  func shownTemplate(_ environment: StackEnvironment) -> String {
    let types: [String] = ["AWS::Serverless::Application", "AWS::CloudFormation::Stack"]
    guard types.contains(where: { template.contains($0) }), let root = try? document(environment).root else { return template }
    return root[at: "Resources"].members.filter { types.contains($0.value.string("Type")) }.reduce(template) { text, resource in
      let address: String = resource.value[at: "Properties"][text: "Location"] ?? resource.value[at: "Properties"].string("TemplateURL")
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
    guard object["Size"]?.intValue ?? 0 <= DefinitionDocument.bytesMax else {
      throw ControlError.validation("\(key) is larger than the limit of \(DefinitionDocument.bytesMax) bytes.")
    }
    return try BlobStore(store).read(object[text: "blob"] ?? "")
  }

  func document(_ environment: StackEnvironment) throws -> DefinitionDocument {
    let document: DefinitionDocument
    do { document = try environment.parse(Array(template.utf8), "template") } catch {
      throw ControlError.validation("Template format error: \(error)")
    }
    guard document.root["Resources"] != nil else {
      throw ControlError.validation("Template format error: At least one Resources member must be defined.")
    }
    return document
  }

  /// `Description`, `Parameters` and `Tags` as a stack or a change set shows them.
  func view(_ environment: StackEnvironment) throws -> JSONValue { view(of: try document(environment)) }

  func view(of template: DefinitionDocument) -> JSONValue {
    let root: JSONValue = template.root
    let shown: [JSONValue] = root[at: "Parameters"].members.map { parameter in
      let value: String = parameters[parameter.name] ?? parameter.value[at: "Default"].scalarText ?? ""
      let isSecret: Bool = parameter.value[at: "NoEcho"].scalarText?.lowercased() == "true"
      return ["ParameterKey": .string(parameter.name), "ParameterValue": .string(isSecret ? "****" : value)]
    }
    let tags: [JSONValue] = tags.sorted { $0.key < $1.key }.map { ["Key": .string($0.key), "Value": .string($0.value)] }
    return ["Description": root[text: "Description"].map(JSONValue.string) ?? .null, "Parameters": .array(shown), "Tags": .array(tags)]
  }
}

extension JSONValue {
  init(textMap: [String: String]) { self = .object(textMap.sorted { $0.key < $1.key }.map { JSONMember($0.key, .string($0.value)) }) }

  /// Templates write numbers and flags both with and without quotes.
  var scalarText: String? { stringValue ?? numberText ?? boolValue.map(String.init) }

  var textMap: [String: String] { Dictionary(members.compactMap { member in member.value.scalarText.map { (member.name, $0) } }) { $1 } }
}
