// An operator's or a deployer's change in words, for the overview.
import APIModel
import Runtime

enum ChangeText {
  private static let titles: [AdminPath: String] = [
    .reload: "Reload", .purge: "Cache purge", .logLevel: "Log level", .drain: "Drain", .upgrade: "Upgrade", .leave: "Leave the cluster",
    .extendQuota: "Quota extended", .createKey: "API key created", .changeKey: "API key changed", .rotateKey: "API key rotated",
    .deleteKey: "API key deleted", .importKeys: "API keys imported", .flushAuthorizers: "Authorizer results dropped",
    .putIdentity: "IAM change", .deleteIdentity: "IAM deletion", .createAccessKey: "Access key created",
    .createSession: "Temporary credentials", .recover: "Records recovered", .startCapture: "Capture started",
    .stopCapture: "Capture stopped", .forgetMember: "Member forgotten", .prepareBackup: "Backup", .resume: "Triggers resumed",
  ]

  /// - Parameters:
  ///   - request: an admin path, or a call such as `lambda:CreateFunction`.
  ///   - body: JSON, which may be cut off.
  static func sentence(request: String, body: String) -> String {
    let json: JSONValue = (try? JSONValue.parse(body)) ?? .null
    let path: AdminPath? = AdminPath(rawValue: String(request.prefix { $0 != "?" }))
    let subject: String = path == nil ? json[at: "resource"].unlessEmpty.or(json[at: "path"]).stringValue ?? "" : members(json)
    let title: String = request == "SIGHUP" ? "Reload by SIGHUP" : path.flatMap { titles[$0] } ?? request
    return ["", "/"].contains(subject) ? title : "\(title): \(subject)"
  }

  /// Such as `tag shoes, soft`.
  static func members(_ json: JSONValue) -> String {
    json.members.map { member in
      switch member.value {
      case .string(let text), .number(let text): "\(member.name) \(text)"
      case .bool(false): "\(member.name) off"
      case .array: "\(member.name) \(member.value.strings.joined(separator: " and "))"
      case .bool, .object, .null: member.name
      }
    }.joined(separator: ", ")
  }
}
