// The stored form of the users, roles and policies that operators create through the admin API. Secrets are sealed.
import AWSWire
import Auth
import Config
import Gossip
import Runtime

/// One record of the replicated store, as JSON under `identity/KIND/NAME`.
struct IdentityRecord: Sendable {
  enum Kind: String, CaseIterable, Sendable { case user, role, policy }

  static let prefix: String = "identity/"
  /// Of each kind.
  static let countMax: Int = 5_000
  static let keysPerUserMax: Int = 2

  let kind: Kind
  let name: String
  var json: JSONValue

  var key: String { IdentityRecord.key(kind, name) }
  var policies: [String] { (json["policies"]?.arrayValue ?? []).compactMap(\.stringValue) }

  /// Each has `id`, `created` and `sealed`, the secret.
  var accessKeys: [JSONValue] {
    get { json["access_keys"]?.arrayValue ?? [] }
    set { json = json.setting("access_keys", .array(newValue)) }
  }

  /// Of a user or a role. Nil if release 0.2.0 has written the record.
  var created: WallTime? {
    get { json["created_ns"]?.stringValue.flatMap { UInt64($0) }.map { WallTime(nanoseconds: $0) } }
    set { json = json.setting("created_ns", newValue.map { JSONValue.string(String($0.nanoseconds)) }) }
  }

  init(_ kind: Kind, name: String, json: JSONValue) { (self.kind, self.name, self.json) = (kind, name, json) }

  init?(key: String, json: JSONValue) {
    let parts: [Substring] = key.split(separator: "/", maxSplits: 2)
    guard parts.count == 3, let kind = Kind(rawValue: String(parts[1])) else { return nil }
    self.init(kind, name: String(parts[2]), json: json)
  }

  static func key(_ kind: Kind, _ name: String) -> String { "\(prefix)\(kind.rawValue)/\(name)" }

  /// Binds the secret to its user and its id, so it cannot be moved to another.
  func sealed(_ secret: String, id: String, with box: SecretBox) -> JSONValue {
    .string(Base64Text.string(box.seal(Array(secret.utf8), context: "\(key)/\(id)")))
  }

  func opened(_ accessKey: JSONValue, with box: SecretBox) -> AWSCredentials? {
    guard let id = accessKey["id"]?.stringValue, let sealed = Base64Text.decode(accessKey["sealed"]?.stringValue ?? ""),
      let secret = box.open(sealed, context: "\(key)/\(id)")
    else { return nil }
    return AWSCredentials(keyID: id, secret: String(decoding: secret, as: UTF8.self))
  }

  func hasSecrets(underOlderKeyOf box: SecretBox) -> Bool {
    accessKeys.contains { !box.isSealedWithFirstKey(Base64Text.decode($0["sealed"]?.stringValue ?? "") ?? []) }
  }

  /// Of a user or a role. Keys that cannot be decrypted are left out.
  func settings(box: SecretBox?) -> PrincipalSettings {
    PrincipalSettings(
      kind: kind == .user ? .user : .role, name: name, account: json["account"]?.stringValue, policies: policies,
      tags: Dictionary((json["tags"]?.objectValue ?? []).map { ($0.name, $0.value.stringValue ?? "") }) { $1 },
      keys: box.map { box in accessKeys.compactMap { opened($0, with: box) } } ?? [])
  }
}
