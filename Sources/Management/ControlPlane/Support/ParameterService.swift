// Systems Manager's Parameter Store, for deployment tools and for the templates that they upload.
import Proxy
import Runtime

public struct ParameterService: ControlService {
  public init() {}

  public func handle(_ call: ControlCall) throws -> LocalResponse {
    call.operation = String(call.header("x-amz-target")?.split(separator: ".").last ?? "")
    return .control(try ParameterCalls(call: call, body: call.jsonBody()).result(), type: "application/x-amz-json-1.1")
  }
}

private struct ParameterCalls {
  private static let namesMax: Int = 10
  private static let pageMax: Int64 = 50
  private static let valueMembers: [String] = ["Name", "ARN", "Type", "Value", "Version", "LastModifiedDate", "DataType"]

  let call: ControlCall
  let body: JSONValue
  private let input: ParameterInput

  init(call: ControlCall, body: JSONValue) {
    self.call = call
    self.body = body
    input = ParameterInput(json: body)
  }

  private var name: String { input.name ?? input.resourceID ?? "" }
  private var key: String { StoredParameter.key(StoredParameter.name(in: name, call.scope)) }
  private var missing: ControlError {
    ControlError(400, input.resourceID == nil ? "ParameterNotFound" : "InvalidResourceId", "Parameter \(Shown.text(name)) not found.")
  }

  func result() throws -> JSONValue {
    switch call.operation {
    case "PutParameter": return try put()
    case "GetParameter":
      guard let version = try StoredParameter.version(name, in: call.store, call.scope) else { throw missing }
      return ["Parameter": value(version)]
    case "GetParameters":
      let found: [JSONValue] = try names().map { try StoredParameter.version($0, in: call.store, call.scope).map(value) ?? .string($0) }
      return [
        "Parameters": .array(found.filter { $0.stringValue == nil }), "InvalidParameters": .array(found.filter { $0.stringValue != nil }),
      ]
    case "GetParametersByPath":
      let path: JSONValue = ["Key": "Path", "Option": input.isRecursive ? "Recursive" : "OneLevel", "Values": [input.path]]
      return try list([path], value)
    case "DescribeParameters":
      // No other account shares parameters with this one.
      if input.isShared { return ["Parameters": []] }
      return try list(input.oldFilters.map { $0.merging(["Option": $0["Key"] == "Name" ? "BeginsWith" : "Equals"]) }) {
        view($0).omitting(["Value"])
      }
    case "GetParameterHistory":
      return try page(stored(in: call.store).versions, by: { String(sortable: $0.number) }, view)
    case "DeleteParameter": if try delete([name]).isEmpty { throw missing }
    case "DeleteParameters":
      let deleted: [String] = try delete(names())
      return [
        "DeletedParameters": JSONValue(strings: deleted),
        "InvalidParameters": JSONValue(strings: try names().filter { !deleted.contains($0) }),
      ]
    case "ListTagsForResource": return ["TagList": try stored(in: call.store).tags.or([])]
    case "AddTagsToResource", "RemoveTagsFromResource": try call.change(key) { try write(stored(in: $0), in: $0) }
    case _:
      throw ControlError(400, "UnknownOperationException", "Tidegate's Parameter Store does not provide \(Shown.text(call.operation)).")
    }
    return [:]
  }

  private func stored(in reader: any RecordReader) throws -> StoredParameter {
    guard [nil, "Parameter"].contains(input.resourceType), let json = try reader.read(key) else { throw missing }
    return StoredParameter(json: json)
  }

  private func names() throws -> [String] {
    let names: [String] = input.names
    guard (1...ParameterCalls.namesMax).contains(names.count) else {
      throw StoredParameter.invalid("Give 1 to \(ParameterCalls.namesMax) Names.")
    }
    return names
  }

  private func view(_ version: StoredParameter.Version) -> JSONValue {
    let isHidden: Bool = version.isSecure && !input.decrypts
    return version.json.merging([
      "ARN": .string(StoredParameter.arn(version.name, call.scope)), "Value": isHidden ? .string(RecordMask.text) : .null,
    ])
  }

  private func value(_ version: StoredParameter.Version) -> JSONValue { view(version).picking(ParameterCalls.valueMembers) }

