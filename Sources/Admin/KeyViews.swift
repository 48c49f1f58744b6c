// Parses the admin API's requests to change API keys, and formats its responses about keys.
import Proxy
import Runtime

enum KeyViews {
  static func keys(_ keys: [ShownKey], plans: [ShownPlan]) -> JSONValue {
    ["keys": .array(keys.map(key)), "usage_plans": .array(plans.map(plan))]
  }

  private static func plan(_ plan: ShownPlan) -> JSONValue {
    [
      "name": .string(plan.name), "display_name": .string(plan.displayName), "origin": .string(plan.origin),
      "apis": ChangeViews.list(plan.apis),
    ]
  }

  private static func key(_ key: ShownKey) -> JSONValue {
    .object(
      [
        JSONMember("name", .string(key.name)), JSONMember("enabled", .bool(key.isEnabled)),
        JSONMember("plans", .array(key.plans.map { .string($0) })), JSONMember("in_file", .bool(key.isInFile)),
        JSONMember("display_name", .string(key.displayName ?? key.name)), JSONMember("origin", .string(key.origin)),
        JSONMember("served_as", key.servedAs.map { .string($0) } ?? .null),
      ] + (key.value.map { [JSONMember("value", .string($0))] } ?? []))
  }

  static func changed(_ outcome: KeyOutcome) -> LocalResponse {
    switch outcome {
    case .done(let key, let receipt): ChangeViews.response(self.key(key), receipt)
    case .imported(let summary, let receipt):
      ChangeViews.response(
        ["created": JSONValue(summary.created), "updated": JSONValue(summary.updated), "unchanged": JSONValue(summary.unchanged)], receipt,
        warnings: summary.warnings)
    case .refused(let refusal): .message(refusal.status, refusal.message)
    }
  }

  struct Refusal: Error, Equatable {
    let reason: String
  }

  /// Reads what a POST asks for.
  static func change(_ path: AdminPath, _ request: LocalRequest) throws(Refusal) -> KeyChange {
    guard let body = try? JSONValue.parse(request.body), let members = body.objectValue, body.duplicateName == nil else {
      throw Refusal(reason: "The body is a JSON object such as {\"name\":\"acme\",\"plans\":[\"gold\"]}.")
    }
    let known = path == .createKey ? ["name", "plans"] : path == .changeKey ? ["name", "plans", "enabled"] : ["name"]
    if let stranger = members.first(where: { !known.contains($0.name) }) {
      throw Refusal(reason: "`\(Shown.text(stranger.name))` is unknown; \(path.rawValue) accepts \(known.joined(separator: ", ")).")
    }
    // Imported keys may have other names than created ones.
    guard let name = body["name"]?.stringValue, !name.isEmpty,
      path != .createKey || name.utf8.count <= 128 && name.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F && $0 != UInt8(ascii: "\"") })
    else { throw Refusal(reason: "`name` must be 1 to 128 visible ASCII characters.") }
    let plans = body["plans"]?.arrayValue?.compactMap(\.stringValue)
    if let given = body["plans"], plans == nil || plans?.count != given.arrayValue?.count || plans?.count ?? 0 > KeyChange.plansMax {
      throw Refusal(reason: "`plans` must be a list of at most \(KeyChange.plansMax) usage plan names.")
    }
    switch path {
    case .createKey: return .create(name: name, plans: plans ?? [])
    case .rotateKey: return .rotate(name: name)
    case .deleteKey: return .delete(name: name)
    case _:
      if let enabled = body["enabled"], enabled.boolValue == nil { throw Refusal(reason: "`enabled` must be true or false.") }
      return .change(name: name, isEnabled: body["enabled"]?.boolValue, plans: plans)
    }
  }
}
