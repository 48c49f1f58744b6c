// IAM's calls on managed policies and their versions.
import Runtime

struct ManagedPolicyCalls {
  private static let countMax: Int = 1_500
  private static let versionsMax: Int = 5

  let call: ControlCall
  let query: QueryCall

  func result() throws -> JSONValue {
    switch query.action {
    case "CreatePolicy": return ["Policy": try views([create()])[0]]
    case "GetPolicy": return ["Policy": try views([policy()])[0]]
    case "ListPolicies": return try list()
    case "ListPolicyTags": return try query.page(policy().json[at: "Tags"].elements, as: "Tags", by: "Key")
    case "TagPolicy", "UntagPolicy": try change { $0.json[at: "Tags"] = try query.tags(from: $0.json[at: "Tags"]) }
    case "GetPolicyVersion":
      let policy: ManagedPolicy = try policy()
      return ["PolicyVersion": view(version: try versionID(in: policy), of: policy)]
    case "ListPolicyVersions":
      let policy: ManagedPolicy = try policy()
      let versions: [JSONValue] = policy.json[at: "versions"].members.map { view(version: $0.name, of: policy).omitting(["Document"]) }
      return try query.page(versions, as: "Versions", by: "VersionId")
    case "CreatePolicyVersion": return ["PolicyVersion": try change { try addVersion(to: &$0, asDefault: query["SetAsDefault"] == "true") }]
    case "SetDefaultPolicyVersion": try change { $0.json[text: "DefaultVersionId"] = try versionID(in: $0) }
    case "DeletePolicyVersion":
      try change { policy in
        let id: String = try versionID(in: policy)
        guard id != policy.defaultVersion else {
          throw ControlError(409, "DeleteConflict", "Cannot delete the default version of a policy.")
        }
        policy.json[at: "versions"][at: id] = .null
      }
    case "ListEntitiesForPolicy":
      try checkFilters()
      let isAsked: Bool = [nil, "Role"].contains(query["EntityFilter"]) && query["PolicyUsageFilter"] != "PermissionsBoundary"
      let found: [JSONValue] = try roles(with: policy(), in: call.store).filter { isAsked && isUnderPath($0) }
      return try query.page(found.map { $0.picking(["RoleName", "RoleId"]) }, as: "PolicyRoles", by: "RoleName")
        .merging(["PolicyUsers": [], "PolicyGroups": []])
    case "DeletePolicy": try delete()
    case _: throw query.unsupported(by: "IAM")
    }
    return [:]
  }

  // MARK: reading

  private func policy() throws -> ManagedPolicy {
    let arn: String = try query.required("PolicyArn")
    guard arn.hasPrefix(ManagedPolicy.publishedPrefix) else { return try stored(in: call.store) }
    guard let policy = ManagedPolicy.published().first(where: { $0.arn == arn }) else {
      throw ControlError(404, "NoSuchEntity", "Tidegate does not have the document of \(Shown.text(arn)). Attach it by its ARN.")
    }
    return policy
  }

  private func stored(in reader: any RecordReader) throws -> ManagedPolicy {
    let arn: String = try query.required("PolicyArn")
    guard let policy = try ManagedPolicy.read(arn, in: reader) else {
      throw ControlError(404, "NoSuchEntity", "Policy \(Shown.text(arn)) was not found.")
    }
    return policy
  }

  private func versionID(in policy: ManagedPolicy) throws -> String {
    let id: String = try query.required("VersionId")
    guard policy.json[at: "versions"][id] != nil else {
      throw ControlError(404, "NoSuchEntity", "The policy has no version \(Shown.text(id)).")
    }
    return id
  }

  private func roles(with policy: ManagedPolicy, in store: RecordStore) throws -> [JSONValue] {
    try store.readAll(prefix: IAMService.prefix).filter(policy.isAttached)
  }

  private func isUnderPath(_ record: JSONValue) -> Bool { record.string("Path").hasPrefix(query["PathPrefix"] ?? "") }

  private func attachmentCounts() throws -> [String: Int] {
    guard call.deployer.isScoped else { return try call.store.indexedCounts(in: IAMService.prefix) }
    var counts: [String: Int] = [:]
    for arn in try call.store.readAll(prefix: IAMService.prefix).flatMap({ $0[at: "attached"].strings }) { counts[arn, default: 0] += 1 }
    return counts
  }

  private func views(_ policies: [ManagedPolicy]) throws -> [JSONValue] {
    let counts: [String: Int] = try attachmentCounts()
    return policies.map {
      $0.json.omitting(["versions", "published", "revision"]).merging([
        "IsAttachable": true, "AttachmentCount": JSONValue(counts[$0.arn] ?? 0),
      ])
    }
  }

  private func view(version id: String, of policy: ManagedPolicy) -> JSONValue {
    let version: JSONValue = policy.json[at: "versions"][at: id]
    return version.merging([
      "VersionId": .string(id), "IsDefaultVersion": .bool(id == policy.defaultVersion),
      "Document": QueryCall.encoded(policy: version[text: "Document"]),
    ])
  }