  private func put() throws -> JSONValue {
    let version: StoredParameter.Version = try call.change(key) { transaction in
      var parameter: StoredParameter = StoredParameter(json: try transaction.read(key) ?? [:])
      guard parameter.versions.isEmpty || input.overwrites else {
        throw ControlError(400, "ParameterAlreadyExists", "The parameter already exists. Set Overwrite to replace its value.")
      }
      try parameter.put(body, call)
      try write(parameter, in: transaction)
      return parameter.latest
    }
    let warnings: [String] =
      (version.keyID == nil ? [] : [ControlCall.encryptionWarning])
      + (version.pattern.isEmpty ? [] : ["AllowedPattern is not checked"])
    call.warning = warnings.isEmpty ? nil : warnings.joined(separator: "; ")
    return version.json.picking(["Version", "Tier"])
  }

  /// Also applies the call's changes to tags.
  private func write(_ parameter: StoredParameter, in transaction: RecordTransaction) throws {
    var tagged: StoredParameter = parameter
    tagged.tags = try TagRules.parameter.apply(
      to: parameter.tags, adding: input.tags, removing: input.tagKeys)
    transaction.write(key, tagged.json)
  }

  /// Returns the names that existed.
  private func delete(_ names: [String]) throws -> [String] {
    try call.change(names.map(StoredParameter.key).joined(separator: " ")) { transaction in
      let found: [String] = try names.filter { try transaction.bytes(StoredParameter.key($0)) != nil }
      for name in found { transaction.delete(StoredParameter.key(name)) }
      return found
    }
  }

  /// Filters on names come first, so that only the records of one page are read. As at AWS, other filters can leave a page empty.
  private func list(_ implied: [JSONValue], _ show: (StoredParameter.Version) -> JSONValue) throws -> JSONValue {
    let filters: [ParameterFilter] = try ParameterFilter.all(implied + input.filters)
    let window: PageWindow = PageWindow(token: input.token, size: Int(ParameterCalls.pageMax))
    let keys: [String] = call.store.keys(in: "", start: StoredParameter.prefix, window) { key in
      filters.allSatisfy { $0.admits(name: String(key.dropFirst(StoredParameter.prefix.count))) }
    }
    return try page(keys, by: { $0 }) { (key: String) throws -> JSONValue in
      guard let parameter = try call.store.read(key, as: StoredParameter.self), filters.allSatisfy({ $0.admits(parameter) }) else {
        return .null
      }
      return show(parameter.latest)
    }
  }

  private func page<Item>(_ items: [Item], by key: (Item) -> String, _ show: (Item) throws -> JSONValue) throws -> JSONValue {
    guard let size = input.pageSize.or(JSONValue(ParameterCalls.pageMax)).intValue, (1...ParameterCalls.pageMax).contains(size)
    else {
      throw StoredParameter.invalid("MaxResults must be from 1 to \(ParameterCalls.pageMax).")
    }
    guard let page = KeyedPage(items, after: input.token, size: Int(size), key: key) else {
      throw ControlError(400, "InvalidNextToken", "The NextToken is not one that this listing has returned.")
    }
    var result: JSONValue = ["Parameters": .array(try page.items.map(show).filter { !$0.isNull })]
    result[text: "NextToken"] = page.token
    return result
  }
}

private struct ParameterInput {
  let name: String?
  let names: [String]
  let resourceID: String?
  let resourceType: String?
  let path: JSONValue
  let isRecursive: Bool
  let isShared: Bool
  let decrypts: Bool
  let overwrites: Bool
  let oldFilters: [JSONValue]
  let filters: [JSONValue]
  let tags: [JSONValue]
  let tagKeys: [String]
  let token: String?
  let pageSize: JSONValue

  init(json: JSONValue) {
    name = json[text: "Name"]
    names = json[at: "Names"].strings
    resourceID = json[text: "ResourceId"]
    resourceType = json[text: "ResourceType"]
    path = json[at: "Path"]
    isRecursive = json.isTrue("Recursive")
    isShared = json.isTrue("Shared")
    decrypts = json.isTrue("WithDecryption")
    overwrites = json.isTrue("Overwrite")
    oldFilters = json[at: "Filters"].elements
    filters = json[at: "ParameterFilters"].elements
    tags = json[at: "Tags"].elements
    tagKeys = json[at: "TagKeys"].strings
    token = json[text: "NextToken"]
    pageSize = json[at: "MaxResults"]
  }
}
