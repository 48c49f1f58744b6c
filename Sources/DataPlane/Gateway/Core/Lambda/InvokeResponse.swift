// A function's result in the form of an HTTP response of Lambda's Invoke API. Response mappings read this form, and the stage cache
// stores it.
import AWSWire
import Runtime

extension StageAnswer {
  public init(_ result: FunctionResult) {
    var fields = InvokeResponse.fields(requestID: result.requestID)
    if result.isFunctionError { fields.append(MessageField("X-Amz-Function-Error", "Unhandled")) }
    self.init(status: result.status, fields: fields, body: result.payload[...])
  }
}

/// Reads and writes the parts of such a response.
enum InvokeResponse {
  private static let requestIDName: ArraySlice<UInt8> = Array("x-amzn-RequestId".utf8)[...]

  static func fields(requestID: String) -> [MessageField] {
    [
      MessageField(name: Invocation.typeField, value: TemplateTable.defaultType),
      MessageField(name: requestIDName, value: FieldText.safe(Array(requestID.utf8)[...])[...]),
    ]
  }

  static func isFunctionError(_ fields: [MessageField]) -> Bool { fields.place(of: "X-Amz-Function-Error") != nil }

  /// The `errorMessage` of a failed function, or the empty string.
  static func errorMessage(in payload: ArraySlice<UInt8>) -> String {
    guard let message = (try? JSONValue.parse(Array(payload)))?["errorMessage"], !message.isNull else { return "" }
    return message.stringValue ?? message.text()
  }
}

extension FunctionRejection {
  /// The error for the client, and the reason for logs.
  var failure: (error: GatewayError, reason: String) {
    switch self {
    // AWS responds with 500, which tells a client nothing about backing off.
    case .throttled: (GatewayError(.throttled), "the function is at its concurrency limit")
    case .payloadTooLarge: (GatewayError(.requestTooLarge), "the event is larger than Lambda accepts")
    case .unavailable(let reason): (GatewayError(.apiConfigurationError), reason)
    case .service(_, _, let message) where self == TenantID.missing: (GatewayError(.default4XX, message: message, status: 400), message)
    case .service(let status, let type, let message):
      (GatewayError(.apiConfigurationError), "Lambda returned \(status) \(type): \(message)")
    }
  }
}
