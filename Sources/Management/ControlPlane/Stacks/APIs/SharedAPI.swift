// Edits an API that several stacks contribute to. Each edit is one transaction.
import Runtime

/// The API's record lists the parts of each stack that does not own it. They are added again after every edit, with the checks of the
/// management API. So an edit fails if it takes another stack's route, or removes a parent or an authorizer that such a route needs.
struct SharedAPI {
  /// In the owner's document: the parts whose ids other stacks may know.
  static let partsExtension: String = "x-tidegate-shared-parts"
  private static let additionsMember: String = "_additions"

  let client: StackClient
  /// The API's path in the management API. For an import, with its query.
  let target: String
  /// If true, the caller deploys the stages that have `autoDeploy` later.
  var defersDeployment: Bool = false

  static func parts(ofStack name: String, in record: JSONValue) -> JSONValue { record[at: additionsMember][at: name] }

  /// Replaces what the owner has defined. Returns the importer's warnings.
  func replace(document: JSONValue) throws -> [String] {
    var warnings: [String] = []
    try client.gateway("PUT", target, document: document.omitting([SharedAPI.partsExtension])) { request in
      request.defersAutoDeploy = defersDeployment
      let additions: JSONValue = request.draft[at: SharedAPI.additionsMember]
      warnings = try request.perform(request.isV2 ? "ReimportApi" : "PutRestApi", [:], [:])[at: "warnings"].strings
      try SharedAPI.publish(SharedAPI.ordered(["": document[at: SharedAPI.partsExtension]], request).map(\.part), in: request)
      try SharedAPI.add(additions, to: request)
    }
    return warnings
  }

  /// - Parameter parts: null removes them.
  func replace(partsOfStack name: String, with parts: JSONValue) throws {
    try client.gateway("PATCH", target) { request in
      try request.requireAPI()
      request.defersAutoDeploy = defersDeployment
      var additions: JSONValue = request.draft[at: SharedAPI.additionsMember]
      guard additions[at: name] != parts else { return }
      let before: JSONValue = request.draft
      for (_, part) in SharedAPI.ordered(additions, request).reversed() { request.draft[path: part.location[...]] = .null }
      // Of two equal routes, the later one is reported.
      additions[at: name] = .null
      additions[at: name] = parts
      try SharedAPI.add(additions.unlessEmpty, to: request)
      try SharedAPI.keepUnlisted(of: before, in: request)
    }
  }

  private static func add(_ additions: JSONValue, to request: GatewayRequest) throws {
    request.draft[at: additionsMember] = additions
    for (stack, part) in ordered(additions, request) {
      do { try part.add(to: request) } catch let error as ControlError where !error.isTransient {
        let owner: String = request.call.deployer.isInScope(stack) ? "the stack \(stack)" : "another stack"
        throw ControlError.badRequest("\(part.logicalID) of \(owner) does not fit the API \(request.apiID): \(error.message)")
      }
    }
  }

  /// By kind, and each resource after its parent.
  private static func ordered(_ additions: JSONValue, _ request: GatewayRequest) -> [(stack: String, part: APIPart)] {
    let all: [(stack: String, part: APIPart)] = additions.members.flatMap { stack in
      stack.value.elements.compactMap { APIPart(json: $0) }.map { (stack.name, $0.resolvingRoot(of: request)) }
    }
    let parents: [String: String] = Dictionary(all.map { ($0.part.id, $0.part.input.string("parentId")) }) { $1 }
    let depths: [String: Int] = parents.mapValues { Array(sequence(first: $0) { parents[$0] }.prefix(parents.count)).count }
    return APIPart.Kind.allCases.flatMap { kind in
      all.filter { $0.part.kind == kind }.sorted { depths[$0.part.id, default: 0] < depths[$1.part.id, default: 0] }
    }
  }

  /// Management calls may have added to a stack's parts. Their methods are kept, and what they refer to cannot be removed.
  private static func keepUnlisted(of before: JSONValue, in request: GatewayRequest) throws {
    var unlisted: JSONValue = before
    let listed: [APIPart] = ordered(before[at: additionsMember], request).map(\.part)
    for part in listed where part.kind == .method { unlisted[path: part.location[...]] = .null }
    for part in listed {
      let (old, new): (JSONValue, JSONValue) = (unlisted[path: part.location[...]], request.draft[path: part.location[...]])
      guard [.resource, .authorizer, .validator, .integration].contains(part.kind), !old.isNull else { continue }
      let methods: JSONValue = old[at: "resourceMethods"].unlessEmpty
      if !new.isNull, !methods.isNull {
        request.draft[path: part.location[...]][at: "resourceMethods"] = methods.merging(new[at: "resourceMethods"])
      }
      guard new.isNull || new["path"] != old["path"] else { continue }
      let users: [JSONValue] = request.parts("_resources") + request.parts("_routes") + request.allMethods.map(\.method)
      let isOrphaning: Bool = users.contains { user in
        references.contains { user.string($0).hasSuffix(part.id) }
          && (new.isNull || !user.string("path").hasPrefix(new.string("path") + "/"))
      }
      if isOrphaning || new.isNull && !methods.isNull {
        throw ControlError.conflict("\(part.logicalID) is used by a part of the API \(request.apiID) that no stack has added.")
      }
    }
  }

  private static let references: [String] = ["parentId", "authorizerId", "requestValidatorId", "target"]

  /// An import has made its own ids, and has left out what no route uses.
  private static func publish(_ parts: [APIPart], in request: GatewayRequest) throws {
    for part in parts {
      guard let imported = importedID(of: part, in: request) else {
        try part.add(to: request)
        continue
      }
      part.takeOver(imported, in: request)
      func renamed(_ record: JSONValue) -> JSONValue {
        var result: JSONValue = record
        for name in references where record[text: name] == imported { result[text: name] = part.id }
        if record[at: "methodIntegration"][text: "cacheNamespace"] == imported {
          result[at: "methodIntegration"][text: "cacheNamespace"] = part.id
        }
        for table in ["_resources", "resourceMethods", "_routes"] where record[table] != nil {
          result[at: table] = .object(record[at: table].members.map { JSONMember($0.name, renamed($0.value)) })
        }
        return result
      }
      request.draft = renamed(request.draft)
    }
  }

  private static func importedID(of part: APIPart, in request: GatewayRequest) -> String? {
    let wanted: JSONValue
    switch part.kind {
    case .resource: wanted = ["parentId": part.input[at: "parentId"], "pathPart": part.input[at: "pathPart"]]
    case .authorizer: wanted = ["name": part.input[at: "name"].or(.string(part.logicalID))]
    case .validator: wanted = ["name": .string(part.logicalID)]
    case .model, .gatewayResponse, .method, .integration, .integrationResponse, .route, .routeResponse: return nil
    }
    return request.draft[at: part.location[0]].members.first { stored in wanted.members.allSatisfy { stored.value[$0.name] == $0.value } }?
      .name
  }
}
