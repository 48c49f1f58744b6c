// The account's settings, and VPC links. A link stands for the upstream that has the link's name.
import Runtime

enum AccountOperations {
  static let all: [GatewayOperation] = [
    .init("GetAccount", "GET /account", 200, [], account),
    .init("UpdateAccount", "PATCH /account") { request in
      var changed: JSONValue = try account(request)
      try PatchRules(fields: ["/cloudwatchRoleArn": .optionalText, "/features": .list], listsPaths: true).apply(
        try request.patches(), to: &changed)
      request.write(RecordKey.account, changed)
      return changed
    },
    .init("CreateVpcLink", "POST /vpclinks", 202) { request in
      let input: JSONValue = try request.body.input(texts: ["name", "description"], lists: ["targetArns"])
      try checkName(input)
      if input[at: "targetArns"].strings.isEmpty { throw ControlError.badRequest("At least one target ARN is required") }
      for arn in input[at: "targetArns"].strings where !arn.hasPrefix("arn:") || arn.count(where: { $0 == ":" }) < 5 {
        throw ControlError.badRequest("Invalid ARN. ARN is not well formed \(arn)")
      }
      let link: JSONValue = try create(input.merging(["status": "AVAILABLE", "statusMessage": "Your vpc link is ready for use"]), request)
      return link.omitting(["statusMessage"]).merging(["status": "PENDING"])
    },
    .init("GetVpcLinks", "GET /vpclinks", 200, [], list),
    .init("GetVpcLink", "GET /vpclinks/{link}", 200, [], get),
    .init("UpdateVpcLink", "PATCH /vpclinks/{link}") { request in
      let patches: [Patch] = try request.patches()
      var changed: JSONValue = try link(request)
      try PatchRules(fields: ["/description": .text, "/name": .text], listsPaths: true).apply(patches, to: &changed)
      return try update(changed, request)
    },
    .init("DeleteVpcLink", "DELETE /vpclinks/{link}", 202, [], delete),
    .init("CreateVpcLink", "POST /v2/vpclinks", 201) { request in
      let input: JSONValue = try request.body.input(texts: ["name"], lists: ["subnetIds", "securityGroupIds"])
      try checkName(input)
      let state: JSONValue = ["vpcLinkStatus": "AVAILABLE", "vpcLinkVersion": "V2", "createdDate": request.now, "securityGroupIds": []]
      return try create(state.merging(input), request).shownWithTags
    },
    .init("GetVpcLinks", "GET /v2/vpclinks", 200, [], list),
    .init("GetVpcLink", "GET /v2/vpclinks/{link}", 200, [], get),
    .init("UpdateVpcLink", "PATCH /v2/vpclinks/{link}") { try update(link($0).merging($0.body.input(texts: ["name"])), $0) },
    .init("DeleteVpcLink", "DELETE /v2/vpclinks/{link}", 202, [], delete),
  ]

  private static func account(_ request: GatewayRequest) throws -> JSONValue {
    try request.records.read(RecordKey.account)?.shown ?? [
      "apiKeyVersion": "4", "features": ["UsagePlans"], "throttleSettings": ["burstLimit": 5_000, "rateLimit": 10_000.0],
    ]
  }

  /// The name of each link, by its id.
  static func upstreams(_ request: GatewayRequest) throws -> [String: String] {
    let links: [JSONValue] = try [false, true].flatMap { try request.call.store.readAll(prefix: RecordKey.vpcLink("", isV2: $0)) }
    return Dictionary(links.map { ($0[text: "id"] ?? $0.string("vpcLinkId"), $0.string("name")) }) { first, _ in first }
  }

  private static func checkName(_ link: JSONValue) throws {
    if link.string("name").isEmpty { throw ControlError.badRequest("Name cannot be empty") }
  }

  private static func link(_ request: GatewayRequest) throws -> JSONValue {
    try request.record(RecordKey.vpcLink(request["link"], isV2: request.isV2), missing: "Invalid Vpc Link identifier specified")
  }

  private static func get(_ request: GatewayRequest) throws -> JSONValue { try link(request).shownWithTags }

  private static func list(_ request: GatewayRequest) throws -> JSONValue {
    try request.page(in: RecordKey.vpcLink("", isV2: request.isV2))
  }

  private static func create(_ input: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    try request.checkRoom(under: RecordKey.vpcLink("", isV2: request.isV2), .vpcLinks)
    let id: String = ControlCall.randomID(6)
    let link: JSONValue = JSONValue.object([JSONMember(request.isV2 ? "vpcLinkId" : "id", .string(id))])
      .merging(input).merging(["tags": try request.tags()])
    request.write(RecordKey.vpcLink(id, isV2: request.isV2), link)
    return link
  }

  private static func update(_ link: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    try checkName(link)
    request.write(RecordKey.vpcLink(request["link"], isV2: request.isV2), link)
    return link.shownWithTags
  }

  private static func delete(_ request: GatewayRequest) throws -> JSONValue {
    _ = try link(request)
    request.delete(RecordKey.vpcLink(request["link"], isV2: request.isV2))
    return .null
  }
}
