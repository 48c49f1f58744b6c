// STS: tells deployment tools which account they are in, and lets them assume roles.
import Proxy
import Runtime

public struct STSService: ControlService {
  private static let seconds: (least: Int64, usual: Int64, most: Int64) = (900, 3_600, 43_200)

  public init() {}

  public func handle(_ call: ControlCall) throws -> LocalResponse {
    let query = QueryCall(call)
    let session: DeployerSessions.Session? = call.sessions?.session(of: call.request)
    switch query.action {
    case "GetCallerIdentity":
      return query.response([
        "UserId": .string(userID(session, call)), "Account": .string(call.scope.account), "Arn": .string(arn(session, call)),
      ])
    case "AssumeRole":
      let assumed: DeployerSessions.Session = try assumeRole(query, from: session, call)
      var credentials: JSONValue = [
        "AccessKeyId": .string(assumed.credentials.keyID), "SecretAccessKey": .string(assumed.credentials.secret),
        "Expiration": .string(assumed.expiration.rfc3339),
      ]
      credentials[text: "SessionToken"] = assumed.credentials.sessionToken
      let user: JSONValue = ["AssumedRoleId": .string(userID(assumed, call)), "Arn": .string(arn(assumed, call))]
      return query.response(["Credentials": credentials, "AssumedRoleUser": user])
    case _: throw query.unsupported(by: "STS")
    }
  }

  private func userID(_ session: DeployerSessions.Session?, _ call: ControlCall) -> String {
    call.keyID + (session.map { ":" + $0.name } ?? "")
  }

  private func arn(_ session: DeployerSessions.Session?, _ call: ControlCall) -> String {
    guard let session else { return "arn:aws:iam::\(call.scope.account):user/\(call.keyID)" }
    return "arn:aws:sts::\(call.scope.account):assumed-role/\(IAMService.policyName(session.roleARN))/\(session.name)"
  }

  private func assumeRole(_ query: QueryCall, from outer: DeployerSessions.Session?, _ call: ControlCall) throws -> DeployerSessions.Session
  {
    let (roleARN, name): (String, String) = (try query.required("RoleArn"), try query.required("RoleSessionName"))
    guard name.isResourceName(length: 64, punctuation: "+=,.@_-") else {
      throw ControlError.validation("RoleSessionName has up to 64 letters, digits and characters of +=,.@_-.")
    }
    guard ["Policy", "PolicyArns.member.1.arn", "SerialNumber"].allSatisfy({ query[$0] == nil }) else {
      throw ControlError.validation("Session policies and MFA are not enforced here. Limit the key with `admin.permissions` instead.")
    }
    func denial(_ reason: String) -> ControlError {
      ControlError(
        403, "AccessDenied", "\(arn(outer, call)) is not authorized to perform sts:AssumeRole on \(Shown.text(roleARN)): \(reason).")
    }
    let key: String = IAMService.prefix + IAMService.policyName(roleARN)
    call.auditedResource = key
    guard let role = try call.store.read(key, as: RoleRecord.self), role.arn == roleARN else {
      throw denial("no deployer has created this role")
    }
    let (account, principal): (String, String) = (call.scope.account, outer?.roleARN ?? arn(nil, call))
    let request: TrustRequest = TrustRequest(
      principals: [account, "arn:aws:iam::\(account):root", principal, arn(outer, call)],
      context: [
        "sts:externalid": query["ExternalId"], "sts:rolesessionname": name, "aws:principalarn": principal, "aws:principalaccount": account,
      ])
    guard request.isAllowed(by: (try? JSONValue.parse(role.trust)) ?? .null) else {
      throw denial("its trust policy does not allow it")
    }
    let longest: Int64 = min(Int64(role.sessionSeconds), STSService.seconds.most)
    guard let seconds = Int64(query["DurationSeconds"] ?? "\(STSService.seconds.usual)"), seconds >= STSService.seconds.least,
      seconds <= longest
    else { throw ControlError.validation("DurationSeconds must be from \(STSService.seconds.least) to the role's limit of \(longest).") }
    // A session must not be able to renew itself.
    let end: WallTime = min(call.time + .seconds(seconds), outer?.expiration ?? .distantFuture)
    guard let session = call.sessions?.issue(to: call.keyID, roleARN: roleARN, name: name, from: call.time, until: end) else {
      throw denial("the caller has no secret")
    }
    call.warning = "the session has the permissions of the access key; the role's policies do not limit it"
    return session
  }
}
