// Prints a route's plan: the same list of steps that the server runs, and the settings of each check.
import Runtime

extension RequestExplanation {
  mutating func add(planOf blueprint: RouteBlueprint, _ request: Invocation) {
    var blueprint: RouteBlueprint = blueprint
    blueprint.firewall = firewalls?.find(blueprint.stage, blueprint.operation)
    let steps = blueprint.steps(hasSharedLimits: !limits.isEmpty).all
    add("plan", .array(steps.map { .string($0.name) }), steps.map(\.name).joined(separator: ", "))
    for step in steps {
      switch step {
      case .firewall: add(firewallOf: request)
      case .accessPolicy: add("policy", blueprint.access.policies, request)
      case .authorize: add("authorize", blueprint.access.authorizers, request)
      case .apiKey:
        let source: String = blueprint.access.takesKeyFromAuthorizer ? "from the authorizer" : "in x-api-key"
        add("api key", .bool(true), "needed, \(source), with a usage plan for this API")
        guard let keyOwner, !blueprint.access.takesKeyFromAuthorizer else { break }
        add("key owner", keyOwner.value, keyOwner.text)
        let api: StageIdentity = blueprint.stage.identity
        if !keyOwner.plans.contains(where: { $0.covers([api.apiName, api.apiID], stage: blueprint.isPlain ? nil : api.stage) }) {
          add("key refused", .bool(true), "403: the key is not enabled in a plan for this stage; the rest assumes one that is")
        }
      case .throttle: add(limitsOf: blueprint.admission)
      case .validate: if let validator = blueprint.operation?.validator { add(validator, hasBody: !request.body.isEmpty) }
      // These have no settings, or are shown with the request that they produce.
      case .routeRules, .cors, .setHeaders, .mirror, .readBody, .cache, .mapRequest, .integrate, .mapResponse, .account: break
      }
    }
  }

  private mutating func add(_ name: String, _ checks: [any AuthorizerPlan], _ request: Invocation) {
    let results = checks.map { (summary: $0.summary, details: $0.explain(request)) }
    let values: [JSONValue] = results.map { result in
      .object([JSONMember("check", .string(result.summary)), JSONMember("details", .array(result.details.map { .string($0) }))])
    }
    let texts = results.map { $0.details.isEmpty ? $0.summary : "\($0.summary): \($0.details.joined(separator: ", "))" }
    add(name, .array(values), texts.joined(separator: "; "))
  }

  private mutating func add(_ validator: RequestValidator, hasBody: Bool) {
    let required = validator.required.map { "\($0.place.rawValue) \($0.name)" }
    let models = validator.contentTypes.map { "a body of \($0)\(hasBody ? "" : " (this request has none)")" }
    let members = [
      JSONMember("parameters", .array(validator.required.map { .string($0.key) })),
      JSONMember("body", .array(validator.contentTypes.map { .string($0) })),
    ]
    add("validator", .object(members), (required + models).joined(separator: ", "))
  }
}
