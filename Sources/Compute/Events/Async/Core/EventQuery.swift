// An operator's request to list, retry or delete events, and its result on one node and on all.
import APIModel
import Runtime

public struct EventQuery: Sendable {
  public enum Action: String, Sendable { case list, retry, delete }
  /// `waiting` includes running events.
  public enum State: String, Sendable { case waiting, failed }

  public static let limitRange: ClosedRange<Int> = 1...1_000

  public var action: Action = .list
  public var function: String?
  public var state: State?
  public var id: EventID?
  public var limit: Int = 100
  /// Applies only with `id`.
  public var showsPayload: Bool = false

  public init(function: String? = nil, state: State? = nil) { (self.function, self.state) = (function, state) }

  init?(json: JSONValue) {
    guard let action = json[text: "action"].flatMap(Action.init), let limit = json["limit"]?.intValue, limit > 0 else { return nil }
    self.init(function: json[text: "function"], state: json[text: "state"].flatMap(State.init))
    (self.action, self.limit, id, showsPayload) = (action, Int(limit), json[text: "id"].flatMap { EventID($0) }, json.isTrue("payload"))
  }

  var json: JSONValue {
    var json: JSONValue = ["action": .string(action.rawValue), "limit": JSONValue(limit), "payload": .bool(showsPayload)]
    for (name, text) in [("function", function), ("state", state?.rawValue), ("id", id?.description)] { json[text: name] = text }
    return json
  }

  /// - Returns: `total`, and for a listing the newest `events`.
  func run(on queue: AsyncQueue, node: String, now: Int) -> JSONValue {
    let backlogs: [FunctionBacklog] = queue.store.backlogs.filter { function ?? $0.key.name == $0.key.name }.map(\.value)
    let (failed, live): ([TimeQueue], [TimeQueue]) = (
      state == .waiting ? [] : backlogs.map(\.failed), state == .failed || action == .retry ? [] : backlogs.map(\.live)
    )
    var ids: [EventID] = (failed + live).flatMap { events in id.map { events.contains($0) ? [$0] : [] } ?? events.ids }
    guard action == .list else {
      ids.removeAll(where: queue.isAccepting)
      for event in ids.lazy.compactMap(queue.store.owned) {
        if action == .retry { queue.runner.runAgain(event) } else { queue.replication.remove(event, now: now) }
        queue.store.needsSync = true
      }
      return ["total": JSONValue(ids.count)]
    }
    let times: [(id: EventID, accepted: Int)] = ids.map { ($0, queue.store.events[$0]?.accepted ?? 0) }
    let newest: [AsyncEvent] = times.sorted { $0.accepted > $1.accepted }.prefix(limit).compactMap { queue.store.owned($0.id) }
    return ["total": JSONValue(ids.count), "events": .array(newest.map { row($0, in: queue.store, node: node) })]
  }

  private func row(_ event: AsyncEvent, in store: EventStore, node: String) -> JSONValue {
    let isRunning: Bool = store.backlogs[event.function]?.running.contains(event.id) == true
    let state: String = event.phase == .failed ? "failed" : event.phase == .reporting ? "delivering" : isRunning ? "running" : "waiting"
    var row: JSONValue = [
      "id": .string("\(event.id)"), "function": .string(event.function.name), "origin": .string(event.function.origin.label),
      "state": .string(state), "accepted": .string(WallTime(unixMilliseconds: event.accepted).rfc3339),
      "attempts": JSONValue(event.attempts), "bytes": JSONValue(event.payloadBytes), "node": .string(node), "copied": .bool(event.isCopied),
    ]
    row[text: event.phase == .failed ? "expires" : "next_attempt"] = isRunning ? nil : WallTime(unixMilliseconds: event.due).rfc3339
    row[text: "qualifier"] = event.qualifier
    row[text: "condition"] = event.condition?.rawValue
    row[text: "error"] = event.error
    row[text: "delivery_error"] = event.deliveryError
    guard showsPayload && id != nil else { return row }
    for (name, part) in [("payload", EventStore.Part.payload), ("response", .response)] {
      row[text: name] = (try? store.read(part, of: event)).map { String(decoding: $0, as: UTF8.self) }
    }
    return row
  }
}

public struct EventListing: Sendable {
  /// The newest first.
  public let events: [JSONValue]
  /// How many events match, or were changed.
  public let total: Int
  /// The names of the nodes that are down, did not respond or could not store the change.
  public let unreachable: [String]

  init(_ results: [(node: String, result: JSONValue?)], limit: Int) {
    let all: [JSONValue] = results.flatMap { $0.result?[at: "events"].elements ?? [] }
    events = Array(all.sorted { $0[text: "accepted"] ?? "" > $1[text: "accepted"] ?? "" }.prefix(limit))
    total = results.reduce(0) { $0 &+ Int($1.result?["total"]?.intValue ?? 0) }
    unreachable = results.filter { $0.result?["total"]?.intValue == nil }.map(\.node).sorted()
  }

  public var json: JSONValue { ["events": .array(events), "total": JSONValue(total), "unreachable": JSONValue(strings: unreachable)] }
}
