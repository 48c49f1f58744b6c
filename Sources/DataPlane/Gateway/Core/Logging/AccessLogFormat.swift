// The one formatter of access logs: fixed text with values in between. The default JSON line is such a format, and so is an API's own text
// with `$context` variables (API Gateway developer guide, "Set up CloudWatch logging for REST APIs", "Customize HTTP API access logs").
import APIModel
import Runtime

/// A log line, compiled to its pieces.
public final class AccessLogFormat: Sendable {
  /// Text, and the value behind it.
  private struct Piece: Sendable {
    /// Of the text in `texts`, where the piece before ends.
    var end: Int
    var value: AccessLogValue
    /// Whether the text is left out with a value that is missing.
    var isOptional: Bool = false
  }

  /// What in a value would end its place in the line, besides what JSON escapes.
  enum Syntax: Sendable {
    case json, xml, csv
    /// As `json`, but texts bring their own quotes, and a missing value is `null`.
    case jsonValues

    /// - Parameter texts: all of a format but its variables.
    init(_ texts: [UInt8]) {
      let isRow = texts.contains(UInt8(ascii: ",")) && texts.allSatisfy { ",\" ".utf8.contains($0) }
      self = texts.first == UInt8(ascii: "<") ? .xml : isRow ? .csv : .json
    }
  }

  public struct Fault: Error, Equatable {
    public let message: String
  }

  /// A format has at most this many bytes, as the service's.
  public static let bytesMax = 3072

  private let pieces: [Piece]
  /// One behind the other; behind the last value stands what is left.
  private let texts: [UInt8]
  /// What values name by their place here.
  let names: [ContextVariable]
  /// Whether a value comes from the header fields of the backend's response.
  let readsBackendFields: Bool
  let syntax: Syntax

  /// The line of APIs that have no format of their own: one JSON object of the engine's account.
  public static let standard: AccessLogFormat = AccessLogFormat(AccessRecord.Field.allCases)

