// Access control lists and bucket policies. Only `admin.permissions` decides who may use a bucket, so every ACL is `private`.
import AWSWire
import Proxy
import Runtime

enum S3Access {
  /// Refuses a call whose ACL is not private, unless the operator has chosen to ignore such ACLs.
  private static func declineSharing(_ call: ControlCall) throws {
    guard call.deployer.compatibility.ignoresPublicACLs else {
      throw ControlError(
        400, "AccessControlListNotSupported",
        "Only deployers can use this S3 store, so an ACL must be private. With `admin.public_acls: ignore`, the ACL is ignored instead.")
    }
    call.warning = "the ACL is ignored because of `admin.public_acls`; only deployers can use this S3 store"
  }

  private static func ownerID(_ call: ControlCall) -> String { SHA256Hasher().digest(call.scope.account).description }

  static func owner(_ call: ControlCall) -> JSONValue { ["ID": .string(ownerID(call))] }

  static func requirePrivate(_ call: ControlCall) throws {
    guard [nil, "private", "bucket-owner-read", "bucket-owner-full-control"].contains(call.header("x-amz-acl")),
      !call.request.fields.contains(where: { $0.name.lowercased().hasPrefix("x-amz-grant-") })
    else { return try declineSharing(call) }
  }

  /// The subresource `acl` of a bucket or an object.
  static func acl(_ call: ControlCall) throws -> LocalResponse {
    switch call.request.method {
    case "GET":
      let id: String = "<ID>\(ownerID(call))</ID>"
      let grantee: String = #"<Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="CanonicalUser">\#(id)</Grantee>"#
      let list: String = "<AccessControlList><Grant>\(grantee)<Permission>FULL_CONTROL</Permission></Grant></AccessControlList>"
      let body: String = "<AccessControlPolicy><Owner>\(id)</Owner>\(list)</AccessControlPolicy>"
      return LocalResponse(status: 200, fields: [("Content-Type", "text/xml")], body: Array(body.utf8))
    case "PUT":
      try requirePrivate(call)
      let grants: [ResponseElement] = call.request.body.isEmpty ? [] : try call.xmlBody()["AccessControlList"]?.children ?? []
      if !grants.allSatisfy({ $0["Grantee"]?["ID"]?.text == ownerID(call) }) { try declineSharing(call) }
      return LocalResponse(status: 200)
    case _: throw S3Service.unsupported(call)
    }
  }

  /// A denial is a protection that would not hold, so it is refused.
  static func check(policy: [UInt8]) throws {
    guard let document = try? JSONValue.parse(policy), let statements = document["Statement"], document.repeatedName == nil else {
      throw ControlError(400, "MalformedPolicy", "The policy must be JSON with a Statement, and must repeat no member.")
    }
    guard (statements.arrayValue ?? [statements]).allSatisfy({ $0[text: "Effect"] == "Allow" }) else {
      throw ControlError(501, "NotImplemented", "A bucket policy cannot deny access here. Use `admin.permissions` and `admin.tls`.")
    }
  }
}
