// The admin API's view of users, roles and policies.
import APIModel
import Auth
import Config
import Runtime

enum IdentityViews {
  static func listing(
    _ configured: Configuration.Access, records: [IdentityRecord], roles: [ExecutionRole], directory: IdentityDirectory
  )
    -> JSONValue
  {
    let served: [String: String] = Dictionary(directory.principals.values.map { ("\($0.kind)/\($0.name)", $0.arn) }) { $1 }
    var lists: [IdentityRecord.Kind: [String: JSONValue]] = [:]
    func add(_ settings: PrincipalSettings, keys: [String], source: JSONValue) {
      let arn: String? = served["\(settings.kind)/\(settings.name)"]
      lists[settings.kind == .user ? .user : .role, default: [:]][settings.name] = [
        "name": .string(settings.name), "source": source, "enabled": .bool(arn != nil), "arn": .string(arn ?? ""),
        "policies": .array(settings.policies.map { .string($0) }), "access_keys": .array(keys.map { .string($0) }),
        "tags": .object(settings.tags.sorted(by: <).map { JSONMember($0.key, .string($0.value)) }),
      ]
    }
    func add(policy name: String, _ text: String, source: JSONValue) {
      lists[.policy, default: [:]][name] = ["name": .string(name), "source": source, "document": (try? JSONValue.parse(text)) ?? [:]]
    }
    for role in roles { add(PrincipalSettings(kind: .role, name: role.name, policies: role.managedPolicies), keys: [], source: "stack") }
    for record in records {
      if record.kind == .policy {
        add(policy: record.name, record.json["document"]?.stringValue ?? "", source: "admin")
      } else {
        add(record.settings(box: nil), keys: record.accessKeys.compactMap { $0["id"]?.stringValue }, source: "admin")
      }
    }
    for settings in configured.principals { add(settings, keys: settings.keys.map(\.keyID), source: "file") }
    for (name, text) in configured.policies { add(policy: name, text, source: "file") }
    func sorted(_ kind: IdentityRecord.Kind) -> JSONValue { .array((lists[kind] ?? [:]).sorted { $0.key < $1.key }.map(\.value)) }
    return ["users": sorted(.user), "roles": sorted(.role), "policies": sorted(.policy)]
  }
}
