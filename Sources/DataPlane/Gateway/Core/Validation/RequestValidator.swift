// Owns: a REST method's request validator: whether required parameters are there, which model a body is held against, and what is said
// when it fails (API Gateway developer guide, "Request validation for REST APIs"). Where parameters come from, and what the answer looks
// like, is the caller's.
import APIModel
import JSONSchema
import Runtime
import VTL

/// A parameter that a method declares in `requestParameters`.
public struct RequestParameter: Equatable, Sendable {
  public typealias Place = APIDefinition.RequestParameter.Location

  public let place: Place
  public let name: String
  let bytes: ArraySlice<UInt8>

  public init(place: Place, name: String) {
    self.place = place
    self.name = name
    bytes = Array(name.utf8)[...]
  }

  /// - Parameter key: as in `requestParameters`: `method.request.querystring.page`. A name may have dots.
  /// - Returns: nil for any other form.
  public init?(key: String) {
    let parts = key.split(separator: ".", maxSplits: 3, omittingEmptySubsequences: false)
    guard parts.count == 4, parts[0] == "method", parts[1] == "request", !parts[3].isEmpty else { return nil }
    guard let place = Place(rawValue: String(parts[2])) else { return nil }
    self.init(place: place, name: String(parts[3]))
  }

  /// The key again.
  public var key: String { "method.request.\(place.rawValue).\(name)" }
}

/// Why a request is refused.
public enum RequestFault: Equatable, Sendable {
  /// Names of required parameters that are missing or blank.
  case missingParameters([String])
  case invalidBody(SchemaFailures)

  /// The gateway response that tells it.
  public var responseType: String {
    switch self {
    case .missingParameters: "BAD_REQUEST_PARAMETERS"
    case .invalidBody: "BAD_REQUEST_BODY"
    }
  }

  /// `$context.error.message`.
  public var message: String {
    switch self {
    case .missingParameters(let names): "Missing required request parameters: [\(names.joined(separator: ", "))]"
    case .invalidBody: "Invalid request body"
    }
  }

  /// `$context.error.validationErrorString`.
  public var validationError: String {
    switch self {
    case .missingParameters: message
    case .invalidBody(let failures): failures.text
    }
  }

  /// A body that is not JSON, an empty one included, as the service says in its logs.
  public static let unreadableBody = RequestFault.invalidBody(SchemaFailures(messages: ["Unknown error parsing request body"]))
}

/// What a method asks of a request before it goes on.
public struct RequestValidator: Sendable {
  /// In the order of their keys, which is the order in which missing ones are named.
  public let required: [RequestParameter]
  private let models: [String: CompiledSchema]
  /// That of application/json.
  private let usual: CompiledSchema?
  private let limits: JSONLimits

  /// - Parameters:
  ///   - required: the parameters that must be there; empty where the validator does not check parameters.
  ///   - models: the models by content type, `$default` for all others; empty where the validator does not check bodies.
  ///   - limits: of bodies.
  public init(required: [RequestParameter], models: [String: CompiledSchema], limits: JSONLimits = JSONLimits()) {
    self.required = required.sorted { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }
    var byMediaType: [String: CompiledSchema] = [:]
    for (contentType, model) in models { byMediaType[Self.mediaType(contentType)] = model }
    self.models = byMediaType
    usual = byMediaType[Self.json] ?? byMediaType["$default"]
    self.limits = limits
  }

  /// Whether any body is checked.
  var hasModels: Bool { !models.isEmpty }

  /// The media types whose bodies have a model, `$default` for all others.
  public var contentTypes: [String] { models.keys.sorted() }

  /// - Parameter value: the value of a parameter as the request has it; nil: it has none. Names of headers have no case.
  /// - Returns: nil if all that is required is there and not blank.
  public func parameterFault(value: (RequestParameter) -> String?) -> RequestFault? {
    var missing: [String]?
    for parameter in required {
      let isThere = value(parameter)?.utf8.contains { $0 != 0x20 && $0 != 0x09 } ?? false
      if !isThere { missing = (missing ?? []) + [parameter.name] }
    }
    return missing.map { .missingParameters($0) }
  }

  /// The model that a body is held against: that of its media type, without regard to parameters and case, else `$default`'s; nil: the
  /// body goes unchecked.
  /// - Parameter contentType: the header as received; nil or empty: there is none, which counts as application/json.
  public func model(contentType: String?) -> CompiledSchema? {
    if models.isEmpty { return nil }
    let mediaType = Self.mediaType(contentType ?? "")
    return models[mediaType.isEmpty ? Self.json : mediaType] ?? models["$default"]
  }

  private static let json = "application/json"

  /// - Parameter body: the bytes as received.
  /// - Returns: nil if the body is valid, or nobody asks.
  public func bodyFault(contentType: String?, body: UnsafeRawBufferPointer) -> RequestFault? {
    guard let model = model(contentType: contentType) else { return nil }
    guard let value = try? JSONValue.parse(body, limits: limits, surrogates: .replace) else { return .unreadableBody }
    // The backend may take the first value, the last, or a merger of both, and only one reading can be checked.
    if let name = value.repeatedName {
      return .invalidBody(SchemaFailures(messages: ["object has the member \"\(Shown.text(name))\" more than once"]))
    }
    return Self.bodyFault(value, model)
  }

  /// The body as a document, if it is one and valid; nil where it is not, or nobody asks. Then `bodyFault` tells.
  func validDocument(contentType: ArraySlice<UInt8>?, body: ArraySlice<UInt8>) -> JSONDocument? {
    let isUsual = contentType.map { ASCII.equals($0, "application/json") } ?? true
    guard let model = isUsual ? usual : model(contentType: contentType.map { String(decoding: $0, as: UTF8.self) }) else { return nil }
    let bounds = JSONDocumentLimits(
      bytesMax: limits.bytesMax, depthMax: min(limits.depthMax, JSONLimits.depthCeiling), nodesMax: limits.valuesMax)
    guard let document = try? JSONDocument(strict: Array(body), limits: bounds), !document.hasRepeatedNames, model.isValid(document) else {
      return nil
    }
    return document
  }

  /// As `bodyFault(contentType:body:)`, of a body that was read already.
  public static func bodyFault(_ value: JSONValue, _ model: CompiledSchema) -> RequestFault? {
    model.failures(of: value).map { .invalidBody($0) }
  }

  /// As templates are chosen: what one takes for JSON the other must not let pass for something else.
  private static func mediaType(_ contentType: String) -> String {
    String(decoding: MediaType(header: Array(contentType.utf8)[...]).essence.map(ASCII.lowercased), as: UTF8.self)
  }
}
