// The admin API's requests about asynchronous calls and schedules.
import APIModel
import AWSWire
import Catalog
import Events
import Proxy
import Runtime

enum EventViews {
  private static let text: JSONValue = ["type": "string", "minLength": 1]
  private static let id: JSONValue = ["type": "string", "pattern": "^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$"]
  private static let state: JSONValue = ["enum": ["waiting", "failed"]]

  static var parameters: [AdminParameter] {
    let range: JSONValue = ["type": "integer", "minimum": 1, "maximum": JSONValue(EventQuery.limitRange.upperBound), "default": 100]
    return [
      AdminParameter("function", "Only the events of this function.", text), AdminParameter("state", "Only these events.", state),
      AdminParameter("id", "One event, with its payload unless the client may only read.", id),
      AdminParameter("limit", "How many to show.", range),
    ]
  }

  static func schema(of path: AdminPath) -> JSONValue {
    var schema: JSONValue = ["type": "object", "additionalProperties": false]
    if path == .runSchedule { return schema.merging(["properties": ["schedule": text], "required": ["schedule"]]) }
    schema[at: "properties"] = ["function": text, "id": id]
    if path == .deleteEvents { schema[at: "properties"][at: "state"] = state }
    return schema.merging(["anyOf": [["required": ["function"]], ["required": ["id"]]]])
  }

  static func answer(
    _ path: AdminPath, _ format: AdminFormat, _ request: LocalRequest, mayChange: Bool, _ source: any AdminSource
  ) -> AdminApplication.Answer {
    guard let calls = source.asyncCalls, let scheduler = source.scheduler else {
      return .now(.message(503, "This node runs no functions."))
    }
    if path == .schedules {
      return .later { send in source.offload { send(AdminViews.response(["schedules": .array(scheduler.listing())], format)) } }
    }
    let values: [String: String]? = values(of: path, request)
    if path == .runSchedule {
      guard let name = values?["schedule"] else { return .now(.message(400, "/schedules/run expects {\"schedule\":NAME}.")) }
      return .later { send in source.offload { run(name, scheduler, send) } }
    }
    guard var query = values.flatMap({ query(path, $0) }) else {
      let usage: String =
        path == .events
        ? "accepts function=NAME, id=UUID, state=waiting or failed, and limit=1 to \(EventQuery.limitRange.upperBound)"
        : "expects {\"id\":UUID} or {\"function\":NAME}" + (path == .deleteEvents ? ", optionally with \"state\":\"waiting\"" : "")
      return .now(.message(400, "\(path.rawValue) \(usage)."))
    }
    query.showsPayload = mayChange
    return .later { [query] send in
      calls.list(query) { listing in
        if let id = query.id, listing.total == 0, listing.unreachable.isEmpty {
          return send(.message(404, "There is no \(query.state.map { "\($0.rawValue) " } ?? "")event \(id)."))
        }
        send(AdminViews.response(listing.json.omitting(path == .events ? [] : ["events"]), format))
      }
    }
  }

  /// The parameters of a GET, or the members of a POST. Nil if a member is unknown or not a text.
  private static func values(of path: AdminPath, _ request: LocalRequest) -> [String: String]? {
    var values: [String: String] = [:]
    if path == .events {
      for parameter in parameters { values[parameter.name] = AdminPath.value(of: parameter.name, in: request.query) }
      return values
    }
    for member in (try? JSONValue.parse(request.body))?.members ?? [] {
      guard schema(of: path)[at: "properties"][member.name] != nil, let text = member.value.stringValue, !text.isEmpty else { return nil }
      values[member.name] = text
    }
    return values
  }

  private static func query(_ path: AdminPath, _ values: [String: String]) -> EventQuery? {
    var query: EventQuery = EventQuery(function: values["function"], state: values["state"].flatMap(EventQuery.State.init))
    (query.id, query.limit) = (values["id"].flatMap { EventID($0) }, values["limit"].map { Int($0) ?? 0 } ?? query.limit)
    guard query.id?.description == values["id"], query.state?.rawValue == values["state"], query.function != "",
      EventQuery.limitRange.contains(query.limit)
    else { return nil }
    if path == .events { return query }
    (query.action, query.state) = (path == .retryEvents ? .retry : .delete, query.state ?? .failed)
    return query.id == nil && query.function == nil ? nil : query
  }

  private static func run(_ name: String, _ scheduler: Scheduler, _ send: @escaping @Sendable (LocalResponse) -> Void) {
    let found: [Scheduler.Entry] = scheduler.find(name)
    guard let entry = found.first else { return send(.message(404, "There is no schedule \(Shown.text(name)).")) }
    guard found.count == 1 else {
      let choices: String = found.prefix(10).map { "\($0.value.function)/\($0.value.name) (id \($0.id))" }.joined(separator: ", ")
      return send(.message(409, "\(Shown.text(name)) means \(found.count) schedules; name one: \(choices)."))
    }
    scheduler.fire(entry) { result in
      switch result {
      case .success(let id): send(AdminViews.response(["function": .string(entry.value.function), "event": .string(id)]))
      case .failure(let error): send(.message(error == .throttled ? 429 : 503, "The schedule did not fire: \(error.reason)."))
      }
    }
  }
}
