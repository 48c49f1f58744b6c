// S3's multipart uploads, which clients use for artifacts over 8 MiB.
import APIModel
import Proxy
import Runtime

struct MultipartUpload {
  private struct Stored: JSONRecord {
    var object: String = ""
    var attributes: JSONValue = .null
    var parts: NamedValues<Part> = [:]
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("object", &object)
      map("attributes", &attributes)
      map("parts", &parts, omitEmpty: true)
    }
  }

  private struct Part: JSONRecord {
    var blob: String = ""
    var md5: String?
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("blob", &blob)
      map("md5", &md5)
    }
  }

  /// One more upload discards the oldest.
  private static let uploadsMax: Int = 64
  private static let partsMax: Int = 1_000

  let call: ControlCall
  let bucket: String
  let key: String

  func handle() throws -> LocalResponse {
    guard let id = call.parameter("uploadId") else { return try begin() }
    let name: String = S3Service.uploadPrefix + id
    func stored(_ reader: any RecordReader) throws -> Stored {
      guard let upload = try reader.read(name, as: Stored.self), upload.object == "\(bucket)/\(key)" else {
        throw ControlError(404, "NoSuchUpload", "The specified upload does not exist.")
      }
      return upload
    }
    let upload: Stored = try stored(call.store)
    switch call.request.method {
    case "PUT":
      call.operation = "UploadPart"
      guard let number = call.parameter("partNumber").flatMap({ Int($0) }), (1...MultipartUpload.partsMax).contains(number) else {
        throw ControlError(400, "InvalidArgument", "partNumber must be from 1 to \(MultipartUpload.partsMax).")
      }
      let content: any ByteSource = try S3Service.content(of: call)
      let digest: [UInt8] = try ObjectAttributes.md5(of: content, declared: call.header("content-md5"))
      let blob: String = try BlobStore(call.store).put(content)
      try call.change(name) { transaction in
        var upload: Stored = try stored(transaction)
        upload.parts[String(number)] = Part(blob: blob, md5: Base64Text.string(digest))
        transaction.write(name, upload.json)
      }
      return LocalResponse(status: 200, fields: [("ETag", ObjectAttributes.entityTag(digest))])
    case "POST":
      call.operation = "CompleteMultipartUpload"
      let (content, tag): (JoinedBytes, String) = try assemble(upload)
      let version: ObjectVersion = try StoredObject(bucket: bucket, key: key).put(
        content, entityTag: tag, attributes: upload.attributes, call)
      try call.change(name) { $0.delete(name) }
      var response: LocalResponse = .xml(
        "CompleteMultipartUploadResult", ["Bucket": .string(bucket), "Key": .string(key), "ETag": .string(tag)])
      response.fields += ObjectAttributes.versionFields(of: version)
      return response
    case "DELETE":
      call.operation = "AbortMultipartUpload"
      try call.change(name) { $0.delete(name) }
      return LocalResponse(status: 204)
    case _: throw ControlError(501, "NotImplemented", "Tidegate's S3 does not list parts.")
    }
  }

  private func begin() throws -> LocalResponse {
    call.operation = "CreateMultipartUpload"
    guard call.request.method == "POST" else { throw ControlError(405, "MethodNotAllowed", "An upload is created with POST.") }
    let upload: Stored = Stored(object: "\(bucket)/\(key)", attributes: try ObjectAttributes.read(call))
    // Ids begin with the time, so the keys are sorted by age.
    for old in call.store.keys(prefix: S3Service.uploadPrefix).dropLast(MultipartUpload.uploadsMax - 1) {
      try call.store.change(old) { $0.delete(old) }
    }
    let id: String = "\(call.time.secondsSinceEpoch)\(ControlCall.randomID(20))"
    try call.change(S3Service.uploadPrefix + id) { $0.write(S3Service.uploadPrefix + id, upload.json) }
    return .xml("InitiateMultipartUploadResult", ["Bucket": .string(bucket), "Key": .string(key), "UploadId": .string(id)])
  }

  /// Joins the parts that the request lists. Only the part numbers are read from its XML.
  private func assemble(_ upload: Stored) throws -> (content: JoinedBytes, entityTag: String) {
    let xml: String = String(decoding: call.request.body, as: UTF8.self)
    let numbers: [Substring] = xml.split(separator: "<PartNumber>", omittingEmptySubsequences: false).dropFirst().map {
      $0.prefix { $0 != "<" }
    }
    let blobs: [String] = numbers.prefix(MultipartUpload.partsMax).compactMap { upload.parts[String($0)]?.blob }
    guard !blobs.isEmpty, blobs.count == numbers.count else {
      throw ControlError(400, "InvalidPart", "One or more of the specified parts could not be found.")
    }
    let joined = JoinedBytes(try blobs.map(BlobStore(call.store).open))
    guard joined.count <= BlobStore.blobBytesMax else { throw ControlError(400, "EntityTooLarge", "An object has at most 256 MiB here.") }
    // Release 0.2.0 stored no digest with a part.
    let digests: [[UInt8]] = try zip(numbers, blobs).map { number, blob in
      try upload.parts[String(number)]?.md5.flatMap { Base64Text.decode($0) }
        ?? ObjectAttributes.md5(of: BlobStore(call.store).open(blob))
    }
    return (joined, ObjectAttributes.entityTag(try ObjectAttributes.md5(of: MemoryBytes(digests.flatMap { $0 })), parts: blobs.count))
  }
}
