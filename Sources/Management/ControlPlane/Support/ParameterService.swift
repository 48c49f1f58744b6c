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

  private var name: String { body[text: "Name"] ?? body.string("ResourceId") }
  private var key: String { StoredParameter.key(StoredParameter.name(in: name, call.scope)) }
  private var missing: ControlError {
    ControlError(400, body["ResourceId"] == nil ? "ParameterNotFound" : "InvalidResourceId", "Parameter \(Shown.text(name)) not found.")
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
      let path: JSONValue = ["Key": "Path", "Option": body.isTrue("Recursive") ? "Recursive" : "OneLevel", "Values": [body[at: "Path"]]]
      return try list([path], value)
    case "DescribeParameters":
      // No other account shares parameters with this one.
      if body.isTrue("Shared") { return ["Parameters": []] }
      return try list(body[at: "Filters"].elements.map { $0.merging(["Option": $0["Key"] == "Name" ? "BeginsWith" : "Equals"]) }) {
        view($0).omitting(["Value"])
      }
    case "GetParameterHistory":
      return try page(stored(in: call.store).versions, by: { String(sortable: $0["Version"]?.intValue ?? 0) }, view)
    case "DeleteParameter": if try delete([name]).isEmpty { throw missing }
    case "DeleteParameters":
      let deleted: [String] = try delete(names())
      return [
        "DeletedParameters": JSONValue(strings: deleted),
        "InvalidParameters": JSONValue(strings: try names().filter { !deleted.contains($0) }),
      ]
    case "ListTagsForResource": return ["TagList": try stored(in: call.store).json[at: "tags"].or([])]
    case "AddTagsToResource", "RemoveTagsFromResource": try call.change(key) { try write(stored(in: $0), in: $0) }
    case _:
      throw ControlError(400, "UnknownOperationException", "Tidegate's Parameter Store does not provide \(Shown.text(call.operation)).")
    }
    return [:]
  }

  private func stored(in reader: any RecordReader) throws -> StoredParameter {
    guard [nil, "Parameter"].contains(body[text: "ResourceType"]), let json = try reader.read(key) else { throw missing }
    return StoredParameter(json: json)
  }

  private func names() throws -> [String] {
    let names: [String] = body[at: "Names"].strings
    guard (1...ParameterCalls.namesMax).contains(names.count) else {
      throw StoredParameter.invalid("Give 1 to \(ParameterCalls.namesMax) Names.")
    }
    return names
  }

  private func view(_ version: JSONValue) -> JSONValue {
    let isHidden: Bool = version[text: "Type"] == "SecureString" && !body.isTrue("WithDecryption")
    return version.merging([
      "ARN": .string(StoredParameter.arn(version.string("Name"), call.scope)), "Value": isHidden ? .string(RecordMask.text) : .null,
    ])
  }

  private func value(_ version: JSONValue) -> JSONValue { view(version).picking(ParameterCalls.valueMembers) }

  private func put() throws -> JSONValue {
    let version: JSONValue = try call.change(key) { transaction in
      var parameter: StoredParameter = StoredParameter(json: try transaction.read(key) ?? [:])
      guard parameter.versions.isEmpty || body.isTrue("Overwrite") else {
        throw ControlError(400, "ParameterAlreadyExists", "The parameter already exists. Set Overwrite to replace its value.")
      }
      try parameter.put(body, call)
      try write(parameter, in: transaction)
      return parameter.latest
    }
    let warnings: [String] =
      (version["KeyId"] == nil ? [] : [ControlCall.encryptionWarning])
      + (version.string("AllowedPattern").isEmpty ? [] : ["AllowedPattern is not checked"])
    call.warning = warnings.isEmpty ? nil : warnings.joined(separator: "; ")
    return version.picking(["Version", "Tier"])
  }

  /// Also applies the call's changes to tags.
  private func write(_ parameter: StoredParameter, in transaction: RecordTransaction) throws {
    var json: JSONValue = parameter.json
    json[at: "tags"] = try TagRules.parameter.apply(
      to: json[at: "tags"], adding: body[at: "Tags"].elements, removing: body[at: "TagKeys"].strings)
    transaction.write(key, json)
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
  private func list(_ implied: [JSONValue], _ show: (JSONValue) -> JSONValue) throws -> JSONValue {
    let filters: [ParameterFilter] = try ParameterFilter.all(implied + body[at: "ParameterFilters"].elements)
    let window: PageWindow = PageWindow(token: body[text: "NextToken"], size: Int(ParameterCalls.pageMax))
    let keys: [String] = call.store.keys(in: "", start: StoredParameter.prefix, window) { key in
      filters.allSatisfy { $0.admits(name: String(key.dropFirst(StoredParameter.prefix.count))) }
    }
    return try page(keys, by: { $0 }) { (key: String) throws -> JSONValue in
      guard let parameter = try call.store.read(key).map(StoredParameter.init), filters.allSatisfy({ $0.admits(parameter) }) else {
        return .null
      }
      return show(parameter.latest)
    }
  }

  private func page<Item>(_ items: [Item], by key: (Item) -> String, _ show: (Item) throws -> JSONValue) throws -> JSONValue {
    guard let size = body[at: "MaxResults"].or(JSONValue(ParameterCalls.pageMax)).intValue, (1...ParameterCalls.pageMax).contains(size)
    else {
      throw StoredParameter.invalid("MaxResults must be from 1 to \(ParameterCalls.pageMax).")
    }
    guard let page = KeyedPage(items, after: body[text: "NextToken"], size: Int(size), key: key) else {
      throw ControlError(400, "InvalidNextToken", "The NextToken is not one that this listing has returned.")
    }
    var result: JSONValue = ["Parameters": .array(try page.items.map(show).filter { !$0.isNull })]
    result[text: "NextToken"] = page.token
    return result
  }
}
