// The selection expressions of a WebSocket API, compiled, and their evaluation.
import APIModel
import Runtime
import VTL

/// What a stage of a WebSocket API has beyond a REST API's. Immutable, and read by every worker.
public final class WebSocketPlan: Sendable {
  struct Route: Sendable {
    let isTwoWay: Bool
    let echoes: Bool
    let models: KeySelector
    let requestTemplates: KeySelector
    /// In the order of the integration's responses.
    let responseTemplates: [KeySelector]
  }

  let settings: WebSocketSettings
  let routeSelection: Selection
  let routes: [String: Route]

  init(settings: WebSocketSettings, routeSelection: Selection, routes: [String: Route]) {
    (self.settings, self.routeSelection, self.routes) = (settings, routeSelection, routes)
  }
}

/// What the variables of an expression are read from.
struct SelectionScope {
  let stage: StagePlan
  /// Nil if the message is not JSON, or no expression has needed it yet.
  var message: JSONDocument?
  var invocation: Invocation?
  var response: StageAnswer?
}

/// A compiled selection expression.
struct Selection: Sendable {
  private enum Part: Sendable {
    case text([UInt8])
    case requestBody(JSONPath)
    case responseBody(JSONPath)
    case responseHeader([UInt8])
    case responseStatus
    case context(ContextVariable?)
    case stageVariable(String)
  }

  private let parts: [Part]

  init(_ expression: SelectionExpression) throws(JSONPathError) {
    parts = try expression.parts.map { part throws(JSONPathError) -> Part in
      switch part {
      case .text(let text): .text(Array(text.utf8))
      case .requestBody(let path): .requestBody(try JSONPath(path))
      case .responseBody(let path): .responseBody(try JSONPath(path))
      case .responseHeader(let name): .responseHeader(Array(name.utf8))
      case .responseStatus: .responseStatus
      case .context(let name): .context(ContextVariable(name))
      case .stageVariable(let name): .stageVariable(name)
      }
    }
  }

  /// A value that is missing is empty.
  func evaluate(_ scope: SelectionScope) -> String {
    var result: [UInt8] = []
    for part in parts {
      switch part {
      case .text(let text): result += text
      case .requestBody(let path): result += Selection.text(path, in: scope.message)
      case .responseBody(let path): result += Selection.text(path, in: scope.response.flatMap { Selection.document($0.body) })
      case .responseHeader(let name): result += scope.response?.fields.last { $0.isNamed(name[...]) }?.value ?? []
      case .responseStatus: result += (scope.response.map { String($0.status) } ?? "").utf8
      case .context(let variable): result += variable.flatMap { scope.invocation?.context($0) } ?? []
      case .stageVariable(let name): result += scope.stage.variable(name) ?? []
      }
    }
    return String(decoding: result, as: UTF8.self)
  }

  static func document(_ bytes: ArraySlice<UInt8>) -> JSONDocument? { try? JSONDocument(strict: Array(bytes)) }

  /// AWS writes an array of strings as `[a, b]`.
  private static func text(_ path: JSONPath, in document: JSONDocument?) -> [UInt8] {
    guard let document, let found = try? path.read(document) else { return [] }
    let text: [UInt8] = found.text
    guard text.first == UInt8(ascii: "["), let items = (try? JSONValue.parse(text))?.arrayValue else { return text }
    return Array("[\(items.map { $0.stringValue ?? $0.text() }.joined(separator: ", "))]".utf8)
  }
}

/// Chooses one of several keyed templates or models.
struct KeySelector: Sendable {
  private let selection: Selection?
  private let keys: [String]
  /// `$default`. Without an expression, a template under `application/json` also counts.
  private let fallback: Int?

  init(_ selection: Selection?, keys: [String]) {
    (self.selection, self.keys) = (selection, keys)
    fallback = keys.firstIndex(of: WebSocketDefinition.defaultKey) ?? (selection == nil ? keys.firstIndex(of: "application/json") : nil)
  }

  /// The index of the chosen key.
  func choose(_ scope: @autoclosure () -> SelectionScope) -> Int? {
    guard let selection, !keys.isEmpty else { return fallback }
    return keys.firstIndex(of: selection.evaluate(scope())) ?? fallback
  }
}

extension StageCompiler {
  /// Nil for other kinds of API, and after an error.
  mutating func webSocketPlan() -> WebSocketPlan? {
    guard let webSocket = definition.webSocket else { return nil }
    var routes: [String: WebSocketPlan.Route] = [:]
    for route in definition.routes {
      let (given, integration) = (webSocket.routes[route.key.text] ?? WebSocketDefinition.Route(), route.operation.integration)
      let pointer: DocumentPointer = StageCompiler.pointer(ofWebSocketRoute: route.key.text)
      let responses: [KeySelector] = (integration?.responses ?? []).map { response in
        let expression: SelectionExpression? = given.responseTemplateSelections[response.selectionPattern ?? WebSocketDefinition.defaultKey]
        return KeySelector(selection(expression, at: pointer), keys: response.templates.names)
      }
      routes[route.key.text] = WebSocketPlan.Route(
        isTwoWay: given.isTwoWay, echoes: given.echoes,
        models: KeySelector(selection(given.modelSelection, at: pointer), keys: given.modelKeys),
        requestTemplates: KeySelector(selection(given.templateSelection, at: pointer), keys: integration?.requestTemplates.names ?? []),
        responseTemplates: responses)
    }
    return selection(webSocket.routeSelection, at: DocumentPointer([WebSocketDefinition.documentKey])).map {
      WebSocketPlan(settings: api.webSocket, routeSelection: $0, routes: routes)
    }
  }

  static func pointer(ofWebSocketRoute key: String) -> DocumentPointer {
    DocumentPointer(["paths", "/" + key, "x-amazon-apigateway-any-method"])
  }

  private mutating func selection(_ expression: SelectionExpression?, at pointer: DocumentPointer) -> Selection? {
    guard let expression else { return nil }
    do throws(JSONPathError) { return try Selection(expression) } catch {
      fail(pointer, "the selection expression has an invalid path, \"\(Shown.text(error.path))\": \(error.reason)")
      return nil
    }
  }
}
