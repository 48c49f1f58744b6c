// S3's calls on one object.
import Proxy
import Runtime

struct ObjectCalls {
  private static let keyBytesMax: Int = 400

  let call: ControlCall
  let object: StoredObject

  func handle() throws -> LocalResponse {
    guard object.key.utf8.count <= ObjectCalls.keyBytesMax else {
      throw ControlError(400, "KeyTooLongError", "A key has at most \(ObjectCalls.keyBytesMax) bytes here.")
    }
    guard call.header("x-amz-copy-source") == nil else { throw S3Service.unsupported("copying") }
    if call.parameter("tagging") != nil || call.parameter("acl") != nil {
      let version: ObjectVersion = try existing()
      var response: LocalResponse =
        try call.parameter("acl") != nil ? S3Access.acl(call) : S3Tagging(call: call).handle(object, version: version)
      response.fields += ObjectAttributes.versionFields(of: version)
      return response
    }
    if call.parameter("uploads") != nil || call.parameter("uploadId") != nil {
      return try MultipartUpload(call: call, bucket: object.bucket, key: object.key).handle()
    }
    guard S3Service.hasOnly(call.request.method == "PUT" ? [] : ["versionId"], call) else { throw S3Service.unsupported(call) }
    switch call.request.method {
    case "PUT":
      let (attributes, content): (JSONValue, any ByteSource) = (try ObjectAttributes.read(call), try S3Service.content(of: call))
      let tag: String = ObjectAttributes.entityTag(try ObjectAttributes.md5(of: content, declared: call.header("content-md5")))
      let version: ObjectVersion = try object.put(content, entityTag: tag, attributes: attributes, call)
      return LocalResponse(status: 200, fields: [("ETag", tag)] + ObjectAttributes.versionFields(of: version))
    case "DELETE":
      let entries: [ObjectVersion?] = try call.change(object.recordKey) {
        try object.delete(versions: [call.parameter("versionId")], in: $0, call)
      }
      return LocalResponse(status: 204, fields: entries.compactMap { $0 }.flatMap(ObjectAttributes.versionFields))
    case "GET", "HEAD": return try download(existing())
    case _: throw S3Service.unsupported(call)
    }
  }

  private func existing() throws -> ObjectVersion {
    let id: String? = call.parameter("versionId")
    guard let version = try object.read(version: id, in: call.store) else {
      throw id == nil ? StoredObject.missing : ControlError(404, "NoSuchVersion", "The specified version does not exist.")
    }
    return version
  }

  /// Clients download a large object as ranges. The content is read only while the response is sent.
  private func download(_ object: ObjectVersion) throws -> LocalResponse {
    let content: any ByteSource = try BlobStore(call.store).open(object.blob ?? "")
    let fields: [(name: String, value: String)] = ObjectAttributes.fields(of: object)
    guard try StoredObject.meetsConditions(object, call) else { return LocalResponse(status: 304, fields: fields) }
    guard let header = call.header("range") else {
      call.download = Download(stored: content, range: 0..<content.count)
      return LocalResponse(status: 200, fields: fields)
    }
    guard let range = ObjectCalls.range(header, size: content.count) else {
      throw ControlError(416, "InvalidRange", "The requested range is not satisfiable")
    }
    call.download = Download(stored: content, range: range)
    return LocalResponse(
      status: 206, fields: fields + [("Content-Range", "bytes \(range.lowerBound)-\(range.upperBound - 1)/\(content.count)")])
  }

  /// Reads `bytes=FIRST-LAST`, `bytes=FIRST-` and `bytes=-COUNT` (RFC 9110 §14.1.2). Nil if that selects no byte.
  private static func range(_ header: String, size: Int) -> Range<Int>? {
    let parts: [Substring] = header.trimmingPrefix("bytes=").split(separator: "-", omittingEmptySubsequences: false)
    guard parts.count == 2, let first = parts[0].isEmpty ? Int(parts[1]).map({ max(size - $0, 0) }) : Int(parts[0]) else { return nil }
    let last: Int = min(parts[0].isEmpty ? .max : Int(parts[1]) ?? .max, size - 1)
    return first <= last ? first..<last + 1 : nil
  }
}
