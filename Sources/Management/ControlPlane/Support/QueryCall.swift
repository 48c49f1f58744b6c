// A call in AWS's query protocol, which CloudFormation, IAM and STS speak: a form in, XML out.
import Proxy
import Runtime

struct QueryCall {
  let action: String
  private let fields: [String: String]
  private let requestID: String

  /// Also names the call's operation for the audit log.
  init(_ call: ControlCall) {
    var fields: [String: String] = Dictionary(call.query.map { ($0.name, $0.value) }) { first, _ in first }
    for (name, value) in QueryCall.fields(ofForm: call.request.body) { fields[name] = value }
    (self.fields, action, requestID) = (fields, fields["Action"] ?? "", call.requestID)
    call.operation = action
  }

  static func fields(ofForm body: [UInt8]) -> [(name: String, value: String)] {
    body.split(separator: UInt8(ascii: "&")).map { pair in
      let parts: [String] = pair.split(separator: UInt8(ascii: "="), maxSplits: 1, omittingEmptySubsequences: false).map {
        String(decoding: PercentEncoding.decoded($0, plusIsBlank: true), as: UTF8.self)
      }
      return (parts[0], parts.count == 2 ? parts[1] : "")
    }
  }

  subscript(name: String) -> String? { fields[name] }

  func required(_ name: String) throws -> String {
    guard let value = fields[name], !value.isEmpty else { throw ControlError.validation("\(name) is required.") }
    return value
  }

  /// `NAME.member.1`, `NAME.member.2` and so on.
  func strings(_ name: String) -> [String] {
    Array((1...).lazy.map { fields["\(name).member.\($0)"] }.prefix { $0 != nil }).compactMap { $0 }
  }

  /// The given members of each structure in a list. The first member must be present.
  func structures(_ name: String, _ members: [String]) -> [JSONValue] {
    var result: [JSONValue] = []
    while case let prefix = "\(name).member.\(result.count + 1).", fields[prefix + members[0]] != nil {
      result.append(.object(members.compactMap { member in fields[prefix + member].map { JSONMember(member, .string($0)) } }))
    }
    return result
  }

  func response(_ result: JSONValue = .object([])) -> LocalResponse {
    let body: JSONValue = .object([
      JSONMember("\(action)Result", result), JSONMember("ResponseMetadata", ["RequestId": .string(requestID)]),
    ])
    return .xml("\(action)Response", body)
  }

  func unsupported(by service: String) -> ControlError {
    ControlError(400, "InvalidAction", "Tidegate's \(service) does not provide \(Shown.text(action)).")
  }
}

extension ControlError {
  static func validation(_ message: String) -> ControlError { ControlError(400, "ValidationError", message) }
}

extension LocalResponse {
  /// - Parameter flattensLists: a list repeats its element, as in S3, instead of wrapping each item in `member`.
  static func xml(_ root: String, _ value: JSONValue, flattensLists: Bool = false) -> LocalResponse {
    var text: String = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
    func write(_ name: String, _ value: JSONValue) {
      if value.isNull { return }
      if flattensLists, let items = value.arrayValue { return items.forEach { write(name, $0) } }
      text += "<\(name)>"
      switch value {
      case .object(let members): for member in members { write(member.name, member.value) }
      case .array(let items): for item in items { write("member", item) }
      case .string(let string): text += ControlError.xmlEscaped(string)
      case .null, .bool, .number: text += value.text()
      }
      text += "</\(name)>"
    }
    write(root, value)
    return LocalResponse(status: 200, fields: [("Content-Type", "text/xml")], body: Array(text.utf8))
  }
}

extension String {
  /// Whether it has 1 to `length` ASCII letters, digits and characters of `punctuation`.
  func isResourceName(length: Int, punctuation: String) -> Bool {
    (1...length).contains(utf8.count) && allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || punctuation.contains($0)) }
  }
}
