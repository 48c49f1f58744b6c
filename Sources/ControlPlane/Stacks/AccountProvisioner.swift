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
    for entry in plan.definition.keys { try key(entry, planIDs: planIDs, plan) }
    operation.current = nil
    for domain in plan.definition.domains { try self.domain(domain) }
  }

  /// Returns the stored resource, and creates it first if the stack has none that `fits`.
  private func ensure(
    _ name: String, in collection: String, storedUnder prefix: String, _ body: JSONValue, fits: (JSONValue) -> Bool = { _ in true }
  ) throws -> JSONValue {
    let known: JSONValue? = try operation.stack.physicalIDs[name].flatMap { try client.find("\(collection)/\($0)?includeValue=true") }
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
    operation.current = plan.resources.first { $0.logicalID == entry.name }
    let name: String = plan.definition.displayNames[entry.name] ?? "\(operation.stack.name)-\(entry.name)"
    let old: JSONValue = try ensure(entry.name, in: "/usageplans", storedUnder: RecordKey.plans, ["name": .string(name)])
    let id: String = old.string("id")
    try operation.journal.change(undo: UndoStep(.usagePlan, "/usageplans/\(id)", old: old)) {
      try client.replaceSettings(ofPlan: "/usageplans/\(id)", with: entry.record.merging(["name": .string(name)]))
    }
    return id
  }

  private func key(_ entry: StackDefinition.Key, planIDs: [String: String], _ plan: StackPlan) throws {
    operation.current = plan.resources.first { $0.logicalID == entry.name }
    let name: String = plan.definition.displayNames[entry.name] ?? "\(operation.stack.name)-\(entry.name)"
    let body: JSONValue = ["value": .string(entry.value), "enabled": .bool(entry.isEnabled), "name": .string(name)]
    let stored: JSONValue = try ensure(entry.name, in: "/apikeys", storedUnder: RecordKey.keys, body) { $0["value"] == body["value"] }
    let id: String = stored[text: "id"] ?? ""
    let changed: [String] = ["enabled", "name"].filter { stored[$0] != body[$0] }
    func patches(_ key: JSONValue) -> [JSONValue] { changed.map { StackClient.patch("replace", "/\($0)", key[at: $0].scalarText ?? "") } }
    try operation.journal.change(undo: UndoStep(.patch, "/apikeys/\(id)", old: ["patchOperations": .array(patches(stored))])) {
      try client.patch("/apikeys/\(id)", patches(body))
    }
    let plans: [String] = entry.plans.compactMap { planIDs[$0] } + entry.foreignPlans.map(StackClient.segment)
    for members in plans.map({ "/usageplans/\($0)/keys" }) {
      let membership = OwnedResource(.gateway, "\(members)/\(id)")
      if try client.find(membership.name) == nil {
        try operation.journal.create(membership) { try client.gateway("POST", members, ["keyId": .string(id), "keyType": "API_KEY"]) }
      }
      try operation.own(membership)
    }
  }

  /// A domain that exists already is shared, and only the mappings belong to the stack. A stack that declares mutual TLS for a domain
  /// which another stack has created becomes its second owner, so that the domain outlives that stack.
  private func domain(_ domain: DomainDefinition) throws {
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
    if isOwn { try operation.own(resource) }
    let present: [JSONValue] = try client.gateway("GET", path + "/apimappings?maxResults=500")[at: "items"].elements
    for mapping in domain.mappings {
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