  private init(_ fields: [AccessRecord.Field]) {
    var (pieces, texts): ([Piece], [UInt8]) = ([], [])
    for field in fields {
      texts += "\(texts.isEmpty ? "{" : ",")\"\(field.rawValue)\":".utf8
      pieces.append(Piece(end: texts.count, value: .record(field), isOptional: field.isOptional))
    }
    (self.pieces, self.texts, names, readsBackendFields, syntax) = (pieces, texts + "}\n".utf8, [], false, .jsonValues)
  }

  /// - Parameter text: one of `json`, `clf`, `xml` and `csv`, or text with variables; `off` for no line at all.
  public init(_ text: String, _ kind: APIDefinition.Kind = .rest) throws(Fault) {
    if text == "off" {
      (pieces, texts, names, readsBackendFields, syntax) = ([], [], [], false, .json)
      return
    }
    let bytes = Array(((kind == .rest ? AccessLogFormat.ofREST : AccessLogFormat.ofHTTP)[text] ?? text).utf8)
    if bytes.isEmpty || bytes.count > AccessLogFormat.bytesMax {
      throw Fault(message: "a format has 1 to \(AccessLogFormat.bytesMax) bytes, and this one \(bytes.count)")
    }
    if bytes.contains(where: { $0 < 0x20 }) { throw Fault(message: "a format is a single line; this one has a control character") }
    let sign = Array("$context.".utf8)
    var (pieces, texts, names) = ([Piece](), [UInt8](), [ContextVariable]())
    var at = 0
    while at < bytes.count {
      guard bytes[at...].starts(with: sign) else {
        texts.append(bytes[at])
        at += 1
        continue
      }
      var end = at + sign.count
      while end < bytes.count, SubstitutionTemplate.isNameByte(bytes[end]) { end += 1 }
      // A full stop behind a variable ends a sentence.
      while bytes[end - 1] == UInt8(ascii: ".") && end > at + sign.count { end -= 1 }
      let name = String(decoding: bytes[(at + sign.count)..<end], as: UTF8.self)
      at = end
      if let field = name.dropping("tidegate.").flatMap(AccessRecord.Field.init) {
        pieces.append(Piece(end: texts.count, value: .record(field)))
        continue
      }
      guard let variable = ContextVariable(name), AccessLogFormat.isKnown(name) else {
        throw Fault(message: "there is no variable `$context.\(name)`")
      }
      names.append(variable)
      pieces.append(Piece(end: texts.count, value: AccessLogValue(variable, names.count - 1)))
    }
    (self.pieces, self.texts, self.names) = (pieces, texts + [0x0A], names)
    syntax = Syntax(texts)
    readsBackendFields = pieces.contains { $0.value == .backendRequestID || $0.value == .backendRequestID2 }
  }

  /// Whether a log can have it: what has members has these only, and what has none stands alone.
  private static func isKnown(_ name: String) -> Bool {
    let parts = name.split(separator: ".", maxSplits: 1).map(String.init)
    if open.contains(parts[0]) { return true }
    return parts.count == 1 ? members[parts[0]] == nil : members[parts[0]]?.contains(parts[1]) ?? false
  }

  /// Authorizers and templates name their members themselves.
  private static let open: Set<String> = ["authorizer", "requestOverride", "responseOverride"]

  private static let members: [String: Set<String>] = [
    "authenticate": ["error", "latency", "status"],
    "authorize": ["error", "latency", "status"],
    "customDomain": ["basePathMatched"],
    "error": ["message", "messageString", "responseType", "validationErrorString"],
    "identity": [
      "accessKey", "accountId", "apiKey", "apiKeyId", "caller", "clientCert.clientCertPem", "clientCert.issuerDN",
      "clientCert.serialNumber", "clientCert.subjectDN", "clientCert.validity.notAfter", "clientCert.validity.notBefore",
      "cognitoAuthenticationProvider",
      "cognitoAuthenticationType", "cognitoIdentityId", "cognitoIdentityPoolId", "principalOrgId", "sourceIp", "user", "userAgent",
      "userArn", "vpcId", "vpceId",
    ],
    "integration": ["error", "integrationStatus", "latency", "requestId", "status"],
    "waf": ["error", "latency", "status"],
  ]

  /// Writes the line of a request, with its end.
  ///
  /// - Parameters:
  ///   - context: needed for `$context` variables other than those of the record.
  ///   - date: remembers the second of the line before.
  // SAFETY: each piece ends within `texts`, which stand still during the call.
  public func write(
    _ record: AccessRecord, context: (request: Invocation, outcome: RequestOutcome)? = nil, to line: inout TextBuffer,
    date: inout RFC3339Writer
  ) {
    texts.withUnsafeBufferPointer { texts in
      var start = 0
      for piece in pieces {
        let text = UnsafeBufferPointer(start: texts.baseAddress.map { $0 + start }, count: piece.end &- start)
        start = piece.end
        guard case .record(let field) = piece.value else {
          line.append(text)
          if let context { context.request.write(piece.value, self, context.outcome, to: &line) } else { line.append("-") }
          continue
        }
        let hasValue = record.has(field)
        if hasValue || !piece.isOptional { line.append(text) }
        if hasValue {
          record.write(field, in: syntax, to: &line, date: &date)
        } else if !piece.isOptional {
          line.append(syntax == .jsonValues ? "null" : "-")
        }
      }
      line.append(UnsafeBufferPointer(rebasing: texts[start...]))
    }
  }

  /// The formats that the service's console proposes for REST APIs, by name.
  private static let ofREST = [
    "json": #"{"requestId":"$context.requestId","extendedRequestId":"$context.extendedRequestId","ip":"$context.identity.sourceIp","#
      + #""caller":"$context.identity.caller","user":"$context.identity.user","requestTime":"$context.requestTime","#
      + #""httpMethod":"$context.httpMethod","resourcePath":"$context.resourcePath","status":"$context.status","#
      + #""protocol":"$context.protocol","responseLength":"$context.responseLength"}"#,
    "clf": "$context.identity.sourceIp $context.identity.caller $context.identity.user [$context.requestTime] "
      + #""$context.httpMethod $context.resourcePath $context.protocol" $context.status $context.responseLength $context.requestId "#
      + "$context.extendedRequestId",
    "xml": #"<request id="$context.requestId"><extendedRequestId>$context.extendedRequestId</extendedRequestId>"#
      + "<ip>$context.identity.sourceIp</ip><caller>$context.identity.caller</caller><user>$context.identity.user</user>"
      + "<requestTime>$context.requestTime</requestTime><httpMethod>$context.httpMethod</httpMethod>"
      + "<resourcePath>$context.resourcePath</resourcePath><status>$context.status</status><protocol>$context.protocol</protocol>"
      + "<responseLength>$context.responseLength</responseLength></request>",
    "csv": "$context.identity.sourceIp,$context.identity.caller,$context.identity.user,$context.requestTime,$context.httpMethod,"
      + "$context.resourcePath,$context.protocol,$context.status,$context.responseLength,$context.requestId,$context.extendedRequestId",
  ]

  /// The same for HTTP APIs.
  private static let ofHTTP = [
    "json": #"{"requestId":"$context.requestId","ip":"$context.identity.sourceIp","requestTime":"$context.requestTime","#
      + #""httpMethod":"$context.httpMethod","routeKey":"$context.routeKey","status":"$context.status","#
      + #""protocol":"$context.protocol","responseLength":"$context.responseLength"}"#,
    "clf": #"$context.identity.sourceIp - - [$context.requestTime] "$context.httpMethod $context.routeKey $context.protocol" "#
      + "$context.status $context.responseLength $context.requestId",
    "xml": #"<request id="$context.requestId"><ip>$context.identity.sourceIp</ip><requestTime>$context.requestTime</requestTime>"#
      + "<httpMethod>$context.httpMethod</httpMethod><routeKey>$context.routeKey</routeKey><status>$context.status</status>"
      + "<protocol>$context.protocol</protocol><responseLength>$context.responseLength</responseLength></request>",
    "csv": "$context.identity.sourceIp,$context.requestTime,$context.httpMethod,$context.routeKey,$context.protocol,$context.status,"
      + "$context.responseLength,$context.requestId",
  ]
}