  private func checkFilters() throws {
    let choices: KeyValuePairs<String, [String]> = [
      "Scope": ["All", "AWS", "Local"], "PolicyUsageFilter": ["PermissionsPolicy", "PermissionsBoundary"],
      "EntityFilter": ["User", "Role", "Group", "LocalManagedPolicy", "AWSManagedPolicy"],
    ]
    for (name, values) in choices where query[name].map(values.contains) == false {
      throw ControlError.validation("\(name) must be one of \(values.joined(separator: ", ")).")
    }
  }

  private func list() throws -> JSONValue {
    try checkFilters()
    let attached: [String: Int]? = query["OnlyAttached"] == "true" ? try attachmentCounts() : nil
    let stored: [JSONValue] = try call.store.indexedRecords(in: ManagedPolicy.prefix, query.window) { policy in
      isUnderPath(policy) && (attached == nil || attached?[policy.string("Arn")] != nil)
    }
    let own: [ManagedPolicy] = query["Scope"] == "AWS" ? [] : stored.map(ManagedPolicy.init)
    let shown: [JSONValue] = try views(own + (query["Scope"] == "Local" ? [] : ManagedPolicy.published())).filter {
      isUnderPath($0) && query["PolicyUsageFilter"] != "PermissionsBoundary"
        && (query["OnlyAttached"] != "true" || $0["AttachmentCount"]?.intValue != 0)
    }
    return try query.page(shown, as: "Policies", by: "Arn")
  }

  // MARK: changing

  private func create() throws -> ManagedPolicy {
    let (name, path): (String, String) = (try query.required("PolicyName"), query["Path"] ?? "/")
    guard name.isResourceName(length: 128, punctuation: "+=,.@_-"), path.isResourceName(length: 512, punctuation: "+=,.@_-/"),
      path.hasPrefix("/"), path.hasSuffix("/")
    else {
      throw ControlError.validation("PolicyName has 1 to 128 letters, digits and characters of +=,.@_-. Path begins and ends with /.")
    }
    guard (query["Description"] ?? "").unicodeScalars.count <= 1_000 else {
      throw ControlError.validation("Description has at most 1000 characters.")
    }
    var policy: ManagedPolicy = ManagedPolicy(json: [
      "PolicyName": .string(name), "Path": .string(path), "Arn": .string("arn:aws:iam::\(call.scope.account):policy\(path)\(name)"),
      "PolicyId": .string("ANPA" + ControlCall.randomID(17).uppercased()), "CreateDate": .string(call.time.rfc3339),
    ])
    (policy.json[text: "Description"], policy.json[at: "Tags"]) = (query["Description"], try query.tags(from: .null))
    _ = try addVersion(to: &policy, asDefault: true)
    try call.change(policy.key) { transaction in
      guard try transaction.read(policy.key) == nil else {
        throw ControlError(409, "EntityAlreadyExists", "A policy called \(name) already exists.")
      }
      guard call.store.count(prefix: ManagedPolicy.prefix) < ManagedPolicyCalls.countMax else {
        throw ControlError(409, "LimitExceeded", "There are at most \(ManagedPolicyCalls.countMax) managed policies.")
      }
      transaction.write(policy.key, policy.json)
    }
    return policy
  }

  private func addVersion(to policy: inout ManagedPolicy, asDefault: Bool) throws -> JSONValue {
    guard policy.json[at: "versions"].members.count < ManagedPolicyCalls.versionsMax else {
      throw ControlError(409, "LimitExceeded", "A policy has at most \(ManagedPolicyCalls.versionsMax) versions. Delete one first.")
    }
    let (number, now): (Int64, JSONValue) = ((policy.json["published"]?.intValue ?? 0) + 1, .string(call.time.rfc3339))
    policy.json[at: "versions"][at: "v\(number)"] = ["Document": .string(try query.policyDocument("PolicyDocument")), "CreateDate": now]
    policy.json = policy.json.merging(["published": JSONValue(number), "UpdateDate": now])
    if asDefault { policy.json[text: "DefaultVersionId"] = "v\(number)" }
    return view(version: "v\(number)", of: policy).omitting(["Document"])
  }

  /// A new default version is refused if the policy is attached to a role that the deployer may not change.
  private func change<Result>(_ edit: (inout ManagedPolicy) throws -> Result) throws -> Result {
    try call.change(ManagedPolicy.key(query.required("PolicyArn"))) { transaction in
      var policy: ManagedPolicy = try stored(in: transaction)
      let before: JSONValue = policy.attachment
      let result: Result = try edit(&policy)
      transaction.write(policy.key, policy.json)
      guard policy.attachment != before else { return result }
      for key in try roles(with: policy, in: call.store.unguarded).map({ IAMService.prefix + $0.string("RoleName") }) {
        guard var role = try transaction.read(key), policy.isAttached(to: role) else { continue }
        role[at: "managed"][at: policy.arn] = policy.attachment
        transaction.write(key, role)
      }
      return result
    }
  }

  private func delete() throws {
    try call.change(ManagedPolicy.key(query.required("PolicyArn"))) { transaction in
      let policy: ManagedPolicy = try stored(in: transaction)
      guard try roles(with: policy, in: call.store.unguarded).isEmpty, policy.json[at: "versions"].members.count == 1 else {
        throw ControlError(409, "DeleteConflict", "Detach the policy from its roles and delete its other versions first.")
      }
      transaction.delete(policy.key)
    }
  }
}
