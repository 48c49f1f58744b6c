// Where the responses of a function URL differ from an HTTP API's (Lambda developer guide, "Invoking Lambda function URLs", and
// responses recorded from AWS).
import Runtime

enum FunctionURLResponses {
  /// The content type of a stream that begins with its status and headers.
  private static let metadataType: String = "application/vnd.awslambda.http-integration-response"
  private static let forbidden: String =
    "Forbidden. For troubleshooting Function URL authorization issues, see: https://docs.aws.amazon.com/lambda/latest/dg/urls-auth.html"

  static func answer(to error: GatewayError) -> GatewayAnswer {
    let json: MessageField = MessageField("Content-Type", "application/json")
    func refusal(_ status: Int, _ type: String, _ body: JSONValue) -> GatewayAnswer {
      GatewayAnswer(status: status, fields: [json, MessageField("x-amzn-ErrorType", type)], body: body.serialized())
    }
    let kind: HTTPAPIError = HTTPAPIError(error)
    switch kind {
    case .forbidden where error.type == .invalidSignature || error.type == .expiredToken:
      return refusal(403, error.errorType ?? "InvalidSignatureException", ["message": .string(error.message ?? forbidden)])
    case .forbidden: return refusal(403, "AccessDeniedException", ["Message": .string(forbidden)])
    case .tooManyRequests: return refusal(429, "TooManyRequestsException", ["Type": "User", "message": "Rate Exceeded."])
    case .internalServerError: return GatewayAnswer(status: 502, fields: [json], body: Array(kind.rawValue.utf8))
    case .badRequest, .unauthorized, .notFound, .requestTooLarge, .serviceUnavailable, .gatewayTimeout: return kind.answer
    }
  }

  /// The metadata to put in front of a stream. It is empty if the function writes its own.
  static func prelude(contentType: String?) -> [UInt8] {
    if contentType == metadataType { return [] }
    let metadata: JSONValue = ["headers": ["Content-Type": .string(contentType ?? "application/octet-stream")]]
    return metadata.serialized() + [UInt8](repeating: 0, count: StreamPrelude.delimiterBytes)
  }

  /// A result or its `body` that is not a string, as JSON without white space.
  static func compact(_ payload: ArraySlice<UInt8>, member: String? = nil) -> ArraySlice<UInt8>? {
    let limits: JSONLimits = JSONLimits(depthMax: JSONLimits.depthCeiling, bytesMax: .max, valuesMax: 1 << 20)
    guard let root = try? JSONValue.parse(Array(payload), limits: limits) else { return nil }
    guard let member else { return root.serialized()[...] }
    return root[member]?.serialized()[...]
  }
}
