// AWS answers a query-protocol call in JSON if it is asked to, and takes such calls even for some JSON services. Compatible servers do
// neither, so these translations give an API the same responses from both.
import Runtime

public enum QueryTranslation: Sendable, Equatable {
  /// The call was sent in the query protocol, and an XML response becomes JSON.
  case fromXML
  /// The call was sent in the JSON protocol, and the response gets the query protocol's envelope.
  case fromJSON(action: String)

  /// The response as AWS would have written it. Nil if it needs no translation or cannot be read.
  public func response(_ body: [UInt8], status: Int, requestID: String) -> [UInt8]? {
    switch self {
    case .fromXML:
      guard ASCII.trimmed(body[...]).first == UInt8(ascii: "<"), let root = ResponseElement.parse(body) else { return nil }
      let value: JSONValue = QueryTranslation.value(of: root)
      return (root.name == "ErrorResponse" ? value : .object([JSONMember(root.name, value)])).serialized()
    case .fromJSON(let action):
      guard let result = body.isEmpty ? .some(.object([])) : try? JSONValue.parse(body) else { return nil }
      guard status < 300 else { return QueryTranslation.error(result, status: status, requestID: requestID).serialized() }
      let members: [JSONMember] = [
        JSONMember("\(action)Result", result), JSONMember("ResponseMetadata", ["RequestId": .string(requestID)]),
      ]
      return JSONValue.object([JSONMember("\(action)Response", .object(members))]).serialized()
    }
  }

  private static func error(_ body: JSONValue, status: Int, requestID: String) -> JSONValue {
    let code: Substring = (body["__type"]?.stringValue ?? "").split(separator: "#").last ?? ""
    let message: JSONValue = body["message"] ?? body["Message"] ?? .null
    let error: JSONValue = ["Code": .string(String(code)), "Message": message, "Type": status < 500 ? "Sender" : "Receiver"]
    return ["Error": error, "RequestId": .string(requestID)]
  }

  // MARK: XML to JSON

  /// SQS repeats an element for each item of a list. These are the lists' names in JSON, by result and element.
  private static let flattenedLists: [String: [String: String]] = [
    "ReceiveMessageResult": ["Message": "messages"], "ListQueuesResult": ["QueueUrl": "queueUrls"],
    "GetQueueAttributesResult": ["Attribute": "Attributes"],
    "Message": ["Attribute": "Attributes", "MessageAttribute": "MessageAttributes"],
    "SendMessageBatchResult": ["SendMessageBatchResultEntry": "Successful", "BatchResultErrorEntry": "Failed"],
    "DeleteMessageBatchResult": ["DeleteMessageBatchResultEntry": "Successful", "BatchResultErrorEntry": "Failed"],
  ]

  private static func value(of element: ResponseElement) -> JSONValue {
    let lists: [String: String] = flattenedLists[element.name] ?? [:]
    // An error's text is in an element called Message too.
    let isScalar: Bool = element.children.isEmpty && (lists.isEmpty || element.name == "Message")
    if isScalar { return element.text.isEmpty ? .null : .string(element.text) }
    if !element.children.isEmpty, element.children.allSatisfy({ $0.name == "member" }) { return .array(element.children.map(value(of:))) }
    if !element.children.isEmpty, element.children.allSatisfy({ $0.name == "entry" }) {
      return .object(element.children.map { JSONMember($0["key"]?.text ?? "", $0["value"].map(value(of:)) ?? .null) })
    }
    var members: [JSONMember] = element.children.filter { lists[$0.name] == nil }.map { JSONMember($0.name, value(of: $0)) }
    for (item, list) in lists.sorted(by: { $0.value < $1.value }) {
      let items: [JSONValue] = element.children.filter { $0.name == item }.map(value(of:))
      members.append(JSONMember(list, items.isEmpty ? .null : .array(items)))
    }
    return .object(members)
  }

  // MARK: parameters to JSON

  /// The JSON request that has these query parameters. `Names.member.1` becomes a list; flags and counts are recognized by their names.
  public static func request(_ parameters: [(name: String, value: String)]) -> [UInt8] {
    var members: [JSONMember] = []
    for (name, text) in parameters where name != "Action" && name != "Version" {
      let parts: [Substring] = name.split(separator: ".")
      guard parts.count == 3, parts[1] == "member" else {
        members.append(JSONMember(name, typed(text, name: name)))
        continue
      }
      if let index = members.firstIndex(where: { $0.name == parts[0] }), let items = members[index].value.arrayValue {
        members[index].value = .array(items + [.string(text)])
      } else {
        members.append(JSONMember(String(parts[0]), [.string(text)]))
      }
    }
    return JSONValue.object(members).serialized()
  }

  private static func typed(_ text: String, name: String) -> JSONValue {
    let name: String = name.lowercased()
    if let flag = Bool(text.lowercased()),
      ["with", "include", "recursive", "overwrite", "consistent", "force"].contains(where: name.hasPrefix)
    {
      return .bool(flag)
    }
    if let number = Int64(text), name.hasPrefix("max") || ["limit", "seconds", "count"].contains(where: name.hasSuffix) {
      return JSONValue(number)
    }
    return .string(text)
  }
}
