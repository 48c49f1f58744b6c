// The condition keys that policies may use (IAM user guide, "AWS global condition context keys"), and their values in a request.
import Runtime

enum ConditionKey: Sendable, Equatable {
  case sourceIP, vpcSourceIP, sourceVPC, sourceVPCEndpoint, secureTransport, userAgent, referer, currentTime, epochTime
  case requestedRegion, resourceAccount
  case principalARN, principalAccount, principalOrganization, principalType, userID, userName, tokenIssueTime
  case functionURLAuthType, isViaFunctionURL
  case principalTag(String)
  /// False for a signed request, because no caller here is an AWS service.
  case isService
  /// A key that AWS sets only in situations that do not occur here: calls by services, federation and multi-factor authentication.
  case absent

  private static let known: [(name: String, key: ConditionKey)] = [
    ("aws:SourceIp", .sourceIP), ("aws:VpcSourceIp", .vpcSourceIP), ("aws:SourceVpc", .sourceVPC), ("aws:SourceVpce", .sourceVPCEndpoint),
    ("aws:SecureTransport", .secureTransport), ("aws:UserAgent", .userAgent), ("aws:Referer", .referer), ("aws:CurrentTime", .currentTime),
    ("aws:EpochTime", .epochTime), ("aws:RequestedRegion", .requestedRegion), ("aws:ResourceAccount", .resourceAccount),
    ("aws:PrincipalArn", .principalARN), ("aws:PrincipalAccount", .principalAccount), ("aws:PrincipalOrgID", .principalOrganization),
    ("aws:PrincipalType", .principalType), ("aws:userid", .userID), ("aws:username", .userName), ("aws:TokenIssueTime", .tokenIssueTime),
    ("aws:PrincipalIsAWSService", .isService), ("aws:ViaAWSService", .isService), ("aws:SourceArn", .absent),
    ("aws:SourceAccount", .absent), ("aws:SourceOrgID", .absent), ("aws:PrincipalServiceName", .absent), ("aws:CalledVia", .absent),
    ("aws:CalledViaFirst", .absent), ("aws:CalledViaLast", .absent), ("aws:FederatedProvider", .absent), ("aws:SourceIdentity", .absent),
    ("aws:MultiFactorAuthPresent", .absent), ("aws:MultiFactorAuthAge", .absent), ("lambda:EventSourceToken", .absent),
    ("lambda:FunctionUrlAuthType", .functionURLAuthType), ("lambda:InvokedViaFunctionUrl", .isViaFunctionURL),
  ]

  /// Names ignore case.
  init(_ name: String, at path: [String]) throws(PolicyError) {
    let (lowered, tagPrefix): (String, String) = (name.lowercased(), "aws:principaltag/")
    if lowered.hasPrefix(tagPrefix), lowered.count > tagPrefix.count {
      self = .principalTag(String(lowered.dropFirst(tagPrefix.count)))
    } else if let entry = ConditionKey.known.first(where: { $0.name.lowercased() == lowered }) {
      self = entry.key
    } else {
      let near: String? = NearMiss.nearest(to: name, among: ConditionKey.known.map(\.name))
      throw PolicyError(
        path,
        "the condition key \"\(Shown.text(name))\" is not supported, so the policy cannot be enforced; "
          + (near.map { "did you mean \($0)?" } ?? "remove it or use a supported key"), isUnsupported: true)
    }
  }

  func address(in request: PolicyRequest) -> SocketAddress? {
    switch self {
    case .sourceIP: request.context.sourceIP?.unmapped
    case .vpcSourceIP: request.context.vpcEndpoint == nil && request.context.vpc == nil ? nil : request.context.sourceIP?.unmapped
    case _: value(in: request).flatMap { SocketAddress(host: $0, port: 0) }
    }
  }

  /// Nil if the request does not have the key.
  func value(in request: PolicyRequest) -> String? {
    switch self {
    case .sourceIP, .vpcSourceIP: address(in: request)?.hostText
    case .sourceVPC: request.context.vpc
    case .sourceVPCEndpoint: request.context.vpcEndpoint
    case .secureTransport: String(request.context.isSecure)
    case .userAgent: request.context.userAgent
    case .referer: request.context.referer
    case .currentTime: request.context.now.rfc3339
    case .epochTime: String(request.context.now.secondsSinceEpoch)
    case .requestedRegion: request.resourceField(3).map(String.init)
    case .resourceAccount: request.resourceField(4).map(String.init)
    case .principalARN: request.caller?.principal.arn
    case .principalAccount: request.caller?.accountID ?? "anonymous"
    case .principalOrganization: request.caller?.principal.organization
    case .principalType: request.caller.map { $0.principal.kind == .user ? "User" : "AssumedRole" } ?? "Anonymous"
    case .userID: request.caller?.userID ?? "anonymous"
    case .userName: request.caller.flatMap { $0.principal.kind == .user ? $0.principal.name : nil }
    case .tokenIssueTime: request.caller?.issued?.rfc3339
    case .principalTag(let name): request.caller?.principal.tags[name]
    case .isService: request.caller == nil ? nil : "false"
    case .functionURLAuthType: request.context.functionURLAuthType
    case .isViaFunctionURL: request.context.functionURLAuthType == nil ? nil : "true"
    case .absent: nil
    }
  }
}
