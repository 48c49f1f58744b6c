// An error of an AWS management API, and its form in each of AWS's protocols.
import Proxy
import Runtime

public struct ControlError: Error, Equatable, Sendable {
  /// The protocol in which a service reports errors.
  public enum Style: Sendable {
    /// API Gateway and Lambda.
    case restJSON
    /// CloudWatch Logs and EventBridge.
    case json
    /// CloudFormation, IAM and STS.
    case query
    case s3
  }

  public var status: Int
  /// Such as `NotFoundException`.
  public var code: String
  public var message: String

  public init(_ status: Int, _ code: String, _ message: String) {
    self.status = status
    self.code = code
    self.message = message
  }

  public static func badRequest(_ message: String) -> ControlError { ControlError(400, "BadRequestException", message) }
  public static func notFound(_ message: String) -> ControlError { ControlError(404, "NotFoundException", message) }
  public static func conflict(_ message: String) -> ControlError { ControlError(409, "ConflictException", message) }
  public static func unavailable(_ message: String) -> ControlError { ControlError(503, "ServiceUnavailableException", message) }
  /// AWS reports this with 429, which makes SDKs retry. A limit here does not lift by itself, so clients get 400 and stop at once.
  public static func limitExceeded(_ message: String) -> ControlError { ControlError(400, "LimitExceededException", message) }

  public static func tooLarge(_ bytesMax: Int) -> ControlError {
    ControlError(413, "RequestEntityTooLargeException", "The body of this call has at most \(bytesMax) bytes.")
  }

  public static let concurrentModification: ControlError = .conflict(
    "Unable to complete operation due to concurrent modification. Please try again later.")

  public func response(_ style: Style, requestID: String) -> LocalResponse {
    let details: String = "<Code>\(code)</Code><Message>\(ControlError.xmlEscaped(message))</Message>"
    let type: String
    let body: String
    switch style {
    case .restJSON:
      (type, body) = ("application/json", JSONValue.object([JSONMember("message", .string(message))]).text())
    case .json:
      let members: JSONValue = ["__type": .string(code), "message": .string(message)]
      (type, body) = ("application/x-amz-json-1.1", members.text())
    case .query:
      let side: String = status < 500 ? "Sender" : "Receiver"
      type = "text/xml"
      body = "<ErrorResponse><Error><Type>\(side)</Type>\(details)</Error><RequestId>\(requestID)</RequestId></ErrorResponse>"
    case .s3:
      (type, body) = ("application/xml", "<Error>\(details)<RequestId>\(requestID)</RequestId></Error>")
    }
    return LocalResponse(status: status, fields: [("Content-Type", type), ("x-amzn-ErrorType", code)], body: Array(body.utf8))
  }

  public static func xmlEscaped(_ text: String) -> String {
    var result: String = ""
    for scalar in text.unicodeScalars {
      switch scalar {
      case "&": result += "&amp;"
      case "<": result += "&lt;"
      case ">": result += "&gt;"
      case "\"": result += "&quot;"
      case "\t", "\n", "\r": result.unicodeScalars.append(scalar)
      default: result.unicodeScalars.append(scalar.value < 0x20 ? " " : scalar)
      }
    }
    return result
  }
}
