// Owns which of its protocols an AWS client speaks, and the answer in the same one. What is called and answered is others'. Pure.
import Proxy
import Runtime

/// Why a call fails, in the words of the service.
public struct AWSFault: Error, Equatable {
  /// Such as `InvalidParameterValue`.
  public var code: String
  /// The name of the error's structure, where that is another one.
  var shape: String
  public var message: String
  public var status = 400

  public init(_ code: String, _ message: String, shape: String? = nil, status: Int = 400) {
    (self.code, self.shape, self.message, self.status) = (code, shape ?? code, message, status)
  }

  static func invalid(_ message: String) -> AWSFault {
    AWSFault("InvalidParameterValue", message, shape: "InvalidParameterValueException")
  }
  static func combination(_ message: String) -> AWSFault {
    AWSFault("InvalidParameterCombination", message, shape: "InvalidParameterCombinationException")
  }
  public static func missing(_ name: String) -> AWSFault {
    AWSFault("MissingParameter", "The parameter \(name) is required.", shape: "MissingRequiredParameterException")
  }
}

/// A call of an AWS service's API.
public struct AWSCall: Sendable {
  public enum Form: Sendable {
    /// Smithy RPC v2 CBOR, which current SDKs speak.
    case cbor
    /// AWS JSON 1.0 and 1.1.
    case json
    /// The query protocol, which older SDKs speak.
    case query
  }

  /// By which clients name the service in their requests.
  public struct Service: Sendable {
    /// In paths and in `X-Amz-Target`.
    public var target: String
    /// The namespace of its XML.
    public var namespace: String
  }

  public let service: Service
  public let form: Form
  public let operation: String
  let input: AWSValue

  /// Whether a request is a call, as far as its line and fields tell.
  public static func isCall(_ request: LocalRequest, of service: Service) -> Bool {
    guard request.method == "POST" else { return false }
    if request.path.hasPrefix("/service/\(service.target)/operation/") { return true }
    guard request.path == "/" else { return false }
    return request.field("x-amz-target")?.hasPrefix(service.target + ".") == true
      || request.field("content-type")?.lowercased().hasPrefix("application/x-www-form-urlencoded") == true
  }

  /// - Throws: where the body is none of that form.
  public init(_ request: LocalRequest, of service: Service) throws(AWSFault) {
    self.service = service
    if request.path != "/" {
      form = .cbor
      operation = String(request.path.split(separator: "/").last ?? "")
      do throws(CBORFault) { input = try AWSValue(cbor: request.body) } catch {
        throw AWSFault("SerializationException", "The body is not valid CBOR: \(error.reason).")
      }
    } else if let target = request.field("x-amz-target") {
      form = .json
      operation = String(target.split(separator: ".").last ?? "")
      guard let json = request.body.isEmpty ? .object([]) : try? JSONValue.parse(request.body) else {
        throw AWSFault("SerializationException", "The body is not valid JSON.")
      }
      input = AWSValue(json)
    } else {
      form = .query
      input = AWSValue(form: String(decoding: request.body, as: UTF8.self))
      operation = input["Action"]?.string ?? ""
    }
  }

  public func response(_ output: AWSValue, requestID: String) -> LocalResponse {
    switch form {
    case .cbor: return AWSCall.response(200, output, form, requestID, [])
    case .json: return AWSCall.response(200, output, form, requestID, [])
    case .query:
      var text = "<\(operation)Response xmlns=\"\(service.namespace)\">"
      output.xml("\(operation)Result", to: &text)
      text += "<ResponseMetadata><RequestId>\(requestID)</RequestId></ResponseMetadata></\(operation)Response>"
      return AWSCall.response(200, xml: text, requestID)
    }
  }

  /// - Parameter form: what the client speaks, as far as that is known.
  public static func response(_ fault: AWSFault, _ form: Form, requestID: String) -> LocalResponse {
    let side = fault.status < 500 ? "Sender" : "Receiver"
    if form == .query {
      return response(
        fault.status,
        xml: "<ErrorResponse><Error><Type>\(side)</Type><Code>\(fault.code)</Code><Message>\(AWSValue.escaped(fault.message))</Message>"
          + "</Error><RequestId>\(requestID)</RequestId></ErrorResponse>", requestID)
    }
    let output = AWSValue.members([AWSMember("__type", .text(fault.shape)), AWSMember("message", .text(fault.message))])
    // By which SDKs give the codes that programs know from the query protocol.
    return response(fault.status, output, form, requestID, [("x-amzn-query-error", "\(fault.code);\(side)")])
  }

  private static func response(
    _ status: Int, _ output: AWSValue, _ form: Form, _ requestID: String, _ fields: [(name: String, value: String)]
  ) -> LocalResponse {
    let own =
      form == .cbor
      ? [("Content-Type", "application/cbor"), ("smithy-protocol", "rpc-v2-cbor")] : [("Content-Type", "application/x-amz-json-1.0")]
    return LocalResponse(
      status: status, fields: own + [("x-amzn-RequestId", requestID)] + fields, body: form == .cbor ? output.cbor : output.json.serialized()
    )
  }

  private static func response(_ status: Int, xml: String, _ requestID: String) -> LocalResponse {
    LocalResponse(status: status, fields: [("Content-Type", "text/xml"), ("x-amzn-RequestId", requestID)], body: Array(xml.utf8))
  }
}
