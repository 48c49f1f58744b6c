// The code and the message of an error response from an AWS service or a credential source.
import Runtime

/// Reads errors of the JSON, query and REST protocols. The description can be logged.
public struct ServiceError: Sendable, Equatable, CustomStringConvertible {
  private static let bodyBytesMax: Int = 64 << 10

  public let status: Int
  /// Such as `AccessDeniedException`. Empty if the response has none.
  public let code: String
  /// The first line of the message, or of the body if that is in none of the protocols.
  public let message: String

  /// - Parameters:
  ///   - type: the value of `X-Amzn-ErrorType`.
  ///   - secrets: what the request carried and the message may quote, such as a session token.
  public init(status: Int, type: String? = nil, body: [UInt8], hiding secrets: [String?]) {
    let body: [UInt8] = Array(body.prefix(ServiceError.bodyBytesMax))
    let document: JSONValue? = try? JSONValue.parse(body)
    func value(_ names: [String]) -> String? {
      names.compactMap { (name: String) -> String? in document?[name]?.stringValue ?? AWSText.element(name, in: body) }.first
    }
    // A type may be written `namespace#Code:address`.
    let qualified: String = type ?? value(["__type", "Code", "code"]) ?? ""
    let name: Substring = qualified.prefix { $0 != ":" }.split(separator: "#").last ?? ""
    let unstructured: String = document == nil && name.isEmpty ? String(decoding: body, as: UTF8.self) : ""
    self.status = status
    code = AWSText.loggable(String(name), hiding: secrets)
    message = AWSText.loggable(AWSText.trimmed(value(["message", "Message", "errorMessage"]) ?? unstructured), hiding: secrets)
  }

  /// `status 400: AccessDeniedException: User: … is not authorized to perform: …`
  public var description: String { ["status \(status)", code, message].filter { !$0.isEmpty }.joined(separator: ": ") }

  /// Whether the service did not accept the credentials themselves, so that new ones may help.
  public var rejectsCredentials: Bool {
    code.hasPrefix("ExpiredToken") || code == "UnrecognizedClientException" || code == "InvalidClientTokenId"
  }
}
