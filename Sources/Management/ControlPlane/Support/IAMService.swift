// IAM: the execution roles that deployment tools create for functions.
import APIModel
import Proxy
import Runtime

/// A role's policies decide what its functions may call on the gateway, and its trust policy who may assume it.
public struct IAMService: ControlService {
  public static let prefix: String = "role/"
  private static let rolesMax: Int = 5_000
  private static let policiesMax: Int = 20

  public init() {}

  public func handle(_ call: ControlCall) throws -> LocalResponse {
    let query = QueryCall(call)
    switch query.action {
    case "CreateRole": return query.response(["Role": try create(query, call)])
    case "ListRoles":
      let roles: [JSONValue] = try call.store.records(in: IAMService.prefix, query.window) {
        RoleRecord(json: $0).path.hasPrefix(query["PathPrefix"] ?? "")
      }
      return query.response(try query.page(roles.map(RoleRecord.init(json:)).map(view), as: "Roles", by: "RoleName"))
    case "GetRole", "GetRolePolicy", "ListRolePolicies", "ListAttachedRolePolicies", "ListInstanceProfilesForRole", "ListRoleTags":
      return query.response(try read(query, role(query, call.store)))
    case "DeleteRole", "PutRolePolicy", "DeleteRolePolicy", "AttachRolePolicy", "DetachRolePolicy", "UpdateAssumeRolePolicy", "UpdateRole",
      "UpdateRoleDescription", "TagRole", "UntagRole":
      let key: String = IAMService.prefix + (try query.required("RoleName"))
      try call.change(key) { transaction in
        if let changed = try change(query, role(query, transaction), transaction) {
          transaction.write(key, changed.json)
          if query.action == "AttachRolePolicy", let arn = query["PolicyArn"], changed.managed[arn] == nil,
            !arn.hasPrefix(ManagedPolicy.publishedPrefix)
          {
            call.warning = "no deployer has created \(Shown.text(arn)); it has no effect unless the operator has a policy of that name"
          }
        } else {
          transaction.delete(key)
        }
      }
      return query.response(query.action == "UpdateRoleDescription" ? ["Role": view(try role(query, call.store))] : [:])
    case _: return query.response(try ManagedPolicyCalls(call: call, query: query).result())
    }
  }

  /// The record of a new role.
  static func record(name: String, path: String = "/", trust: String, scope: AccountScope, time: WallTime) -> RoleRecord {
    RoleRecord(
      name: name, path: path, arn: "arn:aws:iam::\(scope.account):role\(path)\(name)", id: "AROA" + ControlCall.randomID(17).uppercased(),
      creationTime: time.rfc3339, trust: trust)
  }

  /// A stored role with the statements that can concern `execute-api` or function URLs. The others are about other services.
  public static func executionRole(_ json: JSONValue, policies: RecordStore?) -> ExecutionRole {
    let record: RoleRecord = RoleRecord(json: json)
    var role = ExecutionRole(name: record.name)
    role.managedPolicies = record.attached.filter { record.managed[$0] == nil }.map(policyName)
    let texts: [String] = record.inline.map(\.value) + ManagedPolicy.documents(of: record, in: policies)
    role.documents = texts.compactMap { text in
      guard let document = try? JSONValue.parse(text) else { return nil }
      let relevant: [JSONValue] = IAMDocument(json: document).statements.filter { given in
        let statement: IAMDocument.Statement = IAMDocument.Statement(json: given)
        return statement.hasNotAction
          || (statement.actions ?? []).map { $0.lowercased() }.contains {
            $0.hasPrefix("execute-api:") || $0.prefix { $0 != ":" }.contains("*") || FunctionURL.concernsURL(action: $0)
              || $0.hasPrefix("lambda:") && $0.contains(where: "*?".contains)
          }
      }
      return relevant.isEmpty ? nil : document.merging(["Statement": .array(relevant)]).text()
    }
    return role
  }

  static func policyName(_ arn: String) -> String { String(arn.split(separator: "/").last ?? "") }

  private func role(_ query: QueryCall, _ reader: any RecordReader) throws -> RoleRecord {
    let name: String = try query.required("RoleName")
    guard let role = try reader.read(IAMService.prefix + name, as: RoleRecord.self) else {
      throw missing("The role with name \(name) cannot be found.")
    }
    return role
  }

  private func missing(_ message: String) -> ControlError { ControlError(404, "NoSuchEntity", message) }

  private func view(_ role: RoleRecord) -> JSONValue {
    role.json.omitting(["inline", "attached", "managed"]).merging([
      "AssumeRolePolicyDocument": QueryCall.encoded(policy: role.trust)
    ])
  }

