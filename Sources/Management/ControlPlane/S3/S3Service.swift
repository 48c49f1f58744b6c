// Enough of S3 to receive the artifacts of deployment tools: routes each call, and carries out those on buckets. Requests are path-style.
import AWSWire
import Proxy
import Runtime

public struct S3Service: ControlService {
  static let bucketPrefix: String = "s3/bucket/"
  static let objectPrefix: String = "s3/object/"
  static let versionPrefix: String = "s3/version/"
  static let uploadPrefix: String = "s3/upload/"
  private static let bucketsMax: Int = 100
  private static let deletionsMax: Int = 1_000

  public init() {}

  public func handle(_ call: ControlCall) throws -> LocalResponse {
    try verifyDigest(call)
    if S3Tagging.isControl(call) { return try S3Tagging(call: call).control() }
    guard [nil, call.scope.account].contains(call.header("x-amz-expected-bucket-owner")) else {
      throw ControlError(403, "AccessDenied", "All buckets here belong to the account \(call.scope.account).")
    }
    let parts: [String] = S3Service.bucketAndKey(call)
    guard let bucket = parts.first else {
      guard call.request.method == "GET", S3Service.hasOnly(["bucket-region", "continuation-token", "max-buckets", "prefix"], call) else {
        throw S3Service.unsupported("buckets in host names. Use path-style addresses")
      }
      return try S3Listing(call: call).buckets()
    }
    if parts.count == 1, call.request.method == "PUT", call.query.isEmpty { return try create(bucket, call) }
    guard call.store.header(S3Service.bucketPrefix + bucket) != nil else {
      throw ControlError(404, "NoSuchBucket", "The bucket \(Shown.text(bucket)) does not exist. \(S3Service.pathStyleAdvice)")
    }
    try call.store.recordGuard?.requireAccess(to: S3Service.bucketPrefix + bucket)
    guard parts.count == 2 else { return try handle(call, bucket: bucket) }
    return try ObjectCalls(call: call, object: StoredObject(bucket: bucket, key: parts[1])).handle()
  }

  /// The content of an object or a part is verified later, together with the computation of its ETag.
  private func verifyDigest(_ call: ControlCall) throws {
    guard let declared = call.header("content-md5"), ["PUT", "POST"].contains(call.request.method) else { return }
    let isSetting: Bool = call.parameter("tagging") != nil || call.parameter("acl") != nil
    let isContent: Bool = call.request.method == "PUT" && S3Service.bucketAndKey(call).count == 2 && !isSetting
    if !isContent { _ = try ObjectAttributes.md5(of: call.body, declared: declared) }
  }

  /// Empty for the service itself, and only the bucket for a call on a bucket.
  static func bucketAndKey(_ call: ControlCall) -> [String] {
    call.request.path.dropFirst().split(separator: "/", maxSplits: 1).map { PercentEncoding.decodedString($0, plusIsBlank: false) }
  }

  // MARK: for other services

  /// Nil if there is no such object.
  /// - Parameter address: as for `location`, with an optional `?versionId=`.
  static func object(at address: String, in store: RecordStore) throws -> ObjectVersion? {
    guard let (bucket, key) = location(address) else { return nil }
    return try StoredObject(bucket: bucket, key: key).read(version: version(in: address), in: store)
  }

  static func version(in address: String) -> String? {
    QueryCall.fields(ofForm: Array(address.utf8.drop { $0 != UInt8(ascii: "?") }.dropFirst())).first { $0.name == "versionId" }?.value
  }

  /// The bucket and key in `s3://BUCKET/KEY`, or in the URL of an object at AWS or on this node. The host is never contacted.
  static func location(_ address: String) -> (bucket: String, key: String)? {
    let parts: [Substring] =
      address.split(separator: "?", maxSplits: 1).first?.split(separator: "/", maxSplits: 3, omittingEmptySubsequences: false) ?? []
    guard parts.count == 4, parts[1].isEmpty else { return nil }
    if parts[0] == "s3:" { return (String(parts[2]), String(parts[3])) }
    guard parts[0] == "https:" || parts[0] == "http:" else { return nil }
    let path: String = PercentEncoding.decodedString(parts[3], plusIsBlank: false)
    let labels: [Substring] = parts[2].split(separator: ".")
    if labels.contains("amazonaws"), let service = labels.lastIndex(where: { $0 == "s3" || $0.hasPrefix("s3-") }), service > 0 {
      return (labels[..<service].joined(separator: "."), path)
    }
    let names: [Substring] = path.split(separator: "/", maxSplits: 1)
    return names.count == 2 ? (String(names[0]), String(names[1])) : nil
  }

