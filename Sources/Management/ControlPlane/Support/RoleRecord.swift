// An IAM role as it is stored.
import APIModel
import Runtime

/// The members with capital letters are those of `GetRole`.
struct RoleRecord: JSONRecord {
  var name: String = ""
  var path: String = ""
  var arn: String = ""
  var id: String = ""
  var creationTime: String = ""
  var trust: String = ""
  var sessionSeconds: Int = 3_600
  var description: String?
  var tags: JSONValue = .null
  /// The documents by policy name.
  var inline: NamedValues<String> = [:]
  /// The ARNs of its managed policies.
  var attached: [String] = []
  /// Those of them that a deployer has created.
  var managed: NamedValues<ManagedPolicy.Attachment> = [:]
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("RoleName", &name)
    map("Path", &path)
    map("Arn", &arn)
    map("RoleId", &id)
    map("CreateDate", &creationTime)
    map("AssumeRolePolicyDocument", &trust)
    map("MaxSessionDuration", &sessionSeconds)
    map("Description", &description)
    map("Tags", &tags)
    map("inline", &inline, omitEmpty: true)
    map("attached", &attached, omitEmpty: true)
    map("managed", &managed, omitEmpty: true)
  }

  var key: String { IAMService.prefix + name }
}
