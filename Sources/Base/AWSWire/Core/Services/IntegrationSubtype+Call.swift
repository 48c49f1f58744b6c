// Serializes the mapped parameters of an integration subtype in its service's protocol. Each value is encoded, so it stays one value.
import Runtime

extension IntegrationSubtype {
  /// A request before it is addressed and signed.
  public struct Call: Sendable, Equatable {
    public var method: String = "POST"
    /// Percent-encoded.
    public var path: String = "/"
    /// Percent-encoded and sorted.
    public var query: String = ""
    public var contentType: String?
    public var target: String?
    public var body: [UInt8] = []
  }

  public typealias Argument = (parameter: Parameter, value: [UInt8])

  /// - Throws: if a value does not have its parameter's format.
  public func call(_ arguments: [Argument]) throws(AWSFailure) -> Call {
    if service.queryVersion != nil { return try queryCall(arguments) }
    guard let json = service.json else { return try configurationCall(arguments) }
    var members: [JSONMember] = []
    for (parameter, value) in arguments {
      // Step Functions spells its members with a small first letter.
      let name: String = service.name == "states" ? parameter.name.prefix(1).lowercased() + parameter.name.dropFirst() : parameter.name
      members.append(JSONMember(name, try IntegrationSubtype.json(value, parameter)))
    }
    let body: JSONValue = action == "PutEvents" ? ["Entries": [.object(members)]] : .object(members)
    return Call(contentType: json.contentType, target: "\(json.targetPrefix).\(action)", body: body.serialized())
  }

  private static func json(_ value: [UInt8], _ parameter: Parameter) throws(AWSFailure) -> JSONValue {
    let text: String = String(decoding: value, as: UTF8.self)
    switch parameter.format {
    case .text, .document, .attributes: return .string(text)
    case .blob: return .string(Base64Text.string(value))
    case .list: return .array(try list(value, parameter).map { .string($0) })
    case .time:
      if let seconds = Double(text), seconds.isFinite { return JSONValue(seconds) }
      guard let time = AWSText.timestamp(text) else { throw AWSFailure("\(parameter.name) is neither an ISO 8601 time nor a number") }
      return JSONValue(time.secondsSinceEpoch)
    }
  }

  private static func list(_ value: [UInt8], _ parameter: Parameter) throws(AWSFailure) -> [String] {
    guard ASCII.trimmed(value[...]).first == UInt8(ascii: "[") else {
      return value.split(separator: UInt8(ascii: ",")).map { String(decoding: ASCII.trimmed($0), as: UTF8.self) }
    }
    guard let items = (try? JSONValue.parse(value))?.arrayValue, items.allSatisfy({ $0.stringValue != nil }) else {
      throw AWSFailure("\(parameter.name) is not a JSON array of strings")
    }
    return items.compactMap(\.stringValue)
  }

  /// SQS is called in the query protocol, so that clients get the XML that they get from AWS's gateway.
  private func queryCall(_ arguments: [Argument]) throws(AWSFailure) -> Call {
    var form: String = "Action=\(action)&Version=\(service.queryVersion ?? "")"
    func add(_ name: String, _ value: some Sequence<UInt8>) { form += "&\(name)=\(PercentEncoding.encoded(value))" }
    for (parameter, value) in arguments {
      let singular: String = parameter.name.hasSuffix("s") ? String(parameter.name.dropLast()) : parameter.name
      switch parameter.format {
      case .text, .document, .blob, .time: add(parameter.name, value)
      case .list:
        for (index, item) in try IntegrationSubtype.list(value, parameter).enumerated() { add("\(singular).\(index + 1)", item.utf8) }
      case .attributes:
        guard let attributes = (try? JSONValue.parse(value))?.objectValue else {
          throw AWSFailure("\(parameter.name) is not a JSON object")
        }
        for (index, attribute) in attributes.enumerated() {
          add("\(singular).\(index + 1).Name", attribute.name.utf8)
          for member in ["DataType", "StringValue", "BinaryValue"] {
            guard let given = attribute.value[member], let text = given.stringValue ?? given.numberText else { continue }
            add("\(singular).\(index + 1).Value.\(member)", text.utf8)
          }
        }
      }
    }
    return Call(contentType: "application/x-www-form-urlencoded", body: Array(form.utf8))
  }

  private func configurationCall(_ arguments: [Argument]) throws(AWSFailure) -> Call {
    func value(_ name: String) -> String? { arguments.first { $0.parameter.name == name }.map { PercentEncoding.encoded($0.value) } }
    var path: String = ""
    for name in ["Application", "Environment", "Configuration"] {
      guard let segment = value(name), !["", ".", ".."].contains(segment) else { throw AWSFailure("\(name) is not a name or an id") }
      path += "/\(name.lowercased())s/\(segment)"
    }
    let query: [String?] = [
      value("ClientConfigurationVersion").map { "client_configuration_version=\($0)" }, value("ClientId").map { "client_id=\($0)" },
    ]
    return Call(method: "GET", path: path, query: query.compactMap { $0 }.joined(separator: "&"))
  }
}
