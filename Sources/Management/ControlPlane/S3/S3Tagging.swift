// The tags of buckets and objects, through S3's subresource `tagging` and through S3 Control.
import AWSWire
import Proxy
import Runtime

struct S3Tagging {
  private static let controlPath: String = "/v20180820/"
  private static let bucketARN: String = "arn:aws:s3:::"

  let call: ControlCall

  /// S3 Control is signed as `s3`. Only its header distinguishes it from a call on a bucket named `v20180820`.
  static func isControl(_ call: ControlCall) -> Bool { call.request.path.hasPrefix(controlPath) && call.header("x-amz-account-id") != nil }

  /// - Parameter list: an element with a `Tag` for each tag.
  static func tags(in list: ResponseElement?) -> [JSONValue] {
    (list?.children ?? []).map { ["Key": .string($0["Key"]?.text ?? ""), "Value": .string($0["Value"]?.text ?? "")] }
  }

  func control() throws -> LocalResponse {
    guard call.segments.count == 3, call.segments[1] == "tags", call.segments[2].hasPrefix(S3Tagging.bucketARN),
      ["GET", "POST", "DELETE"].contains(call.request.method)
    else { throw ControlError(501, "NotImplemented", "Tidegate's S3 Control provides only the tags of buckets.") }
    let name: String = String(call.segments[2].dropFirst(S3Tagging.bucketARN.count))
    if call.request.method == "GET" {
      let tags: JSONValue = try S3Service.bucket(name, in: call.store).tags
      return .xml("ListTagsForResourceResult", ["Tags": ["Tag": tags]], flattensLists: true)
    }
    let added: [JSONValue] = call.request.method == "POST" ? S3Tagging.tags(in: try call.xmlBody()["Tags"]) : []
    let removed: [String] = call.query.filter { $0.name == "tagKeys" }.map(\.value)
    try S3Service.changeBucket(name, call) {
      $0.tags = try TagRules.bucket.apply(to: $0.tags, adding: added, removing: removed)
    }
    return LocalResponse(status: 204)
  }

  func handle(bucket name: String) throws -> LocalResponse {
    if call.request.method == "GET" {
      let tags: JSONValue = try S3Service.bucket(name, in: call.store).tags
      guard !tags.isNull else {
        throw ControlError(404, "NoSuchTagSet", "The TagSet does not exist")
      }
      return response(tags)
    }
    let tags: JSONValue = try requested(.bucket)
    try S3Service.changeBucket(name, call) { $0.tags = tags }
    return LocalResponse(status: 204)
  }

  func handle(_ object: StoredObject, version: ObjectVersion) throws -> LocalResponse {
    if call.request.method == "GET" { return response(version.tags) }
    let tags: JSONValue = try requested(.object)
    try call.change(object.recordKey) { transaction in
      guard var entry = try object.read(version: call.parameter("versionId"), in: transaction) else { throw StoredObject.missing }
      entry.tags = tags
      try object.edit(in: transaction) { $0.update(entry) }
    }
    return LocalResponse(status: call.request.method == "PUT" ? 200 : 204)
  }

  private func requested(_ rules: TagRules) throws -> JSONValue {
    switch call.request.method {
    case "PUT": try rules.apply(adding: S3Tagging.tags(in: call.xmlBody()["TagSet"]))
    case "DELETE": .null
    case _: throw S3Service.unsupported(call)
    }
  }

  private func response(_ tags: JSONValue) -> LocalResponse { .xml("Tagging", ["TagSet": ["Tag": tags]], flattensLists: true) }
}
