// What an upload specifies about an S3 object besides its content: metadata, tags and digests.
import AWSWire
import Runtime

enum ObjectAttributes {
  private static let bytesMax: Int = 8 << 10
  private static let storedHeaders: Set<String> = [
    "cache-control", "content-disposition", "content-encoding", "content-language", "content-type", "expires", "x-amz-storage-class",
    "x-amz-server-side-encryption", "x-amz-server-side-encryption-aws-kms-key-id", "x-amz-server-side-encryption-bucket-key-enabled",
    "x-amz-website-redirect-location",
  ]
  private static let refusedHeaders: [String] = [
    "x-amz-object-lock-", "x-amz-server-side-encryption-customer-", "x-amz-write-offset-bytes",
  ]

  /// The members `headers` and `tags` of the object's record.
  static func read(_ call: ControlCall) throws -> JSONValue {
    try S3Access.requirePrivate(call)
    var headers: [String: String] = [:]
    for field in call.request.fields {
      let name: String = field.name.lowercased()
      if refusedHeaders.contains(where: name.hasPrefix) { throw S3Service.unsupported("the header \(name)") }
      guard storedHeaders.contains(name) || name.hasPrefix("x-amz-meta-") else { continue }
      headers[name] = (headers[name].map { $0 + "," } ?? "") + field.value
    }
    if AWSChunkedBody.isUsed(by: call) {
      let codings: [Substring] = headers["content-encoding", default: ""].split { ", ".contains($0) }.filter { $0 != "aws-chunked" }
      headers["content-encoding"] = codings.isEmpty ? nil : codings.joined(separator: ",")
    }
    guard headers.reduce(0, { $0 + $1.key.utf8.count + $1.value.utf8.count }) <= bytesMax else {
      throw ControlError(400, "MetadataTooLarge", "The metadata of an object has at most \(bytesMax) bytes.")
    }
    if headers["x-amz-server-side-encryption"] != nil { call.warning = ControlCall.encryptionWarning }
    let tags: [JSONValue] = QueryCall.fields(ofForm: Array((call.header("x-amz-tagging") ?? "").utf8)).map {
      ["Key": .string($0.name), "Value": .string($0.value)]
    }
    return ["headers": JSONValue(textMap: headers).unlessEmpty, "tags": try TagRules.object.apply(adding: tags)]
  }

  /// The header fields that name a version or a delete marker.
  static func versionFields(of entry: ObjectVersion) -> [(name: String, value: String)] {
    guard let id = entry.versionID else { return [] }
    return [("x-amz-version-id", id)] + (entry.isMarker ? [("x-amz-delete-marker", "true")] : [])
  }

  /// The header fields of a download.
  static func fields(of object: ObjectVersion) -> [(name: String, value: String)] {
    let implied: [String: String?] = [
      "content-type": "application/octet-stream", "ETag": object.entityTag, "Last-Modified": object.modified,
      "x-amz-tagging-count": object.tags.arrayValue.map { String($0.count) },
    ]
    let headers: [String: String] = implied.compactMapValues { $0 }.merging(object.headers) { $1 }
    return headers.sorted { $0.key < $1.key }.map { ($0.key, $0.value) } + versionFields(of: object)
  }

  /// - Parameter declared: the value of `Content-MD5`.
  static func md5(of content: any ByteSource, declared: String? = nil) throws -> [UInt8] {
    guard let hasher = MD5Hasher() else { throw ControlError(501, "NotImplemented", "S3 needs MD5, which this node's OpenSSL lacks.") }
    if let declared, Base64Text.decode(declared)?.count != 16 {
      throw ControlError(400, "InvalidDigest", "The Content-MD5 you specified is not 16 bytes in Base64.")
    }
    try content.forEachPiece(hasher.update)
    let digest: [UInt8] = hasher.finish()
    guard declared.map({ Base64Text.decode($0) == digest }) != false else {
      throw ControlError(400, "BadDigest", "The Content-MD5 you specified did not match what we received.")
    }
    return digest
  }

  /// - Parameter parts: for a multipart upload, whose digest is that of its parts' digests.
  static func entityTag(_ digest: [UInt8], parts: Int? = nil) -> String {
    let hex: String = digest.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    return "\"\(hex)\(parts.map { "-\($0)" } ?? "")\""
  }
}