  private func create(_ query: QueryCall, _ call: ControlCall) throws -> JSONValue {
    let name: String = try query.required("RoleName")
    guard name.isResourceName(length: 64, punctuation: "+=,.@_-") else {
      throw ControlError.validation("A role's name has 1 to 64 letters, digits and characters of +=,.@_-.")
    }
    let path: String = query["Path"] ?? "/"
    guard path.hasPrefix("/"), path.hasSuffix("/") else { throw ControlError.validation("Path must begin and end with /.") }
    let trust: String = try query.policyDocument("AssumeRolePolicyDocument")
    var role: RoleRecord = IAMService.record(name: name, path: path, trust: trust, scope: call.scope, time: call.time)
    role.description = query["Description"]
    role.tags = try query.tags(from: .null)
    if let seconds = try sessionSeconds(query) { role.sessionSeconds = seconds }
    guard query["PermissionsBoundary"] == nil else {
      throw ControlError.validation("Permissions boundaries are not enforced here; remove it.")
    }
    try call.change(IAMService.prefix + name) { transaction in
      guard try transaction.read(IAMService.prefix + name) == nil else {
        throw ControlError(409, "EntityAlreadyExists", "Role with name \(name) already exists.")
      }
      guard call.store.keys(prefix: IAMService.prefix).count < IAMService.rolesMax else {
        throw ControlError(409, "LimitExceeded", "There are at most \(IAMService.rolesMax) roles.")
      }
      transaction.write(IAMService.prefix + name, role.json)
    }
    return view(role)
  }

  private func sessionSeconds(_ query: QueryCall) throws -> Int? {
    guard let text = query["MaxSessionDuration"] else { return nil }
    guard let seconds = Int(text), (3_600...43_200).contains(seconds) else {
      throw ControlError.validation("MaxSessionDuration must be from 3600 to 43200 seconds.")
    }
    return seconds
  }

  private func read(_ query: QueryCall, _ role: RoleRecord) throws -> JSONValue {
    switch query.action {
    case "GetRole": return ["Role": view(role)]
    case "GetRolePolicy":
      let name: String = try query.required("PolicyName")
      guard let text = role.inline[name] else { throw missing("The role policy with name \(name) cannot be found.") }
      return ["RoleName": role.name.json, "PolicyName": .string(name), "PolicyDocument": QueryCall.encoded(policy: text)]
    case "ListRolePolicies": return try query.page(role.inline.map { .string($0.name) }, as: "PolicyNames", by: nil)
    case "ListAttachedRolePolicies":
      let arns: [String] = role.attached.filter { (arn: String) -> Bool in
        let path: Substring = arn.drop { $0 != "/" }.dropLast(IAMService.policyName(arn).count)
        return path.hasPrefix(query["PathPrefix"] ?? "")
      }
      let policies: [JSONValue] = arns.map { ["PolicyName": .string(IAMService.policyName($0)), "PolicyArn": .string($0)] }
      return try query.page(policies, as: "AttachedPolicies", by: "PolicyArn")
    case "ListRoleTags": return try query.page(role.tags.elements, as: "Tags", by: "Key")
    case _: return try query.page([], as: "InstanceProfiles", by: nil)
    }
  }

  /// Returns nil to delete the role.
  private func change(_ query: QueryCall, _ stored: RoleRecord, _ transaction: RecordTransaction) throws -> RoleRecord? {
    var role: RoleRecord = stored
    switch query.action {
    case "DeleteRole":
      guard role.inline.isEmpty, role.attached.isEmpty else {
        throw ControlError(409, "DeleteConflict", "Cannot delete entity, must delete or detach its policies first.")
      }
      return nil
    case "PutRolePolicy": role.inline[try query.required("PolicyName")] = try query.policyDocument("PolicyDocument")
    case "DeleteRolePolicy":
      let name: String = try query.required("PolicyName")
      guard role.inline[name] != nil else { throw missing("The role policy with name \(name) cannot be found.") }
      role.inline[name] = nil
    case "AttachRolePolicy", "DetachRolePolicy":
      let arn: String = try query.required("PolicyArn")
      role.attached = role.attached.filter { $0 != arn } + (query.action.hasPrefix("Attach") ? [arn] : [])
      role.managed[arn] = query.action.hasPrefix("Attach") ? try ManagedPolicy.attach(arn, in: transaction) : nil
    case "UpdateAssumeRolePolicy": role.trust = try query.policyDocument("PolicyDocument")
    case "UpdateRole", "UpdateRoleDescription":
      role.description = query["Description"] ?? role.description
      if let seconds = try sessionSeconds(query) { role.sessionSeconds = seconds }
    case _: role.tags = try query.tags(from: role.tags)
    }
    guard role.inline.count + role.attached.count <= IAMService.policiesMax
    else { throw ControlError(409, "LimitExceeded", "A role has at most \(IAMService.policiesMax) policies.") }
    return role
  }
}
