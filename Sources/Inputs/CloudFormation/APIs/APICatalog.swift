// All APIs of a stack, and the way from an API's id to its draft.
import APIModel
import Runtime

/// Creates the drafts of a stack's APIs and attaches the stages and protections that stand in resources of their own.
final class APICatalog {
  let stack: Stack
  private(set) var drafts: OrderedMap<APIDraft> = OrderedMap()
  /// For an uploaded template: the stages and deployments of APIs that the stack adds to. Their documents stay empty.
  private(set) var outsideDrafts: OrderedMap<APIDraft> = OrderedMap()
  private(set) var firewall: StackFirewall = StackFirewall()

  init(_ stack: Stack) {
    self.stack = stack
    let events: [String: [SAMEvent]] = SAMEvents.byAPI(in: stack, audit: PropertyAudit(stack))
    for api in stack.take("AWS::Serverless::Api", "AWS::Serverless::HttpApi") {
      // An implicit API exists only while one of its events does.
      guard api.written["Implicit"].isNull || events[api.id] != nil else { continue }
      let draft: APIDraft = SAMAPI(api, events: events[api.id] ?? []).draft
      if events[api.id] != nil { SAMImplicitStage.add(to: draft, in: stack) }
      add(draft)
    }
    for api in stack.take("AWS::Serverless::WebSocketApi") { add(WebSocketResources.draft(ofSAM: api)) }
    for api in stack.take("AWS::ApiGateway::RestApi") {
      let draft: APIDraft = APIDraft(api, kind: .rest, body: "Body", location: "BodyS3Location")
      draft.applySharedProperties()
      if !api["CloneFrom"].isNull { draft.block(stack.expansion.unenforced(api.id, at: api.origin, "CloneFrom copies an API at AWS")) }
      add(draft)
    }
    for api in stack.take("AWS::ApiGatewayV2::Api") { add(HTTPResources.draft(of: api)) }
    RESTResources(catalog: self).attach()
    HTTPResources(catalog: self).attach()
    for (_, draft) in drafts.entries { draft.inlinePathItems() }
    for part in stack.allResources where APICatalog.isPart(part) && !part.existence.isFalse { _ = ownerOrOutsideAPI(of: part) }
    attachStages()
    for (_, draft) in drafts.entries where draft.shared == nil { AddedRoutes.attach(to: draft) }
    blockUnenforcedProtections()
  }

  private func add(_ draft: APIDraft) { drafts.set(draft.id, draft) }

  /// The API that a resource belongs to, if the stack has it.
  func owner(of resource: Resource) -> APIDraft? { apiID(of: resource).text.flatMap { drafts[$0] } }

  /// Whether a resource is stored within its API.
  static func isPart(_ resource: Resource) -> Bool {
    let rest: [String?] = ["Authorizer", "GatewayResponse", "Method", "Model", "RequestValidator", "Resource"]
    let others: [String?] = ["Authorizer", "Integration", "IntegrationResponse", "Model", "Route", "RouteResponse"]
    return rest.contains(resource.type.after("AWS::ApiGateway::")) || others.contains(resource.type.after("AWS::ApiGatewayV2::"))
  }

  private func ownerOrOutsideAPI(of resource: Resource) -> APIDraft? {
    let id: Node = apiID(of: resource)
    if let draft = owner(of: resource) { return draft }
    guard stack.expansion.inputs.isUploaded else {
      // It is then reported as skipped.
      resource.isUsed = false
      return nil
    }
    guard let text = id.knownText else {
      resource.omit(unresolved: id.unresolved, "the id of its API is missing; set RestApiId or ApiId")
      return nil
    }
    let kind: APISettings.Flavour = resource.type.includes("V2::") ? .http : .rest
    let api: Resource = Resource(
      resource.localID, type: "", written: Node(.map([]), at: id.origin), properties: .null, in: resource.template)
    let draft: APIDraft = outsideDrafts[text] ?? APIDraft(api, kind: kind)
    if draft.kind != kind { resource.fail(at: id, "an API cannot have both AWS::ApiGateway and AWS::ApiGatewayV2 resources") }
    draft.id = text
    outsideDrafts.set(text, draft)
    return draft
  }

  func apiID(of resource: Resource) -> Node { resource[resource.type.includes("V2::") ? "ApiId" : "RestApiId"] }

  /// The API that a method or a route belongs to. In a file, an API outside the stack gets a draft, so that its routes are listed.
  func ownerOrForeignAPI(of route: Resource, kind: APISettings.Flavour) -> APIDraft? {
    if let draft = owner(of: route) { return draft }
    guard !stack.expansion.inputs.isUploaded else {
      RouteAuthorization.check(added: route)
      return nil
    }
    let id: Node = apiID(of: route)
    guard let text = id.text else {
      route.fail("the id of its API is missing; set RestApiId or ApiId")
      return nil
    }
    let name: String = StackDefinition.API.externalName(of: text)
    let api: Resource = Resource(name, type: "", written: Node(.map([]), at: id.origin), properties: .null, in: route.template)
    if let shared = SharedAPI(text, in: stack.expansion.inputs) {
      let draft: APIDraft = APIDraft(api, kind: shared.kind)
      draft.id = text
      draft.shared = shared
      if shared.isSwagger { draft.document = APIDocument(body: ["swagger": "2.0"], title: name, at: id.origin) }
      add(draft)
      return draft
    }
    let draft: APIDraft = APIDraft(api, kind: kind)
    if kind == .websocket { WebSocketResources.describe(draft) }
    let reason: String = "\(Shown.text(route.id)) belongs to an API that this stack does not create and whose protections are not known"
    draft.block(stack.expansion.unenforced(name, at: id.origin, reason))
    stack.expansion.demand(id.unresolved)
    drafts.set(text, draft)
    return draft
  }

