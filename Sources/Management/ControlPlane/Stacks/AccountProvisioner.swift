// Creates and updates a stack's usage plans, API keys and domains.
import APIModel
import CloudFormation
import Runtime

struct AccountProvisioner {
  let operation: StackOperation

  private var client: StackClient { operation.client }

  func apply(_ plan: StackPlan) throws {
    var planIDs: [String: String] = [:]
    for entry in plan.definition.plans { planIDs[entry.name] = try usagePlan(entry, plan) }
    var keyIDs: [String: String] = [:]
    for entry in plan.definition.keys { keyIDs[entry.name] = try key(entry, plan) }
    for link in plan.definition.outline.memberships {
      operation.current = plan[link.logicalID]
      try add(key: keyIDs[link.key] ?? link.key, isOwn: keyIDs[link.key] != nil, toPlan: planIDs[link.plan] ?? link.plan)
    }
    for domain in plan.definition.domains { try self.domain(domain, plan) }
  }

  /// Returns the stored resource, and creates it first if the stack has none that `fits`.
  private func ensure(
    _ name: String, in collection: String, storedUnder prefix: String, _ body: JSONValue, fits: (JSONValue) -> Bool = { _ in true }
  ) throws -> JSONValue {
    let earlier: OwnedResource = OwnedResource(.gateway, "\(collection)/\(operation.stack.physicalIDs[name] ?? "")")
    let known: JSONValue? = operation.stack.owned.contains(earlier) ? try client.find(earlier.name + "?includeValue=true") : .none
    if known.map(fits) != true {
      try operation.journal.create(under: prefix) {
        try client.gateway("POST", collection, body)
      } note: { stack, record in
        stack.physicalIDs[name] = record.string("id")
        stack.add(OwnedResource(.gateway, "\(collection)/\(record.string("id"))"))
      }
    }
    let path: String = "\(collection)/\(operation.stack.physicalIDs[name] ?? "")"
    try operation.own(OwnedResource(.gateway, path))
    return try client.gateway("GET", path)
  }

  private func usagePlan(_ entry: PlanProperties, _ plan: StackPlan) throws -> String {
    operation.current = plan.definition.outline.accountOwners[entry.name].flatMap { plan[$0] }
    let name: String = plan.definition.displayNames[entry.name] ?? "\(operation.stack.name)-\(entry.name)"
    let old: JSONValue = try ensure(entry.name, in: "/usageplans", storedUnder: RecordKey.plans, ["name": .string(name)])
    let id: String = old.string("id")
    try operation.journal.change(undo: UndoStep(.usagePlan, "/usageplans/\(id)", old: old)) {
      try client.replaceSettings(ofPlan: "/usageplans/\(id)", with: entry.record.merging(["name": .string(name)]))
    }
    return id
  }

  private func key(_ entry: StackDefinition.Key, _ plan: StackPlan) throws -> String {
    operation.current = plan.definition.outline.accountOwners[entry.name].flatMap { plan[$0] }
    let name: String = plan.definition.displayNames[entry.name] ?? "\(operation.stack.name)-\(entry.name)"
    let isEnabled: Bool = try entry.isEnabled && !isRevoked(entry, plan)
    if isEnabled != entry.isEnabled { operation.warn("the API key was disabled or deleted outside the stack, so it is disabled") }
    let body: JSONValue = ["value": .string(entry.value), "enabled": .bool(isEnabled), "name": .string(name)]
    let stored: JSONValue = try ensure(entry.name, in: "/apikeys", storedUnder: RecordKey.keys, body) { $0["value"] == body["value"] }
    let id: String = stored[text: "id"] ?? ""
    let changed: [String] = ["enabled", "name"].filter { stored[$0] != body[$0] }
    func patches(_ key: JSONValue) -> [JSONValue] { changed.map { StackClient.patch("replace", "/\($0)", key[at: $0].scalarText ?? "") } }
    try operation.journal.change(undo: UndoStep(.patch, "/apikeys/\(id)", old: ["patchOperations": .array(patches(stored))])) {
      try client.patch("/apikeys/\(id)", patches(body))
    }
    return id
  }

