// The subresources of a bucket that hold a document, such as `?publicAccessBlock`. Terraform reads all of them for every bucket.
import AWSWire
import Proxy
import Runtime

struct BucketSetting: Sendable {
  private enum Handling: Sendable {
    /// Every value holds here, because nothing is public and one account owns all objects.
    case satisfied
    case recorded(warning: String)
    case refused
  }

  /// The response while a bucket does not have the setting.
  private enum Absence: Sendable {
    case error(code: String)
    case document(JSONValue)
  }

  private static let bytesMax: Int = 64 << 10
  /// A lifecycle configuration has this member as a header.
  private static let transitionHeader: String = "x-amz-transition-default-minimum-object-size"

  private static let all: [BucketSetting] = [
    .init("ownershipControls", "OwnershipControls", .satisfied, .error(code: "OwnershipControlsNotFoundError")),
    .init("publicAccessBlock", "PublicAccessBlockConfiguration", .satisfied, .error(code: "NoSuchPublicAccessBlockConfiguration")),
    .init(
      "encryption", "ServerSideEncryptionConfiguration", .recorded(warning: ControlCall.encryptionWarning),
      .error(code: "ServerSideEncryptionConfigurationNotFoundError")),
    .init(
      "lifecycle", "LifecycleConfiguration", .recorded(warning: "lifecycle rules are only recorded; no object expires"),
      .error(code: "NoSuchLifecycleConfiguration")),
    .init("cors", "CORSConfiguration", .recorded(warning: "CORS rules are only recorded"), .error(code: "NoSuchCORSConfiguration")),
    .init("policy", "", .recorded(warning: "the bucket policy is only recorded; it grants nothing"), .error(code: "NoSuchBucketPolicy")),
    .init("website", "WebsiteConfiguration", .refused, .error(code: "NoSuchWebsiteConfiguration")),
    .init("replication", "ReplicationConfiguration", .refused, .error(code: "ReplicationConfigurationNotFoundError")),
    .init("object-lock", "ObjectLockConfiguration", .refused, .error(code: "ObjectLockConfigurationNotFoundError")),
    .init("accelerate", "AccelerateConfiguration", .refused, .document([:])),
    .init("logging", "BucketLoggingStatus", .refused, .document([:])),
    .init("notification", "NotificationConfiguration", .refused, .document([:])),
    .init("requestPayment", "RequestPaymentConfiguration", .refused, .document(["Payer": "BucketOwner"])),
  ]

  private let name: String
  /// The document's root element. Empty for JSON.
  private let root: String
  private let handling: Handling
  private let absence: Absence

  private init(_ name: String, _ root: String, _ handling: Handling, _ absence: Absence) {
    (self.name, self.root, self.handling, self.absence) = (name, root, handling, absence)
  }

  static func named(by call: ControlCall) -> BucketSetting? { all.first { call.parameter($0.name) != nil } }

  /// The settings that `CreateBucket` has as headers. Null if there are none.
  static func initial(_ call: ControlCall) throws -> JSONValue {
    guard let ownership = call.header("x-amz-object-ownership") else { return .null }
    try check(ownership: ownership)
    let document: String = "<OwnershipControls><Rule><ObjectOwnership>\(ownership)</ObjectOwnership></Rule></OwnershipControls>"
    return ["ownershipControls": ["document": .string(document)]]
  }

  private static func check(ownership: String?) throws {
    guard ["BucketOwnerEnforced", "BucketOwnerPreferred", "ObjectWriter"].contains(ownership) else {
      throw ControlError(400, "InvalidArgument", "ObjectOwnership must be BucketOwnerEnforced, BucketOwnerPreferred or ObjectWriter.")
    }
  }

  func handle(_ call: ControlCall, bucket: String) throws -> LocalResponse {
    switch call.request.method {
    case "GET": return try response(S3Service.bucket(bucket, in: call.store).settings[at: name])
    case "PUT":
      let setting: JSONValue = try checked(call)
      try S3Service.changeBucket(bucket, call) { $0.settings[at: name] = setting }
      return LocalResponse(status: 200, fields: fields(of: setting))
    case "DELETE":
      try S3Service.changeBucket(bucket, call) { $0.settings[at: name] = .null }
      return LocalResponse(status: 204)
    case _: throw S3Service.unsupported(call)
    }
  }

  private func checked(_ call: ControlCall) throws -> JSONValue {
    if case .refused = handling { throw S3Service.unsupported("the bucket setting \(name)") }
    guard call.request.body.count <= BucketSetting.bytesMax else { throw ControlError.tooLarge(BucketSetting.bytesMax) }
    if root.isEmpty {
      try S3Access.check(policy: call.request.body)
    } else if try call.xmlBody().name != root {
      throw ControlError(400, "MalformedXML", "The root element must be \(root).")
    }
    if name == "ownershipControls" { try BucketSetting.check(ownership: call.xmlBody()["Rule"]?["ObjectOwnership"]?.text) }
    if case .recorded(let warning) = handling { call.warning = warning }
    var setting: JSONValue = ["document": .string(String(decoding: call.request.body, as: UTF8.self))]
    if name == "lifecycle" { setting[text: "transition"] = call.header(BucketSetting.transitionHeader) ?? "all_storage_classes_128K" }
    return setting
  }

  private func fields(of setting: JSONValue) -> [(name: String, value: String)] {
    setting[text: "transition"].map { [(BucketSetting.transitionHeader, $0)] } ?? []
  }

  private func response(_ setting: JSONValue) throws -> LocalResponse {
    if let document = setting[text: "document"] {
      let type: String = root.isEmpty ? "application/json" : "text/xml"
      return LocalResponse(status: 200, fields: [("Content-Type", type)] + fields(of: setting), body: Array(document.utf8))
    }
    switch absence {
    case .error(let code): throw ControlError(404, code, "The \(name) configuration was not found")
    case .document(let members): return .xml(root, members)
    }
  }
}
