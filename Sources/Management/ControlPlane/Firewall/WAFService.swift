// The API of AWS WAF (`wafv2`) for the regional scope: resources, associations, logging configurations and tags.
import APIModel
import Proxy
import Runtime

public struct WAFService: ControlService {
  private let host: any FirewallHost

  public init(host: any FirewallHost) { self.host = host }

  public func handle(_ call: ControlCall) throws -> LocalResponse {
    call.operation = ControlOperation(call, .wafv2).name
    guard WAFSchema.has(shape: call.operation + "Request") else { throw WAFService.unsupported(call) }
    let given: JSONValue = try call.jsonBody()
    let result: JSONValue = try ControlError.translatingWAF {
      let body: JSONValue
      do throws(WAFError) { body = try WAFSchema.api.normalized(given, as: call.operation + "Request") } catch {
        throw error.naming(ruleIn: given)
      }
      let input: WAFInput = WAFInput(json: body)
      guard input.scope != "CLOUDFRONT" || call.operation.hasPrefix("List") else {
        throw WAFError(path: ["Scope"], reason: "must be REGIONAL, because CloudFront is not provided here")
      }
      return try WAFCall(store: FirewallStore(call: call, host: host, records: call.store), body: body, input: input).run()
    }
    return .control(result, type: "application/x-amz-json-1.1")
  }

  static func unsupported(_ call: ControlCall) -> ControlError {
    ControlError(400, "UnknownOperationException", "The operation \(call.operation) of AWS WAF is not provided here.")
  }

  static func page(_ items: [JSONValue], as member: String, by key: String, _ input: WAFInput) throws -> JSONValue {
    // A marker has at most 256 characters, so it holds only an ARN's name and id.
    let page: KeyedPage<JSONValue>? = KeyedPage(items, after: input.marker, size: input.limit ?? 100) {
      WAFARN($0.string(key)).map { "\($0.name) \($0.id)" } ?? $0.string(key)
    }
    guard let page else { throw WAFError(path: ["NextMarker"], reason: "is not a marker of this listing") }
    var result: JSONValue = .object([JSONMember(member, .array(page.items))])
    result[text: "NextMarker"] = page.token
    return result
  }
}

/// One call, whose body has passed `WAFSchema`.
private struct WAFCall {
  let store: FirewallStore
  let body: JSONValue
  let input: WAFInput

  private var call: ControlCall { store.call }
  /// Whether the call asks for the logging configurations that another AWS service owns. There are none.
  private var hasForeignLogScope: Bool { ![nil, "CUSTOMER"].contains(input.logScope) }

  func run() throws -> JSONValue {
    for kind in WAFResource.Kind.allCases {
      switch call.operation.replacing(kind.rawValue, with: "_") {
      case "Create_": return try create(kind)
      case "Update_": return try update(kind)
      case "Put_": return try putLogging()
      case "Get_": return view(of: try store.find(kind, subject(kind)), kind)
      case "List_s": return try list(kind)
      case "Delete_":
        _ = try store.find(kind, subject(kind), toChange: true)
        try store.delete(FirewallRecord.key(kind, subject(kind).name), lockToken: input.lockToken)
        return [:]
      case _: continue
      }
    }
    switch call.operation {
    case "AssociateWebACL", "DisassociateWebACL":
      try store.associate(input.webACL, withStage: RecordKey.stage(stage().api, stage().stage))
      return [:]
    case "GetWebACLForResource": return try webACLOfStage()
    case "ListResourcesForWebACL": return ["ResourceArns": JSONValue(strings: try protectedStages())]
    case "TagResource", "UntagResource", "ListTagsForResource": return try tags()
    case _: return try WAFReports(store: store, body: body, input: input).run()
    }
  }

  // MARK: Resources

  private func subject(_ kind: WAFResource.Kind, id: String? = nil) throws -> WAFARN {
    if hasForeignLogScope { throw ControlError.waf("NonexistentItem", "Every logging configuration here has the LogScope CUSTOMER.") }
    if let text = input.arn { return try store.arn(text, of: kind == .logging ? .webACL : kind) }
    guard let name = input.name, let id = id ?? input.id else {
      throw WAFError(path: [], reason: "Give Name and Id, or ARN.")
    }
    return WAFARN(kind, name: name, id: id, region: call.scope.region, account: call.scope.account)
  }

  private func write(_ resource: WAFResource, replacing old: FirewallRecord?, _ transaction: RecordTransaction) throws -> FirewallRecord {
    var (record, warnings): (FirewallRecord, [String]) = try store.within(transaction).checked(resource, replacing: old)
    record.tags = try TagRules.firewall.apply(to: record.tags, adding: input.tags)
    call.warning = warnings.isEmpty ? nil : warnings.joined(separator: "; ")
    transaction.write(FirewallRecord.key(resource.kind, resource.name), record.json)
    return record
  }

  private func create(_ kind: WAFResource.Kind) throws -> JSONValue {
    let resource: WAFResource = try WAFResource(kind, body, spelling: .api, identity: subject(kind, id: ControlCall.randomUUID()))
    let key: String = FirewallRecord.key(kind, resource.name)
    return try call.change(key) { transaction in
      guard try transaction.bytes(key) == nil else {
        throw ControlError.waf("DuplicateItem", "The \(kind.rawValue) \(resource.name) exists already.")
      }
      return ["Summary": try write(resource, replacing: nil, transaction).summary]
    }
  }

