// The part of a compiled integration that says which function is called, and how.
import Runtime
import AWSWire

/// The function of an integration.
public struct FunctionPlan: Sendable {
  /// The shape of events and results.
  enum Format: Sendable {
    /// A proxy integration of a REST API.
    case rest
    /// Payload format 1.0 of an HTTP API.
    case version1
    /// Payload format 2.0 of an HTTP API.
    case version2
    /// A non-proxy integration: mapping templates make the event and read the result.
    case custom
  }

  public let reference: FunctionReference
  /// Nil in a plan that was compiled offline.
  public let invoker: (any FunctionInvoker)?
  let format: Format
  let mode: FunctionRequest.Mode
  /// OpenAPI's `operationId`, which events of REST APIs carry.
  let operationName: String?
}

/// The parts of an integration URI that names a function.
struct FunctionURI: Equatable {
  /// A name or an ARN, not yet validated.
  let function: String
  /// The value of `?Qualifier=`.
  let qualifier: String?
  /// Whether the URI names Lambda's `InvokeAsync` operation.
  let isAsynchronous: Bool

  /// Reads `arn:aws:apigateway:REGION:lambda:path/VERSION/functions/FUNCTION/OPERATION`, or a function's name or ARN alone.
  ///
  /// - Returns: nil if the URI names another service, or a Lambda operation that calls no function.
  init?(_ uri: String) {
    guard uri.contains(":apigateway:") else {
      (function, qualifier, isAsynchronous) = (uri, nil, false)
      return
    }
    guard let service = uri.firstRange(of: ":lambda:path/"), let start = uri[service.upperBound...].firstRange(of: "/functions/") else {
      return nil
    }
    let target = uri[start.upperBound...].split(separator: "?", maxSplits: 1)
    let parts = (target.first ?? "").split(separator: "/")
    guard parts.count >= 2, let operation = parts.last, FunctionURI.operations.contains(operation) else { return nil }
    let name = Array(parts.dropLast().joined(separator: "/").utf8)
    function = String(decoding: PercentEncoding.decoded(name[...]), as: UTF8.self)
    let query = QueryText.parameters(Array((target.dropFirst().first ?? "").utf8)[...]) ?? []
    qualifier = query.value("Qualifier").map { String(decoding: $0, as: UTF8.self) }
    isAsynchronous = operation == "invoke-async"
  }

  private static let operations: Set<Substring> = ["invocations", "response-streaming-invocations", "invoke-async"]

  /// Nil if the text is not a valid function name or ARN.
  var reference: FunctionReference? { FunctionReference(qualifier.map { "\(function):\($0)" } ?? function) }
}
