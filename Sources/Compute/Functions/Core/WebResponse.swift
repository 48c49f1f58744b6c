// Turns the response of a function's web server into the result of a Lambda proxy integration.
import Runtime

struct WebResponse {
  /// The content type of a stream that starts with `prelude`.
  static let streamType: String = "application/vnd.awslambda.http-integration-response"

  let status: Int
  /// By lower-case name.
  private var fields: [String: [String]] = [:]

  /// - Parameter head: an HTTP/1 response head that the engine has validated.
  init(status: Int, head: [UInt8]) {
    self.status = status
    for line in head.split(separator: 0x0a).dropFirst() {
      guard let colon = line.firstIndex(of: UInt8(ascii: ":")) else { continue }
      let name: String = String(decoding: line[..<colon], as: UTF8.self).lowercased()
      if WebRequest.connectionFields.contains(name) { continue }
      fields[name, default: []].append(String(decoding: ASCII.trimmed(line[(colon + 1)...]), as: UTF8.self))
    }
  }

  /// The status, the headers and the delimiter that precede a streamed body.
  var prelude: [UInt8] { JSONValue.object(metadata(.version2)).serialized() + [UInt8](repeating: 0, count: 8) }

  func result(body: [UInt8], format: WebRequest.Format) -> [UInt8] {
    if format == .other { return body.isEmpty ? Array("null".utf8) : body }
    let isBinary: Bool = fields["content-encoding"] != nil || body.contains { $0 < 0x09 }
    let text: String? = isBinary ? nil : String(validating: body, as: UTF8.self)
    let content: [JSONMember] = [
      JSONMember("body", .string(text ?? Base64Text.string(body))), JSONMember("isBase64Encoded", .bool(text == nil)),
    ]
    return JSONValue.object(metadata(format) + content).serialized()
  }

  /// For a status that the function counts as an error.
  func failure(body: [UInt8]) -> InvocationFailure {
    let message: JSONValue = ["statusCode": JSONValue(status), "body": .string(String(decoding: body.prefix(64 << 10), as: UTF8.self))]
    let document: JSONValue = ["errorType": "WebServer.ErrorStatus", "errorMessage": .string(message.text())]
    return .reported(document.serialized())
  }

  private func metadata(_ format: WebRequest.Format) -> [JSONMember] {
    func list(_ name: String) -> JSONValue { .array(fields[name, default: []].map { .string($0) }) }
    let (names, code): ([String], JSONMember) = (fields.keys.sorted(), JSONMember("statusCode", JSONValue(status)))
    if format == .version1 { return [code, JSONMember("multiValueHeaders", .object(names.map { JSONMember($0, list($0)) }))] }
    let joined: [JSONMember] = names.filter { $0 != "set-cookie" }.map {
      JSONMember($0, .string(fields[$0, default: []].joined(separator: ", ")))
    }
    return [code, JSONMember("headers", .object(joined)), JSONMember("cookies", list("set-cookie"))]
  }
}