  static func createBucket(_ name: String, tags: JSONValue = .null, settings: JSONValue = .null, _ call: ControlCall) throws {
    call.operation = "CreateBucket"
    guard name.isResourceName(length: 63, punctuation: ".-"), name.count >= 3 else {
      throw ControlError(400, "InvalidBucketName", "A bucket's name has 3 to 63 letters, digits, dots and hyphens.")
    }
    try call.change(bucketPrefix + name) { transaction in
      guard try transaction.read(bucketPrefix + name) == nil else { return }
      guard call.store.keys(prefix: bucketPrefix).count < bucketsMax else {
        throw ControlError(400, "TooManyBuckets", "There are at most \(bucketsMax) buckets.")
      }
      let record: JSONValue = ["Name": .string(name), "CreationDate": .string(call.time.rfc3339)]
      transaction.write(bucketPrefix + name, record.merging(["tags": tags, "settings": settings]))
    }
  }

  static func deleteBucket(_ name: String, _ call: ControlCall) throws {
    call.operation = "DeleteBucket"
    try call.change(bucketPrefix + name) { transaction in
      guard [objectPrefix, versionPrefix].allSatisfy({ transaction.keys(prefix: $0 + name + "/").isEmpty }) else {
        throw ControlError(409, "BucketNotEmpty", "The bucket you tried to delete is not empty")
      }
      transaction.delete(bucketPrefix + name)
    }
  }

  static func bucket(_ name: String, in reader: any RecordReader) throws -> BucketRecord {
    guard let bucket = try reader.read(bucketPrefix + name, as: BucketRecord.self) else { throw noBucket }
    return bucket
  }

  static func changeBucket(_ name: String, _ call: ControlCall, _ edit: (inout BucketRecord) throws -> Void) throws {
    try call.change(bucketPrefix + name) { transaction in
      var record: BucketRecord = try bucket(name, in: transaction)
      try edit(&record)
      transaction.write(bucketPrefix + name, record.json)
    }
  }

  /// The body without the framing of `aws-chunked`, which clients use over HTTPS to append a checksum.
  static func content(of call: ControlCall) throws -> any ByteSource {
    guard AWSChunkedBody.isUsed(by: call) else { return call.body }
    let file: SpoolFile = try call.makeSpoolFile()
    try AWSChunkedBody.decode(call.body) { piece in
      guard file.count + piece.count <= ControlOperation.uploadBytesMax else {
        throw ControlError.tooLarge(ControlOperation.uploadBytesMax)
      }
      try file.append(piece)
    }
    guard AWSChunkedBody.declaredLength(of: call) ?? file.count == file.count else {
      throw ControlError(400, "IncompleteBody", "The body does not have the length that x-amz-decoded-content-length declares.")
    }
    return file
  }

  // MARK: calls

  private static let pathStyleAdvice: String = "Buckets in host names are not supported, so clients must use path-style addresses."
  private static let noBucket: ControlError = ControlError(404, "NoSuchBucket", "The specified bucket does not exist")

  static func unsupported(_ what: String) -> ControlError {
    ControlError(501, "NotImplemented", "Tidegate's S3 stores deployment artifacts. It does not provide \(what).")
  }

  static func unsupported(_ call: ControlCall) -> ControlError {
    unsupported(Shown.text("\(call.request.method) ?" + call.query.map(\.name).joined(separator: "&")))
  }

  static func hasOnly(_ names: Set<String>, _ call: ControlCall) -> Bool {
    call.query.allSatisfy { names.contains($0.name) || $0.name == "x-id" }
  }

  private func create(_ bucket: String, _ call: ControlCall) throws -> LocalResponse {
    try S3Access.requirePrivate(call)
    if call.header("x-amz-bucket-object-lock-enabled")?.lowercased() == "true" { throw S3Service.unsupported("object locks") }
    // An upload to a bucket in the host name has the method and the path of this call.
    let body: ResponseElement? = ResponseElement.parse(call.request.body)
    guard call.request.body.isEmpty || body?.name == "CreateBucketConfiguration" else {
      throw ControlError(400, "MalformedXML", "The body is not a CreateBucketConfiguration. \(S3Service.pathStyleAdvice)")
    }
    let tags: JSONValue = try TagRules.bucket.apply(adding: S3Tagging.tags(in: body?["Tags"]))
    try S3Service.createBucket(bucket, tags: tags, settings: BucketSetting.initial(call), call)
    return LocalResponse(status: 200, fields: [("Location", "/\(bucket)")])
  }

