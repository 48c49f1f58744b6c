// The deployments, stages and shared parts that an uploaded template declares for one API.
import APIModel
import Runtime

/// The API may be outside the stack. A file needs no outline, because all its stages serve the current template.
public struct APIOutline: Sendable {
  public struct Stage: Sendable {
    /// The resource that declares it: a stage, a deployment with a `StageName`, or the API.
    public let logicalID: String
    public let settings: StageProperties
    /// Its `DeploymentId`, followed by the deployments whose `StageName` it is.
    public let deploymentIDs: [String]
    public let isAutomatic: Bool
    /// `CanarySetting`, evaluated.
    public let canary: JSONValue
  }

  public let id: String
  public let isREST: Bool
  /// Nil for an API outside the stack.
  public let logicalID: String?
  public let stages: [Stage]
  /// Logical ids.
  public let deployments: [String]
  /// Logical ids. For an outside API, all that the stack adds to it. Otherwise the parts whose ids the template hands to others.
  public let parts: [String]

  static func all(in catalog: APICatalog, settings: [String: [StageProperties]]) -> [APIOutline] {
    let stack: Stack = catalog.stack
    let present: [Resource] = stack.allResources.filter { !$0.existence.isFalse }
    let outputs: [Node] = stack.templates.flatMap { template in
      template.activeOutputs.map(\.value).filter { template.prefix.isEmpty || !$0["Export"].isNull }
    }
    let stored: [Node] = present.filter { $0.type == "AWS::SSM::Parameter" }.map { $0["Value"] }
    let published: Set<String> = Set(Node(outputs + stored).json.text().words())
    let parts: [String: [Resource]] = Dictionary(grouping: present.filter(APICatalog.isPart)) { catalog.apiID(of: $0).text ?? "" }
    let own: [APIOutline] = catalog.drafts.entries.map { id, draft in
      let shared: [Resource] = sharedParts(parts[id] ?? [], published: published, in: stack)
      return APIOutline(draft, logicalID: draft.logicalID, settings: settings[id] ?? [], parts: shared)
    }
    return own
      + catalog.outsideDrafts.entries.map { id, draft in
        let settings: [StageProperties] = draft.stages.isEmpty ? [] : StageSettings(draft).stages()
        stack.expansion.demand(draft.document.root.doubts)
        return APIOutline(draft, logicalID: nil, settings: settings, parts: parts[id] ?? [])
      }
  }

  /// A resource needs its parents.
  private static func sharedParts(_ parts: [Resource], published: Set<String>, in stack: Stack) -> [Resource] {
    var ids: Set<String> = []
    for part in parts where published.contains(part.physicalID) {
      guard ["::Resource", "::Authorizer", "::RequestValidator", "::Integration"].contains(where: part.type.hasSuffix) else { continue }
      // The imported authorizer is found by its name.
      if part.type.hasSuffix("::Authorizer"), let name = part["Name"].text,
        parts.count(where: { $0.type == part.type && $0["Name"].text == name }) > 1
      {
        part.fail(at: part["Name"], "another authorizer of the API has this Name")
      }
      var next: Resource? = part
      while let current = next, ids.insert(current.physicalID).inserted { next = stack.resource(current["ParentId"], ofType: part.type) }
    }
    return parts.filter { ids.contains(($0.type.hasSuffix("::IntegrationResponse") ? $0["IntegrationId"].text : nil) ?? $0.physicalID) }
  }

  private init(_ draft: APIDraft, logicalID: String?, settings: [StageProperties], parts: [Resource]) {
    (id, isREST, self.logicalID) = (draft.id, draft.kind == .rest, logicalID)
    (deployments, self.parts) = (draft.deployments.map(\.id), parts.map(\.id))
    for part in parts + draft.deployments {
      part.isUsed = true
      let names: [String] = part.properties.members.map(\.name).filter { !$0.hasSuffix("Description") }
      part.expansion.demand(part.doubts + names.flatMap { part[$0].unresolved })
    }
    stages = settings.compactMap { settings in
      guard let stage = draft.stages.last(where: { $0.name == settings.name }) else { return nil }
      let resource: Resource = stage.resource ?? draft.resource
      let generated: String = SAMGeneratedNames.link(of: draft.resource, "Deployment")
      var canary: Node = stage.properties["CanarySetting"]
      resource.expansion.demand(resource.select("DeploymentId", "AutoDeploy").unresolved + canary.unresolved)
      if canary["DeploymentId"].text == generated { canary["DeploymentId"] = .null }
      let naming: [Resource] = draft.deployments.filter { $0["StageName"].text == stage.name && $0["DeploymentCanarySettings"].isNull }
      return Stage(
        logicalID: resource.id, settings: settings,
        deploymentIDs: [resource["DeploymentId"].knownText].compactMap { $0 == generated ? nil : $0 } + naming.map(\.physicalID),
        isAutomatic: stage.resource == nil ? draft.kind == .http : draft.kind != .rest && resource["AutoDeploy"].flag == true,
        canary: canary.json)
    }
  }
}