  private func attachStages() {
    for stage in stack.take("AWS::ApiGateway::Stage", "AWS::ApiGatewayV2::Stage") {
      guard let draft = ownerOrOutsideAPI(of: stage) else { continue }
      stack.expansion.demand(stage.doubts)
      // A stage whose existence alone is unknown has all its settings.
      draft.block(stage.written.doubts + stage.properties.doubts + stage.flaws)
      draft.stages.append(APIDraft.Stage(name: stage.stageName, properties: StageSettings.properties(of: stage), resource: stage))
    }
    for deployment in stack.take("AWS::ApiGateway::Deployment", "AWS::ApiGatewayV2::Deployment") {
      guard let draft = ownerOrOutsideAPI(of: deployment) else { continue }
      draft.deployments.append(deployment)
      guard deployment["StageName"].text?.isEmpty == false else {
        if !deployment["DeploymentCanarySettings"].isNull { deployment.omit("DeploymentCanarySettings needs a StageName") }
        continue
      }
      if let earlier = draft.stages.first(where: { $0.name == deployment.stageName }) {
        guard !deployment["StageDescription"].isNull else { continue }
        guard earlier.resource?.type == deployment.type else {
          deployment.warn("its StageDescription has no effect, because another resource declares the stage")
          continue
        }
        draft.stages.removeAll { $0.name == earlier.name }
      }
      var properties: Node = deployment["StageDescription"].or([:])
      draft.block(deployment.properties.doubts + deployment.flaws + (properties.isMap ? properties.doubts : properties.unresolved))
      // A stage description has the settings for all methods among its own members.
      var defaults: Node = properties
      defaults["ResourcePath"] = "/*"
      defaults["HttpMethod"] = "*"
      properties["MethodSettings"] = Node([defaults] + properties["MethodSettings"].items)
      properties["StageName"] = deployment["StageName"]
      draft.stages.append(APIDraft.Stage(name: deployment.stageName, properties: properties, resource: deployment))
    }
    for (_, draft) in drafts.entries + outsideDrafts.entries { attachCanaries(to: draft) }
  }

  private func attachCanaries(to draft: APIDraft) {
    for deployment in draft.deployments where !deployment["DeploymentCanarySettings"].isNull {
      var canary: Node = deployment["DeploymentCanarySettings"]
      canary["DeploymentId"] = Node(deployment.physicalID)
      for index in draft.stages.indices where draft.stages[index].name == deployment["StageName"].text {
        draft.stages[index].properties["CanarySetting"] = canary
      }
    }
  }

  /// The APIs whose id occurs in a value.
  private func mentioned(in node: Node) -> [APIDraft] { node.json.text().words().distinct.compactMap { drafts[$0] } }

  private func blockUnenforcedProtections() {
    let expansion: Expansion = stack.expansion
    let reader: FirewallReader = FirewallReader(stack)
    for association in stack.take("AWS::WAFv2::WebACLAssociation", "AWS::WAFRegional::WebACLAssociation") {
      let target: Node = association["ResourceArn"]
      var protected: [APIDraft] = mentioned(in: target)
      // An unresolved target may be any API, unless it is an attribute of another resource.
      let isOther: Bool = target.unresolved.allSatisfy { name in
        association.template.resources[String(name.dropFirst(association.template.prefix.count).prefix { $0 != "." })] != nil
      }
      if protected.isEmpty, !isOther || !(association.written.doubts + association.properties.doubts).isEmpty {
        protected = drafts.entries.map(\.value).filter { $0.kind == .rest }
      }
      association.isUsed = false
      let doubts: [String] = reader.attach(association, to: protected)
      if protected.isEmpty { expansion.demand(doubts) }
      for draft in protected { draft.block(doubts) }
    }
    firewall = reader.result
    for (nested, doubts) in stack.absentStacks {
      expansion.demand(doubts)
      for draft in mentioned(in: nested["Parameters"]) { draft.block(doubts) }
    }
    // A part that cannot be read may protect an API in any template of the stack.
    let doubts: [String] = stack.templates.flatMap(\.doubts).distinct
    expansion.demand(doubts)
    let unconditional: Set<String> = Set(stack.allResources.filter(Stack.isNesting).flatMap(\.existence.doubts))
    for (_, draft) in drafts.entries { draft.block(doubts.filter { !unconditional.contains($0) }) }
  }
}
