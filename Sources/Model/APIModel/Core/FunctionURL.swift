// A Lambda function URL. It is served as an HTTP API with one route, and stored as a document with one member.
import Runtime

public struct FunctionURL: Hashable, Sendable {
  public struct Invalid: Error, Sendable {
    public let message: String
  }

  /// The only member of the document. A release that does not know it refuses the document.
  public static let documentKey: String = "x-tidegate-function-url"
  public static let action: String = "lambda:InvokeFunctionUrl"
  public static let authTypeKey: String = "lambda:FunctionUrlAuthType"
  /// Longer than any function may run, so that the function's own timeout ends a call.
  private static let timeoutMilliseconds: Int = 930_000
  private static let listItemsMax: Int = 100
  private static let listBytesMax: Int = 8_192

  /// A name or an ARN, optionally with an alias.
  public let function: String
  public let requiresIAM: Bool
  public let isStreamed: Bool
  public let cors: APIDefinition.CORS?

  public var authType: String { requiresIAM ? "AWS_IAM" : "NONE" }
  /// `NAME` or `NAME:ALIAS`.
  public var qualifiedName: String { FunctionURL.qualifiedName(of: function) }

  /// - Parameter settings: `AuthType`, `InvokeMode` and `Cors`, as the Lambda API and templates have them.
  public init(function: String, settings: JSONValue) throws(Invalid) {
    func isFirst(_ name: String, of words: [String], default fallback: JSONValue) throws(Invalid) -> Bool {
      let value: JSONValue = settings[name] ?? fallback
      if let word = value.stringValue, words.contains(word) { return word == words[0] }
      throw Invalid(message: "\(name) must be \(words.joined(separator: " or "))")
    }
    self.function = function
    requiresIAM = try isFirst("AuthType", of: ["AWS_IAM", "NONE"], default: .null)
    isStreamed = try isFirst("InvokeMode", of: ["RESPONSE_STREAM", "BUFFERED"], default: "BUFFERED")
    cors = try FunctionURL.cors(settings["Cors"] ?? .object([]))
  }

  public static func qualifiedName(of function: String) -> String { String(function.split(separator: ":function:").last ?? "") }

  /// The name of the URL's API in logs and metrics.
  public static func apiName(of function: String) -> String { qualifiedName(of: function).replacing(":", with: "-") + "-url" }

  /// - Parameters:
  ///   - statements: those of the function's resource policy.
  ///   - missing: the names of unresolved values. The URL is not served while there are any.
  public static func document(function: String, settings: JSONValue, statements: [JSONValue], missing: [String] = []) -> JSONValue {
    let relevant: [JSONValue] = statements.filter { concernsURL(action: $0["Action"]?.stringValue ?? "") }
    let content: JSONValue = [
      "function": .string(function), "settings": settings, "statements": .array(relevant.map { $0.setting("Resource", "*") }),
      "missing": .array(missing.map { .string($0) }),
    ]
    return .object([JSONMember(documentKey, content)])
  }

  public static func concernsURL(action: String) -> Bool {
    ["*", "lambda:*", FunctionURL.action.lowercased()].contains(action.lowercased())
  }

  /// The API that serves the content of a document.
  package static func definition(_ content: JSONValue) throws(Invalid) -> APIDefinition {
    let url: FunctionURL = try FunctionURL(function: content["function"]?.stringValue ?? "", settings: content["settings"] ?? .null)
    var integration: APIDefinition.Integration = APIDefinition.Integration(kind: .awsProxy)
    (integration.uri, integration.httpMethod, integration.payloadFormatVersion) = (url.function, "POST", "2.0")
    (integration.timeoutMilliseconds, integration.transferMode) = (timeoutMilliseconds, url.isStreamed ? .stream : nil)
    var operation: APIDefinition.Operation = APIDefinition.Operation()
    (operation.integration, operation.authorization.kind) = (integration, url.requiresIAM ? .iam : .none)
    operation.missingValues = (content["missing"]?.arrayValue ?? []).compactMap(\.stringValue)
    var definition: APIDefinition = APIDefinition(kind: .http, name: apiName(of: url.function))
    definition.routes = [APIDefinition.Route(key: RouteKey(text: "$default", segments: [], isDefault: true), operation: operation)]
    (definition.functionURL, definition.cors) = (url, url.cors)
    // Without a statement, the policy admits no anonymous caller.
    definition.policy = ["Version": "2012-10-17", "Statement": content["statements"] ?? .array([])]
    return definition
  }

  private static func cors(_ given: JSONValue) throws(Invalid) -> APIDefinition.CORS? {
    guard let members = given.objectValue else { throw Invalid(message: "Cors must be a map") }
    var cors: APIDefinition.CORS = APIDefinition.CORS()
    for member in members where !member.value.isNull {
      let scalar: String = member.value.stringValue ?? member.value.text()
      switch member.name {
      case "AllowOrigins": cors.allowOrigins = try list(member)
      case "AllowMethods": cors.allowMethods = try list(member).map { $0.uppercased() }
      case "AllowHeaders": cors.allowHeaders = try list(member)
      case "ExposeHeaders": cors.exposeHeaders = try list(member)
      case "AllowCredentials":
        guard let flag = Bool(scalar.lowercased()) else { throw Invalid(message: "Cors.AllowCredentials must be true or false") }
        cors.allowCredentials = flag
      case "MaxAge":
        guard let seconds = Int(scalar), (0...86_400).contains(seconds) else {
          throw Invalid(message: "Cors.MaxAge must be from 0 to 86400")
        }
        cors.maxAgeSeconds = seconds
      case _: throw Invalid(message: "Cors has no setting \(Shown.text(member.name))")
      }
    }
    return cors.allowOrigins.isEmpty ? nil : cors
  }

  private static func list(_ member: JSONMember) throws(Invalid) -> [String] {
    let items: [JSONValue] = member.value.arrayValue ?? [member.value]
    let texts: [String] = items.compactMap(\.stringValue)
    guard texts.count == items.count, texts.count <= listItemsMax, texts.joined(separator: ",").utf8.count <= listBytesMax else {
      throw Invalid(message: "Cors.\(member.name) must be a list of at most \(listItemsMax) strings and \(listBytesMax) bytes")
    }
    return texts
  }
}
