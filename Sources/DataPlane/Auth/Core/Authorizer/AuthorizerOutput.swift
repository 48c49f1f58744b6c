// Reads what a Lambda authorizer returns (API Gateway developer guide, "Output from an API Gateway Lambda authorizer" and "Lambda
// authorizer response format").
import Runtime

public struct AuthorizerOutput: Sendable {
  public enum Verdict: Sendable {
    case policy(PolicyDocument)
    /// `isAuthorized` of a simple response.
    case simple(Bool)
  }

  public enum Failure: Error, Equatable, Sendable {
    /// The function's way to ask for a 401.
    case unauthorized
    /// For logs. It quotes nothing that could be a token.
    case invalid(String)
  }

  public static let bytesMax: Int = 512 << 10

  public let verdict: Verdict
  public let principalID: String?
  /// Nil if the function returned none.
  public let context: [JSONMember]?
  public let usageKey: String?

  /// - Parameters:
  ///   - isFunctionError: whether the function threw. `payload` then describes the error.
  ///   - isFlat: whether the context may hold only strings, numbers and Booleans, as in a REST API.
  public init(payload: [UInt8], isFunctionError: Bool, isSimple: Bool, isFlat: Bool) throws(Failure) {
    guard payload.count <= AuthorizerOutput.bytesMax else { throw .invalid("the result is larger than \(AuthorizerOutput.bytesMax) bytes") }
    let root: JSONValue = (try? JSONValue.parse(payload, limits: JSONLimits(depthMax: 32), surrogates: .replace)) ?? .null
    if root["errorMessage"]?.stringValue == "Unauthorized" { throw .unauthorized }
    guard !isFunctionError else { throw .invalid("the function failed; see its log") }
    guard root.objectValue != nil, root.duplicateName == nil else { throw .invalid("the result is not a JSON object with distinct names") }
    principalID = root["principalId"].flatMap { $0.stringValue ?? $0.numberText }
    usageKey = root["usageIdentifierKey"]?.stringValue
    let given: JSONValue = root["context"] ?? .null
    guard given.isNull || given.objectValue != nil else { throw .invalid("context is not an object") }
    context = given.objectValue
    if isFlat, let nested = context?.first(where: { $0.value.objectValue != nil || $0.value.arrayValue != nil }) {
      throw .invalid("context.\(Shown.text(nested.name)) must be a string, a number or a Boolean in a REST API")
    }
    if isSimple {
      guard let isAuthorized = root["isAuthorized"]?.boolValue else { throw .invalid("the result has no Boolean isAuthorized") }
      verdict = .simple(isAuthorized)
      return
    }
    guard let document = root["policyDocument"], !document.isNull else {
      throw .invalid("the result has no policyDocument" + (root["isAuthorized"]?.boolValue == nil ? "" : "; enable simple responses"))
    }
    guard principalID != nil else { throw .invalid("the result has no principalId") }
    do throws(PolicyError) {
      verdict = .policy(try PolicyDocument(json: document, kind: .authorizer, name: "the authorizer's policy"))
    } catch { throw .invalid("policyDocument: \(error)") }
  }
}