  private func handle(_ call: ControlCall, bucket: String) throws -> LocalResponse {
    let listing: Set<String> = [
      "list-type", "prefix", "delimiter", "encoding-type", "max-keys", "marker", "continuation-token", "start-after",
    ]
    if let setting = BucketSetting.named(by: call) { return try setting.handle(call, bucket: bucket) }
    switch call.request.method {
    case "HEAD": return LocalResponse(status: 200, fields: [("x-amz-bucket-region", call.scope.region)])
    case _ where call.parameter("tagging") != nil: return try S3Tagging(call: call).handle(bucket: bucket)
    case _ where call.parameter("acl") != nil: return try S3Access.acl(call)
    case "GET" where call.parameter("location") != nil:
      return .xml("LocationConstraint", .string(call.scope.region == "us-east-1" ? "" : call.scope.region))
    case "GET" where call.parameter("versioning") != nil:
      return .xml("VersioningConfiguration", ["Status": try S3Service.bucket(bucket, in: call.store).versioning.json])
    case "PUT" where call.parameter("versioning") != nil: return try setVersioning(of: bucket, call)
    case "GET" where call.parameter("versions") != nil: return try S3Listing(call: call).versions(in: bucket)
    case "GET" where S3Service.hasOnly(listing, call): return try S3Listing(call: call).objects(in: bucket)
    case "POST" where call.parameter("delete") != nil: return try deleteObjects(in: bucket, call)
    case "DELETE" where call.query.isEmpty:
      try S3Service.deleteBucket(bucket, call)
      return LocalResponse(status: 204)
    case _: throw S3Service.unsupported(call)
    }
  }

  private func setVersioning(of bucket: String, _ call: ControlCall) throws -> LocalResponse {
    let body: ResponseElement = try call.xmlBody()
    if body["MfaDelete"]?.text == "Enabled" { throw S3Service.unsupported("MFA delete") }
    guard let status = BucketRecord.Versioning(rawValue: body["Status"]?.text ?? "") else {
      throw ControlError(400, "MalformedXML", "Status must be Enabled or Suspended.")
    }
    try S3Service.changeBucket(bucket, call) { $0.versioning = status }
    return LocalResponse(status: 200)
  }

  /// Deletes all of the listed objects or none.
  private func deleteObjects(in bucket: String, _ call: ControlCall) throws -> LocalResponse {
    let body: ResponseElement = try call.xmlBody()
    let listed: [ResponseElement] = body.children.filter { $0.name == "Object" }
    guard (1...S3Service.deletionsMax).contains(listed.count), listed.allSatisfy({ $0["Key"] != nil }) else {
      throw ControlError(400, "MalformedXML", "List 1 to \(S3Service.deletionsMax) objects, each with a Key.")
    }
    if let condition = listed.flatMap(\.children).first(where: { !["Key", "VersionId"].contains($0.name) }) {
      throw S3Service.unsupported("\(Shown.text(condition.name)) in DeleteObjects")
    }
    let byKey: [[UInt8]: [ResponseElement]] = Dictionary(grouping: listed) { Array(($0["Key"]?.text ?? "").utf8) }
    let deleted: [JSONValue] = try call.change(S3Service.bucketPrefix + bucket) { transaction in
      try byKey.flatMap { (key: [UInt8], items: [ResponseElement]) throws -> [JSONValue] in
        let object: StoredObject = StoredObject(bucket: bucket, key: String(decoding: key, as: UTF8.self))
        let versions: [String?] = items.map { $0["VersionId"]?.text }
        return zip(versions, try object.delete(versions: versions, in: transaction, call)).map { version, entry in
          let result: JSONValue = ["Key": .string(object.key), "VersionId": version.map(JSONValue.string) ?? .null]
          guard let entry, entry.isMarker else { return result }
          return result.merging(["DeleteMarker": true, "DeleteMarkerVersionId": entry.versionID.json])
        }
      }
    }
    return .xml("DeleteResult", ["Deleted": .array(body["Quiet"]?.text == "true" ? [] : deleted)], flattensLists: true)
  }
}

extension ControlCall {
  func xmlBody() throws -> ResponseElement {
    guard let root = ResponseElement.parse(request.body) else {
      throw ControlError(400, "MalformedXML", "The body is not well-formed XML.")
    }
    return root
  }
}

struct BucketRecord: JSONRecord {
  enum Versioning: String, JSONMemberValue {
    case enabled = "Enabled"
    case suspended = "Suspended"
  }

  var versioning: Versioning?
  var tags: JSONValue = .null
  /// By the name of a `BucketSetting`.
  var settings: JSONValue = .null
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("versioning", &versioning)
    map("tags", &tags)
    map("settings", &settings)
  }
}
