// One entry of `/stages`, as the pages read it.
import APIModel
import Runtime

struct ServedStageView: Sendable {
  let json: JSONValue

  /// - Parameter api: a name or an id. Nil selects all, as a nil `stage` does.
  static func all(_ listing: JSONValue, api: String? = nil, stage: String? = nil) -> [ServedStageView] {
    listing[at: "stages"].elements.map(ServedStageView.init).filter {
      [nil, $0.apiName, $0.apiID].contains(api) && stage ?? $0.name == $0.name
    }
  }

  var apiName: String { json[text: "api"] ?? "" }
  var apiID: String { json[text: "api_id"] ?? "" }
  var name: String { json[text: "stage"] ?? "" }
  var origin: String { json[text: "origin"] ?? "" }
  var isWebSocket: Bool { json[text: "protocol"] == "websocket" }
  var kind: String { isWebSocket ? "WebSocket" : (json[text: "protocol"] ?? "").uppercased() }

  /// - Parameter host: replaces the address of a listener on all addresses.
  func addresses(host: String) -> [String] {
    json[at: "addresses"].strings.map { $0.replacing("://0.0.0.0", with: "://\(host)").replacing("://[::]", with: "://\(host)") }
  }

  /// A browser cannot open a WebSocket address, so that is no link.
  func links(host: String) -> Markup {
    Markup(addresses(host: host).map { isWebSocket ? "<div>\($0)</div>" : "<div><a href=\"\($0)\">\($0)</a></div>" })
  }

  func document(from inspector: any Inspector, host: String) -> JSONValue? {
    if isWebSocket { return nil }
    return inspector.document(apiID: apiID, stage: name)?.merging(["servers": .array(addresses(host: host).map { ["url": .string($0)] })])
  }
}
