// `tidegate status --can-stop`, `recover`, `resume` and `members forget`.
import Runtime

public enum RecordCommands {
  /// - Returns: 0 if the node can be stopped safely, else 1.
  public static func canStop(configuration path: String) -> Int32 {
    guard let report = call(path, { client throws(AdminClient.Failure) in try client.get("/records") }) else { return 1 }
    let reasons: [String] = texts(report["reasons_not_to_stop"])
    print(reasons.isEmpty ? "this node can be stopped safely" : "do not stop this node: " + reasons.joined(separator: "; "))
    return reasons.isEmpty ? 0 : 1
  }

  public static func recover(configuration path: String) -> Int32 {
    guard let result = call(path, { client throws(AdminClient.Failure) in try client.post("/records/recover") }) else { return 1 }
    print("recovered: the cluster takes changes again, with the records of this node")
    if let time = result["last_change"]?["time"]?.stringValue, let node = result["last_change"]?["node"]?.stringValue {
      print("Its last change was made at \(time) through \(node). Later changes may be missing, deletions too; make them again.")
    } else {
      print("This node had no records. Whatever the other nodes had stored is missing.")
    }
    let broken: [String] = texts(result["records_without_upload"])
    if !broken.isEmpty { print("The code or content of these is missing; upload it again:") }
    for key in broken { print("  \(key.debugDescription)") }
    print("A lost node that returns joins by itself, unless it has later changes. `tidegate status` then reports it.")
    return 0
  }

  public static func resume(configuration path: String) -> Int32 {
    guard let result = call(path, { client throws(AdminClient.Failure) in try client.post("/resume") }) else { return 1 }
    print(result["was_paused"]?.boolValue == true ? "resumed: triggers and schedules run again" : "triggers and schedules already run")
    return 0
  }

  public static func forget(member name: String, configuration path: String) -> Int32 {
    let body: JSONValue = ["name": .string(name)]
    guard case .some = call(path, { client throws(AdminClient.Failure) in try client.post("/members/forget", json: body.text()) }) else {
      return 1
    }
    print("forgot \(name). If cluster.seeds has its address, remove it there too.")
    return 0
  }

  private static func texts(_ list: JSONValue?) -> [String] { list?.arrayValue?.compactMap(\.stringValue) ?? [] }

  /// Nil after printing why the request failed.
  static func call(_ path: String, _ send: (AdminClient) throws(AdminClient.Failure) -> AdminClient.Answer) -> JSONValue? {
    guard let (configuration, _) = NodeCommands.load(path) else { return nil }
    do throws(AdminClient.Failure) {
      let response: AdminClient.Answer = try send(AdminClient(configuration, timeoutSeconds: 120))
      let body: JSONValue? = try? JSONValue.parse(response.body)
      if response.status == 200, let body { return body }
      NodeCommands.complain("refused (\(response.status)): \(body?["message"]?.stringValue ?? response.body)")
    } catch { NodeCommands.complain(error.description) }
    return Optional<JSONValue>.none
  }
}
