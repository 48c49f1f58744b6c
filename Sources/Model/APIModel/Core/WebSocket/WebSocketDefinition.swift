// The parts of a WebSocket API that a REST API lacks. Its routes, integrations, models and authorizers use the REST model.

/// How a WebSocket API selects routes, models and templates (API Gateway developer guide, "WebSocket selection expressions").
public struct WebSocketDefinition: Equatable, Sendable {
  /// The member of a document's root, and of its operations, that holds these settings.
  public static let documentKey: String = "x-tidegate-websocket"
  public static let connectKey: String = "$connect"
  public static let disconnectKey: String = "$disconnect"
  public static let defaultKey: String = "$default"

  public struct Route: Hashable, Sendable {
    /// Whether the integration's response is sent to the client.
    public var isTwoWay: Bool = false
    /// Whether the client gets its own message back, in place of the integration's response.
    public var echoes: Bool = false
    public var modelSelection: SelectionExpression?
    /// The keys of the request models. The operation stores model number N under `modelType(N)`.
    public var modelKeys: [String] = []
    public var templateSelection: SelectionExpression?
    /// By the selection pattern of the integration response; `$default` for the default response.
    public var responseTemplateSelections: [String: SelectionExpression] = [:]

    public init() {}
  }

  public var routeSelection: SelectionExpression
  /// By route key.
  public var routes: [String: Route] = [:]

  public init(routeSelection: SelectionExpression) { self.routeSelection = routeSelection }

  /// The media type under which an operation stores a model. Keys are free text, and validators look models up by media type.
  public static func modelType(_ index: Int) -> String { "model/\(index)" }

  /// Why a text cannot be a route key, or nil.
  public static func refusal(ofRouteKey key: String) -> String? {
    if key.isEmpty || key.utf8.count > 128 { return "a route key has 1 to 128 bytes" }
    if key.utf8.contains(where: { $0 < 0x20 || $0 == 0x7F }) { return "a route key cannot contain control characters" }
    guard key.hasPrefix("$"), ![connectKey, disconnectKey, defaultKey].contains(key) else { return nil }
    return "only $connect, $disconnect and $default may start with a dollar sign"
  }
}