  /// Whether the key was disabled or deleted by hand, and the template says nothing new about it. SAM's keys have no settings.
  private func isRevoked(_ entry: StackDefinition.Key, _ plan: StackPlan) throws -> Bool {
    guard let id = operation.before.physicalIDs[entry.name], let owner = operation.current,
      operation.before.owned.contains(OwnedResource(.gateway, "/apikeys/\(id)"))
    else { return false }
    // The id of a deleted key changes during the operation, which is no change of the template.
    var earlier: StackPlan.Resource = owner
    earlier.physicalID = id
    if owner.type == "AWS::ApiGateway::ApiKey", operation.hasChanged(earlier, in: plan) { return false }
    return try client.find("/apikeys/\(id)")?.isTrue("enabled") != true
  }

  /// If another's key is in the plan already, the call fails. The stack would otherwise remove a membership that it has not created.
  private func add(key: String, isOwn: Bool, toPlan plan: String) throws {
    let members: String = "/usageplans/\(StackClient.segment(plan))/keys"
    let membership: OwnedResource = OwnedResource(.gateway, "\(members)/\(StackClient.segment(key))")
    let isAdoptable: Bool = isOwn || operation.stack.owned.contains { [membership.name, "/usageplans/\(plan)"].contains($0.name) }
    if try !isAdoptable || client.find(membership.name) == nil {
      try operation.journal.create(membership) { try client.gateway("POST", members, ["keyId": .string(key), "keyType": "API_KEY"]) }
    }
    try operation.own(membership)
  }

  /// A domain that exists already is shared, and only the mappings belong to the stack. A stack that declares mutual TLS for a domain
  /// which another stack has created becomes its second owner, so that the domain outlives that stack.
  private func domain(_ domain: DomainDefinition, _ plan: StackPlan) throws {
    operation.current = plan.definition.outline.domainOwners[domain.name].flatMap { plan[$0] }
    let path: String = "/v2/domainnames/\(StackClient.segment(domain.name))"
    let (stored, resource): (JSONValue?, OwnedResource) = (try client.find(path), OwnedResource(.gateway, path))
    var isOwn: Bool = stored == nil || operation.stack.owned.contains(resource)
    var settings: JSONValue = ["domainName": .string(domain.name)]
    settings[at: "mutualTlsAuthentication"][text: "truststoreUri"] = domain.trustStore
    if stored == nil { try operation.journal.create(resource) { try client.gateway("POST", "/v2/domainnames", settings) } }
    if let stored, let wanted = domain.trustStore {
      let owners: Int = try resource.ownerCount(client)
      guard isOwn || owners == 0 || stored[at: "mutualTlsAuthentication"][text: "truststoreUri"] ?? wanted == wanted else {
        throw ControlError.conflict("Another stack declares the domain \(domain.name) with another trust store.")
      }
      try client.gateway("PATCH", path, settings)
      isOwn = isOwn || owners > 0
    }
    if isOwn, domain.trustStore == nil, stored?[at: "mutualTlsAuthentication"][text: "truststoreUri"] != nil {
      operation.warn("the domain \(domain.name) keeps its mutual TLS, which only UpdateDomainName can remove")
    }
    if isOwn { try operation.own(resource) }
    let present: [JSONValue] = try client.gateway("GET", path + "/apimappings?maxResults=500")[at: "items"].elements
    for mapping in domain.mappings {
      operation.current = plan.definition.outline.domainOwners[domain.name + "/" + mapping.path].flatMap { plan[$0] }
      let (key, target): (String, StageReference) = (mapping.path, mapping.target)
      let body: JSONValue = ["apiId": .string(target.api), "stage": .string(target.stage ?? ""), "apiMappingKey": .string(key)]
      let owned: (JSONValue) -> OwnedResource = { OwnedResource(.gateway, "\(path)/apimappings/\($0[text: "apiMappingId"] ?? "")") }
      guard let old = present.first(where: { $0[text: "apiMappingKey"] ?? "" == key && operation.stack.owned.contains(owned($0)) }) else {
        var created: JSONValue = .null
        try operation.journal.create(under: RecordKey.domains) {
          created = try client.gateway("POST", path + "/apimappings", body)
        } note: { stack, record in
          // A new mapping is appended.
          if let added = record[at: "_mappings"].members.last { stack.add(OwnedResource(.gateway, "\(path)/apimappings/\(added.name)")) }
        }
        try operation.own(owned(created))
        continue
      }
      try operation.journal.change(undo: UndoStep(.patch, owned(old).name, old: old.picking(["apiId", "stage"]))) {
        try client.gateway("PATCH", owned(old).name, body)
      }
      try operation.own(owned(old))
    }
  }
}
