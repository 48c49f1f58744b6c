// Mistakes in a route's mappings, each with its remedy. Operators see them; clients get only "Internal server error".
import VTL

extension GatewayError {
  /// Whether the cause is one of these, and so names its remedy.
  public var namesRemedy: Bool { [.apiConfigurationError, .default5XX].contains(type) && cause != nil }

  static let mockWithoutStatus: GatewayError = misconfigured(
    #"the mock got no status; give it a request template like {"statusCode": 200} for the request's Content-Type"#)
  static let invalidMappedStatus: GatewayError = misconfigured("the response's mapped status is not valid; map one from 200 to 599")
  static let invalidMappedHead: GatewayError = misconfigured(
    "the mapped request could not be sent; check its path and headers for invalid characters and their length")
  static let mappedValuesTooLong: GatewayError = misconfigured("the mapped parameters are too long; send large values in the body")

  static func responseTooLarge(bytesMax: Int) -> GatewayError {
    misconfigured("the response is too large to map; return at most \(bytesMax >> 20) MiB, or use a proxy integration")
  }

  static func unmatchedResponse(status: Int) -> GatewayError {
    misconfigured("no integration response matches the status \(status); add a default one, and its method response")
  }

  /// - Parameter message: "request" or "response".
  static func failedConversion(_ conversion: ContentConversion, of message: String) -> GatewayError {
    conversion == .decodeBase64
      ? misconfigured("the \(message) is not Base64, or a template reads its binary content; check contentHandling and binaryMediaTypes")
      : misconfigured("a template cannot read the binary \(message); set contentHandling to CONVERT_TO_TEXT")
  }

  static func refusedHeader(_ name: String) -> GatewayError {
    // A template can take the name from the request, whose content must not reach the list of recent errors.
    let isHeaderName: Bool = (1...64).contains(name.utf8.count) && name.allSatisfy { $0 == "-" || $0.isASCII && $0.isLetter }
    return misconfigured("API Gateway forbids a mapping to \(isHeaderName ? "the header " + name : "a header of this name"); remove it")
  }

  /// The template's own error is left out, because it may quote the request.
  @inline(never)
  static func templateFailed(_ failure: RenderError, inRequest: Bool) -> GatewayError {
    var error: GatewayError = GatewayError(.default5XX, status: 500)
    error.cause =
      "the \(inRequest ? "request" : "response") template failed at line \(failure.line), column \(failure.column); "
      + "correct that expression, or check its input with #if"
    return error
  }

  @inline(never)
  private static func misconfigured(_ cause: String) -> GatewayError {
    var error: GatewayError = GatewayError(.apiConfigurationError)
    error.cause = cause
    return error
  }
}