  private func update(_ kind: WAFResource.Kind) throws -> JSONValue {
    try call.change(FirewallRecord.key(kind, subject(kind).name)) { transaction in
      let old: FirewallRecord = try store.within(transaction).find(kind, subject(kind), toChange: true)
      try FirewallStore.require(input.lockToken ?? "", of: old)
      let resource: WAFResource = try WAFResource(
        kind, body.merging(old.definition.picking(["ARN", "Capacity", "IPAddressVersion"])), spelling: .api)
      let record: FirewallRecord = try write(resource, replacing: old, transaction)
      if kind == .ruleGroup { try store.within(transaction).checkUsers(of: resource) }
      return ["NextLockToken": .string(record.lockToken)]
    }
  }

  private func putLogging() throws -> JSONValue {
    let resource: WAFResource = try WAFResource(.logging, input.logging, spelling: .api)
    let arn: WAFARN = try store.arn(resource.arn)
    return try call.change(FirewallRecord.key(.logging, arn.name)) { transaction in
      view(of: try write(resource, replacing: store.within(transaction).stored(.logging, arn), transaction), .logging)
    }
  }

  private func list(_ kind: WAFResource.Kind) throws -> JSONValue {
    let window: PageWindow = PageWindow(token: input.marker, size: input.limit ?? 100)
    let records: [FirewallRecord] = input.scope == "CLOUDFRONT" || hasForeignLogScope ? [] : try store.listed(kind, window)
    let items: [JSONValue] = records.map { kind == .logging ? view(of: $0, kind)[at: kind.rawValue] : $0.summary }
    return try WAFService.page(items, as: kind.rawValue + "s", by: kind == .logging ? "ResourceArn" : "ARN", input)
  }

  /// The response to a Get call.
  private func view(of record: FirewallRecord, _ kind: WAFResource.Kind) -> JSONValue {
    let namespace: String = "awswaf:\(call.scope.account):\(kind.rawValue.lowercased()):\(record.name):"
    let labels: Set<String> = Set(record.rules.flatMap(\.labels))
    let available: JSONValue = .array(labels.sorted().map { ["Name": .string(namespace + $0)] })
    let defaults: JSONValue =
      switch kind {
      case .ipSet: ["Description": ""]
      case .patternSet: ["Description": "", "RegularExpressionList": []]
      case .ruleGroup: ["Description": "", "Rules": [], "LabelNamespace": .string(namespace), "AvailableLabels": available]
      case .webACL:
        [
          "Description": "", "Rules": [], "LabelNamespace": .string(namespace), "Capacity": JSONValue(record.capacity),
          "ManagedByFirewallManager": false,
        ]
      case .logging: ["ManagedByFirewallManager": false, "LogType": "WAF_LOGS", "LogScope": "CUSTOMER"]
      }
    var result: JSONValue = .object([JSONMember(kind.rawValue, defaults.merging(record.definition))])
    result[text: "LockToken"] = kind == .logging ? nil : record.lockToken
    return result
  }

  private func tags() throws -> JSONValue {
    let arn: WAFARN = try store.arn(input.arn ?? "", of: nil)
    guard call.operation != "ListTagsForResource" else {
      let page: JSONValue = try WAFService.page(store.find(arn.kind, arn).tags.elements, as: "TagList", by: "Key", input)
      return page.picking(["NextMarker"]).merging([
        "TagInfoForResource": ["ResourceARN": .string(arn.text), "TagList": page[at: "TagList"]]
      ])
    }
    let key: String = FirewallRecord.key(arn.kind, arn.name)
    return try call.change(key) { transaction in
      var record: FirewallRecord = try store.within(transaction).find(arn.kind, arn, toChange: true)
      record.tags = try TagRules.firewall.apply(to: record.tags, adding: input.tags, removing: input.tagKeys)
      transaction.write(key, record.json)
      return [:]
    }
  }

  // MARK: Associations

  private func stage() throws -> (api: String, stage: String) {
    guard let stage = WAFARN.stage(in: input.arn ?? "") else {
      throw WAFError(path: ["ResourceArn"], reason: "must be a stage: arn:aws:apigateway:REGION::/restapis/API/stages/NAME")
    }
    return stage
  }

  private var configuredStages: [(api: String, stage: String, webACL: String)] {
    store.host.configuredStages.filter { !call.deployer.isScoped || call.store.recordGuard?.grants(api: $0.api) == true }
  }

  private func webACLOfStage() throws -> JSONValue {
    let (api, name): (String, String) = try stage()
    let record: StageRecord? = try call.store.read(RecordKey.stage(api, name), as: StageRecord.self)
    guard record != nil || store.host.catalog.read({ $0.sites.apis[api]?.origin.isConfigured }) == true else {
      throw ControlError.waf("NonexistentItem", "The stage \(Shown.text(name)) of the API \(Shown.text(api)) does not exist.")
    }
    guard let arn = record?.webACL ?? configuredStages.first(where: { $0.api == api && $0.stage == name })?.webACL else {
      return [:]
    }
    return view(of: try store.find(.webACL, store.arn(arn)), .webACL).omitting(["LockToken"])
  }

  private func protectedStages() throws -> [String] {
    let arn: String = try store.find(.webACL, store.arn(input.webACL ?? "")).arn
    // As at AWS, the type defaults to load balancers.
    guard input.resourceType == "API_GATEWAY" else { return [] }
    var paths: [String] = configuredStages.filter { $0.webACL == arn }.map { "restapis/\($0.api)/stages/\($0.stage)" }
    for key in call.store.keys(prefix: RecordKey.stages) {
      guard let stage = try call.store.read(key, as: StageRecord.self), stage.webACL == arn else { continue }
      let collection: String = stage.flavour == .rest ? "restapis" : "apis"
      paths.append("\(collection)/\(key.split(separator: "/")[1])/stages/\(stage.name)")
    }
    return paths.map { "arn:aws:apigateway:\(call.clientRegion)::/\($0)" }
  }
}
