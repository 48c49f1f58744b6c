// The schemas and limits of the admin API's requests that change IAM users, roles, policies and access keys.
import Runtime

public enum IdentityRequests {
  public static let policiesMax: Int = 20
  public static let tagsMax: Int = 50
  public static let sessionSecondsMax: Int64 = 43_200
  static let nameSchema: JSONValue = ["type": "string", "pattern": "^[A-Za-z0-9_.-]{1,64}$"]

  /// The members that a request may have, for each thing that it can be about. The first member names the thing.
  public static func forms(of path: AdminPath) -> [[JSONMember]] {
    let (user, role): (JSONMember, JSONMember) = (JSONMember("user", nameSchema), JSONMember("role", nameSchema))
    let policy: JSONMember = JSONMember("policy", nameSchema)
    let settings: [JSONMember] = [
      JSONMember("policies", ["type": "array", "items": nameSchema, "maxItems": JSONValue(policiesMax)]),
      JSONMember("account", nameSchema),
      JSONMember(
        "tags",
        [
          "type": "object", "additionalProperties": ["type": "string", "maxLength": 256],
          "maxProperties": JSONValue(tagsMax),
        ]),
    ]
    let seconds: JSONMember = JSONMember(
      "seconds", ["type": "integer", "minimum": 1, "maximum": JSONValue(sessionSecondsMax)])
    switch path {
    case .putIdentity: return [[user] + settings, [role] + settings, [policy, JSONMember("document", ["type": "object"])]]
    case .deleteIdentity: return [[user, JSONMember("access_key", nameSchema)], [role], [policy]]
    case .createAccessKey: return [[user]]
    case _: return [[role, JSONMember("session", nameSchema), seconds], [user, seconds]]
    }
  }

  static func schema(of path: AdminPath) -> JSONValue {
    let forms: [JSONValue] = forms(of: path).map { members in
      let required: [JSONValue] = members.filter { $0 == members[0] || $0.name == "document" }.map { .string($0.name) }
      return ["type": "object", "properties": .object(members), "required": .array(required), "additionalProperties": false]
    }
    return ["oneOf": .array(forms)]
  }
}
