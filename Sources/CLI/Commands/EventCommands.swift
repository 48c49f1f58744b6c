// `tidegate events` and `tidegate schedules`.
import APIModel
import Runtime

public enum EventCommands {
  /// - Parameter filter: the parameters of `GET /events`.
  public static func list(_ filter: [String: String?], configuration path: String, json: Bool) -> Int32 {
    let query: String = filter.compactMap { name, value in value.map { "\(name)=\(PercentEncoding.encoded($0.utf8))" } }.joined(
      separator: "&")
    guard let result = RecordCommands.call(path, { client throws(AdminClient.Failure) in try client.get("/events?" + query) }) else {
      return 1
    }
    let (events, total): ([JSONValue], Int) = (result[at: "events"].elements, Int(result["total"]?.intValue ?? 0))
    if json {
      print(result.text())
    } else if filter["id", default: nil] != nil {
      for member in events.flatMap(\.members) { print("\(member.name): \(cell(member.value))") }
    } else {
      printTable(
        events, ["id", "function", "state", "accepted", "attempts", "node", "condition", "error", "delivery_error"], or: "no events")
      if total > events.count { print("and \(total - events.count) older events; use --limit or --function") }
    }
    _ = reportUnreachable(result)
    return 0
  }

  /// - Returns: 1 also if a node was not reached.
  public static func change(_ filter: [String: String?], deletes: Bool, configuration path: String) -> Int32 {
    let body: JSONValue = .object(filter.compactMap { name, value in value.map { JSONMember(name, .string($0)) } })
    guard let result = post(deletes ? "/events/delete" : "/events/retry", body, path) else { return 1 }
    print("\(cell(result[at: "total"])) \(result["total"]?.intValue == 1 ? "event" : "events") \(deletes ? "deleted" : "queued again")")
    return reportUnreachable(result) ? 1 : 0
  }

  public static func schedules(configuration path: String, json: Bool) -> Int32 {
    guard let result = RecordCommands.call(path, { client throws(AdminClient.Failure) in try client.get("/schedules") }) else { return 1 }
    let columns: [String] = ["name", "function", "expression", "time_zone", "state", "last", "next", "reason"]
    if json { print(result.text()) } else { printTable(result[at: "schedules"].elements, columns, or: "no schedules") }
    return 0
  }

  public static func run(schedule: String, configuration path: String) -> Int32 {
    guard let result = post("/schedules/run", ["schedule": .string(schedule)], path) else { return 1 }
    print("queued the event \(cell(result[at: "event"])) for \(cell(result[at: "function"]))")
    return 0
  }

  private static func post(_ target: String, _ body: JSONValue, _ path: String) -> JSONValue? {
    RecordCommands.call(path) { client throws(AdminClient.Failure) in try client.post(target, json: body.text()) }
  }

  private static func reportUnreachable(_ result: JSONValue) -> Bool {
    let nodes: [String] = result[at: "unreachable"].strings
    if !nodes.isEmpty { NodeCommands.complain("the events of these nodes were not reached: \(nodes.joined(separator: ", "))") }
    return !nodes.isEmpty
  }

  /// A function's error must not control the terminal.
  static func cell(_ value: JSONValue) -> String {
    let text: String = value.isNull ? "-" : value.stringValue ?? value.text()
    return TerminalText.singleLine(text)
  }

  /// Columns without any value are left out.
  private static func printTable(_ items: [JSONValue], _ members: [String], or empty: String) {
    guard !items.isEmpty else { return print(empty) }
    let columns: [String] = members.filter { name in items.contains { $0[name] != nil } }
    let rows: [[String]] = [columns.map { $0.uppercased() }] + items.map { item in columns.map { String(cell(item[at: $0]).prefix(100)) } }
    let widths: [Int] = columns.indices.map { index in rows.map { $0[index].count }.max() ?? 0 }
    for row in rows {
      print(zip(row.dropLast(), widths).map { $0 + String(repeating: " ", count: $1 + 2 - $0.count) }.joined() + row[row.count - 1])
    }
  }
}
